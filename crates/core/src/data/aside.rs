//! What lies in the place of new runs or a new report. What may not be lost of it is set aside: whole, in a folder `aside.1`,
//! `aside.2`, ... where it lay.

use std::fs;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::staging::sync_folder;
use super::{DataError, entries, read};
use crate::config::ExperimentName;
use crate::model::NodeId;

/// What the names of these folders begin with. No experiment can have such a name.
pub(super) const PREFIX: &str = "aside.";

/// The file that says what a folder holds. What has none was not set aside by labctl.
const NOTE: &str = "aside.json";

/// How far below a data folder something may have been set aside: in `EXPERIMENT/rounds/2`.
const LEVELS: u32 = 3;

#[derive(Debug, Serialize, Deserialize)]
struct Note {
    /// When, RFC 3339 UTC.
    set_aside: String,
    /// What it is, and how it differs from what took its place.
    what: String,
    /// What labctl had written of it: files and folders here.
    written_by_labctl: Vec<PathBuf>,
}

/// Something to set aside.
#[derive(Debug, Clone, Copy)]
pub struct Earlier<'a> {
    pub folder: &'a Path,
    /// Files and folders, relative to that folder.
    pub names: &'a [PathBuf],
    pub is_own: bool,
    /// What it is, and how it differs from what takes its place.
    pub what: &'a str,
}

impl Earlier<'_> {
    /// Moves it into a new folder beside it; returns that folder. If that fails, everything is where it was.
    pub fn set_aside(self) -> Result<PathBuf, DataError> {
        const ACTION: &str = "set aside";
        let to = free_name(self.folder);
        let note = Note {
            set_aside: Timestamp::now().strftime("%FT%TZ").to_string(),
            what: self.what.to_owned(),
            written_by_labctl: if self.is_own { self.names.to_vec() } else { Vec::new() },
        };
        fs::create_dir(&to).map_err(DataError::io(&to, ACTION))?;
        let text = serde_json::to_vec_pretty(&note).map_err(io::Error::from);
        text.and_then(|text| fs::write(to.join(NOTE), text)).map_err(DataError::io(&to, ACTION))?;
        let moved = self.names.iter().try_for_each(|name| {
            let (from, to) = (self.folder.join(name), to.join(name));
            let parent = to.parent().unwrap_or(&to);
            fs::create_dir_all(parent).and_then(|()| fs::rename(&from, &to)).map_err(DataError::io(&from, ACTION))
        });
        if moved.is_err() {
            self.put_back(&to);
        }
        moved?;
        sync_folder(&to).and_then(|()| sync_folder(self.folder)).map_err(DataError::io(self.folder, ACTION))?;
        Ok(to)
    }

    /// Undoes a part of [`Self::set_aside`]. What cannot be put back stays in the folder, whose note names it.
    pub(super) fn put_back(self, from: &Path) {
        for name in self.names {
            let _ = fs::rename(from.join(name), self.folder.join(name));
        }
        if self.names.iter().all(|name| !from.join(name).exists()) {
            // An empty folder that stays does no harm.
            let _ = fs::remove_dir_all(from);
        }
    }
}

/// Where the next thing that is set aside in a folder goes.
pub(super) fn free_name(folder: &Path) -> PathBuf {
    let named = |i: u32| folder.join(format!("{PREFIX}{i}"));
    (1..).map(named).find(|path| fs::symlink_metadata(path).is_err()).unwrap_or_else(|| named(0))
}

#[derive(Debug, Serialize)]
pub struct SetAside {
    #[serde(serialize_with = "as_text")]
    pub path: PathBuf,
    pub bytes: u64,
    /// When it was set aside, RFC 3339 UTC.
    pub set_aside: String,
    /// What it is, and how it differs from what took its place.
    pub what: String,
    pub foreign_files: Vec<String>,
}

fn as_text<S: serde::Serializer>(path: &Path, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_str(&path.display())
}

impl SetAside {
    /// Everything that was set aside in a folder of runs or reports, or in that of an experiment or a round in it, by path.
    pub fn list(root: &Path) -> Result<Vec<Self>, DataError> {
        let mut found = Self::list_within(root, LEVELS)?;
        found.sort_by(|a, b| a.path.cmp(&b.path));
        Ok(found)
    }

    fn list_within(folder: &Path, levels: u32) -> Result<Vec<Self>, DataError> {
        let mut found = Vec::new();
        for entry in entries(folder)? {
            let entry = entry?;
            let name = entry.file_name().to_string_lossy().into_owned();
            // No links: what lies elsewhere is not labctl's to remove.
            if !entry.file_type().map_err(DataError::io(folder, "list"))?.is_dir() {
                continue;
            }
            if name.starts_with(PREFIX) {
                found.extend(Self::read(&entry.path())?);
            } else if name.starts_with('W') {
                found.extend(Self::read_single(&entry.path(), &name)?);
            } else if levels > 0 && (name.parse::<ExperimentName>().is_ok() || name.parse::<u32>().is_ok()) {
                found.extend(Self::list_within(&entry.path(), levels - 1)?);
            }
        }
        Ok(found)
    }

    /// `None` if labctl has not made the folder.
    fn read(path: &Path) -> Result<Option<Self>, DataError> {
        let note = fs::read(path.join(NOTE)).ok().and_then(|text| serde_json::from_slice::<Note>(&text).ok());
        let Some(note) = note else { return Ok(None) };
        let io = DataError::io(path, "list");
        let mut foreign_files = Vec::new();
        for entry in fs::read_dir(path).map_err(io)? {
            let name = entry.map_err(io)?.file_name();
            let is_own = name == NOTE || note.written_by_labctl.iter().any(|own| own.starts_with(&name));
            foreign_files.extend((!is_own).then(|| name.to_string_lossy().into_owned()));
        }
        for name in &note.written_by_labctl {
            // A report's files are no folders, and what is no run any more is the user's.
            if path.join(name).is_dir() {
                let within = foreign_in_run(&path.join(name)).unwrap_or_else(|_| Some(vec![String::new()]));
                foreign_files.extend(within.into_iter().flatten().map(|file| name.join(file).display().to_string()));
            }
        }
        let bytes = size(path).map_err(io)?;
        let Note { set_aside, what, .. } = note;
        Ok(Some(Self { path: path.to_owned(), bytes, set_aside, what, foreign_files }))
    }

    /// A single run as labctl 0.1 set it aside, such as `W3.aside-1`; `None` if it is none.
    fn read_single(path: &Path, name: &str) -> Result<Option<Self>, DataError> {
        let quorum = name.split_once(".aside-").filter(|(_, number)| number.parse::<u32>().is_ok());
        let manifest = quorum.and_then(|(quorum, _)| {
            read::manifest(path).ok().filter(|manifest| format!("W{}", manifest.quorum) == quorum)
        });
        let Some(manifest) = manifest else { return Ok(None) };
        let io = DataError::io(path, "look at");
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

    /// Removes it with all that it holds. What cannot be removed is still listed.
    pub fn remove(&self) -> Result<(), DataError> {
        let remove = || {
            for entry in fs::read_dir(&self.path)? {
                let entry = entry?;
                match entry.file_type()?.is_dir() {
                    true => fs::remove_dir_all(entry.path())?,
                    // The note last: it says what the folder holds.
                    false if entry.file_name() == NOTE => {}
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

/// The files and folders of a run that labctl writes, besides the nodes' dumps.
const OWN_NAMES: [&str; 10] = [
    "manifest.json",
    "writes.csv",
    "reads.csv",
    "replication.csv",
    "arrivals.csv",
    "faults.csv",
    "failover.json",
    "forecast.csv",
    "at-last-ack",
    "logs",
];

/// What a run's folder holds that labctl did not write; `None` if there is no such folder. An error if it is no folder, or
/// holds no run.
pub(super) fn foreign_in_run(path: &Path) -> Result<Option<Vec<String>>, DataError> {
    let io = DataError::io(path, "look at");
    let occupied = |what| DataError::Occupied { path: path.to_owned(), what };
    match fs::symlink_metadata(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(io(error)),
        Ok(found) if !found.is_dir() => return Err(occupied("this is no folder")),
        Ok(_) => {}
    }
    let mut names = Vec::new();
    let mut is_empty = true;
    for (folder, is_own) in [("", is_own as fn(&str) -> bool), ("at-last-ack", is_dump), ("logs", is_log)] {
        let inner = path.join(folder);
        // What is no folder, or cannot be listed, is not labctl's.
        let Ok(entries) = fs::read_dir(&inner) else { continue };
        for entry in entries {
            is_empty = false;
            let name = entry.map_err(io)?.file_name().to_string_lossy().into_owned();
            if !is_own(&name) {
                names.push(Path::new(folder).join(name).display().to_string());
            }
        }
    }
    // Of a damaged run one of the two is left.
    if !is_empty && !path.join("writes.csv").is_file() && read::manifest(path).is_err() {
        return Err(occupied("this folder holds something else"));
    }
    names.sort();
    Ok(Some(names))
}

/// Why what lies in a run's place is to be kept when a new run comes there; `None` if there is nothing, or a whole run of
/// labctl's own files.
pub(super) fn why_kept(path: &Path) -> Result<Option<String>, DataError> {
    let Some(foreign) = foreign_in_run(path)? else { return Ok(None) };
    if !foreign.is_empty() {
        return Ok(Some(format!("holds {}, which labctl did not write", foreign.join(", "))));
    }
    let is_damaged = path.join("writes.csv").exists() && read::manifest(path).is_err();
    Ok(is_damaged.then(|| "is damaged: its manifest.json cannot be read".to_owned()))
}

fn is_own(name: &str) -> bool {
    OWN_NAMES.contains(&name) || is_dump(name)
}

fn is_dump(name: &str) -> bool {
    name.strip_suffix(".json").is_some_and(|node| node.parse::<NodeId>().is_ok())
}

/// Nodes and proxies have logs, and what a system says of itself at the end is one, too.
fn is_log(name: &str) -> bool {
    Path::new(name).extension().is_some_and(|extension| extension == "log")
}
