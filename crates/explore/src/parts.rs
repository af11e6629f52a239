//! Parts of an exploration, each made by itself, perhaps on another machine: which points a part has, and how all become one.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::results::{PointConditions, PointRow, ResultsFile};
use labctl_core::data::DataError;
use labctl_core::model::{Shard, sha256};

/// `points-3-of-8`, and what follows.
#[must_use]
pub fn part_file(shard: Shard, extension: &str) -> String {
    format!("points-{}-of-{}{extension}", shard.number, shard.of)
}

/// The part whose facts a file of this name has.
fn part_of_file(name: &str) -> Option<Shard> {
    name.strip_prefix("points-")?.strip_suffix(".json")?.replacen("-of-", "/", 1).parse().ok()
}

/// Of which exploration a part is: two parts belong together if these are equal.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PartFacts {
    pub labctl_version: String,
    experiment: String,
    /// All points, and the SHA-256 of their conditions.
    points: usize,
    grid_sha256: String,
    /// The first seed, and how many follow it.
    seed: u64,
    seeds: u64,
}

/// Why parts do not become one.
#[derive(Debug, thiserror::Error)]
pub enum MergeError {
    /// Not all points are there yet.
    #[error("{0}")]
    Missing(String),
    /// A part is of something else, or there is none at all.
    #[error("{0}")]
    Foreign(String),
    #[error(transparent)]
    Data(#[from] DataError),
}

impl PartFacts {
    /// Of an exploration of these points.
    ///
    /// # Errors
    /// When a configuration cannot be written as JSON.
    pub fn of(points: &[PointConditions]) -> serde_json::Result<Self> {
        let first = points.first();
        Ok(Self {
            labctl_version: env!("CARGO_PKG_VERSION").to_owned(),
            experiment: first.map(|point| point.experiment.clone()).unwrap_or_default(),
            points: points.len(),
            grid_sha256: sha256(&serde_json::to_vec(points)?),
            seed: first.map_or(0, |point| point.seed),
            seeds: first.map_or(0, |point| point.seeds),
        })
    }

    /// Writes them beside the points of a part, unless they are there.
    ///
    /// # Errors
    /// [`MergeError::Foreign`] if the part that lies there is of another exploration.
    pub fn write(&self, folder: &Path, shard: Shard) -> Result<(), MergeError> {
        let path = folder.join(part_file(shard, ".json"));
        if path.exists() {
            return match read(&path)? == *self {
                true => Ok(()),
                false => Err(foreign(&path, "choose another folder with --out")),
            };
        }
        let text = serde_json::to_string_pretty(self).unwrap_or_default() + "\n";
        fs::create_dir_all(folder).and_then(|()| fs::write(&path, text)).map_err(io(&path, "write"))
    }
}

fn io(path: &Path, action: &'static str) -> impl FnOnce(std::io::Error) -> MergeError {
    let path = path.to_owned();
    move |source| DataError::Io { path, action, source }.into()
}

fn read(path: &Path) -> Result<PartFacts, MergeError> {
    let bytes = fs::read(path).map_err(io(path, "read"))?;
    let invalid = |error: serde_json::Error| {
        let (line, message) = (error.line() as u64, format!("this is no part of an exploration: {error}"));
        DataError::Invalid { path: path.to_owned(), line, message }.into()
    };
    serde_json::from_slice(&bytes).map_err(invalid)
}

fn foreign(path: &Path, advice: &str) -> MergeError {
    let what = "it is of another grid, other seeds or another labctl than this one";
    MergeError::Foreign(format!("{}: {what}; {advice}", path.display()))
}

/// All points in their order, from the parts that lie in a folder.
///
/// # Errors
/// [`MergeError`]; a part that is not there, or not whole, is named.
pub fn merged(folder: &Path) -> Result<Vec<PointRow>, MergeError> {
    let mut parts: BTreeMap<u32, (Shard, PathBuf)> = BTreeMap::new();
    for entry in fs::read_dir(folder).map_err(io(folder, "read"))? {
        let name = entry.map_err(io(folder, "read"))?.file_name();
        if let Some(shard) = name.to_str().and_then(part_of_file) {
            parts.insert(shard.number, (shard, folder.join(name)));
        }
    }
    let Some((first, first_path)) = parts.values().next().cloned() else {
        let what = "there is no part of an exploration here; `labctl explore --shard 1/8` makes the first of eight";
        return Err(MergeError::Foreign(format!("{}: {what}", folder.display())));
    };
    let facts = read(&first_path)?;
    for (shard, path) in parts.values() {
        if shard.of != first.of || read(path)? != facts {
            return Err(foreign(
                path,
                &format!("compare it with {}, and take the wrong one away", first_path.display()),
            ));
        }
    }
    let mut rows = Vec::new();
    let mut missing = Vec::new();
    for shard in (1..=first.of).map(|number| Shard { number, ..first }) {
        let all = (0..facts.points).filter(|index| shard.has(*index)).count();
        let found = match parts.contains_key(&shard.number) {
            true => ResultsFile::read(&folder.join(part_file(shard, ".csv")))?,
            false => Vec::new(),
        };
        if found.len() < all {
            missing.push(format!("part {}/{} has {} of its {all} points", shard.number, shard.of, found.len()));
        }
        rows.push(found.into_iter());
    }
    if !missing.is_empty() {
        return Err(MergeError::Missing(format!("{}: {}", folder.display(), missing.join("; "))));
    }
    let parts = rows.len();
    Ok((0..facts.points).filter_map(|index| rows[index % parts].next()).collect())
}

#[cfg(test)]
#[expect(clippy::unwrap_used, reason = "a test may panic")]
mod tests {
    use super::*;

    #[test]
    fn parts_are_found_by_their_names() {
        let shard: Shard = "3/8".parse().unwrap();
        assert_eq!(part_file(shard, ".csv"), "points-3-of-8.csv");
        assert_eq!(part_of_file("points-3-of-8.json"), Some(shard));
        assert_eq!(part_of_file("points.csv"), None);
    }
}
