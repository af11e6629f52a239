//! Archives runs and reports that would otherwise be overwritten. Archives are subdirectories named `aside.1`,
//! `aside.2` and so on.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::changes::changed_results;
use super::own_files::{foreign_in_run, is_file_manager_metadata};
use super::{ARCHIVE_PREFIX, Checksums, DataError, entries, read};
use crate::config::ExperimentName;
use crate::output::sync_folder;
use crate::paths::resolve;

/// The archive's metadata file. A directory without this file was not created by labctl.
const METADATA_FILE: &str = "aside.json";

/// Keeps the archive out of any Git repository that contains it.
const GIT_IGNORE_FILE: &str = ".gitignore";

const ACTION: &str = "archive";

/// The maximum depth of an archive's parent within the data directory, as in `EXPERIMENT/rounds/2`.
const SEARCH_DEPTH: u32 = 3;

#[derive(Debug, Serialize, Deserialize)]
struct Metadata {
    /// The time of archiving (RFC 3339, UTC).
    set_aside: String,
    /// A description of the contents and why they were archived.
    what: String,
    /// The archived files and directories that labctl created.
    written_by_labctl: Vec<PathBuf>,
}

impl Metadata {
    fn read(archive: &Path) -> Option<Self> {
        serde_json::from_slice(&fs::read(archive.join(METADATA_FILE)).ok()?).ok()
    }
}

/// Files and directories to archive.
#[derive(Debug, Clone, Copy)]
pub struct ArchiveRequest<'a> {
    pub folder: &'a Path,
    /// Paths relative to `folder`.
    pub names: &'a [PathBuf],
    pub is_own: bool,
    /// A description of the contents and why they are being archived.
    pub what: &'a str,
}

impl ArchiveRequest<'_> {
    /// Moves the files into a new archive and returns its path. If a move fails, the earlier moves are rolled back.
    pub fn set_aside(self) -> Result<PathBuf, DataError> {
        let to = next_archive_path(self.folder, None);
        self.move_to(&to, &[]).inspect_err(|_| self.put_back(&to))?;
        Ok(to)
    }

    /// Moves the files that `archive` still lacks, so that it also completes an interrupted move. The names in `edited` are
    /// recorded as the user's files.
    pub(super) fn move_to(self, archive: &Path, edited: &[PathBuf]) -> Result<(), DataError> {
        if Metadata::read(archive).is_none() {
            self.create(archive, edited)?;
        }
        self.transfer(archive, relocate)
    }

    /// Copies regular files into a new archive, so that they and any links to them stay in place.
    pub fn copy_aside(self, edited: &[PathBuf]) -> Result<PathBuf, DataError> {
        let to = next_archive_path(self.folder, None);
        self.create(&to, edited)
            .and_then(|()| self.transfer(&to, copy))
            .inspect_err(|_| drop(fs::remove_dir_all(&to)))?;
        Ok(to)
    }

    /// Creates an archive that contains only the metadata and the checksums of labctl's own files.
    pub(super) fn create(self, to: &Path, edited: &[PathBuf]) -> Result<(), DataError> {
        let own = self.names.iter().filter(|name| self.is_own && !edited.contains(name));
        let metadata = Metadata {
            set_aside: Timestamp::now().strftime("%FT%TZ").to_string(),
            what: self.what.to_owned(),
            written_by_labctl: own.cloned().collect(),
        };
        let mut checksums = Checksums::default();
        for name in &metadata.written_by_labctl {
            checksums.add_existing(self.folder, name).map_err(DataError::io(&self.folder.join(name), ACTION))?;
        }
        let io = DataError::io(to, ACTION);
        let text = serde_json::to_vec_pretty(&metadata).map_err(|error| io(error.into()))?;
        fs::create_dir_all(to).map_err(io)?;
        // The metadata comes last, because it marks the archive as ready for its files.
        fs::write(to.join(GIT_IGNORE_FILE), "*\n")
            .and_then(|()| fs::write(to.join(Checksums::FILE), checksums.text()))
            .and_then(|()| fs::write(to.join(METADATA_FILE), text))
            .map_err(io)
    }

    fn transfer(self, archive: &Path, method: fn(&Path, &Path) -> io::Result<()>) -> Result<(), DataError> {
        for name in self.names {
            let from = self.folder.join(name);
            let to = archive.join(name);
            fs::create_dir_all(to.parent().unwrap_or(archive))
                .and_then(|()| method(&from, &to))
                .map_err(DataError::io(&from, ACTION))?;
        }
        sync_folder(archive).and_then(|()| sync_folder(self.folder)).map_err(DataError::io(self.folder, ACTION))
    }

    /// Rolls back [`Self::set_aside`]. Files that cannot be restored remain in the archive, along with its metadata.
    pub(super) fn put_back(self, from: &Path) {
        for name in self.names {
            // A file that was copied, or not moved yet, is still in place.
            if !exists(&self.folder.join(name)) {
                let _ = fs::rename(from.join(name), self.folder.join(name));
            }
        }
        if self.names.iter().all(|name| exists(&self.folder.join(name)) || !exists(&from.join(name))) {
            // A leftover empty directory is harmless.
            let _ = fs::remove_dir_all(from);
        }
    }
}

fn exists(path: &Path) -> bool {
    fs::symlink_metadata(path).is_ok()
}

/// Moves a file, unless that has been done. A link to a file and a file that is mounted into a container are copied, because
/// the user has chosen their place.
fn relocate(from: &Path, to: &Path) -> io::Result<()> {
    if !exists(from) {
        return Ok(());
    }
    if from.is_symlink() && from.is_file() {
        return copy(from, to);
    }
    match fs::rename(from, to) {
        Err(error) if error.kind() == io::ErrorKind::ResourceBusy && from.is_file() => copy(from, to),
        moved => moved,
    }
}

/// Syncs the copy, because the original is replaced next.
fn copy(from: &Path, to: &Path) -> io::Result<()> {
    fs::copy(from, to)?;
    fs::File::open(to)?.sync_all()
}

/// The first archive path in `folder` that is unused, and is not `reserved` for another archive.
pub(super) fn next_archive_path(folder: &Path, reserved: Option<&Path>) -> PathBuf {
    let reserved = reserved.and_then(resolve);
    let mut paths = (1_u32..).map(|number| folder.join(format!("{ARCHIVE_PREFIX}{number}")));
    paths.find(|path| !exists(path) && (reserved.is_none() || resolve(path) != reserved)).unwrap_or_default()
}

#[derive(Debug, Serialize)]
pub struct Archive {
    #[serde(serialize_with = "as_text")]
    pub path: PathBuf,
    pub bytes: u64,
    /// The time of archiving (RFC 3339, UTC).
    pub set_aside: String,
    /// A description of the contents and why they were archived.
    pub what: String,
    /// The files that labctl did not write, or that were edited before or after archiving.
    pub foreign_files: Vec<String>,
}

fn as_text<S: serde::Serializer>(path: &Path, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_str(&path.display())
}

impl Archive {
    /// Lists the archives in a data or report directory, including those of experiments and rounds, sorted by path.
    pub fn list(root: &Path) -> Result<Vec<Self>, DataError> {
        let mut found = Self::list_within(root, SEARCH_DEPTH)?;
        found.sort_by(|a, b| a.path.cmp(&b.path));
        Ok(found)
    }

    fn list_within(folder: &Path, levels: u32) -> Result<Vec<Self>, DataError> {
        let mut found = Vec::new();
        for entry in entries(folder)? {
            let entry = entry?;
            let name = entry.file_name().to_string_lossy().into_owned();
            // Skip symbolic links, because labctl must not remove files outside this directory.
            if !entry.file_type().map_err(DataError::io(folder, "list"))?.is_dir() {
                continue;
            }
            if name.starts_with(ARCHIVE_PREFIX) {
                found.extend(Self::read(&entry.path())?);
            } else if name.starts_with('W') {
                found.extend(Self::read_legacy(&entry.path(), &name)?);
            } else if levels > 0 && (name.parse::<ExperimentName>().is_ok() || name.parse::<u32>().is_ok()) {
                found.extend(Self::list_within(&entry.path(), levels - 1)?);
            }
        }
        Ok(found)
    }

    /// Returns `None` if labctl did not create the directory.
    fn read(path: &Path) -> Result<Option<Self>, DataError> {
        let Some(metadata) = Metadata::read(path) else { return Ok(None) };
        let io = DataError::io(path, "list");
        let mut foreign_files = Vec::new();
        for entry in fs::read_dir(path).map_err(io)? {
            let name = entry.map_err(io)?.file_name();
            let is_own = name == METADATA_FILE
                || name == Checksums::FILE
                || name == GIT_IGNORE_FILE
                || is_file_manager_metadata(&name.to_string_lossy())
                || metadata.written_by_labctl.iter().any(|own| own.starts_with(&name));
            foreign_files.extend((!is_own).then(|| name.to_string_lossy().into_owned()));
        }
        for name in &metadata.written_by_labctl {
            // Only runs are directories. A directory that no longer contains a run is treated as the user's.
            let run = path.join(name);
            if run.is_dir() {
                let within = foreign_in_run(&run).unwrap_or_else(|_| Some(vec![String::new()]));
                foreign_files
                    .extend(Checksums::read(&run).edited(&run).map(|file| name.join(file).display().to_string()));
                foreign_files.extend(within.into_iter().flatten().map(|file| name.join(file).display().to_string()));
            }
        }
        foreign_files.extend(Checksums::read(path).edited(path).map(|name| name.display().to_string()));
        foreign_files
            .extend(changed_results(path).iter().filter_map(|file| Some(file.file_name()?.display().to_string())));
        foreign_files.sort();
        foreign_files.dedup();
        let bytes = size(path).map_err(io)?;
        let Metadata { set_aside, what, .. } = metadata;
        Ok(Some(Self { path: path.to_owned(), bytes, set_aside, what, foreign_files }))
    }

    /// Reads a single-run archive in the format of labctl 0.1, such as `W3.aside-1`. Returns `None` for any other
    /// directory.
    fn read_legacy(path: &Path, name: &str) -> Result<Option<Self>, DataError> {
        let quorum = name.split_once(".aside-").filter(|(_, number)| number.parse::<u32>().is_ok());
        let manifest = quorum.and_then(|(quorum, _)| {
            read::manifest(path).ok().filter(|manifest| format!("W{}", manifest.quorum) == quorum)
        });
        let Some(manifest) = manifest else { return Ok(None) };
        let io = DataError::io(path, "inspect");
        let changed = fs::metadata(path).and_then(|folder| folder.modified()).map_err(io)?;
        let changed =
            Timestamp::try_from(changed).map_or_else(|_| String::new(), |time| time.strftime("%FT%TZ").to_string());
        Ok(Some(Self {
            path: path.to_owned(),
            bytes: size(path).map_err(io)?,
            set_aside: changed,
            what: format!("W = {} of {}", manifest.quorum, manifest.experiment),
            foreign_files: foreign_in_run(path)?.unwrap_or_default(),
        }))
    }

    /// Deletes the archive. After a partial failure, [`Self::list`] still finds it.
    pub fn remove(&self) -> Result<(), DataError> {
        let remove = || {
            for entry in fs::read_dir(&self.path)? {
                let entry = entry?;
                match entry.file_type()?.is_dir() {
                    true => fs::remove_dir_all(entry.path())?,
                    // Delete the metadata last, because it identifies the directory as an archive.
                    false if entry.file_name() == METADATA_FILE => {}
                    false => fs::remove_file(entry.path())?,
                }
            }
            fs::remove_dir_all(&self.path)
        };
        remove().map_err(DataError::io(&self.path, "remove"))
    }
}

fn size(folder: &Path) -> io::Result<u64> {
    let mut bytes = 0;
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        let found = entry.metadata()?;
        bytes += if found.is_dir() { size(&entry.path())? } else { found.len() };
    }
    Ok(bytes)
}
