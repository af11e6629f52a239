//! Reads the facts about saved runs on which the state of the lab depends.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Context;
use labctl_core::config::{BackendChoice, Experiment, ExperimentName};
use labctl_core::data::{Conditions, DataFolder, ExperimentTests, Manifest};
use labctl_core::input::{MIB, read_file};
use labctl_core::model::{NewFiles, Quorum, VIRTUAL_TIME};
use labctl_core::output;
use labctl_core::paths::resolve;
use labctl_run::execute::{Plan, Schedule};

use super::flags::Planned;

/// An experiment as `labctl run` would measure it without flags, and the arguments that select it.
#[derive(Clone)]
pub(crate) struct Definition {
    pub experiment: Experiment,
    /// The value of `-e`, if it is needed.
    pub name: Option<ExperimentName>,
    /// The value of `--data`.
    pub data: PathBuf,
}

/// The saved runs of one experiment that a report would show.
pub(crate) struct Results {
    pub folder: DataFolder,
    pub first: Manifest,
    pub runs: Vec<Manifest>,
    pub rounds: u32,
    /// The quorums of the last round.
    last_round: Vec<Quorum>,
    pub has_tests: bool,
    /// `None` if no command would save a run of this experiment here.
    pub rerun: Option<(Definition, Planned)>,
    /// Whether `--resume` would keep the runs.
    pub can_resume: bool,
    pub changes: NodeChanges,
    /// Whether a new run would measure the same node as the saved runs, as far as that is known before it starts.
    is_same_node: bool,
    given_names: Vec<String>,
}

/// How the user's node has changed since any of the runs was made.
#[derive(Clone, Default, PartialEq)]
pub(crate) struct NodeChanges {
    pub files: BTreeSet<String>,
    /// The same files, if no run had any of them.
    pub new_files: Option<NewFiles>,
}

impl Results {
    /// Returns `None` if the folder has no readable run.
    pub(crate) fn read(folder: &DataFolder, define: impl Fn(&Manifest) -> Option<Definition>) -> Option<Self> {
        let mut runs = folder.manifests();
        let conditions = Conditions::prevailing(&runs)?;
        runs.retain(|run| Conditions::of(run) == conditions);
        let mut first = runs.first()?.clone();
        first.project = None;
        let tests = ExperimentTests::read(folder).ok().flatten();
        let has_tests = Manifest::newest_tests(&runs).is_some()
            || tests.is_some_and(|tests| runs.iter().any(|run| tests.apply_to_run(run)));
        let mut later = folder.rounds().ok()?;
        // Archiving leaves the directories of the rounds behind.
        later.retain(|round| round.runs().is_ok_and(|runs| !runs.is_empty()));
        let rounds = later.last().map_or(1, DataFolder::round_number);
        let last_round = folder.round(rounds).runs().ok()?.into_iter().map(|(quorum, _)| quorum).collect();
        let rerun = define(&first).map(|defined| {
            let planned = Planned::new(&first.experiment, &defined.experiment, &first.config, first.quorum);
            (defined, planned)
        });
        let schedule = rerun.as_ref().and_then(|(_, planned)| resumption(&first, planned, folder, rounds));
        let can_resume = schedule.as_ref().is_some_and(|schedule| can_resume(&runs[0], schedule));
        let changes = schedule.as_ref().map(node_changes).unwrap_or_default();
        let is_same_node = schedule.as_ref().is_some_and(|schedule| is_same_node(&runs, schedule));
        // Runs of labctl 0.5.1 and earlier have only their command line.
        let given_names = match read_file(&folder.path().join(DataFolder::FLAGS_FILE), MIB) {
            Ok(bytes) => String::from_utf8_lossy(&bytes).lines().map(str::to_owned).collect(),
            Err(_) => first.argv.iter().filter_map(|word| word.split('=').next()).map(str::to_owned).collect(),
        };
        Some(Self {
            folder: folder.clone(),
            first,
            runs,
            rounds,
            last_round,
            has_tests,
            rerun,
            can_resume,
            changes,
            is_same_node,
            given_names,
        })
    }

    pub(crate) fn planned(&self) -> Option<&Planned> {
        self.rerun.as_ref().map(|(_, planned)| planned)
    }

    /// Whether `round` has runs at all these quorums. A later round is evidence that it has.
    pub(crate) fn has_runs(&self, round: u32, quorums: &[Quorum]) -> bool {
        self.rounds > round || (self.rounds == round && quorums.iter().all(|quorum| self.last_round.contains(quorum)))
    }

    /// The last round, if it is not the first and has only some of these quorums.
    pub(crate) fn incomplete_round(&self, quorums: &[Quorum]) -> Option<u32> {
        let has_begun = self.rounds > 1 && quorums.iter().any(|quorum| self.last_round.contains(quorum));
        if has_begun && !self.has_runs(self.rounds, quorums) { Some(self.rounds) } else { None }
    }

    fn was_given(&self, flag: &str) -> bool {
        self.given_names.iter().any(|given| given == flag)
    }

    /// The flags with which the runs were made, unless the file now has the same value.
    pub(crate) fn given_flags(&self) -> Vec<(&'static str, String)> {
        let flags = self.planned().into_iter().flat_map(|planned| &planned.flags);
        flags.filter(|(flag, _)| self.was_given(flag)).cloned().collect()
    }

    /// Whether a run with the [given flags](Self::given_flags) would keep the saved runs, rather than archive them.
    pub(crate) fn can_be_continued(&self) -> bool {
        let Some(planned) = self.planned() else { return false };
        self.is_same_node
            && !self.needs_other_flags()
            && Conditions::setting_difference(&self.first.config, &planned.experiment).is_none()
    }

    /// How the settings of the runs differ from `experiment`, apart from the backend.
    pub(crate) fn difference(&self, experiment: &Experiment) -> Option<String> {
        Conditions::setting_difference(&self.first.config, experiment)
            .or_else(|| self.runs.iter().find_map(|run| Conditions::removed_quorum(run, experiment)))
    }

    /// The settings of the runs that no flag can restore, as in `workload.pacing = "batch" instead of "window"`.
    pub(crate) fn lost_settings(&self) -> Option<String> {
        self.difference(&self.planned()?.experiment)
    }

    /// Whether the file has changed in a setting of the runs that no flag had replaced.
    pub(crate) fn predates_edit(&self) -> bool {
        self.needs_other_flags() || self.lost_settings().is_some()
    }

    /// Whether the settings of the runs now need a flag that was not given. `auto` continues on a backend without its flag.
    fn needs_other_flags(&self) -> bool {
        let Some((definition, planned)) = &self.rerun else { return false };
        let is_continued = definition.experiment.backend == BackendChoice::Auto && !self.is_simulated();
        let mut edited = planned.flags.iter().filter(|(flag, _)| !self.was_given(flag));
        edited.any(|(flag, _)| *flag != "--backend" || !is_continued)
    }

    pub(crate) fn is_simulated(&self) -> bool {
        self.first.backend.name == VIRTUAL_TIME
    }
}

/// The schedule of a `labctl run all --resume`.
fn resumption(first: &Manifest, planned: &Planned, folder: &DataFolder, rounds: u32) -> Option<Schedule> {
    let mut plan = Plan::new(first.experiment.clone(), planned.experiment.clone());
    plan.data = Some(folder.clone());
    plan.rounds = rounds;
    plan.resume = true;
    Schedule::new(&[plan]).ok()
}

fn can_resume(first: &Manifest, schedule: &Schedule) -> bool {
    // Only `run` knows whether the nodes have an image that the project does not build, which 0.6 did not record.
    let may_lack_images =
        first.fingerprint().is_some() && first.backend.image.is_some() && first.node_version().revisions.is_none();
    !may_lack_images && !is_of_other_release(first) && schedule.rounds().all(|round| round.check_saved_runs().is_ok())
}

/// The executable of another release is another built-in node.
fn is_of_other_release(run: &Manifest) -> bool {
    run.node_sha256.is_some() && run.labctl_version != env!("CARGO_PKG_VERSION")
}

fn is_same_node(runs: &[Manifest], schedule: &Schedule) -> bool {
    let Some(round) = schedule.rounds().next() else { return false };
    let version = round.sources.version();
    runs.iter().all(|run| !is_of_other_release(run) && version.conflict_with(run.node_version()).is_none())
}

fn node_changes(schedule: &Schedule) -> NodeChanges {
    let mut changes = NodeChanges::default();
    for round in schedule.rounds() {
        let Some(data) = &round.data else { continue };
        let version = round.sources.version();
        for run in data.manifests() {
            let edits = version.edits_since(run.node_version());
            if edits.is_empty() || !is_from_project(&run, data, round.experiment.system.settings.folder()) {
                continue;
            }
            let has_only_new_files = changes.files.is_empty() || changes.new_files.is_some();
            changes.files.extend(edits);
            if has_only_new_files {
                changes.new_files = version.new_files(&changes.files, run.node_version());
            }
        }
    }
    changes
}

/// An archive, or the data of another project, is not expected to match the present code.
fn is_from_project(run: &Manifest, data: &DataFolder, project: &Path) -> bool {
    let directory = run.project.as_ref().and_then(|project| project.directory.as_ref());
    directory.is_none_or(|directory| resolve(&data.run(run.quorum).join(directory)) == resolve(project))
}

/// Records the flags of a command that has saved a run in `folder`.
pub(crate) fn remember_flags(folder: &DataFolder, planned: &Planned) -> anyhow::Result<()> {
    let path = folder.path().join(DataFolder::FLAGS_FILE);
    let lines: String = planned.flags.iter().map(|(flag, _)| format!("{flag}\n")).collect();
    if !lines.is_empty() {
        output::write(&path, lines.as_bytes())?;
    } else if path.exists() {
        fs::remove_file(&path).with_context(|| path.display().to_string())?;
    }
    Ok(())
}
