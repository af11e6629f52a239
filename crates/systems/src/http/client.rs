//! The client for a user's nodes, shared by discovery, the checks and the load generator.
//!
//! Each request is sent once. A server may close a connection without notice, and a write that is sent on it has an
//! unknown outcome. The client therefore opens a connection per request, unless [`HttpClient::keep_connections`] has
//! shown that this is unnecessary.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::Mutex;
use std::time::Duration;

use futures_util::future::join_all;
use hyper_util::client::legacy::connect::HttpInfo;
use reqwest::header::{CONNECTION, CONTENT_LENGTH, HeaderName, HeaderValue, LOCATION};
use reqwest::{Method, Url};
use serde_json::Value;

use super::filter;
use super::request::FilledRequest;
use crate::Clock;
use crate::connections::{NodeUrls, chain, plain_builder, plain_client};
use labctl_core::model::{Endpoints, Micros, NodeId, ignore_poison};

/// How long an idle connection may be reused. Common servers close idle connections after 2 s or more.
const IDLE_LIMIT: Duration = Duration::from_secs(1);

#[derive(Debug, Clone, Copy)]
pub struct Limits {
    /// The time allowed for the complete response.
    pub time: Duration,
    /// The maximum body size.
    pub bytes: usize,
}

/// A complete response.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HttpResponse {
    pub status: u16,
    /// The `Location` header of a redirect.
    pub(super) location: Option<String>,
    pub(super) body: Vec<u8>,
}

impl HttpResponse {
    /// The body as the filters see it: parsed JSON, or else a string.
    pub fn parsed(&self) -> Value {
        filter::json(&filter::input(&self.body))
    }
}

/// Why no complete response arrived.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum NoResponse {
    #[error("{0}")]
    NotSent(String),
    /// The connection was refused, reset or closed early.
    #[error("{0}")]
    Broken(String),
    #[error("no response within {} s", .0.as_secs_f64())]
    Timeout(Duration),
    #[error("the response was not complete within {} s", .0.as_secs_f64())]
    Incomplete(Duration),
    #[error("the response is longer than {} MiB", .0 >> 20)]
    TooLarge(usize),
}

impl From<reqwest::Error> for NoResponse {
    fn from(mut error: reqwest::Error) -> Self {
        // The rest of the URL may contain a long value.
        if let Some(url) = error.url_mut() {
            url.set_path("");
            url.set_query(None);
        }
        if error.is_builder() { Self::NotSent(chain(&error)) } else { Self::Broken(chain(&error)) }
    }
}

/// The result and timing of one request.
#[derive(Debug)]
pub struct ExchangeResult {
    pub(super) head: Option<Head>,
    pub response: Result<HttpResponse, NoResponse>,
    /// The start and end of the request, on the session's clock.
    pub(super) sent_us: Micros,
    pub(super) ended_us: Micros,
}

/// What is known as soon as the headers of a response have arrived.
#[derive(Debug, Clone, Copy)]
pub(super) struct Head {
    status: u16,
    /// The local address, which identifies the connection.
    connection: Option<SocketAddr>,
}

impl ExchangeResult {
    pub(super) fn status(&self) -> Option<u16> {
        self.head.map(|head| head.status)
    }

    fn connection(&self) -> Option<SocketAddr> {
        self.head?.connection
    }

    fn is_broken(&self) -> bool {
        matches!(self.response, Err(NoResponse::Broken(_)))
    }

    /// Whether the node's log is likely to explain the result. Status 501 only rejects the method.
    fn is_server_failure(&self) -> bool {
        self.is_broken() || self.status().is_some_and(|status| status >= 500 && status != 501)
    }
}

/// A client for the nodes of one cluster. It follows no redirects and uses no proxy.
#[derive(Debug)]
pub struct HttpClient {
    /// Opens a connection per request.
    closing: reqwest::Client,
    /// The nodes whose connections are reused.
    pools: Mutex<BTreeMap<NodeId, reqwest::Client>>,
    /// The nodes whose latest request ended in a server failure.
    failing: Mutex<BTreeSet<NodeId>>,
    urls: NodeUrls,
    clock: Clock,
}

impl HttpClient {
    pub fn new(endpoints: &Endpoints, clock: Clock) -> Result<Self, NoResponse> {
        Ok(Self {
            closing: plain_client(Duration::ZERO)?,
            pools: Mutex::default(),
            failing: Mutex::default(),
            urls: NodeUrls::new(endpoints),
            clock,
        })
    }

    /// Opens `connections` connections to a node with a harmless `request`. From then on, keeps at most that many idle
    /// connections to the node, if it has shown that this is safe.
    pub(super) async fn keep_connections(
        &self,
        node: NodeId,
        connections: usize,
        request: &FilledRequest,
        limits: Limits,
    ) {
        let Ok(pool) = plain_builder(IDLE_LIMIT).pool_max_idle_per_host(connections).build() else { return };
        let opened = join_all((0..connections).map(|_| self.send_on(Some(&pool), node, request, limits))).await;
        if opened.iter().any(|sent| sent.response.is_err()) {
            return;
        }
        // If a server handles one connection at a time, an idle connection blocks all other clients.
        if self.send_on(None, node, request, limits).await.response.is_err() {
            return;
        }
        let again = self.send_on(Some(&pool), node, request, limits).await.connection();
        if again.is_some() && opened.iter().any(|sent| sent.connection() == again) {
            ignore_poison(self.pools.lock()).insert(node, pool);
        }
    }

    /// Updates the node addresses.
    pub fn redirect(&self, endpoints: &Endpoints) {
        self.urls.redirect(endpoints);
    }

    pub(super) fn now(&self) -> Micros {
        self.clock.now_us().into()
    }

    /// The first node whose latest request ended in a server failure.
    pub fn failing_node(&self) -> Option<NodeId> {
        ignore_poison(self.failing.lock()).first().copied()
    }

    /// Sends a request and waits for the complete response.
    pub async fn send(&self, node: NodeId, request: &FilledRequest, limits: Limits) -> ExchangeResult {
        let pool = ignore_poison(self.pools.lock()).get(&node).cloned();
        let sent = self.send_on(pool.as_ref(), node, request, limits).await;
        if sent.is_broken() {
            // This node, or this kind of request, may close connections after all.
            ignore_poison(self.pools.lock()).remove(&node);
        }
        let mut failing = ignore_poison(self.failing.lock());
        if sent.is_server_failure() {
            failing.insert(node);
        } else {
            failing.remove(&node);
        }
        sent
    }

    async fn send_on(
        &self,
        pool: Option<&reqwest::Client>,
        node: NodeId,
        request: &FilledRequest,
        limits: Limits,
    ) -> ExchangeResult {
        let mut head = None;
        let built = self.build(node, request, pool.is_some());
        let sent_us = self.now();
        let response = match built {
            Ok(request) => {
                let exchange = exchange(pool.unwrap_or(&self.closing), request, limits.bytes, &mut head);
                match tokio::time::timeout(limits.time, exchange).await {
                    Ok(response) => response,
                    Err(_) if head.is_some() => Err(NoResponse::Incomplete(limits.time)),
                    Err(_) => Err(NoResponse::Timeout(limits.time)),
                }
            }
            Err(reason) => Err(NoResponse::NotSent(reason)),
        };
        ExchangeResult { head, response, sent_us, ended_us: self.now() }
    }

    fn build(&self, node: NodeId, request: &FilledRequest, keeps_alive: bool) -> Result<reqwest::Request, String> {
        let url = Url::parse(&self.urls.url(node, &request.path)).map_err(|error| format!("invalid URL: {error}"))?;
        let method = Method::from_bytes(request.method.as_bytes()).map_err(|error| error.to_string())?;
        let mut built = reqwest::Request::new(method, url);
        for (name, value) in &request.headers {
            let name = HeaderName::from_bytes(name.as_bytes()).map_err(|error| error.to_string())?;
            // `from_str` accepts only ASCII.
            let value = HeaderValue::from_bytes(value.as_bytes()).map_err(|error| format!("header {name}: {error}"))?;
            built.headers_mut().insert(name, value);
        }
        if !keeps_alive {
            built.headers_mut().insert(CONNECTION, HeaderValue::from_static("close"));
        }
        // hyper sends no length without a body, and some servers then respond with 411 (RFC 9110, section 8.6).
        if request.body.is_none() && [Method::POST, Method::PUT, Method::PATCH].contains(built.method()) {
            built.headers_mut().insert(CONTENT_LENGTH, HeaderValue::from(0));
        }
        *built.body_mut() = request.body.clone().map(reqwest::Body::from);
        Ok(built)
    }
}

async fn exchange(
    client: &reqwest::Client,
    request: reqwest::Request,
    max_bytes: usize,
    head: &mut Option<Head>,
) -> Result<HttpResponse, NoResponse> {
    let mut response = client.execute(request).await?;
    let status = response.status().as_u16();
    *head = Some(Head { status, connection: response.extensions().get().map(HttpInfo::local_addr) });
    let location = response.headers().get(LOCATION).map(|to| String::from_utf8_lossy(to.as_bytes()).into_owned());
    let mut body = Vec::new();
    while let Some(chunk) = response.chunk().await? {
        if body.len() + chunk.len() > max_bytes {
            return Err(NoResponse::TooLarge(max_bytes));
        }
        body.extend_from_slice(&chunk);
    }
    Ok(HttpResponse { status, location, body })
}
