//! Checks that the report has each explanation that the assignment asks for, and that its numbers are right.

use super::hypotheses::median_to_p95;
use super::intervals::half_width;
use super::raw::{Level, Results, Run, Write, mean};
use super::text::{self, assert_number, fields, find, integers};

pub(super) fn check(results: &Results, report: &str) {
    check_latency(results, text::section(report, "Write latency"));
    check_method(results, report);
    let consistency = text::section(report, "Consistency");
    check_rates(results, consistency);
    if let Some([reason]) = find(consistency, "In this experiment, {} this race is very unlikely") {
        let is_fixed = results.case.has_graded_delays || results.case.delay.contains("constant");
        assert_eq!(reason == "the delay does not vary, so", is_fixed, "{consistency}");
    }
    if results.is_nothing_written() {
        assert!(!consistency.contains("### Wh"), "{consistency}");
    } else if !results.causes().is_empty() {
        // `sentences` checks this conclusion against the raw files.
        check_divergence(results, consistency, report.contains("A larger write quorum increased latency"));
    }
    if results.case.is_users_node {
        for unobserved in ["did not arrive until", "Diagonal lines", "random seed", "simulated runs"] {
            assert!(!report.contains(unobserved), "{unobserved}");
        }
        assert!(!consistency.contains("`one-key`") || results.case.one_key.is_some());
    }
}

fn check_latency(results: &Results, section: &str) {
    let mut levels = results.comparable();
    if levels.is_empty() {
        levels = results.levels.iter().filter(|level| !level.latencies_ms().is_empty()).collect();
    }
    let (Some(low), Some(high)) = (levels.first(), levels.last()) else { return };
    let low = results.comparable().into_iter().find(|level| level.quorum > 0).unwrap_or(low);
    let waits = results.levels.iter().any(|level| level.quorum > 0);
    assert_eq!(section.contains("a write completes when the W-th fastest one responds"), waits, "{section}");
    assert!(section.contains("(p95 and p99), which the slowest 5% and 1% exceed"), "{section}");
    check_timeouts(results, section);
    check_predictions(results, section);
    check_overhead(results, section);
    if let Some([_, distance]) = find(section, "With a small quorum, {}, so the tail is {} the typical write") {
        assert!(distance == "further from" && median_to_p95(low) < median_to_p95(high), "{section}");
    }
    let [share, rest] = find(section, "The median was {}% of p95 at W = {}").expect(section);
    let ends = fields(rest, "{} and {}% at W = {}").unwrap_or([rest, share, rest]);
    for (level, quorum, share) in [(low, ends[0], share), (high, ends[2], ends[1])] {
        assert_eq!(integers(quorum), [level.quorum], "{section}");
        let p95_ms = level.quantile_ms(0.95);
        assert_number(share, if p95_ms > 0.0 { 100.0 * level.quantile_ms(0.5) / p95_ms } else { 100.0 }, section);
    }
}

/// The drawn delays must predict the means, and explain each interval that excludes the theory's prediction.
fn check_predictions(results: &Results, section: &str) {
    const EXCLUDES: &str = "At W = {}, the confidence interval excludes the predicted mean, {}";
    const INCLUDES: &str = "but includes the prediction from the drawn delays, which were {} than average";
    let reasons: Vec<[&str; 2]> = text::sentences(section).iter().filter_map(|text| fields(text, EXCLUDES)).collect();
    for row in text::table(section) {
        let level = results.at(row.cell("W"));
        if row.get("95% confidence") == Some("n/a") {
            let sentences = text::sentences(section);
            let mut missing = sentences.iter().filter_map(|text| fields(text, "{}no confidence interval at W = {}"));
            assert!(missing.any(|[_, quorums]| integers(quorums).contains(&level.quorum)), "{section}");
        }
        let drawn = row.get("Predicted from the drawn").filter(|cell| *cell != "n/a");
        // A simulation has no overhead, apart from the queue of an open loop.
        if let Some(drawn) = drawn.filter(|_| results.case.pacing != "open") {
            assert_number(drawn, level.mean_ms() - f64::from(results.case.overhead_ms), section);
        }
        let cells = ["95% confidence", "Predicted mean"].map(|heading| row.get(heading).unwrap_or_default());
        let numbers: Vec<f64> = cells.join(" ").split(' ').filter_map(|word| word.parse().ok()).collect();
        let [lower, upper, predicted] = numbers[..] else { continue };
        let is_excluded = !(lower..=upper).contains(&predicted);
        match reasons.iter().find(|[quorums, _]| integers(quorums).contains(&level.quorum)) {
            Some([_, reason]) if !reason.starts_with("because the prediction omits") => {
                let direction = if upper < predicted { "shorter" } else { "longer" };
                assert!(is_excluded && fields(reason, INCLUDES) == Some([direction]), "{section}");
                assert!((lower..=upper).contains(&drawn.expect(section).parse().unwrap()), "{section}");
            }
            Some(_) => assert!(is_excluded && (drawn.is_none() || results.case.pacing == "open"), "{section}"),
            // `check_overhead` requires the sentence that explains such an interval.
            None if results.case.overhead_ms > 0 => {}
            None => assert!(!is_excluded || drawn.is_none() || results.case.pacing == "open", "{section}"),
        }
    }
}

/// Time that the delays "do not explain" must exceed the drawn delays or, without a trace, the sampling error.
fn check_overhead(results: &Results, section: &str) {
    const OVERHEAD: &str = "The mean{} above the prediction, which is time that the configured delays do not explain";
    let Some([claim]) = find(section, OVERHEAD) else { return assert_eq!(results.case.overhead_ms, 0, "{section}") };
    let mut rows = text::table(section);
    rows.retain(|row| row.cell("W") != "0" && results.at(row.cell("W")).acknowledged() >= 10);
    assert!(claim.starts_with(if rows.len() == 1 { " was " } else { "s were " }), "{section}");
    let mut excess_ms = Vec::new();
    for row in &rows {
        let level = results.at(row.cell("W"));
        let predicted_ms: f64 = row.cell("Predicted mean").parse().unwrap();
        let explained_ms = if results.case.is_users_node {
            predicted_ms + half_width(level)
        } else {
            drawn_mean_ms(level) + predicted_ms / 10.0
        };
        assert!(level.mean_ms() > explained_ms, "{section}");
        excess_ms.push(level.mean_ms() - predicted_ms);
    }
    // The predictions in the table are rounded.
    for printed in claim.split(' ').filter_map(|word| word.parse::<f64>().ok()) {
        assert!(excess_ms.iter().any(|ms| (printed - ms).abs() <= 0.01 + 0.06 * ms), "{excess_ms:?}: {section}");
    }
}

/// The mean of each acknowledged write's W-th smallest delay.
fn drawn_mean_ms(level: &Level) -> f64 {
    let mut waits_ms = Vec::new();
    for run in &level.runs {
        for write in run.acknowledged() {
            let own = run.messages.iter().filter(|message| Some(message.version) == write.version);
            let mut delays_us: Vec<u64> = own.map(|message| message.delay_us).collect();
            delays_us.sort_unstable();
            waits_ms.push(delays_us[level.quorum - 1] as f64 / 1000.0);
        }
    }
    mean(&waits_ms)
}

fn check_rates(results: &Results, section: &str) {
    for row in text::table(section.split("\n### ").next().unwrap()) {
        let runs = &results.at(row.cell("W")).runs;
        if runs.iter().all(Run::took_time) {
            let rates: Vec<f64> = runs.iter().map(Run::writes_per_s).collect();
            assert_number(row.cell("Completed writes/s"), mean(&rates), section);
        } else {
            assert_eq!(row.cell("Completed writes/s"), "n/a", "{section}");
        }
    }
}

/// Without faults, the report must say what timeouts added to the tail, unless they made writes fail.
fn check_timeouts(results: &Results, section: &str) {
    if results.case.fault.is_some() {
        return;
    }
    let has_timeouts = results.levels.iter().any(Level::has_lost_messages);
    let has_failures = results.levels.iter().any(|level| level.failed() > 0);
    assert_eq!(section.contains("the leader abandons a message after"), has_timeouts, "{section}");
    let denies = section.contains("timeouts added nothing") || section.contains("no timeout cut off");
    assert_eq!(denies, !has_timeouts && !has_failures, "{section}");
}

/// Batches must be recommended only if they would never overlap two writes to a key.
fn check_method(results: &Results, report: &str) {
    let case = &results.case;
    let suffice = case.pacing == "window" && (2..=case.keys).contains(&case.concurrency) && case.keys < case.writes;
    assert!(suffice || !report.contains("writers work in batches"), "{report}");
    let is_random = !case.has_graded_delays && !case.delay.contains("constant");
    let shares_delays = is_random && case.quorums.len() > 1 && !case.is_users_node;
    assert_eq!(report.contains("Every W uses the same sequence of delays"), shares_delays, "{report}");
    assert!(report.contains("requests concurrently") && !report.contains("ran at the same time"), "{report}");
}

fn check_divergence(results: &Results, section: &str, latency_rose: bool) {
    let (_, explanation) = section.split_once("### Why followers diverged\n").expect(section);
    if results.causes().into_keys().ne(["out-of-order arrival"]) {
        return;
    }
    assert!(explanation.contains("overwrote it") || explanation.contains("overwrites it"), "{explanation}");
    check_example(results, explanation);
    assert!(explanation.contains("![overtaking figure]"), "{explanation}");
    let skipped = usize::from(results.levels.len() > 2 && !results.levels[0].runs[0].took_time());
    let [low, .., high] = &results.levels[skipped..] else { return };
    const PACE: &str = "The{}mean time between the last two writes to a key was {} ms at W = {} and {} ms at W = {}";
    let [rates, low_gap, _, high_gap, _] = find(explanation, PACE).expect(explanation);
    let is_late = results.levels.iter().flat_map(|level| &level.runs).any(Run::is_behind_schedule);
    assert_eq!(rates.starts_with(" write rate was "), results.case.pacing != "open" || is_late, "{explanation}");
    for row in text::table(section).iter().filter(|row| rates.contains(&format!("at W = {}", row.cell("W")))) {
        let rate = format!("{} writes/s at W = {}", row.cell("Completed writes/s"), row.cell("W"));
        assert!(rates.contains(&rate), "{rates}: {row:?}");
    }
    assert_number(low_gap, low.mean_gap_ms(), explanation);
    assert_number(high_gap, high.mean_gap_ms(), explanation);
    let has_slowed = high.mean_gap_ms() > 1.2 * low.mean_gap_ms();
    let has_faults = results.has_faults();
    for (statement, is_expected) in [
        ("With a longer gap", !has_faults && has_slowed && latency_rose),
        ("this gap did not grow by more than a fifth", !has_faults && !has_slowed),
        ("A fault can also reorder writes", has_faults),
    ] {
        assert_eq!(explanation.contains(statement), is_expected, "{statement}: {explanation}");
    }
    let is_per_run = explanation.contains("In simulations") && results.case.rounds > 1;
    assert_eq!(explanation.contains("diverge per run"), is_per_run, "{explanation}");
    assert_eq!(explanation.contains("In simulations"), section.contains("at a constant write rate"), "{section}");
}

/// The example must be a divergent value of some round, with the times of its two writes.
fn check_example(results: &Results, explanation: &str) {
    const SENT: &str =
        "For example, at W = {} the client sent write {} to `{}` at {} ms ({}) and write {} at {} ms ({})";
    const KEPT: &str = "The leader ended with write {}, but {} keeps write {} until the key is written again";
    let [quorum, older, key, older_sent, older_end, newer, newer_sent, newer_end] =
        find(explanation, SENT).expect(explanation);
    let [in_leader, follower, in_follower] = find(explanation, KEPT).expect(explanation);
    assert_eq!([in_follower, in_leader], [older, newer], "{explanation}");
    let level: &Level = results.at(quorum);
    let [older, newer] =
        level.runs.iter().find_map(|run| final_writes(run, follower, key, [older, newer])).expect(explanation);
    assert!(explanation.contains("Times count from the first of these two writes."), "{explanation}");
    let start_us = older.sent_us().min(newer.sent_us());
    for (write, sent, end) in [(older, older_sent, older_end), (newer, newer_sent, newer_end)] {
        assert_number(sent, (write.sent_us() - start_us) as f64 / 1000.0, explanation);
        if let Some([acknowledged]) = fields(end, "acknowledged at {} ms") {
            assert_number(acknowledged, (write.end_us() - start_us) as f64 / 1000.0, explanation);
        }
    }
}

/// The two writes with these numbers, if the follower and the leader ended with them.
fn final_writes<'a>(run: &'a Run, follower: &str, key: &str, numbers: [&str; 2]) -> Option<[&'a Write; 2]> {
    let (_, dump) = run.followers.iter().find(|(name, _)| name == follower)?;
    let [older, newer] = numbers.map(|number| run.writes.iter().find(|write| write.write.to_string() == number));
    let is_final = dump.as_ref()?.store.get(key)? == &older?.value && run.leader.as_ref()?.store[key] == newer?.value;
    if is_final { Some([older?, newer?]) } else { None }
}
