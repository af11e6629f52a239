//! The checks, one after the other as they stand in the list.

use futures_util::future::BoxFuture;

use super::bench::Bench;
use super::rules;
use super::verdict::{CheckReport, CheckVerdict, NodeReport};
use labctl_core::config::CheckName;
use labctl_core::model::Quorum;

/// At which W the nodes run for a check.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum CheckedQuorum {
    One,
    AllButOne,
    All,
    /// One more than there are followers.
    TooMany,
}

impl CheckedQuorum {
    /// W for this many followers. `None` if they are too few for it.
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

/// A rule of the contract.
pub struct Check {
    pub name: CheckName,
    /// What holds of a node that passes.
    pub title: &'static str,
    /// Whether the contract asks for it. Otherwise it is advice.
    pub is_required: bool,
    pub at: CheckedQuorum,
    judge: for<'a> fn(&'a Bench<'a>) -> BoxFuture<'a, Result<(), CheckVerdict>>,
}

impl Check {
    /// What is known of it before it is made, or if it cannot be.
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

    /// Judges running nodes.
    pub async fn judge(&self, bench: &Bench<'_>) -> CheckVerdict {
        (self.judge)(bench).await.err().unwrap_or(CheckVerdict::Passes)
    }
}

/// A node of which nothing could be judged, for this reason.
#[must_use]
pub fn not_judged(node: String, repeat: String, why: &str) -> NodeReport {
    NodeReport {
        node,
        repeat,
        checks: CHECKS.iter().map(|check| check.report(CheckVerdict::not_judged(why))).collect(),
    }
}

/// Every check. A new one is a function and its entry.
pub const CHECKS: &[Check] = &[
    Check {
        name: CheckName::ReadAfterWrite,
        title: "The leader returns what it has acknowledged",
        is_required: true,
        at: CheckedQuorum::One,
        judge: |bench| Box::pin(rules::read_after_write(bench)),
    },
    Check {
        name: CheckName::UnknownKey,
        title: "A key that nobody wrote is not there",
        is_required: true,
        at: CheckedQuorum::One,
        judge: |bench| Box::pin(rules::unknown_key(bench)),
    },
    Check {
        name: CheckName::Replication,
        title: "Every follower gets every write in the end",
        is_required: true,
        at: CheckedQuorum::One,
        judge: |bench| Box::pin(rules::replication(bench)),
    },
    Check {
        name: CheckName::NotLate,
        title: "At W = 1 a write waits for one follower, not for all",
        is_required: true,
        at: CheckedQuorum::One,
        judge: |bench| Box::pin(rules::not_late(bench)),
    },
    Check {
        name: CheckName::AtOnce,
        title: "Copies are sent to all followers at once",
        is_required: true,
        at: CheckedQuorum::One,
        judge: |bench| Box::pin(rules::at_once(bench)),
    },
    Check {
        name: CheckName::HangUp,
        title: "A client that hangs up in the middle of a write disturbs no other",
        is_required: true,
        at: CheckedQuorum::One,
        judge: |bench| Box::pin(rules::hang_up(bench)),
    },
    Check {
        name: CheckName::OneLeader,
        title: "A follower takes no write, or passes it on to the leader",
        is_required: true,
        at: CheckedQuorum::One,
        judge: |bench| Box::pin(rules::one_leader(bench)),
    },
    Check {
        name: CheckName::Values,
        title: "Values of any characters, long and empty ones come back as they were",
        is_required: false,
        at: CheckedQuorum::One,
        judge: |bench| Box::pin(rules::values(bench)),
    },
    Check {
        name: CheckName::Keys,
        title: "Keys of any characters work as others do",
        is_required: false,
        at: CheckedQuorum::One,
        judge: |bench| Box::pin(rules::keys(bench)),
    },
    Check {
        name: CheckName::OneKey,
        title: "After simultaneous writes of one key followers end with the leader's value",
        is_required: false,
        at: CheckedQuorum::One,
        judge: |bench| Box::pin(rules::one_key(bench)),
    },
    Check {
        name: CheckName::SideBySide,
        title: "Writes of different keys do not wait for each other",
        is_required: false,
        at: CheckedQuorum::One,
        judge: |bench| Box::pin(rules::side_by_side(bench)),
    },
    Check {
        name: CheckName::SlowFollower,
        title: "At W below the number of followers one that does not answer holds up no write",
        is_required: true,
        at: CheckedQuorum::AllButOne,
        judge: |bench| Box::pin(rules::slow_follower(bench)),
    },
    Check {
        name: CheckName::SpareFollower,
        title: "At W below the number of followers writes go on without one of them",
        is_required: true,
        at: CheckedQuorum::AllButOne,
        judge: |bench| Box::pin(rules::spare_follower(bench)),
    },
    Check {
        name: CheckName::NotEarly,
        title: "A write is acknowledged once W followers have it, not before",
        is_required: true,
        at: CheckedQuorum::All,
        judge: |bench| Box::pin(rules::not_early(bench)),
    },
    Check {
        name: CheckName::NoQuorum,
        title: "Without a quorum no write is acknowledged, and with the follower back it is",
        is_required: true,
        at: CheckedQuorum::All,
        judge: |bench| Box::pin(rules::no_quorum(bench)),
    },
    // The last one at this W: it leaves no leader.
    Check {
        name: CheckName::OwnCopies,
        title: "A follower has copies of its own",
        is_required: true,
        at: CheckedQuorum::All,
        judge: |bench| Box::pin(rules::own_copies(bench)),
    },
    Check {
        name: CheckName::ImpossibleQuorum,
        title: "A W above the number of followers is never reached",
        is_required: true,
        at: CheckedQuorum::TooMany,
        judge: |bench| Box::pin(rules::impossible_quorum(bench)),
    },
    Check {
        name: CheckName::QuickRefusal,
        title: "Such a W is refused at once",
        is_required: false,
        at: CheckedQuorum::TooMany,
        judge: |bench| Box::pin(rules::quick_refusal(bench)),
    },
];
