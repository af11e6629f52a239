//! The HTTP client for labnode.

use std::sync::{Arc, RwLock};
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::try_join_all;
use http_body_util::Full;
use hyper::Request;
use hyper::header::{CONTENT_TYPE, HOST};
use labnode::http_connection::{HttpAnswer, HttpConnection, IdleConnections, NoHttpAnswer};
use labnode::wire::{
    FollowerRecord, Health, LeaderRecord, Put, Replicate, StoreDump, TraceDump, TraceQuery, Value, WRITE_ID_HEADER,
};
use reqwest::StatusCode;
use serde::de::DeserializeOwned;
use tokio::time::timeout;

use super::client::{ANSWER_MARGIN, Client, READ_LIMIT, from_response, unanswered};
use crate::connections::{NodeUrls, chain, plain_client, url_encoded};
use crate::session::{PlannedWrite, SessionError, WriteAnswer};
use labctl_core::model::{Endpoints, NodeId, ignore_poison};

const HEALTH_TIMEOUT: Duration = Duration::from_secs(2);
/// How long an idle connection may be reused. A node closes idle connections after
/// [`labnode::server::HEADER_DEADLINE`]. A write sent at that moment would have an unknown outcome even though the node
/// is healthy.
const IDLE_TIMEOUT: Duration = Duration::from_secs(10);
/// The timeout for receiving a complete dump.
const DUMP_TIMEOUT: Duration = Duration::from_secs(60);

/// The activity named in the error if labctl exhausts an operating system resource.
const PURPOSE: &str = "connecting to a node";

/// An HTTP client for the nodes of one cluster. Clones share their connections.
#[derive(Debug, Clone)]
pub struct LabNodeClient {
    /// Used for all requests except writes to the leader.
    client: reqwest::Client,
    urls: Arc<NodeUrls>,
    writes: Arc<KeepAlive>,
    write_limit: Duration,
}

impl LabNodeClient {
    /// Creates a client. `write_limit` is the leader's write timeout.
    ///
    /// # Errors
    /// Fails if the HTTP client cannot be created.
    pub fn new(endpoints: &Endpoints, write_limit: Duration) -> Result<Self, SessionError> {
        Self::with_idle_limit(endpoints, write_limit, IDLE_TIMEOUT)
    }

    fn with_idle_limit(endpoints: &Endpoints, write_limit: Duration, idle: Duration) -> Result<Self, SessionError> {
        let client = plain_client(idle).map_err(|error| unanswered(NodeId::Leader, "/", chain(&error)))?;
        let urls = Arc::new(NodeUrls::new(endpoints));
        let writes = Arc::new(KeepAlive::new(endpoints.leader.as_str(), idle));
        Ok(Self { client, urls, writes, write_limit: write_limit + ANSWER_MARGIN })
    }

    async fn get<T: DeserializeOwned>(&self, node: NodeId, path: &str, limit: Duration) -> Result<T, SessionError> {
        let found = self.get_optional(node, path, limit).await?;
        found.ok_or_else(|| unanswered(node, path, "status 404"))
    }

    /// Returns the parsed response body, or `None` for status 404.
    async fn get_optional<T: DeserializeOwned>(
        &self,
        node: NodeId,
        path: &str,
        limit: Duration,
    ) -> Result<Option<T>, SessionError> {
        let fail = |reason: String| unanswered(node, path, reason);
        let request = self.client.get(self.urls.url(node, path)).timeout(limit);
        let response = request.send().await.map_err(|error| fail(chain(&error)))?;
        let status = response.status();
        let body = response.bytes().await.map_err(|error| fail(chain(&error)))?;
        match status {
            StatusCode::NOT_FOUND => Ok(None),
            status if status.is_success() => {
                serde_json::from_slice(&body).map(Some).map_err(|error| fail(format!("malformed response: {error}")))
            }
            status => Err(fail(format!("status {}", status.as_u16()))),
        }
    }
}

impl Client for LabNodeClient {
    async fn put(&self, write: &PlannedWrite) -> WriteAnswer {
        let built = Request::put(format!("/kv/{}", url_encoded(&write.key)))
            .header(HOST, self.writes.address())
            .header(CONTENT_TYPE, "application/json")
            .header(WRITE_ID_HEADER, write.id.get());
        let body = serde_json::to_vec(&Put { value: write.value.clone() });
        let request = match body.map(|body| built.body(Full::from(body))) {
            Ok(Ok(request)) => request,
            Ok(Err(error)) => return WriteAnswer::none(error.to_string()),
            Err(error) => return WriteAnswer::none(error.to_string()),
        };
        match timeout(self.write_limit, self.writes.send(request)).await {
            Ok(Ok(answer)) => from_response(answer.status, &answer.body),
            Ok(Err(error)) => WriteAnswer { http_status: error.status, ..WriteAnswer::none(error.reason) },
            Err(_elapsed) => WriteAnswer::none(format!("no response within {} s", self.write_limit.as_secs_f64())),
        }
    }

    async fn put_at(&self, node: NodeId, write: &PlannedWrite) -> Option<WriteAnswer> {
        let url = self.urls.url(node, &format!("/kv/{}", url_encoded(&write.key)));
        let request = self.client.put(url).json(&Put { value: write.value.clone() }).timeout(self.write_limit);
        let answer = async {
            let response = request.send().await?;
            Ok::<_, reqwest::Error>((response.status().as_u16(), response.bytes().await?))
        };
        Some(match answer.await {
            Ok((status, body)) => from_response(status, &body),
            Err(error) => WriteAnswer::none(chain(&error)),
        })
    }

    async fn open_for_writes(&self, connections: usize) -> Result<(), SessionError> {
        let request = Request::get("/health").header(HOST, self.writes.address()).body(Full::default());
        let request = request.map_err(|error| SessionError::new(NodeId::Leader, "connect", error.to_string()))?;
        let opened = timeout(HEALTH_TIMEOUT, self.writes.open(connections, &request)).await;
        let reason = match opened {
            Ok(Ok(())) => return Ok(()),
            Ok(Err(error)) => error.reason,
            Err(_elapsed) => format!("no connection within {} s", HEALTH_TIMEOUT.as_secs()),
        };
        Err(SessionError::new(NodeId::Leader, "connect", reason))
    }

    async fn value(&self, node: NodeId, key: &str) -> Result<Option<Value>, SessionError> {
        self.get_optional(node, &format!("/kv/{}", url_encoded(key)), READ_LIMIT).await
    }

    async fn replicate(&self, node: NodeId, key: &str, body: &Replicate) -> Result<(), SessionError> {
        let url = self.urls.url(node, &format!("/replicate/{}", url_encoded(key)));
        let request = self.client.post(url).json(body).timeout(READ_LIMIT);
        // Reading the body returns the connection to the pool.
        let response = async { request.send().await?.error_for_status()?.bytes().await };
        response.await.map(drop).map_err(|error| SessionError::new(node, "read repair", chain(&error)))
    }

    async fn health(&self, node: NodeId) -> Result<Health, SessionError> {
        self.get(node, "/health", HEALTH_TIMEOUT).await
    }

    async fn store(&self, node: NodeId) -> Result<StoreDump, SessionError> {
        self.get(node, "/debug/store", DUMP_TIMEOUT).await
    }

    async fn leader_trace(&self, query: TraceQuery) -> Result<TraceDump<LeaderRecord>, SessionError> {
        self.get(NodeId::Leader, &query.path(), DUMP_TIMEOUT).await
    }

    async fn follower_trace(&self, node: NodeId, query: TraceQuery) -> Result<TraceDump<FollowerRecord>, SessionError> {
        self.get(node, &query.path(), DUMP_TIMEOUT).await
    }

    fn redirect(&self, endpoints: &Endpoints) {
        self.urls.redirect(endpoints);
        self.writes.redirect(&endpoints.leader);
    }
}

/// A pool of keep-alive connections for writes to the leader.
#[derive(Debug)]
struct KeepAlive {
    /// `host:port`.
    address: RwLock<String>,
    idle: IdleConnections,
}

impl KeepAlive {
    /// Creates an empty pool that discards connections after they have been idle for `idle_limit`.
    fn new(address: impl Into<String>, idle_limit: Duration) -> Self {
        Self { address: RwLock::new(address.into()), idle: IdleConnections::new(idle_limit) }
    }

    /// The value of the `Host` header.
    fn address(&self) -> String {
        ignore_poison(self.address.read()).clone()
    }

    /// Switches to a new address and closes idle connections to the old one.
    fn redirect(&self, address: &str) {
        let mut current = ignore_poison(self.address.write());
        if *current != address {
            address.clone_into(&mut current);
            self.idle.clear();
        }
    }

    /// Opens connections in advance and sends `request` over each. Connecting is not enough, because Docker's port
    /// forwarder accepts a connection before it has connected to the container.
    async fn open(&self, connections: usize, request: &Request<Full<Bytes>>) -> Result<(), NoHttpAnswer> {
        let address = self.address();
        let open = async || {
            let mut connection = HttpConnection::open(&address, PURPOSE).await?;
            connection.exchange(request.clone()).await.map(|_| connection)
        };
        let opened = try_join_all((0..connections).map(|_| open())).await?;
        opened.into_iter().for_each(|connection| self.idle.put(connection));
        Ok(())
    }

    /// Sends a request and waits for the complete response. A failed request is never retried.
    async fn send(&self, request: Request<Full<Bytes>>) -> Result<HttpAnswer, NoHttpAnswer> {
        let mut connection = match self.idle.take() {
            Some(connection) => connection,
            None => HttpConnection::open(&self.address(), PURPOSE).await?,
        };
        let answer = connection.exchange(request).await?;
        self.idle.put(connection);
        Ok(answer)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};
    use std::time::Instant;

    use labnode::server::HEADER_DEADLINE;
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
    use tokio::net::{TcpListener, TcpStream};

    use super::*;
    use labctl_core::data::WriteOutcome;
    use labctl_core::model::WriteId;

    /// The idle timeout of the test server.
    const SERVER_LIMIT: Duration = Duration::from_millis(400);

    /// Responds to requests, but closes the connection if one arrives after more than [`SERVER_LIMIT`] of idle time.
    /// This imitates an idle timeout that fires while the request is in transit.
    async fn answer(mut stream: TcpStream) {
        let mut last: Option<Instant> = None;
        let mut buffer = [0; 4096];
        while matches!(stream.read(&mut buffer).await, Ok(1..)) {
            if last.is_some_and(|last| last.elapsed() > SERVER_LIMIT) {
                return;
            }
            let body = r#"{"status":"ok","key":"k0","value":"v","version":1,"acks":1,"required":1}"#;
            let head = format!("HTTP/1.1 200 OK\r\ncontent-length: {}\r\n\r\n", body.len());
            stream.write_all((head + body).as_bytes()).await.unwrap();
            last = Some(Instant::now());
        }
    }

    /// The outcome of a write sent after a pause longer than the server's idle timeout.
    async fn write_after_a_pause(idle: Duration) -> WriteOutcome {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let leader = listener.local_addr().unwrap().to_string();
        tokio::spawn(async move {
            loop {
                let (stream, _) = listener.accept().await.unwrap();
                tokio::spawn(answer(stream));
            }
        });
        let endpoints = Endpoints { leader, followers: Vec::new() };
        let client = LabNodeClient::with_idle_limit(&endpoints, Duration::from_secs(5), idle).unwrap();
        let write = PlannedWrite { id: WriteId::new(0), key: "k0".into(), value: "v".into() };
        assert_eq!(client.put(&write).await.outcome, WriteOutcome::Ok);
        tokio::time::sleep(SERVER_LIMIT * 2).await;
        client.put(&write).await.outcome
    }

    #[tokio::test]
    async fn idle_connections_expire_before_the_node_closes_them() {
        assert!(IDLE_TIMEOUT * 2 < HEADER_DEADLINE, "a node closes connections in use");
        assert_eq!(write_after_a_pause(SERVER_LIMIT / 2).await, WriteOutcome::Ok);
        // A client timeout above the server's, such as reqwest's default of 90 s, loses the response.
        assert_eq!(write_after_a_pause(SERVER_LIMIT * 100).await, WriteOutcome::Unknown);
    }

    /// Starts a server that responds to every request. Returns its address and its request counter.
    async fn peer() -> (String, Arc<AtomicUsize>) {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let requests = Arc::new(AtomicUsize::new(0));
        let count = Arc::clone(&requests);
        tokio::spawn(async move {
            while let Ok((mut stream, _)) = listener.accept().await {
                let count = Arc::clone(&count);
                tokio::spawn(async move {
                    while matches!(stream.read(&mut [0; 4_096]).await, Ok(1..)) {
                        count.fetch_add(1, Ordering::Relaxed);
                        stream.write_all(b"HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n").await.unwrap();
                    }
                });
            }
        });
        (address, requests)
    }

    #[tokio::test]
    async fn redirect_discards_connections_to_the_old_address() {
        let [(first, first_requests), (second, second_requests)] = [peer().await, peer().await];
        let request = Request::get("/health").header("host", &first).body(Full::default()).unwrap();
        let connections = KeepAlive::new(first, Duration::from_secs(10));
        connections.open(3, &request).await.unwrap();
        assert_eq!(first_requests.load(Ordering::Relaxed), 3);
        connections.redirect(&second);
        assert!(connections.idle.take().is_none());
        connections.open(1, &request).await.unwrap();
        assert_eq!(second_requests.load(Ordering::Relaxed), 1);
    }
}
