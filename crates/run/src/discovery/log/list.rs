//! Finds the request and the filter that list the messages on every node, and times the followers.

use std::sync::Mutex;
use std::time::Duration;

use serde_json::Value;
use tokio::time::Instant;

use super::append::sendable;
use crate::discovery::error::Incomplete;
use crate::discovery::filters::log_entries;
use crate::discovery::hints::STORE_ENTRIES;
use crate::discovery::outcome::{Learner, Outcomes};
use crate::discovery::requests::{Requests, Search};
use crate::mapping::{Dump, RequestText};
use crate::probe::Trial;
use crate::test_client::{ClusterState, TestClient as _};
use crate::visibility::{Goal, Patience, Sought, until_shown};
use labctl_core::model::{NodeId, ignore_poison};
use labctl_systems::http::shortened;

/// The assignment asks for followers that sleep, which they do for up to 15 s, sometimes one message after another.
const ARRIVAL: Patience = Patience { goal: Goal::All, limit: Duration::from_secs(35), poll: Duration::from_millis(25) };

pub(super) struct List {
    pub(super) dump: Dump,
    /// The range of the times after which a follower listed a message.
    pub(super) fastest: Duration,
    pub(super) slowest: Duration,
}

impl Search<'_> {
    /// Appends two messages. A follower that lists neither is left to the checks, provided that another one does.
    pub(super) async fn list_on_all_nodes(&self, trial: &Trial, found: &Requests) -> Result<List, Incomplete> {
        let requests = Requests { write: sendable(&found.write), ..found.clone() };
        let outcomes = Mutex::new(Outcomes::default());
        let client = &Learner { http: self.http, requests: &requests, outcomes: &outcomes };
        let writes = [self.writes.next(), self.writes.next()];
        let mut followers = Vec::from_iter(NodeId::followers(self.http.followers));
        let times = &Mutex::new(Vec::new());
        for write in &writes {
            let start = Instant::now();
            let arrivals = until_shown(&trial.clock, followers.clone(), ARRIVAL, |node| async move {
                let shown = client.shows(node, Sought::value_of(write)).await;
                if shown.is_yes() {
                    ignore_poison(times.lock()).push(start.elapsed());
                }
                shown
            });
            let (_, answers) = tokio::join!(client.send(write, ClusterState::Healthy), arrivals);
            followers.retain(|node| answers[node].is_yes());
        }
        let messages = [writes[0].value.as_str(), &writes[1].value];
        let of_leader = self.lists_with(NodeId::Leader, messages[1]).await;
        let of_follower = self.lists_with(*followers.first().unwrap_or(&NodeId::Follower(0)), messages[1]).await;
        let dump = self.common_list(&of_leader, &of_follower, messages)?;
        let times = ignore_poison(times.lock()).clone();
        let [fastest, slowest] = [times.iter().min(), times.iter().max()].map(|time| time.copied().unwrap_or_default());
        Ok(List { dump, fastest, slowest })
    }

    fn common_list(
        &self,
        of_leader: &[(RequestText, Value)],
        of_follower: &[(RequestText, Value)],
        messages: [&str; 2],
    ) -> Result<Dump, Incomplete> {
        let mut unparsed = None;
        for (request, leader) in of_leader {
            let Some((_, follower)) = of_follower.iter().find(|(other, _)| other == request) else { continue };
            if let Some(given @ Dump::Request(_, entries)) = &self.hints.dump
                && entries != STORE_ENTRIES
            {
                return Ok(given.clone());
            }
            if let Some(entries) = log_entries([leader, follower], messages) {
                return Ok(Dump::Request(request.clone(), entries));
            }
            unparsed.get_or_insert_with(|| {
                let flags =
                    format!("--dump '{}' --entries FILTER`, where FILTER is a jq filter such as `.[]", request.line);
                let [leader, follower] = [leader, follower].map(|body| shortened(&body.to_string()));
                Incomplete::needs("cannot extract the messages from the list", &flags)
                    .after(&[format!("leader    {leader}"), format!("follower  {follower}")])
            });
        }
        Err(unparsed.unwrap_or_else(|| {
            let lists = [("leader  ", of_leader), ("follower", of_follower)];
            let found = lists.iter().filter_map(|(node, lists)| Some(format!("{node}  {}", lists.first()?.0.line)));
            let missing = "no follower lists the messages at the leader's path";
            Incomplete::new(missing, "replicate each message, and serve the list on every node at the same path")
                .after(&Vec::from_iter(found))
        }))
    }
}
