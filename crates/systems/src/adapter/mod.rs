//! Adapters are user-supplied programs that connect labctl to any store through the store's own client library. They
//! exchange JSON lines over standard input and output, as specified in docs/adapter.md.

mod adapters;
mod output;
mod process;
mod protocol;
mod session;
mod settings;

use std::path::Path;
use std::sync::Arc;

use self::adapters::Adapters;
use self::process::Launch;
use self::protocol::{Hello, InjectedDelays, PROTOCOL};
use self::session::{AdapterSession, addresses};
use self::settings::AdapterSettings;
use crate::Clock;
use crate::delays::DelaysBy;
use crate::start::Replication;
use crate::traits::{ConnectResult, Presence, System, SystemKind};
use labctl_core::collections::CollectBTree as _;
use labctl_core::config::{Experiment, Fields, Problems, SystemSettings, UnsupportedSettings, is_default};
use labctl_core::model::{Capabilities, Dialer, Endpoints, Hosting, NodeId, NodeSpec, Quorum};
use labctl_core::programs::{find_program, is_path};

/// The maximum number of concurrent workload requests when each needs its own process.
const MAX_PROCESSES: u32 = 64;
/// The size allowed for a dump in addition to its entries.
const DUMP_MARGIN_BYTES: usize = 1 << 20;
/// The size allowed for each dump entry in addition to its value.
const ENTRY_BYTES: usize = 256;

/// The `adapter` system kind.
#[derive(Debug, Clone, Copy)]
pub(crate) struct AdapterKind;

impl SystemKind for AdapterKind {
    fn name(&self) -> &'static str {
        "adapter"
    }

    fn read_settings(&self, fields: &mut Fields<'_>, problems: &mut Problems<'_>) -> SystemSettings {
        SystemSettings::of(&AdapterSettings::read_from(fields, AdapterSettings::default(), problems))
    }

    fn configure(&self, experiment: &Experiment, unsupported: &mut UnsupportedSettings) -> Option<Arc<dyn System>> {
        let settings: AdapterSettings = unsupported.settings_of(&experiment.system)?;
        check(&settings, experiment, unsupported);
        if experiment.backend.spans_machines() {
            unsupported.add(
                "backend",
                "an adapter runs on this machine and cannot reach nodes on a swarm; use another backend",
            );
        }
        Some(Arc::new(Adapter { settings }))
    }

    fn presence(&self, settings: &SystemSettings) -> Presence {
        let folder = settings.folder();
        let settings: AdapterSettings = settings.parse().unwrap_or_default();
        let words = settings.session.words();
        // A bare name is searched for only on `PATH`.
        let start_in = |program: &Path| is_path(program).then_some(folder);
        match words.first().map(Path::new).and_then(|program| find_program(program, start_in(program)).ok()) {
            Some(_) => Presence::Found(words.join(" ")),
            None => Presence::Missing {
                what: format!("there is no program {}", words.first().map(String::as_str).unwrap_or_default()),
                advice: "install it, or change the session setting; paths are relative to experiments.toml".to_owned(),
            },
        }
    }
}

/// Reports unsupported experiment settings, most of which require labctl to start the nodes.
fn check(settings: &AdapterSettings, experiment: &Experiment, unsupported: &mut UnsupportedSettings) {
    let (name, is_given) = (&experiment.system.name, settings.start.is_given());
    let is_started = is_given && !matches!(settings.start.hosting(experiment), Hosting::Running(_));
    let by_proxies = settings.delays == DelaysBy::Proxies;
    if is_given {
        let replication = Replication { dialer: settings.dialer, proxied: by_proxies };
        settings.start.check(&settings.environment, experiment, replication, unsupported);
    } else if !is_default(&settings.environment) {
        let why = format!(
            "`environment` applies only to nodes that labctl starts, but there is no [system.{name}.start] table"
        );
        unsupported.add("system.environment", why);
    }
    if !is_started {
        if by_proxies && experiment.network.has_delays(experiment.followers.get()) {
            let why = format!(
                "labctl does not start the nodes of {name}, so it cannot put proxies between them; if the adapter or \
                 its store delays messages itself, set delays = \"own\" in [system.{name}]; otherwise set delay = {{ \
                 kind = \"constant\", ms = 0 }} in the experiment's network"
            );
            unsupported.add("network.delay", why);
        }
        for (index, fault) in experiment.faults.iter().enumerate() {
            let why = format!(
                "`{fault}`: labctl does not start the nodes of {name}, so it cannot inject faults; remove this fault"
            );
            unsupported.add(format!("fault[{index}]"), why);
        }
    }
    let requests_per_client = session::requests_per_client(experiment);
    let max_concurrency = (MAX_PROCESSES / requests_per_client).max(1);
    if !settings.overlap && experiment.workload.concurrency.get() > max_concurrency {
        let request = if requests_per_client > 1 { "request of a quorum read" } else { "concurrent write" };
        let why = format!(
            "each {request} needs its own process; concurrency must be at most {max_concurrency}; if the adapter \
             handles concurrent requests, set overlap = true in [system.{name}] instead"
        );
        unsupported.add("workload.concurrency", why);
    }
}

/// A store behind an adapter.
#[derive(Debug)]
struct Adapter {
    settings: AdapterSettings,
}

impl Adapter {
    /// The first message sent to every process.
    fn hello(&self, endpoints: &Endpoints, experiment: &Experiment, quorum: Quorum) -> Hello {
        let network = &experiment.network;
        let links =
            if self.settings.delays == DelaysBy::Own { network.links(experiment.followers.get()) } else { Vec::new() };
        let delays = NodeId::followers(experiment.followers)
            .zip(links)
            .map(|(follower, link)| (follower, InjectedDelays { write: link.write, ack: link.ack }));
        Hello {
            protocol: PROTOCOL,
            nodes: NodeId::all(experiment.followers).collect(),
            quorum: quorum.as_counted(self.settings.counts_leader),
            request_timeout_s: network.global_request_timeout_s.secs(),
            replication_timeout_s: network.replication_timeout_s.secs(),
            seed: experiment.seed,
            delays: delays.collect_btree(),
            addresses: addresses(endpoints),
        }
    }
}

impl System for Adapter {
    fn capabilities(&self) -> Capabilities {
        Capabilities {
            versions: self.settings.versions,
            reads: self.settings.reads,
            own_delays: self.settings.delays == DelaysBy::Own,
            quorum: self.settings.quorum,
            counts_leader: self.settings.counts_leader,
            settles: self.settings.settles,
            restart: self.settings.restart,
            ordered_log: self.settings.ordered_log,
            ..Capabilities::BASIC
        }
    }

    fn dialer(&self) -> Dialer {
        self.settings.dialer
    }

    fn nodes(&self, experiment: &Experiment, quorum: Quorum) -> Vec<NodeSpec> {
        if !self.settings.start.is_given() {
            return Vec::new();
        }
        let AdapterSettings { start, environment, counts_leader, .. } = &self.settings;
        start.nodes(environment, experiment, quorum.as_counted(*counts_leader))
    }

    fn isolates_project(&self) -> bool {
        self.settings.start.isolates_project()
    }

    fn hosting(&self, experiment: &Experiment) -> Hosting {
        if self.settings.start.is_given() {
            return self.settings.start.hosting(experiment);
        }
        Hosting::Running(Endpoints { leader: String::new(), followers: Vec::new() })
    }

    fn connect(&self, endpoints: &Endpoints, experiment: &Experiment, quorum: Quorum, clock: Clock) -> ConnectResult {
        let workload = &experiment.workload;
        let entry = 2 * workload.value_bytes.get() as usize + ENTRY_BYTES;
        let launch = Launch {
            command: self.settings.session.words().to_vec(),
            folder: experiment.system.settings.folder().to_owned(),
            max_dump_bytes: DUMP_MARGIN_BYTES + workload.keys.get() as usize * entry,
        };
        let hello = self.hello(endpoints, experiment, quorum);
        let quorum = hello.quorum;
        let adapters = Adapters::new(launch, hello, self.settings.overlap);
        Ok(Arc::new(AdapterSession::new(adapters, &self.settings, experiment, quorum, clock)))
    }

    fn connections_to_a_follower(&self, _: u64) -> u64 {
        0
    }

    fn limit_met(&self, _: &[u8]) -> Option<String> {
        None
    }
}
