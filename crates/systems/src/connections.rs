//! Connection handling shared by sessions: an HTTP client and a connection pool for databases.

use std::collections::BTreeMap;
use std::error::Error;
use std::net::{Ipv4Addr, Ipv6Addr};
use std::sync::{Mutex, RwLock};
use std::time::{Duration, Instant};

use futures_util::future::try_join_all;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, PercentEncode, utf8_percent_encode};

use super::limits;
use labctl_core::collections::CollectBTree as _;
use labctl_core::model::{Endpoints, NodeId, ignore_poison};

/// Every character except the unreserved characters of RFC 3986.
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

/// Percent-encodes text for a URL path, a query string or a form.
pub(super) fn url_encoded(text: &str) -> PercentEncode<'_> {
    utf8_percent_encode(text, ESCAPED)
}

pub(super) const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// The pause between attempts to connect to the leader.
const RETRY_DELAY: Duration = Duration::from_millis(20);

/// Creates an HTTP client that never retries or follows redirects, and reuses connections for up to `idle`.
///
/// If `idle` is zero, each request opens exactly one connection. A pooling client may open extra connections that it
/// never uses.
pub(super) fn plain_client(idle: Duration) -> reqwest::Result<reqwest::Client> {
    plain_builder(idle).build()
}

/// The settings of a [`plain_client`].
pub(super) fn plain_builder(idle: Duration) -> reqwest::ClientBuilder {
    reqwest::Client::builder()
        .no_proxy()
        .redirect(reqwest::redirect::Policy::none())
        .retry(reqwest::retry::never())
        .tcp_nodelay(true)
        // Handwritten servers often recognize `Content-Length` only in the case that curl uses.
        .http1_title_case_headers()
        .pool_max_idle_per_host(if idle.is_zero() { 0 } else { usize::MAX })
        .pool_idle_timeout(idle)
        // A server may listen on either address, and not every hosts file lists both. Port 0 means the URL's port.
        .resolve_to_addrs("localhost", &[(Ipv4Addr::LOCALHOST, 0).into(), (Ipv6Addr::LOCALHOST, 0).into()])
}

/// Formats an error with its sources, which is where reqwest puts the cause.
pub(super) fn chain(error: &reqwest::Error) -> String {
    limits::note("connecting to a node", error);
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
        Self(RwLock::new(endpoints.urls().collect_btree()))
    }

    pub(super) fn url(&self, node: NodeId, path: &str) -> String {
        ignore_poison(self.0.read()).get(&node).cloned().unwrap_or_default() + path
    }

    /// Updates the node addresses.
    pub(super) fn redirect(&self, endpoints: &Endpoints) {
        *ignore_poison(self.0.write()) = endpoints.urls().collect_btree();
    }
}

/// Determines a connection's timeouts and server-side settings.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ConnectionPurpose {
    /// Workload writes, each of which may wait this long for its quorum.
    Writes(Duration),
    Queries,
}

/// A connection to one server.
pub(super) trait ServerConnection: Clone + Send {
    type Error: Send;

    /// Connects to the server at `HOST:PORT`.
    fn open(address: &str, purpose: ConnectionPurpose) -> impl Future<Output = Result<Self, Self::Error>> + Send;

    /// Whether the server is known to have closed the connection.
    fn is_closed(&self) -> bool;

    /// Whether a connection error may clear soon, for example because the server is restarting.
    fn is_transient(error: &Self::Error) -> bool;
}

/// Exclusive connections to the leader for writes, and one shared connection per node for other queries.
#[derive(Debug)]
pub(super) struct ConnectionPool<C> {
    addresses: Mutex<BTreeMap<NodeId, String>>,
    /// Write connections that are not in use.
    idle: Mutex<Vec<C>>,
    queries: Mutex<BTreeMap<NodeId, C>>,
    /// How long a write may wait for its quorum.
    wait: Duration,
}

impl<C: ServerConnection> ConnectionPool<C> {
    pub(super) fn new(endpoints: &Endpoints, wait: Duration) -> Self {
        let addresses = Mutex::new(endpoints.by_node());
        Self { addresses, idle: Mutex::default(), queries: Mutex::default(), wait }
    }

    /// Takes a connection to the leader for one write, retrying transient errors until the write timeout.
    ///
    /// Return it with [`Self::keep`] only after the response has arrived. Otherwise drop it, so that the next write
    /// cannot receive a late response.
    pub(super) async fn writer_with_retry(&self) -> Result<C, C::Error> {
        let deadline = Instant::now() + self.wait;
        loop {
            match self.writer().await {
                Err(error) if C::is_transient(&error) && Instant::now() + RETRY_DELAY < deadline => {
                    tokio::time::sleep(RETRY_DELAY).await;
                }
                connected => return connected,
            }
        }
    }

    /// Opens write connections in advance.
    pub(super) async fn open(&self, connections: usize) -> Result<(), C::Error> {
        let opened = try_join_all((0..connections).map(|_| self.writer_with_retry())).await?;
        opened.into_iter().for_each(|connection| self.keep(connection));
        Ok(())
    }

    /// Takes a write connection without retrying.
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

    /// Returns a write connection to the pool.
    pub(super) fn keep(&self, connection: C) {
        ignore_poison(self.idle.lock()).push(connection);
    }

    /// The most recently used idle write connection, if any.
    pub(super) fn idle_writer(&self) -> Option<C> {
        ignore_poison(self.idle.lock()).last().cloned()
    }

    /// The query connection to a node, opened if necessary.
    pub(super) async fn to(&self, node: NodeId) -> Result<C, C::Error> {
        let open = ignore_poison(self.queries.lock()).get(&node).cloned();
        if let Some(connection) = open.filter(|open| !open.is_closed()) {
            return Ok(connection);
        }
        let connection = C::open(&self.address(node), ConnectionPurpose::Queries).await?;
        ignore_poison(self.queries.lock()).insert(node, connection.clone());
        Ok(connection)
    }

    /// Discards a node's query connection after an error, so that the next query reconnects.
    pub(super) fn close(&self, node: NodeId) {
        ignore_poison(self.queries.lock()).remove(&node);
    }

    /// Updates the node addresses and closes connections to nodes that moved.
    pub(super) fn redirect(&self, endpoints: &Endpoints) {
        let now = endpoints.by_node();
        let before = std::mem::replace(&mut *ignore_poison(self.addresses.lock()), now.clone());
        ignore_poison(self.queries.lock()).retain(|node, _| before.get(node) == now.get(node));
        if before.get(&NodeId::Leader) != now.get(&NodeId::Leader) {
            ignore_poison(self.idle.lock()).clear();
        }
    }

    fn address(&self, node: NodeId) -> String {
        ignore_poison(self.addresses.lock()).get(&node).cloned().unwrap_or_default()
    }
}
