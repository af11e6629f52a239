//! Writes a run directory atomically.

use std::borrow::{Borrow, Cow};
use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, BufWriter, Write};
use std::path::{Path, PathBuf};

use serde::Serialize;
use tempfile::TempDir;

use super::aside::{ArchiveRequest, next_archive_path};
use super::own_files::{LOG_INDEX, foreign_in_run};
use super::staging;
use super::{
    ArrivalRow, Checksums, DataError, FaultRow, HistoryRow, LISTINGS, LISTINGS_FILE, Manifest, ReadRow, ReplicationRow,
    RunData, Snapshot, WriteRow, at_once, read,
};
use crate::model::{Columns, Project};
use crate::output::{folder_of, sync_folder};
use crate::platform::exchange;

/// The tables whose saved order cannot be restored by sorting.
const TABLES_WITH_TIES: [&str; 4] = ["arrivals.csv", "reads.csv", "history.csv", "faults.csv"];

impl RunData {
    /// Saves the run to `path`, atomically replacing any previous run. If the previous run is damaged, edited or
    /// contains files that labctl did not write, it is archived and its new path is returned. On failure, the previous run is
    /// preserved.
    pub fn save(&self, path: &Path) -> Result<Option<PathBuf>, DataError> {
        self.stage(path)?.put_in_place()
    }

    /// Writes the run to a hidden staging directory next to `path`.
    pub fn stage(&self, path: &Path) -> Result<StagedRun, DataError> {
        fs::create_dir_all(folder_of(path)).map_err(DataError::io(path, "create its parent folder"))?;
        let folder = staging::create_next_to(path).map_err(DataError::io(path, "create a staging folder"))?;
        let mut run = Cow::Borrowed(self);
        if !self.manifest.config.system.settings.secrets().is_empty() {
            run.to_mut().remove_credentials();
        }
        run.write_files(folder.path())?;
        Ok(StagedRun { folder, path: path.to_owned() })
    }

    pub(super) fn write_files(&self, folder: &Path) -> Result<Checksums, DataError> {
        write_manifest(folder, &self.manifest)?;
        write_csv::<WriteRow>(&folder.join("writes.csv"), self.writes.iter())?;
        if self.manifest.capabilities().trace {
            let (replication, arrivals) = at_once(
                || write_csv::<ReplicationRow>(&folder.join("replication.csv"), self.replication.iter()),
                || write_csv::<ArrivalRow>(&folder.join("arrivals.csv"), self.arrivals.iter()),
            );
            replication.and(arrivals)?;
        }
        if !self.reads.is_empty() {
            write_csv::<ReadRow>(&folder.join("reads.csv"), self.reads.iter())?;
        }
        if self.manifest.config.clients.has_reads() {
            write_csv::<HistoryRow>(&folder.join("history.csv"), self.history.rows.iter())?;
            write_json(&folder.join("guarantees.json"), &self.history.documented)?;
        }
        if !self.faults.is_empty() {
            write_csv::<FaultRow>(&folder.join("faults.csv"), self.faults.iter())?;
        }
        if let Some(failover) = &self.failover {
            write_json(&folder.join("failover.json"), failover)?;
        }
        write_snapshot(folder, &self.settled)?;
        write_snapshot(&folder.join("at-last-ack"), &self.at_last_ack)?;
        self.write_logs(folder)?;
        let mut checksums = Checksums::default();
        checksums.add_existing(folder, Path::new("")).map_err(DataError::io(folder, "list"))?;
        for table in TABLES_WITH_TIES.into_iter().filter(|table| folder.join(table).exists()) {
            checksums.add_rows(folder, table).map_err(DataError::io(&folder.join(table), "read"))?;
        }
        write_with(&folder.join(Checksums::FILE), |file| file.write_all(checksums.text().as_bytes()))?;
        sync(folder)?;
        Ok(checksums)
    }

    fn write_logs(&self, folder: &Path) -> Result<(), DataError> {
        let logs = folder.join("logs");
        make_folder(&logs)?;
        let mut listings = BTreeMap::new();
        let mut index = String::new();
        for (name, log) in &self.logs {
            if LISTINGS.contains(&name.as_str()) {
                listings.insert(name, String::from_utf8_lossy(log));
            } else {
                write_with(&logs.join(format!("{name}.log")), |file| file.write_all(log))?;
                index += &format!("{name}.log\n");
            }
        }
        if !listings.is_empty() {
            write_json(&folder.join(LISTINGS_FILE), &listings)?;
        }
        write_with(&logs.join(LOG_INDEX), |file| file.write_all(index.as_bytes()))?;
        sync(&logs)
    }
}

/// A run that has been written but not yet moved to its final path. Dropping it deletes the files.
#[derive(Debug)]
pub struct StagedRun {
    folder: TempDir,
    path: PathBuf,
}

impl StagedRun {
    /// Moves the run to its final path. A previous run is handled as in [`RunData::save`].
    pub fn put_in_place(&self) -> Result<Option<PathBuf>, DataError> {
        let path = &self.path;
        let archive_reason = archive_reason(path)?;
        let name = [PathBuf::from(path.file_name().unwrap_or_default())];
        let what = format!("{} {}", name[0].display(), archive_reason.as_deref().unwrap_or_default());
        let earlier = ArchiveRequest { folder: folder_of(path), names: &name, is_own: true, what: &what };
        let kept = if archive_reason.is_some() { Some(earlier.set_aside()?) } else { None };
        replace(self.folder.path(), path).map_err(|source| {
            kept.iter().for_each(|kept| earlier.put_back(kept));
            DataError::io(path, "put the finished run in place")(source)
        })?;
        sync(folder_of(path))?;
        Ok(kept.map(|kept| kept.join(&name[0])))
    }

    /// Keeps a run that could not take the place of the earlier results, in an archive of its own. Returns that archive.
    pub fn keep_aside(self) -> Result<PathBuf, DataError> {
        let archive = next_archive_path(folder_of(&self.path), None);
        let names = [PathBuf::from(self.path.file_name().unwrap_or_default())];
        make_folder(&archive)?;
        fs::rename(self.folder.path(), archive.join(&names[0])).map_err(DataError::io(&archive, "keep the run"))?;
        let what = format!("{}: a new run; the earlier results could not be moved", names[0].display());
        ArchiveRequest { folder: &archive, names: &names, is_own: true, what: &what }.create(&archive, &[])?;
        Ok(archive)
    }
}

/// The reason to archive the run at `path` instead of replacing it. Returns `None` if the run does not exist, or is
/// as labctl wrote it.
pub(super) fn archive_reason(path: &Path) -> Result<Option<String>, DataError> {
    let Some(foreign) = foreign_in_run(path)? else { return Ok(None) };
    if !foreign.is_empty() {
        return Ok(Some(format!("contains {}, which labctl did not write", foreign.join(", "))));
    }
    if path.join("writes.csv").exists() && read::manifest(path).is_err() {
        return Ok(Some("is damaged: its manifest.json cannot be read".to_owned()));
    }
    let checksums = Checksums::read(path);
    if checksums.is_empty() {
        let may_be_edited = path.join("writes.csv").exists() && !is_in_saved_form(path);
        return Ok(may_be_edited.then(|| "has no checksums, and may have been edited".to_owned()));
    }
    let edited: Vec<_> = checksums.edited(path).map(|name| name.to_string_lossy()).collect();
    Ok(if edited.is_empty() { None } else { Some(format!("has edits in {}", edited.join(", "))) })
}

/// Whether saving the run again would produce the same files. For a run without checksums, this detects added columns and
/// sorted or reformatted rows.
fn is_in_saved_form(path: &Path) -> bool {
    let (Ok(run), Ok(copy)) = (RunData::read_files(path), tempfile::tempdir()) else { return false };
    // Most logs are not loaded, so the copy has another index.
    run.write_files(copy.path()).is_ok_and(|checksums| checksums.edited(path).all(|name| name.starts_with("logs")))
}

fn write_manifest(folder: &Path, manifest: &Manifest) -> Result<(), DataError> {
    #[derive(Serialize)]
    struct WithProject<'a> {
        #[serde(flatten)]
        manifest: &'a Manifest,
        #[serde(skip_serializing_if = "Option::is_none")]
        project: Option<&'a Project>,
    }
    write_json(&folder.join("manifest.json"), &WithProject { manifest, project: manifest.project.as_ref() })
}

fn write_snapshot(folder: &Path, snapshot: &Snapshot) -> Result<(), DataError> {
    make_folder(folder)?;
    snapshot.iter().try_for_each(|(node, dump)| write_json(&folder.join(format!("{node}.json")), dump))?;
    sync(folder)
}

fn sync(path: &Path) -> Result<(), DataError> {
    sync_folder(path).map_err(DataError::io(path, "sync the folder"))
}

fn make_folder(folder: &Path) -> Result<(), DataError> {
    fs::create_dir_all(folder).map_err(DataError::io(folder, "create the folder"))
}

fn write_json<T: Serialize>(path: &Path, value: &T) -> Result<(), DataError> {
    write_with(path, |file| {
        serde_json::to_writer_pretty(&mut *file, value)?;
        file.write_all(b"\n")
    })
}

fn write_csv<T: Serialize + Columns>(
    path: &Path,
    rows: impl ExactSizeIterator<Item: Borrow<T>>,
) -> Result<(), DataError> {
    write_with(path, |file| {
        // The header is derived from the first row, so that unused optional columns are omitted.
        let mut csv = csv::WriterBuilder::new().has_headers(rows.len() > 0).from_writer(file);
        if rows.len() == 0 {
            csv.write_record(T::COLUMNS)?;
        }
        for row in rows {
            csv.serialize(row.borrow())?;
        }
        csv.flush()
    })
}

/// Creates a file, writes its contents and syncs it to disk.
fn write_with(
    path: &Path,
    write_contents: impl FnOnce(&mut BufWriter<File>) -> io::Result<()>,
) -> Result<(), DataError> {
    let write = || {
        let mut file = BufWriter::new(File::create(path)?);
        write_contents(&mut file)?;
        file.into_inner().map_err(io::IntoInnerError::into_error)?.sync_all()
    };
    write().map_err(DataError::io(path, "write"))
}

/// Moves `staged` to `path`. If possible, an existing `path` is exchanged atomically and is later removed with the
/// staging directory.
fn replace(staged: &Path, path: &Path) -> io::Result<()> {
    if !path.exists() {
        return fs::rename(staged, path);
    }
    if exchange(staged, path)? {
        return Ok(());
    }
    let backup = staging::backup_path(staged);
    fs::rename(path, &backup)?;
    fs::rename(staged, path).inspect_err(|_| {
        // Roll back. If this also fails, the original error is still the one to report.
        let _ = fs::rename(&backup, path);
    })?;
    fs::remove_dir_all(&backup)
}
