//! The result of comparing one key on one follower with the leader.

use serde::Serialize;

use labctl_core::data::ReplicationOutcome;
use labctl_core::model::{Micros, NodeId, Version, WriteId};

/// The state of a follower's value relative to the leader's.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum CellState {
    /// The leader's value.
    Match,
    /// A different value that was also written to this key.
    Stale,
    /// The leader has the key but the follower does not.
    Missing,
    /// A value the leader never had, or a key it does not have.
    Foreign,
}

/// The comparison of one key on one follower with the leader.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Cell {
    pub follower: NodeId,
    pub key: String,
    /// The result of the comparison.
    pub state: CellState,
    /// The version of the follower's value, if known.
    pub follower_version: Option<Version>,
    /// The version of the leader's value, if known.
    pub leader_version: Option<Version>,
    /// The write that produced the follower's value. `None` if there is no value or no client wrote it.
    pub follower_write: Option<WriteId>,
    /// The write that produced the leader's value.
    pub leader_write: Option<WriteId>,
    /// The cause of the mismatch, if there is one.
    pub cause: Option<Cause>,
}

/// Why a pair does not match. Times are microseconds from the run's start.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum Cause {
    /// The older write arrived after the newer one and replaced it.
    Overtaken {
        /// The version the follower holds, where it is known.
        older_version: Option<Version>,
        /// The leader's version, where it is known.
        newer_version: Option<Version>,
        /// When the older write arrived or, with polling, was observed.
        older_at_us: Micros,
        /// When the newer write arrived or, with polling, was observed.
        newer_at_us: Micros,
        /// The time between the two arrivals.
        gap_us: Micros,
        /// True if the cause was inferred from polling. Omitted if it comes from a trace.
        #[serde(skip_serializing_if = "std::ops::Not::not")]
        #[cfg_attr(feature = "schema", schemars(default))]
        seen_from_outside: bool,
    },
    /// The leader's version never reached the follower.
    Lost {
        /// The leader's version.
        version: Version,
        /// `timeout` or `failed`.
        #[cfg_attr(feature = "schema", schemars(schema_with = "labctl_core::model::schema::outcome"))]
        outcome: ReplicationOutcome,
    },
    /// The follower had the leader's version, and was restarted empty afterwards.
    Erased {
        /// The leader's version, where it is known.
        version: Option<Version>,
        /// When the leader received the acknowledgement or, with polling, when the write was observed.
        acked_us: Micros,
        /// When the restart completed.
        restarted_us: Micros,
        /// True if the cause was inferred from polling. Omitted if it comes from a trace.
        #[serde(skip_serializing_if = "std::ops::Not::not")]
        #[cfg_attr(feature = "schema", schemars(default))]
        seen_from_outside: bool,
    },
    /// The leader's version was still in transit.
    Lagging {
        /// The leader's version, where it is known.
        version: Option<Version>,
        /// The arrival time, if the write arrived before the traces were collected.
        arrived_us: Option<Micros>,
    },
    /// Neither the trace nor polling explains the mismatch.
    Unknown,
}

/// The number of divergent values with each cause.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
pub struct CauseCounts {
    /// An older write arrived after the newest and overwrote it.
    pub reordered: u64,
    /// The replication of the newest write timed out.
    pub timed_out: u64,
    /// The replication of the newest write failed, for example because the follower was down.
    pub failed: u64,
    /// A restart erased the newest write.
    pub erased: u64,
    pub unknown: u64,
}

impl CauseCounts {
    pub fn of<'a>(divergent: impl Iterator<Item = &'a Cell>) -> Self {
        let mut counts = Self::default();
        for cell in divergent {
            match cell.cause {
                Some(Cause::Overtaken { .. }) => counts.reordered += 1,
                Some(Cause::Lost { outcome: ReplicationOutcome::Timeout, .. }) => counts.timed_out += 1,
                Some(Cause::Lost { .. }) => counts.failed += 1,
                Some(Cause::Erased { .. }) => counts.erased += 1,
                Some(Cause::Lagging { .. } | Cause::Unknown) | None => counts.unknown += 1,
            }
        }
        counts
    }

    pub const fn total(self) -> u64 {
        self.reordered + self.timed_out + self.failed + self.erased + self.unknown
    }
}

impl std::iter::Sum for CauseCounts {
    fn sum<I: Iterator<Item = Self>>(all: I) -> Self {
        all.fold(Self::default(), |a, b| Self {
            reordered: a.reordered + b.reordered,
            timed_out: a.timed_out + b.timed_out,
            failed: a.failed + b.failed,
            erased: a.erased + b.erased,
            unknown: a.unknown + b.unknown,
        })
    }
}
