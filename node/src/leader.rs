//! The leader's write path: apply the write locally, send it to every follower concurrently, respond after W
//! acknowledgements, and let the remaining messages finish in the background.
//!
//! Read this file from [`Leader::put`] downwards. The submodules contain what the lab adds to this algorithm: injected
//! delays and tracing (`replication.rs`), ordered links (`ordered.rs`) and the repair of followers (`catch_up.rs`).

mod catch_up;
mod error;
mod ordered;
mod replication;
mod status;
#[cfg(test)]
mod tests;

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use futures_util::future::join_all;
use labctl_network::clock::Clock;
use labctl_network::delay::Delays;
use tokio::sync::mpsc;

use self::ordered::OrderedLinks;
use self::replication::{Message, Replicator};
use crate::config::{LinkOrder, NodeConfig};
use crate::store::{KeyId, Store};
use crate::trace::Sending;
use crate::transport::Transport;
use crate::wire::{PutDone, Replicate};
pub use catch_up::{MAX_ATTEMPTS as CATCH_UP_ATTEMPTS, POLL_INTERVAL as CATCH_UP_POLL_INTERVAL};
pub use error::{QuorumError, QuorumFailure};

/// A client's write.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Write {
    /// The key.
    pub key: String,
    /// The value.
    pub value: String,
    /// The client's ID for this write. It defaults to the write's version.
    pub id: Option<u64>,
}

/// The state of a leader.
pub struct Leader {
    /// The startup configuration.
    pub config: Arc<NodeConfig>,
    /// The leader's clock.
    pub clock: Clock,
    /// The leader's start time on `clock`.
    pub started_us: u64,
    /// The authoritative data.
    pub store: Arc<Store>,
    replicator: Arc<Replicator>,
    /// The ordered links, if configured. The first write initializes them; see [`Leader::start_links`].
    ordered: OnceLock<Option<OrderedLinks>>,
}

impl Leader {
    /// Creates a leader with an empty store. It reaches the followers listed in `config` through `transport`.
    pub fn new(config: NodeConfig, clock: Clock, transport: Arc<dyn Transport>) -> Self {
        let config = Arc::new(config);
        Self {
            clock,
            started_us: clock.now_us(),
            store: Arc::default(),
            replicator: Arc::new(Replicator::new(Arc::clone(&config), clock, transport)),
            ordered: OnceLock::new(),
            config,
        }
    }

    /// Applies a write, sends it to every follower and waits for the quorum. The request timeout runs from `started_us`
    /// on the leader's clock.
    ///
    /// Replication continues in the background after this future completes, fails or is dropped.
    ///
    /// # Errors
    /// Fails if the quorum becomes unreachable or the request times out. The write is not rolled back.
    pub async fn put(&self, write: Write, started_us: u64) -> Result<PutDone, QuorumError> {
        // Apply the write locally, and create one message per follower.
        let (version, messages) = self.apply(&write);
        let followers = messages.len();

        // Send the messages from a separate task, so that the slow ones can finish after the client has its response.
        let (sender, results) = mpsc::channel(followers.max(1));
        tokio::spawn(replicate(messages, sender, self.clock, self.config.replication_timeout));

        // Respond as soon as W followers have acknowledged the write.
        let required = self.config.write_quorum;
        let mut acks = 0;
        let quorum = wait_for_quorum(results, followers, required, &mut acks);
        let failure = match self.clock.timeout(self.time_left(started_us), quorum).await {
            Ok(Ok(())) => {
                let Write { key, value, .. } = write;
                return Ok(PutDone { status: "ok".to_owned(), key, value, version, acks, required });
            }
            Ok(Err(failure)) => failure,
            Err(_elapsed) => QuorumFailure::Timeout,
        };
        Err(QuorumError { failure, acks, required, version })
    }

    /// Stores a write under the next version. Returns that version and the write's messages.
    fn apply(&self, write: &Write) -> (u64, Vec<Message>) {
        let ordered = self.ordered.get_or_init(|| self.start_links()).as_ref();
        // The store is locked during the callback, so messages enter ordered links in version order.
        self.store.write(&write.key, &write.value, |key_id, version| {
            (version, self.messages(write, key_id, version, ordered))
        })
    }

    /// Creates one message per follower, each with its own injected delay.
    fn messages(&self, write: &Write, key_id: KeyId, version: u64, ordered: Option<&OrderedLinks>) -> Vec<Message> {
        let id = write.id.unwrap_or(version);
        let key: Arc<str> = Arc::from(write.key.as_str());
        let body = Arc::new(Replicate { value: write.value.clone(), version: Some(version), catch_up: false });
        let mut messages = Vec::with_capacity(self.config.links.len());
        for (follower, link) in (0..).zip(&self.config.links) {
            let (key, body) = (Arc::clone(&key), Arc::clone(&body));
            messages.push(match ordered {
                None => {
                    let delays = link.draw(self.config.delay_seed, id, follower);
                    self.replicator.send(Sending::new(id, version, key_id, follower, delays), key, body)
                }
                // An ordered link computes the delay, which depends on the messages that are already queued.
                Some(links) => links.send(Sending::new(id, version, key_id, follower, Delays::default()), key, body),
            });
        }
        messages
    }

    /// The remainder of the timeout of a request that arrived at `started_us`.
    fn time_left(&self, started_us: u64) -> Duration {
        let elapsed = Duration::from_micros(self.clock.now_us().saturating_sub(started_us));
        self.config.request_timeout.saturating_sub(elapsed)
    }

    /// Starts the catch-up workers and any ordered links, whose epoch is the current time. This runs on the first
    /// write, because no follower can be behind before then.
    fn start_links(&self) -> Option<OrderedLinks> {
        self.replicator.start_catching_up(&self.store);
        (self.config.link_order == LinkOrder::Ordered).then(|| OrderedLinks::start(&self.replicator))
    }
}

/// Delivers a write's messages concurrently, and abandons those that take longer than `timeout`.
async fn replicate(mut messages: Vec<Message>, results: mpsc::Sender<bool>, clock: Clock, timeout: Duration) {
    let deliveries = join_all(messages.iter_mut().map(|message| deliver(message, &results)));
    if clock.timeout(timeout, deliveries).await.is_err() {
        for message in &mut messages {
            message.abandon();
        }
    }
}

/// Delivers one message, and reports whether the follower acknowledged it.
async fn deliver(message: &mut Message, results: &mpsc::Sender<bool>) {
    let is_acknowledged = message.deliver().await;
    // The channel has room for every result. It is closed once the client has its response, which is not an error.
    let _ = results.try_send(is_acknowledged);
}

/// Counts acknowledgements in `acks` until there are `required`. Fails as soon as too few messages are `pending`.
async fn wait_for_quorum(
    mut results: mpsc::Receiver<bool>,
    mut pending: usize,
    required: u32,
    acks: &mut u32,
) -> Result<(), QuorumFailure> {
    while *acks < required {
        if pending < (required - *acks) as usize {
            return Err(QuorumFailure::Unreachable);
        }
        // The channel closes when the remaining messages are abandoned.
        let is_acknowledged = results.recv().await.ok_or(QuorumFailure::Unreachable)?;
        pending -= 1;
        *acks += u32::from(is_acknowledged);
    }
    Ok(())
}
