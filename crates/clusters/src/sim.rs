//! The simulation backend. It starts no cluster, because the nodes run inside labctl in virtual time.

use std::sync::Arc;

use super::backend::{Backend, BackendKind, BackendRequest, Refusal, UpCluster};
use super::{Cluster, ClusterError, ClusterSpec};
use labctl_core::model::VIRTUAL_TIME;

/// Implements both backend traits, because the simulation needs no preparation.
#[derive(Debug, Clone, Copy)]
pub(super) struct SimKind;

impl BackendKind for SimKind {
    fn title(&self) -> &'static str {
        "virtual time"
    }

    fn prepare(&self, _: &BackendRequest<'_>, _: Option<String>) -> Result<Arc<dyn Backend>, Refusal> {
        Ok(Arc::new(*self))
    }
}

impl Backend for SimKind {
    fn name(&self) -> &'static str {
        VIRTUAL_TIME
    }

    fn describe(&self) -> String {
        format!("{VIRTUAL_TIME}: virtual time")
    }

    fn cluster(&self, _: ClusterSpec) -> Result<Box<dyn Cluster>, ClusterError> {
        Err(ClusterError::Setup("this command needs real nodes; use --backend process or compose".into()))
    }

    fn play(&self, _: ClusterSpec) -> Result<UpCluster, String> {
        Err(format!("the {VIRTUAL_TIME} backend does not support `labctl up`, because its nodes are simulated"))
    }

    fn is_virtual_time(&self) -> bool {
        true
    }
}
