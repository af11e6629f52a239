//! Write latency from measured round trips.
//!
//! Links often stall together, so probes that were sent together stay together: each round counts as one write, whose
//! latency is the W-th smallest of its round trips. If the rounds are unknown, only the bounds of `bounds.rs` hold.
//!
//! The probes are only a sample of the network, so the bounds of a quantile are taken at the ranks that it stays within
//! with 95% confidence. Of 1,200 rounds, a p99 is at most the 7th slowest, and at least the 19th slowest.

use labctl_core::config::Expect;
use labctl_core::model::Millis;
use labctl_metrics::one_sided_ranks;

use super::bounds::Links;
use super::curve::Curve;
use super::estimate::{Estimate, WriteLatency, round_to_nanoseconds};
use crate::gap::Gap;
use crate::remedy::{PROBES, Remedy};
use crate::replica::{Delay, Probe, Replica};

/// A loss rate that exceeds a quantile's tail by this much fails every limit in a new capture too.
const CLEAR_LOSS_RATE: f64 = 0.02;

/// The round trips to a set of followers.
pub(crate) struct Sampled<'a> {
    pub(crate) replicas: Vec<&'a Replica>,
    /// Empty unless the probes are known to have been sent together.
    rounds: Rounds,
    /// Whether the two bounds of every time in the rounds are equal, so that one search finds both quantiles.
    is_exact: bool,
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
        let links = if is_complete { None } else { Some(Links::new(replicas)) };
        Self { replicas: replicas.to_vec(), is_exact: is_complete && rounds.lower_ms == rounds.upper_ms, rounds, links }
    }

    pub(crate) fn has_rounds(&self) -> bool {
        !self.rounds.lower_ms.is_empty()
    }

    /// The `p` quantile of the time of the follower that completes `quorum`, or `None` if there are no rounds.
    fn deciding(&self, rounds_ms: &[f64], quorum: usize, p: f64) -> Option<f64> {
        let mut times_ms: Vec<f64> = rounds_ms.chunks(self.replicas.len()).map(|round| round[quorum - 1]).collect();
        let index = ((times_ms.len() as f64 * p).ceil() as usize).checked_sub(1)?;
        Some(round_to_nanoseconds(*times_ms.select_nth_unstable_by(index, f64::total_cmp).1))
    }

    /// The latency of waiting for `quorum` followers, which must be between 1 and the number of followers. The `limits`
    /// only select the uncertainty that is explained.
    pub(crate) fn latency(&self, quorum: usize, limits: &Expect) -> WriteLatency {
        WriteLatency {
            median: self.estimate(quorum, 0.5, limits.median_ms),
            p99: self.estimate(quorum, 0.99, limits.p99_ms),
        }
    }

    fn estimate(&self, quorum: usize, p: f64, limit: Option<Millis>) -> Estimate {
        let recorded = self.of_sample(quorum, p);
        let Some((samples, replica)) = self.fewest_samples() else { return recorded };

        let (lower_rank, upper_rank) = one_sided_ranks(samples as usize, p);
        let lower_ms = lower_rank.map_or(0.0, |rank| self.bounds_at(quorum, rank, samples).0);
        let upper_ms = upper_rank.map_or(f64::INFINITY, |rank| self.bounds_at(quorum, rank, samples).1);
        let is_open_by_chance = limit.map(Millis::get).is_some_and(|ms| {
            (lower_ms..upper_ms).contains(&ms) && !(recorded.lower_ms..recorded.upper_ms).contains(&ms)
        });
        // More samples do not add points to a summary.
        let needs_samples = !replica.delay.is_summary() && (recorded.uncertainty.is_none() || is_open_by_chance);
        let reason = if needs_samples || upper_rank.is_none() {
            too_few_samples(replica, samples)
        } else {
            self.uncertainty(quorum, p)
        };
        Estimate {
            ms: upper_rank.and(recorded.ms),
            lower_ms,
            upper_ms,
            uncertainty: if lower_ms < upper_ms { Some(reason) } else { None },
        }
    }

    fn fewest_samples(&self) -> Option<(u64, &'a Replica)> {
        let counts = self.replicas.iter().filter_map(|replica| Some((replica.delay.samples()?, *replica)));
        counts.min_by_key(|(samples, _)| *samples)
    }

    /// The largest possible share of the rounds in which fewer than `quorum` followers responded.
    pub(super) fn unanswered_share(&self, quorum: usize) -> f64 {
        let mut share = self.links.as_ref().map_or(1.0, |links| links.unanswered_share(quorum));
        if self.has_rounds() {
            let rounds = self.rounds.upper_ms.chunks(self.replicas.len());
            let unanswered = rounds.clone().filter(|round| round[quorum - 1].is_infinite()).count();
            share = share.min(unanswered as f64 / rounds.len() as f64);
        }
        share
    }

    /// The upper bound on the `p` quantile if a further share of the samples were slower than any limit.
    pub(super) fn upper_bound_ms(&self, quorum: usize, p: f64, further_share: f64) -> f64 {
        let samples = self.fewest_samples().map_or(0, |(samples, _)| samples);
        let further = (further_share * samples as f64).round() as usize;
        match one_sided_ranks(samples as usize, p).1.map(|rank| rank.saturating_add(further)) {
            Some(rank) if rank as u64 <= samples => self.bounds_at(quorum, rank, samples).1,
            _ => f64::INFINITY,
        }
    }

    /// The bounds on the `rank`-th fastest of the `samples`. The middle of its share is safe from rounding errors.
    fn bounds_at(&self, quorum: usize, rank: usize, samples: u64) -> (f64, f64) {
        self.bounds(quorum, (rank as f64 - 0.5) / samples as f64)
    }

    /// The `p` quantile of the sample itself, however small it is.
    pub(crate) fn of_sample(&self, quorum: usize, p: f64) -> Estimate {
        match self.bounds(quorum, p) {
            (lower_ms, upper_ms) if lower_ms < upper_ms => {
                Estimate::between(lower_ms, upper_ms, self.uncertainty(quorum, p))
            }
            (ms, _) => Estimate::exact(ms),
        }
    }

    fn bounds(&self, quorum: usize, p: f64) -> (f64, f64) {
        if let [Replica { delay: delay @ Delay::Link(_), .. }] = self.replicas[..] {
            let ms = round_to_nanoseconds(Curve::new(delay).quantile_ms(p).unwrap_or(0.0));
            return (ms, ms);
        }
        let mut lower_ms = self.deciding(&self.rounds.lower_ms, quorum, p).unwrap_or(0.0);
        if self.is_exact {
            return (lower_ms, lower_ms);
        }
        let mut upper_ms = self.deciding(&self.rounds.upper_ms, quorum, p).unwrap_or(f64::INFINITY);
        if let Some(links) = &self.links {
            let (lowest_ms, highest_ms) = links.bounds(quorum, p);
            lower_ms = lower_ms.max(round_to_nanoseconds(lowest_ms));
            upper_ms = upper_ms.min(round_to_nanoseconds(highest_ms));
        }
        // The two pairs of bounds count different sets of probes, so they can miss each other.
        (lower_ms.min(upper_ms), lower_ms.max(upper_ms))
    }

    /// What the input leaves open, and how to decide it.
    fn uncertainty(&self, quorum: usize, p: f64) -> String {
        let gaps = self.replicas.iter().filter_map(|replica| Some((replica.gap?, replica)));
        if let Some((gap, replica)) = gaps.min_by_key(|(gap, _)| !gap.hides_loss()) {
            let remedy = match gap {
                Gap::LateReplies if self.fails_by_one_loss(quorum, p) => Remedy::Ping,
                Gap::LateReplies if self.has_rounds() => Remedy::Table,
                _ => replica.remedy,
            };
            return format!("{}; {remedy}", gap.describe(&replica.label));
        }
        let cause = if self.replicas.iter().any(|replica| replica.delay.is_summary()) {
            "a summary gives only bounds"
        } else if self.has_rounds() {
            "some rounds lack a follower"
        } else {
            "the input does not show whether the followers stall together"
        };
        format!("{cause}; {}", self.replicas.first().map_or(Remedy::Longer, |replica| replica.remedy))
    }

    /// Whether one follower's unanswered probes would fail any limit, however they coincide with the others.
    fn fails_by_one_loss(&self, quorum: usize, p: f64) -> bool {
        quorum == self.replicas.len()
            && self.replicas.iter().any(|replica| replica.delay.loss_rate() > 1.0 - p + CLEAR_LOSS_RATE)
    }
}

fn too_few_samples(replica: &Replica, samples: u64) -> String {
    if samples >= PROBES || replica.remedy == Remedy::Longer {
        // The follower with the fewest samples need not be the one whose slow probes leave the limit open.
        return format!("{samples} samples are too few for 95% confidence; {}", Remedy::Longer);
    }
    format!("{} has too few samples ({samples}) for 95% confidence; {}", replica.label, replica.remedy)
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
