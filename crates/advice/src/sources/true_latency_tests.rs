//! Compares the verdicts for each form of input with the true latency of a random network.

use labctl_core::model::named_stream;
use labctl_metrics::LimitVerdict;
use rand::RngExt as _;
use rand::rngs::ChaCha8Rng;

use super::{ProbeFile, from_probe_files};
use crate::latency::quantile;
use crate::{Question, advise};

const PROBES: usize = 1000;

/// A round trip takes one to two times `base_ms`, or in a spike, one to two times `spike_ms`.
#[derive(Debug)]
struct Link {
    base_ms: f64,
    spike_ms: f64,
    spike_rate: f64,
}

impl Link {
    fn random(rng: &mut ChaCha8Rng) -> Self {
        Self {
            base_ms: rng.random_range(1.0..20.0),
            spike_ms: rng.random_range(50.0..400.0),
            spike_rate: [0.0, 0.002, 0.02, 0.08, 0.3][rng.random_range(0..5)],
        }
    }

    fn probe(&self, rng: &mut ChaCha8Rng) -> f64 {
        let ms = if rng.random_bool(self.spike_rate) { self.spike_ms } else { self.base_ms };
        ms * rng.random_range(1.0..2.0)
    }

    fn probability_within(&self, ms: f64) -> f64 {
        let [base, spike] = [self.base_ms, self.spike_ms].map(|from_ms| (ms / from_ms - 1.0).clamp(0.0, 1.0));
        base * (1.0 - self.spike_rate) + spike * self.spike_rate
    }
}

/// The true fraction of the writes that get `quorum` responses within `ms`.
fn true_fraction(links: &[Link], quorum: u32, ms: f64) -> f64 {
    match links {
        _ if quorum == 0 => 1.0,
        [] => 0.0,
        [first, others @ ..] => {
            let in_time = first.probability_within(ms);
            in_time * true_fraction(others, quorum - 1, ms) + (1.0 - in_time) * true_fraction(others, quorum, ms)
        }
    }
}

fn probes(host: &str, times: &[f64]) -> String {
    format!("{host} : {}\n", times.iter().map(|ms| format!("{ms:.3}")).collect::<Vec<_>>().join(" "))
}

fn extremes(host: &str, times: &[f64]) -> String {
    let [min, max] = [0.0, 1.0].map(|p| quantile(times.to_vec(), p).unwrap());
    let mean = times.iter().sum::<f64>() / PROBES as f64;
    format!("{host} : xmt/rcv/%loss = {PROBES}/{PROBES}/0%, min/avg/max = {min}/{mean}/{max}\n")
}

fn percentiles(host: &str, times: &[f64]) -> String {
    let mut text = format!("MIGRATED TCP REQUEST/RESPONSE TEST from leader () to {host} ()\n");
    for (name, p) in [("MIN", 0.0), ("P50", 0.5), ("P90", 0.9), ("P99", 0.99), ("MAX", 1.0)] {
        text += &format!("{name}_LATENCY={:.0}\n", 1000.0 * quantile(times.to_vec(), p).unwrap());
    }
    text
}

fn buckets(host: &str, times: &[f64]) -> String {
    let mut text = String::new();
    for bound_ms in [0.5, 2.5, 5.0, 10.0, 25.0, 50.0, 100.0, 250.0, 1000.0, f64::INFINITY] {
        let count = times.iter().filter(|ms| **ms <= bound_ms).count();
        text += &format!("rtt_seconds_bucket{{host=\"{host}\",le=\"{}\"}} {count}\n", bound_ms / 1000.0);
    }
    text
}

fn check_verdicts(mut question: Question, links: &[Link], limit_ms: f64, must_decide: bool) {
    question.limits.median_ms = Some(limit_ms.try_into().unwrap());
    question.limits.p99_ms = question.limits.median_ms;
    for row in advise(&question).unwrap().rows {
        let fraction = true_fraction(links, row.quorum, limit_ms);
        assert_eq!(row.limits.len(), 2);
        for (p, limit) in [0.5, 0.99].into_iter().zip(&row.limits) {
            let variance = f64::max(p * (1.0 - p), fraction * (1.0 - fraction)) / PROBES as f64;
            let sampling_error = 4.0 * variance.sqrt();
            let is_right = match limit.verdict {
                LimitVerdict::Passes => fraction >= p - sampling_error,
                LimitVerdict::Fails(_) => fraction <= p + sampling_error && fraction < 1.0,
                LimitVerdict::NotJudged(_) => !must_decide,
            };
            assert!(is_right, "W = {}: {limit:?} for a true {fraction} of {links:?}; {:?}", row.quorum, question.notes);
        }
    }
}

/// Set `ADVISE_NETWORKS` for a longer run.
#[test]
fn no_verdict_contradicts_the_true_latency() {
    let mut rng = named_stream(1, "test: true latency");
    for _ in 0..std::env::var("ADVISE_NETWORKS").map_or(12, |count| count.parse().unwrap()) {
        let links: Vec<Link> = (0..rng.random_range(1..=4)).map(|_| Link::random(&mut rng)).collect();
        let times: Vec<Vec<f64>> =
            links.iter().map(|link| (0..PROBES).map(|_| link.probe(&mut rng)).collect()).collect();
        for render in [probes, extremes, percentiles, buckets] {
            let text: String = (2..).zip(&times).map(|(number, times)| render(&format!("db{number}"), times)).collect();
            let question =
                from_probe_files(&[ProbeFile { name: "in".to_owned(), content: text.into() }], &[], None).unwrap();
            for limit_ms in [0.1, 5000.0] {
                check_verdicts(question.clone(), &links, limit_ms, true);
            }
            for _ in 0..6 {
                check_verdicts(question.clone(), &links, rng.random_range(1.0_f64..6.5).exp(), false);
            }
        }
    }
}
