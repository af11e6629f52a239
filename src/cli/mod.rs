//! Command-line arguments. The doc comments in this module are the help text and the source of `docs/reference.md`.

mod advise;
mod conformance;
mod help;
mod history;
mod init;
mod measure;
mod overrides;
mod predict;
mod report;
mod runs;
mod time;

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::fmt::Display;
use std::path::PathBuf;
use std::process::ExitCode;
use std::str::FromStr;

use clap::{Args, CommandFactory as _, FromArgMatches as _, Parser, Subcommand, ValueEnum};
use clap_complete::Shell;
use labctl_core::config::ExperimentName;
use labctl_core::model::{Quorum, RunAs, StopSignal};

use self::time::whole_millis;

pub(crate) use self::advise::Advise;
pub(crate) use self::conformance::Conformance;
pub(crate) use self::history::CheckHistory;
pub(crate) use self::init::{DelayUnit, DelayedBy, Init, Interface, QuorumTold};
pub(crate) use self::measure::Measure;
pub(crate) use self::overrides::OverrideArgs;
pub(crate) use self::predict::Explore;
pub(crate) use self::report::ReportOptions;
pub(crate) use self::runs::{
    Aside, CheckConsistency, Compare, CompareFormat, Jobs, Probe, ReportArgs, Run, Seed, StalenessArgs, Up,
};
pub(super) use self::time::millis;

/// Measures how the write quorum affects latency, consistency and durability in a replicated key-value store
#[derive(Debug, Parser)]
#[command(version = env!("LABCTL_VERSION"), propagate_version = true, after_help = exit_codes())]
pub(crate) struct Cli {
    #[command(flatten)]
    pub paths: Paths,
    #[command(subcommand)]
    pub command: Command,
}

impl Cli {
    /// Parses a command line. Unlike that of [`Parser::try_parse_from`], the help text groups the commands.
    pub(super) fn read(args: impl IntoIterator<Item = OsString>) -> Result<Self, clap::Error> {
        Self::from_arg_matches_mut(&mut help::with_groups(definition()).try_get_matches_from(args)?)
    }
}

/// The definition of every subcommand, for the help, the completions and the reference.
pub fn definition() -> clap::Command {
    Cli::command()
}

/// Exit codes. They are a public interface on which scripts and CI jobs rely.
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
    /// Every code and its meaning, in ascending order.
    pub const ALL: [(Self, &'static str); 7] = [
        (Self::Success, "success"),
        (Self::Expectation, "an expectation or check failed, no W meets the limits, or all writes failed unexpectedly"),
        (Self::Usage, "invalid arguments, configuration or data"),
        (Self::Cluster, "the cluster could not start, or failed during a run"),
        (Self::Incomplete, "data is incomplete, a check was inconclusive, or no W is known to meet the limits"),
        (Self::Machine, "a local resource failed: disk, memory, file descriptors, permissions or standard output"),
        (Self::Interrupted, "interrupted; the cluster was stopped and earlier data is intact"),
    ];
}

impl From<Exit> for ExitCode {
    fn from(exit: Exit) -> Self {
        Self::from(exit as u8)
    }
}

/// The list of exit codes at the end of `--help`.
fn exit_codes() -> String {
    let lines = Exit::ALL.map(|(exit, meaning)| format!("\n  {:>3}  {meaning}", exit as u8));
    format!(
        "Exit status:{}\n\nA failed integration test makes `run` exit with 1; an inconclusive test does not.\n\
         Only `run` and `check-consistency` check the expectations `consistent_at` and `guarantees`.",
        lines.concat()
    )
}

/// Input and output locations, shared by all commands.
#[derive(Debug, Clone, Args)]
pub(crate) struct Paths {
    /// Configuration file
    #[arg(long, global = true, help_heading = "Paths", value_name = "FILE", default_value = "experiments.toml")]
    pub config: PathBuf,
    /// Directory for the measured data
    #[arg(long, global = true, help_heading = "Paths", value_name = "DIR", default_value = "data")]
    pub data: PathBuf,
    /// Directory for reports
    #[arg(long, global = true, help_heading = "Paths", value_name = "DIR", default_value = "report")]
    pub report: PathBuf,
}

/// The subcommands. `help.rs` groups them by task.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Run an experiment at each write quorum, and write the report
    Run(Run),
    /// Compare each follower's saved values with the leader's
    CheckConsistency(CheckConsistency),
    /// Rebuild the report from saved data
    Report(ReportArgs),
    /// Check a history of reads and writes for linearizability and session guarantees
    CheckHistory(CheckHistory),
    /// Create an experiments.toml for the lab or for your own system
    Init(Box<Init>),
    /// Compare the settings, latency and consistency of saved experiments
    Compare(Compare),
    /// Simulate an experiment over a grid of settings, with many seeds per point
    Explore(Box<Explore>),
    /// Estimate the probability of stale reads from saved data
    Staleness(StalenessArgs),
    /// Test a system's configuration with one write, one read and one dump
    Probe(Probe),
    /// Check that a node implementation meets the lab's requirements
    Conformance(Conformance),
    /// Check the replication setting of a running PostgreSQL, Redis or Valkey database
    Measure(Box<Measure>),
    /// Recommend a write quorum for your network and limits, without running a cluster
    Advise(Box<Advise>),
    /// List or remove the archives of earlier runs and reports (alias: `archives`)
    #[command(alias = "archives")]
    Aside(Aside),
    /// Start a cluster for manual testing, on the ports from 8080 or LABCTL_UP_PORT
    Up(Up),
    /// Stop the cluster started by `labctl up`, and clean up after killed runs
    Down,
    /// Check experiments.toml for errors
    Validate,
    /// Check for Docker, databases, free ports and disk space, and suggest fixes
    Doctor,
    /// Print a completion script for a shell
    Completions {
        /// Shell to generate the script for
        shell: Shell,
    },
    /// Write a manual page for each command
    #[command(hide = true)]
    Man {
        /// Output directory
        folder: PathBuf,
    },
    /// Run a node configured by environment variables such as ROLE and FOLLOWERS (used by `run`)
    #[command(hide = true)]
    Node,
    /// Run a proxy that injects delays and faults, configured by variables such as PROXY_TO (used by `run`)
    #[command(hide = true)]
    Proxy,
    /// Check the node at LISTEN_ADDR (used by docker-compose.yml)
    #[command(hide = true)]
    Health,
    /// Generate the workload for a run described on standard input (used by `run` on a swarm)
    #[command(hide = true)]
    Drive,
    /// Apply jq filters to responses read from standard input (used by `run`)
    #[command(hide = true)]
    Filter,
    /// Run an external program, and stop its child processes when it exits (used by `run`)
    #[command(hide = true)]
    Supervise {
        /// The program communicates over its standard streams and exits when its input is closed
        #[arg(long)]
        session: bool,
        /// User to run the program as, in the form UID:GID
        #[arg(long)]
        user: Option<RunAs>,
        /// Signal that requests a graceful shutdown
        #[arg(long, default_value_t = StopSignal::Terminate)]
        stop_signal: StopSignal,
        /// Program to run
        program: OsString,
        /// Arguments for the program
        #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
        arguments: Vec<OsString>,
    },
}

/// Output format.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, ValueEnum)]
pub(crate) enum Format {
    /// Plain text
    #[default]
    Text,
    /// JSON
    Json,
}

/// An argument that is either `all` or a comma-separated list.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Selection<T> {
    All,
    /// The listed items, in the order given.
    Some(Vec<T>),
}

pub(crate) type QuorumSelection = Selection<Quorum>;

pub(crate) type ExperimentSelection = Selection<ExperimentName>;

impl<T: Ord + Clone + Display> Selection<T> {
    /// Parses `all`, or a list without duplicates.
    fn read(text: &str, parse: impl Fn(&str) -> Result<T, String>) -> Result<Self, String> {
        if text == "all" {
            return Ok(Self::All);
        }
        let mut seen = BTreeSet::new();
        let distinct = |part: &str| {
            let item = parse(part)?;
            if seen.insert(item.clone()) { Ok(item) } else { Err(format!("{item} is listed twice")) }
        };
        text.split(',').map(distinct).collect::<Result<_, _>>().map(Self::Some)
    }
}

impl FromStr for QuorumSelection {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        Self::read(text, parse_quorum)
    }
}

fn parse_quorum(text: &str) -> Result<Quorum, String> {
    text.parse().map_err(|error| {
        if text.starts_with(char::is_alphabetic) && text.len() > 2 && text.parse::<ExperimentName>().is_ok() {
            format!("expected write quorums or `all`; to select an experiment, pass `-e {text}`")
        } else {
            format!("{error}; use `all` for every quorum")
        }
    })
}

impl FromStr for ExperimentSelection {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        Self::read(text, str::parse)
    }
}

#[cfg(test)]
mod tests {

    use super::*;

    #[test]
    fn the_clap_definition_is_valid() {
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
}
