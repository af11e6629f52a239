//! `points.csv`: one row of settings and metrics per point, appended as soon as the point is complete.

use std::fs::{self, File, OpenOptions};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::figures::{PointMetrics, RunOutcome};
use super::grid::Point;
use labctl_core::config::{KeyOrder, Pacing, Rate};
use labctl_core::data::DataError;
use labctl_core::model::{LinkOrder, ReplicationOrder, as_uniform_ms};
use labctl_core::output;

/// The name of the results file of an unsharded exploration.
pub const NAME: &str = "points.csv";

/// One row of `points.csv`. The fields are in column order.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct PointRow {
    pub conditions: PointConditions,
    pub figures: PointMetrics,
}

/// The columns that identify a point.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct PointConditions {
    /// The experiment that was varied.
    pub experiment: String,
    pub followers: u32,
    pub quorum: u32,
    /// The minimum delay, if the delay is uniform with bounds in whole milliseconds.
    pub min_delay_ms: Option<u32>,
    /// The maximum of that uniform delay.
    pub max_delay_ms: Option<u32>,
    /// The distribution in the syntax of `--delay`, or a description if followers have individual delays.
    pub delay: String,
    /// The distribution for acknowledgements. `None` if they take no time.
    pub ack_delay: Option<String>,
    /// How followers handle writes that arrive out of order.
    pub order: ReplicationOrder,
    /// Whether links deliver messages in order. Older files lack this column.
    #[serde(default)]
    pub link: LinkOrder,
    /// Writes per run.
    pub writes: u32,
    pub keys: u32,
    pub concurrency: u32,
    /// When the next write starts.
    pub pacing: Pacing,
    /// How keys are chosen. Older files lack this column.
    #[serde(default)]
    pub key_order: KeyOrder,
    /// Writes per second in an open loop.
    #[serde(default)]
    pub rate_per_s: Option<u32>,
    /// The first of `seeds` consecutive seeds.
    pub seed: u64,
    /// The number of runs.
    pub seeds: u64,
    /// SHA-256 of the whole configuration, hexadecimal.
    pub config_sha256: String,
}

impl PointConditions {
    pub fn of(point: &Point) -> serde_json::Result<Self> {
        let experiment = &point.experiment;
        let (network, workload) = (&experiment.network, &experiment.workload);
        // `--delay` cannot express per-follower delays, so describe them instead.
        let is_common = network.follower.is_empty();
        let range = as_uniform_ms(&network.delay).filter(|_| is_common);
        let delay = if is_common { network.delay.to_string() } else { network.delays_in_words(experiment.followers) };
        Ok(Self {
            experiment: point.name.to_string(),
            followers: experiment.followers.get(),
            quorum: point.quorum.get(),
            min_delay_ms: range.map(|(min, _)| min),
            max_delay_ms: range.map(|(_, max)| max),
            delay,
            ack_delay: network.ack_delay.as_ref().filter(|_| is_common).map(ToString::to_string),
            order: network.order,
            link: experiment.link_order(),
            writes: workload.writes.get(),
            keys: workload.keys.get(),
            concurrency: workload.concurrency.get(),
            pacing: workload.pacing,
            key_order: workload.key_order,
            rate_per_s: workload.rate_per_s.map(Rate::get),
            seed: experiment.seed,
            seeds: point.seeds,
            config_sha256: point.sha256()?,
        })
    }

    /// The injected delays in words.
    pub fn delays_in_words(&self) -> String {
        let write = match (self.min_delay_ms, self.max_delay_ms) {
            (Some(_), Some(0)) => "no delay".to_owned(),
            (Some(min), Some(max)) => format!("{min} to {max} ms"),
            _ => self.delay.clone(),
        };
        match &self.ack_delay {
            Some(ack) => format!("{write}, ack {ack}"),
            None => write,
        }
    }
}

impl PointRow {
    /// The first line of the file: the names of all fields, in order.
    pub(super) const HEADER: &str = "experiment,followers,quorum,min_delay_ms,max_delay_ms,delay,ack_delay,order,link,writes,\
         keys,concurrency,pacing,key_order,rate_per_s,seed,seeds,config_sha256,ok,failed,unknown,\
         unsettled_runs,mean_ms,mean_se_ms,median_ms,p95_ms,p99_ms,predicted_mean_ms,pairs,\
         behind,diverged,diverged_se,diverged_runs,stale_at_ack,predicted_stale_at_ack,t99_ms,\
         t999_ms,predicted_t99_ms,lag_mean_ms,lag_p99_ms,crash_loses_chance,crash_loses,\
         failover_loses";

    /// Aggregates a point's runs, which must be ordered by run number.
    pub fn of(point: &Point, runs: &[RunOutcome]) -> serde_json::Result<Self> {
        Ok(Self { conditions: PointConditions::of(point)?, figures: PointMetrics::from_runs(point, runs) })
    }
}

/// An append-only results file.
#[derive(Debug)]
pub struct ResultsFile {
    path: PathBuf,
    file: File,
    rows: Vec<PointRow>,
}

impl ResultsFile {
    /// Reads all complete rows. A missing file has no rows.
    ///
    /// # Errors
    /// If it cannot be read, or does not hold results of `explore`.
    pub fn read(path: &Path) -> Result<Vec<PointRow>, DataError> {
        Ok(parse(path, complete_lines(&read_text(path)?))?.0)
    }

    /// Opens or creates a results file. Discards an incomplete last line, which a power failure can leave, and adds the
    /// `link` column to older files.
    ///
    /// # Errors
    /// If the file cannot be read or written, or does not hold results of `explore`.
    pub fn open(folder: &Path, name: &str) -> Result<Self, DataError> {
        let path = folder.join(name);
        let io = |action| DataError::io(&path, action);
        fs::create_dir_all(folder).map_err(io("create its directory"))?;
        let text = read_text(&path)?;
        let complete = complete_lines(&text);
        let (rows, is_current) = parse(&path, complete)?;
        if !is_current || complete.len() < text.len() {
            return Self::replace(path.clone(), rows).map_err(io("write"));
        }
        let mut file = OpenOptions::new().append(true).create(true).open(&path).map_err(io("write"))?;
        if complete.is_empty() {
            file.write_all(format!("{}\n", PointRow::HEADER).as_bytes()).map_err(io("write"))?;
        }
        Ok(Self { path, file, rows })
    }

    /// Atomically replaces the file with these rows.
    fn replace(path: PathBuf, rows: Vec<PointRow>) -> io::Result<Self> {
        let mut text = format!("{}\n", PointRow::HEADER).into_bytes();
        for row in &rows {
            text.extend(line(row)?);
        }
        output::write(&path, &text)?;
        let file = OpenOptions::new().append(true).open(&path)?;
        Ok(Self { path, file, rows })
    }

    pub fn path(&self) -> &Path {
        &self.path
    }

    /// The row of the point with exactly these conditions.
    pub fn find(&self, conditions: &PointConditions) -> Option<&PointRow> {
        self.rows.iter().find(|row| row.conditions == *conditions)
    }

    /// Appends a row in a single write.
    pub fn append(&mut self, row: PointRow) -> Result<(), DataError> {
        let written = line(&row).and_then(|line| self.file.write_all(&line));
        written.map_err(DataError::io(&self.path, "write"))?;
        self.rows.push(row);
        Ok(())
    }
}

/// A missing file is empty.
fn read_text(path: &Path) -> Result<String, DataError> {
    match fs::read(path) {
        Ok(bytes) => Ok(String::from_utf8_lossy_owned(bytes)),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(String::new()),
        Err(source) => Err(DataError::io(path, "read")(source)),
    }
}

fn complete_lines(text: &str) -> &str {
    text.trim_end_matches(|c| c != '\n')
}

/// A row as a line of the file.
fn line(row: &PointRow) -> io::Result<Vec<u8>> {
    let mut csv = csv::WriterBuilder::new().has_headers(false).from_writer(Vec::new());
    csv.serialize(row).map_err(io::Error::other)?;
    csv.into_inner().map_err(|error| io::Error::other(error.to_string()))
}

/// Returns the rows, and whether the file has the current set of columns.
fn parse(path: &Path, text: &str) -> Result<(Vec<PointRow>, bool), DataError> {
    let invalid = |line: u64, message: String| DataError::Invalid { path: path.to_owned(), line, message };
    let mut csv = csv::Reader::from_reader(text.as_bytes());
    let headers = csv.headers().map_err(|error| invalid(1, error.to_string()))?.clone();
    let columns = || PointRow::HEADER.split(',');
    let is_current = text.is_empty() || headers.iter().eq(columns());
    if !is_current && !headers.iter().eq(columns().filter(|column| *column != "link")) {
        let message =
            "this file was not written by a compatible version of `labctl explore`; choose another folder with --out";
        return Err(invalid(1, message.to_owned()));
    }
    let mut rows = Vec::new();
    // The header is the first line, and no field has a line break.
    for (line, record) in (2..).zip(csv.records()) {
        let row = record.and_then(|record| parse_row(&record, &headers));
        rows.push(row.map_err(|error| invalid(line, error.to_string()))?);
    }
    Ok((rows, is_current))
}

fn parse_row(record: &csv::StringRecord, headers: &csv::StringRecord) -> csv::Result<PointRow> {
    Ok(PointRow { conditions: record.deserialize(Some(headers))?, figures: record.deserialize(Some(headers))? })
}
