//! Checks that the summary gives the lab's three answers, and that the raw files, the conclusions and the table of
//! hypotheses agree with them.

use std::assert_matches;

use super::Pages;
use super::causes::simulated_divergence;
use super::hypotheses::{check_mechanism, median_to_p95};
use super::raw::{Level, Results, Run};
use super::sentences::{ends, is_rise_evident};
use super::text::{self, assert_number, fields, integers};

pub(super) const ROSE_WITHOUT_INTERVAL: &str = "In theory, a larger W waits for slower followers, and the mean did rise, but these \
    runs give no confidence interval for the rise";

/// The beginning of each possible answer on latency, and whether it confirms a rise.
const LATENCY: [(&str, bool); 8] = [
    ("Latency rose because a write waits for the W-th fastest follower, so a larger W waits for slower ones", true),
    ("By design, a write waits for the W-th fastest follower, so a larger W waits for slower ones", true),
    ("A write waits for the W-th fastest follower", false),
    ("The leader waits for no follower, so the replication delay does not affect latency", false),
    ("In theory, a larger W waits for slower followers, but these runs do not show a clear rise in latency", false),
    (
        "These runs cannot show how latency depends on W, because that requires two values of W with enough successful writes",
        false,
    ),
    ("In theory, a larger W waits for slower followers, but the delays explain only", false),
    (ROSE_WITHOUT_INTERVAL, false),
];

const NO: &str = "W = N does not by itself guarantee consistency";
const NOT_SHOWN: &str = "These runs do not show whether W = N by itself guarantees consistency";
const HYPOTHESIS: &str = "The hypothesis that W = N by itself guarantees consistency is {}";

/// The summary's words before the evidence for each verdict on W = N.
fn answer(verdict: &str, evidence: &str) -> String {
    match verdict {
        _ if verdict == "refuted" || is_only_possible(evidence) => format!("{NO}: "),
        "not supported" => format!("{NO}. Here, "),
        _ => format!("{NOT_SHOWN}: "),
    }
}

/// The evidence of a possible race, with a trace and without one.
const TRACED_RACE: &str = "so the race is possible at W = ";
const UNTRACED_RACE: &str = " alone does not prevent the race that appeared in other runs or tests";

/// Whether the evidence is that the race is possible, rather than a counterexample.
pub(super) fn is_only_possible(evidence: &str) -> bool {
    evidence.contains(TRACED_RACE) || evidence.contains(UNTRACED_RACE)
}

fn is_unlikely(evidence: &str) -> bool {
    evidence.contains("make it very unlikely")
}

pub(super) fn check(results: &Results, pages: &Pages) {
    let summary = text::section(&pages.report, "Summary");
    let conclusions = text::section(&pages.report, "Conclusions");
    let hypotheses = text::table(text::section(&pages.details, "The lab's hypotheses"));
    let verdicts: Vec<&str> = hypotheses.iter().map(|row| row.cell("Verdict")).collect();
    if results.is_nothing_written() {
        assert_eq!(conclusions.trim(), "No write succeeded, so none of the lab's hypotheses could be tested.");
        return assert!(summary.contains("allow no conclusion") && !summary.contains("W = N"), "{summary}");
    }
    for sentence in text::sentences(conclusions) {
        let is_repeated = text::sentences(summary).contains(&sentence);
        assert!(!is_repeated || results.case.fault.is_some(), "the conclusions repeat: {sentence}");
    }
    assert_eq!(conclusions.contains("The tail dominated"), verdicts[2] == "confirmed", "{conclusions}");
    assert_eq!(conclusions.contains("that the tail dominates"), verdicts[2].starts_with("observed"), "{conclusions}");
    assert_eq!(conclusions.contains(" at high W"), tail_ends(results).is_some(), "{conclusions}");
    let verdict = verdicts[4];
    let mut evidence = hypotheses[4].cell("Evidence").trim_end_matches('.').to_owned();
    if !evidence.starts_with("W = ") {
        evidence[..1].make_ascii_lowercase();
    }
    assert!(is_supported(results, verdict, &evidence), "the raw files contradict: {verdict}: {evidence}");
    let conclusion = format!("{verdict}: {evidence}");
    assert_eq!(text::find(conclusions, HYPOTHESIS), Some([conclusion.as_str()]), "{conclusions}");
    if verdicts[5].starts_with("necessary") {
        assert_eq!(
            verdicts[5] == "necessary, but not sufficient",
            answer(verdict, &evidence).starts_with(NO),
            "{verdicts:?}"
        );
    }
    if results.has_faults() {
        return;
    }
    let item = summary
        .lines()
        .find(|line| line.ends_with(&format!(" {}{evidence}.", answer(verdict, &evidence))))
        .expect(summary);
    for other in summary.lines().filter(|line| *line != item) {
        let Some([quorums, _]) = fields(other, "- At W = {}, the follower{}") else { continue };
        assert!(!integers(quorums).contains(&(results.case.followers as usize)), "two items on W = N: {summary}");
    }
    let latency: Vec<_> = LATENCY.iter().filter(|(start, _)| summary.contains(&format!("\n- {start}"))).collect();
    assert_matches!(latency[..], [(_, rises)] if *rises == (verdicts[0] == "confirmed"), "{verdicts:?}: {summary}");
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
        fields(sentence, "The injected delays and any timeouts predict {} ms at W = {} and {} ms at W = {}")
    {
        for (printed, quorum) in [(low_ms, low), (high_ms, high)] {
            if let Some(predicted_ms) = predicted_mean_ms(results, results.at(quorum)) {
                assert_number(printed, predicted_ms, sentence);
            }
        }
        return Some(rose);
    }
    if sentence.starts_with(LATENCY[6].0) || sentence == "Most of the difference is overhead" {
        return Some(rose && results.may_have_overhead());
    }
    Some(match sentence {
        "Load on the machine could explain the rest" => !case.is_users_node && results.may_have_overhead(),
        "Load on the machine or the nodes' own work could explain the rest" => {
            case.is_users_node && results.may_have_overhead()
        }
        _ if sentence == LATENCY[0].0 || sentence == LATENCY[1].0 => rose,
        _ if sentence == LATENCY[3].0 => case.quorums == [0],
        _ if sentence == LATENCY[4].0 => ends(results).is_some() && !is_rise_evident(results),
        ROSE_WITHOUT_INTERVAL => rose && !is_rise_evident(results),
        _ if sentence == LATENCY[5].0 => ends(results).is_none(),
        "A write waits for the W-th fastest follower"
        | "Here that follower has the same delay at every W, so the theory predicts no rise in latency"
        | "With these delays, the wait for a quorum does not depend on W" => has_equal_delays,
        "The order of the means follows this theory, but overhead on the busy machine raised them"
        | "The order of the means follows this theory, but overhead on the busy machine or the nodes' own work raised them" => {
            rose && case.is_machine_busy
                && results.may_have_overhead()
                && sentence.contains("own work") == case.is_users_node
        }
        "The wait for the W-th fastest follower explains the order of the means, and overhead raised them" => {
            rose && case.is_machine_busy && results.may_have_overhead()
        }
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
    if sentence == "The replication delays explain most of the tail" {
        let longest_ms = results.case.delay_range_ms().map_or(f64::INFINITY, |(_, max_ms)| max_ms);
        let is_explained = |level: &Level| level.failed() == 0 && level.quantile_ms(0.95) <= 1.05 * longest_ms;
        return Some(results.levels.iter().all(|level| is_explained(level) && !level.has_lost_messages()));
    }
    let [first, last] = tail_ends(results)?;
    let change = median_to_p95(last) - median_to_p95(first);
    match sentence {
        "The tail dominated at high W, where a typical write was closer to the slowest ones" => Some(change > 0.0),
        "These runs suggest, but do not establish, that the tail dominates at high W" => Some(change > 0.05 - 1e-6),
        "These runs do not show a dominant tail at high W" => Some(change < 0.05 + 1e-6),
        _ => None,
    }
}

fn full_quorum(results: &Results, sentence: &str) -> Option<bool> {
    if sentence == "Without a successful write, these runs allow no conclusion about replication"
        || sentence == "No write succeeded, so none of the lab's hypotheses could be tested"
    {
        return Some(results.is_nothing_written());
    }
    // `check` compares the summary's answer and the conclusion with the table of hypotheses.
    let starts = [NO, NOT_SHOWN, "Here, ", HYPOTHESIS.trim_end_matches("{}")];
    if starts.iter().any(|start| sentence.starts_with(start)) { Some(!results.is_nothing_written()) } else { None }
}

/// Whether the raw files support this verdict on W = N and its evidence.
fn is_supported(results: &Results, verdict: &str, evidence: &str) -> bool {
    let case = &results.case;
    let Some(level) = results.levels.iter().find(|level| level.quorum == case.followers as usize) else {
        return verdict == "untested" && evidence == format!("W = {} was not run", case.followers);
    };
    if let Some((_, rest)) = evidence.split_once("W = ") {
        assert_eq!(integers(rest.split(' ').next().unwrap()), [level.quorum], "{evidence}");
    }
    match verdict {
        _ if is_only_possible(evidence) => {
            // Without a trace, an overwrite at W = N may have gone unnoticed.
            let is_refuted = case.is_users_node && !is_unlikely(evidence);
            verdict == if is_refuted { "refuted" } else { "not supported" }
                && level.has_matched()
                && check_possible_race(results, level, evidence)
        }
        "refuted" if level.has_diverged() => check_divergence(level, evidence),
        "refuted" => level.has_matched() && check_possible_race(results, level, evidence),
        "not supported" => level.has_matched() && level.overwritten() == 0 && check_guarantee(results, level, evidence),
        "undecided" => case.is_users_node && level.has_matched() && evidence.starts_with("no value diverged"),
        _ => verdict == "untested" && level.divergence().is_none() && evidence.ends_with("could not be compared"),
    }
}

fn check_divergence(level: &Level, evidence: &str) -> bool {
    let [_, divergent, compared, rest] =
        fields(evidence, "even at W = {}, {} of {} values diverged{}").expect(evidence);
    let divergent = integers(divergent)[0];
    let of_failed_writes = match rest {
        "" => 0,
        ", and it belongs to a failed write" | ", and all of them belong to failed writes" => divergent,
        _ => integers(fields::<1>(rest, ", and failed writes account for {} of them").expect(evidence)[0])[0],
    };
    level.divergence() == Some((divergent, integers(compared)[0]))
        && of_failed_writes == level.sum(values_of_failed_writes)
}

/// The divergent values for which the leader or the follower holds a failed write. A restart is another cause.
fn values_of_failed_writes(run: &Run) -> usize {
    let Some(leader) = run.leader.as_ref().filter(|_| run.is_settled) else { return 0 };
    let is_failed = |value: &String| !run.acknowledged().any(|write| write.value == *value);
    let mut count = 0;
    for (name, dump) in run.followers.iter().filter_map(|(name, dump)| Some((name, dump.as_ref()?))) {
        for (key, value) in leader.store.iter().filter(|(key, value)| dump.store.get(*key) != Some(value)) {
            let has_failed = is_failed(value) || dump.store.get(key).is_some_and(is_failed);
            count += usize::from(has_failed && run.cause(name, leader.versions[key]) != "follower restarts");
        }
    }
    count
}

fn check_possible_race(results: &Results, level: &Level, evidence: &str) -> bool {
    let case = &results.case;
    if is_only_possible(evidence) {
        let can_race = case.order == "arrival" && case.link == "independent" && case.keys < case.writes;
        if is_unlikely(evidence) {
            assert!(case.is_users_node || level.overwritten() == 0, "{evidence}");
            // labctl's limit of 0.01 per run is an average over all send times, whereas these are one sample.
            let limit = 0.05 * level.runs.len() as f64;
            let is_rare = !case.has_uniform_delays() || simulated_divergence(results, &[level]) < limit;
            assert!(is_rare, "{evidence}");
        }
        return can_race && evidence.contains(UNTRACED_RACE) == case.is_users_node;
    }
    let [_, counterexamples] = fields(evidence, "at W = {}, {}").expect(evidence);
    let (mut overwritten, mut is_simulated) = (0, false);
    for part in counterexamples.split(", and ") {
        match fields(part, "older writes temporarily replaced {} newer ones") {
            Some([count]) => overwritten = integers(count)[0],
            None if part == "an older write temporarily replaced a newer one" => overwritten = 1,
            None if part.ends_with(" simulated runs diverged") => is_simulated = true,
            None => return false,
        }
    }
    !case.is_users_node && overwritten == level.overwritten() && (!is_simulated || case.fault.is_none())
}

fn check_guarantee(results: &Results, level: &Level, evidence: &str) -> bool {
    let case = &results.case;
    let is_traced = !case.is_users_node && case.fault.is_none() && !level.has_lost_messages();
    if let Some([_, workload, reason]) = fields(evidence, "W = {} convergence only together with {}, in which {}") {
        check_mechanism(results, reason.trim_end_matches(", provided that every write succeeds"));
        return (workload == "batches") == (case.concurrency > 1)
            && evidence.contains("should") != (is_traced && level.failed() == 0);
    }
    let [mechanism] =
        fields(evidence, "{} convergence at every W, provided that every message arrives").expect(evidence);
    let applies = match mechanism.trim_end_matches(" gives").trim_end_matches(" give").trim_end_matches(" should") {
        "version checks" => case.order == "version",
        "ordered replication" => case.link == "ordered",
        other => other == "writing each key only once" && case.keys >= case.writes,
    };
    applies && evidence.contains("should") != is_traced
}
