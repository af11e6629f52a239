//! Runs experiments: the loop behind `labctl run` and [`run_experiment`].
//!
//! A [`Plan`] says what to run. A [`Schedule`] expands plans into [`Round`]s, each with one run per quorum, and
//! [`Schedule::run`] is the loop. For each run, a `ClusterRun` starts and stops the nodes, and a `MeasuredRun` records
//! the workload. [`remote`] records it from a container on a swarm instead.
//!
//! # Threads
//!
//! - The loop runs in the caller's task. It saves the runs in order and calls the [`Observer`].
//! - Each run has a thread of tokio's blocking pool, so that saving one run does not delay another. `turns` decides when
//!   that run may start its nodes, measure, and stop its nodes.
//! - During the workload, that thread drives its own single-threaded runtime, because handing a write to another thread
//!   costs more than sending it.
//! - Calls to Docker and to child processes block, so they use other threads of the blocking pool.
//! - If no measurement follows, the nodes are removed by separate tasks, which the end of the round awaits.

mod choice;
mod cluster_run;
mod local;
mod observer;
mod once;
mod plan;
pub mod remote;
mod removals;
mod round;
mod schedule;
mod testing;
mod turns;
mod watch;

pub use cluster_run::RunObserver;
pub use observer::{FinishedRun, Observer};
pub use once::run_experiment;
pub use plan::{AfterRuns, Plan, TestSuite};
pub use round::{Round, expected_rate_per_s};
pub use schedule::Schedule;
