//! Remembers a seed that `--seed random` drew, so that later commands can add to its runs.

use labctl_core::input::read_file;
use labctl_run::execute::Plan;

use crate::cli::{Run, Seed};
use crate::terminal::output::{note, write_file};

/// The file next to an experiment's runs that contains the seed.
const FILE: &str = ".drawn-seed";
const MAX_BYTES: u64 = 100;

/// Gives the plan the drawn seed of its saved runs, if the command adds to them and names no seed.
pub(super) fn reuse(plan: &mut Plan, args: &Run) {
    let adds_to_runs = match args.seed {
        None => args.adds_to_runs(),
        Some(Seed::Drawn(_)) => args.resume,
        Some(Seed::Given(_)) => false,
    };
    if adds_to_runs && let Some(seed) = saved(plan) {
        note!("seed {seed}, which was drawn for the saved runs of experiment {}", plan.name);
        plan.experiment.seed = seed;
    }
}

fn saved(plan: &Plan) -> Option<u64> {
    let data = plan.data.as_ref()?;
    let runs = data.manifests();
    let seed = runs.iter().find(|run| run.experiment == plan.name)?.seed;
    let is_remembered = read_file(&data.path().join(FILE), MAX_BYTES)
        .is_ok_and(|bytes| bytes.trim_ascii() == seed.to_string().as_bytes());
    // Runs of labctl 0.5.0 and earlier have only their command line, which a simulation omits.
    (is_remembered || runs.iter().any(|run| run.argv.join(" ").replace('=', " ").contains("--seed random")))
        .then_some(seed)
}

/// Saves the plan's seed if this command drew it, and has saved a run with it.
pub(super) fn remember(plan: &Plan, args: &Run) -> anyhow::Result<()> {
    let seed = plan.experiment.seed;
    match &plan.data {
        Some(data) if args.seed == Some(Seed::Drawn(seed)) && data.manifests().iter().any(|run| run.seed == seed) => {
            write_file(&data.path().join(FILE), format!("{seed}\n").as_bytes())
        }
        _ => Ok(()),
    }
}
