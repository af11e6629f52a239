//! Finds the histories that the arguments refer to.

use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};

use crate::report::number::list_of_choices;

/// The names of a history in the directory of a labctl, Jepsen or Maelstrom run, from the most to the least exact.
const NAMES: [&str; 5] = ["history.csv", "history.edn", "history.json", "history.txt", "jepsen.log"];
const STANDARD_INPUT: &str = "-";

/// Replaces each directory with its history or, if it has none, with those of its subdirectories.
pub(super) fn find<'a>(arguments: impl Iterator<Item = &'a PathBuf>) -> anyhow::Result<Vec<PathBuf>> {
    let mut files = Vec::new();
    for path in arguments {
        if path.as_os_str() == STANDARD_INPUT || !path.is_dir() {
            files.push(path.clone());
        } else if let Some(file) = history_in(path) {
            files.push(file);
        } else {
            files.extend(histories_below(path).with_context(|| name(path))?);
        }
    }
    Ok(files)
}

/// The name of a file in messages.
pub(super) fn name(file: &Path) -> String {
    if file.as_os_str() == STANDARD_INPUT { "standard input".to_owned() } else { file.display().to_string() }
}

fn history_in(folder: &Path) -> Option<PathBuf> {
    NAMES.iter().map(|name| folder.join(name)).find(|file| file.is_file())
}

fn histories_below(folder: &Path) -> anyhow::Result<Vec<PathBuf>> {
    let mut files = Vec::new();
    for entry in folder.read_dir()? {
        let entry = entry?;
        // Jepsen links `latest` to one of the other runs, and labctl prepares a run in a hidden directory.
        if entry.file_type()?.is_dir() && !entry.file_name().as_encoded_bytes().starts_with(b".") {
            files.extend(history_in(&entry.path()));
        }
    }
    ensure!(
        !files.is_empty(),
        "neither this directory nor its subdirectories contain {}; labctl records a history only if the workload has reads",
        list_of_choices(NAMES)
    );
    files.sort();
    Ok(files)
}
