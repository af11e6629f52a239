//! One follower and one key: whether it holds what its leader holds, and if not, why.

use serde::Serialize;

use labctl_core::data::{ReplicationOutcome, RunData};
use labctl_core::model::{Micros, NodeId, Version, WriteId};

/// What a follower holds for a key, against its leader.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum CellState {
    /// The leader's value.
    Match,
    /// Another value of the leader's history for that key.
    Stale,
    /// Nothing, where the leader has something.
    Missing,
    /// A value the leader never had, or a key it does not have.
    Foreign,
}

/// One follower and one key.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Cell {
    pub follower: NodeId,
    pub key: String,
    /// How it compares.
    pub state: CellState,
    /// The version of what the follower holds, where it is known.
    pub follower_version: Option<Version>,
    /// The version of what the leader holds, where it is known.
    pub leader_version: Option<Version>,
    /// The number in the plan of the write that the follower holds; `None` of nothing, and of what
    /// no client wrote.
    pub follower_write: Option<WriteId>,
    /// The same of the leader.
    pub leader_write: Option<WriteId>,
    /// Why it does not match; absent where it does.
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
        /// When the older write arrived; seen from outside, by when a reader had seen it.
        older_at_us: Micros,
        /// When the newer write had arrived; seen from outside, by when a reader had seen it.
        newer_at_us: Micros,
        /// How long after the newer one the older one came.
        gap_us: Micros,
        /// Whether readers saw this, and no trace tells it; absent if a trace does.
        #[serde(skip_serializing_if = "std::ops::Not::not")]
        #[cfg_attr(feature = "schema", schemars(default))]
        seen_from_outside: bool,
    },
    /// The leader's version never arrived: its replication ended like this.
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
        /// When the leader had its acknowledgement; seen from outside, by when a reader had seen it.
        acked_us: Micros,
        /// When the follower was back.
        restarted_us: Micros,
        /// Whether readers saw this, and no trace tells it; absent if a trace does.
        #[serde(skip_serializing_if = "std::ops::Not::not")]
        #[cfg_attr(feature = "schema", schemars(default))]
        seen_from_outside: bool,
    },
    /// The leader's version was still on its way.
    Lagging {
        /// The leader's version, where it is known.
        version: Option<Version>,
        /// When it arrived, where it did before the traces were taken.
        arrived_us: Option<Micros>,
    },
    /// Neither a trace nor a reader says.
    Unknown,
}

impl Cause {
    /// Whether it is concluded from what readers saw, and no trace tells it.
    pub const fn is_seen_from_outside(self) -> bool {
        matches!(self, Self::Overtaken { seen_from_outside: true, .. } | Self::Erased { seen_from_outside: true, .. })
    }
}

/// A wrong copy: the older of two writes of a key arrived last, and stayed.
#[derive(Debug, Clone, PartialEq)]
pub struct Overtaking {
    /// The follower that holds it.
    pub follower: NodeId,
    pub key: String,
    /// The write that the follower holds.
    pub older: RacingCopy,
    /// The write that the leader holds.
    pub newer: RacingCopy,
}

/// A write's way to that follower, in milliseconds from the run's start.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct RacingCopy {
    /// Its number in the plan.
    pub write: WriteId,
    /// When the client sent it.
    pub written_ms: f64,
    /// When its copy arrived.
    pub arrived_ms: f64,
}

impl Overtaking {
    /// The one whose older write came latest, of a run's wrong copies. `None` if there is none of which a trace tells.
    pub fn of<'a>(run: &RunData, wrong: impl Iterator<Item = &'a Cell>) -> Option<Self> {
        let raced = wrong.filter_map(|cell| match cell.cause? {
            Cause::Overtaken { older_at_us, newer_at_us, gap_us, seen_from_outside: false, .. } => {
                Some((gap_us, cell, older_at_us, newer_at_us))
            }
            _ => None,
        });
        let (_, cell, older_at_us, newer_at_us) = raced.max_by_key(|(gap_us, ..)| *gap_us)?;
        let copy = |write: WriteId, arrived_us: Micros| {
            let row = run.writes.iter().find(|row| row.write == write)?;
            Some(RacingCopy { write, written_ms: row.start_us.as_ms(), arrived_ms: arrived_us.as_ms() })
        };
        Some(Self {
            follower: cell.follower,
            key: cell.key.clone(),
            older: copy(cell.follower_write?, older_at_us)?,
            newer: copy(cell.leader_write?, newer_at_us)?,
        })
    }
}
