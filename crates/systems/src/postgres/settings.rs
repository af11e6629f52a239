//! `[system.NAME]` of kind `postgres`.

use clap::ValueEnum;
use serde::{Deserialize, Serialize};

use crate::settings::{Named, StorageMedium};
use labctl_core::config::{choice, settings};

settings! {
    /// The server programs and their durability settings.
    #[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
    pub(super) struct PostgresSettings {
        /// The directory of the programs for local processes. Defaults to the newest installed version.
        programs: Option<Named> = None;
        /// The servers' image for containers.
        image: Named = Named::new("postgres:17");
        /// What a commit waits for.
        synchronous_commit: SynchronousCommit = SynchronousCommit::On;
        /// Where servers store their data.
        storage: StorageMedium = StorageMedium::Disk;
        /// Whether servers flush the WAL to disk.
        fsync: bool = true;
        /// The OS user that runs the servers, which refuse to run as root. Defaults to `postgres` in containers or when
        /// labctl runs as root, and to the current user otherwise.
        run_as: Option<Named> = None;
    }
}

/// PostgreSQL's `synchronous_commit` setting.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ValueEnum)]
#[serde(rename_all = "snake_case")]
#[value(rename_all = "snake_case")]
pub(super) enum SynchronousCommit {
    /// Do not wait, even for the primary's WAL flush.
    Off,
    /// Wait for the primary's WAL flush.
    Local,
    /// Also wait until W standbys have received the commit.
    RemoteWrite,
    /// Also wait until W standbys have flushed the commit to disk.
    On,
    /// Also wait until W standbys have applied the commit, making it visible to queries.
    RemoteApply,
}
choice!(SynchronousCommit);

impl SynchronousCommit {
    /// Whether a commit waits for W standbys.
    pub(super) const fn waits_for_standbys(self) -> bool {
        !matches!(self, Self::Off | Self::Local)
    }

    /// The report's note on what an acknowledgement guarantees.
    pub(super) const fn sentence(self) -> &'static str {
        match self {
            Self::Off => {
                "With `synchronous_commit = off` a write is acknowledged before the leader has flushed it to disk. \
                 It does not wait for any follower, so W has no effect."
            }
            Self::Local => {
                "With `synchronous_commit = local` a write is acknowledged once the leader has flushed it to disk. \
                 It does not wait for any follower, so W has no effect."
            }
            Self::RemoteWrite => {
                "With `synchronous_commit = remote_write` a follower acknowledges a write once it has received it, \
                 possibly before flushing it to disk."
            }
            Self::On => {
                "With `synchronous_commit = on` a follower acknowledges a write once it has flushed it to disk, \
                 possibly before queries can see it."
            }
            Self::RemoteApply => {
                "With `synchronous_commit = remote_apply` a follower acknowledges a write once queries can see it."
            }
        }
    }
}
