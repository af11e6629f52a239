//! Two short experiments that show whether the quorum and delay settings reach the nodes.
//!
//! The first has a small W and a long delay, and the second has W = N and a short delay. The first is therefore the
//! slower one only if the delay has an effect, and it tolerates more stopped followers only if W has an effect.

use std::time::Duration;

use futures_util::FutureExt as _;
use futures_util::future::{BoxFuture, join_all};
use tokio::time::{Instant, sleep};

use super::trial::Trial;
use super::writes::Writes;
use labctl_clusters::ClusterError;
use labctl_core::config::{Experiment, Network};
use labctl_core::model::{Followers, NodeId, Quorum, uniform_ms};
use labctl_systems::{PlannedWrite, ProbeStep, Session};

pub(super) const LONG_DELAY_MS: u32 = 500;
/// The width of each delay range. Some random number generators reject an empty range.
pub(super) const SPREAD_MS: u32 = 10;
/// The number of timed writes. Only the fastest counts, because load can only add latency.
const SAMPLES: usize = 3;
const ARRIVAL_LIMIT: Duration = Duration::from_secs(4);
const ARRIVAL_POLL: Duration = Duration::from_millis(25);

/// Sends the requests of the experiments.
pub(crate) trait Client: Sync {
    /// Sends a write. `is_degraded` means that some followers have been stopped.
    fn write<'a>(&'a self, write: &'a PlannedWrite, is_degraded: bool) -> BoxFuture<'a, Reply>;

    fn holds<'a>(&'a self, node: NodeId, write: &'a PlannedWrite) -> BoxFuture<'a, bool>;
}

/// The response to a write.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Reply {
    pub(crate) is_success: bool,
    /// The status and the start of the body, or the error.
    pub(crate) text: String,
}

/// Sends requests as a system's mapping defines them.
pub(super) struct Mapped<'a>(pub(super) &'a dyn Session);

impl Client for Mapped<'_> {
    fn write<'a>(&'a self, write: &'a PlannedWrite, _: bool) -> BoxFuture<'a, Reply> {
        let reply = async move {
            let Some(step) = self.0.explain(ProbeStep::Write(write)).await else {
                return Reply { is_success: false, text: "the system does not describe its responses".to_owned() };
            };
            let is_success = step.result.is_ok();
            let text = step.status.map(|status| format!("{status} {}", step.answer));
            Reply { is_success, text: text.or(step.result.err()).unwrap_or_default() }
        };
        reply.boxed()
    }

    fn holds<'a>(&'a self, node: NodeId, write: &'a PlannedWrite) -> BoxFuture<'a, bool> {
        self.0.holds(node, write).map(|holds| holds.unwrap_or(false)).boxed()
    }
}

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
async fn write_healthy(client: &dyn Client, writes: &Writes) -> Result<(PlannedWrite, Instant), String> {
    let mut failure = String::new();
    for _ in 0..2 {
        let (write, start) = (writes.next(), Instant::now());
        match client.write(&write, false).await {
            Reply { is_success: true, .. } => return Ok((write, start)),
            Reply { text, .. } => failure = text,
        }
    }
    Err(failure)
}

/// Polls until any follower has the write.
async fn arrives(client: &dyn Client, followers: Followers, write: &PlannedWrite) -> bool {
    let deadline = Instant::now() + ARRIVAL_LIMIT;
    while Instant::now() < deadline {
        if join_all(NodeId::followers(followers).map(|node| client.holds(node, write))).await.contains(&true) {
            return true;
        }
        sleep(ARRIVAL_POLL).await;
    }
    false
}

pub(crate) async fn at_small_quorum(
    trial: &Trial,
    client: &dyn Client,
    writes: &Writes,
) -> Result<AtSmallQuorum, ClusterError> {
    let (mut times, mut replicates) = (Vec::new(), false);
    for _ in 0..SAMPLES {
        let (write, start) = match write_healthy(client, writes).await {
            Ok(written) => written,
            Err(failure) => return Ok(AtSmallQuorum { fastest: Err(failure), replicates, degraded: None }),
        };
        let latency = start.elapsed();
        let has_arrived = arrives(client, trial.followers, &write).await;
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
        trial.kill(small..all).await?;
        let mut reply = client.write(&writes.next(), true).await;
        if !reply.is_success {
            reply = client.write(&writes.next(), true).await;
        }
        degraded = Some(reply);
    }
    Ok(AtSmallQuorum { fastest: Ok(times.into_iter().min()), replicates, degraded })
}

pub(crate) async fn at_full_quorum(
    trial: &Trial,
    client: &dyn Client,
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
        trial.kill(remaining..running).await?;
        running = remaining;
        let (_, reply) = degraded.insert((running, client.write(&writes.next(), true).await));
        if !reply.is_success {
            break;
        }
    }
    Ok(AtFullQuorum { fastest: Ok(fastest), degraded })
}
