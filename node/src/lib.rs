//! A key-value store with single-leader, semi-synchronous replication.
//!
//! One program, two roles: the [leader] numbers and applies every write and sends it
//! to the [followers](follower), each after a delay drawn for it; a client waits for as many
//! acknowledgements as the write quorum says. How followers are reached is a
//! [transport], and all time comes from one [clock], so the same code
//! runs over HTTP in six processes and in virtual time inside one thread.
#![warn(missing_docs)]

#[cfg(target_os = "linux")]
mod alarm;
pub mod api;
pub mod clock;
pub mod config;
pub mod delay;
pub mod follower;
pub mod http_connection;
pub mod leader;
pub mod limits;
pub mod node;
pub mod program;
pub mod proxy;
pub mod server;
pub mod store;
pub mod trace;
pub mod transport;
pub mod wire;

/// Locks that outlive a panic.
pub mod poison {
    use std::sync::{LockResult, PoisonError};

    /// The result of taking a lock, whether or not a thread panicked while it held the lock: no
    /// code of the node or of labctl panics with locked data half changed.
    pub fn ignore_poison<T>(result: LockResult<T>) -> T {
        result.unwrap_or_else(PoisonError::into_inner)
    }
}
