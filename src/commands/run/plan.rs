//! Builds a plan for each selected experiment, and describes the plans.

use std::path::{Path, PathBuf};

use anyhow::anyhow;
use labctl_core::config::{BackendChoice, Config, Experiment, ExperimentName, Overrides, SystemConfig};
use labctl_core::data::DataFolder;
use labctl_core::suggestion::Suggestion;
use labctl_grading::AssignmentTests;
use labctl_run::discovery;
use labctl_run::execute::{Plan, Round};
use labctl_run::systems::KINDS;

use super::drawn_seed;
use crate::cli::{Paths, QuorumSelection, Run, Seed};
use crate::container;
use crate::lab::experiments::{self, network_in_words};
use crate::terminal::output::{self, note};

/// The plans of the selected experiments, with the options applied. Prints the experiments' warnings.
pub(super) fn from_arguments(config: &Config, paths: &Paths, args: &Run) -> anyhow::Result<Vec<Plan>> {
    let selected = experiments::select(config, args.experiment.as_ref())?;
    let overrides = Overrides::from(args.overrides);
    if overrides == Overrides::default() {
        let warnings = config.warnings.iter();
        output::warn(paths, warnings.filter(|warning| selected.iter().any(|(name, _)| *name == warning.experiment)));
    }
    let mut plans = Vec::new();
    for (name, mut experiment) in selected {
        if args.backend == Some(BackendChoice::Sim) && experiment.system.is_users_own() {
            return Err(cannot_simulate(&name, config, paths));
        }
        if overrides != Overrides::default() {
            let warnings;
            (experiment, warnings) = overrides
                .apply(&name, experiment, &KINDS)
                .map_err(|conflict| anyhow!("experiment {name}: {conflict}"))?;
            for warning in warnings {
                note!("warning: experiment {name}: {warning}");
            }
        }
        warn_of_unused_timeouts(&overrides, &experiment);
        experiment.seed = args.seed.map_or(experiment.seed, Seed::get);
        experiment.backend = args.backend.unwrap_or(experiment.backend);
        let mut plan = Plan::new(name, experiment);
        match &args.quorums {
            Some(QuorumSelection::Some(quorums)) => plan.quorums.clone_from(quorums),
            Some(QuorumSelection::All) | None => plan.tests = Some(&AssignmentTests),
        }
        plan.jobs = args.jobs.0;
        plan.rounds = args.rounds;
        plan.data = Some(DataFolder::for_experiment(&paths.data, &plan.name, &config.default));
        plan.resume = args.resume;
        drawn_seed::reuse(&mut plan, args);
        plan.swarm = Some(config.swarm.clone());
        if plan.experiment.system.name.as_str() == discovery::NAME {
            plan.project_name = project_name(&paths.config, plan.experiment.system.settings.folder());
        }
        plans.push(plan);
    }
    Ok(plans)
}

/// Offers the built-in experiment, unless the file has given its name to a user's node.
fn cannot_simulate(name: &ExperimentName, config: &Config, paths: &Paths) -> anyhow::Error {
    let refusal = format!("experiment {name}: your own node cannot run in virtual time; remove `--backend sim`");
    if config.experiments.iter().any(|(name, defined)| name.as_str() == "quorum" && defined.system.is_users_own()) {
        return anyhow!(refusal);
    }
    let built_in = paths.suggest(Suggestion::new("run").arg("all").option("-e", "quorum").option("--backend", "sim"));
    anyhow!("{refusal}, or simulate labctl's built-in node with `{built_in}`")
}

fn warn_of_unused_timeouts(overrides: &Overrides, experiment: &Experiment) {
    let system = &experiment.system.name;
    if overrides.replication_timeout.is_some() && !experiment.passes_replication_timeout() {
        note!("--replication-timeout-s does not reach the nodes, because no variable of system {system} carries it");
    }
    if overrides.request_timeout.is_some() && !experiment.passes_request_timeout() {
        note!(
            "--request-timeout-s does not reach the nodes, because no variable of system {system} carries it; it only \
             makes labctl wait up to {} s for a response",
            experiment.request_timeout()
        );
    }
}

/// Names a project after the configuration's directory if that contains the `nodes`, which may be in a subdirectory such as
/// `deploy`. A report's recipe is outside the directory of its nodes.
fn project_name(config: &Path, nodes: &Path) -> Option<String> {
    let top = Path::new(".").join(config.parent()?).canonicalize().ok()?;
    let nodes = Path::new(".").join(nodes).canonicalize().ok()?;
    container::directory_name(if nodes.starts_with(&top) { &top } else { &nodes })
}

pub(super) fn report_folder(name: &ExperimentName, config: &Config, paths: &Paths) -> PathBuf {
    if *name == config.default { paths.report.clone() } else { paths.report.join(name.as_str()) }
}

/// Warns about quorums above the follower count. They are allowed, so that users can observe the failures.
pub(super) fn warn_of_impossible_quorums(plan: &Plan) {
    for &quorum in &plan.quorums {
        let followers = plan.experiment.at(quorum).followers;
        if quorum.get() > followers.get() {
            note!("W = {quorum} can never be reached by {followers} followers: every write should fail");
        }
    }
}

/// Text such as `experiment quorum, round 2 of 3`.
pub(super) fn title(round: &Round) -> String {
    let name = &round.plan.name;
    match round.plan.rounds {
        1 => format!("experiment {name}"),
        rounds => format!("experiment {name}, round {} of {rounds}", round.number),
    }
}

/// The settings and the run directories of a round, as `--dry-run` prints them.
pub(super) fn describe(round: &Round) -> String {
    let experiment = &round.experiment;
    let mut text = format!(
        "{}: {}; {}; {}; seed {}; backend {}",
        title(round),
        experiment.workload.in_words().join(", "),
        experiment.in_words().join(", "),
        network_in_words(experiment),
        experiment.seed,
        experiment.backend,
    );
    if experiment.system != SystemConfig::default() {
        text += &format!("\n  {}", experiment.system.in_words());
    }
    for line in experiment.network.overrides_in_words() {
        text += &format!("\n  {line}");
    }
    for fault in &experiment.faults {
        text += &format!("\n  {fault}");
    }
    if let Some(data) = &round.data {
        for &quorum in &round.plan.quorums {
            text += &format!("\n  W={quorum} -> {}", data.run(quorum).display());
        }
    }
    text
}
