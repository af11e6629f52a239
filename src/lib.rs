//! labctl measures how the write quorum affects latency, consistency and durability.
//!
//! This crate is the command-line interface: [`commands`] parses the arguments, calls the libraries under `crates/` and prints
//! the results. A program can use those libraries too: start with [`Plan`] and [`Schedule`], as `examples/library.rs` does.
//! `docs/library.md` lists the items that a program needs, and `docs/architecture.md` describes how the crates fit together.

mod analysis;
pub mod commands;
mod helper;
mod lab;

pub use analysis::analyze;
pub use helper::run_if_helper;
pub use labctl_clusters as clusters;
pub use labctl_core::{data, model, programs};
pub use labctl_explore as explore;
pub use labctl_grading as conformance;
pub use labctl_grading::AssignmentTests;
pub use labctl_history as history;
pub use labctl_metrics as metrics;
pub use labctl_run::execute::{FinishedRun, Observer, Plan, Round, Schedule, run_experiment};
pub use labctl_run::{catalog, load, sim, systems};

/// The validated contents of `experiments.toml`, and the readers of other input files.
pub mod config {
    pub use labctl_advice::round_trips::{MeasuredHost, RoundTimes, RoundTripsProblem, region_round_trips};
    pub use labctl_core::config::{
        AfterLeaderDeath, Arrivals, Author, BackendChoice, CheckName, Clients, Coherence, Concurrency, Config,
        ConfigError, ConfigurableKind, Cover, CoverLine, CutFrom, Elapsed, Expect, Experiment, ExperimentName, Fault,
        FaultAction, FaultEvent, FaultKind, Fields, FollowerNetwork, FollowersByQuorum, Guarantee, KeyCount, KeyOrder,
        Kill, LeaderChecks, MAX_SEED, Marking, Network, Overrides, Pacing, Partition, Pause, ProbeInterval, Probing,
        Problem, Problems, Rate, ReadShare, ReadTarget, Reads, SCHEMA, Secrets, Section, Setting, Slow, Stop,
        Successor, Survive, SwarmSettings, SystemConfig, SystemKinds, SystemSettings, Timeout, Trigger,
        UnsupportedSetting, UnsupportedSettings, VariableError, Warning, Workload, WriteCount, ZipfExponent, choice,
        default_experiment, default_settings, delays_file, is_default, labnode_environment, parse, refuse_pointer,
        refuse_values, saved_text, sections, settings, variable_name,
    };
}

/// Renders reports.
pub mod report {
    pub use labctl_report::*;

    pub use crate::analysis::render;
}
