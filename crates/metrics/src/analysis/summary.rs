//! Computes the [`SummaryRow`] of each W, and records the source of each result.

use std::collections::BTreeSet;

use labctl_core::collections::CollectBTree as _;
use labctl_core::model::store::Rules;

use super::loss::{lost_with_random_successor, lost_writes};
use super::{ExperimentAnalysis, LatencySummary, MatchCause, Sourced, SummaryRow};
use crate::metric::without;
use crate::{
    Bounds, CauseCounts, Convergence, DivergentValues, Need, PooledLatency, RunAnalysis, Spacing, WriteFailures,
    can_be_replaced,
};

/// Returns one row per W.
pub(super) fn summarize(analysis: &ExperimentAnalysis) -> Vec<SummaryRow> {
    analysis.runs.iter().zip(&analysis.convergence).map(|(first, finding)| row(analysis, first, finding)).collect()
}

fn row(analysis: &ExperimentAnalysis, first: &RunAnalysis, finding: &Convergence) -> SummaryRow {
    let rounds: Vec<&RunAnalysis> = analysis.rounds_at(first.quorum).collect();
    let failures = WriteFailures::total(rounds.iter().map(|run| &run.failures));
    let spacing = Spacing::total(rounds.iter().map(|run| run.spacing));
    let lost_writes = lost_writes(analysis.all_rounds(), &rounds);
    SummaryRow {
        quorum: first.quorum,
        rounds: rounds.len(),
        writes: rounds.iter().map(|run| run.series.writes).sum(),
        failed_writes: failures.count(),
        latency: latency(analysis.latency_at(first.quorum), &rounds),
        writes_per_s: rounds.iter().map(|run| Some(run.load?.rate_per_s / rounds.len() as f64)).sum(),
        divergence: divergence(finding),
        causes: if finding.missing.is_none() { finding.causes } else { CauseCounts::default() },
        behind_at_last_ack: finding.behind_at_last_ack,
        messages: rounds.iter().map(|run| run.messages.sent).sum(),
        timed_out_messages: rounds.iter().map(|run| run.messages.timed_out).sum(),
        blocked_writes: rounds.iter().map(|run| run.messages.blocked_writes).sum(),
        convergence: finding.guarantee(),
        failures_tolerated: failures_tolerated(first, &rounds),
        leader_failed: rounds.iter().any(|run| run.leader_failed()),
        lost_with_random_successor: lost_with_random_successor(&rounds, &lost_writes),
        lost_writes,
        has_durability_guarantee: first.has_durability_guarantee(analysis.none_lost_from),
        stale_reads: stale_reads(&rounds),
        stale_ignores_overwrites: rounds.iter().copied().any(stale_ignores_overwrites),
        consistency: finding.clone(),
        match_cause: MatchCause::of(analysis, first, finding, spacing),
        spacing,
        has_idle_versions: rounds.iter().all(|run| run.messages.has_idle_versions),
        replaced_messages: rounds.iter().map(|run| run.messages.replaced).sum(),
        has_resent_writes: rounds.iter().any(|run| run.messages.has_resent_writes),
        ended_before_failure: rounds.iter().any(|run| run.messages.ended_before_failure),
        failures,
    }
}

fn latency(pooled: Option<&PooledLatency>, rounds: &[&RunAnalysis]) -> Sourced<LatencySummary> {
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

fn divergence(finding: &Convergence) -> Sourced<DivergentValues> {
    match finding.missing {
        Some(missing) => Sourced::Unavailable(missing.reason().to_owned()),
        None => Sourced::Measured(DivergentValues { divergent: finding.divergent, compared: finding.compared }),
    }
}

fn failures_tolerated(first: &RunAnalysis, rounds: &[&RunAnalysis]) -> Sourced<u32> {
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
        let faulty: BTreeSet<_> = faults.figures.periods.iter().map(|period| period.node).collect_btree();
        faults.figures.missed > 0 && faulty.len() <= spare as usize && !faulty.iter().any(|node| node.is_leader())
    });
    if is_contradicted {
        return Sourced::Unavailable("writes failed during a fault that this quorum should tolerate".to_owned());
    }
    Sourced::Documented(spare)
}

fn stale_reads(rounds: &[&RunAnalysis]) -> Sourced<Bounds<f64>> {
    let mut total = Bounds::exactly(0.0);
    for run in rounds {
        let at_ack = run.staleness().and_then(|staleness| staleness.at_ack.first());
        match at_ack.and_then(|read| read.returns_older.or(read.misses_write)) {
            Some(probability) => total = total + probability,
            None => return Sourced::Unavailable(without(run, &[Need::Arrivals]).why_not.unwrap_or_default()),
        }
    }
    Sourced::Estimated(total.map(|total| total / rounds.len() as f64))
}

fn stale_ignores_overwrites(run: &RunAnalysis) -> bool {
    let at_ack = run.staleness().and_then(|staleness| staleness.at_ack.first());
    can_be_replaced(&run.manifest)
        && at_ack.is_some_and(|read| read.returns_older.is_none() && read.misses_write.is_some())
}
