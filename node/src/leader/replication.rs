//! Copies of writes on their way to the followers.

use std::future::poll_fn;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::task::Poll;
use std::time::Duration;

use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use tokio::sync::mpsc;
use tracing::{debug, info, warn};

use super::catch_up::{Backlog, CatchUpWorker};
use crate::clock::Clock;
use crate::config::{BaseUrl, CatchUp, NodeConfig};
use crate::store::Store;
use crate::trace::{Sending, Seq, Trace};
use crate::transport::{Transport, TransportError};
use crate::wire::{Outcome, Replicate};

/// Sends copies of writes to the followers of a leader, and keeps account of them.
pub(super) struct Replicator {
    pub(super) config: Arc<NodeConfig>,
    pub(super) clock: Clock,
    pub(super) transport: Arc<dyn Transport>,
    pub(super) trace: Trace<Sending>,
    in_flight: AtomicU64,
    /// For each follower whether the last replication failed, so that only changes are logged.
    failing: Vec<AtomicBool>,
    /// What each follower lacks; empty if they are not brought up to date.
    backlogs: Vec<Arc<Backlog>>,
}

/// A copy that has not been acknowledged or lost yet, and what waits for that.
pub(super) type UnderWay = (Arc<TrackedCopy>, BoxFuture<'static, Result<(), TransportError>>);

impl Replicator {
    pub(super) fn new(config: Arc<NodeConfig>, clock: Clock, transport: Arc<dyn Transport>) -> Self {
        let caught_up = if config.catch_up == CatchUp::Snapshot { config.followers.len() } else { 0 };
        Self {
            trace: Trace::new(config.trace_capacity),
            in_flight: AtomicU64::new(0),
            failing: config.followers.iter().map(|_| AtomicBool::new(false)).collect(),
            backlogs: (0..caught_up).map(|_| Arc::default()).collect(),
            config,
            clock,
            transport,
        }
    }

    /// Starts the tasks that bring followers up to date with what `store` holds.
    pub(super) fn start_catching_up(&self, store: &Arc<Store>) {
        for (follower, backlog) in (0..).zip(&self.backlogs) {
            let worker = CatchUpWorker {
                follower,
                backlog: Arc::clone(backlog),
                passes: 0,
                store: Arc::downgrade(store),
                config: Arc::clone(&self.config),
                clock: self.clock,
                transport: Arc::clone(&self.transport),
            };
            tokio::spawn(worker.run());
        }
    }

    /// As [`Leader::in_flight`](super::Leader::in_flight).
    pub(super) fn in_flight(&self) -> u64 {
        // In this order: what a replication leaves to be caught up with is noted before it ends.
        let replications = self.in_flight.load(Ordering::Acquire);
        replications + self.backlogs.iter().map(|backlog| backlog.pending()).sum::<u64>()
    }

    /// As [`Leader::unreachable`](super::Leader::unreachable).
    pub(super) fn unreachable(&self) -> Vec<String> {
        let followers = self.config.followers.iter().zip(&self.backlogs);
        followers.filter(|(_, backlog)| backlog.is_unreachable()).map(|(url, _)| url.to_string()).collect()
    }

    /// Notes a copy that begins. It counts as in flight while it lives.
    pub(super) fn track(self: &Arc<Self>, sending: Sending) -> Arc<TrackedCopy> {
        let (follower, version) = (usize::from(sending.follower), sending.version);
        let seq = self.trace.push(sending);
        self.in_flight.fetch_add(1, Ordering::AcqRel);
        Arc::new(TrackedCopy { replicator: Arc::clone(self), follower, version, seq })
    }

    /// Sends a copy by itself, with the delays that `sending` has.
    pub(super) fn send(self: &Arc<Self>, sending: Sending, key: Arc<str>, body: Arc<Replicate>) -> UnderWay {
        let [delay, ack_delay] = [sending.delay_us, sending.ack_delay_us].map(|us| Duration::from_micros(us.into()));
        let copy = self.track(sending);
        let sent = Arc::clone(&copy);
        let delivery = async move {
            let Self { clock, transport, .. } = &*sent.replicator;
            clock.sleep(delay).await;
            sent.left(clock.now_us());
            let answer = transport.replicate(sent.follower, &key, &body).await?;
            sent.answered(answer.started_us);
            clock.sleep(ack_delay).await;
            Ok(())
        };
        (copy, delivery.boxed())
    }

    /// Waits for the copies of a write side by side, and gives up those that are late. Each outcome goes to the trace, and
    /// only then to `results`, where the quorum is counted.
    ///
    /// One task and one time limit serve all copies, since they begin together.
    pub(super) async fn finish(self: Arc<Self>, copies: Vec<UnderWay>, results: mpsc::Sender<bool>) {
        let end = |(copy, delivery): UnderWay, outcome, error| {
            copy.ended(outcome, error);
            // The queue of an ordered link sees by this that the copy is given up.
            drop(delivery);
            // It counts as in flight until now.
            drop(copy);
            // The channel has room for every copy; it is closed once the write was answered.
            let _ = results.try_send(outcome == Outcome::Acked);
        };
        let mut copies: Vec<Option<UnderWay>> = copies.into_iter().map(Some).collect();
        let all = poll_fn(|cx| {
            for slot in &mut copies {
                let Some((copy, mut delivery)) = slot.take() else { continue };
                match delivery.as_mut().poll(cx) {
                    Poll::Ready(Ok(())) => end((copy, delivery), Outcome::Acked, None),
                    Poll::Ready(Err(error)) => end((copy, delivery), Outcome::Failed, Some(error)),
                    Poll::Pending => *slot = Some((copy, delivery)),
                }
            }
            if copies.iter().all(Option::is_none) { Poll::Ready(()) } else { Poll::Pending }
        });
        if self.clock.timeout(self.config.replication_timeout, all).await.is_err() {
            for late in copies.into_iter().flatten() {
                end(late, Outcome::Timeout, None);
            }
        }
    }
}

/// A copy of a write for one follower, as the leader keeps account of it.
pub(super) struct TrackedCopy {
    pub(super) replicator: Arc<Replicator>,
    pub(super) follower: usize,
    version: u64,
    seq: Seq,
}

impl TrackedCopy {
    /// Notes that the copy left at this time on the leader's clock.
    pub(super) fn left(&self, now_us: u64) {
        self.replicator.trace.sent(self.seq, now_us);
    }

    /// Notes that the follower answered, and when it said that it was started.
    pub(super) fn answered(&self, started_us: Option<u64>) {
        if let Some(backlog) = self.replicator.backlogs.get(self.follower) {
            backlog.answered(started_us);
        }
    }

    /// Notes how late an ordered link makes the acknowledgement.
    pub(super) fn ack_delayed(&self, delay_us: u32) {
        self.replicator.trace.ack_delayed(self.seq, delay_us);
    }

    fn ended(&self, outcome: Outcome, error: Option<TransportError>) {
        let Replicator { config, clock, trace, failing, backlogs, .. } = &*self.replicator;
        trace.ended(self.seq, outcome, clock.now_us());
        if let Some(backlog) = backlogs.get(self.follower).filter(|_| outcome != Outcome::Acked) {
            backlog.lost(self.version);
        }
        if let (Some(url), Some(failing)) = (config.followers.get(self.follower), failing.get(self.follower)) {
            log(url, failing, self.version, outcome, error);
        }
    }
}

impl Drop for TrackedCopy {
    fn drop(&mut self) {
        self.replicator.in_flight.fetch_sub(1, Ordering::AcqRel);
    }
}

/// Logs that a follower began to lose copies, or stopped doing so; at level debug each lost copy.
fn log(url: &BaseUrl, failing: &AtomicBool, version: u64, outcome: Outcome, error: Option<TransportError>) {
    let fails = outcome != Outcome::Acked;
    let reason = || error.map_or_else(|| "timed out".to_owned(), |error| error.to_string());
    match (failing.swap(fails, Ordering::Relaxed), fails) {
        (false, true) => warn!("replication to {url} fails: {}", reason()),
        (true, false) => info!("replication to {url} works again"),
        (true, true) => debug!("write {version} to {url} is lost: {}", reason()),
        (false, false) => {}
    }
}
