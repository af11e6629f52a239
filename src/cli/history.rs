//! The arguments of `labctl check-history`.

use std::path::PathBuf;
use std::time::Duration;

use clap::builder::{PossibleValuesParser, TypedValueParser};
use clap::{Args, value_parser};
use labctl_core::config::Guarantee;

use super::Format;
use super::time::positive_seconds;

/// `labctl check-history`.
#[derive(Debug, Args)]
pub(crate) struct CheckHistory {
    /// A CSV file with the columns session,op,key,value,start_us,end_us,outcome, a Jepsen or Maelstrom history, a directory
    /// of runs, or - for standard input
    #[arg(value_name = "FILE")]
    pub file: PathBuf,
    /// Further histories, each checked separately
    #[arg(value_name = "MORE")]
    pub more_files: Vec<PathBuf>,
    /// Guarantees that decide the exit status, separated by commas: 1 if one is violated, 4 if one could not be tested
    /// [default: all that apply]
    #[arg(long, value_name = "GUARANTEE", value_delimiter = ',', value_parser = guarantee_parser())]
    pub require: Vec<Guarantee>,
    /// The value that every key starts with, in the notation of the file, or '' for absent
    #[arg(long, value_name = "VALUE", allow_negative_numbers = true)]
    pub initial: Option<String>,
    /// Check only this key
    #[arg(long, value_name = "KEY", allow_negative_numbers = true)]
    pub key: Option<String>,
    /// The CPU time for the search of one key with compare-and-set, deletes or repeated values
    #[arg(long, value_name = "SECONDS", default_value = "10", value_parser = positive_seconds)]
    pub time_limit: Duration,
    /// The memory for the states of such a search
    #[arg(long, value_name = "MIB", default_value_t = 256, value_parser = value_parser!(u32).range(1..))]
    pub memory_limit: u32,
    /// Print the CPU time of each check, without parsing, to standard error
    #[arg(long)]
    pub timing: bool,
    /// Draw each counterexample as a timeline in DIR/GUARANTEE.svg, or DIR/N/GUARANTEE.svg for the Nth of several histories
    #[arg(long, value_name = "DIR")]
    pub timelines: Option<PathBuf>,
    /// Also save the history in Jepsen's EDN format
    #[arg(long, value_name = "FILE")]
    pub export_jepsen: Option<PathBuf>,
    /// Output format
    #[arg(long, value_enum, default_value_t = Format::Text)]
    pub format: Format,
}

fn guarantee_parser() -> impl TypedValueParser<Value = Guarantee> {
    PossibleValuesParser::new(Guarantee::ALL.map(Guarantee::name)).try_map(|name| name.parse::<Guarantee>())
}
