//! Benchmarks of simulated runs: `cargo bench --bench simulation`.
#![expect(clippy::unwrap_used, reason = "a benchmark may panic")]

use divan::Bencher;
use labctl_core::config::Experiment;
use labctl_core::data::RunData;
use labctl_core::model::{LinkOrder, Quorum};
use labctl_run::sim::{simulate, simulate_and};
use tokio_util::sync::CancellationToken;

fn main() {
    divan::main();
}

/// Runs one quorum as `labctl run --backend sim` does.
fn run(experiment: &Experiment, quorum: u32) -> RunData {
    let name = "quorum".parse().unwrap();
    simulate(&name, experiment, Quorum::constant(quorum), &CancellationToken::new()).unwrap()
}

/// One quorum of the default experiment: 100 writes to five followers.
#[divan::bench(args = [1, 2, 3, 4, 5])]
fn lab(bencher: Bencher<'_, '_>, quorum: u32) {
    let experiment = Experiment::default();
    bencher.bench_local(|| run(&experiment, quorum));
}

/// The default experiment at W=3 with ordered links.
#[divan::bench]
fn lab_with_ordered_links(bencher: Bencher<'_, '_>) {
    let mut experiment = Experiment::default();
    experiment.network.link = Some(LinkOrder::Ordered);
    bencher.bench_local(|| run(&experiment, 3));
}

/// The default experiment at W=3 without the leader's trace, as `labctl explore` runs it.
#[divan::bench]
fn lab_explored(bencher: Bencher<'_, '_>) {
    let (name, experiment, quorum) = ("quorum".parse().unwrap(), Experiment::default(), Quorum::constant(3));
    let writes = |run: &RunData| run.writes.len();
    bencher.bench_local(|| {
        simulate_and(&name, &experiment, quorum, &CancellationToken::new(), |run, _, _| writes(run)).unwrap()
    });
}
