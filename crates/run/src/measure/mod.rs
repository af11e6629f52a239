//! Measures runs on real nodes.
//!
//! Start with [`MeasuredRun::measure`], which records a workload while watching for crashes and stalls. [`remote`] does
//! the same from a container on a swarm, and [`Turns`] decides which runs may overlap.

mod local;
pub mod remote;
mod turns;
mod watch;

pub use local::{MeasuredRun, Measurement};
pub use turns::{Overlap, Turn, Turns};
