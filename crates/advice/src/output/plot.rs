//! Plots latency against W.

use labctl_report::charts::against_quorum::{Chart, Line};
use labctl_report::charts::{Hue, Scene};

use crate::evaluate::QuorumRow;
use crate::latency::Estimate;
use crate::recommend::Advice;

type Statistic = fn(&QuorumRow) -> &Estimate;

impl Advice {
    /// The median and p99 per W, with the latency limits as horizontal lines.
    pub fn plot(&self) -> Scene {
        let statistics: [(&str, Hue, Statistic); 2] =
            [("p99", Hue::Vermillion, |row| &row.latency.p99), ("median", Hue::Blue, |row| &row.latency.median)];
        let (mut series, mut bounds) = (Vec::new(), String::new());
        for (name, hue, statistic) in statistics {
            let is_bound =
                self.rows.iter().map(statistic).any(|estimate| estimate.ms.is_none() && estimate.upper_ms.is_finite());
            if is_bound {
                bounds += &format!(" The {name} is an upper bound.");
            }
            let predicted = self.points(statistic, is_bound);
            series.push(Line { name: name.to_owned(), hue: Some(hue), measured: Vec::new(), predicted });
        }
        let limits = [self.verdicts.p99_ms.zip(Some(Hue::Vermillion)), self.verdicts.median_ms.zip(Some(Hue::Blue))];
        let chart =
            Chart { limits: limits.into_iter().flatten().collect(), ..Chart::new("Write latency (ms)", "ms", series) };

        let title =
            self.quorum.map_or_else(|| "Write latency per W".to_owned(), |quorum| format!("Recommended: W={quorum}"));
        let source = if self.is_simulated {
            "From simulated runs."
        } else if self.is_measured {
            "Measured in saved runs."
        } else {
            "Estimated from round trips."
        };
        let legend = if chart.limits.is_empty() { "" } else { " Thin lines mark your limits." };
        chart.scene(Some((&title, &format!("{source}{bounds}{legend}"))))
    }

    /// The finite figures or upper bounds of one statistic, by W.
    fn points(&self, statistic: Statistic, is_bound: bool) -> Vec<(u32, f64)> {
        let mut points = Vec::new();
        for row in &self.rows {
            let ms = if is_bound { Some(statistic(row).upper_ms) } else { statistic(row).ms };
            points.extend(ms.filter(|ms| ms.is_finite()).map(|ms| (row.quorum, ms)));
        }
        points
    }
}
