//! Runs checks on one cluster at a time, and decides when to restart the nodes and when to try again.

use std::mem;
use std::time::Instant;

use labctl_core::config::{CheckName, Experiment, MAX_SEED};
use labctl_core::model::Quorum;
use labctl_run::discovery::Leftover;
use labctl_run::nodes::{SharedCluster, choose_backend};
use labctl_run::sources::Edited;
use labctl_run::systems::system_of;

use super::state::GradingRun;
use super::step::Step;
use crate::checks::{Check, CheckedQuorum, Delays, Impact};
use crate::finding::{Attempts, Checked, Finding, OUT_OF_TIME};
use crate::live_cluster::LiveCluster;
use crate::mapping::is_append_log;
use crate::rules::Part;
use crate::rules::client::accepts_a_write;
use crate::rules::delay::can_set_maximum;
use crate::schedule::Overlap;
use crate::startup::diagnose;
use crate::step_status::StepStatus;
use crate::verdict::{CheckReport, CheckVerdict};

/// The settings of an attempt, which can be changed only by restarting the nodes.
#[derive(Clone, Copy)]
struct Setup {
    quorum: Quorum,
    delays: Delays,
    seed: u64,
    /// Whether a suspected failure would be the verdict. This alone needs no restart.
    is_decisive: bool,
}

pub(super) struct Lane<'a> {
    run: &'a GradingRun<'a>,
    overlap: Overlap,
    /// Whether other lanes may start at any time.
    is_pooled: bool,
    status: StepStatus,
    /// Reused for as long as checks pass, leave all nodes running, and leave no backlog.
    cluster: Option<LiveCluster>,
    /// Whether followers of `cluster` were paused or restarted, which may have left the leader unable to use them.
    is_disturbed: bool,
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
            is_pooled: false,
            status: StepStatus::between_checks(),
            cluster: None,
            is_disturbed: false,
            retired: None,
            is_blocked: false,
            progress: String::new(),
        }
    }

    /// A lane that may overlap with others. It takes over this lane's nodes, if they are still running.
    pub(super) fn branch(&mut self, overlap: Overlap, is_pooled: bool) -> Self {
        Self { overlap, is_pooled, ..mem::replace(self, Self::new(self.run)) }
    }

    /// Continues with the nodes of a branch. This lane must have none.
    pub(super) fn take_over(&mut self, branch: Self) {
        *self = Self { overlap: Overlap::default(), is_pooled: false, is_blocked: false, ..branch };
    }

    /// Whether this lane has waited for a loss, so that other lanes may have started.
    pub(super) fn has_waited(&self) -> bool {
        self.overlap.has_waited()
    }

    /// Starts the nodes for the first attempt at `step`. That attempt reports or repeats a start that fails.
    pub(super) async fn prepare(&mut self, step: &Step) -> anyhow::Result<()> {
        let setup = Setup { quorum: step.quorum, delays: step.delays, seed: self.run.seed, is_decisive: false };
        let started = self.ensure_cluster(setup).await;
        self.status = StepStatus::between_checks();
        started.map(drop)
    }

    /// Continues with the backend and the nodes of discovery. Intact nodes serve the first checks at W = 1.
    pub(super) async fn inherit(&mut self, Leftover { backend, cluster, is_intact }: Leftover) -> Result<(), Edited> {
        let backend = self.run.backend.get_or_init(|| backend);
        let unedited = self.run.sources.use_backend(backend.as_ref(), &self.run.candidate.experiment);
        self.adopt(cluster, Delays::Short, is_intact).await;
        unedited
    }

    /// Takes over nodes that run at W = 1 with these delays. They are only removed unless they are intact.
    pub(super) async fn adopt(&mut self, nodes: SharedCluster, delays: Delays, is_intact: bool) {
        let setup = Setup { quorum: Quorum::constant(1), delays, seed: self.run.seed, is_decisive: false };
        match self.run.backend.get() {
            Some(backend) if is_intact => {
                self.cluster =
                    LiveCluster::adopt(backend.as_ref(), nodes, self.experiment(setup), &self.run.stop).await;
            }
            _ => self.retired = Some(nodes),
        }
    }

    /// Returns the steps that must be repeated alone. There are none unless lanes overlap.
    pub(super) async fn run(&mut self, steps: Vec<Step>) -> anyhow::Result<Vec<Step>> {
        let mut undecided = Vec::new();
        for mut step in steps {
            let Step { check, quorum, .. } = step;
            if self.run.known().sheet.has_failed_below(check, quorum) {
                continue;
            }
            // A check that is in doubt at a lower W will probably fail there, which makes this step unnecessary.
            let must_wait = self.is_blocked || self.run.known().sheet.is_postponed_below(check, quorum);
            let report = if must_wait { None } else { self.decide(&mut step).await? };
            let sheet = &mut self.run.known().sheet;
            let Some(report) = report else {
                sheet.postpone(check, quorum);
                undecided.push(step);
                continue;
            };
            if sheet.record(check, quorum, report) && !self.run.stop.is_cancelled() {
                self.run.announce(sheet.report(check));
            }
        }
        Ok(undecided)
    }

    /// Attempts a check until there is a verdict, or until it has to continue alone. Each further attempt has new nodes
    /// and the next seed.
    pub(super) async fn decide(&mut self, step: &mut Step) -> anyhow::Result<Option<CheckReport>> {
        let report = self.attempt_until_decided(step).await;
        self.status = StepStatus::between_checks();
        report
    }

    async fn attempt_until_decided(&mut self, step: &mut Step) -> anyhow::Result<Option<CheckReport>> {
        let run = self.run;
        loop {
            let attempts = step.attempts.seeds.len() as u64;
            let seed = if attempts == 0 { run.seed } else { (run.seed + attempts) % MAX_SEED };
            let Some(quorum) = run.writable_quorum(step) else {
                let why = format!("the nodes do not accept writes at W = {}", step.quorum);
                return Ok(Some(step.check.report(CheckVerdict::does_not_apply(why))));
            };
            if attempts > 0 && self.overlap.has_occurred() || self.is_pooled && run.must_run_alone(step) {
                return Ok(None);
            }
            if attempts > 0 {
                run.notify(&format!("{}: attempt {} at W = {quorum}", step.check.label(), attempts + 1));
            }
            self.status = StepStatus::new(format!("{} at W = {quorum}", step.check.label()), self.overlap.clone());
            let start = Instant::now();
            let is_loss_known = run.is_loss_known();
            let setup = Setup { quorum, delays: step.delays, seed, is_decisive: run.is_decisive(step) };
            let result = self.attempt_with_control(step.check, setup).await?;
            step.seconds += start.elapsed().as_secs_f64();
            if self.is_blocked || self.overlap.has_occurred() && !run.counts_despite_load(step, &result) {
                return Ok(None);
            }
            let is_unwritable = matches!(result, Err(Finding::Unprepared(_))) && quorum.get() != 1;
            let confirms_loss = is_loss_known && self.status.has_seen_loss() && !self.overlap.has_occurred();
            // A failure that costs nothing is not worth new nodes, unless it is a measured time.
            let is_free = run.is_unscored(step.check) && step.delays != Delays::Measured;
            let result = match result {
                Err(Finding::Suspected(broken)) if confirms_loss || is_free => Err(Finding::Proven(broken)),
                result => result,
            };
            let Some(verdict) = step.attempts.record(seed, result) else { continue };
            if self.status.has_seen_loss() && matches!(verdict, CheckVerdict::Fails(_)) {
                run.candidate.formation.record_loss();
                run.known().has_confirmed_loss = true;
            }
            if is_unwritable {
                run.known().unwritable.insert(quorum);
                if !step.check.requires_writes {
                    step.attempts = Attempts::default();
                    continue;
                }
            }
            let Attempts { seeds, failed_seeds, .. } = step.attempts.clone();
            return Ok(Some(CheckReport { seeds, failed_seeds, seconds: step.seconds, ..step.check.report(verdict) }));
        }
    }

    /// Until a write has reached a follower, a failure counts only if labnode works on this machine.
    async fn attempt_with_control(&mut self, check: &Check, setup: Setup) -> anyhow::Result<Checked> {
        let GradingRun { candidate, control, .. } = self.run;
        if control.has_failed()
            && let Err(finding) = self.run_control().await
        {
            return Ok(Err(finding));
        }
        let result = self.attempt(check, setup).await?;
        let is_doubtful = result.as_ref().is_err_and(Finding::is_failure)
            && !self.run.is_unscored(check)
            && !candidate.formation.has_replicated();
        Ok(if is_doubtful || control.has_failed() { self.run_control().await.and(result) } else { result })
    }

    async fn run_control(&self) -> Checked {
        let GradingRun { candidate, backend, control, stop, .. } = self.run;
        let Some(backend) = backend.get() else { return Ok(()) };
        match control.check(&candidate.experiment, backend, stop).await {
            Ok(()) => Ok(()),
            Err(_) if stop.is_cancelled() => out_of_time(),
            Err(error) => Err(diagnose(&error, &candidate.experiment)),
        }
    }

    async fn attempt(&mut self, check: &Check, setup: Setup) -> anyhow::Result<Checked> {
        if check.reads_followers
            && let Some(finding) = self.run.known().unreadable.clone()
        {
            return Ok(Err(finding));
        }
        let mut result = Ok(());
        for part in check.parts {
            result = self.attempt_part(check, *part, setup).await?;
            if result.is_err() {
                break;
            }
        }
        if check.impact == Impact::Destroyed {
            self.retire_cluster();
        }
        match result {
            Err(finding @ Finding::Unreadable(_)) if !self.overlap.has_occurred() => {
                let finding = if self.run.candidate.is_discovered() { finding.if_discovered() } else { finding };
                Ok(Err(self.run.known().unreadable.insert(finding).clone()))
            }
            result => Ok(result),
        }
    }

    /// If earlier use of the nodes may have caused a failure, the result is that of new nodes.
    async fn attempt_part(&mut self, check: &Check, part: Part, setup: Setup) -> anyhow::Result<Checked> {
        // A failure on disturbed nodes is repeated, which would double the long wait of `catch-up`.
        let is_catch_up = check.name == CheckName::CatchUp && is_append_log(&self.run.candidate.experiment.system);
        let needs_intact = self.cluster.as_ref().is_some_and(|cluster| part.needs_intact_nodes(&cluster.observed));
        if self.is_disturbed && (is_catch_up || needs_intact) {
            self.retire_cluster();
        }
        match self.ensure_cluster(setup).await? {
            Ok(()) => {}
            Err(finding) if !finding.is_failure() || self.is_blocked => return Ok(Err(finding)),
            // Refusing to start is a correct way to reject an impossible W.
            Err(_) if check.at == CheckedQuorum::TooMany => return Ok(Ok(())),
            Err(finding) if check.requires_writes || setup.quorum.get() == 1 => return Ok(Err(finding)),
            Err(finding) => return Ok(Err(finding.in_preparation())),
        }
        let result = self.run_part(part, setup.is_decisive).await;
        if matches!(result, Ok(()) | Err(Finding::DoesNotApply(_))) {
            self.is_disturbed |= check.impact != Impact::None;
            return Ok(result);
        }
        let is_used = self.cluster.as_ref().is_some_and(|cluster| cluster.is_used) && !self.run.is_unscored(check);
        if is_used || (self.is_disturbed && !matches!(result, Err(Finding::Proven(_)))) {
            self.retire_cluster();
            return Box::pin(self.attempt_part(check, part, setup)).await;
        }
        // Correct nodes fail some advisory checks, and can still serve the next check.
        let may_be_intact = self.run.is_unscored(check) && check.at == CheckedQuorum::One;
        if !may_be_intact
            || self.run_part(Part::Rule(|cluster| Box::pin(accepts_a_write(cluster))), false).await.is_err()
        {
            self.retire_cluster();
        }
        Ok(result)
    }

    async fn run_part(&mut self, part: Part, is_decisive: bool) -> Checked {
        let (Some(cluster), stop) = (&mut self.cluster, &self.run.stop) else { return out_of_time() };
        let result = stop.run_until_cancelled(cluster.run(part, is_decisive, &self.status)).await;
        result.filter(|_| !stop.is_cancelled()).unwrap_or_else(out_of_time)
    }

    fn experiment(&self, setup: Setup) -> Experiment {
        let mut experiment = Experiment { seed: setup.seed, ..self.run.experiment_at(setup.quorum) };
        setup.delays.apply(&mut experiment, self.run.candidate.long_delay.clone());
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
        if let Some(failed @ Err(_)) = self.run.known().starts.get(&(quorum, seed)).cloned() {
            return Ok(failed);
        }
        if self.cluster.as_ref().is_some_and(|cluster| cluster.can_serve(&experiment)) {
            return Ok(Ok(()));
        }
        self.retire_cluster();
        self.status.is_busy("starting the nodes");
        let started = match self.retired.take() {
            Some(nodes) => {
                let may_overlap = self.run.are_independent();
                nodes.stop_before(self.start_cluster(experiment, quorum), may_overlap).await?
            }
            None => self.start_cluster(experiment, quorum).await,
        };
        let started = match started {
            Ok(()) => Ok(()),
            Err(_) if stop.is_cancelled() => out_of_time(),
            Err(error) if error.is::<Edited>() => return Err(error),
            Err(error) => match self.run.diagnose_start(&error) {
                Finding::NotJudged(_) if backend.get().is_none() => return Err(error),
                finding => Err(finding.in_state(&format!("at W = {quorum}"))),
            },
        };
        self.is_blocked = started.is_err() && self.overlap.has_occurred();
        self.run.known().has_started |= started.is_ok();
        if !self.is_blocked {
            self.run.known().starts.insert((quorum, seed), started.clone());
        }
        Ok(started)
    }

    async fn start_cluster(&mut self, experiment: Experiment, quorum: Quorum) -> anyhow::Result<()> {
        let GradingRun { notify, candidate, sources, stop, backend, .. } = self.run;
        let backend = match backend.get() {
            Some(backend) => backend,
            None => {
                let system = system_of(&experiment)?;
                let nodes = system.nodes(&experiment, quorum);
                let chosen = choose_backend(system.as_ref(), &experiment, &nodes, None, *notify, stop).await?;
                self.run.notify(&format!("system {}, backend {}", experiment.system, chosen.name()));
                sources.use_backend(chosen.as_ref(), &experiment)?;
                backend.get_or_init(|| chosen)
            }
        };
        let mut progress = format!("checking W = {quorum}");
        if can_set_maximum(&experiment) {
            progress += &format!(", delay {}", experiment.network.common_delays_in_words());
        }
        if progress != self.progress {
            self.run.notify(&progress);
            self.progress = progress;
        }
        let prior = self.run.prior_starts();
        self.cluster = Some(LiveCluster::start(backend.as_ref(), &candidate.name, experiment, prior, stop).await?);
        Ok(())
    }

    fn retire_cluster(&mut self) {
        self.is_disturbed = false;
        if let Some(cluster) = self.cluster.take() {
            self.retired = Some(cluster.into_nodes());
        }
    }

    pub(super) async fn stop_cluster(&mut self) -> anyhow::Result<()> {
        self.retire_cluster();
        if let Some(nodes) = self.retired.take() {
            let status = StepStatus::between_checks();
            status.is_busy("stopping the nodes");
            nodes.stop().await?;
        }
        Ok(())
    }
}

fn out_of_time() -> Checked {
    Err(Finding::NotJudged(OUT_OF_TIME.to_owned()))
}
