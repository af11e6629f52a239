//! The run loop. Start reading at [`Schedule::run`].

use std::collections::{BTreeMap, VecDeque};
use std::panic::resume_unwind;
use std::path::Path;
use std::sync::Arc;

use anyhow::{Context, bail};
use labctl_clusters::{Backend, ClusterError};
use labctl_core::config::{BackendChoice, Experiment};
use labctl_core::data::{ExperimentTests, NewRuns, Placement, RunData};
use labctl_core::model::Quorum;
use tokio::runtime::Handle;
use tokio::task::{JoinHandle, spawn_blocking};
use tokio_util::sync::CancellationToken;

use super::choice::{Choice, explain_refusal};
use super::cluster_run::{ClusterRun, DataReplaced};
use super::observer::{FinishedRun, Observer};
use super::plan::Plan;
use super::round::{Round, RunningNodes};
use super::testing::run_tests;
use super::turns::{Turn, Turns};
use crate::control::{Control, MachineFault};
use crate::machine::process_limit_warning;
use crate::nodes::choose_backend;
use crate::sim::SimSpec;
use crate::sources::Edited;

/// The rounds of one or more plans, in the order in which they run.
pub struct Schedule {
    rounds: Vec<Arc<Round>>,
}

impl Schedule {
    /// Interleaves the rounds of the plans, so that drift affects all experiments alike.
    ///
    /// # Errors
    /// Fails if a system does not support its experiment, or if a workload does not fit in memory.
    pub fn new(plans: &[Plan]) -> anyhow::Result<Self> {
        // With several experiments, nodes kept between rounds would compete with the next experiment's nodes.
        let running = if plans.len() == 1 { Some(RunningNodes::default()) } else { None };
        let mut rounds: Vec<Arc<Round>> = Vec::new();
        for number in 1..=plans.iter().map(|plan| plan.rounds).max().unwrap_or(0) {
            for plan in plans.iter().filter(|plan| number <= plan.rounds) {
                let first = rounds.iter().find(|round| round.plan.name == plan.name);
                let sources = first.map(|round| round.sources.clone());
                rounds.push(Arc::new(Round::new(plan, number, sources, running.clone())?));
            }
        }
        Ok(Self { rounds })
    }

    pub fn rounds(&self) -> impl Iterator<Item = &Round> {
        self.rounds.iter().map(Arc::as_ref)
    }

    /// Runs every round. This needs a multi-threaded Tokio runtime. Nodes and proxies are started from the running
    /// executable, so its `main` must first call `labctl::run_if_helper`.
    ///
    /// # Errors
    /// Fails if a backend is unavailable, if a run fails, or on cancellation. Runs that have finished remain saved.
    pub async fn run<O: Observer>(&self, observer: &mut O, cancel: &CancellationToken) -> anyhow::Result<()> {
        let mut choices = BTreeMap::new();
        for round in &self.rounds {
            let choice = choices.entry(&round.plan.name).or_insert_with(|| Choice::new(round));
            let result = run_with_fallback(round, choice, observer, cancel).await;
            result.with_context(|| format!("experiment {}", round.plan.name))?;
        }
        Ok(())
    }
}

/// The context of an error that the backend may have caused, unlike an error in the plan or in the data directory.
#[derive(Debug, thiserror::Error)]
enum BackendStep {
    #[error("removing leftover resources")]
    Cleanup,
    #[error("W = {0}")]
    Run(Quorum),
}

/// Runs a round. It begins again on local processes only if `auto` has saved no run, labnode failed or replicated nothing on
/// Compose, and the [control](crate::control) fails too.
async fn run_with_fallback<O: Observer>(
    round: &Arc<Round>,
    choice: &mut Choice,
    observer: &mut O,
    cancel: &CancellationToken,
) -> anyhow::Result<()> {
    observer.activity("exiting");
    let backend = prepare_backend(round, choice, O::backend_note, cancel).await?;
    let mut attempt = Attempt { round, backend, choice, control: Control::default(), observer, cancel };
    let error = match attempt.run().await {
        Err(error) if error.is::<BackendStep>() && !error.is::<Edited>() && !cancel.is_cancelled() => error,
        result => return result,
    };
    // The round has removed its nodes, so an engine that can hold only one cluster passes the control.
    let cause = match attempt.control.check(&round.experiment, &attempt.backend, cancel).await {
        Err(fault) if fault.is::<MachineFault>() => format!("{fault:#}"),
        checked => return checked.and(Err(error)),
    };
    O::note(&cause);
    if attempt.choice.backend != BackendChoice::Auto || !round.experiment.system.is_built_in() {
        explain_refusal(round, O::note);
        return Err(error);
    }
    O::note("running the whole experiment on local processes instead");
    *attempt.choice =
        Choice { backend: BackendChoice::Process, reason: cause.lines().next().map(str::to_owned), prepared: None };
    attempt.backend = prepare_backend(round, attempt.choice, O::backend_note, cancel).await?;
    attempt.run().await
}

async fn prepare_backend(
    round: &Round,
    choice: &mut Choice,
    note: fn(&str),
    cancel: &CancellationToken,
) -> anyhow::Result<Arc<dyn Backend>> {
    if cancel.is_cancelled() {
        return Err(ClusterError::Interrupted.into());
    }
    if let Some(backend) = &choice.prepared {
        return Ok(Arc::clone(backend));
    }
    let nodes = match round.plan.quorums.first() {
        Some(&quorum) => round.system.nodes(&round.experiment.at(quorum), quorum),
        None => Vec::new(),
    };
    let swarm = round.plan.swarm.clone();
    let experiment = Experiment { backend: choice.backend, ..round.experiment.clone() };
    let backend = choose_backend(round.system.as_ref(), &experiment, &nodes, swarm, note, cancel).await;
    if backend.is_err() && choice.backend == BackendChoice::Compose && !cancel.is_cancelled() {
        explain_refusal(round, note);
    }
    let backend = backend?;
    round.sources.use_backend(backend.as_ref(), &round.experiment)?;
    choice.prepared = Some(Arc::clone(&backend));
    Ok(backend)
}

/// One round on one backend.
struct Attempt<'a, O> {
    round: &'a Arc<Round>,
    backend: Arc<dyn Backend>,
    choice: &'a mut Choice,
    control: Control,
    observer: &'a mut O,
    cancel: &'a CancellationToken,
}

type RunThread = JoinHandle<anyhow::Result<RunData>>;

impl<O: Observer> Attempt<'_, O> {
    async fn run(&mut self) -> anyhow::Result<()> {
        self.remove_leftovers().await?;
        self.round.check_resources(self.backend.as_ref())?;
        self.observer.round_begins(self.round, self.backend.as_ref());
        let tests = match self.run_quorums().await {
            Ok(()) => run_tests::<O>(self.round, &self.backend, self.cancel).await,
            Err(error) => Err(error),
        };
        self.observer.activity("stopping the nodes");
        let stopped = self.round.stop_kept_nodes().await;
        let removed = self.round.removals.finish().await;
        self.observer.round_finished(self.round, tests?);
        Ok(stopped.and(removed)?)
    }

    /// Cleans up after killed labctl processes.
    async fn remove_leftovers(&self) -> anyhow::Result<()> {
        if let Some(data) = &self.round.data {
            data.complete_archiving()?;
            for path in data.clear_unfinished()? {
                O::note(&format!("removed {}, an incomplete run left by a killed labctl process", path.display()));
            }
        }
        let (backend, cancel) = (Arc::clone(&self.backend), self.cancel.clone());
        let cleared = spawn_blocking(move || backend.remove_orphans(&cancel)).await?.context(BackendStep::Cleanup)?;
        for name in cleared.removed {
            O::backend_note(&format!("removed {name}, left behind by a killed labctl process"));
        }
        for project in cleared.left_alone {
            O::backend_note(&format!("did not remove {project}"));
        }
        Ok(())
    }

    async fn run_quorums(&mut self) -> anyhow::Result<()> {
        // The survey refuses a directory that is not a run, which `kept_quorums` would report as a damaged run.
        let mut placement = self.survey_saved_runs()?;
        let kept = self.round.kept_quorums(self.backend.as_ref())?;
        let mut quorums = self.round.plan.quorums.as_slice();
        while let Some(position) = self.run_in_turns(quorums, &kept, &mut placement).await? {
            quorums = &quorums[position..];
            O::note(&format!("W = {}: {DataReplaced}; continuing with one cluster at a time", quorums[0]));
            self.round.stop_kept_nodes().await?;
            self.round.removals.finish().await?;
        }
        Ok(())
    }

    /// Starts the runs as far ahead as their turns allow, and saves them in order. A failed run cancels the later runs. They
    /// are still awaited, so that their nodes are removed, and are saved if they had finished. Returns the position from which
    /// the runs must be repeated, if the clusters were not isolated after all.
    async fn run_in_turns(
        &mut self,
        quorums: &[Quorum],
        kept: &[Quorum],
        placement: &mut Option<Placement>,
    ) -> anyhow::Result<Option<usize>> {
        let measured: Vec<Quorum> = quorums.iter().copied().filter(|quorum| !kept.contains(quorum)).collect();
        let turns = Turns::new(self.round.overlap(&measured, self.backend.as_ref(), O::backend_note)?, measured.len());
        if turns.jobs().is_some()
            && measured.len() > 1
            && self.backend.shares_limits()
            && let Some(warning) = process_limit_warning()
        {
            O::backend_note(&warning);
        }
        let cancel_runs = self.cancel.child_token();
        let _cancel_on_drop = cancel_runs.drop_guard_ref();

        let mut waiting = measured.into_iter().enumerate();
        let mut active = VecDeque::new();
        let mut result = Ok(());
        let mut repeat_from = None;
        for (position, &quorum) in quorums.iter().enumerate() {
            while active.len() < turns.width()
                && let Some((number, next)) = waiting.next()
            {
                active.push_back(self.spawn_run(next, turns.turn(number), cancel_runs.clone()));
            }
            if kept.contains(&quorum) {
                if repeat_from.is_none() {
                    result = result.and_then(|()| self.load_kept_run(quorum));
                }
            } else if let Some(thread) = active.pop_front() {
                let saved = match self.await_run(thread).await {
                    _ if repeat_from.is_some() => Ok(()),
                    Err(error) if error.is::<DataReplaced>() && result.is_ok() => {
                        repeat_from = Some(position);
                        Ok(())
                    }
                    Ok(run) => self.save_run(run, placement.as_mut()).with_context(|| format!("W = {quorum}")),
                    Err(error) => Err(error.context(BackendStep::Run(quorum))),
                };
                result = result.and(saved);
                if result.is_err() || repeat_from.is_some() {
                    cancel_runs.cancel();
                }
                turns.mark_saved();
            }
        }
        result.map(|()| repeat_from)
    }

    /// Finds the earlier results that the first new run will archive.
    fn survey_saved_runs(&self) -> anyhow::Result<Option<Placement>> {
        let Round { plan, experiment, data: Some(data), .. } = self.round.as_ref() else { return Ok(None) };
        ExperimentTests::adopt_from_runs(data)?;
        let conditions = self.round.conditions(self.backend.as_ref());
        let version = self.round.sources.version();
        let is_users_node = experiment.system.is_users_own();
        let new = NewRuns { name: &plan.name, conditions: &conditions, version: &version, is_users_node };
        let mut placement = Placement::survey(data, &plan.quorums, new, plan.resume)?;
        // A plan without tests is a list of W, which keeps the other runs.
        if plan.tests.is_some() {
            placement.add_whole_experiment(experiment, plan.resume)?;
        }
        for sentence in placement.notes() {
            O::note(&sentence);
        }
        Ok(Some(placement))
    }

    /// Starts a thread that waits for the run's turn, and then runs the workload in virtual time or on real nodes.
    fn spawn_run(&mut self, quorum: Quorum, turn: Turn, cancel: CancellationToken) -> RunThread {
        let round = Arc::clone(self.round);
        let backend = Arc::clone(&self.backend);
        let progress = self.observer.progress(&round, quorum);
        let warn: fn(&str) = O::note;
        spawn_blocking(move || {
            let experiment = round.experiment.at(quorum);
            Handle::current().block_on(turn.may_start(&cancel))?;
            if backend.is_virtual_time() {
                return Ok(SimSpec::new(&round.plan.name, &experiment, quorum).simulate(progress.as_ref(), &cancel)?);
            }
            let serves_tests = round.serves_tests(quorum, backend.as_ref());
            let run = ClusterRun {
                name: &round.plan.name,
                experiment: &experiment,
                quorum,
                system: round.system.as_ref(),
                backend: backend.as_ref(),
                prior: &round.prior_starts(),
                turn: &turn,
                running: if serves_tests { &round.kept_for_tests } else { &round.running },
                keeps_nodes: serves_tests || round.keeps_nodes_after(quorum),
                warn,
            };
            let data = Handle::current().block_on(run.run(&round.removals, progress.as_ref(), &cancel))?;
            if serves_tests {
                Handle::current().block_on(round.pause_kept_nodes(&cancel))?;
            }
            Ok(data)
        })
    }

    fn load_kept_run(&mut self, quorum: Quorum) -> anyhow::Result<()> {
        let path = self.round.data.as_ref().context("a kept run needs a data directory")?.run(quorum);
        let data = RunData::load(&path)?;
        self.observer.run_finished(self.round, FinishedRun { data, path: Some(path), is_kept: true });
        Ok(())
    }

    /// A run that replicated nothing is a result only if the control passes.
    async fn await_run(&mut self, thread: RunThread) -> anyhow::Result<RunData> {
        self.observer.activity("stopping the nodes");
        let run = thread.await.unwrap_or_else(|error| resume_unwind(error.into_panic()))?;
        if run.settled.iter().any(|(node, dump)| !node.is_leader() && !dump.store.is_empty()) {
            return Ok(run);
        }
        match self.control.check(&self.round.experiment, &self.backend, self.cancel).await {
            Err(fault) if fault.is::<MachineFault>() => bail!(ClusterError::Setup("nothing was replicated".into())),
            checked => checked.map(|()| run),
        }
    }

    fn save_run(&mut self, mut data: RunData, placement: Option<&mut Placement>) -> anyhow::Result<()> {
        self.observer.activity("saving the run");
        data.round = self.round.number;
        self.choice.settle(&data.manifest.backend);
        data.manifest.backend.reason = data.manifest.backend.reason.or_else(|| self.choice.reason.clone());
        self.round.sources.remember(O::backend_note);
        data.redact_logs(&self.round.sources.credentials_in_settings());
        data.manifest.project = self.round.project(data.manifest.quorum);
        let path = self.round.data.as_ref().map(|folder| folder.run(data.manifest.quorum));
        if let (Some(path), Some(placement)) = (&path, placement) {
            self.put_in_place(&data, path, placement)?;
        }
        self.observer.run_finished(self.round, FinishedRun { data, path, is_kept: false });
        Ok(())
    }

    /// Earlier results are archived only after the new run has been written completely. If they cannot be moved, both are kept.
    fn put_in_place(&mut self, data: &RunData, path: &Path, placement: &mut Placement) -> anyhow::Result<()> {
        let staged = data.stage(path)?;
        match self.archive_earlier_runs(placement).and_then(|()| Ok(staged.put_in_place()?)) {
            Ok(None) => {}
            Ok(Some(archive)) => O::note(&format!("moved the previous {} to {}", path.display(), archive.display())),
            Err(error) => {
                return Err(match staged.keep_aside() {
                    Ok(archive) => error.context(format!(
                        "the new run is kept in {}, because the earlier results could not be moved",
                        archive.display()
                    )),
                    Err(_) => error,
                });
            }
        }
        Ok(())
    }

    fn archive_earlier_runs(&mut self, placement: &mut Placement) -> anyhow::Result<()> {
        let Some(runs) = placement.runs_to_archive() else { return Ok(()) };
        let difference = placement.difference();
        let report = if placement.ends_lab() { self.observer.report_to_archive(self.round, &runs)? } else { None };
        let archive = placement.archive(report.as_deref())?;
        self.observer.archived(&difference, &archive.data);
        if let Some(report) = &archive.report {
            self.observer.report_archived(self.round, report);
        }
        Ok(())
    }
}
