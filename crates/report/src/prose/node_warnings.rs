//! Warnings that the measured node does not behave as the assignment requires.

use labctl_core::data::{IntegrationTests, TestResult};
use labctl_metrics::{DivergenceFit, ExperimentAnalysis, FitVerdict};

use crate::layout::number::count;

/// Failed integration tests, and defects found in the measurements.
pub(crate) fn node_warnings(report: &ExperimentAnalysis) -> Vec<String> {
    let mut warnings = Vec::from_iter(report.tests().and_then(|tests| failed_tests(tests, report)));
    warnings.extend(report.diagnoses.iter().map(|diagnosis| diagnosis.sentence.clone()));
    warnings
}

fn failed_tests(tests: &IntegrationTests, report: &ExperimentAnalysis) -> Option<String> {
    let failed: Vec<&TestResult> = tests.failed().collect();
    if failed.is_empty() {
        return None;
    }
    let names: Vec<String> = failed.iter().map(|result| format!("\"{}\"", result.test.requirement())).collect();
    let total = count(tests.results.len() as u64, "integration test");
    let mut text = format!("{} of {total} failed: {}.", failed.len(), names.join(" and "));
    if has_own_findings(report) {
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
fn has_own_findings(report: &ExperimentAnalysis) -> bool {
    !report.diagnoses.is_empty()
        || report.causes.has_latency_verdict(FitVerdict::Departs)
        || report.causes.divergence == Some(DivergenceFit::QuorumOnly)
        || report.unexplained_values(|_| true) > 0
}
