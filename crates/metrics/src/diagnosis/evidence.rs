//! The figures by which a broken leader is recognised.

use std::collections::BTreeSet;

use serde::Serialize;

use crate::consistency::RunConsistency;
use crate::copies::{Account, Arrival, Copies, WriteCopies};
use crate::evidence::Need;
use crate::faults::undisturbed;
use crate::latency::distribution::{Latency, latency_series};
use crate::latency::overhead::MACHINE_SATURATED;
use crate::loss::durability::CLOCK_TOLERANCE;
use crate::prediction::theory::{PredictedFigures, Prediction};
use crate::statistics::bounds::Bounds;
use crate::statistics::descriptive::{Mean, Sample, Series};
use labctl_core::data::RunData;
use labctl_core::model::Micros;

/// The fewest writes from which it is concluded what a leader waits for.
const MIN_WRITES: usize = 10;

/// The figures of one run that the rules look at. They can come from any leader's run, with
/// or without a trace. Latencies are those of writes that met no fault: what the others waited
/// for was not the leader.
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct LeaderEvidence {
    /// W.
    pub quorum: u32,
    /// Mean latency.
    pub mean: Option<Mean>,
    /// Whether the processors were so busy that latencies are the machine's.
    pub is_machine_saturated: bool,
    /// Whether fewer than W followers had shown a write, by their traces or to readers, when it was acknowledged. A right leader
    /// may give that too, of followers that show a write later, but not sooner than W acknowledgements take.
    pub is_shown_later: bool,
    /// Whether every follower had each write when it was acknowledged, and answers follow the last follower, not the W-th.
    pub follows_last: bool,
    /// The share of copies, 0 to 1, that never reached their follower; `None` if that is not known, or not the leader's doing.
    pub undelivered: Option<Bounds<f64>>,
    /// The share of pairs, 0 to 1, where the follower ended without the key; likewise.
    pub missing: Option<f64>,
    /// What latency should be.
    pub predicted: Option<PredictedFigures>,
}

impl LeaderEvidence {
    /// The evidence of one run.
    pub fn of(run: &RunData, latency: &Latency, consistency: &RunConsistency) -> Self {
        Self::by(&Account::of(run), latency, consistency)
    }

    /// The same by an account of the run that others use too.
    pub fn by(account: &Account<'_>, latency: &Latency, consistency: &RunConsistency) -> Self {
        let run = account.run;
        let predicted = if run.faults.is_empty() {
            latency.predicted
        } else {
            Prediction::new(&run.manifest.config, run.manifest.quorum).ok().map(|prediction| prediction.figures())
        };
        let are_arrivals_told = Need::Arrivals.is_met(run);
        let busy = run.manifest.load_cost.and_then(|cost| cost.machine_busy);
        Self {
            quorum: latency.quorum,
            mean: mean(&latency_series(run, undisturbed(run))),
            is_machine_saturated: busy.is_some_and(|busy| busy >= MACHINE_SATURATED),
            is_shown_later: are_arrivals_told && is_shown_later(latency.quorum, account.copies()),
            follows_last: are_arrivals_told && follows_last(run, account.copies()),
            undelivered: if are_arrivals_told { undelivered(run, account.copies()) } else { None },
            missing: missing(run, consistency),
            predicted,
        }
    }
}

/// The mean, whose standard error is wider where neighbouring writes depend on each other: a first-order autoregressive series tells
/// as much as (1 - r) / (1 + r) times as many independent values.
fn mean(latencies: &Series) -> Option<Mean> {
    let mean = latencies.sample().mean()?;
    let lag1 = latencies.dependence().lag1.unwrap_or_default().clamp(0.0, 0.99);
    let wider = ((1.0 + lag1) / (1.0 - lag1)).sqrt();
    Some(Mean { standard_error_ms: mean.standard_error_ms.map(|error_ms| error_ms * wider), ..mean })
}

/// Whether a write was acknowledged before W followers had shown it, of followers that show anything.
fn is_shown_later(quorum: u32, copies: &Copies<'_>) -> bool {
    let is_later = |write: &WriteCopies<'_>| {
        write.acknowledged_us().is_some_and(|at_us| write.reached(at_us + CLOCK_TOLERANCE).1 < quorum)
    };
    let mut arrivals = copies.writes.iter().flat_map(WriteCopies::arrivals);
    arrivals.any(|arrival| arrival.latest_us.is_some()) && copies.writes.iter().any(is_later)
}

/// Whether the leader answered when the last follower had a write. A leader that is merely slow may answer after that as well:
/// then the time from the last arrival to the answer varies as much as that from the W-th.
fn follows_last(run: &RunData, copies: &Copies<'_>) -> bool {
    let is_undisturbed = undisturbed(run);
    let (mut after_last, mut after_quorum) = (Vec::new(), Vec::new());
    for write in copies.writes.iter().filter(|write| is_undisturbed(write.row)) {
        let Some(acknowledged_us) = write.acknowledged_us() else { continue };
        if write.everywhere().earliest_us.is_none_or(|last_us| last_us > acknowledged_us) {
            return false;
        }
        let middle = |of: Arrival| Some(Micros::new(i64::midpoint(of.earliest_us?.get(), of.latest_us?.get())));
        let arrived: Option<Vec<Micros>> = write.arrivals().map(middle).collect();
        let mut arrived_us = arrived.unwrap_or_default();
        arrived_us.sort_unstable();
        let in_quorum = run.manifest.quorum.get().checked_sub(1).and_then(|index| arrived_us.get(index as usize));
        if let Some((last_us, quorum_us)) = arrived_us.last().zip(in_quorum) {
            after_last.push(acknowledged_us - *last_us);
            after_quorum.push(acknowledged_us - *quorum_us);
        }
    }
    let spread_ms = |after_us: Vec<Micros>| {
        let sample: Sample = after_us.into_iter().collect();
        Some(sample.quantile_ms(0.75)? - sample.quantile_ms(0.25)?)
    };
    after_last.len() >= MIN_WRITES
        && spread_ms(after_last).zip(spread_ms(after_quorum)).is_some_and(|(last, quorum)| 2.0 * last < quorum)
}

/// The share of copies that did not arrive. Lower end: copies that a reader would have seen. Upper end: copies that no reader saw.
/// `None` if a fault, or a single follower, may be why.
fn undelivered(run: &RunData, copies: &Copies<'_>) -> Option<Bounds<f64>> {
    let mut lost = Bounds { lower: 0, upper: 0 };
    let mut lacking = BTreeSet::new();
    for (follower, arrival) in copies.writes.iter().flat_map(|write| write.arrivals().enumerate()) {
        lost.upper += usize::from(arrival.latest_us.is_none());
        if arrival.earliest_us.is_none() {
            lost.lower += 1;
            lacking.insert(follower);
        }
    }
    let all = copies.writes.iter().map(|write| write.arrivals().len()).sum::<usize>();
    let is_known = run.faults.is_empty() && lacking.len() != 1 && lost.upper - lost.lower < all;
    is_known.then(|| lost.map(|lost| lost as f64 / all as f64))
}

/// The share of pairs where the follower ended without the key. `None` if a fault, or a single follower, may be why, and if no
/// store could be judged.
fn missing(run: &RunData, consistency: &RunConsistency) -> Option<f64> {
    let settled = &consistency.settled;
    let lacking = settled.followers.iter().filter(|of| of.counts.is_some_and(|counts| counts.missing > 0)).count();
    let is_known = run.faults.is_empty() && lacking != 1 && settled.total.pairs() > 0;
    is_known.then(|| settled.total.missing as f64 / settled.total.pairs() as f64)
}
