//! The results of the integration tests.

use labctl_core::config::Experiment;
use labctl_core::data::{IntegrationTest, TestOutcome, TestResult};
use labctl_metrics::{DivergenceFit, ExperimentAnalysis, FitVerdict};
use serde::Serialize;

use crate::layout::outline::one_line;

#[derive(Serialize)]
pub(super) struct Tests {
    rows: Vec<Row>,
    /// Whether every test ran and passed.
    all_passed: bool,
    /// Whether labctl sets the minimum of the tests' delays.
    sets_min_delay: bool,
    /// One sentence per test that did not pass.
    details: Vec<String>,
    /// The hints of the failed tests, as clauses.
    likely_causes: Vec<String>,
}

#[derive(Serialize)]
struct Row {
    requirement: &'static str,
    method: &'static str,
    quorum: u32,
    max_delay_ms: u32,
    /// For example, `0 to 200` or `up to 200`, in ms. `None` in every row if labctl cannot set the maximum delay.
    delay: Option<String>,
    result: &'static str,
}

impl Tests {
    /// Returns `None` if the tests were not run.
    pub(super) fn new(analysis: &ExperimentAnalysis) -> Option<Self> {
        let results = &analysis.tests()?.results;
        let config = &analysis.runs.first()?.manifest.config;
        if results.is_empty() {
            return None;
        }
        Some(Self {
            rows: results.iter().map(|result| row(result, config)).collect(),
            all_passed: results.iter().all(|result| result.outcome == TestOutcome::Passed),
            sets_min_delay: IntegrationTest::sets_min_delay(config),
            details: results.iter().filter_map(detail).collect(),
            likely_causes: if has_own_findings(analysis) { Vec::new() } else { likely_causes(results) },
        })
    }
}

fn likely_causes(results: &[TestResult]) -> Vec<String> {
    let failed = results.iter().filter(|result| result.outcome == TestOutcome::Failed);
    let mut causes: Vec<String> = failed.filter_map(|result| result.likely_cause.as_deref()).map(one_line).collect();
    causes.dedup();
    causes
}

/// Whether the measurements show a deviation themselves. A test's hint is a guess from one symptom, and could contradict
/// the causes that were tested against the measurements.
fn has_own_findings(analysis: &ExperimentAnalysis) -> bool {
    !analysis.diagnoses.is_empty()
        || analysis.causes.has_latency_verdict(FitVerdict::Departs)
        || analysis.causes.divergence == Some(DivergenceFit::QuorumOnly)
        || analysis.unexplained_values(|_| true) > 0
}

fn row(result: &TestResult, config: &Experiment) -> Row {
    let method = match result.test {
        IntegrationTest::Healthy => "Every node responds.",
        IntegrationTest::AcceptsWrite => "A write succeeds, and the leader returns its value.",
        IntegrationTest::FollowersApply => "Every follower returns the new value.",
        IntegrationTest::ImpossibleQuorum => "No write succeeds at W = N + 1.",
        IntegrationTest::FollowersMatch => "Every follower and the leader hold the written values.",
        IntegrationTest::NotLate => "A write succeeds in time with one follower paused.",
        IntegrationTest::OwnCopies => "A follower that restarts alone lacks the write that it missed.",
    };
    Row {
        requirement: result.test.requirement(),
        method,
        quorum: result.quorum.get(),
        max_delay_ms: result.test.max_delay_ms(config),
        delay: result.test.delay_in_words(config),
        result: outcome_in_words(result.outcome),
    }
}

pub(super) const fn outcome_in_words(outcome: TestOutcome) -> &'static str {
    match outcome {
        TestOutcome::Passed => "passed",
        TestOutcome::Failed => "FAILED",
        TestOutcome::Inconclusive => "inconclusive",
        TestOutcome::NotApplicable => "does not apply",
    }
}

fn detail(result: &TestResult) -> Option<String> {
    Some(format!("{}: {}.", result.test.requirement(), result.detail.as_deref()?.trim_end_matches('.')))
}
