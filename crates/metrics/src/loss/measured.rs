//! Chooses the measurement that counts as a run's loss.

use crate::faults::FaultFigures;
use crate::loss::failover::FailoverFigures;
use crate::loss::survival::Survival;
use crate::statistics::bounds::Bounds;

/// The results of one run that can show a loss.
#[derive(Debug, Clone, Copy)]
pub struct LossEvidence<'a> {
    pub survival: &'a Survival,
    pub failover: Option<&'a FailoverFigures>,
    pub faults: Option<&'a FaultFigures>,
}

/// The acknowledged writes that one run lost.
#[derive(Debug, Clone, Copy)]
pub struct MeasuredLoss {
    pub writes: Bounds<u64>,
    /// The number of acknowledged writes that were examined.
    pub acknowledged: u64,
    /// Whether the writes are missing from every readable node, and not only from the leader's successor.
    pub is_on_all_nodes: bool,
}

impl LossEvidence<'_> {
    /// Whether the leader was killed or stopped.
    pub fn leader_failed(self) -> bool {
        let mut periods = self.faults.iter().flat_map(|faults| &faults.periods);
        self.failover.is_some() || periods.any(|period| period.node.is_leader() && period.kind.ends_the_node())
    }

    /// Whether the final dumps prove a loss. They cannot if the leader was alive but could not be read.
    pub(crate) fn dumps_prove_loss(self) -> bool {
        let is_conclusive = self.leader_failed() || self.survival.nodes.iter().any(|node| node.node.is_leader());
        is_conclusive && self.survival.lost.is_some_and(|lost| lost.lower > 0)
    }

    /// The loss in the leader's failure, or else in the final dumps. `None` if the nodes could not be read.
    pub fn measured(self) -> Option<MeasuredLoss> {
        let acknowledged = self.survival.acknowledged;
        let in_dumps = self.survival.lost.map(|writes| MeasuredLoss { writes, acknowledged, is_on_all_nodes: true });
        let at_failure = match (self.failover, self.faults.and_then(|faults| faults.leader_loss.as_ref())) {
            (Some(failover), _) => failover.lost.map(|writes| MeasuredLoss {
                writes,
                acknowledged: failover.acknowledged,
                is_on_all_nodes: failover.missed.is_some(),
            }),
            (None, Some(loss)) if loss.survivors.is_empty() => None,
            (None, Some(loss)) => Some(MeasuredLoss {
                writes: loss.most_advanced.map(|writes| writes as u64),
                acknowledged: loss.acknowledged,
                is_on_all_nodes: false,
            }),
            (None, None) => in_dumps.filter(|lost| self.leader_failed() || lost.writes.lower == 0),
        };
        // A later fault can destroy writes that survived the leader failure itself.
        let proven = if self.dumps_prove_loss() { in_dumps } else { None };
        proven.filter(|later| at_failure.is_none_or(|first| later.writes.lower > first.writes.lower)).or(at_failure)
    }
}
