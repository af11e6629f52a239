//! The operations that a database must support to be measured.

use std::collections::BTreeMap;
use std::time::Instant;

use tokio_util::sync::CancellationToken;

use crate::error::Error;
use crate::measurement::Cluster;

/// The log position that each replica has acknowledged, by [`Standby::id`](crate::Standby::id).
pub type Positions = BTreeMap<String, u64>;

/// The address and credentials of a primary.
pub trait Database {
    /// The address without any password, for display.
    fn address(&self) -> String;

    /// Every statement that a measurement can send: before and after the run, for each write, and for each poll.
    fn statements(&self) -> [Vec<String>; 3];

    /// Logs in, and discovers the replicas and the current setting. `cancel` interrupts this and every later request.
    fn connect(&self, cancel: CancellationToken) -> Result<(Box<dyn Client>, Cluster), Error>;
}

/// A connection to a primary. It takes no statement or key from its caller.
pub trait Client {
    /// Appends a small record to the replication log.
    fn write(&mut self) -> Result<Write, Error>;

    fn poll(&mut self) -> Result<Positions, Error>;

    /// The position that each replication client has applied. Empty if the store applies a write before acknowledging it.
    fn poll_applied(&mut self) -> Result<Positions, Error> {
        Ok(Positions::new())
    }

    /// Repeats the discovery of [`Database::connect`]. Without this, a setting cannot pass.
    fn read_cluster(&self) -> Result<Cluster, Error>;
}

/// A write that the primary has committed locally.
#[derive(Debug)]
pub struct Write {
    /// A replica has the write once it acknowledges this log position.
    pub position: u64,
    pub committed_at: Instant,
    /// The result of the first poll, which is sent with the write to save a round trip.
    pub acknowledged: Positions,
}
