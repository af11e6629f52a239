//! The implementation of each check, grouped by subject.

mod arrivals;
pub(crate) mod client;
pub(crate) mod concurrency;
pub(crate) mod delay;
pub(crate) mod quorum;
pub(crate) mod readable;
pub(crate) mod replication;
mod stored;
mod waiting;
pub(crate) mod workload;
