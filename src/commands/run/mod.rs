//! `labctl run`: turns the arguments into plans, runs them with [`Schedule::run`], and writes the reports.

mod discovered;
mod drawn_seed;
mod ending;
mod list;
mod plan;
mod progress;
mod quick_build;
mod terminal;
mod unused_compose;

use std::path::{Path, PathBuf};

use anyhow::Context;
use labctl_core::suggestion::Suggestion;
use labctl_run::execute::{Plan, Schedule};
use labctl_run::machine;
use tokio::task::spawn_blocking;
use tokio_util::sync::CancellationToken;

use self::ending::Ending;
use self::terminal::{RoundResult, Terminal};
use super::cover::ChosenCover;
use super::output::{self, note, say, say_json};
use super::signals::{self, Activity};
use super::{experiments, heartbeat, own_text, report};
use crate::clusters::ClusterError;
use crate::commands::cli::{Exit, Format, Paths, Run};
use crate::config::{Config, ExperimentName};
use crate::data::DataFolder;
use crate::report::Presentation;

/// Runs the selected experiments one after the other.
pub(super) async fn run(paths: &Paths, args: &Run) -> anyhow::Result<Exit> {
    let activity = Activity::new("exiting");
    let _heartbeat = heartbeat::start();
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
    let plans = plan::from_arguments(&config, paths, args)?;
    let schedule = Schedule::new(&plans)?;
    for plan in &plans {
        output::hide(plan.experiment.system.settings.secrets());
        plan::warn_of_impossible_quorums(plan);
    }
    unused_compose::note_edit(&paths.config, &plans);
    let presentation = report::presentation(paths, &args.presentation)?;
    let lab = plans.iter().find(|plan| plan.name == config.default);
    if !args.no_report && lab.is_some() {
        // This refuses oversized notes early. The report reads them again, because they may be edited during the run.
        own_text::read(paths, &presentation)?;
    }
    if args.dry_run {
        print_schedule(&schedule, &config, paths, args)?;
        discovered::note_built_in_node(&candidates);
        unused_compose::note_own_project(paths, lab);
        return Ok(Exit::Success);
    }

    machine::raise_open_files();
    if let Some(others) = DataFolder::at(&paths.data).other_files().filter(|names| names != super::measure::DIRECTORY) {
        note!("{} contains {others}, which labctl did not write and will not change", paths.data.display());
    }
    let _data_lock = DataFolder::lock(&paths.data)?;
    check_folders(&plans, &config, paths, args)?;
    let _report_lock = if args.no_report { None } else { Some(report::lock(paths)?) };
    for plan in &plans {
        remember_cover(&plan.name, paths, &presentation)?;
    }
    if let Some(seed) = args.seed
        && plans.iter().any(|plan| plan.experiment.seed == seed)
    {
        note!("seed {seed}");
    }
    let cancel = match cancel {
        Some(cancel) => cancel,
        None => signals::cancel_on_signal(activity.clone())?,
    };

    let ending = lab.map(|plan| Ending::before_run(plan, paths));
    let result = run_and_report(&schedule, &config, paths, args, &presentation, &activity, &cancel).await;
    let remembered = plans.iter().try_for_each(drawn_seed::remember);
    let result = result.and_then(|exit| remembered.map(|()| exit));
    if result.is_ok() {
        if args.format == Format::Text && plans.len() > 1 {
            let folders = plans.iter().filter_map(|plan| plan.data.as_ref());
            let compare = folders.fold(Suggestion::new("compare"), |command, data| command.arg(data.path().display()));
            say!("\nCompare the experiments: {compare}");
        }
        discovered::note_built_in_node(&candidates);
        unused_compose::note_own_project(paths, lab);
    }
    match ending {
        Some(ending) => ending.finish(result),
        None => result,
    }
}

async fn run_and_report(
    schedule: &Schedule,
    config: &Config,
    paths: &Paths,
    args: &Run,
    presentation: &Presentation,
    activity: &Activity,
    cancel: &CancellationToken,
) -> anyhow::Result<Exit> {
    let mut terminal = Terminal::new(paths, args, activity);
    let mut result = schedule.run(&mut terminal, cancel).await;
    let mut rounds = terminal.into_finished_rounds();

    // Each report compares its experiment with the others, so the reports follow all runs.
    activity.set("finishing the report");
    for (round, done) in schedule.rounds().zip(&mut rounds) {
        if !args.no_report && round.number == round.plan.rounds {
            let name = &round.plan.name;
            let written = write_report(name, config, paths, args.format, presentation, done).await;
            result = result.and(written.with_context(|| format!("experiment {name}")));
        }
    }
    result?;
    // An interruption during the reports takes effect only now that they are complete.
    if cancel.is_cancelled() {
        return Err(ClusterError::Interrupted.into());
    }
    if args.format == Format::Json {
        say_json(&rounds)?;
    }
    if rounds.iter().any(RoundResult::has_missed_expectations) {
        return Ok(Exit::Expectation);
    }
    Ok(rounds.iter().filter_map(|round| round.limits).min().unwrap_or(Exit::Success))
}

/// The output of `--dry-run`.
fn print_schedule(schedule: &Schedule, config: &Config, paths: &Paths, args: &Run) -> anyhow::Result<()> {
    for round in schedule.rounds() {
        round.check_saved_runs()?;
    }
    for round in schedule.rounds() {
        say!("{}", plan::describe(round));
        if !args.no_report {
            say!("  report -> {}", report_folder(&round.plan.name, config, paths).display());
        }
    }
    Ok(())
}

fn report_folder(name: &ExperimentName, config: &Config, paths: &Paths) -> PathBuf {
    if *name == config.default { paths.report.clone() } else { paths.report.join(name.as_str()) }
}

/// Checks that the output directories are writable, so that a permission error appears before the run instead of after it.
fn check_folders(plans: &[Plan], config: &Config, paths: &Paths, args: &Run) -> anyhow::Result<()> {
    for plan in plans {
        check_folder(DataFolder::for_experiment(&paths.data, &plan.name, &config.default).path(), "runs")?;
        if !args.no_report {
            check_folder(&report_folder(&plan.name, config, paths), "the report")?;
        }
    }
    Ok(())
}

fn check_folder(folder: &Path, what: &str) -> anyhow::Result<()> {
    std::fs::create_dir_all(folder)
        .and_then(|()| tempfile::tempfile_in(folder))
        .map(drop)
        .with_context(|| format!("{}: cannot write {what} here", folder.display()))
}

/// Saves `--title` and `--author`, so that they outlast an interruption or `--no-report`.
fn remember_cover(name: &ExperimentName, paths: &Paths, presentation: &Presentation) -> anyhow::Result<()> {
    if presentation.title.is_some() || presentation.author.is_some() {
        ChosenCover::new(paths, name, presentation)?.remember()?;
    }
    Ok(())
}

/// Writes and prints the report of a finished experiment.
async fn write_report(
    name: &ExperimentName,
    config: &Config,
    paths: &Paths,
    format: Format,
    presentation: &Presentation,
    last_round: &mut RoundResult,
) -> anyhow::Result<()> {
    let data = DataFolder::for_experiment(&paths.data, name, &config.default);
    let folder = report_folder(name, config, paths);
    let name = name.clone();
    let paths = paths.clone();
    let presentation = presentation.clone();
    // Rendering has its own thread, so that signals are still handled.
    let rendering = spawn_blocking(move || {
        let saved = report::read(name, data.clone())?;
        saved.warn_about_excluded();
        let integrity = saved.check_sound();
        let (rendered, written) = report::write(saved, &paths, &folder, presentation)?;
        anyhow::Ok((report::summary(&rendered, &paths, data.path(), &folder), rendered.answer, written, integrity))
    });
    let (summary, answer, written, integrity) = rendering.await.context("rendering the report")??;
    last_round.written.extend(written);
    last_round.limits = report::limits_exit(&answer);
    if format == Format::Text {
        say!("\n{summary}");
    }
    Ok(integrity?)
}
