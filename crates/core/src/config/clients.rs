//! `[experiment.NAME.clients]`: the reads that clients issue between their writes.

use std::fmt;

use clap::ValueEnum;
use labctl_history::Guarantee;
use serde::{Deserialize, Serialize};

use super::setting::{choice, settings};
use crate::model::{Distribution, ReadQuorum, accepts, one_of, ranged_number};

settings! {
    /// The reads of the workload. Each of the `workload.concurrency` clients is a session that issues one operation at a
    /// time.
    #[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
    #[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
    #[serde(default)]
    pub struct Clients {
        /// The fraction of operations that read a random key. `read_back` and `read_again` add further reads.
        read_share: ReadShare = ReadShare::MIN;
        /// Whether a client reads each key immediately after writing it.
        read_back: bool = false;
        /// Whether a client immediately repeats each read.
        read_again: bool = false;
        /// The nodes that serve reads.
        read_from: ReadTarget = ReadTarget::Random;
        /// The number of followers R that a read queries; the newest version wins. Several values divide the keys
        /// among them, so that one run measures each R.
        read_quorums: Vec<ReadQuorum> = vec![ReadQuorum::ONE];
        /// Whether a read copies the newest version to the other followers that it queried before it returns (labnode).
        read_repair: bool = false;
        /// The database's read level, such as `"linearizable"` for etcd.
        #[serde(skip_serializing_if = "Option::is_none")]
        read_level: Option<String> = None;
        /// The delay added in each direction to every read or repair request.
        #[serde(skip_serializing_if = "Option::is_none")]
        #[cfg_attr(feature = "schema", schemars(schema_with = "crate::model::schema::delay"))]
        read_delay: Option<Distribution> = None;
    }
}

impl Clients {
    pub fn has_reads(&self) -> bool {
        self.reads_per_write() > 0.0
    }

    /// The expected number of reads per write.
    pub fn reads_per_write(&self) -> f64 {
        let ReadShare(share) = self.read_share;
        (share / (1.0 - share) + f64::from(self.read_back)) * (1.0 + f64::from(self.read_again))
    }

    /// The read quorum for a workload key, `k0`, `k1` and so on. Keys are independent registers, so each can use its own.
    pub fn read_quorum(&self, key: &str) -> ReadQuorum {
        let number: usize = key.trim_start_matches('k').parse().unwrap_or(0);
        number.checked_rem(self.read_quorums.len()).map_or(ReadQuorum::ONE, |index| self.read_quorums[index])
    }
}

impl fmt::Display for Clients {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("reads from ")?;
        match (self.read_from, self.read_quorums.as_slice()) {
            (ReadTarget::Leader, _) => f.write_str("the leader"),
            (ReadTarget::Sticky, _) => f.write_str("one fixed follower per session"),
            (ReadTarget::Single, _) => f.write_str("follower f1"),
            (ReadTarget::Random, [ReadQuorum::ONE]) => f.write_str("a random follower"),
            (ReadTarget::Random, []) => f.write_str("random followers"),
            (ReadTarget::Random, quorums) => write!(f, "{} random followers", labctl_text::list_of_choices(quorums)),
        }?;
        if let Some(level) = &self.read_level {
            write!(f, " at level {level:?}")?;
        }
        f.write_str(if self.read_repair { " with blocking read repair" } else { "" })
    }
}

ranged_number!(
    /// The fraction of operations that are reads.
    ReadShare,
    "the read share",
    "a fraction",
    0.0..=0.99
);

/// The nodes that serve the workload's reads.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ReadTarget {
    /// The leader
    Leader,
    /// One fixed follower per session
    Sticky,
    /// The first follower, for all sessions
    Single,
    /// R followers, chosen at random for each read
    Random,
}

choice!(ReadTarget);
accepts!(Guarantee: one_of(&Self::ALL.map(|guarantee| guarantee.to_string())));
