//! Property test: every sentence of the summary, the hypotheses and the conclusions agrees with the raw files.
//!
//! `raw` recomputes the results without labctl's analysis. A sentence that no check recognizes fails the test, so a new
//! sentence needs a new check. Predictions and simulated probabilities cannot be recomputed from the files, so only the
//! conditions under which they appear are checked.
//!
//! `LABCTL_REFEREE_CASES=0..2000` selects a range of cases.

mod cases;
mod hypotheses;
mod intervals;
mod losses;
mod raw;
mod sentences;
mod text;

use std::ops::Range;
use std::panic::catch_unwind;

use self::cases::Case;
use self::raw::Results;

/// In case 35, the leader fails before one follower has received anything.
const QUICK_CASES: Range<u64> = 24..40;
/// Rare situations: an outlier among few writes, a restart without delays, and a newest write that every follower has
/// overwritten when the leader fails.
const RARE_CASES: [u64; 3] = [816, 914, 1456];

fn selected_cases() -> Vec<u64> {
    let Ok(range) = std::env::var("LABCTL_REFEREE_CASES") else { return QUICK_CASES.chain(RARE_CASES).collect() };
    let (first, end) = range.split_once("..").expect("LABCTL_REFEREE_CASES must be a range such as 0..2000");
    (first.parse().unwrap()..end.parse().unwrap()).collect()
}

/// Simulates a case and returns the results of its raw files, with the Markdown of its report.
fn run(case: &Case) -> (Results, String) {
    let dir = tempfile::tempdir().unwrap();
    let markdown = case.report(dir.path());
    (Results::read(case, dir.path()), markdown)
}

/// Panics at the first statement that the raw files contradict.
fn check(results: &Results, markdown: &str) {
    let summary = text::section(markdown, "Summary");
    sentences::check_table(results, &text::table(summary));
    for section in [summary, text::section(markdown, "Conclusions")] {
        text::sentences(section).iter().for_each(|sentence| sentences::check(results, sentence));
    }
    sentences::check_omissions(results, summary);
    hypotheses::check(results, &text::table(text::section(markdown, "The lab's hypotheses")));
}

#[test]
fn every_statement_agrees_with_the_raw_files() {
    let mut failures = Vec::new();
    for number in selected_cases() {
        let case = Case::draw(number);
        let outcome = catch_unwind(|| {
            let (results, markdown) = run(&case);
            check(&results, &markdown);
        });
        if outcome.is_err() {
            eprintln!("case {number} failed, with --rounds {}:\n{}", case.rounds, case.toml());
            failures.push(number);
        }
    }
    assert!(failures.is_empty(), "the report is wrong in cases {failures:?}");
}

/// Whether the referee rejects the report after `correct` has been replaced by `wrong`.
fn rejects((results, markdown): &(Results, String), correct: &str, wrong: &str) -> bool {
    assert!(markdown.contains(correct), "`{correct}` is not in {markdown}");
    catch_unwind(|| check(results, &markdown.replace(correct, wrong))).is_err()
}

#[test]
fn the_referee_rejects_a_wrong_cause_and_a_trend_from_few_writes() {
    let report = run(&Case { quorums: vec![1, 2, 3], timeout_s: 0.5, ..Case::small_lab() });
    check(&report.0, &report.1);
    let cause = "The most frequent cause was a replication timeout, which version checks do not prevent";
    assert!(rejects(
        &report,
        cause,
        "The cause was out-of-order arrival, which version checks or ordered replication prevent"
    ));
    let end = |index: usize| format!("{:.0} ms at W = {}", report.0.levels[index].mean_ms(), index + 1);
    assert!(rejects(&report, &end(1), &end(2)));
}

#[test]
fn the_referee_rejects_a_loss_of_zero_at_w_zero_and_a_verdict_from_the_first_round() {
    let report = run(&Case { quorums: vec![0, 3], rounds: 3, ..Case::small_lab() });
    check(&report.0, &report.1);
    let estimate = report.0.levels[0].estimated_loss().unwrap();
    assert!(rejects(&report, &format!("lose is {estimate:.1} at W = 0"), "lose is 0.0 at W = 0"));
    assert!(rejects(
        &report,
        "guaranteed to converge | refuted",
        "guaranteed to converge | observed but not guaranteed"
    ));
    assert!(rejects(&report, "each additional acknowledgement", "every other acknowledgement"));
}
