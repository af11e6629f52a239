//! Timeouts derived from an experiment's network delays, and the choice of who injects those delays.

use std::time::Duration;

use clap::ValueEnum;
use serde::{Deserialize, Serialize};

use labctl_core::config::{Experiment, Timeout, choice};

/// The quantile treated as a link's maximum delay, since some distributions are unbounded.
const MAX_DELAY_QUANTILE: f64 = 0.9999;
/// The margin added to the longest delay to get the quiet period (how long dumps must stay unchanged) when all
/// followers match the leader.
const CONVERGED_MARGIN: Duration = Duration::from_secs(1);
/// The margin used instead when a follower differs from the leader. It allows for retries, which nodes commonly send
/// after a second or two.
const DIFFERING_MARGIN: Duration = Duration::from_secs(4);
/// A follower that gains no missing write for this long has lost them. Some followers sleep before they store one.
pub const LOSS_BOUND: Duration = Duration::from_secs(45);

/// Who injects the delays of the network.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ValueEnum)]
#[serde(rename_all = "snake_case")]
pub(crate) enum DelaysBy {
    /// The system itself.
    Own,
    /// labctl's proxies.
    Proxies,
}
choice!(DelaysBy);

/// The longest one-way delay on any link, at the [`MAX_DELAY_QUANTILE`].
pub(crate) fn longest_delay(experiment: &Experiment) -> Duration {
    let links = experiment.network.links(experiment.followers.get());
    let longest_ms = links
        .iter()
        .flat_map(|link| std::iter::once(&link.write).chain(&link.ack))
        .map(|delay| delay.quantile_ms(MAX_DELAY_QUANTILE));
    Duration::from_secs_f64(longest_ms.fold(0.0, f64::max) / 1_000.0)
}

/// The replication timeout in seconds: 60, the default in Redis and PostgreSQL, or more on very slow links.
pub(crate) fn link_timeout_s(experiment: &Experiment) -> u64 {
    longest_delay(experiment).as_secs().saturating_mul(10).max(60)
}

/// How long dumps must stay unchanged before replication counts as finished. Used for systems that do not report
/// replication progress.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Quiet {
    /// The period when every follower matches the leader.
    pub alike: Duration,
    /// The period when a follower differs, so that a message may still be in transit.
    pub differing: Duration,
    /// The period when a follower has no value at all for an acknowledged key or message.
    pub lacking: Duration,
}

impl Quiet {
    /// Uses the configured period if there is one, and otherwise derives it from the longest network delay.
    pub(super) fn new(setting: Option<Timeout>, experiment: &Experiment) -> Self {
        if let Some(quiet) = setting.map(Timeout::duration) {
            return Self { alike: quiet, differing: quiet, lacking: quiet };
        }
        let longest = experiment.network.longest_delay(experiment.followers.get());
        let differing = longest + DIFFERING_MARGIN;
        Self { alike: longest + CONVERGED_MARGIN, differing, lacking: differing.max(LOSS_BOUND) }
    }
}
