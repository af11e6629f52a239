//! Puts finished files in place, and sets aside an earlier report that they would replace.

use std::fs;
use std::io::{self, ErrorKind, Write as _};
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

use serde::Deserialize;
use serde_json::Value;
use tempfile::NamedTempFile;

use super::ReportError;
use labctl_core::config::ExperimentName;
use labctl_core::data::{Conditions, DataError, Earlier, Manifest, sync_folder};

/// Writes files into `folder`, which is made if need be. None is replaced before all of them are whole.
///
/// # Errors
/// [`ReportError::Io`]; every file is either whole or as it was before.
pub fn write_all(folder: &Path, files: &[(&str, &[u8])]) -> Result<(), ReportError> {
    let staged = stage(folder, files)?;
    put_in_place(folder, staged)
}

/// The same of a report whose `summary.json` is `summary`, and removes the files in `absent`, which it does not have. Returns where
/// the files of an earlier report are now, if they were set aside.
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
                return Err(failed(&path, "remove the obsolete file")(error));
            }
            _ => {}
        }
    }
    put_in_place(folder, staged)?;
    Ok(aside)
}

fn failed(path: &Path, action: &'static str) -> impl FnOnce(io::Error) -> ReportError {
    let path = path.to_owned();
    move |source| ReportError::Io { path, action, source }
}

/// Writes what are to be files of these names beside their places.
fn stage(folder: &Path, files: &[(&str, &[u8])]) -> Result<Vec<(NamedTempFile, PathBuf)>, ReportError> {
    fs::create_dir_all(folder).map_err(failed(folder, "create the directory"))?;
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
        Ok((write(name, content).map_err(failed(&path, "write"))?, path))
    };
    files.iter().map(stage).collect()
}

fn put_in_place(folder: &Path, staged: Vec<(NamedTempFile, PathBuf)>) -> Result<(), ReportError> {
    for (file, path) in staged {
        file.persist(&path).map_err(|error| failed(&path, "write")(error.error))?;
    }
    sync_folder(folder).map_err(failed(folder, "sync the directory"))
}

/// What `summary.json` says of the runs of its report.
#[derive(Deserialize)]
struct Reported {
    experiment: ExperimentName,
    runs: Vec<ReportedRun>,
}

#[derive(Deserialize)]
struct ReportedRun {
    #[serde(default)]
    manifest: Value,
}

impl Reported {
    /// The conditions that its runs have in common; `None` if it does not tell, as those of an older labctl.
    fn conditions(&self) -> Option<Conditions> {
        let manifest = self.runs.first()?.manifest.clone();
        serde_json::from_value::<Manifest>(manifest).ok().as_ref().map(Conditions::of)
    }

    /// How its runs differ from those of another report; `None` if both were made under the same conditions.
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

/// Sets aside what a new report would replace, unless it is a report on the same experiment under the same conditions: that
/// can be rendered again. `names` are the files that lie there, `summary` is the new `summary.json`. Returns where they are now.
fn set_aside(folder: &Path, names: &[PathBuf], summary: &str) -> Result<Option<PathBuf>, DataError> {
    // `None` of what is no summary of labctl's.
    let read = |summary: &str| serde_json::from_str::<Reported>(summary).ok();
    let Some(new) = read(summary).filter(|_| !names.is_empty()) else { return Ok(None) };
    let earlier = fs::read_to_string(folder.join("summary.json")).ok().and_then(|text| read(&text));
    let what = match &earlier {
        Some(earlier) => match earlier.difference(&new) {
            Some(difference) => format!("report on {}: {difference}", earlier.experiment),
            None => return Ok(None),
        },
        None => "files not written by labctl".to_owned(),
    };
    Earlier { folder, names, is_own: earlier.is_some(), what: &what }.set_aside().map(Some)
}
