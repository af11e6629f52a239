//! Writes that prepare a user's nodes, and that appear in no result.

use std::collections::BTreeSet;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use futures_util::future::{join_all, try_join_all};
use tokio::time::{Instant, sleep, sleep_until};

use crate::visibility::{Goal, Patience, Shown, until_shown};
use labctl_core::config::Experiment;
use labctl_core::data::{Snapshot, StoreDump};
use labctl_core::model::{Hosting, NodeId, WriteId};
use labctl_systems::{Clock, PlannedWrite, Session, System, WriteAnswer};

/// The start of every key and value. It has only letters, so that any node that accepts the workload accepts it too.
const PREFIX: &str = "labctlwarmup";
/// A node may drop a write whose ID it has seen, so these IDs are beyond those of any workload.
const FIRST_BATCH_ID: u64 = 2_000_000_000;
/// The longest wait for the replication messages of unmeasured writes.
const DRAIN_LIMIT: Duration = Duration::from_secs(15);
const BATCH_POLL: Duration = Duration::from_millis(50);

/// Whether the nodes are a user's own program that labctl has started, and their W is possible. No other program receives
/// an unmeasured write.
pub(crate) fn accepts_unmeasured_writes(system: &dyn System, experiment: &Experiment) -> bool {
    matches!(experiment.system.kind.as_str(), "http" | "adapter")
        && matches!(system.hosting(experiment), Hosting::Started { .. })
        && experiment.quorums.iter().all(|quorum| quorum.get() <= experiment.followers.get())
}

/// Whether a stored entry comes from an unmeasured write. The entries of a log have no key.
pub(super) fn is_unmeasured(key: &str, value: &str) -> bool {
    key.starts_with(PREFIX) || value.starts_with(PREFIX)
}

/// The unmeasured writes that have appeared on each node.
#[derive(Default)]
pub(super) struct UnmeasuredArrivals(BTreeSet<(NodeId, String)>);

impl UnmeasuredArrivals {
    /// Returns whether a node has an unmeasured write for the first time. Only unaltered values count, so that a node
    /// cannot produce arrivals indefinitely.
    pub(super) fn record(&mut self, dumps: &Snapshot) -> bool {
        let known = self.0.len();
        for (node, dump) in dumps {
            let values = dump.store.values().filter(|value| is_unmeasured_value(value));
            self.0.extend(values.map(|value| (*node, value.to_string())));
        }
        self.0.len() > known
    }
}

/// Whether `value` has the form that [`UnmeasuredWrites`] generates.
fn is_unmeasured_value(value: &str) -> bool {
    value.strip_prefix(PREFIX).is_some_and(|rest| rest.chars().all(|c| c.is_ascii_digit() || c == 'x'))
}

/// A series of unmeasured writes. Its values differ from those that a node has kept from an earlier start.
pub(crate) struct UnmeasuredWrites {
    /// The text that all values of this series contain.
    pub(crate) marker: String,
}

impl UnmeasuredWrites {
    pub(crate) fn new() -> Self {
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        Self { marker: format!("{PREFIX}{}x", now.as_micros()) }
    }

    /// Attempt `number` to write one key, so that a single read shows whether a node has stored any attempt.
    pub(crate) fn attempt(&self, number: u64) -> PlannedWrite {
        self.write(FIRST_BATCH_ID / 2 + number, PREFIX)
    }

    fn count_in(&self, dump: &StoreDump) -> u64 {
        dump.store.values().filter(|value| value.starts_with(&self.marker)).count() as u64
    }

    fn write(&self, id: u64, key: &str) -> PlannedWrite {
        PlannedWrite { id: WriteId::new(id), key: key.into(), value: format!("{}{id}", self.marker) }
    }
}

/// Unlike [`Session::write`], this keeps the write from becoming the example that a report quotes.
pub(crate) async fn send_unmeasured(session: &dyn Session, write: &PlannedWrite) -> WriteAnswer {
    match session.write_at(NodeId::Leader, write).await {
        Some(response) => response,
        None => session.write(write).await,
    }
}

/// Sends one batch at the workload's concurrency, and waits for its replication. Without it, the nodes would load code and
/// open connections during the first measured writes, which would then determine p95 and p99.
pub(crate) async fn warm_up_write_path(session: &dyn Session, experiment: &Experiment) {
    let (series, size) = (UnmeasuredWrites::new(), super::plan::connections(&experiment.workload) as u64);
    let batch: Vec<_> = (0..size).map(|n| series.write(FIRST_BATCH_ID + n, &format!("{PREFIX}{n}"))).collect();
    join_all(batch.iter().map(|write| send_unmeasured(session, write))).await;
    let patience = Patience { goal: Goal::All, limit: drain_time(experiment), poll: BATCH_POLL };
    let end = Instant::now() + patience.limit;
    let followers = NodeId::followers(experiment.followers);
    let answers =
        until_shown(&Clock::at_zero(), followers, patience, |node| has_batch(session, node, &series, size)).await;
    if !answers.values().all(Shown::is_yes) {
        sleep_until(end).await;
        await_queue(session, experiment, &series, size).await;
    }
}

async fn has_batch(session: &dyn Session, node: NodeId, series: &UnmeasuredWrites, size: u64) -> Shown {
    if !session.can_dump(node) {
        return Shown::NoRequest;
    }
    session.dump(node).await.map_or_else(Shown::Failed, |dump| (series.count_in(&dump) >= size).into())
}

/// Waits while the followers are still receiving a batch of `size` writes. A leader that replicates one message at a time
/// would otherwise queue the measured writes behind them.
pub(super) async fn await_queue(session: &dyn Session, experiment: &Experiment, series: &UnmeasuredWrites, size: u64) {
    let followers: Vec<NodeId> =
        NodeId::followers(experiment.followers).filter(|node| session.can_dump(*node)).collect();
    let mut previous = 0;
    while let Ok(dumps) = try_join_all(followers.iter().map(|node| session.dump(*node))).await {
        let arrived: u64 = dumps.iter().map(|dump| series.count_in(dump)).sum();
        if arrived <= previous || arrived >= size * followers.len() as u64 {
            return;
        }
        previous = arrived;
        await_replication(experiment).await;
    }
}

/// Gives the unmeasured writes that have been sent time to reach the followers.
pub(crate) async fn await_replication(experiment: &Experiment) {
    sleep(drain_time(experiment)).await;
}

fn drain_time(experiment: &Experiment) -> Duration {
    experiment.network.longest_delay(experiment.followers.get()).min(DRAIN_LIMIT)
}

/// Whether a node that has just started holds an unmeasured write, which only another cluster can have received.
pub(crate) async fn holds_earlier_writes(session: &dyn Session, experiment: &Experiment) -> bool {
    let nodes = NodeId::all(experiment.followers).filter(|node| session.can_dump(*node));
    let dumps = join_all(nodes.map(|node| session.dump(node))).await;
    dumps.iter().flatten().any(|dump| dump.store.values().any(|value| value.contains(PREFIX)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::load::record::tests::OneStore;
    use crate::load::{NoFaults, Unwatched, record};

    #[tokio::test(start_paused = true)]
    async fn the_batch_is_stored_but_appears_in_no_result() {
        let (session, experiment) = (OneStore { is_reused: true, ..OneStore::default() }, Experiment::default());
        warm_up_write_path(&session, &experiment).await;
        assert_eq!(session.held.lock().unwrap().values().filter(|value| is_unmeasured_value(value)).count(), 10);
        let recorded = record(&session, &experiment, &NoFaults, &Clock::at_zero(), &Unwatched).await.unwrap();
        assert_eq!((recorded.writes.len(), recorded.held_before.len()), (100, 0));
        for dump in recorded.settled.values().chain(recorded.at_last_ack.values()) {
            assert_eq!(Vec::from_iter(dump.store.keys().map(|key| &key[..1])), ["k"; 10]);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn replication_gets_the_longest_delay_but_at_most_15_s() {
        for (max_delay_ms, expected_s) in [(3_500, 3), (100_000, 15)] {
            let mut experiment = Experiment::default();
            experiment.network.delay = labctl_core::model::uniform_ms(0, max_delay_ms).unwrap();
            let start = tokio::time::Instant::now();
            await_replication(&experiment).await;
            assert_eq!(start.elapsed().as_secs(), expected_s);
        }
    }
}
