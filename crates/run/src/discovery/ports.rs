//! Finds the port on which each node listens in its container.

use std::collections::BTreeSet;

use super::conventions::PORT_VARIABLES;
use crate::start::StartTimeout;
use labctl_clusters::{NodeFailure, Service};
use labctl_core::collections::CollectBTree as _;

const LEADER_PORT: &str = "LEADER_PORT";
const FOLLOWER_PORT: &str = "FOLLOWER_PORT";

/// The context of an error about nodes that may be listening on other ports than these, each as `SERVICE:PORT`.
#[derive(Debug, Clone, thiserror::Error)]
#[error(
    "labctl had to guess the port of {}; name the right port in `expose` of the service, or with `labctl init \
     --container-port PORT`",
    .0.join(", ")
)]
pub struct GuessedPort(pub Vec<String>);

impl GuessedPort {
    /// Adds this context to an error that a wrong guess can explain.
    pub(super) fn add_to(self, error: anyhow::Error) -> anyhow::Error {
        match error.downcast_ref::<StartTimeout>() {
            Some(timeout) if timeout.failure != Some(NodeFailure::NotListening) => error.context(self),
            _ => error,
        }
    }
}

#[derive(Debug)]
pub(super) struct Ports {
    pub(super) leader: u16,
    pub(super) followers: Vec<u16>,
    /// `SERVICE:PORT` for each node for which the Compose file names no port, or several.
    pub(super) guessed: Vec<String>,
}

impl Ports {
    /// Whether [`Self::find`] does not need the services' images.
    pub(super) fn are_given(leader: &Service, followers: &[&Service], hint: Option<u16>) -> bool {
        let all_followers = followers.iter().all(|follower| stated_follower_port(leader, follower).is_some());
        hint.is_some() || all_followers && own_port(leader, LEADER_PORT).is_some()
    }

    /// `hint` is the port that the user named. Returns `None` if nothing suggests a port for the leader.
    pub(super) fn find(leader: &Service, followers: &[&Service], hint: Option<u16>) -> Option<Self> {
        let stated: Vec<Option<u16>> = followers.iter().map(|one| stated_follower_port(leader, one)).collect();
        let own = own_port(leader, LEADER_PORT);
        // If only the followers lack a port, the hint is theirs.
        let is_for_followers = stated.contains(&None) && hint.is_some_and(|hint| !leader.ports.contains(&hint));
        let leader_port = if is_for_followers { own.or(hint) } else { hint.or(own) };
        let mut ports = Vec::new();
        for (follower, stated) in followers.iter().zip(&stated) {
            ports.push(stated.or(hint).or_else(|| port_from_images(leader, follower)));
        }
        // The nodes usually run the same program, and therefore have the same default port.
        let common = if ports.iter().all(|port| *port == ports[0]) { ports[0] } else { None };
        let in_image = image_port(leader, LEADER_PORT);
        let shares_default = followers.iter().any(|follower| image_port(follower, FOLLOWER_PORT) == in_image);
        let leader_port = leader_port.or(if shares_default { common.or(in_image) } else { in_image.or(common) })?;
        let ports: Vec<u16> = ports.into_iter().map(|port| port.unwrap_or(leader_port)).collect();

        let mut guessed = Vec::new();
        for (service, port) in [&leader].into_iter().chain(followers).zip([&leader_port].into_iter().chain(&ports)) {
            let mut named = dialed_ports(leader, service);
            named.extend(&service.ports);
            named.extend(configured_port(
                service,
                if service.name == leader.name { LEADER_PORT } else { FOLLOWER_PORT },
            ));
            if hint != Some(*port) && named != BTreeSet::from([*port]) {
                guessed.push(format!("{}:{port}", service.name));
            }
        }
        Some(Self { leader: leader_port, followers: ports, guessed })
    }
}

fn stated_follower_port(leader: &Service, follower: &Service) -> Option<u16> {
    let dialed = dialed_ports(leader, follower).first().copied();
    dialed.or(own_port(follower, FOLLOWER_PORT)).or(variable_port(leader, FOLLOWER_PORT))
}

/// The port of a follower for which the Compose file names none.
fn port_from_images(leader: &Service, follower: &Service) -> Option<u16> {
    let image = leader.image_settings.as_deref()?;
    let dialed = dialed_ports(image, follower).first().copied().or(variable_port(image, FOLLOWER_PORT));
    let default = image_port(follower, FOLLOWER_PORT);
    // A leader that has the same default, and publishes another port without being configured for it, disproves the default.
    let is_disproved = default == image_port(leader, LEADER_PORT) && configured_port(leader, LEADER_PORT).is_none();
    if is_disproved { dialed } else { dialed.or(default) }
}

/// The port that a service's image configures, or else the only one that it exposes.
fn image_port(service: &Service, variable: &str) -> Option<u16> {
    let image = service.image_settings.as_deref()?;
    let exposed = if let [only] = image.ports[..] { Some(only) } else { None };
    configured_port(image, variable).or(exposed)
}

/// The ports with which the leader's variables and command refer to a follower.
pub(super) fn dialed_ports(leader: &Service, follower: &Service) -> BTreeSet<u16> {
    let addresses = leader.environment.values().chain([&leader.command]).flat_map(|text| text.split(is_separator));
    addresses
        .filter_map(|address| address.strip_prefix(&follower.name)?.strip_prefix(':')?.parse().ok())
        .collect_btree()
}

fn is_separator(c: char) -> bool {
    !(c.is_alphanumeric() || "-_.:".contains(c))
}

/// The port that a service's own settings name. `variable` is the port variable that is specific to its role.
fn own_port(service: &Service, variable: &str) -> Option<u16> {
    let configured = configured_port(service, variable);
    // A published port has been tested by the author, whereas the program may ignore a variable.
    configured.filter(|port| service.ports.contains(port)).or(service.ports.first().copied()).or(configured)
}

/// The port in a service's command or variables.
fn configured_port(service: &Service, variable: &str) -> Option<u16> {
    let argument = service.command.split([' ', '=']).skip_while(|word| *word != "--port").nth(1);
    let mut variables = PORT_VARIABLES.iter().chain([&variable]);
    argument.and_then(|port| port.parse().ok()).or_else(|| variables.find_map(|name| variable_port(service, name)))
}

fn variable_port(service: &Service, variable: &str) -> Option<u16> {
    service.environment.get(variable)?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A service with the given settings, and an image with those in `image`.
    fn service(name: &str, settings: &str, image: &str) -> Service {
        let parse = |text| Service::parse_all(&format!("services: {{{name}: {{{text}}}}}")).unwrap().remove(0);
        Service { image_settings: Some(Box::new(parse(image))), ..parse(settings) }
    }

    #[test]
    fn a_follower_gets_the_leaders_port_only_if_nothing_names_another() {
        let (published, exposed) = ("ports: ['80:5000']", "expose: [5001]");
        for (leader, leader_image, follower_image, hint, expected) in [
            (published, "", "", None, "5000 5000, guessed f1:5000"),
            (published, "", "", Some(5001), "5000 5001, guessed "),
            (published, "", exposed, None, "5000 5001, guessed f1:5001"),
            (published, "", "expose: [1, 2]", None, "5000 5000, guessed f1:5000"),
            (published, "environment: [PEERS=f1:5002]", exposed, None, "5000 5002, guessed f1:5002"),
            (published, exposed, exposed, None, "5000 5000, guessed f1:5000"),
            ("environment: [PORT=5000]", exposed, exposed, None, "5000 5001, guessed f1:5001"),
            ("environment: [PORT=5000, FOLLOWER_PORT=5002]", "", exposed, None, "5000 5002, guessed f1:5002"),
            ("environment: [PORT=5000, PEERS=f1:5002]", "", exposed, None, "5000 5002, guessed "),
            ("environment: [PEERS=f1:5001]", "expose: [5000]", exposed, None, "5000 5001, guessed leader:5000"),
            ("environment: [PEERS=f1:5002]", exposed, exposed, None, "5002 5002, guessed leader:5002"),
            ("", exposed, exposed, None, "5001 5001, guessed leader:5001 f1:5001"),
            ("ports: [9, 5000]", "", "", Some(5000), "5000 5000, guessed "),
        ] {
            let follower = service("f1", "", follower_image);
            let ports = Ports::find(&service("leader", leader, leader_image), &[&follower], hint).unwrap();
            let found = format!("{} {}, guessed {}", ports.leader, ports.followers[0], ports.guessed.join(" "));
            assert_eq!(found, expected, "{leader}; {leader_image}; {follower_image}");
        }
    }

    #[test]
    fn a_guess_does_not_excuse_a_node_that_listens_on_no_port() {
        for (failure, is_excused) in [(NodeFailure::Unreachable, true), (NodeFailure::NotListening, false)] {
            let error =
                anyhow::anyhow!("f1").context(StartTimeout { failure: Some(failure), ..StartTimeout::default() });
            assert_eq!(GuessedPort(Vec::new()).add_to(error).is::<GuessedPort>(), is_excused);
        }
    }
}
