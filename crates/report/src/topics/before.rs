//! The table and the figure that compare the lab with an earlier one.

use labctl_metrics::{DivergentValues, ExperimentAnalysis, Interval, QuorumChange};
use labctl_text::grouped;

use crate::charts::Hue;
use crate::charts::against_quorum::{Line, Measured};
use crate::charts::small_multiples::{Multiples, Panel};
use crate::layout::document::{Block, Table};
use crate::layout::number::{compact_ms, maybe};
use crate::topics::topic::{Blocks, Chapter, Page, Topic};

pub(super) const TOPIC: Topic =
    Topic { file: Some("before-after.png"), ..Topic::new("before", "Before and after", Chapter::Comparison, blocks) };

/// Extracts a quantity of the earlier and of the present lab.
type Quantity = fn(&QuorumChange) -> [Option<f64>; 2];

fn blocks(analysis: &ExperimentAnalysis, page: &mut Page<'_>) -> Blocks {
    let Some(changes) = &analysis.before else { return Ok(Vec::new()) };
    let rows = &changes.quorums;
    let panels = vec![
        panel("Mean latency (ms)", rows, |row| [row.mean.left_ms, row.mean.right_ms]),
        panel("Divergent values (%)", rows, |row| [row.before, row.after].map(|counts| counts.map(percentage))),
    ];
    let chart = Multiples { axis: "Mean latency and divergent values", one_scale: false, panels };
    let table = Table::of("", rows)
        .number("W", |row| row.quorum)
        .number("Mean before (ms)", |row| maybe(row.mean.left_ms, compact_ms))
        .number("Mean after (ms)", |row| maybe(row.mean.right_ms, compact_ms))
        .number("95% CI of the change", |row| signed_interval(row.mean.interval_ms))
        .number("Failed before", |row| maybe(row.failed_writes[0], grouped))
        .number("Failed after", |row| maybe(row.failed_writes[1], grouped))
        .number("Divergent before", |row| maybe(row.before, fraction))
        .number("Divergent after", |row| maybe(row.after, fraction))
        .build();
    page.set_caption("The earlier and the present lab");
    let figure = page.figure("Each point covers all rounds of its lab.", "Each point covers all rounds", |title| {
        chart.scene(title)
    })?;
    Ok(vec![figure, Block::Table(table)])
}

fn percentage(counts: DivergentValues) -> f64 {
    100.0 * counts.divergent as f64 / counts.compared as f64
}

fn panel(title: &str, rows: &[QuorumChange], quantity: Quantity) -> Panel {
    let mut series = Vec::new();
    for (side, (name, hue)) in [("before", Hue::Orange), ("after", Hue::Blue)].into_iter().enumerate() {
        let points = rows
            .iter()
            .filter_map(|row| Some(Measured { quorum: row.quorum, value: quantity(row)[side]?, interval: None }));
        series.push(Line { name: name.to_owned(), hue: Some(hue), measured: points.collect(), predicted: Vec::new() });
    }
    Panel { title: title.to_owned(), series }
}

fn fraction(counts: DivergentValues) -> String {
    format!("{}/{}", grouped(counts.divergent), grouped(counts.compared))
}

fn signed_interval(ends: Interval) -> String {
    maybe(ends.lower.zip(ends.upper), |(lower, upper)| format!("{} to {}", signed(lower), signed(upper)))
}

fn signed(ms: f64) -> String {
    format!("{}{}", if ms > 0.0 { "+" } else { "" }, compact_ms(ms))
}
