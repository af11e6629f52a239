//! An HTTP client that limits the duration and size of each response.

use std::sync::RwLock;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use reqwest::header::{CONNECTION, HeaderName, HeaderValue, LOCATION};
use reqwest::{Method, Url};

use super::request::FilledRequest;
use crate::systems::Clock;
use crate::systems::connections::{NodeUrls, chain, plain_client};
use labctl_core::model::{Endpoints, Micros, NodeId, ignore_poison};

/// How long an idle connection may be reused. Common servers close idle connections after 2 s or more.
const IDLE_LIMIT: Duration = Duration::from_secs(1);

#[derive(Debug, Clone, Copy)]
pub(super) struct Limits {
    /// The time allowed for the complete response.
    pub(super) time: Duration,
    /// The maximum body size.
    pub(super) bytes: usize,
}

/// A complete response.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct HttpResponse {
    pub(super) status: u16,
    /// The `Location` header of a redirect.
    pub(super) location: Option<String>,
    pub(super) body: Vec<u8>,
}

/// The result and timing of one request.
#[derive(Debug)]
pub(super) struct ExchangeResult {
    /// The status, if the response headers arrived.
    pub(super) status: Option<u16>,
    /// The complete response, or the reason why no complete response arrived.
    pub(super) response: Result<HttpResponse, String>,
    /// The start and end of the request, on the session's clock.
    pub(super) sent_us: Micros,
    pub(super) ended_us: Micros,
}

/// A client for the nodes of one cluster.
#[derive(Debug)]
pub(super) struct HttpClient {
    client: RwLock<reqwest::Client>,
    /// A second client that never reuses connections.
    closing: reqwest::Client,
    urls: NodeUrls,
    clock: Clock,
    /// Whether keep-alive is disabled.
    closes: AtomicBool,
}

impl HttpClient {
    pub(super) fn new(endpoints: &Endpoints, clock: Clock) -> Result<Self, String> {
        let client = |idle| plain_client(idle).map_err(|error| chain(&error));
        Ok(Self {
            client: RwLock::new(client(IDLE_LIMIT)?),
            closing: client(Duration::ZERO)?,
            urls: NodeUrls::new(endpoints),
            clock,
            closes: AtomicBool::new(false),
        })
    }

    /// Sets whether each request uses a new connection.
    pub(super) fn close_each(&self, closes: bool) {
        self.closes.store(closes, Ordering::Relaxed);
    }

    /// Closes idle connections immediately. reqwest would take up to twice the idle timeout.
    pub(super) fn close_idle(&self) {
        *ignore_poison(self.client.write()) = self.closing.clone();
    }

    /// Updates the node addresses.
    pub(super) fn redirect(&self, endpoints: &Endpoints) {
        self.urls.redirect(endpoints);
    }

    pub(super) fn now(&self) -> Micros {
        self.clock.now_us().into()
    }

    /// Sends a request and waits for the complete response.
    pub(super) async fn send(&self, node: NodeId, request: &FilledRequest, limits: Limits) -> ExchangeResult {
        let mut status = None;
        let built = self.build(node, request);
        let sent_us = self.now();
        let response = match built {
            Ok(request) => match tokio::time::timeout(limits.time, self.exchange(request, limits, &mut status)).await {
                Ok(response) => response,
                Err(_) => {
                    let what = if status.is_some() { "the response was not complete" } else { "no response" };
                    Err(format!("{what} within {} s", limits.time.as_secs_f64()))
                }
            },
            Err(reason) => Err(reason),
        };
        ExchangeResult { status, response, sent_us, ended_us: self.now() }
    }

    fn build(&self, node: NodeId, request: &FilledRequest) -> Result<reqwest::Request, String> {
        let url = self.urls.url(node, &request.path);
        let url = Url::parse(&url).map_err(|error| format!("{url}: {error}"))?;
        let method = Method::from_bytes(request.method.as_bytes()).map_err(|error| error.to_string())?;
        let mut built = reqwest::Request::new(method, url);
        for (name, value) in &request.headers {
            let name = HeaderName::from_bytes(name.as_bytes()).map_err(|error| error.to_string())?;
            let value = HeaderValue::from_str(value).map_err(|error| format!("header {name}: {error}"))?;
            built.headers_mut().insert(name, value);
        }
        if self.closes.load(Ordering::Relaxed) {
            built.headers_mut().insert(CONNECTION, HeaderValue::from_static("close"));
        }
        *built.body_mut() = request.body.clone().map(reqwest::Body::from);
        Ok(built)
    }

    async fn exchange(
        &self,
        request: reqwest::Request,
        limits: Limits,
        status: &mut Option<u16>,
    ) -> Result<HttpResponse, String> {
        let client = match self.closes.load(Ordering::Relaxed) {
            true => self.closing.clone(),
            false => ignore_poison(self.client.read()).clone(),
        };
        let mut response = client.execute(request).await.map_err(|error| chain(&error))?;
        let code = response.status().as_u16();
        *status = Some(code);
        let location = response.headers().get(LOCATION).map(|to| String::from_utf8_lossy(to.as_bytes()).into_owned());
        let mut body = Vec::new();
        while let Some(chunk) = response.chunk().await.map_err(|error| chain(&error))? {
            if body.len() + chunk.len() > limits.bytes {
                return Err(format!("the response is longer than {} MiB", limits.bytes >> 20));
            }
            body.extend_from_slice(&chunk);
        }
        Ok(HttpResponse { status: code, location, body })
    }
}
