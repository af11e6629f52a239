//! What the leader's death would have cost at each instant of the load, and whether an
//! acknowledgement meant what it promised.

use serde::Serialize;

use crate::copies::{Copies, CountOverTime, Event, Replay};
use crate::prediction::expected::{Expectation, Expected, Model};
use crate::statistics::bounds::Bounds;
use labctl_core::config::Experiment;
use labctl_core::data::RunData;
use labctl_core::model::{Micros, Quorum, ReplicationOrder, TimeSpan, WriteId, named_stream};

#[cfg(test)]
mod tests;

/// Simulated runs, at most: each is replayed.
const MOST_TRIALS: u32 = 200;

/// How much later than the acknowledgement a copy may seem to arrive before that is a breach:
/// the nodes' clocks are one on one machine, and known to about this much otherwise.
pub(crate) const CLOCK_TOLERANCE: TimeSpan = TimeSpan::new(1_000);

/// The acknowledged writes that have exactly this number of copies.
///
/// A follower holds a copy of a write while it holds that write or a newer one of its key. The
/// leader's own is not counted: it is what would be lost. A killed follower holds nothing.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct Exposure {
    /// How many followers hold a copy: 0 is what would be lost with the leader.
    pub copies: u32,
    /// Writes in that state, averaged over every instant of the load.
    pub mean_writes: Bounds<f64>,
    /// The most writes in that state at any instant of the load.
    pub max_writes: Bounds<u64>,
    /// The first instant at which there may have been `max_writes`, in milliseconds from the run's start.
    pub max_at_ms: f64,
    /// Writes in that state once nothing was in flight.
    pub settled_writes: Bounds<u64>,
}

/// Acknowledged writes that would be lost if the leader died at an instant of the load and a
/// follower took its place as it is. Copies that wait for their injected delay die with the leader;
/// on a real network what has been sent would still arrive.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct Loss {
    /// Averaged over every instant of the load.
    pub mean_writes: Bounds<f64>,
    /// The most at any instant of the load.
    pub max_writes: Bounds<f64>,
}

/// The loss by who takes the leader's place: a follower that could be asked at that instant.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct LossAtDeath {
    /// The follower that has received the newest write, the first by name of several.
    pub most_advanced: Loss,
    /// A random one: the mean over all of them.
    pub random: Loss,
    /// Nobody alone: what any follower holds is put together. Equal to the writes on no follower.
    pub union: Loss,
}

/// What could have been lost at one quorum.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Durability {
    /// W.
    pub quorum: u32,
    /// Acknowledged writes whose version is known: what the figures are made of.
    pub acknowledged: u64,
    /// Acknowledged writes whose version is not known.
    pub without_version: u64,
    /// By number of copies, from 0 to N.
    pub exposure: Vec<Exposure>,
    /// Acknowledged writes lost with the leader.
    pub loss: LossAtDeath,
    /// The same by the model, see [`Self::with_model`]; absent where something was broken, and of loads
    /// too large to simulate.
    pub expected_loss: Option<ExpectedLoss>,
    /// Acknowledged writes that an older one is known to have replaced on some follower.
    pub overwritten_writes: u64,
    /// Copies of acknowledged writes that were so replaced.
    pub overwritten_copies: u64,
    /// Acknowledged writes that fewer than W followers held (it or a newer one) when the client heard
    /// of the quorum: an older write had replaced it, or its follower had died.
    pub held_by_fewer: Bounds<u64>,
    /// Acknowledged writes of which it is known whether they had reached W followers.
    pub checked: u64,
    /// Acknowledged writes of which the traces do not say.
    pub unchecked: u64,
    /// What broke the promise that an acknowledged write has reached W followers at least.
    pub breach: Option<GuaranteeBreach>,
}

/// Acknowledged writes had reached fewer than W followers.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize, thiserror::Error)]
#[error(
    "{writes} of the {checked} acknowledged writes that could be checked had reached fewer than W = {quorum} followers when acknowledged, \
     first write {}, which had reached at most {} at {:.1} ms", .first.write, .first.copies, .first.acknowledged_ms
)]
pub struct GuaranteeBreach {
    /// W.
    pub quorum: u32,
    /// How many writes.
    pub writes: u64,
    /// Of how many that could be checked.
    pub checked: u64,
    /// The first of them, by number.
    pub first: BreachedWrite,
}

/// A write that was acknowledged too early.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct BreachedWrite {
    /// Its number in the plan.
    pub write: WriteId,
    /// When its client heard of the quorum, in milliseconds from the run's start.
    pub acknowledged_ms: f64,
    /// Followers that it had reached then, at most.
    pub copies: u32,
}

/// The loss over runs of the model that differ in their seed alone.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct ExpectedLoss {
    /// Simulated runs.
    #[cfg_attr(feature = "schema", schemars(range(min = 1)))]
    pub trials: u32,
    /// If the follower that has received the newest write takes over.
    pub most_advanced: LossExpectation,
    /// If a random follower takes over.
    pub random: LossExpectation,
    /// If what all followers hold is put together.
    pub union: LossExpectation,
}

/// Acknowledged writes lost, over runs of the model.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct LossExpectation {
    /// A run's mean over every instant of its load.
    pub mean_writes: Expectation,
    /// The most at any instant of a run's load.
    pub max_writes: Expectation,
}

impl Durability {
    /// What could have been lost in one run.
    pub fn of(run: &RunData) -> Self {
        Self::from_copies(&Copies::of(run))
    }

    pub(crate) fn from_copies(copies: &Copies<'_>) -> Self {
        let manifest = &copies.run.manifest;
        let (quorum, load_us, tally) = (manifest.quorum.get(), manifest.last_ack_us(), copies.tally());
        let acked = copies.writes.iter().filter(|write| write.acknowledged_us().is_some());
        let (known, unknown): (Vec<_>, Vec<_>) = acked.partition(|write| write.place().is_some());
        let (unchecked, breached) = breached_writes(quorum, copies);
        let checked = (known.len() + unknown.len()) as u64 - unchecked;
        let exposure = |(copies, (count, settled_writes)): (u32, (&CountOverTime, &Bounds<u64>))| Exposure {
            copies,
            mean_writes: count.mean(load_us),
            max_writes: count.most.map(|most| most as u64),
            max_at_ms: count.most_at_us.as_ms(),
            settled_writes: *settled_writes,
        };
        let held_by_fewer = |held: fn(Bounds<usize>) -> usize| {
            tally.at_ack.iter().filter(|at_ack| held(at_ack.held) < quorum as usize).count() as u64
        };
        let loss = |count: &CountOverTime| Loss { mean_writes: count.mean(load_us), max_writes: count.most };
        Self {
            quorum,
            acknowledged: known.len() as u64,
            without_version: unknown.len() as u64,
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
        }
    }

    /// With what the model says of runs that differ in their seed: one run's loss is one draw.
    pub fn with_model(self, run: &RunData) -> Self {
        Self { expected_loss: ExpectedLoss::of(&run.manifest.config, run.manifest.quorum), ..self }
    }

    /// Whether every acknowledged write that could be checked had reached W followers.
    ///
    /// # Errors
    /// With what broke the promise.
    pub fn guarantee(&self) -> Result<(), GuaranteeBreach> {
        self.breach.map_or(Ok(()), Err)
    }
}

/// "Acknowledged means that W followers have received it", write by write: of how many it is not known, and those of which it is
/// not so.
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
    /// `None` of a run with faults, which the model does not know, and of loads too large to simulate.
    fn of(experiment: &Experiment, quorum: Quorum) -> Option<Self> {
        if !experiment.faults.is_empty() {
            return None;
        }
        let trials = Expected::affordable_trials(experiment)?.min(MOST_TRIALS);
        let model = Model::new(experiment, quorum);
        let mut rng = named_stream(experiment.seed, "analysis: expected loss");
        let mut scratch = model.scratch();
        let followers = experiment.followers.get() as usize;
        let is_by_version = experiment.network.order == ReplicationOrder::Version;
        // By run: the mean and the most, for each that may take over.
        let mut losses: Vec<[(f64, f64); 3]> = Vec::new();
        for _ in 0..trials {
            let load_us = model.run(&mut scratch, &mut rng).load_us;
            let mut of_key = vec![Vec::new(); model.keys()];
            let mut events: Vec<(Micros, Event)> = Vec::new();
            for ((index, write), key) in scratch.writes().enumerate().zip(model.of_key.iter().copied()) {
                let place = of_key[key].len();
                of_key[key].push((index, write.acknowledged_us.is_some()));
                for (follower, at_us) in write.arrivals() {
                    // Whether it then takes effect the order of the followers says.
                    events.push((at_us, Event::MayArrive { follower, key, place, latest_us: at_us }));
                    events.push((at_us, Event::MustHaveArrived { follower, key, place, earliest_us: at_us }));
                }
                events.extend(write.acknowledged_us.map(|at_us| (at_us, Event::Acknowledge { key, place })));
            }
            events.sort_by_key(|(at_us, event)| (*at_us, matches!(event, Event::Acknowledge { .. })));
            let mut replay = Replay::new(followers, of_key.into_iter(), is_by_version, load_us);
            events.into_iter().for_each(|(at_us, event)| replay.play(at_us, event));
            let tally = replay.finish();
            let counts = [tally.most_advanced, tally.random, tally.on_no_follower()];
            losses.push(counts.map(|count| (count.mean(load_us).upper, count.most.upper)));
        }
        let expectation = |which: usize| LossExpectation {
            mean_writes: Expectation::of(losses.iter().map(|of_run| of_run[which].0).collect()),
            max_writes: Expectation::of(losses.iter().map(|of_run| of_run[which].1).collect()),
        };
        Some(Self { trials, most_advanced: expectation(0), random: expectation(1), union: expectation(2) })
    }
}
