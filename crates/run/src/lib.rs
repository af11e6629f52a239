//! Runs a workload against a replicated store, on real nodes or in virtual time.
//!
//! [`execute`] has the loop that runs experiments. Start reading at [`execute::Schedule::run`].
//!
//! [`systems`] contains one implementation per supported store. A [`systems::System`] describes how to start its nodes,
//! and a [`systems::Session`] sends requests to them.
//!
//! [`load`] generates the workload, injects faults and records the results through any session. Start reading at
//! [`load::record()`].
//!
//! [`discovery`] finds the [`mapping`] of a student's nodes from their Compose file, and [`probe`] tests a mapping.
//!
//! [`sim`] runs the same workload in virtual time against labnode, the reference implementation of a replicated store.
//!
//! This crate is internal to labctl, and its interface may change in any release.

pub mod catalog;
pub mod control;
pub mod copies;
pub mod discovery;
pub mod execute;
pub mod load;
pub mod machine;
pub mod mapping;
pub mod nodes;
pub mod probe;
pub mod sim;
pub mod sources;
pub mod start;
mod test_client;
pub mod visibility;
pub mod waits;

pub use labctl_systems as systems;
