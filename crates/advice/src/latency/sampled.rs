//! Write latency from measured round trips.
//!
//! Links often stall together, so probes from the same round stay together: each round counts as one write, whose latency
//! is the W-th smallest of its round trips. Independence is assumed only where the rounds are unknown.

use std::collections::BTreeMap;

use labctl_core::config::Expect;
use labctl_core::model::Millis;
use labctl_metrics::{LEAST_SAMPLES_FOR_P99, quantile_ranks};

use super::curve::Curve;
use super::estimate::{Estimate, WriteLatency};
use crate::replica::{Delay, Replica};

const ONLY_BOUNDS: &str = "gives only bounds; record each round trip, as `fping -C 300` does";

/// How many of the probes belong to a round that includes every follower.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Pairing {
    All,
    /// The estimate is the slower of two: one from the complete rounds, and one from all probes assuming independence.
    Some,
    None,
}

/// The round trips to a set of followers.
pub(crate) struct Sampled<'a> {
    replicas: Vec<&'a Replica>,
    curves: Vec<Curve>,
    /// The ascending round trips of each complete round. A lost probe is infinite.
    rounds: Vec<Vec<f64>>,
}

impl<'a> Sampled<'a> {
    pub(crate) fn new(replicas: &[&'a Replica]) -> Self {
        let mut rounds: BTreeMap<usize, Vec<f64>> = BTreeMap::new();
        for replica in replicas {
            let Delay::Probes(probes) = &replica.delay else { continue };
            for probe in probes {
                rounds.entry(probe.round).or_default().push(probe.ms.unwrap_or(f64::INFINITY));
            }
        }
        let mut rounds: Vec<_> = rounds.into_values().filter(|times| times.len() == replicas.len()).collect();
        rounds.iter_mut().for_each(|times| times.sort_by(f64::total_cmp));
        Self {
            replicas: replicas.to_vec(),
            curves: replicas.iter().map(|replica| Curve::new(&replica.delay)).collect(),
            rounds,
        }
    }

    pub(crate) fn pairing(&self) -> Pairing {
        match self.rounds.len() as u64 {
            0 => Pairing::None,
            rounds if self.replicas.iter().all(|replica| replica.delay.samples() == Some(rounds)) => Pairing::All,
            _ => Pairing::Some,
        }
    }

    /// The latency of waiting for `quorum` followers, which must be between 1 and the number of followers.
    pub(crate) fn latency(&self, quorum: usize) -> WriteLatency {
        self.latency_for(quorum, &Expect::default(), 1)
    }

    /// Like [`Self::latency`], for writes that take up to `round_trips`. Bounds replace an interpolated figure if the
    /// interpolation would decide one of the `limits`.
    pub(crate) fn latency_for(&self, quorum: usize, limits: &Expect, round_trips: u32) -> WriteLatency {
        let median = self.estimate_for(quorum, 0.5, limits.median_ms, round_trips);
        let p99 = self.p99(quorum, limits.p99_ms, round_trips);
        WriteLatency { median, p99 }.with_round_trips(round_trips)
    }

    fn p99(&self, quorum: usize, limit: Option<Millis>, round_trips: u32) -> Estimate {
        let counts = self.replicas.iter().filter_map(|replica| Some((replica.delay.samples()?, &replica.label)));
        match counts.min() {
            Some((samples, label)) if samples < LEAST_SAMPLES_FOR_P99 => {
                // A small sample cannot show that the tail is fast, but it can show that the tail is slow.
                let p = quantile_ranks(samples as usize, 0.99).0.map(|rank| (rank - 1) as f64 / samples as f64);
                let lower_ms = p.map_or(0.0, |p| self.estimate_for(quorum, p, limit, 1).lower_ms);
                let reason = format!(
                    "a p99 needs {LEAST_SAMPLES_FOR_P99} samples, but {label} has {samples}; measure for longer"
                );
                Estimate::between(lower_ms, f64::INFINITY, reason)
            }
            _ => self.estimate_for(quorum, 0.99, limit, round_trips),
        }
    }

    fn estimate_for(&self, quorum: usize, p: f64, limit: Option<Millis>, round_trips: u32) -> Estimate {
        let estimate = self.estimate(quorum, p);
        if let Some(ms) = estimate.finite_ms()
            && let Some(limit) = limit
            && self.replicas.iter().any(|replica| replica.delay.is_summary())
        {
            let (lower_ms, upper_ms) = self.interpolation_bounds(quorum, p);
            let per_round_trip_ms = limit.get() / f64::from(round_trips);
            if (lower_ms..upper_ms).contains(&limit.get()) || (ms..upper_ms).contains(&per_round_trip_ms) {
                return Estimate::between(lower_ms.min(ms), upper_ms, format!("a summary {ONLY_BOUNDS}"));
            }
        }
        estimate
    }

    fn estimate(&self, quorum: usize, p: f64) -> Estimate {
        if let Some(index) = self.curves.iter().position(|curve| !curve.determines(p)) {
            let (lower_ms, upper_ms) = self.bounds(quorum, p);
            let label = &self.replicas[index].label;
            return Estimate::between(lower_ms, upper_ms, format!("the summary for {label} {ONLY_BOUNDS}"));
        }
        let by_round = quantile(self.rounds.iter().map(|times| times[quorum - 1]).collect(), p).unwrap_or(0.0);
        if self.pairing() == Pairing::All {
            return Estimate::exact(by_round);
        }
        let independent = self.invert(p, |ms| at_least(quorum, self.curves.iter().map(|curve| curve.probability(ms))));
        Estimate::exact(independent.max(by_round))
    }

    /// Bounds on the `p` quantile for independent followers, whatever the shape between the points of their summaries.
    fn interpolation_bounds(&self, quorum: usize, p: f64) -> (f64, f64) {
        let curves = &self.curves;
        // The best case must exceed `p`, because a reported percentile is not reached before its own time.
        let lower_ms = self
            .invert(p + 1e-9, |ms| at_least(quorum, curves.iter().map(|curve| curve.interpolation_bounds(ms, p).1)));
        let upper_ms =
            self.invert(p, |ms| at_least(quorum, curves.iter().map(|curve| curve.interpolation_bounds(ms, p).0)));
        (lower_ms, upper_ms)
    }

    /// Union bounds on the `p` quantile, which hold however the followers are correlated.
    fn bounds(&self, quorum: usize, p: f64) -> (f64, f64) {
        let bounds = |ms| self.curves.iter().map(move |curve| curve.probability_bounds(ms));
        // A quorum includes at least one of any N - W + 1 followers.
        let best_case = |ms| sum_of_smallest(self.curves.len() - quorum + 1, bounds(ms).map(|(_, high)| high));
        // A quorum is reached unless one of the W most reliable followers is late.
        let worst_case = |ms| 1.0 - sum_of_smallest(quorum, bounds(ms).map(|(low, _)| 1.0 - low));
        (self.invert(p, best_case), self.invert(p, worst_case))
    }

    /// The smallest time at which `probability` reaches `p`, to the nanosecond. Infinite if it never does.
    fn invert(&self, p: f64, probability: impl Fn(f64) -> f64) -> f64 {
        let is_reached = |ms| probability(ms) > (p - 1e-12).max(0.0);
        let (mut low, mut high) = (0.0, self.curves.iter().map(Curve::max_ms).fold(0.0, f64::max));
        if !is_reached(high) {
            return f64::INFINITY;
        }
        for _ in 0..f64::MANTISSA_DIGITS {
            let middle = f64::midpoint(low, high);
            if is_reached(middle) { high = middle } else { low = middle }
        }
        round_to_nanoseconds(high)
    }
}

/// The `p` quantile by linear interpolation, or `None` if there are no values. Values may be infinite.
pub(crate) fn quantile(mut values: Vec<f64>, p: f64) -> Option<f64> {
    values.sort_by(f64::total_cmp);
    let position = values.len().checked_sub(1)? as f64 * p;
    let (low, high) = (values[position.floor() as usize], values[position.ceil() as usize]);
    Some(if high.is_infinite() { high } else { round_to_nanoseconds(low + (high - low) * position.fract()) })
}

/// Removes floating-point noise, which could push a value over a limit that it equals.
fn round_to_nanoseconds(ms: f64) -> f64 {
    (ms * 1e6).round() / 1e6
}

/// The probability that at least `count` independent events occur.
fn at_least(count: usize, probabilities: impl Iterator<Item = f64>) -> f64 {
    let mut reached = vec![0.0; count + 1];
    reached[0] = 1.0;
    for probability in probabilities {
        for events in (1..=count).rev() {
            reached[events] += (reached[events - 1] - reached[events]) * probability;
        }
    }
    reached[count]
}

fn sum_of_smallest(count: usize, values: impl Iterator<Item = f64>) -> f64 {
    let mut values: Vec<f64> = values.collect();
    values.sort_by(f64::total_cmp);
    values.iter().take(count).sum()
}
