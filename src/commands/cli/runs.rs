//! The arguments of the commands that make runs or read saved ones.

use std::num::NonZeroU32;
use std::path::PathBuf;
use std::str::FromStr;

use clap::{Args, ValueEnum};

use super::{ExperimentSelection, Format, QuorumSelection, millis};
use crate::config::{BackendChoice, ExperimentName, MAX_SEED};
use crate::model::{Millis, Quorum, ReadQuorum};

/// Most rounds of `labctl run`.
const MAX_ROUNDS: i64 = 100;

/// How many quorums are measured at the same time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Jobs {
    Auto,
    Number(NonZeroU32),
}

impl FromStr for Jobs {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        if text == "auto" {
            return Ok(Self::Auto);
        }
        text.parse().map(Self::Number).map_err(|_| "must be a whole number from 1 on, or auto".to_owned())
    }
}

/// `labctl run`.
#[derive(Debug, Args)]
pub struct Run {
    /// `all` quorums of the experiment, or some: 3 or 1,3,5
    #[arg(value_name = "all|W[,W...]", required_unless_present = "list")]
    pub quorums: Option<QuorumSelection>,
    /// Say which experiments there are, and run nothing
    #[arg(long)]
    pub list: bool,
    /// Which experiments; `all` runs every one [default: the file's default]
    #[arg(short, long, value_name = "NAME[,NAME...]")]
    pub experiment: Option<ExperimentSelection>,
    /// Where the nodes run [default: the experiment's]
    #[arg(long, value_enum, value_name = "BACKEND")]
    pub backend: Option<BackendChoice>,
    /// Seed of every delay [default: the experiment's]
    #[arg(long, value_parser = clap::value_parser!(u64).range(..=MAX_SEED))]
    pub seed: Option<u64>,
    /// How often to run them, in turn: the first round of all experiments, then the second
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..=MAX_ROUNDS))]
    pub rounds: u32,
    /// Keep the runs that are there and go on with the first missing one
    #[arg(long)]
    pub resume: bool,
    /// Measure N quorums at the same time; auto: all, where that disturbs none
    #[arg(short, long, value_name = "N|auto", default_value = "auto")]
    pub jobs: Jobs,
    /// Say what would be run, and run nothing
    #[arg(long)]
    pub dry_run: bool,
    /// Save the data only; `labctl report` can write the report and check the limits later
    #[arg(long)]
    pub no_report: bool,
    /// How results are printed
    #[arg(long, value_enum, default_value_t)]
    pub format: Format,
}

/// `labctl check-consistency`.
#[derive(Debug, Args)]
pub struct CheckConsistency {
    /// Which experiments' data; `all` checks every one [default: the file's default]
    #[arg(short, long, value_name = "NAME[,NAME...]")]
    pub experiment: Option<ExperimentSelection>,
    /// How results are printed
    #[arg(long, value_enum, default_value_t)]
    pub format: Format,
}

/// `labctl staleness`.
#[derive(Debug, Args)]
pub struct StalenessArgs {
    /// Which experiments' data; `all` takes every one [default: the file's default]
    #[arg(short, long, value_name = "NAME[,NAME...]")]
    pub experiment: Option<ExperimentSelection>,
    /// How many followers a read asks: 1 or 1,3 [default: the experiment's]
    #[arg(long, value_name = "R[,R...]", value_delimiter = ',')]
    pub replicas: Vec<ReadQuorum>,
    /// How many ms after a write's acknowledgement reads are made, beside at once: 100 or 0,100
    #[arg(long, value_name = "MS[,MS...]", value_delimiter = ',', value_parser = millis)]
    pub at_ms: Vec<Millis>,
    /// How results are printed
    #[arg(long, value_enum, default_value_t)]
    pub format: Format,
}

/// `labctl report`.
#[derive(Debug, Args)]
pub struct ReportArgs {
    /// Which experiments' data; `all` reports every one [default: the file's default]
    #[arg(short, long, value_name = "NAME[,NAME...]")]
    pub experiment: Option<ExperimentSelection>,
    /// How results are printed
    #[arg(long, value_enum, default_value_t)]
    pub format: Format,
}

/// `labctl aside`.
#[derive(Debug, Args)]
pub struct Aside {
    /// Remove the one of this name in the list, or `all` that hold no files of yours
    #[arg(long, value_name = "NAME|all")]
    pub remove: Option<PathBuf>,
    /// How results are printed
    #[arg(long, value_enum, default_value_t)]
    pub format: Format,
}

/// `labctl compare`.
#[derive(Debug, Args)]
pub struct Compare {
    /// A folder that holds W1, W2, ...
    #[arg(value_name = "A")]
    pub left: PathBuf,
    /// Another one: its runs are compared with those of A, W by W. With more of them all are set side by side as systems
    #[arg(value_name = "B", required_unless_present = "sim")]
    pub others: Vec<PathBuf>,
    /// Instead of B the simulation of the same experiment and seed
    #[arg(long, conflicts_with_all = ["others", "side_by_side", "figure"])]
    pub sim: bool,
    /// Set two folders side by side as systems, too
    #[arg(long)]
    pub side_by_side: bool,
    /// Draw latency against W of all folders into this PNG file
    #[arg(long, value_name = "FILE")]
    pub figure: Option<PathBuf>,
    /// How results are printed
    #[arg(long, value_enum, default_value_t)]
    pub format: CompareFormat,
}

/// How a comparison is printed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, ValueEnum)]
pub enum CompareFormat {
    /// For people
    #[default]
    Text,
    /// For programs
    Json,
    /// For a forge
    Markdown,
}

/// `labctl up`.
#[derive(Debug, Args)]
pub struct Up {
    /// The write quorum
    #[arg(value_name = "W")]
    pub quorum: Quorum,
    /// Whose network to take [default: the file's default]
    #[arg(short, long, value_name = "NAME")]
    pub experiment: Option<ExperimentName>,
    /// Where the nodes run [default: the experiment's]
    #[arg(long, value_enum, value_name = "BACKEND")]
    pub backend: Option<BackendChoice>,
    /// Put it in the place of the one that an earlier `labctl up` here has started
    #[arg(long)]
    pub replace: bool,
}

/// `labctl probe`.
#[derive(Debug, Args)]
pub struct Probe {
    /// An experiment of experiments.toml, or one of its systems
    #[arg(value_name = "NAME")]
    pub name: String,
    /// The write quorum [default: the experiment's first]
    #[arg(short, long, value_name = "W")]
    pub quorum: Option<Quorum>,
    /// Where the nodes run [default: the experiment's]
    #[arg(long, value_enum, value_name = "BACKEND")]
    pub backend: Option<BackendChoice>,
    /// How results are printed
    #[arg(long, value_enum, default_value_t)]
    pub format: Format,
}
