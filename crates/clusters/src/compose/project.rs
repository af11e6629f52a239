//! Lists and removes the containers, networks and volumes of a Compose project.
//!
//! Compose files are passed on disk, because docker-compose 1.x cannot combine standard input with other files.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::thread;
use std::time::{Duration, UNIX_EPOCH};

use tokio_util::sync::CancellationToken;

use crate::docker::{Call, Docker, tail};
use crate::{ClusterError, Owner, OwnerStatus};
use labctl_core::collections::CollectBTree as _;

pub(super) const DOWN_LIMIT: Duration = Duration::from_secs(60);

/// The number of attempts to remove resources that Compose left behind.
const SWEEPS: u32 = 5;
const SWEEP_PAUSE: Duration = Duration::from_millis(200);

/// The number of consecutive empty listings required after an interrupted `up`.
pub(super) const CONFIRMATIONS_AFTER_INTERRUPT: u32 = 3;

/// Part of the engine's error message for a network that is in use.
const IN_USE: &str = "has active endpoints";

/// The proxies' control port inside their containers.
const CONTROL_PORT: u16 = 9000;
/// The alternative if [`CONTROL_PORT`] is too close to the nodes' port.
const OTHER_CONTROL_PORT: u16 = 9900;

/// Chooses a control port that is not adjacent to `node_port`, because the engine lists adjacent ports as a range.
pub(crate) const fn control_port(node_port: u16) -> u16 {
    if node_port.abs_diff(CONTROL_PORT) <= 1 { OTHER_CONTROL_PORT } else { CONTROL_PORT }
}

/// The label that all versions of Compose put on a project's resources.
const PROJECT_LABEL: &str = "com.docker.compose.project";

/// Labels that identify the labctl process that created a resource, and its working directory.
pub(super) const OWNER_LABEL: &str = "labctl.owner";
pub(super) const FOLDER_LABEL: &str = "labctl.folder";

/// A Compose project whose file labctl writes.
#[derive(Debug, Clone)]
pub(super) struct Project {
    pub(super) docker: Docker,
    pub(super) file: PathBuf,
    pub(super) name: String,
    /// Variables that the file refers to.
    pub(super) environment: BTreeMap<String, String>,
}

/// The outcome of removing a project.
#[derive(Debug)]
pub(super) enum Removal {
    Complete,
    /// An empty network remains. Docker 20.10 occasionally considers an empty network to be in use until the engine is
    /// restarted. labctl cannot fix that, so it does not fail the run.
    NetworkKept(ClusterError),
}

/// A container of a project, as the engine lists it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Container {
    /// The Compose service name.
    pub(super) service: String,
    pub(super) id: String,
    /// `created`, `running`, `exited`, ...
    pub(super) state: String,
    /// The published address of each container port.
    pub(super) addresses: BTreeMap<u16, SocketAddr>,
}

impl Project {
    /// Creates the project description. The caller writes the Compose file.
    pub(super) fn new(docker: Docker, name: &str) -> Self {
        let file = docker.file(&format!("{name}.yml"));
        Self { docker, file, name: name.to_owned(), environment: BTreeMap::new() }
    }

    /// A Compose command on this project.
    pub(super) fn compose(&self, limit: Duration) -> Call {
        let folder = self.docker.folder();
        let args: [OsString; 6] = [
            "-p".into(),
            self.name.clone().into(),
            "-f".into(),
            self.file.clone().into(),
            "--project-directory".into(),
            folder.into(),
        ];
        self.docker.compose(limit).args(args).dir(folder).envs(&self.environment)
    }

    /// The project's containers, including stopped ones, sorted by service.
    pub(super) fn containers(&self, cancel: &CancellationToken) -> Result<Vec<Container>, ClusterError> {
        let listing = self
            .docker
            .query()
            .args(["ps", "--all", "--no-trunc", "--filter", &filter(&self.name), "--format"])
            .args([r#"{{.Label "com.docker.compose.service"}}|{{.ID}}|{{.State}}|{{.Ports}}"#])
            .read(cancel)?;
        let mut containers: Vec<Container> = listing.lines().filter_map(parse_container).collect();
        containers.sort_by(|a, b| a.service.cmp(&b.service));
        Ok(containers)
    }

    /// Whether a container's processes have exited. [`Self::containers`] lists such a container as running until the engine
    /// has cleaned up after it, which can take seconds on a busy machine.
    pub(super) fn has_no_process(&self, id: &str) -> bool {
        match self.docker.query().args(["top", id]).read(&CancellationToken::new()) {
            // The first line is the header.
            Ok(table) => table.lines().count() == 1,
            // Some engines cannot list the processes of any container.
            Err(error) => matches!(error, ClusterError::Failed { stderr, .. } if stderr.contains("is not running")),
        }
    }

    /// A container's stdout and stderr so far, interleaved.
    pub(super) fn log(&self, id: &str) -> Result<Vec<u8>, ClusterError> {
        let call = self.docker.query().args(["logs", id]).merged();
        call.printed(&CancellationToken::new())
    }

    /// The last lines of a container's log, or the reason why the log is unavailable.
    pub(super) fn log_tail(&self, id: &str) -> String {
        self.log(id).map_or_else(|error| format!("its log is unavailable: {error}"), |log| tail(&log))
    }

    /// Stops and removes the project, including resources that Compose misses. The engine completes the requests of a
    /// killed client, so containers can appear late. Removal is complete after `confirmations` consecutive empty listings.
    pub(super) fn down(&self, timeout_s: u32, confirmations: u32) -> Result<(), ClusterError> {
        let arguments = ["down", "--volumes", "--remove-orphans", "--timeout", &timeout_s.to_string()];
        let problem = self.compose(DOWN_LIMIT).args(arguments).read(&CancellationToken::new()).err();
        // Compose only warns about a network that is still in use. Without a network, no node is left either.
        if problem.is_none() && confirmations == 1 && ids(&self.docker, &self.name, NETWORKS)?.is_empty() {
            return Ok(());
        }
        if let Removal::NetworkKept(why) =
            sweep_until_gone(&self.docker, &self.name, DOWN_LIMIT, confirmations, problem)?
        {
            let name = &self.name;
            tracing::warn!(
                "an empty network of the Compose project {name} remains, because the Docker engine refused to remove \
                 it: {why}"
            );
        }
        Ok(())
    }
}

/// Removes the project's resources until `confirmations` consecutive listings are empty. `problem` is an earlier error, which
/// is returned if the resources remain without a newer error.
fn sweep_until_gone(
    docker: &Docker,
    name: &str,
    limit: Duration,
    confirmations: u32,
    mut problem: Option<ClusterError>,
) -> Result<Removal, ClusterError> {
    let mut empty = 0;
    for _ in 0..confirmations + SWEEPS {
        match sweep(docker, name, limit) {
            Ok(true) => empty += 1,
            Ok(false) => empty = 0,
            // Retrying against a hung engine would only multiply the timeout.
            Err(error @ ClusterError::Deadline { .. }) => return Err(error),
            Err(error) => problem = Some(error),
        }
        if empty >= confirmations {
            return Ok(Removal::Complete);
        }
        thread::sleep(SWEEP_PAUSE);
    }
    let problem =
        problem.unwrap_or_else(|| ClusterError::Setup(format!("the Compose project {name} could not be removed")));
    if problem.to_string().contains(IN_USE) && ids(docker, name, &["ps", "--all", "--quiet"])?.is_empty() {
        return Ok(Removal::NetworkKept(problem));
    }
    Err(problem)
}

const NETWORKS: &[&str] = &["network", "ls", "--quiet"];

/// The list and remove commands for each kind of resource.
const PARTS: [(&[&str], &[&str]); 3] = [
    (&["ps", "--all", "--quiet"], &["rm", "--force", "--volumes"]),
    (NETWORKS, &["network", "rm"]),
    (&["volume", "ls", "--quiet"], &["volume", "rm"]),
];

/// Removes a project's containers, networks and volumes. Returns true if there were none.
fn sweep(docker: &Docker, name: &str, limit: Duration) -> Result<bool, ClusterError> {
    let mut found = Vec::new();
    for (query, removal) in PARTS {
        found.push((removal, ids(docker, name, query)?));
    }
    found.retain(|(_, ids)| !ids.is_empty());
    let is_clean = found.is_empty();
    for (removal, ids) in found {
        docker.client(limit).args(removal.iter().copied()).args(ids).read(&CancellationToken::new())?;
    }
    Ok(is_clean)
}

fn ids(docker: &Docker, name: &str, query: &[&str]) -> Result<Vec<String>, ClusterError> {
    let call = docker.query().args(query.iter().copied());
    let listing = call.args(["--filter", &filter(name)]).read(&CancellationToken::new())?;
    Ok(listing.lines().map(str::to_owned).collect())
}

fn filter(name: &str) -> String {
    format!("label={PROJECT_LABEL}={name}")
}

/// Parses a line such as `f1|c12|running|127.0.0.1:32768->8000/tcp`.
fn parse_container(line: &str) -> Option<Container> {
    let mut fields = line.splitn(4, '|').map(str::to_owned);
    let (service, id, state, ports) = (fields.next()?, fields.next()?, fields.next()?, fields.next()?);
    let ports = ports.split(", ").filter_map(|mapping| {
        let (published, inside) = mapping.split_once("->")?;
        Some((inside.strip_suffix("/tcp")?.parse().ok()?, published.parse().ok()?))
    });
    Some(Container { service, id, state, addresses: ports.collect_btree() })
}

/// An existing project that was started by labctl. Its containers may be stopped.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ExistingProject {
    pub name: String,
    /// The process that started the project.
    pub owner: Owner,
    /// That process's working directory.
    pub folder: PathBuf,
}

/// Lists all labctl projects on the engine, sorted by name: active runs, the `labctl up` cluster, and orphans.
pub fn projects_left(docker: &Docker, cancel: &CancellationToken) -> Result<Vec<ExistingProject>, ClusterError> {
    let label = |name| format!("{{{{.Label {name:?}}}}}");
    let format = [PROJECT_LABEL, OWNER_LABEL, FOLDER_LABEL].map(label).join("|");
    let filter = format!("label={OWNER_LABEL}");
    let mut found = BTreeMap::new();
    for query in [&["ps", "--all"][..], &["network", "ls"], &["volume", "ls"]] {
        let call = docker.query().args(query.iter().copied());
        let listing = call.args(["--filter", &filter, "--format", &format]).read(cancel)?;
        found.extend(listing.lines().filter_map(parse_left).map(|left| (left.name.clone(), left)));
    }
    for ExistingProject { owner, .. } in found.values_mut() {
        let Some(id) = owner.container() else { continue };
        let running = docker.query().args(["ps", "--quiet", "--filter", &format!("id={id}")]).read(cancel)?;
        owner.set_container_status(if running.is_empty() { OwnerStatus::Gone } else { OwnerStatus::Running });
    }
    Ok(found.into_values().collect())
}

/// Skips projects that were started manually, whose owner label is empty.
fn parse_left(line: &str) -> Option<ExistingProject> {
    let mut fields = line.splitn(3, '|');
    let (name, owner, folder) = (fields.next()?, fields.next()?, fields.next()?);
    (!name.is_empty() && !owner.is_empty()).then(|| ExistingProject {
        name: name.to_owned(),
        owner: owner.into(),
        folder: folder.into(),
    })
}

/// Removes a project by name. Its owner may have been killed while the engine was still starting containers.
///
/// # Errors
/// If some resources cannot be removed, or a removal takes longer than `limit`.
pub(super) fn remove_project(docker: &Docker, name: &str, limit: Duration) -> Result<Removal, ClusterError> {
    sweep_until_gone(docker, name, limit, CONFIRMATIONS_AFTER_INTERRUPT, None)
}

/// An ID that distinguishes runs on this machine, derived from the time and the process ID.
pub(super) fn run_id() -> u32 {
    let now = UNIX_EPOCH.elapsed().unwrap_or_default();
    now.subsec_nanos() ^ std::process::id().rotate_left(16) ^ u32::try_from(now.as_secs() & 0xffff).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn listing_gives_state_and_port() {
        let read = |line| parse_container(line).map(|c| (c.service, c.id, c.state, c.addresses));
        let owned = |service: &str, state: &str, ports: &[(u16, u16)]| {
            let addresses = ports.iter().map(|(inside, published)| (*inside, ([127, 0, 0, 1], *published).into()));
            Some((service.to_owned(), "c12".to_owned(), state.to_owned(), addresses.collect()))
        };
        assert_eq!(read("f1|c12|running|127.0.0.1:32768->8000/tcp"), owned("f1", "running", &[(8000, 32768)]));
        assert_eq!(read("f2|c12|running|8000/tcp, 127.0.0.1:81->8000/tcp"), owned("f2", "running", &[(8000, 81)]));
        assert_eq!(read("f3|c12|exited|"), owned("f3", "exited", &[]));
        assert_eq!(read("f3"), None);
        let proxy = read("link-f1|c12|running|127.0.0.1:90->9000/tcp, 127.0.0.1:81->8000/tcp, 53/udp");
        assert_eq!(proxy, owned("link-f1", "running", &[(8000, 81), (9000, 90)]));
    }

    #[test]
    fn projects_without_an_owner_are_not_ours() {
        let owner = Owner::this();
        let listed = format!("labctl-quorum-w1-00|{owner}|/a b");
        let left = ExistingProject { name: "labctl-quorum-w1-00".into(), owner, folder: "/a b".into() };
        assert_eq!(parse_left(&listed), Some(left));
        assert_eq!(parse_left("lab||"), None);
        assert_eq!(parse_left(""), None);
    }
}
