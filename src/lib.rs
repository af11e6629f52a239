//! labctl measures how the write quorum affects latency, consistency and durability.
//!
//! A program runs experiments with [`Schedule::run`], and passes the runs or a [`data::SavedExperiment`] to
//! [`report::render`], as `examples/library.rs` does. `docs/library.md` describes every name that this crate exports.
//!
//! The crate also contains the command-line interface, in [`commands`]. The work is done by internal crates, which
//! `docs/architecture.md` describes.

mod analysis;
mod cli;
pub mod commands;
mod container;
mod exit;
mod helper;
mod lab;
mod terminal;

pub use analysis::analyze;
pub use helper::run_if_helper;
pub use labctl_grading::AssignmentTests;
pub use labctl_run::execute::{FinishedRun, Observer, Plan, Round, RunObserver, Schedule, run_experiment};
pub use labctl_run::load::Progress;

/// The backends that start nodes.
pub mod clusters {
    pub use labctl_clusters::Backend;
}

/// The validated contents of `experiments.toml`.
pub mod config {
    pub use labctl_core::config::{
        BackendChoice, Config, ConfigError, Experiment, ExperimentName, Problem, SwarmSettings, parse,
    };
}

/// Saved runs.
pub mod data {
    pub use labctl_core::data::{
        DataError, DataFolder, IntegrationTests, Manifest, RunData, SavedExperiment, WriteRow,
    };
}

/// Checks a history of reads and writes for consistency violations.
pub mod history {
    pub use labctl_history::{Guarantee, HistoryBuilder, Kind, Operation, Outcome, TimeUnit, check};
}

/// The results of a run, and of an experiment.
pub mod metrics {
    pub use labctl_metrics::{ExperimentAnalysis, RunConsistency, Summary, Verdict};
}

/// The values of settings.
pub mod model {
    pub use labctl_core::model::{Quorum, uniform_ms};
}

/// Renders reports.
pub mod report {
    pub use labctl_metrics::SummaryRow;
    pub use labctl_report::{Presentation, Rendered, ReportError};

    pub use crate::analysis::render;
}

/// The kinds of system that an experiment can measure.
pub mod systems {
    pub use labctl_run::systems::KINDS;
}
