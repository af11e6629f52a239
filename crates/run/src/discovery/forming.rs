//! Waits for a cluster to form while its mapping is still unknown.

use std::sync::Mutex;

use tokio::time::{Instant, sleep};

use super::error::Incomplete;
use super::http::Http;
use super::log::sendable;
use super::outcome::{Learner, Outcomes};
use super::requests::{Requests, Search};
use crate::probe::Trial;
use crate::start::formation::{FORMATION_LIMIT, Formation, NodeStates, RETRY_PAUSE};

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
    let write = if search.is_log { sendable(&first.write) } else { first.write.clone() };
    form(trial, search.http, &Requests { write, ..first.clone() }, formation).await;
    // The first responses may have reported a missed quorum, and the followers may have had nothing to return.
    Ok(search.run(Some(&first.write)).await.unwrap_or(first))
}

pub(super) async fn form(trial: &Trial, http: &Http, requests: &Requests, formation: &Formation) {
    // The responses of nodes that are still forming are no basis for the mapping.
    let outcomes = Mutex::new(Outcomes::new(&requests.responses));
    let learner = Learner { http, requests, outcomes: &outcomes };
    formation.wait(&learner, &trial.experiment, || restart_exited(trial, http)).await;
}

async fn restart_exited(trial: &Trial, http: &Http) -> NodeStates {
    let states = trial.starting().restart_exited().await;
    if let Ok(endpoints) = trial.endpoints().await {
        http.client.redirect(&endpoints);
    }
    states
}
