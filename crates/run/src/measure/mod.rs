//! Measures runs on real nodes.
//!
//! Start with [`MeasuredRun::measure`], which records a workload while watching for crashes and stalls. [`remote`] does
//! the same from a container on a swarm, and [`Turns`] decides which runs may overlap.
//!
//! The entry points take and return boxed futures. A generic or `async` function would be compiled in the CLI crate,
//! which is not optimized, and that would slow down every write.

mod local;
pub mod remote;
mod turns;
mod watch;

pub use local::{MeasuredRun, Measurement};
pub use turns::{Overlap, Turn, Turns};
