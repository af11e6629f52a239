//! Converts times of a node on another machine to the clock of the load, with a bound on the error.
//!
//! A node reads its clock between the sending of a question and the arrival of the answer. That puts its offset within half the round
//! trip, however the time is split between the two directions (Cristian's method). Between such exchanges the offset can move only as
//! fast as clocks drift.

use serde::{Deserialize, Serialize};

use super::{Micros, TimeSpan};

/// The drift that is assumed unless the exchanges prove more: 500 ppm, the most by which Linux corrects a clock's frequency.
const ASSUMED_DRIFT: f64 = 0.0005;
/// A clock that drifts more than this has jumped.
const MOST_DRIFT: f64 = 0.2;
/// Both clocks are read in whole microseconds, and the result is rounded.
const ROUNDING_US: f64 = 2.0;

/// How the clock of a node stood to that of the load.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClockFacts {
    /// How far it was ahead at first, in microseconds. The times in the run's files are corrected already.
    pub offset_us: Micros,
    /// None of the node's times in the run's files is off by more microseconds than this.
    pub error_us: TimeSpan,
}

/// A node's reading of its clock, between two readings of ours.
#[derive(Debug, Clone, Copy)]
pub struct ClockExchange {
    pub asked_us: Micros,
    pub theirs_us: Micros,
    pub answered_us: Micros,
}

/// Between what the offset lay when the node's clock read `at_us`.
#[derive(Debug, Clone, Copy)]
struct Offset {
    at_us: Micros,
    least_us: f64,
    most_us: f64,
}

impl Offset {
    /// Narrows it by what is known of another moment.
    fn narrowed(self, other: &Self, drift: f64) -> Self {
        let moved_us = drift * (self.at_us - other.at_us).abs().get() as f64;
        let least_us = self.least_us.max(other.least_us - moved_us);
        Self { least_us, most_us: self.most_us.min(other.most_us + moved_us), ..self }
    }
}

/// What all exchanges with a node tell of its clock.
#[derive(Debug, Clone)]
pub struct NodeClock {
    /// In order of time, each narrowed by all others. Never empty.
    offsets: Vec<Offset>,
    drift: f64,
}

impl NodeClock {
    /// `None` without an exchange, and if the clock has jumped.
    pub fn estimate(exchanges: &[ClockExchange]) -> Option<Self> {
        let offset = |of: &ClockExchange| Offset {
            at_us: of.theirs_us,
            least_us: (of.theirs_us - of.answered_us).get() as f64 - ROUNDING_US,
            most_us: (of.theirs_us - of.asked_us).get() as f64 + ROUNDING_US,
        };
        let with_drift = |drift: f64| {
            let mut offsets: Vec<Offset> = exchanges.iter().map(offset).collect();
            offsets.sort_by_key(|offset| offset.at_us);
            let forwards = (0..offsets.len().checked_sub(1)?).map(|index| (index, index + 1));
            for (from, to) in forwards.clone().chain(forwards.rev().map(|(earlier, later)| (later, earlier))) {
                offsets[to] = offsets[to].narrowed(&offsets[from], drift);
            }
            offsets.iter().all(|offset| offset.least_us <= offset.most_us).then_some(Self { offsets, drift })
        };
        with_drift(ASSUMED_DRIFT).or_else(|| {
            let drifts = std::iter::successors(Some(ASSUMED_DRIFT), |drift| Some(2.0 * drift));
            // The least drift that explains the exchanges may be a little below the true one.
            with_drift(2.0 * drifts.take_while(|drift| *drift <= MOST_DRIFT).find_map(with_drift)?.drift)
        })
    }

    /// The offset and its error when the node's clock read this.
    pub fn at(&self, at_us: Micros) -> ClockFacts {
        let next = self.offsets.partition_point(|offset| offset.at_us < at_us);
        let unknown = Offset { at_us, least_us: f64::NEG_INFINITY, most_us: f64::INFINITY };
        let neighbours = self.offsets.iter().skip(next.saturating_sub(1)).take(2);
        let Offset { least_us, most_us, .. } =
            neighbours.fold(unknown, |known, other| known.narrowed(other, self.drift));
        ClockFacts {
            offset_us: Micros::new(least_us.midpoint(most_us).round() as i64),
            error_us: TimeSpan::new(((most_us - least_us) / 2.0).ceil() as u64),
        }
    }
}

#[cfg(test)]
#[expect(clippy::unwrap_used, reason = "a test may panic")]
mod tests {
    use rand::RngExt as _;

    use super::*;
    use crate::model::named_stream;

    fn exchange(times_us: [i64; 3]) -> ClockExchange {
        let [asked_us, theirs_us, answered_us] = times_us.map(Micros::new);
        ClockExchange { asked_us, theirs_us, answered_us }
    }

    /// Ten seconds with a clock that is 50 ms off and drifts, behind a link whose directions differ. Asserts that the bound holds the
    /// truth at each millisecond, and returns the widest bound.
    fn trial(seed: u64, drift_ppm: i64) -> TimeSpan {
        let mut rng = named_stream(seed, "test: clocks");
        let [ahead_us, drift_ppm] = [50_000, drift_ppm].map(|by| if rng.random() { by } else { -by });
        let theirs = |ours_us: i64| ours_us + ahead_us + ours_us * drift_ppm / 1_000_000;
        let [there_us, back_us]: [i64; 2] = [(); 2].map(|()| rng.random_range(1..400));
        let ask = |number: i64| {
            let asked_us = number / 4 * 500_000 + number % 4 * 2_000;
            let read_us = asked_us + there_us + rng.random_range(0..300);
            exchange([asked_us, theirs(read_us), read_us + back_us + rng.random_range(0..300)])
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
    fn the_bound_holds_the_truth_in_each_of_200_trials_and_is_below_a_millisecond() {
        assert!((0..200).all(|seed| trial(seed, 100) < TimeSpan::new(1_000)));
    }

    #[test]
    fn a_clock_that_drifts_more_than_is_assumed_gets_a_wider_bound() {
        assert!((0..20).all(|seed| trial(seed, 8_010) > TimeSpan::new(2_000)));
    }

    #[test]
    fn the_bound_is_half_the_fastest_round_trip_and_the_drift_since() {
        let clock = NodeClock::estimate(&[[0, 50_100, 200], [1_000, 59_000, 10_000]].map(exchange)).unwrap();
        let told = [50_100, 1_050_100].map(|at_us| clock.at(Micros::new(at_us)));
        assert_eq!(told.map(|of| (of.offset_us.get(), of.error_us.get())), [(50_000, 102), (50_000, 602)]);
    }

    #[test]
    fn a_clock_that_jumps_has_no_estimate() {
        assert!(NodeClock::estimate(&[[0, 100, 200], [500_000, 9_000_000, 500_200]].map(exchange)).is_none());
        assert!(NodeClock::estimate(&[]).is_none());
    }
}
