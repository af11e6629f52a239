//! Uses the items of `docs/library.md` that `examples/library.rs` does not, so that a change to one stops the build.
#![expect(dead_code, reason = "the compiler performs this check")]

use std::num::NonZeroU32;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use labctl::clusters::Backend;
use labctl::config::{Config, Experiment, ExperimentName, Problem, SwarmSettings, parse};
use labctl::data::{DataFolder, IntegrationTests, RunData, SavedExperiment};
use labctl::history::{Guarantee, HistoryBuilder, Kind, Operation, Outcome, TimeUnit, check};
use labctl::metrics::{RunConsistency, Summary, Verdict};
use labctl::model::Quorum;
use labctl::report::{Presentation, Rendered, ReportError};
use labctl::{AssignmentTests, FinishedRun, Observer, Plan, Round, RunObserver, Schedule};
use tokio_util::sync::CancellationToken;

fn plan(name: ExperimentName, experiment: Experiment) -> Plan {
    let mut plan = Plan::new(name, experiment);
    let _: (&ExperimentName, &Experiment, &Vec<Quorum>) = (&plan.name, &plan.experiment, &plan.quorums);
    let _: (u32, Option<NonZeroU32>, bool) = (plan.rounds, plan.jobs, plan.resume);
    let _: (&Option<DataFolder>, &Option<SwarmSettings>) = (&plan.data, &plan.swarm);
    plan.tests = Some(&AssignmentTests);
    plan
}

async fn schedule(plans: &[Plan], interrupt: &CancellationToken) -> Option<()> {
    let schedule: Schedule = Schedule::new(plans).ok()?;
    let round: &Round = schedule.rounds().next()?;
    let _: (&Plan, u32, &Experiment, &Option<DataFolder>) = (&round.plan, round.number, &round.experiment, &round.data);
    round.check_saved_runs().ok()?;
    schedule.run(&mut Vec::<RunData>::new(), interrupt).await.ok()
}

/// Implements only the required method.
struct Minimal;

impl Observer for Minimal {
    fn run_finished(&mut self, _: &Round, run: FinishedRun) {
        let _: (RunData, Option<PathBuf>, bool) = (run.data, run.path, run.is_kept);
    }
}

fn observer() {
    let _: [fn(&str); 2] = [Minimal::note, Minimal::backend_note];
    let _: fn(&mut Minimal, &'static str) = Minimal::activity;
    let _: fn(&mut Minimal, &Round, &dyn Backend) = Minimal::round_begins;
    let _: fn(&mut Minimal, &Round, Quorum) -> Box<dyn RunObserver> = Minimal::progress;
    let _: fn(&mut Minimal, &str, &Path) = Minimal::archived;
    let _: fn(&mut Minimal, &Round, Option<IntegrationTests>) = Minimal::round_finished;
}

const MAIN: fn() -> ExitCode = labctl::commands::main;

fn command() -> ExitCode {
    labctl::commands::run(["labctl", "run", "all"])
}

fn history() -> Option<String> {
    let mut builder = HistoryBuilder::new(TimeUnit::Microseconds);
    let (op, outcome) = (Kind::Write, Outcome::Ok);
    builder
        .push(Operation { line: 1, session: "a", op, key: "k", value: Some("v"), start: 0, end: Some(1), outcome })
        .ok()?;
    Some(check(&builder.finish().ok()?).result(Guarantee::Linearizable).verdict())
}

fn configuration(text: &str) -> Result<Config, Vec<Problem>> {
    parse(text, &|file| std::fs::read(file), &labctl::systems::KINDS)
}

fn one_run(run: &RunData) -> (Option<f64>, bool) {
    (Summary::of(run).mean_ms, RunConsistency::of(run).verdict == Verdict::Consistent)
}

fn with_limits_and_title(mut saved: SavedExperiment<'_>, configured: &Experiment) -> Result<Rendered, ReportError> {
    let mut presentation = Presentation::default();
    presentation.title = Some("Lab 4".to_owned());
    Rendered::new(labctl::analyze(&mut saved, &mut [], Some(configured))?, &presentation)
}
