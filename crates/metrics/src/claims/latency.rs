//! Claims about latency.

use super::claim::ClaimFinding::{self, Confirmed, NotTestable, Refuted};
use super::claim::{Claim, ClaimKind, Evidence, Step, TailShape, duration, quorum_list};
use crate::findings::LatencyTrend;
use crate::latency::change::{Direction, LatencyChange};
use crate::latency::pooled::PooledLatency;
use crate::rounds::AllRounds;
use labctl_core::data::{Correlation, Exclusion};
use labctl_text::capitalized;

const NOTHING_TO_COMPARE: &str = "Too few quorums can be compared to test this hypothesis.";
const NO_EXTREMES: &str = "These runs do not allow a comparison of W = 1 with W = N.";

impl From<&LatencyChange> for Step {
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

/// Formats the size of a change, e.g. "167 ms (95% CI 120 to 214 ms)".
fn amount(change: &LatencyChange) -> String {
    let value = duration(change.rise.value_ms);
    match (change.rise.interval_ms.lower.map(duration), change.rise.interval_ms.upper.map(duration)) {
        (Some(lower), Some(upper)) if lower != upper => {
            format!("{value} (95% CI {} to {upper})", lower.trim_end_matches(" ms"))
        }
        _ => value,
    }
}

/// States a change, and why it is not a rise if it is not.
fn describe(change: &LatencyChange) -> String {
    let quorums = format!("From W = {} to W = {}", change.from, change.to);
    let verb = if change.rose_without_interval() { "rose" } else { "changed" };
    let changed = format!("{quorums}, the mean {verb} by {}", amount(change));
    if let Some(explained_ms) = change.explained_ms {
        let explained = duration(explained_ms);
        return format!(
            "{changed}, but the delays explain only {explained}. Load on the machine could explain the rest."
        );
    }
    match change.direction {
        Direction::Rise => format!("{quorums}, the mean rose by {}.", amount(change)),
        Direction::Equal => format!("{quorums}, the mean did not change."),
        Direction::Unclear => format!("{changed}, which is within sampling noise."),
        Direction::NoRise => match change.predicted_rise_ms {
            Some(predicted_ms) => {
                format!("{changed}, whereas the injected delays and any timeouts predict {}.", duration(predicted_ms))
            }
            None => format!("{changed}."),
        },
        Direction::Unknown => {
            let reason = capitalized(change.correlation.unwrap_or(Correlation::Consecutive).reason());
            if change.has_several_rounds {
                format!("{changed}. {reason}, and these rounds do not give a confidence interval.")
            } else {
                format!("{changed}. {reason}, so a confidence interval requires independent rounds (`--rounds`).")
            }
        }
    }
}

/// Names the quorums whose latency is not used, with a leading space.
fn exclusions(experiment: &AllRounds<'_>) -> String {
    let mut text = String::new();
    for exclusion in [Exclusion::Interrupted, Exclusion::MostFailed, Exclusion::TooFewWrites] {
        let excluded = experiment.latencies().iter().filter(|latency| latency.exclusion == Some(exclusion));
        let quorums: Vec<u32> = excluded.map(|latency| latency.quorum).collect();
        if !quorums.is_empty() {
            text += &format!(" Latency at {} is excluded because {}.", quorum_list(&quorums), exclusion.reason());
        }
    }
    text
}

const fn verdict(change: &LatencyChange) -> ClaimFinding {
    match change.direction {
        Direction::Rise => Confirmed,
        Direction::Equal | Direction::NoRise => Refuted,
        Direction::Unknown | Direction::Unclear => NotTestable,
    }
}

fn claim(statement: &'static str, finding: ClaimFinding, sentence: String, changes: &[LatencyChange]) -> Claim {
    Claim {
        kind: ClaimKind::MeanLatency,
        statement,
        finding,
        sentence,
        evidence: Evidence::Steps { steps: changes.iter().map(Step::from).collect() },
    }
}

pub(super) fn rises(experiment: &AllRounds<'_>) -> Claim {
    const STATEMENT: &str = "Latency rises with the write quorum W";
    let Some(LatencyTrend { whole, steps }) = experiment.latency_trend() else {
        return claim(STATEMENT, NotTestable, format!("{NOTHING_TO_COMPARE}{}", exclusions(experiment)), &[]);
    };
    let mut sentence = describe(&whole);
    let smallest = steps.iter().min_by(|a, b| a.rise.value_ms.total_cmp(&b.rise.value_ms));
    if let Some(step) = smallest
        && steps.len() > 1
    {
        sentence += &format!(" The smallest step, from W = {} to W = {}, is {}.", step.from, step.to, amount(step));
    }
    claim(STATEMENT, verdict(&whole), sentence + &exclusions(experiment), &steps)
}

/// The latencies at W = 1 and above. The lab's hypotheses on extremes and tails assume that a write waits for a follower.
fn synchronous<'a>(experiment: &'a AllRounds<'_>) -> Vec<&'a PooledLatency> {
    experiment.comparable().into_iter().filter(|latency| latency.quorum > 0).collect()
}

pub(super) fn extremes(experiment: &AllRounds<'_>) -> Claim {
    const STATEMENT: &str = "W = 1 has the lowest latency and W = N the highest";
    let (latencies, followers) = (synchronous(experiment), experiment.first.followers());
    let (lowest, between, highest) = match latencies.as_slice() {
        [lowest, between @ .., highest] if (lowest.quorum, highest.quorum) == (1, followers) => {
            (lowest, between, highest)
        }
        _ => return claim(STATEMENT, NotTestable, format!("{NO_EXTREMES}{}", exclusions(experiment)), &[]),
    };
    let whole = experiment.change(lowest, highest);
    let mut changes: Vec<_> = between.iter().map(|latency| experiment.change(lowest, latency)).collect();
    changes.push(whole);
    changes.extend(between.iter().map(|latency| experiment.change(latency, highest)));

    let mut sentence = describe(&whole);
    let mut finding = verdict(&whole);
    if finding == Confirmed {
        // A tie leaves W = 1 the lowest and W = N the highest.
        let fall = changes.iter().find(|change| change.rise.interval_ms.upper.is_some_and(|upper| upper < 0.0));
        let doubt = changes.iter().find(|change| !matches!(change.direction, Direction::Rise | Direction::Equal));
        if let Some(change) = fall.or(doubt) {
            finding = if fall.is_some() { Refuted } else { NotTestable };
            sentence += &format!(" {}", describe(change));
        } else if !between.is_empty() {
            let quorums: Vec<u32> = between.iter().map(|latency| latency.quorum).collect();
            sentence += &format!(" The mean at {} was between these two.", quorum_list(&quorums));
        }
    }
    if experiment.first.at(0).is_some() {
        sentence += " W = 0 waits for no follower and is not part of this hypothesis.";
    }
    claim(STATEMENT, finding, sentence + &exclusions(experiment), &changes)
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
    let (finding, sentence) = match shapes.as_slice() {
        _ if ends.is_empty() => (NotTestable, NOTHING_TO_COMPARE.to_owned()),
        [low, high] => evaluate_tails(low, high, ends.iter().filter_map(|latency| latency.correlation).min()),
        _ => (NotTestable, "The median latency is zero, so it cannot be compared with the tail.".to_owned()),
    };
    let statement = "The tail dominates at high W: a typical write is about as slow as the slowest followers";
    Claim { kind: ClaimKind::Tails, statement, finding, sentence, evidence: Evidence::Tails { shapes } }
}

fn evaluate_tails(low: &TailShape, high: &TailShape, correlation: Option<Correlation>) -> (ClaimFinding, String) {
    let numbers = format!(
        "The median is {:.0}% of p95 at W = {} and {:.0}% at W = {}.",
        low.median_to_p95 * 100.0,
        low.quorum,
        high.median_to_p95 * 100.0,
        high.quorum
    );
    let shapes = [low, high];
    if shapes.iter().all(|shape| shape.median_ms == shape.p99_ms) {
        (NotTestable, format!("{numbers} The latencies have no tail."))
    } else if let Some(correlation) = correlation {
        (
            NotTestable,
            format!("{numbers} {}, so percentiles have no confidence interval.", capitalized(correlation.reason())),
        )
    } else if low.is_wider_than(high) {
        (Confirmed, numbers)
    } else if high.is_wider_than(low) {
        (Refuted, numbers)
    } else if shapes.iter().any(|shape| shape.median_to_p95_low.is_none() || shape.median_to_p95_high.is_none()) {
        (NotTestable, format!("{numbers} There are too few writes for a confidence interval of p95."))
    } else {
        (NotTestable, format!("{numbers} The confidence intervals overlap."))
    }
}
