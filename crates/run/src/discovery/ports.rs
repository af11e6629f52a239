//! Lists the ports on which each node may listen in its container.

use std::collections::BTreeSet;

use super::conventions::{PORT_VARIABLES, has_word};
use crate::start::StartTimeout;
use labctl_clusters::{NodeFailure, Service};
use labctl_core::collections::CollectBTree as _;
use labctl_core::model::NodeId;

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

/// The ports on which a node has not served its requests.
pub(super) type Refuted = BTreeSet<(NodeId, u16)>;

/// The port at which labctl tries a node.
#[derive(Debug, Clone)]
pub(super) struct Port {
    pub(super) number: u16,
    /// The node's other candidates.
    pub(super) others: Vec<u16>,
    /// The candidates that only the other role names.
    pub(super) borrowed: Vec<u16>,
    /// Whether the Compose file names no port for the node, or several.
    pub(super) is_guess: bool,
}

/// The leader, and then the followers.
pub(super) fn node_ids(count: usize) -> impl Iterator<Item = NodeId> {
    [NodeId::Leader].into_iter().chain((0..).map(NodeId::Follower)).take(count)
}

/// Whether every node has a candidate without the services' images. `nodes` starts with the leader.
pub(super) fn are_named(nodes: &[&Service], hint: Option<u16>) -> bool {
    nodes.iter().all(|node| !own_candidates(nodes[0], node, hint).is_empty())
}

/// The first candidate of each node that is not refuted, or `None` if a node has none. `nodes` starts with the leader.
pub(super) fn choose(nodes: &[&Service], hint: Option<u16>, refuted: &Refuted) -> Option<Vec<Port>> {
    let own = Vec::from_iter(nodes.iter().map(|node| own_candidates(nodes[0], node, hint)));
    let mut ports = Vec::new();
    let mut skipped = 0;
    for (index, node) in node_ids(nodes.len()).enumerate() {
        // The nodes usually run the same program, and therefore have the same default port.
        let mut borrowed = if node.is_leader() { own[1].clone() } else { own[0].clone() };
        borrowed.retain(|port| !own[index].contains(port));
        let named = if own[index].is_empty() { &ports_in_variables(nodes[index]) } else { &Vec::new() };
        let mut others = distinct([&own[index][..], &borrowed, named].concat());
        // Followers are usually alike, so each begins at the position that the previous one has reached.
        let mut positions = (skipped..others.len()).chain(0..others.len());
        let position = positions.find(|position| !refuted.contains(&(node, others[*position])))?;
        skipped = if node.is_leader() { 0 } else { position };
        let number = others.remove(position);
        let is_guess = hint != Some(number) && named_ports(nodes[0], nodes[index]) != [number];
        ports.push(Port { number, others, borrowed, is_guess });
    }
    Some(ports)
}

/// The ports that the user, the Compose file and the images name for a node.
fn own_candidates(leader: &Service, node: &Service, hint: Option<u16>) -> Vec<u16> {
    let mut ports = Vec::from_iter(hint);
    for (leader, node) in [(leader, node), (&image_of(leader), &image_of(node))] {
        ports.extend(named_ports(leader, node));
        if node.name != leader.name {
            ports.extend(variable_port(leader, FOLLOWER_PORT));
        }
    }
    distinct(ports)
}

/// The settings of a service's image, which are empty until the image has been read.
fn image_of(service: &Service) -> Service {
    Service { name: service.name.clone(), ..service.image_settings.as_deref().cloned().unwrap_or_default() }
}

/// A published port comes first, because its author has tested it, whereas the program may ignore a variable.
fn named_ports(leader: &Service, node: &Service) -> Vec<u16> {
    let configured = configured_port(node, if node.name == leader.name { LEADER_PORT } else { FOLLOWER_PORT });
    let mut ports = node.ports.clone();
    ports.sort_by_key(|port| Some(*port) != configured);
    ports.extend(dialed_ports(leader, node).into_iter().chain(configured));
    distinct(ports)
}

fn distinct(mut ports: Vec<u16>) -> Vec<u16> {
    let mut seen = BTreeSet::new();
    ports.retain(|port| seen.insert(*port));
    ports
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

/// The port in a service's command or variables.
fn configured_port(service: &Service, variable: &str) -> Option<u16> {
    let argument = service.command.split([' ', '=']).skip_while(|word| *word != "--port").nth(1);
    let mut variables = PORT_VARIABLES.iter().chain([&variable]);
    argument.and_then(|port| port.parse().ok()).or_else(|| variables.find_map(|name| variable_port(service, name)))
}

/// The values of variables such as `PRIMARY_SERVER_PORT`, which may also be the ports of other programs.
fn ports_in_variables(service: &Service) -> Vec<u16> {
    let names = service.environment.keys().filter(|name| has_word(name, &["port"]));
    names.filter_map(|name| variable_port(service, name)).collect()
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

    /// Each node's port with `?` for a guess, and then its other candidates.
    fn chosen(nodes: &[Service], hint: Option<u16>, refuted: &[(NodeId, u16)]) -> Option<String> {
        let ports = choose(&Vec::from_iter(nodes), hint, &refuted.iter().copied().collect_btree())?;
        let guess = |port: &Port| if port.is_guess { "?" } else { "" };
        Some(
            Vec::from_iter(ports.iter().map(|port| format!("{}{} {:?}", port.number, guess(port), port.others)))
                .join(", "),
        )
    }

    #[test]
    fn the_candidates_are_the_flags_port_and_every_port_that_is_named() {
        let (published, exposed) = ("ports: ['80:5000']", "expose: [5001]");
        for (leader, leader_image, follower, follower_image, hint, expected) in [
            (published, "", "", "", None, "5000 [], 5000? []"),
            (published, "", exposed, "", Some(7), "7 [5000, 5001], 7 [5001, 5000]"),
            (published, "", "", "expose: [1, 2]", None, "5000 [1, 2], 1? [2, 5000]"),
            (published, "environment: [PEERS=f1:5002]", "", "", None, "5000 [5002], 5002? [5000]"),
            ("environment: [PORT=5000, FOLLOWER_PORT=2]", "", "", "", None, "5000 [2], 2? [5000]"),
            ("environment: [PORT=5000, PEERS=f1:2]", "", "", exposed, None, "5000 [2, 5001], 2 [5001, 5000]"),
            ("environment: [PEERS=f1:9000]", "", published, "", None, "5000? [9000], 5000? [9000]"),
            ("ports: [9, 5000], environment: [PORT=5000]", "", "", "", None, "5000? [9], 5000? [9]"),
            ("environment: [MAIN_PORT=1, SUPPORT=3, PEERS=f1:2]", "", "", "", None, "2? [1], 2 []"),
            ("environment: [MAIN_PORT=1]", "", "environment: [COPY_PORT=2]", "", None, "1? [], 2? []"),
            ("ports: [1], environment: [DB_PORT=3]", "", "", "", None, "1 [], 1? []"),
            ("", exposed, "", exposed, None, "5001? [], 5001? []"),
        ] {
            let nodes = [service("leader", leader, leader_image), service("f1", follower, follower_image)];
            assert_eq!(chosen(&nodes, hint, &[]).unwrap(), expected, "{leader}; {follower}; {follower_image}");
        }
    }

    #[test]
    fn later_followers_move_on_with_a_refuted_one_and_can_return() {
        let nodes = ["leader", "f1", "f2"].map(|name| service(name, "expose: [1, 2]", ""));
        let (f1, f2) = (NodeId::Follower(0), NodeId::Follower(1));
        assert_eq!(chosen(&nodes, None, &[(NodeId::Leader, 1)]).unwrap(), "2? [1], 1? [2], 1? [2]");
        assert_eq!(chosen(&nodes, None, &[(f1, 1)]).unwrap(), "1? [2], 2? [1], 2? [1]");
        assert_eq!(chosen(&nodes, None, &[(f1, 1), (f2, 2)]).unwrap(), "1? [2], 2? [1], 1? [2]");
        assert_eq!(chosen(&nodes, None, &[(f1, 1), (f1, 2)]), None);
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
