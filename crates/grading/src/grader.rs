//! Schedules the checks of one candidate: which W each runs at, when to restart the nodes, and when to try again.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Instant;

use labctl_clusters::{Backend, ClusterError};
use labctl_core::config::{CheckName, Experiment, MAX_SEED};
use labctl_core::model::{Quorum, QuorumControl};
use labctl_run::nodes::choose_backend;
use labctl_run::systems::system_of;
use tokio_util::sync::CancellationToken;

use crate::candidate::Candidate;
use crate::checks::{CHECKS, Check, CheckedQuorum, PRECONDITION};
use crate::finding::{Attempts, Checked, Finding};
use crate::live_cluster::LiveCluster;
use crate::startup::{START_REQUEST, diagnose};
use crate::verdict::{CheckReport, CheckVerdict, NodeReport};

pub(crate) const OUT_OF_TIME: &str = "the deadline passed before grading was complete";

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
    /// Checks one candidate.
    ///
    /// # Errors
    /// If labctl is interrupted, or the backend is unavailable. A fault in the candidate is a verdict, not an error.
    pub async fn grade(&self, candidate: &Candidate) -> anyhow::Result<NodeReport> {
        let stop = self.cancel.child_token();
        let _ends_the_timer = stop.clone().drop_guard();
        if let Some(deadline) = self.deadline {
            let stop = stop.clone();
            tokio::spawn(async move {
                let _ = tokio::time::timeout_at(deadline.into(), stop.cancelled()).await;
                stop.cancel();
            });
        }
        let mut run =
            GradingRun { grader: self, candidate, stop, backend: None, cluster: None, starts: BTreeMap::new() };
        let checks = run.all_checks().await;
        let stopped = run.stop_cluster().await;
        if self.cancel.is_cancelled() {
            return Err(ClusterError::Interrupted.into());
        }
        let report = NodeReport { node: candidate.label.clone(), repeat: candidate.command.clone(), checks: checks? };
        stopped.map(|()| report)
    }

    pub(crate) fn checks(&self) -> impl Iterator<Item = &'static Check> {
        CHECKS.iter().filter(|check| self.only.is_empty() || self.only.contains(&check.name))
    }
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
}

impl GradingRun<'_> {
    async fn all_checks(&mut self) -> anyhow::Result<Vec<CheckReport>> {
        let checks: Vec<&Check> = self.grader.checks().collect();
        for quorum in self.quorums(&PRECONDITION) {
            let CheckReport { verdict, seeds, failed_seeds, .. } = self.check_at(&PRECONDITION, quorum).await?;
            if verdict != CheckVerdict::Passes {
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
            schedule.extend(self.quorums(check).into_iter().map(|quorum| (quorum, check.kills_a_node(), index)));
        }
        schedule.sort_unstable();
        for (quorum, _, index) in schedule {
            if reports[index].failure().is_none() {
                reports[index].merge(self.check_at(checks[index], quorum).await?);
            }
        }
        Ok(reports)
    }

    /// The values of W at which a check runs, restricted to those that the system supports.
    fn quorums(&self, check: &Check) -> Vec<Quorum> {
        let experiment = &self.candidate.experiment;
        if system_of(experiment).is_ok_and(|system| system.capabilities().quorum == QuorumControl::Majority) {
            let smallest = experiment.quorums.iter().min().filter(|_| check.at < CheckedQuorum::All);
            return smallest.into_iter().copied().collect();
        }
        let mut quorums = check.quorums(experiment.followers.get());
        quorums.retain(|quorum| quorum.get() == 1 || system_of(&self.experiment(*quorum, self.grader.seed)).is_ok());
        quorums
    }

    fn experiment(&self, quorum: Quorum, seed: u64) -> Experiment {
        Experiment { quorums: vec![quorum], seed, ..self.candidate.experiment.at(quorum) }
    }

    /// Attempts a check until there is a verdict. Each further attempt has new nodes and the next seed.
    async fn check_at(&mut self, check: &Check, quorum: Quorum) -> anyhow::Result<CheckReport> {
        let (start, mut attempts, mut seed) = (Instant::now(), Attempts::default(), self.grader.seed);
        loop {
            let result = self.attempt(check, quorum, seed).await?;
            if let Some(verdict) = attempts.record(seed, result) {
                let (Attempts { seeds, failed_seeds }, seconds) = (attempts, start.elapsed().as_secs_f64());
                return Ok(CheckReport { seeds, failed_seeds, seconds, ..check.report(verdict) });
            }
            seed = (seed + 1) % MAX_SEED;
        }
    }

    async fn attempt(&mut self, check: &Check, quorum: Quorum, seed: u64) -> anyhow::Result<Checked> {
        let started = self.ensure_cluster(quorum, seed).await?;
        if check.at == CheckedQuorum::TooMany && started.as_ref().is_err_and(Finding::is_failure) {
            // Refusing to start is a correct way to reject an impossible W, provided that the nodes start at W = N.
            let all =
                Quorum::try_from(i64::from(self.candidate.experiment.followers.get())).map_err(anyhow::Error::msg)?;
            return match self.starts.get(&(all, seed)) {
                Some(known) => Ok(known.clone()),
                None => self.ensure_cluster(all, seed).await,
            };
        }
        let (Ok(()), Some(cluster)) = (&started, &mut self.cluster) else { return Ok(started) };
        let result = self.stop.run_until_cancelled(cluster.run(check.rule)).await;
        let result = result.filter(|_| !self.stop.is_cancelled()).unwrap_or_else(out_of_time);
        if check.kills_a_node() || !matches!(result, Ok(()) | Err(Finding::DoesNotApply(_))) {
            self.stop_cluster().await?;
        }
        Ok(result)
    }

    async fn ensure_cluster(&mut self, quorum: Quorum, seed: u64) -> anyhow::Result<Checked> {
        if let Some(error) = &self.candidate.mapping_error {
            return Ok(Err(Finding::proven(START_REQUEST, error, "the submission's mapping must be valid")));
        }
        if self.stop.is_cancelled() {
            return Ok(out_of_time());
        }
        if let Some(failed @ Err(_)) = self.starts.get(&(quorum, seed)) {
            return Ok(failed.clone());
        }
        if self.cluster.as_ref().is_some_and(|cluster| cluster.matches(quorum, seed)) {
            return Ok(Ok(()));
        }
        self.stop_cluster().await?;
        let started = match self.start_cluster(quorum, seed).await {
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

    async fn start_cluster(&mut self, quorum: Quorum, seed: u64) -> anyhow::Result<()> {
        let (experiment, name, notify) = (self.experiment(quorum, seed), &self.candidate.name, self.grader.notify);
        let backend = match &self.backend {
            Some(backend) => backend,
            None => {
                let system = system_of(&experiment)?;
                let nodes = system.nodes(&experiment, quorum);
                let backend = choose_backend(system.as_ref(), &experiment, &nodes, None, notify, &self.stop).await?;
                let delays = experiment.network.common_delays_in_words();
                notify(&format!("{name}: system {}, backend {}, delay {delays}", experiment.system, backend.name()));
                self.backend.insert(backend)
            }
        };
        if self.starts.keys().all(|(started, _)| *started != quorum) {
            notify(&format!("{name}: checking W = {quorum}"));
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
