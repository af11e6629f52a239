//! Bounds on write latency from each follower's own distribution. They hold however the followers' delays coincide.

use crate::gap::Gap;
use crate::replica::{Delay, Replica, Summary};

/// Absorbs the rounding errors in sums of probabilities.
const TOLERANCE: f64 = 1e-12;
/// A reported percentile is not reached before its own time, so the probability until then is this much lower.
const STRICTLY_BELOW: f64 = 1e-9;

/// The probability of a response within a time, as ascending pairs of milliseconds and the probability from then on.
#[derive(Default)]
struct Steps(Vec<(f64, f64)>);

impl Steps {
    fn of_sample(mut times: Vec<f64>) -> Self {
        let total = times.len() as f64;
        times.retain(|ms| ms.is_finite());
        times.sort_by(f64::total_cmp);
        Self((1_u32..).zip(times).map(|(rank, ms)| (ms, f64::from(rank) / total)).collect())
    }

    fn at(&self, ms: f64) -> f64 {
        self.0[..self.0.partition_point(|(time, _)| *time <= ms)].last().map_or(0.0, |(_, probability)| *probability)
    }
}

/// The slowest and the fastest distribution that fit the evidence about one follower.
struct Link {
    slowest: Steps,
    fastest: Steps,
    /// The share of the probes that may have had no response.
    unanswered: f64,
}

impl Link {
    fn new(replica: &Replica) -> Self {
        let mut link = match &replica.delay {
            Delay::Probes(probes) => Self {
                slowest: Steps::of_sample(probes.iter().map(|probe| probe.upper_ms).collect()),
                fastest: Steps::of_sample(probes.iter().map(|probe| probe.lower_ms).collect()),
                unanswered: probes.iter().filter(|probe| probe.upper_ms.is_infinite()).count() as f64
                    / probes.len().max(1) as f64,
            },
            Delay::Summary(summary) => Self::of_summary(summary, 1.0 - replica.delay.loss_rate()),
            Delay::Link(_) => Self { slowest: Steps::default(), fastest: Steps(vec![(0.0, 1.0)]), unanswered: 0.0 },
        };
        if replica.gap.is_some_and(Gap::hides_loss) {
            link.slowest = Steps::default();
        }
        if replica.gap.is_some_and(Gap::may_overstate) {
            link.fastest = Steps(vec![(0.0, 1.0)]);
        }
        link
    }

    /// The round trips between two points may all be at the later point, or all just after the earlier one.
    fn of_summary(summary: &Summary, success_rate: f64) -> Self {
        let (mut slowest, mut fastest) = (Vec::new(), Vec::new());
        let best_rate = summary.best_success_rate();
        let mut previous_ms = 0.0;
        for &(fraction, ms) in &summary.quantiles {
            slowest.push((ms, fraction * success_rate));
            fastest.push((previous_ms, (fraction * best_rate - STRICTLY_BELOW).max(0.0)));
            previous_ms = ms;
        }
        fastest.push((previous_ms, best_rate));
        if let Some(floor_ms) = summary.floor_ms {
            fastest = vec![(floor_ms, 1.0)];
        }
        Self { slowest: Steps(slowest), fastest: Steps(fastest), unanswered: 1.0 - success_rate }
    }
}

/// The distributions of a set of followers.
pub(super) struct Links {
    links: Vec<Link>,
    /// The ascending times at which any probability changes.
    times_ms: Vec<f64>,
}

impl Links {
    pub(super) fn new(replicas: &[&Replica]) -> Self {
        let links: Vec<Link> = replicas.iter().map(|replica| Link::new(replica)).collect();
        let steps = links.iter().flat_map(|link| link.slowest.0.iter().chain(&link.fastest.0));
        let mut times_ms: Vec<f64> = steps.map(|(ms, _)| *ms).collect();
        times_ms.sort_by(f64::total_cmp);
        Self { links, times_ms }
    }

    /// The lower and upper bound on the `p` quantile of the time until `quorum` followers respond.
    pub(super) fn bounds(&self, quorum: usize, p: f64) -> (f64, f64) {
        // A write is late if N - W + 1 followers are.
        let blocking = self.links.len() - quorum + 1;
        let upper_ms = self.first_time(p, |ms| {
            1.0 - highest_probability(blocking, self.links.iter().map(|link| 1.0 - link.slowest.at(ms)).collect())
        });
        let lower_ms = self.first_time(p, |ms| {
            highest_probability(quorum, self.links.iter().map(|link| link.fastest.at(ms)).collect())
        });
        (lower_ms.min(upper_ms), upper_ms)
    }

    /// The highest probability that fewer than `quorum` followers respond.
    pub(super) fn unanswered_share(&self, quorum: usize) -> f64 {
        highest_probability(self.links.len() - quorum + 1, self.links.iter().map(|link| link.unanswered).collect())
    }

    /// The first time at which `probability` reaches `p`. Infinite if it never does.
    fn first_time(&self, p: f64, probability: impl Fn(f64) -> f64) -> f64 {
        let index = self.times_ms.partition_point(|ms| probability(*ms) < p - TOLERANCE);
        self.times_ms.get(index).copied().unwrap_or(f64::INFINITY)
    }
}

/// The highest probability that `count` of some events occur, whatever their dependence.
///
/// Without the k likeliest events, `count` - k of the others must still occur, and Markov's inequality bounds that
/// probability by the sum of theirs, divided by `count` - k.
fn highest_probability(count: usize, mut probabilities: Vec<f64>) -> f64 {
    probabilities.sort_by(|a, b| b.total_cmp(a));
    (0..count).map(|k| probabilities[k..].iter().sum::<f64>() / (count - k) as f64).fold(1.0, f64::min)
}
