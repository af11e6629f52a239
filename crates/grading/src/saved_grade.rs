//! Reduces a grade to the form that is saved with an experiment's runs, which students publish.

use std::path::Path;

use labctl_core::config::{Marking, Secrets};
use labctl_core::data::{GradedCheck, Points, SavedGrade};
use labctl_core::input::without_passwords;
use labctl_core::paths::resolve;

use crate::grade::Grade;
use crate::verdict::{BrokenRule, CheckReport, CheckVerdict, HIDDEN};

/// The characters that surround a path in a message.
const DELIMITERS: [char; 12] = [' ', '"', '\'', '`', '(', ')', '[', ']', '<', '>', '=', ','];

const METHODS: [&str; 6] = ["GET ", "PUT ", "POST ", "PATCH ", "DELETE ", "HEAD "];

impl Grade {
    /// `project` is the directory of the graded code.
    pub fn to_saved(&self, marking: &Marking, secrets: &Secrets, project: &Path) -> SavedGrade {
        let cleaner = Cleaner::new(secrets, project);
        let mut checks = Vec::new();
        for check in &self.report.checks {
            checks.push(GradedCheck {
                check: check.check,
                requirement: check.title.clone(),
                is_required: check.is_required,
                outcome: check.verdict.outcome(),
                weight: marking.points(check.check, check.is_required),
                evidence: cleaner.clean(&evidence(check, marking)),
            });
        }
        let (earned, possible) = self.report.points(marking);
        SavedGrade {
            score: if self.report.is_complete(marking) { Some(Points { earned, possible }) } else { None },
            checks,
            notes: self.notes.iter().map(|note| cleaner.clean(note)).collect(),
        }
    }
}

fn evidence(check: &CheckReport, marking: &Marking) -> String {
    match &check.verdict {
        CheckVerdict::Passes => String::new(),
        CheckVerdict::Fails(_) if check.is_hidden(marking) => HIDDEN.to_owned(),
        CheckVerdict::Fails(BrokenRule { sent, got, rule, usually }) => {
            let mut sentences = vec![sentence("Sent", sent), sentence("Got", got), sentence("Rule", rule)];
            sentences.extend(usually.as_deref().map(|cause| sentence("Hint", cause)));
            sentences.join(" ")
        }
        CheckVerdict::NotJudged { why } | CheckVerdict::DoesNotApply { why } => sentence("Reason", why),
    }
}

/// Further lines quote a node's log, which does not belong in a report.
fn sentence(label: &str, text: &str) -> String {
    format!("{label}: {}.", text.lines().next().unwrap_or_default().trim_end_matches(['.', ':', ' ']))
}

/// Removes credentials and absolute paths from a node's responses and from labctl's messages.
struct Cleaner<'a> {
    secrets: &'a Secrets,
    /// The absolute path of the project, which may contain spaces.
    project: Option<String>,
}

impl<'a> Cleaner<'a> {
    fn new(secrets: &'a Secrets, project: &Path) -> Self {
        let project = resolve(project).filter(|path| path.components().count() > 2);
        Self { secrets, project: project.map(|path| path.display().to_string()) }
    }

    fn clean(&self, text: &str) -> String {
        let mut text = without_passwords(&self.secrets.redact(text)).replace("file://", "");
        if let Some(project) = &self.project {
            text = without_prefix(&text, &format!("{project}/"));
        }
        let mut cleaned = String::new();
        for word in text.split_inclusive(DELIMITERS) {
            let is_request = METHODS.iter().any(|method| cleaned.ends_with(method));
            match word.rsplit_once('/') {
                Some((directory, name)) if !is_request && is_file_path(directory, name) => {
                    cleaned.extend([".../", name])
                }
                _ => cleaned += word,
            }
        }
        cleaned
    }
}

/// Removes `prefix` from the start of each path. The path of a node's copy contains the project's path in its middle.
fn without_prefix(text: &str, prefix: &str) -> String {
    let mut shortened = String::new();
    for part in text.split_inclusive(prefix) {
        shortened +=
            part.strip_suffix(prefix).filter(|before| !before.ends_with(char::is_alphanumeric)).unwrap_or(part);
    }
    shortened
}

/// A path of this machine starts with one of its directories. A path in a container is known by its file's extension.
fn is_file_path(directory: &str, name: &str) -> bool {
    let Some(top) = directory.strip_prefix('/').and_then(|rest| rest.split('/').next()) else { return false };
    let has_extension = name.split('.').skip(1).any(|end| end.starts_with(char::is_alphabetic));
    has_extension || Path::new("/").join(top).is_dir()
}

#[cfg(test)]
mod tests {
    use labctl_core::config::CheckName;
    use labctl_core::data::TestOutcome;

    use super::*;
    use crate::checks::CHECKS;
    use crate::finding::Finding;
    use crate::verdict::NodeReport;

    /// The saved grade of a node that passes every check but `replication`.
    fn saved(verdict: &CheckVerdict, marking: &Marking, project: &Path) -> (SavedGrade, GradedCheck) {
        let mut checks: Vec<CheckReport> = CHECKS.iter().map(|check| check.report(CheckVerdict::Passes)).collect();
        let index = checks.iter().position(|check| check.check == CheckName::Replication).unwrap();
        checks[index].verdict = verdict.clone();
        let mut secrets = Secrets::default();
        secrets.add_credential("API_TOKEN", "hunter2hunter2");
        let grade = Grade::from(NodeReport { node: "mine".into(), repeat: "labctl --in /x/y".into(), checks });
        let saved = grade.to_saved(marking, &secrets, project);
        let check = saved.checks[index].clone();
        (saved, check)
    }

    #[test]
    fn the_evidence_has_no_credential_absolute_path_or_log() {
        let project = tempfile::Builder::new().prefix("my lab").tempdir().unwrap();
        let root = project.path().canonicalize().unwrap();
        let got = format!(
            "500 \"{}/src/app.py:3\" (file:///srv2/app/node.js:7) in /usr/lib/python3, not /kv/a\nits log: secret",
            root.display()
        );
        let verdict =
            CheckVerdict::from(Finding::proven("PUT /tmp/a.b?t=hunter2hunter2", got, "a rule").hint("a cause"));
        let (grade, check) = saved(&verdict, &Marking::default(), &root);
        assert_eq!(
            check.evidence,
            "Sent: PUT /tmp/a.b?t=***. Got: 500 \"src/app.py:3\" (.../node.js:7) in .../python3, not /kv/a. Rule: a rule. \
             Hint: a cause."
        );
        assert_eq!(grade.score, Some(Points { earned: 100 - check.weight, possible: 100 }));
    }

    #[test]
    fn a_file_in_a_nodes_copy_keeps_its_name() {
        let cleaner = Cleaner { secrets: &Secrets::default(), project: Some("/home/me/lab".to_owned()) };
        assert_eq!(cleaner.clean("/home/me/lab/a.py /tmp/f1/copy/home/me/lab/b.py:3"), "a.py .../b.py:3");
    }

    #[test]
    fn hidden_reasons_are_not_saved() {
        let marking = Marking { hide_reasons: [CheckName::Replication].into(), ..Marking::default() };
        let (_, check) = saved(&CheckVerdict::from(Finding::proven("a", "b", "c")), &marking, Path::new("."));
        assert_eq!((check.outcome, check.evidence.as_str()), (TestOutcome::Failed, HIDDEN));
    }

    #[test]
    fn an_inconclusive_check_leaves_no_score() {
        let (grade, check) = saved(&CheckVerdict::not_judged("busy"), &Marking::default(), Path::new("."));
        assert_eq!((grade.score, check.evidence.as_str()), (None, "Reason: busy."));
    }
}
