//! Lists the backends, and chooses one.

use std::collections::{BTreeMap, BTreeSet};
use std::net::TcpStream;
use std::sync::Arc;

use tokio_util::sync::CancellationToken;

use super::backend::{Backend, BackendKind, BackendRequest, Refusal, UpCluster};
use super::compose::ComposeKind;
use super::docker::set_variables;
use super::host::Host;
use super::process::ProcessKind;
use super::{Cluster, ClusterError, ClusterSpec};
use crate::ImageLimit;
use labctl_core::collections::CollectBTree as _;
use labctl_core::config::BackendChoice;
use labctl_core::model::{BackendFacts, Endpoints, Hosting, NodeAction, NodeId, NodeProgram, RunsAs};

/// All backends, in the order in which `auto` tries those that are eligible.
pub static BACKENDS: &[(BackendChoice, &dyn BackendKind)] = &[
    (BackendChoice::Compose, &ComposeKind),
    (BackendChoice::Process, &ProcessKind),
    (BackendChoice::Sim, &super::sim::SimKind),
    (BackendChoice::Swarm, &super::swarm::SwarmKind),
];

/// Prepares the selected backend. `auto` uses the first available backend that `hosting` allows. Blocks while images
/// are built or pulled.
///
/// # Errors
/// If the backend, a program or an image is unavailable.
pub fn choose(
    choice: BackendChoice,
    hosting: &Hosting,
    request: &BackendRequest<'_>,
) -> Result<Arc<dyn Backend>, ClusterError> {
    let is_virtual_time = choice.runs_as() == Some(RunsAs::VirtualTime);
    if let Hosting::Running(endpoints) = hosting
        && !is_virtual_time
    {
        return Ok(Arc::new(RunningNodes { endpoints: endpoints.clone(), system: request.system.to_owned() }));
    }
    let lab = request.nodes.iter().filter(|node| node.program == NodeProgram::Labctl);
    let ignored: BTreeSet<&str> = lab
        .flat_map(|node| set_variables(node.environment.keys().map(String::as_str)))
        .map(|(name, _)| name)
        .collect_btree();
    if !ignored.is_empty() {
        let names = labctl_text::list(ignored);
        (request.tell)(&format!(
            "ignoring these environment variables, because experiments.toml configures the nodes: {names}"
        ));
    }
    match BACKENDS.iter().find(|(named, _)| *named == choice) {
        Some(_) if !is_possible(choice, hosting) => Err(ClusterError::Setup(impossible(choice))),
        Some((_, kind)) => Ok(kind.prepare(request, None)?),
        None => first_available(&ComposeKind, &ProcessKind, Host::this(), hosting, request),
    }
}

/// The display name of the backend that [`choose`] would select from `available`, or `None` if none is suitable.
pub fn predict_backend(choice: BackendChoice, hosting: &Hosting, available: &[BackendChoice]) -> Option<&'static str> {
    if matches!(hosting, Hosting::Running(_)) && choice.runs_as() != Some(RunsAs::VirtualTime) {
        return Some("the nodes that are already running");
    }
    let is_auto = choice == BackendChoice::Auto;
    let wanted = BACKENDS.iter().filter(|(named, _)| *named == choice || is_auto && named.is_automatic());
    let (_, kind) = wanted
        .filter(|(named, _)| is_possible(*named, hosting) && available.contains(named))
        .min_by_key(|(named, _)| may_need_source_build(*named, Host::this()))?;
    Some(kind.title())
}

/// Prepares `containers` if they are available, and `processes` otherwise. Returns the last error if neither is.
fn first_available(
    containers: &dyn BackendKind,
    processes: &dyn BackendKind,
    host: Host,
    hosting: &Hosting,
    request: &BackendRequest<'_>,
) -> Result<Arc<dyn Backend>, ClusterError> {
    let in_containers = is_possible(BackendChoice::Compose, hosting);
    let as_processes = is_possible(BackendChoice::Process, hosting);
    // The reason why the containers were skipped.
    let passed_over = match (in_containers, as_processes) {
        (false, false) => return Err(ClusterError::Setup(impossible(BackendChoice::Process))),
        (true, false) => return Ok(containers.prepare(request, Some(impossible(BackendChoice::Process)))?),
        (false, true) => impossible(BackendChoice::Compose),
        (true, true) if may_need_source_build(BackendChoice::Compose, host) => SOURCE_BUILD.to_owned(),
        (true, true) => match containers.prepare(request, Some("a Docker engine is available".to_owned())) {
            Err(Refusal::NotHere { found, error }) => {
                if let ClusterError::Unusable { advice, .. } = error {
                    (request.tell)(&format!("to run the nodes in containers, {advice}"));
                }
                found
            }
            prepared => return Ok(prepared?),
        },
    };
    Ok(processes.prepare(request, Some(passed_over))?)
}

/// Why `auto` prefers local processes on macOS.
const SOURCE_BUILD: &str = "this is the default on macOS; for containers, add `--backend compose`, which may first have to \
                            compile labctl's node for Linux";

/// Whether the backend may first have to pull a Rust image and compile the node, which takes minutes.
fn may_need_source_build(choice: BackendChoice, host: Host) -> bool {
    host == Host::MacOs && choice.runs_as() == Some(RunsAs::Containers)
}

/// Whether the system can run on this backend.
fn is_possible(choice: BackendChoice, hosting: &Hosting) -> bool {
    match (hosting, choice.runs_as()) {
        (Hosting::Started { containers, .. }, Some(RunsAs::Containers)) => containers.is_some(),
        (Hosting::Started { processes, .. }, Some(RunsAs::Processes)) => *processes,
        (_, runs_as) => runs_as == Some(RunsAs::VirtualTime),
    }
}

/// The message for a system that cannot run on this backend.
fn impossible(choice: BackendChoice) -> String {
    let place = choice.runs_as().map(|runs_as| runs_as.to_string()).unwrap_or_default();
    format!("the system is not configured to run {place}")
}

/// The backend name recorded for external nodes. It cannot be selected; the system's configuration implies it.
const RUNNING: &str = "running";

/// Nodes that are managed externally. labctl connects to them, but never starts or stops them.
#[derive(Debug, Clone)]
struct RunningNodes {
    endpoints: Endpoints,
    system: String,
}

impl Backend for RunningNodes {
    fn name(&self) -> &'static str {
        RUNNING
    }

    fn describe(&self) -> String {
        format!("{RUNNING}: labctl starts no nodes")
    }

    fn cluster(&self, _: ClusterSpec) -> Result<Box<dyn Cluster>, ClusterError> {
        Ok(Box::new(self.clone()))
    }

    fn only_one_at_a_time(&self) -> Option<&'static str> {
        Some("all runs share the same external nodes")
    }

    fn play(&self, _: ClusterSpec) -> Result<UpCluster, String> {
        Err(format!("the nodes of {} are already running, so there is nothing to start", self.system))
    }
}

impl Cluster for RunningNodes {
    fn up(&mut self, _: &CancellationToken) -> Result<Endpoints, ClusterError> {
        Ok(self.endpoints.clone())
    }

    /// Always fails: labctl only injects faults into nodes that it started.
    fn inject(&mut self, node: NodeId, _: &[NodeAction], _: &CancellationToken) -> Result<Endpoints, ClusterError> {
        Err(ClusterError::Setup(format!("cannot inject a fault into {node}, because labctl did not start it")))
    }

    fn start_epoch(&mut self) -> Result<(), ClusterError> {
        Ok(())
    }

    fn check(&mut self, _: &CancellationToken) -> Result<(), ClusterError> {
        Ok(())
    }

    fn unreachable(&mut self, node: NodeId) -> Option<String> {
        let Endpoints { leader, followers } = &self.endpoints;
        let address = node.follower_index().map_or(Some(leader), |index| followers.get(index))?;
        let limit = ImageLimit::of_address(address)?;
        let refused = TcpStream::connect(address).err()?;
        Some(limit.add_to(format!("cannot connect to {address}: {refused}")))
    }

    fn logs(&mut self) -> BTreeMap<String, Vec<u8>> {
        BTreeMap::new()
    }

    fn down(&mut self) -> Result<(), ClusterError> {
        Ok(())
    }

    fn facts(&self) -> BackendFacts {
        BackendFacts::named(RUNNING)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use labctl_core::model::{ContainerSpec, ProjectSpec};

    /// A backend with configurable availability.
    #[derive(Debug)]
    struct Candidate {
        name: &'static str,
        is_available: bool,
    }

    /// A prepared backend that records why it was chosen.
    #[derive(Debug)]
    struct Chosen(String);

    impl BackendKind for Candidate {
        fn title(&self) -> &'static str {
            self.name
        }

        fn prepare(&self, _: &BackendRequest<'_>, reason: Option<String>) -> Result<Arc<dyn Backend>, Refusal> {
            let found = format!("no {}", self.name);
            match self.is_available {
                true => Ok(Arc::new(Chosen(format!("{}: {}", self.name, reason.unwrap_or_default())))),
                false => Err(Refusal::NotHere { error: ClusterError::Setup(format!("{found}; get one")), found }),
            }
        }
    }

    impl Backend for Chosen {
        fn name(&self) -> &'static str {
            "taken"
        }

        fn describe(&self) -> String {
            self.0.clone()
        }

        fn cluster(&self, _: ClusterSpec) -> Result<Box<dyn Cluster>, ClusterError> {
            Err(ClusterError::Interrupted)
        }

        fn play(&self, _: ClusterSpec) -> Result<UpCluster, String> {
            Err(String::new())
        }
    }

    static AVAILABLE: [Candidate; 2] =
        [Candidate { name: "containers", is_available: true }, Candidate { name: "processes", is_available: true }];
    static UNAVAILABLE: [Candidate; 2] =
        [Candidate { name: "containers", is_available: false }, Candidate { name: "processes", is_available: false }];

    fn chosen(containers: &'static Candidate, processes: &'static Candidate, hosting: &Hosting) -> String {
        chosen_on(Host::Linux, containers, processes, hosting)
    }

    fn chosen_on(
        host: Host,
        containers: &'static Candidate,
        processes: &'static Candidate,
        hosting: &Hosting,
    ) -> String {
        let never = CancellationToken::new();
        let request = BackendRequest {
            isolation: crate::Isolation::Partial,
            swarm: None,
            system: "lab",
            nodes: &[],
            containers: None,
            presence: &|| Ok(()),
            tell: &|_| {},
            cancel: &never,
        };
        match first_available(containers, processes, host, hosting, &request) {
            Ok(backend) => backend.describe(),
            Err(error) => format!("error: {error}"),
        }
    }

    fn hosting(processes: bool, containers: bool) -> Hosting {
        let project = || ProjectSpec {
            file: "compose.yml".into(),
            services: BTreeMap::new(),
            ports: BTreeMap::new(),
            keep_volumes: BTreeSet::new(),
            keep_networks: BTreeSet::new(),
            setting: "compose".to_owned(),
        };
        Hosting::Started { processes, containers: containers.then(|| ContainerSpec::Project(project())) }
    }

    #[test]
    fn on_macos_auto_prefers_processes_and_says_how_to_get_containers() {
        let [containers, processes] = &AVAILABLE;
        let either = chosen_on(Host::MacOs, containers, processes, &hosting(true, true));
        assert!(either.starts_with("processes: ") && either.contains("add `--backend compose`"), "{either}");
        assert!(chosen_on(Host::MacOs, containers, processes, &hosting(false, true)).starts_with("containers: "));
    }

    #[test]
    fn auto_chooses_the_first_available_backend_and_gives_the_reason() {
        let [both, only_containers, only_processes, neither] =
            [(true, true), (false, true), (true, false), (false, false)].map(|(first, second)| hosting(first, second));
        let [containers, processes] = &AVAILABLE;
        let [no_containers, no_processes] = &UNAVAILABLE;
        assert_eq!(chosen(containers, processes, &both), "containers: a Docker engine is available");
        let reason = "containers: the system is not configured to run as local processes";
        assert_eq!(chosen(containers, processes, &only_containers), reason);
        let reason = "processes: the system is not configured to run in containers";
        assert_eq!(chosen(containers, processes, &only_processes), reason);
        assert_eq!(chosen(no_containers, processes, &both), "processes: no containers");
        assert_eq!(chosen(no_containers, processes, &only_containers), "error: no containers; get one");
        assert_eq!(chosen(no_containers, no_processes, &both), "error: no processes; get one");
        let reason = "error: the system is not configured to run as local processes";
        assert_eq!(chosen(containers, processes, &neither), reason);
    }

    #[test]
    fn backend_names_match_the_configuration_values() {
        let names = [crate::compose::NAME, crate::process::NAME, labctl_core::model::VIRTUAL_TIME, crate::swarm::NAME];
        let choices: Vec<String> = BACKENDS.iter().map(|(choice, _)| choice.to_string()).collect();
        assert_eq!(choices, names);
        let virtual_time: Vec<String> = BACKENDS
            .iter()
            .filter(|(choice, _)| !choice.starts_nodes())
            .map(|(choice, _)| choice.to_string())
            .collect();
        assert_eq!(virtual_time, [labctl_core::model::VIRTUAL_TIME]);
    }

    #[test]
    fn the_prediction_matches_the_choice() {
        let (everywhere, here) = (hosting(true, true), hosting(true, false));
        let all = &[BackendChoice::Compose, BackendChoice::Process, BackendChoice::Sim];
        let preferred = if Host::this() == Host::MacOs { "local processes" } else { "Docker Compose" };
        assert_eq!(predict_backend(BackendChoice::Auto, &everywhere, all), Some(preferred));
        assert_eq!(predict_backend(BackendChoice::Auto, &here, all), Some("local processes"));
        assert_eq!(predict_backend(BackendChoice::Auto, &everywhere, &all[1..]), Some("local processes"));
        assert_eq!(predict_backend(BackendChoice::Process, &everywhere, all), Some("local processes"));
        assert_eq!(predict_backend(BackendChoice::Compose, &here, all), None);
        assert_eq!(predict_backend(BackendChoice::Compose, &everywhere, &all[1..]), None);
    }
}
