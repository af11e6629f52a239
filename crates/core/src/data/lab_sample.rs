//! The measurements by which two labs are compared. `before.json` has those of the earlier lab.

use std::fs;
use std::io::ErrorKind;
use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use super::files::{invalid, read_json, replace_json};
use super::own_files::BEFORE_FILE;
use super::{DataError, DataFolder, IntegrationTest, Manifest, Points, TestOutcome, Usability};
use crate::model::{NodeVersion, Project, Quorum, TIME_LIMIT, TimeSpan};

const REMEDY: &str = "run `labctl report` with `--before DIR` or `--no-before`";

/// One lab's measurements. Unlike the results of a comparison, they still apply after the other lab's runs are repeated.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct LabSample {
    /// The manifest of its first run.
    manifest: Manifest,
    #[serde(flatten)]
    version: NodeVersion,
    /// The runs of every round.
    pub runs: Vec<RunSample>,
    /// Empty in a file of labctl 0.6.
    #[serde(default)]
    pub quorums: Vec<QuorumSample>,
    #[serde(default)]
    pub marks: Marks,
}

/// The grade and the integration tests of a lab. Empty in a file of labctl 0.6.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Marks {
    /// `None` if the lab was not graded, or got no score.
    pub score: Option<Points>,
    pub tests: Vec<(IntegrationTest, TestOutcome)>,
}

/// What the analysis of the lab found at one W, over all rounds.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct QuorumSample {
    pub quorum: Quorum,
    pub failed_writes: u64,
    /// Whether the machine was busy or stalled, even if the latencies remain usable.
    pub was_busy: bool,
    pub usability: Usability,
}

/// The measurements of one run that a comparison of two labs needs.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RunSample {
    pub quorum: Quorum,
    /// The latencies of the acknowledged writes, by write. Empty if a fault interrupted writes, which biases them.
    pub latencies_us: Vec<TimeSpan>,
    /// The final values that were compared with the leader's. Empty if the run has no verdict on them.
    pub keys: Vec<KeyGroup>,
}

/// The keys that had the same numbers of compared and of divergent follower values.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyGroup {
    pub keys: u32,
    pub compared: u16,
    pub divergent: u16,
}

impl LabSample {
    pub fn new(first_run: &Manifest, runs: Vec<RunSample>, quorums: Vec<QuorumSample>, marks: Marks) -> Self {
        // The command line may contain the paths of the user's machine.
        let manifest = Manifest { argv: Vec::new(), integration_tests: None, ..first_run.clone() };
        Self { version: first_run.node_version().clone(), manifest, runs, quorums, marks }
    }

    /// The manifest of the first run, with the version of its node.
    pub fn first_run(&self) -> Manifest {
        let project = Project { version: self.version.clone(), ..Project::default() };
        Manifest { project: Some(project), config: self.manifest.config.masked(), ..self.manifest.clone() }
    }

    /// The earlier lab of the runs in `folder`, if one was saved.
    pub(super) fn read_earlier(folder: &DataFolder) -> Result<Option<Self>, DataError> {
        let path = path(folder);
        if !path.exists() {
            return Ok(None);
        }
        let lab: Self = read_json(&path).map_err(|error| error.with_remedy(REMEDY))?;
        if !lab.runs.iter().all(RunSample::is_valid) {
            return Err(invalid(&path, 1, "a latency or a count is out of range").with_remedy(REMEDY));
        }
        Ok(Some(lab))
    }

    pub fn save_as_earlier(&self, folder: &DataFolder) -> Result<(), DataError> {
        replace_json(&replaceable_path(folder)?, self)
    }

    pub fn remove_earlier(folder: &DataFolder) -> Result<(), DataError> {
        match fs::remove_file(replaceable_path(folder)?) {
            Err(error) if error.kind() != ErrorKind::NotFound => Err(DataError::io(&path(folder), "remove")(error)),
            _ => Ok(()),
        }
    }
}

impl RunSample {
    fn is_valid(&self) -> bool {
        self.latencies_us.iter().all(|latency| *latency <= TIME_LIMIT)
            && self.keys.iter().all(|group| group.keys > 0 && group.compared > 0 && group.divergent <= group.compared)
    }
}

fn path(folder: &DataFolder) -> PathBuf {
    folder.path().join(BEFORE_FILE)
}

/// Fails if the file is the user's. A file of labctl is recognized by a field, so that a damaged one can be replaced.
fn replaceable_path(folder: &DataFolder) -> Result<PathBuf, DataError> {
    let path = path(folder);
    if fs::read(&path).is_ok_and(|bytes| !String::from_utf8_lossy(&bytes).contains("\"labctl_version\"")) {
        return Err(invalid(&path, 1, "labctl did not write this file; move it elsewhere"));
    }
    Ok(path)
}
