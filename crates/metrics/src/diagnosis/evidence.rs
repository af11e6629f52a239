//! The measurements used to diagnose leader bugs.

use std::collections::BTreeSet;

use serde::Serialize;

use crate::copies::{Arrival, Copies, ReplicationHistory, WriteCopies};
use crate::evidence::Need;
use crate::faults::undisturbed;
use crate::latency::distribution::{Latency, latency_series};
use crate::latency::overhead::MACHINE_SATURATED;
use crate::loss::durability::CLOCK_TOLERANCE;
use crate::prediction::theory::{PredictedFigures, Prediction};
use crate::statistics::bounds::Bounds;
use crate::statistics::descriptive::{Mean, Sample, Series};
use labctl_core::data::{IntegrationTest, RunData};
use labctl_core::model::Micros;

/// The minimum sample size for inferring which follower the leader waits for.
const MIN_WRITES: usize = 10;

/// One run's inputs to the diagnosis, available with or without a trace. Writes affected by a fault are excluded,
/// because their latency does not reflect the leader's behaviour.
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct LeaderEvidence {
    /// W.
    pub quorum: u32,
    /// Mean latency.
    pub mean: Option<Mean>,
    /// Whether CPU saturation dominated the latencies.
    pub is_machine_saturated: bool,
    /// Whether any write was acknowledged before it was visible on W followers. This can also happen with a correct
    /// leader if followers apply writes late, but latency then still matches W acknowledgements.
    pub is_shown_later: bool,
    /// Whether every follower had each write when it was acknowledged, and response times track the last arrival rather
    /// than the W-th.
    pub follows_last: bool,
    /// The fraction of replication messages that were never delivered. `None` without a trace, or if the leader may not
    /// be the cause.
    pub undelivered: Option<Bounds<f64>>,
    /// The predicted latency.
    pub predicted: Option<PredictedFigures>,
    /// Whether an integration test saved with this run found that the leader waits for a paused follower at W = N - 1.
    pub failed_not_late: bool,
}

impl LeaderEvidence {
    pub fn of(history: &ReplicationHistory<'_>, latency: &Latency) -> Self {
        let run = history.run;
        let predicted = if run.faults.is_empty() {
            latency.predicted
        } else {
            Prediction::new(&run.manifest.config, run.manifest.quorum).ok().map(|prediction| prediction.figures())
        };
        let has_arrivals = Need::Arrivals.is_met(run);
        let tests = run.manifest.integration_tests.as_ref();
        let busy = run.manifest.load_cost.and_then(|cost| cost.machine_busy);
        Self {
            quorum: latency.quorum,
            mean: mean(&latency_series(run, undisturbed(run))),
            is_machine_saturated: busy.is_some_and(|busy| busy >= MACHINE_SATURATED),
            is_shown_later: has_arrivals && is_shown_later(latency.quorum, history.copies()),
            follows_last: has_arrivals && follows_last(run, history.copies()),
            undelivered: if Need::Trace.is_met(run) { undelivered(run, history.copies()) } else { None },
            predicted,
            failed_not_late: tests.is_some_and(|tests| tests.has_failed(IntegrationTest::NotLate)),
        }
    }
}

/// The mean, with its standard error corrected for autocorrelation. An AR(1) series of n values has an effective sample
/// size of n (1 - r) / (1 + r).
fn mean(latencies: &Series) -> Option<Mean> {
    let mean = latencies.sample().mean()?;
    let lag1 = latencies.dependence().lag1.unwrap_or_default().clamp(0.0, 0.99);
    let inflation = ((1.0 + lag1) / (1.0 - lag1)).sqrt();
    Some(Mean { standard_error_ms: mean.standard_error_ms.map(|error_ms| error_ms * inflation), ..mean })
}

/// Whether any write was acknowledged before it was visible on W followers. False if no arrival was observed at all.
fn is_shown_later(quorum: u32, copies: &Copies<'_>) -> bool {
    let is_later = |write: &WriteCopies<'_>| {
        write.acknowledged_us().is_some_and(|at_us| write.reached(at_us + CLOCK_TOLERANCE).1 < quorum)
    };
    let mut arrivals = copies.writes.iter().flat_map(WriteCopies::arrivals);
    arrivals.any(|arrival| arrival.latest_us.is_some()) && copies.writes.iter().any(is_later)
}

/// Whether the leader's responses track the last follower. A leader that is merely slow may also respond after the last
/// arrival, but its response time then varies as much relative to the last arrival as to the W-th.
fn follows_last(run: &RunData, copies: &Copies<'_>) -> bool {
    let is_undisturbed = undisturbed(run);
    let (mut after_last, mut after_quorum) = (Vec::new(), Vec::new());
    for write in copies.writes.iter().filter(|write| is_undisturbed(write.row)) {
        let Some(acknowledged_us) = write.acknowledged_us() else { continue };
        if write.everywhere().earliest_us.is_none_or(|last_us| last_us > acknowledged_us) {
            return false;
        }
        let middle =
            |arrival: Arrival| Some(Micros::new(i64::midpoint(arrival.earliest_us?.get(), arrival.latest_us?.get())));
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

/// Bounds the fraction of undelivered messages. The lower bound counts those known not to have arrived, and the upper
/// bound counts all that were never observed. `None` if a fault or a single follower could be the cause.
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
