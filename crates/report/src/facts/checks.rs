//! The results of the correctness checks that were applied to the recorded data.

use labctl_core::data::IntegrationTest::{ImpossibleQuorum, NotLate};
use labctl_metrics::{Bounds, Convergence, ExperimentAnalysis, LeaderDefect, RunAnalysis, Verdict};
use labctl_text::listed;
use serde::Serialize;

use crate::prose::several_runs::group_quorums;
use crate::topics::verified;

/// Each result is a phrase such as `passed` or `failed at W = 1 and 2; passed at W = 3`.
#[derive(Serialize)]
pub(super) struct Checks {
    acknowledged: String,
    quorum: String,
    drained: String,
    retained: String,
    no_foreign_values: String,
    converged: String,
    /// `None` if there was no failover.
    failover: Option<String>,
    /// The quorums at which a write was acknowledged before W followers had received it.
    quorum_violated_at: String,
    /// A sentence on how many writes are known to have waited for W followers. `None` if one is known not to have, or
    /// arrivals were not recorded.
    quorum_evidence: Option<String>,
    /// The checks that failed at some W, such as `quorum`.
    failed: Vec<&'static str>,
    /// Whether the measurements reveal a defect of the leader.
    has_diagnoses: bool,
    /// Whether a test or the measurements indicate that the leader does not wait for exactly W followers.
    is_quorum_in_doubt: bool,
}

/// Ordered from best to worst. The worst round decides the result at each W.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Outcome {
    Passed,
    NotChecked,
    Inconclusive,
    Failed,
}

impl Outcome {
    const fn passed_if(condition: bool) -> Self {
        if condition { Self::Passed } else { Self::Failed }
    }

    const fn from_violations(violations: Option<Bounds<u64>>) -> Self {
        match violations {
            None => Self::NotChecked,
            Some(Bounds { upper: 0, .. }) => Self::Passed,
            Some(Bounds { lower: 0, .. }) => Self::Inconclusive,
            Some(_) => Self::Failed,
        }
    }

    const fn label(self) -> &'static str {
        match self {
            Self::Passed => "passed",
            Self::NotChecked => "not checked",
            Self::Inconclusive => "inconclusive",
            Self::Failed => "failed",
        }
    }
}

impl Checks {
    pub(super) fn new(analysis: &ExperimentAnalysis) -> Self {
        let all = [
            ("acknowledged", outcomes(analysis, acknowledged)),
            ("quorum", outcomes(analysis, quorum)),
            ("drained", outcomes(analysis, drained)),
            ("retained", outcomes(analysis, retained)),
            ("no_foreign_values", outcomes(analysis, no_foreign_values)),
            ("converged", analysis.convergence.iter().map(|finding| (finding.quorum, converged(finding))).collect()),
            ("failover", outcomes(analysis, failover)),
        ];
        let failed =
            all.iter().filter(|(_, outcomes)| !failed_at(outcomes).is_empty()).map(|(name, _)| *name).collect();
        let [acknowledged, quorum, drained, retained, no_foreign_values, converged, failover] =
            all.map(|(_, outcomes)| outcomes);
        let has_failover = analysis.all_rounds().any(|run| run.failover.is_some());
        Self {
            acknowledged: describe(&acknowledged),
            quorum: describe(&quorum),
            drained: describe(&drained),
            retained: describe(&retained),
            no_foreign_values: describe(&no_foreign_values),
            converged: describe(&converged),
            failover: if has_failover { Some(describe(&failover)) } else { None },
            quorum_violated_at: listed(failed_at(&quorum)),
            quorum_evidence: quorum_evidence(analysis),
            failed,
            has_diagnoses: !analysis.diagnoses.is_empty(),
            is_quorum_in_doubt: is_quorum_in_doubt(analysis),
        }
    }
}

fn is_quorum_in_doubt(analysis: &ExperimentAnalysis) -> bool {
    // A leader that cancels replication still waits for the W fastest followers.
    analysis.diagnoses.iter().any(|found| found.fault != LeaderDefect::CancelsAtQuorum)
        || analysis.tests().is_some_and(|tests| tests.has_failed(ImpossibleQuorum) || tests.has_failed(NotLate))
        || analysis.all_rounds().any(|run| quorum(run) == Outcome::Failed)
}

fn quorum_evidence(analysis: &ExperimentAnalysis) -> Option<String> {
    let all: Vec<_> = analysis.all_rounds().filter(|run| run.quorum > 0).filter_map(RunAnalysis::durability).collect();
    if all.is_empty() || all.iter().any(|found| found.breach.is_some()) {
        return None;
    }
    let checked = all.iter().map(|found| found.checked).sum();
    let unchecked = all.iter().map(|found| found.unchecked).sum();
    Some(verified(checked, unchecked, analysis.runs.iter().any(|run| run.is_polled)))
}

fn outcomes(analysis: &ExperimentAnalysis, check: fn(&RunAnalysis) -> Outcome) -> Vec<(u32, Outcome)> {
    let mut outcomes = Vec::new();
    for first in &analysis.runs {
        let worst = analysis.rounds_at(first.quorum).map(check).max();
        outcomes.extend(worst.map(|outcome| (first.quorum, outcome)));
    }
    outcomes
}

fn failed_at(outcomes: &[(u32, Outcome)]) -> Vec<u32> {
    outcomes.iter().filter(|(_, outcome)| *outcome == Outcome::Failed).map(|(quorum, _)| *quorum).collect()
}

fn describe(outcomes: &[(u32, Outcome)]) -> String {
    let groups = group_quorums(outcomes.iter().copied());
    if let [(outcome, _)] = groups.as_slice() {
        return outcome.label().to_owned();
    }
    let parts = groups.iter().map(|(outcome, quorums)| format!("{} at W = {}", outcome.label(), listed(quorums)));
    parts.collect::<Vec<_>>().join("; ")
}

const fn acknowledged(run: &RunAnalysis) -> Outcome {
    Outcome::passed_if(run.latency.n == run.series.writes)
}

fn failover(run: &RunAnalysis) -> Outcome {
    Outcome::from_violations(run.failover.as_ref().and_then(|failover| failover.lost))
}

fn quorum(run: &RunAnalysis) -> Outcome {
    Outcome::from_violations(run.durability().filter(|durability| durability.acknowledged > 0).map(|durability| {
        let certain = durability.breach.map_or(0, |breach| breach.writes);
        Bounds { lower: certain, upper: certain + durability.unchecked }
    }))
}

fn drained(run: &RunAnalysis) -> Outcome {
    if run.leader_failed() && !run.manifest.settled {
        Outcome::NotChecked
    } else {
        Outcome::passed_if(run.manifest.settled)
    }
}

fn retained(run: &RunAnalysis) -> Outcome {
    if run.latency.n == 0 {
        return Outcome::NotChecked;
    }
    match Outcome::from_violations(run.survival.lost) {
        Outcome::Failed if !run.lost_acknowledged_writes() => Outcome::Inconclusive,
        outcome => outcome,
    }
}

fn no_foreign_values(run: &RunAnalysis) -> Outcome {
    let settled = &run.consistency.settled;
    match (settled.total.pairs(), settled.total.foreign) {
        (0, _) => Outcome::NotChecked,
        (_, 0) if !settled.absent.is_empty() => Outcome::Inconclusive,
        (_, foreign) => Outcome::passed_if(foreign == 0),
    }
}

fn converged(finding: &Convergence) -> Outcome {
    match finding.verdict() {
        Verdict::Inconsistent => Outcome::Failed,
        Verdict::Consistent => Outcome::Passed,
        Verdict::Unknown if finding.compared == 0 => Outcome::NotChecked,
        Verdict::Unknown => Outcome::Inconclusive,
    }
}
