//! Loads and validates the saved runs that `-e` selects.

use std::collections::BTreeMap;
use std::path::Path;

use jiff::Timestamp;

use super::output::note;
use crate::commands::cli::ExperimentSelection;
use crate::config::ExperimentName;
use crate::data::{
    Conditions, Contradiction, DataError, DataFolder, ExperimentTests, Manifest, OneKey, OutdatedRuns, RunData,
};
use crate::model::Quorum;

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
    /// Runs that yield no metrics because their writes or manifest are contradicted.
    pub(super) unsound: Vec<RunData>,
    /// Messages about runs that were excluded because their conditions differ.
    pub(super) left_out: Vec<String>,
    /// The result of the `one-key` check, if the integration tests of a user's node were run.
    pub(super) one_key: Option<OneKey>,
}

/// The result of cross-checking one run's files.
pub(super) struct CheckedFiles {
    pub(super) manifest: Manifest,
    contradictions: Vec<Contradiction>,
}

impl<R> SavedRuns<R> {
    /// Fails if a quorum of the experiment has no run.
    pub(super) fn check_complete(&self) -> Result<(), DataError> {
        let all = &self.checked;
        let is_missing = |quorum: &&Quorum| !all.iter().any(|run| run.manifest.quorum == **quorum);
        let wanted = all.first().into_iter().flat_map(|run| &run.manifest.config.quorums);
        let missing: Vec<String> = wanted.filter(is_missing).map(ToString::to_string).collect();
        if missing.is_empty() {
            return Ok(());
        }
        let (list, argument, name) = (missing.join(", "), missing.join(","), &self.name);
        let (what, command) = (format!("there is no run at W = {list}"), format!("labctl run {argument} -e {name}"));
        Err(DataError::NoRuns { path: self.folder.path().to_owned(), what, command })
    }

    /// Prints every warning about the saved runs. A report has its own warning about changed code.
    pub(super) fn warn(&self) {
        self.warn_about_excluded();
        if let Some(outdated) = OutdatedRuns::among(self.checked.iter().map(|run| &run.manifest)) {
            note!("warning: {}: {outdated}", self.folder.path().display());
        }
    }

    /// Warns about excluded runs and about contradictions within each run.
    pub(super) fn warn_about_excluded(&self) {
        self.left_out.iter().for_each(|sentence| note!("In {} {sentence}", self.folder.path().display()));
        for run in &self.checked {
            let path = self.folder.run(run.manifest.quorum);
            for contradiction in run.contradictions.iter().take(MAX_PRINTED) {
                note!("{}/{contradiction}", path.display());
            }
            if let Some(more) = run.contradictions.len().checked_sub(MAX_PRINTED).filter(|more| *more > 0) {
                note!("{}: {more} more contradictions of this kind", path.display());
            }
        }
    }

    /// Fails if any run's files contradict each other. Such data counts as damaged rather than incomplete.
    pub(super) fn check_sound(&self) -> Result<(), DataError> {
        let first = self.checked.iter().find_map(|run| Some((run, run.contradictions.first()?)));
        first.map_or(Ok(()), |(run, first)| {
            let path = self.folder.run(run.manifest.quorum);
            Err(DataError::Contradicted { path, first: Box::new(first.clone()), more: run.contradictions.len() - 1 })
        })
    }
}

/// Reads the runs that `-e` selects, or by default the runs stored directly in `root`. See [`read`].
pub(super) fn load<R>(
    root: &Path,
    selection: Option<&ExperimentSelection>,
    keep: impl Fn(RunData) -> R,
) -> Result<Vec<SavedRuns<R>>, DataError> {
    let found = DataFolder::experiments(root)?;
    let missing = |what: &str, selection: &str| {
        if let Some(what) = DataFolder::at(root).elsewhere().filter(|_| selection.is_empty() || found.is_empty()) {
            return DataError::Missing { path: root.to_owned(), what };
        }
        let (what, command) = (format!("there are no runs{what} here"), format!("labctl run all{selection}"));
        DataError::NoRuns { path: root.to_owned(), what, command }
    };
    let chosen: Vec<_> = match selection {
        None => found.iter().filter(|(_, folder)| folder.path() == root).cloned().collect(),
        Some(ExperimentSelection::All) => found.clone(),
        Some(ExperimentSelection::Some(wanted)) => {
            let folders_of = |name: &ExperimentName| {
                let matching: Vec<_> = found.iter().filter(|(found, _)| found == name).cloned().collect();
                if matching.is_empty() {
                    Err(missing(&format!(" of experiment {name}"), &format!(" -e {name}")))
                } else {
                    Ok(matching)
                }
            };
            wanted.iter().map(folders_of).collect::<Result<Vec<_>, _>>()?.concat()
        }
    };
    if chosen.is_empty() {
        return Err(missing("", if selection.is_none() { "" } else { " -e all" }));
    }
    chosen.iter().flat_map(|(_, folder)| folder.misnamed()).for_each(|sentence| note!("{sentence}"));
    chosen.into_iter().map(|(name, folder)| read(name, folder, &keep)).collect()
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
        let files = CheckedFiles { manifest: run.manifest.clone(), contradictions: run.contradictions.clone() };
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
    Ok(SavedRuns { name, folder, runs, checked, unsound, left_out, one_key: tests.and_then(|tests| tests.one_key) })
}

/// A checked run. `Err` holds a run whose writes or manifest are contradicted.
type Checked<R> = (CheckedFiles, Result<R, RunData>);

/// Selects the runs whose conditions match the newest run, and describes the others. If no run has a timestamp, the
/// most common conditions are used.
fn same_conditions<R>(runs: Vec<Checked<R>>) -> (Vec<Checked<R>>, Vec<String>) {
    let mut groups: BTreeMap<Conditions, Vec<Checked<R>>> = BTreeMap::new();
    for run in runs {
        groups.entry(Conditions::of(&run.0.manifest)).or_default().push(run);
    }
    let started = |run: &Checked<R>| run.0.manifest.started.as_deref()?.parse::<Timestamp>().ok();
    let rank = |runs: &[Checked<R>]| (runs.iter().filter_map(started).max(), runs.len());
    let chosen = groups.iter().max_by_key(|(_, runs)| rank(runs)).map(|(conditions, _)| conditions.clone());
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

/// Reads the runs of later rounds whose conditions match the first round.
pub(super) fn rounds<F, R>(first: &SavedRuns<F>, keep: impl Fn(&RunData) -> R) -> Result<Vec<R>, DataError> {
    let Some(conditions) = first.checked.first().map(|run| Conditions::of(&run.manifest)) else {
        return Ok(Vec::new());
    };
    let keep = |run: RunData| conditions.are_of_one_experiment(&Conditions::of(&run.manifest)).then(|| keep(&run));
    let mut rounds = Vec::new();
    for folder in first.folder.rounds()? {
        rounds.extend(read(first.name.clone(), folder, keep)?.runs.into_iter().flatten());
    }
    Ok(rounds)
}
