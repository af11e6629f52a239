//! The results of the correctness checks that were applied to the recorded data.

use labctl_metrics::{Bounds, Verdict};
use serde::Serialize;

use crate::model::{Report, RunReport};
use crate::number::listed;
use crate::several_runs::group_quorums;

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
    pub(super) fn new(report: &Report) -> Self {
        let failover =
            |run: &RunReport| Outcome::from_violations(run.failover.as_ref().and_then(|failover| failover.lost));
        let violations = outcomes(report, quorum).filter(|(_, outcome)| *outcome == Outcome::Failed);
        Self {
            acknowledged: describe(report, |run| Outcome::passed_if(run.latency.n == run.course.writes)),
            quorum: describe(report, quorum),
            drained: describe(report, drained),
            retained: describe(report, retained),
            no_foreign_values: describe(report, no_foreign_values),
            converged: describe(report, converged),
            failover: report.all_rounds().any(|run| run.failover.is_some()).then(|| describe(report, failover)),
            quorum_violated_at: listed(violations.map(|(quorum, _)| quorum)),
        }
    }
}

fn outcomes(report: &Report, check: fn(&RunReport) -> Outcome) -> impl Iterator<Item = (u32, Outcome)> {
    report.runs.iter().filter_map(move |first| {
        Some((first.quorum, report.all_rounds().filter(|run| run.quorum == first.quorum).map(check).max()?))
    })
}

fn describe(report: &Report, check: fn(&RunReport) -> Outcome) -> String {
    let groups = group_quorums(outcomes(report, check));
    if let [(outcome, _)] = groups.as_slice() {
        return outcome.label().to_owned();
    }
    let parts = groups.iter().map(|(outcome, quorums)| format!("{} at W = {}", outcome.label(), listed(quorums)));
    parts.collect::<Vec<_>>().join("; ")
}

fn quorum(run: &RunReport) -> Outcome {
    Outcome::from_violations(run.durability().filter(|durability| durability.acknowledged > 0).map(|durability| {
        let certain = durability.breach.map_or(0, |breach| breach.writes);
        Bounds { lower: certain, upper: certain + durability.unchecked }
    }))
}

fn drained(run: &RunReport) -> Outcome {
    if run.leader_failed() && !run.manifest.settled {
        Outcome::NotChecked
    } else {
        Outcome::passed_if(run.manifest.settled)
    }
}

fn retained(run: &RunReport) -> Outcome {
    match Outcome::from_violations(run.survival.lost.filter(|_| run.latency.n > 0)) {
        Outcome::Failed if !run.lost_acknowledged_writes() => Outcome::Inconclusive,
        outcome => outcome,
    }
}

fn no_foreign_values(run: &RunReport) -> Outcome {
    let settled = &run.consistency.settled;
    match (settled.total.pairs(), settled.total.foreign) {
        (0, _) => Outcome::NotChecked,
        (_, 0) if !settled.absent.is_empty() => Outcome::Inconclusive,
        (_, foreign) => Outcome::passed_if(foreign == 0),
    }
}

fn converged(run: &RunReport) -> Outcome {
    match run.consistency.verdict {
        Verdict::Consistent => Outcome::Passed,
        Verdict::Inconsistent => Outcome::Failed,
        Verdict::Unknown if run.consistency.settled.total.pairs() == 0 => Outcome::NotChecked,
        Verdict::Unknown => Outcome::Inconclusive,
    }
}
