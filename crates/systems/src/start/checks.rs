//! Validates an experiment against its system's start settings.

use super::compose::{ContainerPort, FollowerServices, NodePorts};
use super::nodes::delay_bounds_ms;
use super::placeholders::DELAYS;
use super::{Environment, StartSettings, Template};
use labctl_core::config::{Experiment, UnsupportedSettings};
use labctl_core::model::{Accepted as _, Dialer, Followers, NodeId, RunsAs};

/// The replication properties that the start settings must support.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Replication {
    /// The side that opens replication connections.
    pub(crate) dialer: Dialer,
    /// Whether replication passes through labctl's proxies.
    pub(crate) proxied: bool,
}

impl StartSettings {
    /// Reports experiment settings that conflict with the start settings.
    pub(crate) fn check(
        &self,
        environment: &Environment,
        experiment: &Experiment,
        replication: Replication,
        unsupported: &mut UnsupportedSettings,
    ) {
        self.check_backend(experiment, unsupported);
        self.check_number(experiment.followers, unsupported);
        if self.urls.is_some() {
            return;
        }
        self.check_delays(environment, experiment, unsupported);
        if replication.proxied {
            self.check_addresses(environment, replication.dialer, unsupported);
        }
    }

    /// Rejects a backend for which no start method is configured.
    fn check_backend(&self, experiment: &Experiment, unsupported: &mut UnsupportedSettings) {
        let name = &experiment.system.name;
        let Some(place) = experiment.backend.runs_as() else { return };
        let missing = match place {
            _ if self.urls.is_some() || !self.is_given() => return,
            RunsAs::Processes if !self.runs_processes() => "command = [...], which runs one node,",
            RunsAs::Containers if self.compose.is_none() => "compose = { file = ..., port = ... }",
            _ => return,
        };
        unsupported.add(
            "backend",
            format!(
                "{name} has no settings for running {place}; add {missing} to [system.{name}.start], or remove the \
                 `backend` setting"
            ),
        );
    }

    /// Rejects lists that have fewer entries than the experiment has followers.
    fn check_number(&self, followers: Followers, unsupported: &mut UnsupportedSettings) {
        let mut report = |key: &str, listed: usize| {
            let problem = format!("the experiment has {followers} followers, but this list has {listed}");
            unsupported
                .add(key, format!("{problem}; add the missing entries, or set followers = {listed} in the experiment"));
        };
        let wanted = followers.get() as usize;
        if let Some(running) = self.urls.as_ref().filter(|running| running.followers.len() < wanted) {
            report("system.start.urls.followers", running.followers.len());
        }
        let Some(compose) = &self.compose else { return };
        if let FollowerServices::Names(names) = &compose.followers
            && names.len() < wanted
        {
            report("system.start.compose.followers", names.len());
        }
        if let NodePorts::Listed(ports) = &compose.port
            && ports.len() < wanted
        {
            report("system.start.compose.port", ports.len());
        }
        if let NodePorts::Pattern(pattern) = &compose.port
            && let Some(node) = NodeId::all(followers).find(|node| compose.port_of(*node).is_none())
        {
            let message = format!("\"{pattern}\" is not {} for {node}", ContainerPort::accepted());
            unsupported.add("system.start.compose.port", message);
        }
    }

    /// Rejects minimum and maximum delay placeholders if they cannot describe the network.
    fn check_delays(&self, environment: &Environment, experiment: &Experiment, unsupported: &mut UnsupportedSettings) {
        if delay_bounds_ms(&experiment.network, experiment.followers.get()).is_some() {
            return;
        }
        let system = &experiment.system.name;
        for (key, template) in self.templates(environment) {
            if let Some(name) = template.names().find(|name| DELAYS.contains(name)) {
                let key = key.replacen("system", &format!("[system.{system}]"), 1).replacen("].", "] ", 1);
                let needs = "needs one uniform or constant delay for all followers, and no acknowledgement delay";
                unsupported.add("network", format!("{{{name}}} in {key} {needs}"));
            }
        }
    }

    /// Requires a placeholder for peer addresses. Without such a placeholder, the nodes would bypass the proxies.
    fn check_addresses(&self, environment: &Environment, dialer: Dialer, unsupported: &mut UnsupportedSettings) {
        let (names, hint): (&[&str], _) = match dialer {
            Dialer::Leader => {
                (&["followers"], "{followers} expands to the addresses at which the leader reaches its followers")
            }
            Dialer::Follower | Dialer::Both | Dialer::All | Dialer::Mesh => {
                (&["leader", "leader_url"], "{leader} expands to the address at which followers reach the leader")
            }
        };
        let mut templates = self.templates(environment);
        if !templates.any(|(_, template)| names.iter().any(|name| template.has(name))) {
            let why = "the nodes must connect through labctl's proxies, but are not given the proxies' addresses";
            unsupported
                .add("system.start", format!("{why}; {hint}, so use this placeholder in `environment` or `command`"));
        }
    }

    /// Whether the command or environment uses the placeholder. Always true for external nodes.
    pub(crate) fn mentions(&self, environment: &Environment, placeholder: &str) -> bool {
        self.urls.is_some() || self.templates(environment).any(|(_, template)| template.has(placeholder))
    }

    /// Every template of the command and the environment, with its key.
    fn templates<'a>(&'a self, environment: &'a Environment) -> impl Iterator<Item = (String, &'a Template)> {
        let words = self.command.iter().enumerate();
        let words = words.map(|(index, word)| (format!("system.start.command[{index}]"), word));
        words.chain(environment.iter().map(|(name, value)| (format!("system.environment.{name}"), value)))
    }
}
