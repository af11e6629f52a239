//! The runs of one experiment that can be analyzed together. Only their manifests are held; the runs are read one at a time.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use super::changes::{changed_in_run, changed_results, is_changed_result};
use super::own_files::{BEFORE_FILE, GRADE_FILE};
use super::{
    Conditions, Contradiction, DataError, DataFolder, ExperimentTests, LabSample, LeftOut, Manifest, OneKey,
    OutdatedRuns, RunData, SavedGrade,
};
use crate::config::{Declaration, ExperimentName};
use crate::model::{LinkOrder, ReplicationOrder};
use crate::paths::relative_path;

/// The runs of one experiment that share the same conditions, in every round.
///
/// [`Self::load`] selects them from a directory, and `From` from runs that are already in memory.
#[derive(Debug)]
pub struct SavedExperiment<'a> {
    pub name: ExperimentName,
    /// Its path is empty for runs in memory.
    pub folder: DataFolder,
    /// The runs of the first round, in order of W.
    pub first_round: Vec<SavedRun<'a>>,
    /// The runs that repeat them with other seeds, in order of round and W.
    pub later_rounds: Vec<SavedRun<'a>>,
    pub left_out: Vec<LeftOut>,
    /// The result of the `one-key` check, if the integration tests of a user's node were run.
    pub one_key: Option<OneKey>,
    /// The changed files of the excluded runs, and of the experiments that this one was compared with.
    pub changed_elsewhere: Vec<PathBuf>,
    /// An unreadable later round is an error only for a caller that reads those rounds.
    later_error: Option<DataError>,
}

/// One run of a [`SavedExperiment`].
#[derive(Debug)]
pub struct SavedRun<'a> {
    pub round: u32,
    /// The run's manifest, with the experiment's integration tests.
    pub manifest: Manifest,
    pub path: PathBuf,
    /// The changed files, which are known once the run has been read.
    contradictions: Vec<Contradiction>,
    is_usable: bool,
    in_memory: Option<&'a RunData>,
}

impl<'a> SavedRun<'a> {
    fn new(round: u32, manifest: Manifest, path: PathBuf, in_memory: Option<&'a RunData>) -> Self {
        Self { round, manifest, path, contradictions: Vec::new(), is_usable: true, in_memory }
    }

    /// Reads the whole run, and removes the contents of its changed files.
    pub fn read(&mut self) -> Result<RunData, DataError> {
        let mut run = match self.in_memory {
            Some(run) => run.clone(),
            None => RunData::read_files(&self.path)?,
        };
        if self.in_memory.is_some() {
            run.remove_credentials();
        }
        run.round = self.round;
        run.manifest.integration_tests.clone_from(&self.manifest.integration_tests);
        let config = &self.manifest.config;
        run.manifest.config.declare(Declaration { order: Some(config.network.order), link: Some(config.link_order()) });
        self.contradictions.clone_from(&run.contradictions);
        self.is_usable = run.discard_changed();
        Ok(run)
    }
}

impl<'a> SavedExperiment<'a> {
    /// Selects the runs in `folder`, which must belong to the experiment `name`.
    pub fn load(name: ExperimentName, folder: DataFolder) -> Result<Self, DataError> {
        let first_round = runs_in(&name, &folder, 1)?;
        let mut saved = Self::new(name, folder, first_round);
        saved.later_error = saved.load_later_rounds().err();
        saved.share_declarations();
        for run in saved.folder.all_runs() {
            if !saved.runs().any(|included| included.path == run) {
                saved.changed_elsewhere.extend(changed_in_run(&run));
            }
        }
        Ok(saved)
    }

    /// Describes the user's node in every run.
    pub fn declare(&mut self, declaration: Declaration) {
        for run in self.first_round.iter_mut().chain(&mut self.later_rounds) {
            run.manifest.config.declare(declaration);
        }
    }

    /// Gives every run the guarantees that any was saved with, because a run may have been repeated without `--order`.
    fn share_declarations(&mut self) {
        let mut declaration = Declaration::default();
        for config in self.runs().map(|run| &run.manifest.config) {
            if config.network.order == ReplicationOrder::Version {
                declaration.order = Some(ReplicationOrder::Version);
            }
            if config.link_order() == LinkOrder::Ordered {
                declaration.link = Some(LinkOrder::Ordered);
            }
        }
        self.declare(declaration);
    }

    fn new(name: ExperimentName, folder: DataFolder, first_round: Vec<SavedRun<'a>>) -> Self {
        let (mut first_round, left_out) = with_same_conditions(first_round, 1);
        first_round.iter_mut().for_each(|run| run.round = 1);
        let tests = Manifest::newest_tests(first_round.iter().map(|run| &run.manifest));
        let one_key = tests.and_then(|tests| tests.one_key);
        Self {
            name,
            folder,
            first_round,
            later_rounds: Vec::new(),
            left_out,
            one_key,
            changed_elsewhere: Vec::new(),
            later_error: None,
        }
    }

    fn load_later_rounds(&mut self) -> Result<(), DataError> {
        for folder in self.folder.rounds()? {
            let round = folder.round_number();
            self.add_round(round, runs_in(&self.name, &folder, round)?);
        }
        Ok(())
    }

    /// Adds a later round, if it has the conditions of the first apart from the seed.
    fn add_round(&mut self, round: u32, runs: Vec<SavedRun<'a>>) {
        let (runs, left_out) = with_same_conditions(runs, round);
        let (Some(first), Some(later)) = (self.first_round.first(), runs.first()) else { return };
        if Conditions::of(&first.manifest).are_of_one_experiment(&Conditions::of(&later.manifest)) {
            self.later_rounds.extend(runs);
            self.left_out.extend(left_out);
        } else {
            self.left_out.push(LeftOut::Round(round));
        }
    }

    /// The runs of every round, starting with the first.
    pub fn runs(&self) -> impl Iterator<Item = &SavedRun<'a>> {
        self.first_round.iter().chain(&self.later_rounds)
    }

    fn is_in_memory(&self) -> bool {
        self.runs().all(|run| run.in_memory.is_some())
    }

    fn may_read(&self, result_file: &str) -> bool {
        !self.is_in_memory() && !is_changed_result(&self.folder.path().join(result_file))
    }

    /// The earlier lab that `labctl report --before` saved.
    pub fn earlier_lab(&self) -> Result<Option<LabSample>, DataError> {
        if self.may_read(BEFORE_FILE) { LabSample::read_earlier(&self.folder) } else { Ok(None) }
    }

    /// The saved grade, if it describes the code of every run.
    pub fn grade(&self) -> Result<Option<SavedGrade>, DataError> {
        if !self.may_read(GRADE_FILE) {
            return Ok(None);
        }
        SavedGrade::read(&self.folder, &Vec::from_iter(self.runs().map(|run| &run.manifest)))
    }

    /// The runs of every round, for reading. Fails if a later round could not be listed.
    pub fn runs_mut(&mut self) -> Result<impl Iterator<Item = &mut SavedRun<'a>>, DataError> {
        self.later_error.take().map_or(Ok(self.first_round.iter_mut().chain(&mut self.later_rounds)), Err)
    }

    /// Reads the runs of every round. `reduce` takes each run before the next is read, so that only one is in memory. A run
    /// whose writes, faults or manifest have changed yields no metrics, and is skipped.
    pub fn read<R>(&mut self, reduce: impl FnMut(RunData) -> R) -> Result<Vec<R>, DataError> {
        read_each(self.runs_mut()?, reduce)
    }

    /// Like [`Self::read`], without the later rounds.
    pub fn read_first_round<R>(&mut self, reduce: impl FnMut(RunData) -> R) -> Result<Vec<R>, DataError> {
        read_each(self.first_round.iter_mut(), reduce)
    }

    /// The changed files, except those of the runs that have not been read.
    pub fn changed_files(&self) -> Vec<PathBuf> {
        let mut files = if self.is_in_memory() { Vec::new() } else { changed_results(self.folder.path()) };
        for run in self.runs() {
            files.extend(run.contradictions.iter().map(|changed| run.path.join(&changed.file)));
        }
        files.extend(self.changed_elsewhere.iter().cloned());
        files
    }

    /// The report's notice about [`Self::changed_files`], if there are any.
    pub fn changes(&self) -> Option<LeftOut> {
        let files = Vec::from_iter(self.changed_files().iter().map(|file| relative_path(self.folder.path(), file)));
        if files.is_empty() { None } else { Some(LeftOut::Changed(files)) }
    }

    /// Fails if there are [`Self::changed_files`]. Such data count as damaged, not as incomplete.
    pub fn check_sound(&self) -> Result<(), DataError> {
        DataError::unless_empty(self.changed_files())
    }

    /// The runs of any round that measured an earlier version of the code.
    pub fn outdated_runs(&self) -> Option<OutdatedRuns> {
        OutdatedRuns::among(self.runs().map(|run| (run.round, &run.manifest)))
    }

    pub fn round_count(&self) -> usize {
        1 + self.later_rounds.chunk_by(|a, b| a.round == b.round).count()
    }
}

/// The experiment is that of the first run. A run that repeats an earlier one's W and round belongs to the next round.
impl<'a, Runs: AsRef<[RunData]> + ?Sized> From<&'a Runs> for SavedExperiment<'a> {
    fn from(runs: &'a Runs) -> Self {
        let runs = runs.as_ref();
        let name = runs.first().map(|run| run.manifest.experiment.clone()).unwrap_or_default();
        let folder = DataFolder::at("");
        let mut rounds: BTreeMap<u32, BTreeMap<_, SavedRun<'a>>> = BTreeMap::new();
        let mut foreign = Vec::new();
        for run in runs {
            let Manifest { experiment, quorum, .. } = &run.manifest;
            if *experiment != name {
                foreign.push(experiment.clone());
                continue;
            }
            let mut round = run.round;
            while rounds.get(&round).is_some_and(|runs| runs.contains_key(quorum)) {
                round += 1;
            }
            let manifest = Manifest { config: run.manifest.config.masked(), ..run.manifest.clone() };
            let saved = SavedRun::new(round, manifest, folder.round(round).run(*quorum), Some(run));
            rounds.entry(round).or_default().insert(*quorum, saved);
        }
        let first_round = rounds.pop_first().map(|(_, runs)| runs.into_values().collect()).unwrap_or_default();
        let mut saved = Self::new(name, folder, first_round);
        for (round, runs) in rounds {
            saved.add_round(round, runs.into_values().collect());
        }
        saved.share_declarations();
        foreign.sort();
        foreign.dedup();
        saved.left_out.extend(foreign.into_iter().map(LeftOut::Experiment));
        saved
    }
}

fn read_each<'r, 'a: 'r, R>(
    runs: impl Iterator<Item = &'r mut SavedRun<'a>>,
    mut reduce: impl FnMut(RunData) -> R,
) -> Result<Vec<R>, DataError> {
    let mut reduced = Vec::new();
    for saved in runs {
        let run = saved.read()?;
        if saved.is_usable {
            reduced.push(reduce(run));
        }
    }
    Ok(reduced)
}

impl RunData {
    /// Loads the run in `folder`. If data is missing, malformed or from a newer schema, the error gives the file and
    /// line. A changed file is an error too. The manifest receives the experiment's integration tests, if they are readable and apply to this run.
    pub fn load(folder: &Path) -> Result<Self, DataError> {
        let mut run = Self::read_files(folder)?;
        DataError::unless_empty(run.contradictions.iter().map(|changed| folder.join(&changed.file)).collect())?;
        let round = DataFolder::at(folder.parent().unwrap_or(folder));
        run.round = round.round_number();
        if let Ok(Some(tests)) = ExperimentTests::read(&round) {
            tests.attach_to(&mut run.manifest);
        }
        Ok(run)
    }
}

/// Reads the manifests of one round. Each receives the integration tests that apply to it.
fn runs_in(name: &ExperimentName, folder: &DataFolder, round: u32) -> Result<Vec<SavedRun<'static>>, DataError> {
    let tests = ExperimentTests::read(folder)?;
    let mut runs = Vec::new();
    for (quorum, path) in folder.runs()? {
        let mut manifest = Manifest::load(&path)?;
        if manifest.experiment != *name || manifest.quorum != quorum {
            let message = format!(
                "this is the run at W = {} of experiment {}, but this folder must contain the run at W = {quorum} of \
                 {name}",
                manifest.quorum, manifest.experiment
            );
            return Err(DataError::Invalid { path: path.join("manifest.json"), line: 1, message });
        }
        if let Some(tests) = &tests {
            tests.attach_to(&mut manifest);
        }
        runs.push(SavedRun::new(round, manifest, path, None));
    }
    Ok(runs)
}

/// Selects the runs of one round that have the prevailing conditions, and describes the others.
fn with_same_conditions(runs: Vec<SavedRun<'_>>, round: u32) -> (Vec<SavedRun<'_>>, Vec<LeftOut>) {
    let prevailing = Conditions::prevailing(runs.iter().map(|run| &run.manifest));
    let mut groups: BTreeMap<Conditions, Vec<SavedRun<'_>>> = BTreeMap::new();
    for run in runs {
        groups.entry(Conditions::of(&run.manifest)).or_default().push(run);
    }
    let Some((conditions, chosen)) = prevailing.and_then(|conditions| groups.remove_entry(&conditions)) else {
        return (Vec::new(), Vec::new());
    };
    let mut left_out = Vec::new();
    for (other_conditions, runs) in &groups {
        left_out.push(LeftOut::Runs {
            round,
            quorums: runs.iter().map(|run| run.manifest.quorum).collect(),
            chosen: chosen.iter().map(|run| run.manifest.quorum).collect(),
            difference: other_conditions.difference(&conditions),
        });
    }
    (chosen, left_out)
}
