//! Sends candidate requests to the nodes that discovery started, and to no other address.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use reqwest::Method;
use reqwest::header::CONTENT_TYPE;
use serde_json::Value;

use crate::mapping::RequestText;
use crate::systems::{PlannedWrite, plain_client};
use labctl_core::collections::CollectBTree as _;
use labctl_core::model::{Endpoints, NodeId};

/// A leader may wait for its own timeouts before it reports a missed quorum.
const WRITE_LIMIT: Duration = Duration::from_secs(20);
const READ_LIMIT: Duration = Duration::from_secs(5);
const MAX_BODY_BYTES: usize = 1 << 20;
const SHOWN_CHARS: usize = 100;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Response {
    pub(super) status: u16,
    /// The body as a mapping's filters see it: parsed JSON, or else a string.
    pub(super) body: Value,
}

impl Response {
    pub(super) fn is_success(&self) -> bool {
        (200..300).contains(&self.status)
    }
}

impl fmt::Display for Response {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let body = self.body.to_string();
        let shown: String = body.chars().take(SHOWN_CHARS).map(|c| if c.is_control() { ' ' } else { c }).collect();
        write!(f, "{} {shown}{}", self.status, if body.chars().count() > SHOWN_CHARS { "..." } else { "" })
    }
}

/// Why a request has no response.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub(super) enum NoResponse {
    #[error("no response in time")]
    Timeout,
    #[error("the connection failed")]
    Broken,
    #[error("the response is larger than 1 MiB")]
    TooLarge,
}

impl From<reqwest::Error> for NoResponse {
    fn from(error: reqwest::Error) -> Self {
        if error.is_timeout() { Self::Timeout } else { Self::Broken }
    }
}

/// A client for one cluster. It follows no redirects and uses no proxy.
pub(super) struct Http {
    client: reqwest::Client,
    urls: BTreeMap<NodeId, String>,
    quorum: u32,
}

impl Http {
    pub(super) fn new(endpoints: &Endpoints, quorum: u32) -> reqwest::Result<Self> {
        // Without keep-alive, an unread body of a rejected request cannot corrupt the next request.
        Ok(Self { client: plain_client(Duration::ZERO)?, urls: endpoints.urls().collect_btree(), quorum })
    }

    pub(super) fn followers(&self) -> impl Iterator<Item = NodeId> {
        self.urls.keys().copied().filter(|node| !node.is_leader())
    }

    pub(super) async fn write(&self, request: &RequestText, write: &PlannedWrite) -> Result<Response, NoResponse> {
        self.send(NodeId::Leader, request, write, WRITE_LIMIT).await
    }

    pub(super) async fn read(
        &self,
        node: NodeId,
        request: &RequestText,
        write: &PlannedWrite,
    ) -> Result<Response, NoResponse> {
        self.send(node, request, write, READ_LIMIT).await
    }

    /// Substitutes the placeholders. Generated keys and values need no escaping in a URL or in JSON.
    fn fill(&self, text: &str, write: &PlannedWrite) -> String {
        let (quorum, id) = (self.quorum.to_string(), write.id.to_string());
        let text = text.replace("{key}", write.key.as_str()).replace("{value}", &write.value);
        let text = text.replace("\"{quorum_number}\"", &quorum).replace("{quorum}", &quorum);
        text.replace("\"{write_number}\"", &id).replace("{write}", &id)
    }

    async fn send(
        &self,
        node: NodeId,
        request: &RequestText,
        write: &PlannedWrite,
        limit: Duration,
    ) -> Result<Response, NoResponse> {
        let line = request.line.split_once(' ').filter(|(_, path)| path.starts_with('/'));
        let ((method, path), base) = line.zip(self.urls.get(&node)).ok_or(NoResponse::Broken)?;
        let method = Method::from_bytes(method.as_bytes()).map_err(|_| NoResponse::Broken)?;
        let mut built = self.client.request(method, format!("{base}{}", self.fill(path, write))).timeout(limit);
        if let Some(json) = &request.json {
            built = built.header(CONTENT_TYPE, "application/json").body(self.fill(&json.to_string(), write));
        }
        let (mut response, mut bytes) = (built.send().await?, Vec::new());
        while let Some(chunk) = response.chunk().await? {
            bytes.extend_from_slice(&chunk);
            if bytes.len() > MAX_BODY_BYTES {
                return Err(NoResponse::TooLarge);
            }
        }
        let text = String::from_utf8_lossy(&bytes);
        let body = serde_json::from_str(&text).unwrap_or_else(|_| text.strip_suffix('\n').unwrap_or(&text).into());
        Ok(Response { status: response.status().as_u16(), body })
    }
}
