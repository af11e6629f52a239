//! Claims about latency.

use super::claim::ClaimFinding::{self, Confirmed, NotTestable, Refuted};
use super::claim::{Claim, ClaimEvidence, ClaimKind, LatencyStep, TailShape};
use super::grounds::{Grounds, TailObstacle};
use crate::findings::LatencyTrend;
use crate::latency::change::{Direction, LatencyChange};
use crate::latency::pooled::PooledLatency;
use crate::rounds::AllRounds;

impl From<&LatencyChange> for LatencyStep {
    fn from(change: &LatencyChange) -> Self {
        Self {
            from: change.from,
            to: change.to,
            is_paired: change.is_paired,
            is_dependent: change.correlation.is_some(),
            from_mean_ms: change.means_ms[0],
            to_mean_ms: change.means_ms[1],
            rise: change.rise,
            predicted_rise_ms: change.predicted_rise_ms,
        }
    }
}

const fn verdict(change: &LatencyChange) -> ClaimFinding {
    match change.direction {
        Direction::Rise => Confirmed,
        Direction::Equal | Direction::NoRise => Refuted,
        Direction::Unknown | Direction::Unclear => NotTestable,
    }
}

fn claim(kind: ClaimKind, finding: ClaimFinding, grounds: Grounds, changes: &[LatencyChange]) -> Claim {
    Claim {
        kind,
        finding,
        grounds,
        evidence: ClaimEvidence::Steps { steps: changes.iter().map(LatencyStep::from).collect() },
    }
}

pub(super) fn rises(experiment: &AllRounds<'_>) -> Claim {
    let Some(LatencyTrend { whole, steps }) = experiment.latency_trend() else {
        return claim(ClaimKind::LatencyRises, NotTestable, Grounds::MissingQuorums, &[]);
    };
    let smallest = steps.iter().copied().min_by(|a, b| a.rise.value_ms.total_cmp(&b.rise.value_ms));
    let smallest_step = if steps.len() > 1 { smallest } else { None };
    let grounds = Grounds::Changes { changes: vec![whole], smallest_step, between: Vec::new() };
    claim(ClaimKind::LatencyRises, verdict(&whole), grounds, &steps)
}

/// The latencies at W = 1 and above. The lab's hypotheses on extremes and tails assume that a write waits for a follower.
fn synchronous<'a>(experiment: &'a AllRounds<'_>) -> Vec<&'a PooledLatency> {
    experiment.comparable().into_iter().filter(|latency| latency.quorum > 0).collect()
}

pub(super) fn extremes(experiment: &AllRounds<'_>) -> Claim {
    let (latencies, followers) = (synchronous(experiment), experiment.first.followers());
    let (lowest, between, highest) = match latencies.as_slice() {
        [lowest, between @ .., highest] if (lowest.quorum, highest.quorum) == (1, followers) => {
            (lowest, between, highest)
        }
        _ => return claim(ClaimKind::LatencyExtremes, NotTestable, Grounds::MissingQuorums, &[]),
    };
    let whole = experiment.change(lowest, highest);
    let mut changes: Vec<_> = between.iter().map(|latency| experiment.change(lowest, latency)).collect();
    changes.push(whole);
    changes.extend(between.iter().map(|latency| experiment.change(latency, highest)));

    let mut decisive = vec![whole];
    let mut shown_between = Vec::new();
    let mut finding = verdict(&whole);
    if finding == Confirmed {
        // A tie leaves W = 1 the lowest and W = N the highest.
        let fall = changes.iter().find(|change| change.rise.interval_ms.upper.is_some_and(|upper| upper < 0.0));
        let doubt = changes.iter().find(|change| !matches!(change.direction, Direction::Rise | Direction::Equal));
        if let Some(change) = fall.or(doubt) {
            finding = if fall.is_some() { Refuted } else { NotTestable };
            decisive.push(*change);
        } else {
            shown_between.extend(between.iter().map(|latency| latency.quorum));
        }
    }
    let grounds = Grounds::Changes { changes: decisive, smallest_step: None, between: shown_between };
    claim(ClaimKind::LatencyExtremes, finding, grounds, &changes)
}

fn ratio(a: f64, b: f64) -> Option<f64> {
    (b > 0.0).then(|| a / b)
}

impl TailShape {
    fn new(latency: &PooledLatency) -> Option<Self> {
        let PooledLatency { median, p95, p99, .. } = latency;
        Some(Self {
            quorum: latency.quorum,
            n: latency.mean.n,
            is_dependent: latency.correlation.is_some(),
            median_ms: median.value_ms,
            p95_ms: p95.value_ms,
            p99_ms: p99.value_ms,
            median_to_p95: ratio(median.value_ms, p95.value_ms)?,
            median_to_p95_low: median.interval_ms.lower.zip(p95.interval_ms.upper).and_then(|(a, b)| ratio(a, b)),
            median_to_p95_high: median.interval_ms.upper.zip(p95.interval_ms.lower).and_then(|(a, b)| ratio(a, b)),
            p99_to_median: ratio(p99.value_ms, median.value_ms)?,
        })
    }

    /// Whether the median is significantly further below p95 than in `other`.
    fn is_wider_than(&self, other: &Self) -> bool {
        self.median_to_p95_high.zip(other.median_to_p95_low).is_some_and(|(own, other)| own < other)
    }
}

/// Evaluates "the tail dominates": slow followers determine a typical write's latency, so the median approaches the
/// high percentiles.
pub(super) fn tails(experiment: &AllRounds<'_>) -> Claim {
    let ends = match synchronous(experiment).as_slice() {
        [lowest, .., highest] => vec![*lowest, *highest],
        _ => Vec::new(),
    };
    let shapes: Vec<TailShape> = ends.iter().filter_map(|latency| TailShape::new(latency)).collect();
    let (finding, grounds) = match shapes.as_slice() {
        _ if ends.is_empty() => (NotTestable, Grounds::MissingQuorums),
        [low, high] => {
            let outcome = compare_tails(low, high);
            let correlation = ends.iter().filter_map(|latency| latency.correlation).min();
            (outcome.unwrap_or(NotTestable), Grounds::Tails { obstacle: outcome.err(), correlation })
        }
        _ => (NotTestable, Grounds::ZeroMedian),
    };
    Claim { kind: ClaimKind::Tails, finding, grounds, evidence: ClaimEvidence::Tails { shapes } }
}

fn compare_tails(low: &TailShape, high: &TailShape) -> Result<ClaimFinding, TailObstacle> {
    let shapes = [low, high];
    if shapes.iter().all(|shape| shape.median_ms == shape.p99_ms) {
        Err(TailObstacle::NoTail)
    } else if shapes.iter().any(|shape| shape.is_dependent) {
        Err(TailObstacle::Correlated)
    } else if low.is_wider_than(high) {
        Ok(Confirmed)
    } else if high.is_wider_than(low) {
        Ok(Refuted)
    } else if shapes.iter().any(|shape| shape.median_to_p95_low.is_none() || shape.median_to_p95_high.is_none()) {
        Err(TailObstacle::TooFewWrites)
    } else {
        Err(TailObstacle::Overlap)
    }
}
