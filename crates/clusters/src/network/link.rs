//! Decides which links need a proxy, and configures each proxy.

use std::collections::BTreeMap;

use labctl_core::config::{BackendChoice, Experiment, Fault};
use labctl_core::model::{Dialer, Distribution, LinkDelays, NodeAction, NodeId};

/// A link that passes through a proxy. If nodes connect [in both directions](Dialer::Both), the leader advertises a
/// single address, so one proxy serves all of its links.
#[derive(Debug, Clone, PartialEq)]
pub struct ProxiedLink {
    node: NodeId,
    dialer: Dialer,
    /// `None` if the system injects its own delays, or if this is the client link, which has no delay.
    delays: Option<LinkDelays>,
    seed: u64,
    /// How long each sampled delay stays in effect. Empty for the default.
    coherence_ms: String,
}

impl ProxiedLink {
    /// The link's follower. For the client link and for a shared proxy, this is the leader.
    pub fn node(&self) -> NodeId {
        self.node
    }

    /// The name of the link, and of its proxy's service, process and log: `link-f1`.
    pub fn name(&self) -> String {
        name(self.node)
    }

    /// Whether clients connect to the proxy.
    pub(crate) fn is_for_clients(&self) -> bool {
        self.node.is_leader() && !matches!(self.dialer, Dialer::Both | Dialer::Mesh)
    }

    /// Whether the proxy belongs to a [mesh](Dialer::Mesh), in which it also carries traffic of other links.
    pub(crate) fn is_mesh(&self) -> bool {
        self.dialer == Dialer::Mesh
    }

    /// The node that connects to the proxy, or `None` if clients or several nodes connect to it.
    pub fn from(&self) -> Option<NodeId> {
        match (self.node, self.dialer) {
            (NodeId::Leader, _) | (_, Dialer::All | Dialer::Mesh) => None,
            (NodeId::Follower(_), Dialer::Leader) => Some(NodeId::Leader),
            (follower @ NodeId::Follower(_), Dialer::Follower | Dialer::Both) => Some(follower),
        }
    }

    /// The node to which the proxy connects.
    pub fn to(&self) -> NodeId {
        match self.dialer {
            Dialer::Leader | Dialer::All | Dialer::Mesh => self.node,
            Dialer::Follower | Dialer::Both => NodeId::Leader,
        }
    }

    /// Whether the target node advertises the proxy's address, so that all other nodes connect through the proxy.
    fn is_for_all_nodes(&self) -> bool {
        matches!(self.dialer, Dialer::Both | Dialer::All | Dialer::Mesh)
    }

    /// Whether the proxy must use the target's port on a different IP address. This is needed if nodes advertise an
    /// address without a port.
    pub(crate) fn has_port_of_node(&self) -> bool {
        self.dialer == Dialer::All
    }

    /// Whether connections from `from` to `to` use this proxy. `from` is `None` for clients.
    fn carries(&self, from: Option<NodeId>, to: NodeId) -> bool {
        let is_taken = if self.is_for_all_nodes() { from.is_some() } else { from == self.from() };
        is_taken && to == self.to()
    }

    /// The proxy's environment. The target, listening and control addresses have the form `HOST:PORT`.
    pub fn environment(&self, to: &str, listen: &str, control: &str) -> BTreeMap<String, String> {
        // On the client link, the connecting side sends the writes.
        let dialer_writes = self.is_for_clients() || matches!(self.dialer, Dialer::Leader | Dialer::All);
        let text = |delay: Option<&Distribution>| delay.map(ToString::to_string).unwrap_or_default();
        let (write, ack) = self.delays.as_ref().map_or((None, None), |link| (Some(&link.write), link.ack.as_ref()));
        // Set every variable, to override any inherited from a node's service definition. An empty value means unset.
        let variables = [
            ("NODE_NAME", self.name()),
            ("PROXY_TO", to.to_owned()),
            ("LISTEN_ADDR", listen.to_owned()),
            ("CONTROL_ADDR", control.to_owned()),
            ("WRITES_FROM", if dialer_writes { "dialer" } else { "target" }.to_owned()),
            ("DELAY", text(write)),
            ("ACK_DELAY", text(ack)),
            ("DELAY_SEED", self.seed.to_string()),
            ("REPLICATION_COHERENCE_MS", self.coherence_ms.clone()),
        ];
        variables.into_iter().map(|(name, value)| (name.to_owned(), value)).collect()
    }
}

/// The name of the proxy on a node's link.
pub(super) fn name(node: NodeId) -> String {
    format!("link-{node}")
}

/// The links that need a proxy, in node order.
///
/// Every follower link needs one, unless the system injects its own delays. In that case only links affected by a fault
/// do, and a fault on the leader affects all links. See also [`kill_holds_links`]. With [`Dialer::Both`], all links share one proxy and one delay.
pub fn proxied_links(experiment: &Experiment, dialer: Dialer, own_delays: bool) -> Vec<ProxiedLink> {
    let followers = experiment.followers;
    let links = if own_delays { Vec::new() } else { experiment.network.links(followers.get()) };
    let seed = experiment.seed;
    let coherence_ms = experiment.network.coherence_ms.map(|ms| ms.to_string()).unwrap_or_default();
    if dialer == Dialer::Both {
        return vec![ProxiedLink {
            node: NodeId::Leader,
            dialer,
            delays: links.into_iter().next(),
            seed,
            coherence_ms,
        }];
    }
    let mut delays: BTreeMap<NodeId, LinkDelays> = NodeId::followers(followers).zip(links).collect();
    let holds_all = kill_holds_links(experiment, own_delays);
    let is_disturbed = |node: NodeId| {
        holds_all && !node.is_leader()
            || experiment.faults.iter().any(|fault| affects_link(fault, node, experiment.backend))
    };
    let link = |node| match delays.remove(&node) {
        None if dialer != Dialer::Mesh && !is_disturbed(node) => None,
        delays => Some(ProxiedLink { node, dialer, delays, seed, coherence_ms: coherence_ms.clone() }),
    };
    NodeId::all(followers).filter_map(link).collect()
}

/// Whether proxies stop all replication when labctl begins to kill the leader. They hold either every link or none: the loss
/// would be too high on a held link while writes continue, and too low on a direct link while writes are held.
pub fn kill_holds_links(experiment: &Experiment, own_delays: bool) -> bool {
    let has_proxy = experiment.faults.iter().any(|fault| affects_link(fault, fault.node, experiment.backend));
    experiment.killed().any(NodeId::is_leader) && (has_proxy || !own_delays)
}

/// The proxied link from `from` (`None` for clients) to `to`, or `None` if the connection is direct.
pub fn link_between(links: &[ProxiedLink], from: Option<NodeId>, to: NodeId) -> Option<&ProxiedLink> {
    links.iter().find(|link| link.carries(from, to))
}

/// Whether a fault needs a proxy on a node's link. On a swarm a kill takes seconds, so the link is cut first.
fn affects_link(fault: &Fault, node: NodeId, backend: BackendChoice) -> bool {
    let is_slow_kill = backend.spans_machines() && fault.kind.acts().contains(&NodeAction::Kill);
    (fault.kind.works_on_links() || is_slow_kill) && (fault.node.is_leader() || fault.node == node)
}

/// The additional environment of every proxy in a [mesh](Dialer::Mesh): all node addresses and link delays. Empty for
/// other topologies.
pub(crate) fn mesh_environment(links: &[ProxiedLink], address: impl Fn(NodeId) -> String) -> BTreeMap<String, String> {
    if !links.iter().any(ProxiedLink::is_mesh) {
        return BTreeMap::new();
    }
    let members: Vec<String> = links.iter().map(|link| address(link.node)).collect();
    let mut variables = BTreeMap::from([("MESH_MEMBERS".to_owned(), members.join(","))]);
    for (member, link) in links.iter().enumerate() {
        let Some(LinkDelays { write, ack }) = &link.delays else { continue };
        variables.insert(format!("DELAY_{member}"), write.to_string());
        variables.extend(ack.iter().map(|ack| (format!("ACK_DELAY_{member}"), ack.to_string())));
    }
    variables
}

#[cfg(test)]
mod tests {
    use super::*;
    use labctl_core::config::{CutFrom, FaultKind, FollowerNetwork, Network, Trigger};

    fn fault(node: &str, kind: FaultKind) -> Fault {
        Fault { at: Trigger::Write(1), node: node.parse().unwrap(), kind, until: None }
    }

    fn cut(node: &str) -> Fault {
        fault(node, FaultKind::Partition { from: CutFrom::All })
    }

    fn experiment(network: Network, faults: Vec<Fault>) -> Experiment {
        Experiment { network, faults, followers: 3.try_into().unwrap(), ..Experiment::default() }
    }

    /// Only f2 has delays: 5 ms for writes and 2 ms for acknowledgements.
    fn only_f2_takes_time() -> Network {
        let far = FollowerNetwork {
            ack_delay: Some("constant(2)".parse().unwrap()),
            extra_ms: 5.0.try_into().unwrap(),
            ..FollowerNetwork::default()
        };
        Network {
            delay: "constant(0)".parse().unwrap(),
            follower: [(NodeId::Follower(1), far)].into(),
            ..Network::default()
        }
    }

    fn names(links: &[ProxiedLink]) -> Vec<String> {
        links.iter().map(ProxiedLink::name).collect()
    }

    #[test]
    fn a_kill_of_the_leader_holds_every_link_or_none() {
        let kill = fault("leader", FaultKind::Kill);
        for (faults, proxies) in [(vec![kill.clone()], 0), (vec![cut("f2")], 1), (vec![cut("f2"), kill], 3)] {
            let experiment = experiment(Network::default(), faults);
            assert_eq!(proxied_links(&experiment, Dialer::Leader, true).len(), proxies);
            assert_eq!(kill_holds_links(&experiment, true), proxies == 3);
        }
    }

    #[test]
    fn a_system_with_its_own_delays_needs_proxies_only_for_faults() {
        let links = |faults| names(&proxied_links(&experiment(Network::default(), faults), Dialer::Leader, true));
        assert_eq!(links(vec![fault("f1", FaultKind::Kill)]), [""; 0]);
        assert_eq!(links(vec![fault("f2", FaultKind::Slow { delay_ms: 9 }), cut("f2")]), ["link-f2"]);
        assert_eq!(links(vec![cut("leader")]), ["link-leader", "link-f1", "link-f2", "link-f3"]);
    }

    #[test]
    fn on_a_swarm_a_node_that_is_killed_has_a_proxy_too() {
        let kill = experiment(Network::default(), vec![fault("f1", FaultKind::Kill)]);
        let on_swarm = Experiment { backend: BackendChoice::Swarm, ..kill };
        assert_eq!(names(&proxied_links(&on_swarm, Dialer::Leader, true)), ["link-f1"]);
    }

    #[test]
    fn other_systems_have_a_proxy_on_every_link() {
        let links = |faults| names(&proxied_links(&experiment(Network::default(), faults), Dialer::Follower, false));
        assert_eq!(links(Vec::new()), ["link-f1", "link-f2", "link-f3"]);
        assert_eq!(links(vec![cut("f1")]), ["link-f1", "link-f2", "link-f3"]);
        assert_eq!(links(vec![cut("leader")]), ["link-leader", "link-f1", "link-f2", "link-f3"]);
    }

    #[test]
    fn the_proxy_environment_contains_addresses_and_delays() {
        let variables = |dialer, own_delays, link: usize| {
            let links = proxied_links(&experiment(only_f2_takes_time(), vec![cut("leader")]), dialer, own_delays);
            let variables = links[link].environment("f2:8000", "0.0.0.0:8000", "0.0.0.0:9000");
            ["NODE_NAME", "WRITES_FROM", "DELAY", "ACK_DELAY"].map(|name| variables[name].clone())
        };
        assert_eq!(variables(Dialer::Leader, false, 2), ["link-f2", "dialer", "5+constant(0)", "constant(2)"]);
        assert_eq!(variables(Dialer::Follower, false, 2), ["link-f2", "target", "5+constant(0)", "constant(2)"]);
        assert_eq!(variables(Dialer::Follower, false, 3), ["link-f3", "target", "constant(0)", ""]);
        assert_eq!(
            variables(Dialer::Leader, true, 2),
            ["link-f2", "dialer", "", ""],
            "a node's own delays are not its"
        );
        assert_eq!(variables(Dialer::Follower, false, 0), ["link-leader", "dialer", "", ""]);
        let variables = |network: Network| {
            let link = &proxied_links(&experiment(network, Vec::new()), Dialer::Leader, false)[0];
            let variables = link.environment("f1:8000", "0.0.0.0:8000", "0.0.0.0:9000");
            ["PROXY_TO", "LISTEN_ADDR", "CONTROL_ADDR", "DELAY_SEED", "REPLICATION_COHERENCE_MS"]
                .map(|name| variables[name].clone())
        };
        assert_eq!(variables(Network::default()), ["f1:8000", "0.0.0.0:8000", "0.0.0.0:9000", "42", ""]);
        let coherent = Network { coherence_ms: Some(2.5.try_into().unwrap()), ..Network::default() };
        assert_eq!(variables(coherent)[4], "2.5");
    }

    #[test]
    fn nodes_that_connect_both_ways_reach_their_leader_through_one_proxy() {
        let links = proxied_links(&experiment(only_f2_takes_time(), Vec::new()), Dialer::Both, false);
        assert_eq!(names(&links), ["link-leader"]);
        assert!(!links[0].is_for_clients());
        let variables = links[0].environment("leader:1", "0.0.0.0:1", "0.0.0.0:9000");
        assert_eq!((variables["WRITES_FROM"].as_str(), variables["DELAY"].as_str()), ("target", "constant(0)"));
        let (leader, f1, f2) = (NodeId::Leader, NodeId::Follower(0), NodeId::Follower(1));
        let between = |from, to| link_between(&links, from, to).is_some();
        // This includes the leader, because all nodes must be configured with the same leader address.
        assert!([leader, f1, f2].iter().all(|from| between(Some(*from), leader)));
        assert!(!between(None, leader) && !between(Some(leader), f1) && !between(Some(f2), f1));
    }

    #[test]
    fn a_proxy_forwards_to_the_accepting_side() {
        let all = |dialer| proxied_links(&experiment(Network::default(), vec![cut("leader")]), dialer, true);
        let (leader, f3) = (NodeId::Leader, NodeId::Follower(2));
        let between = |dialer, from, to| link_between(&all(dialer), from, to).map(ProxiedLink::node);
        for dialer in [Dialer::Leader, Dialer::Follower] {
            assert_eq!(between(dialer, None, leader), Some(leader));
            assert_eq!(between(dialer, None, f3), None, "clients reach followers directly");
        }
        assert_eq!(between(Dialer::Leader, Some(leader), f3), Some(f3));
        assert_eq!(between(Dialer::Leader, Some(f3), leader), None);
        assert_eq!(between(Dialer::Follower, Some(f3), leader), Some(f3));
        assert_eq!(between(Dialer::Follower, Some(leader), f3), None);
    }
}
