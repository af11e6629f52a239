//! labnode as a system under test.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use labctl_network::limits::MARK;
use labnode::transport::MAX_IN_FLIGHT;
use labnode::wire::Role;

use super::http::LabNodeClient;
use super::session::{LabSession, VERSION};
use crate::Clock;
use crate::reads::{ReadLevels, ReadPath};
use crate::traits::{ConnectResult, Presence, System, SystemKind};
use labctl_core::collections::CollectBTree as _;
pub use labctl_core::config::labnode_environment as environment;
use labctl_core::config::{Experiment, Guarantee, ReadTarget, SystemSettings, UnsupportedSettings};
use labctl_core::model::{
    Capabilities, CatchUp, ContainerSpec, Dialer, Endpoints, FailoverFacts, FailoverKind, Hosting, ImageSource,
    ImageSpec, Lifecycle, LinkOrder, NodeId, NodeProgram, NodeSpec, Place, Quorum, Readiness, ReplicationOrder,
    SystemName, Text,
};

/// The `labnode` system kind. It has no settings.
#[derive(Debug, Clone, Copy)]
pub struct LabNodeKind;

impl SystemKind for LabNodeKind {
    fn name(&self) -> &'static str {
        SystemName::LABNODE
    }

    fn configure(&self, _: &Experiment, _: &mut UnsupportedSettings) -> Option<Arc<dyn System>> {
        Some(Arc::new(LabNode))
    }

    fn presence(&self, _: &SystemSettings) -> Presence {
        Presence::Found(format!("version {VERSION}, built into labctl"))
    }
}

/// The prefix of the log line in which a node announces its address.
const LISTENING: &str = "listening on ";
/// How long a node may take to start listening.
const START_LIMIT: Duration = Duration::from_secs(10);

/// The port on which a node listens in its container.
const CONTAINER_PORT: u16 = 8000;

/// The reference implementation of the lab's replicated store.
#[derive(Debug, Clone, Copy)]
pub struct LabNode;

impl LabNode {
    /// The container configuration for its nodes.
    pub fn containers(self) -> ContainerSpec {
        ContainerSpec::Image(ImageSpec {
            image: "labctl".to_owned(),
            source: ImageSource::Labctl,
            command: Vec::new(),
            port: CONTAINER_PORT,
            storage: "",
            setting: String::new(),
        })
    }
}

impl ReadLevels for LabNode {
    fn guarantees(&self, path: &ReadPath<'_>) -> Vec<Guarantee> {
        let Experiment { network, clients, faults, .. } = path.experiment;
        // Catch-up messages bypass an ordered link, and a fault can make the leader replace its connection.
        let arrives_in_order =
            path.experiment.link_order() == LinkOrder::Ordered && network.catch_up == CatchUp::Off && faults.is_empty();
        let never_regresses =
            clients.read_from == ReadTarget::Leader || network.order == ReplicationOrder::Version || arrives_in_order;
        if never_regresses { path.local_guarantees(true) } else { Vec::new() }
    }

    fn has_client_repair(&self) -> bool {
        true
    }
}

impl System for LabNode {
    fn capabilities(&self) -> Capabilities {
        Capabilities::LABNODE
    }

    fn read_levels(&self) -> Option<&dyn ReadLevels> {
        Some(self)
    }

    fn dialer(&self) -> Dialer {
        Dialer::Leader
    }

    fn nodes(&self, experiment: &Experiment, quorum: Quorum) -> Vec<NodeSpec> {
        let shared = environment(experiment, quorum);
        let node = |node: NodeId, role: Role, followers: Option<Text>| {
            let specific = [
                ("ROLE", Text::from(role.to_string())),
                ("NODE_NAME", Text::from(node.to_string())),
                ("LISTEN_ADDR", Text::new().place(Place::Host).text(":").place(Place::Port)),
            ];
            let followers = followers.map(|followers| ("FOLLOWERS", followers));
            let specific = specific.into_iter().chain(followers).map(|(name, text)| (name.to_owned(), text));
            let shared = shared.iter().map(|(name, text)| (name.clone(), Text::from(text)));
            NodeSpec {
                node,
                program: NodeProgram::Labctl,
                arguments: vec![Text::from("node")],
                environment: shared.chain(specific).collect_btree(),
                files: BTreeMap::new(),
                start_in: None,
                readiness: Readiness::Announces(LISTENING.to_owned()),
                start_limit: START_LIMIT,
                lifecycle: Lifecycle::default(),
            }
        };
        let followers: Vec<NodeId> = NodeId::followers(experiment.followers).collect();
        let urls = Text::joined(followers.iter().map(|follower| Text::new().url_of(*follower)), ",");
        let leader = node(NodeId::Leader, Role::Leader, Some(urls));
        followers.into_iter().map(|name| node(name, Role::Follower, None)).chain([leader]).collect()
    }

    fn hosting(&self, _: &Experiment) -> Hosting {
        self.containers().into()
    }

    fn connect(&self, endpoints: &Endpoints, experiment: &Experiment, _: Quorum, clock: Clock) -> ConnectResult {
        let client = LabNodeClient::new(endpoints, experiment.network.global_request_timeout_s.duration())?;
        Ok(Arc::new(LabSession::new(client, experiment, clock)))
    }

    fn url(&self, address: &str) -> String {
        format!("http://{address}")
    }

    fn examples(&self, endpoints: &Endpoints) -> Vec<String> {
        let (leader, follower) = (&endpoints.leader, endpoints.followers.first().unwrap_or(&endpoints.leader));
        vec![
            format!("curl -X PUT -d '{{\"value\":\"1\"}}' {}/kv/k0", self.url(leader)),
            format!("curl {}/kv/k0", self.url(follower)),
        ]
    }

    fn connections_to_a_follower(&self, writes: u64) -> u64 {
        // One extra connection polls the follower to detect restarts.
        writes.min(MAX_IN_FLIGHT as u64) + 1
    }

    fn limit_met(&self, log: &[u8]) -> Option<String> {
        let text = String::from_utf8_lossy(log);
        let (_, limit) = text.lines().find_map(|line| line.split_once(MARK))?;
        Some(limit.to_owned())
    }

    fn failover(&self) -> Option<FailoverFacts> {
        Some(FailoverFacts {
            kind: FailoverKind::ReadBack,
            none_lost_from: None,
            documented: "An acknowledged write has reached W followers. The follower with the newest write may not \
             be one of them, because replication messages can arrive out of order unless links are ordered. labnode \
             cannot promote a follower, so labctl only reads the most up-to-date one."
                .to_owned(),
        })
    }

    fn can_simulate(&self) -> bool {
        true
    }
}

#[cfg(test)]
mod tests {
    use labnode::config::NodeConfig;

    use super::*;
    use labctl_core::config::{FollowerNetwork, Network};
    use labctl_core::model::{CatchUp, LinkOrder};

    /// The leader's environment for `network`, and the configuration that it parses from it.
    fn leader(network: Network) -> (BTreeMap<String, String>, NodeConfig) {
        let experiment = Experiment { network, followers: 3.try_into().unwrap(), ..Experiment::default() };
        let environment = environment(&experiment, 1.try_into().unwrap());
        let mut variables = environment.clone();
        variables.insert("ROLE".to_owned(), "leader".to_owned());
        variables.insert("FOLLOWERS".to_owned(), "http://f1:1,http://f2:1,http://f3:1".to_owned());
        let config = NodeConfig::from_vars(|name| variables.get(name).cloned()).unwrap();
        (environment, config)
    }

    #[test]
    fn link_settings_round_trip_through_the_environment() {
        let far = FollowerNetwork {
            delay: Some("lognormal(90,0.1)".parse().unwrap()),
            ack_delay: Some("empirical(1,2,2.5)".parse().unwrap()),
            extra_ms: 3.5.try_into().unwrap(),
        };
        let overrides = [
            ("f2", FollowerNetwork { extra_ms: 1500.0.try_into().unwrap(), ..FollowerNetwork::default() }),
            ("f3", far),
        ];
        let follower = overrides.map(|(name, specific)| (name.to_owned().try_into().unwrap(), specific));
        let network = Network {
            delay: "mixture(0.38*pareto(1.05,1.51),0.62*exponential(5.46448087431694))".parse().unwrap(),
            ack_delay: Some("uniform(0.1,0.2)".parse().unwrap()),
            follower: follower.into(),
            catch_up: CatchUp::Snapshot,
            link: Some(LinkOrder::Ordered),
            coherence_ms: Some(2.5.try_into().unwrap()),
            ..Network::default()
        };
        let (_, config) = leader(network.clone());
        assert_eq!(config.links, network.links(3));
        assert_eq!(config.catch_up, CatchUp::Snapshot);
        assert_eq!((config.link_order, config.coherence), (LinkOrder::Ordered, Some(Duration::from_micros(2_500))));
        // Overrides for followers outside the cluster are not passed to the nodes.
        let more = [("f5".to_owned().try_into().unwrap(), FollowerNetwork::default())].into();
        assert_eq!(leader(Network { follower: more, ..network }).1.links.len(), 3);
    }

    #[test]
    fn uniform_delay_uses_the_min_and_max_variables() {
        let (environment, config) = leader(Network::default());
        assert_eq!((environment["MIN_DELAY_MS"].as_str(), environment["MAX_DELAY_MS"].as_str()), ("0", "1000"));
        // Empty values override any set in the user's shell.
        assert!(
            ["DELAY", "ACK_DELAY", "FOLLOWER_DELAYS", "FOLLOWER_ACK_DELAYS"]
                .iter()
                .all(|name| environment[*name].is_empty())
        );
        assert_eq!(config.links, Network::default().links(3));
        assert_eq!((config.link_order, config.coherence), (LinkOrder::Independent, None));
    }

    #[test]
    fn resource_exhaustion_is_found_after_a_log_prefix() {
        let log = format!("INFO starts\n 12:00 ERROR {MARK}reaching a follower: no descriptor\nINFO more\n");
        assert_eq!(LabNode.limit_met(log.as_bytes()).as_deref(), Some("reaching a follower: no descriptor"));
        assert_eq!(LabNode.limit_met(b"WARN replication to f1 fails: connection refused\n"), None);
    }
}
