//! Confirms followers that no name marks as such. A client or a gateway may also return a written value, but only a
//! follower does so without the leader.

use std::sync::Mutex;
use std::time::Duration;

use super::error::Incomplete;
use super::log::{ARRIVAL, sendable};
use super::outcome::Learner;
use super::requests::{Requests, Search};
use super::services::is_helper;
use crate::probe::Trial;
use crate::test_client::{ClusterState, TestClient as _};
use crate::visibility::{Patience, Sought, until_shown};
use labctl_core::model::{NodeAction, NodeId};

/// `services` are the guessed followers in order, and are empty if there was no need to guess.
pub(super) async fn confirm_followers(
    trial: &Trial,
    search: &Search<'_>,
    found: &Requests,
    services: &[String],
) -> anyhow::Result<()> {
    if services.is_empty() {
        return Ok(());
    }
    let request = if search.is_log { sendable(&found.write) } else { found.write.clone() };
    let requests = Requests { write: request, ..found.clone() };
    let client = Learner { http: search.http, requests: &requests, outcomes: &Mutex::default() };
    let write = search.writes.next();
    let followers = Vec::from_iter(NodeId::followers(trial.followers));
    client.send(&write, ClusterState::Healthy).await;
    until_shown(&trial.clock, followers.clone(), ARRIVAL, |node| client.shows(node, Sought::value_of(&write))).await;
    trial.inject_leader(NodeAction::Freeze).await?;
    let once = Patience { limit: Duration::ZERO, ..ARRIVAL };
    let answers = until_shown(&trial.clock, followers, once, |node| client.shows(node, Sought::value_of(&write))).await;
    trial.inject_leader(NodeAction::Thaw).await?;
    let silent = services.iter().zip(answers.values()).filter(|(_, answer)| !answer.is_yes());
    let silent = Vec::from_iter(silent.map(|(service, _)| service.clone()));
    if silent.is_empty() {
        return Ok(());
    }
    let evidence = format!("{} showed no written value while the leader was paused", labctl_text::list(&silent));
    Err(unconfirmed(&evidence, services, &silent).into())
}

/// The refusal of guessed followers, with the list of those that remain likely.
pub(super) fn unconfirmed(evidence: &str, services: &[String], refuted: &[String]) -> Incomplete {
    let has_helpers = refuted.iter().any(|service| is_helper(service));
    let mut likely = services.to_vec();
    likely.retain(|service| !refuted.contains(service) && !(has_helpers && is_helper(service)));
    let missing = format!("cannot confirm which services are the followers: {evidence}");
    if likely.is_empty() || refuted.is_empty() {
        return Incomplete::new(missing, "labctl cannot use these services until they start and replicate");
    }
    Incomplete::needs(missing, &format!("--follower-services {}", likely.join(",")))
}
