//! The Docker Compose backend.

use std::collections::BTreeMap;
use std::sync::Arc;

use tokio_util::sync::CancellationToken;

use super::deployment::{Deployment, current_folder};
use super::inside::OwnContainer;
use super::orphans::{self, Keep, WorkingDir};
use super::own_image::OwnImage;
use super::{ComposeCluster, NAME};
use crate::backend::{Backend, BackendKind, BackendRequest, CleanupReport, DoctorLine, Omissions, Refusal, UpCluster};
use crate::docker::{Docker, Programs, Unavailable, engine_variables, probe};
use crate::host::Host;
use crate::image_limit::is_loopback;
use crate::{Cluster, ClusterError, ClusterSpec, Notify};
use labctl_core::model::{ContainerSpec, ImageSource};

#[derive(Debug)]
pub(crate) struct ComposeKind;

impl BackendKind for ComposeKind {
    fn title(&self) -> &'static str {
        "Docker Compose"
    }

    fn examine(&self) -> Result<Vec<DoctorLine>, ClusterError> {
        let found = |what, detail| DoctorLine { what, detail, advice: None };
        let used = engine_variables().into_iter().map(|variable| found("docker", format!("using {variable}")));
        let docker = match probe(&Programs::default(), &CancellationToken::new()) {
            Ok(facts) => {
                let program = if facts.plugin { "docker compose" } else { "docker-compose" };
                let compose = format!("{} ({program})", facts.compose);
                vec![found("docker", format!("engine {}", facts.engine)), found("compose", compose)]
            }
            // The probe itself failed, so the state of Docker is unknown.
            Err(Unavailable::Unasked(error)) => return Err(error),
            Err(unavailable) => {
                let advice = Some(unavailable.advice());
                vec![DoctorLine { what: "docker", detail: unavailable.to_string(), advice }]
            }
        };
        Ok(used.chain(docker).collect())
    }

    fn prepare(&self, request: &BackendRequest<'_>, reason: Option<String>) -> Result<Arc<dyn Backend>, Refusal> {
        let BackendRequest { nodes, tell: notify, cancel, .. } = *request;
        let containers = request.containers.cloned();
        let containers = containers
            .ok_or_else(|| ClusterError::Setup("the system is not configured to run in containers".to_owned()))?;
        report_engine_variables(notify);
        let docker = Docker::connect(Programs::default(), notify, cancel).map_err(|unavailable| match unavailable {
            Unavailable::Unasked(error) => error.into(),
            unavailable @ Unavailable::NoCompose { .. } => {
                ClusterError::Unusable { found: unavailable.to_string(), advice: unavailable.advice().to_owned() }
                    .into()
            }
            // Whoever runs the image has an engine, and expects containers.
            unavailable if Host::this() == Host::Image => ClusterError::from(unavailable).into(),
            unavailable => Refusal::NotHere { found: unavailable.to_string(), error: unavailable.into() },
        })?;
        if let Some(engine) = docker.engine_address(cancel).filter(|engine| is_remote(engine)) {
            let found = format!("the Docker engine is on another machine ({engine}), so labctl cannot reach the nodes");
            let advice =
                "run labctl on that machine, or select a local engine (`docker context use`, DOCKER_HOST)".to_owned();
            return Err(ClusterError::Unusable { found, advice }.into());
        }
        let own_image = OwnImage::default();
        if matches!(&containers, ContainerSpec::Image(image) if image.source == ImageSource::Labctl) {
            own_image.get(&docker, notify, cancel).map_err(failed_build)?;
        }
        let deployment = Deployment::prepare(docker, containers, nodes, own_image, request.isolation, notify, cancel)?;
        Ok(Arc::new(Deployment { reason, ..deployment }))
    }

    fn remove_all(&self, notify: Notify, cancel: &CancellationToken) -> Result<CleanupReport, ClusterError> {
        report_engine_variables(notify);
        match Docker::connect(Programs::default(), notify, cancel) {
            Ok(docker) => {
                let here = WorkingDir::new(&current_folder()?, OwnContainer::find(&docker, cancel).as_ref());
                orphans::remove(&docker, &here, Keep::Nothing, cancel)
            }
            // After any other error, containers may still be running.
            Err(unavailable @ (Unavailable::NoClient(_) | Unavailable::NoEngine(_))) => {
                let not_looked = Some(format!("skipped the container cleanup: {unavailable}"));
                Ok(CleanupReport { not_looked, ..CleanupReport::default() })
            }
            Err(unavailable) => Err(unavailable.into()),
        }
    }
}

/// Lets `auto` try the next backend if labctl's own image cannot be built. The first line has the cause and any remedy.
fn failed_build(error: ClusterError) -> Refusal {
    if matches!(error, ClusterError::Interrupted) {
        return error.into();
    }
    let found = format!("cannot build the nodes' image: {}", error.to_string().lines().next().unwrap_or_default());
    Refusal::NotHere { found, error }
}

/// Whether an address such as `ssh://me@server` refers to another machine.
fn is_remote(engine: &str) -> bool {
    let Some((scheme, _)) = engine.split_once("://") else { return false };
    ["tcp", "ssh", "http", "https"].contains(&scheme) && !is_loopback(engine)
}

/// Reports the environment variables that select the engine.
fn report_engine_variables(notify: Notify) {
    engine_variables().iter().for_each(|variable| notify(&format!("using {variable}")));
}

impl Deployment {
    pub(super) fn runs_labnode(&self) -> bool {
        matches!(&self.containers, ContainerSpec::Image(image) if image.source == ImageSource::Labctl)
    }
}

impl Backend for Deployment {
    fn name(&self) -> &'static str {
        NAME
    }

    fn describe(&self) -> String {
        let facts = self.docker.facts();
        format!("{NAME}: Docker Engine {}, Compose {}", facts.engine, facts.compose)
    }

    fn prepare_proxies(&self, notify: Notify, cancel: &CancellationToken) -> Result<(), ClusterError> {
        self.own_image.get(&self.docker, notify, cancel).map(drop)
    }

    fn cluster(&self, spec: ClusterSpec) -> Result<Box<dyn Cluster>, ClusterError> {
        Ok(Box::new(ComposeCluster::new(self, spec)))
    }

    fn play(&self, spec: ClusterSpec) -> Result<UpCluster, String> {
        let port = crate::up_port().map_err(|error| error.to_string())?;
        let cluster = ComposeCluster::named(orphans::UP_PROJECT, self, spec, Some(port));
        Ok(UpCluster { cluster: Box::new(cluster), outlives_labctl: true })
    }

    fn make_room(&self, replace: bool, notify: Notify, cancel: &CancellationToken) -> Result<(), ClusterError> {
        orphans::replace(&self.docker, &WorkingDir::new(&self.folder, self.inside.as_ref()), replace, notify, cancel)
    }

    fn remove_orphans(&self, cancel: &CancellationToken) -> Result<CleanupReport, ClusterError> {
        orphans::remove(&self.docker, &WorkingDir::new(&self.folder, self.inside.as_ref()), Keep::UpCluster, cancel)
    }

    fn omissions(&self) -> Option<Omissions> {
        self.omissions.clone()
    }

    fn only_one_at_a_time(&self) -> Option<&'static str> {
        self.shared_resource
    }

    fn external_images(&self) -> BTreeMap<String, String> {
        self.external_images.clone()
    }

    fn node_sha256(&self) -> Option<String> {
        // Only labctl's own image contains a known executable.
        if self.runs_labnode() { self.own_image.program_sha256() } else { None }
    }
}

#[cfg(test)]
mod tests {
    use super::is_remote;

    #[test]
    fn remote_engine_addresses_are_recognized() {
        for engine in ["ssh://me@server", "tcp://docker:2375", "tcp://192.168.49.2:2376"] {
            assert!(is_remote(engine), "{engine}");
        }
        for engine in [
            "unix:///var/run/docker.sock",
            "npipe:////./pipe/docker_engine",
            "tcp://127.0.0.1:1",
            "ssh://me@localhost",
            "",
        ] {
            assert!(!is_remote(engine), "{engine}");
        }
    }
}
