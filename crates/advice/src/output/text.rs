//! The advice as terminal text.

use labctl_metrics::{LimitVerdict, QuorumChoice};
use labctl_report::group_quorums;
use labctl_text::{list, listed};

use crate::evaluate::QuorumRow;
use crate::gap::Scope;
use crate::recommend::{Advice, is_recommendable};

impl Advice {
    /// The complete advice: the recommendation, both tables, the steps and the notes.
    pub fn to_text(&self) -> String {
        let sections = [
            self.recommendation(),
            self.quorum_table(),
            self.explanations().join("\n"),
            self.follower_table(),
            self.steps(),
            self.notes.join("\n"),
        ];
        sections.into_iter().filter(|section| !section.is_empty()).collect::<Vec<_>>().join("\n\n")
    }

    /// The result in one line.
    pub fn sentence(&self) -> String {
        let (passing, fixed_levels) = self.passing_rows();
        let Some(quorum) = self.quorum else {
            let sentence = match self.choice() {
                None => "Give a limit, such as --p99 60ms or --survive 1, to get a recommendation.",
                Some(QuorumChoice::AllFail) if !fixed_levels.is_empty() => "Neither QUORUM nor ALL meets your limits.",
                Some(_) if !fixed_levels.is_empty() => "Neither QUORUM nor ALL is known to meet your limits.",
                Some(QuorumChoice::AllFail) if self.scope.contains(&Scope::OtherSystem) => {
                    return format!("No W meets your limits, {}.", Scope::OtherSystem.clause());
                }
                Some(QuorumChoice::AllFail) => "No W meets your limits.",
                Some(_) => "No W is known to meet your limits.",
            };
            return sentence.to_owned();
        };
        let passing: Vec<String> = passing.iter().map(|row| format!("W={}", row.quorum)).collect();
        let alternatives = if passing.len() == 1 { "It meets".to_owned() } else { format!("{} meet", listed(passing)) };
        let caveat = self.store.filter(|store| store.best_effort).map(|store| {
            format!(
                " {} replication is best effort: a failover or restart can still lose acknowledged writes.",
                store.title
            )
        });
        let scope = list(["your limits"].into_iter().chain(self.scope.iter().map(|scope| scope.clause())));
        format!("Recommended: W={quorum}. {alternatives} {scope}.{}", caveat.unwrap_or_default())
    }

    /// The rows that meet the limits: those that can be recommended, and the others.
    fn passing_rows(&self) -> (Vec<&QuorumRow>, Vec<&QuorumRow>) {
        self.rows.iter().filter(|row| row.meets_limits()).partition(|row| is_recommendable(self.store, row))
    }

    /// The sentence, the setting and its conditions.
    pub fn recommendation(&self) -> String {
        let mut lines = vec![self.sentence()];
        let configured = self.store.filter(|_| self.quorum.is_some());
        if let Some(store) = configured {
            lines.push(format!("{}: {}", store.title, self.setting().unwrap_or("no safe setting can be given yet.")));
        }
        lines.extend(self.conditions.iter().map(|condition| format!("- {condition}")));
        if let Some(store) = configured.filter(|store| !store.tested) {
            lines.push(format!(
                "- The steps follow the {} documentation and were not tested on a real server.",
                store.title
            ));
        }
        lines.join("\n")
    }

    /// Why each W fails or is uncertain. Quorums with the same reason share a sentence.
    pub fn explanations(&self) -> Vec<String> {
        let all = self.rows.iter().flat_map(|row| findings(row).into_iter().map(|finding| (row.quorum, finding)));
        let mut lines: Vec<String> = group_quorums(all)
            .into_iter()
            .map(|((subject, reason), quorums)| format!("{subject} at W={}: {reason}.", listed(quorums)))
            .collect();
        let (_, fixed_levels) = self.passing_rows();
        if !fixed_levels.is_empty() {
            lines.push(format!(
                "Not recommended at W={}: a fixed number of replicas does not follow the replication factor.",
                listed(fixed_levels.iter().map(|row| row.quorum))
            ));
        }
        lines
    }

    /// The steps to prepare, apply, verify and undo the setting. Empty if there are none.
    pub fn steps(&self) -> String {
        let Some(steps) = &self.instructions else { return String::new() };
        let phases =
            [("Prepare", &steps.prepare), ("Apply", &steps.apply), ("Verify", &steps.verify), ("Undo", &steps.undo)];
        let mut lines = Vec::new();
        for (heading, steps) in phases.into_iter().filter(|(_, steps)| !steps.is_empty()) {
            for (index, step) in steps.iter().enumerate() {
                lines.push(if index == 0 { format!("{heading}. {}", step.text) } else { format!("  {}", step.text) });
                lines.extend(step.commands.iter().map(|command| format!("    {command}")));
            }
        }
        lines.join("\n")
    }
}

/// Pairs of a finding and its reason.
fn findings(row: &QuorumRow) -> Vec<(String, &str)> {
    let mut findings = Vec::new();
    for limit in &row.limits {
        match &limit.verdict {
            LimitVerdict::Fails(reason) => findings.push((format!("{} fails", limit.limit), reason.as_str())),
            LimitVerdict::NotJudged(reason) => findings.push((format!("{} is inconclusive", limit.limit), reason)),
            LimitVerdict::Passes => {}
        }
    }
    for estimate in [&row.latency.median, &row.latency.p99] {
        if let Some(reason) = &estimate.uncertainty
            && estimate.is_wide()
            && findings.iter().all(|(_, other)| other != reason)
        {
            findings.push(("Latency is uncertain".to_owned(), reason));
        }
    }
    findings
}
