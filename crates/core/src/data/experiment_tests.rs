//! `integration-tests.json`, which is next to an experiment's runs so that repeating a run does not replace it.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use super::files::read_json;
use super::own_files::TESTS_FILE;
use super::versions::without_added_files;
use super::{Checksums, Conditions, DataError, DataFolder, IntegrationTests, Manifest, read, save_integration_tests};
use crate::model::{Fingerprint, Project, Quorum};
use crate::output;

/// The result of the `one-key` check on a user's node: several concurrent writes to one key at W = 1. The assignment does
/// not require convergence, so this result explains divergence and is not one of the tests.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum OneKey {
    /// Every follower ended with the leader's value.
    Converged,
    /// A follower ended with another value, although writes to different keys reached every follower.
    Diverged,
    /// A request failed, or the followers do not receive every write.
    Inconclusive,
}

/// The integration tests of one experiment.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ExperimentTests {
    pub tests: IntegrationTests,
    /// Absent for labnode, and for results of labctl 0.2.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub one_key: Option<OneKey>,
    /// The run that preceded the tests. The results apply to every run with the same conditions and code.
    after_run: Manifest,
    /// The user's code that was tested.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fingerprint: Option<Fingerprint>,
}

impl ExperimentTests {
    pub(super) fn path(folder: &DataFolder) -> PathBuf {
        folder.path().join(TESTS_FILE)
    }

    /// Returns `None` if the file does not exist.
    pub fn read(folder: &DataFolder) -> Result<Option<Self>, DataError> {
        let path = Self::path(folder);
        if path.exists() { read_json(&path).map(Some) } else { Ok(None) }
    }

    /// The run that preceded the tests, with the fingerprint of the tested code.
    pub fn tested_run(&self) -> Manifest {
        let mut run = self.after_run.clone();
        run.set_project(Some(Project { fingerprint: self.fingerprint.clone(), ..Project::default() }));
        run
    }

    pub fn apply_to(&self, conditions: &Conditions) -> bool {
        Conditions::of(&self.after_run) == *conditions
    }

    pub fn apply_to_run(&self, run: &Manifest) -> bool {
        self.apply_to(&Conditions::of(run)) && self.tested_code_of(run)
    }

    fn tested_code_of(&self, run: &Manifest) -> bool {
        let (Some(tested), Some(measured)) = (&self.fingerprint, run.fingerprint()) else { return true };
        let earlier = if run.started < self.after_run.started { measured } else { tested };
        without_added_files(tested.changed_files(measured), earlier).is_empty()
    }

    /// Saves the results of tests that followed the run at `quorum`.
    pub fn save(
        folder: &DataFolder,
        quorum: Quorum,
        tests: &IntegrationTests,
        one_key: Option<OneKey>,
    ) -> Result<(), DataError> {
        let run = folder.run(quorum);
        Self::new(tests, one_key, read::manifest(&run)?).write(folder)?;
        // A resumed run may have been edited, and rewriting its manifest could lose the edit.
        if Checksums::read(&run).edited(&run).any(|name| name.ends_with("manifest.json")) {
            return Ok(());
        }
        // Programs written for labctl 0.2 read the results from the last run's manifest.
        save_integration_tests(&run, tests)
    }

    /// Creates the file from results that exist only in a run's manifest, as in the data of labctl 0.2. Call this before
    /// a run is replaced.
    pub fn adopt_from_runs(folder: &DataFolder) -> Result<(), DataError> {
        if Self::path(folder).exists() {
            return Ok(());
        }
        let mut manifests = folder.manifests();
        manifests.sort_by(|a, b| a.started.cmp(&b.started));
        for manifest in manifests.iter().rev() {
            if let Some(tests) = &manifest.integration_tests {
                return Self::new(tests, None, manifest.clone()).write(folder);
            }
        }
        Ok(())
    }

    fn new(tests: &IntegrationTests, one_key: Option<OneKey>, run: Manifest) -> Self {
        let fingerprint = run.fingerprint().cloned();
        Self { tests: tests.clone(), one_key, fingerprint, after_run: Manifest { integration_tests: None, ..run } }
    }

    fn write(&self, folder: &DataFolder) -> Result<(), DataError> {
        let path = Self::path(folder);
        let io = DataError::io(&path, "write");
        let text = serde_json::to_string_pretty(self).map_err(|error| io(error.into()))? + "\n";
        output::write(&path, text.as_bytes()).map_err(|error| io(error.into()))
    }
}
