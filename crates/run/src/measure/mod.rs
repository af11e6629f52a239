//! Measures runs on real nodes.
//!
//! Start with [`run_experiment`]. For each quorum, a [`ClusterRun`] starts and stops the nodes, and
//! [`MeasuredRun::measure`] records the workload while watching for crashes and stalls. [`remote`] does the same from a
//! container on a swarm, and [`Turns`] decides which runs may overlap.

mod experiment;
mod life_cycle;
mod local;
pub mod remote;
mod turns;
mod watch;

pub use experiment::run_experiment;
pub use life_cycle::{ClusterRun, RunObserver};
pub use local::{MeasuredRun, Measurement};
pub use turns::{Overlap, Turn, Turns};
