use std::assert_matches;
use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use super::*;
use labctl_core::config::{KeyOrder, Pacing, Timeout};
use labctl_core::data::{ReplicationOutcome, WriteOutcome};
use labctl_core::model::{Key, LinkOrder, ReplicationOrder, Version, uniform_ms};
use labctl_metrics::{
    Expected, Interval, Latency, Load, NotPredicted, Overhead, Prediction, RunConsistency, ok_latencies,
    write_overheads,
};

fn quorum(w: i64) -> Quorum {
    Quorum::try_from(w).unwrap()
}

/// The lab assignment's experiment, with ordered links.
fn ordered(seed: u64) -> Experiment {
    let mut experiment = Experiment { seed, ..Experiment::default() };
    experiment.network.link = Some(LinkOrder::Ordered);
    experiment
}

fn run(experiment: &Experiment, w: i64) -> RunData {
    simulate(&"quorum".parse().unwrap(), experiment, quorum(w), &CancellationToken::new()).unwrap()
}

/// The path and contents of every file in a folder and its subfolders.
fn files(folder: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let mut found = BTreeMap::new();
    let mut folders = vec![folder.to_owned()];
    while let Some(path) = folders.pop() {
        for entry in fs::read_dir(path).unwrap() {
            let path = entry.unwrap().path();
            if path.is_dir() {
                folders.push(path);
            } else {
                found.insert(path.strip_prefix(folder).unwrap().to_owned(), fs::read(&path).unwrap());
            }
        }
    }
    found
}

#[test]
fn same_seed_produces_identical_files() {
    let folder = tempfile::tempdir().unwrap();
    let saved = |name: &str| {
        let path = folder.path().join(name);
        run(&Experiment::default(), 3).save(&path).unwrap();
        files(&path)
    };
    let first = saved("here");
    assert_eq!(first.len(), 24);
    assert_eq!(first, saved("there/W3"));
    assert_eq!(RunData::load(&folder.path().join("here")).unwrap().writes.len(), 100);
    assert_ne!(run(&Experiment { seed: 43, ..Experiment::default() }, 3).writes, run(&Experiment::default(), 3).writes);
}

#[test]
fn a_run_records_its_virtual_duration() {
    let virtual_time: TimeSpan = (1..=5).map(|w| run(&Experiment::default(), w).manifest.wall_us).sum();
    assert!(virtual_time > TimeSpan::new(25_000_000), "{virtual_time}");
}

#[test]
fn latency_equals_the_wth_smallest_delay() {
    for w in 1..=5 {
        let overheads = write_overheads(&run(&Experiment::default(), w));
        assert_eq!(overheads.len(), 100, "W = {w}");
        assert!(overheads.iter().all(|write| write.overhead_us == Micros::ZERO), "W = {w}");
    }
}

#[test]
fn default_experiment_has_known_divergence() {
    let diverged = |w| {
        let run = run(&Experiment::default(), w);
        assert!(run.manifest.settled);
        RunConsistency::of(&run).settled.total.differing()
    };
    assert_eq!((1..=5).map(diverged).collect::<Vec<_>>(), [18, 11, 7, 1, 0]);
}

#[test]
fn version_checks_prevent_divergence() {
    let mut experiment = Experiment::default();
    experiment.network.order = ReplicationOrder::Version;
    assert_eq!(RunConsistency::of(&run(&experiment, 1)).settled.total.differing(), 0);
}

#[test]
fn ordered_links_preserve_order_and_prevent_divergence() {
    for seed in 0..40 {
        let experiment = ordered(seed);
        let w = i64::from(u32::try_from(seed % 5).unwrap()) + 1;
        let run = simulate(&"ordered".parse().unwrap(), &experiment, quorum(w), &CancellationToken::new());
        let run = run.unwrap();
        assert!(run.manifest.settled);
        assert_eq!(RunConsistency::of(&run).settled.total.differing(), 0, "seed {seed}, W = {w}");
        for follower in NodeId::followers(experiment.followers) {
            let arrived = run.arrivals.iter().filter(|row| row.follower == follower).map(|row| row.version);
            assert!(arrived.eq((1..=100).map(Version::new)), "seed {seed}, W = {w}, {follower}");
        }
    }
}

#[test]
fn ordered_link_prediction_matches_simulation() {
    const SEEDS: u64 = 60;
    for (w, ack_delay) in [(1, None), (3, Some("uniform(0,200)")), (5, None)] {
        let with = |seed| {
            let mut experiment = ordered(seed);
            experiment.network.ack_delay = ack_delay.map(|text| text.parse().unwrap());
            experiment
        };
        let prediction = Prediction::new(&with(42), quorum(w)).unwrap().figures();
        let (error_ms, spread) = (prediction.simulated.unwrap().mean_standard_error_ms, prediction.run_spread.unwrap());
        let means: Vec<f64> = (1_000..1_000 + SEEDS)
            .map(|seed| {
                let name = "ordered".parse().unwrap();
                let run = simulate(&name, &with(seed), quorum(w), &CancellationToken::new()).unwrap();
                ok_latencies(&run).mean_ms().unwrap()
            })
            .collect();
        let n = means.len() as f64;
        let mean = means.iter().sum::<f64>() / n;
        let variance = means.iter().map(|each| (each - mean).powi(2)).sum::<f64>() / (n - 1.0);
        let error_ms = (error_ms.powi(2) + variance / n).sqrt();
        assert!((mean - prediction.mean_ms).abs() < 4.0 * error_ms, "W = {w}: {mean} {prediction:?}");
        let Interval { lower, upper } = spread.mean_ms;
        let within = means.iter().filter(|each| (lower.unwrap()..=upper.unwrap()).contains(each)).count();
        // The expected count is 57 of 60. The probability of 48 or fewer is 1 in 10,000.
        assert!(within > 48, "W = {w}: {within} of 60 in {spread:?}");
    }
}

#[test]
fn ordered_links_add_no_overhead() {
    for w in 1..=5 {
        let mut experiment = ordered(42);
        experiment.network.ack_delay = Some("uniform(0,50)".parse().unwrap());
        let overheads = write_overheads(&run(&experiment, w));
        assert_eq!(overheads.len(), 100, "W = {w}");
        assert!(overheads.iter().all(|write| write.overhead_us == Micros::ZERO), "W = {w}");
    }
}

#[test]
fn zero_delay_gives_zero_latency() {
    let mut experiment = Experiment::default();
    experiment.network.delay = uniform_ms(0, 0).unwrap();
    experiment.workload.writes = 2_000.try_into().unwrap();
    experiment.workload.concurrency = 64.try_into().unwrap();
    let run = run(&experiment, 3);
    assert!(run.writes.iter().all(|row| row.outcome == WriteOutcome::Ok && row.latency_us == TimeSpan::ZERO));
    assert_eq!((run.arrivals.len(), run.manifest.wall_us), (10_000, TimeSpan::ZERO));
}

#[test]
fn timeouts_apply_and_are_logged() {
    let mut experiment = Experiment::default();
    experiment.network.replication_timeout_s = Timeout::try_from(0.5).unwrap();
    let run = run(&experiment, 5);
    assert!(run.writes.iter().any(|row| row.outcome == WriteOutcome::Failed && row.http_status == Some(503)));
    for row in run.replication.iter() {
        let in_time = row.delay_us <= TimeSpan::new(500_000);
        assert_eq!(row.outcome == ReplicationOutcome::Acked, in_time, "{row:?}");
    }
    let log = String::from_utf8(run.logs["leader"].clone()).unwrap();
    assert!(log.contains("WARN replication to http://f1:8000 fails: timed out\n"), "{log}");
}

#[test]
fn cancellation_interrupts_the_simulation() {
    let cancel = CancellationToken::new();
    cancel.cancel();
    let name = "quorum".parse().unwrap();
    let ended = simulate(&name, &Experiment::default(), quorum(1), &cancel);
    assert_matches!(ended, Err(SimError::Interrupted));
}

/// The default experiment as an open loop with 200 writes/s and Zipf-distributed keys.
fn open_loop() -> Experiment {
    let mut experiment = Experiment::default();
    experiment.workload.writes = 400.try_into().unwrap();
    experiment.workload.concurrency = 1_000.try_into().unwrap();
    experiment.workload.pacing = Pacing::Open;
    experiment.workload.rate_per_s = Some(200.try_into().unwrap());
    experiment.workload.key_order = KeyOrder::Zipf;
    experiment
}

#[test]
fn open_loop_schedule_is_independent_of_quorum() {
    let experiment = open_loop();
    let (starts, keys) = (experiment.workload.intended_starts(42).unwrap(), experiment.workload.key_numbers(42));
    for w in [1, 5] {
        let run = run(&experiment, w);
        for ((row, start_us), key) in run.writes.iter().zip(&starts).zip(&keys) {
            assert_eq!(
                (row.start_us, row.sent_us, &row.key),
                (*start_us, Some(*start_us), &Key::from(format!("k{key}")))
            );
        }
        // Latency consists only of the write's own replication delays.
        assert!(write_overheads(&run).iter().all(|write| write.overhead_us == Micros::ZERO), "W = {w}");
        let latency = Latency::of(&run);
        let (mean, predicted) = (latency.mean.unwrap(), latency.predicted.unwrap().mean_ms);
        assert!(mean.interval_ms.lower.unwrap() < predicted && predicted < mean.interval_ms.upper.unwrap(), "{mean:?}");
    }
}

#[test]
fn insufficient_concurrency_delays_writes_and_disables_prediction() {
    let mut experiment = open_loop();
    experiment.workload.concurrency = 20.try_into().unwrap();
    let run = run(&experiment, 5);
    let latency = Latency::of(&run);
    assert_eq!((latency.predicted, latency.not_predicted), (None, Some(NotPredicted::HeldUp)));
    let load = Load::of(&run, &Overhead::of(&run)).unwrap().open_loop.unwrap();
    assert!(load.held_up > 300 && load.is_late && load.late_max_ms > 5_000.0, "{load:?}");
}

#[test]
fn open_loop_model_matches_simulation() {
    for concurrency in [1_000, 20] {
        let mut experiment = open_loop();
        experiment.workload.concurrency = concurrency.try_into().unwrap();
        let expected = Expected::simulate(&experiment, quorum(3), 200);
        let run = run(&experiment, 3);
        let pairs = RunConsistency::of(&run).settled.total;
        assert_eq!(expected.pairs, pairs.pairs());
        let load_ms = run.manifest.load_us.as_ms();
        // A run is one sample from the model's distribution.
        assert!(
            expected.load_ms.low * 0.95 < load_ms && load_ms < expected.load_ms.high * 1.05,
            "{load_ms} {expected:?}"
        );
        let diverged = pairs.differing() as f64;
        assert!((expected.diverged.low..=expected.diverged.high).contains(&diverged), "{diverged} {expected:?}");
    }
}

#[test]
fn ordered_link_prediction_uses_the_open_loop_schedule() {
    let mut experiment = open_loop();
    experiment.network = ordered(42).network;
    let run = run(&experiment, 3);
    let latency = Latency::of(&run);
    let (mean, predicted) = (latency.mean.unwrap().value_ms, latency.predicted.unwrap());
    let spread = predicted.run_spread.unwrap().mean_ms;
    assert!(spread.lower.unwrap() <= mean && mean <= spread.upper.unwrap(), "{mean} {predicted:?}");
}
