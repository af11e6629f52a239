//! `grade.json`, the results of the conformance checks on the code that an experiment's runs measured.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use super::files::{read_json, replace_json};
use super::own_files::GRADE_FILE;
use super::{Conditions, DataError, DataFolder, Manifest, TestOutcome};
use crate::config::CheckName;
use crate::model::NodeVersion;

/// The results of all conformance checks. Their texts contain no credentials and no absolute paths.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SavedGrade {
    /// `None` if a check that affects the score is inconclusive.
    pub score: Option<Points>,
    pub checks: Vec<GradedCheck>,
    /// The ways in which the graded configuration differs from the assignment.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub notes: Vec<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Points {
    pub earned: u32,
    pub possible: u32,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct GradedCheck {
    pub check: CheckName,
    pub requirement: String,
    /// If false, the check is advisory and cannot fail the node.
    pub is_required: bool,
    pub outcome: TestOutcome,
    /// The points that a pass earns.
    pub weight: u32,
    /// The observations that failed the check, or the reason that it has no verdict, as sentences. Empty after a pass.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub evidence: String,
}

/// The file identifies the graded code without a manifest, whose command line may contain absolute paths.
#[derive(Serialize, Deserialize)]
struct GradeFile {
    #[serde(flatten)]
    grade: SavedGrade,
    /// [`Conditions::sha256`] of the first round. labctl 0.6 saved [`Manifest::shared_config_sha256`].
    config_sha256: String,
    #[serde(flatten)]
    version: NodeVersion,
    /// When the last run before the checks began.
    last_run_started: Option<String>,
}

impl SavedGrade {
    /// Reads the grade in `folder`, if there is one that describes all `runs`. These start with a run of the first round.
    pub(super) fn read(folder: &DataFolder, runs: &[&Manifest]) -> Result<Option<Self>, DataError> {
        let path = path(folder);
        if !path.exists() {
            return Ok(None);
        }
        let file: GradeFile =
            read_json(&path).map_err(|error| error.with_remedy("delete the file, and run `labctl report`"))?;
        let has_same_config = runs.first().is_some_and(|run| {
            [Conditions::of(run).sha256(), run.shared_config_sha256()].contains(&file.config_sha256)
        });
        Ok(if has_same_config && runs.iter().all(|run| file.is_of_code_in(run)) { Some(file.grade) } else { None })
    }

    /// Saves the grade of the code that `runs` measured. These start with a run of the first round.
    pub fn save(self, folder: &DataFolder, runs: &[&Manifest]) -> Result<(), DataError> {
        let (Some(first), Some(last)) = (runs.first(), runs.iter().max_by_key(|run| &run.started)) else {
            return Err(DataError::Missing { path: folder.path().to_owned(), what: "there are no runs here".into() });
        };
        let file = GradeFile {
            grade: self,
            config_sha256: Conditions::of(first).sha256(),
            version: last.node_version().clone(),
            last_run_started: last.started.clone(),
        };
        replace_json(&path(folder), &file)
    }
}

impl GradeFile {
    /// Without fingerprints, any later run may have measured other code.
    fn is_of_code_in(&self, run: &Manifest) -> bool {
        if run.started.is_some() && run.started <= self.last_run_started {
            return self.version.conflict_with(run.node_version()).is_none();
        }
        let are_known = self.version.fingerprint.is_some() && run.fingerprint().is_some();
        are_known && run.node_version().conflict_with(&self.version).is_none()
    }
}

fn path(folder: &DataFolder) -> PathBuf {
    folder.path().join(GRADE_FILE)
}
