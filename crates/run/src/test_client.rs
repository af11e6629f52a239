//! Sends the requests with which labctl prepares and probes a user's nodes.
//!
//! A session does that if the mapping is known. Discovery has no session yet, and uses the requests that it has found.

use labctl_core::model::{NodeId, WriteOutcome};
use labctl_systems::{PlannedWrite, ProbeStep, Session};

use crate::load::unmeasured::send_unmeasured;
use crate::visibility::{Shown, Sought, shows};

pub(crate) trait TestClient {
    async fn send(&self, write: &PlannedWrite, state: ClusterState) -> Reply;

    async fn shows(&self, node: NodeId, sought: Sought<'_>) -> Shown;
}

/// The state of the nodes to which a write is sent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ClusterState {
    Forming,
    Healthy,
    /// Some followers have been stopped.
    Degraded,
}

/// The response to a write.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Reply {
    pub(crate) is_success: bool,
    /// Whether every further write would fail too. Status 404 or 405 does not show that, because some frameworks listen
    /// before they have their routes.
    pub(crate) is_final: bool,
    /// The status and the start of the body, or the error.
    pub(crate) text: String,
}

impl TestClient for dyn Session + '_ {
    async fn send(&self, write: &PlannedWrite, state: ClusterState) -> Reply {
        if state == ClusterState::Forming {
            let response = send_unmeasured(self, write).await;
            return Reply {
                is_success: response.outcome == WriteOutcome::Ok,
                is_final: response.http_status == Some(501) || self.failure().is_some(),
                text: response.error.unwrap_or_default(),
            };
        }
        let Some(step) = self.explain(ProbeStep::Write(write)).await else {
            return Reply { text: "the system does not describe its responses".to_owned(), ..Reply::default() };
        };
        let is_success = step.result.is_ok();
        let text = step.status.map(|status| format!("{status} {}", step.answer));
        Reply { is_success, is_final: false, text: text.or(step.result.err()).unwrap_or_default() }
    }

    async fn shows(&self, node: NodeId, sought: Sought<'_>) -> Shown {
        shows(self, node, sought).await
    }
}
