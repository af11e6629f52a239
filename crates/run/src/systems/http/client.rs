//! Sends requests to nodes, within limits of time and of length.

use std::sync::RwLock;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use reqwest::header::{CONNECTION, HeaderName, HeaderValue, LOCATION};
use reqwest::{Method, Url};

use super::request::FilledRequest;
use crate::systems::Clock;
use crate::systems::connections::{NodeUrls, chain, plain_client};
use labctl_core::model::{Endpoints, Micros, NodeId, ignore_poison};

/// How long a connection may be idle and still be used again: common servers close one after 2 s or more.
const IDLE_LIMIT: Duration = Duration::from_secs(1);

/// How long and how large an answer may be.
#[derive(Debug, Clone, Copy)]
pub(super) struct Limits {
    /// From sending until the answer is complete.
    pub(super) time: Duration,
    /// The length of its body, in bytes.
    pub(super) bytes: usize,
}

/// A complete answer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct HttpAnswer {
    pub(super) status: u16,
    /// Where it redirects to.
    pub(super) location: Option<String>,
    pub(super) body: Vec<u8>,
}

/// What came of a request.
#[derive(Debug)]
pub(super) struct ExchangeResult {
    /// The status, if one came.
    pub(super) status: Option<u16>,
    /// The answer; an error says why there is none that is complete.
    pub(super) answer: Result<HttpAnswer, String>,
    /// When it was sent, and when the answer was complete or given up, on the session's clock.
    pub(super) sent_us: Micros,
    pub(super) ended_us: Micros,
}

/// Talks to the nodes of one cluster.
#[derive(Debug)]
pub(super) struct HttpClient {
    client: RwLock<reqwest::Client>,
    /// Has no connection that the other keeps open.
    closing: reqwest::Client,
    urls: NodeUrls,
    clock: Clock,
    /// Whether each request opens a connection, which ends with the answer.
    closes: AtomicBool,
}

impl HttpClient {
    /// A client of these nodes.
    ///
    /// # Errors
    /// When it cannot be set up.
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

    /// Whether each request gets a connection of its own from now on.
    pub(super) fn close_each(&self, closes: bool) {
        self.closes.store(closes, Ordering::Relaxed);
    }

    /// Closes the connections that are idle, at once: the library takes up to twice their limit.
    pub(super) fn close_idle(&self) {
        *ignore_poison(self.client.write()) = self.closing.clone();
    }

    /// Finds the nodes here from now on.
    pub(super) fn redirect(&self, endpoints: &Endpoints) {
        self.urls.redirect(endpoints);
    }

    /// What the session's clock reads.
    pub(super) fn now(&self) -> Micros {
        self.clock.now_us().into()
    }

    /// Sends a request and waits for the whole answer.
    pub(super) async fn send(&self, node: NodeId, request: &FilledRequest, limits: Limits) -> ExchangeResult {
        let mut status = None;
        let built = self.build(node, request);
        let sent_us = self.now();
        let answer = match built {
            Ok(request) => match tokio::time::timeout(limits.time, self.exchange(request, limits, &mut status)).await {
                Ok(answer) => answer,
                Err(_) => {
                    let what = if status.is_some() { "the answer did not end" } else { "no answer" };
                    Err(format!("{what} within {} s", limits.time.as_secs_f64()))
                }
            },
            Err(reason) => Err(reason),
        };
        ExchangeResult { status, answer, sent_us, ended_us: self.now() }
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
    ) -> Result<HttpAnswer, String> {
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
                return Err(format!("the answer is longer than {} MiB", limits.bytes >> 20));
            }
            body.extend_from_slice(&chunk);
        }
        Ok(HttpAnswer { status: code, location, body })
    }
}
