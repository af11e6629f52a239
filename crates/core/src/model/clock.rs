//! Converts a remote node's timestamps to the load generator's clock, with an error bound.
//!
//! The node reads its clock after our request is sent and before its response arrives. This determines the clock offset
//! to within half the round-trip time, even on an asymmetric link (Cristian's algorithm). Between exchanges, the offset
//! can change no faster than the clocks drift.

use serde::{Deserialize, Serialize};

use super::{Micros, TimeSpan};

/// The assumed drift, unless the exchanges show more. 500 ppm is the largest frequency correction that Linux applies.
const ASSUMED_DRIFT: f64 = 0.0005;
/// Any larger drift is treated as a clock jump.
const MAX_DRIFT: f64 = 0.2;
/// Both clocks are read in whole microseconds, and the result is rounded.
const ROUNDING_US: f64 = 2.0;

/// The offset of a node's clock from the load generator's clock.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClockFacts {
    /// How far ahead the node's clock was initially, in microseconds. Saved timestamps are already corrected.
    pub offset_us: Micros,
    /// The maximum error of the node's saved timestamps, in microseconds.
    pub error_us: TimeSpan,
}

/// A remote clock reading and the local times of the request and the response.
#[derive(Debug, Clone, Copy)]
pub struct ClockExchange {
    pub asked_us: Micros,
    pub theirs_us: Micros,
    pub answered_us: Micros,
}

/// Bounds on the offset when the node's clock read `at_us`.
#[derive(Debug, Clone, Copy)]
struct Offset {
    at_us: Micros,
    min_us: f64,
    max_us: f64,
}

impl Offset {
    /// Tightens the bounds using those from another point in time.
    fn narrowed(self, other: &Self, drift: f64) -> Self {
        let moved_us = drift * (self.at_us - other.at_us).abs().get() as f64;
        let min_us = self.min_us.max(other.min_us - moved_us);
        Self { min_us, max_us: self.max_us.min(other.max_us + moved_us), ..self }
    }
}

/// An estimate of a node's clock, based on all exchanges with the node.
#[derive(Debug, Clone)]
pub struct NodeClock {
    /// Sorted by time and never empty. Each entry has been tightened using all the others.
    offsets: Vec<Offset>,
    drift: f64,
}

impl NodeClock {
    /// Returns `None` if there are no exchanges or the clock has jumped.
    pub fn estimate(exchanges: &[ClockExchange]) -> Option<Self> {
        let offset = |exchange: &ClockExchange| Offset {
            at_us: exchange.theirs_us,
            min_us: (exchange.theirs_us - exchange.answered_us).get() as f64 - ROUNDING_US,
            max_us: (exchange.theirs_us - exchange.asked_us).get() as f64 + ROUNDING_US,
        };
        let with_drift = |drift: f64| {
            let mut offsets: Vec<Offset> = exchanges.iter().map(offset).collect();
            offsets.sort_by_key(|offset| offset.at_us);
            let forwards = (0..offsets.len().checked_sub(1)?).map(|index| (index, index + 1));
            for (from, to) in forwards.clone().chain(forwards.rev().map(|(earlier, later)| (later, earlier))) {
                offsets[to] = offsets[to].narrowed(&offsets[from], drift);
            }
            offsets.iter().all(|offset| offset.min_us <= offset.max_us).then_some(Self { offsets, drift })
        };
        with_drift(ASSUMED_DRIFT).or_else(|| {
            let drifts = std::iter::successors(Some(ASSUMED_DRIFT), |drift| Some(2.0 * drift));
            // The smallest drift consistent with the exchanges may underestimate the true drift, so double it.
            with_drift(2.0 * drifts.take_while(|drift| *drift <= MAX_DRIFT).find_map(with_drift)?.drift)
        })
    }

    /// The offset and its error bound when the node's clock read `at_us`.
    pub fn at(&self, at_us: Micros) -> ClockFacts {
        let next = self.offsets.partition_point(|offset| offset.at_us < at_us);
        let unknown = Offset { at_us, min_us: f64::NEG_INFINITY, max_us: f64::INFINITY };
        let neighbours = self.offsets.iter().skip(next.saturating_sub(1)).take(2);
        let Offset { min_us, max_us, .. } = neighbours.fold(unknown, |known, other| known.narrowed(other, self.drift));
        ClockFacts {
            offset_us: Micros::new(min_us.midpoint(max_us).round() as i64),
            error_us: TimeSpan::new(((max_us - min_us) / 2.0).ceil() as u64),
        }
    }
}

#[cfg(test)]
mod tests {
    use rand::RngExt as _;

    use super::*;
    use crate::model::named_stream;

    fn exchange(times_us: [i64; 3]) -> ClockExchange {
        let [asked_us, theirs_us, answered_us] = times_us.map(Micros::new);
        ClockExchange { asked_us, theirs_us, answered_us }
    }

    /// Simulates ten seconds of a drifting clock that is 50 ms off, behind an asymmetric link. Asserts that the bound
    /// contains the true offset at every millisecond, and returns the widest bound.
    fn trial(seed: u64, drift_ppm: i64) -> TimeSpan {
        let mut rng = named_stream(seed, "test: clocks");
        let [ahead_us, drift_ppm] = [50_000, drift_ppm].map(|by| if rng.random() { by } else { -by });
        let theirs = |ours_us: i64| ours_us + ahead_us + ours_us * drift_ppm / 1_000_000;
        let [request_us, response_us]: [i64; 2] = [(); 2].map(|()| rng.random_range(1..400));
        let ask = |number: i64| {
            let asked_us = number / 4 * 500_000 + number % 4 * 2_000;
            let read_us = asked_us + request_us + rng.random_range(0..300);
            exchange([asked_us, theirs(read_us), read_us + response_us + rng.random_range(0..300)])
        };
        let clock = NodeClock::estimate(&(0..84).map(ask).collect::<Vec<_>>()).unwrap();
        let error = |ours_us: i64| {
            let ClockFacts { offset_us, error_us } = clock.at(theirs(ours_us).into());
            assert!((offset_us - Micros::new(theirs(ours_us) - ours_us)).abs() <= error_us, "seed {seed} at {ours_us}");
            error_us
        };
        (0..10_000_000).step_by(1_000).map(error).max().unwrap()
    }

    #[test]
    fn the_bound_contains_the_true_offset_and_is_below_a_millisecond() {
        assert!((0..200).all(|seed| trial(seed, 100) < TimeSpan::new(1_000)));
    }

    #[test]
    fn excess_drift_widens_the_bound() {
        assert!((0..20).all(|seed| trial(seed, 8_010) > TimeSpan::new(2_000)));
    }

    #[test]
    fn the_bound_is_half_the_fastest_round_trip_plus_drift() {
        let clock = NodeClock::estimate(&[[0, 50_100, 200], [1_000, 59_000, 10_000]].map(exchange)).unwrap();
        let estimates = [50_100, 1_050_100].map(|at_us| clock.at(Micros::new(at_us)));
        assert_eq!(
            estimates.map(|estimate| (estimate.offset_us.get(), estimate.error_us.get())),
            [(50_000, 102), (50_000, 602)]
        );
    }

    #[test]
    fn a_clock_that_jumps_has_no_estimate() {
        assert!(NodeClock::estimate(&[[0, 100, 200], [500_000, 9_000_000, 500_200]].map(exchange)).is_none());
        assert!(NodeClock::estimate(&[]).is_none());
    }
}
