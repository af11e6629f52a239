//! `integration-tests.json`, which is next to an experiment's runs so that repeating a run does not replace it.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use super::changes::is_changed_result;
use super::files::{read_json, replace_json};
use super::own_files::TESTS_FILE;
use super::{Conditions, DataError, DataFolder, IntegrationTests, Manifest, OneKey, read};
use crate::model::{NodeVersion, Project, Quorum};

/// The integration tests of one experiment.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ExperimentTests {
    pub tests: IntegrationTests,
    /// The saved form of [`IntegrationTests::one_key`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    one_key: Option<OneKey>,
    /// The run that preceded the tests. The results apply to every run with the same conditions and code.
    after_run: Manifest,
    /// The version of the user's node that was tested.
    #[serde(flatten)]
    pub version: NodeVersion,
}

impl ExperimentTests {
    pub(super) fn path(folder: &DataFolder) -> PathBuf {
        folder.path().join(TESTS_FILE)
    }

    /// Returns `None` if the file does not exist, or has changed since it was saved.
    pub fn read(folder: &DataFolder) -> Result<Option<Self>, DataError> {
        let path = Self::path(folder);
        if !path.exists() || is_changed_result(&path) {
            return Ok(None);
        }
        let mut saved: Self = read_json(&path)?;
        saved.tests.one_key = saved.one_key;
        Ok(Some(saved))
    }

    /// The run that preceded the tests, with the version that was tested.
    pub fn tested_run(&self) -> Manifest {
        let mut run = self.after_run.clone();
        run.project = Some(Project { version: self.version.clone(), ..Project::default() });
        run
    }

    pub fn apply_to(&self, conditions: &Conditions) -> bool {
        Conditions::of(&self.after_run) == *conditions
    }

    pub fn apply_to_run(&self, run: &Manifest) -> bool {
        self.apply_to(&Conditions::of(run)) && self.tested_code_of(run)
    }

    /// Adds the results to the manifest of a run to which they apply.
    pub(super) fn attach_to(&self, run: &mut Manifest) {
        if self.apply_to_run(run) {
            run.integration_tests = Some(self.tests.clone());
        }
    }

    fn tested_code_of(&self, run: &Manifest) -> bool {
        let (tested, measured) = (&self.version, run.node_version());
        let (earlier, later) =
            if run.started < self.after_run.started { (measured, tested) } else { (tested, measured) };
        later.conflict_with(earlier).is_none()
    }

    /// Saves the results of tests that followed the run at `quorum`.
    pub fn save(folder: &DataFolder, quorum: Quorum, tests: &IntegrationTests) -> Result<(), DataError> {
        Self::new(tests, read::manifest(&folder.run(quorum))?).write(folder)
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
                return Self::new(tests, manifest.clone()).write(folder);
            }
        }
        Ok(())
    }

    fn new(tests: &IntegrationTests, run: Manifest) -> Self {
        Self {
            tests: tests.clone(),
            one_key: tests.one_key,
            version: run.node_version().clone(),
            after_run: Manifest { integration_tests: None, project: None, ..run },
        }
    }

    fn write(&self, folder: &DataFolder) -> Result<(), DataError> {
        replace_json(&Self::path(folder), self)
    }
}
