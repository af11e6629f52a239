//! The arguments of `labctl advise`.

use std::path::PathBuf;

use clap::{ArgGroup, Args};
use labctl_core::config::{ExperimentName, Successor, Survive};
use labctl_core::model::{Distribution, Followers, Millis, Store};

use super::Format;
use super::time::positive_millis;

/// `labctl advise`.
#[derive(Debug, Args)]
#[command(group = ArgGroup::new("network").required(true))]
pub(crate) struct Advise {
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
    #[arg(long, value_name = "TIME", value_parser = positive_millis)]
    pub work: Option<Millis>,
    /// Maximum median write latency, such as 20ms
    #[arg(long, value_name = "TIME", value_parser = positive_millis)]
    pub median: Option<Millis>,
    /// Maximum p99 write latency, such as 60ms
    #[arg(long, value_name = "TIME", value_parser = positive_millis)]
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
    /// Write a configuration file that measures the recommendation, and print the command that runs it; requires --ping, --delay or --regions
    #[arg(long, value_name = "FILE", conflicts_with = "experiment")]
    pub write_experiment: Option<PathBuf>,
    /// Plot latency against W in this PNG file
    #[arg(long, value_name = "FILE")]
    pub figure: Option<PathBuf>,
    /// Output format
    #[arg(long, value_enum, default_value_t)]
    pub format: Format,
}
