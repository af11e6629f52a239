//! The list of checks.

use futures_util::future::BoxFuture;
use labctl_core::config::CheckName;
use labctl_core::model::Quorum;
use labctl_run::discovery::Scope;

use crate::finding::Checked;
use crate::rules::{client, concurrency, quorum, replication};
use crate::test_cluster::TestCluster;
use crate::verdict::{CheckReport, CheckVerdict, NodeReport};

pub(crate) type Rule = for<'a> fn(&'a TestCluster<'a>) -> BoxFuture<'a, Checked>;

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
    /// 1 and N.
    Extremes,
    /// 1 to N.
    Every,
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
    /// Whether the check leaves a node dead, so that the cluster cannot be reused.
    pub(crate) kills_a_node: bool,
    /// Whether, at W = 1, the check must observe replication requests that are still waiting for their delay. With short
    /// delays, a slow node or a busy machine would send them all before the leader responds.
    pub(crate) needs_long_delays: bool,
    /// Whether the check begins by testing that the followers can be read, so that one such finding applies to it too.
    pub(crate) reads_followers: bool,
    /// The part of a discovered mapping that the verdict depends on.
    pub(crate) needs: Scope,
    /// The check whose failure usually makes this one fail as well.
    pub(crate) prerequisite: Option<CheckName>,
    pub(crate) rule: Rule,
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

    /// Every W at which the check must pass.
    #[must_use]
    pub fn quorums(&self, followers: u32) -> Vec<Quorum> {
        let all = (1..=followers).filter_map(|quorum| Quorum::try_from(i64::from(quorum)).ok());
        match self.coverage {
            Coverage::Every => all.collect(),
            Coverage::Extremes => all.filter(|quorum| [1, followers].contains(&quorum.get())).collect(),
            Coverage::Main => self.at.of(followers).into_iter().collect(),
        }
    }

    /// Runs the check once, at the cluster's W.
    pub async fn judge(&self, cluster: &TestCluster<'_>) -> CheckVerdict {
        (self.rule)(cluster).await.map_or_else(CheckVerdict::from, |()| CheckVerdict::Passes)
    }
}

/// A report in which no check was judged, for the reason `why`.
#[must_use]
pub fn not_judged(node: String, repeat: String, why: &str) -> NodeReport {
    NodeReport {
        node,
        repeat,
        checks: CHECKS.iter().map(|check| check.report(CheckVerdict::not_judged(why))).collect(),
    }
}

/// Runs before all other checks. If it does not pass, they all receive its verdict.
pub(crate) const PRECONDITION: Check = Check {
    name: CheckName::ReadAfterWrite,
    title: "The nodes start and store a write",
    is_required: true,
    at: CheckedQuorum::One,
    coverage: Coverage::Main,
    kills_a_node: false,
    needs_long_delays: false,
    reads_followers: false,
    needs: Scope::Requests,
    prerequisite: None,
    rule: |cluster| Box::pin(client::serves_writes(cluster)),
};

/// All checks, in the order in which they are reported.
pub const CHECKS: &[Check] = &[
    Check {
        name: CheckName::ReadAfterWrite,
        title: "The leader returns the value that it acknowledged",
        is_required: true,
        at: CheckedQuorum::One,
        coverage: Coverage::Main,
        kills_a_node: false,
        needs_long_delays: false,
        reads_followers: false,
        needs: Scope::Requests,
        prerequisite: None,
        rule: |cluster| Box::pin(client::read_after_write(cluster)),
    },
    Check {
        name: CheckName::UnknownKey,
        title: "An unwritten key is reported as not found",
        is_required: true,
        at: CheckedQuorum::One,
        coverage: Coverage::Main,
        kills_a_node: false,
        needs_long_delays: false,
        reads_followers: false,
        needs: Scope::Requests,
        prerequisite: None,
        rule: |cluster| Box::pin(client::unknown_key(cluster)),
    },
    Check {
        name: CheckName::Replication,
        title: "Every write eventually reaches every follower",
        is_required: true,
        at: CheckedQuorum::One,
        coverage: Coverage::Main,
        kills_a_node: false,
        needs_long_delays: true,
        reads_followers: true,
        needs: Scope::Everything,
        prerequisite: None,
        rule: |cluster| Box::pin(replication::replication(cluster)),
    },
    Check {
        name: CheckName::NotLate,
        title: "A write does not wait for more than W followers",
        is_required: true,
        at: CheckedQuorum::One,
        coverage: Coverage::Every,
        kills_a_node: false,
        needs_long_delays: false,
        reads_followers: false,
        needs: Scope::Everything,
        prerequisite: Some(CheckName::AtOnce),
        rule: |cluster| Box::pin(quorum::not_late(cluster)),
    },
    Check {
        name: CheckName::AtOnce,
        title: "The leader replicates in parallel, after random delays",
        is_required: true,
        at: CheckedQuorum::One,
        coverage: Coverage::Extremes,
        kills_a_node: false,
        needs_long_delays: true,
        reads_followers: true,
        needs: Scope::Everything,
        prerequisite: None,
        rule: |cluster| Box::pin(concurrency::at_once(cluster)),
    },
    Check {
        name: CheckName::HangUp,
        title: "A client that disconnects mid-write does not affect others",
        is_required: true,
        at: CheckedQuorum::One,
        coverage: Coverage::Main,
        kills_a_node: false,
        needs_long_delays: false,
        reads_followers: false,
        needs: Scope::Everything,
        prerequisite: Some(CheckName::ReadAfterWrite),
        rule: |cluster| Box::pin(client::hang_up(cluster)),
    },
    Check {
        name: CheckName::OneLeader,
        title: "A follower rejects or forwards client writes",
        is_required: true,
        at: CheckedQuorum::One,
        coverage: Coverage::Main,
        kills_a_node: false,
        needs_long_delays: false,
        reads_followers: false,
        needs: Scope::Everything,
        prerequisite: None,
        rule: |cluster| Box::pin(client::one_leader(cluster)),
    },
    Check {
        name: CheckName::Values,
        title: "Empty, long and non-ASCII values are stored unchanged",
        is_required: false,
        at: CheckedQuorum::One,
        coverage: Coverage::Main,
        kills_a_node: false,
        needs_long_delays: false,
        reads_followers: false,
        needs: Scope::Requests,
        prerequisite: Some(CheckName::ReadAfterWrite),
        rule: |cluster| Box::pin(client::values(cluster)),
    },
    Check {
        name: CheckName::Keys,
        title: "Keys can contain special characters",
        is_required: false,
        at: CheckedQuorum::One,
        coverage: Coverage::Main,
        kills_a_node: false,
        needs_long_delays: false,
        reads_followers: false,
        needs: Scope::Requests,
        prerequisite: Some(CheckName::ReadAfterWrite),
        rule: |cluster| Box::pin(client::keys(cluster)),
    },
    Check {
        name: CheckName::OneKey,
        title: "Followers converge after concurrent writes to one key",
        is_required: false,
        at: CheckedQuorum::One,
        coverage: Coverage::Main,
        kills_a_node: false,
        needs_long_delays: true,
        reads_followers: true,
        needs: Scope::Everything,
        prerequisite: Some(CheckName::Replication),
        rule: |cluster| Box::pin(replication::one_key(cluster)),
    },
    Check {
        name: CheckName::SideBySide,
        title: "Writes to different keys do not block each other",
        is_required: false,
        at: CheckedQuorum::All,
        coverage: Coverage::Main,
        kills_a_node: false,
        needs_long_delays: false,
        reads_followers: true,
        needs: Scope::Everything,
        prerequisite: Some(CheckName::AtOnce),
        rule: |cluster| Box::pin(concurrency::side_by_side(cluster)),
    },
    Check {
        name: CheckName::SlowFollower,
        title: "An unresponsive follower does not delay writes when W < N",
        is_required: true,
        at: CheckedQuorum::AllButOne,
        coverage: Coverage::Main,
        kills_a_node: false,
        needs_long_delays: false,
        reads_followers: false,
        needs: Scope::Everything,
        prerequisite: Some(CheckName::NotLate),
        rule: |cluster| Box::pin(quorum::slow_follower(cluster)),
    },
    Check {
        name: CheckName::SpareFollower,
        title: "Writes succeed with one follower down when W < N",
        is_required: true,
        at: CheckedQuorum::AllButOne,
        coverage: Coverage::Main,
        kills_a_node: true,
        needs_long_delays: false,
        reads_followers: false,
        needs: Scope::Everything,
        prerequisite: Some(CheckName::NotLate),
        rule: |cluster| Box::pin(quorum::spare_follower(cluster)),
    },
    Check {
        name: CheckName::NotEarly,
        title: "A write succeeds only after W followers have stored it",
        is_required: true,
        at: CheckedQuorum::All,
        coverage: Coverage::Every,
        kills_a_node: false,
        needs_long_delays: false,
        reads_followers: false,
        needs: Scope::Everything,
        prerequisite: None,
        rule: |cluster| Box::pin(quorum::not_early(cluster)),
    },
    Check {
        name: CheckName::NoQuorum,
        title: "Writes fail without a quorum and resume when it returns",
        is_required: true,
        at: CheckedQuorum::All,
        coverage: Coverage::Main,
        kills_a_node: false,
        needs_long_delays: false,
        reads_followers: false,
        needs: Scope::Everything,
        prerequisite: Some(CheckName::NotEarly),
        rule: |cluster| Box::pin(quorum::no_quorum(cluster)),
    },
    Check {
        name: CheckName::OwnCopies,
        title: "Followers keep their data when the leader fails",
        is_required: true,
        at: CheckedQuorum::All,
        coverage: Coverage::Main,
        kills_a_node: true,
        needs_long_delays: false,
        reads_followers: true,
        needs: Scope::Everything,
        prerequisite: None,
        rule: |cluster| Box::pin(replication::own_copies(cluster)),
    },
    Check {
        name: CheckName::ImpossibleQuorum,
        title: "No write succeeds if W exceeds the number of followers",
        is_required: true,
        at: CheckedQuorum::TooMany,
        coverage: Coverage::Main,
        kills_a_node: false,
        needs_long_delays: false,
        reads_followers: false,
        needs: Scope::Everything,
        prerequisite: Some(CheckName::NotEarly),
        rule: |cluster| Box::pin(quorum::impossible_quorum(cluster)),
    },
    Check {
        name: CheckName::QuickRefusal,
        title: "An impossible W is rejected immediately",
        is_required: false,
        at: CheckedQuorum::TooMany,
        coverage: Coverage::Main,
        kills_a_node: false,
        needs_long_delays: false,
        reads_followers: false,
        needs: Scope::Everything,
        prerequisite: None,
        rule: |cluster| Box::pin(quorum::quick_refusal(cluster)),
    },
];
