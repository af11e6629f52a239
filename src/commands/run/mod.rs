//! `labctl run`: the lab, from the command line to the report.
//!
//! [`run_plans`] takes the same steps as a student: choose the experiments, check that they can run, measure, grade and
//! report. Everything that can be refused is refused before the first node starts, because measurements take minutes. After
//! that, an error no longer ends the command at once: the runs that have finished still get their report, and the closing
//! lines say how to continue. Advice that changes no result is collected in `notices`.

mod discovered;
mod drawn_seed;
mod expectations;
mod grade;
mod list;
mod notices;
mod plan;
mod progress;
mod quick_build;
mod terminal;
mod unused_compose;

use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::Context;
use labctl_clusters::ClusterError;
use labctl_core::config::Config;
use labctl_core::data::{DataFolder, Lock, SavedExperiment};
use labctl_core::suggestion::Suggestion;
use labctl_report::Presentation;
use labctl_run::execute::{Plan, Schedule};
use labctl_run::machine;
use labctl_run::waits::Wait;
use tokio::task::spawn_blocking;
use tokio_util::sync::CancellationToken;

use self::grade::Grading;
use self::plan::report_folder;
use self::terminal::{Outcome, RoundResult, Terminal};
use super::report;
use super::signals::Interrupts;
use crate::cli::{Exit, Format, Paths, Run};
use crate::lab::cover::ChosenCover;
use crate::lab::{self, Lab, Results, experiments, own_text};
use crate::terminal::heartbeat;
use crate::terminal::output::{self, say, say_json};

/// Runs the selected experiments one after the other.
pub(super) async fn run(paths: &Paths, args: &Run) -> anyhow::Result<Exit> {
    let lab = Arc::new(Lab::new(paths, experiments::read_file(paths)?));
    let result = run_plans(&lab, args).await;
    lab.close(result)
}

async fn run_plans(lab: &Arc<Lab>, args: &Run) -> anyhow::Result<Exit> {
    let _heartbeat = heartbeat::start();
    let interrupts = Interrupts::new();
    let Some(chosen) = choose(lab, args, &interrupts).await? else { return Ok(Exit::Success) };
    let args = &lab::with_inherited_flags(lab, &chosen.config, args);
    let command = RunCommand::check(lab, args, chosen, interrupts)?;
    if args.dry_run {
        return command.print_schedule();
    }
    let _locks = command.claim_directories()?;
    let cancel = command.interrupts.token()?;
    let earlier = command.earlier_results();
    let (mut outcome, mut result) = command.measure(&cancel).await;
    if let Some(grading) = command.grading
        && result.is_ok()
        && !cancel.is_cancelled()
    {
        command.interrupts.activity.set("stopping the nodes");
        result = grading.grade_all(&command.schedule, &mut outcome.rounds, &cancel).await;
    }
    let reported = command.report(&mut outcome).await;
    let exit = result.and(reported).and_then(|()| conclude(&outcome.rounds, &command.plans, args, &cancel));
    command.close(&outcome, earlier.as_ref(), exit)
}

/// The configuration from which the arguments select experiments.
struct Chosen {
    config: Config,
    /// The Compose file from which `config` was discovered.
    compose_file: Option<PathBuf>,
}

/// Returns `None` if the command has only listed or described its choice.
async fn choose(lab: &Lab, args: &Run, interrupts: &Interrupts) -> anyhow::Result<Option<Chosen>> {
    let compose_file = discovered::lab(&lab.paths, args)?;
    let config = match &compose_file {
        Some(file) if args.dry_run => {
            discovered::describe(file);
            return Ok(None);
        }
        Some(file) => discovered::config(file, &interrupts.activity, &interrupts.token()?).await?,
        None => lab.file.clone().map_or_else(|| experiments::built_in(&lab.paths), Ok)?,
    };
    if args.list {
        list::print(&config, &lab.paths, args.format)?;
        return Ok(None);
    }
    Ok(Some(Chosen { config, compose_file }))
}

/// A command whose arguments have been accepted.
struct RunCommand<'a> {
    lab: &'a Arc<Lab>,
    args: &'a Run,
    chosen: Chosen,
    plans: Vec<Plan>,
    schedule: Schedule,
    grading: Option<&'static Grading>,
    presentation: Presentation,
    interrupts: Interrupts,
}

impl<'a> RunCommand<'a> {
    /// Refuses what could not be measured, graded or reported. It changes no file.
    fn check(lab: &'a Arc<Lab>, args: &'a Run, chosen: Chosen, interrupts: Interrupts) -> anyhow::Result<Self> {
        let mut plans = plan::from_arguments(&chosen.config, &lab.paths, args)?;
        for plan in &plans {
            plan.check_memory(!args.no_report)?;
        }
        let grading = if args.grade {
            Some(Grading::attach(&mut plans, lab, args, &chosen.config, chosen.compose_file.as_deref())?)
        } else {
            None
        };
        let schedule = Schedule::new(&plans)?;
        for plan in &plans {
            output::hide_credentials(&plan.experiment);
        }
        let presentation = report::presentation(lab, &args.presentation)?;
        let command = Self { lab, args, chosen, plans, schedule, grading, presentation, interrupts };
        notices::about_plans(lab, &command.plans, command.default_plan());
        if !args.no_report && command.default_plan().is_some() {
            // This refuses oversized notes early. The report reads them again, because they may be edited during the run.
            own_text::read(&lab.paths, &command.presentation)?;
        }
        Ok(command)
    }

    fn default_plan(&self) -> Option<&Plan> {
        self.plans.iter().find(|plan| plan.name == self.chosen.config.default)
    }

    /// The output of `--dry-run`.
    fn print_schedule(&self) -> anyhow::Result<Exit> {
        for round in self.schedule.rounds() {
            round.check_saved_runs()?;
        }
        for round in self.schedule.rounds() {
            say!("{}", plan::describe(round));
            if self.args.grade && round.number == round.plan.rounds {
                say!("  then the checks of `labctl conformance`");
            }
            if !self.args.no_report {
                say!("  report -> {}", report_folder(&round.plan.name, &self.chosen.config, &self.lab.paths).display());
            }
        }
        Ok(Exit::Success)
    }

    /// Locks the output directories, and checks that they are writable, so that a permission error appears before the runs.
    fn claim_directories(&self) -> anyhow::Result<Vec<Lock>> {
        let Self { lab, args, chosen: Chosen { config, .. }, presentation, .. } = self;
        let paths = &lab.paths;
        notices::about_other_files(&paths.data);
        let mut locks = vec![DataFolder::lock(&paths.data)?];
        for plan in &self.plans {
            check_folder(DataFolder::for_experiment(&paths.data, &plan.name, &config.default).path(), "runs")?;
            if !args.no_report {
                check_folder(&report_folder(&plan.name, config, paths), "the report")?;
            }
        }
        if !args.no_report {
            locks.push(report::lock(paths)?);
        }
        if presentation.title.is_some() || presentation.author.is_some() {
            // These flags must outlast an interruption and `--no-report`.
            for plan in &self.plans {
                ChosenCover::new(lab, &plan.name, presentation)?.remember()?;
            }
        }
        Ok(locks)
    }

    /// The state of the lab before this command, which the closing lines compare with its state afterwards.
    fn earlier_results(&self) -> Option<Results> {
        self.default_plan().and_then(|_| lab::results(self.lab, &DataFolder::at(&self.lab.paths.data)))
    }

    /// The outcome has the runs that finished, even if a later one failed.
    async fn measure(&self, cancel: &CancellationToken) -> (Outcome, anyhow::Result<()>) {
        machine::raise_open_files();
        notices::about_seed(self.args, &self.plans);
        let mut terminal = Terminal::new(self.lab, self.args, &self.chosen.config, &self.interrupts.activity);
        let measured = self.schedule.run(&mut terminal, cancel).await;
        let remembered = self.plans.iter().try_for_each(|plan| drawn_seed::remember(plan, self.args));
        (terminal.into_outcome(), measured.and(remembered))
    }

    /// Each report compares its experiment with the others, so the reports follow all runs.
    async fn report(&self, outcome: &mut Outcome) -> anyhow::Result<()> {
        self.interrupts.activity.set("finishing the report");
        let _wait = Wait::listed("report", "analyzing the runs and drawing the figures");
        write_reports(&self.schedule, &self.chosen.config, self.lab, self.args, &self.presentation, outcome).await
    }

    /// Says what became of the earlier results, and what the lab still lacks.
    fn close(&self, outcome: &Outcome, earlier: Option<&Results>, exit: anyhow::Result<Exit>) -> anyhow::Result<Exit> {
        notices::about_archives(self.lab, &outcome.archives, &self.chosen.config.default, earlier);
        match self.default_plan() {
            Some(plan) => lab::end_run(self.lab, plan, earlier, outcome.saved.contains(&plan.name), exit),
            None => exit,
        }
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
            let analysis = report::analysis(&mut saved, &lab)?;
            let violations = expectations::in_further_rounds(&analysis, &plan);
            let written = report::write(analysis, &saved, &lab, &folder, presentation, has_archived)?;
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
