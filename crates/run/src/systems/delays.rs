//! The delays of an experiment's network, as far as systems depend on them: who injects them, and for how long to wait.

use std::time::Duration;

use clap::ValueEnum;
use serde::{Deserialize, Serialize};

use labctl_core::config::{Experiment, Timeout, choice};

/// The chance that a message takes longer than what is called a link's longest delay.
const LONGEST: f64 = 0.9999;
/// How much longer than the longest delay dumps have to stay equal where followers hold what their leader holds.
const ALIKE_MARGIN: Duration = Duration::from_secs(1);
/// The same where one does not. Nodes send again what was not acknowledged, commonly after a second or two.
const DIFFERING_MARGIN: Duration = Duration::from_secs(4);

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

/// The longest that a message of any link takes, nearly always; what faults add, included.
pub(crate) fn longest_delay(experiment: &Experiment) -> Duration {
    let links = experiment.network.links(experiment.followers.get());
    let longest_ms = links
        .iter()
        .flat_map(|link| std::iter::once(&link.write).chain(&link.ack))
        .map(|delay| delay.quantile_ms(LONGEST));
    Duration::from_secs_f64(longest_ms.fold(0.0, f64::max) / 1_000.0)
}

/// After how many seconds of silence a database is to take a link for broken: 60, the default of Redis and PostgreSQL, or more
/// where messages take long.
pub(crate) fn link_timeout_s(experiment: &Experiment) -> u64 {
    longest_delay(experiment).as_secs().saturating_mul(10).max(60)
}

/// How long dumps have to stay equal until a run counts as settled, where a system does not tell what is in flight.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Quiet {
    /// Once every follower holds what the leader holds.
    pub alike: Duration,
    /// While one does not: a copy may still be on its way.
    pub differing: Duration,
}

impl Quiet {
    /// What the table of a system says, or else what follows from the longest delay of the network.
    pub(super) fn new(setting: Option<Timeout>, experiment: &Experiment) -> Self {
        if let Some(quiet) = setting.map(Timeout::duration) {
            return Self { alike: quiet, differing: quiet };
        }
        let longest = experiment.network.longest_delay(experiment.followers.get());
        Self { alike: longest + ALIKE_MARGIN, differing: longest + DIFFERING_MARGIN }
    }
}
