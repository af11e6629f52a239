//! Write latency from measured round trips.
//!
//! Links often stall together, so probes that were sent together stay together: each round counts as one write, whose
//! latency is the W-th smallest of its round trips. If the rounds are unknown, only the bounds of `bounds.rs` hold.

use labctl_metrics::{LEAST_SAMPLES_FOR_MEDIAN, LEAST_SAMPLES_FOR_P99, quantile_ranks};

use super::bounds::Links;
use super::curve::Curve;
use super::estimate::{Estimate, WriteLatency, round_to_nanoseconds};
use crate::gap::Gap;
use crate::replica::{Delay, Probe, Replica};

/// The median of fewer samples can be in either tail of the true distribution, so its bounds are a confidence interval.
const SMALL_SAMPLE: u64 = 30;

/// The round trips to a set of followers.
pub(crate) struct Sampled<'a> {
    replicas: Vec<&'a Replica>,
    /// Empty unless the probes are known to have been sent together.
    rounds: Rounds,
    /// `None` if every round is complete, because the rounds then contain all the evidence.
    links: Option<Links>,
}

/// The ascending bounds on the round trips of each round, one round after another.
#[derive(Default)]
struct Rounds {
    lower_ms: Vec<f64>,
    upper_ms: Vec<f64>,
}

impl Rounds {
    /// A follower without a probe in this round may have taken any time.
    fn push(&mut self, probes: &[&Probe], followers: usize) {
        let start = self.lower_ms.len();
        self.lower_ms.extend(probes.iter().map(|probe| probe.lower_ms));
        self.upper_ms.extend(probes.iter().map(|probe| probe.upper_ms));
        self.lower_ms.resize(start + followers, 0.0);
        self.upper_ms.resize(start + followers, f64::INFINITY);
        self.lower_ms[start..].sort_unstable_by(f64::total_cmp);
        self.upper_ms[start..].sort_unstable_by(f64::total_cmp);
    }
}

impl<'a> Sampled<'a> {
    pub(crate) fn new(replicas: &[&'a Replica]) -> Self {
        let probes = probes_by_round(replicas).unwrap_or_default();
        let mut rounds = Rounds::default();
        let mut is_complete = !probes.is_empty();
        for round in probes.chunk_by(|a, b| a.round == b.round) {
            is_complete &= round.len() == replicas.len();
            rounds.push(round, replicas.len());
        }
        Self { replicas: replicas.to_vec(), rounds, links: if is_complete { None } else { Some(Links::new(replicas)) } }
    }

    pub(crate) fn has_rounds(&self) -> bool {
        !self.rounds.lower_ms.is_empty()
    }

    /// The time of the follower that completes `quorum`, in each round.
    fn deciding(&self, rounds_ms: &[f64], quorum: usize) -> Vec<f64> {
        rounds_ms.chunks(self.replicas.len()).map(|round| round[quorum - 1]).collect()
    }

    /// The latency of waiting for `quorum` followers, which must be between 1 and the number of followers.
    pub(crate) fn latency(&self, quorum: usize) -> WriteLatency {
        WriteLatency {
            median: self.estimate(quorum, 0.5, "median", LEAST_SAMPLES_FOR_MEDIAN),
            p99: self.estimate(quorum, 0.99, "p99", LEAST_SAMPLES_FOR_P99),
        }
    }

    fn estimate(&self, quorum: usize, p: f64, statistic: &str, least_samples: u64) -> Estimate {
        let counts = self.replicas.iter().filter_map(|replica| Some((replica.delay.samples()?, replica)));
        match counts.min_by_key(|(samples, _)| *samples) {
            Some((samples, Replica { label, remedy, .. })) if samples < least_samples => {
                // A small sample cannot show that the tail is fast, but it can show that the tail is slow.
                let p = quantile_ranks(samples as usize, p).0.map(|rank| (rank - 1) as f64 / samples as f64);
                let lower_ms = p.map_or(0.0, |p| self.bounds(quorum, p).0);
                let reason =
                    format!("a {statistic} needs {least_samples} samples, but {label} has {samples}; {remedy}");
                Estimate::between(lower_ms, f64::INFINITY, reason)
            }
            Some((samples, Replica { label, remedy, .. })) if samples < SMALL_SAMPLE => {
                let mut estimate = self.of_sample(quorum, p);
                let (lower_ms, upper_ms) = self.confidence_bounds(quorum, p, samples as usize);
                if lower_ms < upper_ms {
                    estimate.uncertainty.get_or_insert_with(|| format!("{label} has only {samples} samples; {remedy}"));
                }
                Estimate { lower_ms, upper_ms, ..estimate }
            }
            _ => self.of_sample(quorum, p),
        }
    }

    /// Bounds that also allow for the sampling error of a small sample.
    fn confidence_bounds(&self, quorum: usize, p: f64, samples: usize) -> (f64, f64) {
        let (lower, upper) = quantile_ranks(samples, p);
        let [lower, upper] =
            [lower.unwrap_or(1), upper.unwrap_or(samples)].map(|rank| (rank - 1) as f64 / (samples - 1) as f64);
        (self.bounds(quorum, lower).0, self.bounds(quorum, upper).1)
    }

    /// The `p` quantile of the sample itself, however small it is.
    pub(crate) fn of_sample(&self, quorum: usize, p: f64) -> Estimate {
        match self.bounds(quorum, p) {
            (lower_ms, upper_ms) if lower_ms < upper_ms => Estimate::between(lower_ms, upper_ms, self.uncertainty()),
            (ms, _) => Estimate::exact(ms),
        }
    }

    fn bounds(&self, quorum: usize, p: f64) -> (f64, f64) {
        if let [Replica { delay: delay @ Delay::Link(_), .. }] = self.replicas[..] {
            let ms = round_to_nanoseconds(Curve::new(delay).quantile_ms(p).unwrap_or(0.0));
            return (ms, ms);
        }
        let lower_ms = quantile(self.deciding(&self.rounds.lower_ms, quorum), p);
        let upper_ms = quantile(self.deciding(&self.rounds.upper_ms, quorum), p);
        let (mut lower_ms, mut upper_ms) = (lower_ms.unwrap_or(0.0), upper_ms.unwrap_or(f64::INFINITY));
        if let Some(links) = &self.links {
            let (lowest_ms, highest_ms) = links.bounds(quorum, p);
            lower_ms = lower_ms.max(round_to_nanoseconds(lowest_ms));
            upper_ms = upper_ms.min(round_to_nanoseconds(highest_ms));
        }
        // The two pairs of bounds count different sets of probes, so they can miss each other.
        (lower_ms.min(upper_ms), lower_ms.max(upper_ms))
    }

    /// What the input leaves open, and how to decide it.
    fn uncertainty(&self) -> String {
        let gaps = self.replicas.iter().filter_map(|replica| Some((replica.gap?, replica)));
        if let Some((gap, replica)) = gaps.min_by_key(|(gap, _)| !gap.hides_loss()) {
            return format!("{}; {}", gap.describe(&replica.label), replica.remedy);
        }
        let cause = if self.replicas.iter().any(|replica| replica.delay.is_summary()) {
            "a summary gives only bounds"
        } else if self.has_rounds() {
            "some rounds lack a follower"
        } else {
            "the input does not show whether the followers stall together"
        };
        format!("{cause}; {}", self.replicas.first().map_or("", |replica| replica.remedy))
    }
}

/// All probes, sorted by round. Returns `None` unless every follower has probes that were sent together with those of the others.
fn probes_by_round<'a>(replicas: &[&'a Replica]) -> Option<Vec<&'a Probe>> {
    let mut all: Vec<&Probe> = Vec::new();
    for replica in replicas {
        let Delay::Probes(probes) = &replica.delay else { return None };
        if (replica.has_own_run && replicas.len() > 1) || replica.gap.is_some_and(Gap::hides_loss) {
            return None;
        }
        all.extend(probes);
    }
    all.sort_by_key(|probe| probe.round);
    Some(all)
}

/// The `p` quantile by linear interpolation, or `None` if there are no values. Values may be infinite.
pub(crate) fn quantile(mut values: Vec<f64>, p: f64) -> Option<f64> {
    let position = values.len().checked_sub(1)? as f64 * p;
    let (below, &mut high, _) = values.select_nth_unstable_by(position.ceil() as usize, f64::total_cmp);
    let low = if position.fract() > 0.0 { below.iter().copied().fold(f64::NEG_INFINITY, f64::max) } else { high };
    Some(if high.is_infinite() { high } else { round_to_nanoseconds(low + (high - low) * position.fract()) })
}
