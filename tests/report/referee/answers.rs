//! Checks that the summary gives the lab's three answers, and that the raw files, the conclusions and the table of
//! hypotheses agree with them.

use super::Pages;
use super::hypotheses::{check_mechanism, median_to_p95};
use super::raw::{Level, Results, Run};
use super::sentences::{ends, is_rise_evident};
use super::text::{self, assert_number, fields, integers};

/// The beginning of each possible answer on latency, and whether it states a rise.
const LATENCY: [(&str, bool); 6] = [
    ("Latency rose because a write waits for the W-th fastest follower, so a larger W waits for slower ones", true),
    ("By design, a write waits for the W-th fastest follower, so a larger W waits for slower ones", true),
    ("A write waits for the W-th fastest follower", false),
    ("The leader waits for no follower, so the replication delay does not affect latency", false),
    ("In theory, a larger W waits for slower followers, but these runs do not show a clear rise in latency", false),
    (
        "These runs cannot show how latency depends on W, because that requires two values of W with enough successful writes",
        false,
    ),
];

/// Each answer on W = N, with its conclusion and the verdicts that the table of hypotheses may give.
const FULL_QUORUM: [(&str, &str, &[&str]); 4] = [
    ("W = N does not guarantee consistency here: ", "is refuted", &["refuted", "observed but not guaranteed"]),
    ("W = N guarantees consistency here, because ", "holds in this configuration", &["confirmed"]),
    ("W = N should guarantee consistency here because, as configured, ", "should hold", &["observed but inconclusive"]),
    (
        "These runs do not show whether W = N guarantees consistency: ",
        "remains open",
        &["inconclusive", "observed but inconclusive"],
    ),
];

const HYPOTHESIS: &str = "The hypothesis that W = N guarantees consistency ";

pub(super) fn check(results: &Results, pages: &Pages) {
    let summary = text::section(&pages.report, "Summary");
    let conclusions = text::section(&pages.report, "Conclusions");
    let hypotheses = text::table(text::section(&pages.details, "The lab's hypotheses"));
    let verdicts: Vec<&str> = hypotheses.iter().map(|row| row.cell("Verdict")).collect();
    for sentence in text::sentences(conclusions) {
        let is_repeated = text::sentences(summary).contains(&sentence);
        assert!(!is_repeated || results.case.fault.is_some(), "the conclusions repeat: {sentence}");
    }
    assert_eq!(conclusions.contains("The tail dominated"), verdicts[2] == "confirmed", "{conclusions}");
    assert_eq!(conclusions.contains("that the tail dominates"), verdicts[2].starts_with("observed"), "{conclusions}");
    assert_eq!(conclusions.contains("the median was"), tail_ends(results).is_some(), "{conclusions}");
    let full_quorum = FULL_QUORUM.iter().find(|(_, end, _)| conclusions.contains(&format!("{HYPOTHESIS}{end}")));
    let (answer, _, allowed) = full_quorum.expect(conclusions);
    assert!(allowed.contains(&verdicts[4]), "{verdicts:?}: {conclusions}");
    if verdicts[5].starts_with("necessary") {
        assert_eq!(verdicts[5] == "necessary and sufficient", verdicts[4] == "confirmed", "{verdicts:?}");
        assert_eq!(verdicts[5] == "necessary, but not sufficient", answer.contains("does not"), "{verdicts:?}");
    }
    if results.levels.iter().flat_map(|level| &level.runs).any(|run| !run.faults.is_empty()) {
        return;
    }
    assert!(summary.contains(&format!("\n- {answer}")), "{summary}");
    let latency: Vec<_> = LATENCY.iter().filter(|(start, _)| summary.contains(&format!("\n- {start}"))).collect();
    assert!(matches!(latency[..], [(_, rises)] if *rises == (verdicts[0] == "confirmed")), "{verdicts:?}: {summary}");
    // `sentences` requires the cause of divergence, and `causes` the cause of each match.
    let is_compared = results.levels.iter().any(|level| level.divergence().is_some());
    assert_eq!(summary.contains("Whether the followers matched is unknown"), !is_compared, "{summary}");
}

/// Checks one sentence of an answer. Returns false for any other sentence.
pub(super) fn check_sentence(results: &Results, sentence: &str) -> bool {
    let support =
        latency(results, sentence).or_else(|| tail(results, sentence)).or_else(|| full_quorum(results, sentence));
    assert_ne!(support, Some(false), "the raw files contradict: {sentence}");
    support.is_some()
}

fn latency(results: &Results, sentence: &str) -> Option<bool> {
    let case = &results.case;
    let rose = ends(results).is_some_and(|(low, high)| high.mean_ms() > low.mean_ms());
    let has_equal_delays = case.delay.contains("constant") && !case.has_graded_delays;
    if let Some([low_ms, low, high_ms, high]) =
        fields(sentence, "The injected delays predict {} ms at W = {} and {} ms at W = {}")
    {
        for (printed, quorum) in [(low_ms, low), (high_ms, high)] {
            if let Some(predicted_ms) = predicted_mean_ms(results, results.at(quorum)) {
                assert_number(printed, predicted_ms, sentence);
            }
        }
        return Some(rose);
    }
    Some(match sentence {
        _ if sentence == LATENCY[0].0 || sentence == LATENCY[1].0 => rose,
        _ if sentence == LATENCY[3].0 => case.quorums == [0],
        _ if sentence == LATENCY[4].0 => ends(results).is_some() && !is_rise_evident(results),
        _ if sentence == LATENCY[5].0 => ends(results).is_none(),
        "A write waits for the W-th fastest follower"
        | "Here that follower has the same delay at every W, so the theory predicts no rise in latency"
        | "With these delays, the wait for a quorum does not depend on W" => has_equal_delays,
        "The means agree with this theory" | "The wait for the W-th fastest follower explains the means" => {
            rose && results.comparable().iter().all(|level| is_near_prediction(results, level))
        }
        _ => return None,
    })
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
    let (Some(predicted_ms), Some((min_ms, max_ms))) =
        (predicted_mean_ms(results, level), results.case.delay_range_ms())
    else {
        return true;
    };
    let error_ms = 4.0 * 0.3 * (max_ms - min_ms) / (level.acknowledged() as f64).sqrt();
    // Late writes of an open loop add to the latency.
    results.case.pacing == "open" || (level.mean_ms() - predicted_ms).abs() <= error_ms + 0.01
}

fn tail_ends(results: &Results) -> Option<[&Level; 2]> {
    let waiting: Vec<&Level> = results.comparable().into_iter().filter(|level| level.quorum > 0).collect();
    let [low, .., high] = waiting[..] else { return None };
    if low.quantile_ms(0.5) > 0.0 && high.quantile_ms(0.5) > 0.0 { Some([low, high]) } else { None }
}

fn tail(results: &Results, sentence: &str) -> Option<bool> {
    if sentence == "The replication delays are enough to explain the tail, without timeouts or overhead" {
        let longest_ms = results.case.delay_range_ms().map_or(f64::INFINITY, |(_, max_ms)| max_ms);
        let is_explained = |level: &Level| level.failed() == 0 && level.quantile_ms(0.95) <= 1.05 * longest_ms;
        return Some(results.levels.iter().all(|level| is_explained(level) && !level.has_lost_messages()));
    }
    let [claim, low_share, low, high_share, high] =
        fields(sentence, "{}: the median was {}% of p95 at W = {} and {}% at W = {}")?;
    let [first, last] = tail_ends(results).expect(sentence);
    assert_eq!([integers(low), integers(high)], [[first.quorum], [last.quorum]], "{sentence}");
    assert_number(low_share, 100.0 * median_to_p95(first), sentence);
    assert_number(high_share, 100.0 * median_to_p95(last), sentence);
    let change = median_to_p95(last) - median_to_p95(first);
    match claim {
        "The tail dominated at high W, where a typical write was closer to the slowest ones"
        | "These runs suggest, but do not establish, that the tail dominates at high W" => Some(change > 0.0),
        "These runs do not show a dominant tail at high W" => Some(change < 1e-6),
        _ => None,
    }
}

fn full_quorum(results: &Results, sentence: &str) -> Option<bool> {
    let case = &results.case;
    let at_n = results.levels.iter().find(|level| level.quorum == case.followers as usize);
    let has_matched = at_n.is_some_and(Level::has_matched);
    let can_race = case.order == "arrival" && case.link == "independent" && case.keys < case.writes;
    if let Some(reason) = FULL_QUORUM[1..3].iter().find_map(|(start, ..)| sentence.strip_prefix(start)) {
        check_mechanism(results, reason);
        let is_complete =
            at_n.is_some_and(|level| level.overwritten() == 0 && (level.failed() == 0 || !case.is_users_node));
        return Some(has_matched && is_complete && sentence.contains("should") == case.is_users_node);
    }
    if let Some(reason) = sentence.strip_prefix(FULL_QUORUM[0].0) {
        let level = at_n.expect(sentence);
        if let Some([quorum, divergent, compared]) = fields(reason, "even at W = {}, {} of {} values diverged") {
            let counts = (integers(divergent)[0], integers(compared)[0]);
            return Some(
                integers(quorum) == [level.quorum] && level.has_diverged() && level.divergence() == Some(counts),
            );
        }
        if let Some([quorum, _]) = fields(reason, "at W = {}, {} simulated runs diverged") {
            return Some(has_matched && integers(quorum) == [level.quorum] && case.fault.is_none());
        }
        assert_eq!(integers(reason), [level.quorum], "{sentence}");
        if reason.ends_with("older writes temporarily replaced newer ones") {
            return Some(has_matched && level.overwritten() > 0);
        }
        return Some(has_matched && reason.starts_with("the race that appeared") && case.is_users_node && can_race);
    }
    if let Some(reason) = sentence.strip_prefix(FULL_QUORUM[3].0) {
        assert_eq!(integers(reason), [case.followers as usize], "{sentence}");
        return Some(match at_n {
            None => reason.ends_with("was not run"),
            Some(level) if level.divergence().is_none() => reason.ends_with("could not be compared"),
            Some(level) => {
                has_matched && reason.starts_with("no value") && (case.is_users_node || level.overwritten() == 0)
            }
        });
    }
    match sentence.strip_prefix(HYPOTHESIS).unwrap_or(sentence) {
        "is refuted" => Some(at_n.is_some_and(|level| level.divergence().is_some())),
        "remains open" => Some(!at_n.is_some_and(Level::has_diverged)),
        "holds in this configuration, but the quorum alone would not be enough" => {
            Some(has_matched && at_n.is_some_and(|level| level.sum(Run::lost_messages) == 0))
        }
        "should hold in this configuration, but the quorum alone would not be enough" => Some(has_matched),
        _ => None,
    }
}
