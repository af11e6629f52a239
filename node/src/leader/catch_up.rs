//! Catch-up replication for followers that missed writes.
//!
//! For each follower, the leader tracks the oldest version that may be missing because its replication failed or timed
//! out. If the follower reports a new start time, the follower has restarted and lacks all versions.
//!
//! A catch-up pass sends the leader's entries with that version or later, one at a time in version order. The follower
//! applies each entry that is newer than its stored version. Client writes continue during a pass, and writes that fail
//! to replicate are sent in the next pass, so a responsive follower eventually catches up. Catch-up never counts
//! towards a write's quorum.

use std::sync::{Arc, Mutex, MutexGuard, Weak};
use std::time::Duration;

use tokio::sync::Notify;
use tracing::{debug, info};

use crate::config::NodeConfig;
use crate::store::{Entry, Store};
use crate::transport::Transport;
use crate::wire::Replicate;
use labctl_network::clock::Clock;
use labctl_network::poison::ignore_poison;

/// The interval at which the leader checks an up-to-date follower for a restart, or retries a failed pass.
pub const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// The pause between passes to one follower, which lets a single pass cover a burst of lost messages.
const RETRY_DELAY: Duration = Duration::from_millis(20);

/// The number of consecutive failed passes after which a follower is considered unreachable. Retries continue, but no
/// longer count as in flight.
pub const MAX_ATTEMPTS: u32 = 3;

/// Tracks the writes that one follower may be missing.
#[derive(Debug, Default)]
pub(super) struct Backlog {
    state: Mutex<State>,
    due: Notify,
}

#[derive(Debug, Default)]
struct State {
    /// The start time that the follower reported most recently.
    started_us: Option<u64>,
    /// The oldest version that may be missing, if any.
    missing_from: Option<u64>,
    /// The version at which the current pass started.
    sending_from: Option<u64>,
    /// The number of undelivered entries in the current pass, once known.
    remaining: Option<u64>,
    /// The number of failed passes since the follower's last response.
    failed_passes: u32,
}

impl State {
    fn mark_missing(&mut self, version: u64) {
        self.missing_from = Some(self.missing_from.map_or(version, |from| from.min(version)));
    }

    fn record_response(&mut self, started_us: Option<u64>) {
        self.failed_passes = 0;
        let restarted = self.started_us.is_some() && started_us.is_some() && self.started_us != started_us;
        self.started_us = started_us.or(self.started_us);
        if restarted {
            self.mark_missing(0);
        }
    }

    /// Whether there are entries to send and the follower is considered reachable.
    fn is_due(&self) -> bool {
        self.failed_passes < MAX_ATTEMPTS && (self.missing_from.is_some() || self.sending_from.is_some())
    }
}

impl Backlog {
    fn state(&self) -> MutexGuard<'_, State> {
        ignore_poison(self.state.lock())
    }

    /// Updates the state and wakes the worker if a pass becomes due.
    fn update(&self, update: impl FnOnce(&mut State)) {
        let mut state = self.state();
        let before = state.is_due();
        update(&mut state);
        let after = state.is_due();
        drop(state);
        if after && !before {
            self.due.notify_one();
        }
    }

    /// Records that a write may not have reached the follower.
    pub(super) fn record_loss(&self, version: u64) {
        self.update(|state| state.mark_missing(version));
    }

    /// Records a response and the start time that it reported.
    pub(super) fn record_response(&self, started_us: Option<u64>) {
        self.update(|state| state.record_response(started_us));
    }

    /// Returns the number of entries still to send, or 0 if the follower is unreachable. A pass whose size is not yet
    /// known counts as one entry.
    pub(super) fn pending(&self) -> u64 {
        let state = self.state();
        if !state.is_due() {
            return 0;
        }
        let sending = state.sending_from.map_or(0, |_| state.remaining.unwrap_or(0).max(1));
        sending + u64::from(state.missing_from.is_some())
    }

    pub(super) fn is_unreachable(&self) -> bool {
        self.state().failed_passes >= MAX_ATTEMPTS
    }

    /// Starts a pass if one is needed, and returns the oldest version to send.
    fn begin(&self) -> Option<u64> {
        let mut state = self.state();
        state.sending_from = state.missing_from.take();
        state.sending_from
    }

    /// Ends the current pass. If it failed, its versions are marked as missing again.
    fn end(&self, delivered: bool) {
        let mut state = self.state();
        state.remaining = None;
        if let Some(from) = state.sending_from.take().filter(|_| !delivered) {
            state.mark_missing(from);
            state.failed_passes = state.failed_passes.saturating_add(1);
        }
    }
}

/// Keeps one follower up to date until the leader is dropped.
pub(super) struct CatchUpWorker {
    pub(super) follower: u16,
    pub(super) backlog: Arc<Backlog>,
    /// The number of passes started so far.
    pub(super) passes: u64,
    /// A weak reference, so that the worker stops when the leader is dropped.
    pub(super) store: Weak<Store>,
    pub(super) config: Arc<NodeConfig>,
    pub(super) clock: Clock,
    pub(super) transport: Arc<dyn Transport>,
}

impl CatchUpWorker {
    pub(super) async fn run(mut self) {
        loop {
            self.wait().await;
            let Some(store) = self.store.upgrade() else { return };
            let missing = self.backlog.begin().map(|from| store.since(from));
            drop(store);
            match missing {
                Some(entries) => self.bring_up_to_date(entries).await,
                None => self.poll().await,
            }
            self.clock.sleep(RETRY_DELAY).await;
        }
    }

    /// Waits until a pass is due or the poll interval elapses. Returns immediately if entries are pending and the
    /// previous pass did not fail.
    async fn wait(&self) {
        let is_ready = {
            let state = self.backlog.state();
            state.is_due() && state.failed_passes == 0
        };
        if !is_ready {
            tokio::select! {
                biased;
                () = self.backlog.due.notified() => {}
                () = self.clock.sleep(POLL_INTERVAL) => {}
            }
        }
    }

    /// Checks whether the follower has restarted since its last response.
    async fn poll(&self) {
        let request = self.transport.started_us(usize::from(self.follower));
        if let Ok(Ok(started_us)) = self.clock.timeout(self.config.replication_timeout, request).await {
            self.backlog.record_response(started_us);
        }
    }

    /// Runs one catch-up pass.
    async fn bring_up_to_date(&mut self, entries: Vec<Entry>) {
        let (index, sent) = (usize::from(self.follower), entries.len());
        self.backlog.update(|state| state.remaining = Some(sent as u64));
        let delay = self.config.links[index].draw_for_pass(self.config.delay_seed, self.passes, self.follower);
        self.passes += 1;
        let delivered = self.deliver_all(entries, delay).await;
        self.backlog.end(delivered.is_ok());
        let url = &self.config.followers[index];
        match delivered {
            Ok(0) => debug!("{url} already had all {sent} catch-up keys"),
            Ok(applied) => info!("{url} was missing {applied} of {sent} keys and is up to date again"),
            Err(reason) => debug!("cannot bring {url} up to date: {reason}"),
        }
    }

    /// Sends entries sequentially, and returns the number that the follower applied.
    async fn deliver_all(&self, entries: Vec<Entry>, mut delay: Duration) -> Result<usize, String> {
        let mut applied = 0;
        for entry in entries {
            // A pass is modelled as a single transfer, so only its first entry is delayed.
            applied += usize::from(self.deliver(entry, std::mem::take(&mut delay)).await?);
        }
        Ok(applied)
    }

    /// Sends one entry; returns whether the follower applied it.
    async fn deliver(&self, entry: Entry, delay: Duration) -> Result<bool, String> {
        let body = Replicate { value: entry.value.as_ref().to_owned(), version: Some(entry.version), catch_up: true };
        let body = Arc::new(body);
        let delivery = async {
            self.clock.sleep(delay).await;
            self.transport.replicate(usize::from(self.follower), &entry.key, &body).await
        };
        let limit = self.config.replication_timeout;
        let result = self.clock.timeout(limit, delivery).await.map_err(|_elapsed| "timed out".to_owned())?;
        let response = result.map_err(|error| error.to_string())?;
        self.backlog.update(|state| {
            state.record_response(response.started_us);
            state.remaining = state.remaining.map(|remaining| remaining.saturating_sub(1));
        });
        Ok(response.applied)
    }
}
