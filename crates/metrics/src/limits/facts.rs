//! The evidence against which limits are checked.

use labctl_core::config::Survive;
use labctl_core::model::Zones;
use labctl_core::model::store::Rules;

use super::verdict::LimitVerdict;
use crate::statistics::bounds::Bounds;
use crate::statistics::descriptive::{Interval, Quantile};

/// The measurements and guarantees for one W.
#[derive(Debug, Clone)]
pub struct LimitFacts {
    pub quorum: u32,
    pub followers: u32,
    /// The median latency of each round, or the reason why it is unavailable.
    pub median: Result<Vec<RoundTime>, String>,
    /// The p99 latency of each round, or the reason why it is unavailable.
    pub p99: Result<Vec<RoundTime>, String>,
    /// The fraction of writes that were not acknowledged. Runs in which the leader was killed on purpose do not count.
    pub unanswered: f64,
    /// The smallest W that is guaranteed to lose nothing if only the leader fails and the most up-to-date follower is
    /// promoted. `None` if there is no such guarantee.
    pub none_lost_from: Option<u32>,
    /// The mean number of acknowledged writes that a leader failure loses, according to the run's data.
    pub lost: Option<Bounds<f64>>,
    /// The number of followers in the leader's zone, if zones are defined.
    pub beside_leader: Option<u32>,
    /// The result of the leader checks.
    pub leader: LimitVerdict,
}

impl LimitFacts {
    /// Facts for a W with no measurements and no guarantee.
    pub fn unknown(quorum: u32, followers: u32) -> Self {
        let nothing = || Err("no run has been made at this W".to_owned());
        Self {
            quorum,
            followers,
            median: nothing(),
            p99: nothing(),
            unanswered: 0.0,
            none_lost_from: None,
            lost: None,
            beside_leader: None,
            leader: LimitVerdict::Passes,
        }
    }
}

/// A latency quantile of one round.
#[derive(Debug, Clone, PartialEq)]
pub struct RoundTime {
    pub quantile: Quantile,
    /// The sample size, or `None` if the interval does not describe sampling error.
    pub writes: Option<u64>,
    /// What the evidence leaves open and how to decide it, if only the interval is known.
    pub uncertainty: Option<String>,
}

impl RoundTime {
    /// A quantile that is known only by its bounds. Its value is the lower bound, and either bound may be infinite.
    pub fn between(p: f64, lower_ms: f64, upper_ms: f64, uncertainty: Option<String>) -> Self {
        let interval_ms = Interval { lower: Some(lower_ms), upper: Some(upper_ms) };
        Self { quantile: Quantile { p, value_ms: lower_ms, interval_ms }, writes: None, uncertainty }
    }
}

/// The store-specific inputs to the `survive` limit.
#[derive(Debug, Clone, Copy)]
pub struct FailureContext<'a> {
    pub rules: Rules,
    pub zones: &'a Zones,
    /// The number of acknowledged writes that were actually lost, if a run measured it.
    pub measured_loss: Option<Bounds<u64>>,
}

impl FailureContext<'_> {
    /// The number of nodes that fail together. If the leader can move, the worst case is a leader in the largest zone.
    pub fn failed_nodes(&self, survive: Survive, facts: &LimitFacts) -> Option<u32> {
        let zones = self.zones;
        match survive {
            Survive::Nodes(nodes) => Some(nodes),
            Survive::Zone if self.rules.leader_moves() => {
                zones.names().into_iter().filter_map(|zone| zones.nodes(zone)).map(|nodes| nodes.len() as u32).max()
            }
            Survive::Zone => facts.beside_leader.map(|followers| followers + 1),
        }
    }
}
