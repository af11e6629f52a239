//! Recognizes services that may be a user's own nodes, even if discovery could not use them.

use super::conventions::{DATABASES, PRODUCTS, QUORUM, has_word};
use super::services::{Role, has_nodes, with_role};
use labctl_clusters::Service;

/// Whether the services look like a leader and its followers, and are no database.
pub(super) fn look_like_nodes(services: &[Service]) -> bool {
    let leaders = with_role(services, Role::Leader);
    if leaders.is_empty() {
        return services.len() > 2 && services.iter().any(|service| has_quorum(service) && !is_database(service));
    }
    let mut own = leaders.into_iter().filter(|leader| !is_database(leader));
    own.any(|leader| has_nodes(services) || has_quorum(leader) || lists_services(leader, services))
}

fn is_database(service: &Service) -> bool {
    let repository =
        service.image.rsplit('/').next().and_then(|name| name.split([':', '@']).next()).unwrap_or_default();
    has_word(&service.name, DATABASES)
        || has_word(&service.name, PRODUCTS)
        || !service.is_built && has_word(repository, PRODUCTS)
}

fn has_quorum(service: &Service) -> bool {
    service.environment.iter().any(|(name, value)| has_word(name, &QUORUM[..1]) && value.parse::<u32>().is_ok())
}

/// Whether one setting of the leader names several other services, as a list of followers does.
fn lists_services(leader: &Service, services: &[Service]) -> bool {
    let others: Vec<&Service> =
        services.iter().filter(|other| other.name != leader.name && !is_database(other)).collect();
    leader.environment.values().chain([&leader.command]).any(|text| {
        let words: Vec<&str> = text.split(|c: char| !c.is_alphanumeric() && !"-_".contains(c)).collect();
        others.iter().filter(|other| words.contains(&other.name.as_str())).count() > 1
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nodes_are_told_from_databases_and_other_applications() {
        for (services, expected) in [
            ("master: {image: kv}, secondary1: {image: kv}", true),
            ("master: {environment: ['PEERS=r1:80,r2:80']}, r1: {}, r2: {}", true),
            ("a: {environment: [ROLE=leader, QUORUM=2]}, b: {}", true),
            ("node0: {environment: [WRITE_QUORUM=2]}, node1: {}, node2: {}", true),
            ("leader: {image: 'redis-student/kv:redis'}, follower1: {}", true),
            ("web: {build: .}, db: {image: postgres}", false),
            ("primary: {image: 'bitnami/postgresql:16'}, replica: {image: 'bitnami/postgresql:16'}", false),
            ("pg-primary: {build: db}, pg-replica: {build: db}", false),
            ("valkey-master: {build: .}, valkey-replica: {}, sentinel: {environment: [SENTINEL_QUORUM=2]}", false),
            ("spark-master: {}, worker1: {command: 'worker spark://spark-master'}, worker2: {}", false),
            ("web: {environment: [ACKS=1]}, broker: {image: kafka, environment: [QUORUM=1]}, ui: {}", false),
        ] {
            let parsed = Service::parse_all(&format!("services: {{{services}}}")).unwrap();
            assert_eq!(look_like_nodes(&parsed), expected, "{services}");
        }
    }
}
