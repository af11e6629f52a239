//! Learns how the leader reports a missed quorum, by comparing responses while followers are stopped.

use std::collections::BTreeSet;
use std::sync::Mutex;

use serde_json::Value;

use super::filters::{ok_rule, success_flag};
use super::hints::Hints;
use super::http::{Http, Response};
use super::requests::Requests;
use crate::mapping::Api;
use crate::test_client::{ClusterState, Reply, TestClient};
use crate::visibility::{Shown, Sought};
use labctl_core::model::{NodeId, ignore_poison};
use labctl_systems::{PlannedWrite, SessionError};

/// What is known about the responses to writes.
#[derive(Debug, Default)]
pub(super) struct Outcomes {
    statuses: BTreeSet<u16>,
    successes: Vec<Value>,
    /// The body of a failed write with a successful status.
    failure: Option<Value>,
    fails_by_status: bool,
}

impl Outcomes {
    pub(super) fn new(responses: &[Response]) -> Self {
        let mut outcomes = Self::default();
        for response in responses {
            outcomes.record(response, false);
        }
        outcomes
    }

    /// Returns whether the response reports a success.
    pub(super) fn record(&mut self, response: &Response, is_degraded: bool) -> bool {
        if !response.is_success() || is_degraded && !self.statuses.contains(&response.status) {
            self.fails_by_status |= is_degraded;
            return false;
        }
        if ok_rule(&self.successes, &response.body).is_some_and(|rule| is_degraded || rule.is_explicit) {
            self.failure = Some(response.body.clone());
            return false;
        }
        if !is_degraded {
            self.statuses.insert(response.status);
            self.successes.push(response.body.clone());
        }
        true
    }

    pub(super) fn ok(&self) -> Option<String> {
        match &self.failure {
            Some(failure) => ok_rule(&self.successes, failure).map(|rule| rule.filter),
            None if self.fails_by_status => None,
            None => success_flag(self.successes.first()?),
        }
    }

    pub(super) fn api(&self, requests: Requests, hints: &Hints) -> Api {
        let seen = Vec::from_iter(self.statuses.iter().copied());
        let status = [hints.status.clone(), seen].into_iter().find(|list| !list.is_empty()).unwrap_or(vec![200]);
        let Requests { write, read, dump, .. } = requests;
        Api { write, status, ok: hints.ok.clone().or_else(|| self.ok()), read, dump }
    }
}

/// Sends the discovered requests, and records the responses to writes.
pub(super) struct Learner<'a> {
    pub(super) http: &'a Http,
    pub(super) requests: &'a Requests,
    pub(super) outcomes: &'a Mutex<Outcomes>,
}

impl TestClient for Learner<'_> {
    async fn send(&self, write: &PlannedWrite, state: ClusterState) -> Reply {
        match self.http.write(&self.requests.write, write).await {
            Ok(response) => {
                let is_success = ignore_poison(self.outcomes.lock()).record(&response, state == ClusterState::Degraded);
                Reply { is_success, is_final: false, text: response.to_string() }
            }
            Err(error) => Reply { text: error.to_string(), ..Reply::default() },
        }
    }

    async fn shows(&self, node: NodeId, sought: Sought<'_>) -> Shown {
        let Some(request) = self.requests.retrieval(node) else { return Shown::NoRequest };
        match self.http.find(node, request, sought).await {
            Ok(response) => response.is_some().into(),
            Err(error) => Shown::Failed(SessionError::new(node, &request.line, error.to_string())),
        }
    }
}
