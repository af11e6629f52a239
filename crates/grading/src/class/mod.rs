//! Grades a class. Each submission is checked by a separate labctl process, so that it cannot disrupt the others.

mod columns;
mod repository;
mod roster;
mod sandbox;
#[cfg(test)]
mod tests;

use std::io::ErrorKind;
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, bail, ensure};
use labctl_clusters::{ClusterError, images_built_from, remove_images};
use labctl_core::input::{MIB, read_file};
use labctl_core::model::Hosting;
use labctl_core::programs::shell_word;
use labctl_run::systems::system_of;
use tokio::task::block_in_place;

pub use self::roster::Roster;
use self::roster::{Source, Submission};
use self::sandbox::Sandbox;
use crate::candidate::{Assignment, compose_file};
use crate::grader::{Grader, OUT_OF_TIME};
use crate::verdict::{CheckReport, CheckVerdict, NodeReport};

/// The time limit for one submission. It must leave time for every check to time out twice, so that a node that hangs
/// still gets a grade.
const SUBMISSION_TIMEOUT: Duration = Duration::from_mins(15);

/// Grades all submissions for one assignment.
pub struct Class<'a> {
    pub assignment: &'a Assignment<'a>,
    pub grader: &'a Grader<'a>,
    /// The mapping for students whose roster row has no mapping. See [`Assignment::candidate`].
    pub mapping: Option<&'a str>,
}

impl Class<'_> {
    /// Grades every submission that has no complete report in `earlier`.
    ///
    /// `save` is called at the start and after each submission, always with a report for every student.
    ///
    /// # Errors
    /// If the assignment or a mapping in the roster is unusable, `save` fails, or labctl is interrupted.
    pub async fn grade(
        &self,
        mut roster: Roster,
        earlier: Vec<NodeReport>,
        save: &dyn Fn(&[NodeReport]) -> anyhow::Result<()>,
    ) -> anyhow::Result<Vec<NodeReport>> {
        let notify = self.grader.notify;
        self.validate_assignment()?;
        self.resolve_mappings(&mut roster)?;
        roster.warnings.iter().for_each(|warning| notify(&format!("warning: {warning}")));
        let sandbox = Sandbox::new(self.assignment.uses_processes(), notify).await?;
        let mut reports = self.initial_reports(&roster.submissions, earlier);
        save(&reports)?;
        for (index, submission) in roster.submissions.iter().enumerate() {
            let (report, start) = (&mut reports[index], Instant::now());
            if report.is_complete(&self.assignment.config.marking) {
                continue;
            }
            if self.time_left().is_zero() {
                notify("the deadline has passed; use --resume to grade the remaining submissions");
                break;
            }
            let checks = self.grade_submission(submission, &sandbox).await;
            if self.grader.cancel.is_cancelled() {
                return Err(ClusterError::Interrupted.into());
            }
            report.checks = checks.unwrap_or_else(|error| self.not_judged(&format!("{error:#}")));
            let (position, total, seconds) = (index + 1, roster.submissions.len(), start.elapsed().as_secs());
            notify(&format!("[{position}/{total}] {}: {} ({seconds} s)", report.node, report.verdict().word()));
            save(&reports)?;
        }
        Ok(reports)
    }

    fn validate_assignment(&self) -> anyhow::Result<()> {
        let Assignment { experiment, label, .. } = self.assignment;
        self.assignment.ensure_runs_submission()?;
        ensure!(
            matches!(system_of(experiment)?.hosting(experiment), Hosting::Started { .. }),
            "{label} connects to nodes that are already running, but --class must start each submission"
        );
        Ok(())
    }

    /// Validates the roster's mappings before grading starts, because an error in one of them is not the student's fault.
    fn resolve_mappings(&self, roster: &mut Roster) -> anyhow::Result<()> {
        for Submission { student, mapping, .. } in &mut roster.submissions {
            let Some(name) = mapping else {
                *mapping = self.mapping.map(str::to_owned);
                continue;
            };
            self.assignment
                .mapping(name, &roster.base)
                .unwrap_or_else(|| bail!("expected a system in experiments.toml, or a file relative to the class list"))
                .with_context(|| format!("the mapping `{name}` of {student}"))?;
            if self.assignment.system(name).is_none() {
                *name = std::path::absolute(roster.base.join(&name))?.display().to_string();
            }
        }
        Ok(())
    }

    /// Returns one report per submission, followed by the earlier reports of students who are no longer listed.
    ///
    /// An earlier report is reused only if it is for the same student, source and mapping, and covers the selected checks.
    fn initial_reports(&self, submissions: &[Submission], mut earlier: Vec<NodeReport>) -> Vec<NodeReport> {
        let mut reports = Vec::new();
        for submission in submissions {
            let (node, repeat) = (submission.student.clone(), self.command(submission));
            let previous = earlier.iter().position(|report| report.node == node).map(|index| earlier.remove(index));
            let reusable = previous.filter(|report| {
                report.repeat == repeat && self.grader.checks().all(|check| report.check(check.name).is_some())
            });
            reports.push(reusable.unwrap_or_else(|| NodeReport {
                node,
                repeat,
                checks: self.not_judged("not graded yet"),
            }));
        }
        for report in earlier.into_iter().filter(|report| report.is_complete(&self.assignment.config.marking)) {
            (self.grader.notify)(&format!("{} is no longer in the class; keeping the earlier result", report.node));
            reports.push(report);
        }
        reports
    }

    /// The shell command that checks a submission again.
    fn command(&self, submission: &Submission) -> String {
        let check = |folder| self.assignment.command(folder, submission.mapping.as_deref());
        match &submission.source {
            Source::Folder(folder) => check(Some(folder)),
            Source::Repository(url) => {
                let url = repository::without_credentials(url);
                format!("git clone {} submission && {}", shell_word(&url), check(Some(Path::new("submission"))))
            }
            Source::Unavailable(_) => check(None),
        }
    }

    fn not_judged(&self, reason: &str) -> Vec<CheckReport> {
        self.grader.checks().map(|check| check.report(CheckVerdict::not_judged(reason))).collect()
    }

    fn time_left(&self) -> Duration {
        let left = self.grader.deadline.map(|deadline| deadline.saturating_duration_since(Instant::now()));
        left.map_or(SUBMISSION_TIMEOUT, |left| left.min(SUBMISSION_TIMEOUT))
    }

    /// An error means that the submission could not be judged.
    async fn grade_submission(&self, submission: &Submission, sandbox: &Sandbox) -> anyhow::Result<Vec<CheckReport>> {
        let (cancel, mapping) = (self.grader.cancel, submission.mapping.as_deref());
        let checkout;
        let folder = match &submission.source {
            Source::Folder(folder) => folder,
            Source::Repository(url) => {
                let cloned = cancel.run_until_cancelled(repository::clone(url, self.time_left())).await;
                checkout = cloned.ok_or(ClusterError::Interrupted)??;
                checkout.path()
            }
            Source::Unavailable(reason) => bail!("{reason}"),
        };
        let compose_file = compose_file(&self.assignment.candidate(Some(folder), mapping)?.experiment);
        let images = || block_in_place(|| compose_file.as_deref().map(images_built_from).unwrap_or_default());
        let (existing_images, time_left) = (images(), self.time_left());
        ensure!(!time_left.is_zero(), OUT_OF_TIME);

        let mut arguments = self.assignment.arguments(Some(folder), mapping);
        arguments.extend(self.grader.only.iter().map(|check| format!("--only={check}")));
        arguments.push(format!("--seed={}", self.grader.seed));
        let report = sandbox.check(&arguments, time_left, cancel).await;
        block_in_place(|| remove_images(images().difference(&existing_images)));
        Ok(report?.checks)
    }
}

/// Reads the reports that `--write json=FILE` saved. A file that does not exist yet contains none.
///
/// # Errors
/// If the file is unreadable or has another format.
pub fn read_reports(file: &Path) -> anyhow::Result<Vec<NodeReport>> {
    match read_file(file, 256 * MIB) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(Vec::new()),
        bytes => serde_json::from_slice(&bytes?).context("the file was not written by --write json"),
    }
}
