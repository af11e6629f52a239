//! The values that the author's notes can quote. Those of a W have the names of the columns of `summary.csv`. Unlike that file,
//! they cover all rounds, and are formatted as in the report's tables.

use labctl_core::data::Points;
use labctl_core::model::Micros;
use labctl_metrics::{ExperimentAnalysis, LatencySummary, PredictedFigures, RunAnalysis, Sample, SummaryRow};
use labctl_text::grouped;

use crate::layout::number::{compact_ms, fixed, short_ms};

/// A name such as `W5.mean_ms`, and its value if the data provide one.
pub(crate) type Quotable = (String, Option<String>);

pub(crate) fn quotable_values(analysis: &ExperimentAnalysis) -> Vec<Quotable> {
    let before = analysis.before.as_ref();
    let mut values = Vec::new();
    for row in &analysis.rows {
        let quorum = row.quorum;
        values.extend(columns(analysis, row).into_iter().map(|(name, value)| (format!("W{quorum}.{name}"), value)));
        let change = before.and_then(|before| before.quorums.iter().find(|change| change.quorum == quorum));
        let earlier = [
            ("failed", change.and_then(|change| change.failed_writes[0]).map(grouped)),
            ("mean_ms", change.and_then(|change| change.mean.left_ms).map(compact_ms)),
            ("diverged", change.and_then(|change| change.before).map(|values| grouped(values.divergent))),
        ];
        values.extend(earlier.map(|(name, value)| (format!("before.W{quorum}.{name}"), value)));
    }
    // A warning lists the names in this order.
    values.sort_by_key(|(name, _)| name.starts_with("before"));
    values.push(("grade".to_owned(), analysis.grade.as_ref().and_then(|grade| earned(grade.score))));
    values.push(("before.grade".to_owned(), before.and_then(|before| earned(before.marks[0].score))));
    values
}

fn earned(score: Option<Points>) -> Option<String> {
    Some(score?.earned.to_string())
}

fn columns(analysis: &ExperimentAnalysis, row: &SummaryRow) -> Vec<(&'static str, Option<String>)> {
    let rounds: Vec<&RunAnalysis> = analysis.rounds_at(row.quorum).collect();
    let latency = row.latency.value();
    let predicted = match analysis.latency_at(row.quorum) {
        Some(pooled) => pooled.predicted,
        None => rounds.first().and_then(|run| run.latency.predicted),
    };
    let [mean, median, p95, p99] = times(latency.map(LatencySummary::statistics));
    let [predicted_mean, predicted_median, predicted_p95, predicted_p99] =
        times(predicted.as_ref().map(PredictedFigures::statistics));
    let [overhead_p50, overhead_p99] = overhead_ms(&rounds).map(|quantile| quantile.map(short_ms));
    vec![
        ("quorum", Some(row.quorum.to_string())),
        ("n", total(&rounds, |run| run.latency.n)),
        ("failed", total(&rounds, |run| run.latency.failed)),
        ("unknown", total(&rounds, |run| run.latency.unknown)),
        ("mean_ms", mean),
        ("median_ms", median),
        ("p95_ms", p95),
        ("p99_ms", p99),
        ("predicted_mean_ms", predicted_mean),
        ("predicted_median_ms", predicted_median),
        ("predicted_p95_ms", predicted_p95),
        ("predicted_p99_ms", predicted_p99),
        ("overhead_p50_ms", overhead_p50),
        ("overhead_p99_ms", overhead_p99),
        ("behind_at_last_ack", row.behind_at_last_ack.map(grouped)),
        ("diverged", row.divergence.value().map(|values| grouped(values.divergent))),
        ("wall_s", Some(fixed(rounds.iter().map(|run| run.summary.wall_s).sum(), 1))),
        ("writes_in_gaps", total(&rounds, |run| run.summary.writes_in_gaps)),
    ]
}

fn times(statistics_ms: Option<[f64; 4]>) -> [Option<String>; 4] {
    std::array::from_fn(|index| statistics_ms.map(|values| compact_ms(values[index])))
}

fn total(rounds: &[&RunAnalysis], count: fn(&RunAnalysis) -> u64) -> Option<String> {
    Some(grouped(rounds.iter().copied().map(count).sum()))
}

/// The median and p99. Several rounds are pooled from their plotted values, which are an even sample of a long run.
fn overhead_ms(rounds: &[&RunAnalysis]) -> [Option<f64>; 2] {
    if let [only] = rounds {
        let overhead = &only.overhead.figures;
        return [overhead.p50, overhead.p99].map(|quantile| Some(quantile?.value_ms));
    }
    let values_ms = rounds.iter().flat_map(|run| &run.overhead.values_ms);
    let pooled: Sample = values_ms.map(|ms| Micros::new((ms * 1000.0).round() as i64)).collect();
    [0.5, 0.99].map(|p| pooled.quantile_ms(p))
}
