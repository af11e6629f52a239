//! The list of checks.

mod definition;

use labctl_core::config::{CheckName, Marking};
use labctl_run::discovery::Scope;

pub use self::definition::{Check, CheckedQuorum};
pub(crate) use self::definition::{Coverage, Delays, Impact};
use crate::rules::{Part, client, concurrency, quorum, refusals, replication};
use crate::test_cluster::End;
use crate::verdict::{CheckVerdict, NodeReport};

/// A report in which no check was judged, for the reason `why`.
pub(crate) fn not_judged(node: String, repeat: String, why: &str) -> NodeReport {
    NodeReport {
        node,
        repeat,
        checks: CHECKS.iter().map(|check| check.report(CheckVerdict::not_judged(why))).collect(),
    }
}

impl NodeReport {
    /// The checks that are worth points, but that `--only` has left out.
    pub(crate) fn absent_checks(&self, marking: &Marking) -> impl Iterator<Item = &'static Check> {
        CHECKS
            .iter()
            .filter(|check| marking.points(check.name, check.is_required) > 0 && self.check(check.name).is_none())
    }

    /// This report with its [absent checks](Self::absent_checks), which are not judged.
    pub(crate) fn with_absent_checks(&self, marking: &Marking) -> Self {
        let mut report = self.clone();
        let verdict = CheckVerdict::not_judged("the check has not run");
        report.checks.extend(self.absent_checks(marking).map(|check| check.report(verdict.clone())));
        report.checks.sort_by_key(|check| check.check);
        report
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
    reports_loss: false,
    needs: Scope::Everything,
    requires_writes: false,
    parts: &[Part::Rule(|cluster| Box::pin(client::serves_writes(cluster)))],
    test: None,
};

/// All checks, in the order in which they are reported.
pub const CHECKS: &[Check] = &[
    Check {
        name: CheckName::ReadAfterWrite,
        title: "The leader returns the value that it acknowledged",
        needs: Scope::Requests,
        parts: &[Part::Rule(|cluster| Box::pin(client::read_after_write(cluster)))],
        ..PRECONDITION
    },
    Check {
        name: CheckName::UnknownKey,
        title: "An unwritten key is reported as not found",
        needs: Scope::Requests,
        parts: &[Part::Rule(|cluster| Box::pin(client::unknown_key(cluster)))],
        ..PRECONDITION
    },
    Check {
        name: CheckName::Replication,
        title: "Every write eventually reaches every follower",
        delays: Delays::Long,
        reads_followers: true,
        reports_loss: true,
        coverage: Coverage::Lowest,
        parts: &[Part::Rule(|cluster| Box::pin(replication::sequential_writes(cluster))), Part::Batch],
        ..PRECONDITION
    },
    Check {
        name: CheckName::NotLate,
        title: "A write does not wait for more than W followers",
        coverage: Coverage::Every,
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
        parts: &[Part::Rule(|cluster| Box::pin(client::hang_up(cluster)))],
        ..PRECONDITION
    },
    Check {
        name: CheckName::OneLeader,
        title: "A follower rejects or forwards client writes",
        parts: &[Part::Rule(|cluster| Box::pin(client::one_leader(cluster)))],
        ..PRECONDITION
    },
    Check {
        name: CheckName::Values,
        title: "Empty, long and non-ASCII values are stored unchanged",
        is_required: false,
        needs: Scope::Requests,
        parts: &[Part::Rule(|cluster| Box::pin(client::values(cluster)))],
        ..PRECONDITION
    },
    Check {
        name: CheckName::Keys,
        title: "Keys can contain special characters",
        is_required: false,
        needs: Scope::Requests,
        parts: &[Part::Rule(|cluster| Box::pin(client::keys(cluster)))],
        ..PRECONDITION
    },
    Check {
        name: CheckName::OneKey,
        title: "Followers converge after concurrent writes to one key",
        is_required: false,
        delays: Delays::Long,
        reads_followers: true,
        parts: &[Part::Rule(|cluster| Box::pin(replication::one_key(cluster)))],
        ..PRECONDITION
    },
    Check {
        name: CheckName::SideBySide,
        title: "Writes to different keys do not block each other",
        is_required: false,
        at: CheckedQuorum::All,
        coverage: Coverage::Extremes,
        delays: Delays::Measured,
        parts: &[Part::Rule(|cluster| Box::pin(concurrency::side_by_side(cluster)))],
        ..PRECONDITION
    },
    Check {
        name: CheckName::SlowFollower,
        title: "An unresponsive follower does not delay writes when W < N",
        at: CheckedQuorum::AllButOne,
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
        coverage: Coverage::Extremes,
        parts: &[Part::SeparateStores, Part::Rule(|cluster| Box::pin(replication::own_copies(cluster)))],
        ..PRECONDITION
    },
    Check {
        name: CheckName::ImpossibleQuorum,
        title: "No write succeeds if W exceeds the number of followers",
        at: CheckedQuorum::TooMany,
        parts: &[Part::Rule(|cluster| Box::pin(refusals::impossible_quorum(cluster)))],
        ..PRECONDITION
    },
    Check {
        name: CheckName::QuickRefusal,
        title: "An impossible W is rejected immediately",
        is_required: false,
        at: CheckedQuorum::TooMany,
        parts: &[Part::Rule(|cluster| Box::pin(refusals::quick_refusal(cluster)))],
        ..PRECONDITION
    },
    Check {
        name: CheckName::CatchUp,
        title: "A restarted follower of a log shows the earlier messages",
        is_required: false,
        at: CheckedQuorum::All,
        impact: Impact::Disturbed,
        parts: &[Part::Rule(|cluster| Box::pin(quorum::catch_up(cluster)))],
        ..PRECONDITION
    },
];
