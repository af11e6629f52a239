//! Loads and validates the saved runs that `-e` selects.

use std::collections::BTreeMap;
use std::path::PathBuf;

use labctl_core::suggestion::Suggestion;

use super::experiments;
use super::output::note;
use crate::commands::cli::{ExperimentSelection, Paths};
use crate::config::ExperimentName;
use crate::data::{
    Conditions, Contradiction, DataError, DataFolder, ExperimentTests, Manifest, OneKey, OutdatedRuns, RunData,
};

/// The number of contradictions printed per run. The rest are only counted.
const MAX_PRINTED: usize = 10;

/// The runs of one experiment that share the same conditions, ordered by quorum. `R` is the data kept from each run.
pub(super) struct SavedRuns<R = RunData> {
    /// The experiment, as the manifests name it.
    pub(super) name: ExperimentName,
    pub(super) folder: DataFolder,
    /// The usable runs, without the data that their other files contradict.
    pub(super) runs: Vec<R>,
    /// The manifest and contradictions of every run, including unusable runs.
    pub(super) checked: Vec<CheckedFiles>,
    /// Like `checked`, for the later rounds that [`rounds`] has read.
    checked_later: Vec<CheckedFiles>,
    /// Runs that yield no metrics because their writes or manifest are contradicted. [`rounds`] adds those of later rounds.
    pub(super) unsound: Vec<RunData>,
    /// Messages about runs that were excluded because their conditions differ.
    pub(super) left_out: Vec<String>,
    /// The result of the `one-key` check, if the integration tests of a user's node were run.
    pub(super) one_key: Option<OneKey>,
}

/// The result of cross-checking one run's files.
pub(super) struct CheckedFiles {
    pub(super) manifest: Manifest,
    path: PathBuf,
    contradictions: Vec<Contradiction>,
}

impl<R> SavedRuns<R> {
    /// Prints every warning about the saved runs. A report has its own warning about changed code.
    pub(super) fn warn(&self) {
        self.warn_about_excluded();
        self.warn_about_changed_code();
    }

    /// Warns if the runs of any round measured different code.
    pub(super) fn warn_about_changed_code(&self) {
        let later = self.later_manifests();
        let first = self.checked.iter().map(|run| (self.folder.round_number(), &run.manifest));
        if let Some(outdated) = OutdatedRuns::among_rounds(first.chain(later.iter().map(|(round, run)| (*round, run))))
        {
            note!("warning: {}: {outdated}", self.folder.path().display());
        }
    }

    /// Warns about excluded runs and about contradictions within each run.
    pub(super) fn warn_about_excluded(&self) {
        self.left_out.iter().for_each(|sentence| note!("In {} {sentence}", self.folder.path().display()));
        for run in &self.checked {
            let path = &run.path;
            for contradiction in run.contradictions.iter().take(MAX_PRINTED) {
                note!("{}/{contradiction}", path.display());
            }
            if let Some(more) = run.contradictions.len().checked_sub(MAX_PRINTED).filter(|more| *more > 0) {
                note!("{}: {more} more contradictions of this kind", path.display());
            }
        }
    }

    /// Whether a run of a later round has the conditions of these runs, apart from the seed.
    fn is_repeated_by(&self, later: &Manifest) -> bool {
        self.checked
            .first()
            .is_some_and(|run| Conditions::of(&run.manifest).are_of_one_experiment(&Conditions::of(later)))
    }

    /// The manifests of the later runs that repeat these runs, with their ascending round numbers.
    fn later_manifests(&self) -> Vec<(u32, Manifest)> {
        let mut later = Vec::new();
        for round in self.folder.rounds().unwrap_or_default() {
            let repeats = round.manifests().into_iter().filter(|run| self.is_repeated_by(run));
            later.extend(repeats.map(|run| (round.round_number(), run)));
        }
        later
    }

    /// The notice of a command that ignores the later rounds, without a full stop. `None` if there are none.
    pub(super) fn first_round_notice(&self) -> Option<String> {
        let later = self.later_manifests().chunk_by(|a, b| a.0 == b.0).count();
        if later == 0 {
            return None;
        }
        Some(format!("These results cover only the first of {} rounds in {}", later + 1, self.folder.path().display()))
    }

    /// Fails if any run's files contradict each other. Such data counts as damaged rather than incomplete.
    pub(super) fn check_sound(&self) -> Result<(), DataError> {
        let first =
            self.checked.iter().chain(&self.checked_later).find_map(|run| Some((run, run.contradictions.first()?)));
        first.map_or(Ok(()), |(run, first)| {
            let path = run.path.clone();
            Err(DataError::Contradicted { path, first: Box::new(first.clone()), more: run.contradictions.len() - 1 })
        })
    }
}

/// Reads the runs that `-e` selects, or by default the runs stored directly in the data directory. See [`read`].
pub(super) fn load<R>(
    paths: &Paths,
    selection: Option<&ExperimentSelection>,
    keep: impl Fn(RunData) -> R,
) -> Result<Vec<SavedRuns<R>>, DataError> {
    let root = &paths.data;
    let found = DataFolder::experiments(root)?;
    let chosen: Vec<_> = match selection {
        None => found.iter().filter(|(_, folder)| folder.path() == root).cloned().collect(),
        Some(ExperimentSelection::All) => found.clone(),
        Some(ExperimentSelection::Some(wanted)) => {
            let folders_of = |name: &ExperimentName| {
                let matching: Vec<_> = found.iter().filter(|(found, _)| found == name).cloned().collect();
                if matching.is_empty() {
                    Err(no_runs(paths, Some(name.as_str()), found.is_empty()))
                } else {
                    Ok(matching)
                }
            };
            wanted.iter().map(folders_of).collect::<Result<Vec<_>, _>>()?.concat()
        }
    };
    if chosen.is_empty() {
        return Err(no_runs(paths, selection.map(|_| "all"), found.is_empty()));
    }
    chosen.iter().flat_map(|(_, folder)| folder.misnamed()).for_each(|sentence| note!("{sentence}"));
    chosen.into_iter().map(|(name, folder)| read(name, folder, &keep)).collect()
}

/// The error for a data directory without runs of the `selected` experiment. It has none of any other if it `is_empty`.
fn no_runs(paths: &Paths, selected: Option<&str>, is_empty: bool) -> DataError {
    let path = paths.data.clone();
    let what = match selected {
        None | Some("all") => "there are no runs here".to_owned(),
        Some(name) => format!("there are no runs of experiment {name} here"),
    };
    match DataFolder::at(&path).elsewhere() {
        Some(what) if selected.is_none() || is_empty => DataError::Missing { path, what },
        // The user is in the wrong directory, where a run would start a second lab.
        _ if experiments::parent_lab(paths).is_some() => DataError::Missing { path, what },
        _ => {
            let command = paths.suggest(Suggestion::new("run").arg("all").optional("-e", selected));
            DataError::NoRuns { path, what, command: command.to_string() }
        }
    }
}

/// Reads and cross-checks all runs of one experiment. `keep` reduces each run before the next is read, so only one
/// complete run is in memory at a time. Each manifest receives the experiment's integration tests.
pub(super) fn read<R>(
    name: ExperimentName,
    folder: DataFolder,
    keep: impl Fn(RunData) -> R,
) -> Result<SavedRuns<R>, DataError> {
    let tests = ExperimentTests::read(&folder)?;
    let mut runs = Vec::new();
    for (quorum, path) in folder.runs()? {
        let mut run = RunData { round: folder.round_number(), ..RunData::load(&path)? };
        if let Some(saved) = &tests
            && saved.apply_to_run(&run.manifest)
        {
            run.manifest.integration_tests = Some(saved.tests.clone());
        }
        let manifest = &run.manifest;
        if manifest.experiment != name || manifest.quorum != quorum {
            let message = format!(
                "this is the run at W = {} of experiment {}, but this folder must contain the run at W = {quorum} of \
                 {name}",
                manifest.quorum, manifest.experiment
            );
            return Err(DataError::Invalid { path: path.join("manifest.json"), line: 1, message });
        }
        let run = run.without_contradicted();
        let files = CheckedFiles { manifest: run.manifest.clone(), path, contradictions: run.contradictions.clone() };
        runs.push((files, if run.has_sound_writes() { Ok(keep(run)) } else { Err(run) }));
    }
    let (all, left_out) = same_conditions(runs);
    let (mut runs, mut unsound, mut checked) = (Vec::new(), Vec::new(), Vec::new());
    for (files, run) in all {
        checked.push(files);
        match run {
            Ok(run) => runs.push(run),
            Err(run) => unsound.push(run),
        }
    }
    let tests = tests.filter(|tests| checked.iter().any(|run| tests.apply_to_run(&run.manifest)));
    Ok(SavedRuns {
        name,
        folder,
        runs,
        checked,
        checked_later: Vec::new(),
        unsound,
        left_out,
        one_key: tests.and_then(|tests| tests.one_key),
    })
}

/// A checked run. `Err` holds a run whose writes or manifest are contradicted.
type Checked<R> = (CheckedFiles, Result<R, RunData>);

/// Selects the runs that have the prevailing conditions, and describes the others.
fn same_conditions<R>(runs: Vec<Checked<R>>) -> (Vec<Checked<R>>, Vec<String>) {
    let chosen = Conditions::prevailing(runs.iter().map(|run| &run.0.manifest));
    let mut groups: BTreeMap<Conditions, Vec<Checked<R>>> = BTreeMap::new();
    for run in runs {
        groups.entry(Conditions::of(&run.0.manifest)).or_default().push(run);
    }
    let Some((conditions, chosen)) = chosen.and_then(|conditions| groups.remove_entry(&conditions)) else {
        return (Vec::new(), Vec::new());
    };
    let list =
        |runs: &[Checked<R>]| runs.iter().map(|run| run.0.manifest.quorum.to_string()).collect::<Vec<_>>().join(", ");
    let sentence = |(others, runs): (&Conditions, &Vec<Checked<R>>)| {
        format!(
            "W = {} {} excluded: the conditions differ from those of W = {} ({})",
            list(runs),
            if runs.len() == 1 { "is" } else { "are" },
            list(&chosen),
            others.difference(&conditions)
        )
    };
    let left_out = groups.iter().map(sentence).collect();
    (chosen, left_out)
}

/// Reads the runs of later rounds whose conditions match the first round. Warns about excluded runs and contradictions,
/// which `first` then includes in [`SavedRuns::check_sound`].
pub(super) fn rounds<F, R>(first: &mut SavedRuns<F>, keep: impl Fn(&RunData) -> R) -> Result<Vec<R>, DataError> {
    let mut runs = Vec::new();
    for round in read_rounds(first, keep)? {
        if !round.checked.iter().all(|run| first.is_repeated_by(&run.manifest)) {
            note!("{} is excluded: its conditions differ from those of the first round", round.folder.path().display());
            continue;
        }
        round.warn_about_excluded();
        runs.extend(round.runs.into_iter().flatten());
        first.checked_later.extend(round.checked);
        first.unsound.extend(round.unsound);
    }
    Ok(runs)
}

/// Like [`rounds`], for an experiment that the user did not select, and whose damage is therefore not reported.
pub(super) fn usable_rounds<F, R>(first: &SavedRuns<F>, keep: impl Fn(&RunData) -> R) -> Result<Vec<R>, DataError> {
    Ok(read_rounds(first, keep)?.into_iter().flat_map(|round| round.runs).flatten().collect())
}

/// Reads every later round. A run is `None` if its conditions differ from those of the first round.
fn read_rounds<F, R>(
    first: &SavedRuns<F>,
    keep: impl Fn(&RunData) -> R,
) -> Result<Vec<SavedRuns<Option<R>>>, DataError> {
    let mut rounds = Vec::new();
    for folder in first.folder.rounds()? {
        rounds.push(read(first.name.clone(), folder, |run| first.is_repeated_by(&run.manifest).then(|| keep(&run)))?);
    }
    Ok(rounds)
}
