//! `labctl run`: turns each selected experiment into a job per round, runs its quorums, and writes the report.

mod discovered;
mod integration;
mod job;
mod list;
mod progress;
mod quick_build;
mod quorum;
mod sources;

use std::panic::resume_unwind;
use std::path::{Path, PathBuf};
use std::pin::pin;
use std::sync::Arc;

use anyhow::{Context, anyhow};
use futures_util::{StreamExt as _, stream};
use labctl_core::suggestion::Suggestion;
use labctl_run::machine;
use labctl_run::measure::Turns;
use serde::Serialize;
use tokio::runtime::Handle;
use tokio::task::spawn_blocking;
use tokio_util::sync::CancellationToken;

use self::job::{Job, RunningNodes};
use self::progress::result_line;
use super::check_history::note_unmet;
use super::cover::ChosenCover;
use super::output::{self, note, paths_as_text, say, say_json};
use super::signals::{self, Activity};
use super::{experiments, nodes, report};
use crate::clusters::{Backend, ClusterError};
use crate::commands::cli::{Exit, Format, Paths, QuorumSelection, Run};
use crate::config::{Config, Experiment, ExperimentName, Overrides};
use crate::data::{BuildProfile, DataError, DataFolder, ExperimentTests, IntegrationTests, Placement, RunData};
use crate::metrics::{NothingWritten, RunConsistency, Summary, UnmetGuarantee, Verdict};
use crate::model::{Quorum, ignore_poison};
use crate::report::{Presentation, Rendered};
use crate::systems::KINDS;

/// The result of one round of an experiment, as printed by `--format json`.
#[derive(Serialize)]
struct Finished {
    experiment: ExperimentName,
    /// The round number, if there are several rounds.
    #[serde(skip_serializing_if = "Option::is_none")]
    round: Option<u32>,
    backend: &'static str,
    runs: Vec<Summary>,
    #[serde(serialize_with = "paths_as_text")]
    written: Vec<PathBuf>,
    /// Quorums that did not meet `expect.consistent_at` or `expect.guarantees`.
    expectations_missed: Vec<u32>,
    /// Quorums at which every write failed unexpectedly.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    nothing_written: Vec<u32>,
    /// The results of the integration tests, if they were run.
    #[serde(skip_serializing_if = "Option::is_none")]
    integration_tests: Option<IntegrationTests>,
    /// The exit code to use if no W is known to meet the limits.
    #[serde(skip)]
    limits: Option<Exit>,
}

/// The activity shown after an interruption while no node is running.
const STARTING: &str = "exiting";

/// Runs the selected experiments one after the other.
pub(super) async fn run(paths: &Paths, args: &Run) -> anyhow::Result<Exit> {
    let activity = Activity::new(STARTING);
    let candidates = discovered::candidates(paths, args);
    let (config, cancel) = match discovered::lab(&candidates, args)? {
        Some(file) if args.dry_run => return Ok(discovered::describe(&file)),
        Some(file) => {
            let cancel = signals::cancel_on_signal(activity.clone())?;
            (discovered::config(&file, &activity, &cancel).await?, Some(cancel))
        }
        None => (experiments::read(paths)?, None),
    };
    if args.list {
        list::print(&config, paths, args.format)?;
        return Ok(Exit::Success);
    }
    let selected = select(&config, paths, args)?;
    // Interleaves the rounds, so that drift affects all experiments alike.
    let rounds = (1..=args.rounds).flat_map(|round| selected.iter().map(move |selected| (round, selected)));
    // With several experiments, nodes kept between rounds would compete with the next experiment's nodes.
    let running = (selected.len() == 1).then(RunningNodes::default);
    let job = |round, name, experiment| Job::new(&config, name, experiment, paths, args, round, running.clone());
    let jobs = rounds
        .map(|(round, (name, experiment))| job(round, name, experiment).map(Arc::new))
        .collect::<anyhow::Result<Vec<_>>>()?;
    jobs.iter().filter(|job| job.round == 1).for_each(|job| job.warn_of_impossible());
    let presentation = report::presentation(&args.presentation)?;
    if args.dry_run {
        jobs.iter().filter(|_| args.resume).try_for_each(|job| job.check_saved_runs())?;
        jobs.iter().for_each(|job| say!("{}", job.describe(!args.no_report)));
        discovered::note_built_in_node(&candidates);
        return Ok(Exit::Success);
    }
    machine::raise_open_files();
    if let Some(others) = DataFolder::at(&paths.data).other_files().filter(|names| names != super::measure::DIRECTORY) {
        note!("{} contains {others}, which labctl did not write and will not change", paths.data.display());
    }
    let _lock = DataFolder::lock(&paths.data)?;
    jobs.iter().filter(|job| job.round == 1).try_for_each(|job| check_folder(job.data.path(), "runs"))?;
    let _report_lock = if args.no_report {
        None
    } else {
        jobs.iter().try_for_each(|job| check_folder(&job.report, "the report"))?;
        Some(report::lock(paths)?)
    };
    if let Some(seed) = args.seed {
        note!("seed {seed}");
    }
    let cancel = cancel.map_or_else(|| signals::cancel_on_signal(activity.clone()), Ok)?;
    let mut finished = Vec::new();
    let mut result = Ok(());
    for job in &jobs {
        match run_job(job, paths, args, &presentation, &cancel, &activity).await {
            Ok(done) => finished.push(done),
            Err(error) => {
                result = Err(error.context(format!("experiment {}", job.name)));
                break;
            }
        }
    }
    // Each report compares its experiment with the others, so the reports follow all runs.
    activity.set("finishing the report");
    for (job, done) in jobs.iter().zip(&mut finished) {
        if job.round == job.rounds && !args.no_report {
            let written = finish_report(job, paths, args.format, &presentation, done).await;
            result = result.and(written.with_context(|| format!("experiment {}", job.name)));
        }
    }
    result?;
    // An interruption during the reports takes effect only now that they are complete.
    if cancel.is_cancelled() {
        return Err(ClusterError::Interrupted.into());
    }
    if args.format == Format::Json {
        say_json(&finished)?;
    }
    discovered::note_built_in_node(&candidates);
    let missed = finished.iter().any(|done| !done.expectations_missed.is_empty() || !done.nothing_written.is_empty());
    let limits = finished.iter().filter_map(|done| done.limits).min();
    Ok(if missed { Exit::Expectation } else { limits.unwrap_or(Exit::Success) })
}

/// The selected experiments with the overrides applied. Prints their warnings.
fn select(config: &Config, paths: &Paths, args: &Run) -> anyhow::Result<Vec<(ExperimentName, Experiment)>> {
    let selected = experiments::select(config, args.experiment.as_ref())?;
    let overrides = Overrides::from(args.overrides);
    if overrides == Overrides::default() {
        let is_selected = |name: &ExperimentName| selected.iter().any(|(other, _)| other == name);
        output::warn(paths, config.warnings.iter().filter(|warning| is_selected(&warning.experiment)));
        return Ok(selected);
    }
    let apply = |(name, experiment)| {
        let applied = overrides.apply(&name, experiment, &KINDS);
        let (experiment, warnings) = applied.map_err(|conflict| anyhow!("experiment {name}: {conflict}"))?;
        warnings.iter().for_each(|warning| note!("warning: experiment {name}: {warning}"));
        Ok((name, experiment))
    };
    selected.into_iter().map(apply).collect()
}

/// Runs one round of an experiment, and the integration tests after the first round.
async fn run_job(
    job: &Arc<Job>,
    paths: &Paths,
    args: &Run,
    presentation: &Presentation,
    cancel: &CancellationToken,
    activity: &Activity,
) -> anyhow::Result<Finished> {
    activity.set(STARTING);
    if cancel.is_cancelled() {
        return Err(ClusterError::Interrupted.into());
    }
    let backend = prepare(job, cancel).await?;
    let mut finished = Finished {
        experiment: job.name.clone(),
        round: (job.rounds > 1).then_some(job.round),
        backend: backend.name(),
        runs: Vec::new(),
        written: Vec::new(),
        expectations_missed: Vec::new(),
        nothing_written: Vec::new(),
        integration_tests: None,
        limits: None,
    };
    run_quorums(job, &backend, args, cancel, activity, &mut finished).await?;
    if job.round == 1 && !matches!(args.quorums, Some(QuorumSelection::Some(_))) {
        finished.integration_tests = integration::run_and_save(job, backend.as_ref(), args.resume, cancel).await?;
        if let Some(tests) = finished.integration_tests.as_ref().filter(|_| args.format == Format::Text) {
            say!("{}", integration::result_lines(tests));
        }
    }
    if args.no_report && (presentation.title.is_some() || presentation.author.is_some()) {
        ChosenCover::new(paths, &job.name, presentation)?.remember()?;
    }
    job.explain_impossible(&finished.runs);
    if !finished.nothing_written.is_empty() {
        note!("no write succeeded: `{}` shows one write and how its response is interpreted", job.probe);
    }
    Ok(finished)
}

/// Writes and prints the report of a finished experiment.
async fn finish_report(
    job: &Job,
    paths: &Paths,
    format: Format,
    presentation: &Presentation,
    finished: &mut Finished,
) -> anyhow::Result<()> {
    let (rendered, written, integrity) = write_report(job, paths, presentation.clone()).await?;
    finished.written.extend(written);
    finished.limits = report::limits_exit(&rendered.answer);
    if format == Format::Text {
        say!("  {}\n  {}", job.data.path().display(), page(&finished.written));
        say!("\n{}", rendered.terminal);
    }
    Ok(integrity?)
}

/// Cleans up after killed runs, chooses a backend, and checks that the machine has enough resources.
async fn prepare(job: &Job, cancel: &CancellationToken) -> anyhow::Result<Arc<dyn Backend>> {
    for path in job.data.clear_unfinished()? {
        note!("removed {}, an incomplete run left by a killed labctl process", path.display());
    }
    let nodes = |quorum: &Quorum| job.system.nodes(&job.experiment.at(*quorum), *quorum);
    let nodes = job.quorums.first().map(nodes).unwrap_or_default();
    let backend =
        nodes::choose_backend(job.system.as_ref(), &job.experiment, &nodes, Some(job.swarm.clone()), cancel).await?;
    let (cleaner, cancel) = (Arc::clone(&backend), cancel.clone());
    let cleared =
        spawn_blocking(move || cleaner.remove_orphans(&cancel)).await.context("removing leftover resources")??;
    for name in cleared.removed {
        note!("removed {name}, left behind by a killed labctl process");
    }
    cleared.left_alone.iter().for_each(|project| note!("did not remove {project}"));
    if !backend.is_virtual_time() && !job.experiment.backend.spans_machines() {
        let largest = job.quorums.iter().max().map_or_else(|| job.experiment.clone(), |most| job.experiment.at(*most));
        machine::check_open_files(job.system.as_ref(), &largest, backend.shares_limits())?;
        let quorum = job.quorums.iter().max().copied().unwrap_or_else(|| Quorum::constant(1));
        if ignore_poison(job.running.lock()).is_none() {
            machine::check_memory(&job.system.nodes(&largest, quorum))?;
        }
    }
    note!("experiment {}{}, backend {}", job.name, job.round_suffix(), backend.describe());
    if machine::build_profile() == BuildProfile::Quick
        && !backend.is_virtual_time()
        && job.round == 1
        && let Some(warning) = quick_build::warning(&job.experiment, &job.quorums)
    {
        note!("{warning}");
    }
    Ok(backend)
}

/// Runs each quorum and saves the runs in order. If a run fails, earlier runs are saved and later runs are cancelled.
async fn run_quorums(
    job: &Arc<Job>,
    backend: &Arc<dyn Backend>,
    args: &Run,
    cancel: &CancellationToken,
    activity: &Activity,
    finished: &mut Finished,
) -> anyhow::Result<()> {
    let overlap = job.overlap(backend.as_ref())?;
    let conditions = job.conditions(backend.as_ref());
    ExperimentTests::adopt_from_runs(&job.data)?;
    let mut placement = Placement::survey(&job.data, &job.name, &job.quorums, &conditions, args.resume)?;
    placement.notes().iter().for_each(|sentence| note!("{sentence}"));
    let kept = job.quorums.iter().map(|quorum| Ok(args.resume && job.keeps(*quorum, backend.as_ref())?));
    let kept = kept.collect::<anyhow::Result<Vec<bool>>>()?;
    let turns = Turns::new(overlap);
    activity.set("stopping the nodes");
    let cancel_rest = cancel.child_token();
    let runs = stream::iter(kept.iter().zip(&job.quorums).enumerate()).map(|(number, (kept, quorum))| {
        let (kept, quorum, turn) = (*kept, *quorum, turns.turn(number));
        let (job, backend, cancel) = (Arc::clone(job), Arc::clone(backend), cancel_rest.clone());
        // Each run has its own thread, so that saving one run does not delay another.
        let run = spawn_blocking(move || {
            let run = || quorum::run_quorum(&job, quorum, backend.as_ref(), turn, &cancel);
            if kept { Ok(None) } else { Handle::current().block_on(run()).map(Some) }
        });
        async move { (quorum, run.await.unwrap_or_else(|error| resume_unwind(error.into_panic()))) }
    });
    let mut runs = pin!(runs.buffered(turns.width()));
    let mut failed = None;
    while let Some((quorum, run)) = runs.next().await {
        if failed.is_some() {
            continue;
        }
        activity.set("saving the run");
        let saved = run.and_then(|run| save(job, quorum, run, &mut placement, args.format, finished));
        failed = saved.with_context(|| format!("W = {quorum}")).err();
        if failed.is_some() {
            cancel_rest.cancel();
        }
        activity.set("stopping the nodes");
        turns.mark_saved();
    }
    failed.map_or(Ok(()), Err)
}

/// Saves a new run, or loads a run kept by `--resume`, and prints its result line.
fn save(
    job: &Job,
    quorum: Quorum,
    run: Option<RunData>,
    placement: &mut Placement,
    format: Format,
    finished: &mut Finished,
) -> anyhow::Result<()> {
    let path = job.data.run(quorum);
    let kept = if run.is_none() { "  (kept)" } else { "" };
    let data = match run {
        None => RunData::load(&path)?,
        Some(data) => {
            // Earlier results are archived only after the new run has been written completely.
            let staged = data.stage(&path)?;
            if let Some((earlier, aside)) = placement.set_unlike_aside()? {
                let list = job.paths.suggest(Suggestion::new("aside"));
                note!("moved previous results to {} ({earlier}); `{list}` lists the archives", aside.display());
            }
            if let Some(aside) = staged.put_in_place()? {
                note!("moved the previous {} to {}", path.display(), aside.display());
            }
            data
        }
    }
    .without_contradicted();
    let (summary, consistency) = (Summary::of(&data), RunConsistency::of(&data));
    if format == Format::Text {
        say!("{}{kept}", result_line(&summary, consistency.settled.total.pairs(), &data));
    }
    if NothingWritten::of(&data).is_some() {
        finished.nothing_written.push(quorum.get());
    }
    let expected = data.manifest.config.expect.consistent_at.contains(&quorum);
    let has_diverged = expected && consistency.verdict != Verdict::Consistent;
    if has_diverged {
        note!("the followers were expected to match the leader at W = {quorum}, but they did not");
    }
    let unmet = UnmetGuarantee::find(&data);
    unmet.iter().for_each(note_unmet);
    if has_diverged || !unmet.is_empty() {
        finished.expectations_missed.push(quorum.get());
    }
    finished.runs.push(summary);
    finished.written.push(path);
    Ok(())
}

/// Writes the report on a blocking thread, so that signals are still handled.
async fn write_report(
    job: &Job,
    paths: &Paths,
    presentation: Presentation,
) -> anyhow::Result<(Rendered, Vec<PathBuf>, Result<(), DataError>)> {
    let (name, data, folder, paths) = (job.name.clone(), job.first_round.clone(), job.report.clone(), paths.clone());
    let written = spawn_blocking(move || {
        let saved = report::read(name, data)?;
        saved.warn_about_excluded();
        let integrity = saved.check_sound();
        let (rendered, written) = report::write(saved, &paths, &folder, presentation)?;
        Ok((rendered, written, integrity))
    });
    written.await.context("rendering the report")?
}

fn page(written: &[PathBuf]) -> String {
    let page = written.iter().find(|path| path.extension().is_some_and(|extension| extension == "html"));
    page.map_or_else(String::new, |page| page.display().to_string())
}

/// Checks that `folder` is writable, so that a permission error appears before the run instead of after it.
fn check_folder(folder: &Path, what: &str) -> anyhow::Result<()> {
    std::fs::create_dir_all(folder)
        .and_then(|()| tempfile::tempfile_in(folder))
        .map(drop)
        .with_context(|| format!("{}: cannot write {what} here", folder.display()))
}
