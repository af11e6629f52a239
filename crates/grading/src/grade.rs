//! One student's entry in the grade book, and the rules for updating it.
//!
//! Results merge by check. A verdict is replaced only by another verdict, so an interrupted or partial regrading loses
//! nothing. A verdict that still awaits its replacement is marked as outdated, which lets `--resume` finish the regrading.
//!
//! All verdicts of a grade describe one version of the submission. The first verdict on another version therefore moves the
//! existing verdicts to the grade's history.

use std::collections::{BTreeMap, BTreeSet};
use std::mem;
use std::path::PathBuf;

use labctl_core::config::{CheckName, Marking};
use labctl_core::model::file_list;
use labctl_text::count;
use serde::{Deserialize, Serialize};

use crate::setup::Setup;
use crate::verdict::{CheckReport, CheckVerdict, NodeReport};
use crate::version::{Audience, Checkout, Difference, Version, is_url};

pub(crate) const PENDING: &str = "not graded yet";
pub(crate) const KEPT: &str = "earlier result kept";
const NOT_REPEATED: &str = "not yet checked on the new version";

/// A report, and the facts that a teacher needs to interpret it. In JSON, it extends the report's object.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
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
    /// The version of the submission that the verdicts describe.
    #[serde(flatten)]
    pub(crate) version: Version,
    /// The mapping and the settings of the verdicts. labctl 0.6 and earlier recorded none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub setup: Option<Setup>,
    /// The checks whose verdict comes from a release that recorded no version.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) unversioned: BTreeSet<CheckName>,
    /// The files that the latest resubmission changed.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) changed_files: BTreeSet<String>,
    /// The results that resubmissions have replaced, oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) earlier_versions: Vec<EarlierVersion>,
    #[serde(skip)]
    pub(crate) record_folder: RecordFolder,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct EarlierVersion {
    #[serde(flatten)]
    version: Version,
    checks: Vec<CheckReport>,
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
        Self { report, ..Self::default() }
    }
}

impl Grade {
    /// Whether the student is in the class. The grades of other students are kept only in the JSON record.
    pub const fn is_listed(&self) -> bool {
        !self.unlisted
    }

    /// Whether each selected check that affects the grade has an up-to-date verdict.
    pub fn is_final(&self, marking: &Marking) -> bool {
        let mut outdated = self.outdated.keys().filter_map(|name| self.report.check(*name));
        self.report.is_judged(marking) && !outdated.any(|check| check.counts(marking))
    }

    /// Records that these results describe the code in `checkout`.
    pub fn set_version(&mut self, checkout: &Checkout, audience: Audience) {
        self.version = checkout.version(audience);
    }

    /// A line that names the graded commit, if labctl cloned it. Other directories may have uncommitted changes, and
    /// looking for those could run programs that the repository names.
    pub(crate) fn commit_line(&self) -> Option<String> {
        if self.version.working_copy || !self.source.as_deref().is_some_and(is_url) {
            return None;
        }
        let mut line = format!("Commit: {}", self.version.commit.as_ref()?);
        if self.version.dirty {
            line += " with uncommitted changes";
        }
        if !self.unversioned.is_empty() {
            line +=
                &format!(" (unknown for {} from an earlier grading)", count(self.unversioned.len() as u64, "check"));
        }
        Some(line)
    }

    /// The notes, followed by warnings about a resubmission and outdated verdicts.
    pub fn remarks(&self) -> Vec<String> {
        let mut remarks = self.notes.clone();
        if !self.changed_files.is_empty() {
            remarks.push(format!("resubmission: {} changed after an earlier grading", file_list(&self.changed_files)));
        }
        if let Some(why) = self.outdated.values().next() {
            let (kept, total) = (self.outdated.len(), self.report.checks.len());
            let why = why.lines().next().unwrap_or_default();
            remarks.push(format!("{KEPT} for {kept} of {total} checks ({why})"));
        }
        remarks
    }

    /// One line with the causes of lost points and the remarks.
    pub fn summary(&self, marking: &Marking) -> String {
        let mut parts = vec![self.report.summary(marking)];
        let absent = self.report.absent_checks(marking).count();
        if absent > 0 {
            parts.push(format!("a total needs {}", count(absent as u64, "more check")));
        }
        parts.extend(self.remarks());
        parts.retain(|part| !part.is_empty());
        parts.join("; ")
    }

    /// The verdict and the points, as in the grade book.
    pub(crate) fn total(&self, marking: &Marking) -> String {
        if !self.report.is_complete(marking) {
            return "none, because some checks are not judged".to_owned();
        }
        let total = format!("{}, {}", self.report.verdict().word(), self.report.score(marking));
        if self.is_final(marking) { total } else { format!("{total} ({KEPT})") }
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

    /// Requests new verdicts for all checks if the code may differ from the graded code.
    pub(crate) fn reopen_after(&mut self, difference: Difference) {
        if difference == Difference::None || !self.has_verdicts() {
            return;
        }
        if let Difference::Files(files) = difference {
            self.changed_files = files;
        }
        self.reopen_all();
    }

    /// Requests new verdicts for all checks if they are known to come from another mapping or other settings.
    pub(crate) fn reopen_for(&mut self, setup: &Setup) {
        if self.setup.as_ref().is_some_and(|recorded| recorded != setup) {
            self.reopen_all();
        }
    }

    pub(crate) fn reopen_all(&mut self) {
        for check in self.report.checks.clone() {
            self.reopen(&check);
        }
    }

    /// Merges newer results for the same student.
    pub(crate) fn record(&mut self, newer: Self) {
        let has_verdicts = newer.has_verdicts();
        match self.version.compare(&newer.version) {
            Difference::Files(files) if has_verdicts && self.has_verdicts() => {
                self.changed_files = files;
                self.archive_verdicts();
            }
            difference => self.reopen_after(difference),
        }
        if let Some(setup) = &newer.setup {
            self.reopen_for(setup);
        }
        if has_verdicts {
            self.notes = newer.notes;
        }
        // The mapping and the version belong to the verdicts, so an attempt without any does not replace them.
        if has_verdicts || !self.has_verdicts() {
            self.discovered = newer.discovered;
            self.setup = newer.setup;
            if self.version.fingerprint.is_none() && newer.version.fingerprint.is_some() {
                let judged = self.report.checks.iter().filter(|check| !check.is_not_judged());
                self.unversioned.extend(judged.map(|check| check.check));
            }
            self.version = newer.version;
        }
        for check in newer.report.checks {
            self.record_check(check);
        }
    }

    fn archive_verdicts(&mut self) {
        let version = mem::take(&mut self.version);
        self.earlier_versions.push(EarlierVersion { version, checks: self.report.checks.clone() });
        for check in &mut self.report.checks {
            let verdict = CheckVerdict::not_judged(NOT_REPEATED);
            *check =
                CheckReport { verdict, seeds: Vec::new(), failed_seeds: Vec::new(), seconds: 0.0, ..check.clone() };
        }
        self.outdated.clear();
        self.unversioned.clear();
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
                self.unversioned.remove(&newer.check);
                *earlier = newer;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use labctl_core::model::Fingerprint;
    use labctl_run::sources::SELECTION;

    use super::*;
    use crate::CHECKS;
    use crate::finding::Finding;

    fn grade(verdicts: &[(CheckName, CheckVerdict)]) -> Grade {
        let mut checks = Vec::new();
        for (name, verdict) in verdicts {
            checks.push(CHECKS.iter().find(|check| check.name == *name).unwrap().report(verdict.clone()));
        }
        let report = NodeReport { node: "anna".into(), repeat: String::new(), checks };
        Grade { source: Some("https://example.org/anna".into()), ..report.into() }
    }

    #[test]
    fn results_merge_by_check_in_the_order_of_the_list() {
        assert!(CHECKS.is_sorted_by_key(|check| check.name));
        let fails = CheckVerdict::from(Finding::proven("sent", "got", "rule"));
        let mut merged = grade(&[(CheckName::Replication, fails.clone()), (CheckName::NotEarly, fails.clone())]);
        merged.record(grade(&[(CheckName::NotEarly, CheckVerdict::Passes), (CheckName::Values, fails.clone())]));
        let expected = [
            (CheckName::Replication, fails.clone()),
            (CheckName::Values, fails),
            (CheckName::NotEarly, CheckVerdict::Passes),
        ];
        assert_eq!(merged, grade(&expected));
    }

    fn of_version(code: &str, verdicts: &[(CheckName, CheckVerdict)]) -> Grade {
        let fingerprint = Some(Fingerprint::new([("node.py".to_owned(), code.to_owned())].into()));
        let version =
            Version { fingerprint, selection: Some(SELECTION), commit: Some(code.to_owned()), ..Version::default() };
        Grade { version, ..grade(verdicts) }
    }

    const BOTH_PASS: [(CheckName, CheckVerdict); 2] =
        [(CheckName::Replication, CheckVerdict::Passes), (CheckName::NotEarly, CheckVerdict::Passes)];

    /// Only the checks in `scored` are worth points.
    fn marking(scored: &[CheckName]) -> Marking {
        let points = CHECKS.iter().map(|check| (check.name, if scored.contains(&check.name) { 20 } else { 0 }));
        Marking {
            points: points.map(|(name, points)| (name, points.try_into().unwrap())).collect(),
            ..Marking::default()
        }
    }

    #[test]
    fn a_total_describes_one_version() {
        let marking = marking(&BOTH_PASS.map(|(name, _)| name));
        let mut merged = of_version("a", &BOTH_PASS);
        merged.record(of_version("b", &[(CheckName::Replication, CheckVerdict::not_judged("no network"))]));
        assert_eq!(merged.commit_line().unwrap(), "Commit: a");
        assert_eq!(
            merged.summary(&marking),
            "resubmission: `node.py` changed after an earlier grading; earlier result kept for 2 of 2 checks (no network)"
        );

        merged.record(of_version("b", &BOTH_PASS[..1]));
        let mut merged: Grade = serde_json::from_str(&serde_json::to_string(&merged).unwrap()).unwrap();
        assert_eq!(
            (merged.commit_line().unwrap(), merged.report.score(&marking)),
            ("Commit: b".into(), "not graded".into())
        );
        let first = of_version("a", &BOTH_PASS);
        assert_eq!(merged.earlier_versions, [EarlierVersion { version: first.version, checks: first.report.checks }]);

        merged.record(of_version("b", &BOTH_PASS[1..]));
        assert!(merged.is_final(&marking) && merged.earlier_versions.len() == 1);
    }

    #[test]
    fn a_file_that_an_earlier_release_did_not_select_is_no_resubmission() {
        for (selection, code, expected) in [
            (None, "a", "earlier result kept for 1 of 2 checks (not graded yet)"),
            (None, "b", "resubmission: `node.py` changed after an earlier grading"),
            (Some(SELECTION), "a", "resubmission: `store/config.yaml` changed after an earlier grading"),
        ] {
            let mut merged = of_version("a", &BOTH_PASS);
            merged.version.selection = selection;
            let mut newer = of_version(code, &BOTH_PASS[..1]);
            let files = ["node.py", "store/config.yaml"].map(|file| (file.to_owned(), code.to_owned()));
            newer.version.fingerprint = Some(Fingerprint::new(files.into()));
            merged.record(newer);
            assert_eq!(merged.remarks(), [expected]);
            assert!(merged.awaits(CheckName::NotEarly));
        }
    }

    #[test]
    fn a_grade_without_a_version_keeps_its_total() {
        let mut merged = grade(&BOTH_PASS);
        merged.record(of_version("a", &BOTH_PASS[..1]));
        assert!(merged.is_final(&Marking::default()) && merged.remarks().is_empty());
        assert_eq!(merged.commit_line().unwrap(), "Commit: a (unknown for 1 check from an earlier grading)");
        merged.record(of_version("a", &BOTH_PASS[1..]));
        assert_eq!(merged, of_version("a", &BOTH_PASS));
    }

    #[test]
    fn a_verdict_stays_until_another_verdict_replaces_it() {
        let (marking, name) = (marking(&[CheckName::Replication]), CheckName::Replication);
        let mut kept = grade(&[(name, CheckVerdict::Passes)]);
        kept.record(grade(&[(name, CheckVerdict::not_judged("clone failed\ndetails"))]));
        let mut kept: Grade = serde_json::from_str(&serde_json::to_string(&kept).unwrap()).unwrap();
        assert_eq!(kept.report.points(&marking), (20, 20));
        assert_eq!(kept.summary(&marking), "earlier result kept for 1 of 1 checks (clone failed)");
        assert!(kept.awaits(name) && !kept.is_final(&marking));

        kept.record(grade(&[(name, CheckVerdict::from(Finding::proven("sent", "got", "rule")))]));
        assert_eq!((kept.report.points(&marking), kept.summary(&marking).as_str()), ((0, 20), "replication"));
        assert!(!kept.awaits(name) && kept.is_final(&marking));
    }
}
