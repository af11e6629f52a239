//! Redis and Valkey: a leader and its replicas, which fetch its log; writes by `SET` and `WAIT`.

mod connections;
mod info;
mod session;
mod settings;

use std::sync::Arc;
use std::time::Duration;

use self::session::RedisSession;
use self::settings::{AppendFsync, RedisSettings};
use crate::systems::Clock;
use crate::systems::delays::link_timeout_s;
use crate::systems::server_program::{line_with, server_image, server_node, version_and_status};
use crate::systems::traits::{ConnectResult, Presence, System, SystemKind};
use labctl_core::config::{Experiment, Fault, Fields, Problems, SystemSettings, UnsupportedSettings};
use labctl_core::model::{
    Capabilities, ContainerSpec, Dialer, Endpoints, FailoverFacts, FailoverKind, Hosting, Lifecycle, NodeId, NodeSpec,
    Place, Quorum, QuorumControl, RestartState, Settling, Storage, SystemName, Text,
};

/// The oldest major version: replicas announce names since 5.
const OLDEST: u64 = 5;
/// How long a program may take to say its version.
const VERSION_LIMIT: Duration = Duration::from_secs(10);
/// How long a server may take until it listens.
const START_LIMIT: Duration = Duration::from_secs(20);
/// The port of a server in a container.
const PORT: u16 = 6379;
/// Where images of Redis keep what outlives a server.
const STORAGE: &str = "/data";
/// The program of Valkey.
const VALKEY: &str = "valkey-server";

/// Redis and Valkey in the list of systems.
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
            let needs = "is only for servers that keep a log of all writes; set appendonly = true or leave it out";
            problems.add_at(&path, format!("{path} {needs}"));
        }
        SystemSettings::of(&settings)
    }

    fn configure(&self, experiment: &Experiment, unsupported: &mut UnsupportedSettings) -> Option<Arc<dyn System>> {
        let settings = unsupported.settings_of(&experiment.system)?;
        let comes_back = |fault: &Fault| fault.node.is_leader() && fault.kind.ends_the_node() && fault.until.is_some();
        let leader_comes_back = experiment.faults.iter().any(comes_back);
        Some(Arc::new(Redis { name: experiment.system.name.clone(), settings, leader_comes_back }))
    }

    fn presence(&self, settings: &SystemSettings) -> Presence {
        let settings: RedisSettings = settings.parse().unwrap_or_default();
        let advice = "install redis-server or valkey-server, or say in [system.redis] program where it is";
        Presence::new(find_server(settings.program.as_str()), advice)
    }
}

/// The program with its version, or why it is of no use.
fn find_server(program: &str) -> Result<String, String> {
    let (is_success, said) = version_and_status(program, "--version", VERSION_LIMIT)?;
    match version_of(&said) {
        Some((major, version)) if major >= OLDEST => Ok(format!("{program} {version}")),
        Some((_, version)) => Err(format!("{program} is version {version}, and {OLDEST} is the oldest that works")),
        // A script that adds arguments: Redis then takes `--version` for a setting, and refuses it.
        None if !is_success => Ok(format!("{program}, which does not say its version")),
        None => {
            let first = said.lines().next().unwrap_or_default();
            Err(format!("{program} is no Redis server: --version says {first:?}"))
        }
    }
}

/// The version in `Redis server v=7.0.15 sha=...`, and its first number.
fn version_of(said: &str) -> Option<(u64, String)> {
    let version = said.split_whitespace().find_map(|word| word.strip_prefix("v="))?;
    Some((version.split('.').next()?.parse().ok()?, version.to_owned()))
}

/// A leader and its replicas. Nothing outlives a server, unless `appendonly` is set.
#[derive(Debug)]
struct Redis {
    name: SystemName,
    settings: RedisSettings,
    /// Whether the leader is killed or stopped, and started again.
    leader_comes_back: bool,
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
        // Not of a replica: promoted, it has none itself, and would refuse every write.
        if let Some(number) = min_replicas_to_write.filter(|_| node.is_leader()) {
            set("min-replicas-to-write", Text::from(number.to_string()));
        }
        set("dir", Text::new().place(if *appendonly { Place::Storage } else { Place::Folder }));
        // The log of a run is read by people: without the banner.
        set("always-show-logo", Text::from("no"));
        set("repl-diskless-sync", Text::from("yes"));
        set("repl-diskless-sync-delay", Text::from("0"));
        // A replica that waits this long for a byte gives its leader up and starts over.
        set("repl-timeout", Text::from(link_timeout_s(experiment).to_string()));
        if !node.is_leader() {
            arguments.extend([
                Text::from("--replicaof"),
                Text::new().place(Place::HostOf(NodeId::Leader)),
                Text::new().place(Place::PortOf(NodeId::Leader)),
            ]);
            // By this name the leader lists it.
            arguments.extend([Text::from("--replica-announce-ip"), Text::from(node.to_string())]);
        }
        let lifecycle = Lifecycle { storage: appendonly.then_some(Storage::Disk), ..Lifecycle::default() };
        NodeSpec { arguments, lifecycle, ..server_node(node, self.settings.program.as_str(), START_LIMIT) }
    }
}

impl System for Redis {
    fn name(&self) -> &str {
        self.name.as_str()
    }

    fn capabilities(&self) -> Capabilities {
        Capabilities {
            trace: false,
            versions: false,
            reads: true,
            own_delays: false,
            quorum: QuorumControl::PerWrite,
            counts_leader: false,
            settles: Settling::Reported,
            restart: if self.settings.appendonly { RestartState::Durable } else { RestartState::Resync },
            ordered_log: true,
            append_log: false,
            acks_unseen: false,
            ignores_quorum: false,
        }
    }

    fn dialer(&self) -> Dialer {
        Dialer::Follower
    }

    fn nodes(&self, experiment: &Experiment, _: Quorum) -> Vec<NodeSpec> {
        NodeId::all(experiment.followers).map(|node| self.server(node, experiment)).collect()
    }

    fn hosting(&self, _: &Experiment) -> Hosting {
        let server = if self.settings.program.as_str().ends_with(VALKEY) { VALKEY } else { "redis-server" };
        let image = server_image(&self.name, &self.settings.image, server, PORT, STORAGE);
        Hosting::from(ContainerSpec::Image(image))
    }

    fn connect(&self, endpoints: &Endpoints, experiment: &Experiment, quorum: Quorum, _: Clock) -> ConnectResult {
        Ok(Arc::new(RedisSession::new(endpoints, experiment, quorum)))
    }

    fn connections_to_a_follower(&self, _: u64) -> u64 {
        // The link itself, and a second one while a replica is synchronised.
        2
    }

    fn failover(&self) -> Option<FailoverFacts> {
        let keeps_all = !self.leader_comes_back || self.settings.survives_a_kill();
        let follows = if keeps_all {
            "A replica that has more of the log has all that comes before, so none is lost if the most advanced one is \
             promoted, as here."
        } else {
            "Here the leader was also started again, and replicas copy what it has then: what it had lost is lost, \
             whichever is promoted."
        };
        Some(FailoverFacts {
            kind: FailoverKind::Promotion,
            none_lost_from: keeps_all.then_some(1),
            documented: format!(
                "Redis documents a best effort (WAIT, Consistency): W replicas have a write that was acknowledged, and it is \
                 lost if another one is promoted. {follows}"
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
            // Where only a part of an entry still fits on the disk, the system gives no reason.
            "Short write while writing to the AOF file",
        ];
        line_with(log, &limits)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn redis(settings: RedisSettings, leader_comes_back: bool) -> Redis {
        Redis { name: SystemName::default(), settings, leader_comes_back }
    }

    #[test]
    fn only_the_first_leader_needs_replicas_to_take_a_write() {
        let settings = RedisSettings { min_replicas_to_write: Some(Quorum::constant(1)), ..RedisSettings::default() };
        let nodes = redis(settings, false).nodes(&Experiment::default(), Quorum::constant(1));
        let name = Text::from("--min-replicas-to-write");
        let told = nodes.iter().filter(|spec| spec.arguments.contains(&name)).map(|spec| spec.node);
        assert_eq!(told.collect::<Vec<_>>(), [NodeId::Leader]);
    }

    #[test]
    fn what_a_leader_forgot_at_its_restart_is_not_promised_of_its_replicas() {
        let kept = |appendonly, appendfsync, comes_back| {
            let settings = RedisSettings { appendonly, appendfsync, ..RedisSettings::default() };
            redis(settings, comes_back).failover().and_then(|facts| facts.none_lost_from)
        };
        assert_eq!(kept(false, AppendFsync::Everysec, false), Some(1));
        assert_eq!(kept(false, AppendFsync::Everysec, true), None);
        assert_eq!(kept(true, AppendFsync::Everysec, true), None);
        assert_eq!(kept(true, AppendFsync::Always, true), Some(1));
    }

    #[test]
    fn the_version_is_found_in_what_the_program_prints() {
        let said = "Redis server v=7.0.15 sha=00000000:0 malloc=jemalloc-5.3.0 bits=64 build=ae4d7c971a948f0\n";
        assert_eq!(version_of(said), Some((7, "7.0.15".to_owned())));
        assert_eq!(version_of("Valkey server v=8.0.1 sha=0"), Some((8, "8.0.1".to_owned())));
        assert_eq!(version_of("bash: 1.0"), None);
    }

    #[test]
    fn a_limit_of_the_machine_is_found_in_the_log() {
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
