//! Finds the saved files whose values have changed, and withholds them from the analysis.
//!
//! A file of a run is unchanged if it matches its checksum, either as it is or after it has been parsed and written again.
//! The second test accepts whatever a spreadsheet or a formatter does to it. Logs are not compared.

use std::path::{Path, PathBuf};

use serde::Serialize;

use super::files::has_saved_values;
use super::own_files::RESULT_FILES;
use super::{Checksums, DataError, LISTINGS_FILE, RunData};
use crate::model::NodeId;

/// The files that a run may lack, so that adding one would change it.
const OPTIONAL_FILES: [&str; 4] = ["reads.csv", "faults.csv", "failover.json", LISTINGS_FILE];

/// A file of a run that has changed since labctl saved it.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Contradiction {
    /// The file, relative to the run directory.
    pub file: String,
    /// Always null, because a checksum covers a whole file.
    #[cfg_attr(feature = "schema", schemars(range(min = 1)))]
    line: Option<u64>,
    /// The node, if the file is its dump.
    pub node: Option<NodeId>,
    /// Always null, like `line`.
    key: Option<String>,
    /// A description of the problem.
    message: String,
}

impl Contradiction {
    pub fn new(file: &Path) -> Self {
        let node = file.file_stem().and_then(|stem| stem.to_str()?.parse().ok());
        let message = "the file does not match its checksum".to_owned();
        Self { file: file.display().to_string(), line: None, node, key: None, message }
    }
}

impl RunData {
    /// Records the changed files of a run that has just been parsed from `folder`.
    pub(super) fn compare_with_checksums(&mut self, folder: &Path) -> Result<(), DataError> {
        let recorded = Checksums::read(folder);
        let mut changed = with_other_bytes(folder, &recorded);
        if changed.is_empty() {
            return Ok(());
        }
        let copy = tempfile::tempdir().map_err(DataError::io(&std::env::temp_dir(), "create a temporary folder"))?;
        let rewritten = self.write_files(copy.path())?;
        changed.retain(|name| !recorded.has_same_file(&rewritten, name));
        if changed.iter().any(|name| name == "arrivals.csv") {
            self.sort_arrivals();
        }
        changed.retain(|name| !recorded.has_same_rows(&rewritten, name));
        self.contradictions = changed.iter().map(|name| Contradiction::new(name)).collect();
        Ok(())
    }

    /// Discards the contents of the changed files. Returns false if every metric depends on one of them.
    pub(super) fn discard_changed(&mut self) -> bool {
        let mut is_usable = true;
        for Contradiction { file, node, .. } in &self.contradictions {
            match (file.as_str(), node) {
                (file, Some(node)) if file.starts_with("at-last-ack") => drop(self.at_last_ack.remove(node)),
                (_, Some(node)) => drop(self.settled.remove(node)),
                ("replication.csv" | "arrivals.csv", _) => {
                    self.replication.clear();
                    self.arrivals.clear();
                }
                ("reads.csv", _) => self.reads.clear(),
                ("failover.json", _) => self.failover = None,
                (LISTINGS_FILE, _) => self.logs.clear(),
                _ => is_usable = false,
            }
        }
        is_usable
    }
}

/// The files that were edited, removed or added, including those that were only reformatted.
fn with_other_bytes(run: &Path, recorded: &Checksums) -> Vec<PathBuf> {
    if recorded.is_empty() {
        return Vec::new();
    }
    let mut names = Vec::from_iter(recorded.names().filter(|name| !name.starts_with("logs")).cloned());
    names.extend(OPTIONAL_FILES.map(PathBuf::from).into_iter().filter(|name| run.join(name).exists()));
    names.sort();
    names.dedup();
    names.retain(|name| !recorded.matches(run, name));
    names
}

/// The changed files of a run, which need not be readable.
pub(super) fn changed_in_run(run: &Path) -> Vec<PathBuf> {
    let mut names = with_other_bytes(run, &Checksums::read(run));
    if !names.is_empty()
        && let Ok(parsed) = RunData::read_files(run)
    {
        names = parsed.contradictions.into_iter().map(|changed| changed.file.into()).collect();
    }
    names.iter().map(|name| run.join(name)).collect()
}

pub(super) fn is_changed_result(file: &Path) -> bool {
    matches!(has_saved_values(file), Ok(Some(false)))
}

/// The changed files among the test results, the grade and the earlier lab in `folder`.
pub(super) fn changed_results(folder: &Path) -> Vec<PathBuf> {
    RESULT_FILES.iter().map(|name| folder.join(name)).filter(|file| is_changed_result(file)).collect()
}
