//! The arguments of `labctl conformance`.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;

use super::Format;
use crate::config::{BackendChoice, CheckName, MAX_SEED};

/// `labctl conformance`.
#[derive(Debug, Args)]
pub struct Conformance {
    /// Experiments of experiments.toml, or its systems [default: the file's default]
    #[arg(value_name = "NAME")]
    pub names: Vec<String>,
    /// Judge all submissions of a class: a folder of folders, or a file that lists repositories
    #[arg(long, value_name = "DIR|FILE", conflicts_with = "folder")]
    pub class: Option<PathBuf>,
    /// Keep what --write json=FILE has of an earlier run, and judge the rest of the class
    #[arg(long, requires = "class")]
    pub resume: bool,
    /// Where the nodes' files are [default: the folder of experiments.toml]
    #[arg(long = "in", value_name = "DIR")]
    pub folder: Option<PathBuf>,
    /// Make these checks alone
    #[arg(long, value_enum, value_name = "CHECK,...", value_delimiter = ',', hide_possible_values = true)]
    pub only: Vec<CheckName>,
    /// Where the nodes run [default: the experiment's]
    #[arg(long, value_enum, value_name = "BACKEND")]
    pub backend: Option<BackendChoice>,
    /// Seed of delays, keys and values [default: another one each time]
    #[arg(long, value_parser = clap::value_parser!(u64).range(..=MAX_SEED))]
    pub seed: Option<u64>,
    /// Begin no check after this time, such as 8m or 90s
    #[arg(long, value_name = "TIME", value_parser = duration)]
    pub deadline: Option<Duration>,
    /// Also write a file, such as junit=report.xml; may be repeated
    #[arg(long, value_name = "FORMAT=FILE")]
    pub write: Vec<String>,
    /// End with 0 whatever the verdict is
    #[arg(long)]
    pub exit_zero: bool,
    /// How results are printed
    #[arg(long, value_enum, default_value_t)]
    pub format: Format,
}

/// A time with its unit.
fn duration(text: &str) -> Result<Duration, String> {
    let accepted = || format!("must be a time such as 8m or 90s, not {text}");
    let (number, seconds) = match text.strip_suffix('m') {
        Some(minutes) => (minutes, 60),
        None => (text.strip_suffix('s').ok_or_else(accepted)?, 1),
    };
    let number: u32 = number.trim().parse().map_err(|_| accepted())?;
    Ok(Duration::from_secs(u64::from(number) * seconds))
}
