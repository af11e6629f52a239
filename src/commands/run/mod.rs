//! `labctl run`: turns the arguments into plans, runs them with [`Schedule::run`], and writes the reports.

mod discovered;
mod drawn_seed;
mod expectations;
mod grade;
mod list;
mod plan;
mod progress;
mod quick_build;
mod terminal;
mod unused_compose;

use std::path::Path;
use std::sync::Arc;

use anyhow::Context;
use labctl_clusters::ClusterError;
use labctl_core::config::Config;
use labctl_core::data::{DataFolder, SavedExperiment};
use labctl_core::suggestion::Suggestion;
use labctl_report::Presentation;
use labctl_run::execute::{Plan, Schedule};
use labctl_run::machine;
use tokio::task::spawn_blocking;
use tokio_util::sync::CancellationToken;

use self::grade::Grading;
use self::plan::report_folder;
use self::terminal::{Archived, Outcome, RoundResult, Terminal};
use super::report;
use super::signals::{self, Activity};
use crate::cli::{Exit, Format, Paths, Run, Seed};
use crate::lab::cover::ChosenCover;
use crate::lab::{self, Lab, Results, experiments, own_text};
use crate::terminal::heartbeat;
use crate::terminal::output::{self, note, say, say_json};

/// Runs the selected experiments one after the other.
pub(super) async fn run(paths: &Paths, args: &Run) -> anyhow::Result<Exit> {
    let lab = Arc::new(Lab::new(paths, experiments::read_file(paths)?));
    let result = run_plans(&lab, args).await;
    lab.close(result)
}

async fn run_plans(lab: &Arc<Lab>, args: &Run) -> anyhow::Result<Exit> {
    let paths = &lab.paths;
    let activity = Activity::new("exiting");
    let _heartbeat = heartbeat::start();
    let compose_file = discovered::lab(paths, args)?;
    let (config, cancel) = match &compose_file {
        Some(file) if args.dry_run => return Ok(discovered::describe(file)),
        Some(file) => {
            let cancel = signals::cancel_on_signal(activity.clone())?;
            (discovered::config(file, &activity, &cancel).await?, Some(cancel))
        }
        None => (lab.file.clone().map_or_else(|| experiments::built_in(paths), Ok)?, None),
    };
    if args.list {
        list::print(&config, paths, args.format)?;
        return Ok(Exit::Success);
    }
    let plans = plan::from_arguments(&config, paths, args)?;
    for plan in &plans {
        plan.check_memory(!args.no_report)?;
    }
    if args.grade {
        grade::check_plans(&plans)?;
    }
    let schedule = Schedule::new(&plans)?;
    for plan in &plans {
        output::hide_credentials(&plan.experiment);
        plan::warn_of_impossible_quorums(plan);
        lab.remark_on_similar_names(&plan.name);
        if let Some(line) = lab.experiment(&plan.name).and_then(|file| unused_compose::overridden(paths, &file, plan)) {
            lab.remark(line);
        }
    }
    let presentation = report::presentation(lab, &args.presentation)?;
    let default_plan = plans.iter().find(|plan| plan.name == config.default);
    let unused = [unused_compose::edit(paths, &plans), unused_compose::own_project(paths, default_plan)];
    unused.into_iter().flatten().for_each(|line| lab.remark(line));
    if !args.no_report && default_plan.is_some() {
        // This refuses oversized notes early. The report reads them again, because they may be edited during the run.
        own_text::read(paths, &presentation)?;
    }
    if args.dry_run {
        print_schedule(&schedule, &config, paths, args)?;
        return Ok(Exit::Success);
    }

    machine::raise_open_files();
    if let Some(others) = DataFolder::at(&paths.data).other_files().filter(|names| names != super::measure::DIRECTORY) {
        note!("{} contains {others}, which labctl did not write and will not change", paths.data.display());
    }
    let _data_lock = DataFolder::lock(&paths.data)?;
    check_folders(&plans, &config, paths, args)?;
    let _report_lock = if args.no_report { None } else { Some(report::lock(paths)?) };
    if presentation.title.is_some() || presentation.author.is_some() {
        // These flags must outlast an interruption and `--no-report`.
        for plan in &plans {
            ChosenCover::new(lab, &plan.name, &presentation)?.remember()?;
        }
    }
    if let Some(seed) = args.seed.map(Seed::get)
        && plans.iter().any(|plan| plan.experiment.seed == seed)
    {
        note!("seed {seed}");
    }
    let cancel = match cancel {
        Some(cancel) => cancel,
        None => signals::cancel_on_signal(activity.clone())?,
    };

    let earlier = default_plan.and_then(|_| lab::results(lab, &DataFolder::at(&paths.data)));
    let mut terminal = Terminal::new(lab, args, &config, &activity);
    let result = schedule.run(&mut terminal, &cancel).await;
    let mut outcome = terminal.into_outcome();
    let mut result = result.and(plans.iter().try_for_each(|plan| drawn_seed::remember(plan, args)));
    if args.grade && result.is_ok() && !cancel.is_cancelled() {
        activity.set("stopping the nodes");
        let grading = Grading { lab, args, config: &config, compose_file: compose_file.as_deref(), cancel: &cancel };
        result = grading.grade_all(&schedule, &mut outcome.rounds).await;
    }

    // Each report compares its experiment with the others, so the reports follow all runs.
    activity.set("finishing the report");
    let reported = write_reports(&schedule, &config, lab, args, &presentation, &mut outcome).await;
    let result = result.and(reported).and_then(|()| conclude(&outcome.rounds, &plans, args, &cancel));
    for Archived { name, difference, path } in &outcome.archives {
        let is_edit =
            *name == config.default && lab.file.is_some() && earlier.as_ref().is_some_and(Results::predates_edit);
        let cause = if is_edit { format!("{} was edited, so ", paths.config.display()) } else { String::new() };
        lab.remark(format!("{cause}the earlier results ({difference}) were archived in {}", path.display()));
        if let Some(suggestion) = super::before::suggestion(paths, path) {
            lab.remark(suggestion);
        }
    }
    match default_plan {
        Some(plan) => lab::end_run(lab, plan, earlier.as_ref(), outcome.saved.contains(&plan.name), result),
        None => result,
    }
}

/// Prints the results that cover all experiments, and returns the exit code.
fn conclude(rounds: &[RoundResult], plans: &[Plan], args: &Run, cancel: &CancellationToken) -> anyhow::Result<Exit> {
    // An interruption during the reports takes effect only now that they are complete.
    if cancel.is_cancelled() {
        return Err(ClusterError::Interrupted.into());
    }
    if args.format == Format::Json {
        say_json(&rounds)?;
    } else if plans.len() > 1 {
        let folders = plans.iter().filter_map(|plan| plan.data.as_ref());
        let compare = folders.fold(Suggestion::new("compare"), |command, data| command.arg(data.path().display()));
        say!("\nCompare the experiments: {compare}");
    }
    Ok(rounds.iter().flat_map(|round| round.exits.iter().copied()).min().unwrap_or(Exit::Success))
}

/// The output of `--dry-run`.
fn print_schedule(schedule: &Schedule, config: &Config, paths: &Paths, args: &Run) -> anyhow::Result<()> {
    for round in schedule.rounds() {
        round.check_saved_runs()?;
    }
    for round in schedule.rounds() {
        say!("{}", plan::describe(round));
        if args.grade && round.number == round.plan.rounds {
            say!("  then the checks of `labctl conformance`");
        }
        if !args.no_report {
            say!("  report -> {}", report_folder(&round.plan.name, config, paths).display());
        }
    }
    Ok(())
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

/// Writes and prints the report of each finished experiment. One that fails does not prevent the others.
async fn write_reports(
    schedule: &Schedule,
    config: &Config,
    lab: &Arc<Lab>,
    args: &Run,
    presentation: &Presentation,
    outcome: &mut Outcome,
) -> anyhow::Result<()> {
    let mut result = Ok(());
    for (round, done) in schedule.rounds().zip(&mut outcome.rounds) {
        if args.no_report || round.number < round.plan.rounds {
            continue;
        }
        let name = round.plan.name.clone();
        let data = DataFolder::for_experiment(&lab.paths.data, &name, &config.default);
        let folder = report_folder(&name, config, &lab.paths);
        let has_archived = outcome.archives.iter().any(|archive| archive.name == name);
        let lab = Arc::clone(lab);
        let presentation = presentation.clone();
        let plan = round.plan.clone();
        // Rendering has its own thread, so that signals are still handled.
        let rendering = spawn_blocking(move || {
            let mut saved = SavedExperiment::load(name, data)?;
            saved.declare(plan.experiment.system.settings.declaration);
            let written = report::write(&mut saved, &lab, &folder, presentation, has_archived)?;
            let violations = expectations::saved_violations(&mut saved, &plan)?;
            violations.iter().for_each(|violation| lab.remark(violation.text.clone()));
            anyhow::Ok((written, violations, saved.check_sound()))
        });
        let reported = rendering.await.context("rendering the report")?.and_then(|(written, violations, integrity)| {
            done.written.extend(written.files);
            done.exits.extend(violations.iter().map(|violation| violation.exit).chain(written.limits));
            if args.format == Format::Text {
                say!("\n{}", written.summary);
            }
            Ok(integrity?)
        });
        result = result.and(reported.with_context(|| format!("experiment {}", round.plan.name)));
    }
    result
}
