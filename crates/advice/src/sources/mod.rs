//! Builds a [`Question`](crate::Question) from each kind of input: probe files, delay distributions, regions or an experiment.

#[cfg(test)]
mod bounds_tests;
mod configured;
mod files;
mod followers;
#[cfg(test)]
mod postgres_tests;
#[cfg(test)]
mod sweep;
#[cfg(test)]
mod tests;

pub use configured::{from_delays, from_experiment, from_regions, from_runs};
pub use files::{ProbeFile, from_probe_files};
