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
pub(in crate::discovery) const ARRIVAL: Patience =
    Patience { goal: Goal::All, limit: Duration::from_secs(35), poll: Duration::from_millis(25) };

pub(super) struct List {
    pub(super) dump: Dump,
    /// The range of the times after which a follower listed a message.
    pub(super) fastest: Duration,
    pub(super) slowest: Duration,
}

impl Search<'_> {
    /// Whether the followers have no list at the leader's path. Many servers respond to `/` with a greeting.
    pub(in crate::discovery) async fn may_list_elsewhere(&self, found: &Requests) -> bool {
        self.lacks_list(NodeId::Follower(0), found).await
            || found.retrieval(NodeId::Leader).is_some_and(|request| request.line == "GET /")
    }

    async fn lacks_list(&self, node: NodeId, found: &Requests) -> bool {
        let Some(request) = found.retrieval(node) else { return true };
        self.http.read(node, request, &found.sample).await.is_ok_and(|response| response.is_unserved())
    }

    /// Adds the first request with which a follower lists the earliest message.
    pub(in crate::discovery) async fn with_list_of_followers(&self, found: Requests) -> Requests {
        let Dump::Request(leader, entries) = found.dump.clone() else { return found };
        for followers in [vec![leader.clone()], self.list_candidates()].concat() {
            for node in NodeId::followers(self.http.followers) {
                if self.response_with_value(node, &followers, &found.sample).await.is_some() {
                    return Requests { dump: dump(leader, followers, entries), ..found };
                }
            }
        }
        found
    }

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
        for node in NodeId::followers(self.http.followers) {
            if !followers.is_empty() && !followers.contains(&node) && self.lacks_list(node, found).await {
                let missing = format!("{node} does not list the messages at the same path as the other followers");
                return Err(Incomplete::new(missing, "labctl cannot read followers that have different paths"));
            }
        }
        let messages = [writes[0].value.as_str(), &writes[1].value];
        let of_leader = self.lists_with(NodeId::Leader, &writes[1]).await;
        let of_follower = self.lists_with(*followers.first().unwrap_or(&NodeId::Follower(0)), &writes[1]).await;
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
        let mut lists = Vec::from_iter(of_leader);
        lists.sort_by_key(|(request, _)| !of_follower.iter().any(|(other, _)| other == request));
        for (request, leader) in lists {
            let same = of_follower.iter().find(|(other, _)| other == request);
            let Some((other, follower)) = same.or(of_follower.first()) else { continue };
            let given = self.hints.dump.as_ref().and_then(|dump| dump.of(NodeId::Leader));
            let given = given.map(|(_, entries)| entries.clone()).filter(|entries| entries != STORE_ENTRIES);
            if let Some(entries) = given.or_else(|| log_entries([leader, follower], messages)) {
                return Ok(dump(request.clone(), other.clone(), entries));
            }
            unparsed.get_or_insert_with(|| {
                let flags =
                    format!("--dump '{}' --entries FILTER`, where FILTER is a jq filter such as `.[]", request.line);
                let [leader, follower] = [leader, follower].map(|body| shortened(&body.to_string()));
                Incomplete::needs("cannot extract the messages from the list", &flags)
                    .after(&[format!("leader    {leader}"), format!("follower  {follower}")])
            });
        }
        Err(match (unparsed, of_leader.first()) {
            (Some(unparsed), _) => unparsed,
            (None, Some((leader, _))) => unlisted(leader),
            (None, None) => Incomplete::new("the leader has stopped listing new messages", "fix the leader"),
        })
    }
}

fn dump(leader: RequestText, followers: RequestText, entries: String) -> Dump {
    if leader == followers { Dump::Request(leader, entries) } else { Dump::PerRole { leader, followers, entries } }
}

fn unlisted(leader: &RequestText) -> Incomplete {
    let remedy = "labctl cannot use a log unless its messages reach the followers, and they list them over HTTP";
    Incomplete::new("no follower lists the messages", remedy).after(&[format!("leader    {}", leader.line)])
}
