//! `[experiment.NAME]`.

use std::fmt;

use clap::ValueEnum;
use serde::{Deserialize, Serialize};

use super::backend::BackendChoice;
use super::expect::Expect;
use super::faults::Fault;
use super::network::Network;
use super::reader::{Fields, Problems, Size};
use super::reads::{ProbeInterval, Reads};
use super::setting::{Setting, choice, is_default, settings};
use super::system::SystemConfig;
use super::workload::Workload;
use crate::model::{Act, Followers, LinkOrder, NodeId, Quorum};

/// The largest seed: TOML has no larger integers.
pub const MAX_SEED: u64 = i64::MAX.cast_unsigned();

settings! {
    /// One experiment. The defaults are the lab as written.
    #[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
    #[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
    pub struct Experiment {
        /// Which system is measured.
        #[serde(default, skip_serializing_if = "is_default")]
        system: SystemConfig = SystemConfig::default();
        /// The write quorums to run, in this order.
        quorums: Vec<Quorum> = (1..=5).map(Quorum::constant).collect();
        /// Number of followers.
        followers: Followers = Followers::constant(5), words "{} followers";
        /// Whether each run has another number of followers, by its quorum; `followers` is then that of the largest.
        #[serde(default, skip_serializing_if = "is_default")]
        followers_by_quorum: FollowersByQuorum = FollowersByQuorum(false), words_if_changed "{}";
        /// Seed of all randomness.
        seed: u64 = 42;
        /// Where the nodes run.
        backend: BackendChoice = BackendChoice::Auto;
        /// Delays, time limits and replication order.
        network: Network = Network::default();
        /// The load.
        workload: Workload = Workload::default();
        /// What must hold.
        expect: Expect = Expect::default();
        /// What breaks, in the order of the file.
        #[serde(default, skip_serializing_if = "is_default")]
        faults: Vec<Fault> = Vec::new(), key "fault";
        /// What is done once a fault has ended the leader for good.
        #[serde(default, skip_serializing_if = "is_default")]
        after_leader_death: AfterLeaderDeath = AfterLeaderDeath::Nothing, words_if_changed "after the leader's death: {}";
        /// The reads whose staleness is told.
        #[serde(default, skip_serializing_if = "is_default")]
        reads: Reads = Reads::default();
    }
}

impl Experiment {
    /// The experiment as it is run at one quorum: with the followers that it has then.
    pub fn at(&self, quorum: Quorum) -> Self {
        let mut run = self.clone();
        if self.followers_by_quorum.0 {
            run.followers = FollowersByQuorum::of(quorum).unwrap_or(self.followers);
        }
        run
    }

    pub(super) fn size(&self) -> Size {
        Size { followers: self.followers, writes: self.workload.writes.get() }
    }

    /// What the runs of one experiment have in common, of the configuration of one of them.
    pub fn common_config(&self) -> Self {
        self.quorums.iter().max().map_or_else(|| self.clone(), |most| self.at(*most))
    }

    /// The experiment with as many followers as each quorum needs, and with the quorums that clusters of usual sizes have
    /// if it leaves them out.
    pub(super) fn with_followers_by_quorum(self, quorums: Option<Vec<Quorum>>) -> Self {
        let quorums = quorums.unwrap_or_else(|| (1..=3).map(Quorum::constant).collect());
        Self { quorums, followers_by_quorum: FollowersByQuorum(true), ..self }.common_config()
    }

    /// The order of the links: that of the file, or else the system's own. Those of the lab's node are
    /// independent; every other system has a connection to each follower, which keeps the order.
    pub fn link_order(&self) -> LinkOrder {
        self.network.link.unwrap_or_else(|| match is_default(&self.system) {
            true => LinkOrder::Independent,
            false => LinkOrder::Ordered,
        })
    }

    /// After how long a follower is asked again which writes it has: as the file says, or else as fits the network.
    pub fn probe_interval(&self) -> ProbeInterval {
        self.reads.probe_ms.unwrap_or_else(|| ProbeInterval::fitting(&self.network.links(self.followers.get())))
    }

    /// The nodes that faults end with SIGKILL.
    pub fn killed(&self) -> impl Iterator<Item = NodeId> {
        self.faults.iter().filter(|fault| fault.kind.acts().contains(&Act::Kill)).map(|fault| fault.node)
    }

    /// Whether a fault ends the leader for good.
    pub(super) fn loses_its_leader(&self) -> bool {
        self.faults.iter().any(|fault| fault.node.is_leader() && fault.kind.ends_the_node() && fault.until.is_none())
    }
}

/// Whether the number of followers follows from the quorum of each run. It does where a system waits for a majority and the
/// experiment leaves `followers` out: the leader and W followers are a majority of 2 W followers and the leader.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(transparent)]
pub struct FollowersByQuorum(pub bool);

impl FollowersByQuorum {
    /// The followers of which W and the leader are a majority. `None` if there are too few or too many.
    pub fn of(quorum: Quorum) -> Option<Followers> {
        Followers::try_from(i64::from(quorum.get()) * 2).ok()
    }
}

impl fmt::Display for FollowersByQuorum {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("2 W of them at each W")
    }
}

impl Setting for FollowersByQuorum {
    /// No key says it: it follows from the system, and from `followers` being left out.
    fn read(_: &mut Fields<'_>, _: &'static str, default: Self, _: &mut Problems<'_>) -> Self {
        default
    }
}

/// What is done once a fault has ended the leader for good.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, ValueEnum, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum AfterLeaderDeath {
    /// Nothing
    #[default]
    Nothing,
    /// The most advanced follower takes its place and is read
    Promote,
}

choice!(AfterLeaderDeath);
