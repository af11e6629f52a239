//! Writes the files of a report, and archives an earlier report that could not be rendered again.

use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use serde::Deserialize;
use serde_json::Value;

use crate::ReportError;
use labctl_core::config::ExperimentName;
use labctl_core::data::{ArchiveRequest, Checksums, Conditions, Manifest, sha256_of_text};
use labctl_core::input::{MIB, read_file};
use labctl_core::model::sha256;
use labctl_core::output::{self, OutputError};

/// labctl writes no larger file.
const MAX_FILE_BYTES: u64 = 256 * MIB;

const RELEASE: &str = env!("CARGO_PKG_VERSION");

/// How the report in a directory differs from a new one.
#[derive(Debug, PartialEq, Eq)]
pub enum ReportComparison {
    /// All files are equal, apart from their line endings.
    Reproduced,
    /// These files differ both from the new report and from their checksums.
    Edited(Vec<PathBuf>),
    /// The directory has no file of a report.
    Absent,
    /// The files differ, and there are no checksums to show who changed them.
    Unrecorded,
    /// These files were written, but are missing, as in a clone that ignores them.
    Incomplete(Vec<PathBuf>),
    /// The files are as another release wrote them.
    OtherRelease,
    /// The files are as labctl wrote them, from other inputs.
    OutOfDate,
}

pub(crate) fn compare(folder: &Path, files: &[(&str, Vec<u8>)]) -> ReportComparison {
    let mut differing = Vec::new();
    for (name, content) in files {
        let text: Vec<u8> = content.iter().copied().filter(|byte| *byte != b'\r').collect();
        if sha256_of_text(&folder.join(name)) != Some(sha256(&text)) {
            differing.push(Path::new(name));
        }
    }
    let recorded = Checksums::read(folder);
    let listed = differing.iter().filter(|name| recorded.lists(name) && !recorded.matches(folder, name));
    let (edited, missing): (Vec<_>, Vec<_>) = listed.map(|name| folder.join(name)).partition(|file| file.exists());
    if differing.is_empty() {
        ReportComparison::Reproduced
    } else if !edited.is_empty() {
        ReportComparison::Edited(edited)
    } else if !files.iter().any(|(name, _)| folder.join(name).exists()) {
        ReportComparison::Absent
    } else if recorded.is_empty() {
        ReportComparison::Unrecorded
    } else if !missing.is_empty() {
        ReportComparison::Incomplete(missing)
    } else if recorded.release.as_deref() != Some(RELEASE) {
        ReportComparison::OtherRelease
    } else {
        ReportComparison::OutOfDate
    }
}

/// Writes files to `folder`, creating it if necessary. No file is replaced until all new files have been written.
///
/// # Errors
/// Returns [`ReportError::Io`]. The files are then unchanged.
pub fn write_all(folder: &Path, files: &[(&str, &[u8])]) -> Result<(), ReportError> {
    Ok(output::write_all(files.iter().map(|(name, content)| (folder.join(name), *content)))?)
}

/// Like [`write_all`], for files that a user may edit. If a file has changed since labctl wrote it, the previous files
/// are archived, and the archive's directory is returned.
///
/// # Errors
/// As [`write_all`], and [`ReportError::Data`].
pub fn write_pages(folder: &Path, files: &[(&str, &[u8])]) -> Result<Option<PathBuf>, ReportError> {
    replace(folder, files, &[], None)
}

/// Like [`write_pages`], but also removes the files named in `absent`. `archive_reason` forces an archive even if no file
/// was edited.
pub(crate) fn replace(
    folder: &Path,
    files: &[(&str, &[u8])],
    absent: &[&str],
    archive_reason: Option<String>,
) -> Result<Option<PathBuf>, ReportError> {
    let previous = PreviousFiles::inspect(folder, files, absent);
    let reasons: Vec<String> = archive_reason.into_iter().chain(previous.describe_edits()).collect();
    let mut archive = None;
    if !reasons.is_empty() {
        let request = ArchiveRequest { folder, names: &previous.names, is_own: true, what: &reasons.join("; ") };
        archive = Some(request.copy_aside(&previous.edited)?);
    }
    let mut checksums = Checksums::default();
    checksums.release = Some(RELEASE.to_owned());
    for (name, content) in files {
        checksums.add(name, content);
    }
    write_all(folder, &[files, &[(Checksums::FILE, checksums.text().as_bytes())]].concat())?;
    absent.iter().try_for_each(|name| remove_obsolete(&folder.join(name)))?;
    Ok(archive)
}

fn remove_obsolete(path: &Path) -> Result<(), ReportError> {
    match fs::remove_file(path) {
        Err(source) if source.kind() != ErrorKind::NotFound => {
            Err(ReportError::Io { path: path.to_owned(), action: "remove the obsolete file", source })
        }
        _ => Ok(()),
    }
}

impl From<OutputError> for ReportError {
    fn from(error: OutputError) -> Self {
        let (OutputError::Io { path, .. } | OutputError::Input { path, .. }) = &error;
        Self::Io { path: path.clone(), action: "write", source: error.into() }
    }
}

/// The existing files that a new report would replace or remove.
struct PreviousFiles {
    names: Vec<PathBuf>,
    /// The files for which there is no proof that labctl wrote their content.
    edited: Vec<PathBuf>,
    has_checksums: bool,
}

impl PreviousFiles {
    fn inspect(folder: &Path, files: &[(&str, &[u8])], absent: &[&str]) -> Self {
        let recorded = Checksums::read(folder);
        let mut previous = Self { names: Vec::new(), edited: Vec::new(), has_checksums: !recorded.is_empty() };
        let replaced = files.iter().map(|(name, content)| (*name, Some(*content)));
        for (name, new_content) in replaced.chain(absent.iter().map(|name| (*name, None))) {
            let path = folder.join(name);
            if !path.is_file() || output::is_stream(&path) {
                continue;
            }
            let is_unchanged = recorded.matches(folder, Path::new(name))
                || read_file(&path, MAX_FILE_BYTES).is_ok_and(|content| new_content == Some(&content));
            previous.names.push(name.into());
            if !is_unchanged {
                previous.edited.push(name.into());
            }
        }
        previous
    }

    fn describe_edits(&self) -> Option<String> {
        let names: Vec<_> = self.edited.iter().map(|name| name.to_string_lossy()).collect();
        match (names.is_empty(), self.has_checksums) {
            (true, _) => None,
            (false, true) => Some(format!("edited report: {}", names.join(", "))),
            (false, false) => Some("files from an earlier labctl version or another program".to_owned()),
        }
    }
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
    fn read(folder: &Path) -> Option<Self> {
        serde_json::from_slice(&read_file(&folder.join("summary.json"), MAX_FILE_BYTES).ok()?).ok()
    }

    /// Older releases recorded no manifests.
    fn manifests(&self) -> impl Iterator<Item = Manifest> {
        // Going through text reuses the parser that loads manifests, where `from_value` would compile a second one.
        self.runs.iter().filter_map(|run| serde_json::from_str(&run.manifest.to_string()).ok())
    }

    fn conditions(&self) -> Option<Conditions> {
        self.manifests().next().as_ref().map(Conditions::of)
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

/// Describes the report in `folder` if its experiment or conditions differ from those in `summary`. Its data
/// are elsewhere, or were archived without it.
pub(crate) fn other_conditions(folder: &Path, summary: &str) -> Option<String> {
    let earlier = SavedSummary::read(folder)?;
    let difference = earlier.difference(&serde_json::from_str(summary).ok()?)?;
    Some(format!("report on {}: {difference}", earlier.experiment))
}

/// Whether the report in `folder` shows one of these runs.
pub fn shows_any(folder: &Path, runs: &[Manifest]) -> bool {
    let Some(summary) = SavedSummary::read(folder) else { return false };
    let mut shown = summary.manifests();
    shown.any(|shown| {
        runs.iter().any(|run| run.started == shown.started && Conditions::of(run) == Conditions::of(&shown))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_file_that_contradicts_its_checksum_is_edited() {
        let folder = tempfile::tempdir().unwrap();
        let folder = folder.path();
        let with_page = |page: &str| compare(folder, &[("page", page.into()), ("table", b"1\n".into())]);
        assert_eq!(with_page("old"), ReportComparison::Absent);
        write_pages(folder, &[("page", b"old"), ("table", b"1\n")]).unwrap();
        fs::write(folder.join("table"), "1\r\n").unwrap();
        assert_eq!(with_page("old"), ReportComparison::Reproduced);
        assert_eq!(with_page("new"), ReportComparison::OutOfDate);
        let record = folder.join(Checksums::FILE);
        fs::write(&record, fs::read_to_string(&record).unwrap().replace(RELEASE, "0.1.0")).unwrap();
        assert_eq!(with_page("new"), ReportComparison::OtherRelease);
        fs::remove_file(folder.join("table")).unwrap();
        assert_eq!(with_page("old"), ReportComparison::Incomplete(vec![folder.join("table")]));
        fs::write(folder.join("page"), "forged").unwrap();
        assert_eq!(with_page("new"), ReportComparison::Edited(vec![folder.join("page")]));
        fs::remove_file(record).unwrap();
        assert_eq!(with_page("new"), ReportComparison::Unrecorded);
    }
}
