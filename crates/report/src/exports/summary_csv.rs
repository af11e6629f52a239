//! Writes `summary.csv`, a released format that describes only the first round.
//!
//! Add nothing here. A new result belongs in [`SummaryRow`](labctl_metrics::SummaryRow), which covers all rounds.

use std::iter::once;

use labctl_core::output::csv_text;
use labctl_metrics::ExperimentAnalysis;
use labctl_metrics::metric::{
    ACKNOWLEDGED, BEHIND, DIVERGENT, FAILED, IN_GAPS, MEAN, MEDIAN, Metric, OVERHEAD_MEDIAN, OVERHEAD_P99, P95, P99,
    UNANSWERED, WALL,
};

use crate::exports::metric_files::field;

/// The part of a metric that a column of `summary.csv` contains.
enum Content {
    /// The measured value, with the given number of decimals. Five decimals are exact for the mean or a percentile of
    /// 100 integer microseconds, so recomputing from `writes.csv` gives the same digits.
    Value(usize),
    Prediction,
}

/// The columns of `summary.csv` after `quorum`.
const SUMMARY: &[(&str, Metric, Content)] = &[
    ("n", ACKNOWLEDGED, Content::Value(0)),
    ("failed", FAILED, Content::Value(0)),
    ("unknown", UNANSWERED, Content::Value(0)),
    ("mean_ms", MEAN, Content::Value(5)),
    ("median_ms", MEDIAN, Content::Value(5)),
    ("p95_ms", P95, Content::Value(5)),
    ("p99_ms", P99, Content::Value(5)),
    ("predicted_mean_ms", MEAN, Content::Prediction),
    ("predicted_median_ms", MEDIAN, Content::Prediction),
    ("predicted_p95_ms", P95, Content::Prediction),
    ("predicted_p99_ms", P99, Content::Prediction),
    ("overhead_p50_ms", OVERHEAD_MEDIAN, Content::Value(5)),
    ("overhead_p99_ms", OVERHEAD_P99, Content::Value(5)),
    ("behind_at_last_ack", BEHIND, Content::Value(0)),
    ("diverged", DIVERGENT, Content::Value(0)),
    ("wall_s", WALL, Content::Value(3)),
    ("writes_in_gaps", IN_GAPS, Content::Value(0)),
];

/// Returns the contents of `summary.csv`. An unavailable value is an empty field.
pub(crate) fn summary_csv(analysis: &ExperimentAnalysis) -> String {
    let names = once("quorum").chain(SUMMARY.iter().map(|(name, ..)| *name));
    let mut rows = vec![Vec::from_iter(names.map(str::to_owned))];
    for run in &analysis.runs {
        let fields = SUMMARY.iter().map(|(_, metric, content)| match *content {
            Content::Value(decimals) => field(metric.measure(run).value, decimals),
            Content::Prediction => field(metric.measure(run).predicted, 3),
        });
        rows.push(once(run.quorum.to_string()).chain(fields).collect());
    }
    csv_text(rows)
}
