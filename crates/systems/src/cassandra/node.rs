//! Cassandra's node configuration and capabilities.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use rustix::process::geteuid;

use super::level::Level;
use super::session::CassandraSession;
use super::settings::{CassandraSettings, CommitlogSync};
use crate::Clock;
use crate::reads::ReadLevels;
use crate::server_program::{check_version, line_with, server_image, server_node, version_numbers, version_output};
use crate::traits::{ConnectResult, Presence, System, SystemKind};
use labctl_core::config::{Experiment, Fields, Problems, SystemSettings, UnsupportedSettings};
use labctl_core::model::{
    Capabilities, ContainerSpec, Dialer, Endpoints, FailoverFacts, FailoverKind, Hosting, Lifecycle, NodeId, NodeSpec,
    Place, Quorum, QuorumControl, RestartState, Settling, StopRequest, Storage, Text, ignore_poison,
};

const NAME: &str = "cassandra";
/// The first version that accepts settings with units, such as `1000ms`.
const MIN_VERSION: &str = "4.1";
/// This timeout is long because printing the version starts a JVM.
const VERSION_TIMEOUT: Duration = Duration::from_secs(30);
/// This timeout allows for several nodes starting concurrently on two CPU cores.
const START_TIMEOUT: Duration = Duration::from_mins(3);
/// This timeout allows for flushing the memtables.
const STOP_TIMEOUT: Duration = Duration::from_secs(10);
/// The client port inside a container.
const PORT: u16 = 9042;
/// The directory that the `cassandra` user owns in Cassandra images.
const STORAGE: &str = "/var/lib/cassandra";
/// The JVM heap size.
const HEAP: &str = "384M";
/// The memory use of one node with that heap and the G1 collector of Cassandra's launcher.
const MEMORY_MIB: u64 = 900;
/// The default `native_transport_timeout`, which caps every other request timeout.
const TRANSPORT_TIMEOUT: Duration = Duration::from_secs(12);

/// The `cassandra` system kind.
#[derive(Debug, Clone, Copy)]
pub(crate) struct CassandraKind;

impl SystemKind for CassandraKind {
    fn name(&self) -> &'static str {
        NAME
    }

    fn read_settings(&self, fields: &mut Fields<'_>, problems: &mut Problems<'_>) -> SystemSettings {
        SystemSettings::of(&CassandraSettings::read_from(fields, CassandraSettings::default(), problems))
    }

    fn configure(&self, experiment: &Experiment, unsupported: &mut UnsupportedSettings) -> Option<Arc<dyn System>> {
        let settings = unsupported.settings_of(&experiment.system)?;
        check_quorums(experiment, unsupported);
        check_links(experiment, unsupported);
        Some(Arc::new(Cassandra { settings, keyspace: Mutex::default() }))
    }

    fn presence(&self, settings: &SystemSettings) -> Presence {
        let settings: CassandraSettings = settings.parse().unwrap_or_default();
        let advice = "install Cassandra and Java, or set program in [system.cassandra] to the path of bin/cassandra";
        Presence::new(find_server(settings.program.as_str()), advice)
    }
}

fn find_server(program: &str) -> Result<String, String> {
    let output = version_output(program, "-v", VERSION_TIMEOUT)?;
    let Some(version) = output.lines().map(str::trim).find(|line| version_numbers(line).len() >= 2) else {
        let first = output.lines().next().unwrap_or_default();
        return Err(format!(
            "{program} -v printed {first:?} instead of a version; check that a supported Java is installed"
        ));
    };
    check_version(program, version, MIN_VERSION)
}

/// Rejects each W that has no matching consistency level.
fn check_quorums(experiment: &Experiment, unsupported: &mut UnsupportedSettings) {
    let followers = experiment.followers;
    for (index, quorum) in experiment.quorums.iter().enumerate().filter(|(_, w)| w.get() <= followers.get()) {
        if Level::for_quorum(*quorum, followers).is_none() {
            let possible = (0..=followers.get()).filter_map(|w| Quorum::try_from(i64::from(w)).ok());
            let possible = possible.filter(|w| Level::for_quorum(*w, followers).is_some()).map(|w| w.to_string());
            let possible = possible.collect::<Vec<_>>().join(", ");
            let why =
                format!("no consistency level waits for {} of {} replicas", quorum.get() + 1, followers.get() + 1);
            unsupported.add(format!("quorums[{index}]"), format!("{why}; W must be one of {possible}, not {quorum}"));
        }
    }
}

/// Rejects acknowledgement delays and link faults. All nodes reach a follower through one proxy, and acknowledgements
/// use separate connections.
fn check_links(experiment: &Experiment, unsupported: &mut UnsupportedSettings) {
    if !experiment.network.has_instant_acks(experiment.followers.get()) {
        let why = "Cassandra replicas acknowledge over separate connections, which labctl does not delay";
        unsupported.add("network.ack_delay", format!("{why}; remove ack_delay"));
    }
    for (index, fault) in experiment.faults.iter().enumerate().filter(|(_, fault)| fault.kind.works_on_links()) {
        let why = "Cassandra nodes share one address list, so labctl cannot disrupt a single link";
        unsupported.add(format!("fault[{index}]"), format!("`{fault}`: {why}; kind must be kill, stop or pause"));
    }
}

/// A coordinator and the other replicas.
#[derive(Debug)]
struct Cassandra {
    settings: CassandraSettings,
    /// The keyspace of the latest session, for the commands that `labctl up` prints.
    keyspace: Mutex<String>,
}

impl Cassandra {
    fn node(&self, node: NodeId, experiment: &Experiment) -> NodeSpec {
        let folder = |name: &str| Text::new().place(Place::Folder).text(name);
        let property = |name: &str, value: Text| Text::joined([Text::from(format!("-D{name}")), value], "=");
        let timeout_ms = experiment.network.global_request_timeout_s.duration().max(TRANSPORT_TIMEOUT).as_millis();
        let mut arguments = vec![
            Text::from("-f"),
            property("cassandra.config", Text::from("file://").place(Place::Folder).text("/cassandra.yaml")),
            property("cassandra.storagedir", Text::new().place(Place::Storage)),
            property("cassandra.logdir", folder("/logs")),
            // Older versions lack this setting. They ignore it as a property, but would reject it in cassandra.yaml.
            property("cassandra.config.allow_system_properties", Text::from("true")),
            property("cassandra.settings.native_transport_timeout", Text::from(format!("{timeout_ms}ms"))),
        ];
        // Cassandra refuses to run as root without this flag.
        arguments.extend(geteuid().is_root().then(|| Text::from("-R")));
        let java = [
            // Use any free port, since the nodes would conflict on the default one.
            "-Dcassandra.jmx.local.port=0",
            // Shorten the wait for gossip, since all nodes start together.
            "-Dcassandra.ring_delay_ms=2000",
            "-Dcassandra.skip_wait_for_gossip_to_settle=0",
        ];
        let environment = [
            ("MAX_HEAP_SIZE", Text::from(HEAP)),
            ("HEAP_NEWSIZE", Text::from("96M")),
            ("CASSANDRA_LOG_DIR", folder("/logs")),
            ("JVM_EXTRA_OPTS", Text::from(java.join(" "))),
        ];
        NodeSpec {
            arguments,
            environment: environment.map(|(name, value)| (name.to_owned(), value)).into(),
            files: BTreeMap::from([("cassandra.yaml".to_owned(), configuration(node, experiment, &self.settings))]),
            lifecycle: Lifecycle {
                storage: Some(Storage::Disk),
                stop: StopRequest { limit: STOP_TIMEOUT, ..StopRequest::default() },
                memory_mib: MEMORY_MIB,
                starts_beside_others: true,
                ..Lifecycle::default()
            },
            ..server_node(node, self.settings.program.as_str(), START_TIMEOUT)
        }
    }
}

/// A node's `cassandra.yaml`.
fn configuration(node: NodeId, experiment: &Experiment, settings: &CassandraSettings) -> Text {
    let nodes = experiment.followers.get() + 1;
    // Every node stores all data, so the tokens only need to be distinct.
    let index = i128::from(node.follower_index().map_or(0, |index| index as u32 + 1));
    let token = i128::from(i64::MIN) + (i128::from(u64::MAX) / i128::from(nodes)) * index;
    let hints = settings.hinted_handoff;
    let sync = match settings.commitlog_sync {
        CommitlogSync::Batch => "batch",
        CommitlogSync::Periodic => "periodic\ncommitlog_sync_period: 10000ms",
    };
    let timeout_ms = experiment.network.global_request_timeout_s.duration().as_millis();
    let seeds = NodeId::all(experiment.followers).map(|node| Text::new().address_of(node));
    let fixed = format!(
        "cluster_name: labctl
num_tokens: 1
initial_token: {token}
auto_bootstrap: false
partitioner: org.apache.cassandra.dht.Murmur3Partitioner
# Makes each node serve reads from its own replica.
endpoint_snitch: RackInferringSnitch
dynamic_snitch: false
commitlog_sync: {sync}
write_request_timeout: {timeout_ms}ms
hinted_handoff_enabled: {hints}
hints_flush_period: 1000ms
concurrent_reads: 8
concurrent_writes: 16
"
    );
    let line = |key: &str, place: Place| Text::from(format!("{key}: ")).place(place).text("\n");
    Text::joined(
        [
            Text::from(fixed),
            line("listen_address", Place::DirectHostOf(node)),
            line("storage_port", Place::PeerPort),
            line("broadcast_address", Place::HostOf(node)),
            line("rpc_address", Place::Host),
            line("broadcast_rpc_address", Place::DirectHostOf(node)),
            line("native_transport_port", Place::Port),
            Text::from(
                "seed_provider:\n  - class_name: org.apache.cassandra.locator.SimpleSeedProvider\n    parameters:\n",
            ),
            Text::from("      - seeds: \""),
            Text::joined(seeds, ","),
            Text::from("\"\n"),
        ],
        "",
    )
}

impl System for Cassandra {
    fn capabilities(&self) -> Capabilities {
        Capabilities {
            versions: true,
            quorum: QuorumControl::PerWrite,
            counts_leader: true,
            settles: Settling::Quiet,
            restart: RestartState::Durable,
            ..Capabilities::BASIC
        }
    }

    fn read_levels(&self) -> Option<&dyn ReadLevels> {
        Some(&self.settings)
    }

    fn dialer(&self) -> Dialer {
        Dialer::All
    }

    fn nodes(&self, experiment: &Experiment, _: Quorum) -> Vec<NodeSpec> {
        NodeId::all(experiment.followers).map(|node| self.node(node, experiment)).collect()
    }

    fn hosting(&self, experiment: &Experiment) -> Hosting {
        ContainerSpec::Image(server_image(&experiment.system.name, &self.settings.image, NAME, PORT, STORAGE)).into()
    }

    fn connect(&self, endpoints: &Endpoints, experiment: &Experiment, quorum: Quorum, _: Clock) -> ConnectResult {
        // If W exceeds the number of followers, ALL is the closest level.
        let level = Level::for_quorum(quorum, experiment.followers).unwrap_or(Level::All);
        let session = CassandraSession::new(endpoints, experiment, level, &self.settings);
        *ignore_poison(self.keyspace.lock()) = session.keyspace().to_owned();
        Ok(Arc::new(session))
    }

    fn shares_nodes(&self) -> bool {
        // Each run uses its own keyspace.
        true
    }

    fn examples(&self, endpoints: &Endpoints) -> Vec<String> {
        let cqlsh = |address: &str, statement: &str| {
            let (host, port) = address.rsplit_once(':').unwrap_or((address, ""));
            format!("cqlsh {host} {port} -e \"{statement}\"")
        };
        let keyspace = ignore_poison(self.keyspace.lock());
        let read =
            endpoints.followers.first().map(|address| cqlsh(address, &format!("SELECT * FROM {keyspace}.store")));
        let write = cqlsh(&endpoints.leader, &format!("INSERT INTO {keyspace}.store (key, value) VALUES ('a', 'b')"));
        std::iter::once(write).chain(read).collect()
    }

    fn connections_to_a_follower(&self, _: u64) -> u64 {
        // There are three connections in each direction, for small messages, large messages and gossip.
        6
    }

    fn failover(&self) -> Option<FailoverFacts> {
        Some(FailoverFacts {
            kind: FailoverKind::AnyNode,
            none_lost_from: Some(1),
            documented: "Any Cassandra node accepts writes. An acknowledged write is on at least W followers, so a \
             read of more than N - W followers finds it. A read of one follower may miss it."
                .to_owned(),
        })
    }

    fn remarks(&self) -> Vec<String> {
        let level = "W corresponds to the consistency level that waits for W + 1 replicas. Cassandra counts the \
         first replicas to respond, which need not include the coordinator.";
        let time = "The write with the later timestamp wins, regardless of arrival order.";
        let killed = "A killed node loses the writes that it acknowledged in about the last 100 ms (`commitlog_sync = \"periodic\"`), \
                      and no other node resends them.";
        let loses = self.settings.commitlog_sync == CommitlogSync::Periodic;
        [Some(level), Some(time), loses.then_some(killed)].into_iter().flatten().map(str::to_owned).collect()
    }

    fn limit_met(&self, log: &[u8]) -> Option<String> {
        line_with(
            log,
            &["Too many open files", "No space left on device", "java.lang.OutOfMemoryError", "Cannot allocate memory"],
        )
    }
}
