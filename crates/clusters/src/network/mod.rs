//! Configures and controls the proxies that delay or cut the links between nodes.
//!
//! A link connects the leader and one follower. Writes flow to the follower and acknowledgements flow back, regardless
//! of which side opens the connection.

mod link;

use std::collections::BTreeMap;
use std::io;
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

pub(crate) use link::mesh_environment;
pub use link::{ProxiedLink, kill_holds_links, link_between, proxied_links};

use labctl_core::model::{NodeId, ProxyOrder};

/// The subcommand that runs labctl or labnode as a proxy.
pub(crate) const PROXY_COMMAND: &str = "proxy";
/// The prefix of the output line with a proxy's listening address.
pub const LISTENING: &str = "listening on ";
/// The prefix of the output line with a proxy's control address.
pub const CONTROL: &str = "control on ";
/// The time allowed until a proxy listens.
pub(crate) const PROXY_START_LIMIT: Duration = Duration::from_secs(10);
/// The environment variable that makes a local proxy or labnode exit with its parent.
pub(crate) const ENDS_WITH_LABCTL: (&str, &str) = ("EXIT_WITH_PARENT", "1");
/// The timeout for each of connecting, sending a command and reading the reply.
const ORDER_LIMIT: Duration = Duration::from_secs(5);

/// The proxies of a running cluster.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Proxies {
    /// The control address of the proxy on each node's link.
    controls: BTreeMap<NodeId, SocketAddr>,
    /// The last mode set on each link. Links without an entry pass traffic normally.
    states: BTreeMap<NodeId, ProxyOrder>,
    /// Whether every proxy needs the commands for every link.
    is_mesh: bool,
}

/// A proxy did not confirm a command.
#[derive(Debug, thiserror::Error)]
#[error("{proxy} did not accept a command on {control}: {source}")]
pub struct ProxyError {
    /// The proxy's name.
    pub proxy: String,
    pub control: SocketAddr,
    pub source: io::Error,
}

impl Proxies {
    /// Records the control address of the proxy on a node's link.
    pub fn insert(&mut self, node: NodeId, control: SocketAddr) {
        self.controls.insert(node, control);
    }

    /// Like [`Self::insert`], but also supports mesh proxies.
    pub(crate) fn register(&mut self, link: &ProxiedLink, control: SocketAddr) {
        self.is_mesh = link.is_mesh();
        self.insert(link.node(), control);
    }

    /// Sends a command to every proxy that carries traffic of `link`.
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

    /// Sends a command to the proxies on a node's links, which for the leader are all links. Blocks until it takes
    /// effect.
    ///
    /// # Errors
    /// If a proxy is unreachable or does not confirm in time.
    pub fn order(&mut self, node: NodeId, order: ProxyOrder) -> Result<(), ProxyError> {
        for (link, control) in self.links_of(node) {
            self.dispatch(link, control, order)?;
            if matches!(order, ProxyOrder::Pass | ProxyOrder::Cut | ProxyOrder::Mute | ProxyOrder::Slow { .. }) {
                self.states.insert(link, order);
            }
        }
        Ok(())
    }

    /// Holds the data in transit on a node's links until [`Self::drop_held`]. Killing a node takes time, during which
    /// its data would otherwise still be delivered.
    pub fn hold(&self, node: NodeId) -> Result<(), ProxyError> {
        self.links_of(node).into_iter().try_for_each(|(link, control)| self.dispatch(link, control, ProxyOrder::Cut))
    }

    /// Discards the held data, resets the connections and restores each link's previous mode.
    pub fn drop_held(&self, node: NodeId) -> Result<(), ProxyError> {
        self.links_of(node).into_iter().try_for_each(|(link, control)| {
            self.dispatch(link, control, ProxyOrder::Drop)?;
            self.dispatch(link, control, self.states.get(&link).copied().unwrap_or(ProxyOrder::Pass))
        })
    }

    /// The proxies on a node's links.
    fn links_of(&self, node: NodeId) -> Vec<(NodeId, SocketAddr)> {
        let concerned = self.controls.iter().filter(|(link, _)| node.is_leader() || **link == node);
        concerned.map(|(link, control)| (*link, *control)).collect()
    }

    /// Sends a command to all proxies. See [`Self::order`].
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
        // Disable Nagle's algorithm, which could delay the short command.
        stream.set_nodelay(true)?;
        stream.set_read_timeout(Some(ORDER_LIMIT))?;
        stream.set_write_timeout(Some(ORDER_LIMIT))?;
        exchange(stream)
    };
    sent().map_err(|source| ProxyError { proxy: link::name(link), control, source })
}
