//! The local process backend.

use std::env;
use std::path::PathBuf;
use std::sync::{Arc, OnceLock};

use super::{NAME, ProcessCluster};
use crate::ImageLimit;
use crate::backend::{Backend, BackendKind, BackendRequest, Refusal, UpCluster};
use crate::checksum::executable_sha256;
use crate::{Cluster, ClusterError, ClusterSpec, up_port};
use labctl_core::model::NodeProgram;
use labctl_core::programs::{find_program, is_path};

#[derive(Debug)]
pub(crate) struct ProcessKind;

#[derive(Debug)]
struct LocalProcesses {
    /// The path of the labctl executable.
    labctl: PathBuf,
    /// The nodes' executable, which may also be labctl.
    program: PathBuf,
    /// Computed once, because hashing a large executable would compete for CPU with the runs in progress.
    program_sha256: OnceLock<Option<String>>,
    /// Why `auto` chose this backend. `None` if the user selected it.
    reason: Option<String>,
}

impl BackendKind for ProcessKind {
    fn title(&self) -> &'static str {
        "local processes"
    }

    fn prepare(&self, request: &BackendRequest<'_>, reason: Option<String>) -> Result<Arc<dyn Backend>, Refusal> {
        let first = request.nodes.first();
        let is_users_file = matches!(
            first.map(|node| &node.program),
            Some(NodeProgram::Executable(program)) if program.is_relative() && is_path(program)
        );
        let explained = |lack: String| {
            let lack = if is_users_file { lack } else { ImageLimit::Program.add_to(lack) };
            ClusterError::Setup(match &reason {
                Some(reason) => format!("{reason}; the nodes cannot run as local processes either: {lack}"),
                None => lack,
            })
        };
        let check = || (request.presence)().map_err(explained);
        // If the user selected this backend, prefer the system's more specific message about a missing program.
        if reason.is_none() {
            check()?;
        }
        let labctl = env::current_exe()
            .map_err(|error| ClusterError::Setup(format!("cannot locate the labctl executable: {error}")))?;
        let program = match first.map(|node| &node.program) {
            Some(NodeProgram::Executable(program)) => {
                let found = find_program(program, first.and_then(|node| node.start_in.as_deref()));
                found.map_err(|error| explained(error.to_string()))?
            }
            Some(NodeProgram::Labctl) | None => labctl.clone(),
        };
        if reason.is_some() {
            check()?;
        }
        Ok(Arc::new(LocalProcesses { labctl, program, program_sha256: OnceLock::new(), reason }))
    }
}

impl LocalProcesses {
    fn new_cluster(&self, spec: ClusterSpec) -> ProcessCluster {
        ProcessCluster::new(spec, &self.labctl, self.reason.clone())
    }
}

impl Backend for LocalProcesses {
    fn name(&self) -> &'static str {
        NAME
    }

    fn describe(&self) -> String {
        self.reason.as_ref().map_or_else(|| NAME.to_owned(), |reason| format!("{NAME}: {reason}"))
    }

    fn cluster(&self, spec: ClusterSpec) -> Result<Box<dyn Cluster>, ClusterError> {
        Ok(Box::new(self.new_cluster(spec)))
    }

    fn play(&self, spec: ClusterSpec) -> Result<UpCluster, String> {
        let port = up_port().map_err(|error| error.to_string())?;
        let cluster = Box::new(self.new_cluster(spec).on_ports(port));
        Ok(UpCluster { cluster, outlives_labctl: false })
    }

    fn node_sha256(&self) -> Option<String> {
        self.program_sha256.get_or_init(|| executable_sha256(&self.program).ok()).clone()
    }

    fn shares_limits(&self) -> bool {
        true
    }
}
