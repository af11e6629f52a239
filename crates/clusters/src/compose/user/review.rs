//! Decides whether a user's project can run in isolation, and describes how the run differs from `docker compose up`.

use std::collections::BTreeSet;

use serde_json::Value;
use tokio_util::sync::CancellationToken;

use super::file::ResolvedFile;
use super::hosts::host_names;
use super::inputs::build_context;
use crate::Isolation;
use crate::compose::inside::OwnContainer;
use crate::docker::Docker;
use crate::{ClusterError, ImageLimit, Omissions};
use labctl_core::collections::CollectBTree as _;
use labctl_core::model::{NodeSpec, ProjectSpec};

impl ResolvedFile {
    /// Returns the notices to show before the first run.
    ///
    /// # Errors
    /// If a run would affect containers that labctl did not start, or its mounts are too large to copy.
    pub(in crate::compose) fn review(
        &mut self,
        docker: &Docker,
        project: &ProjectSpec,
        nodes: &[NodeSpec],
        isolation: Isolation,
        cancel: &CancellationToken,
    ) -> Result<Vec<String>, ClusterError> {
        if let Some(how) = self.foreign_container(project, nodes) {
            return Err(refusal(&how, "address the other nodes by service name and container port"));
        }
        let copied = self.copied_sources()?;
        self.user_resources.exclude_copies(&copied);
        let mut notices = self.user_resources.notices(docker, project, cancel)?;
        let names: BTreeSet<String> = self.services().flat_map(|(name, one)| host_names(name, one)).collect_btree();
        if let Some(how) = self.user_resources.namesake(docker, &names, cancel)? {
            return Err(refusal(&how, "stop that container, or remove the network from keep_networks"));
        }
        if !self.left_out.is_empty() {
            let names: Vec<&str> = self.left_out.keys().map(String::as_str).collect();
            notices.push(format!("not starting these services, because no node depends on them: {}", names.join(", ")));
        }
        if isolation == Isolation::Partial {
            notices.extend(self.partial_isolation_notice(project));
        }
        Ok(notices)
    }

    /// Fails if labctl runs in its image, and a build needs a directory that is not mounted there.
    pub(in crate::compose) fn check_build_contexts(&self, container: &OwnContainer) -> Result<(), ClusterError> {
        let Some(limit) = ImageLimit::Path.if_in_image() else { return Ok(()) };
        for (service, settings) in self.services() {
            if build_context(settings).is_some_and(|context| container.host_path(&context).is_none()) {
                let found = format!("the build context of the service {service} is outside the current directory");
                return Err(ClusterError::Unusable { found, advice: limit.to_string() });
            }
        }
        Ok(())
    }

    pub(in crate::compose) fn omissions(&self) -> Option<Omissions> {
        let services = self.left_out.keys().map(|name| format!("the service {name}"));
        let omitted: Vec<String> = services.chain(self.user_resources.external.iter().cloned()).collect();
        if omitted.is_empty() { None } else { Some(Omissions(omitted)) }
    }

    /// Why two fully isolated clusters of this project would still conflict, if they would.
    pub(in crate::compose) fn shared_resource(&self) -> Option<&'static str> {
        let mut networks = self.content.get("networks").and_then(Value::as_object).into_iter().flatten();
        if networks.any(|(_, network)| !network["ipam"]["config"].is_null()) {
            Some("the Compose file has a fixed subnet")
        } else if self.services().any(|(_, service)| service["network_mode"] == "host") {
            Some("a service uses the host's network")
        } else if self.user_resources.is_shared() {
            Some("the clusters share a volume, a network or a device")
        } else {
            None
        }
    }

    fn partial_isolation_notice(&self, project: &ProjectSpec) -> Option<String> {
        let needed = self.with_dependencies(project.services.values().cloned().collect(), Isolation::Full);
        let others: Vec<&str> = self.services().map(|(name, _)| name).filter(|name| !needed.contains(*name)).collect();
        if others.is_empty() {
            return None;
        }
        let (others, setting) = (others.join(", "), &project.setting);
        Some(format!("to leave out the services that no node depends on ({others}), add `isolate = true` to {setting}"))
    }
}

fn refusal(how: &str, advice: &str) -> ClusterError {
    ClusterError::Unusable {
        found: format!("{how}, so the nodes could reach containers that labctl did not start"),
        advice: advice.to_owned(),
    }
}
