//! The list of checks.

use labctl_core::config::{CheckName, Experiment};
use labctl_core::model::{Distribution, Quorum};
use labctl_run::discovery::Scope;

use crate::candidate::shorten_delay;
use crate::rules::delay::{can_set_minimum, measured_delay};
use crate::rules::{Observed, Part, client, concurrency, quorum, refusals, replication};
use crate::test_cluster::{End, TestCluster};
use crate::verdict::{CheckReport, CheckVerdict, NodeReport};

/// A write quorum, relative to the number of followers N.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum CheckedQuorum {
    One,
    AllButOne,
    All,
    /// N + 1.
    TooMany,
}

impl CheckedQuorum {
    /// The value of W, or `None` if there are too few followers.
    #[must_use]
    pub fn of(self, followers: u32) -> Option<Quorum> {
        let quorum = match self {
            Self::One => 1,
            Self::AllButOne => followers.checked_sub(1).filter(|quorum| *quorum > 0)?,
            Self::All => followers,
            Self::TooMany => followers + 1,
        };
        i64::from(quorum).try_into().ok()
    }
}

/// The values of W at which a check runs.
#[derive(Clone, Copy)]
pub(crate) enum Coverage {
    /// Only [`Check::at`].
    Main,
    /// 1, and also 0 if the experiment has it.
    Lowest,
    /// 1 and N.
    Extremes,
    /// 1 to N.
    Every,
}

/// The delay range of a cluster.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Delays {
    /// The assignment's maximum. With short delays, a slow node or a busy machine would send all replication requests
    /// before the leader could cancel any.
    Long,
    Short,
    /// A range with a minimum, at which the leader's timing is measured.
    Measured,
}

impl Delays {
    /// Sets this range in an experiment that has the short one.
    pub(crate) fn apply(self, experiment: &mut Experiment, long: Option<Distribution>) {
        let delay = match self {
            Self::Short => None,
            Self::Long => long,
            // Nodes whose delay labctl cannot set must have the assignment's.
            Self::Measured => measured_delay(experiment).or(long),
        };
        if let Some(delay) = delay {
            experiment.network.delay = delay;
        }
    }
}

/// The state in which a check that passes leaves the cluster.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Impact {
    None,
    /// Followers were paused or restarted, and the leader may not have recovered.
    Disturbed,
    /// A node is dead.
    Destroyed,
}

/// A test of one requirement of the assignment.
pub struct Check {
    pub name: CheckName,
    /// The requirement, as shown to students.
    pub title: &'static str,
    /// If false, the check is advisory and cannot fail the node.
    pub is_required: bool,
    /// The main W for this check. [`Self::quorums`] lists all of them.
    pub at: CheckedQuorum,
    pub(crate) coverage: Coverage,
    pub(crate) impact: Impact,
    /// The delays at W = 0 and W = 1.
    pub(crate) delays: Delays,
    /// Whether the check begins by testing that the followers can be read, so that one such finding applies to it too.
    pub(crate) reads_followers: bool,
    /// The part of a discovered mapping that the verdict depends on.
    pub(crate) needs: Scope,
    /// The check whose failure usually makes this one fail as well.
    pub(crate) prerequisite: Option<CheckName>,
    /// Whether it counts against this check that the nodes do not start or accept writes at a W above 1. Any other check
    /// is judged at a lower W, so that the fault is charged once.
    pub(crate) requires_writes: bool,
    /// The parts of the check, which must all pass. The grader can replace the nodes between two parts.
    pub(crate) parts: &'static [Part],
}

impl Check {
    /// A report with this verdict and no recorded attempts.
    #[must_use]
    pub fn report(&self, verdict: CheckVerdict) -> CheckReport {
        CheckReport {
            check: self.name,
            title: self.title.to_owned(),
            is_required: self.is_required,
            verdict,
            seeds: Vec::new(),
            failed_seeds: Vec::new(),
            seconds: 0.0,
        }
    }

    /// Every W above 0 at which the check must pass.
    #[must_use]
    pub fn quorums(&self, followers: u32) -> Vec<Quorum> {
        let all = (1..=followers).filter_map(|quorum| Quorum::try_from(i64::from(quorum)).ok());
        match self.coverage {
            Coverage::Every => all.collect(),
            Coverage::Extremes => all.filter(|quorum| [1, followers].contains(&quorum.get())).collect(),
            Coverage::Main | Coverage::Lowest => self.at.of(followers).into_iter().collect(),
        }
    }

    pub(crate) fn delays_at(&self, quorum: Quorum, experiment: &Experiment) -> Delays {
        match self.delays {
            // Without a minimum delay, concurrent writes are timed at W = N.
            Delays::Measured if !can_set_minimum(experiment) => Delays::Measured,
            delays if quorum.get() <= 1 => delays,
            _ => Delays::Short,
        }
    }

    /// An assignment's experiment, with the delays at which the grader runs this check.
    pub fn experiment_at(&self, quorum: Quorum, mut experiment: Experiment) -> anyhow::Result<Experiment> {
        let long = shorten_delay(&mut experiment.network)?;
        self.delays_at(quorum, &experiment).apply(&mut experiment, long);
        Ok(experiment)
    }

    /// Runs the check once, at the cluster's W, until a part leaves the nodes unusable.
    pub async fn judge(&self, cluster: &TestCluster<'_>) -> CheckVerdict {
        for part in self.parts {
            let mut observed = Observed::default();
            if let Err(finding) = part.run(cluster, &mut observed).await {
                return finding.into();
            }
            if observed.is_spent {
                break;
            }
        }
        CheckVerdict::Passes
    }
}

/// A report in which no check was judged, for the reason `why`.
#[must_use]
pub(crate) fn not_judged(node: String, repeat: String, why: &str) -> NodeReport {
    NodeReport {
        node,
        repeat,
        checks: CHECKS.iter().map(|check| check.report(CheckVerdict::not_judged(why))).collect(),
    }
}

/// Runs before all other checks. If it does not pass, they all receive its verdict. It also supplies their defaults.
pub(crate) const PRECONDITION: Check = Check {
    name: CheckName::ReadAfterWrite,
    title: "The nodes start and store a write",
    is_required: true,
    at: CheckedQuorum::One,
    coverage: Coverage::Main,
    impact: Impact::None,
    delays: Delays::Short,
    reads_followers: false,
    needs: Scope::Requests,
    prerequisite: None,
    requires_writes: false,
    parts: &[Part::Rule(|cluster| Box::pin(client::serves_writes(cluster)))],
};

/// All checks, in the order in which they are reported.
pub const CHECKS: &[Check] = &[
    Check {
        name: CheckName::ReadAfterWrite,
        title: "The leader returns the value that it acknowledged",
        parts: &[Part::Rule(|cluster| Box::pin(client::read_after_write(cluster)))],
        ..PRECONDITION
    },
    Check {
        name: CheckName::UnknownKey,
        title: "An unwritten key is reported as not found",
        parts: &[Part::Rule(|cluster| Box::pin(client::unknown_key(cluster)))],
        ..PRECONDITION
    },
    Check {
        name: CheckName::Replication,
        title: "Every write eventually reaches every follower",
        delays: Delays::Long,
        reads_followers: true,
        needs: Scope::Everything,
        coverage: Coverage::Lowest,
        parts: &[Part::Rule(|cluster| Box::pin(replication::sequential_writes(cluster))), Part::Batch],
        ..PRECONDITION
    },
    Check {
        name: CheckName::NotLate,
        title: "A write does not wait for more than W followers",
        coverage: Coverage::Every,
        needs: Scope::Everything,
        prerequisite: Some(CheckName::AtOnce),
        impact: Impact::Disturbed,
        requires_writes: true,
        parts: &[
            Part::Workload(|workload| workload.writes_succeed),
            Part::Rule(|cluster| Box::pin(quorum::not_late(cluster, End::First))),
            Part::Rule(|cluster| Box::pin(quorum::not_late(cluster, End::Last))),
        ],
        ..PRECONDITION
    },
    Check {
        name: CheckName::AtOnce,
        title: "The leader works concurrently, with the configured random delays",
        coverage: Coverage::Extremes,
        delays: Delays::Measured,
        reads_followers: true,
        needs: Scope::Everything,
        impact: Impact::Disturbed,
        parts: &[
            Part::Rule(|cluster| Box::pin(concurrency::at_once(cluster))),
            Part::Rule(|cluster| Box::pin(concurrency::replicates_without(cluster, End::Last))),
        ],
        ..PRECONDITION
    },
    Check {
        name: CheckName::HangUp,
        title: "A client that disconnects mid-write does not affect others",
        needs: Scope::Everything,
        prerequisite: Some(CheckName::ReadAfterWrite),
        parts: &[Part::Rule(|cluster| Box::pin(client::hang_up(cluster)))],
        ..PRECONDITION
    },
    Check {
        name: CheckName::OneLeader,
        title: "A follower rejects or forwards client writes",
        needs: Scope::Everything,
        parts: &[Part::Rule(|cluster| Box::pin(client::one_leader(cluster)))],
        ..PRECONDITION
    },
    Check {
        name: CheckName::Values,
        title: "Empty, long and non-ASCII values are stored unchanged",
        is_required: false,
        prerequisite: Some(CheckName::ReadAfterWrite),
        parts: &[Part::Rule(|cluster| Box::pin(client::values(cluster)))],
        ..PRECONDITION
    },
    Check {
        name: CheckName::Keys,
        title: "Keys can contain special characters",
        is_required: false,
        prerequisite: Some(CheckName::ReadAfterWrite),
        parts: &[Part::Rule(|cluster| Box::pin(client::keys(cluster)))],
        ..PRECONDITION
    },
    Check {
        name: CheckName::OneKey,
        title: "Followers converge after concurrent writes to one key",
        is_required: false,
        delays: Delays::Long,
        reads_followers: true,
        needs: Scope::Everything,
        prerequisite: Some(CheckName::Replication),
        parts: &[Part::Rule(|cluster| Box::pin(replication::one_key(cluster)))],
        ..PRECONDITION
    },
    Check {
        name: CheckName::SideBySide,
        title: "Writes to different keys do not block each other",
        is_required: false,
        at: CheckedQuorum::All,
        needs: Scope::Everything,
        prerequisite: Some(CheckName::AtOnce),
        coverage: Coverage::Extremes,
        delays: Delays::Measured,
        parts: &[Part::Rule(|cluster| Box::pin(concurrency::side_by_side(cluster)))],
        ..PRECONDITION
    },
    Check {
        name: CheckName::SlowFollower,
        title: "An unresponsive follower does not delay writes when W < N",
        at: CheckedQuorum::AllButOne,
        needs: Scope::Everything,
        prerequisite: Some(CheckName::NotLate),
        impact: Impact::Disturbed,
        requires_writes: true,
        parts: &[
            Part::Rule(|cluster| Box::pin(quorum::slow_follower(cluster, End::First))),
            Part::Rule(|cluster| Box::pin(quorum::slow_follower(cluster, End::Last))),
        ],
        ..PRECONDITION
    },
    Check {
        name: CheckName::SpareFollower,
        title: "Writes succeed with one follower down when W < N",
        at: CheckedQuorum::AllButOne,
        impact: Impact::Destroyed,
        needs: Scope::Everything,
        prerequisite: Some(CheckName::NotLate),
        requires_writes: true,
        parts: &[
            Part::Rule(|cluster| Box::pin(quorum::spare_follower(cluster, End::First))),
            Part::Rule(|cluster| Box::pin(quorum::spare_follower(cluster, End::Last))),
        ],
        ..PRECONDITION
    },
    Check {
        name: CheckName::NotEarly,
        title: "A write succeeds only after W followers have stored it",
        at: CheckedQuorum::All,
        coverage: Coverage::Every,
        needs: Scope::Everything,
        impact: Impact::Disturbed,
        parts: &[
            Part::Rule(|cluster| Box::pin(quorum::not_early(cluster, End::Last))),
            Part::Rule(|cluster| Box::pin(quorum::not_early(cluster, End::First))),
            Part::Workload(|workload| workload.stored_in_time),
        ],
        ..PRECONDITION
    },
    Check {
        name: CheckName::NoQuorum,
        title: "Writes fail without a quorum and resume when it returns",
        at: CheckedQuorum::All,
        needs: Scope::Everything,
        prerequisite: Some(CheckName::NotEarly),
        impact: Impact::Disturbed,
        parts: &[
            Part::Rule(|cluster| Box::pin(quorum::no_quorum(cluster, End::First))),
            Part::Rule(|cluster| Box::pin(quorum::no_quorum(cluster, End::Last))),
        ],
        ..PRECONDITION
    },
    Check {
        name: CheckName::OwnCopies,
        title: "Followers keep their data when the leader fails",
        at: CheckedQuorum::All,
        impact: Impact::Destroyed,
        delays: Delays::Long,
        reads_followers: true,
        needs: Scope::Everything,
        coverage: Coverage::Extremes,
        parts: &[Part::SeparateStores, Part::Rule(|cluster| Box::pin(replication::own_copies(cluster)))],
        ..PRECONDITION
    },
    Check {
        name: CheckName::ImpossibleQuorum,
        title: "No write succeeds if W exceeds the number of followers",
        at: CheckedQuorum::TooMany,
        needs: Scope::Everything,
        prerequisite: Some(CheckName::NotEarly),
        parts: &[Part::Rule(|cluster| Box::pin(refusals::impossible_quorum(cluster)))],
        ..PRECONDITION
    },
    Check {
        name: CheckName::QuickRefusal,
        title: "An impossible W is rejected immediately",
        is_required: false,
        at: CheckedQuorum::TooMany,
        needs: Scope::Everything,
        parts: &[Part::Rule(|cluster| Box::pin(refusals::quick_refusal(cluster)))],
        ..PRECONDITION
    },
];
