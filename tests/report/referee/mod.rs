//! Property test: every sentence of the summary, the hypotheses and the conclusions agrees with the raw files,
//! all statements about one finding agree with each other, and every failed write and every match has a stated cause.
//!
//! `raw` recomputes the results without labctl's analysis. A sentence that no check recognizes fails the test, so a new
//! sentence needs a new check. Predictions and simulated probabilities cannot be recomputed from the files, so only the
//! conditions under which they appear are checked.
//!
//! Each case also runs as a user's node, whose report has no trace but must still contain every explanation.
//!
//! `LABCTL_REFEREE_CASES=0..2000` selects a range of cases.

mod agreement;
mod answers;
mod cases;
mod causes;
mod explanations;
mod first_round;
mod hypotheses;
mod intervals;
mod losses;
mod raw;
mod sentences;
pub(crate) mod tables;
pub(crate) mod text;

use std::ops::Range;
use std::panic::catch_unwind;

use labctl_report::Rendered;

use self::cases::Case;
use self::raw::Results;

/// In case 35, the leader fails before one follower has received anything.
const QUICK_CASES: Range<u64> = 24..40;
/// Rare situations: timeouts in a trace that is lost with the leader, an outlier among few writes, a restart without
/// delays, and a newest write that every follower has overwritten when the leader fails.
const RARE_CASES: [u64; 4] = [208, 816, 914, 1456];

fn selected_cases(default: impl Iterator<Item = u64>) -> Vec<u64> {
    let Ok(range) = std::env::var("LABCTL_REFEREE_CASES") else { return default.collect() };
    let (first, end) = range.split_once("..").expect("LABCTL_REFEREE_CASES must be a range such as 0..2000");
    (first.parse().unwrap()..end.parse().unwrap()).collect()
}

/// The outputs that state findings. The two pages are in Markdown.
struct Pages {
    report: String,
    details: String,
    terminal: String,
    json: String,
}

/// Simulates a case and returns the results of its raw files, with its report.
fn run(case: &Case) -> (Results, Pages) {
    let dir = tempfile::tempdir().unwrap();
    let Rendered { markdown, details_markdown, terminal, json, .. } = case.report(dir.path());
    (Results::read(case, dir.path()), Pages { report: markdown, details: details_markdown, terminal, json })
}

/// Panics at the first statement that the raw files or another statement contradict.
fn check(results: &Results, pages: &Pages) {
    let summary = text::section(&pages.report, "Summary");
    sentences::check_table(results, &text::table(summary));
    for section in [summary, text::section(&pages.report, "Conclusions")] {
        text::sentences(section).iter().for_each(|sentence| sentences::check(results, sentence));
    }
    sentences::check_omissions(results, summary);
    causes::check_matches(results, summary, text::section(&pages.report, "Consistency"));
    causes::check_failures(results, summary, text::section(&pages.report, "Write latency"));
    tables::check(&pages.report);
    explanations::check(results, &pages.report);
    answers::check(results, pages);
    if results.case.is_users_node {
        return;
    }
    let both = format!("{}\n{}", pages.report, pages.details);
    sentences::check_estimates(results, &text::table(text::section(&both, "Durability and stale reads")));
    hypotheses::check(results, &text::table(text::section(&pages.details, "The lab's hypotheses")));
    agreement::check(results, pages);
}

#[test]
fn every_statement_agrees_with_the_raw_files() {
    check_cases(QUICK_CASES.chain(RARE_CASES), Case::draw);
}

#[test]
#[ignore = "slow"]
fn a_report_on_a_users_node_has_every_explanation() {
    check_cases(QUICK_CASES.chain(RARE_CASES), |number| Case::draw(number).on_users_node());
}

#[test]
#[ignore = "slow"]
fn every_edit_of_the_shipped_settings_gives_the_three_answers() {
    check_cases(0..6, Case::edit_shipped_settings);
}

/// Only a trace shows that a seed drew unusual delays, so case 200 runs on labnode here.
#[test]
#[ignore = "slow"]
fn unusual_drawn_delays_agree_with_the_theory() {
    for number in [78, 200] {
        let (results, pages) =
            run(&Case { is_users_node: false, one_key: None, ..Case::edit_shipped_settings(number) });
        check(&results, &pages);
    }
}

fn check_cases(default: impl Iterator<Item = u64>, draw: fn(u64) -> Case) {
    let mut failures = Vec::new();
    for number in selected_cases(default) {
        let case = draw(number);
        let outcome = catch_unwind(|| {
            let (results, pages) = run(&case);
            check(&results, &pages);
        });
        if outcome.is_err() {
            eprintln!("case {number} failed, with --rounds {}:\n{}", case.rounds, case.toml());
            failures.push(number);
        }
    }
    assert!(failures.is_empty(), "the report is wrong in cases {failures:?}");
}

/// Whether the referee rejects the report after `correct` has been replaced by `wrong` everywhere.
fn rejects((results, pages): &(Results, Pages), correct: &str, wrong: &str) -> bool {
    let Pages { report, details, terminal, json } = pages;
    assert!(report.contains(correct) || details.contains(correct), "`{correct}` is not in {report}{details}");
    let [report, details, terminal, json] = [report, details, terminal, json].map(|text| text.replace(correct, wrong));
    catch_unwind(|| check(results, &Pages { report, details, terminal, json })).is_err()
}

#[test]
fn the_referee_rejects_a_wrong_cause_and_a_trend_from_few_writes() {
    let report = run(&Case { quorums: vec![1, 2, 3], timeout_s: 0.5, ..Case::small_lab() });
    check(&report.0, &report.1);
    let cause = "The most frequent cause was that replication messages timed out";
    assert!(rejects(&report, cause, "The cause was that writes to a key arrived out of order"));
    let end = |index: usize| format!("{:.0} ms at W = {}", report.0.levels[index].mean_ms(), index + 1);
    assert!(rejects(&report, &end(1), &end(2)));
}

#[test]
fn the_referee_rejects_a_loss_of_zero_at_w_zero_and_a_verdict_from_the_first_round() {
    let report = run(&Case { quorums: vec![0, 3], rounds: 3, ..Case::small_lab() });
    check(&report.0, &report.1);
    let estimate = report.0.levels[0].estimated_loss().unwrap();
    assert!(rejects(&report, &format!("| {estimate:.1} (estimated)"), "| 0.0 (estimated)"));
    assert!(rejects(&report, "consistency | refuted", "consistency | undecided"));
}

#[test]
fn the_referee_rejects_disagreement_and_a_missing_or_wrong_cause() {
    let report = run(&Case { order: "version", request_timeout_s: 0.8, ..Case::small_lab() });
    check(&report.0, &report.1);
    let conclusion = report.1.report.lines().find(|line| line.starts_with("- A larger write quorum")).unwrap();
    assert!(rejects(
        &report,
        conclusion,
        "- These runs do not establish that a larger write quorum increases latency."
    ));
    let explanation = report.1.report.lines().find(|line| line.starts_with("At W = 1, 2 and 3, the f")).unwrap();
    assert!(rejects(&report, explanation, ""));
    assert!(rejects(&report, "request timeouts (", "replication timeouts ("));
    assert!(rejects(&report, "### Failed writes", "### Other writes"));
    assert!(rejects(&report, "each additional acknowledgement", "every other acknowledgement"));
    for answer in ["- Latency rose because", "- W = N ", "- The hypothesis that W = N"] {
        let line = report.1.report.lines().find(|line| line.starts_with(answer)).unwrap();
        assert!(rejects(&report, line, ""), "{answer}");
    }
}

#[test]
fn the_referee_rejects_a_missing_explanation() {
    let report = run(&Case { seed: 43, is_machine_busy: true, ..Case::small_lab() }.on_users_node());
    check(&report.0, &report.1);
    for explanation in [
        "the W-th fastest",
        "The median was",
        "which the slowest 5%",
        "overwrote it",
        "For example, at W",
        "The write rate was",
        "With a longer gap",
    ] {
        assert!(rejects(&report, explanation, ""), "{explanation}");
    }
}

#[test]
fn the_referee_rejects_credit_for_idle_version_checks() {
    let report = run(&Case { order: "version", keys: 16, ..Case::small_lab() });
    check(&report.0, &report.1);
    let acted = "because they ignore a write that is older than the stored one.";
    let idle =
        "because no message arrived after a newer write to its key. Version checks would have ignored such a message.";
    assert!(rejects(&report, idle, acted) && rejects(&report, acted, idle));
    assert!(rejects(&report, "A match is guaranteed", "This is guaranteed"));
    assert!(rejects(&report, "With version checks,", "Version checks prevented divergence:"));
}

#[test]
fn the_referee_rejects_an_overstated_race_tail_or_rate() {
    let report =
        run(&Case { delay: "{ kind = 'uniform', min_ms = 500, max_ms = 1000 }", keys: 20, ..Case::small_lab() });
    check(&report.0, &report.1);
    assert!(rejects(&report, "not supported", "refuted"));
    assert!(rejects(&report, "further from", "far from"));
    assert!(rejects(&report, "Completed writes/s", "Writes/s"));
}

#[test]
fn the_referee_rejects_a_wrong_account_of_fixed_or_narrow_delays() {
    let fixed = run(&Case { delay: "{ kind = 'constant', ms = 200 }", keys: 1, ..Case::small_lab() });
    check(&fixed.0, &fixed.1);
    assert!(rejects(&fixed, "the delay does not vary, so this", "the writes to a key are so far apart that this"));
    assert!(rejects(&fixed, "the injected delays on a link", "the delays on a link"));
    assert!(rejects(&fixed, ", including any overhead,", ""));

    let narrow = run(&Case { delay: "{ kind = 'uniform', min_ms = 950, max_ms = 1000 }", ..Case::small_lab() });
    check(&narrow.0, &narrow.1);
    let suggestion = "These runs suggest, but do not establish, that the tail dominates at high W";
    assert!(catch_unwind(|| answers::check_sentence(&narrow.0, suggestion)).is_err());
}

#[test]
fn the_referee_rejects_sampling_error_as_overhead() {
    let one_quorum = Case { followers: 5, quorums: vec![1], writes: 100, ..Case::small_lab() };
    let short = Case { delay: "{ kind = 'uniform', min_ms = 0.1, max_ms = 1 }", overhead_ms: 3, ..one_quorum.clone() };
    let next = "A test of this theory";
    let wrong = format!(
        "The mean was 20.4 ms above the prediction, which is time that the configured delays do not explain. {next}"
    );
    for case in [one_quorum.clone(), one_quorum.on_users_node()] {
        let report = run(&case);
        check(&report.0, &report.1);
        assert!(rejects(&report, next, &wrong));
    }
    // The added overhead does not shift the trace, so the estimates of loss cannot be checked.
    for case in [short.clone(), short.on_users_node()] {
        let (results, pages) = run(&case);
        explanations::check(&results, &pages.report);
        let plural = pages.report.replace("The mean was", "The means were");
        assert!(catch_unwind(|| explanations::check(&results, &plural)).is_err());
    }
}
