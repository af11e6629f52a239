//! Estimates the writes that a leader failure would lose at each instant of the workload, and checks that acknowledged
//! writes had reached W followers.

use serde::Serialize;

use crate::copies::{Copies, CountOverTime};
use crate::prediction::expected::{Expectation, Expected, Model};
use crate::statistics::bounds::Bounds;
use labctl_core::config::Experiment;
use labctl_core::data::RunData;
use labctl_core::model::{Quorum, TimeSpan, WriteId, named_stream};

#[cfg(test)]
mod model_tests;
#[cfg(test)]
mod polled_tests;
#[cfg(test)]
mod tests;

/// The limit on simulated runs, each of which needs a full replay.
const MAX_TRIALS: u32 = 200;

/// How long after an acknowledgement a write may appear to arrive without counting as a violation. This allows for
/// clock error between machines.
pub(crate) const CLOCK_TOLERANCE: TimeSpan = TimeSpan::new(1_000);

/// The acknowledged writes that have a given number of copies.
///
/// A follower counts as a copy while it holds the write or a newer write to the same key. The leader is not counted,
/// because it is assumed to fail. A killed follower holds nothing.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct Exposure {
    /// The number of followers that hold a copy. Writes with 0 copies would be lost with the leader.
    pub copies: u32,
    /// The time-weighted mean number of such writes during the workload.
    pub mean_writes: Bounds<f64>,
    /// The maximum number of such writes during the workload.
    pub max_writes: Bounds<u64>,
    /// When the upper bound of `max_writes` was first reached, in milliseconds since the start of the run.
    pub max_at_ms: f64,
    /// The number of such writes after replication finished.
    pub settled_writes: Bounds<u64>,
}

/// The acknowledged writes that an immediate failover would lose. Messages still waiting for their injected delay count
/// as lost, although a real network would deliver messages already sent.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct Loss {
    /// The time-weighted mean during the workload.
    pub mean_writes: Bounds<f64>,
    /// The maximum during the workload.
    pub max_writes: Bounds<f64>,
}

/// The estimated loss under each failover policy. Only reachable followers can be promoted.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct LossAtDeath {
    /// Promote the follower with the newest write. Ties go to the lowest-numbered follower.
    pub most_advanced: Loss,
    /// Promote a random follower. The loss is the mean over all candidates.
    pub random: Loss,
    /// Merge all followers' data. Only writes that are on no follower are lost.
    pub union: Loss,
}

/// One run's exposure to data loss.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Durability {
    /// W.
    pub quorum: u32,
    /// Acknowledged writes whose order is known. The lower bounds cover only these writes.
    pub acknowledged: u64,
    /// Acknowledged writes whose order is not known. The upper bounds include all of them. The messages of a log need no
    /// order, and count as `acknowledged`.
    pub without_version: u64,
    /// The acknowledged writes, grouped by their number of copies from 0 to N.
    pub exposure: Vec<Exposure>,
    /// The acknowledged writes that a leader failure would lose.
    pub loss: LossAtDeath,
    /// The loss predicted by the model; see `Self::with_model`. Absent if there were faults or the workload is too
    /// large to simulate.
    pub expected_loss: Option<ExpectedLoss>,
    /// Acknowledged writes known to have been overwritten by an older write on at least one follower.
    pub overwritten_writes: u64,
    /// The number of such overwrites across all followers.
    pub overwritten_copies: u64,
    /// Writes that had fewer than W copies when they were acknowledged, because of an out-of-order overwrite or a
    /// follower crash.
    pub held_by_fewer: Bounds<u64>,
    /// Acknowledged writes with enough evidence to check that they had reached W followers.
    pub checked: u64,
    /// Acknowledged writes that could not be checked.
    pub unchecked: u64,
    /// The quorum violation, if any write was acknowledged before reaching W followers.
    pub breach: Option<GuaranteeBreach>,
}

/// A quorum violation: writes were acknowledged before they had reached W followers.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize, thiserror::Error)]
#[error(
    "{writes} of the {checked} acknowledged writes that could be checked were stored on fewer than W = {quorum} \
     followers when acknowledged; the first was write {}, which was stored on at most {} of the followers {:.1} ms into \
     the run", .first.write, .first.copies, .first.acknowledged_ms
)]
pub struct GuaranteeBreach {
    /// W.
    pub quorum: u32,
    /// The number of writes acknowledged too early.
    pub writes: u64,
    /// The number of writes checked.
    pub checked: u64,
    /// The violating write with the lowest ID.
    pub first: BreachedWrite,
}

/// A write that was acknowledged too early.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct BreachedWrite {
    /// The write's index in the workload.
    pub write: WriteId,
    /// When the client received the acknowledgement, in milliseconds since the start of the run.
    pub acknowledged_ms: f64,
    /// The upper bound on the number of followers reached by that time.
    pub copies: u32,
}

/// The distribution of failover loss across simulated runs with different seeds.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct ExpectedLoss {
    /// Simulated runs.
    #[cfg_attr(feature = "schema", schemars(range(min = 1)))]
    pub trials: u32,
    /// The loss if the follower that has received the newest write is promoted.
    pub most_advanced: LossExpectation,
    /// The loss if a random follower is promoted.
    pub random: LossExpectation,
    /// The loss if all followers' data are merged.
    pub union: LossExpectation,
}

/// The number of acknowledged writes lost, across simulated runs.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct LossExpectation {
    /// The distribution of each run's time-weighted mean.
    pub mean_writes: Expectation,
    /// The distribution of each run's maximum.
    pub max_writes: Expectation,
}

impl Durability {
    pub fn of(run: &RunData) -> Self {
        Self::from_copies(&Copies::new(run))
    }

    pub(crate) fn from_copies(copies: &Copies<'_>) -> Self {
        let quorum = copies.run.manifest.quorum.get();
        let messages = copies.message_tally();
        let (tally, without_version) = match &messages {
            Some(tally) => (tally, 0),
            None => (copies.tally(), copies.unordered_writes()),
        };
        let acknowledged = tally.at_ack.len() as u64;
        let (unchecked, breached) = breached_writes(quorum, copies);
        let checked = acknowledged + without_version - unchecked;
        let exposure = |(copies, (count, settled_writes)): (u32, (&CountOverTime, &Bounds<u64>))| Exposure {
            copies,
            mean_writes: count.mean(),
            max_writes: count.most.map(|most| most as u64),
            max_at_ms: count.most_at_us.as_ms(),
            settled_writes: *settled_writes,
        };
        let held_by_fewer = |held: fn(Bounds<usize>) -> usize| {
            tally.at_ack.iter().filter(|at_ack| held(at_ack.held) < quorum as usize).count() as u64
        };
        let loss = |count: &CountOverTime| Loss { mean_writes: count.mean(), max_writes: count.most };
        let mut durability = Self {
            quorum,
            acknowledged,
            without_version,
            exposure: (0..).zip(tally.by_copies.iter().zip(&tally.in_the_end)).map(exposure).collect(),
            loss: LossAtDeath {
                most_advanced: loss(&tally.most_advanced),
                random: loss(&tally.random),
                union: loss(&tally.on_no_follower()),
            },
            expected_loss: None,
            overwritten_writes: tally.overwritten_writes,
            overwritten_copies: tally.overwritten_copies,
            held_by_fewer: Bounds { lower: held_by_fewer(|held| held.upper), upper: held_by_fewer(|held| held.lower) },
            checked,
            unchecked,
            breach: breached.iter().min_by_key(|write| write.write).map(|first| GuaranteeBreach {
                quorum,
                writes: breached.len() as u64,
                checked,
                first: *first,
            }),
        };
        durability.raise_upper_bounds(without_version);
        durability
    }

    fn raise_upper_bounds(&mut self, writes: u64) {
        self.held_by_fewer.upper += writes;
        for exposure in &mut self.exposure {
            exposure.mean_writes.upper += writes as f64;
            exposure.max_writes.upper += writes;
            exposure.settled_writes.upper += writes;
        }
        for loss in [&mut self.loss.most_advanced, &mut self.loss.random, &mut self.loss.union] {
            loss.mean_writes.upper += writes as f64;
            loss.max_writes.upper += writes as f64;
        }
    }

    /// Adds the distribution of loss across seeds, since a single run is only one sample.
    pub(crate) fn with_model(self, run: &RunData) -> Self {
        Self { expected_loss: ExpectedLoss::simulate(&run.manifest.config, run.manifest.quorum), ..self }
    }
}

/// Checks each acknowledged write against the quorum. Returns the number that could not be checked, and the violations.
fn breached_writes(quorum: u32, copies: &Copies<'_>) -> (u64, Vec<BreachedWrite>) {
    let (mut unchecked, mut breached) = (0, Vec::new());
    for (index, write) in copies.writes.iter().enumerate() {
        let Some(acknowledged_us) = write.acknowledged_us() else { continue };
        let (certainly, possibly) = copies.reached(index, acknowledged_us + CLOCK_TOLERANCE);
        if possibly < quorum && certainly < quorum {
            let acknowledged_ms = acknowledged_us.as_ms();
            breached.push(BreachedWrite { write: write.row.write, acknowledged_ms, copies: possibly });
        } else {
            unchecked += u64::from(certainly < quorum);
        }
    }
    (unchecked, breached)
}

impl ExpectedLoss {
    /// Returns `None` if the experiment has faults, which are not modelled, or is too large to simulate.
    fn simulate(experiment: &Experiment, quorum: Quorum) -> Option<Self> {
        if !experiment.faults.is_empty() {
            return None;
        }
        let trials = Expected::affordable_trials(experiment)?.min(MAX_TRIALS);
        let model = Model::new(experiment, quorum);
        let mut rng = named_stream(experiment.seed, "analysis: expected loss");
        let mut scratch = model.scratch();
        let mut losses = Vec::new();
        for _ in 0..trials {
            let load_us = model.load(&mut scratch, &mut rng).load_us;
            losses.push(model.losses(&scratch, load_us));
        }
        let expectation = |which: usize| LossExpectation {
            mean_writes: Expectation::from_values(losses.iter().map(|run| run[which].mean).collect()),
            max_writes: Expectation::from_values(losses.iter().map(|run| run[which].max).collect()),
        };
        Some(Self { trials, most_advanced: expectation(0), random: expectation(1), union: expectation(2) })
    }
}
