//! Checks that every match and every failed write has a stated cause, and that the raw files support it.

use super::raw::{Level, Results, Run};
use super::text::{self, assert_number, fields, integers};

const MATCHED: &str = "At W = {}, the follower{} matched{}";
const IN_ORDER: &str = " because no message arrived after a newer write to its key";

/// Checks a sentence that explains a match. Returns false for any other sentence.
pub(super) fn check_match(results: &Results, sentence: &str) -> bool {
    const CHANCE: &str = " by chance: {} of {} messages arrived out of order for the same key, but later writes replaced the stale values";
    let Some([quorums, readable, cause]) = fields(sentence, MATCHED) else { return false };
    let case = &results.case;
    let levels: Vec<&Level> = integers(quorums).iter().map(|quorum| results.at(&quorum.to_string())).collect();
    assert!(levels.iter().all(|level| level.has_matched()), "{sentence}");
    assert!(
        levels.iter().all(|level| level.has_absent_follower() == (readable == "s that could be read")),
        "{sentence}"
    );
    let overtaken: usize = levels.iter().map(|level| level.overtaken()).sum();
    // Only a trace shows that no mechanism was at work.
    let by_timing =
        if case.is_users_node { ", as expected even without version checks or locks: " } else { " because " };
    let timing = cause.strip_prefix(by_timing).unwrap_or_default();
    let is_supported = match cause {
        " because they ignore a write that is older than the stored one" => {
            case.order == "version" && levels.iter().all(|level| has_ignored_a_message(level))
        }
        " because they receive writes in the leader's order" => case.link == "ordered" && overtaken == 0,
        " because no key was written twice" => case.keys >= case.writes,
        " because each write reached all of them before the next write to its key started" => {
            overtaken == 0 && integers(quorums) == [case.followers as usize]
        }
        IN_ORDER => overtaken == 0,
        _ if timing == "the delay does not vary, so the messages to a follower stay in order" => {
            overtaken == 0 && (case.has_graded_delays || case.delay.contains("constant"))
        }
        _ if timing == "the last writes to each key were far apart, compared with the variation of the delays" => {
            let is_negligible = |level: &&Level| simulated_divergence(results, &[level]) < 0.15;
            if case.is_users_node { levels.iter().all(is_negligible) } else { overtaken == 0 }
        }
        " by chance" => overtaken > 0 && case.order == "arrival",
        _ if cause.contains("out-of-order arrival predicts") => check_prediction(results, &levels, cause),
        _ => {
            let [late, all] = fields(cause, CHANCE).unwrap_or_else(|| panic!("no check recognizes: {sentence}"));
            let messages = levels.iter().map(|level| level.sum(|run| run.arrivals.len())).sum();
            overtaken > 0 && case.order == "arrival" && [integers(late), integers(all)] == [[overtaken], [messages]]
        }
    };
    assert!(is_supported, "{sentence}");
    true
}

fn has_ignored_a_message(level: &Level) -> bool {
    level.runs.iter().flat_map(|run| &run.arrivals).any(|arrival| !arrival.applied)
}

pub(super) fn simulated_divergence(results: &Results, levels: &[&Level]) -> f64 {
    let (min_ms, max_ms) = results.case.delay_range_ms().unwrap();
    levels.iter().flat_map(|level| &level.runs).map(|run| run.simulated_divergence(max_ms - min_ms)).sum()
}

/// Checks a match that is explained by the number of divergent values that the race predicts.
fn check_prediction(results: &Results, levels: &[&Level], cause: &str) -> bool {
    let [start, printed, _] = fields(cause, "{}out-of-order arrival predicts {} divergent values{}").unwrap();
    let printed: f64 = printed.trim_start_matches("only ").parse().unwrap();
    let is_supported = match start {
        ", although " => results.case.order == "version",
        " by chance: " => !results.case.is_users_node && results.case.order == "arrival" && printed >= 0.1,
        ", which chance can explain: " => results.case.order == "arrival" && printed >= 0.1,
        _ => start == ", but " && printed <= 5.0,
    };
    if !results.case.is_users_node {
        return is_supported && start == " by chance: " && levels.iter().all(|level| level.overtaken() == 0);
    }
    let simulated = simulated_divergence(results, levels);
    is_supported && (printed - simulated).abs() < 0.2 + 0.05 * simulated
}

/// The body must give a cause for each W at which the followers matched, and the summary must give the same one.
pub(super) fn check_matches(results: &Results, summary: &str, body: &str) {
    let mut explained = Vec::new();
    for paragraph in body.lines() {
        let Some(sentence) = text::sentences(paragraph).into_iter().next() else { continue };
        let Some([quorums, _, cause]) = fields(sentence, MATCHED) else { continue };
        explained.extend(integers(quorums));
        check_match(results, sentence);
        check_gap(results, quorums, paragraph);
        let has_idle_versions = cause == IN_ORDER && results.case.order == "version" && !results.case.is_users_node;
        assert_eq!(paragraph.contains("Version checks would have ignored"), has_idle_versions, "{paragraph}");
        assert!(!has_idle_versions || !paragraph.contains("This is guaranteed"), "{paragraph}");
        let is_in_headline = ((has_idle_versions || cause.contains("they ignore"))
            && summary.contains("With version checks"))
            || (cause.contains("leader's order") && summary.contains("With ordered replication"));
        // The item on W = N omits a cause or figures that its verdict gives.
        let has_verdict = integers(quorums).contains(&(results.case.followers as usize)) && summary.contains("W = N ");
        if has_verdict && !is_in_headline && !summary.contains(sentence) {
            let mechanism = if cause.contains("written twice") { "each key only once" } else { "only together with" };
            let is_by_chance = cause.starts_with(" by chance") && summary.contains("matched by chance. ");
            assert!(is_by_chance || summary.contains(mechanism), "{sentence}: {summary}");
        } else {
            assert!(is_in_headline != summary.contains(sentence), "{sentence}: {summary}");
        }
    }
    explained.sort_unstable();
    assert_eq!(explained, results.quorums(|level| level.has_matched() && !results.is_nothing_written()), "{body}");
}

fn check_gap(results: &Results, quorums: &str, paragraph: &str) {
    let Some((_, rest)) = paragraph.split_once("The last two writes to a key were on average ") else { return };
    let levels = integers(quorums).into_iter().map(|quorum| results.at(&quorum.to_string()));
    let gaps_ms: Vec<f64> = levels.flat_map(|level| &level.runs).flat_map(Run::gaps_ms).collect();
    assert_number(rest.split(' ').next().unwrap(), super::raw::mean(&gaps_ms), paragraph);
    if paragraph.contains("A message is overtaken") {
        assert!(rest.contains("the injected delays on a link"), "{paragraph}");
        assert!(rest.contains("only if its delay, including any overhead, exceeds"), "{paragraph}");
    }
}

/// The table of failed writes must give a cause for each of them.
pub(super) fn check_failures(results: &Results, summary: &str, body: &str) {
    let failing = results.quorums(|level| level.failed() > 0);
    assert_eq!(summary.contains("Failed writes by cause: "), !failing.is_empty(), "{summary}");
    let Some((_, section)) = body.split_once("### Failed writes\n") else { return assert_eq!(failing, [0; 0]) };
    assert!(section.contains("A failed write is not rolled back"), "{section}");
    let table = text::table(section);
    assert_eq!(table.iter().flat_map(|row| integers(row.cell("W"))).collect::<Vec<_>>(), failing);
    for row in &table {
        let level = results.at(row.cell("W"));
        assert_eq!(integers(row.cell("Failed writes")), [level.failed(), level.writes()], "{row:?}");
        check_failure_causes(results, &[level], row.cell("Cause"));
    }
    let stored: usize = results.levels.iter().map(|level| level.sum(Run::stored_failures)).sum();
    let printed = section.split_once("still held the value of ").map_or(0, |(_, rest)| integers(rest)[0]);
    assert_eq!(printed, stored, "{section}");
}

/// Checks a list such as `request timeouts (3 writes) and replication timeouts (1 write)` against the responses' status codes.
pub(super) fn check_failure_causes(results: &Results, levels: &[&Level], list: &str) {
    assert_eq!(
        integers(list).iter().sum::<usize>(),
        levels.iter().map(|level| level.failed()).sum::<usize>(),
        "{list}"
    );
    let has_all_followers = levels.iter().any(|level| level.quorum == results.case.followers as usize);
    for item in list.split(" and ").flat_map(|item| item.split(", ")) {
        let [cause, count] = fields(item, "{} ({})").unwrap();
        let (status, is_possible) = match (cause, results.case.fault) {
            ("request timeouts", _) => (504, true),
            ("replication timeouts", _) => (503, true),
            ("an unavailable leader", Some(fault)) => (0, fault.node == "leader"),
            ("too few available followers", Some(fault)) => (0, fault.node != "leader" && has_all_followers),
            ("failed replication requests", Some(fault)) => (503, fault.node != "leader"),
            _ => (0, false),
        };
        assert!(is_possible, "{list}");
        if status != 0 {
            let responses: usize = levels.iter().map(|level| level.sum(|run| run.responses_with(status))).sum();
            // A fault can be the cause of a write that ended with either status.
            let printed = integers(count)[0];
            assert!(printed == responses || (printed < responses && results.case.fault.is_some()), "{list}");
        }
    }
}
