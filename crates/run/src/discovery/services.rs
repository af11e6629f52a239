//! Finds the leader, the followers and their ports among the services of a Compose file.

use std::collections::BTreeMap;

use super::conventions::{
    FOLLOWERS, HELPERS, LEADER_FLAGS, LEADERS, NUMBERED_FOLLOWERS, ROLE_VARIABLES, has_word, words,
};
use super::error::Incomplete;
use super::hints::Hints;
use super::ports::{self, GuessedPort, Port, Refuted, dialed_ports};
use crate::mapping::{Compose, FollowerServices};
use labctl_clusters::Service;
use labctl_core::collections::CollectBTree as _;
use labctl_core::model::NodeId;

const OWN_SERVICES: &str = "give each node its own service in the Compose file";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Role {
    Leader,
    Follower,
}

/// The services that are nodes.
#[derive(Debug, Clone)]
pub(super) struct Nodes<'a> {
    /// The leader, and then the followers.
    pub(super) services: Vec<&'a Service>,
    /// In the same order.
    pub(super) ports: Vec<Port>,
    /// Whether nothing marks the followers as such, so that only an observation can confirm them.
    pub(super) has_guessed_followers: bool,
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

pub(super) fn is_helper(name: &str) -> bool {
    words(name).iter().rev().find(|word| word.parse::<u32>().is_err()).is_some_and(|last| has_word(last, HELPERS))
}

fn role(service: &Service) -> Option<Role> {
    // `replica` must not match here.
    let name = service.name.to_lowercase().replace("replication", "").replace("replicated", "");
    let words = words(&name);
    if is_helper(&name) {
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
    matching(services, |service| role(service) == Some(wanted))
}

fn matching(services: &[Service], is_match: impl Fn(&Service) -> bool) -> Vec<&Service> {
    let mut found: Vec<&Service> = services.iter().filter(|service| is_match(service)).collect();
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

/// Whether the project builds the service's image, for this service or for another.
fn is_built(service: &Service, services: &[Service]) -> bool {
    service.is_built
        || services.iter().any(|other| other.is_built && !other.image.is_empty() && other.image == service.image)
}

/// Whether the flags or the conventions name the followers.
pub(super) fn names_followers(services: &[Service], hints: &Hints) -> bool {
    hints.followers.is_some() || !with_role(services, Role::Follower).is_empty()
}

/// The leader, and then the followers.
pub(super) fn select<'a>(services: &'a [Service], hints: &Hints) -> Result<Vec<&'a Service>, Incomplete> {
    identify(services, hints).map_err(|error| error.after(&[format!("services  {}", names(services))]))
}

fn identify<'a>(services: &'a [Service], hints: &Hints) -> Result<Vec<&'a Service>, Incomplete> {
    if services.len() < 2 {
        return Err(Incomplete::new("labctl cannot use fewer than two services", OWN_SERVICES));
    }
    let mut followers = match &hints.followers {
        Some(FollowerServices::Names(names)) => {
            let named: Option<Vec<_>> = names.iter().map(|name| find_service(services, name)).collect();
            named.unwrap_or_default()
        }
        Some(FollowerServices::Pattern(pattern)) => {
            let numbered = (1..=services.len()).map(|index| pattern.replace("{index}", &format!("{index}")));
            numbered.map_while(|name| find_service(services, &name)).collect()
        }
        None if names_followers(services, hints) => with_role(services, Role::Follower),
        None => matching(services, |service| is_built(service, services)),
    };
    let leaders = match &hints.leader {
        Some(name) => find_service(services, name).into_iter().collect(),
        None => with_role(services, Role::Leader),
    };
    let no_followers = Incomplete::needs("cannot find the followers' services", "--follower-services SERVICE,SERVICE");
    let [leader] = leaders[..] else {
        let missing = match leaders.len() {
            0 => "cannot find the leader's service".to_owned(),
            _ => format!("cannot tell which service is the leader: {}", names(leaders)),
        };
        let also = if followers.is_empty() || !names_followers(services, hints) { Some(no_followers) } else { None };
        return Err(Incomplete::needs(missing, "--leader-service SERVICE").and(also));
    };
    followers.retain(|follower| follower.name != leader.name);
    if followers.is_empty() {
        return Err(no_followers);
    }
    if let Some(shared) = followers.iter().find(|one| one.replicas > 1 || dialed_ports(leader, one).len() > 1) {
        let missing = format!("the service {} runs several followers, so labctl cannot stop just one", shared.name);
        return Err(Incomplete::new(missing, OWN_SERVICES));
    }
    followers.insert(0, leader);
    Ok(followers)
}

impl<'a> Nodes<'a> {
    /// The nodes, each at its first port that is not refuted.
    pub(super) fn find(all: &'a [Service], hints: &Hints, refuted: &Refuted) -> Result<Self, Incomplete> {
        let services = select(all, hints)?;
        let Some(ports) = ports::choose(&services, hints.port, refuted) else {
            let missing = format!("cannot find the ports on which {} listen", names(services));
            return Err(Incomplete::needs(missing, "--container-port PORT"));
        };
        Ok(Self { services, ports, has_guessed_followers: !names_followers(all, hints) })
    }

    pub(super) fn ids(&self) -> impl Iterator<Item = NodeId> {
        ports::node_ids(self.services.len())
    }

    pub(super) fn follower_names(&self) -> Vec<String> {
        self.services[1..].iter().map(|service| service.name.clone()).collect()
    }

    pub(super) fn compose(&self, file: &str) -> Compose {
        let ports = Vec::from_iter(self.ports.iter().map(|port| port.number));
        Compose {
            file: file.to_owned(),
            leader: self.services[0].name.clone(),
            followers: FollowerServices::Names(self.follower_names()),
            port: ports[0],
            follower_ports: if ports.iter().all(|port| *port == ports[0]) { Vec::new() } else { ports[1..].to_vec() },
        }
    }

    pub(super) fn other_ports(&self) -> BTreeMap<NodeId, Vec<u16>> {
        let others = self.ids().zip(self.ports.iter().map(|port| port.others.clone()));
        others.filter(|(_, ports)| !ports.is_empty()).collect_btree()
    }

    /// Each node as `SERVICE:PORT`.
    pub(super) fn addresses(&self) -> Vec<String> {
        self.services
            .iter()
            .zip(&self.ports)
            .map(|(service, port)| format!("{}:{}", service.name, port.number))
            .collect()
    }

    pub(super) fn guessed_port(&self) -> Option<GuessedPort> {
        let guessed = self.addresses().into_iter().zip(&self.ports).filter(|(_, port)| port.is_guess);
        let guessed = Vec::from_iter(guessed.map(|(address, _)| address));
        if guessed.is_empty() { None } else { Some(GuessedPort(guessed)) }
    }

    /// The followers' addresses, in the default format of `{followers}`.
    pub(super) fn follower_urls(&self) -> String {
        format!("http://{}", self.addresses()[1..].join(",http://"))
    }

    /// The line of a summary or a refusal that names the nodes.
    pub(super) fn describe(&self) -> String {
        let addresses = self.addresses();
        format!("nodes     {}; {}", addresses[0], addresses[1..].join(", "))
    }
}
