//! The saved form of a measurement.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use labctl_core::input::read_text;
use labctl_core::model::store::StoreModel;
use labctl_report::files::write_all;
use serde::{Deserialize, Serialize};

use crate::error::Error;
use crate::measurement::{Measurement, Round};

/// The file that holds a complete measurement. `samples.csv` repeats its samples for other tools.
pub(crate) const MEASUREMENT_FILE: &str = "measurement.json";
const SCHEMA: u32 = 1;
/// Enough for the longest run at the highest rate with the most replicas.
const MAX_BYTES: u64 = 192 << 20;

#[derive(Serialize, Deserialize)]
struct Versioned<T> {
    schema: u32,
    measurement: T,
}

impl Measurement {
    /// Saves the measurement in a new subdirectory of `parent`, named after the start time, and returns its path.
    ///
    /// # Errors
    /// If the directory or a file cannot be written.
    pub fn save(&self, parent: &Path) -> io::Result<PathBuf> {
        let json = serde_json::to_vec(&Versioned { schema: SCHEMA, measurement: self })?;
        let directory = create_unique(parent, &self.started.replace(['-', ':'], ""))?;
        write_all(&directory, &[(MEASUREMENT_FILE, &json), ("samples.csv", &self.to_csv()?)])
            .map_err(io::Error::other)?;
        Ok(directory)
    }

    /// Returns `directory` if it holds a measurement, or else its latest subdirectory that does.
    pub fn find(directory: &Path) -> Option<PathBuf> {
        let children = fs::read_dir(directory).ok()?.flatten().map(|entry| entry.path());
        let is_saved = |path: &PathBuf| path.join(MEASUREMENT_FILE).exists();
        Some(directory.to_owned()).filter(is_saved).or_else(|| children.filter(is_saved).max())
    }

    /// Reads a directory that [`Self::save`] created.
    ///
    /// # Errors
    /// If the file is missing, damaged or from a newer version.
    pub fn load(directory: &Path) -> Result<Self, Error> {
        let path = directory.join(MEASUREMENT_FILE);
        let invalid = |problem: String| Error::Invalid(format!("{}: {problem}", path.display()));
        let content = read_text(&path, MAX_BYTES).map_err(|error| invalid(error.to_string()))?;
        let Versioned::<Self> { schema, measurement } = serde_json::from_str(&content).map_err(|error| {
            invalid(format!("the file is damaged at line {}, column {}; measure again", error.line(), error.column()))
        })?;
        if schema != SCHEMA || StoreModel::named(&measurement.cluster.store).is_none() {
            return Err(invalid("the file has an unknown schema version or database type; upgrade labctl".to_owned()));
        }
        let is_valid = |round: &Round| {
            round.acknowledged_ms.len() == measurement.cluster.standbys.len()
                && round.acknowledged_ms.iter().flatten().all(|ms| *ms >= 0.0)
        };
        let has_negative_bound = measurement.earliest_ms.iter().flatten().flatten().any(|ms| *ms < 0.0);
        if measurement.rounds.is_empty() || has_negative_bound || !measurement.rounds.iter().all(is_valid) {
            return Err(invalid(
                "the file must contain at least one write, each with one non-negative time per replica; measure again"
                    .to_owned(),
            ));
        }
        Ok(measurement)
    }

    fn to_csv(&self) -> io::Result<Vec<u8>> {
        let mut writer = csv::Writer::from_writer(Vec::new());
        writer.write_record(["round", "host", "latency_ms"])?;
        for (number, round) in (1_u64..).zip(&self.rounds) {
            for (standby, ms) in self.cluster.standbys.iter().zip(&round.acknowledged_ms) {
                writer.serialize((number, &standby.label, ms))?;
            }
        }
        writer.into_inner().map_err(csv::IntoInnerError::into_error)
    }
}

/// Creates `parent/name`, with a numeric suffix if another run started in the same second.
fn create_unique(parent: &Path, name: &str) -> io::Result<PathBuf> {
    fs::create_dir_all(parent)?;
    let (mut directory, mut number) = (parent.join(name), 1);
    loop {
        match fs::create_dir(&directory) {
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => number += 1,
            result => return result.map(|()| directory),
        }
        directory = parent.join(format!("{name}-{number}"));
    }
}
