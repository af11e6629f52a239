//! Validates polling against labnode's traces, in simulated and real runs. A misbehaving follower must either be
//! detected or widen the bounds, and must never cause an incorrect result.

use std::path::PathBuf;

use tokio_util::sync::CancellationToken;

use super::*;
use crate::copies::Arrival;
use crate::statistics::bounds::Bounds;
use crate::{Durability, Lag, Staleness};
use labctl_core::config::{Experiment, Probing};
use labctl_core::data::{DataFolder, WriteRow};
use labctl_core::model::{Millis, NodeId, Quorum, ReadQuorum};
use labctl_run::sim::simulate;

/// Times after the acknowledgement at which curves are compared.
const AT_MS: [f64; 9] = [0.0, 1.0, 10.0, 50.0, 100.0, 200.0, 400.0, 800.0, 1_600.0];

/// The allowed difference between traced and polled times. Both use one clock, but a timestamp is not taken at the
/// exact instant of its event.
const CLOCK_TOLERANCE: TimeSpan = TimeSpan::new(1_000);

/// The tolerance for floating-point error.
const ROUNDING: f64 = 1e-6;

/// Totals across several runs.
#[derive(Debug, Default)]
struct Totals {
    copies: u64,
    resolved: u64,
    hidden: u64,
    /// Each run's median arrival interval, in units of the polling interval.
    widths: Vec<f64>,
    reads: u64,
    requests: f64,
    compared: u64,
}

fn experiment(name: &str, seed: u64) -> Experiment {
    let config = labctl_run::catalog::config().unwrap();
    let mut experiment =
        config.experiments.iter().find(|(candidate, _)| candidate.to_string() == name).unwrap().1.clone();
    experiment.seed = seed;
    experiment.reads.probe = Probing::On;
    experiment.reads.at_ms = AT_MS.map(|ms| Millis::try_from(ms).unwrap()).into();
    experiment.reads.replicas = [1, 2].map(|r| ReadQuorum::try_from(r).unwrap()).into();
    experiment
}

fn simulated(name: &str, seed: u64, quorum: Quorum) -> RunData {
    let experiment = experiment(name, seed);
    simulate(&name.parse().unwrap(), &experiment, quorum, &CancellationToken::new()).unwrap()
}

/// Simulates an experiment and compares the polling results with the trace.
fn check(name: &str, seeds: std::ops::Range<u64>) -> Totals {
    let mut found = Totals::default();
    for seed in seeds {
        for quorum in experiment(name, seed).quorums {
            let run = simulated(name, seed, quorum);
            assert_eq!(EarlyFollower::all(&run), [], "{name}, seed {seed}, W = {quorum}");
            found.add(&PollingResults::of(&run).unwrap());
            found.compared += compare(&run, &format!("{name}, seed {seed}, W = {}", quorum.get()));
        }
    }
    found
}

impl Totals {
    fn add(&mut self, polled: &PollingResults) {
        self.copies += polled.copies;
        self.resolved += polled.resolved;
        self.hidden += polled.hidden;
        let polls = polled.median_width_ms.zip(polled.asked_every_ms).map(|(width, every)| width / every);
        self.widths.extend(polls);
        self.reads += polled.reads;
        self.requests += polled.reads as f64 / polled.share_of_requests;
    }
}

/// Compares a run's polling results with its trace, and returns the number of arrivals compared.
fn compare(run: &RunData, label: &str) -> u64 {
    let mut compared = 0;
    let (traced, seen) = (Copies::new(run), Copies::by_reads(run));
    for (write, (exact, polled)) in traced.writes.iter().zip(&seen.writes).enumerate() {
        for (follower, (exact, polled)) in exact.arrivals().zip(polled.arrivals()).enumerate() {
            let context = format!("{label}: write {write} at f{}: traced {exact:?}, seen {polled:?}", follower + 1);
            assert!(intersect(exact, polled), "{context}");
            compared += 1;
        }
    }
    compare_holders(&traced, &seen, label);
    let polled = PollingResults::of(run).unwrap();
    compare_lag(&Lag::of(run), &polled, label);
    let seen = polled.figures.unwrap();
    compare_staleness(&Staleness::of(run), &seen.staleness, label);
    compare_durability(&Durability::of(run), seen.durability.as_ref().unwrap(), label);
    compared
}

/// Asserts that the traced and polled copy counts of every write agree at every instant.
fn compare_holders(traced: &Copies<'_>, seen: &Copies<'_>, label: &str) {
    let histories = [traced, seen].map(|copies| (copies.events().collect::<Vec<_>>(), copies.replay(), copies));
    let [(exact, mut traced, by_trace), (polled, mut seen, by_reads)] = histories;
    let (mut exact, mut polled) = (exact.into_iter().peekable(), polled.into_iter().peekable());
    let places: Vec<_> =
        by_trace.writes.iter().zip(&by_reads.writes).filter_map(|(a, b)| a.place().zip(b.place())).collect();
    while let Some(now) = [exact.peek(), polled.peek()].into_iter().flatten().map(|(at_us, _)| *at_us).min() {
        while let Some((at_us, event)) = exact.next_if(|(at_us, _)| *at_us <= now) {
            traced.apply(at_us, event);
        }
        while let Some((at_us, event)) = polled.next_if(|(at_us, _)| *at_us <= now) {
            seen.apply(at_us, event);
        }
        for (a, b) in &places {
            let (exact, polled) = (traced.copies_of(a.key, a.place), seen.copies_of(b.key, b.place));
            let intersect = exact.lower <= polled.upper && polled.lower <= exact.upper;
            assert!(
                intersect,
                "{label}: at {now} us key {} place {}: traced {exact:?}, seen {polled:?}",
                a.key, a.place
            );
        }
    }
}

/// Whether two arrival intervals overlap.
fn intersect(a: Arrival, b: Arrival) -> bool {
    let begins = |arrival: Arrival| arrival.earliest_us.unwrap_or(Micros::MAX);
    let ends = |arrival: Arrival| arrival.latest_us.unwrap_or(Micros::MAX);
    begins(a) <= ends(b) && begins(b) <= ends(a)
}

/// Whether two ranges overlap. `None` stands for infinity.
fn overlap(a: (Option<f64>, Option<f64>), b: (Option<f64>, Option<f64>)) -> bool {
    let end = |bound: Option<f64>| bound.unwrap_or(f64::INFINITY);
    end(a.0) <= end(b.1) + ROUNDING && end(b.0) <= end(a.1) + ROUNDING
}

fn compare_lag(traced: &Lag, polled: &PollingResults, label: &str) {
    let figures: [fn(&crate::LagFigures) -> Option<f64>; 5] = [
        |lag| lag.mean.map(|mean| mean.value_ms),
        |lag| lag.median.map(|quantile| quantile.value_ms),
        |lag| lag.p95.map(|quantile| quantile.value_ms),
        |lag| lag.p99.map(|quantile| quantile.value_ms),
        |lag| lag.max_ms,
    ];
    for (index, figure) in figures.into_iter().enumerate() {
        let (exact, seen) = (traced.ends(figure), polled.figures.as_ref().unwrap().lag.ends(figure));
        assert!(overlap(exact, seen), "{label}: lag figure {index}: traced {exact:?}, seen {seen:?}");
    }
    let within = |traced: Bounds<f64>, seen: Bounds<f64>| {
        overlap((Some(traced.lower), Some(traced.upper)), (Some(seen.lower), Some(seen.upper)))
    };
    let behind = (traced.behind_at_ack.unwrap(), polled.figures.as_ref().unwrap().lag.behind_at_ack.unwrap());
    assert!(within(behind.0, behind.1), "{label}: behind at the acknowledgement: {behind:?}");
    for point in &polled.lag_curve {
        let traced = point.traced.unwrap();
        assert!(within(traced, point.bounds), "{label}: on every follower after {} ms: {point:?}", point.ms);
    }
}

fn compare_staleness(traced: &Staleness, seen: &Staleness, label: &str) {
    for (exact, polled) in traced.reads.iter().zip(&seen.reads) {
        for (exact, polled) in exact.at.iter().zip(&polled.at) {
            // Later arrivals give a lower probability of visibility.
            let ends = |point: &crate::SeenAt| {
                (
                    point.at_latest.or(point.from_trace).map(|chance| chance.value),
                    point.from_trace.map(|chance| chance.value),
                )
            };
            let (a, b) = (ends(exact), ends(polled));
            assert!(overlap(a, b), "{label}: seen after {} ms: traced {a:?}, seen {b:?}", exact.at_ms);
        }
    }
    for (exact, polled) in traced.at_ack.iter().zip(&seen.at_ack) {
        for metric in [|stale: &crate::StaleAtAck| stale.misses_write, |stale: &crate::StaleAtAck| stale.returns_older]
        {
            let ends =
                |bounds: Option<Bounds<f64>>| (bounds.map(|bounds| bounds.lower), bounds.map(|bounds| bounds.upper));
            let (a, b) = (ends(metric(exact)), ends(metric(polled)));
            assert!(overlap(a, b), "{label}: R = {}: traced {a:?}, seen {b:?}", exact.replicas);
        }
    }
}

fn compare_durability(traced: &Durability, seen: &Durability, label: &str) {
    let ends = |bounds: Bounds<f64>| (Some(bounds.lower), Some(bounds.upper));
    let intersect = |what: &str, exact: Bounds<f64>, polled: Bounds<f64>| {
        assert!(overlap(ends(exact), ends(polled)), "{label}: {what}: traced {exact:?}, seen {polled:?}");
    };
    for (exact, polled) in traced.exposure.iter().zip(&seen.exposure) {
        intersect(&format!("on {}", exact.copies), exact.mean_writes, polled.mean_writes);
        let number = |bounds: Bounds<u64>| bounds.map(|writes| writes as f64);
        intersect(&format!("at most on {}", exact.copies), number(exact.max_writes), number(polled.max_writes));
        intersect(
            &format!("in the end on {}", exact.copies),
            number(exact.settled_writes),
            number(polled.settled_writes),
        );
    }
    for (what, policy) in [("most advanced", 0), ("random", 1), ("union", 2)] {
        let loss = |run: &Durability| [run.loss.most_advanced, run.loss.random, run.loss.union][policy];
        intersect(what, loss(traced).mean_writes, loss(seen).mean_writes);
    }
    assert!(seen.overwritten_copies <= traced.overwritten_copies, "{label}: seen {seen:?}, traced {traced:?}");
    assert!(seen.breach.is_none() || traced.breach.is_some(), "{label}: {:?}", seen.breach);
}

const HEADING: &str = "| run | copies | resolved of those not hidden | hidden | median width in polls | maximum per run | \
                       reads as a share of requests |\n| --- | ---: | ---: | ---: | ---: | ---: | ---: |";

fn check_resolution(name: &str, found: &Totals) {
    let visible = found.copies - found.hidden;
    let mut widths = found.widths.clone();
    widths.sort_by(f64::total_cmp);
    let [median, greatest] = [widths[widths.len() / 2], widths[widths.len() - 1]];
    println!(
        "| {name} | {} | {:.1} % | {:.1} % | {median:.2} | {greatest:.2} | {:.0} % |",
        found.compared,
        100.0 * found.resolved as f64 / visible as f64,
        100.0 * found.hidden as f64 / found.copies as f64,
        100.0 * found.reads as f64 / found.requests,
    );
    assert!(found.resolved as f64 >= 0.8 * visible as f64, "{name}: {found:?}");
    assert!(greatest <= 2.0, "{name}: {widths:?}");
}

const NAMES: [&str; 4] = ["quorum", "ordered", "follower-crash", "partition"];

#[test]
fn polled_arrivals_agree_with_the_trace() {
    check_resolution(NAMES[0], &check(NAMES[0], 42..43));
}

#[test]
#[ignore = "slow: simulates three experiments"]
fn polled_arrivals_agree_with_the_trace_under_ordering_and_faults() {
    NAMES[1..].iter().for_each(|name| check_resolution(name, &check(name, 42..43)));
}

#[test]
#[ignore = "slow: simulates OUTSIDE_SEEDS seeds (default 1)"]
fn polling_matches_the_trace_for_more_seeds() {
    let seeds: u64 = std::env::var("OUTSIDE_SEEDS").map_or(1, |count| count.parse().unwrap());
    println!("{HEADING}");
    NAMES.iter().for_each(|name| check_resolution(name, &check(name, 1_000..1_000 + seeds)));
}

/// Widens every read by the clock tolerance.
fn with_uncertain_clocks(mut run: RunData) -> RunData {
    for row in &mut run.reads {
        row.start_us = row.start_us - CLOCK_TOLERANCE;
        row.latency_us += CLOCK_TOLERANCE + CLOCK_TOLERANCE;
    }
    run
}

/// `OUTSIDE_RUNS` can name runs of real processes. The default is simulated runs.
#[test]
#[ignore = "slow: checks a run at each quorum"]
fn polling_matches_the_trace_with_uncertain_clocks() {
    let load = |folder: PathBuf| {
        let runs = DataFolder::at(&folder).runs().unwrap();
        assert_eq!(runs.len(), 5, "{}", folder.display());
        runs.into_iter().map(|(_, path)| RunData::load(&path).unwrap())
    };
    let runs: Vec<RunData> = match std::env::var_os("OUTSIDE_RUNS") {
        Some(folders) => std::env::split_paths(&folders).flat_map(load).collect(),
        None => (1..=5).map(|quorum| simulated_at("quorum", quorum)).collect(),
    };
    println!("{HEADING}");
    for mut run in runs {
        let quorum = run.manifest.quorum;
        let label = format!("{}, seed {}, W = {quorum}", run.manifest.experiment, run.manifest.seed);
        assert_eq!(EarlyFollower::all(&run), [], "{label}");
        run.manifest.config.reads = experiment(&run.manifest.experiment.to_string(), run.manifest.seed).reads;
        let mut found = Totals::default();
        found.add(&PollingResults::of(&run).unwrap());
        found.compared = compare(&with_uncertain_clocks(run), &label);
        check_resolution(&label, &found);
    }
}

const F2: NodeId = NodeId::Follower(1);
const F5: NodeId = NodeId::Follower(4);

fn simulated_at(name: &str, quorum: i64) -> RunData {
    simulated(name, 7, quorum.try_into().unwrap())
}

/// Rewrites one follower's responses as if it forwarded reads to the leader.
fn answered_by_the_leader(mut run: RunData, follower: NodeId) -> RunData {
    let mut writes: Vec<&WriteRow> = run.writes.iter().collect();
    writes.sort_by_key(|row| (row.start_us, row.write));
    for row in run.reads.iter_mut().filter(|row| row.node == follower) {
        let newest = writes.iter().rfind(|write| write.key == row.key && write.start_us <= row.start_us);
        row.write = newest.map(|write| write.write);
        row.version = newest.and_then(|write| write.version);
        row.outcome = if newest.is_some() { ReadOutcome::Found } else { ReadOutcome::Absent };
    }
    run
}

#[test]
fn a_follower_that_forwards_reads_is_detected_and_excluded() {
    // With jitter, a run at W = 1 is too short to test: it contains only a few independent delays.
    let runs = [("lab-ordered", F5, &[1, 3][..]), ("lab-ordered-jitter", F2, &[3]), ("quorum", F2, &[1, 3])];
    for (name, follower, quorums) in runs {
        for quorum in quorums.iter().copied() {
            let run = simulated_at(name, quorum);
            let label = format!("{name}, W = {quorum}");
            assert_eq!(EarlyFollower::all(&run), [], "{label}");
            let run = answered_by_the_leader(run, follower);
            let polled = PollingResults::of(&run).unwrap();
            let found: Vec<NodeId> = polled.early.iter().map(|early| early.follower).collect();
            assert_eq!(found, [follower], "{label}: {:?}", polled.early);
            assert!(polled.early[0].shown_after_ms < polled.early[0].link_ms / 2.0, "{label}: {:?}", polled.early);
            // The excluded follower accounts for a fifth of the copies.
            assert!(polled.resolved <= polled.copies * 4 / 5, "{label}: {polled:?}");
            compare(&run, &label);
        }
    }
}

#[test]
fn a_fast_link_is_not_a_false_positive() {
    let mut run = simulated_at("lab-ordered", 1);
    let own = run.manifest.config.network.follower.get_mut(&F5).unwrap();
    own.delay = Some("uniform(0,1)".parse().unwrap());
    assert_eq!(EarlyFollower::all(&answered_by_the_leader(run, F5)), []);
}

#[test]
fn slow_responses_only_widen_the_bounds() {
    const LATE_US: TimeSpan = TimeSpan::new(150_000);
    for name in ["quorum", "lab-ordered"] {
        let mut run = simulated_at(name, 2);
        let width = PollingResults::of(&run).unwrap().median_width_ms.unwrap();
        // A poller waits for each response before polling the key again.
        let mut next_us: HashMap<String, Micros> = HashMap::new();
        run.reads.retain_mut(|row| {
            let next_us = next_us.entry(row.key.to_string()).or_insert(Micros::MIN);
            if row.node != F2 {
                return true;
            }
            let is_asked = row.start_us >= *next_us;
            row.latency_us += LATE_US;
            *next_us = if is_asked { row.end() } else { *next_us };
            is_asked
        });
        compare(&run, name);
        run.reads.retain(|row| row.node == F2);
        let late = PollingResults::of(&run).unwrap();
        assert!(late.median_width_ms.unwrap() >= LATE_US.as_ms() && late.median_width_ms.unwrap() > width, "{name}");
    }
}

#[test]
fn failed_reads_only_widen_the_bounds() {
    let mut run = simulated_at("quorum", 1);
    let whole = PollingResults::of(&run).unwrap();
    for row in run.reads.iter_mut().filter(|row| row.node == F2) {
        (row.outcome, row.write, row.version) = (ReadOutcome::Failed, None, None);
        row.error = Some("refused".to_owned());
    }
    let polled = PollingResults::of(&run).unwrap();
    assert_eq!(
        (whole.failed_reads, polled.failed_reads),
        (0, run.reads.iter().filter(|row| row.node == F2).count() as u64)
    );
    assert!(polled.resolved < whole.resolved);
    // Whether f2 received any write is unknown.
    let lag = &polled.figures.as_ref().unwrap().lag;
    assert_eq!((lag.never_everywhere.lower, lag.never_everywhere.upper), (0, 100), "{lag:?}");
    assert_eq!(polled.lag_estimates[0].bounds_ms.upper, None);
    compare(&run, "reads of f2 fail");
}
