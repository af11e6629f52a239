//! Cassandra as a system under test: its nodes, and what they let be seen.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use rustix::process::geteuid;

use super::level::Level;
use super::session::CassandraSession;
use super::settings::{CassandraSettings, CommitlogSync};
use crate::systems::Clock;
use crate::systems::server_program::{line_with, said_version};
use crate::systems::session::{Session, SessionError};
use crate::systems::traits::{Presence, System, SystemKind};
use labctl_core::config::{Experiment, Fields, Problems, SystemSettings, UnsupportedSettings};
use labctl_core::model::{
    Capabilities, ContainerSpec, Dialer, Endpoints, FailoverFacts, FailoverKind, Hosting, ImageSource, ImageSpec,
    Lifecycle, NodeId, NodeProgram, NodeSpec, Place, Quorum, QuorumControl, Readiness, RestartState, Settling,
    StopRequest, Storage, SystemName, Text,
};

/// The name of the kind.
const NAME: &str = "cassandra";
/// The oldest version: it is the first whose settings have units, as labctl writes them.
const OLDEST: (u64, u64) = (4, 1);
/// How long a program may take to say its version: it starts Java for that.
const VERSION_LIMIT: Duration = Duration::from_secs(30);
/// How long a node may take until it listens, beside others on two processors.
const START_LIMIT: Duration = Duration::from_mins(3);
/// How long a node may take to end: it writes down what it has in memory.
const STOP_LIMIT: Duration = Duration::from_secs(10);
/// The port for clients of a node in a container.
const PORT: u16 = 9042;
/// Where images of Cassandra keep their data, in a folder that belongs to their user.
const STORAGE: &str = "/var/lib/cassandra";
/// Java's heap.
const HEAP: &str = "384M";
/// What a node takes with that heap.
const MEMORY_MIB: u64 = 700;

/// Cassandra in the list of systems.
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
        Some(Arc::new(Cassandra { name: experiment.system.name.clone(), settings }))
    }

    fn presence(&self, settings: &SystemSettings) -> Presence {
        let settings: CassandraSettings = settings.parse().unwrap_or_default();
        let program = settings.program.as_str();
        let missing = |what: String| Presence::Missing {
            what,
            advice: "install Cassandra and Java, or say in [system.cassandra] program where bin/cassandra is"
                .to_owned(),
        };
        let said = match said_version(program, "-v", VERSION_LIMIT) {
            Ok(said) => said,
            Err(why) => return missing(why),
        };
        match said.lines().find_map(version_of) {
            Some((number, version)) if number >= OLDEST => Presence::Found(format!("{program} {version}")),
            Some((_, version)) => {
                let (major, minor) = OLDEST;
                missing(format!("{program} is version {version}, and {major}.{minor} is the oldest that works"))
            }
            None => {
                let first = said.lines().next().unwrap_or_default();
                missing(format!("{program} -v says no version but {first:?}; is there a Java that fits?"))
            }
        }
    }
}

/// A line that is a version, `5.0.6`, and its first two numbers.
fn version_of(line: &str) -> Option<((u64, u64), String)> {
    let line = line.trim();
    let mut numbers = line.split('.').map_while(|number| number.parse().ok());
    Some(((numbers.next()?, numbers.next()?), line.to_owned()))
}

/// Reports every W that no consistency level means.
fn check_quorums(experiment: &Experiment, unsupported: &mut UnsupportedSettings) {
    let followers = experiment.followers;
    for (index, quorum) in experiment.quorums.iter().enumerate().filter(|(_, w)| w.get() <= followers.get()) {
        if Level::of(*quorum, followers).is_none() {
            let possible = (0..=followers.get()).filter_map(|w| Quorum::try_from(i64::from(w)).ok());
            let possible = possible.filter(|w| Level::of(*w, followers).is_some()).map(|w| w.to_string());
            let possible = possible.collect::<Vec<_>>().join(", ");
            let why =
                format!("no consistency level waits for {} of {} replicas", quorum.get() + 1, followers.get() + 1);
            unsupported.add(format!("quorums[{index}]"), format!("{why}; W must be one of {possible}, not {quorum}"));
        }
    }
}

/// Reports what cannot be had where all nodes reach a follower at one address, and acknowledge over connections of their own.
fn check_links(experiment: &Experiment, unsupported: &mut UnsupportedSettings) {
    if !experiment.network.has_instant_acks(experiment.followers.get()) {
        let why = "replicas of Cassandra acknowledge over connections of their own, which labctl does not delay";
        unsupported.add("network.ack_delay", format!("{why}; leave ack_delay out"));
    }
    for (index, fault) in experiment.faults.iter().enumerate().filter(|(_, fault)| fault.kind.works_on_links()) {
        let why =
            "nodes of Cassandra reach each other at one address each, so labctl cannot break the link of one alone";
        unsupported.add(format!("fault[{index}]"), format!("`{fault}`: {why}; kind must be kill, stop or pause"));
    }
}

/// A coordinator and its fellow replicas.
#[derive(Debug)]
struct Cassandra {
    name: SystemName,
    settings: CassandraSettings,
}

impl Cassandra {
    fn node(&self, node: NodeId, experiment: &Experiment) -> NodeSpec {
        let folder = |name: &str| Text::new().place(Place::Folder).text(name);
        let property = |name: &str, value: Text| Text::joined([Text::from(format!("-D{name}")), value], "=");
        let mut arguments = vec![
            Text::from("-f"),
            property("cassandra.config", Text::from("file://").place(Place::Folder).text("/cassandra.yaml")),
            property("cassandra.storagedir", Text::new().place(Place::Storage)),
            property("cassandra.logdir", folder("/logs")),
        ];
        // It refuses to run as root unless it is told to.
        arguments.extend(geteuid().is_root().then(|| Text::from("-R")));
        let java = [
            // Any free port: the usual one is taken by the node before.
            "-Dcassandra.jmx.local.port=0",
            // A node that starts waits for news of others; these are all there.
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
            node,
            program: NodeProgram::Executable(self.settings.program.as_str().into()),
            arguments,
            environment: environment.map(|(name, value)| (name.to_owned(), value)).into(),
            files: BTreeMap::from([("cassandra.yaml".to_owned(), configuration(node, experiment, &self.settings))]),
            start_in: None,
            readiness: Readiness::Accepts,
            start_limit: START_LIMIT,
            lifecycle: Lifecycle {
                storage: Some(Storage::Disk),
                stop: StopRequest { limit: STOP_LIMIT, ..StopRequest::default() },
                memory_mib: MEMORY_MIB,
                starts_beside_others: true,
                ..Lifecycle::default()
            },
        }
    }
}

/// A node's `cassandra.yaml`.
fn configuration(node: NodeId, experiment: &Experiment, settings: &CassandraSettings) -> Text {
    let nodes = experiment.followers.get() + 1;
    // Every node holds everything, so that tokens only have to differ.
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
# A node that holds a key answers from its own replica.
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
    fn name(&self) -> &str {
        self.name.as_str()
    }

    fn capabilities(&self) -> Capabilities {
        Capabilities {
            trace: false,
            versions: true,
            reads: true,
            own_delays: false,
            quorum: QuorumControl::PerWrite,
            counts_leader: true,
            settles: Settling::Quiet,
            restart: RestartState::Durable,
            ordered_log: false,
            append_log: false,
            acks_unseen: false,
            ignores_quorum: false,
        }
    }

    fn dialer(&self) -> Dialer {
        Dialer::All
    }

    fn nodes(&self, experiment: &Experiment, _: Quorum) -> Vec<NodeSpec> {
        NodeId::all(experiment.followers).map(|node| self.node(node, experiment)).collect()
    }

    fn hosting(&self, _: &Experiment) -> Hosting {
        ContainerSpec::Image(ImageSpec {
            image: self.settings.image.as_str().to_owned(),
            source: ImageSource::Engine,
            command: vec![NAME.to_owned()],
            port: PORT,
            storage: STORAGE,
            setting: format!("[system.{}] image", self.name),
        })
        .into()
    }

    fn connect(
        &self,
        endpoints: &Endpoints,
        experiment: &Experiment,
        quorum: Quorum,
        _: Clock,
    ) -> Result<Arc<dyn Session>, SessionError> {
        // More followers than there are: all of them are too few.
        let level = Level::of(quorum, experiment.followers).unwrap_or(Level::All);
        Ok(Arc::new(CassandraSession::new(endpoints, experiment, level, self.settings.hinted_handoff)))
    }

    fn shares_nodes(&self) -> bool {
        // Each has a keyspace of its own.
        true
    }

    fn examples(&self, endpoints: &Endpoints) -> Vec<String> {
        let cqlsh = |address: &str, statement: &str| {
            let (host, port) = address.rsplit_once(':').unwrap_or((address, ""));
            format!("cqlsh {host} {port} -e \"{statement}\"")
        };
        let read = endpoints.followers.first().map(|address| cqlsh(address, "SELECT * FROM labctl_1.store"));
        let write = cqlsh(&endpoints.leader, "INSERT INTO labctl_1.store (key, value) VALUES ('a', 'b')");
        std::iter::once(write).chain(read).collect()
    }

    fn connections_to_a_follower(&self, _: u64) -> u64 {
        // Three each way: for small messages, great ones, and gossip.
        6
    }

    fn failover(&self) -> Option<FailoverFacts> {
        Some(FailoverFacts {
            kind: FailoverKind::AnyNode,
            none_lost_from: Some(1),
            documented: "Any node of Cassandra takes writes. One that was acknowledged lies on W of the followers at least, so whoever \
                         reads more than N - W of them finds it; a reader of one follower may miss it."
                .to_owned(),
        })
    }

    fn remarks(&self) -> Vec<String> {
        let level = "W followers are the consistency level of W + 1 replicas. Cassandra counts whichever answer first, also without the \
                     leader's own.";
        let time = "Of two writes of a key the one with the later timestamp stays, in whatever order they arrive.";
        let killed = "A node that is killed loses what it acknowledged in its last tenth of a second (`commitlog_sync = \"periodic\"`), \
                      and no other node sends it that again.";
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
