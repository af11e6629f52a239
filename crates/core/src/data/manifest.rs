//! `manifest.json`, which records the conditions of a run.

use std::collections::BTreeMap;
use std::num::NonZeroU32;

use serde::{Deserialize, Serialize};

use super::integration::IntegrationTests;
use crate::config::{Experiment, ExperimentName};
use crate::model::{
    BackendFacts, Capabilities, ClockFacts, Fingerprint, Micros, NodeId, NodeVersion, Project, Quorum, Settling,
    SystemFacts, SystemName, TimeSpan, sha256,
};

/// The schema of the run directories that this labctl writes, and the newest that it reads.
/// Schema 1 has no `system` in its manifest and no `forecast.csv`.
pub const SCHEMA: u32 = 2;

/// The oldest schema that this labctl reads.
pub(super) const OLDEST_SCHEMA: u32 = 1;

/// The contents of `manifest.json`.
///
/// A simulated run depends only on the experiment and the labctl version. Its manifest therefore omits the executable,
/// commit, command line, host and time of day, and its durations are in virtual time.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Manifest {
    /// Version of the run directory's layout, at most [`SCHEMA`].
    pub schema: u32,
    /// The experiment's name.
    pub experiment: ExperimentName,
    /// The write quorum of this run.
    pub quorum: Quorum,
    /// The experiment after merging the file, the defaults and the command line.
    #[serde(serialize_with = "serialize_masked")]
    pub config: Experiment,
    /// SHA-256 of `config` as canonical JSON, hexadecimal.
    pub config_sha256: String,
    /// Copy of `config.seed`, so that it can be found with grep.
    pub seed: u64,
    /// The system under test. Absent in schema 1, where it is always labnode.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub system: Option<SystemFacts>,
    /// Where the nodes ran.
    pub backend: BackendFacts,
    /// SHA-256 of the node's executable, in hexadecimal. Absent for third-party and simulated nodes.
    pub node_sha256: Option<String>,
    /// The Git checkout in which labctl was started; absent in the simulation.
    pub git: Option<GitFacts>,
    /// labctl's own version.
    pub labctl_version: String,
    /// How labctl was compiled. Absent in the simulation, whose results do not depend on it, and in older data.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub build_profile: Option<BuildProfile>,
    /// The command line; empty in the simulation.
    pub argv: Vec<String>,
    /// The machine; absent in the simulation.
    pub host: Option<HostFacts>,
    /// When the run began, RFC 3339 UTC; absent in the simulation.
    pub started: Option<String>,
    /// When its last dump was taken, RFC 3339 UTC; absent in the simulation.
    pub finished: Option<String>,
    /// The time from the start of the run to the last write's response, in microseconds.
    pub load_us: TimeSpan,
    /// The time from the last write's response until replication finished, in microseconds.
    pub settle_us: TimeSpan,
    /// How long the dumps had to remain unchanged for replication to count as finished, in microseconds. Absent if the
    /// system reports its in-flight messages.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub quiet_us: Option<TimeSpan>,
    /// False if the wait for replication timed out, in which case the last dumps may not show the final state.
    pub settled: bool,
    /// The total duration including cluster startup, in microseconds. Simulated runs use virtual time.
    pub wall_us: TimeSpan,
    /// The number of trace records dropped because a node's trace buffer was full.
    pub trace_dropped: u64,
    /// Nodes without a dump or trace, because a fault left them unreachable after the load or the system cannot dump
    /// them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub absent_nodes: Vec<NodeId>,
    /// The reason for each entry in `absent_nodes` that was not caused by a fault.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub unreadable: BTreeMap<NodeId, Unreadable>,
    /// A token included in every written value to distinguish it from values left by earlier runs. Absent if the stores
    /// start empty.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub run_token: Option<String>,
    /// The number of keys or messages on each node before the first write. The dumps omit those that did not change.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub held_before: BTreeMap<NodeId, u64>,
    /// The load that polling placed on the followers. Absent if they were not polled.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reading: Option<ReadingCost>,
    /// The number of runs executed in parallel. Absent for sequential runs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub jobs: Option<NonZeroU32>,
    /// CPU usage during the load. Absent for simulated runs, parallel runs and older data.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub load_cost: Option<LoadCost>,
    /// Periods during which labctl or the machine was paused. Omitted if empty.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub gaps: Vec<GapFacts>,
    /// Leader changes during the run. Omitted if empty.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub leader_changes: Vec<LeaderChangeFacts>,
    /// The clock offset of each traced node. Omitted if all nodes ran on one machine.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub clocks: BTreeMap<NodeId, ClockFacts>,
    /// The source and Compose files of a user's own node, relative to its project. Omitted for built-in systems.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub sources: Vec<String>,
    /// The results of the integration tests. `labctl run all` saves them with the last run of its first round.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub integration_tests: Option<IntegrationTests>,
    /// The user's project. `None` for built-in systems, and for runs of labctl 0.4 and earlier. It is saved in
    /// `manifest.json`, but not in the manifests that other files embed.
    #[serde(skip)]
    pub project: Option<Project>,
}

fn serialize_masked<S: serde::Serializer>(config: &Experiment, serializer: S) -> Result<S::Ok, S::Error> {
    config.masked().serialize(serializer)
}

/// How labctl, and with it labnode, was compiled.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum BuildProfile {
    /// Mostly unoptimized, as with `cargo run`.
    Quick,
    /// Optimized.
    Release,
}

impl Manifest {
    /// Whether the integration tests found nodes that share a store, whose values match without any replication.
    pub fn has_shared_store(&self) -> bool {
        self.integration_tests.as_ref().is_some_and(|tests| tests.has_failed(super::IntegrationTest::OwnCopies))
    }

    /// The capabilities of the system under test. In schema 1, that system is always labnode.
    pub fn capabilities(&self) -> Capabilities {
        self.system.as_ref().map_or(Capabilities::LABNODE, |system| system.capabilities)
    }

    /// SHA-256 of the configuration that all runs of the experiment have in common.
    pub fn shared_config_sha256(&self) -> String {
        let common_config = self.config.common_config();
        let changed = (common_config != self.config).then(|| config_sha256(&common_config).ok());
        changed.flatten().unwrap_or_else(|| self.config_sha256.clone())
    }

    /// Whether the system reported no in-flight messages when the final dumps were taken. Unchanged dumps do not prove
    /// this: a node may retry later, queue messages, or hide entries that follow a gap in its log.
    pub fn is_nothing_in_flight(&self) -> bool {
        self.settled && self.capabilities().settles == Settling::Reported
    }

    /// The maximum error of a node's timestamps.
    pub fn clock_error(&self, node: NodeId) -> TimeSpan {
        self.clocks.get(&node).map_or(TimeSpan::ZERO, |clock| clock.error_us)
    }

    /// The largest clock error of any node, or `None` if all nodes ran on one machine.
    pub fn greatest_clock_error(&self) -> Option<TimeSpan> {
        self.clocks.values().map(|clock| clock.error_us).max()
    }

    /// When the last write completed.
    pub fn last_ack_us(&self) -> Micros {
        self.load_us.into()
    }

    /// When replication finished or the wait for it timed out.
    pub fn settled_us(&self) -> Micros {
        self.last_ack_us() + self.settle_us
    }

    /// The most recent results of the integration tests among an experiment's runs.
    pub fn newest_tests<'a>(manifests: impl IntoIterator<Item = &'a Self>) -> Option<&'a IntegrationTests> {
        let tested = manifests.into_iter().filter(|manifest| manifest.integration_tests.is_some());
        tested.max_by_key(|manifest| &manifest.started)?.integration_tests.as_ref()
    }

    /// The version of the user's node that the run measured.
    pub fn node_version(&self) -> &NodeVersion {
        const UNKNOWN: &NodeVersion = &NodeVersion { fingerprint: None, revisions: None };
        self.project.as_ref().map_or(UNKNOWN, |project| &project.version)
    }

    /// Identifies the source files of that version.
    pub fn fingerprint(&self) -> Option<&Fingerprint> {
        self.node_version().fingerprint.as_ref()
    }

    /// The name of the measured system.
    pub fn system_name(&self) -> &str {
        self.system.as_ref().map_or(SystemName::LABNODE, |system| &system.name)
    }
}

/// The reason that a node's data is unknown even though no fault affected the node.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Unreadable {
    /// No request is configured for reading the node's data.
    NoRequest,
    /// The leader returned keys but no follower ever did. The followers may lack the endpoint.
    NothingShown,
}

/// The load that polling placed on the followers.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct ReadingCost {
    /// The total number of requests to all followers.
    pub requests: u64,
    /// The total response time across all followers, in microseconds.
    pub answering_us: TimeSpan,
}

/// CPU usage on the local machine, from the first write to the last response.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
pub struct LoadCost {
    /// User and system CPU time of the labctl process, in microseconds. This covers load generation, polling, fault
    /// injection and the progress display.
    pub cpu_us: TimeSpan,
    /// CPU utilization of the machine or a container's quota, from 0 to 1. Not set if the load was too short or the
    /// machine does not report it.
    #[cfg_attr(feature = "schema", schemars(range(min = 0.0, max = 1.0)))]
    pub machine_busy: Option<f64>,
}

/// A pause in measurement. Responses that arrived during the pause were recorded late.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct GapFacts {
    /// The start of the pause, in microseconds since the start of the run.
    pub start_us: Micros,
    /// The duration in microseconds.
    pub length_us: TimeSpan,
    /// The cause of the pause.
    pub kind: GapKind,
}

/// The cause of a pause in measurement.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum GapKind {
    /// labctl was stopped or starved of CPU time.
    Stalled,
    /// The machine was suspended, which also stopped the run's clock.
    Suspended,
}

impl GapFacts {
    /// Whether the pause overlaps an interval on the run's clock.
    pub fn overlaps(&self, from: Micros, to: Micros) -> bool {
        // The run's clock does not advance while the machine is suspended.
        let on_the_clock_us = match self.kind {
            GapKind::Stalled => self.length_us,
            GapKind::Suspended => TimeSpan::ZERO,
        };
        from <= self.start_us + on_the_clock_us && to >= self.start_us
    }
}

/// The election of a new leader.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct LeaderChangeFacts {
    /// When labctl detected the change, in microseconds since the start of the run.
    pub at_us: Micros,
    /// The new leader.
    pub leader: NodeId,
}

/// The hexadecimal SHA-256 of an experiment's canonical JSON, which has fields in declaration order and no whitespace.
/// Values are masked first, because the hash is published, and a weak secret could be guessed from it.
pub fn config_sha256(experiment: &Experiment) -> serde_json::Result<String> {
    Ok(sha256(&serde_json::to_vec(&experiment.masked())?))
}

/// The state of the Git checkout.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct GitFacts {
    /// The commit's full hash.
    pub commit: String,
    /// Whether tracked files had uncommitted changes.
    pub dirty: bool,
}

/// Properties of the machine that affect latency.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct HostFacts {
    /// Operating system and architecture, e.g. `linux x86_64`.
    pub os: String,
    /// The kernel release, if known.
    pub kernel: Option<String>,
    /// The number of logical CPUs available to labctl.
    pub cpus: u32,
    /// Memory in MiB, if known.
    pub memory_mib: Option<u64>,
}
