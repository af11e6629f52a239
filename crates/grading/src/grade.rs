//! One student's entry in the grade book, and the rules for updating it.
//!
//! Results merge by check. A verdict is replaced only by another verdict, so an interrupted or partial regrading loses
//! nothing. A verdict that still awaits its replacement is marked as outdated, which lets `--resume` finish the regrading.

use std::collections::BTreeMap;
use std::path::PathBuf;

use labctl_core::config::{CheckName, Marking};
use serde::{Deserialize, Serialize};

use crate::verdict::{CheckReport, CheckVerdict, NodeReport};

pub(crate) const PENDING: &str = "not graded yet";

/// A report, and the facts that a teacher needs to interpret it. In JSON, it extends the report's object.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Grade {
    #[serde(flatten)]
    pub report: NodeReport,
    /// The ways in which the submission's configuration differs from the assignment.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) notes: Vec<String>,
    /// The mapping that discovery found in the latest grading, with one line per fact.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) discovered: Vec<String>,
    /// The checks whose verdict comes from an earlier grading, each with the reason why it has not been replaced.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) outdated: BTreeMap<CheckName, String>,
    /// The URL or folder of the submission, which identifies a student in the record of a class.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) source: Option<String>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) unlisted: bool,
    #[serde(skip)]
    pub(crate) record_folder: RecordFolder,
}

/// The directory of the record from which a grade was read. It does not affect whether two grades are equal.
#[derive(Debug, Clone, Default)]
pub(crate) struct RecordFolder(pub(crate) Option<PathBuf>);

impl PartialEq for RecordFolder {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl From<NodeReport> for Grade {
    fn from(report: NodeReport) -> Self {
        Self {
            report,
            notes: Vec::new(),
            discovered: Vec::new(),
            outdated: BTreeMap::new(),
            source: None,
            unlisted: false,
            record_folder: RecordFolder::default(),
        }
    }
}

impl Grade {
    /// Whether the student is in the class. The grades of other students are kept only in the JSON record.
    #[must_use]
    pub const fn is_listed(&self) -> bool {
        !self.unlisted
    }

    /// Whether every check that affects the grade has an up-to-date verdict.
    #[must_use]
    pub fn is_final(&self, marking: &Marking) -> bool {
        let mut outdated = self.outdated.keys().filter_map(|name| self.report.check(*name));
        self.report.is_complete(marking) && !outdated.any(|check| check.counts(marking))
    }

    /// The notes, followed by a warning if some verdicts are outdated.
    #[must_use]
    pub fn remarks(&self) -> Vec<String> {
        let mut remarks = self.notes.clone();
        if let Some(why) = self.outdated.values().next() {
            let (count, total) = (self.outdated.len(), self.report.checks.len());
            let why = why.lines().next().unwrap_or_default();
            remarks.push(format!("earlier result kept for {count} of {total} checks ({why})"));
        }
        remarks
    }

    /// One line with the causes of lost points and the remarks.
    #[must_use]
    pub fn summary(&self, marking: &Marking) -> String {
        let causes = Some(self.report.summary(marking)).filter(|causes| !causes.is_empty());
        causes.into_iter().chain(self.remarks()).collect::<Vec<_>>().join("; ")
    }

    pub(crate) fn has_verdicts(&self) -> bool {
        !self.report.checks.iter().all(CheckReport::is_not_judged)
    }

    /// Whether grading has not reached this student yet.
    pub(crate) fn is_pending(&self) -> bool {
        let pending = CheckVerdict::not_judged(PENDING);
        self.report.checks.iter().all(|check| check.verdict == pending)
    }

    /// Whether this grade has a verdict for the same node and for every check that has one in `earlier`.
    pub(crate) fn supersedes(&self, earlier: &Self) -> bool {
        self.report.node == earlier.report.node
            && self.report.repeat == earlier.report.repeat
            && earlier.report.checks.iter().all(|check| check.is_not_judged() || !self.awaits(check.check))
    }

    /// Whether a check lacks an up-to-date verdict.
    pub(crate) fn awaits(&self, check: CheckName) -> bool {
        self.outdated.contains_key(&check) || self.report.check(check).is_none_or(CheckReport::is_not_judged)
    }

    /// Requests a new verdict for a check. An existing verdict stays until then.
    pub(crate) fn reopen(&mut self, check: &CheckReport) {
        self.record_check(CheckReport { verdict: CheckVerdict::not_judged(PENDING), ..check.clone() });
    }

    /// Adds the checks that this grade lacks, without a verdict, so that it has no total until they have run.
    pub(crate) fn require(&mut self, checks: &[CheckReport]) {
        for check in checks {
            if self.report.check(check.check).is_none() {
                self.reopen(check);
            }
        }
    }

    /// Merges newer results for the same student.
    pub(crate) fn record(&mut self, newer: Self) {
        let has_verdicts = newer.has_verdicts();
        if has_verdicts {
            self.notes = newer.notes;
        }
        // The mapping belongs to the verdicts, so an attempt without any does not replace it.
        if has_verdicts || !self.has_verdicts() {
            self.discovered = newer.discovered;
        }
        for check in newer.report.checks {
            self.record_check(check);
        }
    }

    fn record_check(&mut self, newer: CheckReport) {
        let checks = &mut self.report.checks;
        let Some(earlier) = checks.iter_mut().find(|check| check.check == newer.check) else {
            checks.insert(checks.partition_point(|check| check.check < newer.check), newer);
            return;
        };
        match newer.verdict {
            CheckVerdict::NotJudged { why } if !earlier.is_not_judged() => drop(self.outdated.insert(newer.check, why)),
            _ => {
                self.outdated.remove(&newer.check);
                *earlier = newer;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::CHECKS;

    fn grade(verdicts: &[(CheckName, CheckVerdict)]) -> Grade {
        let mut checks = Vec::new();
        for (name, verdict) in verdicts {
            checks.push(CHECKS.iter().find(|check| check.name == *name).unwrap().report(verdict.clone()));
        }
        NodeReport { node: "anna".into(), repeat: String::new(), checks }.into()
    }

    #[test]
    fn results_merge_by_check_in_the_order_of_the_list() {
        assert!(CHECKS.is_sorted_by_key(|check| check.name));
        let fails = CheckVerdict::fails("sent", "got", "rule", None);
        let mut merged = grade(&[(CheckName::Replication, fails.clone()), (CheckName::NotEarly, fails.clone())]);
        merged.record(grade(&[(CheckName::NotEarly, CheckVerdict::Passes), (CheckName::Values, fails.clone())]));
        let expected = [
            (CheckName::Replication, fails.clone()),
            (CheckName::Values, fails),
            (CheckName::NotEarly, CheckVerdict::Passes),
        ];
        assert_eq!(merged, grade(&expected));
    }

    #[test]
    fn a_verdict_stays_until_another_verdict_replaces_it() {
        let (marking, name) = (Marking::default(), CheckName::Replication);
        let mut kept = grade(&[(name, CheckVerdict::Passes)]);
        kept.record(grade(&[(name, CheckVerdict::not_judged("clone failed\ndetails"))]));
        let mut kept: Grade = serde_json::from_str(&serde_json::to_string(&kept).unwrap()).unwrap();
        assert_eq!(kept.report.points(&marking), (20, 20));
        assert_eq!(kept.summary(&marking), "earlier result kept for 1 of 1 checks (clone failed)");
        assert!(kept.awaits(name) && !kept.is_final(&marking));

        kept.record(grade(&[(name, CheckVerdict::fails("sent", "got", "rule", None))]));
        assert_eq!((kept.report.points(&marking), kept.summary(&marking).as_str()), ((0, 20), "replication"));
        assert!(!kept.awaits(name) && kept.is_final(&marking));
    }
}
