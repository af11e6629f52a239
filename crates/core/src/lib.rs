//! The domain model, configuration and saved data that all labctl crates share.
//!
//! [`model`] defines plain values such as [`model::NodeId`], [`model::Quorum`] and [`model::Micros`]. [`config`] parses
//! and validates `experiments.toml` into one [`config::Experiment`] per experiment. [`data`] saves and loads runs,
//! [`programs`] locates executables, and [`child`] runs them. [`output`] writes the files that a user asks for, and
//! [`suggestion`] builds the commands that messages suggest.
//!
//! Start with [`data::RunData`]. It holds everything recorded during one *run*, which is one execution of an
//! experiment's workload at one write quorum W. Other crates either produce a `RunData` or analyze one.
//!
//! This crate is internal to labctl, and its interface may change in any release.

pub mod child;
pub mod collections;
pub mod config;
pub mod data;
pub mod input;
pub mod model;
pub mod output;
pub mod paths;
pub mod platform;
pub mod programs;
pub mod project_folders;
pub mod suggestion;
mod test_delays;
