//! An in-memory key-value store with single-leader, semi-synchronous replication.
//!
//! This is the reference implementation that labctl measures. The leader gives each write a version, applies it and
//! sends it to every follower after a random delay. It responds to the client once W followers have acknowledged the
//! write, where W is the write quorum. In the wire format, the message that carries one write to one follower is called
//! a *copy*.
//!
//! # Where to start
//!
//! [`leader::Leader::put`] is the write path, and [`follower::Follower::replicate`] is its receiving end. Both roles
//! keep their data in a [`store::Store`] and record replication events in a [`trace::Trace`].
//!
//! [`program`] is the entry point of the executable. It reads a [`config::NodeConfig`] from the environment and serves
//! the HTTP [`api`], whose JSON bodies are defined in [`wire`].
//!
//! # Simulation and fault injection
//!
//! The leader reaches followers through a [`transport::Transport`] and reads time from a [`clock::Clock`]. The same
//! code can therefore run as separate processes over HTTP, or on one thread in virtual time.
//!
//! [`delay`] provides reproducible delay distributions. The TCP [`proxy`] applies these delays, and network faults, to
//! the links of any system.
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

/// Recovery from lock poisoning.
pub mod poison {
    use std::sync::{LockResult, PoisonError};

    /// Returns the guard even if the lock is poisoned. This is safe because neither labnode nor labctl panics while
    /// locked data is partially updated.
    pub fn ignore_poison<T>(result: LockResult<T>) -> T {
        result.unwrap_or_else(PoisonError::into_inner)
    }
}
