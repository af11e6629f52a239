//! A connection pool for protocols that carry one request per connection at a time.

use std::collections::BTreeMap;
use std::io;
use std::sync::Mutex;

use tokio::net::TcpStream;
use tokio::time::timeout;

use super::connections::CONNECT_TIMEOUT;
use super::limits;
use labctl_core::model::{Endpoints, NodeId, ignore_poison};

/// The address and idle connections of each node.
///
/// Return a connection only after its response has been read. Otherwise the next request could receive that response.
#[derive(Debug)]
pub(super) struct ExclusivePool {
    addresses: Mutex<BTreeMap<NodeId, String>>,
    idle: Mutex<BTreeMap<NodeId, Vec<TcpStream>>>,
}

impl ExclusivePool {
    pub(super) fn new(endpoints: &Endpoints) -> Self {
        Self { addresses: Mutex::new(endpoints.by_node()), idle: Mutex::default() }
    }

    /// Takes an idle connection, discarding any that the server has closed.
    pub(super) fn take(&self, node: NodeId) -> Option<TcpStream> {
        let mut idle = ignore_poison(self.idle.lock());
        let streams = idle.get_mut(&node)?;
        std::iter::from_fn(|| streams.pop())
            .find(|stream| stream.try_read(&mut [0]).is_err_and(|error| error.kind() == io::ErrorKind::WouldBlock))
    }

    /// Opens a new connection.
    pub(super) async fn connect(&self, node: NodeId) -> io::Result<TcpStream> {
        let address = ignore_poison(self.addresses.lock()).get(&node).cloned().unwrap_or_default();
        let connected = timeout(CONNECT_TIMEOUT, TcpStream::connect(address)).await?;
        let stream = connected.inspect_err(|error| limits::note("connecting to a node", error))?;
        stream.set_nodelay(true)?;
        Ok(stream)
    }

    pub(super) fn put(&self, node: NodeId, stream: TcpStream) {
        ignore_poison(self.idle.lock()).entry(node).or_default().push(stream);
    }

    /// Updates the node addresses and closes idle connections to nodes that moved.
    pub(super) fn redirect(&self, endpoints: &Endpoints) {
        let current = endpoints.by_node();
        let previous = std::mem::replace(&mut *ignore_poison(self.addresses.lock()), current.clone());
        ignore_poison(self.idle.lock()).retain(|node, _| previous.get(node) == current.get(node));
    }
}
