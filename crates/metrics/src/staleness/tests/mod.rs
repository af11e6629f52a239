use proptest::prelude::*;

use super::visibility::binomial;
use super::wars::ReadPath;
use super::*;
use crate::fixture::{LeaderAnswer, Planned, RunBuilder};
use crate::staleness::lag::Lag;
use labctl_core::model::{Distribution, NodeId};

mod wars;

fn distribution(text: &str) -> Distribution {
    text.parse().unwrap()
}

/// Whether an estimate is within `errors` standard errors plus `rounding` of the expected value.
fn is_near(chance: Probability, expected: f64, errors: f64, rounding: f64) -> bool {
    (chance.value - expected).abs() <= errors * chance.standard_error.unwrap() + rounding
}

/// A run without overhead.
fn ideal(quorum: usize) -> RunData {
    RunBuilder::new(u32::try_from(quorum).unwrap())
        .configure(|config| config.workload.writes = 1000.try_into().unwrap())
        .load(|drawn| LeaderAnswer::after(drawn.quorum.checked_sub(1).map_or(0, |index| drawn.sorted_us[index])))
        .build()
}

fn instant(leads: &[Vec<Micros>], replicas: u32, is_identity: bool, are_dependent: Option<bool>) -> Steps {
    RankedArrivals::new(leads.iter().cloned()).steps(replicas, is_identity, are_dependent)
}

#[test]
fn an_ideal_lab_is_as_stale_as_predicted() {
    for (quorum, last_ms) in [(1_u32, 666.7), (2, 500.0), (3, 333.3), (4, 166.7), (5, 0.0)] {
        let run = ideal(quorum as usize);
        let staleness = Staleness::of(&run);
        assert_eq!((staleness.n, staleness.basis), (1000, Some(Basis::ClosedForm)));
        let read = &staleness.reads[0];
        let (measured, predicted) = (read.from_trace.clone().unwrap(), read.predicted.clone().unwrap());
        let expected = f64::from(5 - quorum) / 5.0;
        assert!((predicted.stale_at_ack.value - expected).abs() < 1e-12);
        // This value follows directly from W, so it has no confidence interval.
        assert!((measured.stale_at_ack.value - expected).abs() < 1e-9, "{measured:?}");
        assert_eq!((measured.stale_at_ack.standard_error, measured.stale_at_ack.interval.lower), (None, None));
        // Allow three standard errors, which are large in the sparse tail of 5,000 copies.
        for (measured, predicted, near_ms) in
            [(measured.p99, predicted.p99, 50.0), (measured.p999, predicted.p999, 100.0)]
        {
            let (measured, expected) = (measured.unwrap(), predicted.unwrap().ms.unwrap());
            let measured_ms = measured.ms.unwrap();
            assert!((measured_ms - expected).abs() <= near_ms, "{measured:?} {expected}");
            assert!(measured.interval_ms.lower.is_some_and(|lower| lower <= measured_ms));
        }
        for replicas in &staleness.at_ack {
            let (missed, predicted) = (replicas.misses_write.unwrap().exact().unwrap(), replicas.predicted.unwrap());
            assert!((missed - predicted.value).abs() < 1e-9, "{replicas:?}");
        }
        let lag = Lag::of(&run);
        assert!((lag.predicted.unwrap().mean_ms.unwrap() - last_ms).abs() < 0.05);
        for (measured, predicted) in staleness.curve.from_trace.iter().zip(&staleness.curve.predicted) {
            assert!((measured.seen - predicted.seen).abs() < 0.04, "W {quorum}: {measured:?} {predicted:?}");
        }
    }
}

#[test]
fn staleness_at_the_acknowledgement_is_distribution_free() {
    for quorum in 1..=5 {
        let run =
            RunBuilder::new(quorum).configure(|config| config.network.delay = distribution("pareto(5,1.5)")).build();
        let staleness = Staleness::of(&run);
        assert_eq!(staleness.basis, Some(Basis::MonteCarlo { trials: 20_000 }));
        for at in staleness.at_ack {
            let expected = binomial(5 - quorum, at.replicas) / binomial(5_u32, at.replicas);
            // The tolerance allows for delays that tie to the microsecond.
            assert!((at.predicted.unwrap().value - expected).abs() < 2e-3, "{at:?} {expected}");
        }
    }
}

#[test]
fn the_sample_maximum_has_no_upper_bound() {
    let steps = instant(&vec![[0, 0, 30_000].map(Micros::new).to_vec(); 900], 1, false, None);
    let [p50, p99] = [0.5, 0.99].map(|p| steps.visible_after(p).unwrap());
    assert_eq!((p50.ms, p50.interval_ms.upper), (Some(0.0), Some(0.0)));
    assert_eq!((p99.ms, p99.interval_ms.lower, p99.interval_ms.upper), (Some(30.0), Some(30.0), None));
}

/// The sample maximum must not be reported as a high quantile.
#[test]
fn small_samples_give_only_a_lower_bound() {
    let lead = |write: i64| (1..=5).map(|f| Micros::new((write * 5 + f) * 1_000)).collect();
    let leads: Vec<Vec<Micros>> = (0..800).map(lead).collect();
    let p999 = |writes: usize| instant(&leads[..writes], 1, false, None).visible_after(0.999).unwrap();
    let enough = p999(800);
    assert_eq!(enough.ms, Some(3996.0));
    // With 3,995 pairs, fewer than four exceed p99.9.
    let few = p999(799);
    assert_eq!((few.ms, few.interval_ms.upper), (None, None));
    assert!(few.interval_ms.lower.is_some_and(|lower| (3_900.0..3_991.0).contains(&lower)), "{few:?}");
    // p99 needs at least 400 pairs, and p99.9 needs 4,000.
    assert!(is_enough(500, 0.99) && !is_enough(399, 0.99) && is_enough(400, 0.99) && is_enough(4_000, 0.999));
}

/// A read is not stale if a newer write arrived in place of the missing one.
#[test]
fn returns_older_accounts_for_other_writes_and_crashes() {
    let planned = |write: u64, start_us: u64, delays_us: [u64; 5]| Planned {
        write,
        key: "k".to_owned(),
        start_us,
        latency_us: None,
        delays_us: delays_us.to_vec(),
        lost: std::collections::BTreeMap::new(),
    };
    // Write 1 is on all followers when acknowledged at 15 us. Write 0 is on f1 and f2 when acknowledged at 40 us.
    let run = RunBuilder::new(2).write(planned(0, 0, [20, 40, 900, 900, 900])).write(planned(1, 10, [1, 5, 5, 5, 5]));
    let run = run.build();
    let stale = |run: &RunData| Staleness::of(run).at_ack[0];
    // Three followers lack write 0 but hold a newer write. None lacks write 1.
    let missed = stale(&run).misses_write.unwrap().exact().unwrap();
    assert!((missed - 0.3).abs() < 1e-9, "{missed}");
    assert_eq!(stale(&run).returns_older, Some(Bounds::exactly(0.0)));
    // f2 is excluded while it is down, and counts again after its restart.
    let mut run = run;
    let fault = |kind, at_us| labctl_core::data::FaultRow {
        begun_us: at_us,
        ended_us: at_us,
        node: NodeId::Follower(1),
        kind,
        detail: None,
    };
    run.faults = vec![fault(labctl_core::data::FaultEvent::Kill, Micros::new(12))];
    run.arrivals.edit().retain(|row| row.follower != NodeId::Follower(1));
    run.replication.edit().retain(|row| row.follower != NodeId::Follower(1));
    assert_eq!(stale(&run).returns_older, Some(Bounds::exactly(0.0)));
    run.faults.push(fault(labctl_core::data::FaultEvent::Restart, Micros::new(13)));
    assert_eq!(stale(&run).returns_older, Some(Bounds { lower: 0.0, upper: 0.2 }));
}

#[test]
fn missing_evidence_gives_bounds_or_no_result() {
    let none = Staleness::of(&RunBuilder::new(6).build());
    assert_eq!((none.n, none.basis), (0, None));
    assert!(none.curve.from_trace.is_empty() && none.curve.predicted.is_empty());
    assert!(none.reads.iter().all(|read| read.from_trace.is_none() && read.predicted.is_none()));

    let delays = [10_000, 20_000, 30_000, 40_000, 50_000];
    let run = (0..100).fold(RunBuilder::new(1), |run, write| run.write_with_delays(write, 10_000, &delays));
    let mut run = run.build();
    run.arrivals.edit().retain(|row| row.follower != NodeId::Follower(4));
    for row in run.replication.edit().iter_mut().filter(|row| row.follower == NodeId::Follower(4)) {
        (row.acked_us, row.outcome) = (None, labctl_core::data::ReplicationOutcome::Timeout);
    }
    let lost = Staleness::of(&run);
    let traced = lost.reads[0].from_trace.clone().unwrap();
    assert!((traced.stale_at_ack.value - 0.8).abs() < 1e-9);
    assert_eq!((traced.p99, lost.not_exact, &lost.reads[0].at_latest), (None, 0, &None));
    // Without any record for f5, writes may have arrived immediately or never.
    run.replication.edit().retain(|row| row.follower != NodeId::Follower(4));
    let untraced = Staleness::of(&run);
    assert_eq!((untraced.n, untraced.not_exact), (100, 100));
    let missed = untraced.at_ack[0].misses_write.unwrap();
    assert!((missed.lower - 0.6).abs() < 1e-9 && (missed.upper - 0.8).abs() < 1e-9, "{missed:?}");
    let ends = [&untraced.reads[0].from_trace, &untraced.reads[0].at_latest]
        .map(|visibility| visibility.as_ref().unwrap().p99);
    assert_eq!((ends[0].and_then(|p99| p99.ms), ends[1]), (Some(30.0), None));
}

#[test]
fn delayed_reads_are_sampled_after_each_write() {
    let leads = vec![[-5_000, 10_000, 20_000, 30_000, 40_000].map(Micros::new).to_vec(); 50];
    let path = ReadPath { request: Some(distribution("uniform(0,20)")), response: Some(distribution("uniform(0,20)")) };
    let drawn = Steps::drawn(&leads, &[1, 5], &path, &mut named_stream(1, "test"), None);
    let steps = |reader, replicas| &drawn.iter().find(|kind| (kind.0, kind.1) == (reader, replicas)).unwrap().2;
    // At t = 0, the write is always on f1, on f2 for half of the requests, and never on f3.
    let random = steps(Reader::Random, 1).seen(TimeSpan::ZERO).unwrap();
    assert!(is_near(random, 0.3, 4.0, 0.0), "{random:?}");
    // The first response tends to come from the request that arrived earliest.
    assert!(steps(Reader::First, 1).seen(TimeSpan::ZERO).unwrap().value < random.value - 0.02);
    assert_eq!(steps(Reader::First, 5), steps(Reader::Random, 5));
    assert_eq!(steps(Reader::First, 1).seen(TimeSpan::new(40_000)).map(|chance| chance.value > 1.0 - 1e-9), Some(true));
}

/// All combinations of `replicas` elements.
fn choices(all: &[Micros], replicas: usize) -> Vec<Vec<Micros>> {
    match (replicas, all) {
        (0, _) => vec![Vec::new()],
        (_, []) => Vec::new(),
        (_, [first, rest @ ..]) => {
            let with = choices(rest, replicas - 1).into_iter().map(|mut choice| {
                choice.push(*first);
                choice
            });
            with.chain(choices(rest, replicas)).collect()
        }
    }
}

proptest! {
    #[test]
    fn the_probability_matches_enumeration_of_read_quorums(
        leads in prop::collection::vec(prop::collection::vec(prop_oneof![(-9..9_i64).prop_map(Micros::new), Just(Micros::MAX)], 5), 1..6),
        replicas in 1_u32..=5,
        t_us in 0_u64..12,
    ) {
        let seen = |leads_us: &Vec<Micros>| {
            let all = choices(leads_us, replicas as usize);
            let fresh = all.iter().filter(|choice| choice.iter().any(|lead_us| *lead_us <= t_us.into())).count();
            fresh as f64 / all.len() as f64
        };
        let expected = leads.iter().map(seen).sum::<f64>() / leads.len() as f64;
        let steps = instant(&leads, replicas, false, None);
        let chance = steps.seen(TimeSpan::new(t_us)).unwrap();
        prop_assert!((chance.value - expected).abs() < 1e-9, "{chance:?} {expected}");
        prop_assert!(steps.seen(TimeSpan::new(t_us + 1)).unwrap().value >= chance.value);
        if replicas < 5 {
            prop_assert!(instant(&leads, replicas + 1, false, None).seen(TimeSpan::new(t_us)).unwrap().value >= chance.value - 1e-9);
        }
    }

    #[test]
    fn visibility_time_inverts_the_curve(
        leads in prop::collection::vec(prop::collection::vec((-9..50_i64).prop_map(Micros::new), 3), 1..20),
        p in 0.0..1.0_f64,
    ) {
        let steps = instant(&leads, 1, false, None);
        let t_us = steps.visible_us(p).unwrap();
        prop_assert!(steps.seen(t_us).unwrap().value >= p - 1e-6);
        prop_assert!(t_us == TimeSpan::ZERO || steps.seen(t_us.saturating_sub(TimeSpan::new(1))).unwrap().value < p);
        let after = steps.visible_after(p).unwrap();
        prop_assert!(after.interval_ms.lower.is_none_or(|lower| after.ms.is_none_or(|ms| lower <= ms)));
        prop_assert!(after.interval_ms.upper.is_none_or(|upper| after.ms.is_some_and(|ms| upper >= ms)));
    }
}

/// With one follower, blocks of 100 writes alternate between no lag and 30 ms of lag.
#[test]
fn correlated_writes_have_no_interval() {
    let lead = |write: i64| vec![Micros::new(write / 100 % 2 * 30_000 + write % 7)];
    let leads: Vec<Vec<Micros>> = (0..2_000).map(lead).collect();
    let steps = instant(&leads, 1, false, Some(false));
    let none = crate::Interval { lower: None, upper: None };
    let chance = steps.seen(TimeSpan::new(10_000)).unwrap();
    assert_eq!((chance.value, chance.interval, steps.visible_after(0.99).unwrap().interval_ms), (0.5, none, none));
}

#[test]
fn runs_with_faults_have_no_prediction() {
    use crate::fixture::right_leader;
    use labctl_core::data::{FaultEvent, FaultRow};
    let mut run = RunBuilder::new(2).load(right_leader).build();
    assert!(Staleness::of(&run).basis.is_some());
    run.faults = vec![FaultRow {
        begun_us: Micros::new(5),
        ended_us: Micros::new(6),
        node: "f2".parse().unwrap(),
        kind: FaultEvent::Partition,
        detail: None,
    }];
    let staleness = Staleness::of(&run);
    assert_eq!((staleness.basis, staleness.reads[0].predicted.as_ref()), (None, None));
}
