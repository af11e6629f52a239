//! Waits for a cluster to form while its mapping is still unknown.

use tokio::time::{Instant, sleep};

use super::error::Incomplete;
use super::filters::ok_rule;
use super::http::Http;
use super::requests::{Requests, Search};
use crate::probe::Trial;
use crate::start::formation::{Attempt, FORMATION_LIMIT, Formation, NewNodes, NodeStates, RETRY_PAUSE};
use labctl_core::model::NodeId;
use labctl_systems::PlannedWrite;

/// Finds the requests of nodes that may still be loading, or looking for each other.
pub(super) async fn find_requests(
    search: &Search<'_>,
    trial: &Trial,
    formation: &Formation,
) -> Result<Requests, Incomplete> {
    let start = Instant::now();
    let mut deadline = start + FORMATION_LIMIT;
    let mut warm_up = std::time::Duration::ZERO;
    let first = loop {
        let is_last_pass = Instant::now() >= deadline;
        let error = match search.run(None).await {
            Ok(requests) => break requests,
            Err(error) => error,
        };
        match restart_exited(trial, search.http).await {
            NodeStates::Restarted => deadline = Instant::now() + FORMATION_LIMIT,
            NodeStates::Running if !is_last_pass => sleep(RETRY_PAUSE).await,
            NodeStates::Running | NodeStates::Crashed => return Err(error),
        }
        warm_up = start.elapsed();
    };
    formation.record_warm_up(warm_up);
    form(trial, search.http, &first, formation).await;
    // The first responses may have reported a missed quorum, and the followers may have had nothing to return.
    Ok(search.run(Some(&first.write)).await.unwrap_or(first))
}

pub(super) async fn form(trial: &Trial, http: &Http, requests: &Requests, formation: &Formation) {
    formation.wait(&Unmapped { trial, http, requests }, &trial.experiment).await;
}

async fn restart_exited(trial: &Trial, http: &Http) -> NodeStates {
    let states = trial.starting().restart_exited().await;
    if let Ok(endpoints) = trial.endpoints().await {
        http.client.redirect(&endpoints);
    }
    states
}

struct Unmapped<'a> {
    trial: &'a Trial,
    http: &'a Http,
    requests: &'a Requests,
}

impl NewNodes for Unmapped<'_> {
    async fn write(&self, write: &PlannedWrite) -> Attempt {
        let Ok(response) = self.http.write(&self.requests.write, write).await else { return Attempt::Failed };
        let earlier: Vec<_> = self.requests.responses.iter().map(|response| response.body.clone()).collect();
        let reports_failure = ok_rule(&earlier, &response.body).is_some_and(|rule| rule.is_explicit);
        if response.is_success() && !reports_failure { Attempt::Succeeded } else { Attempt::Failed }
    }

    async fn shows(&self, node: NodeId, write: &PlannedWrite, marker: &str) -> Option<bool> {
        let response = self.http.read(node, self.requests.retrieval(node)?, write).await;
        Some(response.is_ok_and(|found| found.body.to_string().contains(marker)))
    }

    async fn restart_exited(&self) -> NodeStates {
        restart_exited(self.trial, self.http).await
    }
}
