//! `[experiment.NAME]`.

use std::fmt;

use clap::ValueEnum;
use serde::de::IntoDeserializer as _;
use serde::{Deserialize, Serialize};

use super::backend::BackendChoice;
use super::clients::Clients;
use super::declaration::Declaration;
use super::expect::Expect;
use super::faults::Fault;
use super::network::Network;
use super::reader::{Fields, Problems, Size};
use super::reads::{ProbeInterval, Reads};
use super::secrets::VariableError;
use super::setting::{Setting, choice, is_default, settings};
use super::system::SystemConfig;
use super::workload::Workload;
use crate::model::{Accepted as _, Followers, LinkOrder, NodeAction, NodeId, Quorum};

/// The largest seed: TOML guarantees no larger integers.
pub const MAX_SEED: u64 = i64::MAX.cast_unsigned();

/// The largest value of `--rounds`.
pub const MAX_ROUNDS: usize = 100;

settings! {
    /// One experiment. The defaults match the lab assignment.
    #[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
    #[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
    pub struct Experiment {
        /// The system under test: a built-in kind, or the name of a `[system.NAME]` table.
        #[serde(default, skip_serializing_if = "is_default")]
        system: SystemConfig = SystemConfig::default();
        /// The write quorums W to run, in order. W is the number of followers that must acknowledge a write.
        quorums: Vec<Quorum> = (1..=5).map(Quorum::constant).collect();
        /// Number of followers.
        followers: Followers = Followers::constant(5), words "{} followers";
        /// Whether the follower count depends on the quorum. If so, `followers` is the count at the largest quorum.
        #[serde(default, skip_serializing_if = "is_default")]
        followers_by_quorum: FollowersByQuorum = FollowersByQuorum(false), words_if_changed "{}";
        /// Seed for all random delays, keys and arrival times.
        seed: u64 = 42, read_by read_seed;
        /// Where the nodes run.
        backend: BackendChoice = BackendChoice::Auto;
        /// Delays, timeouts and replication order.
        network: Network = Network::default();
        /// The writes to send.
        workload: Workload = Workload::default();
        /// Expectations and limits that determine the exit code.
        expect: Expect = Expect::default();
        /// Faults to inject, in file order.
        #[serde(default, skip_serializing_if = "is_default")]
        faults: Vec<Fault> = Vec::new(), key "fault";
        /// The action to take after a fault has permanently stopped the leader.
        #[serde(default, skip_serializing_if = "is_default")]
        after_leader_death: AfterLeaderDeath = AfterLeaderDeath::Nothing, words_if_changed "on leader failure: {}";
        /// Settings for measuring stale reads.
        #[serde(default, skip_serializing_if = "is_default")]
        reads: Reads = Reads::default();
        /// The reads that clients issue between their writes.
        #[serde(default, skip_serializing_if = "is_default")]
        clients: Clients = Clients::default(), words_if_changed "{}";
    }
}

/// The TOML parser accepts every `u64`, so the limit needs its own check.
fn read_seed(fields: &mut Fields<'_>, key: &'static str, default: u64, problems: &mut Problems<'_>) -> u64 {
    let seed = fields.parsed(key, &u64::accepted(), problems, |value| {
        u64::deserialize(value.into_deserializer()).ok().filter(|seed| *seed <= MAX_SEED)
    });
    seed.map_or(default, |seed| seed.value)
}

impl Experiment {
    /// The configuration of the run at `quorum`, whose follower count may depend on the quorum.
    pub fn at(&self, quorum: Quorum) -> Self {
        let mut run = self.clone();
        if self.followers_by_quorum.0 {
            run.followers = FollowersByQuorum::of(quorum).unwrap_or(self.followers);
        }
        run
    }

    /// The experiment as it may be saved or shown, with `{env:NAME}` in place of each credential.
    pub fn masked(&self) -> Self {
        let mut masked = self.clone();
        masked.system.settings = self.system.settings.masked();
        masked
    }

    /// The experiment with the value of each `{env:NAME}`. It must never be saved or shown.
    ///
    /// # Errors
    /// As [`SystemSettings::resolved`](super::SystemSettings::resolved).
    pub fn resolved(&self) -> Result<Self, VariableError> {
        let mut resolved = self.clone();
        resolved.system.settings = self.system.settings.resolved()?;
        Ok(resolved)
    }

    pub(super) fn size(&self) -> Size {
        Size { followers: self.followers, writes: self.workload.writes.get() }
    }

    /// Recovers the configuration shared by all runs of an experiment from the configuration of any one run.
    pub fn common_config(&self) -> Self {
        self.quorums.iter().max().map_or_else(|| self.clone(), |largest| self.at(*largest))
    }

    /// Derives the follower count from each quorum. The default quorums correspond to clusters of 3, 5 and 7 nodes.
    pub(super) fn with_followers_by_quorum(self, quorums: Option<Vec<Quorum>>) -> Self {
        let quorums = quorums.unwrap_or_else(|| (1..=3).map(Quorum::constant).collect());
        Self { quorums, followers_by_quorum: FollowersByQuorum(true), ..self }.common_config()
    }

    /// The configured link order, or the system's default. labnode sends each message independently; other systems use
    /// one connection per follower, which preserves order.
    pub fn link_order(&self) -> LinkOrder {
        self.network.link.unwrap_or_else(|| match is_default(&self.system) {
            true => LinkOrder::Independent,
            false => LinkOrder::Ordered,
        })
    }

    /// Takes the declared values, except those that would change a measurement. Returns whether a setting has changed.
    pub fn declare(&mut self, declaration: Declaration) -> bool {
        let before = (self.network.order, self.link_order());
        if self.system.is_users_own() {
            self.network.order = declaration.order.unwrap_or(self.network.order);
            if self.system.settings.has_own_delays() && declaration.link.is_some_and(|link| link != before.1) {
                self.network.link = declaration.link;
            }
        }
        before != (self.network.order, self.link_order())
    }

    /// The configured polling interval, or a default derived from the network delays.
    pub fn probe_interval(&self) -> ProbeInterval {
        self.reads.probe_ms.unwrap_or_else(|| ProbeInterval::fitting(&self.network.links(self.followers.get())))
    }

    /// The nodes that faults kill with SIGKILL.
    pub fn killed(&self) -> impl Iterator<Item = NodeId> {
        self.faults.iter().filter(|fault| fault.kind.acts().contains(&NodeAction::Kill)).map(|fault| fault.node)
    }

    /// Whether a fault stops the leader permanently.
    pub(super) fn loses_its_leader(&self) -> bool {
        self.faults.iter().any(|fault| fault.node.is_leader() && fault.kind.ends_the_node() && fault.until.is_none())
    }
}

/// Whether the follower count is derived from each run's quorum.
///
/// This applies to majority-based systems when `followers` is omitted. With 2W followers, the leader and W followers
/// form a majority.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(transparent)]
pub struct FollowersByQuorum(pub bool);

impl FollowersByQuorum {
    /// The follower count 2W, or `None` if it is out of range.
    pub fn of(quorum: Quorum) -> Option<Followers> {
        Followers::try_from(i64::from(quorum.get()) * 2).ok()
    }
}

impl fmt::Display for FollowersByQuorum {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("2W followers at each W")
    }
}

impl Setting for FollowersByQuorum {
    /// This setting has no key. It is derived from the system and the absence of `followers`.
    fn read(_: &mut Fields<'_>, _: &'static str, default: Self, _: &mut Problems<'_>) -> Self {
        default
    }
}

/// The action to take after a fault has permanently stopped the leader.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, ValueEnum, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum AfterLeaderDeath {
    /// Take no action
    #[default]
    Nothing,
    /// Promote the most up-to-date follower and read its data
    Promote,
}

choice!(AfterLeaderDeath);
