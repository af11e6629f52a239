// Generated from the public items of release 0.2.0. Do not edit.

const _: () = { use labctl_explore::{ExplorationFiles, Grid, MergeError, NAME, PartFacts, Point, PointConditions, PointFigures, PointMetrics, PointRow, Predicted, ResultsFile, RunOutcome, ShardMetadata, Work, explore, merged, part_file, write_exploration, write_report}; };

pub fn ExplorationFiles() {
    match crate::any::<labctl_explore::ExplorationFiles>() { labctl_explore::ExplorationFiles { written: _0, archive: _1 } => { let _: &Vec<std::path::PathBuf> = _0; let _: &Option<std::path::PathBuf> = _1; } }
}

pub fn Grid() {
    match crate::any::<labctl_explore::Grid>() { labctl_explore::Grid { name: _0, base: _1, quorums: _2, followers: _3, delays: _4, ack_delays: _5, concurrencies: _6, keys: _7, writes: _8, orders: _9, links: _10, pacings: _11, seeds: _12 } => { let _: &labctl_core::config::ExperimentName = _0; let _: &labctl_core::config::Experiment = _1; let _: &Vec<labctl_core::model::Quorum> = _2; let _: &Vec<labctl_core::model::Followers> = _3; let _: &Vec<labctl_network::delay::Distribution> = _4; let _: &Vec<Option<labctl_network::delay::Distribution>> = _5; let _: &Vec<labctl_core::config::Concurrency> = _6; let _: &Vec<labctl_core::config::KeyCount> = _7; let _: &Vec<labctl_core::config::WriteCount> = _8; let _: &Vec<labctl_network::replication::ReplicationOrder> = _9; let _: &Vec<labctl_network::replication::LinkOrder> = _10; let _: &Vec<labctl_core::config::Pacing> = _11; let _: &u64 = _12; } }
    let _: fn(&'static labctl_explore::Grid) -> Vec<labctl_explore::Point> = labctl_explore::Grid::points;
}

pub fn MergeError() {
    match crate::any::<labctl_explore::MergeError>() { labctl_explore::MergeError::Missing { 0: _0 } => { let _: &String = _0; } labctl_explore::MergeError::Foreign { 0: _0 } => { let _: &String = _0; } labctl_explore::MergeError::Data { 0: _0 } => { let _: &labctl_core::data::DataError = _0; } }
}

pub fn NAME() {
    let _: &'static str = labctl_explore::NAME;
}

pub fn Point() {
    match crate::any::<labctl_explore::Point>() { labctl_explore::Point { name: _0, experiment: _1, quorum: _2, seeds: _3 } => { let _: &labctl_core::config::ExperimentName = _0; let _: &labctl_core::config::Experiment = _1; let _: &labctl_core::model::Quorum = _2; let _: &u64 = _3; } }
    let _: fn(&'static labctl_explore::Point, u64) -> labctl_core::config::Experiment = labctl_explore::Point::run;
    let _: fn(&'static labctl_explore::Point) -> _ = labctl_explore::Point::sha256;
    let _: fn(&'static labctl_explore::Point) -> u64 = labctl_explore::Point::replications;
}

pub fn PointConditions() {
    match crate::any::<labctl_explore::PointConditions>() { labctl_explore::PointConditions { experiment: _0, followers: _1, quorum: _2, min_delay_ms: _3, max_delay_ms: _4, delay: _5, ack_delay: _6, order: _7, link: _8, writes: _9, keys: _10, concurrency: _11, pacing: _12, key_order: _13, rate_per_s: _14, seed: _15, seeds: _16, config_sha256: _17 } => { let _: &String = _0; let _: &u32 = _1; let _: &u32 = _2; let _: &Option<u32> = _3; let _: &Option<u32> = _4; let _: &String = _5; let _: &Option<String> = _6; let _: &labctl_network::replication::ReplicationOrder = _7; let _: &labctl_network::replication::LinkOrder = _8; let _: &u32 = _9; let _: &u32 = _10; let _: &u32 = _11; let _: &labctl_core::config::Pacing = _12; let _: &labctl_core::config::KeyOrder = _13; let _: &Option<u32> = _14; let _: &u64 = _15; let _: &u64 = _16; let _: &String = _17; } }
    let _: fn(&'static labctl_explore::Point) -> _ = labctl_explore::PointConditions::of;
    let _: fn(&'static labctl_explore::PointConditions) -> String = labctl_explore::PointConditions::delays_in_words;
}

pub fn PointMetrics() {
    match crate::any::<labctl_explore::PointMetrics>() { labctl_explore::PointMetrics { ok: _0, failed: _1, unknown: _2, unsettled_runs: _3, mean_ms: _4, mean_se_ms: _5, median_ms: _6, p95_ms: _7, p99_ms: _8, predicted_mean_ms: _9, pairs: _10, behind: _11, diverged: _12, diverged_se: _13, diverged_runs: _14, stale_at_ack: _15, predicted_stale_at_ack: _16, t99_ms: _17, t999_ms: _18, predicted_t99_ms: _19, lag_mean_ms: _20, lag_p99_ms: _21, crash_loses_chance: _22, crash_loses: _23, failover_loses: _24 } => { let _: &u64 = _0; let _: &u64 = _1; let _: &u64 = _2; let _: &u64 = _3; let _: &Option<f64> = _4; let _: &Option<f64> = _5; let _: &Option<f64> = _6; let _: &Option<f64> = _7; let _: &Option<f64> = _8; let _: &Option<f64> = _9; let _: &f64 = _10; let _: &f64 = _11; let _: &f64 = _12; let _: &Option<f64> = _13; let _: &u64 = _14; let _: &Option<f64> = _15; let _: &Option<f64> = _16; let _: &Option<f64> = _17; let _: &Option<f64> = _18; let _: &Option<f64> = _19; let _: &Option<f64> = _20; let _: &Option<f64> = _21; let _: &f64 = _22; let _: &f64 = _23; let _: &f64 = _24; } }
    let _: fn(&'static [labctl_explore::RunOutcome], labctl_explore::Predicted) -> labctl_explore::PointMetrics = labctl_explore::PointMetrics::from_runs;
}

pub fn PointRow() {
    match crate::any::<labctl_explore::PointRow>() { labctl_explore::PointRow { conditions: _0, figures: _1 } => { let _: &labctl_explore::PointConditions = _0; let _: &labctl_explore::PointMetrics = _1; } }
    let _: fn(&'static labctl_explore::Point, &'static [labctl_explore::RunOutcome]) -> _ = labctl_explore::PointRow::of;
}

pub fn Predicted() {
    match crate::any::<labctl_explore::Predicted>() { labctl_explore::Predicted { mean_ms: _0, stale_at_ack: _1, t99_ms: _2 } => { let _: &Option<f64> = _0; let _: &Option<f64> = _1; let _: &Option<f64> = _2; } }
}

pub fn ResultsFile() {
    let _: fn(&'static std::path::Path) -> Result<Vec<labctl_explore::PointRow>, labctl_core::data::DataError> = labctl_explore::ResultsFile::read;
    let _: fn(&'static std::path::Path, &'static str) -> Result<labctl_explore::ResultsFile, labctl_core::data::DataError> = labctl_explore::ResultsFile::open;
    let _: fn(&'static labctl_explore::ResultsFile) -> &'static std::path::Path = labctl_explore::ResultsFile::path;
    let _: fn(&'static labctl_explore::ResultsFile, &'static labctl_explore::PointConditions) -> Option<&'static labctl_explore::PointRow> = labctl_explore::ResultsFile::find;
    let _: fn(&'static mut labctl_explore::ResultsFile, labctl_explore::PointRow) -> Result<(), labctl_core::data::DataError> = labctl_explore::ResultsFile::append;
}

pub fn RunOutcome() {
    match crate::any::<labctl_explore::RunOutcome>() { labctl_explore::RunOutcome { failed: _0, unknown: _1, latencies_us: _2, lags_us: _3, fresh_at_ack: _4, gaps_us: _5, copies_at_ack: _6, copies: _7, has_instant_acks: _8, pairs: _9, behind: _10, diverged: _11, settled: _12, losing: _13, lost: _14, lacking: _15 } => { let _: &u64 = _0; let _: &u64 = _1; let _: &Vec<u32> = _2; let _: &Vec<u32> = _3; let _: &Option<f64> = _4; let _: &Vec<u32> = _5; let _: &u64 = _6; let _: &u64 = _7; let _: &bool = _8; let _: &u64 = _9; let _: &u64 = _10; let _: &u64 = _11; let _: &bool = _12; let _: &f64 = _13; let _: &f64 = _14; let _: &f64 = _15; } }
    let _: fn(&'static labctl_explore::RunOutcome) -> u64 = labctl_explore::RunOutcome::ok;
    let _: fn(&'static labctl_explore::Point, u64, &'static _) -> Result<labctl_explore::RunOutcome, labctl_run::sim::SimError> = labctl_explore::RunOutcome::simulate;
}

pub fn ShardMetadata() {
    match crate::any::<labctl_explore::ShardMetadata>() { labctl_explore::ShardMetadata { labctl_version: _0, .. } => { let _: &String = _0; } }
    let _: fn(&'static [labctl_explore::PointConditions]) -> _ = labctl_explore::ShardMetadata::of;
    let _: fn(&'static labctl_explore::ShardMetadata, &'static std::path::Path, labctl_core::model::Shard) -> Result<(), labctl_explore::MergeError> = labctl_explore::ShardMetadata::write;
}

pub fn Work() {
    match crate::any::<labctl_explore::Work<'static>>() { labctl_explore::Work { points: _0, threads: _1, cancel: _2, run_done: _3 } => { let _: &&'static [labctl_explore::Point] = _0; let _: &usize = _1; let _: &&'static _ = _2; let _: &&'static _ = _3; } }
}

/// [`labctl_explore::explore`]
pub fn explore() {
}

pub fn merged() {
    let _: fn(&'static std::path::Path) -> Result<Vec<labctl_explore::PointRow>, labctl_explore::MergeError> = labctl_explore::merged;
}

pub fn part_file() {
    let _: fn(labctl_core::model::Shard, &'static str) -> String = labctl_explore::part_file;
}

pub fn write_exploration() {
    let _: fn(&'static [labctl_explore::PointRow], &'static std::path::Path) -> Result<Vec<std::path::PathBuf>, labctl_report::ReportError> = labctl_explore::write_exploration;
}

pub fn write_report() {
    let _: fn(&'static [labctl_explore::PointRow], &'static std::path::Path, Option<&'static std::path::Path>) -> Result<labctl_explore::ExplorationFiles, labctl_report::ReportError> = labctl_explore::write_report;
}
