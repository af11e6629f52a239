//! The implementation of each check, grouped by subject.

pub(crate) mod client;
pub(crate) mod concurrency;
pub(crate) mod quorum;
pub(crate) mod readable;
pub(crate) mod replication;
mod waiting;
