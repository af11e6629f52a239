//! Builds node specifications from the start settings, and checks that the required files and programs exist.

use std::path::Path;

use super::compose::ComposeStart;
use super::{Environment, LocalProgram, StartSettings, Template};
use crate::server_program::server_node;
use crate::traits::Presence;
use labctl_core::collections::CollectBTree as _;
use labctl_core::config::{Experiment, Network};
use labctl_core::model::{ContainerSpec, Endpoints, Hosting, Lifecycle, LocalImage, NodeId, NodeSpec, Place, Text};
use labctl_core::programs::{NoProgram, find_program};

/// Python buffers output that is not a terminal, so the log of a hung or killed node would otherwise be empty.
const UNBUFFERED: &str = "PYTHONUNBUFFERED";

impl StartSettings {
    /// The nodes of one run. Followers come first, because some leaders connect to them at startup. `quorum` is W, or W
    /// + 1 if the system counts the leader.
    pub(crate) fn nodes(&self, environment: &Environment, experiment: &Experiment, quorum: u32) -> Vec<NodeSpec> {
        let base = Path::new(".").join(experiment.system.settings.folder());
        // `presence` reports Dockerfile errors before any node starts.
        let program = self.local_program(&base).unwrap_or_default();
        let mut nodes = Vec::new();
        for node in NodeId::followers(experiment.followers).chain([NodeId::Leader]) {
            let fill =
                |template: &Template| template.text(|placeholder| self.text(placeholder, node, experiment, quorum));
            let image = LocalImage {
                variables: program.environment.iter().map(|(name, value)| (name.clone(), fill(value))).collect_btree(),
                workdir: program.workdir.clone(),
                volumes: program.volumes.clone(),
            };
            let own = environment.iter().map(|(name, value)| (name.clone(), fill(value)));
            nodes.push(NodeSpec {
                arguments: program.command.iter().skip(1).map(fill).collect(),
                environment: std::iter::once((UNBUFFERED.to_owned(), Text::from("1"))).chain(own).collect_btree(),
                start_in: Some(base.join(&program.folder)),
                lifecycle: Lifecycle { copied_folder: self.copied_folder(&base), image, ..Lifecycle::default() },
                ..server_node(node, self.executable(&program, node).unwrap_or_default(), self.start_limit())
            });
        }
        nodes
    }

    /// The first word of a node's command. `None` if there is no command.
    fn executable(&self, program: &LocalProgram, node: NodeId) -> Option<String> {
        Some(program.command.first()?.fill(|placeholder| self.roles.identity_value(node, placeholder)))
    }

    /// The value of a placeholder for one node, or empty text if the placeholder is unknown.
    fn text(&self, placeholder: &str, node: NodeId, experiment: &Experiment, quorum: u32) -> Text {
        let (network, followers) = (&experiment.network, experiment.followers);
        let (min_ms, max_ms) = delay_bounds_ms(network, followers.get()).unwrap_or_default();
        let text = match placeholder {
            "host" => return Text::new().place(Place::Host),
            "port" => return Text::new().place(Place::Port),
            "folder" => return Text::new().place(Place::Folder),
            "followers" => return self.follower_list.text(NodeId::followers(followers)),
            "leader" => return Text::new().address_of(NodeId::Leader),
            "leader_url" => return Text::new().url_of(NodeId::Leader),
            "quorum" => quorum.to_string(),
            "follower_count" => followers.to_string(),
            "min_delay_ms" => min_ms.to_string(),
            "max_delay_ms" => max_ms.to_string(),
            "min_delay_s" => (min_ms / 1_000.0).to_string(),
            "max_delay_s" => (max_ms / 1_000.0).to_string(),
            "replication_timeout_s" => network.replication_timeout_s.to_string(),
            "request_timeout_s" => network.global_request_timeout_s.to_string(),
            "seed" => experiment.seed.to_string(),
            other => self.roles.identity_value(node, other),
        };
        Text::from(text)
    }

    /// Where the nodes of an experiment can run.
    pub(crate) fn hosting(&self, experiment: &Experiment) -> Hosting {
        let followers = experiment.followers;
        if let Some(running) = &self.urls {
            // Validation has already reported a list that is too short.
            let none = || Endpoints { leader: String::new(), followers: Vec::new() };
            return Hosting::Running(running.endpoints(followers.get() as usize).unwrap_or_else(none));
        }
        let base = experiment.system.settings.folder();
        let containers =
            self.compose.as_ref().map(|compose| compose.project(base, followers, &experiment.system.name.to_string()));
        Hosting::Started { processes: self.runs_processes(), containers: containers.map(ContainerSpec::Project) }
    }

    /// Checks that the configured files and programs exist. `base` is the directory of experiments.toml.
    pub(crate) fn presence(&self, base: &Path) -> Presence {
        let base = Path::new(".").join(base);
        let mut found = Vec::new();
        if let Some(running) = &self.urls {
            found.push(format!("external nodes, with the leader at {}", running.leader));
        }
        let start = match self.local_program(&base) {
            Ok(start) => start,
            Err(what) => {
                let advice = "set start.command to the command that runs one node".to_owned();
                return Presence::Missing { what, advice };
            }
        };
        if let Some(program) = self.executable(&start, NodeId::Leader) {
            let start_in = base.join(&start.folder);
            if !start_in.is_dir() {
                let what = format!("the command's working directory {} does not exist", start.folder.display());
                let advice = "create it, or change start.folder".to_owned();
                return Presence::Missing { what, advice };
            }
            // A missing execute permission is reported when the node starts.
            if let Err(NoProgram::Missing(_)) = find_program(Path::new(&program), Some(&start_in)) {
                let advice = "install it, or give its path in start.command".to_owned();
                return Presence::Missing { what: format!("there is no program {program}"), advice };
            }
            found.push(format!("by {program}"));
        }
        if let Some(ComposeStart { file, .. }) = &self.compose {
            if !base.join(file).is_file() {
                let advice = "set start.compose.file to its path".to_owned();
                return Presence::Missing { what: format!("there is no Compose file {}", file.display()), advice };
            }
            found.push(format!("by {}", file.display()));
        }
        Presence::Found(if found.is_empty() { "labctl starts no nodes".to_owned() } else { found.join(", or ") })
    }
}

/// The minimum and maximum replication delay in milliseconds. `None` unless all followers share one uniform or constant
/// delay and acknowledgements are not delayed.
pub(super) fn delay_bounds_ms(network: &Network, followers: u32) -> Option<(f64, f64)> {
    let delay = network.common_delay(followers)?;
    delay.as_uniform_ms().or_else(|| delay.as_constant_ms().map(|ms| (ms, ms)))
}
