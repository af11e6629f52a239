//! Decides from observed arrival times whether a leader draws each delay independently from the configured range.
//!
//! An arrival time is the delay plus the leader's own processing, and load can only increase it. A leader may also
//! resend data periodically without a delay. One write therefore decides nothing: a fault must show in many.
//!
//! The followers are read in rounds. On a busy machine, a round takes about as long as the range is wide, so the tests
//! rely on which followers had a write in the same round, rather than on exact times.

/// The number of writes after which [`judge`] always has a result.
pub(super) const MAX_WRITES: usize = 16;
/// The number of arrivals that can show a leader to be correct, if none of them raises a doubt.
const MIN_ARRIVALS: usize = 20;
/// The number of unremarkable writes that outweigh a doubtful one.
const DOUBT_WEIGHT: usize = 3;
/// A correct leader's arrivals look too wide in fewer writes than this.
const SUSPICIOUS_WRITES: usize = 4;
/// Rounds that usually take longer than this share of the range's width can hide a wrong range.
const COARSE_ROUND: f64 = 0.4;
const JITTER_MS: f64 = 30.0;
/// The time by which even the quickest arrival may exceed the maximum delay.
const PROCESSING_MS: f64 = 100.0;

/// The configured delays.
#[derive(Debug, Clone, Copy)]
pub(super) struct Bounds {
    pub(super) min_ms: f64,
    pub(super) max_ms: f64,
    /// False if labctl cannot set the maximum, which then only describes the assignment.
    pub(super) is_max_set: bool,
}

impl Bounds {
    pub(super) fn width_ms(self) -> f64 {
        self.max_ms - self.min_ms
    }
}

/// The rounds of reads between which a follower stored a write. Times are measured from when the write was sent.
#[derive(Debug, Clone, Copy)]
pub(super) struct Arrival {
    /// The start of the last round in which the follower lacked the write.
    pub(super) after_ms: f64,
    /// The start of the next round.
    pub(super) seen_ms: f64,
    /// The end of that round.
    pub(super) by_ms: f64,
}

/// The observations of one write that was sent alone.
#[derive(Debug, Clone)]
pub(super) struct Sample {
    /// One entry per follower, which is `None` if the follower did not store the write in time.
    pub(super) arrivals: Vec<Option<Arrival>>,
    pub(super) latency_ms: f64,
    /// The mean duration of a round, which shows how much load holds up the nodes.
    pub(super) round_ms: f64,
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Verdict {
    Correct,
    /// Writes arrive before the minimum delay.
    Early {
        writes: usize,
        first_ms: f64,
        cause: EarlyCause,
    },
    /// No write arrives by the maximum delay.
    Late {
        first_ms: f64,
    },
    /// The arrivals of one write are further apart than the range allows.
    Wide {
        writes: usize,
        widest_ms: f64,
        is_sequential: bool,
    },
    /// The followers store a write at the same moment far more often than chance explains.
    Simultaneous {
        writes: usize,
    },
    /// The followers store every write in the same order.
    FixedOrder,
    /// The writes are delayed and show no fault, but the rounds were slow enough to hide one.
    Coarse,
    ReadsTooSlow,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum EarlyCause {
    /// Every follower has each write early, and so does the client its response.
    NoDelay,
    /// Every follower has each write early, but the response is delayed.
    DelayAfterRequest,
    ShortDelays,
}

impl Sample {
    fn seen(&self) -> impl Iterator<Item = Arrival> + Clone {
        self.arrivals.iter().flatten().copied()
    }

    fn first(&self) -> Option<Arrival> {
        self.seen().min_by(|a, b| a.seen_ms.total_cmp(&b.seen_ms))
    }

    fn last(&self) -> Option<Arrival> {
        self.seen().max_by(|a, b| a.seen_ms.total_cmp(&b.seen_ms))
    }

    /// The time from the first arrival to the last. Slow rounds make it an underestimate.
    fn spread_ms(&self) -> f64 {
        self.first().zip(self.last()).map_or(0.0, |(first, last)| last.after_ms - first.seen_ms)
    }

    fn is_early(&self, bounds: Bounds) -> bool {
        self.first().is_some_and(|first| first.by_ms < bounds.min_ms - JITTER_MS)
    }

    fn exceeds_maximum(&self, bounds: Bounds) -> bool {
        bounds.is_max_set && self.last().is_some_and(|last| last.after_ms > bounds.max_ms + JITTER_MS + self.round_ms)
    }

    fn is_late(&self, bounds: Bounds) -> bool {
        let limit_ms = bounds.max_ms + PROCESSING_MS + self.round_ms / 4.0;
        bounds.is_max_set && self.first().is_some_and(|first| first.seen_ms > limit_ms)
    }

    /// A leader may spend `overhead_ms` on each request in turn, which moves the arrivals apart.
    fn is_wide(&self, bounds: Bounds, overhead_ms: f64) -> bool {
        let processing_ms = overhead_ms * (self.arrivals.len() - 1) as f64;
        self.exceeds_maximum(bounds) && self.spread_ms() > bounds.width_ms() + JITTER_MS + processing_ms
    }

    /// Whether all followers stored the write together, and the probability of that for independent delays. `None` if the
    /// write was lost or resent.
    fn coincidence(&self, bounds: Bounds) -> Option<(bool, f64)> {
        let (first, last) = self.first().zip(self.last())?;
        if self.arrivals.iter().any(Option::is_none) || self.is_early(bounds) {
            return None;
        }
        // N uniform delays fall between the same two rounds with this probability, if the rounds are `gap` widths apart.
        // The lower limit covers the quarter of a width that counts as together if the rounds are quick.
        let n = self.arrivals.len() as f64;
        let gap = ((first.seen_ms - first.after_ms).max(first.by_ms - first.seen_ms) / bounds.width_ms()).max(0.5);
        let mean_range = (n - 1.0) / (n + 1.0);
        let chance = if gap < 1.0 { gap.powf(n - 1.0) * (1.0 - mean_range * gap) } else { 1.0 - mean_range / gap };
        Some((last.seen_ms - first.seen_ms <= bounds.width_ms() / 4.0, chance))
    }
}

/// How often one follower was seen to store a write before another.
struct Orders {
    total: usize,
    /// The cases that go against the usual order of their two followers. For independent delays, that is nearly half.
    reversed: usize,
}

impl Orders {
    fn of(samples: &[Sample], followers: usize) -> Self {
        let mut orders = Self { total: 0, reversed: 0 };
        for (a, b) in (0..followers).flat_map(|a| (0..a).map(move |b| (a, b))) {
            let pairs = samples.iter().filter_map(|sample| sample.arrivals[a].zip(sample.arrivals[b]));
            let before = pairs.clone().filter(|(a, b)| a.seen_ms < b.seen_ms).count();
            let after = pairs.filter(|(a, b)| a.seen_ms > b.seen_ms).count();
            orders.total += before + after;
            orders.reversed += before.min(after);
        }
        orders
    }

    fn is_fixed(&self, followers: usize) -> bool {
        self.total >= (followers * (followers - 1) * 2).max(12) && self.reversed * 16 <= self.total
    }
}

/// Returns `None` if more samples are needed.
pub(super) fn judge(samples: &[Sample], bounds: Bounds) -> Option<Verdict> {
    let followers = samples.first()?.arrivals.len();
    let orders = Orders::of(samples, followers);
    let doubtful = samples.iter().filter(|sample| {
        let is_together = sample.coincidence(bounds).is_some_and(|(is_together, _)| is_together);
        is_together || sample.is_early(bounds) || sample.exceeds_maximum(bounds)
    });
    let needed = MIN_ARRIVALS.div_ceil(followers).max(4) + DOUBT_WEIGHT * doubtful.count();
    let is_coarse = are_coarse(samples, bounds);
    if !is_coarse && samples.len() >= needed && orders.reversed * 5 >= orders.total {
        return Some(Verdict::Correct);
    }
    if samples.len() < MAX_WRITES {
        return None;
    }
    let fault =
        too_early(samples, bounds).or_else(|| too_late(samples, bounds)).or_else(|| simultaneous(samples, bounds));
    // Even slow reads can show that there is a delay.
    let is_delayed = samples.iter().flat_map(Sample::seen).any(|arrival| arrival.after_ms > bounds.max_ms / 3.0);
    Some(match fault {
        Some(fault) => fault,
        None if orders.is_fixed(followers) => Verdict::FixedOrder,
        None if !is_delayed => Verdict::ReadsTooSlow,
        None if is_coarse => Verdict::Coarse,
        None => Verdict::Correct,
    })
}

fn are_coarse(samples: &[Sample], bounds: Bounds) -> bool {
    let coarse = samples.iter().filter(|sample| sample.round_ms > bounds.width_ms() * COARSE_ROUND);
    coarse.count() * 2 > samples.len()
}

fn too_early(samples: &[Sample], bounds: Bounds) -> Option<Verdict> {
    let early = samples.iter().filter(|sample| sample.is_early(bounds));
    // Data that is resent reaches all followers early, so it cannot explain a write that is early on only some.
    let partly =
        early.clone().filter(|sample| sample.last().is_some_and(|last| last.after_ms >= bounds.min_ms)).count();
    let writes = early.count();
    if writes * 4 < samples.len() * 3 && partly * 2 < samples.len() {
        return None;
    }
    let arrivals = samples.iter().flat_map(Sample::seen);
    let cause = if arrivals.clone().any(|arrival| arrival.after_ms >= bounds.min_ms) {
        EarlyCause::ShortDelays
    } else if samples.iter().all(|sample| sample.latency_ms >= bounds.min_ms) {
        EarlyCause::DelayAfterRequest
    } else {
        EarlyCause::NoDelay
    };
    let first_ms = arrivals.map(|arrival| arrival.by_ms).fold(f64::INFINITY, f64::min);
    Some(Verdict::Early { writes, first_ms, cause })
}

fn too_late(samples: &[Sample], bounds: Bounds) -> Option<Verdict> {
    let firsts = samples.iter().filter_map(Sample::first);
    if samples.iter().filter(|sample| sample.is_late(bounds)).count() == firsts.clone().count() {
        return Some(Verdict::Late { first_ms: firsts.map(|first| first.after_ms).reduce(f64::min)? });
    }
    let earliest_ms = firsts.map(|first| first.seen_ms).reduce(f64::min)?;
    let overhead_ms = (earliest_ms - JITTER_MS - bounds.min_ms).max(0.0);
    let writes = samples.iter().filter(|sample| sample.is_wide(bounds, overhead_ms)).count();
    if writes < SUSPICIOUS_WRITES {
        return None;
    }
    let widest_ms = samples.iter().map(Sample::spread_ms).fold(0.0, f64::max);
    let is_sequential = Orders::of(samples, samples[0].arrivals.len()).reversed == 0;
    Some(Verdict::Wide { writes, widest_ms, is_sequential })
}

/// Requires half of the writes, and two standard deviations more than chance explains.
fn simultaneous(samples: &[Sample], bounds: Bounds) -> Option<Verdict> {
    let trials = samples.iter().filter_map(|sample| sample.coincidence(bounds));
    let writes = trials.clone().filter(|(is_together, _)| *is_together).count();
    let mean: f64 = trials.clone().map(|(_, chance)| chance).sum();
    let variance: f64 = trials.map(|(_, chance)| chance * (1.0 - chance)).sum();
    (writes * 2 >= samples.len() && writes as f64 > mean + 2.0 * variance.sqrt() + 0.5)
        .then_some(Verdict::Simultaneous { writes })
}

#[cfg(test)]
mod tests;
