//! Sends replication messages and tracks their outcomes.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use tracing::{debug, info, warn};

use super::catch_up::{Backlog, CatchUpWorker};
use crate::config::{BaseUrl, CatchUp, NodeConfig};
use crate::store::Store;
use crate::trace::{Sending, Seq, Trace};
use crate::transport::{Transport, TransportError};
use crate::wire::{Outcome, Replicate};
use labctl_network::clock::Clock;

/// The replication state shared by all of a leader's writes.
pub(super) struct Replicator {
    pub(super) config: Arc<NodeConfig>,
    pub(super) clock: Clock,
    pub(super) transport: Arc<dyn Transport>,
    pub(super) trace: Trace<Sending>,
    pub(super) in_flight: AtomicU64,
    /// Whether each follower's last replication failed. This limits warnings to changes of state.
    failing: Vec<AtomicBool>,
    /// One backlog per follower, or none if catch-up is disabled.
    pub(super) backlogs: Vec<Arc<Backlog>>,
}

impl Replicator {
    pub(super) fn new(config: Arc<NodeConfig>, clock: Clock, transport: Arc<dyn Transport>) -> Self {
        let backlog_count = if config.catch_up == CatchUp::Snapshot { config.followers.len() } else { 0 };
        Self {
            trace: Trace::new(config.trace_capacity),
            in_flight: AtomicU64::new(0),
            failing: config.followers.iter().map(|_| AtomicBool::new(false)).collect(),
            backlogs: (0..backlog_count).map(|_| Arc::default()).collect(),
            config,
            clock,
            transport,
        }
    }

    /// Spawns one catch-up worker per follower, if catch-up is enabled.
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

    /// Adds a message to the trace. It counts as in flight until the returned value is dropped.
    pub(super) fn track(self: &Arc<Self>, sending: Sending) -> Arc<TrackedMessage> {
        let (follower, version) = (usize::from(sending.follower), sending.version);
        let seq = self.trace.push(sending);
        self.in_flight.fetch_add(1, Ordering::AcqRel);
        Arc::new(TrackedMessage { replicator: Arc::clone(self), follower, version, seq })
    }

    /// Sends a message over an independent link, with the delays in `sending`.
    pub(super) fn send(self: &Arc<Self>, sending: Sending, key: Arc<str>, body: Arc<Replicate>) -> Message {
        let [delay, ack_delay] = [sending.delay_us, sending.ack_delay_us].map(|us| Duration::from_micros(us.into()));
        let message = self.track(sending);
        let sent = Arc::clone(&message);
        let delivery = async move {
            let Self { clock, transport, .. } = &*sent.replicator;
            clock.sleep(delay).await;
            sent.record_sent(clock.now_us());
            let response = transport.replicate(sent.follower, &key, &body).await?;
            sent.record_response(response.started_us);
            clock.sleep(ack_delay).await;
            Ok(())
        };
        Message::new(message, delivery.boxed())
    }
}

/// One write on its way to one follower.
pub(super) struct Message {
    /// The trace record and the future that completes the delivery. `None` once the message has an outcome.
    pending: Option<(Arc<TrackedMessage>, Delivery)>,
}

type Delivery = BoxFuture<'static, Result<(), TransportError>>;

impl Message {
    pub(super) fn new(tracked: Arc<TrackedMessage>, delivery: Delivery) -> Self {
        Self { pending: Some((tracked, delivery)) }
    }

    /// Waits for the injected delay and the follower's response. Returns whether the follower acknowledged the write.
    /// By then, the trace contains the outcome and the message no longer counts as in flight.
    pub(super) async fn deliver(&mut self) -> bool {
        let Some((_, delivery)) = &mut self.pending else { return false };
        let error = delivery.await.err();
        let outcome = if error.is_none() { Outcome::Acked } else { Outcome::Failed };
        self.end(outcome, error);
        outcome == Outcome::Acked
    }

    /// Records a timeout, unless the message already has an outcome.
    pub(super) fn abandon(&mut self) {
        self.end(Outcome::Timeout, None);
    }

    /// Dropping the delivery also cancels a message that is still queued on an ordered link.
    fn end(&mut self, outcome: Outcome, error: Option<TransportError>) {
        if let Some((tracked, _delivery)) = self.pending.take() {
            tracked.ended(outcome, error);
        }
    }
}

/// A handle for recording the progress of one write to one follower.
pub(super) struct TrackedMessage {
    pub(super) replicator: Arc<Replicator>,
    pub(super) follower: usize,
    version: u64,
    seq: Seq,
}

impl TrackedMessage {
    pub(super) fn record_sent(&self, now_us: u64) {
        self.replicator.trace.sent(self.seq, now_us);
    }

    /// Records a response and the start time that it reported.
    pub(super) fn record_response(&self, started_us: Option<u64>) {
        if let Some(backlog) = self.replicator.backlogs.get(self.follower) {
            backlog.record_response(started_us);
        }
    }

    /// Records the acknowledgement delay on an ordered link.
    pub(super) fn ack_delayed(&self, delay_us: u32) {
        self.replicator.trace.ack_delayed(self.seq, delay_us);
    }

    fn ended(&self, outcome: Outcome, error: Option<TransportError>) {
        let Replicator { config, clock, trace, failing, backlogs, .. } = &*self.replicator;
        trace.ended(self.seq, outcome, clock.now_us());
        if let Some(backlog) = backlogs.get(self.follower).filter(|_| outcome != Outcome::Acked) {
            backlog.record_loss(self.version);
        }
        if let (Some(url), Some(failing)) = (config.followers.get(self.follower), failing.get(self.follower)) {
            log(url, failing, self.version, outcome, error);
        }
    }
}

impl Drop for TrackedMessage {
    fn drop(&mut self) {
        self.replicator.in_flight.fetch_sub(1, Ordering::AcqRel);
    }
}

/// Logs when replication to a follower starts failing or recovers. Repeated failures are logged at debug level.
fn log(url: &BaseUrl, failing: &AtomicBool, version: u64, outcome: Outcome, error: Option<TransportError>) {
    let fails = outcome != Outcome::Acked;
    let reason = || error.map_or_else(|| "timed out".to_owned(), |error| error.to_string());
    match (failing.swap(fails, Ordering::Relaxed), fails) {
        (false, true) => warn!("replication to {url} fails: {}", reason()),
        (true, false) => info!("replication to {url} has recovered"),
        (true, true) => debug!("replication of write {version} to {url} failed: {}", reason()),
        (false, false) => {}
    }
}
