//! Arguments of the commands that run experiments or read their saved data.

use std::hash::{BuildHasher as _, RandomState};
use std::num::NonZeroU32;
use std::path::PathBuf;
use std::str::FromStr;

use clap::{Args, ValueEnum};
use labctl_core::config::{BackendChoice, ExperimentName, MAX_ROUNDS, MAX_SEED};
use labctl_core::model::{Millis, Quorum, ReadQuorum};

use super::report::ReportOptions;
use super::{ExperimentSelection, Format, OverrideArgs, QuorumSelection, millis};

/// A random seed is below this limit, so that it is easy to type again.
const RANDOM_SEEDS: u64 = 1_000_000_000;

/// How many quorums or clusters run at the same time. `None` stands for `auto`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Jobs(pub Option<NonZeroU32>);

impl FromStr for Jobs {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        if text == "auto" {
            return Ok(Self(None));
        }
        text.parse().map(|jobs| Self(Some(jobs))).map_err(|_| "must be a positive integer or `auto`".to_owned())
    }
}

/// `labctl run`.
#[derive(Debug, Clone, Args)]
pub(crate) struct Run {
    /// Write quorums to run: `all` of the experiment's quorums, or a list such as 1,3,5. `all` also runs the
    /// integration tests [default: all]
    #[arg(value_name = "all|W[,W...]")]
    pub quorums: Option<QuorumSelection>,
    /// List the available experiments and exit
    #[arg(long)]
    pub list: bool,
    /// Experiments to run, or `all` for every experiment in the file [default: the file's default]
    #[arg(short, long, value_name = "NAME[,NAME...]")]
    pub experiment: Option<ExperimentSelection>,
    /// Where the nodes run [default: the experiment's]
    #[arg(long, value_enum, value_name = "BACKEND")]
    pub backend: Option<BackendChoice>,
    /// Seed for the delays and the workload; `random` draws one [default: the experiment's]
    #[arg(long, value_name = "SEED|random", value_parser = seed)]
    pub seed: Option<Seed>,
    /// Repeat the experiments in N rounds; each round runs every selected experiment once, with a new seed
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..=MAX_ROUNDS as i64))]
    pub rounds: u32,
    /// Keep completed runs, and run only the values of W that have no saved run. Like a list of W, this inherits the
    /// seed, backend and overrides of the saved lab
    #[arg(long)]
    pub resume: bool,
    /// Measure N values of W in parallel; `auto` measures all of them in parallel if the expected CPU load is low
    #[arg(short, long, value_name = "N|auto", default_value = "auto")]
    pub jobs: Jobs,
    /// After `all`, also run the checks of `conformance`, and add the grade to the data and the report
    #[arg(long)]
    pub grade: bool,
    /// Print the plan without running it, always as text
    #[arg(long)]
    pub dry_run: bool,
    /// Save the data without writing a report; `labctl report` can write the report and check the limits later
    #[arg(long)]
    pub no_report: bool,
    #[command(flatten)]
    pub presentation: ReportOptions,
    #[command(flatten)]
    pub overrides: OverrideArgs,
    /// Output format
    #[arg(long, value_enum, default_value_t)]
    pub format: Format,
}

impl Run {
    /// Whether the command is meant to keep the saved runs that it does not repeat.
    pub(crate) const fn adds_to_runs(&self) -> bool {
        self.resume || matches!(self.quorums, Some(QuorumSelection::Some(_)))
    }
}

/// The value of `--seed`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Seed {
    Given(u64),
    /// Drawn for `--seed random`.
    Drawn(u64),
}

impl Seed {
    pub(crate) const fn get(self) -> u64 {
        match self {
            Self::Given(seed) | Self::Drawn(seed) => seed,
        }
    }
}

/// Parses a seed, or draws one from the operating system's entropy.
fn seed(text: &str) -> Result<Seed, String> {
    if text == "random" {
        return Ok(Seed::Drawn(RandomState::new().hash_one(()) % RANDOM_SEEDS));
    }
    let seed = text.parse().ok().filter(|seed| *seed <= MAX_SEED).map(Seed::Given);
    seed.ok_or_else(|| format!("must be `random` or a whole number from 0 to {MAX_SEED}"))
}

/// `labctl check-consistency`.
#[derive(Debug, Args)]
pub(crate) struct CheckConsistency {
    /// Experiments to check, or `all` [default: the file's default]
    #[arg(short, long, value_name = "NAME[,NAME...]")]
    pub experiment: Option<ExperimentSelection>,
    /// Output format
    #[arg(long, value_enum, default_value_t)]
    pub format: Format,
}

/// `labctl staleness`.
#[derive(Debug, Args)]
pub(crate) struct StalenessArgs {
    /// Experiments to analyze, or `all` [default: the file's default]
    #[arg(short, long, value_name = "NAME[,NAME...]")]
    pub experiment: Option<ExperimentSelection>,
    /// Numbers of followers that a read queries, such as 1,3 [default: the experiment's]
    #[arg(long, value_name = "R[,R...]", value_delimiter = ',')]
    pub replicas: Vec<ReadQuorum>,
    /// Also evaluate reads that start this many milliseconds after a write is acknowledged
    #[arg(long, value_name = "MS[,MS...]", value_delimiter = ',', value_parser = millis)]
    pub at_ms: Vec<Millis>,
    /// Output format
    #[arg(long, value_enum, default_value_t)]
    pub format: Format,
}

/// `labctl report`.
#[derive(Debug, Args)]
pub(crate) struct ReportArgs {
    /// Experiments to report on, or `all` [default: the file's default]
    #[arg(short, long, value_name = "NAME[,NAME...]")]
    pub experiment: Option<ExperimentSelection>,
    /// Compare with the earlier lab in this directory, such as `data/aside.1`; later reports keep the comparison
    #[arg(long, value_name = "DIR")]
    pub before: Option<PathBuf>,
    /// Remove the comparison that `--before` added
    #[arg(long, conflicts_with = "before")]
    pub no_before: bool,
    /// Change nothing, and check that the data are as saved, the sources as measured, and the report as they give it
    #[arg(long, conflicts_with_all = ["before", "no_before", "zip", "format"])]
    pub check: bool,
    /// Also pack the report with its data and your project into this file, without ignored and private files
    #[arg(long, value_name = "FILE")]
    pub zip: Option<PathBuf>,
    #[command(flatten)]
    pub presentation: ReportOptions,
    /// Output format
    #[arg(long, value_enum, default_value_t)]
    pub format: Format,
}

/// `labctl aside`.
#[derive(Debug, Args)]
pub(crate) struct Aside {
    /// Remove the named archive; `all` removes every archive that contains only files written by labctl
    #[arg(long, value_name = "NAME|all")]
    pub remove: Option<PathBuf>,
    /// Output format
    #[arg(long, value_enum, default_value_t)]
    pub format: Format,
}

/// `labctl compare`.
#[derive(Debug, Args)]
pub(crate) struct Compare {
    /// Data directory that contains W1, W2, ...
    #[arg(value_name = "A")]
    pub left: PathBuf,
    /// Data directory to compare with A; if several are given, print an overview of all systems
    #[arg(value_name = "B", required_unless_present = "sim")]
    pub others: Vec<PathBuf>,
    /// Compare A with a simulation of the same experiment and seed; not with B, --side-by-side or --figure
    #[arg(long, conflicts_with_all = ["others", "side_by_side", "figure"])]
    pub sim: bool,
    /// Print the overview of systems even for two directories
    #[arg(long)]
    pub side_by_side: bool,
    /// Plot latency against W for all directories in this PNG file
    #[arg(long, value_name = "FILE")]
    pub figure: Option<PathBuf>,
    /// Output format
    #[arg(long, value_enum, default_value_t)]
    pub format: CompareFormat,
}

/// Output format of `labctl compare`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, ValueEnum)]
pub(crate) enum CompareFormat {
    /// Plain text
    #[default]
    Text,
    /// JSON
    Json,
    /// Markdown
    Markdown,
}

/// `labctl up`.
#[derive(Debug, Args)]
pub(crate) struct Up {
    /// The write quorum
    #[arg(value_name = "W")]
    pub quorum: Quorum,
    /// Experiment that defines the system and network [default: the file's default]
    #[arg(short, long, value_name = "NAME")]
    pub experiment: Option<ExperimentName>,
    /// Where the nodes run; this command refuses `sim` [default: the experiment's]
    #[arg(long, value_enum, value_name = "BACKEND")]
    pub backend: Option<BackendChoice>,
    /// Replace the cluster started by an earlier `labctl up` in this directory
    #[arg(long)]
    pub replace: bool,
}

/// `labctl probe`.
#[derive(Debug, Args)]
pub(crate) struct Probe {
    /// Name of an experiment or of a `[system.NAME]` table [default: the default experiment]
    #[arg(value_name = "NAME", default_value = "", hide_default_value = true)]
    pub name: String,
    /// The same as NAME
    #[arg(short, long, value_name = "NAME", conflicts_with = "name")]
    pub experiment: Option<String>,
    /// The write quorum [default: the first in the experiment's list]
    #[arg(short, long, value_name = "W")]
    pub quorum: Option<Quorum>,
    /// Where the nodes run; this command refuses `sim` [default: the experiment's]
    #[arg(long, value_enum, value_name = "BACKEND")]
    pub backend: Option<BackendChoice>,
    /// Output format
    #[arg(long, value_enum, default_value_t)]
    pub format: Format,
}
