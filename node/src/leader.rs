//! The leader, which versions and applies writes, replicates them and waits for a quorum.
//!
//! The write path starts at [`Leader::put`]. Replication messages are sent either independently (`replication.rs`) or
//! over FIFO links (`ordered.rs`). `catch_up.rs` resends writes that a follower missed.

mod catch_up;
mod ordered;
mod replication;
#[cfg(test)]
mod tests;

use std::fmt;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use tokio::sync::mpsc;

use self::ordered::OrderedLinks;
use self::replication::Replicator;
use crate::config::{LinkOrder, NodeConfig};
use crate::store::Store;
use crate::trace::{Sending, Trace};
use crate::transport::Transport;
use crate::wire::{LeaderRecord, PutDone, Replicate};
pub use catch_up::{MAX_ATTEMPTS as CATCH_UP_ATTEMPTS, POLL_INTERVAL as CATCH_UP_POLL_INTERVAL};
use labctl_network::clock::Clock;
use labctl_network::delay::{Delays, LinkDelays};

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
    /// The ordered links, if configured. The first write initializes them; see [`Leader::start_tasks`].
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
        let (version, results) = self.replicate(&write);
        let required = self.config.write_quorum;
        let elapsed = Duration::from_micros(self.clock.now_us().saturating_sub(started_us));
        let remaining = self.config.request_timeout.saturating_sub(elapsed);
        let (acks, reached) = wait_for_quorum(&self.clock, remaining, results, required).await;
        match reached {
            Ok(()) => {
                Ok(PutDone { status: "ok".to_owned(), key: write.key, value: write.value, version, acks, required })
            }
            Err(failure) => Err(QuorumError { failure, acks, required, version }),
        }
    }

    /// Applies a write and starts replicating it. Returns its version and a channel that reports, for each follower,
    /// whether the write was acknowledged.
    fn replicate(&self, write: &Write) -> (u64, mpsc::Receiver<bool>) {
        let ordered = self.ordered.get_or_init(|| self.start_tasks()).as_ref();
        let (results, receiver) = mpsc::channel(self.config.followers.len().max(1));
        let key: Arc<str> = Arc::from(write.key.as_str());
        // Send while the store is locked, so that messages enter ordered links in version order.
        let (version, messages) = self.store.write(&write.key, &write.value, |key_id, version| {
            let id = write.id.unwrap_or(version);
            let body = Arc::new(Replicate { value: write.value.clone(), version: Some(version), catch_up: false });
            let send = |(follower, link): (u16, &LinkDelays)| {
                let (key, body) = (Arc::clone(&key), Arc::clone(&body));
                let sending = |delays| Sending::new(id, version, key_id, follower, delays);
                match ordered {
                    // The link computes the delay, which depends on the messages already queued.
                    Some(links) => links.send(sending(Delays::default()), key, body),
                    None => {
                        let delays = link.draw(self.config.delay_seed, id, follower);
                        self.replicator.send(sending(delays), key, body)
                    }
                }
            };
            (version, (0..).zip(&self.config.links).map(send).collect())
        });
        tokio::spawn(Arc::clone(&self.replicator).finish(messages, results));
        (version, receiver)
    }

    /// Starts the catch-up workers and any ordered links, whose epoch is the current time. This runs on the first
    /// write, because no follower can be behind before then.
    fn start_tasks(&self) -> Option<OrderedLinks> {
        self.replicator.start_catching_up(&self.store);
        (self.config.link_order == LinkOrder::Ordered).then(|| OrderedLinks::start(&self.replicator))
    }

    /// Returns the number of unfinished replications and pending catch-up entries.
    ///
    /// Catch-up entries for [unreachable](Self::unreachable) followers are excluded, so the count reaches zero despite
    /// failures. That takes up to about `CATCH_UP_ATTEMPTS` + 1 replication timeouts after the last write. On an
    /// ordered link, a sent message counts until its response arrives, which can add one more timeout.
    pub fn in_flight(&self) -> u64 {
        self.replicator.in_flight()
    }

    /// Returns the followers for which catch-up has failed `CATCH_UP_ATTEMPTS` times in a row. The leader keeps
    /// retrying them, and their entries count as in flight again once they respond. The list is empty if catch-up is
    /// disabled.
    pub fn unreachable(&self) -> Vec<String> {
        self.replicator.unreachable()
    }

    /// Returns the first sequence number and up to `limit` trace records in `from..end`; see [`Trace::read`].
    pub fn records(&self, from: u64, end: u64, limit: usize) -> (u64, Vec<LeaderRecord>) {
        let (first, records) = self.replicator.trace.read(from, end, limit);
        let keys = self.store.keys(records.iter().map(|record| record.key));
        let records = records.iter().zip(keys).map(|(record, key)| LeaderRecord {
            write: record.write,
            version: record.version,
            key: key.as_ref().to_owned(),
            follower: u32::from(record.follower),
            delay_us: u64::from(record.delay_us),
            ack_delay_us: u64::from(record.ack_delay_us),
            sent_us: record.sent_us(),
            acked_us: record.acked_us(),
            outcome: record.outcome,
        });
        (first, records.collect())
    }

    /// The trace of replication messages.
    pub fn trace(&self) -> &Trace<Sending> {
        &self.replicator.trace
    }
}

impl fmt::Debug for Leader {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Leader").field("config", &self.config).finish_non_exhaustive()
    }
}

/// Why a write's quorum was missed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum QuorumFailure {
    /// Too few replications are still pending to reach the quorum.
    Unreachable,
    /// The request timed out.
    Timeout,
}

/// A write that did not reach its quorum. The write stays applied on the leader.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("write {version} has {acks} of {required} acknowledgements, {}", match .failure {
    QuorumFailure::Unreachable => "and too few followers remain to reach the quorum",
    QuorumFailure::Timeout => "and the request timed out",
})]
pub struct QuorumError {
    /// The cause of the failure.
    pub failure: QuorumFailure,
    /// Acknowledgements so far.
    pub acks: u32,
    /// Acknowledgements needed.
    pub required: u32,
    /// The write's version.
    pub version: u64,
}

/// Waits until `required` acknowledgements arrive, the quorum becomes unreachable or `limit` expires. Returns the
/// acknowledgement count along with the outcome.
///
/// `results` yields one item per replication, `true` if it was acknowledged. The channel's capacity must equal the
/// number of replications.
async fn wait_for_quorum(
    clock: &Clock,
    limit: Duration,
    mut results: mpsc::Receiver<bool>,
    required: u32,
) -> (u32, Result<(), QuorumFailure>) {
    let mut running = results.max_capacity();
    let mut acks = 0_u32;
    let count = async {
        while acks < required {
            if running < (required - acks) as usize {
                return Err(QuorumFailure::Unreachable);
            }
            match results.recv().await {
                Some(acked) => {
                    running = running.saturating_sub(1);
                    acks += u32::from(acked);
                }
                None => running = 0,
            }
        }
        Ok(())
    };
    let reached = clock.timeout(limit, count).await.unwrap_or(Err(QuorumFailure::Timeout));
    (acks, reached)
}
