//! etcd: a Raft group that elects its leader and commits each write on a majority of members.

mod gateway;
mod raft;
mod session;
mod wire;

use std::collections::BTreeMap;
use std::env;
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use self::gateway::MAX_OPERATIONS;
use self::raft::Timing;
use self::session::{EtcdSession, LINEARIZABLE};
use crate::Clock;
use crate::reads::{ReadLevels, ReadPath};
use crate::server_program::{check_version, line_with, server_image, server_node, version_output};
use crate::settings::{Named, StorageMedium};
use crate::traits::{ConnectResult, Presence, System, SystemKind};
use labctl_core::collections::CollectBTree as _;
use labctl_core::config::{Experiment, Fields, Guarantee, Problems, SystemSettings, UnsupportedSettings, settings};
use labctl_core::model::{
    Capabilities, ContainerSpec, Dialer, Endpoints, FailoverFacts, FailoverKind, Hosting, ImageSource, Lifecycle,
    NodeId, NodeSpec, Place, Quorum, QuorumControl, RestartState, Settling, Text,
};

/// The first version that reports a member's applied index.
const MIN_VERSION: &str = "3.4";
const VERSION_TIMEOUT: Duration = Duration::from_secs(10);
const START_TIMEOUT: Duration = Duration::from_secs(20);
/// The client port inside a container.
const PORT: u16 = 2379;
/// The data directory inside a container.
const STORAGE: &str = "/data";
/// The registry name of the default image, which is not on Docker Hub.
const DEFAULT_IMAGE_SOURCE: &str = "gcr.io/etcd-development/etcd:v3.5.21";
/// etcd requires this variable to start on an unsupported CPU architecture.
const ARCHITECTURE: &str = "ETCD_UNSUPPORTED_ARCH";
/// The maximum link delay. A member closes a peer connection after 5 s of silence, and the leader sends a keepalive at
/// a third of that interval.
const MAX_DELAY_MS: f64 = 2_000.0;

settings! {
    /// `[system.NAME]` of kind `etcd`.
    #[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
    struct EtcdSettings {
        /// The program for local processes: a path, or a name to find on `PATH`.
        program: Named = Named::new("etcd");
        /// The image for containers.
        image: Named = Named::new("etcd:v3.5");
        /// Where members store their data.
        storage: StorageMedium = StorageMedium::Disk;
    }
}

/// The `etcd` system kind.
#[derive(Debug, Clone, Copy)]
pub(crate) struct EtcdKind;

impl SystemKind for EtcdKind {
    fn name(&self) -> &'static str {
        "etcd"
    }

    fn read_settings(&self, fields: &mut Fields<'_>, problems: &mut Problems<'_>) -> SystemSettings {
        SystemSettings::of(&EtcdSettings::read_from(fields, EtcdSettings::default(), problems))
    }

    fn configure(&self, experiment: &Experiment, unsupported: &mut UnsupportedSettings) -> Option<Arc<dyn System>> {
        let settings: EtcdSettings = unsupported.settings_of(&experiment.system)?;
        settings.storage.check(experiment, unsupported);
        check_members(experiment, unsupported);
        check_links(experiment, unsupported);
        let architecture = env::var(ARCHITECTURE).map(|value| (ARCHITECTURE.to_owned(), value.into()));
        let environment = architecture.into_iter().collect_btree();
        Some(Arc::new(Etcd { settings, environment }))
    }

    fn has_followers_by_quorum(&self) -> bool {
        true
    }

    fn presence(&self, settings: &SystemSettings) -> Presence {
        let settings: EtcdSettings = settings.parse().unwrap_or_default();
        let advice = "install etcd-server (or etcd), or set program in [system.etcd] to its path";
        Presence::new(find_server(settings.program.as_str()), advice)
    }
}

/// Checks the server's version and returns a description of the program.
fn find_server(program: &str) -> Result<String, String> {
    let output = version_output(program, "--version", VERSION_TIMEOUT)?;
    let Some(version) = output.lines().find_map(|line| line.strip_prefix("etcd Version: ")) else {
        let first = output.lines().next().unwrap_or_default();
        return Err(format!("{program} is not etcd: --version printed {first:?}"));
    };
    check_version(program, version.trim(), MIN_VERSION)
}

/// An error entry in etcd's JSON log.
#[derive(Deserialize)]
struct LogLine {
    msg: String,
    error: String,
}

/// Rejects an even number of members.
fn check_members(experiment: &Experiment, unsupported: &mut UnsupportedSettings) {
    let followers = experiment.followers.get();
    if followers % 2 == 1 {
        let why = format!("{} members tolerate no more failures than {followers} members", followers + 1);
        unsupported.add("followers", format!("{why}; followers must be 2W or omitted, not {followers}"));
    }
}

/// Rejects per-link delays and faults, since all followers reach the leader through one proxy.
fn check_links(experiment: &Experiment, unsupported: &mut UnsupportedSettings) {
    let reason = "etcd members reach their leader at one address, so all links must have the same constant delay";
    match experiment.network.common_delay(experiment.followers.get()).and_then(|delay| delay.as_constant_ms()) {
        None => unsupported.add(
            match &experiment.network {
                network if !network.follower.is_empty() => "network.follower",
                network if network.ack_delay.is_some() => "network.ack_delay",
                _ => "network",
            },
            format!(
                "{reason} and no acknowledgement delay; set delay = {{ kind = \"constant\", ms = 50 }}, or give \
                 min_delay_ms and max_delay_ms the same value, and remove the `ack_delay` and `follower` settings"
            ),
        ),
        Some(ms) if ms > MAX_DELAY_MS => {
            let why = "etcd closes peer connections after 5 s of silence";
            unsupported.add("network", format!("{why}; the delay must be at most {MAX_DELAY_MS} ms, not {ms}"));
        }
        Some(_) => {}
    }
    for (index, fault) in experiment.faults.iter().enumerate().filter(|(_, fault)| fault.kind.works_on_links()) {
        let why = "etcd members share one address list, so labctl cannot disrupt a single link";
        unsupported.add(format!("fault[{index}]"), format!("`{fault}`: {why}; kind must be kill, stop or pause"));
    }
}

/// An etcd cluster. Members keep acknowledged writes across restarts.
#[derive(Debug)]
struct Etcd {
    settings: EtcdSettings,
    /// Additional variables passed through from the user's environment.
    environment: BTreeMap<String, Text>,
}

impl Etcd {
    fn member(&self, node: NodeId, experiment: &Experiment) -> NodeSpec {
        let url = |host, port| Text::from("http://").place(host).text(":").place(port);
        let peer = |node: NodeId| Text::new().url_of(node);
        let members = NodeId::all(experiment.followers)
            .map(|member| Text::joined([Text::from(member.to_string()), peer(member)], "="));
        let Timing { heartbeat, election, .. } = Timing::new(experiment);
        let ms = |duration: Duration| Text::from(duration.as_millis().to_string());
        let settings = [
            ("name", Text::from(node.to_string())),
            ("data-dir", Text::new().place(Place::Storage).text("/data")),
            ("listen-client-urls", url(Place::Host, Place::Port)),
            // etcd requires this setting, although labctl does not use it.
            ("advertise-client-urls", url(Place::Host, Place::Port)),
            ("listen-peer-urls", url(Place::Host, Place::PeerPort)),
            ("initial-advertise-peer-urls", peer(node)),
            ("initial-cluster", Text::joined(members, ",")),
            ("initial-cluster-state", Text::from("new")),
            ("heartbeat-interval", ms(heartbeat)),
            ("election-timeout", ms(election)),
            // Prevents a rejoining member from deposing a healthy leader. This is the default since 3.5.
            ("pre-vote", Text::from("true")),
            ("max-txn-ops", Text::from(MAX_OPERATIONS.to_string())),
            ("logger", Text::from("zap")),
            ("log-outputs", Text::from("stderr")),
        ];
        NodeSpec {
            arguments: settings.map(|(name, value)| Text::joined([Text::from(format!("--{name}")), value], "=")).into(),
            environment: self.environment.clone(),
            lifecycle: Lifecycle { storage: Some(self.settings.storage.storage()), ..Lifecycle::default() },
            ..server_node(node, self.settings.program.as_str(), START_TIMEOUT)
        }
    }
}

impl ReadLevels for Etcd {
    fn names(&self) -> &'static [&'static str] {
        &["serializable", LINEARIZABLE]
    }

    fn guarantees(&self, path: &ReadPath<'_>) -> Vec<Guarantee> {
        if path.level() == Some(LINEARIZABLE) { Guarantee::ALL.into() } else { path.local_guarantees(false) }
    }
}

impl System for Etcd {
    fn capabilities(&self) -> Capabilities {
        Capabilities {
            versions: true,
            quorum: QuorumControl::Majority,
            counts_leader: true,
            settles: Settling::Reported,
            restart: RestartState::Durable,
            ordered_log: true,
            acks_unseen: true,
            ..Capabilities::BASIC
        }
    }

    fn read_levels(&self) -> Option<&dyn ReadLevels> {
        Some(self)
    }

    fn dialer(&self) -> Dialer {
        Dialer::Both
    }

    fn nodes(&self, experiment: &Experiment, _: Quorum) -> Vec<NodeSpec> {
        NodeId::all(experiment.followers).map(|node| self.member(node, experiment)).collect()
    }

    fn hosting(&self, experiment: &Experiment) -> Hosting {
        let mut image = server_image(&experiment.system.name, &self.settings.image, "etcd", PORT, STORAGE);
        if self.settings.image == EtcdSettings::default().image {
            image.source = ImageSource::PulledAs(DEFAULT_IMAGE_SOURCE);
        }
        self.settings.storage.hosting(ContainerSpec::Image(image))
    }

    fn connect(&self, endpoints: &Endpoints, experiment: &Experiment, _: Quorum, clock: Clock) -> ConnectResult {
        Ok(Arc::new(EtcdSession::new(endpoints, experiment, Timing::new(experiment), clock)?))
    }

    fn url(&self, address: &str) -> String {
        format!("http://{address}")
    }

    fn examples(&self, endpoints: &Endpoints) -> Vec<String> {
        let follower = endpoints.followers.first().unwrap_or(&endpoints.leader);
        vec![
            format!("etcdctl --endpoints={} put k0 hello", endpoints.leader),
            format!("etcdctl --endpoints={follower} get k0 --consistency=s"),
        ]
    }

    fn connections_to_a_follower(&self, _: u64) -> u64 {
        // Two streams in each direction, plus up to four connections in each direction for snapshots and overflow.
        12
    }

    fn failover(&self) -> Option<FailoverFacts> {
        Some(FailoverFacts {
            kind: FailoverKind::Election,
            none_lost_from: Some(1),
            documented: "etcd documents that completed operations are durable (API guarantees): a write is \
             acknowledged once a majority has it in the Raft log, and a member that lacks a committed entry cannot \
             be elected."
                .to_owned(),
        })
    }

    fn remarks(&self) -> Vec<String> {
        let in_memory = (self.settings.storage == StorageMedium::Tmpfs).then(|| StorageMedium::IN_MEMORY.to_owned());
        in_memory.into_iter().collect()
    }

    fn limit_met(&self, log: &[u8]) -> Option<String> {
        let line = line_with(log, &["too many open files", "cannot allocate memory", "no space left on device"])?;
        let parsed: Option<LogLine> = serde_json::from_str(&line).ok();
        Some(parsed.map_or(line, |parsed| format!("{}: {}", parsed.msg, parsed.error)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn etcd() -> Etcd {
        Etcd { settings: EtcdSettings::default(), environment: BTreeMap::new() }
    }

    #[test]
    fn all_members_share_one_member_list() {
        let etcd = etcd();
        let experiment = Experiment { followers: 2.try_into().unwrap(), ..Experiment::default() };
        let filled = |spec: &NodeSpec| -> Vec<String> {
            let fill = |place| match place {
                Place::Host => "h".to_owned(),
                Place::Port => "1".to_owned(),
                Place::PeerPort => "2".to_owned(),
                Place::Storage => "/d".to_owned(),
                Place::Folder | Place::DirectHostOf(_) | Place::DirectPortOf(_) => String::new(),
                Place::HostOf(node) => node.to_string(),
                Place::PortOf(_) => "9".to_owned(),
            };
            spec.arguments.iter().map(|text| text.fill(fill)).collect()
        };
        let nodes = etcd.nodes(&experiment, Quorum::constant(1));
        assert!(nodes.iter().all(NodeSpec::has_peer_port));
        let parsed: Vec<Vec<String>> = nodes.iter().map(filled).collect();
        let members = "--initial-cluster=leader=http://leader:9,f1=http://f1:9,f2=http://f2:9";
        assert!(parsed.iter().all(|arguments| arguments.iter().any(|argument| argument == members)), "{parsed:?}");
        assert!(parsed[1].contains(&"--listen-peer-urls=http://h:2".to_owned()), "{parsed:?}");
        assert!(parsed[1].contains(&"--initial-advertise-peer-urls=http://f1:9".to_owned()), "{parsed:?}");
    }

    #[test]
    fn only_the_default_image_is_pulled_under_another_name() {
        let source = |etcd: &Etcd| match etcd.hosting(&Experiment::default()) {
            Hosting::Started { containers: Some(ContainerSpec::Image(image)), .. } => Some(image.source),
            _ => None,
        };
        assert_eq!(source(&etcd()), Some(ImageSource::PulledAs(DEFAULT_IMAGE_SOURCE)));
        let settings = EtcdSettings { image: Named::new("etcd:v3.6"), ..EtcdSettings::default() };
        assert_eq!(source(&Etcd { settings, ..etcd() }), Some(ImageSource::Engine));
    }

    #[test]
    fn resource_exhaustion_is_found_in_the_log() {
        let etcd = etcd();
        assert_eq!(etcd.limit_met(b"{\"level\":\"info\",\"msg\":\"ready to serve client requests\"}\n"), None);
        let log = b"{\"level\":\"info\"}\n{\"level\":\"fatal\",\"error\":\"write wal: no space left on device\"}\n";
        assert_eq!(
            etcd.limit_met(log).as_deref(),
            Some("{\"level\":\"fatal\",\"error\":\"write wal: no space left on device\"}")
        );
        let log = b"{\"level\":\"warn\",\"msg\":\"failed to preallocate\",\"error\":\"no space left on device\"}\n";
        assert_eq!(etcd.limit_met(log).as_deref(), Some("failed to preallocate: no space left on device"));
    }
}
