//! Chooses the best available evidence for the number of lost writes.

use super::sourced::Sourced;
use crate::metric::{LOST, LOST_RANDOM, Metric};
use crate::{Bounds, LossScope, LostWrites, RunAnalysis};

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
    let total = rounds.iter().filter_map(|run| run.measured_loss()).reduce(|total, round| LostWrites {
        writes: total.writes + round.writes,
        acknowledged: total.acknowledged + round.acknowledged,
        ..total
    })?;
    let is_incomplete = rounds.iter().any(|run| run.leader_failed() && run.measured_loss().is_none());
    if is_incomplete && total.writes.lower == 0.0 { None } else { Some(total) }
}

/// Returns the loss with a random successor. If the leader failed, this is the mean over the survivors of that failure,
/// so that it can be compared with `lost`, the loss with the most up-to-date successor.
pub(super) fn lost_with_random_successor(rounds: &[&RunAnalysis], lost: &Sourced<LostWrites>) -> Sourced<LostWrites> {
    if !rounds.iter().any(|run| run.leader_failed()) {
        return hypothetical(rounds, &LOST_RANDOM);
    }
    let total: Option<Bounds<f64>> =
        rounds.iter().filter(|run| run.leader_failed()).map(|run| mean_over_survivors(run)).sum();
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
        total = total + bounds;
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
