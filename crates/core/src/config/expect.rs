//! `[experiment.NAME.expect]`: the expected results, and the limits used to choose W.

use std::fmt;
use std::num::NonZeroU32;
use std::str::FromStr;

use clap::ValueEnum;
use labctl_history::Guarantee;
use serde::de::IntoDeserializer;
use serde::{Deserialize, Serialize};

use super::reader::{Fields, Problems};
use super::setting::{choice, settings};
use crate::model::{Accepted, Millis, Quorum, accepts, refusal};

settings! {
    /// Expected results and limits. Manifests do not record the limits, so saved runs are checked against the current
    /// ones.
    #[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
    #[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
    pub struct Expect {
        /// Quorums at which every follower must converge to the leader's values.
        consistent_at: Vec<Quorum> = Vec::new();
        /// Guarantees that the workload's reads must not violate at any quorum.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        guarantees: Vec<Guarantee> = Vec::new();
        /// Maximum median write latency.
        #[serde(skip)]
        median_ms: Option<Millis> = None;
        /// Maximum p99 write latency.
        #[serde(skip)]
        p99_ms: Option<Millis> = None;
        /// Number of simultaneous node failures that must not lose an acknowledged write.
        #[serde(skip)]
        survive: Option<Survive> = None, read_by read_survive;
        /// Whether writes may stop until a failed node recovers.
        #[serde(skip)]
        writes_may_pause: bool = false;
        /// Which follower is promoted when the leader fails.
        #[serde(skip)]
        successor: Successor = Successor::Best;
        /// Whether the leader must pass its correctness checks.
        #[serde(skip)]
        leader_checks: Option<LeaderChecks> = None;
    }
}

/// The simultaneous failures to survive. They include the leader.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Survive {
    Nodes(u32),
    /// The leader's zone, or any zone if the store chooses its own leader.
    Zone,
}

/// Which follower is promoted when the leader fails.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, ValueEnum, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Successor {
    /// The most up-to-date follower
    #[default]
    Best,
    /// Any follower; the worst case is assumed
    Any,
}

/// The required result of the leader checks.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LeaderChecks {
    /// No check reports a violation
    Pass,
}

choice!(Successor);
choice!(LeaderChecks);

impl Expect {
    /// Whether any limit is set.
    pub fn has_limits(&self) -> bool {
        self.median_ms.is_some() || self.p99_ms.is_some() || self.survive.is_some() || self.leader_checks.is_some()
    }
}

accepts!(Survive: "a number of node failures (1 or more) or \"zone\"");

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
        // A quoted number is not accepted.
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
