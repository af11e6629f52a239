//! Checks the measurements of each W against the experiment's limits.

use std::collections::BTreeSet;

use labctl_core::config::Experiment;
use labctl_core::model::LinkOrder;
use labctl_core::model::store::Rules;

use super::loss::{lost_writes, measured_loss};
use crate::latency::usability::usability;
use crate::limits::RoundWrites;
use crate::{
    Bounds, ExperimentAnalysis, FailureContext, JudgedQuorums, LatencyEvidence, LimitFacts, LimitVerdict,
    MeasuredWrites, Need, RunAnalysis, judge,
};

/// Applies the limits of `current`, the experiment as it is configured now, so that changing a limit needs no new run.
pub(super) fn check_limits(analysis: &ExperimentAnalysis, current: &Experiment) -> JudgedQuorums {
    let limits = &current.expect;
    let mut rows = Vec::new();
    if limits.has_limits() {
        let all: Vec<&RunAnalysis> = analysis.all_rounds().collect();
        for run in &analysis.runs {
            let Some(measured) = MeasuredFacts::at(run.quorum, &all, analysis.none_lost_from) else { continue };
            let zones = &current.network.zones;
            let facts = LimitFacts {
                beside_leader: zones.followers_beside_leader(),
                leader: leader_verdict(analysis),
                ..measured.facts
            };
            let rules = Rules::of(run.manifest.config.system.kind.as_str());
            let context = FailureContext { rules, zones, measured_loss: measured.loss };
            rows.push((run.quorum, judge(limits, &facts, &context)));
        }
    }
    JudgedQuorums {
        rows,
        median_ms: limits.median_ms.map(|limit| limit.get()),
        p99_ms: limits.p99_ms.map(|limit| limit.get()),
    }
}

/// The evidence of all rounds at one W. The report and the advice on saved runs both judge their limits from it.
#[derive(Debug, Clone)]
pub struct MeasuredFacts {
    /// The facts, without the zones and the leader checks.
    pub facts: LimitFacts,
    /// The number of acknowledged writes that were lost.
    pub loss: Option<Bounds<u64>>,
}

impl MeasuredFacts {
    /// `all` has every run of the experiment, with its samples, starting with the first round. Returns `None` if none is
    /// at `quorum`.
    pub fn at(quorum: u32, all: &[&RunAnalysis], documented: Option<u32>) -> Option<Self> {
        let rounds: Vec<&RunAnalysis> = all.iter().copied().filter(|run| run.quorum == quorum).collect();
        let first = rounds.first()?;
        let loss = measured_loss(&rounds).map(|lost| lost.writes.map(|writes| writes as u64));
        let lost = lost_writes(all.iter().copied(), &rounds).value().map(|lost| lost.writes);
        let is_unverified = lost.is_none() && rounds.iter().any(|run| run.leader_failed());
        let is_contradicted =
            loss.is_some_and(|lost| lost.lower > 0) || rounds.iter().any(|run| run.has_evidence_of_loss());
        let guarantee_is_void = first.has_durability_guarantee(documented) && (is_contradicted || is_unverified);
        let facts = LimitFacts {
            latency: LatencyEvidence::Measured(measured_writes(&rounds)),
            unanswered: unacknowledged_fraction(&rounds),
            none_lost_from: if guarantee_is_void { None } else { first.none_lost_from(documented) },
            lost: lost.filter(|lost| lost.lower > 0.0 || lost.upper == 0.0),
            ..LimitFacts::unknown(quorum, first.followers())
        };
        Some(Self { facts, loss })
    }
}

/// No quorum can keep writes available while the leader itself is faulty, so rounds with such a fault do not count.
fn unacknowledged_fraction(rounds: &[&RunAnalysis]) -> f64 {
    let mut failed = 0;
    let mut sent = 0;
    for run in rounds {
        if !run.fault_periods().any(|period| period.node.is_leader()) {
            failed += run.latency.failed + run.latency.unknown;
            sent += run.series.writes;
        }
    }
    failed as f64 / sent.max(1) as f64
}

fn measured_writes(rounds: &[&RunAnalysis]) -> MeasuredWrites {
    let mut seeds = BTreeSet::new();
    let mut independent = rounds.to_vec();
    // A round that repeats a seed also repeats its random delays.
    independent.retain(|run| {
        seeds.insert(run.manifest.seed) || run.manifest.config.network.has_constant_delays(run.followers())
    });
    let writes = independent.iter().map(|run| RoundWrites {
        acknowledged: run.samples.acknowledged(),
        failed: run.samples.failed_with_healthy_leader,
    });
    let are_correlated = usability(&independent).correlation.is_some();
    let ordered = independent.iter().filter(|run| run.manifest.config.link_order() == LinkOrder::Ordered);
    let in_flight = ordered.filter_map(|run| Some(run.load?.in_flight)).reduce(f64::max);
    MeasuredWrites {
        rounds: writes.collect(),
        repeated_rounds: rounds.len() - independent.len(),
        are_correlated,
        burst: if are_correlated { in_flight } else { None },
        are_cut_off: independent.iter().any(|run| run.samples.is_cut_off_by_leader),
    }
}

/// Combines the checks of the leader's behaviour over all quorums.
fn leader_verdict(analysis: &ExperimentAnalysis) -> LimitVerdict {
    let breach = analysis.all_rounds().find_map(|run| run.durability()?.breach.as_ref().map(ToString::to_string));
    if let Some(defect) = analysis.diagnoses.first().map(|diagnosis| diagnosis.sentence.clone()).or(breach) {
        return LimitVerdict::Fails(defect.trim_end_matches('.').to_owned());
    }
    if let Some(reason) = analysis.runs.iter().find_map(|run| run.withheld(&[Need::IndependentWrites])) {
        return LimitVerdict::NotJudged(reason.to_string());
    }
    if analysis.runs.iter().any(RunAnalysis::was_machine_busy) {
        return LimitVerdict::NotJudged(
            "this machine's CPUs were saturated, so high latency cannot be attributed to the leader".to_owned(),
        );
    }
    LimitVerdict::Passes
}
