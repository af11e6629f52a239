//! Recommends a write quorum for a network, a store and a set of limits.
//!
//! Describe the followers as [`Replica`]s, put them in a [`Question`], and call [`advise`]. The resulting [`Advice`] has one
//! [`QuorumRow`] per W, the recommended W and the store's instructions. It can be formatted as text, JSON or a plot.
//!
//! [`sources`] builds questions from files and experiments, and [`round_trips`] parses the output of ping and similar
//! tools. The failover rules and settings of each store are defined in
//! [`labctl_core::model::store`]. Start reading at `recommend.rs`.
//!
//! This crate is internal to labctl, and its interface may change in any release.

mod caveats;
mod evaluate;
mod experiment;
mod gap;
mod guarantee;
mod latency;
mod leader_move;
mod output;
mod question;
mod recommend;
mod remedy;
mod replica;
pub mod round_trips;
mod runs;
pub mod sources;
#[cfg(test)]
mod tests;
mod workload;

pub use caveats::{conditions, remote_zone_outage, row_lock_limit};
pub use evaluate::{QuorumRow, evaluate};
pub use experiment::{experiment_outline, experiment_rounds, experiment_toml};
pub use gap::{Gap, Scope};
pub use latency::{Estimate, WriteLatency};
pub use question::{AdviceError, Basis, MAX_FOLLOWERS, Question};
pub use recommend::{Advice, FollowerRow, advise};
pub use remedy::Remedy;
pub use replica::{Delay, Probe, Replica, Summary};
pub use runs::MeasuredRun;
