//! Estimates t-visibility from a run's arrival times.

use rand::rngs::ChaCha8Rng;

use super::figures::Reader;
use super::visibility::{Visible, binomial};
use super::wars::{DrawnRead, ReadPath};
use crate::copies::{Arrival, WriteCopies, merged};
use crate::statistics::descriptive::{Dependence, Interval, Series, t_quantile};
use crate::statistics::proportion::Probability;
use labctl_core::model::{Micros, Packed, TimeSpan, pack_fields};

/// The total number of reads to simulate when reads are not instantaneous.
const READS: usize = 200_000;

const MAX_READS_PER_WRITE: usize = 2_000;

/// A step function giving the probability that a read returns a write, averaged over a run's writes.
#[derive(Debug, Clone, Default, PartialEq)]
pub(super) struct Steps {
    writes: u64,
    followers: u64,
    /// Whether the probability at t = 0 follows directly from W.
    is_identity: bool,
    /// The autocorrelation of the writes' visibility times.
    dependence: Option<Dependence>,
    /// Ascending.
    at_us: Vec<TimeSpan>,
    /// At each step, the sum and the sum of squares of the per-write probabilities.
    sums: Vec<(f64, f64)>,
}

/// An increase in one write's probability of being visible.
#[derive(Debug, Clone, Copy, PartialEq)]
struct Gain {
    at_us: TimeSpan,
    write: usize,
    by: f64,
}

/// For each acknowledged write in start order, its arrival at each follower relative to the acknowledgement. `end`
/// selects the lower or upper bound. [`Micros::MAX`] means that the write never arrived.
pub(super) fn leads(
    writes: &[WriteCopies<'_>],
    end: fn(Arrival) -> Option<Micros>,
) -> impl ExactSizeIterator<Item = Vec<Micros>> {
    let mut in_order: Vec<_> = writes.iter().filter(|write| write.acknowledged_us().is_some()).collect();
    in_order.sort_by_key(|write| (write.row.start_us, write.row.write));
    in_order.into_iter().map(move |write| {
        write.arrivals().map(|arrival| end(arrival).map_or(Micros::MAX, |at_us| at_us - write.row.end())).collect()
    })
}

/// The time after its acknowledgement at which a write arrived at its `reached`-th follower.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct RankedArrival {
    at_us: TimeSpan,
    write: usize,
    reached: usize,
}
pack_fields!(RankedArrival: at_us, write, reached);

/// The sorted arrivals of a set of writes, used for instantaneous reads.
pub(super) struct RankedArrivals {
    writes: usize,
    followers: usize,
    /// Ascending.
    arrivals: Packed<RankedArrival>,
    /// The number of arrivals at time 0.
    at_ack: usize,
}

/// Arrivals are sorted in chunks of this size to limit the memory used by unpacked rows.
const SORT_CHUNK: usize = 1 << 18;

impl RankedArrivals {
    pub(super) fn new(leads: impl ExactSizeIterator<Item = Vec<Micros>>) -> Self {
        let (writes, mut followers) = (leads.len(), 0);
        let (mut sorted, mut unsorted) = (Vec::<Packed<RankedArrival>>::new(), Vec::new());
        let mut arrivals = Packed::default();
        for (write, mut leads_us) in leads.enumerate() {
            followers = leads_us.len();
            leads_us.sort_unstable();
            for (reached, lead_us) in (1..).zip(leads_us).filter(|(_, lead_us)| *lead_us != Micros::MAX) {
                let arrival = RankedArrival { at_us: lead_us.since(Micros::ZERO), write, reached };
                // Arrivals before the acknowledgement come first, and are already in order.
                if arrival.at_us == TimeSpan::ZERO { arrivals.push(arrival) } else { unsorted.push(arrival) }
            }
            if unsorted.len() >= SORT_CHUNK || write + 1 == writes {
                unsorted.sort_unstable();
                sorted.push(unsorted.drain(..).collect());
            }
        }
        let at_ack = arrivals.len();
        arrivals.extend(merged(sorted.iter().map(Packed::iter), |arrival| arrival.at_us));
        Self { writes, followers, arrivals, at_ack }
    }

    /// The exact visibility over all choices of R followers. The fastest of R random followers is the j-th fastest of
    /// all N with probability C(N - j, R - 1) / C(N, R).
    pub(super) fn steps(&self, replicas: u32, is_identity: bool, are_dependent: Option<bool>) -> Steps {
        self.first_steps(self.arrivals.len(), replicas, is_identity, are_dependent)
    }

    /// Like [`Self::steps`], but valid only at the time of the acknowledgement.
    pub(super) fn step_at_ack(&self, replicas: u32, is_identity: bool) -> Steps {
        self.first_steps(self.at_ack, replicas, is_identity, None)
    }

    fn first_steps(&self, count: usize, replicas: u32, is_identity: bool, are_dependent: Option<bool>) -> Steps {
        let n = self.followers as u64;
        let probabilities: Vec<f64> = (1..=n).map(|j| binomial(n - j, replicas - 1) / binomial(n, replicas)).collect();
        let gain = |RankedArrival { at_us, write, reached }| Gain { at_us, write, by: probabilities[reached - 1] };
        Steps {
            is_identity,
            ..Steps::from_gains(
                self.writes,
                self.followers,
                (0..count).map(|index| gain(self.arrivals.at(index))),
                are_dependent,
            )
        }
    }
}

impl Steps {
    /// Simulates delayed reads after each write, for every read strategy and read quorum.
    pub(super) fn drawn(
        leads: &[Vec<Micros>],
        replicas: &[u32],
        path: &ReadPath,
        rng: &mut ChaCha8Rng,
        are_dependent: Option<bool>,
    ) -> Vec<(Reader, u32, Self)> {
        let reads = (READS / leads.len().max(1)).clamp(1, MAX_READS_PER_WRITE);
        let kinds = path.kinds(replicas);
        let mut gains: Vec<Vec<Gain>> = vec![Vec::new(); kinds.len()];
        let followers = leads.first().map_or(0, Vec::len);
        let mut reading = DrawnRead::new(path, followers);
        for (write, leads_us) in leads.iter().enumerate() {
            for _ in 0..reads {
                reading.draw(rng);
                reading.waits(&kinds, leads_us, |kind, wait_us, _| {
                    let gain = Gain { at_us: wait_us, write, by: 1.0 / reads as f64 };
                    gains[kind].extend((wait_us != TimeSpan::MAX).then_some(gain));
                });
            }
        }
        let steps = |((reader, replicas), mut gains): (_, Vec<Gain>)| {
            gains.sort_unstable_by_key(|gain| (gain.at_us, gain.write));
            (reader, replicas, Self::from_gains(leads.len(), followers, gains.iter().copied(), are_dependent))
        };
        kinds.into_iter().zip(gains).map(steps).collect()
    }

    /// Accumulates gains sorted by time. `are_dependent` is passed to [`Series::new`], and is `None` for simulated
    /// writes, which are independent.
    fn from_gains(
        writes: usize,
        followers: usize,
        gains: impl DoubleEndedIterator<Item = Gain> + Clone,
        are_dependent: Option<bool>,
    ) -> Self {
        let dependence = are_dependent.map(|are_dependent| dependence(writes, gains.clone(), are_dependent));
        let mut steps = Self { writes: writes as u64, followers: followers as u64, dependence, ..Self::default() };
        let mut probabilities = vec![0.0_f64; writes];
        let (mut sum, mut squares) = (0.0, 0.0);
        for Gain { at_us, write, by } in gains {
            let Some(probability) = probabilities.get_mut(write) else { continue };
            squares += by * (2.0 * *probability + by);
            sum += by;
            *probability += by;
            if steps.at_us.last() == Some(&at_us) {
                steps.sums.pop();
            } else {
                steps.at_us.push(at_us);
            }
            steps.sums.push((sum, squares));
        }
        steps
    }
}

/// The autocorrelation of each write's mean time to visibility. Infinite times are capped at the latest arrival.
fn dependence(writes: usize, gains: impl DoubleEndedIterator<Item = Gain> + Clone, are_dependent: bool) -> Dependence {
    let latest_us = gains.clone().next_back().map_or(0.0, |gain| gain.at_us.get() as f64);
    let mut missed_us = vec![latest_us; writes];
    for Gain { at_us, write, by } in gains {
        missed_us[write] -= by * (latest_us - at_us.get() as f64);
    }
    let missed_us: Vec<Micros> = missed_us.into_iter().map(|us| Micros::new(us.round() as i64)).collect();
    Series::new(&missed_us, are_dependent).dependence()
}

impl Visible for Steps {
    fn seen(&self, t_us: TimeSpan) -> Option<Probability> {
        let passed = self.at_us.partition_point(|at_us| *at_us <= t_us);
        let (sum, squares) = passed.checked_sub(1).and_then(|last| self.sums.get(last)).copied().unwrap_or((0.0, 0.0));
        let probability = Probability::of_mean(self.writes, sum, squares)?;
        Some(if self.is_identity && t_us == TimeSpan::ZERO || self.is_dependent() {
            Probability { standard_error: None, interval: Interval::OPEN, ..probability }
        } else {
            probability
        })
    }

    /// Uses the margins of Student's t interval, because the score interval's upper margin is too small near a
    /// probability of 1.
    fn margins(&self, probability: &Probability) -> Option<[f64; 2]> {
        let half = probability.standard_error? * t_quantile(self.writes as f64 - 1.0)?;
        Some([half.min(probability.value), half.min(1.0 - probability.value)])
    }

    fn is_identity(&self) -> bool {
        self.is_identity
    }

    fn dependence(&self) -> Option<Dependence> {
        self.dependence
    }

    fn pairs(&self) -> Option<u64> {
        Some(self.writes * self.followers)
    }

    fn last_us(&self) -> TimeSpan {
        self.at_us.last().copied().unwrap_or_default()
    }
}
