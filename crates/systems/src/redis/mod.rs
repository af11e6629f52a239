//! Redis and Valkey. Replicas stream the leader's log, and each write is a `SET` followed by `WAIT`.

mod connections;
mod info;
mod session;
mod settings;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use self::session::RedisSession;
use self::settings::{AppendFsync, RedisSettings};
use crate::Clock;
use crate::delays::link_timeout_s;
use crate::reads::{ReadLevels, ReadPath};
use crate::server_program::{check_version, line_with, server_image, server_node, version_and_status};
use crate::traits::{ConnectResult, Presence, System, SystemKind};
use labctl_core::collections::CollectBTree as _;
use labctl_core::config::{Experiment, Fault, Fields, Guarantee, Problems, SystemSettings, UnsupportedSettings};
use labctl_core::model::{
    Capabilities, ContainerSpec, Dialer, Endpoints, FailoverFacts, FailoverKind, Hosting, Lifecycle, NodeId, NodeSpec,
    Place, Quorum, QuorumControl, RestartState, Settling, Storage, Text,
};

/// The first major version in which replicas can announce a name.
const MIN_VERSION: &str = "5";
const VERSION_TIMEOUT: Duration = Duration::from_secs(10);
const START_TIMEOUT: Duration = Duration::from_secs(20);
/// The server's port inside a container.
const PORT: u16 = 6379;
/// The data directory in Redis images.
const STORAGE: &str = "/data";
const VALKEY: &str = "valkey-server";

/// The `redis` system kind, which also covers Valkey.
#[derive(Debug, Clone, Copy)]
pub(crate) struct RedisKind;

impl SystemKind for RedisKind {
    fn name(&self) -> &'static str {
        "redis"
    }

    fn read_settings(&self, fields: &mut Fields<'_>, problems: &mut Problems<'_>) -> SystemSettings {
        let path = format!("{}appendfsync", fields.path);
        let settings = RedisSettings::read_from(fields, RedisSettings::default(), problems);
        if !settings.appendonly && settings.appendfsync != AppendFsync::default() {
            let needs = "applies only to the append-only file; set appendonly = true or remove appendfsync";
            problems.add_at(&path, format!("{path} {needs}"));
        }
        SystemSettings::of(&settings)
    }

    fn configure(&self, experiment: &Experiment, unsupported: &mut UnsupportedSettings) -> Option<Arc<dyn System>> {
        let settings = unsupported.settings_of(&experiment.system)?;
        let restarts = |fault: &&Fault| fault.kind.ends_the_node() && fault.until.is_some();
        let restarted = experiment.faults.iter().filter(restarts).map(|fault| fault.node).collect_btree();
        Some(Arc::new(Redis { settings, restarted }))
    }

    fn presence(&self, settings: &SystemSettings) -> Presence {
        let settings: RedisSettings = settings.parse().unwrap_or_default();
        let advice = "install redis-server or valkey-server, or set program in [system.redis] to its path";
        Presence::new(find_server(settings.program.as_str()), advice)
    }
}

/// Checks the server's version and returns a description of the program.
fn find_server(program: &str) -> Result<String, String> {
    let (is_success, output) = version_and_status(program, "--version", VERSION_TIMEOUT)?;
    match output.split_whitespace().find_map(|word| word.strip_prefix("v=")) {
        Some(version) => check_version(program, version, MIN_VERSION),
        // If a wrapper script adds arguments, Redis treats `--version` as an unknown setting and fails.
        None if !is_success => Ok(format!("{program}, which does not report its version")),
        None => {
            let first = output.lines().next().unwrap_or_default();
            Err(format!("{program} is not a Redis server: --version printed {first:?}"))
        }
    }
}

/// A leader and its replicas. Data survives a restart only with `appendonly`.
#[derive(Debug)]
struct Redis {
    settings: RedisSettings,
    /// The nodes that a fault kills or stops, and later restarts.
    restarted: BTreeSet<NodeId>,
}

impl Redis {
    fn server(&self, node: NodeId, experiment: &Experiment) -> NodeSpec {
        let mut arguments: Vec<Text> = Vec::new();
        let mut set = |name: &str, value: Text| arguments.extend([Text::from(format!("--{name}")), value]);
        set("port", Text::new().place(Place::Port));
        set("bind", Text::new().place(Place::Host));
        set("protected-mode", Text::from("no"));
        set("save", Text::from(""));
        let RedisSettings { min_replicas_to_write, appendonly, appendfsync, .. } = &self.settings;
        set("appendonly", Text::from(if *appendonly { "yes" } else { "no" }));
        if *appendonly {
            set("appendfsync", Text::from(appendfsync.to_string()));
        }
        // Set only on the leader: a promoted replica has no replicas and would reject every write.
        if let Some(number) = min_replicas_to_write.filter(|_| node.is_leader()) {
            set("min-replicas-to-write", Text::from(number.to_string()));
        }
        set("dir", Text::new().place(if *appendonly { Place::Storage } else { Place::Folder }));
        // Keep the banner out of the saved log.
        set("always-show-logo", Text::from("no"));
        set("repl-diskless-sync", Text::from("yes"));
        set("repl-diskless-sync-delay", Text::from("0"));
        // After this much silence, a replica disconnects and resynchronizes.
        set("repl-timeout", Text::from(link_timeout_s(experiment).to_string()));
        if !node.is_leader() {
            arguments.extend([
                Text::from("--replicaof"),
                Text::new().place(Place::HostOf(NodeId::Leader)),
                Text::new().place(Place::PortOf(NodeId::Leader)),
            ]);
            // The leader lists the replica under this name.
            arguments.extend([Text::from("--replica-announce-ip"), Text::from(node.to_string())]);
        }
        let lifecycle = Lifecycle { storage: appendonly.then_some(Storage::Disk), ..Lifecycle::default() };
        NodeSpec { arguments, lifecycle, ..server_node(node, self.settings.program.as_str(), START_TIMEOUT) }
    }
}

impl ReadLevels for Redis {
    fn guarantees(&self, path: &ReadPath<'_>) -> Vec<Guarantee> {
        path.local_guarantees(true)
    }
}

impl System for Redis {
    fn capabilities(&self) -> Capabilities {
        Capabilities {
            quorum: QuorumControl::PerWrite,
            settles: Settling::Reported,
            restart: if self.settings.appendonly { RestartState::Durable } else { RestartState::Resync },
            ordered_log: true,
            ..Capabilities::BASIC
        }
    }

    fn read_levels(&self) -> Option<&dyn ReadLevels> {
        Some(self)
    }

    fn dialer(&self) -> Dialer {
        Dialer::Follower
    }

    fn nodes(&self, experiment: &Experiment, _: Quorum) -> Vec<NodeSpec> {
        NodeId::all(experiment.followers).map(|node| self.server(node, experiment)).collect()
    }

    fn hosting(&self, experiment: &Experiment) -> Hosting {
        let server = if self.settings.program.as_str().ends_with(VALKEY) { VALKEY } else { "redis-server" };
        let image = server_image(&experiment.system.name, &self.settings.image, server, PORT, STORAGE);
        Hosting::from(ContainerSpec::Image(image))
    }

    fn connect(&self, endpoints: &Endpoints, experiment: &Experiment, quorum: Quorum, _: Clock) -> ConnectResult {
        Ok(Arc::new(RedisSession::new(endpoints, experiment, quorum)))
    }

    fn examples(&self, endpoints: &Endpoints) -> Vec<String> {
        let follower = endpoints.followers.first().unwrap_or(&endpoints.leader);
        vec![
            format!("redis-cli -u redis://{} SET a hello", endpoints.leader),
            format!("redis-cli -u redis://{follower} GET a"),
        ]
    }

    fn connections_to_a_follower(&self, _: u64) -> u64 {
        // The replication stream, plus one connection during synchronization.
        2
    }

    fn failover(&self) -> Option<FailoverFacts> {
        let replicas: Vec<&NodeId> = self.restarted.iter().filter(|node| !node.is_leader()).collect();
        let mut none_lost_from = None;
        let consequence = if self.restarted.contains(&NodeId::Leader) && !self.settings.survives_a_kill() {
            "In this experiment the leader also restarts. Replicas then resynchronize from it, so writes lost in the \
             restart are lost on every node."
                .to_owned()
        } else if replicas.is_empty() {
            none_lost_from = Some(1);
            "labctl promotes the replica with the highest offset, which has every write that any replica received."
                .to_owned()
        } else {
            format!(
                "labctl promotes the replica with the highest offset. A restarted replica ({}) has no offset until it has \
                 resynchronized, so it may have acknowledged writes that the promoted replica lacks.",
                labctl_text::list(replicas)
            )
        };
        Some(FailoverFacts {
            kind: FailoverKind::Promotion,
            none_lost_from,
            documented: format!(
                "Redis documents WAIT as best effort: an acknowledged write is on W replicas, and can be lost if a \
                 different replica is promoted. {consequence}"
            ),
        })
    }

    fn remarks(&self) -> Vec<String> {
        self.settings.remarks()
    }

    fn limit_met(&self, log: &[u8]) -> Option<String> {
        let limits = [
            "Too many open files",
            "Out Of Memory",
            "Can't save in background: fork",
            "No space left on device",
            // Redis logs this without an OS error when only part of an entry fits on the disk.
            "Short write while writing to the AOF file",
        ];
        line_with(log, &limits)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn redis(settings: RedisSettings, leader_restarts: bool) -> Redis {
        let restarted = if leader_restarts { [NodeId::Leader].into() } else { BTreeSet::new() };
        Redis { settings, restarted }
    }

    #[test]
    fn a_restarted_replica_voids_the_failover_guarantee() {
        let system = Redis { restarted: [NodeId::Follower(0)].into(), ..redis(RedisSettings::default(), false) };
        let facts = system.failover().unwrap();
        assert_eq!(facts.none_lost_from, None);
        assert!(facts.documented.contains("(f1) has no offset"), "{}", facts.documented);
    }

    #[test]
    fn only_the_initial_leader_requires_replicas_to_accept_writes() {
        let settings = RedisSettings { min_replicas_to_write: Some(Quorum::constant(1)), ..RedisSettings::default() };
        let nodes = redis(settings, false).nodes(&Experiment::default(), Quorum::constant(1));
        let name = Text::from("--min-replicas-to-write");
        let configured = nodes.iter().filter(|spec| spec.arguments.contains(&name)).map(|spec| spec.node);
        assert_eq!(configured.collect::<Vec<_>>(), [NodeId::Leader]);
    }

    #[test]
    fn a_lossy_leader_restart_voids_the_failover_guarantee() {
        let kept = |appendonly, appendfsync, restarts| {
            let settings = RedisSettings { appendonly, appendfsync, ..RedisSettings::default() };
            redis(settings, restarts).failover().and_then(|facts| facts.none_lost_from)
        };
        assert_eq!(kept(false, AppendFsync::Everysec, false), Some(1));
        assert_eq!(kept(false, AppendFsync::Everysec, true), None);
        assert_eq!(kept(true, AppendFsync::Everysec, true), None);
        assert_eq!(kept(true, AppendFsync::Always, true), Some(1));
    }

    #[test]
    fn resource_exhaustion_is_found_in_the_log() {
        let redis = redis(RedisSettings::default(), false);
        assert_eq!(redis.limit_met(b"1:M * Ready to accept connections\n"), None);
        let log = b"1:M * Ready\n1:M # Accepting client connection: accept: Too many open files\n";
        assert_eq!(
            redis.limit_met(log).as_deref(),
            Some("1:M # Accepting client connection: accept: Too many open files")
        );
        let log = b"7:S # Short write while writing to the AOF file: (nwritten=105, expected=306)\n7:S # Exiting...\n";
        assert!(redis.limit_met(log).is_some_and(|line| line.starts_with("7:S # Short write")));
    }
}
