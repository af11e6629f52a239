//! The arguments of `labctl advise`.

use std::path::PathBuf;

use clap::{ArgGroup, Args};

use super::Format;
use crate::config::{Successor, Survive};
use crate::model::{Accepted as _, Distribution, Followers, Millis, Store};

/// `labctl advise`.
#[derive(Debug, Args)]
#[command(group = ArgGroup::new("network").required(true))]
pub struct Advise {
    /// An experiment of experiments.toml, or a data folder, whose network and limits count
    #[arg(value_name = "EXPERIMENT|DIR", group = "network")]
    pub experiment: Option<PathBuf>,
    /// Measured round trips to the followers, as ping, fping, mtr, Prometheus and others write them; may be repeated
    #[arg(long, value_name = "FILE", group = "network", num_args = 1)]
    pub ping: Vec<PathBuf>,
    /// A follower's delay there and back, such as "lognormal(5,0.5)"; repeated for each, or one for all `--followers`
    #[arg(long, value_name = "KIND(...)", group = "network")]
    pub delay: Vec<Distribution>,
    /// Regions of a cloud and their followers; the first has the leader as well: us-east-1:2,eu-west-1:1
    #[arg(long, value_name = "REGION:N,...", group = "network", value_delimiter = ',')]
    pub regions: Vec<String>,
    /// How many followers have the one `--delay`
    #[arg(long, value_name = "N", requires = "delay")]
    pub followers: Option<Followers>,
    /// What a follower takes beside the way: its disk and its work
    #[arg(long, value_name = "TIME", value_parser = time)]
    pub work: Option<Millis>,
    /// Limit: what half of the writes may take at most, such as 20ms
    #[arg(long, value_name = "TIME", value_parser = time)]
    pub median: Option<Millis>,
    /// Limit: what 99 of 100 writes may take at most, such as 60ms
    #[arg(long, value_name = "TIME", value_parser = time)]
    pub p99: Option<Millis>,
    /// Limit: how many nodes may die at once, the leader among them, without the loss of an acknowledged write
    #[arg(long, value_name = "N|zone")]
    pub survive: Option<Survive>,
    /// Writes may then wait until a node is back
    #[arg(long, requires = "survive")]
    pub writes_may_pause: bool,
    /// Which follower takes the leader's place then
    #[arg(long, value_enum, default_value_t, requires = "survive")]
    pub successor: Successor,
    /// The zone of a node, which `--survive zone` needs of each: leader=east, db2=west; may be repeated
    #[arg(long, value_name = "NODE=ZONE", conflicts_with = "regions")]
    pub zone: Vec<String>,
    /// The store whose setting is to be printed
    #[arg(long, value_name = "STORE")]
    pub store: Option<Store>,
    /// Draw latency against W into this PNG file
    #[arg(long, value_name = "FILE")]
    pub figure: Option<PathBuf>,
    /// How the advice is printed
    #[arg(long, value_enum, default_value_t)]
    pub format: Format,
}

/// A time with its unit; without one it is in milliseconds.
fn time(text: &str) -> Result<Millis, String> {
    let number = text.trim_end_matches(|c: char| !c.is_ascii_digit());
    let factor = match text[number.len()..].trim() {
        "" | "ms" => 1.0,
        "s" => 1_000.0,
        "us" | "\u{b5}s" | "\u{3bc}s" => 0.001,
        _ => f64::NAN,
    };
    let millis = number.trim().parse::<f64>().ok().and_then(|number| Millis::try_from(number * factor).ok());
    let accepted = || format!("a time must be {}, or have a unit, such as 60ms or 0.06s", Millis::accepted());
    millis.filter(|millis| !millis.is_zero()).ok_or_else(accepted)
}

#[cfg(test)]
#[expect(clippy::unwrap_used, reason = "a test may panic")]
mod tests {
    use super::*;

    #[test]
    fn a_time_has_a_unit_or_is_in_milliseconds() {
        for (text, ms) in [("60ms", 60.0), ("60", 60.0), ("0.06s", 60.0), ("1.5 ms", 1.5), ("250us", 0.25)] {
            assert_eq!(time(text).unwrap().get(), ms, "{text}");
        }
        for wrong in ["", "ms", "0ms", "-1ms", "60m", "1,5ms", "NaN"] {
            assert!(time(wrong).is_err(), "{wrong}");
        }
    }
}
