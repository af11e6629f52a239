//! `[system.NAME]` of kind `redis`.

use clap::ValueEnum;
use serde::{Deserialize, Serialize};

use crate::systems::settings::{Named, read_optional};
use labctl_core::config::{choice, is_default, settings};
use labctl_core::model::Quorum;

settings! {
    /// Where the servers come from, when they refuse writes, and what they keep on their disks.
    #[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
    pub(super) struct RedisSettings {
        /// The server's program for local processes: a name on the path, or a path.
        program: Named = Named::new("redis-server");
        /// The server's image for containers.
        image: Named = Named::new("redis:7");
        /// How many replicas the leader must have heard of within 10 s to take a write. `None`: it takes writes without any.
        min_replicas_to_write: Option<Quorum> = None, read_by read_optional;
        /// Whether servers keep a log of all writes, from which they start again.
        #[serde(default, skip_serializing_if = "is_default")]
        appendonly: bool = false;
        /// When servers have the machine write that log to its disk.
        #[serde(default, skip_serializing_if = "is_default")]
        appendfsync: AppendFsync = AppendFsync::Everysec;
    }
}

/// When the log of all writes is written to the disk: Redis's own setting of this name.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, ValueEnum)]
#[serde(rename_all = "snake_case")]
pub(super) enum AppendFsync {
    /// Before a write is answered.
    Always,
    /// Once a second.
    #[default]
    Everysec,
    /// When the machine decides.
    No,
}
choice!(AppendFsync);

impl RedisSettings {
    /// Whether a server that was killed comes back with all that it had acknowledged. With `everysec` it puts off writing to
    /// its log, while the disk is still busy with what came before.
    pub(super) fn survives_a_kill(&self) -> bool {
        self.appendonly && self.appendfsync != AppendFsync::Everysec
    }

    /// The settings that decide what an acknowledgement means, as sentences for readers of the report.
    pub(super) fn remarks(&self) -> Vec<String> {
        let min_replicas = self.min_replicas_to_write.map(|number| {
            format!(
                "With `min-replicas-to-write {number}` the leader refuses a write while it has heard of fewer than {number} \
                 of its replicas within 10 s."
            )
        });
        let kept = self.appendonly.then(|| {
            let what = match self.appendfsync {
                AppendFsync::Always => {
                    "has a write on its disk before it answers: neither a process that is killed nor a machine that fails \
                     loses it"
                }
                AppendFsync::Everysec => {
                    "has a write on its disk about a second after it answers: a machine that fails loses the last second or \
                     more. While the disk is slow, the write stays in the process for up to 2 s, and one that is killed \
                     loses it"
                }
                AppendFsync::No => {
                    "has a write in its log before it answers, and on its disk when the machine decides: a process that is \
                     killed loses nothing of that, a machine that fails may lose more than a second"
                }
            };
            format!("With `appendonly yes` and `appendfsync {}` a server {what}.", self.appendfsync)
        });
        min_replicas.into_iter().chain(kept).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use labctl_core::config::SystemSettings;

    #[test]
    fn settings_that_are_left_out_are_in_no_manifest_and_need_no_words() {
        let default = RedisSettings::default();
        let kept = serde_json::json!({ "program": "redis-server", "image": "redis:7" });
        assert_eq!(SystemSettings::of(&default), SystemSettings::of(&kept));
        assert_eq!(default.remarks(), [""; 0]);
    }

    #[test]
    fn what_an_acknowledgement_means_is_said() {
        let settings = |appendfsync| RedisSettings {
            min_replicas_to_write: Some(Quorum::constant(2)),
            appendonly: true,
            appendfsync,
            ..RedisSettings::default()
        };
        let said = settings(AppendFsync::Always).remarks().join(" ");
        assert!(said.starts_with("With `min-replicas-to-write 2` the leader refuses a write"), "{said}");
        assert!(
            said.contains("`appendfsync always`") && said.ends_with("nor a machine that fails loses it."),
            "{said}"
        );
        let said = settings(AppendFsync::Everysec).remarks().join(" ");
        assert!(said.ends_with("stays in the process for up to 2 s, and one that is killed loses it."), "{said}");
        assert!(settings(AppendFsync::No).remarks()[1].contains("`appendfsync no`"));
    }
}
