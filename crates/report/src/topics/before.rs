//! The table and the figure that compare the lab with an earlier one.

use labctl_metrics::{ExperimentAnalysis, QuorumChange, ValueCounts};
use labctl_text::grouped;

use crate::charts::Hue;
use crate::charts::against_quorum::{Line, Measured};
use crate::charts::small_multiples::{Multiples, Panel};
use crate::layout::document::Table;
use crate::layout::number::{NONE, compact_ms, maybe};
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
    let table = Table::new("")
        .numbers(&[
            "W",
            "Mean before (ms)",
            "Mean after (ms)",
            "95% CI of the change",
            "Failed before",
            "Failed after",
            "Divergent before",
            "Divergent after",
        ])
        .rows(rows.iter().map(cells));
    page.set_caption("The earlier and the present lab");
    Ok(vec![page.figure(
        "Each point covers all rounds of its lab.",
        "Each point covers all rounds",
        table,
        |title| chart.scene(title),
    )?])
}

fn percentage(counts: ValueCounts) -> f64 {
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

fn cells(row: &QuorumChange) -> Vec<String> {
    let interval = match (row.mean.interval_ms.lower, row.mean.interval_ms.upper) {
        (Some(lower), Some(upper)) => format!("{} to {}", signed(lower), signed(upper)),
        _ => NONE.to_owned(),
    };
    let [before, after] = [row.before, row.after]
        .map(|counts| maybe(counts, |counts| format!("{}/{}", grouped(counts.divergent), grouped(counts.compared))));
    vec![
        row.quorum.to_string(),
        maybe(row.mean.left_ms, compact_ms),
        maybe(row.mean.right_ms, compact_ms),
        interval,
        maybe(row.failed_writes[0], grouped),
        maybe(row.failed_writes[1], grouped),
        before,
        after,
    ]
}

fn signed(ms: f64) -> String {
    format!("{}{}", if ms > 0.0 { "+" } else { "" }, compact_ms(ms))
}
