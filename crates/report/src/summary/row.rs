//! Computes the results of each W from all of its rounds.

use std::collections::BTreeSet;

use labctl_core::collections::CollectBTree as _;
use labctl_core::model::store::Rules;
use labctl_metrics::{
    Bounds, CauseCounts, Convergence, Mechanism, Need, PooledLatency, Spacing, WriteFailures, can_be_replaced,
    quantile_ranks,
};
use serde::Serialize;

use super::loss::{LostWrites, lost_with_random_successor, lost_writes, sum};
use super::match_cause::MatchCause;
use super::sourced::Sourced;
use crate::model::metrics::without;
use crate::model::{Report, RunDetails, RunReport};

/// The results of one write quorum over all rounds.
#[cfg_attr(all(test, feature = "schema"), derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Serialize)]
#[non_exhaustive]
pub struct SummaryRow {
    pub quorum: u32,
    pub rounds: usize,
    /// The number of writes sent.
    pub writes: u64,
    /// Writes that were rejected or received no response.
    pub failed_writes: u64,
    pub latency: Sourced<LatencySummary>,
    /// Acknowledged writes per second, averaged over the rounds.
    pub writes_per_s: Option<f64>,
    pub divergence: Sourced<Divergence>,
    /// The causes of the divergent values.
    pub causes: CauseCounts,
    /// Follower values that differed from the leader's when the last write completed. `None` unless every round has a count.
    pub behind_at_last_ack: Option<u64>,
    /// The number of replication messages in the leader's trace.
    pub messages: u64,
    /// The replication messages that exceeded the replication timeout.
    pub timed_out_messages: u64,
    /// Writes that had to wait for an earlier write's lock on the same key.
    pub blocked_writes: u64,
    /// Why followers had to converge. `None` if nothing forces them to, or if a round did not end consistent.
    pub convergence: Option<Mechanism>,
    /// The number of followers that can fail while writes still reach their quorum.
    pub failures_tolerated: Sourced<u32>,
    /// Whether the leader was killed or stopped in any round.
    pub leader_failed: bool,
    /// The measured loss, or else the expected loss if the most up-to-date follower is promoted.
    pub lost_writes: Sourced<LostWrites>,
    /// The loss if a random follower is promoted. It refers to the same leader failure as `lost_writes`.
    pub lost_with_random_successor: Sourced<LostWrites>,
    /// Whether the system is documented to lose no acknowledged write at this W, whatever was measured.
    pub has_durability_guarantee: bool,
    /// The probability that a read from a random follower is stale at the moment a write is acknowledged.
    pub stale_reads: Sourced<Bounds<f64>>,
    /// The finding on convergence, from which `divergence`, `causes` and `convergence` are taken.
    pub(crate) consistency: Convergence,
    /// Why the followers matched. `None` if they did not.
    pub(crate) match_cause: Option<MatchCause>,
    pub(crate) spacing: Spacing,
    /// Whether the trace of every round shows that the version checks had no older write to ignore.
    #[serde(skip)]
    pub(crate) has_idle_versions: bool,
    /// Lost replication messages that were not sent again, but replaced by a later write.
    #[serde(skip)]
    pub(crate) replaced_messages: u64,
    /// Whether the leader's catch-up resent writes in some round.
    #[serde(skip)]
    pub(crate) has_resent_writes: bool,
    /// Whether `stale_reads` counts only writes that have not arrived, although an older write can overwrite one that has.
    #[serde(skip)]
    pub(crate) stale_ignores_overwrites: bool,
    /// Whether, in some round, the leader failed only after it had acknowledged every write.
    #[serde(skip)]
    pub(crate) ended_before_failure: bool,
    /// The finding on failed writes.
    pub(crate) failures: WriteFailures,
}

/// The latency of acknowledged writes.
#[cfg_attr(all(test, feature = "schema"), derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct LatencySummary {
    pub mean_ms: f64,
    pub median_ms: f64,
    pub p95_ms: f64,
    pub p99_ms: f64,
    pub samples: usize,
    /// Whether a fault interrupted writes, so that only the writes acknowledged before the first fault are included.
    pub is_before_fault: bool,
}

/// Follower values that differ from the leader's after replication has finished.
#[cfg_attr(all(test, feature = "schema"), derive(schemars::JsonSchema), schemars(rename = "DivergentValues"))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct Divergence {
    pub divergent: u64,
    /// The number of follower-key pairs compared.
    pub compared: u64,
}

impl LatencySummary {
    /// Returns the mean, median, p95 and p99.
    pub(crate) const fn statistics(&self) -> [f64; 4] {
        [self.mean_ms, self.median_ms, self.p95_ms, self.p99_ms]
    }

    /// Returns whether there are too few samples for the confidence interval of p99 to have an upper bound.
    pub(crate) fn is_p99_approximate(&self) -> bool {
        quantile_ranks(self.samples, 0.99).1.is_none()
    }
}

impl SummaryRow {
    /// Returns whether acknowledged writes were certainly lost.
    pub(crate) fn has_measured_loss(&self) -> bool {
        self.lost_writes.measured().is_some_and(|lost| lost.writes.lower > 0.0)
    }
}

/// Returns one row per W. `details` has one entry per run, in the order of [`Report::all_rounds`].
pub(crate) fn summarize(report: &Report, details: &[RunDetails]) -> Vec<SummaryRow> {
    report.runs.iter().zip(&report.convergence).map(|(first, finding)| row(report, details, first, finding)).collect()
}

fn row(report: &Report, details: &[RunDetails], first: &RunReport, finding: &Convergence) -> SummaryRow {
    let (rounds, details): (Vec<_>, Vec<_>) =
        report.all_rounds().zip(details).filter(|(run, _)| run.quorum == first.quorum).unzip();
    let failures = WriteFailures::total(details.iter().map(|run| &run.failures));
    let spacing = Spacing::total(details.iter().map(|run| run.spacing));
    let lost_writes = lost_writes(report.all_rounds(), &rounds);
    SummaryRow {
        quorum: first.quorum,
        rounds: rounds.len(),
        writes: rounds.iter().map(|run| run.course.writes).sum(),
        failed_writes: failures.count(),
        latency: latency(report.latency_at(first.quorum), &rounds),
        writes_per_s: rounds.iter().map(|run| Some(run.load?.rate_per_s / rounds.len() as f64)).sum(),
        divergence: divergence(finding),
        causes: if finding.missing.is_none() { finding.causes } else { CauseCounts::default() },
        behind_at_last_ack: finding.behind_at_last_ack,
        messages: details.iter().map(|run| run.messages).sum(),
        timed_out_messages: details.iter().map(|run| run.timed_out_messages).sum(),
        blocked_writes: details.iter().map(|run| run.blocked_writes).sum(),
        convergence: finding.guarantee(),
        failures_tolerated: failures_tolerated(first, &rounds),
        leader_failed: rounds.iter().any(|run| run.leader_failed()),
        lost_with_random_successor: lost_with_random_successor(&rounds, &lost_writes),
        lost_writes,
        has_durability_guarantee: first.has_durability_guarantee(report.none_lost_from),
        stale_reads: stale_reads(&rounds),
        stale_ignores_overwrites: rounds.iter().copied().any(stale_ignores_overwrites),
        consistency: finding.clone(),
        match_cause: MatchCause::of(report, first, finding, spacing),
        spacing,
        has_idle_versions: details.iter().all(|run| run.has_idle_versions),
        replaced_messages: details.iter().map(|run| run.replaced_messages).sum(),
        has_resent_writes: details.iter().any(|run| run.has_resent_writes),
        ended_before_failure: details.iter().any(|run| run.ended_before_failure),
        failures,
    }
}

fn latency(pooled: Option<&PooledLatency>, rounds: &[&RunReport]) -> Sourced<LatencySummary> {
    let is_before_fault = rounds.iter().any(|run| run.latency.cut_off > 0);
    match pooled {
        Some(PooledLatency { mean, median, p95, p99, .. }) => Sourced::Measured(LatencySummary {
            mean_ms: mean.value_ms,
            median_ms: median.value_ms,
            p95_ms: p95.value_ms,
            p99_ms: p99.value_ms,
            samples: mean.n as usize,
            is_before_fault,
        }),
        None if is_before_fault => Sourced::Unavailable("no write was acknowledged before the fault".to_owned()),
        None => Sourced::Unavailable("no write was acknowledged".to_owned()),
    }
}

fn divergence(finding: &Convergence) -> Sourced<Divergence> {
    match finding.missing {
        Some(missing) => Sourced::Unavailable(missing.reason().to_owned()),
        None => Sourced::Measured(Divergence { divergent: finding.divergent, compared: finding.compared }),
    }
}

fn failures_tolerated(first: &RunReport, rounds: &[&RunReport]) -> Sourced<u32> {
    let required = if first.manifest.capabilities().ignores_quorum { 0 } else { first.quorum };
    if required > first.followers() {
        return Sourced::Unavailable("W exceeds the number of followers".to_owned());
    }
    let rules = Rules::of(first.manifest.config.system.kind.as_str());
    let spare = rules.follower_failures_tolerated(required, first.followers());
    if rounds.iter().all(|run| run.latency.n == 0) {
        return Sourced::Unavailable("no write was acknowledged".to_owned());
    }
    let is_contradicted = rounds.iter().filter_map(|run| run.faults.as_ref()).any(|faults| {
        let faulty: BTreeSet<_> = faults.figures.spells.iter().map(|period| period.node).collect_btree();
        faults.figures.missed > 0 && faulty.len() <= spare as usize && !faulty.iter().any(|node| node.is_leader())
    });
    if is_contradicted {
        return Sourced::Unavailable("writes failed during a fault that this quorum should tolerate".to_owned());
    }
    Sourced::Documented(spare)
}

fn stale_reads(rounds: &[&RunReport]) -> Sourced<Bounds<f64>> {
    let mut total = Bounds::exactly(0.0);
    for run in rounds {
        let at_ack = run.staleness().and_then(|staleness| staleness.at_ack.first());
        match at_ack.and_then(|read| read.returns_older.or(read.misses_write)) {
            Some(probability) => total = sum(total, probability),
            None => return Sourced::Unavailable(without(run, &[Need::Arrivals]).why_not.unwrap_or_default()),
        }
    }
    Sourced::Estimated(total.map(|total| total / rounds.len() as f64))
}

fn stale_ignores_overwrites(run: &RunReport) -> bool {
    let at_ack = run.staleness().and_then(|staleness| staleness.at_ack.first());
    can_be_replaced(&run.manifest)
        && at_ack.is_some_and(|read| read.returns_older.is_none() && read.misses_write.is_some())
}
