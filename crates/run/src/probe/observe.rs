//! Two short experiments that show whether the quorum and delay settings reach the nodes.
//!
//! The first has a small W and a long delay, and the second has W = N and a short delay. The first is therefore the
//! slower one only if the delay has an effect, and it tolerates more stopped followers only if W has an effect.

use std::time::Duration;

use tokio::time::Instant;

use super::trial::Trial;
use super::writes::Writes;
use crate::test_client::{ClusterState, Reply, TestClient};
use crate::visibility::{Goal, Patience, Shown, Sought, until_shown};
use labctl_clusters::ClusterError;
use labctl_core::config::{Experiment, Network};
use labctl_core::model::{Followers, NodeAction, NodeId, Quorum, uniform_ms};
use labctl_systems::PlannedWrite;

pub(super) const LONG_DELAY_MS: u32 = 500;
/// The width of each delay range. Some random number generators reject an empty range.
pub(super) const SPREAD_MS: u32 = 10;
/// The number of timed writes. Only the fastest counts, because load can only add latency.
const SAMPLES: usize = 3;
const ARRIVAL: Patience = Patience { goal: Goal::Any, limit: Duration::from_secs(4), poll: Duration::from_millis(25) };

/// The W of the first experiment. Where possible it is 2, because a leader that counts itself may not replicate at W = 1.
pub(super) fn small_quorum(followers: Followers) -> u32 {
    if followers.get() >= 4 { 2 } else { 1 }
}

/// The settings of the first and the second experiment. Without `sets_delay`, both keep the network of `base`.
pub(crate) fn experiments(base: &Experiment, sets_delay: bool) -> anyhow::Result<[Experiment; 2]> {
    let (small, all) = (small_quorum(base.followers), base.followers.get());
    let delay = |min_ms| sets_delay.then_some(min_ms);
    Ok([variant(base, small, delay(LONG_DELAY_MS))?, variant(base, all, delay(0))?])
}

pub(crate) fn variant(base: &Experiment, quorum: u32, min_delay_ms: Option<u32>) -> anyhow::Result<Experiment> {
    let quorum = Quorum::try_from(i64::from(quorum)).map_err(anyhow::Error::msg)?;
    let mut experiment = Experiment { quorums: vec![quorum], faults: Vec::new(), ..base.clone() };
    if let Some(min_ms) = min_delay_ms {
        let delay = uniform_ms(min_ms, min_ms + SPREAD_MS).map_err(anyhow::Error::msg)?;
        experiment.network = Network { delay, ..Network::default() };
    }
    Ok(experiment)
}

/// The results at a small W and a long delay.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct AtSmallQuorum {
    /// The shortest time until a write was both acknowledged and replicated, or the response to a failed write.
    pub(super) fastest: Result<Option<Duration>, String>,
    /// Whether any follower returned a written value.
    pub(super) replicates: bool,
    /// The response to a write with only W followers running.
    pub(super) degraded: Option<Reply>,
}

impl AtSmallQuorum {
    pub(crate) const fn completes_writes(&self) -> bool {
        self.fastest.is_ok()
    }
}

/// The results at W = N and a short delay.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct AtFullQuorum {
    /// The shortest latency, or the response to a failed write.
    pub(super) fastest: Result<Duration, String>,
    /// The number of running followers and the response, for the first write that failed or else the last write.
    pub(super) degraded: Option<(u32, Reply)>,
}

/// Sends a write that should succeed, and returns its start time. A second attempt allows for a busy machine.
async fn write_healthy(
    client: &(impl TestClient + ?Sized),
    writes: &Writes,
) -> Result<(PlannedWrite, Instant), String> {
    let mut failure = String::new();
    for _ in 0..2 {
        let (write, start) = (writes.next(), Instant::now());
        match client.send(&write, ClusterState::Healthy).await {
            Reply { is_success: true, .. } => return Ok((write, start)),
            Reply { text, .. } => failure = text,
        }
    }
    Err(failure)
}

pub(crate) async fn at_small_quorum(
    trial: &Trial,
    client: &(impl TestClient + ?Sized),
    writes: &Writes,
) -> Result<AtSmallQuorum, ClusterError> {
    let (mut times, mut replicates) = (Vec::new(), false);
    for _ in 0..SAMPLES {
        let (write, start) = match write_healthy(client, writes).await {
            Ok(written) => written,
            Err(failure) => return Ok(AtSmallQuorum { fastest: Err(failure), replicates, degraded: None }),
        };
        let latency = start.elapsed();
        let followers = NodeId::followers(trial.followers);
        let answers =
            until_shown(&trial.clock, followers, ARRIVAL, |node| client.shows(node, Sought::value_of(&write))).await;
        let has_arrived = answers.values().any(Shown::is_yes);
        replicates |= has_arrived;
        if latency >= Duration::from_millis(LONG_DELAY_MS.into()) {
            times.push(latency);
        } else if has_arrived {
            // The leader may respond early, and still delay its replication messages.
            times.push(start.elapsed());
        }
        if !has_arrived {
            break;
        }
    }
    let (small, all) = (small_quorum(trial.followers), trial.followers.get());
    let mut degraded = None;
    if small < all {
        trial.inject(small..all, NodeAction::Kill).await?;
        let mut reply = client.send(&writes.next(), ClusterState::Degraded).await;
        if !reply.is_success {
            reply = client.send(&writes.next(), ClusterState::Degraded).await;
        }
        degraded = Some(reply);
    }
    Ok(AtSmallQuorum { fastest: Ok(times.into_iter().min()), replicates, degraded })
}

pub(crate) async fn at_full_quorum(
    trial: &Trial,
    client: &(impl TestClient + ?Sized),
    writes: &Writes,
) -> Result<AtFullQuorum, ClusterError> {
    let mut fastest = Duration::MAX;
    for _ in 0..SAMPLES {
        match write_healthy(client, writes).await {
            Ok((_, start)) => fastest = fastest.min(start.elapsed()),
            Err(failure) => return Ok(AtFullQuorum { fastest: Err(failure), degraded: None }),
        }
    }
    let (mut running, mut degraded) = (trial.followers.get(), None);
    for remaining in [running - 1, small_quorum(trial.followers), 0] {
        if remaining >= running {
            continue;
        }
        trial.inject(remaining..running, NodeAction::Kill).await?;
        running = remaining;
        let (_, reply) = degraded.insert((running, client.send(&writes.next(), ClusterState::Degraded).await));
        if !reply.is_success {
            break;
        }
    }
    Ok(AtFullQuorum { fastest: Ok(fastest), degraded })
}
