//! The arguments of `labctl measure`.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use clap::builder::ArgPredicate;
use clap::{ArgGroup, Args, value_parser};
use labctl_core::config::{Successor, Survive};
use labctl_core::model::Millis;

use super::Format;
use super::time::{positive_millis, seconds};

/// `labctl measure`.
#[derive(Debug, Args)]
#[command(group = ArgGroup::new("limit").multiple(true))]
pub(crate) struct Measure {
    /// URL of the primary, such as postgres://user@host1,host2/database, redis://host or rediss://host; or "host=... dbname=..."
    pub url: DatabaseUrl,
    /// Maximum median write latency, such as 20ms
    #[arg(long, value_name = "TIME", value_parser = positive_millis, group = "limit")]
    pub median: Option<Millis>,
    /// Maximum p99 write latency, such as 60ms
    #[arg(long, value_name = "TIME", value_parser = positive_millis, group = "limit")]
    pub p99: Option<Millis>,
    /// Simultaneous node failures, including the primary, that must not lose an acknowledged write; or a whole zone
    #[arg(long, value_name = "N|zone", group = "limit")]
    pub survive: Option<Survive>,
    /// Allow writes to stop until a failed node recovers
    #[arg(long, requires = "survive")]
    pub writes_may_pause: bool,
    /// Which replica is promoted when the primary fails
    #[arg(long, value_enum, default_value_t, requires = "survive")]
    pub successor: Successor,
    /// Zone of a node, such as leader=east for the primary or db2=west; repeat it for every node
    #[arg(long, value_name = "NODE=ZONE")]
    pub zone: Vec<String>,
    /// PostgreSQL standby that must not count, or role=NAME or database=NAME whose writes may be lost; repeatable
    #[arg(long, value_name = "NAME")]
    pub exclude: Vec<String>,
    /// Exit with 0 only if the current setting meets the limits
    #[arg(long, requires = "limit")]
    pub check: bool,
    /// Number of replicas that your application passes to WAIT (Redis and Valkey)
    #[arg(long, value_name = "N")]
    pub wait: Option<u32>,
    /// How long to measure, such as 30s or 5m; at most 1h. With --p99, the default is 120s
    #[arg(long, value_name = "TIME", value_parser = seconds, default_value = "60s")]
    #[arg(default_value_if("p99", ArgPredicate::IsPresent, "120s"))]
    pub duration: Duration,
    /// Maximum writes per second, from 1 to 100
    #[arg(long, value_name = "N", default_value_t = 10)]
    pub rate: u32,
    /// Verify the server's TLS certificate against the CA certificates in this PEM file
    #[arg(long, value_name = "FILE")]
    pub cacert: Option<String>,
    /// List every statement and request that would be sent, without connecting
    #[arg(long)]
    pub dry_run: bool,
    /// Do not save the samples or a report
    #[arg(long)]
    pub no_save: bool,
    /// Output format
    #[arg(long, value_enum, default_value_t)]
    pub format: Format,
    /// Address of any member's Patroni REST API; by default, port 8008 on the primary's host
    #[arg(long, value_name = "URL")]
    pub patroni: Option<DatabaseUrl>,
    /// Declare that a failed primary is never restarted automatically (Redis and Valkey)
    #[arg(long)]
    pub manual_restart: bool,
    /// Value of min-replicas-to-write, if it is set and CONFIG GET is unavailable (Redis and Valkey)
    #[arg(long, value_name = "N", value_parser = value_parser!(u32).range(1..))]
    pub min_replicas_to_write: Option<u32>,
    /// Also print the evidence and the estimates for every W
    #[arg(long)]
    pub details: bool,
}

/// A URL that may contain a password. It is validated later, because clap quotes a rejected value in its error.
#[derive(Clone)]
pub(crate) struct DatabaseUrl(pub String);

impl FromStr for DatabaseUrl {
    type Err = !;

    fn from_str(text: &str) -> Result<Self, !> {
        Ok(Self(text.to_owned()))
    }
}

impl fmt::Debug for DatabaseUrl {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_tuple("DatabaseUrl").finish_non_exhaustive()
    }
}
