//! Groups a node's failures by root cause, so that each cause is explained once.

use labctl_core::config::Marking;
use labctl_core::suggestion::Suggestion;

use crate::finding::START_REQUEST;
use crate::rules::delay::PARALLEL_RULE;
use crate::rules::quorum::{AVAILABLE, NOT_EARLY, NOT_LATE};
use crate::rules::refusals::IMPOSSIBLE_RULE;
use crate::verdict::{CheckReport, CheckVerdict, NO_QUORUM, NodeReport};

/// A leader that breaks the first rule of a pair is expected to break the second. Any other failures are grouped only if they
/// break the same rule. The pairs must not form a cycle.
const CONSEQUENCES: [(&str, &str); 4] =
    [(PARALLEL_RULE, NOT_LATE), (NOT_LATE, AVAILABLE), (NOT_EARLY, NO_QUORUM), (NOT_EARLY, IMPOSSIBLE_RULE)];

/// A check that did not pass, and the other checks that the same cause probably affected.
pub struct Issue<'a> {
    pub cause: &'a CheckReport,
    pub consequences: Vec<&'a CheckReport>,
}

impl Issue<'_> {
    /// For example, `not-early: failed`.
    pub fn heading(&self) -> String {
        let outcome = self.cause.failure().map_or_else(|| self.cause.verdict.word().to_owned(), |_| self.cause.times());
        format!("{}: {outcome}", self.cause.check)
    }

    /// A sentence that names the other affected checks, if there are any.
    pub fn also_affects(&self) -> Option<String> {
        let names: Vec<String> = self.consequences.iter().map(|check| check.check.to_string()).collect();
        let is_identical = self.consequences.iter().all(|check| check.verdict == self.cause.verdict);
        let lead = if is_identical { "The same applies to" } else { "This probably also explains" };
        (!names.is_empty()).then(|| format!("{lead}: {}.", names.join(", ")))
    }
}

/// Rewrites the command that graded a submission, so that its author can run it in their own repository. The directory, the
/// configuration file and the name of its experiment exist only on the teacher's machine.
pub(crate) fn command_for_author(command: &str) -> String {
    let words = shlex::split(command).unwrap_or_default();
    let value_of = |flag: &str| words.iter().skip_while(|word| *word != flag).nth(1);
    if value_of("--in").is_none() {
        return command.to_owned();
    }
    let own = Suggestion::new("conformance").optional("--backend", value_of("--backend"));
    own.optional("--mapping", value_of("--mapping")).to_string()
}

fn explains(cause: &CheckReport, effect: &CheckReport) -> bool {
    let rules = cause.failure().zip(effect.failure());
    rules.is_some_and(|(cause, effect)| CONSEQUENCES.contains(&(cause.rule.as_str(), effect.rule.as_str())))
}

fn same_reason(a: &CheckReport, b: &CheckReport) -> bool {
    a.failure().zip(b.failure()).map_or(a.verdict == b.verdict, |(a, b)| a.rule == b.rule)
}

impl NodeReport {
    /// The check whose feedback explains `check`. This may be `check` itself.
    pub(crate) fn root_cause<'a>(&'a self, check: &'a CheckReport) -> &'a CheckReport {
        let alike = self.checks.iter().filter(|other| same_reason(check, other));
        let first = alike.min_by_key(|other| !other.is_required).unwrap_or(check);
        match self.checks.iter().find(|other| explains(other, first)) {
            Some(cause) => self.root_cause(cause),
            None => first,
        }
    }

    /// The checks that did not pass, grouped by root cause. An advisory check that does not apply is no issue.
    pub fn issues(&self) -> Vec<Issue<'_>> {
        let unpassed = self.checks.iter().filter(|check| !check.passes() && (check.is_required || check.applies()));
        let causes: Vec<_> = unpassed.clone().map(|check| (check, self.root_cause(check).check)).collect();
        let mut issues = Vec::new();
        for cause in unpassed.filter(|check| causes.iter().any(|(_, cause)| *cause == check.check)) {
            let others = causes.iter().filter(|(check, root)| *root == cause.check && check.check != cause.check);
            issues.push(Issue { cause, consequences: others.map(|(check, _)| *check).collect() });
        }
        issues
    }

    /// For example, `80 of 100 points`. A partial score is omitted, so that it cannot be mistaken for a grade.
    pub fn score(&self, marking: &Marking) -> String {
        let (points, max) = self.points(marking);
        if self.is_complete(marking) { format!("{points} of {max} points") } else { "not graded".to_owned() }
    }

    /// One line that names the root causes of lost points, and the reasons why checks were not judged or do not apply.
    pub fn summary(&self, marking: &Marking) -> String {
        let first_line = |text: &str| text.lines().next().unwrap_or_default().to_owned();
        let issues = self.issues();
        let nothing_works = self.checks.len() > 1 && issues.len() == 1 && !self.checks.iter().any(CheckReport::passes);
        let causes = issues.iter().map(|issue| issue.cause).filter(|check| check.counts(marking));
        let causes = causes.filter_map(|check| match &check.verdict {
            CheckVerdict::Fails(broken) if broken.sent.starts_with(START_REQUEST) => {
                Some(format!("does not start: {}", first_line(&broken.got)))
            }
            CheckVerdict::Fails(broken) if nothing_works => Some(format!("every check: {}", first_line(&broken.got))),
            CheckVerdict::Fails(_) => Some(check.check.to_string()),
            CheckVerdict::NotJudged { why } => Some(first_line(why)),
            CheckVerdict::DoesNotApply { why } => Some(format!("{} does not apply ({why})", check.check)),
            CheckVerdict::Passes => None,
        });
        causes.collect::<Vec<_>>().join(", ")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_authors_command_has_nothing_of_the_teachers_machine() {
        for (graded, expected) in [
            ("labctl conformance mine --in 'submissions/1 G'", "labctl conformance"),
            (
                "labctl conformance lab4 --config ../a.toml --in b --mapping m.toml",
                "labctl conformance --mapping m.toml",
            ),
            ("labctl conformance mine --config other.toml", "labctl conformance mine --config other.toml"),
        ] {
            assert_eq!(command_for_author(graded), expected);
        }
    }
}
