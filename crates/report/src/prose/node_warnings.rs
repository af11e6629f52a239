//! Warnings that the measured node does not behave as the assignment requires.

use labctl_core::data::{IntegrationTests, Manifest, TestResult};
use labctl_metrics::{Need, Symptom, latency_mismatch};

use crate::layout::number::{compact_ms, count};
use crate::model::Report;

/// Failed integration tests, and defects found in the measurements.
pub(crate) fn node_warnings(report: &Report) -> Vec<String> {
    let tests = Manifest::newest_tests(report.runs.iter().map(|run| &run.manifest));
    let mut warnings = Vec::from_iter(tests.and_then(failed_tests));
    warnings.extend(report.diagnoses.iter().map(|diagnosis| diagnosis.sentence.clone()));
    warnings
}

fn failed_tests(tests: &IntegrationTests) -> Option<String> {
    let failed: Vec<&TestResult> = tests.failed().collect();
    if failed.is_empty() {
        return None;
    }
    let names: Vec<String> = failed.iter().map(|result| format!("\"{}\"", result.test.requirement())).collect();
    let total = count(tests.0.len() as u64, "integration test");
    let mut text = format!("{} of {total} failed: {}.", failed.len(), names.join(" and "));
    let mut causes: Vec<&str> = failed.iter().filter_map(|result| result.likely_cause.as_deref()).collect();
    causes.dedup();
    for cause in causes {
        text += &format!(" A likely cause is that {cause}.");
    }
    Some(text)
}

/// Describes latency that neither the delays nor a diagnosed defect explain. Only a user's node is checked: labctl
/// controls the delays of the other systems, and reports their overhead.
pub(crate) fn unexpected_latency(report: &Report) -> Option<String> {
    let is_users_node = matches!(report.runs.first()?.manifest.config.system.kind.as_str(), "http" | "adapter");
    let is_predictable = report.runs.iter().all(|run| run.withheld(&[Need::IndependentWrites]).is_none());
    if !is_users_node || !is_predictable || !report.diagnoses.is_empty() {
        return None;
    }
    let evidence: Vec<_> = report.runs.iter().map(|run| run.evidence).collect();
    latency_mismatch(&evidence).map(describe_latency)
}

fn describe_latency(Symptom { quorum, measured, expected }: Symptom) -> String {
    let causes = if measured < expected {
        "The node may ignore the quorum or delay settings"
    } else {
        "The nodes may have been overloaded, or the leader may wait for more than W followers or add other delays"
    };
    format!(
        "At W = {quorum}, the mean latency was {} ms, but the configured delays predict {} ms. {causes}.",
        compact_ms(measured),
        compact_ms(expected)
    )
}
