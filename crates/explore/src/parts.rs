//! Names, validates and merges the shards of an exploration, which may come from different machines.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::report::Invocation;
use super::results::{PointConditions, PointRow, ResultsFile};
use labctl_core::data::DataError;
use labctl_core::model::{Shard, sha256};
use labctl_core::output;

/// A shard's file name, such as `points-3-of-8.csv`.
#[must_use]
pub fn part_file(shard: Shard, extension: &str) -> String {
    format!("points-{}-of-{}{extension}", shard.number, shard.of)
}

/// Parses the name of a shard's metadata file.
fn part_of_file(name: &str) -> Option<Shard> {
    name.strip_circumfix("points-", ".json")?.replacen("-of-", "/", 1).parse().ok()
}

/// Identifies the exploration to which a shard belongs. Shards can be merged only if this metadata is equal.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ShardMetadata {
    pub labctl_version: String,
    experiment: String,
    /// The number of points in the whole grid.
    points: usize,
    grid_sha256: String,
    /// The first of `seeds` consecutive seeds.
    seed: u64,
    seeds: u64,
}

/// The contents of a shard's JSON file.
#[derive(Serialize, Deserialize)]
struct ShardFile {
    #[serde(flatten)]
    metadata: ShardMetadata,
    /// Not compared between shards, because each machine may have its own path. Absent before labctl recorded it.
    invocation: Option<Invocation>,
}

/// The reason why shards cannot be merged.
#[derive(Debug, thiserror::Error)]
pub enum MergeError {
    /// Some points have not been simulated yet.
    #[error("{0}")]
    Missing(String),
    /// A shard belongs to a different exploration, or there are no shards.
    #[error("{0}")]
    Foreign(String),
    #[error(transparent)]
    Data(#[from] DataError),
}

impl ShardMetadata {
    /// The metadata for a grid with these points.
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

    /// Writes the shard's metadata file, unless it already exists.
    ///
    /// # Errors
    /// [`MergeError::Foreign`] if the existing file belongs to a different exploration.
    pub fn write(&self, folder: &Path, shard: Shard, invocation: Invocation) -> Result<(), MergeError> {
        let path = folder.join(part_file(shard, ".json"));
        if path.exists() {
            return match read(&path)?.metadata == *self {
                true => Ok(()),
                false => Err(foreign(&path, "choose another folder with --out")),
            };
        }
        let file = ShardFile { metadata: self.clone(), invocation: Some(invocation) };
        let text = serde_json::to_string_pretty(&file).unwrap_or_default() + "\n";
        Ok(output::write(&path, text.as_bytes()).map_err(|error| DataError::io(&path, "write")(error.into()))?)
    }
}

fn read(path: &Path) -> Result<ShardFile, MergeError> {
    let bytes = fs::read(path).map_err(DataError::io(path, "read"))?;
    let invalid = |error: serde_json::Error| {
        let (line, message) = (error.line() as u64, format!("invalid shard metadata: {error}"));
        DataError::Invalid { path: path.to_owned(), line, message }.into()
    };
    serde_json::from_slice(&bytes).map_err(invalid)
}

fn foreign(path: &Path, advice: &str) -> MergeError {
    let what = "this shard was made with different settings, different seeds or another labctl version";
    MergeError::Foreign(format!("{}: {what}; {advice}", path.display()))
}

/// Reads all shards in `folder`, and returns their points in grid order, with the options of the first shard.
///
/// # Errors
/// If a shard is missing, incomplete, unreadable or from a different exploration.
pub fn merged(folder: &Path) -> Result<(Vec<PointRow>, Option<Invocation>), MergeError> {
    let mut parts: BTreeMap<u32, (Shard, PathBuf)> = BTreeMap::new();
    for entry in fs::read_dir(folder).map_err(DataError::io(folder, "read"))? {
        let name = entry.map_err(DataError::io(folder, "read"))?.file_name();
        if let Some(shard) = name.to_str().and_then(part_of_file) {
            parts.insert(shard.number, (shard, folder.join(name)));
        }
    }
    let Some((first, first_path)) = parts.values().next().cloned() else {
        let what = "no shards found; `labctl explore --shard 1/8` creates the first of eight shards";
        return Err(MergeError::Foreign(format!("{}: {what}", folder.display())));
    };
    let ShardFile { metadata: facts, invocation } = read(&first_path)?;
    for (shard, path) in parts.values() {
        if shard.of != first.of || read(path)?.metadata != facts {
            return Err(foreign(
                path,
                &format!("compare it with {}, and remove the wrong shard", first_path.display()),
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
            missing.push(format!("shard {}/{} has {} of its {all} points", shard.number, shard.of, found.len()));
        }
        rows.push(found.into_iter());
    }
    if !missing.is_empty() {
        return Err(MergeError::Missing(format!("{}: {}", folder.display(), missing.join("; "))));
    }
    let parts = rows.len();
    Ok(((0..facts.points).filter_map(|index| rows[index % parts].next()).collect(), invocation))
}

#[cfg(test)]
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
