//! Writes `metrics.csv`, which has every metric of every run.

use labctl_core::output::csv_text;
use labctl_metrics::metric::{METRICS, Metric, MetricValue, Range};
use labctl_metrics::{ExperimentAnalysis, RunAnalysis};

const DECIMALS: usize = 5;

pub(crate) fn field(value: Option<f64>, decimals: usize) -> String {
    value.map(|value| format!("{value:.decimals$}")).unwrap_or_default()
}

/// Returns the contents of `metrics.csv`: one row per run, applicable metric and part, with later rounds last.
pub(crate) fn metrics_csv(analysis: &ExperimentAnalysis) -> String {
    let header = "experiment,round,w,part,metric,unit,value,low,high,range,predicted,samples,why_not";
    let mut records = vec![Vec::from_iter(header.split(',').map(str::to_owned))];
    for run in analysis.runs.iter().chain(&analysis.rounds) {
        for metric in METRICS {
            for (part, value) in metric.measure_parts(run) {
                records.push(row(analysis, run, metric, part, value));
            }
        }
    }
    csv_text(records)
}

fn row(
    analysis: &ExperimentAnalysis,
    run: &RunAnalysis,
    metric: &Metric,
    part: String,
    result: MetricValue,
) -> Vec<String> {
    let (low, high, kind) = match result.range {
        Some(Range::Interval(ends)) => (ends.lower, ends.upper, "interval"),
        Some(Range::Bounds(ends)) => (Some(ends.lower), Some(ends.upper), "bounds"),
        None => (None, None, ""),
    };
    vec![
        analysis.experiment.to_string(),
        run.round.to_string(),
        run.quorum.to_string(),
        part,
        metric.name.to_owned(),
        metric.unit.to_owned(),
        field(result.value, DECIMALS),
        field(low, DECIMALS),
        field(high, DECIMALS),
        kind.to_owned(),
        field(result.predicted, DECIMALS),
        result.samples.map(|samples| samples.to_string()).unwrap_or_default(),
        result.why_not.unwrap_or_default(),
    ]
}
