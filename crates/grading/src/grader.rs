//! Schedules the checks of one candidate: which W each runs at, when to restart the nodes, and when to try again.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::Instant;

use labctl_clusters::{Backend, ClusterError};
use labctl_core::config::{CheckName, Experiment, MAX_SEED};
use labctl_core::model::{Quorum, QuorumControl};
use labctl_run::nodes::choose_backend;
use labctl_run::systems::system_of;
use tokio_util::sync::CancellationToken;

use crate::candidate::{Assignment, Candidate, compose_file};
use crate::checks::{CHECKS, Check, CheckedQuorum, PRECONDITION};
use crate::discovered::Lab;
use crate::dockerfile;
use crate::finding::{Attempts, Checked, Finding, OUT_OF_TIME};
use crate::grade::Grade;
use crate::hints;
use crate::live_cluster::LiveCluster;
use crate::rules::readable::reads_followers;
use crate::startup::diagnose;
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
    /// Checks one submission. [`Assignment::candidate`] describes `folder` and `mapping`. If neither the assignment nor
    /// `mapping` describes the submission in `folder`, its mapping is discovered.
    ///
    /// # Errors
    /// If discovery is incomplete, and in the cases of [`Assignment::candidate`] and [`Self::grade`].
    pub async fn grade_submission(
        &self,
        assignment: &Assignment<'_>,
        folder: Option<&Path>,
        mapping: Option<&str>,
    ) -> anyhow::Result<Grade> {
        let candidate = match folder.map(|folder| assignment.lab_in(folder, mapping)).transpose()?.flatten() {
            Some(file) => self.discover(assignment, Lab { file: &file, folder }).await?,
            None => assignment.candidate(folder, mapping)?,
        };
        self.grade_with_notes(candidate).await
    }

    /// Discovers and checks the nodes of the user's own Compose file.
    ///
    /// # Errors
    /// If the nodes do not start or discovery is incomplete, and in the cases of [`Self::grade`].
    pub async fn grade_lab(&self, assignment: &Assignment<'_>, compose_file: &Path) -> anyhow::Result<Grade> {
        self.grade_with_notes(self.discover(assignment, Lab { file: compose_file, folder: None }).await?).await
    }

    async fn discover(&self, assignment: &Assignment<'_>, lab: Lab<'_>) -> anyhow::Result<Candidate> {
        let stop = self.stop_at_deadline();
        let _ends_the_timer = stop.clone().drop_guard();
        Ok(Candidate { is_discovered: true, ..assignment.discover(lab, self.notify, &stop).await? })
    }

    async fn grade_with_notes(&self, candidate: Candidate) -> anyhow::Result<Grade> {
        let report = self.grade(&candidate).await?;
        Ok(Grade { notes: candidate.notes, ..report.into() })
    }

    /// Checks one candidate.
    ///
    /// # Errors
    /// If labctl is interrupted, or the backend is unavailable. A fault in the candidate is a verdict, not an error.
    pub async fn grade(&self, candidate: &Candidate) -> anyhow::Result<NodeReport> {
        let stop = self.stop_at_deadline();
        let _ends_the_timer = stop.clone().drop_guard();
        let mut run = GradingRun {
            grader: self,
            candidate,
            stop,
            backend: None,
            cluster: None,
            starts: BTreeMap::new(),
            unreadable: None,
            progress: String::new(),
        };
        let checks = run.all_checks().await;
        let stopped = run.stop_cluster().await;
        if self.cancel.is_cancelled() {
            return Err(ClusterError::Interrupted.into());
        }
        let (mut checks, secrets) = (checks?, candidate.experiment.system.settings.secrets());
        checks.iter_mut().for_each(|check| check.verdict.redact(&secrets));
        stopped.map(|()| NodeReport { node: candidate.label.clone(), repeat: candidate.command.clone(), checks })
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

/// The settings that can be changed only by restarting the nodes.
#[derive(Clone, Copy)]
struct Setup {
    quorum: Quorum,
    long_delays: bool,
    seed: u64,
}

struct GradingRun<'a> {
    grader: &'a Grader<'a>,
    candidate: &'a Candidate,
    /// Cancelled at the deadline, or when labctl is interrupted.
    stop: CancellationToken,
    backend: Option<Arc<dyn Backend>>,
    /// Reused for as long as checks pass and leave all nodes running.
    cluster: Option<LiveCluster>,
    /// The result of starting the nodes, by W and seed. A failed start can be slow, so it is not repeated for each check.
    starts: BTreeMap<(Quorum, u64), Checked>,
    /// The result of every check that reads the followers, once they are known to be unreadable.
    unreadable: Option<Finding>,
    /// The latest progress message, which is not repeated when the nodes restart.
    progress: String,
}

impl GradingRun<'_> {
    async fn all_checks(&mut self) -> anyhow::Result<Vec<CheckReport>> {
        let checks: Vec<&Check> = self.grader.checks().collect();
        for quorum in self.quorums(&PRECONDITION) {
            // The checks that need long delays come first, and can then reuse the nodes.
            let long_delays = checks.iter().any(|check| check.needs_long_delays(quorum));
            let CheckReport { verdict, seeds, failed_seeds, .. } =
                self.check_at(&PRECONDITION, Setup { quorum, long_delays, seed: self.grader.seed }).await?;
            if verdict != CheckVerdict::Passes {
                let verdict = self.excuse(verdict);
                let report = |check: &&Check| CheckReport {
                    seeds: seeds.clone(),
                    failed_seeds: failed_seeds.clone(),
                    ..check.report(verdict.clone())
                };
                // Advisory checks alone cannot fail a node, so the report would say that it passes.
                let required = checks.iter().all(|check| !check.is_required).then_some(&PRECONDITION);
                return Ok(required.iter().chain(&checks).map(report).collect());
            }
        }
        let no_quorum = CheckVerdict::does_not_apply("this system cannot run at the W that the check needs");
        let mut reports: Vec<CheckReport> = checks.iter().map(|check| check.report(no_quorum.clone())).collect();
        let mut schedule = Vec::new();
        for (index, check) in checks.iter().enumerate() {
            for quorum in self.quorums(check) {
                schedule.push((quorum, !check.needs_long_delays(quorum), check.kills_a_node(), index));
            }
        }
        schedule.sort_unstable();
        for (quorum, short_delays, _, index) in schedule {
            if reports[index].failure().is_none() {
                let setup = Setup { quorum, long_delays: !short_delays, seed: self.grader.seed };
                reports[index].merge(self.check_at(checks[index], setup).await?);
            }
        }
        hints::refine(&mut reports, &self.candidate.experiment.system);
        Ok(reports)
    }

    /// Withdraws a failure of the precondition if labctl may have started the submission incorrectly.
    fn excuse(&self, verdict: CheckVerdict) -> CheckVerdict {
        if let CheckVerdict::Fails(broken) = &verdict
            && let Some(omissions) = self.backend.as_ref().and_then(|backend| backend.omissions())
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

    /// The values of W at which a check runs, restricted to those that the system supports.
    fn quorums(&self, check: &Check) -> Vec<Quorum> {
        let experiment = &self.candidate.experiment;
        if system_of(experiment).is_ok_and(|system| system.capabilities().quorum == QuorumControl::Majority) {
            let smallest = experiment.quorums.iter().min().filter(|_| check.at < CheckedQuorum::All);
            return smallest.into_iter().copied().collect();
        }
        let mut quorums = check.quorums(experiment.followers.get());
        quorums.retain(|quorum| quorum.get() == 1 || system_of(&self.experiment_at(*quorum)).is_ok());
        quorums
    }

    fn experiment_at(&self, quorum: Quorum) -> Experiment {
        Experiment { quorums: vec![quorum], ..self.candidate.experiment.at(quorum) }
    }

    fn experiment(&self, setup: Setup) -> Experiment {
        let mut experiment = Experiment { seed: setup.seed, ..self.experiment_at(setup.quorum) };
        if let Some(delay) = self.candidate.long_delay.as_ref().filter(|_| setup.long_delays) {
            experiment.network.delay = delay.clone();
        }
        experiment
    }

    /// Attempts a check until there is a verdict. Each further attempt has new nodes and the next seed.
    async fn check_at(&mut self, check: &Check, mut setup: Setup) -> anyhow::Result<CheckReport> {
        let (start, mut attempts) = (Instant::now(), Attempts::default());
        loop {
            let result = self.attempt(check, setup).await?;
            if let Some(verdict) = attempts.record(setup.seed, result) {
                let (Attempts { seeds, failed_seeds }, seconds) = (attempts, start.elapsed().as_secs_f64());
                return Ok(CheckReport { seeds, failed_seeds, seconds, ..check.report(verdict) });
            }
            setup.seed = (setup.seed + 1) % MAX_SEED;
        }
    }

    async fn attempt(&mut self, check: &Check, setup: Setup) -> anyhow::Result<Checked> {
        if let Some(finding) = &self.unreadable
            && reads_followers(check.name)
        {
            return Ok(Err(finding.clone()));
        }
        let started = self.ensure_cluster(setup).await?;
        if check.at == CheckedQuorum::TooMany && started.as_ref().is_err_and(Finding::is_failure) {
            // Refusing to start is a correct way to reject an impossible W, provided that the nodes start at W = N.
            let all =
                Quorum::try_from(i64::from(self.candidate.experiment.followers.get())).map_err(anyhow::Error::msg)?;
            return match self.starts.get(&(all, setup.seed)) {
                Some(known) => Ok(known.clone()),
                None => self.ensure_cluster(Setup { quorum: all, ..setup }).await,
            };
        }
        let (Ok(()), Some(cluster)) = (&started, &mut self.cluster) else { return Ok(started) };
        let result = self.stop.run_until_cancelled(cluster.run(check.rule)).await;
        let result = result.filter(|_| !self.stop.is_cancelled()).unwrap_or_else(out_of_time);
        if check.kills_a_node() || !matches!(result, Ok(()) | Err(Finding::DoesNotApply(_))) {
            self.stop_cluster().await?;
        }
        if let Err(finding @ Finding::Unreadable(_)) = result {
            let finding = if self.candidate.is_discovered { finding.if_discovered() } else { finding };
            return Ok(Err(self.unreadable.insert(finding).clone()));
        }
        Ok(result)
    }

    async fn ensure_cluster(&mut self, setup: Setup) -> anyhow::Result<Checked> {
        let (Setup { quorum, seed, .. }, experiment) = (setup, self.experiment(setup));
        if let Some(obstacle) = &self.candidate.obstacle {
            return Ok(Err(obstacle.clone()));
        }
        if self.stop.is_cancelled() {
            return Ok(out_of_time());
        }
        if let Some(failed @ Err(_)) = self.starts.get(&(quorum, seed)) {
            return Ok(failed.clone());
        }
        if self.cluster.as_ref().is_some_and(|cluster| cluster.matches(&experiment)) {
            return Ok(Ok(()));
        }
        self.stop_cluster().await?;
        let started = match self.start_cluster(experiment, quorum).await {
            Ok(()) => Ok(()),
            Err(_) if self.stop.is_cancelled() => out_of_time(),
            Err(error) => match diagnose(&error, &self.candidate.experiment) {
                Finding::NotJudged(_) if self.backend.is_none() => return Err(error),
                finding => Err(finding.in_state(&format!("at W = {quorum}"))),
            },
        };
        self.starts.insert((quorum, seed), started.clone());
        Ok(started)
    }

    async fn start_cluster(&mut self, experiment: Experiment, quorum: Quorum) -> anyhow::Result<()> {
        let (name, notify) = (&self.candidate.name, self.grader.notify);
        let backend = match &self.backend {
            Some(backend) => backend,
            None => {
                let system = system_of(&experiment)?;
                let nodes = system.nodes(&experiment, quorum);
                let backend = choose_backend(system.as_ref(), &experiment, &nodes, None, notify, &self.stop).await?;
                notify(&format!("{name}: system {}, backend {}", experiment.system, backend.name()));
                self.backend.insert(backend)
            }
        };
        let progress = format!("{name}: checking W = {quorum}, delay {}", experiment.network.common_delays_in_words());
        if progress != self.progress {
            notify(&progress);
            self.progress = progress;
        }
        self.cluster = Some(LiveCluster::start(backend.as_ref(), name, experiment, quorum, &self.stop).await?);
        Ok(())
    }

    async fn stop_cluster(&mut self) -> anyhow::Result<()> {
        if let Some(cluster) = self.cluster.take() {
            cluster.stop().await?;
        }
        Ok(())
    }
}

fn out_of_time() -> Checked {
    Err(Finding::NotJudged(OUT_OF_TIME.to_owned()))
}
