//! The evidence against which limits are checked.

use labctl_core::config::Survive;
use labctl_core::model::Zones;
use labctl_core::model::store::Rules;

use super::verdict::LimitVerdict;
use super::writes::MeasuredWrites;
use crate::statistics::bounds::Bounds;

/// The measurements and guarantees for one W.
#[derive(Debug, Clone)]
pub struct LimitFacts {
    pub quorum: u32,
    pub followers: u32,
    pub latency: LatencyEvidence,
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
        Self {
            quorum,
            followers,
            latency: LatencyEvidence::Measured(MeasuredWrites::default()),
            unanswered: 0.0,
            none_lost_from: None,
            lost: None,
            beside_leader: None,
            leader: LimitVerdict::Passes,
        }
    }
}

/// The evidence for the limits on latency.
#[derive(Debug, Clone)]
pub enum LatencyEvidence {
    /// Bounds from round trips or from a model.
    Estimated {
        median: LatencyBounds,
        p99: LatencyBounds,
    },
    Measured(MeasuredWrites),
}

/// The bounds on a latency quantile. Either may be infinite.
#[derive(Debug, Clone, PartialEq)]
pub struct LatencyBounds {
    pub lower_ms: f64,
    pub upper_ms: f64,
    /// Why the bounds differ, and how to narrow them.
    pub uncertainty: Option<String>,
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
