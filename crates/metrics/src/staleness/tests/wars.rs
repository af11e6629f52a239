use super::*;
use crate::staleness::wars::{Kind, ReadTrials, Trials, Wars};
use labctl_core::model::LinkDelays;

/// A limit that no delay reaches.
const NO_LIMIT_US: u64 = 10_000_000_000;

fn wars(followers: usize, quorum: u32, write: &str, ack: Option<&str>, read: [Option<&str>; 2]) -> Wars {
    let link = LinkDelays { write: distribution(write), ack: ack.map(distribution) };
    let [request, response] = read.map(|delay| delay.map(distribution));
    Wars {
        links: vec![link; followers],
        quorum,
        path: ReadPath { request, response },
        replication_limit_us: TimeSpan::new(NO_LIMIT_US),
        request_limit_us: TimeSpan::new(NO_LIMIT_US),
    }
}

/// The fit of LinkedIn's disks in PBS, table 3: N = 3, R = W = 1.
fn pbs_disk() -> Wars {
    let other = "mixture(91.22*pareto(0.235,10),8.78*exponential(0.602409638554))";
    let write = "mixture(38*pareto(1.05,1.51),62*exponential(5.464480874317))";
    wars(3, 1, write, Some(other), [Some(other), Some(other)])
}

fn simulate(wars: &Wars, replicas: &[u32], trials: u32) -> Trials {
    wars.simulate(replicas, trials, &mut named_stream(1, "test"))
}

/// Whether a sample's p99.9 is within three standard errors of a value rounded to two decimals.
fn p999_is_near(sample: &crate::Sample, expected_ms: f64) -> bool {
    let n = sample.len() as f64;
    let share = |below_ms: f64| sample.iter_ms().filter(|ms| *ms <= below_ms).count() as f64 / n;
    let error = (0.999 * 0.001 / n).sqrt();
    share(expected_ms + 0.005) >= 0.999 - 3.0 * error && share(expected_ms - 0.005) <= 0.999 + 3.0 * error
}

#[test]
fn matches_the_published_pbs_disk_results() {
    // The paper reports 43.9%, 0.66 ms and 10.99 ms. The expected values here come from a million trials of the same
    // fit.
    let trials = simulate(&pbs_disk(), &[1], 400_000);
    let first = trials.find((Reader::First, 1)).unwrap();
    assert!(is_near(first.seen(TimeSpan::ZERO).unwrap(), 0.436, 3.0, 0.0005), "{:?}", first.seen(TimeSpan::ZERO));
    assert!(p999_is_near(&first.latencies(), 0.65), "{:?}", first.latencies().quantile_ms(0.999));
    assert!(p999_is_near(&trials.writes, 10.98), "{:?}", trials.writes.quantile_ms(0.999));
    // A request to a random replica arrives later than the fastest request, so it is slightly less often stale.
    let random = trials.find((Reader::Random, 1)).unwrap();
    assert!(random.seen(TimeSpan::ZERO).unwrap().value > first.seen(TimeSpan::ZERO).unwrap().value + 0.005);
    assert!(random.latencies().quantile_ms(0.999) > Some(3.0));
}

#[test]
fn a_read_at_the_acknowledgement_misses_the_followers_that_were_not_waited_for() {
    for quorum in 0..=5 {
        for replicas in 1..=5 {
            let form = ClosedForm::new((0.0, 1000.0), 5, quorum, replicas).unwrap();
            let stale = form.seen(TimeSpan::ZERO).unwrap().complement().value;
            let expected = binomial(5 - quorum, replicas) / binomial(5_u32, replicas);
            assert!((stale - expected).abs() < 1e-12, "W = {quorum}, R = {replicas}: {stale}");
            assert_eq!(stale < 1e-12, quorum + replicas > 5, "W = {quorum}, R = {replicas}: {stale}");
        }
        let single = ClosedForm::new((0.0, 1000.0), 5, quorum, 1).unwrap();
        assert!((single.seen(TimeSpan::ZERO).unwrap().value - f64::from(quorum) / 5.0).abs() < 1e-12);
        assert_eq!(single.seen(TimeSpan::new(1_000_000)).map(|chance| chance.value), Some(1.0));
    }
    assert_eq!(ClosedForm::new((0.0, 1000.0), 5, 6, 1), None);
    assert_eq!(ClosedForm::new((0.0, 1000.0), 5, 1, 6), None);
}

#[test]
fn constant_delays_give_no_stale_reads_above_w_zero() {
    let form = ClosedForm::new((5.0, 5.0), 5, 1, 1).unwrap();
    assert_eq!(form.figures().unwrap().p999.unwrap().ms, Some(0.0));
    let at_once = RunBuilder::new(0).delay_ms(5, 5).write_with_delays(0, 0, &[5_000; 5]);
    let read = Staleness::of(&at_once.write_with_delays(1, 0, &[5_000; 5]).build()).reads[0].clone();
    for visibility in [read.from_trace.unwrap(), read.predicted.unwrap()] {
        assert_eq!((visibility.stale_at_ack.value, visibility.p50.unwrap().ms), (1.0, Some(5.0)));
    }
    let not_waited_for = ClosedForm::new((5.0, 9.0), 5, 0, 1).unwrap();
    assert_eq!(not_waited_for.seen(TimeSpan::new(5_000)).unwrap().value, 0.0);
    assert_eq!(not_waited_for.seen(TimeSpan::new(9_000)).unwrap().value, 1.0);
}

#[test]
fn the_simulation_agrees_with_the_formula_of_uniform_delays() {
    for quorum in 0..=5 {
        let trials = simulate(&wars(5, quorum, "uniform(0,1000)", None, [None, None]), &[1, 2, 4], 20_000);
        for replicas in [1, 2, 4] {
            let form = ClosedForm::new((0.0, 1000.0), 5, quorum, replicas).unwrap();
            let reads = trials.find((Reader::Random, replicas)).unwrap();
            for t_us in [0, 100_000, 400_000, 800_000] {
                let (expected, chance) =
                    (form.seen(TimeSpan::new(t_us)).unwrap().value, reads.seen(TimeSpan::new(t_us)).unwrap());
                assert!(is_near(chance, expected, 4.0, 2e-4), "W {quorum} R {replicas} {t_us}: {chance:?} {expected}");
            }
        }
    }
}

/// Exponential delays are memoryless, so the probability that all R followers still lack a write decays exponentially.
#[test]
fn the_simulation_agrees_with_the_formula_of_exponential_delays() {
    for quorum in 1..=4 {
        let trials = simulate(&wars(5, quorum, "exponential(50)", None, [None, None]), &[1, 3], 20_000);
        for replicas in [1, 3] {
            let reads = trials.find((Reader::Random, replicas)).unwrap();
            for t_ms in [0.0, 20.0, 70.0, 200.0] {
                let stale = binomial(5 - quorum, replicas) / binomial(5_u32, replicas)
                    * (-t_ms * f64::from(replicas) / 50.0_f64).exp();
                let chance = reads.seen(TimeSpan::new((t_ms * 1000.0) as u64)).unwrap();
                assert!(is_near(chance, 1.0 - stale, 4.0, 1e-4), "W {quorum} R {replicas} {t_ms}: {chance:?} {stale}");
            }
        }
    }
}

#[test]
fn acknowledgement_and_request_delays_reduce_staleness() {
    let seen = |ack, request| {
        let trials = simulate(&wars(5, 1, "uniform(0,10)", ack, [request, None]), &[1], 2_000);
        trials.find((Reader::Random, 1)).unwrap().seen(TimeSpan::ZERO).unwrap().value
    };
    assert!((seen(None, None) - 0.2).abs() < 0.04);
    assert!(seen(Some("constant(4)"), None) > 0.4);
    assert_eq!(seen(Some("constant(10)"), None), 1.0);
    assert_eq!(seen(None, Some("constant(10)")), 1.0);
}

#[test]
fn a_timed_out_write_is_never_visible() {
    let late =
        Wars { replication_limit_us: TimeSpan::new(700_000), ..wars(5, 1, "uniform(0,1000)", None, [None, None]) };
    let trials = simulate(&late, &[1, 5], 5_000);
    let single = trials.find((Reader::Random, 1)).unwrap();
    assert!(single.seen(TimeSpan::new(NO_LIMIT_US)).unwrap().value < 0.8);
    assert_eq!(single.figures().unwrap().p99, None);
    assert_eq!(trials.find((Reader::Random, 5)).unwrap().seen(TimeSpan::ZERO).unwrap().value, 1.0);
    let refused = Wars { quorum: 5, ..late };
    assert!(simulate(&refused, &[1], 2_000).writes.len() < 1_000);
}

impl Trials {
    pub(super) fn find(&self, kind: Kind) -> Option<&ReadTrials> {
        self.reads.iter().find(|trials| trials.kind == kind)
    }
}
