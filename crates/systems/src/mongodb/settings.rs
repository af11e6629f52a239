//! `[system.NAME]` of kind `mongodb`.

use std::time::Duration;

use clap::ValueEnum;
use serde::{Deserialize, Serialize};

use super::collection::WriteConcern;
use crate::delays::longest_delay;
use crate::settings::{Named, StorageMedium};
use labctl_core::collections::CollectBTree as _;
use labctl_core::config::{Experiment, Timeout, choice, settings};
use labctl_core::model::Quorum;

settings! {
    /// The server program, the write concern and the election timeout.
    #[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
    pub(super) struct MongoSettings {
        /// The program for local processes: a path, or a name to find on `PATH`.
        program: Named = Named::new("mongod");
        /// The image for containers.
        image: Named = Named::new("mongo:8.0");
        /// How the write concern expresses W.
        w: WriteMode = WriteMode::Number;
        /// Whether members flush the journal before acknowledging. `None` leaves this to the server.
        j: Option<bool> = None;
        /// The replica set's `electionTimeoutMillis`, in seconds.
        election_timeout_s: Option<Timeout> = None;
        /// Where members store their data.
        storage: StorageMedium = StorageMedium::Disk;
    }
}

/// The form of `w` in the write concern. The two forms behave differently even if they mean the same number.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ValueEnum)]
#[serde(rename_all = "snake_case")]
pub(super) enum WriteMode {
    /// `w: W + 1`.
    Number,
    /// `w: "majority"`.
    Majority,
}
choice!(WriteMode);

impl MongoSettings {
    pub(super) fn write_concern(&self, experiment: &Experiment, quorum: Quorum) -> WriteConcern {
        let w = match self.w {
            WriteMode::Number => quorum.as_counted(true).into(),
            WriteMode::Majority => "majority".into(),
        };
        WriteConcern { w, j: self.j, timeout: experiment.network.global_request_timeout_s.duration() }
    }

    /// Defaults to MongoDB's 10 s, or to 2 s if the run will have to wait for an election. Slow links raise both.
    pub(super) fn election_timeout(&self, experiment: &Experiment) -> Duration {
        let default = Duration::from_secs(if expects_election(experiment) { 2 } else { 10 });
        self.election_timeout_s.map_or_else(|| default.max(10 * longest_delay(experiment)), Timeout::duration)
    }

    /// The report's notes on what an acknowledgement guarantees and costs.
    pub(super) fn remarks(&self) -> Vec<String> {
        let w = match self.w {
            WriteMode::Number => {
                "Writes use `w: W + 1`, because MongoDB counts the primary. A numeric write concern takes between one \
                 and two round trips: a secondary sends its next position report only after the primary has responded \
                 to the previous one. The predicted latency counts one round trip, so expect up to twice that value."
            }
            WriteMode::Majority => {
                "Writes use `w: \"majority\"`. Since MongoDB 8.0, secondaries acknowledge such a write before applying \
                 it, so a read from a secondary may not see it yet. The predicted latency counts one round trip, but \
                 concurrent writes can take up to two."
            }
        };
        let j = match (self.w, self.j) {
            (WriteMode::Majority, _) | (_, Some(true)) => "Members flush the journal to disk before acknowledging.",
            _ => "Without `j = true`, members may acknowledge a write before it is on disk.",
        };
        let storage = (self.storage == StorageMedium::Tmpfs).then_some(StorageMedium::IN_MEMORY);
        [w, j].into_iter().chain(storage).map(str::to_owned).collect()
    }
}

/// Whether the experiment's faults can take down the primary or separate it from a majority.
pub(super) fn expects_election(experiment: &Experiment) -> bool {
    let outages = experiment.faults.iter().filter(|fault| fault.kind.added_delay_ms().is_none());
    let nodes: std::collections::BTreeSet<_> = outages.map(|fault| fault.node).collect_btree();
    nodes.iter().any(|node| node.is_leader()) || 2 * nodes.len() > experiment.followers.get() as usize
}
