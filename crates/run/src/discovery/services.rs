//! Finds the leader, the followers and their ports among the services of a Compose file.

use std::collections::BTreeSet;

use super::conventions::{
    FOLLOWERS, HELPERS, LEADER_FLAGS, LEADERS, NUMBERED_FOLLOWERS, PORT_VARIABLES, ROLE_VARIABLES, has_word, words,
};
use super::error::Incomplete;
use super::hints::Hints;
use crate::mapping::{Compose, FollowerServices};
use labctl_clusters::Service;
use labctl_core::collections::CollectBTree as _;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Role {
    Leader,
    Follower,
}

/// The services that are nodes.
#[derive(Debug)]
pub(super) struct Nodes<'a> {
    pub(super) leader: &'a Service,
    pub(super) followers: Vec<&'a Service>,
    leader_port: u16,
    follower_ports: Vec<u16>,
}

/// The last role in a name, so that `leader-follower-lab-leader` is a leader.
fn role_in(name: &str) -> Option<Role> {
    let name = name.to_lowercase();
    match (last_position(&name, LEADERS), last_position(&name, FOLLOWERS)) {
        (None, None) => None,
        (leader, follower) => Some(if leader > follower { Role::Leader } else { Role::Follower }),
    }
}

fn last_position(name: &str, words: &[&str]) -> Option<usize> {
    words.iter().filter_map(|word| name.rfind(word)).max()
}

fn role(service: &Service) -> Option<Role> {
    // `replica` must not match here.
    let name = service.name.to_lowercase().replace("replication", "").replace("replicated", "");
    let words = words(&name);
    if words.iter().rev().find(|word| word.parse::<u32>().is_err()).is_some_and(|last| has_word(last, HELPERS)) {
        return None;
    }
    // The name comes first, so that a follower with the wrong role variable is graded as a faulty follower.
    if let Some(role) = role_in(&name) {
        return Some(role);
    }
    if let [.., word, number] = &words[..]
        && NUMBERED_FOLLOWERS.contains(&word.as_str())
        && number.parse::<u32>().is_ok()
    {
        return Some(Role::Follower);
    }
    let mut roles = ROLE_VARIABLES.iter().filter_map(|name| service.environment.get(*name));
    let mut flags = LEADER_FLAGS.iter().filter_map(|name| service.environment.get(*name));
    roles.find_map(|role| role_in(role)).or_else(|| flags.find_map(|flag| role_from_leader_flag(flag)))
}

fn role_from_leader_flag(flag: &str) -> Option<Role> {
    match flag.to_lowercase().as_str() {
        "true" | "1" | "yes" => Some(Role::Leader),
        "false" | "0" | "no" => Some(Role::Follower),
        _ => None,
    }
}

/// The services with a role, in natural order: `f2` precedes `f10`.
pub(super) fn with_role(services: &[Service], wanted: Role) -> Vec<&Service> {
    let mut found: Vec<&Service> = services.iter().filter(|service| role(service) == Some(wanted)).collect();
    found.sort_by_key(|service| (service.name.len(), &service.name));
    found
}

pub(super) fn has_nodes(services: &[Service]) -> bool {
    !with_role(services, Role::Leader).is_empty() && !with_role(services, Role::Follower).is_empty()
}

fn find_service<'a>(services: &'a [Service], name: &str) -> Option<&'a Service> {
    services.iter().find(|service| service.name == name)
}

fn names<'a>(services: impl IntoIterator<Item = &'a Service>) -> String {
    services.into_iter().map(|service| service.name.as_str()).collect::<Vec<_>>().join(", ")
}

impl<'a> Nodes<'a> {
    pub(super) fn find(services: &'a [Service], hints: &Hints) -> Result<Self, Incomplete> {
        Self::identify(services, hints).map_err(|error| error.after(&[format!("services  {}", names(services))]))
    }

    fn identify(services: &'a [Service], hints: &Hints) -> Result<Self, Incomplete> {
        let leaders = match &hints.leader {
            Some(name) => find_service(services, name).into_iter().collect(),
            None => with_role(services, Role::Leader),
        };
        let leader = match leaders[..] {
            [leader] => leader,
            [] => return Err(Incomplete::needs("cannot find the leader's service", "--leader-service SERVICE")),
            _ => {
                let missing = format!("cannot tell which service is the leader: {}", names(leaders));
                return Err(Incomplete::needs(missing, "--leader-service SERVICE"));
            }
        };
        let mut followers = match &hints.followers {
            Some(pattern) if !pattern.contains("{index}") => find_service(services, pattern).into_iter().collect(),
            Some(pattern) => {
                let numbered = (1..).map(|index| pattern.replace("{index}", &format!("{index}")));
                numbered.map_while(|name| find_service(services, &name)).collect()
            }
            None => with_role(services, Role::Follower),
        };
        followers.retain(|follower| follower.name != leader.name);
        if followers.is_empty() {
            return Err(Incomplete::needs("cannot find the followers' services", "--follower-services 'NAME{index}'"));
        }
        if let Some(shared) = followers.iter().find(|one| one.replicas > 1 || dialed_ports(leader, one).len() > 1) {
            let missing = format!("the service {} runs several followers, so labctl cannot stop just one", shared.name);
            return Err(Incomplete::new(missing, "give each follower its own service in the Compose file"));
        }
        let mut ports = Vec::new();
        for follower in &followers {
            let dialed = dialed_ports(leader, follower).first().copied();
            ports.push(dialed.or(own_port(follower, "FOLLOWER_PORT")).or(hints.port));
        }
        // The nodes usually run the same program, and therefore have the same default port.
        let common = if ports.iter().all(|port| *port == ports[0]) { ports[0] } else { None };
        let Some(leader_port) = hints.port.or(own_port(leader, "LEADER_PORT")).or(common) else {
            let missing = format!("cannot find the port on which {} listens", leader.name);
            return Err(Incomplete::needs(missing, "--container-port PORT"));
        };
        let follower_ports = ports.into_iter().map(|port| port.unwrap_or(leader_port)).collect();
        Ok(Self { leader, followers, leader_port, follower_ports })
    }

    pub(super) fn compose(&self, file: &str) -> Compose {
        let is_shared = self.follower_ports.iter().all(|port| *port == self.leader_port);
        Compose {
            file: file.to_owned(),
            leader: self.leader.name.clone(),
            followers: FollowerServices::Names(self.followers.iter().map(|service| service.name.clone()).collect()),
            port: self.leader_port,
            follower_ports: if is_shared { Vec::new() } else { self.follower_ports.clone() },
        }
    }

    /// Each node as `SERVICE:PORT`.
    pub(super) fn describe(&self) -> String {
        let followers = self.followers.iter().zip(&self.follower_ports);
        let followers: Vec<String> = followers.map(|(service, port)| format!("{}:{port}", service.name)).collect();
        format!("{}:{}; {}", self.leader.name, self.leader_port, followers.join(", "))
    }
}

/// The ports with which the leader's variables and command refer to a follower.
fn dialed_ports(leader: &Service, follower: &Service) -> BTreeSet<u16> {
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
    let variables = PORT_VARIABLES.iter().chain([&variable]);
    let configured = variables.filter_map(|name| service.environment.get(*name)).find_map(|port| port.parse().ok());
    let argument = service.command.split([' ', '=']).skip_while(|word| *word != "--port").nth(1);
    let configured = argument.and_then(|port| port.parse().ok()).or(configured);
    // A published port has been tested by the author, whereas the program may ignore a variable.
    configured.filter(|port| service.ports.contains(port)).or(service.ports.first().copied()).or(configured)
}
