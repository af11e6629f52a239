//! `[system.NAME]` of kind `redis`.

use clap::ValueEnum;
use serde::{Deserialize, Serialize};

use crate::settings::Named;
use labctl_core::config::{choice, is_default, settings};
use labctl_core::model::Quorum;

settings! {
    /// The server program and its availability and persistence settings.
    #[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
    pub(super) struct RedisSettings {
        /// The program for local processes: a path, or a name to find on `PATH`.
        program: Named = Named::new("redis-server");
        /// The server's image for containers.
        image: Named = Named::new("redis:7");
        /// The leader rejects writes unless this many replicas have responded in the last 10 s. `None` disables the
        /// check.
        min_replicas_to_write: Option<Quorum> = None;
        /// Whether servers keep an append-only file (AOF) and recover from it on restart.
        #[serde(default, skip_serializing_if = "is_default")]
        appendonly: bool = false;
        /// When servers flush the AOF to disk.
        #[serde(default, skip_serializing_if = "is_default")]
        appendfsync: AppendFsync = AppendFsync::Everysec;
    }
}

/// Redis's `appendfsync` setting.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, ValueEnum)]
#[serde(rename_all = "snake_case")]
pub(super) enum AppendFsync {
    /// Before acknowledging each write.
    Always,
    /// Once per second.
    #[default]
    Everysec,
    /// When the operating system decides.
    No,
}
choice!(AppendFsync);

impl RedisSettings {
    /// Whether a killed server recovers every acknowledged write. With `everysec`, Redis postpones writing to the AOF
    /// while an earlier fsync is still running.
    pub(super) fn survives_a_kill(&self) -> bool {
        self.appendonly && self.appendfsync != AppendFsync::Everysec
    }

    /// The report's notes on the settings that affect what an acknowledgement guarantees.
    pub(super) fn remarks(&self) -> Vec<String> {
        let min_replicas = self.min_replicas_to_write.map(|number| {
            format!(
                "With `min-replicas-to-write {number}` the leader refuses a write unless at least {number} of its \
                 replicas responded in the last 10 s."
            )
        });
        let kept = self.appendonly.then(|| {
            let behaviour = match self.appendfsync {
                AppendFsync::Always => {
                    "flushes each write to disk before responding, so the write survives a process crash or a \
                     machine failure"
                }
                AppendFsync::Everysec => {
                    "flushes to disk about once per second, so a machine failure loses the most recent writes. If \
                     the disk is slow, a process crash can also lose up to 2 s of writes"
                }
                AppendFsync::No => {
                    "leaves flushing to the operating system. A process crash loses nothing, but a machine failure \
                     can lose several seconds of writes"
                }
            };
            format!("With `appendonly yes` and `appendfsync {}` a server {behaviour}.", self.appendfsync)
        });
        min_replicas.into_iter().chain(kept).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use labctl_core::config::SystemSettings;

    #[test]
    fn defaults_add_no_manifest_fields_or_remarks() {
        let default = RedisSettings::default();
        let kept = serde_json::json!({ "program": "redis-server", "image": "redis:7" });
        assert_eq!(SystemSettings::of(&default), SystemSettings::of(&kept));
        assert_eq!(default.remarks(), [""; 0]);
    }

    #[test]
    fn remarks_describe_durability() {
        let settings = |appendfsync| RedisSettings {
            min_replicas_to_write: Some(Quorum::constant(2)),
            appendonly: true,
            appendfsync,
            ..RedisSettings::default()
        };
        let remarks = settings(AppendFsync::Always).remarks().join(" ");
        assert!(remarks.starts_with("With `min-replicas-to-write 2` the leader refuses a write"), "{remarks}");
        assert!(
            remarks.contains("`appendfsync always`")
                && remarks.ends_with("survives a process crash or a machine failure."),
            "{remarks}"
        );
        let remarks = settings(AppendFsync::Everysec).remarks().join(" ");
        assert!(remarks.ends_with("a process crash can also lose up to 2 s of writes."), "{remarks}");
        assert!(settings(AppendFsync::No).remarks()[1].contains("`appendfsync no`"));
    }
}
