//! Finds the histories that the arguments refer to.

use std::collections::{BTreeSet, VecDeque};
use std::io;
use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};
use labctl_core::input::HistoryFileError;
use labctl_text::list_of_choices;

const RECORDED: &str = "history.csv";
/// Files that accompany the history of a labctl run.
const RUN_FILES: [&str; 2] = ["manifest.json", "writes.csv"];
const LOG: &str = "jepsen.log";
/// The names of a history in the directory of a labctl, Jepsen or Maelstrom run, from the most to the least exact.
const NAMES: [&str; 5] = [RECORDED, "history.edn", "history.json", "history.txt", LOG];
const STANDARD_INPUT: &str = "-";

pub(super) struct HistoryFile {
    pub(super) path: PathBuf,
    /// Whether the file was found in a directory, instead of being named by the user.
    is_discovered: bool,
}

impl HistoryFile {
    /// Whether reading this file failed only because its run was aborted before the first operation.
    pub(super) fn is_empty_run(&self, error: &anyhow::Error) -> bool {
        match error.downcast_ref() {
            Some(HistoryFileError::Empty) => self.is_discovered,
            Some(HistoryFileError::UnknownFormat) => self.is_discovered && self.path.ends_with(LOG),
            _ => false,
        }
    }
}

/// Replaces each directory with the histories of the runs in it.
pub(super) fn find<'a>(arguments: impl Iterator<Item = &'a PathBuf>) -> anyhow::Result<Vec<HistoryFile>> {
    let mut files = Vec::new();
    for path in arguments {
        if path.as_os_str() == STANDARD_INPUT || !path.is_dir() {
            files.push(HistoryFile { path: path.clone(), is_discovered: false });
            continue;
        }
        let found = histories_below(path).with_context(|| name(path))?;
        ensure!(
            !found.is_empty(),
            "{}: neither this directory nor its subdirectories contain {}; labctl records a history only if the workload has reads",
            name(path),
            list_of_choices(NAMES)
        );
        files.extend(found.into_iter().map(|path| HistoryFile { path, is_discovered: true }));
    }
    Ok(files)
}

/// Whether labctl recorded the history, in which case every key started absent.
pub(super) fn is_labctl_run(file: &Path) -> bool {
    file.ends_with(RECORDED) && RUN_FILES.iter().all(|name| file.with_file_name(name).is_file())
}

/// The name of a file in messages.
pub(super) fn name(file: &Path) -> String {
    if file.as_os_str() == STANDARD_INPUT { "standard input".to_owned() } else { file.display().to_string() }
}

/// The message for an [empty run](HistoryFile::is_empty_run).
pub(super) fn no_operations(file: &Path) -> String {
    format!("{}: {}", name(file), HistoryFileError::Empty)
}

/// A run that was killed may have an empty history, and its operations only in the log.
fn history_in(folder: &Path) -> Option<PathBuf> {
    let files = NAMES.iter().map(|name| folder.join(name)).filter(|file| file.is_file());
    files.min_by_key(|file| file.metadata().is_ok_and(|metadata| metadata.len() == 0))
}

/// Does not look inside a run, whose `independent/` directory repeats its operations.
fn histories_below(root: &Path) -> io::Result<Vec<PathBuf>> {
    let mut files = Vec::new();
    // A link to a directory above the root leads away from the runs that the user asked for.
    let mut visited: BTreeSet<PathBuf> = root.canonicalize()?.ancestors().skip(1).map(Path::to_owned).collect();
    let mut folders = VecDeque::from([root.to_owned()]);
    while let Some(folder) = folders.pop_front() {
        if !folder.canonicalize().is_ok_and(|real| visited.insert(real)) {
            continue;
        }
        if let Some(file) = history_in(&folder) {
            files.push(file);
            continue;
        }
        let Ok(children) = subfolders(&folder) else {
            // Reading it fails again, and that error is reported without hiding the other runs.
            files.push(folder);
            continue;
        };
        for child in children {
            // Links come last, so that a run has its own name instead of `latest` or `current`.
            if child.is_symlink() { folders.push_back(child) } else { folders.push_front(child) }
        }
    }
    files.sort();
    Ok(files)
}

/// Skips hidden directories, in which labctl prepares a run.
fn subfolders(folder: &Path) -> io::Result<Vec<PathBuf>> {
    let mut folders = Vec::new();
    for entry in folder.read_dir()? {
        let entry = entry?;
        if entry.path().is_dir() && !entry.file_name().as_encoded_bytes().starts_with(b".") {
            folders.push(entry.path());
        }
    }
    folders.sort();
    Ok(folders)
}
