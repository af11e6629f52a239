//! Arguments of `labctl explore`.

use std::path::PathBuf;

use clap::Args;
use clap::builder::{PossibleValuesParser, TypedValueParser};
use labctl_core::config::{Concurrency, ExperimentName, KeyCount, MAX_SEED, Pacing, WriteCount};
use labctl_core::model::{Distribution, Followers, LinkOrder, Quorum, ReplicationOrder, Shard};

use super::{Format, whole_millis};

/// `labctl explore`. Each setting takes a list of values; omitted settings keep the experiment's value.
#[derive(Debug, Args)]
pub(crate) struct Explore {
    /// The experiment to vary [default: the file's default]
    #[arg(short, long, value_name = "NAME")]
    pub experiment: Option<ExperimentName>,
    /// Write quorums; values above the follower count are skipped [default: 1 to the follower count]
    #[arg(long, value_name = "W,...", value_delimiter = ',')]
    pub quorums: Vec<Quorum>,
    /// Numbers of followers
    #[arg(long, value_name = "N,...", value_delimiter = ',')]
    pub followers: Vec<Followers>,
    /// Minimum replication delays
    #[arg(long, value_name = "MS,...", value_delimiter = ',', value_parser = whole_millis)]
    pub min_delay_ms: Vec<u32>,
    /// Maximum replication delays
    #[arg(long, value_name = "MS,...", value_delimiter = ',', value_parser = whole_millis)]
    pub max_delay_ms: Vec<u32>,
    /// Distribution of the replication delay, such as "lognormal(5,0.5)"; may be repeated
    #[arg(long, value_name = "KIND(...)", conflicts_with_all = ["min_delay_ms", "max_delay_ms"])]
    pub delay: Vec<Distribution>,
    /// Distribution of the acknowledgement delay; may be repeated
    #[arg(long, value_name = "KIND(...)")]
    pub ack_delay: Vec<Distribution>,
    /// Numbers of concurrent writes
    #[arg(long, value_name = "COUNT,...", value_delimiter = ',')]
    pub concurrency: Vec<Concurrency>,
    /// Numbers of keys
    #[arg(long, value_name = "COUNT,...", value_delimiter = ',')]
    pub keys: Vec<KeyCount>,
    /// Writes per run
    #[arg(long, value_name = "COUNT,...", value_delimiter = ',')]
    pub writes: Vec<WriteCount>,
    /// Whether a follower keeps the last write to arrive or the highest version
    #[arg(long, value_name = "ORDER,...", value_delimiter = ',', value_parser = order())]
    pub order: Vec<ReplicationOrder>,
    /// Whether links delay messages independently or deliver them in order
    #[arg(long, value_name = "LINK,...", value_delimiter = ',', value_parser = link())]
    pub link: Vec<LinkOrder>,
    /// Pacing of the workload, which determines when the next write starts
    #[arg(long, value_enum, value_name = "PACING,...", value_delimiter = ',')]
    pub pacing: Vec<Pacing>,
    /// Runs per grid point, each with a different seed
    #[arg(long, value_name = "COUNT", default_value_t = 1000, value_parser = clap::value_parser!(u64).range(1..))]
    pub seeds: u64,
    /// The seed of the first run at each grid point [default: the experiment's]
    #[arg(long, value_parser = clap::value_parser!(u64).range(..=MAX_SEED))]
    pub seed: Option<u64>,
    /// Number of worker threads, which does not affect the results [default: number of CPUs]
    #[arg(long, value_name = "COUNT", value_parser = clap::value_parser!(u16).range(1..=1024))]
    pub threads: Option<u16>,
    /// Simulate only shard K of N, such as 3/8, to divide the grid among machines or jobs
    #[arg(long, value_name = "K/N")]
    pub shard: Option<Shard>,
    /// Merge the shards in the --out directory and write the report, without simulating
    #[arg(long, conflicts_with = "shard")]
    pub merge: bool,
    /// Output directory; an interrupted exploration resumes from the results saved there
    #[arg(long, value_name = "DIR", default_value = "explore")]
    pub out: PathBuf,
    /// Output format
    #[arg(long, value_enum, default_value_t)]
    pub format: Format,
}

pub(super) fn order() -> impl TypedValueParser<Value = ReplicationOrder> {
    PossibleValuesParser::new(ReplicationOrder::ALL.map(ReplicationOrder::name)).try_map(|word| word.parse())
}

pub(super) fn link() -> impl TypedValueParser<Value = LinkOrder> {
    PossibleValuesParser::new(LinkOrder::ALL.map(LinkOrder::name)).try_map(|word| word.parse())
}
