//! Proxies between nodes: which links lead through one, what each is told of its link, and orders to it.
//!
//! A link joins the leader and one follower. Its writes go from leader to follower and its acknowledgements back, no
//! matter which of the two opens the connection.

mod link;

use std::collections::BTreeMap;
use std::io;
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

pub(crate) use link::mesh_environment;
pub use link::{ProxiedLink, link_between, proxied_links};

use labctl_core::model::{NodeId, ProxyOrder};

/// The argument with which labctl, and the lab's node, is a proxy.
pub const PROXY_COMMAND: &str = "proxy";
/// What a proxy prints before its address once it listens.
pub const LISTENING: &str = "listening on ";
/// What it prints before the address where it takes orders.
pub const CONTROL: &str = "control on ";
/// How long it may take until it listens.
pub const PROXY_START_LIMIT: Duration = Duration::from_secs(10);
/// What has a proxy, or a node of the lab, that is a local process end once labctl is gone.
pub const ENDS_WITH_LABCTL: (&str, &str) = ("EXIT_WITH_PARENT", "1");
/// How long a proxy may take for each step of an order.
const ORDER_LIMIT: Duration = Duration::from_secs(5);

/// The proxies of a running cluster.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Proxies {
    /// Where each takes orders, by the node of its link.
    controls: BTreeMap<NodeId, SocketAddr>,
    /// How a fault has each link pass messages; of others they pass.
    states: BTreeMap<NodeId, ProxyOrder>,
    /// Whether every proxy needs the orders for every link.
    is_mesh: bool,
}

/// A proxy did not do what it was told.
#[derive(Debug, thiserror::Error)]
#[error("{proxy} does not take orders on {control}: {source}")]
pub struct ProxyError {
    /// Its name.
    pub proxy: String,
    /// Where it takes orders.
    pub control: SocketAddr,
    /// What failed.
    pub source: io::Error,
}

impl Proxies {
    /// Notes where the proxy of a node's link takes orders.
    pub fn insert(&mut self, node: NodeId, control: SocketAddr) {
        self.controls.insert(node, control);
    }

    /// Like [`Self::insert`], but also supports mesh proxies.
    pub(crate) fn register(&mut self, link: &ProxiedLink, control: SocketAddr) {
        self.is_mesh = link.is_mesh();
        self.insert(link.node(), control);
    }

    /// Sends an order to every proxy that carries traffic of `link`.
    fn dispatch(&self, link: NodeId, control: SocketAddr, order: ProxyOrder) -> Result<(), ProxyError> {
        if !self.is_mesh {
            return send(link, control, |stream| order.send(stream));
        }
        // A mesh has no link between clients and the leader.
        let Some(index) = link.follower_index() else { return Ok(()) };
        self.controls
            .iter()
            .try_for_each(|(node, control)| send(*node, *control, |stream| order.send_to_mesh(index + 1, stream)))
    }

    /// Gives an order to the proxies of all links that lead to a node or away from it: for the leader these are all.
    /// The order is in force when this returns; it blocks until then.
    ///
    /// # Errors
    /// When a proxy cannot be reached, or does not confirm in time.
    pub fn order(&mut self, node: NodeId, order: ProxyOrder) -> Result<(), ProxyError> {
        for (link, control) in self.links_of(node) {
            self.dispatch(link, control, order)?;
            if matches!(order, ProxyOrder::Pass | ProxyOrder::Cut | ProxyOrder::Mute | ProxyOrder::Slow { .. }) {
                self.states.insert(link, order);
            }
        }
        Ok(())
    }

    /// Has all links of a node hold what is on its way, until [`Self::drop_held`]: a node takes a while to end, and what it
    /// had sent would arrive meanwhile.
    pub fn hold(&self, node: NodeId) -> Result<(), ProxyError> {
        self.links_of(node).into_iter().try_for_each(|(link, control)| self.dispatch(link, control, ProxyOrder::Cut))
    }

    /// Drops what the links of a node hold, resets their connections, and has them pass messages as before.
    pub fn drop_held(&self, node: NodeId) -> Result<(), ProxyError> {
        self.links_of(node).into_iter().try_for_each(|(link, control)| {
            self.dispatch(link, control, ProxyOrder::Drop)?;
            self.dispatch(link, control, self.states.get(&link).copied().unwrap_or(ProxyOrder::Pass))
        })
    }

    /// The proxies of all links that lead to a node or away from it.
    fn links_of(&self, node: NodeId) -> Vec<(NodeId, SocketAddr)> {
        let concerned = self.controls.iter().filter(|(link, _)| node.is_leader() || **link == node);
        concerned.map(|(link, control)| (*link, *control)).collect()
    }

    /// Gives an order to all proxies, as [`Self::order`].
    pub fn order_all(&self, order: ProxyOrder) -> Result<(), ProxyError> {
        self.controls.iter().try_for_each(|(link, control)| self.dispatch(*link, *control, order))
    }
}

fn send(
    link: NodeId,
    control: SocketAddr,
    exchange: impl FnOnce(TcpStream) -> io::Result<()>,
) -> Result<(), ProxyError> {
    let sent = || {
        let stream = TcpStream::connect_timeout(&control, ORDER_LIMIT)?;
        // The order is one small packet, which must not wait for more.
        stream.set_nodelay(true)?;
        stream.set_read_timeout(Some(ORDER_LIMIT))?;
        stream.set_write_timeout(Some(ORDER_LIMIT))?;
        exchange(stream)
    };
    sent().map_err(|source| ProxyError { proxy: link::name(link), control, source })
}
