//! The flags of `labctl run` that replace settings of the experiment.

use clap::Args;

use super::predict::{link, order};
use crate::config::{Concurrency, KeyCount, Overrides, WriteCount};
use crate::model::{Followers, LinkOrder, ReplicationOrder};

const HEADING: &str = "Experiment overrides";

#[derive(Debug, Clone, Copy, Default, Args)]
pub struct OverrideArgs {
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
    /// Minimum replication delay
    #[arg(long, value_name = "MS", help_heading = HEADING)]
    pub min_delay_ms: Option<u32>,
    /// Maximum replication delay
    #[arg(long, value_name = "MS", help_heading = HEADING)]
    pub max_delay_ms: Option<u32>,
    /// Whether a follower keeps the last write to arrive or the highest version
    #[arg(long, value_name = "ORDER", value_parser = order(), help_heading = HEADING)]
    pub order: Option<ReplicationOrder>,
    /// Whether links delay messages independently or deliver them in order
    #[arg(long, value_name = "LINK", value_parser = link(), help_heading = HEADING)]
    pub link: Option<LinkOrder>,
}

impl From<OverrideArgs> for Overrides {
    fn from(args: OverrideArgs) -> Self {
        let OverrideArgs { followers, writes, concurrency, keys, min_delay_ms, max_delay_ms, order, link } = args;
        Self { followers, writes, concurrency, keys, min_delay_ms, max_delay_ms, order, link }
    }
}
