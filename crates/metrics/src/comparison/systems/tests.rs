use super::throughput::MIN_WRITES;
use super::*;
use crate::fixture::{RunBuilder, right_leader, without_trace};
use crate::statistics::bounds::Bounds;
use labctl_core::config::FollowersByQuorum;
use labctl_core::data::{FaultEvent, FaultRow, RunData};
use labctl_core::model::{Distribution, LinkOrder, NodeId, SystemFacts, TimeSpan, uniform_ms};

/// Forty writes, one at a time, that take 3 ms longer than the W-th of five equal delays.
fn run(system: &str, quorum: u32, delay_ms: u32) -> RunData {
    let builder = RunBuilder::new(quorum).configure(|config| {
        config.network.link = Some(LinkOrder::Ordered);
        config.network.delay = uniform_ms(delay_ms, delay_ms).unwrap();
    });
    let (delay_us, latency_us) = (u64::from(delay_ms) * 1000, u64::from(delay_ms) * 1000 + 3_000);
    let mut run = (0..40).fold(builder, |run, i| run.write_with_delays(i, latency_us, &[delay_us; 5])).build();
    run.manifest.experiment = system.parse().unwrap();
    let capabilities = run.manifest.capabilities();
    run.manifest.system =
        Some(SystemFacts { name: system.to_owned(), version: "1".to_owned(), capabilities, remarks: Vec::new() });
    run.manifest.backend.name = "process".to_owned();
    run
}

/// A run without delays that is long enough to measure throughput. It starts at the given second.
fn baseline(system: &str, quorum: u32, second: u32) -> RunData {
    let mut run = run(system, quorum, 0);
    run.manifest.config.workload.writes = i64::from(MIN_WRITES).try_into().unwrap();
    run.manifest.started = Some(format!("2026-01-01T00:00:{second:02}Z"));
    run
}

fn figures<'a>(runs: impl IntoIterator<Item = &'a RunData>) -> Vec<RunAnalysis> {
    runs.into_iter().map(|run| RunAnalysis::of(run, crate::Depth::Arrivals, None)).collect()
}

fn side_by_side(systems: &[&[RunData]], more: &[RunData]) -> SideBySide {
    let all = figures(systems.iter().copied().flatten().chain(more));
    let systems: Vec<_> = systems.iter().map(|runs| ExperimentFigures::from_runs(figures(*runs)).unwrap()).collect();
    SideBySide::of(&Vec::from_iter(&systems), &Vec::from_iter(&all))
}

fn throughputs(runs: &[&RunData]) -> Vec<Throughput> {
    super::throughputs(&Vec::from_iter(&figures(runs.iter().copied())))
}

#[test]
fn each_metric_has_a_value_or_a_reason() {
    let (lab, other) = (run("lab", 2, 20), without_trace(run("other", 2, 20)));
    let comparison = side_by_side(&[&[lab], &[other]], &[]);
    let [lab, other] = [0, 1].map(|index| comparison.systems[index].at(2).unwrap());
    assert_eq!(lab.latency.value().map(|latency| (latency.median.value_ms, latency.p99.value_ms)), Some((23.0, 23.0)));
    assert_eq!(
        lab.own_cost.value().map(|cost| (cost.basis, cost.ms)),
        Some((OverheadBasis::ConstantDelay, Bounds::exactly(3.0)))
    );
    assert_eq!(
        (lab.stale_at_ack.value(), lab.would_be_lost.value()),
        (Some(&Bounds::exactly(0.0)), Some(&Bounds::exactly(0.0)))
    );
    assert!(
        lab.throughput_per_s
            .withheld()
            .unwrap()
            .starts_with("measuring throughput requires a run of this system at this W with no injected delay")
    );
    assert!(lab.lost_with_leader.withheld().unwrap().contains("in which the leader fails permanently"));
    assert_eq!(
        lab.no_interval.as_deref(),
        Some("latencies within a run are correlated, so a confidence interval requires several runs")
    );
    // Without a trace or polling, neither staleness nor potential loss can be computed.
    let why = "`store` provides no replication trace and its followers were not polled";
    assert_eq!((other.stale_at_ack.withheld(), other.would_be_lost.withheld()), (Some(why), Some(why)));
    assert_eq!(other.own_cost.value(), lab.own_cost.value());
}

#[test]
fn latency_is_unavailable_without_acknowledged_writes() {
    let mut none = run("lab", 2, 20);
    none.writes.iter_mut().for_each(|row| row.outcome = labctl_core::data::WriteOutcome::Failed);
    let comparison = side_by_side(&[&[none]], &[]);
    assert_eq!(comparison.systems[0].runs[0].latency.withheld(), Some("no write was acknowledged"));
    let text = serde_json::to_value(&comparison).unwrap()["systems"][0]["runs"][0]["latency"].clone();
    assert_eq!(text, serde_json::json!({"withheld": "no write was acknowledged"}));
}

#[test]
fn simulated_runs_bound_the_overhead_under_random_delays() {
    let mut jitter = run("lab", 2, 20);
    jitter.manifest.config.network.delay = uniform_ms(0, 40).unwrap();
    let comparison = side_by_side(&[&[jitter]], &[]);
    let cost = *comparison.systems[0].runs[0].own_cost.value().unwrap();
    assert!(cost.basis == OverheadBasis::SimulatedRuns && cost.ms.lower < cost.ms.upper, "{cost:?}");
    let mut lab = RunBuilder::new(2).load(right_leader).build();
    lab.writes[0].latency_us += TimeSpan::new(1);
    let comparison = side_by_side(&[&[lab]], &[]);
    let cost = comparison.systems[0].runs[0].own_cost.value().map(|cost| (cost.basis, cost.ms.exact()));
    assert_eq!(cost, Some((OverheadBasis::WriteByWrite, Some(1.5))));
}

#[test]
fn overhead_and_latency_must_cover_the_same_writes() {
    let cost = |run: RunData| side_by_side(&[&[run]], &[]).systems[0].runs[0].own_cost.clone();
    let mut lab = RunBuilder::new(2).load(right_leader).build();
    let at_us = lab.writes[50].start_us;
    let row = |kind| FaultRow { begun_us: at_us, ended_us: at_us, node: NodeId::Follower(4), kind, detail: None };
    lab.faults = vec![row(FaultEvent::Pause), row(FaultEvent::Resume)];
    lab.faults[1].ended_us = at_us + TimeSpan::new(1);
    let why = cost(lab).withheld().unwrap().to_owned();
    assert!(why.ends_with("of the 100 acknowledged writes"), "{why}");
}

#[test]
fn overhead_is_never_negative() {
    let cost = |latency_us: u64| {
        let mut run = run("lab", 2, 20);
        run.writes.iter_mut().for_each(|row| row.latency_us = TimeSpan::new(latency_us));
        side_by_side(&[&[run]], &[]).systems[0].runs[0].own_cost.clone()
    };
    assert_eq!(cost(19_999).value().map(|cost| cost.ms), Some(Bounds::exactly(0.0)));
    assert_eq!(cost(5_000).withheld(), Some("the measured latency is below the configured network delay"));
}

#[test]
fn differences_are_categorized() {
    type Change = fn(&mut RunData);
    let changes: [(Concern, Change); 6] = [
        (Concern::System, |_| ()),
        (Concern::Network, |run| run.manifest.config.network.delay = uniform_ms(50, 50).unwrap()),
        (Concern::Load, |run| run.manifest.config.workload.keys = 7.try_into().unwrap()),
        (Concern::Seed, |run| run.manifest.seed = 9),
        (Concern::Machine, |run| run.manifest.host.as_mut().unwrap().cpus = 64),
        (Concern::Labctl, |run| run.manifest.labctl_version = "0.0.1".to_owned()),
    ];
    for (concern, change) in changes {
        let mut other = run("other", 2, 20);
        change(&mut other);
        let comparison = side_by_side(&[&[run("lab", 2, 20)], &[other]], &[]);
        assert_eq!(comparison.systems[0].differs_in, BTreeSet::new());
        assert_eq!(comparison.systems[1].differs_in, BTreeSet::from([Concern::System, concern]));
        assert!(
            comparison
                .conditions
                .iter()
                .all(|condition| condition.values.len() == 2 && condition.values[0] != condition.values[1])
        );
    }
}

#[test]
fn compares_the_effective_link_order() {
    let mut other = run("other", 2, 20);
    other.manifest.config.network.link = None;
    let differences =
        |run: RunData| side_by_side(&[&[self::run("lab", 2, 20)], &[run]], &[]).systems[1].differs_in.clone();
    // labnode defaults to independent links.
    assert!(differences(other).contains(&Concern::Network));
    let mut same = run("other", 2, 20);
    same.manifest.config.network.link = Some(LinkOrder::Ordered);
    assert!(!differences(same).contains(&Concern::Network));
}

#[test]
fn majority_systems_are_comparable_under_constant_delays() {
    let constant = |ms: &str| format!("constant({ms})").parse::<Distribution>().unwrap();
    let figures = |name: &str, change: &dyn Fn(&mut Experiment)| {
        let mut run = run(name, 2, 20);
        change(&mut run.manifest.config);
        ExperimentFigures::with_trials([&run], |_| None).unwrap()
    };
    let lab = figures("lab", &|_| ());
    let is_comparable = |name: &str, change: &dyn Fn(&mut Experiment)| {
        let other = figures(name, change);
        lab.is_comparable(&other)
    };
    assert!(is_comparable("other", &|_| ()));
    assert!(!is_comparable("lab", &|_| ()), "the same system");
    assert!(!is_comparable("other", &|config| config.network.delay = constant("50")), "another network");
    assert!(!is_comparable("other", &|config| config.workload.keys = 7.try_into().unwrap()), "another load");
    let majority = |config: &mut Experiment| {
        config.followers_by_quorum = FollowersByQuorum(true);
        config.followers = 4.try_into().unwrap();
        config.network.delay = constant("50");
    };
    assert!(is_comparable("other", &majority));
    for delay in [uniform_ms(0, 50).unwrap(), constant("0")] {
        let other = |config: &mut Experiment| {
            majority(config);
            config.network.delay = delay.clone();
        };
        assert!(!is_comparable("other", &other), "{delay}");
    }
}

#[test]
fn reports_rounds_in_order_with_their_median() {
    // Each round is slower than the last: 333, 250 and 200 sequential writes per second.
    let round = |system: &str, second: u32, slower_us: u64| {
        let mut run = baseline(system, 2, second);
        run.writes.iter_mut().for_each(|row| {
            row.latency_us += TimeSpan::new(slower_us);
            row.start_us = (row.write.get() * row.latency_us.get()).into();
        });
        run
    };
    let in_turn = [round("a", 5, 2_000), round("b", 2, 0), round("a", 1, 0), round("b", 4, 0), round("a", 3, 1_000)];
    let all: Vec<&RunData> = in_turn.iter().collect();
    let results = throughputs(&all);
    let [a, b] = results.as_slice() else { panic!("{results:?}") };
    let rates: Vec<u64> = a.rounds_per_s.iter().map(|rate| rate.round() as u64).collect();
    assert_eq!((rates.as_slice(), a.median_per_s.round(), a.latency_ms), (&[333, 250, 200][..], 250.0, 4.0));
    assert_eq!((a.system.as_str(), a.in_turn, b.in_turn, a.not_acknowledged), ("a", Some(true), Some(true), 0));
    let apart = [round("a", 1, 0), round("a", 2, 0), round("b", 3, 0), round("b", 4, 0)];
    let results = throughputs(&apart.iter().collect::<Vec<_>>());
    assert_eq!(results.iter().map(|throughput| throughput.in_turn).collect::<Vec<_>>(), [Some(false), Some(true)]);
    // A run with delays reports the baseline throughput of the same system.
    let comparison = side_by_side(&[&[run("a", 2, 20)], &[run("c", 2, 20)]], &in_turn);
    assert_eq!(comparison.systems[0].runs[0].throughput_per_s.value().map(|rate| rate.round()), Some(250.0));
    assert!(comparison.systems[1].runs[0].throughput_per_s.value().is_none());
}

#[test]
fn throughput_requires_real_time_no_delays_and_enough_writes() {
    let changes: [fn(&mut RunData); 3] = [
        |run| run.manifest.config.workload.writes = i64::from(MIN_WRITES - 1).try_into().unwrap(),
        |run| run.manifest.config.network.delay = uniform_ms(0, 1).unwrap(),
        |run| run.manifest.backend.name = labctl_core::model::VIRTUAL_TIME.to_owned(),
    ];
    assert_eq!(throughputs(&[&baseline("a", 1, 0)]).len(), 1);
    for (i, change) in changes.into_iter().enumerate() {
        let mut run = baseline("a", 1, 0);
        change(&mut run);
        assert_eq!(throughputs(&[&run]), [], "change {i}");
    }
}

impl<T> Known<T> {
    /// The reason that the value is unavailable.
    fn withheld(&self) -> Option<&str> {
        match self {
            Self::Value(_) => None,
            Self::Withheld { withheld } => Some(withheld),
        }
    }
}
