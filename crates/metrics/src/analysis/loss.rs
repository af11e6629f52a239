//! Chooses the best available evidence for the number of lost writes.

use serde::Serialize;

use super::sourced::Sourced;
use crate::metric::{LOST, LOST_RANDOM, Metric};
use crate::{Bounds, MeasuredLoss, RunAnalysis};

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
    fn from_measured(loss: MeasuredLoss) -> Self {
        let scope = if loss.is_on_all_nodes { LossScope::AllNodes } else { LossScope::Successor };
        Self { writes: loss.writes.map(|count| count as f64), acknowledged: loss.acknowledged, scope }
    }

    fn plus(self, round: Self) -> Self {
        Self { writes: sum(self.writes, round.writes), acknowledged: self.acknowledged + round.acknowledged, ..self }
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

/// Returns the loss over all rounds of one W. An estimate or a guarantee is used only if the leader never failed.
pub(super) fn lost_writes<'a>(
    mut all: impl Iterator<Item = &'a RunAnalysis>,
    rounds: &[&RunAnalysis],
) -> Sourced<LostWrites> {
    // If any run lost writes while its leader was alive, as in a rollback, report the measured loss for the other runs
    // too.
    let has_rollback = all.any(|run| run.lost_acknowledged_writes() && !run.leader_failed());
    let tested: Vec<&RunAnalysis> = rounds.iter().copied().filter(|run| has_rollback || run.leader_failed()).collect();
    match measured_loss(&tested) {
        Some(total) => Sourced::Measured(total),
        None if tested.iter().any(|run| run.leader_failed()) => {
            Sourced::Unavailable("the leader failed and no successor could be read".to_owned())
        }
        None => hypothetical(rounds, &LOST),
    }
}

/// Adds up the losses of the rounds. A total of 0 requires that the loss of every leader failure is known.
pub(super) fn measured_loss(rounds: &[&RunAnalysis]) -> Option<LostWrites> {
    let losses = rounds.iter().filter_map(|run| run.loss().measured());
    let total = losses.map(LostWrites::from_measured).reduce(LostWrites::plus)?;
    let is_incomplete = rounds.iter().any(|run| run.leader_failed() && run.loss().measured().is_none());
    if is_incomplete && total.writes.lower == 0.0 { None } else { Some(total) }
}

/// Returns the loss with a random successor. If the leader failed, this is the mean over the survivors of that failure,
/// so that it can be compared with `lost`, the loss with the most up-to-date successor.
pub(super) fn lost_with_random_successor(rounds: &[&RunAnalysis], lost: &Sourced<LostWrites>) -> Sourced<LostWrites> {
    if !rounds.iter().any(|run| run.leader_failed()) {
        return hypothetical(rounds, &LOST_RANDOM);
    }
    let mut total = Some(Bounds::exactly(0.0));
    for run in rounds.iter().filter(|run| run.leader_failed()) {
        total = total.zip(mean_over_survivors(run)).map(|(total, round)| sum(total, round));
    }
    match lost.measured().zip(total) {
        Some((lost, writes)) => Sourced::Measured(LostWrites { writes, scope: LossScope::Successor, ..*lost }),
        None => Sourced::Unavailable("labctl did not determine how many writes a random survivor lacked".to_owned()),
    }
}

fn mean_over_survivors(run: &RunAnalysis) -> Option<Bounds<f64>> {
    if let Some(missed) = run.failover.as_ref().and_then(|failover| failover.missed) {
        return Some(Bounds::exactly(missed.one));
    }
    let loss = run.faults.as_ref()?.figures.leader_loss.as_ref()?;
    if loss.survivors.is_empty() { None } else { Some(loss.random) }
}

/// Returns the mean loss if the leader had failed at a random instant. `metric` selects the follower that is promoted.
fn hypothetical(rounds: &[&RunAnalysis], metric: &Metric) -> Sourced<LostWrites> {
    let mut total = Bounds::exactly(0.0);
    let mut is_estimate = false;
    for run in rounds {
        let loss = metric.measure(run);
        let Some(bounds) = loss.bounds() else { return Sourced::Unavailable(loss.why_not.unwrap_or_default()) };
        total = sum(total, bounds);
        // Only a value taken from a guarantee has no range.
        is_estimate |= loss.range.is_some();
    }
    let lost = LostWrites {
        writes: total.map(|total| total / rounds.len() as f64),
        acknowledged: rounds.iter().map(|run| run.latency.n).sum(),
        scope: LossScope::Successor,
    };
    if is_estimate { Sourced::Estimated(lost) } else { Sourced::Documented(lost) }
}

pub(super) fn sum(a: Bounds<f64>, b: Bounds<f64>) -> Bounds<f64> {
    Bounds { lower: a.lower + b.lower, upper: a.upper + b.upper }
}
