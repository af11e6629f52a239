//! Writes report files atomically, and archives an earlier report instead of overwriting it.

use std::fs;
use std::io::{self, ErrorKind, Write as _};
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

use serde::Deserialize;
use serde_json::Value;
use tempfile::NamedTempFile;

use super::ReportError;
use labctl_core::config::ExperimentName;
use labctl_core::data::{ArchiveRequest, Conditions, DataError, Manifest, sync_folder};

/// Writes files to `folder`, creating it if necessary. No file is replaced until all new files have been written.
///
/// # Errors
/// Returns [`ReportError::Io`]. Each file is then either complete or unchanged.
pub fn write_all(folder: &Path, files: &[(&str, &[u8])]) -> Result<(), ReportError> {
    let staged = stage(folder, files)?;
    commit(folder, staged)
}

/// Writes a report and removes the files named in `absent`. `summary` is the new `summary.json`. Returns the archive
/// directory if the previous report was archived.
///
/// # Errors
/// As [`write_all`], and [`ReportError::SetAside`].
pub(super) fn write_report(
    folder: &Path,
    files: &[(&str, &[u8])],
    absent: &[&str],
    summary: &str,
) -> Result<Option<PathBuf>, ReportError> {
    let staged = stage(folder, files)?;
    let names = files.iter().map(|(name, _)| name).chain(absent);
    let names = names.filter(|name| fs::symlink_metadata(folder.join(name)).is_ok()).map(PathBuf::from);
    let aside = set_aside(folder, &names.collect::<Vec<_>>(), summary)?;
    for path in absent.iter().map(|name| folder.join(name)) {
        match fs::remove_file(&path) {
            Err(error) if error.kind() != ErrorKind::NotFound => {
                return Err(io_error(&path, "remove the obsolete file")(error));
            }
            _ => {}
        }
    }
    commit(folder, staged)?;
    Ok(aside)
}

fn io_error(path: &Path, action: &'static str) -> impl FnOnce(io::Error) -> ReportError {
    let path = path.to_owned();
    move |source| ReportError::Io { path, action, source }
}

/// Writes each file to a temporary file in the destination directory.
fn stage(folder: &Path, files: &[(&str, &[u8])]) -> Result<Vec<(NamedTempFile, PathBuf)>, ReportError> {
    fs::create_dir_all(folder).map_err(io_error(folder, "create the directory"))?;
    let write = |name: &str, content: &[u8]| {
        let mut file = tempfile::Builder::new()
            .prefix(&format!(".{name}-"))
            .permissions(fs::Permissions::from_mode(0o644))
            .tempfile_in(folder)?;
        file.write_all(content)?;
        file.as_file().sync_all()?;
        Ok(file)
    };
    let stage = |(name, content): &(&str, &[u8])| {
        let path = folder.join(name);
        Ok((write(name, content).map_err(io_error(&path, "write"))?, path))
    };
    files.iter().map(stage).collect()
}

fn commit(folder: &Path, staged: Vec<(NamedTempFile, PathBuf)>) -> Result<(), ReportError> {
    for (file, path) in staged {
        file.persist(&path).map_err(|error| io_error(&path, "write")(error.error))?;
    }
    sync_folder(folder).map_err(io_error(folder, "sync the directory"))
}

/// The parts of `summary.json` that identify a report's experiment.
#[derive(Deserialize)]
struct SavedSummary {
    experiment: ExperimentName,
    runs: Vec<SavedRun>,
}

#[derive(Deserialize)]
struct SavedRun {
    #[serde(default)]
    manifest: Value,
}

impl SavedSummary {
    /// Returns the conditions of the runs, or `None` if an older labctl did not record them.
    fn conditions(&self) -> Option<Conditions> {
        let manifest = self.runs.first()?.manifest.clone();
        serde_json::from_value::<Manifest>(manifest).ok().as_ref().map(Conditions::of)
    }

    /// Describes how the conditions differ from another report's. Returns `None` if they are the same.
    fn difference(&self, other: &Self) -> Option<String> {
        if self.experiment != other.experiment {
            return Some(format!("experiment {} instead of {}", self.experiment, other.experiment));
        }
        match (self.conditions(), other.conditions()) {
            (Some(ours), Some(others)) => Some(ours.difference(&others)).filter(|difference| !difference.is_empty()),
            _ => Some("written by another labctl version".to_owned()),
        }
    }
}

/// Archives the existing files in `names` and returns their new location. A report on the same experiment and
/// conditions is not archived, because it can be rendered again. `summary` is the new `summary.json`.
fn set_aside(folder: &Path, names: &[PathBuf], summary: &str) -> Result<Option<PathBuf>, DataError> {
    // A file that does not parse was not written by labctl.
    let read = |summary: &str| serde_json::from_str::<SavedSummary>(summary).ok();
    let Some(new) = read(summary).filter(|_| !names.is_empty()) else { return Ok(None) };
    let earlier = fs::read_to_string(folder.join("summary.json")).ok().and_then(|text| read(&text));
    let what = match &earlier {
        Some(earlier) => match earlier.difference(&new) {
            Some(difference) => format!("report on {}: {difference}", earlier.experiment),
            None => return Ok(None),
        },
        None => "files not written by labctl".to_owned(),
    };
    ArchiveRequest { folder, names, is_own: earlier.is_some(), what: &what }.set_aside().map(Some)
}
