//! Converts the verdicts of the integration tests to the results that are saved.

use labctl_core::config::Secrets;
use labctl_core::data::{IntegrationTest, TestOutcome, TestResult};
use labctl_core::model::Quorum;

use crate::finding::Finding;
use crate::verdict::CheckVerdict;

/// The verdict of a test whose nodes did not start. It names the settings, because they can differ from the experiment's.
pub(crate) fn not_started(quorum: Quorum, delay: Option<String>, failed_start: &Finding) -> CheckVerdict {
    let delay = delay.map(|delay| format!(" with a delay of {delay} ms")).unwrap_or_default();
    CheckVerdict::not_judged(format!("the nodes did not start at W = {quorum}{delay}: {}", failed_start.observation()))
}

pub(crate) fn result(test: IntegrationTest, quorum: Quorum, verdict: CheckVerdict, secrets: &Secrets) -> TestResult {
    let outcome = verdict.outcome();
    let (detail, likely_cause) = match verdict {
        CheckVerdict::Passes => (None, None),
        CheckVerdict::Fails(broken) => (Some(format!("sent {}; got {}", broken.sent, broken.got)), broken.usually),
        CheckVerdict::NotJudged { why } | CheckVerdict::DoesNotApply { why } => (Some(why), None),
    };
    // Further lines quote a node's log, which does not belong in a report.
    let detail = detail.and_then(|detail| detail.lines().next().map(|line| secrets.redact_output(line)));
    TestResult { test, quorum, outcome, detail, likely_cause }
}

/// A test has the result of its first step that does not pass.
pub(crate) fn merge_steps(steps: impl Iterator<Item = TestResult>) -> Vec<TestResult> {
    let mut tests: Vec<TestResult> = Vec::new();
    for step in steps {
        match tests.last_mut() {
            Some(test) if test.test == step.test && test.outcome == TestOutcome::Passed => *test = step,
            Some(test) if test.test == step.test => {}
            _ => tests.push(step),
        }
    }
    tests
}
