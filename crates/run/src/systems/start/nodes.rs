//! The nodes of one run: what each is told, where they can run, and whether this machine has what they need there.

use std::path::Path;

use super::compose::ComposeStart;
use super::{Environment, StartSettings};
use crate::systems::server_program::server_node;
use crate::systems::traits::Presence;
use labctl_core::config::{Experiment, Network};
use labctl_core::model::{ContainerSpec, Endpoints, Hosting, NodeId, NodeSpec, Place, Text};
use labctl_core::programs::{NoProgram, find_program};

/// Python keeps back what it prints to anything but a terminal until it is some thousand bytes. Of a node that hangs, or is
/// killed, nothing would be seen.
const UNBUFFERED: &str = "PYTHONUNBUFFERED";

impl StartSettings {
    /// The nodes of one run, the followers first: some leaders look for their followers when they start. `quorum` is
    /// the number that the system is told for W.
    pub(in crate::systems) fn nodes(
        &self,
        environment: &Environment,
        experiment: &Experiment,
        quorum: u32,
    ) -> Vec<NodeSpec> {
        let base = Path::new(".").join(experiment.system.settings.folder());
        // What is wrong with a Dockerfile is told before the nodes start: see `presence`.
        let (start, environment) =
            self.with_dockerfile(environment, &base).unwrap_or_else(|_| (self.clone(), environment.clone()));
        let folder = base.join(&start.folder);
        let spec = |node: NodeId| {
            let text = |placeholder: &str| start.text(placeholder, node, experiment, quorum);
            let own = environment.iter().map(|(name, value)| (name.clone(), value.text(text)));
            NodeSpec {
                arguments: start.command.iter().skip(1).map(|argument| argument.text(text)).collect(),
                environment: std::iter::once((UNBUFFERED.to_owned(), Text::from("1"))).chain(own).collect(),
                start_in: Some(folder.clone()),
                ..server_node(node, start.program(node).unwrap_or_default(), self.start_limit_s.duration())
            }
        };
        NodeId::followers(experiment.followers).chain([NodeId::Leader]).map(spec).collect()
    }

    /// The program that runs a node. `None` if there is no command.
    fn program(&self, node: NodeId) -> Option<String> {
        Some(self.command.first()?.fill(|placeholder| self.roles.of_the_node(node, placeholder)))
    }

    /// What a placeholder stands for at a node. Empty for one that is unknown.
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
            own => self.roles.of_the_node(node, own),
        };
        Text::from(text)
    }

    /// Where the nodes of an experiment can run.
    pub(in crate::systems) fn hosting(&self, experiment: &Experiment) -> Hosting {
        let followers = experiment.followers;
        if let Some(running) = &self.urls {
            // Too few URLs are reported when settings are checked.
            let none = || Endpoints { leader: String::new(), followers: Vec::new() };
            return Hosting::Running(running.endpoints(followers.get() as usize).unwrap_or_else(none));
        }
        let base = experiment.system.settings.folder();
        let containers =
            self.compose.as_ref().map(|compose| compose.project(base, followers, &experiment.system.name.to_string()));
        Hosting::Started { processes: self.runs_processes(), containers: containers.map(ContainerSpec::Project) }
    }

    /// Whether this machine has what nodes need that labctl starts. `base` is the folder of experiments.toml.
    pub(in crate::systems) fn presence(&self, base: &Path) -> Presence {
        let base = Path::new(".").join(base);
        let mut found = Vec::new();
        if let Some(running) = &self.urls {
            found.push(format!("nodes that run already, the leader at {}", running.leader));
        }
        let start = match self.with_dockerfile(&Environment::new(), &base) {
            Ok((start, _)) => start,
            Err(what) => {
                let advice = "say in start.command how a node runs as a local process".to_owned();
                return Presence::Missing { what, advice };
            }
        };
        if let Some(program) = start.program(NodeId::Leader) {
            let start_in = base.join(&start.folder);
            if !start_in.is_dir() {
                let what = format!("there is no folder {}, in which the command runs", start.folder.display());
                let advice = "make it, or say in start.folder where the command runs".to_owned();
                return Presence::Missing { what, advice };
            }
            // One that may not be executed is told when the nodes start.
            if let Err(NoProgram::Missing(_)) = find_program(Path::new(&program), Some(&start_in)) {
                let advice = "install it, or name its file in start.command".to_owned();
                return Presence::Missing { what: format!("there is no program {program}"), advice };
            }
            found.push(format!("by {program}"));
        }
        if let Some(ComposeStart { file, .. }) = &self.compose {
            if !base.join(file).is_file() {
                let advice = "say in start.compose which file it is".to_owned();
                return Presence::Missing { what: format!("there is no Compose file {}", file.display()), advice };
            }
            found.push(format!("by {}", file.display()));
        }
        Presence::Found(if found.is_empty() { "labctl starts no nodes".to_owned() } else { found.join(", or ") })
    }
}

/// The shortest and the longest delay of every copy, in milliseconds. `None` if followers have different delays, if
/// acknowledgements are delayed too, or if the delay is neither uniform nor constant.
pub(super) fn delay_bounds_ms(network: &Network, followers: u32) -> Option<(f64, f64)> {
    let delay = network.common_delay(followers)?;
    delay.as_uniform_ms().or_else(|| delay.as_constant_ms().map(|ms| (ms, ms)))
}
