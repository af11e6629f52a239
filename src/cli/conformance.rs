//! The arguments of `labctl conformance`.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use labctl_core::config::{BackendChoice, CheckName, MAX_SEED};

use super::time::with_unit;
use super::{Format, Jobs};

/// `labctl conformance`.
#[derive(Debug, Args)]
pub(crate) struct Conformance {
    /// Experiments or systems to check [default: the default experiment]
    #[arg(value_name = "NAME")]
    pub names: Vec<String>,
    /// The same as NAME
    #[arg(short, long, value_name = "NAME[,NAME...]", value_delimiter = ',')]
    pub experiment: Vec<String>,
    /// Grade a class: a directory with one subdirectory per student, or a CSV class list
    #[arg(long, value_name = "DIR|FILE", conflicts_with = "folder")]
    pub class: Option<PathBuf>,
    /// Run only the checks that have no up-to-date result in --write json=FILE
    #[arg(long, requires = "class")]
    pub resume: bool,
    /// Check N submissions, or N clusters of one node, in parallel; `auto` starts another whenever the machine has room
    #[arg(short, long, value_name = "N|auto", default_value = "auto")]
    pub jobs: Jobs,
    /// Directory of the code to check [default: the directory of experiments.toml]
    #[arg(long = "in", value_name = "DIR")]
    pub folder: Option<PathBuf>,
    /// Take the start command and requests from this file in the submission, if it exists, or from this system
    #[arg(long, value_name = "FILE|SYSTEM")]
    pub mapping: Option<String>,
    /// Run only these checks
    #[arg(long, value_enum, value_name = "CHECK,...", value_delimiter = ',', hide_possible_values = true)]
    pub only: Vec<CheckName>,
    /// Where the nodes run; this command refuses `sim` [default: the experiment's]
    #[arg(long, value_enum, value_name = "BACKEND")]
    pub backend: Option<BackendChoice>,
    /// Seed for the delays [default: random]
    #[arg(long, value_parser = clap::value_parser!(u64).range(..=MAX_SEED))]
    pub seed: Option<u64>,
    /// Stop and write the results after this time, such as 8m or 90s
    #[arg(long, value_name = "TIME", value_parser = with_unit)]
    pub deadline: Option<Duration>,
    /// Also write a file (repeatable); FORMAT is json, csv, markdown, junit, gradescope, classroom50, vpl or gradebook
    #[arg(long, value_name = "FORMAT=FILE")]
    pub write: Vec<String>,
    /// Exit with status 0 regardless of the verdict
    #[arg(long)]
    pub exit_zero: bool,
    /// Output format
    #[arg(long, value_enum, default_value_t)]
    pub format: Format,
}
