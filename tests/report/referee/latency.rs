//! Checks the findings on latency.

use labctl_metrics::{
    Claim, ClaimEvidence, ClaimFinding, ClaimKind, Direction, ExperimentAnalysis, LatencyChange, LatencyVerdict,
    PooledLatency,
};

use super::intervals::{half_width, half_widths};
use super::raw::{Level, Results, Run};
use super::{assert_close, claim};

/// Differences below this are floating-point error.
const ROUNDING_MS: f64 = 1e-6;

pub(super) fn check(results: &Results, analysis: &ExperimentAnalysis) {
    for level in &results.levels {
        let latency = analysis.latency_at(level.quorum as u32);
        assert_eq!(latency.is_none(), level.latencies_ms().is_empty());
        if let Some(latency) = latency {
            check_statistics(results, level, latency);
        }
        let is_late = analysis.rounds_at(level.quorum as u32).any(|run| run.late_writes().is_some());
        assert_eq!(is_late, level.runs.iter().any(Run::is_behind_schedule));
    }
    let comparable = results.comparable();
    assert_eq!(analysis.latency_trend.is_some(), comparable.len() > 1);
    if let Some(trend) = &analysis.latency_trend {
        check_change(results, &trend.whole, comparable[0], comparable[comparable.len() - 1]);
        assert_eq!(trend.steps.len(), comparable.len() - 1);
        for (step, [low, high]) in trend.steps.iter().zip(comparable.array_windows()) {
            check_change(results, step, low, high);
        }
    }
    let verdict = analysis.verdicts().latency;
    assert!(is_supported(results, verdict), "{verdict:?}");
}

fn check_statistics(results: &Results, level: &Level, latency: &PooledLatency) {
    assert_eq!((latency.mean.n as usize, latency.exclusion), (level.latencies_ms().len(), level.exclusion()));
    assert_close(latency.mean.value_ms, level.mean_ms());
    for (quantile, p) in [(latency.median, 0.5), (latency.p95, 0.95), (latency.p99, 0.99)] {
        assert_close(quantile.value_ms, level.quantile_ms(p));
    }
    // An interval without a standard error comes from the means of the rounds.
    if let (Some(upper), Some(_)) = (latency.mean.interval_ms.upper, latency.mean.standard_error_ms) {
        assert!(is_near(upper, level.mean_ms() + half_width(level)), "{latency:?}");
    }
    if let (Some(predicted), Some(expected_ms)) = (latency.predicted, predicted_mean_ms(results, level)) {
        assert!(is_near(predicted.mean_ms, expected_ms), "{latency:?}");
    }
    // A simulation has no overhead, apart from the queue of an open loop.
    if let Some(drawn_ms) = latency.drawn_mean_ms
        && results.case.pacing != "open"
    {
        assert!(is_near(drawn_ms, level.mean_ms() - f64::from(results.case.overhead_ms)), "{latency:?}");
    }
}

/// Allows for numerical integration, and for the rounding of each round's mean to a microsecond.
fn is_near(found: f64, expected: f64) -> bool {
    (found - expected).abs() <= 0.02 + 0.005 * expected.abs()
}

fn check_change(results: &Results, change: &LatencyChange, low: &Level, high: &Level) {
    assert_eq!([change.from as usize, change.to as usize], [low.quorum, high.quorum]);
    let rise = high.mean_ms() - low.mean_ms();
    assert_close(change.rise.value_ms, rise);
    let interval = change.rise.interval_ms.lower.zip(change.rise.interval_ms.upper);
    if let Some((lower, upper)) = interval.filter(|(lower, upper)| upper - lower > 0.01) {
        let widths = half_widths(results, low, high);
        let is_valid = widths.iter().any(|width| is_near(lower, rise - width) && is_near(upper, rise + width));
        assert!(is_valid, "the half-width should be one of {widths:?}: {change:?}");
    }
    let is_significant = interval.is_some_and(|(lower, _)| lower > 0.0);
    let is_right = match (change.direction, change.explained_ms) {
        (Direction::Rise, _) => rise > 0.0 && (is_significant || high.quantile_ms(0.5) > low.quantile_ms(0.95)),
        (Direction::Equal, _) => rise.abs() < 0.001,
        (Direction::NoRise, _) => interval.is_some() && !is_significant,
        (Direction::Unclear, Some(explained_ms)) => results.may_have_overhead() && explained_ms < 0.51 * rise,
        (Direction::Unclear, None) => interval.is_some_and(|(lower, upper)| lower <= 0.0 && upper >= 0.0),
        (Direction::Unknown, _) => interval.is_none(),
    };
    assert!(is_right, "{change:?}");
}

fn is_supported(results: &Results, verdict: LatencyVerdict) -> bool {
    let case = &results.case;
    let comparable = results.comparable();
    let [low, .., high] = comparable[..] else {
        return match verdict {
            LatencyVerdict::Asynchronous => case.quorums == [0],
            LatencyVerdict::Departs => case.pacing == "open",
            _ => verdict == LatencyVerdict::TooFewData && case.quorums != [0],
        };
    };
    let rose = high.mean_ms() > low.mean_ms();
    match verdict {
        LatencyVerdict::Follows => rose && comparable.iter().all(|level| is_near_prediction(results, level)),
        LatencyVerdict::Rises => rose,
        LatencyVerdict::EqualDelays => case.has_constant_delays() && !case.has_graded_delays,
        LatencyVerdict::NoRiseShown => !(high.is_wholly_slower_than(low) && results.is_separation_conclusive()),
        // Only the queue of an open loop adds to the simulated delays.
        LatencyVerdict::Departs => case.pacing == "open",
        LatencyVerdict::Limited | LatencyVerdict::Asynchronous | LatencyVerdict::TooFewData => false,
    }
}

/// `None` unless the closed form for independent uniform or constant delays applies.
fn predicted_mean_ms(results: &Results, level: &Level) -> Option<f64> {
    let case = &results.case;
    let (min_ms, max_ms) = case.delay_range_ms()?;
    if case.link == "ordered" || case.fault.is_some() || max_ms >= 1000.0 * case.timeout_s.min(case.request_timeout_s) {
        return None;
    }
    let rank = level.quorum as f64 / f64::from(case.followers + 1);
    Some(if level.quorum == 0 { 0.0 } else { min_ms + (max_ms - min_ms) * rank })
}

/// No order statistic of a uniform delay has a standard deviation above 0.3 of the range.
fn is_near_prediction(results: &Results, level: &Level) -> bool {
    let case = &results.case;
    let Some((predicted_ms, (min_ms, max_ms))) = predicted_mean_ms(results, level).zip(case.delay_range_ms()) else {
        return true;
    };
    let error_ms = 4.0 * 0.3 * (max_ms - min_ms) / (level.acknowledged() as f64).sqrt();
    // Late writes of an open loop add to the latency.
    case.pacing == "open" || (level.mean_ms() - f64::from(case.overhead_ms) - predicted_ms).abs() <= error_ms + 0.01
}

pub(super) fn check_claims(results: &Results, analysis: &ExperimentAnalysis) {
    let mut levels = results.comparable();
    let whole = if let [low, .., high] = levels[..] { vec![(low, high)] } else { Vec::new() };
    check_rises(results, &analysis.claims[0], &whole);
    levels.retain(|level| level.quorum > 0);
    check_rises(results, &analysis.claims[1], &extreme_steps(results, &levels));

    let tails = claim(analysis, ClaimKind::Tails);
    let ClaimEvidence::Tails { shapes } = &tails.evidence else { panic!("{tails:?}") };
    for shape in shapes {
        assert_close(shape.median_to_p95, median_to_p95(results.at(shape.quorum)));
    }
    let change = if let [low, .., high] = levels[..] { median_to_p95(high) - median_to_p95(low) } else { 0.0 };
    match tails.finding {
        ClaimFinding::Confirmed => assert!(change > 0.0),
        ClaimFinding::Refuted => assert!(change < 0.0),
        ClaimFinding::NotTestable => {}
    }
}

fn median_to_p95(level: &Level) -> f64 {
    level.quantile_ms(0.5) / level.quantile_ms(0.95)
}

/// The pairs of quorums that must not fall if W = 1 is the fastest and W = N the slowest.
fn extreme_steps<'a>(results: &Results, levels: &[&'a Level]) -> Vec<(&'a Level, &'a Level)> {
    match levels {
        [low, between @ .., high] if (low.quorum, high.quorum) == (1, results.case.followers as usize) => {
            between.iter().flat_map(|level| [(*low, *level), (*level, *high)]).chain([(*low, *high)]).collect()
        }
        _ => Vec::new(),
    }
}

/// The last pair is the whole range, which must rise. The others may be tied.
fn check_rises(results: &Results, claim: &Claim, steps: &[(&Level, &Level)]) {
    let rises: Vec<f64> = steps.iter().map(|(low, high)| high.mean_ms() - low.mean_ms()).collect();
    let rose = rises.last().is_some_and(|rise| *rise > ROUNDING_MS) && rises.iter().all(|rise| *rise > -ROUNDING_MS);
    let is_evident = rose && steps.iter().all(|(low, high)| high.is_wholly_slower_than(low));
    let is_right = match claim.finding {
        ClaimFinding::Confirmed => rose,
        ClaimFinding::Refuted => !steps.is_empty() && !is_evident && has_step_without_rise(claim),
        ClaimFinding::NotTestable => !(is_evident && results.is_separation_conclusive()),
    };
    assert!(is_right, "{claim:?}");
}

fn has_step_without_rise(claim: &Claim) -> bool {
    let ClaimEvidence::Steps { steps } = &claim.evidence else { return false };
    steps.iter().any(|step| step.rise.interval_ms.lower.is_none_or(|lower| lower <= ROUNDING_MS))
}

impl Results {
    /// Whether the machine was busy and the latency can exceed the prediction, although processing takes no time.
    fn may_have_overhead(&self) -> bool {
        let case = &self.case;
        case.is_machine_busy
            && (case.pacing == "open" || case.link == "ordered" || case.is_users_node || case.fault.is_some())
    }

    /// Whether a complete separation of two runs' latencies must be reported as a rise. A run on ordered links with
    /// random delays may contain only a few independent samples, and a run with a fault or a queue has no prediction.
    fn is_separation_conclusive(&self) -> bool {
        let case = &self.case;
        case.fault.is_none() && case.pacing != "open" && (case.link != "ordered" || case.has_constant_delays())
    }
}
