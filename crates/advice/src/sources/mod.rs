//! Builds a [`Question`](crate::Question) from each kind of input: probe files, delay distributions, regions or an experiment.

mod configured;
mod files;
mod followers;
#[cfg(test)]
mod tests;
#[cfg(test)]
mod true_latency_tests;

pub use configured::{from_delays, from_experiment, from_regions, from_runs};
pub use files::{ProbeFile, from_probe_files};
