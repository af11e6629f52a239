//! Runs checks on one cluster at a time, and decides when to restart the nodes and when to try again.

use std::time::Instant;

use labctl_core::config::{Experiment, MAX_SEED};
use labctl_core::model::Quorum;
use labctl_run::discovery::Leftover;
use labctl_run::nodes::{SharedCluster, are_independent, choose_backend};
use labctl_run::systems::system_of;

use super::state::GradingRun;
use crate::checks::{Check, CheckedQuorum};
use crate::finding::{Attempts, Checked, Finding, OUT_OF_TIME};
use crate::live_cluster::LiveCluster;
use crate::schedule::Overlap;
use crate::startup::diagnose;
use crate::verdict::CheckReport;

/// One check at one W, and its attempts so far.
#[derive(Clone)]
pub(super) struct Step {
    pub(super) check: &'static Check,
    pub(super) quorum: Quorum,
    pub(super) long_delays: bool,
    attempts: Attempts,
    seconds: f64,
}

impl Step {
    pub(super) fn new(check: &'static Check, quorum: Quorum, long_delays: bool) -> Self {
        Self { check, quorum, long_delays, attempts: Attempts::default(), seconds: 0.0 }
    }
}

/// The settings that can be changed only by restarting the nodes.
#[derive(Clone, Copy)]
struct Setup {
    quorum: Quorum,
    long_delays: bool,
    seed: u64,
}

pub(super) struct Lane<'a> {
    run: &'a GradingRun<'a>,
    overlap: Overlap,
    /// Reused for as long as checks pass and leave all nodes running.
    cluster: Option<LiveCluster>,
    /// Nodes that no check needs any longer. They are removed while the next nodes start.
    retired: Option<SharedCluster>,
    /// Whether a start failed while another lane was running. The other lane may be the cause.
    is_blocked: bool,
    /// The latest progress message, which is not repeated when the nodes restart.
    progress: String,
}

impl<'a> Lane<'a> {
    pub(super) fn new(run: &'a GradingRun<'a>) -> Self {
        Self {
            run,
            overlap: Overlap::default(),
            cluster: None,
            retired: None,
            is_blocked: false,
            progress: String::new(),
        }
    }

    /// A lane that may overlap with others. It takes over this lane's nodes, if they are still running.
    pub(super) fn branch(&mut self, overlap: Overlap) -> Self {
        Self { overlap, cluster: self.cluster.take(), retired: self.retired.take(), ..Self::new(self.run) }
    }

    /// Continues with the backend and the nodes of discovery. Intact nodes serve the first checks at W = 1.
    pub(super) async fn inherit(&mut self, Leftover { backend, cluster, is_intact }: Leftover) {
        let backend = self.run.backend.get_or_init(|| backend);
        if is_intact {
            let setup = Setup { quorum: Quorum::constant(1), long_delays: false, seed: self.run.seed };
            self.cluster = LiveCluster::adopt(backend.as_ref(), cluster, self.experiment(setup), &self.run.stop).await;
        } else {
            self.retired = Some(cluster);
        }
    }

    /// Like [`Self::run`], and then stops the nodes.
    pub(super) async fn finish(mut self, steps: Vec<Step>) -> anyhow::Result<Vec<Step>> {
        let undecided = self.run(steps).await;
        let stopped = self.stop_cluster().await;
        undecided.and_then(|undecided| stopped.map(|()| undecided))
    }

    /// Returns the steps that must be repeated alone. There are none unless lanes overlap.
    pub(super) async fn run(&mut self, steps: Vec<Step>) -> anyhow::Result<Vec<Step>> {
        let mut undecided = Vec::new();
        for mut step in steps {
            let Step { check, quorum, .. } = step;
            if self.run.known().sheet.has_failed_below(check.name, quorum) {
                continue;
            }
            // A check that is in doubt at a lower W will probably fail there, which makes this step unnecessary.
            let must_wait = self.is_blocked || self.run.known().sheet.is_postponed_below(check.name, quorum);
            let report = if must_wait { None } else { self.decide(&mut step).await? };
            let sheet = &mut self.run.known().sheet;
            let Some(report) = report else {
                sheet.postpone(check.name, quorum);
                undecided.push(step);
                continue;
            };
            if sheet.record(quorum, report) && !self.run.stop.is_cancelled() {
                let advisory = if check.is_required { "" } else { " (advisory)" };
                self.run.notify(&format!("{}: {}{advisory}", check.name, sheet.report(check).verdict.word()));
            }
        }
        Ok(undecided)
    }

    /// Attempts a check until there is a verdict, or until it has to continue alone. Each further attempt has new nodes
    /// and the next seed.
    pub(super) async fn decide(&mut self, step: &mut Step) -> anyhow::Result<Option<CheckReport>> {
        loop {
            let attempts = step.attempts.seeds.len() as u64;
            let seed = if attempts == 0 { self.run.seed } else { (self.run.seed + attempts) % MAX_SEED };
            if attempts > 0 {
                if self.overlap.has_occurred() {
                    return Ok(None);
                }
                self.run.notify(&format!("{}: attempt {} at W = {}", step.check.name, attempts + 1, step.quorum));
            }
            let start = Instant::now();
            let result =
                self.attempt(step.check, Setup { quorum: step.quorum, long_delays: step.long_delays, seed }).await?;
            step.seconds += start.elapsed().as_secs_f64();
            if self.is_blocked || (self.overlap.has_occurred() && !counts_despite_load(&result, attempts)) {
                return Ok(None);
            }
            if let Some(verdict) = step.attempts.record(seed, result) {
                let Attempts { seeds, failed_seeds } = step.attempts.clone();
                return Ok(Some(CheckReport {
                    seeds,
                    failed_seeds,
                    seconds: step.seconds,
                    ..step.check.report(verdict)
                }));
            }
        }
    }

    async fn attempt(&mut self, check: &Check, setup: Setup) -> anyhow::Result<Checked> {
        let GradingRun { candidate, stop, .. } = self.run;
        if check.reads_followers
            && let Some(finding) = self.run.known().unreadable.clone()
        {
            return Ok(Err(finding));
        }
        let started = self.ensure_cluster(setup).await?;
        if check.at == CheckedQuorum::TooMany && started.as_ref().is_err_and(Finding::is_failure) && !self.is_blocked {
            // Refusing to start is a correct way to reject an impossible W, provided that the nodes start at W = N.
            let all = Quorum::try_from(i64::from(candidate.experiment.followers.get())).map_err(anyhow::Error::msg)?;
            return match self.known_start(all, setup.seed) {
                Some(known) => Ok(known),
                None => self.ensure_cluster(Setup { quorum: all, ..setup }).await,
            };
        }
        let (Ok(()), Some(cluster)) = (&started, &mut self.cluster) else { return Ok(started) };
        let result = stop.run_until_cancelled(cluster.run(check.rule)).await;
        let result = result.filter(|_| !stop.is_cancelled()).unwrap_or_else(out_of_time);
        let has_passed = matches!(result, Ok(()) | Err(Finding::DoesNotApply(_)));
        let is_used = cluster.is_used;
        if check.kills_a_node || !has_passed {
            self.retire_cluster();
        }
        match result {
            _ if is_used && !has_passed => Box::pin(self.attempt(check, setup)).await,
            Err(finding @ Finding::Unreadable(_)) if !self.overlap.has_occurred() => {
                let finding = if candidate.is_discovered() { finding.if_discovered() } else { finding };
                Ok(Err(self.run.known().unreadable.insert(finding).clone()))
            }
            result => Ok(result),
        }
    }

    fn known_start(&self, quorum: Quorum, seed: u64) -> Option<Checked> {
        self.run.known().starts.get(&(quorum, seed)).cloned()
    }

    fn experiment(&self, setup: Setup) -> Experiment {
        let mut experiment = Experiment { seed: setup.seed, ..self.run.experiment_at(setup.quorum) };
        if let Some(delay) = self.run.candidate.long_delay.as_ref().filter(|_| setup.long_delays) {
            experiment.network.delay = delay.clone();
        }
        experiment
    }

    async fn ensure_cluster(&mut self, setup: Setup) -> anyhow::Result<Checked> {
        let GradingRun { candidate, stop, backend, .. } = self.run;
        let (Setup { quorum, seed, .. }, experiment) = (setup, self.experiment(setup));
        if let Some(obstacle) = &candidate.obstacle {
            return Ok(Err(obstacle.clone()));
        }
        if stop.is_cancelled() {
            return Ok(out_of_time());
        }
        if let Some(failed @ Err(_)) = self.known_start(quorum, seed) {
            return Ok(failed);
        }
        if self.cluster.as_ref().is_some_and(|cluster| cluster.matches(&experiment)) {
            return Ok(Ok(()));
        }
        self.retire_cluster();
        let started = match self.retired.take() {
            Some(nodes) => {
                let may_overlap = backend.get().is_some_and(|backend| are_independent(&experiment, backend.as_ref()));
                nodes.stop_before(self.start_cluster(experiment, quorum), may_overlap).await?
            }
            None => self.start_cluster(experiment, quorum).await,
        };
        let started = match started {
            Ok(()) => Ok(()),
            Err(_) if stop.is_cancelled() => out_of_time(),
            Err(error) => match diagnose(&error, &candidate.experiment) {
                Finding::NotJudged(_) if backend.get().is_none() => return Err(error),
                finding => Err(finding.in_state(&format!("at W = {quorum}"))),
            },
        };
        self.is_blocked = started.is_err() && self.overlap.has_occurred();
        if !self.is_blocked {
            self.run.known().starts.insert((quorum, seed), started.clone());
        }
        Ok(started)
    }

    async fn start_cluster(&mut self, experiment: Experiment, quorum: Quorum) -> anyhow::Result<()> {
        let GradingRun { notify, candidate, stop, backend, .. } = self.run;
        let backend = match backend.get() {
            Some(backend) => backend,
            None => {
                let system = system_of(&experiment)?;
                let nodes = system.nodes(&experiment, quorum);
                let chosen = choose_backend(system.as_ref(), &experiment, &nodes, None, *notify, stop).await?;
                self.run.notify(&format!("system {}, backend {}", experiment.system, chosen.name()));
                backend.get_or_init(|| chosen)
            }
        };
        let progress = format!("checking W = {quorum}, delay {}", experiment.network.common_delays_in_words());
        if progress != self.progress {
            self.run.notify(&progress);
            self.progress = progress;
        }
        let has_started = candidate.is_discovered() || self.run.known().starts.values().any(Result::is_ok);
        self.cluster = Some(
            LiveCluster::start(backend.as_ref(), &candidate.name, experiment, has_started, &candidate.formation, stop)
                .await?,
        );
        Ok(())
    }

    fn retire_cluster(&mut self) {
        if let Some(cluster) = self.cluster.take() {
            self.retired = Some(cluster.into_nodes());
        }
    }

    pub(super) async fn stop_cluster(&mut self) -> anyhow::Result<()> {
        self.retire_cluster();
        if let Some(nodes) = self.retired.take() {
            nodes.stop().await?;
        }
        Ok(())
    }
}

/// Whether an attempt counts although other clusters were running. A first timeout does, because it only leads to further
/// attempts, and those run alone. Discarding it would give a node with an intermittent fault an extra chance.
const fn counts_despite_load(result: &Checked, earlier_attempts: u64) -> bool {
    match result {
        Ok(()) | Err(Finding::Proven(_) | Finding::DoesNotApply(_)) => true,
        Err(Finding::Suspected(_)) => earlier_attempts == 0,
        Err(Finding::NotJudged(_) | Finding::Unreadable(_)) => false,
    }
}

fn out_of_time() -> Checked {
    Err(Finding::NotJudged(OUT_OF_TIME.to_owned()))
}
