use super::*;

fn open(arrivals: Arrivals) -> Workload {
    let (writes, rate) = (20_000.try_into().unwrap(), 200.try_into().unwrap());
    let (rate_per_s, arrivals) = (Some(rate), Some(arrivals));
    Workload { writes, pacing: Pacing::Open, rate_per_s, arrivals, ..Workload::default() }
}

#[test]
fn a_closed_loop_has_no_schedule() {
    assert_eq!(Workload::default().intended_starts(42), None);
}

#[test]
fn constant_arrivals_are_equally_far_apart() {
    let starts = open(Arrivals::Constant).intended_starts(42).unwrap();
    assert_eq!(starts[..3], [0, 5_000, 10_000].map(Micros::new));
    assert_eq!(starts.last(), Some(&Micros::new(19_999 * 5_000)));
}

#[test]
fn poisson_arrivals_come_at_the_rate_with_exponential_gaps() {
    let starts = open(Arrivals::Poisson).intended_starts(42).unwrap();
    assert!(starts.is_sorted());
    let gaps_s: Vec<f64> = starts.windows(2).map(|pair| (pair[1] - pair[0]).as_ms() / 1_000.0).collect();
    let mean_s = gaps_s.iter().sum::<f64>() / gaps_s.len() as f64;
    // Four standard errors of the mean, 5 ms.
    assert!((mean_s - 0.005).abs() < 4.0 * 0.005 / (gaps_s.len() as f64).sqrt(), "{mean_s}");
    let longer = gaps_s.iter().filter(|gap_s| **gap_s > 0.005).count() as f64 / gaps_s.len() as f64;
    assert!((longer - (-1.0_f64).exp()).abs() < 0.014, "{longer}");
}

#[test]
fn arrivals_are_a_function_of_the_seed() {
    let starts = |seed| open(Arrivals::Poisson).intended_starts(seed);
    assert_eq!(starts(1), starts(1));
    assert_ne!(starts(1), starts(2));
}

/// How often each key is written.
fn counts(key_order: KeyOrder, writes: i64, keys: i64) -> Vec<f64> {
    let (writes, keys) = (writes.try_into().unwrap(), keys.try_into().unwrap());
    let workload = Workload { writes, keys, key_order, ..Workload::default() };
    let mut counts = vec![0.0; workload.keys.get() as usize];
    workload.key_numbers(42).into_iter().for_each(|key| counts[key as usize] += 1.0);
    counts
}

/// Pearson's chi-squared statistic for the expected probabilities.
fn chi_squared(counts: &[f64], probability: impl Fn(usize) -> f64) -> f64 {
    let n: f64 = counts.iter().sum();
    let term = |(key, count): (usize, &f64)| (count - n * probability(key)).powi(2) / (n * probability(key));
    counts.iter().enumerate().map(term).sum()
}

#[test]
fn rotation_is_round_robin() {
    assert_eq!(counts(KeyOrder::Rotation, 100, 10), [10.0; 10]);
    assert_eq!(Workload::default().key_numbers(1)[..12], [0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 0, 1]);
}

#[test]
fn random_and_zipf_keys_follow_their_distributions() {
    // 148.2 is the critical value for 99 degrees of freedom at p = 0.001.
    let random = counts(KeyOrder::Random, 100_000, 100);
    assert!(chi_squared(&random, |_| 0.01) < 148.2);
    let weight = |key: usize| (key as f64 + 1.0).powf(-0.99);
    let sum: f64 = (0..100).map(weight).sum();
    let zipf = counts(KeyOrder::Zipf, 100_000, 100);
    assert!(chi_squared(&zipf, |key| weight(key) / sum) < 148.2);
}

#[test]
fn drawn_keys_are_a_function_of_the_seed() {
    for key_order in [KeyOrder::Random, KeyOrder::Zipf] {
        let workload = Workload { key_order, ..Workload::default() };
        assert_eq!(workload.key_numbers(42), workload.key_numbers(42));
        assert_ne!(workload.key_numbers(42), workload.key_numbers(43));
    }
}

#[test]
fn a_single_key_receives_every_write() {
    for key_order in [KeyOrder::Rotation, KeyOrder::Random, KeyOrder::Zipf] {
        assert_eq!(counts(key_order, 50, 1), [50.0]);
    }
}
