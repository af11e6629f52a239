//! Compares the saved runs with the configuration file and the command line.

use std::collections::BTreeSet;
use std::path::PathBuf;

use labctl_core::collections::CollectBTree as _;
use labctl_core::config::{BackendChoice, Config, Experiment, ExperimentName};
use labctl_core::data::{Conditions, OutdatedRuns};
use labctl_core::model::Quorum;
use labctl_grading::has_integration_tests;
use labctl_run::execute::Plan;

use super::flags::Planned;
use super::results::{Definition, NodeChanges, Results};

/// What the command has done to the saved runs.
#[derive(Clone, Copy)]
pub(crate) enum Invocation<'a> {
    Read,
    /// The command found that the run at this W lacks a file.
    FoundDamage(Quorum),
    Ran {
        plan: &'a Plan,
        /// The results before the command, if it had a list of W or `--resume` and so was meant to add to them.
        extended: Option<&'a Results>,
    },
}

impl<'a> Invocation<'a> {
    /// A `labctl run` that has saved a run of `plan`, and found the `earlier` results.
    pub(crate) fn of_run(plan: &'a Plan, earlier: Option<&'a Results>) -> Self {
        // A plan has no tests if the command lists its quorums.
        Self::Ran { plan, extended: if plan.resume || plan.tests.is_none() { earlier } else { None } }
    }
}

/// A lab that needs the user's attention.
pub(crate) struct State {
    pub folder: PathBuf,
    pub gaps: Gaps,
    pub situation: Situation,
    /// `None` if the file is invalid or no longer defines the experiment.
    pub remedy: Option<Remedy>,
}

/// The arguments of the `labctl run` that gives a complete lab.
pub(crate) struct Remedy {
    /// The only W to repeat, instead of all.
    pub quorum: Option<Quorum>,
    pub name: Option<ExperimentName>,
    pub data: PathBuf,
    pub flags: Vec<(&'static str, String)>,
    pub rounds: u32,
    pub resume: bool,
}

impl Remedy {
    fn all(definition: &Definition, flags: Vec<(&'static str, String)>, rounds: u32) -> Self {
        let Definition { name, data, .. } = definition.clone();
        Self { quorum: None, name, data, flags, rounds, resume: false }
    }
}

pub(crate) enum Situation {
    /// This run replaced a complete lab, which ran on `backend` if that differs, with a partial one.
    Replaced { backend: Option<String> },
    /// The runs have other settings than the file's default experiment.
    Differs { difference: String },
    /// The runs have gaps. The command archives the runs if they have `lost_settings`, which no flag can restore.
    Incomplete { lost_settings: Option<String> },
}

/// The results that an experiment lacks.
#[derive(Default, PartialEq)]
pub(crate) struct Gaps {
    pub missing: BTreeSet<Quorum>,
    /// Whether the saved runs were planned with one of the `missing` runs. Otherwise only the file lists them.
    pub lacks_planned_run: bool,
    /// Whether the file expects consistency at one of the `missing` runs.
    pub lacks_expected_run: bool,
    pub damaged: Option<Quorum>,
    pub changes: NodeChanges,
    /// The runs that measured earlier code than the newest run, as in `W = 1, 2`.
    pub outdated: Option<String>,
    pub round: Option<u32>,
    pub tests: bool,
}

impl State {
    /// The first situation that applies, or `None` if there is none. `file` is given only for the runs that must be its
    /// default experiment.
    pub(crate) fn of(file: Option<&Config>, now: &Results, invocation: Invocation) -> Option<Self> {
        let mut gaps = Gaps::of(now);
        match invocation {
            Invocation::FoundDamage(quorum) => gaps.damaged = Some(quorum),
            Invocation::Ran { plan, .. } if plan.rounds > 1 && !now.has_runs(plan.rounds, &plan.quorums) => {
                gaps.round = Some(plan.rounds);
            }
            Invocation::Ran { .. } | Invocation::Read => {}
        }
        let is_partial = gaps != Gaps::default();
        let folder = now.folder.path().to_owned();
        let (situation, remedy) = match (invocation, file.and_then(|file| difference_from_file(now, file))) {
            (Invocation::Ran { extended: Some(old), .. }, _) if is_partial && is_replaced_lab(old, now) => {
                let backend = Some(old.first.backend.name.clone()).filter(|name| *name != now.first.backend.name);
                (Situation::Replaced { backend }, restore(old).or_else(|| complete(now, &gaps)))
            }
            (Invocation::Ran { .. }, _) | (_, None) if is_partial => {
                (Situation::Incomplete { lost_settings: now.lost_settings() }, complete(now, &gaps))
            }
            (_, Some(difference)) => {
                let data = folder.clone();
                let remedy = Remedy { quorum: None, name: None, data, flags: Vec::new(), rounds: 1, resume: false };
                (Situation::Differs { difference }, Some(remedy))
            }
            (_, None) => return None,
        };
        Some(Self { folder, gaps, situation, remedy })
    }

    /// The state after a run that was interrupted before the lab had any results.
    pub(crate) fn without_runs(definition: &Definition, planned: Planned, rounds: u32) -> Self {
        Self {
            folder: definition.data.clone(),
            gaps: Gaps { missing: planned.experiment.quorums.into_iter().collect_btree(), ..Gaps::default() },
            situation: Situation::Incomplete { lost_settings: None },
            remedy: Some(Remedy::all(definition, planned.flags, rounds)),
        }
    }
}

impl Gaps {
    fn of(results: &Results) -> Self {
        let Results { first, runs, .. } = results;
        let planned = results.planned().map(|planned| &planned.experiment);
        // A W that the file no longer lists is wanted until a run is made without it.
        let agreed = first.config.quorums.iter().filter(|w| runs.iter().all(|run| run.config.quorums.contains(w)));
        let wanted: Vec<Quorum> = agreed.chain(&planned.unwrap_or(&first.config).quorums).copied().collect();
        let missing: BTreeSet<Quorum> =
            wanted.iter().copied().filter(|w| runs.iter().all(|run| run.quorum != *w)).collect_btree();
        Self {
            lacks_planned_run: missing.iter().any(|w| first.config.quorums.contains(w)),
            lacks_expected_run: planned
                .is_some_and(|planned| planned.expect.consistent_at.iter().any(|w| missing.contains(w))),
            missing,
            changes: results.changes.clone(),
            outdated: OutdatedRuns::among(runs.iter().map(|run| (1, run))).map(|outdated| outdated.quorums()),
            round: results.incomplete_round(&wanted),
            tests: !results.has_tests && needs_tests(planned.unwrap_or(&first.config)),
            damaged: None,
        }
    }
}

/// The answer must not depend on the user's variables, which a teacher lacks.
fn needs_tests(experiment: &Experiment) -> bool {
    let mut experiment = experiment.clone();
    experiment.system.settings = experiment.system.settings.with_stand_ins();
    has_integration_tests(&experiment)
}

fn is_replaced_lab(old: &Results, now: &Results) -> bool {
    // Later rounds are an addition to a complete lab.
    Gaps { round: None, changes: NodeChanges::default(), ..Gaps::of(old) } == Gaps::default()
        && Conditions::of(&old.first) != Conditions::of(&now.first)
}

/// How the runs differ from the file's default experiment. Backends with real nodes are interchangeable.
fn difference_from_file(results: &Results, file: &Config) -> Option<String> {
    if results.first.experiment != file.default {
        return Some(format!("experiment {} instead of {}", results.first.experiment, file.default));
    }
    let experiment = file.experiments.get(&file.default)?;
    let mut differences = Vec::from_iter(results.difference(experiment));
    if results.is_simulated() != (experiment.backend == BackendChoice::Sim) {
        differences.push(format!("backend {} instead of {}", results.first.backend.name, experiment.backend));
    }
    if differences.is_empty() { None } else { Some(differences.join(", ")) }
}

/// The run that makes a replaced lab again. A setting that came from the file has the value that the file has now.
fn restore(old: &Results) -> Option<Remedy> {
    let (definition, _) = old.rerun.as_ref()?;
    Some(Remedy::all(definition, old.given_flags(), old.rounds))
}

/// The run that fills the gaps. It keeps the other runs if it can.
fn complete(results: &Results, gaps: &Gaps) -> Option<Remedy> {
    let (definition, planned) = results.rerun.as_ref()?;
    let mut remedy = Remedy::all(definition, planned.flags.clone(), results.rounds.max(gaps.round.unwrap_or(1)));
    if !gaps.changes.files.is_empty() {
        // The other flags would undo an edit of the delays or timeouts in a Compose file.
        remedy.flags = results.given_flags();
    }
    if results.lost_settings().is_none() && gaps.outdated.is_none() && gaps.changes.files.is_empty() {
        remedy.resume = results.can_resume && gaps.damaged.is_none();
        if !gaps.tests && gaps.missing.iter().all(|missing| gaps.damaged == Some(*missing)) {
            remedy.quorum = gaps.damaged;
        }
    }
    Some(remedy)
}
