//! Plots latency against W.

use labctl_report::charts::against_quorum::{Chart, Line};
use labctl_report::charts::{Hue, Scene};

use crate::evaluate::QuorumRow;
use crate::recommend::Advice;

impl Advice {
    /// The median and p99 per W, with the latency limits as horizontal lines.
    pub fn plot(&self) -> Scene {
        let line = |name: &str, hue, ms: fn(&QuorumRow) -> Option<f64>| Line {
            name: name.to_owned(),
            hue: Some(hue),
            measured: Vec::new(),
            predicted: self.rows.iter().filter_map(|row| Some((row.quorum, ms(row)?))).collect(),
        };
        let series = vec![
            line("p99", Hue::Vermillion, |row| row.latency.p99.finite_ms()),
            line("median", Hue::Blue, |row| row.latency.median.finite_ms()),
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
}
