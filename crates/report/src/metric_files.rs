//! The metrics as files: `metrics.csv` has every row, `summary.csv` some of them in a line a quorum.

use super::metrics::{
    ACKNOWLEDGED, BEHIND, FAILED, IN_GAPS, MEAN, MEDIAN, METRICS, Metric, MetricValue, OVERHEAD_MEDIAN, OVERHEAD_P99,
    P95, P99, Range, UNANSWERED, WALL, WRONG,
};
use super::model::{Report, RunReport};

/// What a column of `summary.csv` shows of its metric.
enum Shown {
    /// The value with this many decimals. A mean or a percentile of 100 whole microseconds has at most five: nothing is left to round,
    /// and a recomputation from `writes.csv` gives the same digits.
    Value(usize),
    Prediction,
}

/// The columns of `summary.csv` after `quorum`.
const SUMMARY: &[(&str, Metric, Shown)] = &[
    ("n", ACKNOWLEDGED, Shown::Value(0)),
    ("failed", FAILED, Shown::Value(0)),
    ("unknown", UNANSWERED, Shown::Value(0)),
    ("mean_ms", MEAN, Shown::Value(5)),
    ("median_ms", MEDIAN, Shown::Value(5)),
    ("p95_ms", P95, Shown::Value(5)),
    ("p99_ms", P99, Shown::Value(5)),
    ("predicted_mean_ms", MEAN, Shown::Prediction),
    ("predicted_median_ms", MEDIAN, Shown::Prediction),
    ("predicted_p95_ms", P95, Shown::Prediction),
    ("predicted_p99_ms", P99, Shown::Prediction),
    ("overhead_p50_ms", OVERHEAD_MEDIAN, Shown::Value(5)),
    ("overhead_p99_ms", OVERHEAD_P99, Shown::Value(5)),
    ("behind_at_last_ack", BEHIND, Shown::Value(0)),
    ("diverged", WRONG, Shown::Value(0)),
    ("wall_s", WALL, Shown::Value(3)),
    ("writes_in_gaps", IN_GAPS, Shown::Value(0)),
];

/// `summary.csv`. A figure that the data cannot give is an empty field.
pub(super) fn summary_csv(report: &Report) -> String {
    let line = |run: &RunReport| {
        let fields = SUMMARY.iter().map(|(_, metric, shown)| match *shown {
            Shown::Value(decimals) => field(metric.measure(run).value, decimals),
            Shown::Prediction => field(metric.measure(run).predicted, 3),
        });
        format!("{},{}\n", run.quorum, fields.collect::<Vec<_>>().join(","))
    };
    let names: Vec<&str> = SUMMARY.iter().map(|(name, ..)| *name).collect();
    format!("quorum,{}\n{}", names.join(","), report.runs.iter().map(line).collect::<String>())
}

fn field(value: Option<f64>, decimals: usize) -> String {
    value.map(|value| format!("{value:.decimals$}")).unwrap_or_default()
}

/// `metrics.csv`: a row a run, metric and part, those of further rounds last. What does not apply to a run has none.
pub(super) fn metrics_csv(report: &Report) -> String {
    let mut text = "experiment,round,w,part,metric,unit,value,low,high,range,predicted,samples,why_not\n".to_owned();
    for run in report.runs.iter().chain(&report.rounds) {
        for metric in METRICS {
            let parts = metric.parts_of.map(|parts_of| parts_of(run)).unwrap_or_default();
            let rows = std::iter::once((String::new(), metric.measure(run))).chain(parts);
            for (part, value) in rows.filter(|(_, value)| *value != MetricValue::default()) {
                text.push_str(&row(report, run, metric, part, value));
            }
        }
    }
    text
}

fn row(report: &Report, run: &RunReport, metric: &Metric, part: String, of: MetricValue) -> String {
    let number = |value| field(value, 5);
    let (low, high, kind) = match of.range {
        Some(Range::Interval(ends)) => (ends.lower, ends.upper, "interval"),
        Some(Range::Bounds(ends)) => (Some(ends.lower), Some(ends.upper), "bounds"),
        None => (None, None, ""),
    };
    let fields = [
        report.experiment.to_string(),
        run.round.to_string(),
        run.quorum.to_string(),
        part,
        metric.name.to_owned(),
        metric.unit.to_owned(),
        number(of.value),
        number(low),
        number(high),
        kind.to_owned(),
        number(of.predicted),
        of.samples.map(|samples| samples.to_string()).unwrap_or_default(),
        of.why_not.map(|why| format!("\"{}\"", why.replace('"', "\"\""))).unwrap_or_default(),
    ];
    fields.join(",") + "\n"
}
