//! The follower, which applies writes replicated by the leader.

use crate::config::{NodeConfig, ReplicationOrder};
use crate::store::Store;
use crate::trace::{Arrived, Trace};
use crate::wire::{FollowerRecord, Replicate, Replicated};
use labctl_network::clock::Clock;

/// The state of a follower.
#[derive(Debug)]
pub struct Follower {
    /// The startup configuration.
    pub config: NodeConfig,
    /// The follower's clock.
    pub clock: Clock,
    /// The follower's start time on `clock`.
    pub started_us: u64,
    /// The follower's replica of the data.
    pub store: Store,
    trace: Trace<Arrived>,
}

impl Follower {
    /// Creates a follower with an empty store.
    pub fn new(config: NodeConfig, clock: Clock) -> Self {
        Self {
            started_us: clock.now_us(),
            trace: Trace::new(config.trace_capacity),
            store: Store::default(),
            config,
            clock,
        }
    }

    /// Applies or ignores a write according to the replication order. A catch-up write is applied only if it is newer
    /// than the stored version. The trace records arrivals in the order in which the store processed them.
    ///
    /// `leader` is the ID of the leader process that sent the write, if it is known.
    pub fn replicate(&self, leader: Option<u64>, key: &str, body: &Replicate) -> Replicated {
        let order = if body.catch_up { ReplicationOrder::Version } else { self.config.order };
        let arrival = self.store.replicate(leader, key, &body.value, body.version, order, |arrival| {
            self.trace.push(Arrived {
                version: arrival.version,
                key: arrival.key,
                applied: arrival.applied,
                catch_up: body.catch_up,
                at_us: self.clock.now_us(),
            });
        });
        Replicated { applied: arrival.applied, version: arrival.held, started_us: Some(self.started_us) }
    }

    /// Returns the first sequence number and up to `limit` trace records in `from..end`; see [`Trace::read`].
    pub fn records(&self, from: u64, end: u64, limit: usize) -> (u64, Vec<FollowerRecord>) {
        let (first, records) = self.trace.read(from, end, limit);
        let keys = self.store.keys(records.iter().map(|record| record.key));
        let records = records.iter().zip(keys).map(|(record, key)| FollowerRecord {
            version: record.version,
            key: key.as_ref().to_owned(),
            applied: record.applied,
            catch_up: record.catch_up,
            at_us: record.at_us,
        });
        (first, records.collect())
    }

    /// The trace of received writes.
    pub fn trace(&self) -> &Trace<Arrived> {
        &self.trace
    }
}
