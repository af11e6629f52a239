//! The lab's network: injected delays, ordered links and the fault proxy.
//!
//! [`delay`] provides reproducible delay distributions and the model of an ordered link, which labnode, the proxy, the
//! simulation and the predictions share. The TCP [`proxy`] applies these delays, and network faults, to the links of any
//! system. Both wait on a [`clock::Clock`], which is either real or virtual.
//!
//! This crate is internal to labctl, and its interface may change in any release.
#![warn(missing_docs)]

#[cfg(target_os = "linux")]
mod alarm;
pub mod clock;
pub mod delay;
pub mod limits;
pub mod proxy;
pub mod replication;
pub mod variables;
mod virtual_time;

/// Recovery from lock poisoning.
pub mod poison {
    use std::sync::{LockResult, PoisonError};

    /// Returns the guard even if the lock is poisoned. This is safe because neither labnode nor labctl panics while
    /// locked data is partially updated.
    pub fn ignore_poison<T>(result: LockResult<T>) -> T {
        result.unwrap_or_else(PoisonError::into_inner)
    }
}
