//! Template variables that describe write latency and availability.

use labctl_core::model::store::StoreModel;
use labctl_metrics::{ClaimFinding, Direction, Evidence, Exclusion, LatencyChange, PooledLatency};
use serde::Serialize;

use super::lists::{extremes, per_quorum, quorums};
use crate::model::{Report, RunReport};
use crate::number::{NONE, compact_ms, grouped, listed, maybe};
use crate::summary::SummaryRow;

#[derive(Serialize)]
pub(super) struct Latency {
    /// The results at the lowest and the highest W that can be compared. If no W can, all that have a latency are used.
    first: LatencyAt,
    last: LatencyAt,
    /// Whether `first` and `last` have enough undisturbed writes to be compared.
    is_comparable: bool,
    /// Whether the mean is significantly higher at `last` than at `first`.
    rises: bool,
    /// The change in the mean from `first` to `last`, in total and per additional acknowledgement.
    change_ms: String,
    step_ms: String,
    /// The change per acknowledgement that the injected delays and the timeouts predict.
    predicted_step_ms: Option<String>,
    /// Whether the hypothesis that the median approaches the tail was confirmed.
    tail_narrows: bool,
    /// Whether a fault interrupted writes at any W.
    is_before_fault: bool,
    machine_was_busy: bool,
    /// For example, `61 of 200`: the writes that waited for a row lock. Empty if there were none.
    blocked: String,
    /// The largest number of round trips that the system needs for one write.
    round_trips: u32,
    has_predictions: bool,
    has_intervals: bool,
    /// The results at every W that has a latency.
    table: Vec<LatencyAt>,
}

#[derive(Serialize)]
struct LatencyAt {
    quorum: u32,
    samples: String,
    mean: String,
    median: String,
    p95: String,
    p99: String,
    /// The 95% confidence interval of the mean.
    interval: String,
    predicted_mean: String,
}

impl Latency {
    pub(super) fn new(report: &Report, rows: &[SummaryRow]) -> Option<Self> {
        let (all, change, run) = (&report.latencies, report.latency_change, report.runs.first()?);
        let comparable = all.iter().find(|latency| latency.exclusion.is_none());
        let (first, last) = match (change, comparable) {
            (Some(change), _) => (report.latency_at(change.from)?, report.latency_at(change.to)?),
            (None, Some(only)) => (only, only),
            (None, None) => (all.first()?, all.last()?),
        };
        let change_ms = last.mean.value_ms - first.mean.value_ms;
        let acknowledgements = f64::from((last.quorum - first.quorum).max(1));
        let predicted_ms = change.and_then(|change| change.predicted_rise_ms).filter(|_| run.has_delays());
        let mut tails = report.claims.iter().filter(|claim| matches!(claim.evidence, Evidence::Tails { .. }));
        let store = StoreModel::named(run.manifest.config.system.kind.as_str());
        Some(Self {
            first: LatencyAt::new(first),
            last: LatencyAt::new(last),
            is_comparable: comparable.is_some(),
            rises: matches!(change, Some(LatencyChange { direction: Direction::Rise, .. })),
            change_ms: compact_ms(change_ms),
            step_ms: compact_ms(change_ms / acknowledgements),
            predicted_step_ms: predicted_ms.map(|total_ms| compact_ms(total_ms / acknowledgements)),
            tail_narrows: tails.any(|claim| claim.finding == ClaimFinding::Confirmed),
            is_before_fault: all.iter().any(|latency| latency.exclusion == Some(Exclusion::Interrupted)),
            machine_was_busy: report.all_rounds().any(RunReport::was_machine_busy),
            blocked: total_share(rows, |row| (row.blocked_writes, row.writes)),
            round_trips: store.map_or(1, |store| store.max_round_trips),
            has_predictions: run.has_delays() && all.iter().any(|latency| latency.predicted.is_some()),
            has_intervals: all.iter().any(|latency| latency.mean.interval_ms.lower.is_some()),
            table: all.iter().map(LatencyAt::new).collect(),
        })
    }
}

impl LatencyAt {
    fn new(latency: &PooledLatency) -> Self {
        let PooledLatency { mean, median, p95, p99, .. } = latency;
        let interval = match (mean.interval_ms.lower, mean.interval_ms.upper) {
            (Some(lower), Some(upper)) => format!("{} to {}", compact_ms(lower.max(0.0)), compact_ms(upper)),
            _ => NONE.to_owned(),
        };
        Self {
            quorum: latency.quorum,
            samples: grouped(mean.n),
            mean: compact_ms(mean.value_ms),
            median: compact_ms(median.value_ms),
            p95: compact_ms(p95.value_ms),
            p99: compact_ms(p99.value_ms),
            interval,
            predicted_mean: maybe(latency.predicted, |predicted| compact_ms(predicted.mean_ms)),
        }
    }
}

/// Sums a part and its whole over all rows, as `3 of 50`. Returns an empty string if the part is zero.
fn total_share(rows: &[SummaryRow], counts: fn(&SummaryRow) -> (u64, u64)) -> String {
    match rows.iter().map(counts).fold((0, 0), |(parts, wholes), (part, whole)| (parts + part, wholes + whole)) {
        (0, _) => String::new(),
        (part, whole) => format!("{} of {}", grouped(part), grouped(whole)),
    }
}

#[derive(Serialize)]
pub(super) struct Availability {
    /// For example, `37 of 100 at W = 5`. Quorums at which every write failed are not included.
    failed: String,
    all_failed_at: String,
    none_failed_at: String,
    /// The follower failures tolerated at the lowest and the highest W.
    tolerated: String,
    /// For example, `833 of 2,500`: the replication messages that timed out. Empty if there were none.
    timed_out: String,
    replication_timeout_s: String,
}

impl Availability {
    pub(super) fn new(run: &RunReport, rows: &[SummaryRow]) -> Self {
        let failed = |row: &SummaryRow| {
            let is_partial = (1..row.writes).contains(&row.failed_writes);
            is_partial.then(|| format!("{} of {}", grouped(row.failed_writes), grouped(row.writes)))
        };
        Self {
            failed: listed(per_quorum(rows, failed)),
            all_failed_at: quorums(rows, |row| row.failed_writes == row.writes),
            none_failed_at: quorums(rows, |row| row.failed_writes == 0),
            tolerated: extremes(&per_quorum(rows, |row| row.failures_tolerated.value().map(u32::to_string)), "and"),
            timed_out: total_share(rows, |row| (row.timed_out_messages, row.messages)),
            replication_timeout_s: run.manifest.config.network.replication_timeout_s.secs().to_string(),
        }
    }
}
