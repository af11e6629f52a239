//! Grades a class. Each submission is checked by a separate labctl process, so that it cannot disrupt the others.

mod book;
mod columns;
mod identity;
mod passes;
mod repository;
mod roster;
mod sandbox;
#[cfg(test)]
mod tests;

use std::num::NonZeroU32;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::{Context, bail, ensure};
use labctl_clusters::{ClusterError, OwnedFolder, TemporaryImages};
use labctl_core::config::CheckName;
use labctl_core::model::Hosting;
use labctl_core::programs::shell_word;
use labctl_run::systems::system_of;
use labctl_run::waits::Wait;
use tokio::task::block_in_place;
use tokio_util::sync::CancellationToken;

use self::book::{Book, carry_over};
pub(crate) use self::identity::{merge_into_class, recorded_in, recover_sources};
use self::passes::{Passes, Task};
pub use self::roster::Roster;
use self::roster::{Source, Submission};
pub use self::sandbox::STOPS_WITH_PARENT;
use self::sandbox::Sandbox;
use crate::candidate::Assignment;
use crate::checks::not_judged;
use crate::finding::OUT_OF_TIME;
use crate::grade::{Grade, PENDING};
use crate::grader::Grader;
use crate::schedule::Overlap;
use crate::setup::Setup;
use crate::version::{Audience, Checkout};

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

/// How [`Class::update`] proceeds.
#[derive(Debug, Clone, Copy)]
pub struct ClassOptions {
    /// Whether to skip the checks that already have an up-to-date verdict on the current code.
    pub resume: bool,
    /// How many submissions to grade at a time. `None` means as many as the machine has room for.
    pub jobs: Option<NonZeroU32>,
}

impl Class<'_> {
    /// Grades the submissions, and merges the results into `earlier` by submission and check.
    ///
    /// `save` is called at the start, as results arrive, and before an interruption is reported. It always receives a grade
    /// for every student, followed by the earlier grades of students who are no longer listed. See
    /// [`Grade::is_listed`].
    ///
    /// # Errors
    /// If the assignment or a mapping in the roster is unusable, `save` fails, or labctl is interrupted.
    pub async fn update(
        &self,
        mut roster: Roster,
        earlier: Vec<Grade>,
        options: ClassOptions,
        save: &mut dyn FnMut(&[Grade]) -> anyhow::Result<()>,
    ) -> anyhow::Result<Vec<Grade>> {
        let Grader { notify, deadline, cancel, .. } = *self.grader;
        self.validate_assignment(&roster)?;
        self.resolve_mappings(&mut roster)?;
        roster.warnings.iter().for_each(|warning| notify(&format!("warning: {warning}")));
        let sandbox = Sandbox::new(self.assignment.uses_processes(), notify).await?;
        let (grades, tasks) = self.plan(&roster.submissions, earlier, options.resume).await;
        let (mut book, stop) = (Book::new(grades, save), cancel.child_token());
        let grade = async |task: &Task, overlap: &Overlap| {
            let submission = &roster.submissions[task.index];
            // Only a submission that starts alone overlaps its clusters, which limits the number of Docker networks.
            let jobs = if options.jobs.is_none() && !overlap.has_occurred() { "auto" } else { "1" };
            self.grade_submission(submission, &task.checks, jobs, &sandbox, &stop).await
        };
        let passes = Passes { marking: &self.assignment.config.marking, deadline, notify, stop: &stop };
        passes.run(tasks, options.jobs, &mut book, grade).await?;
        let grades = book.close()?;
        if cancel.is_cancelled() { Err(ClusterError::Interrupted.into()) } else { Ok(grades) }
    }

    fn validate_assignment(&self, roster: &Roster) -> anyhow::Result<()> {
        let Assignment { experiment, label, .. } = self.assignment;
        if self.assignment.lacks_mapping() {
            return if self.mapping.is_some() || roster.has_mappings() {
                Ok(())
            } else {
                self.assignment.ensure_can_discover()
            };
        }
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

    /// Returns the initial grades, and a task for each available submission that lacks a verdict.
    async fn plan(&self, submissions: &[Submission], earlier: Vec<Grade>, resume: bool) -> (Vec<Grade>, Vec<Task>) {
        let selected: Vec<CheckName> = self.grader.checks().map(|check| check.name).collect();
        let entries = submissions.iter().map(|submission| self.not_judged(submission, &selected, PENDING));
        let (mut grades, unlisted) = carry_over(entries.collect(), earlier, resume);
        let mut tasks = Vec::new();
        for (index, (submission, grade)) in submissions.iter().zip(&mut grades).enumerate() {
            if !selected.iter().all(|check| grade.awaits(*check)) {
                self.detect_resubmission(submission, grade).await;
            }
            let checks: Vec<CheckName> = selected.iter().copied().filter(|check| grade.awaits(*check)).collect();
            if let Source::Unavailable(reason) = &submission.source {
                grade.record(self.not_judged(submission, &checks, reason));
            } else if !checks.is_empty() {
                tasks.push(Task { index, checks, doubtful: Vec::new() });
            }
        }
        for grade in unlisted {
            if grade.is_listed() {
                let student = &grade.report.node;
                let source = grade.source.as_ref().map(|source| format!(" ({source})")).unwrap_or_default();
                (self.grader.notify)(&format!(
                    "{student}{source} is no longer in the class; the earlier result stays in the JSON file only"
                ));
            }
            grades.push(Grade { unlisted: true, ..grade });
        }
        (grades, tasks)
    }

    /// Reopens the checks of a submission whose code, mapping or settings have changed. A submission that cannot be fetched keeps its grade.
    async fn detect_resubmission(&self, submission: &Submission, grade: &mut Grade) {
        if grade.version.fingerprint.is_none() {
            return;
        }
        match self.fetch(&submission.source, self.grader.cancel).await {
            Ok((folder, _clone)) => {
                grade.reopen_after(
                    grade.version.compare(&self.checkout(submission, &folder).version(Audience::Teacher)),
                );
                grade.reopen_for(&self.setup(submission, &folder));
            }
            Err(_) if self.grader.cancel.is_cancelled() => {}
            Err(error) => (self.grader.notify)(&format!(
                "warning: cannot check whether {} has changed the submission: {error:#}",
                submission.student
            )),
        }
    }

    fn checkout(&self, submission: &Submission, folder: &Path) -> Checkout {
        block_in_place(|| self.assignment.checkout(folder, Some(folder), submission.mapping.as_deref()))
    }

    fn setup(&self, submission: &Submission, folder: &Path) -> Setup {
        block_in_place(|| self.assignment.setup(folder, submission.mapping.as_deref(), Audience::Teacher))
    }

    /// Returns the submission's directory and, for a repository, the clone that must outlive its use.
    async fn fetch(
        &self,
        source: &Source,
        cancel: &CancellationToken,
    ) -> anyhow::Result<(PathBuf, Option<OwnedFolder>)> {
        match source {
            Source::Folder(folder) => Ok((folder.clone(), None)),
            Source::Repository(url) => {
                let cloned = cancel.run_until_cancelled(repository::clone(url, self.time_left())).await;
                let clone = cloned.ok_or(ClusterError::Interrupted)??;
                Ok((clone.path().to_owned(), Some(clone)))
            }
            Source::Unavailable(reason) => bail!("{reason}"),
        }
    }

    /// The shell command that checks a submission again.
    fn command(&self, submission: &Submission) -> String {
        let check = |folder| self.assignment.command(folder, submission.mapping.as_deref()).to_string();
        match &submission.source {
            Source::Folder(folder) => check(Some(folder)),
            Source::Repository(url) => {
                let url = repository::without_credentials(url);
                format!("git clone {} submission && {}", shell_word(&url), check(Some(Path::new("submission"))))
            }
            Source::Unavailable(_) => check(None),
        }
    }

    fn not_judged(&self, submission: &Submission, checks: &[CheckName], reason: &str) -> Grade {
        let mut report = not_judged(submission.student.clone(), self.command(submission), reason);
        report.checks.retain(|check| checks.contains(&check.check));
        Grade { source: submission.location.clone(), ..report.into() }
    }

    fn time_left(&self) -> Duration {
        let left = self.grader.deadline.map(|deadline| deadline.saturating_duration_since(Instant::now()));
        left.map_or(SUBMISSION_TIMEOUT, |left| left.min(SUBMISSION_TIMEOUT))
    }

    /// `jobs` is the value of `--jobs` for the submission's clusters.
    async fn grade_submission(
        &self,
        submission: &Submission,
        checks: &[CheckName],
        jobs: &str,
        sandbox: &Sandbox,
        cancel: &CancellationToken,
    ) -> Grade {
        let _wait = Wait::listed(&submission.student, "grading the submission");
        let (folder, clone) = match self.fetch(&submission.source, cancel).await {
            Ok(fetched) => fetched,
            Err(error) => return self.not_judged(submission, checks, &format!("{error:#}")),
        };
        let checkout = self.checkout(submission, &folder);
        let setup = self.setup(submission, &folder);
        let graded = self.grade_folder(&folder, submission.mapping.as_deref(), checks, jobs, sandbox, cancel).await;
        let mut grade = graded.unwrap_or_else(|error| {
            let mut reason = format!("{error:#}");
            if clone.is_some() {
                // The temporary directory means nothing to a reader.
                let path = folder.display().to_string();
                reason = reason.replace(&format!("{path}/"), "").replace(&path, "the repository's default branch");
            }
            self.not_judged(submission, checks, &reason)
        });
        // The child process reports only the public version and setup.
        grade.set_version(&checkout, Audience::Teacher);
        grade.setup = grade.setup.and(Some(setup));
        grade.version.working_copy &= clone.is_none();
        grade
    }

    /// Compose needs a UTF-8 path. Returns a link to a directory that has none, and the directory that contains the link.
    fn link_for_compose(&self, folder: &Path, mapping: Option<&str>) -> anyhow::Result<Option<(PathBuf, OwnedFolder)>> {
        let folder = std::path::absolute(folder)?;
        if folder.to_str().is_some() || self.assignment.compose_file_in(Some(&folder), mapping)?.is_none() {
            return Ok(None);
        }
        let place = OwnedFolder::new()?;
        // A project's default name comes from its directory.
        let link = place.path().join(&*folder.file_name().unwrap_or_default().to_string_lossy());
        symlink(folder, &link)?;
        Ok(Some((link, place)))
    }

    /// An error means that the submission could not be judged.
    async fn grade_folder(
        &self,
        folder: &Path,
        mapping: Option<&str>,
        checks: &[CheckName],
        jobs: &str,
        sandbox: &Sandbox,
        cancel: &CancellationToken,
    ) -> anyhow::Result<Grade> {
        let link = self.link_for_compose(folder, mapping)?;
        let folder = link.as_ref().map_or(folder, |(link, _)| link);
        let compose_file = self.assignment.compose_file_in(Some(folder), mapping)?;
        let time_left = self.time_left();
        ensure!(!time_left.is_zero(), OUT_OF_TIME);
        let images = block_in_place(|| compose_file.as_deref().map(TemporaryImages::of)).transpose()?;

        let mut arguments = self.assignment.command(Some(folder), mapping).arguments().to_vec();
        arguments.extend(checks.iter().map(|check| format!("--only={check}").into()));
        arguments.push(format!("--seed={}", self.grader.seed).into());
        arguments.push(format!("--jobs={jobs}").into());
        let grade = sandbox.check(&arguments, time_left, cancel).await;
        block_in_place(|| drop(images));
        grade
    }
}
