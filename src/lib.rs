//! labctl measures how the write quorum affects latency, consistency and durability.
//!
//! This crate is the command-line interface: [`commands`] parses the arguments, calls the libraries under `crates/` and prints
//! the results. A program can use those libraries too: `examples/library.rs` calls [`run_experiment`] and writes a
//! report. `docs/architecture.md` describes how they fit together.

pub mod commands;
mod helper;

pub use helper::run_if_helper;
pub use labctl_clusters as clusters;
pub use labctl_core::{data, model, programs};
pub use labctl_explore as explore;
pub use labctl_grading as conformance;
pub use labctl_metrics as metrics;
pub use labctl_report as report;
pub use labctl_run::measure::run_experiment;
pub use labctl_run::{catalog, load, sim, systems};

/// The validated contents of `experiments.toml`, and the readers of other input files.
pub mod config {
    pub use labctl_advice::round_trips::{
        MeasuredHost, RoundTimes, RoundTrips, RoundTripsProblem, read_round_trips, region_round_trips,
    };
    pub use labctl_core::config::*;
}
