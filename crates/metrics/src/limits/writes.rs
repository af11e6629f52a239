//! Checks a latency limit against the writes of saved runs.
//!
//! The writes of all rounds are one sample, in which a write is *slow* if it exceeded the limit or was not acknowledged.
//! As for probes, the quantile is bounded by [`one_sided_ranks`]: of 1,200 writes, a p99 passes if at most 6 are slow, and
//! fails if 19 are.
//!
//! That bound assumes independent writes. Slow writes that come in bursts make the rounds differ more than it expects, so
//! for correlated writes, Student's interval of the rounds' shares of slow writes must agree with it.
//!
//! Rounds that all missed a rare burst agree too. On an ordered link, a slow write delays all writes in flight, so those
//! count as one sample. With ten writers, a p99 thus needs ten times as many writes.

use std::ops::RangeInclusive;

use labctl_core::config::MAX_ROUNDS;
use labctl_text::{count, grouped};

use super::verdict::LimitVerdict;
use crate::statistics::descriptive::{Sample, one_sided_ranks, t_quantile};

/// The number of rounds that a verdict on correlated writes needs.
pub const LEAST_ROUNDS: usize = 3;

/// The writes of all rounds at one W.
#[derive(Debug, Clone, Default)]
pub struct MeasuredWrites {
    /// The rounds that are independent samples.
    pub(crate) rounds: Vec<RoundWrites>,
    /// The number of other rounds, which repeat a seed.
    pub(crate) repeated_rounds: usize,
    pub(crate) are_correlated: bool,
    /// The mean number of writes in flight, if they wait for each other.
    pub(crate) burst: Option<f64>,
    /// Whether a fault of the leader interrupted writes. Those are mostly slow ones, so the others cannot pass a limit.
    pub(crate) are_cut_off: bool,
}

#[derive(Debug, Clone)]
pub(crate) struct RoundWrites {
    pub(crate) acknowledged: Sample,
    /// The writes that were not acknowledged, except during a fault of the leader.
    pub(crate) failed: usize,
}

impl RoundWrites {
    fn total(&self) -> usize {
        self.acknowledged.len() + self.failed
    }

    fn slow(&self, limit_ms: f64) -> usize {
        self.failed + self.acknowledged.iter_ms().filter(|ms| *ms > limit_ms).count()
    }
}

impl MeasuredWrites {
    /// Checks the `p` quantile.
    pub(super) fn check(&self, p: f64, limit_ms: f64) -> LimitVerdict {
        let Some(observed) = SlowWrites::count(self, limit_ms) else {
            return LimitVerdict::NotJudged("no write was acknowledged".to_owned());
        };
        let found = observed.describe(p);
        match observed.side(p, observed.rounds) {
            Some(Side::Outside) => LimitVerdict::Fails(found),
            _ if self.are_cut_off => LimitVerdict::NotJudged(
                "a fault interrupted slow writes, so the remaining writes would understate latency".to_owned(),
            ),
            Some(Side::Inside) => LimitVerdict::Passes,
            None => {
                // Each further verdict is another chance of a wrong one, so the steps are large.
                let candidates = 2 * (self.rounds.len() + self.repeated_rounds)..=MAX_ROUNDS;
                LimitVerdict::NotJudged(format!("{found}; {}", observed.remedy(p, candidates)))
            }
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Side {
    Inside,
    Outside,
}

/// The counts that decide one limit.
struct SlowWrites {
    rounds: usize,
    total: usize,
    /// Includes the failed writes.
    slow: usize,
    failed: usize,
    /// The standard deviation of the rounds' shares of slow writes. `None` if the writes are independent.
    deviation: Option<f64>,
    writes_per_sample: f64,
}

impl SlowWrites {
    /// Returns `None` if there are no writes.
    fn count(writes: &MeasuredWrites, limit_ms: f64) -> Option<Self> {
        let writes_per_sample = writes.burst.unwrap_or(1.0).max(1.0);
        let mut counts = Self { rounds: 0, total: 0, slow: 0, failed: 0, deviation: None, writes_per_sample };
        let mut shares = Vec::new();
        for round in writes.rounds.iter().filter(|round| round.total() > 0) {
            let slow = round.slow(limit_ms);
            counts.rounds += 1;
            counts.total += round.total();
            counts.slow += slow;
            counts.failed += round.failed;
            shares.push(slow as f64 / round.total() as f64);
        }
        if writes.are_correlated {
            let squares: f64 = shares.iter().map(|share| (share - counts.share()).powi(2)).sum();
            counts.deviation = Some((squares / (shares.len().max(2) - 1) as f64).sqrt());
        }
        if counts.total == 0 { None } else { Some(counts) }
    }

    fn share(&self) -> f64 {
        self.slow as f64 / self.total as f64
    }

    /// The side of the limit that this number of rounds proves, if they have the observed size, share and deviation.
    fn side(&self, p: f64, rounds: usize) -> Option<Side> {
        let samples = ((self.total * rounds / self.rounds) as f64 / self.writes_per_sample).round() as usize;
        let fast = samples - (self.share() * samples as f64).round() as usize;
        let side = match one_sided_ranks(samples, p) {
            (_, Some(upper_rank)) if fast >= upper_rank => Side::Inside,
            (Some(lower_rank), _) if fast < lower_rank => Side::Outside,
            _ => return None,
        };
        let Some(deviation) = self.deviation else { return Some(side) };
        let margin = t_quantile(rounds as f64 - 1.0)? * deviation / (rounds as f64).sqrt();
        if rounds >= LEAST_ROUNDS && margin <= (self.share() - (1.0 - p)).abs() { Some(side) } else { None }
    }

    fn describe(&self, p: f64) -> String {
        let failed = match self.failed {
            0 => String::new(),
            failed => format!(", including {} without an acknowledgement", grouped(failed as u64)),
        };
        let conjunction = if self.share() > 1.0 - p { "but" } else { "and" };
        format!(
            "{} of {} ({:.1}%) exceeded the limit{failed}, {conjunction} at most {:.0}% may",
            grouped(self.slow as u64),
            count(self.total as u64, "write"),
            100.0 * self.share(),
            100.0 * (1.0 - p)
        )
    }

    fn remedy(&self, p: f64, mut candidates: RangeInclusive<usize>) -> String {
        match candidates.find(|rounds| self.side(p, *rounds).is_some()) {
            Some(rounds) if self.deviation.is_some() => {
                format!("for 95% confidence with correlated writes, run again with `--rounds {rounds}`")
            }
            Some(rounds) => format!("for 95% confidence, run again with `--rounds {rounds}`"),
            None if self.slow == 0 => "for 95% confidence, run again with more `--writes`".to_owned(),
            None => "the latency is too close to the limit for more rounds to decide".to_owned(),
        }
    }
}
