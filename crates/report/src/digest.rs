//! Collects the sentences that the topics generate. They form the text fields of `summary.json`.

use std::collections::BTreeMap;

use super::method::method;
use super::model::Report;
use super::number::{count, listed};
use super::several_runs::group_quorums;
use super::topic::Finding;
use super::topics::{FORMER_TOPICS, TOPICS};
use super::warnings::warnings;

#[derive(Debug)]
pub(super) struct Digest {
    /// The main results, one item per topic.
    pub(super) answer: Vec<String>,
    /// A paragraph on confidence intervals, the workload and clocks.
    pub(super) method: String,
    pub(super) warnings: Vec<String>,
    /// Each topic's finding, by topic ID.
    pub(super) findings: BTreeMap<&'static str, Option<String>>,
}

impl Digest {
    /// `notes` are additional warnings, each without a full stop.
    pub(super) fn new(report: &Report, notes: &[String]) -> Self {
        let with_finding = TOPICS.iter().filter(|topic| !matches!(topic.finding, Finding::None));
        let findings = with_finding.map(|topic| (topic.id, topic.finding(report)));
        Self {
            answer: total_failures(report)
                .chain(TOPICS.iter().filter_map(|topic| topic.main_results(report)))
                .collect(),
            method: method(&report.runs),
            warnings: notes.iter().map(|note| format!("{note}.")).chain(warnings(report)).collect(),
            findings: findings.chain(FORMER_TOPICS.map(|id| (id, None))).collect(),
        }
    }
}

/// Describes the runs in which every write failed unexpectedly.
pub(super) fn total_failures(report: &Report) -> impl Iterator<Item = String> {
    let failures = report.runs.iter().filter_map(|run| Some((run.quorum, run.nothing_written.as_ref()?)));
    group_quorums(failures).into_iter().map(|(failure, quorums)| {
        format!(
            "At W = {} none of {} succeeded. The first error was `{}`. Run `labctl probe {}` to inspect one write and \
             its response.",
            listed(quorums),
            count(failure.writes, "write"),
            failure.reason,
            report.experiment
        )
    })
}
