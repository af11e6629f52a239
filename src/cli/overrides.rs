//! The flags of `labctl run` that replace settings of the experiment.

use std::time::Duration;

use clap::Args;
use labctl_core::config::{Concurrency, KeyCount, Overrides, Timeout, WriteCount};
use labctl_core::model::{Accepted as _, Followers, LinkOrder, Millis, ReplicationOrder};

use super::predict::{link, order};
use super::time::{MILLISECOND, SECOND, time};

const HEADING: &str = "Experiment overrides";

#[derive(Debug, Clone, Copy, Default, Args)]
pub(crate) struct OverrideArgs {
    /// Number of followers; the experiment's list of write quorums is adjusted to match
    #[arg(long, value_name = "N", help_heading = HEADING)]
    pub followers: Option<Followers>,
    /// Number of writes at each write quorum
    #[arg(long, value_name = "COUNT", help_heading = HEADING)]
    pub writes: Option<WriteCount>,
    /// Maximum number of writes in flight
    #[arg(long, value_name = "COUNT", help_heading = HEADING)]
    pub concurrency: Option<Concurrency>,
    /// Number of keys
    #[arg(long, value_name = "COUNT", help_heading = HEADING)]
    pub keys: Option<KeyCount>,
    /// Minimum replication delay, in milliseconds or with a unit, such as 0.5 or 2s; a follower's own delay takes precedence
    #[arg(long = "min-delay-ms", value_name = "MS", value_parser = delay, help_heading = HEADING)]
    pub min_delay: Option<Duration>,
    /// Maximum replication delay, in milliseconds or with a unit; a follower's own delay takes precedence
    #[arg(long = "max-delay-ms", value_name = "MS", value_parser = delay, help_heading = HEADING)]
    pub max_delay: Option<Duration>,
    /// Timeout for one replication message, in seconds or with a unit, such as 4 or 500ms
    #[arg(long, value_name = "S", value_parser = timeout, help_heading = HEADING)]
    pub replication_timeout_s: Option<Duration>,
    /// Timeout for one client write, in seconds or with a unit
    #[arg(long, value_name = "S", value_parser = timeout, help_heading = HEADING)]
    pub request_timeout_s: Option<Duration>,
    /// Whether a follower keeps the last write to arrive or the highest version
    #[arg(long, value_name = "ORDER", value_parser = order(), help_heading = HEADING)]
    pub order: Option<ReplicationOrder>,
    /// Whether links delay messages independently or deliver them in order
    #[arg(long, value_name = "LINK", value_parser = link(), help_heading = HEADING)]
    pub link: Option<LinkOrder>,
}

impl From<OverrideArgs> for Overrides {
    fn from(args: OverrideArgs) -> Self {
        Self {
            followers: args.followers,
            writes: args.writes,
            concurrency: args.concurrency,
            keys: args.keys,
            min_delay: args.min_delay,
            max_delay: args.max_delay,
            replication_timeout: args.replication_timeout_s,
            request_timeout: args.request_timeout_s,
            order: args.order,
            link: args.link,
        }
    }
}

fn delay(text: &str) -> Result<Duration, String> {
    let delay = time(text, MILLISECOND);
    let delay = delay.filter(|delay| Millis::try_from(delay.as_secs_f64() * 1_000.0).is_ok());
    delay.ok_or_else(|| format!("must be {}, or a time with a unit such as 2s", Millis::accepted()))
}

fn timeout(text: &str) -> Result<Duration, String> {
    let timeout = time(text, SECOND).filter(|time| Timeout::try_from(time.as_secs_f64()).is_ok());
    timeout.ok_or_else(|| format!("must be {}, or a time with a unit such as 500ms", Timeout::accepted()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_have_fractions_and_units() {
        for (text, micros) in [("250", 250_000), ("0.1", 100), ("1.5s", 1_500_000), ("250ms", 250_000), ("80us", 80)] {
            assert_eq!(delay(text), Ok(Duration::from_micros(micros)), "{text}");
        }
        for (text, millis) in [("4", 4_000), ("2.3", 2_300), ("500ms", 500), ("1m", 60_000)] {
            assert_eq!(timeout(text), Ok(Duration::from_millis(millis)), "{text}");
        }
        for text in ["", "-1", "-1s", "NaN", "inf", "2h", "1e30", "5 apples"] {
            assert!(delay(text).is_err() && timeout(text).is_err(), "{text}");
        }
        assert!(delay("0").is_ok() && timeout("0").is_err());
    }
}
