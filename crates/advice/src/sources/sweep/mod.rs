//! Compares the verdicts for each form of input with the true latency of random networks.

mod forms;
mod network;

use std::collections::BTreeMap;

use labctl_core::config::Expect;
use labctl_core::model::Zones;
use labctl_core::model::named_stream;
use labctl_core::model::store::Rules;
use labctl_metrics::{FailureContext, LimitFacts, LimitVerdict, judge};
use rand::RngExt as _;
use rand::rngs::ChaCha8Rng;

use self::forms::{FORMS, Form, PROBES};
use self::network::{KINDS, Kind, Link, Truth, random_links};
use super::{ProbeFile, from_probe_files};
use crate::latency::{Sampled, WriteLatency};

/// The median and the p99, in the order of their verdicts.
const STATISTICS: [f64; 2] = [0.5, 0.99];

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Outcome {
    Right,
    Inconclusive,
    /// The verdict is false, but the truth is within four standard errors of the limit.
    SamplingError,
    Wrong,
}

/// Grades a verdict on the `p` quantile, given the true fraction of the writes that meet the limit.
fn outcome(verdict: &LimitVerdict, p: f64, fraction: f64) -> Outcome {
    let variance = f64::max(p * (1.0 - p), fraction * (1.0 - fraction)) / f64::from(PROBES);
    match verdict {
        LimitVerdict::NotJudged(_) => Outcome::Inconclusive,
        _ if (*verdict == LimitVerdict::Passes) == (fraction >= p) => Outcome::Right,
        _ if fraction < 1.0 && (fraction - p).abs() <= 4.0 * variance.sqrt() => Outcome::SamplingError,
        _ => Outcome::Wrong,
    }
}

/// The verdicts on the median and the p99.
fn verdicts(latency: &WriteLatency, limits_ms: [f64; 2]) -> Vec<LimitVerdict> {
    let [median_ms, p99_ms] = limits_ms.map(|ms| Some(ms.try_into().unwrap()));
    let facts = LimitFacts { latency: latency.evidence(), ..LimitFacts::unknown(1, 1) };
    let context = FailureContext { rules: Rules::Promotion, zones: &Zones::default(), measured_loss: None };
    judge(&Expect { median_ms, p99_ms, ..Expect::default() }, &facts, &context)
        .into_iter()
        .map(|limit| limit.verdict)
        .collect()
}

#[derive(Default)]
struct Tally {
    counts: BTreeMap<&'static str, BTreeMap<Outcome, u32>>,
    faults: Vec<String>,
}

impl Tally {
    fn judge(&mut self, kind: Kind, links: &[Link], form: &Form, truth: &Truth, rng: &mut ChaCha8Rng) {
        let file = ProbeFile { name: form.name.to_owned(), content: (form.record)(links, rng).into() };
        let question = from_probe_files(&[file], &[], None).unwrap();
        let sampled = Sampled::new(&question.voters());
        let latencies: Vec<WriteLatency> =
            (1..=links.len()).map(|quorum| sampled.latency(quorum, &Expect::default())).collect();
        let target = rng.random_range(1..=links.len());
        let true_ms = STATISTICS.map(|p| truth.quantile_ms(target, p).min(1000.0));
        for factor in [rng.random_range(0.2..1.0), rng.random_range(1.0..2.0), 2.0] {
            let limits_ms = true_ms.map(|ms| factor * ms);
            for (quorum, latency) in (1..).zip(&latencies) {
                for ((p, limit_ms), verdict) in STATISTICS.into_iter().zip(limits_ms).zip(verdicts(latency, limits_ms))
                {
                    let outcome = outcome(&verdict, p, truth.fraction_within(quorum, limit_ms));
                    *self.counts.entry(form.name).or_default().entry(outcome).or_default() += 1;
                    let quiet_ms = truth.quantile_ms(quorum, p);
                    let must_decide = kind == Kind::Quiet
                        && limit_ms >= f64::max(2.0 * quiet_ms, 1.2 * quiet_ms + form.resolution_ms);
                    if outcome == Outcome::Wrong || (must_decide && outcome != Outcome::Right) {
                        self.faults
                            .push(format!("{}, W = {quorum}, {p} <= {limit_ms}: {verdict:?}; {links:?}", form.name));
                    }
                }
            }
        }
    }
}

/// Only every seventh network is written in the long forms, unless `ADVISE_NETWORKS` is set. Pass `--nocapture` to see
/// the counts.
#[test]
fn no_verdict_contradicts_the_true_latency() {
    let (networks, long_every) = std::env::var("ADVISE_NETWORKS").map_or((200, 7), |count| (count.parse().unwrap(), 1));
    let mut rng = named_stream(1, "test: true latency");
    let mut tally = Tally::default();
    for (index, kind) in KINDS.into_iter().cycle().take(networks).enumerate() {
        let links = random_links(kind, &mut rng);
        let mut tcp_links = links.clone();
        tcp_links.iter_mut().for_each(|link| link.loss_rate = 0.0);
        let mut truths = BTreeMap::new();
        for form in FORMS.iter().filter(|form| !form.is_long || index % long_every == 0) {
            let has_less_loss = form.uses_tcp && kind == Kind::Lossy;
            let links = if has_less_loss { &tcp_links } else { &links };
            let key = (has_less_loss, form.duration_ms.to_bits());
            let truth = truths.entry(key).or_insert_with(|| Truth::new(links, form.duration_ms, &mut rng));
            tally.judge(kind, links, form, truth, &mut rng);
        }
    }
    for (form, counts) in &tally.counts {
        println!("{form}: {counts:?}");
        let [right, errors] =
            [Outcome::Right, Outcome::SamplingError].map(|outcome| counts.get(&outcome).unwrap_or(&0));
        assert!(20 * errors < right + errors, "{form}: fewer than 95% of the verdicts are right");
    }
    assert!(
        tally.faults.is_empty(),
        "{} faults: {:#?}",
        tally.faults.len(),
        &tally.faults[..tally.faults.len().min(10)]
    );
}
