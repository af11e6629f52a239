//! The variables available to the prose templates.
//!
//! Every condition is decided here from typed results, so that a template only chooses its wording. Numbers and lists
//! are already formatted, and a list with no items is an empty string.

mod answers;
mod availability;
mod before;
mod checks;
mod consistency;
mod deployment;
mod durability;
mod endpoints;
mod grade;
mod integration;
mod latency;
mod lists;
mod matches;
mod race;
mod reads;
mod setup;
mod theory;
mod user_text;
mod variables;
mod wording;

use std::collections::BTreeMap;

use labctl_core::collections::CollectBTree as _;
use labctl_metrics::{ClientReads, ExperimentAnalysis, Outlook, SummaryRow};
use serde::Serialize;

use crate::prose::method::method;
use crate::prose::verdicts::limits_sentence;
use crate::topics::TOPICS;

#[derive(Serialize)]
pub(crate) struct Facts<'a> {
    /// The unformatted summary, for custom templates.
    rows: &'a [SummaryRow],
    setup: setup::Setup,
    answers: answers::Answers,
    latency: Option<latency::Latency>,
    availability: availability::Availability,
    consistency: consistency::Consistency,
    durability: durability::Durability,
    reads: Option<reads::Reads>,
    checks: checks::Checks,
    deployment: deployment::Deployment,
    /// `None` if the integration tests were not run.
    tests: Option<integration::Tests>,
    /// `None` unless a grade of the measured code was saved.
    grade: Option<grade::Grade>,
    /// `None` unless an earlier lab was saved for comparison.
    before: Option<before::Before>,
    /// The recommended W, if the experiment has limits.
    recommendation: Option<String>,
    /// Each topic's finding over all rounds, by topic ID.
    details: BTreeMap<&'static str, String>,
    method: String,
}

impl<'a> Facts<'a> {
    /// Returns `None` if the report has no runs.
    pub(crate) fn new(analysis: &'a ExperimentAnalysis, reads: &[&ClientReads]) -> Option<Self> {
        let rows = &analysis.rows;
        let setup = setup::Setup::new(analysis, analysis.runs.first()?);
        Some(Self {
            rows,
            answers: answers::Answers::new(analysis, setup.is_lab_subject()),
            setup,
            latency: latency::Latency::new(analysis, rows),
            availability: availability::Availability::new(analysis.runs.first()?, rows),
            consistency: consistency::Consistency::new(analysis, rows),
            durability: durability::Durability::new(analysis, rows),
            reads: reads::Reads::new(analysis, reads),
            checks: checks::Checks::new(analysis),
            deployment: deployment::Deployment::new(analysis, analysis.runs.first()?),
            tests: integration::Tests::new(analysis),
            grade: analysis.grade.as_ref().map(grade::Grade::new),
            before: analysis.before.as_ref().map(before::Before::new),
            recommendation: limits_sentence(&analysis.limits),
            details: TOPICS
                .iter()
                .map(|topic| (topic.id, topic.sentence(analysis).unwrap_or_default()))
                .collect_btree(),
            method: method(&analysis.runs),
        })
    }
}

/// Tells the user how to declare the mechanism that prevents the race, if the runs show that there is one.
pub(crate) fn declaration_hint(analysis: &ExperimentAnalysis) -> Option<String> {
    analysis.rows.iter().find(|row| matches::outlook(analysis, row) == Some(Outlook::Prevented))?;
    Some(format!(
        "If your followers compare versions or timestamps, set `order = \"version\"` in `[experiment.{}.network]` of \
         experiments.toml, which `labctl init` creates. If your leader replicates in order, set `link = \"ordered\"` there. \
         `labctl report` then names that mechanism.",
        analysis.experiment
    ))
}
