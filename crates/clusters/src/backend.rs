//! The traits that a backend implements.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::sync::Arc;

use tokio_util::sync::CancellationToken;

use super::{Cluster, ClusterError, ClusterSpec, Notify};
use labctl_core::config::SwarmSettings;
use labctl_core::model::{ContainerSpec, NodeSpec};

/// A backend that can be selected, but has not been prepared yet.
pub trait BackendKind: Debug + Sync {
    /// The display name, such as `Docker Compose`.
    fn title(&self) -> &'static str;

    /// Checks the backend's prerequisites for `labctl doctor`.
    fn examine(&self) -> Result<Vec<DoctorLine>, ClusterError> {
        Ok(Vec::new())
    }

    /// Prepares the backend, blocking while images are built or pulled. `reason` explains why `auto` chose it, and is
    /// `None` if the user selected it.
    ///
    /// # Errors
    /// If the backend cannot run these nodes on this machine.
    fn prepare(&self, request: &BackendRequest<'_>, reason: Option<String>) -> Result<Arc<dyn Backend>, Refusal>;

    /// Removes this backend's `labctl up` cluster and orphaned resources.
    fn remove_all(&self, _tell: Notify, _cancel: &CancellationToken) -> Result<CleanupReport, ClusterError> {
        Ok(CleanupReport::default())
    }
}

/// A backend that is ready to create clusters.
pub trait Backend: Debug + Send + Sync {
    /// The name recorded in each run's `manifest.json`.
    fn name(&self) -> &'static str;

    /// The name, followed by version information or the reason why `auto` chose the backend.
    fn describe(&self) -> String;

    /// Builds the proxies' image, if the backend needs one. Otherwise the first cluster with proxies builds it silently.
    ///
    /// # Errors
    /// If the build fails.
    fn prepare_proxies(&self, _tell: Notify, _cancel: &CancellationToken) -> Result<(), ClusterError> {
        Ok(())
    }

    /// The parts of the user's project that the nodes run without.
    fn omissions(&self) -> Option<Omissions> {
        None
    }

    /// Creates a cluster without starting it.
    ///
    /// # Errors
    /// If the backend has no real nodes, or cannot place them.
    fn cluster(&self, spec: ClusterSpec) -> Result<Box<dyn Cluster>, ClusterError>;

    /// Creates the cluster for `labctl up`, without starting it.
    ///
    /// # Errors
    /// If the backend does not support `labctl up`.
    fn play(&self, spec: ClusterSpec) -> Result<UpCluster, String>;

    /// Removes an existing `labctl up` cluster if `replace` is set, and otherwise fails if there is one.
    fn make_room(&self, _replace: bool, _tell: Notify, _cancel: &CancellationToken) -> Result<(), ClusterError> {
        Ok(())
    }

    /// Removes the resources of killed labctl processes, but not the `labctl up` cluster.
    fn remove_orphans(&self, _cancel: &CancellationToken) -> Result<CleanupReport, ClusterError> {
        Ok(CleanupReport::default())
    }

    /// The SHA-256 of the nodes' executable. `None` if it was compiled in a container, comes from a third-party image,
    /// or was not started by labctl.
    fn node_sha256(&self) -> Option<String> {
        None
    }

    /// The ID of each node's image that the project does not build, by the image's name.
    fn external_images(&self) -> BTreeMap<String, String> {
        BTreeMap::new()
    }

    /// Whether the nodes inherit labctl's limits on open files and processes.
    fn shares_limits(&self) -> bool {
        false
    }

    /// The reason why clusters cannot run concurrently, or `None` if they can.
    fn only_one_at_a_time(&self) -> Option<&'static str> {
        None
    }

    /// Whether the nodes are simulated in virtual time.
    fn is_virtual_time(&self) -> bool {
        false
    }
}

/// Services and external resources that `docker compose up` provides and labctl does not. If the nodes do not work at
/// all, one of them may be the cause.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("the nodes ran without {} (if they need a service, add it to their `depends_on`; if they need a volume or \
    network, list it in keep_volumes or keep_networks)", .0.join(", "))]
pub struct Omissions(pub(crate) Vec<String>);

/// How far a run is separated from the user's own Compose project. It always has its own names, ports, volumes and
/// networks, and copies of the writable mounts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Isolation {
    /// Every service without a profile starts.
    Partial,
    /// Only the nodes and their dependencies start.
    Full,
}

/// The information needed to prepare a backend.
pub struct BackendRequest<'a> {
    /// The system's name, for messages.
    pub system: &'a str,
    /// The nodes for any one value of W.
    pub nodes: &'a [NodeSpec],
    /// `None` if the system cannot run in containers.
    pub containers: Option<&'a ContainerSpec>,
    /// How far a run is separated from the user's Compose project.
    pub isolation: Isolation,
    /// `None` for commands that contact the nodes from this machine, which a swarm does not support.
    pub swarm: Option<&'a SwarmSettings>,
    /// Checks that the system is installed locally. The error names the missing program and how to install it.
    pub presence: &'a dyn Fn() -> Result<(), String>,
    /// Receives progress messages.
    pub tell: Notify<'a>,
    pub cancel: &'a CancellationToken,
}

/// Why a backend cannot run nodes.
#[derive(Debug)]
pub enum Refusal {
    /// The backend is unavailable, so `auto` tries the next one.
    NotHere {
        /// The reason, without advice.
        found: String,
        /// The error to report if no other backend is available.
        error: ClusterError,
    },
    /// An error that does not cause a fallback to another backend.
    Failed(ClusterError),
}

impl From<ClusterError> for Refusal {
    fn from(error: ClusterError) -> Self {
        match &error {
            ClusterError::Unusable { found, .. } => Self::NotHere { found: found.clone(), error },
            _ => Self::Failed(error),
        }
    }
}

impl From<Refusal> for ClusterError {
    fn from(refusal: Refusal) -> Self {
        match refusal {
            Refusal::NotHere { error, .. } | Refusal::Failed(error) => error,
        }
    }
}

/// The cluster of `labctl up`.
pub struct UpCluster {
    pub cluster: Box<dyn Cluster>,
    /// Whether the cluster keeps running after labctl exits.
    pub outlives_labctl: bool,
}

/// The result of a cleanup.
#[derive(Debug, Default)]
pub struct CleanupReport {
    /// The names of the removed clusters.
    pub removed: Vec<String>,
    /// The clusters that were skipped, each with the reason.
    pub left_alone: Vec<String>,
    /// The reason why the cleanup could not run, if any.
    pub not_looked: Option<String>,
}

/// A line of `labctl doctor`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DoctorLine {
    pub what: &'static str,
    /// The result of the check.
    pub detail: String,
    /// How to fix the problem, if there is one.
    pub advice: Option<&'static str>,
}

/// The advice shown if a `labctl up` cluster already exists.
pub const REPLACE_ADVICE: &str =
    "run `labctl up --replace` to replace the cluster and discard its data, or `labctl down` to remove it";
