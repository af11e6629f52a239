//! Tries candidate requests with the client and the placeholders of a mapping, and parses the responses.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use serde_json::Value;
use tokio_util::sync::CancellationToken;

use crate::mapping::RequestText;
use crate::probe::Trial;
use crate::visibility::Sought;
use labctl_core::model::{Followers, NodeId, ignore_poison};
use labctl_systems::http::{Exchange, HttpClient, Limits, NoResponse, RequestValues, SMALL, shortened};
use labctl_systems::{PlannedWrite, system_of};

/// A leader may wait for its own timeouts before it reports a missed quorum.
const WRITE: Limits = Limits { time: Duration::from_secs(20), ..SMALL };

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Response {
    pub(super) status: u16,
    /// The body as a mapping's filters see it.
    pub(super) body: Value,
}

impl Response {
    pub(super) fn is_success(&self) -> bool {
        (200..300).contains(&self.status)
    }

    /// Whether the node has no such path or method.
    pub(super) const fn is_unserved(&self) -> bool {
        matches!(self.status, 404 | 405 | 501)
    }
}

impl fmt::Display for Response {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.status, shortened(&self.body.to_string()))
    }
}

/// The nodes that have returned a written value at their present ports. Clones share that record.
#[derive(Debug, Clone, Default)]
pub(super) struct Served(Arc<Mutex<BTreeSet<NodeId>>>);

impl Served {
    pub(super) fn nodes(&self) -> BTreeSet<NodeId> {
        ignore_poison(self.0.lock()).clone()
    }
}

/// The nodes that discovery has started.
pub(super) struct Http {
    pub(super) client: HttpClient,
    pub(super) followers: Followers,
    quorum: u32,
    served: Served,
    /// Cancelled when a write times out.
    pub(super) timeout: CancellationToken,
}

impl Http {
    pub(super) async fn new(trial: &Trial, served: &Served) -> anyhow::Result<Self> {
        let counts_leader = system_of(&trial.experiment)?.capabilities().counts_leader;
        let quorum = trial.experiment.quorums.first().map_or(1, |quorum| quorum.as_counted(counts_leader));
        Ok(Self {
            client: HttpClient::new(&trial.endpoints().await?, trial.clock)?,
            followers: trial.followers,
            quorum,
            served: served.clone(),
            timeout: CancellationToken::new(),
        })
    }

    pub(super) async fn write(&self, request: &RequestText, write: &PlannedWrite) -> Result<Response, NoResponse> {
        self.write_at(request, write, self.quorum).await
    }

    /// Sends `quorum` in place of the experiment's W.
    pub(super) async fn write_at(
        &self,
        request: &RequestText,
        write: &PlannedWrite,
        quorum: u32,
    ) -> Result<Response, NoResponse> {
        let response = self.try_request(NodeId::Leader, request, RequestValues::of(write, quorum), WRITE).await;
        if matches!(response, Err(NoResponse::Timeout(_))) {
            self.timeout.cancel();
        }
        response
    }

    /// The node's response, if it contains the value.
    pub(super) async fn find(
        &self,
        node: NodeId,
        request: &RequestText,
        sought: Sought<'_>,
    ) -> Result<Option<Response>, NoResponse> {
        let response = self.read(node, request, sought.write).await?;
        if !response.body.to_string().contains(sought.text()) {
            return Ok(None);
        }
        ignore_poison(self.served.0.lock()).insert(node);
        Ok(Some(response))
    }

    pub(super) async fn read(
        &self,
        node: NodeId,
        request: &RequestText,
        write: &PlannedWrite,
    ) -> Result<Response, NoResponse> {
        self.try_request(node, request, RequestValues::of(write, self.quorum), SMALL).await
    }

    async fn try_request(
        &self,
        node: NodeId,
        request: &RequestText,
        values: RequestValues<'_>,
        limits: Limits,
    ) -> Result<Response, NoResponse> {
        let exchange = Exchange::new(&request.line, request.json.clone()).map_err(NoResponse::NotSent)?;
        let request = exchange.fill(&values);
        let response = self.client.send(node, &request, limits).await.response?;
        Ok(Response { status: response.status, body: response.parsed() })
    }
}
