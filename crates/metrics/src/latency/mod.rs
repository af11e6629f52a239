//! Write latency: its distribution, the overhead beyond the injected delay, and the timeline of a write.

pub(crate) mod change;
pub(crate) mod distortion;
pub(crate) mod distribution;
pub(crate) mod open_loop;
pub(crate) mod overhead;
pub(crate) mod pooled;
pub(crate) mod samples;
pub(crate) mod timeline;
pub(crate) mod usability;
