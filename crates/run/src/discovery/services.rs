//! Finds the leader, the followers and their ports among the services of a Compose file.

use super::conventions::{
    FOLLOWERS, HELPERS, LEADER_FLAGS, LEADERS, NUMBERED_FOLLOWERS, ROLE_VARIABLES, has_word, words,
};
use super::error::Incomplete;
use super::hints::Hints;
use super::ports::{GuessedPort, Ports, dialed_ports};
use crate::mapping::{Compose, FollowerServices};
use labctl_clusters::Service;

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
    ports: Ports,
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
        let (leader, followers) = Self::select(services, hints)?;
        let Some(ports) = Ports::find(leader, &followers, hints.port) else {
            let missing = format!("cannot find the port on which {} listens", leader.name);
            return Err(Incomplete::needs(missing, "--container-port PORT"));
        };
        Ok(Self { leader, followers, ports })
    }

    pub(super) fn are_among(services: &[Service], hints: &Hints) -> bool {
        Nodes::select(services, hints).is_ok()
    }

    /// The nodes' services, if the Compose file and the hints do not give the port of each.
    pub(super) fn lacking_ports(services: &[Service], hints: &Hints) -> Option<Vec<String>> {
        let (leader, followers) = Nodes::select(services, hints).ok()?;
        if Ports::are_given(leader, &followers, hints.port) {
            return None;
        }
        Some(followers.iter().chain([&leader]).map(|service| service.name.clone()).collect())
    }

    /// The leader and the followers.
    fn select(services: &'a [Service], hints: &Hints) -> Result<(&'a Service, Vec<&'a Service>), Incomplete> {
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
        Ok((leader, followers))
    }

    pub(super) fn compose(&self, file: &str) -> Compose {
        let is_shared = self.ports.followers.iter().all(|port| *port == self.ports.leader);
        Compose {
            file: file.to_owned(),
            leader: self.leader.name.clone(),
            followers: FollowerServices::Names(self.followers.iter().map(|service| service.name.clone()).collect()),
            port: self.ports.leader,
            follower_ports: if is_shared { Vec::new() } else { self.ports.followers.clone() },
        }
    }

    pub(super) fn guessed_port(&self) -> Option<GuessedPort> {
        if self.ports.guessed.is_empty() { None } else { Some(GuessedPort(self.ports.guessed.clone())) }
    }

    /// The followers' addresses, in the default format of `{followers}`.
    pub(super) fn follower_urls(&self) -> String {
        let followers = self.followers.iter().zip(&self.ports.followers);
        Vec::from_iter(followers.map(|(service, port)| format!("http://{}:{port}", service.name))).join(",")
    }

    /// Each node as `SERVICE:PORT`.
    pub(super) fn describe(&self) -> String {
        let followers = self.followers.iter().zip(&self.ports.followers);
        let followers: Vec<String> = followers.map(|(service, port)| format!("{}:{port}", service.name)).collect();
        format!("{}:{}; {}", self.leader.name, self.ports.leader, followers.join(", "))
    }
}
