//! Checks the summary table, and the sentences of the summary and the conclusions.

use super::answers::check_sentence;
use super::causes::{check_failure_causes, check_match};
use super::hypotheses::check_mechanism;
use super::raw::{Level, Results, Run};
use super::text::{Row, assert_number, fields, integers};

/// The beginnings of sentences that define a term or state general knowledge.
const GENERAL: [&str; 16] = [
    "Their latency includes this wait",
    "W is the write quorum: the number of followers",
    "Divergent values: follower values that differ",
    "Follower failures tolerated: derived from the quorum size",
    "Lost writes (measured): acknowledged writes missing from",
    "Latency there covers only the others",
    "Other fault schedules may give other results",
    "A failed write is not rolled back",
    "In general, choosing W is a trade-off",
    "A small W responds quickly",
    "A large W stores each write on more followers",
    "No W makes followers converge by itself",
    "Waiting for every follower decides when the client receives its response",
    "Real databases offer the same choice",
    "MongoDB and Cassandra also count the first copy",
    "They avoid the race: MongoDB and PostgreSQL replicate an ordered log",
];

pub(super) fn check_table(results: &Results, table: &[Row<'_>]) {
    assert_eq!(table.len(), results.levels.len());
    for (level, row) in results.levels.iter().zip(table) {
        let context = format!("{row:?}");
        assert_eq!([row.cell("W"), row.cell("Failed writes")], [level.quorum.to_string(), level.failed().to_string()]);
        if level.latencies_ms().is_empty() {
            assert_eq!(["mean", "median", "p95", "p99"].map(|name| row.cell(name)), ["n/a"; 4]);
        } else {
            assert_number(row.cell("mean"), level.mean_ms(), &context);
            for (name, p) in [("median", 0.5), ("p95", 0.95), ("p99", 0.99)] {
                assert_number(row.cell(name), level.quantile_ms(p), &context);
            }
        }
        let divergence = level.divergence().map_or_else(Vec::new, |(divergent, compared)| vec![divergent, compared]);
        assert_eq!(integers(row.cell("Divergent values")), divergence, "{context}");
        let tolerated = row.cell("Follower failures tolerated");
        let spare = results.case.followers as usize - level.quorum;
        assert!(tolerated == "n/a" || integers(tolerated) == [spare], "{context}");
        let loss = level.measured_loss().map_or_else(Vec::new, |lost| vec![lost, level.acknowledged()]);
        assert_eq!(integers(row.get("Lost writes").unwrap_or_default()), loss, "{context}");
    }
}

/// Checks that the summary mentions each kind of bad outcome.
pub(super) fn check_omissions(results: &Results, summary: &str) {
    let has_lost = results.levels.iter().any(|level| level.measured_loss() > Some(0));
    assert_eq!(summary.contains("Acknowledged writes were lost"), has_lost, "{summary}");
    let names_cause = summary.contains("in all runs, by cause: ") || summary.contains(" diverged because writes");
    assert_eq!(names_cause, !results.causes().is_empty() && !results.is_nothing_written(), "{summary}");
    let has_timeouts = timeouts(results)[0] > 0 && results.case.fault.is_none();
    assert!(!has_timeouts || summary.contains("exceeded the replication timeout"), "{summary}");
}

pub(super) fn check(results: &Results, sentence: &str) {
    let checks = [latency, check_sentence, availability, divergence, check_match, causes, durability, notes];
    let is_known = checks.iter().any(|check| check(results, sentence));
    assert!(is_known || GENERAL.iter().any(|start| sentence.starts_with(start)), "no check recognizes: {sentence}");
}

/// The numbers of a list such as `3 of 50 at W = 1 and 2 of 50 at W = 2`.
fn shares(results: &Results, share: fn(&Level) -> Option<(usize, usize)>) -> Vec<usize> {
    let items = results.levels.iter().filter_map(|level| share(level).map(|(part, all)| [part, all, level.quorum]));
    items.flatten().collect()
}

/// The numbers of such a list in a sentence, with `at every W` written out.
fn printed_shares(results: &Results, list: &str) -> Vec<usize> {
    let Some([share]) = fields(list, "{} at every W") else { return integers(list) };
    results.levels.iter().flat_map(|level| [integers(share), vec![level.quorum]].concat()).collect()
}

/// The lowest and the highest W from which a trend may be stated.
pub(super) fn ends(results: &Results) -> Option<(&Level, &Level)> {
    match results.comparable().as_slice() {
        [low, .., high] => Some((low, high)),
        _ => None,
    }
}

pub(super) fn is_rise_evident(results: &Results) -> bool {
    ends(results).is_some_and(|(low, high)| high.is_wholly_slower_than(low)) && results.is_separation_conclusive()
}

fn assert_rise(results: &Results, [low, high]: [&str; 2], sentence: &str) {
    let (first, last) = ends(results).unwrap_or_else(|| panic!("nothing can be compared: {sentence}"));
    assert_eq!([low, high], [first.quorum.to_string(), last.quorum.to_string()], "{sentence}");
    assert!(last.mean_ms() > first.mean_ms(), "{sentence}");
}

fn assert_means(results: &Results, list: &str, sentence: &str) {
    for item in list.split(" and ").flat_map(|item| item.split(" to ")) {
        let [mean, quorum] = fields(item, "{} ms at W = {}").unwrap();
        assert_number(mean, results.at(quorum).mean_ms(), sentence);
    }
}

/// Whether each step adds between a half and one and a half times the average per acknowledgement.
fn has_even_steps(results: &Results) -> bool {
    let slope = |low: &Level, high: &Level| (high.mean_ms() - low.mean_ms()) / (high.quorum - low.quorum) as f64;
    let (first, last) = ends(results).unwrap();
    results.comparable().windows(2).all(|pair| (0.5..=1.5).contains(&(slope(pair[0], pair[1]) / slope(first, last))))
}

fn latency(results: &Results, sentence: &str) -> bool {
    const ADDED: &str = "On average, each additional acknowledgement added {} ms";
    let is_evident = is_rise_evident(results);
    if let Some([list]) = fields(sentence, "Mean write latency rose from {}") {
        let [_, low, _, high] = fields(list, "{} ms at W = {} to {} ms at W = {}").unwrap();
        assert_rise(results, [low, high], sentence);
        assert_means(results, list, sentence);
    } else if let Some([list]) = fields(sentence, "Mean write latency was {}") {
        assert!(!is_evident, "{sentence}");
        assert_means(results, list, sentence);
    } else if sentence == "A larger write quorum increased latency" {
        assert!(ends(results).is_some_and(|(low, high)| high.mean_ms() > low.mean_ms()), "{sentence}");
    } else if let Some([step]) = fields(sentence, ADDED) {
        let (low, high) = ends(results).unwrap();
        assert_number(step, (high.mean_ms() - low.mean_ms()) / (high.quorum - low.quorum) as f64, sentence);
        assert!(has_even_steps(results), "{sentence}");
    } else if let Some([smallest, largest]) = fields(sentence, "The steps were uneven: {}, but {}") {
        assert!(!has_even_steps(results), "{sentence}");
        let rises: Vec<f64> =
            results.comparable().windows(2).map(|pair| pair[1].mean_ms() - pair[0].mean_ms()).collect();
        for (step, extreme) in [(smallest, f64::min as fn(f64, f64) -> f64), (largest, f64::max)] {
            let [amount, low, high] = fields(step, "{} ms from W = {} to {}").unwrap();
            assert_number(amount, results.at(high).mean_ms() - results.at(low).mean_ms(), sentence);
            assert_number(amount, rises.iter().copied().reduce(extreme).unwrap(), sentence);
        }
    } else if sentence == "These runs contradict the expectation that a larger write quorum increases latency" {
        assert!(ends(results).is_some() && !is_evident, "{sentence}");
    } else if sentence == "The latencies within a run are correlated, so a verdict needs several rounds (`--rounds`)" {
        assert_eq!(results.case.rounds, 1, "{sentence}");
    } else if sentence == "These runs do not establish that a larger write quorum increases latency" {
        assert!(!is_evident, "{sentence}");
    } else if let Some([quorums]) =
        fields(sentence, "A fault interrupted writes at W = {}, so latency there is not compared")
    {
        assert_eq!(integers(quorums), results.quorums(|level| level.is_interrupted() && level.exclusion().is_some()));
    } else {
        return false;
    }
    true
}

/// The replication messages that timed out, and all replication messages.
fn timeouts(results: &Results) -> [usize; 2] {
    let messages = results.levels.iter().flat_map(|level| &level.runs).flat_map(|run| &run.messages);
    [messages.clone().filter(|message| message.outcome == "timeout").count(), messages.count()]
}

fn partly_failed(level: &Level) -> Option<(usize, usize)> {
    (level.failed() > 0 && level.acknowledged() > 0).then(|| (level.failed(), level.writes()))
}

fn availability(results: &Results, sentence: &str) -> bool {
    if let Some([list]) = fields(sentence, "Some writes failed: {}") {
        assert_eq!(printed_shares(results, list), shares(results, partly_failed), "{sentence}");
    } else if let Some([quorums]) = fields(sentence, "No write succeeded at W = {}") {
        assert_eq!(integers(quorums), results.quorums(|level| level.acknowledged() == 0), "{sentence}");
    } else if let Some([quorums]) = fields(sentence, "Every write succeeded at W = {}") {
        assert_eq!(integers(quorums), results.quorums(|level| level.failed() == 0), "{sentence}");
    } else if let Some([share, limit]) =
        fields(sentence, "{} replication messages exceeded the replication timeout of {} s")
    {
        assert_eq!(integers(share), timeouts(results), "{sentence}");
        assert_number(limit, results.case.timeout_s, sentence);
    } else if sentence == "Writes failed, so the store was not always available" {
        assert!(results.levels.iter().any(|level| level.failed() > 0), "{sentence}");
    } else if let Some([list]) = fields(sentence, "Failed writes by cause: {}") {
        check_failure_causes(results, &results.levels.iter().collect::<Vec<_>>(), list);
    } else if let Some([description]) = fields(sentence, "Injected faults: {}") {
        let fault = results.case.fault.unwrap();
        assert!(description.contains(fault.kind) && description.contains(fault.node), "{sentence}");
    } else {
        return false;
    }
    true
}

fn divergence(results: &Results, sentence: &str) -> bool {
    const MATCHED: [&str; 4] = [
        "Every follower matched the leader at W = {}",
        "Every follower that could be read matched the leader at W = {}",
        "With version checks, every follower matched the leader at W = {}",
        "With ordered replication, every follower matched the leader at W = {}",
    ];
    if let Some([list]) = fields(sentence, "Divergent values fell from {}") {
        let known = shares(results, Level::divergence);
        let known: Vec<&[usize]> = known.chunks(3).collect();
        let (first, last) = (known[0], known[known.len() - 1]);
        assert_eq!(integers(list), [first, last].concat(), "{sentence}");
        let is_highest = known.iter().all(|other| other[0] * first[1] <= first[0] * other[1]);
        assert!(is_highest && last[0] * first[1] < first[0] * last[1], "{sentence}");
    } else if sentence
        == "Divergence fell because a larger W slows the client, so the last writes to each key are further apart"
    {
        let [first, .., last] = &results.levels[..] else { panic!("{sentence}") };
        assert!(first.has_diverged() && last.mean_gap_ms() > first.mean_gap_ms(), "{sentence}");
    } else if let Some([list]) = fields(sentence, "Follower values diverged from the leader's: {}") {
        let expected = shares(results, |level| level.divergence().filter(|_| level.has_diverged()));
        assert_eq!(printed_shares(results, list), expected, "{sentence}");
    } else if let Some([quorums]) = MATCHED.iter().find_map(|pattern| fields(sentence, pattern)) {
        assert_eq!(integers(quorums), results.quorums(Level::has_matched), "{sentence}");
        assert!(results.causes().is_empty(), "{sentence}");
        let is_partial = results.levels.iter().any(|level| level.has_matched() && level.has_absent_follower());
        assert_eq!(sentence.contains("that could be read"), is_partial, "{sentence}");
        assert!(!sentence.starts_with("With version") || results.case.order == "version", "{sentence}");
        assert!(!sentence.starts_with("With ordered") || results.case.link == "ordered", "{sentence}");
    } else if let Some([quorums, reason]) = fields(sentence, "Convergence was guaranteed at W = {}, because {}") {
        check_mechanism(results, reason);
        for level in integers(quorums).iter().map(|w| results.at(&w.to_string())) {
            let is_complete = !level.has_lost_messages() && !level.has_absent_follower();
            assert!(level.has_matched() && is_complete && level.overwritten() == 0, "{sentence}");
        }
    } else if let Some([quorums]) = fields(sentence, "The match at W = {} does not establish a guarantee") {
        assert!(integers(quorums).iter().all(|w| results.at(&w.to_string()).has_matched()), "{sentence}");
    } else if sentence == "Version checks would have ignored such a message" {
        assert_eq!(results.case.order, "version", "{sentence}");
    } else if sentence == "Version checks do not help a follower that misses a write" {
        let has_lost_messages = results.levels.iter().any(|level| level.has_lost_messages());
        assert!(has_lost_messages || results.case.fault.is_some(), "{sentence}");
    } else if sentence == "At a constant write rate, a larger W did not prevent divergence" {
        assert!(results.case.pacing == "open" && !results.levels.iter().any(Level::has_matched), "{sentence}");
    } else if let Some([lost]) =
        fields(sentence, "The leader did not resend {}; later writes to the same keys took their place")
    {
        let matched = results.levels.iter().filter(|level| level.has_matched());
        assert!(integers(lost)[0] <= matched.map(|level| level.sum(Run::lost_messages)).sum(), "{sentence}");
    } else if let Some([quorums]) = fields(sentence, "The followers did not converge at W = {}") {
        assert_eq!(integers(quorums), results.quorums(Level::has_diverged), "{sentence}");
    } else if sentence == "No follower value was found to diverge" {
        assert!(results.causes().is_empty() && results.levels.iter().any(Level::has_matched), "{sentence}");
    } else if sentence.contains("final values could not be compared") {
        assert!(results.levels.iter().all(|level| level.divergence().is_none()), "{sentence}");
    } else if sentence.starts_with("The usual reasons are version checks and ordered replication") {
        assert!(results.case.is_users_node && results.case.order == "version", "{sentence}");
    } else {
        return false;
    }
    true
}

pub(super) fn causes(results: &Results, sentence: &str) -> bool {
    const ONLY_REORDERING: [&str; 4] = [
        "Followers probably diverged because writes to a key arrived out of order",
        "The likely cause was that writes to a key arrived out of order",
        "Followers diverged because writes to a key arrived out of order",
        "The cause was that writes to a key arrived out of order",
    ];
    let counts = results.causes();
    if ONLY_REORDERING.contains(&sentence) {
        assert_eq!(counts.into_keys().collect::<Vec<_>>(), ["out-of-order arrival"], "{sentence}");
    } else if let Some([list]) = fields(sentence, "Divergent values in all runs, by cause: {}") {
        assert!(
            counts.iter().all(|(cause, count)| list.contains(&format!("{cause} ({count})"))),
            "{counts:?}: {sentence}"
        );
        let printed = integers(list);
        assert!(printed.len() == counts.len() && printed.is_sorted_by(|a, b| a >= b), "{counts:?}: {sentence}");
    } else if let Some([_, clause]) = fields(sentence, "The most frequent cause was{} that {}") {
        let cause = match clause {
            "writes to a key arrived out of order" => "out-of-order arrival",
            "replication messages timed out" => "replication timeouts",
            "replication requests failed" => "failed replication requests",
            "followers restarted" => "follower restarts",
            _ => return false,
        };
        assert_eq!(counts.get(cause), counts.values().max(), "{counts:?}: {sentence}");
    } else if sentence == "Version checks or ordered replication would remove this cause" {
        assert_eq!(counts.get("out-of-order arrival"), counts.values().max(), "{counts:?}: {sentence}");
    } else if sentence == "Version checks do not remove this cause" {
        assert!(counts.keys().any(|cause| *cause != "out-of-order arrival"), "{counts:?}: {sentence}");
    } else {
        return false;
    }
    true
}

fn has_leader_failed(level: &Level) -> bool {
    level.runs.iter().any(Run::has_leader_failed)
}

/// Checks the estimates in the table on durability.
pub(super) fn check_estimates(results: &Results, table: &[Row<'_>]) {
    for row in table {
        let level = results.at(row.cell("W"));
        let Some(printed) = row.cell("Lost writes").strip_suffix(" (estimated)") else { continue };
        match level.estimated_loss() {
            Some(loss) => assert_number(printed, loss, &format!("{row:?}")),
            None => assert!(integers(printed)[0] <= level.acknowledged(), "{row:?}"),
        }
    }
}

fn durability(results: &Results, sentence: &str) -> bool {
    const LOST: [&str; 2] = ["Acknowledged writes were lost when the leader failed: {}", "The measured loss was {}"];
    const NONE_LOST: [&str; 2] = [
        "No acknowledged write was lost at W = {}",
        "One acknowledgement was enough: no acknowledged write was lost at W = {}",
    ];
    const DOCUMENTED: &str = "By design, at W = {}, a leader failure loses no acknowledged write \
        if the most up-to-date follower is promoted";
    const OVERWRITTEN: &str = "At W = {}, every follower had received each lost write, but an older write to its key \
        arrived later and overwrote it on the most up-to-date follower";
    let lost = shares(results, |level| Some((level.measured_loss().filter(|lost| *lost > 0)?, level.acknowledged())));
    if let Some([list]) = LOST.iter().find_map(|pattern| fields(sentence, pattern)) {
        assert_eq!(printed_shares(results, list), lost, "{sentence}");
    } else if let Some([quorums]) = NONE_LOST.iter().find_map(|pattern| fields(sentence, pattern)) {
        assert_eq!(integers(quorums), results.quorums(|level| level.measured_loss() == Some(0)), "{sentence}");
        assert!(!sentence.starts_with("One") || results.at("1").acknowledged() > 0, "{sentence}");
    } else if let Some([quorums]) = fields(sentence, DOCUMENTED) {
        assert!(
            integers(quorums).iter().all(|w| results.at(&w.to_string()).estimated_loss() == Some(0.0)),
            "{sentence}"
        );
    } else if let Some([quorum]) = fields(sentence, OVERWRITTEN) {
        let level = results.at(quorum);
        assert!(level.quorum == results.case.followers as usize && level.measured_loss() > Some(0), "{sentence}");
        assert!(level.overwritten() > 0, "{sentence}");
    } else if sentence == "An acknowledgement did not guarantee durability" {
        assert!(!lost.is_empty(), "{sentence}");
    } else if sentence == "The leader failed during the workload" {
        assert!(results.levels.iter().any(has_leader_failed), "{sentence}");
    } else if let Some([event]) = fields(sentence, "A leader {} was not tested") {
        assert!(!results.levels.iter().any(has_leader_failed), "{sentence}");
        assert_eq!(event, if results.has_faults() { "crash" } else { "failure" });
    } else {
        return false;
    }
    true
}

/// Checks the notes below the summary table.
fn notes(results: &Results, sentence: &str) -> bool {
    if let Some([rounds]) = fields(sentence, "Each row combines all writes of {} rounds") {
        assert_eq!(rounds, results.case.rounds.to_string());
    } else if let Some([range]) = fields(sentence, "p99 is approximate with a sample size of {}") {
        let sizes = results.levels.iter().map(|level| level.latencies_ms().len()).filter(|size| *size > 0);
        let mut expected = vec![sizes.clone().min().unwrap(), sizes.max().unwrap()];
        expected.dedup();
        assert_eq!(integers(range), expected, "{sentence}");
    } else if fields::<1>(sentence, "At W = {}, the machine was busy, so latency and divergence may be distorted")
        .is_some()
    {
        assert!(results.case.is_machine_busy, "{sentence}");
    } else if let Some([quorums, _]) = fields(sentence, "At W = {}, writes were sent late: {}") {
        let is_late = |level: &Level| level.runs.iter().any(Run::is_behind_schedule);
        assert_eq!(integers(quorums), results.quorums(is_late), "{sentence}");
    } else if let Some([quorums]) = fields(sentence, "Most writes failed at W = {}") {
        assert_eq!(integers(quorums), results.quorums(|level| level.exclusion() == Some("most writes failed")));
    } else if let Some([quorums, _]) =
        fields(sentence, "Latency at W = {} covers only the writes acknowledged before {}")
    {
        assert_eq!(integers(quorums), results.quorums(|level| level.is_interrupted() && level.exclusion().is_some()));
    } else if let Some([quorums]) = fields(sentence, "Latency at W = {} covers the whole run") {
        assert_eq!(integers(quorums), results.quorums(|level| !level.is_interrupted() && level.acknowledged() > 0));
    } else if let Some([quorums, state]) = fields(sentence, "At W = {}, f1 {}, so only the other followers are counted")
    {
        assert_eq!(
            integers(quorums),
            results.quorums(|level| level.divergence().is_some() && level.has_absent_follower())
        );
        assert_eq!(state == "was down", results.case.fault.unwrap().kind == "kill", "{sentence}");
    } else if let Some([subject, quorums, _]) = fields(sentence, "{} is unknown at W = {}: {}") {
        for level in integers(quorums).iter().map(|w| results.at(&w.to_string())) {
            let is_unknown = match subject {
                "Latency" => level.latencies_ms().is_empty(),
                "Divergence" => level.divergence().is_none(),
                "Failure tolerance" => level.failed() > 0,
                _ => subject == "Loss" && level.measured_loss().is_none(),
            };
            assert!(is_unknown, "{sentence}");
        }
    } else {
        return false;
    }
    true
}
