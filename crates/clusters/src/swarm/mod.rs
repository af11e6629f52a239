//! Runs the nodes on several machines as Docker Swarm services, with one stack per run.
//!
//! No ports are published, because a swarm would expose them on every interface of every machine. Instead, a container
//! in the stack's network generates the workload, and communicates with labctl through the engine.

mod cluster;
mod images;
mod machines;
mod stack;
mod stack_file;

use std::sync::Arc;

use tokio_util::sync::CancellationToken;

pub(crate) use self::cluster::NAME;
use self::cluster::{Swarm, SwarmCluster};
use self::machines::{Machines, manager_id};
use super::{
    Backend, BackendKind, BackendRequest, CleanupReport, Cluster, ClusterError, ClusterSpec, Deployment, Docker,
    Notify, OwnImage, Programs, Refusal, UpCluster,
};
use crate::Isolation;
use labctl_core::collections::CollectBTree as _;
use labctl_core::platform;

const ONLY_RUN: &str = "the `swarm` backend publishes no ports, so it supports only `labctl run`; \
                        for this command, pass --backend compose";

#[derive(Debug)]
pub(super) struct SwarmKind;

impl BackendKind for SwarmKind {
    fn title(&self) -> &'static str {
        "Docker Swarm"
    }

    fn prepare(&self, request: &BackendRequest<'_>, _: Option<String>) -> Result<Arc<dyn Backend>, Refusal> {
        let BackendRequest { nodes, tell: notify, cancel, .. } = *request;
        let refuse = |why: &str| ClusterError::Setup(why.to_owned());
        let (settings, containers) = request.swarm.zip(request.containers).ok_or_else(|| refuse(ONLY_RUN))?;
        if !platform::RUNS_IN_CONTAINERS {
            return Err(refuse(
                "the `swarm` backend needs a Linux build of labctl: run labctl on a swarm manager, or from its \
                 container image",
            )
            .into());
        }
        let docker = Docker::new(Programs::default(), cancel).map_err(ClusterError::from)?;
        let no_manager =
            "this Docker engine is not a swarm manager: run `docker swarm init`, or set DOCKER_HOST to a manager";
        let manager = manager_id(&docker, cancel)?.ok_or_else(|| refuse(no_manager))?;
        let machines = Machines::find(&docker, &manager, settings, cancel)?;
        images::check_route(&docker, settings, &machines, &manager, cancel)?;
        let deployment = Deployment::prepare(
            docker,
            containers.clone(),
            nodes,
            OwnImage::default(),
            Isolation::Partial,
            notify,
            cancel,
        )?;
        let own_image = deployment.own_image.get(&deployment.docker, notify, cancel)?.id;
        let ids = deployment.user_images.values().chain([&deployment.image, &own_image]).collect_btree();
        let images = images::distribute(&deployment.docker, settings, &ids, notify, cancel)?;
        // The client reads a stack's files itself, so their paths must not be translated to host paths.
        Ok(Arc::new(Swarm { deployment: Deployment { inside: None, ..deployment }, machines, images, own_image }))
    }

    fn remove_all(&self, _: Notify, cancel: &CancellationToken) -> Result<CleanupReport, ClusterError> {
        // The Compose backend already reports a missing engine.
        let docker = Docker::new(Programs::default(), cancel).ok();
        let manager = docker.filter(|docker| manager_id(docker, cancel).is_ok_and(|id| id.is_some()));
        manager.map_or_else(|| Ok(CleanupReport::default()), |docker| stack::remove_orphans(&docker, cancel))
    }
}

impl Backend for Swarm {
    fn name(&self) -> &'static str {
        NAME
    }

    fn describe(&self) -> String {
        format!("{NAME}: Docker Engine {}, on {}", self.deployment.docker.facts().engine, self.machines.names())
    }

    fn cluster(&self, spec: ClusterSpec) -> Result<Box<dyn Cluster>, ClusterError> {
        Ok(Box::new(SwarmCluster::new(self, spec)?))
    }

    fn play(&self, _: ClusterSpec) -> Result<UpCluster, String> {
        Err(ONLY_RUN.to_owned())
    }

    fn remove_orphans(&self, cancel: &CancellationToken) -> Result<CleanupReport, ClusterError> {
        stack::remove_orphans(&self.deployment.docker, cancel)
    }

    fn node_sha256(&self) -> Option<String> {
        self.deployment.node_sha256()
    }
}
