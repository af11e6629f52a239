//! The discovered cluster and its samples, and their conversion to input for `labctl-advice`.

use std::time::Duration;

use labctl_advice::{Delay, Question, Replica};
use labctl_core::model::store::StoreModel;
use labctl_metrics::in_three_digits;
use labctl_report::number::count;
use serde::{Deserialize, Serialize};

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
    /// The command that enables synchronous commit, and the command that undoes it.
    pub prerequisite: Option<[String; 2]>,
    pub warnings: Vec<String>,
}

/// One write. Times are counted from the moment that it was sent.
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

    /// Builds a [`Question`] without limits or zones. Replicas that are down cannot protect a write and are omitted.
    pub fn question(&self) -> Question {
        let replicas = self.cluster.standbys.iter().enumerate().map(|(index, standby)| {
            let times = self.rounds.iter().map(|round| round.acknowledged_ms.get(index).copied().flatten());
            Replica { server_name: standby.name.clone(), ..Replica::new(&standby.label, Delay::from_rounds(times)) }
        });
        let replicas: Vec<_> = replicas.filter(|replica| !self.down.contains(&replica.label)).collect();
        Question {
            warnings: self.warnings(&replicas),
            replicas,
            store: StoreModel::named(&self.cluster.store),
            stalled: self.down.clone(),
            includes_disk: true,
            notes: [&self.cluster.excluded[..], &self.method(), &self.cluster.notes].concat(),
            ..Question::default()
        }
    }

    /// The median of the rounds' polling resolutions.
    pub fn resolution_ms(&self) -> f64 {
        let mut resolutions: Vec<f64> = self.rounds.iter().map(|round| round.resolution_ms).collect();
        resolutions.sort_by(f64::total_cmp);
        resolutions.get(resolutions.len() / 2).copied().unwrap_or_default()
    }

    fn method(&self) -> [String; 2] {
        [
            "The estimates are for one small write at a time, and include the round trip from labctl to the primary."
                .to_owned(),
            format!(
                "The polling resolution was {}, so the estimates can be too high by about that much.",
                in_three_digits(self.resolution_ms())
            ),
        ]
    }

    fn warnings(&self, replicas: &[Replica]) -> Vec<String> {
        let stopped = self.stopped_early.iter().map(|reason| format!("The measurement stopped early: {reason}."));
        let down = self.down.iter().map(|label| {
            format!(
                "{label} is stalled or disconnected and is not counted. Check its log and network, and measure again."
            )
        });
        let recovered = replicas.iter().filter_map(|replica| {
            let missed = count(replica.delay.lost().filter(|lost| *lost > 0)?, "write");
            Some(format!("{} stalled for over {} s, which affected {missed}.", replica.label, ACK_TIMEOUT.as_secs()))
        });
        let ineffective = self.cluster.policy.prerequisite.iter().map(|[command, _]| {
            format!("No quorum takes effect until you remove any per-role or per-database override and run: {command}")
        });
        stopped
            .chain(down)
            .chain(recovered)
            .chain(ineffective)
            .chain(self.cluster.policy.latency_caveat.clone())
            .collect()
    }
}
