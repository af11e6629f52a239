//! Benchmarks of saving, loading and reporting: `cargo bench --bench report`.
//!
//! Files are in a temporary folder: set `TMPDIR` to measure another disk.
#![expect(clippy::unwrap_used, reason = "a benchmark may panic")]

mod input;

use std::path::Path;
use std::time::Duration;

use divan::{Bencher, Divan};
use labctl::report;
use labctl_core::data::{DataFolder, RunData};
use labctl_core::model::Quorum;
use labctl_metrics::Summary;
use tempfile::TempDir;

const WRITES: [u32; 2] = [100, 10_000];

const QUORUM: Quorum = Quorum::constant(3);

/// The default for `--max-time`. Divan's usual 100 samples would take minutes for the slow benchmarks.
const MAX_TIME: Duration = Duration::from_secs(2);

fn main() {
    Divan::default().max_time(MAX_TIME).config_with_args().main();
}

/// Replacing a saved run, including the sync to disk.
#[divan::bench(args = WRITES)]
fn save(bencher: Bencher<'_, '_>, writes: u32) {
    let (folder, run) = (tempfile::tempdir().unwrap(), input::simulated(&input::lab(writes), QUORUM));
    let path = DataFolder::at(folder.path()).run(QUORUM);
    run.save(&path).unwrap();
    bencher.bench_local(|| run.save(&path).unwrap());
}

/// Reading a run, without checking its files against each other.
#[divan::bench(args = WRITES)]
fn load(bencher: Bencher<'_, '_>, writes: u32) {
    let (folder, run) = (tempfile::tempdir().unwrap(), input::simulated(&input::lab(writes), QUORUM));
    let path = DataFolder::at(folder.path()).run(QUORUM);
    run.save(&path).unwrap();
    bencher.bench_local(|| RunData::load(&path).unwrap());
}

/// Computing one row of summary.csv.
#[divan::bench(args = WRITES)]
fn summary(bencher: Bencher<'_, '_>, writes: u32) {
    let run = input::simulated(&input::lab(writes), QUORUM);
    bencher.bench_local(|| Summary::of(&run));
}

/// Computing the metrics of five runs and rendering HTML, Markdown, CSV and JSON.
#[divan::bench]
fn render_text(bencher: Bencher<'_, '_>) {
    let data = saved_lab();
    let runs = loaded(data.path());
    bencher.bench_local(|| report::render(&runs, &[]).unwrap());
}

/// Drawing the PNG files of that report, and writing all its files.
#[divan::bench]
fn draw_and_write(bencher: Bencher<'_, '_>) {
    let (data, folder) = (saved_lab(), tempfile::tempdir().unwrap());
    let rendered = report::render(&loaded(data.path()), &[]).unwrap();
    bencher.bench_local(|| rendered.write(folder.path()).unwrap());
}

/// The whole report from saved data, as `labctl report` makes it.
#[divan::bench]
fn whole_report(bencher: Bencher<'_, '_>) {
    let (data, folder) = (saved_lab(), tempfile::tempdir().unwrap());
    bencher.bench_local(|| report::render(&loaded(data.path()), &[]).unwrap().write(folder.path()).unwrap());
}

/// A folder with the lab's runs at all of its quorums.
fn saved_lab() -> TempDir {
    let (folder, experiment) = (tempfile::tempdir().unwrap(), input::lab(100));
    let data = DataFolder::at(folder.path());
    for quorum in &experiment.quorums {
        input::simulated(&experiment, *quorum).save(&data.run(*quorum)).unwrap();
    }
    folder
}

/// Loads the runs in a folder.
fn loaded(folder: &Path) -> Vec<RunData> {
    let runs = DataFolder::at(folder).runs().unwrap();
    runs.iter().map(|(_, path)| RunData::load(path).unwrap()).collect()
}
