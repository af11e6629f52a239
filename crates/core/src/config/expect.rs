//! `[experiment.NAME.expect]`: what must hold, and the limits by which W is chosen.

use std::fmt;
use std::num::NonZeroU32;
use std::str::FromStr;

use clap::ValueEnum;
use serde::de::IntoDeserializer;
use serde::{Deserialize, Serialize};

use super::reader::{Fields, Problems};
use super::setting::{choice, settings};
use crate::model::{Accepted, Millis, Quorum, accepts, refusal};

settings! {
    /// What must hold. Limits are no part of a manifest: saved runs are judged by those of today.
    #[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
    #[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
    pub struct Expect {
        /// Quorums at which every follower must end equal to the leader.
        consistent_at: Vec<Quorum> = Vec::new();
        /// What half of the writes may take at most.
        #[serde(skip)]
        median_ms: Option<Millis> = None;
        /// What 99 of 100 writes may take at most.
        #[serde(skip)]
        p99_ms: Option<Millis> = None;
        /// How many nodes may die at once without the loss of an acknowledged write.
        #[serde(skip)]
        survive: Option<Survive> = None, read_by read_survive;
        /// Whether writes may wait until a node is back.
        #[serde(skip)]
        writes_may_pause: bool = false;
        /// Which follower takes a dead leader's place.
        #[serde(skip)]
        successor: Successor = Successor::Best;
        /// Whether the checks on the leader must find nothing.
        #[serde(skip)]
        leader_checks: Option<LeaderChecks> = None;
    }
}

/// Nodes that may die at once, the leader among them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Survive {
    Nodes(u32),
    /// The leader, and every follower in its zone.
    Zone,
}

/// Which follower takes a dead leader's place.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, ValueEnum, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Successor {
    /// The one with the newest write
    #[default]
    Best,
    /// Whichever: the worst choice counts
    Any,
}

/// What is required of the checks on the leader.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LeaderChecks {
    /// None of them finds anything
    Pass,
}

choice!(Successor);
choice!(LeaderChecks);

impl Expect {
    /// Whether there are limits by which W is chosen.
    pub fn has_limits(&self) -> bool {
        self.median_ms.is_some() || self.p99_ms.is_some() || self.survive.is_some() || self.leader_checks.is_some()
    }
}

accepts!(Survive: "the number of nodes that may die at once, from 1, or \"zone\"");

impl FromStr for Survive {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        if text == "zone" {
            return Ok(Self::Zone);
        }
        let nodes = text.parse().ok().filter(|nodes| *nodes > 0);
        nodes.map(Self::Nodes).ok_or_else(|| refusal::<Self>("survive", format_args!("`{text}`")))
    }
}

fn read_survive(
    fields: &mut Fields<'_>,
    key: &'static str,
    default: Option<Survive>,
    problems: &mut Problems<'_>,
) -> Option<Survive> {
    let survive = fields.parsed(key, &Survive::accepted(), problems, |value| match value.get_ref().as_str() {
        // A number in quotes is none.
        Some(word) => (word == "zone").then_some(Survive::Zone),
        None => NonZeroU32::deserialize(value.into_deserializer()).ok().map(|nodes| Survive::Nodes(nodes.get())),
    });
    survive.map(|survive| survive.value).or(default)
}

impl fmt::Display for Survive {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Nodes(nodes) => write!(f, "{nodes}"),
            Self::Zone => f.write_str("\"zone\""),
        }
    }
}
