//! Tries candidate requests with the client and the placeholders of a mapping, and parses the responses.

use std::fmt;
use std::time::Duration;

use serde_json::Value;

use crate::mapping::RequestText;
use crate::probe::Trial;
use labctl_core::model::{Followers, NodeId};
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
}

impl fmt::Display for Response {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.status, shortened(&self.body.to_string()))
    }
}

/// The nodes that discovery has started.
pub(super) struct Http {
    pub(super) client: HttpClient,
    pub(super) followers: Followers,
    quorum: u32,
}

impl Http {
    pub(super) async fn new(trial: &Trial) -> anyhow::Result<Self> {
        let counts_leader = system_of(&trial.experiment)?.capabilities().counts_leader;
        let quorum = trial.experiment.quorums.first().map_or(1, |quorum| quorum.as_counted(counts_leader));
        Ok(Self {
            client: HttpClient::new(&trial.endpoints().await?, trial.clock)?,
            followers: trial.followers,
            quorum,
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
        self.try_request(NodeId::Leader, request, RequestValues::of(write, quorum), WRITE).await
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
