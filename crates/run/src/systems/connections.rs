//! How sessions reach nodes: the HTTP client of every system whose nodes speak HTTP, and a pool of connections for databases.

use std::collections::BTreeMap;
use std::error::Error;
use std::net::{Ipv4Addr, Ipv6Addr};
use std::sync::{Mutex, RwLock};
use std::time::{Duration, Instant};

use futures_util::future::try_join_all;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, PercentEncode, utf8_percent_encode};

use super::limits;
use labctl_core::model::{Endpoints, NodeId, ignore_poison};

/// What stays as it is in a path, a query and a form (RFC 3986, unreserved characters).
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

/// A text as it stands in a path, a query or a form.
pub(super) fn url_encoded(text: &str) -> PercentEncode<'_> {
    utf8_percent_encode(text, ESCAPED)
}

/// How long it may take to connect.
pub(super) const CONNECT_LIMIT: Duration = Duration::from_secs(5);
/// How long a client waits before it tries again to reach a leader that takes no connections.
const RETRY_DELAY: Duration = Duration::from_millis(20);

/// A client that sends each request once, follows no redirection, and uses a connection again that was idle for less than `idle`.
/// With an `idle` of zero each request opens a connection: requests that share them also open some that stay unused.
///
/// # Errors
/// When it cannot be set up.
pub(super) fn plain_client(idle: Duration) -> reqwest::Result<reqwest::Client> {
    reqwest::Client::builder()
        .no_proxy()
        .redirect(reqwest::redirect::Policy::none())
        .retry(reqwest::retry::never())
        .tcp_nodelay(true)
        .pool_max_idle_per_host(if idle.is_zero() { 0 } else { usize::MAX })
        .pool_idle_timeout(idle)
        // Servers listen on either, and not every file of hosts names both. Port 0 stands for that of the URL.
        .resolve_to_addrs("localhost", &[(Ipv4Addr::LOCALHOST, 0).into(), (Ipv6Addr::LOCALHOST, 0).into()])
        .build()
}

/// reqwest says what failed only in an error's sources.
pub(super) fn chain(error: &reqwest::Error) -> String {
    limits::note("asking a node", error);
    let mut text = error.to_string();
    let mut source = error.source();
    while let Some(inner) = source {
        text = format!("{text}: {inner}");
        source = inner.source();
    }
    text
}

/// The base URLs of the nodes of one cluster.
#[derive(Debug)]
pub(super) struct NodeUrls(RwLock<BTreeMap<NodeId, String>>);

impl NodeUrls {
    pub(super) fn new(endpoints: &Endpoints) -> Self {
        Self(RwLock::new(endpoints.urls().collect()))
    }

    /// The URL of a path at a node.
    pub(super) fn url(&self, node: NodeId, path: &str) -> String {
        ignore_poison(self.0.read()).get(&node).cloned().unwrap_or_default() + path
    }

    /// Finds the nodes here from now on.
    pub(super) fn redirect(&self, endpoints: &Endpoints) {
        *ignore_poison(self.0.write()) = endpoints.urls().collect();
    }
}

/// What a connection is for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ConnectionPurpose {
    /// Writes, of which each may wait this long for its quorum.
    Writes(Duration),
    Questions,
}

/// A connection to one server.
pub(super) trait ServerConnection: Clone + Send {
    /// Why there is no connection.
    type Error: Send;

    /// Connects to the server at `HOST:PORT`.
    fn open(address: &str, purpose: ConnectionPurpose) -> impl Future<Output = Result<Self, Self::Error>> + Send;

    /// Whether it is known that the server has closed it.
    fn is_closed(&self) -> bool;

    /// Whether a server that could not be reached may be there in a moment, as one that is started again.
    fn may_pass(error: &Self::Error) -> bool;
}

/// Connections for writes, of which each carries one write at a time, and one for questions to each node.
#[derive(Debug)]
pub(super) struct ConnectionPool<C> {
    addresses: Mutex<BTreeMap<NodeId, String>>,
    /// Connections to the leader that carry no write at the moment.
    idle: Mutex<Vec<C>>,
    /// Connections for questions.
    asking: Mutex<BTreeMap<NodeId, C>>,
    /// How long a write may wait for its quorum.
    wait: Duration,
}

impl<C: ServerConnection> ConnectionPool<C> {
    pub(super) fn new(endpoints: &Endpoints, wait: Duration) -> Self {
        let addresses = Mutex::new(endpoints.by_node());
        Self { addresses, idle: Mutex::default(), asking: Mutex::default(), wait }
    }

    /// A connection to the leader for one write. Give it back with [`Self::keep`] once the write has been answered;
    /// otherwise drop it: a late answer must not be taken for the next write's. A leader that takes no connections is tried
    /// for as long as a write may wait.
    pub(super) async fn for_a_write(&self) -> Result<C, C::Error> {
        let deadline = Instant::now() + self.wait;
        loop {
            match self.writer().await {
                Err(error) if C::may_pass(&error) && Instant::now() + RETRY_DELAY < deadline => {
                    tokio::time::sleep(RETRY_DELAY).await;
                }
                connected => return connected,
            }
        }
    }

    /// Opens connections for writes beforehand.
    pub(super) async fn open(&self, connections: usize) -> Result<(), C::Error> {
        let opened = try_join_all((0..connections).map(|_| self.for_a_write())).await?;
        opened.into_iter().for_each(|connection| self.keep(connection));
        Ok(())
    }

    /// A connection for one write, tried once.
    pub(super) async fn writer(&self) -> Result<C, C::Error> {
        let idle = {
            let mut idle = ignore_poison(self.idle.lock());
            idle.retain(|connection| !connection.is_closed());
            idle.pop()
        };
        match idle {
            Some(connection) => Ok(connection),
            None => C::open(&self.address(NodeId::Leader), ConnectionPurpose::Writes(self.wait)).await,
        }
    }

    /// Keeps a connection for the next write.
    pub(super) fn keep(&self, connection: C) {
        ignore_poison(self.idle.lock()).push(connection);
    }

    /// A connection over which a write has been sent, if one is idle.
    pub(super) fn idle_writer(&self) -> Option<C> {
        ignore_poison(self.idle.lock()).last().cloned()
    }

    /// The connection for questions to a node.
    pub(super) async fn to(&self, node: NodeId) -> Result<C, C::Error> {
        let open = ignore_poison(self.asking.lock()).get(&node).cloned();
        if let Some(connection) = open.filter(|open| !open.is_closed()) {
            return Ok(connection);
        }
        let connection = C::open(&self.address(node), ConnectionPurpose::Questions).await?;
        ignore_poison(self.asking.lock()).insert(node, connection.clone());
        Ok(connection)
    }

    /// Closes the connection for questions to a node after an error: the next question opens another.
    pub(super) fn close(&self, node: NodeId) {
        ignore_poison(self.asking.lock()).remove(&node);
    }

    /// Finds the nodes here from now on.
    pub(super) fn redirect(&self, endpoints: &Endpoints) {
        let now = endpoints.by_node();
        let before = std::mem::replace(&mut *ignore_poison(self.addresses.lock()), now.clone());
        ignore_poison(self.asking.lock()).retain(|node, _| before.get(node) == now.get(node));
        if before.get(&NodeId::Leader) != now.get(&NodeId::Leader) {
            ignore_poison(self.idle.lock()).clear();
        }
    }

    fn address(&self, node: NodeId) -> String {
        ignore_poison(self.addresses.lock()).get(&node).cloned().unwrap_or_default()
    }
}
