//! Starts a cluster whose mapping is still unknown, and finds its requests while it forms.

use std::sync::Mutex;

use tokio::task::spawn_blocking;
use tokio::time::{Instant, sleep};

use super::draft::{Discovery, Draft, describe_draft};
use super::error::Incomplete;
use super::hints::Hints;
use super::http::Http;
use super::literals::paths_of_project;
use super::log::sendable;
use super::outcome::{Learner, Outcomes};
use super::requests::{Requests, Search};
use super::roles::confirm_followers;
use crate::probe::writes::Writes;
use crate::probe::{PriorStarts, Trial};
use crate::start::formation::{FORMATION_LIMIT, Formation, NodeStates, RETRY_PAUSE};
use labctl_clusters::Backend;
use labctl_core::config::Experiment;

/// A trial of a delay that ends early, because the nodes may be reading milliseconds as seconds.
#[derive(Debug, thiserror::Error)]
#[error("a write timed out while all nodes were running")]
pub(super) struct WriteTimeout;

/// A cluster that has formed, and has received no unconfirmed path from the project's code.
pub(super) struct Started {
    pub(super) trial: Trial,
    pub(super) http: Http,
    pub(super) requests: Requests,
    /// The user's hints, and the requests that were found in the code.
    pub(super) hints: Hints,
}

enum Explored {
    Intact(Requests),
    /// The nodes have received paths from the code, which may have disabled them. Contains the confirmed requests.
    Disturbed(Option<Requests>),
}

impl Discovery<'_> {
    /// With `reads_code`, the paths in the project's code are tried if the conventional ones fail.
    pub(super) async fn start(
        &self,
        backend: &dyn Backend,
        draft: &Draft,
        experiment: &Experiment,
        writes: &Writes,
        mut has_started: bool,
        reads_code: bool,
    ) -> anyhow::Result<Started> {
        let mut hints = self.hints.clone();
        // A log may need one search of the code for its leader, and another for its followers.
        let mut searches = usize::from(reads_code) * if draft.description.is_log() { 2 } else { 1 };
        loop {
            let prior = PriorStarts::new(has_started);
            let name = &draft.description.name;
            let trial =
                Trial::launch(&prior, backend, name, experiment, draft.other_ports.clone(), self.cancel).await?;
            let http = Http::new(&trial, self.served).await?;
            let search = Search { hints: &hints, ..self.searcher(&http, writes, draft) };
            let explored = trial.run(async {
                tokio::select! {
                    explored = self.explore(&trial, search, draft, searches > 0) => anyhow::Ok(explored?),
                    () = http.timeout.cancelled(), if draft.is_alternative => Err(WriteTimeout.into()),
                }
            });
            match explored.await? {
                Explored::Intact(requests) => {
                    trial.run(confirm_followers(&trial, &search, &requests, &draft.unconfirmed_followers)).await?;
                    return Ok(Started { trial, http, requests, hints });
                }
                Explored::Disturbed(Some(confirmed)) => hints = confirmed.into_hints(hints),
                Explored::Disturbed(None) => {}
            }
            trial.cluster.stop().await?;
            has_started = true;
            searches -= 1;
        }
    }

    async fn explore(
        &self,
        trial: &Trial,
        search: Search<'_>,
        draft: &Draft,
        reads_code: bool,
    ) -> Result<Explored, Incomplete> {
        let mut error = match find_requests(&search, trial, &draft.formation).await {
            Ok(requests) if reads_code => return Ok(self.explore_followers(search, requests).await),
            Ok(requests) => return Ok(Explored::Intact(requests)),
            Err(error) => error,
        };
        let literals = if reads_code { self.literals().await } else { Vec::new() };
        if !literals.is_empty() {
            match (Search { literals: &literals, ..search }).run(None).await {
                Ok(requests) => return Ok(Explored::Disturbed(Some(requests))),
                Err(later) => error = later,
            }
        }
        if let Some(node) = search.http.client.failing_node() {
            error.found.extend(trial.cluster.end_of_log(node).await);
        }
        // The settings of a log are still a guess.
        Err(if search.is_log { error } else { error.after(&describe_draft(draft)[1..]) })
    }

    /// Looks for the followers' own request, unless one of them has returned a value.
    async fn explore_followers(&self, search: Search<'_>, requests: Requests) -> Explored {
        if self.served.nodes().iter().any(|node| !node.is_leader())
            || search.is_log && !search.may_list_elsewhere(&requests).await
            || !search.is_log && search.hints.dump.is_some()
        {
            return Explored::Intact(requests);
        }
        let literals = self.literals().await;
        let search = Search { literals: &literals, ..search };
        if search.is_log {
            Explored::Disturbed(Some(search.with_list_of_followers(requests).await))
        } else if literals.is_empty() {
            Explored::Intact(requests)
        } else {
            Explored::Disturbed(search.run(Some(&requests.write)).await.ok())
        }
    }

    async fn literals(&self) -> Vec<String> {
        let file = self.file.to_owned();
        spawn_blocking(move || paths_of_project(&file)).await.unwrap_or_default()
    }
}

/// Finds the requests of nodes that may still be loading, or looking for each other.
async fn find_requests(search: &Search<'_>, trial: &Trial, formation: &Formation) -> Result<Requests, Incomplete> {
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
    Ok(match search.run(Some(&first.write)).await {
        Ok(second) => Requests { sample: first.sample, ..second },
        Err(_) => first,
    })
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
