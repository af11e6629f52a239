//! Detects and invokes the Docker client and Compose.

mod call;
mod versions;

use std::env;
use std::ffi::OsString;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

pub(super) use call::{Call, tail};
use tokio_util::sync::CancellationToken;

use self::versions::{has_start_interval, new_enough};
use super::folder::OwnedFolder;
use super::host::{Host, docker_run};
use super::{ClusterError, Notify};

/// The timeout for querying the engine's version. Docker Desktop stops an idle engine, and needs about 10 s to wake it.
const PROBE_LIMIT: Duration = Duration::from_secs(30);
const PROBE_NOTICE: Duration = Duration::from_secs(2);

/// Compose 1.x is a Python program, and can start slowly on a busy machine.
const COMPOSE_PROBE_LIMIT: Duration = Duration::from_secs(30);

/// The timeout for a query to the engine.
const QUERY_TIMEOUT: Duration = Duration::from_secs(20);

const CONTEXT_LIMIT: Duration = Duration::from_secs(5);

/// An empty file, passed as `--env-file` to keep Compose from reading `.env`.
const NO_VARIABLES: &str = "no-variables";

/// Variables that select the engine. labctl reports those that are set.
const ENGINE_VARIABLES: [&str; 7] = [
    "DOCKER_API_VERSION",
    "DOCKER_CERT_PATH",
    "DOCKER_CONFIG",
    "DOCKER_CONTEXT",
    "DOCKER_HOST",
    "DOCKER_TLS",
    "DOCKER_TLS_VERIFY",
];

/// Variables that any program needs to find its files, its user and the network.
const SYSTEM_VARIABLES: [&str; 18] = [
    "ALL_PROXY",
    "HOME",
    "HTTPS_PROXY",
    "HTTP_PROXY",
    "LOGNAME",
    "NO_PROXY",
    "PATH",
    "SSH_AUTH_SOCK",
    "TEMP",
    "TMP",
    "TMPDIR",
    "USER",
    "XDG_CONFIG_HOME",
    "XDG_RUNTIME_DIR",
    "all_proxy",
    "http_proxy",
    "https_proxy",
    "no_proxy",
];

/// Names or paths of the programs to use.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Programs {
    /// The client, `docker`.
    pub docker: OsString,
    /// Standalone Compose, `docker-compose`, which is used if the client has no Compose plugin.
    pub standalone: OsString,
}

impl Default for Programs {
    fn default() -> Self {
        Self { docker: "docker".into(), standalone: "docker-compose".into() }
    }
}

/// A reachable Docker engine and a usable Compose.
#[derive(Debug, Clone)]
pub struct Docker {
    programs: Programs,
    facts: DockerFacts,
    /// Temporary files for Docker commands. They are removed when the last clone is dropped.
    files: Arc<OwnedFolder>,
}

/// The detected versions.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DockerFacts {
    pub engine: String,
    pub compose: String,
    /// True for the plugin (`docker compose`), and false for the standalone program.
    pub plugin: bool,
}

/// The reason why Docker Compose cannot be used. [`Self::advice`] gives the remedy.
#[derive(Debug, thiserror::Error)]
pub enum Unavailable {
    /// The client is not installed.
    #[error("there is no `{0}` program")]
    NoClient(String),
    /// The user has no permission to use the engine.
    #[error("this user cannot access the Docker engine: {0}")]
    Denied(String),
    /// The client and engine have incompatible API versions.
    #[error("the Docker client and its engine have incompatible versions: {0}")]
    Mismatch(String),
    /// The client cannot connect to an engine.
    #[error("cannot reach a Docker engine: {0}")]
    NoEngine(String),
    /// The engine did not respond in time.
    #[error("cannot reach a Docker engine: no response within {} s", .0.as_secs())]
    Silent(Duration),
    /// There is an engine, but no usable Compose.
    #[error("there is a Docker engine ({engine}) but no Docker Compose: {detail}")]
    NoCompose {
        /// The engine's version.
        engine: String,
        detail: String,
    },
    /// The probe itself failed or was interrupted.
    #[error(transparent)]
    Unasked(ClusterError),
}

impl Unavailable {
    /// The remedy as an imperative clause, or an empty string.
    pub fn advice(&self) -> &'static str {
        self.advice_on(Host::this())
    }

    fn advice_on(&self, host: Host) -> &'static str {
        match self {
            Self::NoEngine(_) | Self::Denied(_) if host == Host::Image => {
                concat!(
                    "labctl's container needs the engine's socket, so start it with `",
                    docker_run!(),
                    " ...`. If you did, replace the socket's path before the colon with the one that `docker context ls` shows"
                )
            }
            Self::NoClient(_) | Self::NoCompose { .. } if host != Host::Linux => {
                "install Docker Desktop, which includes Compose, or use the `process` backend"
            }
            Self::NoEngine(_) | Self::Silent(_) if host == Host::MacOs => {
                "start Docker Desktop, or use the `process` backend"
            }
            Self::NoEngine(output) if host == Host::Wsl || output.contains("WSL") => {
                "start Docker Desktop and turn on its WSL integration for this distribution, or use the `process` backend"
            }
            Self::NoClient(_) => "install Docker Engine with its Compose plug-in, or use the `process` backend",
            Self::Denied(_) => {
                "add the user to the group `docker` (`sudo usermod -aG docker $USER`) and log in again, \
                 or use the `process` backend"
            }
            Self::Mismatch(_) => {
                "update the Docker client or the Docker engine, whichever is older, or use the `process` backend"
            }
            Self::NoEngine(_) | Self::Silent(_) => {
                "start the Docker engine (`sudo systemctl start docker`, or Docker Desktop), check DOCKER_HOST, or use \
                 the `process` backend"
            }
            Self::NoCompose { .. } => {
                "install the Compose plug-in (package docker-compose-plugin, docker-compose-v2 or docker-compose, \
                 version 2; `.ci/setup` installs it on Debian), or use the `process` backend"
            }
            Self::Unasked(_) => "",
        }
    }
}

impl From<Unavailable> for ClusterError {
    fn from(reason: Unavailable) -> Self {
        match reason {
            Unavailable::Unasked(error) => error,
            reason => Self::Setup(format!("{}; {}", reason.to_string().trim_end_matches('.'), reason.advice())),
        }
    }
}

/// Detects the versions of the engine and Compose.
pub fn probe(programs: &Programs, cancel: &CancellationToken) -> Result<DockerFacts, Unavailable> {
    let engine = probe_engine(programs, &|_| {}, cancel)?;
    probe_compose(programs, engine, cancel)
}

fn probe_engine(programs: &Programs, notify: Notify, cancel: &CancellationToken) -> Result<String, Unavailable> {
    let call = tool(&programs.docker, PROBE_LIMIT).args(["version", "--format", "{{.Server.Version}}"]);
    let progress = |_| notify(&format!("waiting up to {} s for the Docker engine to respond", PROBE_LIMIT.as_secs()));
    match call.first_progress(PROBE_NOTICE).read_with_progress(&progress, cancel) {
        Ok(version) if !version.is_empty() => Ok(version),
        Ok(_) => Err(Unavailable::NoEngine("no version was reported".into())),
        Err(ClusterError::Spawn { source, .. }) if source.kind() == std::io::ErrorKind::NotFound => {
            Err(Unavailable::NoClient(programs.docker.to_string_lossy().into_owned()))
        }
        Err(ClusterError::Failed { stderr, status, .. }) => {
            let output = if stderr.is_empty() { status } else { error_summary(&stderr) };
            Err(if output.to_lowercase().contains("permission denied") {
                Unavailable::Denied(output)
            } else if output.contains("client version") {
                Unavailable::Mismatch(output)
            } else {
                Unavailable::NoEngine(output)
            })
        }
        Err(ClusterError::Deadline { limit, .. }) => Err(Unavailable::Silent(limit)),
        Err(error) => Err(Unavailable::Unasked(error)),
    }
}

fn probe_compose(programs: &Programs, engine: String, cancel: &CancellationToken) -> Result<DockerFacts, Unavailable> {
    let plugin = tool(&programs.docker, COMPOSE_PROBE_LIMIT).args(["compose", "version"]);
    let standalone = tool(&programs.standalone, COMPOSE_PROBE_LIMIT).args(["version"]);
    let mut seen = String::new();
    for (call, plugin) in [(plugin, true), (standalone, false)] {
        match call.clone().args(["--short"]).read(cancel) {
            Ok(version) if new_enough(&version) => {
                let compose = version.trim_start_matches('v').to_owned();
                return Ok(DockerFacts { engine, compose, plugin });
            }
            Ok(_) if is_podman_compose(&call, cancel) => {
                seen = "podman-compose is not supported, but Docker Compose also works with Podman".to_owned();
            }
            Ok(version) => seen = format!("version {version} is too old"),
            // Either the plug-in or the separate program is enough.
            Err(ClusterError::Spawn { source, .. }) if source.kind() == std::io::ErrorKind::NotFound => {}
            Err(ClusterError::Failed { stderr, status, .. }) => {
                if seen.is_empty() {
                    seen = stderr.lines().next().map_or(status, str::to_owned);
                }
            }
            Err(error @ (ClusterError::Interrupted | ClusterError::Temporary { .. })) => {
                return Err(Unavailable::Unasked(error));
            }
            Err(error) => seen = error.to_string(),
        }
    }
    Err(Unavailable::NoCompose { engine, detail: seen })
}

/// podman-compose has its own version numbers, and only the long form of `version` names the program.
fn is_podman_compose(version: &Call, cancel: &CancellationToken) -> bool {
    version.read(cancel).is_ok_and(|output| output.contains("podman-compose"))
}

/// Joins the error output of Docker or Compose into one line, without the warnings.
pub(crate) fn error_summary(output: &str) -> String {
    let lines = output.lines().map(str::trim).filter(|line| !line.is_empty() && !line.contains("level=warning"));
    lines.collect::<Vec<_>>().join(" ")
}

impl Docker {
    /// Runs [`probe`] and creates the temporary directory.
    pub fn new(programs: Programs, cancel: &CancellationToken) -> Result<Self, Unavailable> {
        Self::connect(programs, &|_| {}, cancel)
    }

    /// Like [`Self::new`], but reports a long wait for the engine.
    pub(super) fn connect(programs: Programs, notify: Notify, cancel: &CancellationToken) -> Result<Self, Unavailable> {
        let engine = probe_engine(&programs, notify, cancel)?;
        Self::with_engine(programs, engine, cancel)
    }

    /// Finds Compose without contacting the engine, whose version is `engine`.
    pub(super) fn with_engine(
        programs: Programs,
        engine: String,
        cancel: &CancellationToken,
    ) -> Result<Self, Unavailable> {
        let facts = probe_compose(&programs, engine, cancel)?;
        let made = OwnedFolder::new().and_then(|files| fs::write(files.path().join(NO_VARIABLES), "").map(|()| files));
        let files = made.map_err(|source| Unavailable::Unasked(ClusterError::temporary(source)))?;
        Ok(Self { programs, facts, files: Arc::new(files) })
    }

    pub fn facts(&self) -> &DockerFacts {
        &self.facts
    }

    /// Whether a health check can have a shorter interval until its first success.
    pub(super) fn has_start_interval(&self) -> bool {
        let forced_api = set_variables(["DOCKER_API_VERSION"]).next();
        has_start_interval(
            &self.facts.engine,
            &self.facts.compose,
            forced_api.as_ref().map(|(_, version)| version.trim()),
        )
    }

    /// The engine's address, such as `unix:///var/run/docker.sock`. `None` if the client does not support contexts.
    pub(super) fn engine_address(&self, cancel: &CancellationToken) -> Option<String> {
        let query = ["context", "inspect", "--format", "{{.Endpoints.docker.Host}}"];
        self.client(CONTEXT_LIMIT).args(query).read(cancel).ok()
    }

    pub(super) fn client(&self, limit: Duration) -> Call {
        tool(&self.programs.docker, limit)
    }

    /// A client command with the timeout for queries.
    pub(super) fn query(&self) -> Call {
        self.client(QUERY_TIMEOUT)
    }

    /// A Compose command that ignores the project's `.env` file.
    pub(super) fn compose(&self, limit: Duration) -> Call {
        self.compose_with_env_file(limit).args(["--env-file".into(), self.file(NO_VARIABLES)])
    }

    /// A Compose command that reads the project's `.env` file.
    pub(super) fn compose_with_env_file(&self, limit: Duration) -> Call {
        if self.facts.plugin { self.client(limit).args(["compose"]) } else { tool(&self.programs.standalone, limit) }
    }

    /// The directory for temporary files.
    pub(super) fn folder(&self) -> &Path {
        self.files.path()
    }

    /// The path of a temporary file, which is removed when the last clone of `self` is dropped.
    pub(super) fn file(&self, name: &str) -> PathBuf {
        self.files.path().join(name)
    }
}

/// A command that inherits only the variables needed to reach the engine, so that the user's environment cannot affect
/// a measurement.
fn tool(program: &OsString, limit: Duration) -> Call {
    Call::new(program, limit)
        .keep_env(passes)
        // Without a locale, Compose 1.x (Python) assumes that file names are ASCII.
        .env("LANG", "C.UTF-8")
        // Compose runs in a temporary directory, so Bake would refuse to read the project's files outside a build context.
        .env("BUILDX_BAKE_ENTITLEMENTS_FS", "0")
        // A provenance record gives even a cached build a new ID, and the engine then deletes the image that another labctl uses.
        .env("BUILDX_NO_DEFAULT_ATTESTATIONS", "1")
}

/// Whether Docker commands inherit this variable.
fn passes(name: &OsString) -> bool {
    ENGINE_VARIABLES.iter().chain(&SYSTEM_VARIABLES).any(|allowed| name == allowed)
}

/// The engine-selecting variables that are set, as `NAME=value`.
pub(super) fn engine_variables() -> Vec<String> {
    set_variables(ENGINE_VARIABLES).map(|(name, value)| format!("{name}={value}")).collect()
}

/// The name and value of each listed variable that is set and not blank.
pub(super) fn set_variables<'a>(names: impl IntoIterator<Item = &'a str>) -> impl Iterator<Item = (&'a str, String)> {
    let value = |name: &'a str| Some((name, env::var_os(name)?.to_string_lossy().into_owned()));
    names.into_iter().filter_map(value).filter(|(_, value)| !value.trim().is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_advice_fits_the_platform() {
        let stopped = Unavailable::NoEngine("Cannot connect to the Docker daemon".to_owned());
        assert!(stopped.advice_on(Host::Linux).contains("systemctl"));
        assert!(stopped.advice_on(Host::MacOs).starts_with("start Docker Desktop, "));
        assert!(stopped.advice_on(Host::Wsl).contains("WSL integration"));
        assert!(
            Unavailable::NoClient("docker".to_owned()).advice_on(Host::MacOs).starts_with("install Docker Desktop")
        );
    }

    #[test]
    fn only_variables_needed_to_reach_the_engine_are_inherited() {
        for name in ["PATH", "HOME", "DOCKER_HOST", "DOCKER_CONTEXT", "DOCKER_CONFIG", "XDG_RUNTIME_DIR"] {
            assert!(passes(&name.into()), "{name}");
        }
        for name in ["COMPOSE_PARALLEL_LIMIT", "DOCKER_BUILDKIT", "DOCKER_DEFAULT_PLATFORM", "RUST_LOG", "PATHS", ""] {
            assert!(!passes(&name.into()), "{name}");
        }
    }
}
