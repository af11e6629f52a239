//! The results of checks, as saved in JSON.

use serde::{Deserialize, Serialize};

use labctl_core::config::{CheckName, Marking, Secrets};
use labctl_core::data::TestOutcome;

/// The rule of `no-quorum`. In grades saved before labctl 0.6, its evidence can also have failed `not-early`.
pub(crate) const NO_QUORUM: &str = "a write must fail while fewer than W followers are running";

/// Replaces the evidence of a check in `hide_reasons`.
pub(crate) const HIDDEN: &str = "Your teacher has hidden the details.";

/// The outcome of a check.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "verdict", rename_all = "snake_case")]
pub enum CheckVerdict {
    Passes,
    Fails(BrokenRule),
    /// The check could not run, for a reason outside the submission.
    NotJudged {
        why: String,
    },
    /// The check is meaningless for this experiment, and does not count towards the grade.
    DoesNotApply {
        why: String,
    },
}

/// A violation, described for the node's author.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BrokenRule {
    pub sent: String,
    pub got: String,
    pub rule: String,
    /// The most common cause.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub usually: Option<String>,
}

impl CheckVerdict {
    pub(crate) fn not_judged(why: impl Into<String>) -> Self {
        Self::NotJudged { why: why.into() }
    }

    pub(crate) fn does_not_apply(why: impl Into<String>) -> Self {
        Self::DoesNotApply { why: why.into() }
    }

    /// Removes credentials from the text that quotes a node's responses or log.
    pub(crate) fn redact(&mut self, secrets: &Secrets) {
        if let Self::Fails(BrokenRule { got: text, .. }) | Self::NotJudged { why: text } = self {
            *text = secrets.redact_output(text);
        }
    }

    pub(crate) const fn outcome(&self) -> TestOutcome {
        match self {
            Self::Passes => TestOutcome::Passed,
            Self::Fails(_) => TestOutcome::Failed,
            Self::NotJudged { .. } => TestOutcome::Inconclusive,
            Self::DoesNotApply { .. } => TestOutcome::NotApplicable,
        }
    }

    /// The label used in tables and CSV files.
    pub const fn word(&self) -> &'static str {
        match self {
            Self::Passes => "passes",
            Self::Fails(_) => "fails",
            Self::NotJudged { .. } => "not judged",
            Self::DoesNotApply { .. } => "does not apply",
        }
    }
}

/// The result of one check.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct CheckReport {
    pub check: CheckName,
    pub title: String,
    /// If false, the check is advisory and cannot fail the node.
    pub is_required: bool,
    #[serde(flatten)]
    pub verdict: CheckVerdict,
    /// The seed of each attempt.
    pub seeds: Vec<u64>,
    pub failed_seeds: Vec<u64>,
    pub seconds: f64,
}

/// The results of all checks for one implementation.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct NodeReport {
    pub node: String,
    /// The shell command that repeats the checks.
    pub repeat: String,
    pub checks: Vec<CheckReport>,
}

/// The overall outcome of the required checks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NodeVerdict {
    Passes,
    Fails,
    /// No check failed, but at least one could not be judged.
    NotJudged,
}

impl NodeReport {
    pub(crate) fn check(&self, name: CheckName) -> Option<&CheckReport> {
        self.checks.iter().find(|check| check.check == name)
    }

    /// Whether there is a total, which needs a verdict for every check that is worth points.
    pub fn is_complete(&self, marking: &Marking) -> bool {
        self.is_judged(marking) && self.absent_checks(marking).next().is_none()
    }

    /// Whether each check of this report that affects the verdict or the points was judged.
    pub(crate) fn is_judged(&self, marking: &Marking) -> bool {
        !self.checks.iter().any(|check| check.is_not_judged() && check.counts(marking))
    }

    pub fn verdict(&self) -> NodeVerdict {
        let required = || self.checks.iter().filter(|check| check.is_required);
        if required().any(|check| check.failure().is_some()) {
            NodeVerdict::Fails
        } else if required().any(CheckReport::is_not_judged) {
            NodeVerdict::NotJudged
        } else {
            NodeVerdict::Passes
        }
    }

    /// The number of required checks that passed, and the number that apply.
    pub fn passed(&self) -> (usize, usize) {
        let required = self.checks.iter().filter(|check| check.is_required && check.applies());
        (required.clone().filter(|check| check.verdict == CheckVerdict::Passes).count(), required.count())
    }

    /// The points earned, and the maximum.
    pub fn points(&self, marking: &Marking) -> (u32, u32) {
        let worth = |check: &CheckReport| marking.points(check.check, check.is_required);
        let all = self.checks.iter().filter(|check| check.applies());
        let passed = all.clone().filter(|check| check.verdict == CheckVerdict::Passes);
        (passed.map(worth).sum(), all.map(worth).sum())
    }
}

impl NodeVerdict {
    pub const fn word(self) -> &'static str {
        match self {
            Self::Passes => "passes",
            Self::Fails => "fails",
            Self::NotJudged => "not judged",
        }
    }
}

impl CheckReport {
    /// The violation, if the check failed.
    pub const fn failure(&self) -> Option<&BrokenRule> {
        match &self.verdict {
            CheckVerdict::Fails(broken) => Some(broken),
            _ => None,
        }
    }

    /// Whether the check affects the verdict or the points.
    pub(crate) fn counts(&self, marking: &Marking) -> bool {
        self.is_required || marking.points(self.check, false) > 0
    }

    pub(crate) fn passes(&self) -> bool {
        self.verdict == CheckVerdict::Passes
    }

    pub(crate) const fn is_not_judged(&self) -> bool {
        matches!(self.verdict, CheckVerdict::NotJudged { .. })
    }

    /// Combines this result with that of the same check at another W. The worse result is kept.
    pub(crate) fn merge(&mut self, other: Self) {
        let severity =
            |report: &Self| (report.failure().is_some(), report.is_not_judged(), report.applies(), report.seeds.len());
        let seconds = self.seconds + other.seconds;
        if severity(&other) > severity(self) {
            *self = other;
        }
        self.seconds = seconds;
    }

    /// Whether the check counts towards the grade.
    pub const fn applies(&self) -> bool {
        !matches!(self.verdict, CheckVerdict::DoesNotApply { .. })
    }

    /// Explains the verdict. For a failure, the lines give the request, the response, the rule and a command to repeat it.
    pub fn lines(&self, repeat: &str) -> Vec<String> {
        match &self.verdict {
            CheckVerdict::Passes => Vec::new(),
            CheckVerdict::NotJudged { why } | CheckVerdict::DoesNotApply { why } => {
                why.lines().map(str::to_owned).collect()
            }
            CheckVerdict::Fails(finding) => {
                let mut lines = vec![format!("sent:   {}", finding.sent)];
                let got = format!("got:    {}", finding.got.replace('\n', "\n        "));
                lines.extend(got.lines().map(str::to_owned));
                lines.push(format!("rule:   {}", finding.rule));
                lines.extend(finding.usually.iter().map(|usually| format!("hint:   {usually}")));
                let seed = self.failed_seeds.first().copied().unwrap_or_default();
                let other = self.witness().map(|check| format!(",{check}")).unwrap_or_default();
                lines.push(format!("repeat: {repeat} --only {}{other} --seed {seed}", self.check));
                lines
            }
        }
    }

    /// The other check that observed this failure, if any.
    fn witness(&self) -> Option<CheckName> {
        let is_borrowed = self.check == CheckName::NotEarly && self.failure()?.rule == NO_QUORUM;
        is_borrowed.then_some(CheckName::NoQuorum)
    }

    pub(crate) fn is_hidden(&self, marking: &Marking) -> bool {
        self.failure().is_some()
            && marking.hide_reasons.iter().any(|check| *check == self.check || Some(*check) == self.witness())
    }

    /// Like [`Self::lines`], unless the teacher has hidden the details. A platform may show any output to the student.
    pub fn lines_for_students(&self, repeat: &str, marking: &Marking) -> Vec<String> {
        if self.is_hidden(marking) { vec![HIDDEN.to_owned()] } else { self.lines(repeat) }
    }

    /// For example, `failed 2 of 3 times`. Empty if the check did not fail.
    pub fn times(&self) -> String {
        match self.verdict {
            CheckVerdict::Fails(_) if self.seeds.len() <= 1 => "failed".to_owned(),
            CheckVerdict::Fails(_) => format!("failed {} of {} times", self.failed_seeds.len(), self.seeds.len()),
            _ => String::new(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::finding::Finding;

    fn check(is_required: bool, verdict: CheckVerdict) -> CheckReport {
        CheckReport {
            check: CheckName::Replication,
            title: String::new(),
            is_required,
            verdict,
            seeds: vec![1],
            failed_seeds: Vec::new(),
            seconds: 0.0,
        }
    }

    #[test]
    fn only_required_checks_decide_the_verdict() {
        let fails = || CheckVerdict::from(Finding::proven("s", "g", "r"));
        let verdict =
            |checks: Vec<CheckReport>| NodeReport { node: String::new(), repeat: String::new(), checks }.verdict();
        let passes = || check(true, CheckVerdict::Passes);
        assert_eq!(verdict(vec![passes(), check(false, fails())]), NodeVerdict::Passes);
        assert_eq!(verdict(vec![passes(), check(true, CheckVerdict::not_judged("busy"))]), NodeVerdict::NotJudged);
        assert_eq!(
            verdict(vec![check(true, CheckVerdict::not_judged("busy")), check(true, fails())]),
            NodeVerdict::Fails
        );
    }

    #[test]
    fn hidden_evidence_is_not_shown_by_the_check_that_borrows_it() {
        let marking = Marking { hide_reasons: [CheckName::NoQuorum].into(), ..Marking::default() };
        for (rule, is_hidden) in [(NO_QUORUM, true), ("its own rule", false)] {
            let failed = check(true, CheckVerdict::from(Finding::proven("s", "g", rule)));
            assert_eq!(CheckReport { check: CheckName::NotEarly, ..failed }.is_hidden(&marking), is_hidden);
        }
    }
}
