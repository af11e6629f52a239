//! Distinguishes the files that labctl wrote in a run directory from the user's files.

use std::fs;
use std::io::ErrorKind;
use std::path::Path;

use super::{Checksums, DataError, LISTINGS_FILE, read};
use crate::model::NodeId;

/// A run's directory and its subdirectories.
pub(super) const RUN_FOLDERS: [&str; 3] = ["", "at-last-ack", "logs"];
/// The file in `logs/` that lists the logs of the run.
pub(super) const LOG_INDEX: &str = ".index";
/// The integration tests of an experiment, next to its runs.
pub(super) const TESTS_FILE: &str = "integration-tests.json";
/// The grade of the measured code, next to the runs.
pub(super) const GRADE_FILE: &str = "grade.json";
/// The earlier lab with which the report compares the runs, next to them.
pub(super) const BEFORE_FILE: &str = "before.json";
pub(super) const RESULT_FILES: [&str; 3] = [TESTS_FILE, GRADE_FILE, BEFORE_FILE];

/// The logs of earlier releases, besides those of the nodes and proxies.
const EARLIER_LOGS: [&str; 3] = ["adapter", "leader-info", "members"];

/// The files and folders of a run that labctl writes, besides the nodes' dumps.
const OWN_NAMES: [&str; 14] = [
    Checksums::FILE,
    "manifest.json",
    "writes.csv",
    "reads.csv",
    "history.csv",
    "guarantees.json",
    "replication.csv",
    "arrivals.csv",
    "faults.csv",
    "failover.json",
    "forecast.csv",
    LISTINGS_FILE,
    "at-last-ack",
    "logs",
];

/// Lists the files in a run directory that labctl did not write, or returns `None` if the path does not exist. Fails if
/// the path is not a run directory.
pub(super) fn foreign_in_run(path: &Path) -> Result<Option<Vec<String>>, DataError> {
    let io = DataError::io(path, "inspect");
    let occupied = |what| DataError::Occupied { path: path.to_owned(), what };
    match fs::symlink_metadata(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(io(error)),
        Ok(found) if !found.is_dir() => return Err(occupied("the path is not a folder")),
        Ok(_) => {}
    }
    let mut names = Vec::new();
    let mut is_empty = true;
    let log_index = fs::read_to_string(path.join("logs").join(LOG_INDEX)).ok();
    for folder in RUN_FOLDERS {
        let inner = path.join(folder);
        // Skip paths that cannot be listed as a directory.
        let Ok(entries) = fs::read_dir(&inner) else { continue };
        for entry in entries {
            let name = entry.map_err(io)?.file_name().to_string_lossy().into_owned();
            if is_file_manager_metadata(&name) {
                continue;
            }
            is_empty = false;
            let is_own = match folder {
                "" => OWN_NAMES.contains(&name.as_str()) || is_dump(&name),
                "logs" => is_log(&name, log_index.as_deref()),
                _ => is_dump(&name),
            };
            if !is_own {
                names.push(Path::new(folder).join(name).display().to_string());
            }
        }
    }
    // A damaged run is still recognized if either its writes or its manifest remain.
    if !is_empty && !path.join("writes.csv").is_file() && read::manifest(path).is_err() {
        return Err(occupied("the folder contains unrelated files"));
    }
    names.sort();
    Ok(Some(names))
}

/// Whether a file manager creates a file of this name when it merely displays or copies a directory.
pub(super) fn is_file_manager_metadata(name: &str) -> bool {
    [".DS_Store", ".localized", ".directory", "Thumbs.db", "desktop.ini"].contains(&name) || name.starts_with("._")
}

fn is_dump(name: &str) -> bool {
    name.strip_suffix(".json").is_some_and(|node| node.parse::<NodeId>().is_ok())
}

fn is_log(name: &str, index: Option<&str>) -> bool {
    if let Some(index) = index {
        return name == LOG_INDEX || index.lines().any(|listed| listed == name);
    }
    // Earlier releases wrote no index, and only these logs.
    let Some(source) = name.strip_suffix(".log") else { return false };
    source.parse::<NodeId>().is_ok() || source.starts_with("link-") || EARLIER_LOGS.contains(&source)
}
