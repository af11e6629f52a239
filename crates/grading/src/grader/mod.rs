//! Checks one candidate. `run` plans the checks as steps, `lanes` decides which steps run at the same time, `lane` runs them
//! on one cluster at a time, and `sheet` collects their results. The integration tests use the same steps and lanes, and
//! `together` runs them beside a grade.

pub(crate) mod integration;
mod lane;
mod lanes;
mod run;
mod sheet;
mod state;
mod step;
mod together;

use std::num::NonZeroU32;
use std::path::Path;
use std::time::Instant;

use labctl_clusters::ClusterError;
use labctl_core::config::CheckName;
use labctl_run::discovery::Scope;
use labctl_run::sources::Sources;
use tokio_util::sync::CancellationToken;

use self::state::GradingRun;
use crate::candidate::{Assignment, Candidate};
use crate::checks::{CHECKS, Check};
use crate::discovered::Lab;
use crate::finding::OUT_OF_TIME;
use crate::grade::Grade;
use crate::verdict::{CheckReport, CheckVerdict, NodeReport};

/// Runs checks on real nodes.
pub struct Grader<'a> {
    /// The checks to run, or all checks if this is empty.
    pub only: &'a [CheckName],
    pub seed: u64,
    /// Checks that have not finished by this time are not judged.
    pub deadline: Option<Instant>,
    /// Receives progress messages.
    pub notify: fn(&str),
    pub cancel: &'a CancellationToken,
}

impl Grader<'_> {
    /// Prepares one submission. [`Assignment::candidate`] describes `folder` and `mapping`. If neither the assignment nor
    /// `mapping` describes the submission in `folder`, its mapping is discovered.
    ///
    /// # Errors
    /// If discovery is incomplete, and in the cases of [`Assignment::candidate`].
    pub async fn submission(
        &self,
        assignment: &Assignment<'_>,
        folder: Option<&Path>,
        mapping: Option<&str>,
    ) -> anyhow::Result<Candidate> {
        match folder.map(|folder| assignment.lab_in(folder, mapping)).transpose()?.flatten() {
            Some(file) => self.discover(assignment, Lab { file: &file, folder }).await,
            None => assignment.candidate(folder, mapping),
        }
    }

    /// Discovers the nodes of the user's own Compose file.
    ///
    /// # Errors
    /// If the nodes do not start or discovery is incomplete.
    pub async fn lab(&self, assignment: &Assignment<'_>, compose_file: &Path) -> anyhow::Result<Candidate> {
        self.discover(assignment, Lab { file: compose_file, folder: None }).await
    }

    async fn discover(&self, assignment: &Assignment<'_>, lab: Lab<'_>) -> anyhow::Result<Candidate> {
        let stop = self.stop_at_deadline();
        let _ends_the_timer = stop.clone().drop_guard();
        let scope =
            if self.checks().all(|check| check.needs == Scope::Requests) { Scope::Requests } else { Scope::Everything };
        assignment.discover(lab, scope, self.notify, &stop).await
    }

    /// Checks one candidate on up to `jobs` clusters at a time, or on as many as the machine has room for. After an
    /// interruption, it returns the verdicts that were already decided.
    ///
    /// # Errors
    /// If the backend is unavailable, `sources` are edited, or an interruption leaves no result. A fault in the candidate is a verdict, not an
    /// error.
    pub async fn grade(
        &self,
        candidate: &Candidate,
        sources: &Sources,
        jobs: Option<NonZeroU32>,
    ) -> anyhow::Result<Grade> {
        let stop = self.stop_at_deadline();
        let _ends_the_timer = stop.clone().drop_guard();
        let selected: Vec<&Check> = self.checks().collect();
        let checks =
            GradingRun::new(candidate, sources, self.seed, self.notify, stop).all_checks(&selected, jobs).await;
        if self.cancel.is_cancelled() && checks.is_err() {
            return Err(ClusterError::Interrupted.into());
        }
        Ok(self.conclude(candidate, checks?))
    }

    fn conclude(&self, candidate: &Candidate, mut checks: Vec<CheckReport>) -> Grade {
        let secrets = candidate.experiment.system.settings.secrets();
        for check in &mut checks {
            check.verdict.redact(&secrets);
            if self.cancel.is_cancelled() && check.verdict == CheckVerdict::not_judged(OUT_OF_TIME) {
                check.verdict = CheckVerdict::not_judged("grading was interrupted");
            }
        }
        let report = NodeReport { node: candidate.label.clone(), repeat: candidate.command.clone(), checks };
        Grade { notes: candidate.notes.clone(), discovered: candidate.discovered.clone(), ..report.into() }
    }

    /// A token that is cancelled at the deadline, or when labctl is interrupted.
    fn stop_at_deadline(&self) -> CancellationToken {
        let stop = self.cancel.child_token();
        if let Some(deadline) = self.deadline {
            let stop = stop.clone();
            tokio::spawn(async move {
                let _ = tokio::time::timeout_at(deadline.into(), stop.cancelled()).await;
                stop.cancel();
            });
        }
        stop
    }

    pub(crate) fn checks(&self) -> impl Iterator<Item = &'static Check> {
        CHECKS.iter().filter(|check| self.only.is_empty() || self.only.contains(&check.name))
    }
}
