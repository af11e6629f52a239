//! Claims about latency.

use super::claim::ClaimFinding::{self, Confirmed, NotTestable, Refuted};
use super::claim::{Claim, Evidence, Step, TailShape};
use crate::figures::ExperimentFigures;
use crate::run_figures::RunFigures;
use crate::statistics::descriptive::Difference;

/// The result of one [`Step`]. With several steps, the variant listed first decides the claim.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Direction {
    /// Latencies are correlated, so one run per quorum is inconclusive.
    Dependent,
    /// The mean falls, or fails to rise as predicted.
    NoRise,
    /// The difference is within sampling noise.
    Unclear,
    /// The increase is statistically significant.
    Rise,
}

impl Step {
    fn between(experiment: &ExperimentFigures, from: &RunFigures, to: &RunFigures) -> Option<Self> {
        let pair = experiment.pair(from.quorum(), to.quorum());
        let paired = pair.filter(|pair| pair.other_delays == 0).and_then(|pair| {
            let mean = pair.mean?;
            let rise = Difference { value_ms: mean.value_ms, interval_ms: mean.interval_ms };
            Some((pair.from_mean_ms?, pair.to_mean_ms?, rise))
        });
        let unpaired = || {
            let (from_mean, to_mean) = (from.latency.mean?, to.latency.mean?);
            Some((from_mean.value_ms, to_mean.value_ms, to_mean.above(&from_mean)))
        };
        let (from_mean_ms, to_mean_ms, rise) = paired.or_else(unpaired)?;
        let predicted = from.latency.predicted.zip(to.latency.predicted);
        Some(Self {
            from: from.quorum(),
            to: to.quorum(),
            is_paired: paired.is_some(),
            is_dependent: [from, to].iter().any(|run| is_correlated(run)),
            from_mean_ms,
            to_mean_ms,
            rise,
            predicted_rise_ms: predicted.map(|(from, to)| to.mean_ms - from.mean_ms),
        })
    }

    fn direction(&self) -> Direction {
        if self.is_dependent {
            return Direction::Dependent;
        }
        let (Some(low), Some(high)) = (self.rise.interval_ms.lower, self.rise.interval_ms.upper) else {
            return Direction::Unclear;
        };
        // Sampling noise can leave a step slightly below the prediction, but very rarely below half of it.
        let threshold_ms = self.predicted_rise_ms.unwrap_or(0.0).max(0.0) / 2.0;
        if low > 0.0 {
            Direction::Rise
        } else if high < threshold_ms {
            Direction::NoRise
        } else {
            Direction::Unclear
        }
    }

    /// Formats the step, e.g. "from W = 1 (168.2 ms) to W = 2 (335.0 ms)".
    fn phrase(&self) -> String {
        format!("from W = {} ({:.1} ms) to W = {} ({:.1} ms)", self.from, self.from_mean_ms, self.to, self.to_mean_ms)
    }

    /// Formats the increase, e.g. "166.8 ms (95% CI 120.1 to 213.5)".
    fn rise_phrase(&self) -> String {
        match (self.rise.interval_ms.lower, self.rise.interval_ms.upper) {
            (Some(low), Some(high)) => format!("{:.1} ms (95% CI {low:.1} to {high:.1})", self.rise.value_ms),
            _ if self.is_dependent => format!("{:.1} ms (no confidence interval)", self.rise.value_ms),
            _ => format!("{:.1} ms (too few writes for a confidence interval)", self.rise.value_ms),
        }
    }
}

/// The runs with W from 1 to N that have at least one acknowledged write.
fn tested(experiment: &ExperimentFigures) -> Vec<&RunFigures> {
    let within = 1..=experiment.followers();
    experiment.runs.iter().filter(|run| within.contains(&run.quorum()) && run.latency.n > 0).collect()
}

/// Whether the run's latencies are correlated, which is always assumed when the CPUs are saturated.
fn is_correlated(run: &RunFigures) -> bool {
    run.latency.dependence.is_dependent || is_machine_saturated(run)
}

fn is_machine_saturated(run: &RunFigures) -> bool {
    run.load.and_then(|load| load.driver?.is_machine_saturated) == Some(true)
}

/// Explains why correlated latencies make the comparison of two quorums inconclusive.
fn inconclusive_reason(runs: &[&RunFigures], quorums: [u32; 2]) -> &'static str {
    let mut compared = runs.iter().filter(|run| quorums.contains(&run.quorum()));
    if compared.clone().any(|run| is_machine_saturated(run)) {
        "The machine's CPUs were saturated, so the result is inconclusive."
    } else if compared.any(|run| run.load.is_some_and(|load| load.is_saturated == Some(true))) {
        "Under this load, latencies are correlated and vary more between runs than a single run suggests, so one run \
         per quorum is inconclusive."
    } else {
        "The latencies of consecutive writes are correlated, so one run per quorum is inconclusive."
    }
}

const NOTHING_TO_COMPARE: &str = "Latency was not measured at all the quorums needed to test this claim.";

/// Evaluates a claim that every step is an increase. `explain` produces the explanation if the claim is confirmed.
fn evaluate(
    statement: &'static str,
    runs: &[&RunFigures],
    steps: Vec<Step>,
    explain: impl Fn(&[Step]) -> String,
) -> Claim {
    let (finding, sentence) = match steps.iter().min_by_key(|step| step.direction()) {
        None => (NotTestable, NOTHING_TO_COMPARE.to_owned()),
        Some(decisive) => {
            let (step, rise) = (decisive.phrase(), decisive.rise_phrase());
            match decisive.direction() {
                Direction::Dependent => {
                    let why = inconclusive_reason(runs, [decisive.from, decisive.to]);
                    (NotTestable, format!("{why} The measured difference {step} is {rise}."))
                }
                Direction::NoRise => {
                    let theory = decisive.predicted_rise_ms.map(|rise| format!("; the model predicts {rise:.1} ms"));
                    let theory = theory.unwrap_or_default();
                    (Refuted, format!("Mean latency does not rise {step}: the difference is {rise}{theory}."))
                }
                Direction::Unclear => {
                    (NotTestable, format!("The difference {step} is {rise}, which is within sampling noise."))
                }
                Direction::Rise => (Confirmed, explain(&steps)),
            }
        }
    };
    Claim { statement, finding, sentence, evidence: Evidence::Steps { steps } }
}

pub(super) fn rises(experiment: &ExperimentFigures) -> Claim {
    let runs = tested(experiment);
    let steps = runs.windows(2).filter_map(|pair| Step::between(experiment, pair[0], pair[1])).collect();
    evaluate("Latency rises with the write quorum W", &runs, steps, |steps| {
        let smallest = steps.iter().min_by(|a, b| a.rise.value_ms.total_cmp(&b.rise.value_ms));
        let ends = steps.first().zip(steps.last());
        format!(
            "Mean latency rises at every step{}; the smallest step is {}.",
            // Each step uses its own set of paired writes, so the first and last means are not comparable.
            ends.map_or_else(String::new, |(first, last)| format!(" from W = {} to W = {}", first.from, last.to)),
            smallest.map_or_else(String::new, |step| format!("{}, {}", step.phrase(), step.rise_phrase())),
        )
    })
}

pub(super) fn extremes(experiment: &ExperimentFigures) -> Claim {
    let runs = tested(experiment);
    let followers = experiment.followers();
    let at = |quorum: u32| runs.iter().copied().find(|run| run.quorum() == quorum);
    let steps = match (at(1), at(followers)) {
        (Some(lowest), Some(highest)) if followers > 1 => {
            let from_lowest =
                runs.iter().filter(|run| run.quorum() > 1).filter_map(|run| Step::between(experiment, lowest, run));
            let between = runs.iter().filter(|run| (2..followers).contains(&run.quorum()));
            from_lowest.chain(between.filter_map(|run| Step::between(experiment, run, highest))).collect()
        }
        _ => Vec::new(),
    };
    evaluate("W = 1 has the lowest latency and W = N the highest", &runs, steps, |steps| {
        let whole = steps.iter().find(|step| (step.from, step.to) == (1, followers));
        let phrase = whole.map_or_else(String::new, |step| format!("{}, by {}", step.phrase(), step.rise_phrase()));
        format!(
            "Of the {} quorums tested, W = 1 is the fastest and W = {followers} the slowest. Mean latency rises \
         {phrase}.",
            runs.len()
        )
    })
}

impl TailShape {
    fn from_run(run: &RunFigures) -> Option<Self> {
        let (median, p95, p99) = (run.latency.median?, run.latency.p95?, run.latency.p99?);
        let ratio = |a: f64, b: f64| (b > 0.0).then(|| a / b);
        Some(Self {
            quorum: run.quorum(),
            n: run.latency.n,
            is_dependent: is_correlated(run),
            median_ms: median.value_ms,
            p95_ms: p95.value_ms,
            p99_ms: p99.value_ms,
            median_to_p95: ratio(median.value_ms, p95.value_ms)?,
            median_to_p95_low: median.interval_ms.lower.zip(p95.interval_ms.upper).and_then(|(a, b)| ratio(a, b)),
            median_to_p95_high: median.interval_ms.upper.zip(p95.interval_ms.lower).and_then(|(a, b)| ratio(a, b)),
            p99_to_median: ratio(p99.value_ms, median.value_ms)?,
        })
    }
}

/// Evaluates "the tail dominates": slow followers determine a typical write's latency, so the median approaches the
/// high percentiles.
pub(super) fn tails(experiment: &ExperimentFigures) -> Claim {
    let runs = tested(experiment);
    let shapes: Vec<TailShape> = match runs.as_slice() {
        [lowest, .., highest] => [lowest, highest].into_iter().filter_map(|run| TailShape::from_run(run)).collect(),
        _ => Vec::new(),
    };
    let (finding, sentence) = match shapes.as_slice() {
        [low, high] => evaluate_tails(low, high, inconclusive_reason(&runs, [low.quorum, high.quorum])),
        _ => (NotTestable, NOTHING_TO_COMPARE.to_owned()),
    };
    let statement = "The tail dominates at high W: a typical write is about as slow as the slowest followers";
    Claim { statement, finding, sentence, evidence: Evidence::Tails { shapes } }
}

fn evaluate_tails(low: &TailShape, high: &TailShape, inconclusive_reason: &str) -> (ClaimFinding, String) {
    let apart = |below: Option<f64>, above: Option<f64>| below.zip(above).is_some_and(|(below, above)| below < above);
    let numbers = format!(
        "the median is {:.0}% of p95 at W = {} and {:.0}% at W = {}",
        low.median_to_p95 * 100.0,
        low.quorum,
        high.median_to_p95 * 100.0,
        high.quorum
    );
    let unbounded = |shape: &&TailShape| shape.median_to_p95_low.is_none() || shape.median_to_p95_high.is_none();
    if low.is_dependent || high.is_dependent {
        (NotTestable, format!("{inconclusive_reason} In these runs, {numbers}."))
    } else if apart(low.median_to_p95_high, high.median_to_p95_low) {
        let text = format!(
            "The median approaches the tail as W rises: {numbers}. The relative spread also narrows: p99 is {:.1} \
             times the median at W = {} and {:.1} times at W = {}.",
            low.p99_to_median, low.quorum, high.p99_to_median, high.quorum
        );
        (Confirmed, text)
    } else if apart(high.median_to_p95_high, low.median_to_p95_low) {
        (Refuted, format!("The median does not approach the tail as W rises: {numbers}."))
    } else if let Some(shape) = [low, high].into_iter().find(unbounded) {
        (
            NotTestable,
            format!("{} writes at W = {} are too few for a confidence interval: {numbers}.", shape.n, shape.quorum),
        )
    } else {
        (NotTestable, format!("The confidence intervals overlap: {numbers}."))
    }
}
