//! `[system.NAME]` of kind `cassandra`.

use clap::ValueEnum;
use serde::{Deserialize, Serialize};

use crate::systems::settings::Named;
use labctl_core::config::{choice, settings};

settings! {
    /// Where the nodes come from.
    #[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
    pub(super) struct CassandraSettings {
        /// The program: a name on the path, or a path such as that of `bin/cassandra` in an unpacked archive.
        program: Named = Named::new("cassandra");
        /// The nodes' image for containers.
        image: Named = Named::new("cassandra:5");
        /// Whether a node keeps what it writes for a replica that is down, and delivers it once that is back.
        hinted_handoff: bool = true;
        /// When a node has a write on its disk: `batch`, before it acknowledges it; `periodic`, some time after.
        commitlog_sync: CommitlogSync = CommitlogSync::Periodic;
    }
}

/// When the log of a node is written to its disk: Cassandra's own setting of this name.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, ValueEnum)]
#[serde(rename_all = "snake_case")]
#[value(rename_all = "snake_case")]
pub(super) enum CommitlogSync {
    Batch,
    #[default]
    Periodic,
}
choice!(CommitlogSync);
