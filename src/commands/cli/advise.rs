//! The arguments of `labctl advise`.

use std::path::PathBuf;

use clap::{ArgGroup, Args};

use super::Format;
use crate::config::{ExperimentName, Successor, Survive};
use crate::model::{Accepted as _, Distribution, Followers, Millis, Store};

/// `labctl advise`.
#[derive(Debug, Args)]
#[command(group = ArgGroup::new("network").required(true))]
pub struct Advise {
    /// An experiment whose delays and limits to use, or a data directory whose measured latencies to use
    #[arg(value_name = "EXPERIMENT|DIR", group = "network")]
    pub experiment: Option<PathBuf>,
    /// An experiment whose delays and limits to use, as in the other commands
    #[arg(short = 'e', long = "experiment", value_name = "NAME", group = "network", conflicts_with_all = ["followers", "exclude", "write_experiment"])]
    pub named_experiment: Option<ExperimentName>,
    /// File of round trips from ping, fping, pg_stat_replication, Prometheus or a similar tool; repeatable
    #[arg(long, value_name = "FILE", group = "network", num_args = 1)]
    pub ping: Vec<PathBuf>,
    /// Round-trip distribution, such as "lognormal(5,0.5)"; repeat it per follower, or combine it with --followers
    #[arg(long, value_name = "KIND(...)", group = "network")]
    pub delay: Vec<Distribution>,
    /// AWS regions with their follower counts, such as us-east-1:2,eu-west-1:1; the leader is in the first
    #[arg(long, value_name = "REGION:N,...", group = "network", value_delimiter = ',')]
    pub regions: Vec<String>,
    /// Number of followers that share a single --delay
    #[arg(long, value_name = "N", conflicts_with_all = ["experiment", "ping", "regions"])]
    pub followers: Option<Followers>,
    /// Disk and processing time per write, added to every round trip
    #[arg(long, value_name = "TIME", value_parser = time)]
    pub work: Option<Millis>,
    /// Maximum median write latency, such as 20ms
    #[arg(long, value_name = "TIME", value_parser = time)]
    pub median: Option<Millis>,
    /// Maximum p99 write latency, such as 60ms
    #[arg(long, value_name = "TIME", value_parser = time)]
    pub p99: Option<Millis>,
    /// Simultaneous node failures, including the leader, that must not lose an acknowledged write; or a whole zone
    #[arg(long, value_name = "N|zone")]
    pub survive: Option<Survive>,
    /// Allow writes to stop until a failed node recovers
    #[arg(long, requires = "survive")]
    pub writes_may_pause: bool,
    /// Which follower is promoted when the leader fails
    #[arg(long, value_enum, default_value_t, requires = "survive")]
    pub successor: Successor,
    /// Zone of a node, such as leader=east or db2=west; repeat it for every node
    #[arg(long, value_name = "NODE=ZONE", conflicts_with = "regions")]
    pub zone: Vec<String>,
    /// Database to configure: postgres, redis, valkey, mongodb, mysql, kafka, cassandra or etcd
    #[arg(long, value_name = "STORE")]
    pub store: Option<Store>,
    /// PostgreSQL application_name of a follower, such as db2=standby_a; repeatable
    #[arg(long, value_name = "FOLLOWER=NAME")]
    pub standby_name: Vec<String>,
    /// Host in a --ping file that is not a follower, or an exclusion for a saved measurement; repeatable
    #[arg(long, value_name = "HOST", conflicts_with_all = ["delay", "regions"])]
    pub exclude: Vec<String>,
    /// Write a configuration file that measures the recommendation, and print the command that runs it
    #[arg(long, value_name = "FILE", conflicts_with = "experiment")]
    pub write_experiment: Option<PathBuf>,
    /// Plot latency against W in this PNG file
    #[arg(long, value_name = "FILE")]
    pub figure: Option<PathBuf>,
    /// Output format
    #[arg(long, value_enum, default_value_t)]
    pub format: Format,
}

/// Parses a duration. The default unit is milliseconds.
pub(super) fn time(text: &str) -> Result<Millis, String> {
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
