//! Plots latency against W.

use labctl_report::charts::against_quorum::{Chart, Line};
use labctl_report::charts::{Hue, Scene};

use crate::evaluate::QuorumRow;
use crate::latency::Estimate;
use crate::recommend::Advice;

impl Advice {
    /// The median and p99 per W, with the latency limits as horizontal lines.
    pub fn plot(&self) -> Scene {
        let series = vec![
            self.line("p99", Hue::Vermillion, |row| &row.latency.p99),
            self.line("median", Hue::Blue, |row| &row.latency.median),
        ];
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
        chart.scene(Some((&title, &format!("{source}{legend}"))))
    }

    /// The line of one statistic. It shows the upper bounds if those are all that is known for some W.
    fn line(&self, name: &str, hue: Hue, estimate: fn(&QuorumRow) -> &Estimate) -> Line {
        let is_bound =
            self.rows.iter().map(estimate).any(|estimate| estimate.ms.is_none() && estimate.upper_ms.is_finite());
        let mut predicted = Vec::new();
        for row in &self.rows {
            let ms = if is_bound { Some(estimate(row).upper_ms) } else { estimate(row).ms };
            predicted.extend(ms.filter(|ms| ms.is_finite()).map(|ms| (row.quorum, ms)));
        }
        let name = if is_bound { format!("{name}, at most") } else { name.to_owned() };
        Line { name, hue: Some(hue), measured: Vec::new(), predicted }
    }
}
