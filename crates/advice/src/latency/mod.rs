//! Estimates write latency: the time until the W-th fastest follower responds.

mod bounds;
mod curve;
mod estimate;
mod model;
mod retransmission;
mod sampled;

pub(crate) use curve::Curve;
pub use estimate::{Estimate, WriteLatency};
pub(crate) use model::predict;
pub(crate) use retransmission::allow_for_retransmissions;
pub(crate) use sampled::{Sampled, quantile};
