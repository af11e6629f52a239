//! Warnings that the measured node does not behave as the assignment requires.

use labctl_core::data::IntegrationTests;
use labctl_metrics::ExperimentAnalysis;
use labctl_text::count;

/// Failed integration tests, and defects found in the measurements.
pub(crate) fn node_warnings(analysis: &ExperimentAnalysis) -> Vec<String> {
    let mut warnings = Vec::from_iter(analysis.tests().and_then(failed_tests));
    warnings.extend(analysis.diagnoses.iter().map(|diagnosis| diagnosis.sentence.clone()));
    warnings
}

fn failed_tests(tests: &IntegrationTests) -> Option<String> {
    let names: Vec<String> = tests.failed().map(|result| format!("\"{}\"", result.test.requirement())).collect();
    if names.is_empty() {
        return None;
    }
    let total = count(tests.results.len() as u64, "integration test");
    Some(format!("{} of {total} failed: {}.", names.len(), names.join(" and ")))
}
