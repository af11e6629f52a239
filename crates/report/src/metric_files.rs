//! Writes `metrics.csv`, which has every metric, and `summary.csv`, which has the main metrics in one row per quorum.

use super::metrics::{
    ACKNOWLEDGED, BEHIND, DIVERGENT, FAILED, IN_GAPS, MEAN, MEDIAN, METRICS, Metric, MetricValue, OVERHEAD_MEDIAN,
    OVERHEAD_P99, P95, P99, Range, UNANSWERED, WALL,
};
use super::model::{Report, RunReport};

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
pub(super) fn summary_csv(report: &Report) -> String {
    let line = |run: &RunReport| {
        let fields = SUMMARY.iter().map(|(_, metric, content)| match *content {
            Content::Value(decimals) => field(metric.measure(run).value, decimals),
            Content::Prediction => field(metric.measure(run).predicted, 3),
        });
        format!("{},{}\n", run.quorum, fields.collect::<Vec<_>>().join(","))
    };
    let names: Vec<&str> = SUMMARY.iter().map(|(name, ..)| *name).collect();
    format!("quorum,{}\n{}", names.join(","), report.runs.iter().map(line).collect::<String>())
}

fn field(value: Option<f64>, decimals: usize) -> String {
    value.map(|value| format!("{value:.decimals$}")).unwrap_or_default()
}

/// Returns the contents of `metrics.csv`: one row per run, applicable metric and part, with later rounds last.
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

fn row(report: &Report, run: &RunReport, metric: &Metric, part: String, result: MetricValue) -> String {
    let number = |value| field(value, 5);
    let (low, high, kind) = match result.range {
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
        number(result.value),
        number(low),
        number(high),
        kind.to_owned(),
        number(result.predicted),
        result.samples.map(|samples| samples.to_string()).unwrap_or_default(),
        result.why_not.map(|why| format!("\"{}\"", why.replace('"', "\"\""))).unwrap_or_default(),
    ];
    fields.join(",") + "\n"
}
