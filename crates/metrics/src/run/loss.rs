//! Chooses the measurement that counts as a run's loss.

use serde::Serialize;

use super::RunAnalysis;
use crate::statistics::bounds::Bounds;

/// Acknowledged writes that were lost, or that a leader failure would have lost.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct LostWrites {
    /// A total over all rounds if measured, and a mean per leader failure if estimated.
    pub writes: Bounds<f64>,
    /// The number of acknowledged writes that were examined.
    pub acknowledged: u64,
    pub scope: LossScope,
}

impl LostWrites {
    fn new(writes: Bounds<u64>, acknowledged: u64, scope: LossScope) -> Self {
        Self { writes: writes.map(|count| count as f64), acknowledged, scope }
    }
}

/// The nodes that must lack a write for it to count as lost.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum LossScope {
    /// The follower that replaced the leader, or that would replace it.
    Successor,
    /// Every node that could be read at the end of the run.
    AllNodes,
}

impl RunAnalysis {
    /// Whether the leader was killed or stopped.
    pub fn leader_failed(&self) -> bool {
        let mut periods = self.fault_periods();
        self.failover.is_some() || periods.any(|period| period.node.is_leader() && period.kind.ends_the_node())
    }

    /// Whether the final dumps prove a loss. They cannot if the leader was alive but could not be read.
    pub fn lost_acknowledged_writes(&self) -> bool {
        let is_conclusive = self.leader_failed() || self.survival.nodes.iter().any(|node| node.node.is_leader());
        is_conclusive && self.survival.lost.is_some_and(|lost| lost.lower > 0)
    }

    /// The loss in the leader's failure, or else in the final dumps. `None` if the nodes could not be read.
    pub(crate) fn measured_loss(&self) -> Option<LostWrites> {
        let in_dumps =
            self.survival.lost.map(|lost| LostWrites::new(lost, self.survival.acknowledged, LossScope::AllNodes));
        let leader_loss = self.faults.as_ref().and_then(|faults| faults.figures.leader_loss.as_ref());
        let at_failure = match (&self.failover, leader_loss) {
            (Some(failover), _) => {
                let scope = if failover.missed.is_some() { LossScope::AllNodes } else { LossScope::Successor };
                failover.lost.map(|lost| LostWrites::new(lost, failover.acknowledged, scope))
            }
            (None, Some(loss)) if loss.survivors.is_empty() => None,
            (None, Some(loss)) => Some(LostWrites {
                writes: loss.most_advanced,
                acknowledged: loss.acknowledged,
                scope: LossScope::Successor,
            }),
            (None, None) => in_dumps.filter(|lost| self.leader_failed() || lost.writes.lower == 0.0),
        };
        // A later fault can destroy writes that survived the leader failure itself.
        let proven = if self.lost_acknowledged_writes() { in_dumps } else { None };
        proven.filter(|later| at_failure.is_none_or(|first| later.writes.lower > first.writes.lower)).or(at_failure)
    }
}
