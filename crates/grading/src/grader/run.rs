//! Plans the checks of one candidate: which W each runs at, and in which order.
//!
//! `replication` runs first and alone, because load can hide cancelled replication. Then each W and delay range has a
//! [`Lane`] of its own. The checks that these lanes could not decide, and those that measure the leader's timing, run at the
//! end, alone.

use std::num::NonZeroU32;

use labctl_core::config::CheckName;
use labctl_core::model::{Quorum, QuorumControl, ignore_poison};
use labctl_run::copies::StartedInCopy;
use labctl_run::probe::Trial;
use labctl_run::systems::system_of;

use super::lanes::{Work, run_steps, stop_clusters};
use super::state::GradingRun;
use super::step::Step;
use crate::checks::{Check, CheckedQuorum, Coverage, Delays, PRECONDITION};
use crate::finding::OUT_OF_TIME;
use crate::hints;
use crate::startup::runs_dockerfile_locally;
use crate::verdict::{CheckReport, CheckVerdict};

const NEEDS_PROJECT: &str = "the nodes start in the project's own directory, but not in labctl's copies of it; to grade \
    them, set start.in_place = true in their mapping";

impl GradingRun<'_> {
    /// No node is running when this returns.
    pub(super) async fn all_checks(
        &self,
        checks: &[&'static Check],
        jobs: Option<NonZeroU32>,
    ) -> anyhow::Result<Vec<CheckReport>> {
        let mut works = [Work::new(self)];
        let reports = self.check_in(&mut works, checks, jobs).await;
        let stopped = stop_clusters(&mut works).await;
        reports.and_then(|reports| stopped.map(|()| reports))
    }

    async fn check_in(
        &self,
        works: &mut [Work<'_>; 1],
        checks: &[&'static Check],
        jobs: Option<NonZeroU32>,
    ) -> anyhow::Result<Vec<CheckReport>> {
        if let Some((quorum, mut report)) = self.prepare_checks(&mut works[0], checks).await? {
            report.verdict = self.excuse_copies(self.excuse(report.verdict), quorum).await?;
            return Ok(without_precondition(checks, &report));
        }
        run_steps(works, jobs).await?;
        Ok(self.reports(checks))
    }

    /// Gives `work` its steps, or returns the precondition that has not passed.
    pub(super) async fn prepare_checks(
        &self,
        work: &mut Work<'_>,
        checks: &[&'static Check],
    ) -> anyhow::Result<Option<(Quorum, CheckReport)>> {
        let leftover = ignore_poison(self.candidate.leftover.lock()).take();
        if let Some(leftover) = leftover {
            work.main.inherit(leftover).await?;
        }
        let supported = self.supported_quorums();
        let steps = self.plan(checks, &supported);
        for quorum in supported.of(&PRECONDITION) {
            // The checks that need long delays come first, and can then reuse the nodes.
            let delays = steps.first().map_or(Delays::Short, |step| step.delays.min(Delays::Short));
            let report = work.main.decide(&mut Step::new(&PRECONDITION, quorum, delays)).await?;
            if let Some(report) = report.filter(|report| !report.passes()) {
                return Ok(Some((quorum, report)));
            }
        }
        work.steps = steps;
        Ok(None)
    }

    pub(super) fn reports(&self, checks: &[&'static Check]) -> Vec<CheckReport> {
        let mut reports: Vec<CheckReport> = checks.iter().map(|check| self.known().sheet.report(check)).collect();
        hints::refine(&mut reports, &self.candidate.experiment.system);
        reports
    }

    /// Each check at each of its quorums, in the order that needs the fewest restarts.
    fn plan(&self, checks: &[&'static Check], supported: &Supported) -> Vec<Step> {
        let mut steps = Vec::new();
        for check in checks {
            for quorum in supported.of(check) {
                self.known().sheet.add(check, quorum);
                steps.push(Step::new(check, quorum, self.delays_of(check, quorum)));
            }
        }
        // The step at W = 0 follows that of the same check at W = 1.
        steps.sort_by_key(|step| {
            (step.delays == Delays::Measured, step.quorum.get().max(1), step.delays, step.check.impact)
        });
        steps
    }

    /// If the assignment has no longer range than the short one, one cluster can serve all checks at W = 1. `replication`
    /// still runs first and alone.
    fn delays_of(&self, check: &Check, quorum: Quorum) -> Delays {
        match check.delays_at(quorum, &self.candidate.experiment) {
            Delays::Long if self.candidate.long_delay.is_none() && check.name != CheckName::Replication => {
                Delays::Short
            }
            delays => delays,
        }
    }

    /// Withdraws the verdict of nodes that have never started in a copy, unless they fail in the submission itself too.
    async fn excuse_copies(&self, verdict: CheckVerdict, quorum: Quorum) -> anyhow::Result<CheckVerdict> {
        let Some(backend) = self.backend.get() else { return Ok(verdict) };
        if self.known().has_started || !self.known().has_failed_in_copy {
            return Ok(verdict);
        }
        let mut experiment = self.experiment_at(quorum);
        // A Dockerfile's program gets no grade in any case, so it need not touch the submission.
        if runs_dockerfile_locally(&experiment)
            && let CheckVerdict::NotJudged { why } = &verdict
        {
            return Ok(CheckVerdict::not_judged(format!("{why}\n{StartedInCopy}")));
        }
        self.notify("the nodes did not start in copies of the project; starting them in its own directory");
        experiment.system.settings = experiment.system.settings.in_place_without_reset();
        match Trial::launch_once(backend.as_ref(), &self.candidate.name, &experiment, &self.stop).await {
            Ok(trial) => {
                trial.cluster.stop().await?;
                Ok(CheckVerdict::not_judged(NEEDS_PROJECT))
            }
            Err(_) if self.stop.is_cancelled() => Ok(CheckVerdict::not_judged(OUT_OF_TIME)),
            Err(_) => Ok(verdict),
        }
    }

    /// Withdraws a failure of the precondition if labctl may have started the submission incorrectly.
    fn excuse(&self, verdict: CheckVerdict) -> CheckVerdict {
        if let CheckVerdict::Fails(broken) = &verdict
            && let Some(omissions) = self.backend.get().and_then(|backend| backend.omissions())
        {
            return CheckVerdict::not_judged(format!("the first write failed, but {omissions}\n{}", broken.got));
        }
        if let CheckVerdict::Fails(broken) = &verdict
            && self.candidate.obstacle.is_none()
            && runs_dockerfile_locally(&self.candidate.experiment)
        {
            return CheckVerdict::not_judged(format!(
                "the nodes do not work with start.dockerfile, which does not build their image, so they need containers\n{}",
                broken.got
            ));
        }
        verdict
    }

    fn supported_quorums(&self) -> Supported {
        let experiment = &self.candidate.experiment;
        if system_of(experiment).is_ok_and(|system| system.capabilities().quorum == QuorumControl::Majority) {
            return Supported::Majority(experiment.quorums.iter().min().copied());
        }
        let followers = experiment.followers.get();
        let mut quorums: Vec<Quorum> = (1..=followers + 1).flat_map(|w| Quorum::try_from(i64::from(w))).collect();
        quorums.extend(experiment.quorums.iter().find(|quorum| quorum.get() == 0));
        quorums.retain(|quorum| quorum.get() == 1 || system_of(&self.experiment_at(*quorum)).is_ok());
        Supported::Listed { followers, quorums }
    }
}

/// Gives every check the verdict of the precondition.
fn without_precondition(checks: &[&Check], precondition: &CheckReport) -> Vec<CheckReport> {
    // Advisory checks alone cannot fail a node, so the report would say that it passes.
    let required = checks.iter().all(|check| !check.is_required).then_some(&PRECONDITION);
    let reports = required.iter().chain(checks).map(|check| CheckReport {
        seeds: precondition.seeds.clone(),
        failed_seeds: precondition.failed_seeds.clone(),
        ..check.report(precondition.verdict.clone())
    });
    reports.collect()
}

/// The values of W at which a system can run.
enum Supported {
    /// The system always waits for a majority, and its smallest W stands for that.
    Majority(Option<Quorum>),
    Listed {
        followers: u32,
        quorums: Vec<Quorum>,
    },
}

impl Supported {
    /// The supported values of W at which a check runs.
    fn of(&self, check: &Check) -> Vec<Quorum> {
        match self {
            Self::Majority(Some(quorum)) if check.at < CheckedQuorum::All => vec![*quorum],
            Self::Majority(_) => Vec::new(),
            Self::Listed { followers, quorums } => {
                let mut checked = check.quorums(*followers);
                if matches!(check.coverage, Coverage::Lowest) {
                    checked.push(Quorum::constant(0));
                }
                checked.retain(|quorum| quorums.contains(quorum));
                checked
            }
        }
    }
}
