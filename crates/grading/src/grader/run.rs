//! Plans the checks of one candidate: which W each runs at, and which clusters run at the same time.
//!
//! The required checks that need long delays run first and alone, because load can hide cancelled replication. Then
//! each W and delay range has a [`Lane`] of its own. The checks that these lanes could not decide, and those that measure
//! the leader's timing, run at the end, alone. The nodes for that measurement start while the last lanes finish.

use std::cmp::Reverse;
use std::num::NonZeroU32;

use labctl_core::config::CheckName;
use labctl_core::model::{Quorum, QuorumControl, ignore_poison};
use labctl_run::nodes::are_independent;
use labctl_run::systems::system_of;

use super::lane::{Lane, Step};
use super::state::GradingRun;
use crate::candidate::{Candidate, compose_file};
use crate::checks::{Check, CheckedQuorum, Coverage, Delays, PRECONDITION};
use crate::schedule::{Demand, Scheduler};
use crate::verdict::{CheckReport, CheckVerdict};
use crate::{dockerfile, hints};

/// The work of a lane that may overlap with others.
enum Task {
    Check(Vec<Step>),
    /// Starts the nodes for a step that will run alone.
    Prepare(Step),
}

enum Outcome<'a> {
    /// The steps that must be repeated alone.
    Undecided(Vec<Step>),
    Prepared(Box<Lane<'a>>),
}

impl Task {
    async fn run(self, mut lane: Lane<'_>) -> anyhow::Result<Outcome<'_>> {
        match self {
            Self::Check(steps) => lane.finish(steps).await.map(Outcome::Undecided),
            Self::Prepare(step) => lane.prepare(&step).await.map(|()| Outcome::Prepared(Box::new(lane))),
        }
    }
}

impl GradingRun<'_> {
    /// No node is running when this returns.
    pub(super) async fn all_checks(
        &self,
        checks: &[&'static Check],
        jobs: Option<NonZeroU32>,
    ) -> anyhow::Result<Vec<CheckReport>> {
        let mut lane = Lane::new(self);
        let reports = self.check_in(&mut lane, checks, jobs).await;
        let stopped = lane.stop_cluster().await;
        reports.and_then(|reports| stopped.map(|()| reports))
    }

    async fn check_in(
        &self,
        lane: &mut Lane<'_>,
        checks: &[&'static Check],
        jobs: Option<NonZeroU32>,
    ) -> anyhow::Result<Vec<CheckReport>> {
        let leftover = ignore_poison(self.candidate.leftover.lock()).take();
        if let Some(leftover) = leftover {
            lane.inherit(leftover).await?;
        }
        let supported = self.supported_quorums();
        let mut steps = self.plan(checks, &supported);
        for quorum in supported.of(&PRECONDITION) {
            // The checks that need long delays come first, and can then reuse the nodes.
            let delays = steps.first().map_or(Delays::Short, |step| step.delays.min(Delays::Short));
            let report = lane.decide(&mut Step::new(&PRECONDITION, quorum, delays)).await?;
            if let Some(report) = report.filter(|report| !report.passes()) {
                return Ok(self.without_precondition(checks, &report));
            }
        }
        let measured = steps.split_off(steps.partition_point(|step| step.delays != Delays::Measured));
        if self.allows_overlap(jobs) {
            let alone = steps.iter().take_while(|step| step.delays == Delays::Long && step.check.is_required).count();
            let others = steps.split_off(alone);
            lane.run(steps).await?;
            steps = self.run_concurrently(others, measured.first(), lane, jobs).await?;
            if !steps.is_empty() && !self.stop.is_cancelled() {
                self.notify("repeating, one cluster at a time, the checks that load may have affected");
            }
        }
        steps.extend(measured);
        lane.run(steps).await?;
        let mut reports: Vec<CheckReport> = checks.iter().map(|check| self.known().sheet.report(check)).collect();
        hints::refine(&mut reports, &self.candidate.experiment.system);
        Ok(reports)
    }

    /// Each check at each of its quorums, in the order that needs the fewest restarts.
    fn plan(&self, checks: &[&'static Check], supported: &Supported) -> Vec<Step> {
        let mut steps = Vec::new();
        for check in checks {
            for quorum in supported.of(check) {
                self.known().sheet.add(check.name, quorum);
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

    fn allows_overlap(&self, jobs: Option<NonZeroU32>) -> bool {
        let Some(backend) = self.backend.get() else { return false };
        match jobs {
            Some(jobs) => jobs.get() > 1 && backend.only_one_at_a_time().is_none(),
            None => are_independent(&self.candidate.experiment, backend.as_ref()),
        }
    }

    /// The first lane takes over the nodes of `main`, which gets new ones for the step `next`. Returns the steps that must
    /// be repeated alone.
    async fn run_concurrently(
        &self,
        steps: Vec<Step>,
        next: Option<&Step>,
        main: &mut Lane<'_>,
        jobs: Option<NonZeroU32>,
    ) -> anyhow::Result<Vec<Step>> {
        let mut lanes: Vec<&[Step]> = steps.chunk_by(|a, b| (a.quorum, a.delays) == (b.quorum, b.delays)).collect();
        // The nodes of `main` have long delays if any step needs them. A lane with many steps that started last would run
        // on alone.
        lanes.sort_by_key(|steps| (steps[0].delays, Reverse(steps.len())));
        let mut tasks: Vec<Task> = lanes.into_iter().map(|steps| Task::Check(steps.to_vec())).collect();
        tasks.extend(next.cloned().map(Task::Prepare));
        let mut scheduler = Scheduler::new(tasks, jobs, Demand::CLUSTER);
        let mut undecided = Vec::new();
        loop {
            scheduler.start_due(|task, overlap| task.run(main.branch(overlap)));
            if scheduler.is_idle() {
                undecided.sort_by_key(|step: &Step| step.quorum);
                return Ok(undecided);
            }
            match scheduler.next().await {
                None => {}
                Some(Ok(Outcome::Undecided(steps))) => undecided.extend(steps),
                Some(Ok(Outcome::Prepared(lane))) => main.take_over(*lane),
                Some(Err(error)) => {
                    self.stop.cancel();
                    scheduler.drain().await;
                    return Err(error);
                }
            }
        }
    }

    /// Gives every check the verdict of the precondition.
    fn without_precondition(&self, checks: &[&Check], precondition: &CheckReport) -> Vec<CheckReport> {
        let verdict = self.excuse(precondition.verdict.clone());
        // Advisory checks alone cannot fail a node, so the report would say that it passes.
        let required = checks.iter().all(|check| !check.is_required).then_some(&PRECONDITION);
        let reports = required.iter().chain(checks).map(|check| CheckReport {
            seeds: precondition.seeds.clone(),
            failed_seeds: precondition.failed_seeds.clone(),
            ..check.report(verdict.clone())
        });
        reports.collect()
    }

    /// Withdraws a failure of the precondition if labctl may have started the submission incorrectly.
    fn excuse(&self, verdict: CheckVerdict) -> CheckVerdict {
        if let CheckVerdict::Fails(broken) = &verdict
            && let Some(omissions) = self.backend.get().and_then(|backend| backend.omissions())
        {
            return CheckVerdict::not_judged(format!("the first write failed, but {omissions}\n{}", broken.got));
        }
        let Candidate { experiment, obstacle, .. } = self.candidate;
        let is_local = obstacle.is_none() && compose_file(experiment).is_none();
        match (verdict, dockerfile::limitation(&experiment.system).filter(|_| is_local)) {
            (CheckVerdict::Fails(broken), Some(reason)) => CheckVerdict::not_judged(format!(
                "{reason}, so it needs containers instead of start.dockerfile\n{}",
                broken.got
            )),
            (verdict, _) => verdict,
        }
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
