//! `[system.NAME]` of kind `cassandra`.

use clap::ValueEnum;
use serde::{Deserialize, Serialize};

use crate::settings::Named;
use labctl_core::config::{choice, is_default, settings};

settings! {
    /// The server program and its durability settings.
    #[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
    pub(super) struct CassandraSettings {
        /// A name to find on `PATH`, or a path such as `bin/cassandra` in an unpacked archive.
        program: Named = Named::new("cassandra");
        /// The nodes' image for containers.
        image: Named = Named::new("cassandra:5");
        /// Whether a coordinator stores writes for an unavailable replica and delivers them when it recovers.
        hinted_handoff: bool = true;
        /// Whether the commit log is flushed before each acknowledgement (`batch`) or in the background (`periodic`).
        commitlog_sync: CommitlogSync = CommitlogSync::Periodic;
        /// Whether a `QUORUM` read updates the stale replicas that it consulted before it returns.
        #[serde(default, skip_serializing_if = "is_default")]
        read_repair: ReadRepairMode = ReadRepairMode::None;
    }
}

/// Cassandra's `commitlog_sync` setting.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, ValueEnum)]
#[serde(rename_all = "snake_case")]
#[value(rename_all = "snake_case")]
pub(super) enum CommitlogSync {
    Batch,
    #[default]
    Periodic,
}
choice!(CommitlogSync);

/// The table's `read_repair` option. Cassandra's own default is `blocking`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, ValueEnum)]
#[serde(rename_all = "snake_case")]
pub(super) enum ReadRepairMode {
    #[default]
    None,
    Blocking,
}
choice!(ReadRepairMode);
