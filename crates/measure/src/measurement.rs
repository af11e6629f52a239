//! The discovered cluster and its samples, and their conversion to input for `labctl-advice`.

use std::time::Duration;

use labctl_advice::{Delay, Question, Replica};
use labctl_core::model::store::StoreModel;
use labctl_metrics::in_three_digits;
use labctl_text::count;
use serde::{Deserialize, Serialize};

use crate::configuration::Configuration;
use crate::error::Error;

/// A replica that takes longer than this to acknowledge a write is considered stalled.
pub(crate) const ACK_TIMEOUT: Duration = Duration::from_secs(2);

/// Everything that one run observed. It contains no credentials.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Measurement {
    /// An RFC 3339 timestamp.
    pub started: String,
    pub cluster: Cluster,
    pub rounds: Vec<Round>,
    /// The labels of the replicas that were stalled or disconnected at the end.
    pub down: Vec<String>,
    /// Why the run ended before its planned duration.
    pub stopped_early: Option<String>,
    /// Lower bounds for each round's [`Round::acknowledged_ms`]: the time of the last poll that lacked the write.
    #[serde(default)]
    pub earliest_ms: Vec<Vec<Option<f64>>>,
    /// The IDs of the replication clients that did not apply a write in time, such as delayed standbys.
    #[serde(default)]
    pub lagging: Vec<String>,
    /// The cluster at the end of a complete run.
    #[serde(default)]
    pub afterwards: Option<Cluster>,
    /// The seed of the intervals between the writes. Earlier versions used equal intervals.
    #[serde(default)]
    pub seed: Option<u32>,
}

/// A primary and its replicas at the start of a run.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Cluster {
    /// The name of a [`StoreModel`].
    pub store: String,
    pub version: String,
    pub address: String,
    pub standbys: Vec<Standby>,
    /// One sentence for each replication client that is not a replica.
    pub excluded: Vec<String>,
    pub policy: Policy,
    /// Measurement caveats for this store.
    pub notes: Vec<String>,
    /// Effects of the probes on other programs, to be shown before the first probe.
    #[serde(skip)]
    pub side_effects: Vec<String>,
    /// The settings from which `policy` follows. Files from earlier versions lack them.
    #[serde(default)]
    pub configuration: Option<Configuration>,
}

/// A replica that could replace the primary.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Standby {
    /// Identifies the replica's connection in a poll.
    pub id: String,
    /// Identifies the replica to the user.
    pub label: String,
    /// The name by which a setting can select this replica and no other client.
    pub name: Option<String>,
}

/// The acknowledgements that a write requires under the current setting.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Policy {
    /// The setting in the store's own syntax.
    pub setting: String,
    /// The number of replicas that are guaranteed to have an acknowledged write.
    pub quorum: u32,
    /// The labels of the replicas that count towards the quorum, with the highest priority first.
    pub candidates: Vec<String>,
    /// Whether a write waits for the first `quorum` candidates instead of the fastest.
    pub by_priority: bool,
    /// Why real writes may be slower than the samples.
    pub unmeasured: Option<String>,
    /// A sentence on why the estimates for every W may be too low, whatever the current quorum is.
    pub latency_caveat: Option<String>,
    /// Set only in files from earlier versions. The steps now follow from [`Cluster::configuration`].
    pub prerequisite: Option<[String; 2]>,
    pub warnings: Vec<String>,
}

/// One write. Times are counted from the moment that it was sent, or was due if a stall postponed it.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Round {
    pub local_ms: f64,
    /// When each of [`Cluster::standbys`] was first seen to have the write, or `None` if it was stalled.
    pub acknowledged_ms: Vec<Option<f64>>,
    /// The longest interval between a poll that saw an acknowledgement and the poll before it.
    pub resolution_ms: f64,
}

impl Measurement {
    /// One line that names the server and the size of the sample.
    pub fn headline(&self) -> String {
        let Cluster { store, version, address, standbys, .. } = &self.cluster;
        let title = StoreModel::named(store).map_or(store.as_str(), |store| store.title);
        let (replicas, writes) = (count(standbys.len() as u64, "replica"), count(self.rounds.len() as u64, "write"));
        format!("{title} {version} at {address}: {replicas}, {writes}")
    }

    /// Checks that at least one replica works, without which there is nothing to estimate.
    ///
    /// # Errors
    /// If no replica is connected, or all are stalled, unless a provider replicates outside the database.
    pub fn require_replica(&self) -> Result<(), Error> {
        let Cluster { standbys, policy, excluded, configuration, .. } = &self.cluster;
        if configuration.as_ref().is_some_and(Configuration::is_replicated_elsewhere) {
            return Ok(());
        }
        let blocked = if policy.quorum > 0 { ", so the current setting blocks every write" } else { "" };
        let problem = match standbys.len() {
            0 => format!(
                "the primary has no replicas connected{blocked}; start a replica, or plan a cluster with `labctl advise`"
            ),
            all if all == self.down.len() => format!(
                "every replica is stalled: none acknowledged a write within {} s; check their logs and the network",
                ACK_TIMEOUT.as_secs()
            ),
            _ => return Ok(()),
        };
        Err(Error::Unavailable([&[problem], &excluded[..]].concat().join("\n")))
    }

    pub(crate) fn is_down(&self, id: &str) -> bool {
        self.cluster.standbys.iter().any(|standby| standby.id == id && self.down.contains(&standby.label))
    }

    /// Builds a [`Question`] without limits or zones. Replicas that are down cannot protect a write and are omitted.
    pub fn question(&self) -> Question {
        let (mut replicas, mut earliest) = (Vec::new(), Vec::new());
        for (index, standby) in self.cluster.standbys.iter().enumerate() {
            if !self.down.contains(&standby.label) {
                let times = self.rounds.iter().map(|round| round.acknowledged_ms.get(index).copied().flatten());
                let replica = Replica::new(&standby.label, Delay::from_rounds(times));
                replicas.push(Replica { server_name: standby.name.clone(), ..replica });
                let bounds = (0..self.rounds.len()).map(|round| self.lower_bound_ms(round, index));
                earliest.push(Replica::new(&standby.label, Delay::from_rounds(bounds)));
            }
        }
        Question {
            warnings: self.warnings(),
            replicas,
            earliest,
            store: StoreModel::named(&self.cluster.store),
            stalled: self.down.clone(),
            notes: [&self.cluster.excluded[..], &[self.method()], &self.cluster.notes].concat(),
            ..Question::default()
        }
    }

    /// Files from earlier versions have only one resolution per round.
    fn lower_bound_ms(&self, round: usize, standby: usize) -> Option<f64> {
        let Round { acknowledged_ms, resolution_ms, .. } = &self.rounds[round];
        let recorded = self.earliest_ms.get(round).and_then(|times| *times.get(standby)?);
        recorded.or(Some(((*acknowledged_ms.get(standby)?)? - resolution_ms).max(0.0)))
    }

    /// The longest time that any write waited for `quorum` of the given replicas. Infinite if one never got them.
    pub(crate) fn longest_wait_ms(&self, labels: &[String], quorum: u32) -> f64 {
        let mut longest = 0.0_f64;
        for round in &self.rounds {
            let all = self.cluster.standbys.iter().zip(&round.acknowledged_ms);
            let awaited = all.filter(|(standby, _)| labels.contains(&standby.label));
            // The local commit comes first, and is the wait for a quorum of 0.
            let mut times: Vec<f64> = awaited.filter_map(|(_, ms)| *ms).chain([round.local_ms]).collect();
            times.sort_by(f64::total_cmp);
            longest = longest.max(times.get(quorum as usize).copied().unwrap_or(f64::INFINITY));
        }
        longest
    }

    /// The median of the rounds' polling resolutions.
    pub fn resolution_ms(&self) -> f64 {
        let mut resolutions: Vec<f64> = self.rounds.iter().map(|round| round.resolution_ms).collect();
        resolutions.sort_by(f64::total_cmp);
        resolutions.get(resolutions.len() / 2).copied().unwrap_or_default()
    }

    fn method(&self) -> String {
        format!(
            "The estimates are for small writes, and include the round trip to the primary and a polling error of up \
             to about {}.",
            in_three_digits(self.resolution_ms())
        )
    }

    fn warnings(&self) -> Vec<String> {
        let mut lines: Vec<String> =
            self.stopped_early.iter().map(|reason| format!("The measurement stopped early: {reason}.")).collect();
        for Standby { label, .. } in &self.cluster.standbys {
            let longest_ms = self.longest_wait_ms(std::slice::from_ref(label), 1);
            if self.down.contains(label) {
                lines.push(format!(
                    "{label} is stalled or disconnected and is not counted. Check its log and network, and measure again."
                ));
            } else if longest_ms > ACK_TIMEOUT.as_secs_f64() * 1000.0 {
                let length = Some(longest_ms).filter(|ms| ms.is_finite()).map(in_three_digits);
                let length = length.unwrap_or_else(|| format!("over {} s", ACK_TIMEOUT.as_secs()));
                lines.push(format!("Writes to {label} stalled for {length}, which raises its p99 and any timeout."));
            }
        }
        lines
    }
}
