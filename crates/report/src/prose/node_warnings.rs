//! Warnings that the measured node does not behave as the assignment requires.

use labctl_core::data::{IntegrationTests, TestResult};
use labctl_metrics::{DivergenceFit, ExperimentAnalysis, FitVerdict};
use labctl_text::count;

/// Failed integration tests, and defects found in the measurements.
pub(crate) fn node_warnings(analysis: &ExperimentAnalysis) -> Vec<String> {
    let mut warnings = Vec::from_iter(analysis.tests().and_then(|tests| failed_tests(tests, analysis)));
    warnings.extend(analysis.diagnoses.iter().map(|diagnosis| diagnosis.sentence.clone()));
    warnings
}

fn failed_tests(tests: &IntegrationTests, analysis: &ExperimentAnalysis) -> Option<String> {
    let failed: Vec<&TestResult> = tests.failed().collect();
    if failed.is_empty() {
        return None;
    }
    let names: Vec<String> = failed.iter().map(|result| format!("\"{}\"", result.test.requirement())).collect();
    let total = count(tests.results.len() as u64, "integration test");
    let mut text = format!("{} of {total} failed: {}.", failed.len(), names.join(" and "));
    if has_own_findings(analysis) {
        return Some(text);
    }
    let mut causes: Vec<&str> = failed.iter().filter_map(|result| result.likely_cause.as_deref()).collect();
    causes.dedup();
    for cause in causes {
        text += &format!(" A likely cause is that {cause}.");
    }
    Some(text)
}

/// Whether the measurements show a deviation themselves. A test's hint is a guess from one symptom, and could contradict
/// the causes that were tested against the measurements.
fn has_own_findings(analysis: &ExperimentAnalysis) -> bool {
    !analysis.diagnoses.is_empty()
        || analysis.causes.has_latency_verdict(FitVerdict::Departs)
        || analysis.causes.divergence == Some(DivergenceFit::QuorumOnly)
        || analysis.unexplained_values(|_| true) > 0
}
