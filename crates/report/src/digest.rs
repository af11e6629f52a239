//! Collects the sentences that the topics generate. They form the text fields of `summary.json`.

use std::collections::BTreeMap;

use labctl_core::collections::CollectBTree as _;
use labctl_core::suggestion::Suggestion;

use super::method::method;
use super::model::Report;
use super::number::{count, listed};
use super::options::Presentation;
use super::recipe::RECIPE;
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
    pub(super) fn new(report: &Report, notes: &[String], presentation: &Presentation) -> Self {
        let with_finding = TOPICS.iter().filter(|topic| !matches!(topic.finding, Finding::None));
        let findings = with_finding.map(|topic| (topic.id, topic.finding(report)));
        Self {
            answer: total_failures(report, presentation)
                .chain(TOPICS.iter().filter_map(|topic| topic.main_results(report)))
                .collect(),
            method: method(&report.runs),
            warnings: notes.iter().map(|note| format!("{note}.")).chain(warnings(report)).collect(),
            findings: findings.chain(FORMER_TOPICS.map(|id| (id, None))).collect_btree(),
        }
    }
}

/// Describes the runs in which every write failed unexpectedly.
pub(super) fn total_failures(report: &Report, presentation: &Presentation) -> impl Iterator<Item = String> {
    // The recipe defines the experiment, whichever file it came from.
    let (recipe, place) = match &presentation.report_dir {
        Some(folder) => (folder.join(RECIPE), ""),
        None => (RECIPE.into(), " in the report's directory"),
    };
    let probe = Suggestion::new("probe").arg(&report.experiment).path("--config", &recipe);
    let failures = report.runs.iter().filter_map(|run| Some((run.quorum, run.nothing_written.as_ref()?)));
    group_quorums(failures).into_iter().map(move |(failure, quorums)| {
        format!(
            "At W = {} none of {} succeeded. The first error was `{}`. Run `{probe}`{place} to inspect one write and \
             its response.",
            listed(quorums),
            count(failure.writes, "write"),
            failure.reason,
        )
    })
}
