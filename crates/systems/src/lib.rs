//! The systems under test, one directory each.
//!
//! A [`SystemKind`] parses a system's settings and builds a [`System`], which describes the nodes to start. Once they
//! run, a [`Session`] sends them requests. Start with `traits.rs` and `session.rs`; `redis/` is a complete example.
//!
//! This crate is internal to labctl, and its interface may change in any release.

mod adapter;
mod cassandra;
mod checks;
mod connections;
mod delays;
mod etcd;
mod exclusive_pool;
mod explained;
pub mod fake;
pub mod http;
pub mod labnode;
mod leadership;
mod list;
mod mongodb;
mod postgres;
mod read_checks;
mod reads;
mod redis;
mod retry;
mod server_program;
mod session;
mod settings;
mod start;
#[cfg(test)]
mod tests;
mod traits;

pub use self::delays::{LOSS_BOUND, Quiet};
pub use self::explained::{Explained, Rule};
pub use self::http::run_worker as run_filters;
pub use self::labnode::{Clock, limits, program};
pub use self::list::{KINDS, SystemError, default_capabilities, documented_guarantee, presence_of, system_of};
pub use self::reads::{ReadLevels, ReadPath};
pub use self::session::{
    ClientSession, Found, LeaderChange, LogPosition, PendingCopies, PlannedWrite, ProbeStep, ReadRepair, Session,
    SessionError, SettleLimits, Trace, WriteAnswer,
};
pub use self::traits::{Presence, System, SystemKind};
