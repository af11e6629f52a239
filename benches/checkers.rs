//! Benchmarks of the analyses: `cargo bench --bench checkers`.
//!
//! Most run at two sizes, so that superlinear growth is visible.
#![expect(clippy::unwrap_used, reason = "a benchmark may panic")]

mod input;

use std::collections::BTreeMap;
use std::sync::LazyLock;
use std::time::Duration;

use divan::{Bencher, Divan};
use labctl_core::config::Probing;
use labctl_core::data::RunData;
use labctl_core::model::Quorum;
use labctl_metrics::{
    ArrivalFigures, Durability, Expected, Lag, Latency, Overhead, PollingResults, RunConsistency, Staleness, Survival,
};

const WRITES: [u32; 2] = [100, 10_000];

/// W=1 produces the most divergent values, each of which needs a diagnosis.
const QUORUM: Quorum = Quorum::constant(1);

/// The default for `--max-time`. Divan's usual 100 samples would take minutes for the slow benchmarks.
const MAX_TIME: Duration = Duration::from_secs(2);

fn main() {
    Divan::default().max_time(MAX_TIME).config_with_args().main();
}

/// A run of the default experiment, simulated once for all benchmarks.
fn run(writes: u32) -> &'static RunData {
    static RUNS: LazyLock<BTreeMap<u32, RunData>> = LazyLock::new(|| {
        WRITES.into_iter().map(|writes| (writes, input::simulated(&input::lab(writes), QUORUM))).collect()
    });
    RUNS.get(&writes).unwrap()
}

/// Compares each follower with the leader and diagnoses divergent values.
#[divan::bench(args = WRITES)]
fn consistency(bencher: Bencher<'_, '_>, writes: u32) {
    let run = run(writes);
    bencher.bench_local(|| RunConsistency::of(run));
}

/// Estimates the writes that a leader failure would lose.
#[divan::bench(args = WRITES)]
fn durability(bencher: Bencher<'_, '_>, writes: u32) {
    let run = run(writes);
    bencher.bench_local(|| Durability::of(run));
}

/// Computes the observed and predicted probability of stale reads.
#[divan::bench(args = WRITES)]
fn staleness(bencher: Bencher<'_, '_>, writes: u32) {
    let run = run(writes);
    bencher.bench_local(|| Staleness::of(run));
}

/// Computes the observed and predicted replication lag.
#[divan::bench(args = WRITES)]
fn lag(bencher: Bencher<'_, '_>, writes: u32) {
    let run = run(writes);
    bencher.bench_local(|| Lag::of(run));
}

/// Computes lag, staleness and durability in one pass, as the report does.
#[divan::bench(args = WRITES)]
fn arrivals(bencher: Bencher<'_, '_>, writes: u32) {
    let run = run(writes);
    bencher.bench_local(|| ArrivalFigures::of(run));
}

/// Computes latency statistics, confidence intervals and predictions.
#[divan::bench(args = WRITES)]
fn latency(bencher: Bencher<'_, '_>, writes: u32) {
    let run = run(writes);
    bencher.bench_local(|| Latency::of(run));
}

/// Latency beyond the injected delays.
#[divan::bench(args = WRITES)]
fn overhead(bencher: Bencher<'_, '_>, writes: u32) {
    let run = run(writes);
    bencher.bench_local(|| Overhead::of(run));
}

/// Finds acknowledged writes that are missing from the final state.
#[divan::bench(args = WRITES)]
fn survival(bencher: Bencher<'_, '_>, writes: u32) {
    let run = run(writes);
    bencher.bench_local(|| Survival::of(run));
}

/// Runs the Monte Carlo model with the report's number of trials, which is lower for larger runs.
#[divan::bench(args = WRITES)]
fn model(bencher: Bencher<'_, '_>, writes: u32) {
    let experiment = input::lab(writes);
    let trials = Expected::affordable_trials(&experiment).unwrap();
    bencher.bench_local(|| Expected::simulate(&experiment, QUORUM, trials));
}

/// Analyzes the polling results of a run with 100 writes.
#[divan::bench]
fn polling(bencher: Bencher<'_, '_>) {
    let mut experiment = input::lab(100);
    experiment.reads.probe = Probing::On;
    let run = input::simulated(&experiment, QUORUM);
    bencher.bench_local(|| PollingResults::of(&run).unwrap());
}

/// Computes all metrics of five runs, including predictions, paired comparisons and claims.
#[divan::bench]
fn experiment(bencher: Bencher<'_, '_>) {
    let runs = lab_runs();
    bencher.bench_local(|| labctl::analyze(&mut (&runs).into(), &mut [], None).unwrap());
}

/// One run of the default experiment per quorum.
fn lab_runs() -> Vec<RunData> {
    let experiment = input::lab(100);
    experiment.quorums.iter().map(|quorum| input::simulated(&experiment, *quorum)).collect()
}
