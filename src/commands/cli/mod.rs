//! The command line, as types.

mod advise;
mod conformance;
mod init;
mod predict;
mod runs;

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::fmt::Display;
use std::path::PathBuf;
use std::process::ExitCode;
use std::str::FromStr;

use clap::{Args, Parser, Subcommand, ValueEnum};
use clap_complete::Shell;

pub use self::advise::Advise;
pub use self::conformance::Conformance;
pub use self::init::{DelayUnit, DelayedBy, Init, Interface, QuorumTold};
pub use self::predict::Explore;
pub use self::runs::{
    Aside, CheckConsistency, Compare, CompareFormat, Jobs, Probe, ReportArgs, Run, StalenessArgs, Up,
};
use crate::config::ExperimentName;
use crate::model::{Accepted as _, Millis, Quorum, RunAs, StopSignal};

/// What does a write quorum buy, and what does it cost? Measures both on a replicated
/// key-value store and writes a report that anyone can reproduce.
#[derive(Debug, Parser)]
#[command(version = env!("LABCTL_VERSION"), propagate_version = true, disable_help_subcommand = true, after_help = exit_codes())]
pub struct Cli {
    /// Where files are.
    #[command(flatten)]
    pub paths: Paths,
    /// What to do.
    #[command(subcommand)]
    pub command: Command,
}

/// How labctl ends. The codes are public interface: the help, docs/reference.md and CI jobs rely on them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Exit {
    Success = 0,
    Expectation = 1,
    Usage = 2,
    Cluster = 3,
    Incomplete = 4,
    Machine = 5,
    Interrupted = 130,
}

impl Exit {
    /// Every code, in ascending order, with what it means.
    const ALL: [(Self, &'static str); 7] = [
        (Self::Success, "done, and every expectation held"),
        (Self::Expectation, "an expectation or a rule did not hold, no W passes the limits, or no write succeeded"),
        (Self::Usage, "bad usage, configuration or data"),
        (Self::Cluster, "the cluster could not be started or failed"),
        (Self::Incomplete, "data is incomplete, a node could not be judged, or no W is known to pass the limits"),
        (Self::Machine, "this machine: disk, memory, descriptors, permission, or output that could not be written"),
        (Self::Interrupted, "interrupted; the cluster is down and earlier data intact"),
    ];
}

impl From<Exit> for ExitCode {
    fn from(exit: Exit) -> Self {
        Self::from(exit as u8)
    }
}

/// The exit codes, a line each, for the end of `--help`.
fn exit_codes() -> String {
    let lines = Exit::ALL.map(|(exit, meaning)| format!("\n  {:>3}  {meaning}", exit as u8));
    format!("Exit status:{}", lines.concat())
}

/// Where labctl reads and writes; all in the current folder unless told.
#[derive(Debug, Clone, Args)]
pub struct Paths {
    /// The experiments
    #[arg(long, global = true, value_name = "FILE", default_value = "experiments.toml")]
    pub config: PathBuf,
    /// Folder of the run directories
    #[arg(long, global = true, value_name = "DIR", default_value = "data")]
    pub data: PathBuf,
    /// Folder of the reports
    #[arg(long, global = true, value_name = "DIR", default_value = "report")]
    pub report: PathBuf,
}

/// labctl's subcommands.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// Write an experiments.toml for your own system; asks for what no flag says
    Init(Box<Init>),
    /// Send one write, one read and one dump, and say what each rule of a mapping made of the answers
    Probe(Probe),
    /// Hold nodes to the contract of the lab, and say which rule they break
    Conformance(Conformance),
    /// Say which write quorum fits your network and your limits, without running anything
    Advise(Box<Advise>),
    /// Run an experiment: a fresh cluster for each write quorum, then the report
    Run(Run),
    /// Compare every follower with its leader, from the saved data
    CheckConsistency(CheckConsistency),
    /// Say how stale reads from followers are, from the saved data, beside what PBS predicts
    Staleness(StalenessArgs),
    /// Render the report again, from the saved data
    Report(ReportArgs),
    /// List the earlier runs and reports that later ones have set aside, or remove them
    Aside(Aside),
    /// Put data folders side by side: latency, wrong copies, conditions; of three and more as systems in one table
    Compare(Compare),
    /// Simulate an experiment over a grid of conditions, many seeds each, and report on it
    Explore(Box<Explore>),
    /// Start a cluster to play with on ports 8080 to 8085
    Up(Up),
    /// Stop the cluster of `labctl up`, and whatever a killed labctl left behind
    Down,
    /// Check experiments.toml
    Validate,
    /// Say what this machine has of Docker, Compose, ports and disk, and what to do about what is missing
    Doctor,
    /// Print a completion script for a shell
    Completions {
        /// Which shell
        shell: Shell,
    },
    /// Write a manual page for each command
    #[command(hide = true)]
    Man {
        /// The folder for them
        folder: PathBuf,
    },
    /// Be a node (ROLE, FOLLOWERS, ... in the environment); `run` starts its local processes so
    #[command(hide = true)]
    Node,
    /// Be a proxy (PROXY_TO, ... in the environment): a link with delays, which faults cut or slow
    #[command(hide = true)]
    Proxy,
    /// Drive the load of one run, told on standard input; `run` does so in a container on a swarm
    #[command(hide = true)]
    Drive,
    /// Run jq filters on answers, told on standard input; `run` reads the answers of foreign systems so
    #[command(hide = true)]
    Filter,
    /// Run a foreign program and end with it all that it has started; `run` starts its local processes so
    #[command(hide = true)]
    Supervise {
        /// The program talks with labctl over its standard streams, and ends once its input is closed
        #[arg(long)]
        session: bool,
        /// Who runs the program, as UID:GID
        #[arg(long)]
        user: Option<RunAs>,
        /// The signal that asks the program to end
        #[arg(long, default_value_t = StopSignal::Terminate)]
        stop_signal: StopSignal,
        /// The program
        program: OsString,
        /// Its arguments
        #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
        arguments: Vec<OsString>,
    },
}

/// How results are printed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, ValueEnum)]
pub enum Format {
    /// For people
    #[default]
    Text,
    /// For programs
    Json,
}

/// Which quorums or experiments to take.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Selection<T> {
    /// Every one.
    All,
    /// These, in this order.
    Some(Vec<T>),
}

/// Which quorums to run.
pub type QuorumSelection = Selection<Quorum>;

/// Which experiments to take.
pub type ExperimentSelection = Selection<ExperimentName>;

impl<T: Ord + Clone + Display> Selection<T> {
    /// Reads `all`, or a list without repeats.
    fn read(text: &str, one: impl Fn(&str) -> Result<T, String>) -> Result<Self, String> {
        if text == "all" {
            return Ok(Self::All);
        }
        let mut seen = BTreeSet::new();
        let distinct = |part: &str| {
            let one = one(part)?;
            if seen.insert(one.clone()) { Ok(one) } else { Err(format!("{one} must be listed once, not twice")) }
        };
        text.split(',').map(distinct).collect::<Result<_, _>>().map(Self::Some)
    }
}

impl FromStr for QuorumSelection {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        Self::read(text, |part| part.parse::<Quorum>().map_err(|error| format!("{error}; or say `all`")))
    }
}

impl FromStr for ExperimentSelection {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        Self::read(text, str::parse)
    }
}

/// A time in milliseconds.
pub(super) fn millis(text: &str) -> Result<Millis, String> {
    let millis = text.parse::<f64>().ok().and_then(|number| Millis::try_from(number).ok());
    millis.ok_or_else(|| format!("must be {}", Millis::accepted()))
}

#[cfg(test)]
mod tests {
    #![expect(clippy::unwrap_used, reason = "a test may panic")]

    use clap::CommandFactory;

    use super::*;

    #[test]
    fn the_definition_is_sound() {
        Cli::command().debug_assert();
    }

    #[test]
    fn quorums_are_all_or_a_list_without_repeats() {
        assert_eq!("all".parse(), Ok(QuorumSelection::All));
        let list = "3,1".parse::<QuorumSelection>().unwrap();
        assert_eq!(list, QuorumSelection::Some(vec!["3".parse().unwrap(), "1".parse().unwrap()]));
        for bad in ["", "1,", "1,1", "x", "-1", "100"] {
            assert!(bad.parse::<QuorumSelection>().is_err(), "{bad}");
        }
    }

    #[test]
    fn experiments_are_all_or_a_list_without_repeats() {
        assert_eq!("all".parse(), Ok(ExperimentSelection::All));
        let names = ["b", "a"].map(|name| name.parse().unwrap()).to_vec();
        assert_eq!("b,a".parse(), Ok(ExperimentSelection::Some(names)));
        for bad in ["", "a,", "a,a", "all,a", "A"] {
            assert!(bad.parse::<ExperimentSelection>().is_err(), "{bad}");
        }
    }

    #[test]
    fn the_reference_lists_every_code() {
        let reference = include_str!("../../../docs/reference.md");
        for (exit, meaning) in Exit::ALL {
            let row = format!("| {} | {meaning}", exit as u8);
            assert!(reference.lines().any(|line| line.starts_with(&row)), "no line `{row}`");
        }
    }
}
