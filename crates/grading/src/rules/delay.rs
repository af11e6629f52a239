//! Measures the leader's replication delay, by polling the followers while one write at a time is in flight.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures_util::future::join;
use labctl_core::config::{Experiment, Network};
use labctl_core::model::{Distribution, NodeId, Quorum, as_uniform_ms, uniform_ms};
use labctl_run::systems::{PlannedWrite, system_of};

use super::arrivals::{Arrival, Bounds, EarlyCause, MAX_WRITES, Sample, Verdict, judge};
use crate::finding::{Checked, Finding};
use crate::mapping::is_append_log;
use crate::test_cluster::{DECISIVE_LEAD, TestCluster};

pub(crate) const DELAY_RULE: &str =
    "before each replication request, the leader must wait for an independent random delay from the configured range";
pub(crate) const PARALLEL_RULE: &str = "the leader must replicate to all followers in parallel";
pub(super) const SEQUENTIAL: &str = "the leader waits for one follower before it contacts the next";
/// No node has this range as its default. Two delays in turn take longer than any single delay.
const MEASURED_MS: (u32, u32) = (450, 700);
/// Polls cannot resolve a narrower range.
const MIN_WIDTH_MS: f64 = 100.0;
const POLL_MS: f64 = 20.0;

/// The bounds of the delay, if all followers share one uniform range. Only such a range is replaced for the checks.
pub(crate) fn uniform_range_ms(network: &Network) -> Option<(u32, u32)> {
    as_uniform_ms(&network.delay).filter(|(min, max)| min < max && network.follower.is_empty())
}

/// Whether the nodes or their proxies get other settings for `range` than for 0 to 2 ms.
fn has_effect(experiment: &Experiment, (min_ms, max_ms): (u32, u32)) -> bool {
    let (Ok(system), Ok(base), Ok(changed)) = (system_of(experiment), uniform_ms(0, 2), uniform_ms(min_ms, max_ms))
    else {
        return false;
    };
    let [base, changed] = [base, changed].map(|delay| {
        let network = Network { delay, ..experiment.network.clone() };
        system.nodes(&Experiment { network, ..experiment.clone() }, Quorum::constant(1))
    });
    uniform_range_ms(&experiment.network).is_some() && (!system.capabilities().own_delays || base != changed)
}

pub(crate) fn can_set_minimum(experiment: &Experiment) -> bool {
    has_effect(experiment, (1, 2))
}

pub(crate) fn can_set_maximum(experiment: &Experiment) -> bool {
    has_effect(experiment, (0, 3))
}

/// Whether the nodes are a log whose delay labctl cannot set. Its assignment prescribes none, so the declared one applies.
pub(crate) fn has_free_delay(experiment: &Experiment) -> bool {
    is_append_log(&experiment.system) && !can_set_maximum(experiment)
}

/// The delay at which the leader is measured, or `None` if labctl cannot set it.
pub(crate) fn measured_delay(experiment: &Experiment) -> Option<Distribution> {
    if !can_set_maximum(experiment) {
        return None;
    }
    let Network { replication_timeout_s, global_request_timeout_s, .. } = &experiment.network;
    let timeout = replication_timeout_s.duration().min(global_request_timeout_s.duration());
    let max_ms = MEASURED_MS.1.min(u32::try_from(timeout.as_millis() / 2).unwrap_or(u32::MAX));
    let min_ms = if can_set_minimum(experiment) { max_ms * MEASURED_MS.0 / MEASURED_MS.1 } else { 0 };
    uniform_ms(min_ms, max_ms).ok()
}

/// The leader's own delays, unless proxies add them or they vary too little to measure.
fn bounds(experiment: &Experiment) -> Option<Bounds> {
    let (min_ms, max_ms) = uniform_range_ms(&experiment.network)?;
    let min_ms = if can_set_minimum(experiment) { min_ms } else { 0 };
    let bounds = Bounds { min_ms: min_ms.into(), max_ms: max_ms.into(), is_max_set: can_set_maximum(experiment) };
    let has_own_delays = system_of(experiment).ok()?.capabilities().own_delays;
    (has_own_delays && !has_free_delay(experiment) && bounds.width_ms() >= MIN_WIDTH_MS).then_some(bounds)
}

/// Each follower stores a write after a delay of its own, which is within the configured range.
pub(super) async fn delays_follow_the_range(cluster: &TestCluster<'_>) -> Checked {
    let Some(bounds) = bounds(cluster.experiment) else {
        return Err(Finding::DoesNotApply("the leader does not add a widely varying random delay".into()));
    };
    let setting = format!("with an expected delay of {}", cluster.experiment.network.common_delays_in_words());
    let mut samples = Vec::new();
    let mut failures = 0;
    loop {
        match sample(cluster, bounds).await {
            Ok(sample) => samples.push(sample),
            Err(finding) if failures + 1 == samples.len() + DECISIVE_LEAD => return Err(finding.in_state(&setting)),
            Err(_) => failures += 1,
        }
        if let Some(verdict) = judge(&samples, bounds) {
            let sent = format!("{MAX_WRITES} writes in turn at W = {}, {setting}", cluster.quorum);
            return describe(verdict, sent, cluster.is_saturated());
        }
    }
}

async fn sample(cluster: &TestCluster<'_>, bounds: Bounds) -> Checked<Sample> {
    let (write, has_response) = (cluster.new_write(), AtomicBool::new(false));
    let written = async {
        let start = cluster.now();
        let latency = cluster.write_once(&write).await;
        has_response.store(true, Ordering::Relaxed);
        match latency {
            Err(finding) => Err(cluster.excuse_timeout(finding, &write, cluster.now() - start).await),
            latency => latency,
        }
    };
    let (sample, latency) = join(observe(cluster, &write, bounds, &has_response), written).await;
    let cause = "the leader misreads the minimum delay or its unit, or has a timeout that is shorter than the delay";
    let latency = latency.map_err(|finding| finding.with_rule(DELAY_RULE).hint(cause))?;
    Ok(Sample { latency_ms: millis(latency), ..sample? })
}

fn millis(duration: Duration) -> f64 {
    duration.as_secs_f64() * 1_000.0
}

/// Reads the followers in rounds, until they have the write or it is overdue.
async fn observe(
    cluster: &TestCluster<'_>,
    write: &PlannedWrite,
    bounds: Bounds,
    has_response: &AtomicBool,
) -> Checked<Sample> {
    let (start, followers) = (cluster.now(), cluster.followers());
    let (mut missing, mut arrivals) = (followers.clone(), vec![None; followers.len()]);
    let (mut after_ms, mut rounds_ms) = (0.0, Vec::new());
    loop {
        let seen_ms = millis(cluster.now() - start);
        let is_last_round = seen_ms > 2.0 * bounds.max_ms && has_response.load(Ordering::Relaxed);
        // A round also waits for the leader, so that it takes longer if load holds up the leader.
        let reads = cluster.until_shown(&missing, Duration::ZERO, |node| cluster.shows(node, write));
        let (answers, _) = join(reads, cluster.session.ready(NodeId::Leader)).await;
        missing.retain(|node| !answers[node].is_yes());
        for (node, answer) in answers {
            if is_last_round || !answer.is_pending() {
                cluster.judge_answer(node, write, answer)?;
            }
        }
        let by_ms = millis(cluster.now() - start);
        rounds_ms.push(by_ms - seen_ms);
        for (arrival, _) in arrivals.iter_mut().zip(&followers).filter(|(_, node)| !missing.contains(node)) {
            arrival.get_or_insert(Arrival { after_ms, seen_ms, by_ms });
        }
        if missing.is_empty() || is_last_round {
            let round_ms = rounds_ms.iter().sum::<f64>() / rounds_ms.len() as f64;
            return Ok(Sample { arrivals, latency_ms: 0.0, round_ms });
        }
        after_ms = seen_ms;
        // Rounds are sparse long before the minimum delay, to spare the nodes. A slow round is followed at once.
        let next_ms = seen_ms + POLL_MS.max((bounds.min_ms - seen_ms) / 3.0);
        cluster.clock.sleep(Duration::from_secs_f64((next_ms - by_ms).max(0.0) / 1_000.0)).await;
    }
}

fn describe(verdict: Verdict, sent: String, is_saturated: bool) -> Checked {
    let (got, cause) = match verdict {
        Verdict::Coarse if is_saturated => {
            let why = "reads were too slow to measure the delay while every CPU was busy; repeat the check on an idle machine without a CPU quota";
            return Err(Finding::Overloaded(why.to_owned()));
        }
        // If the nodes' own reads are slow, no other attempt can measure the delay more closely.
        Verdict::Correct | Verdict::Coarse => return Ok(()),
        Verdict::ReadsTooSlow => {
            return Err(Finding::NotJudged("the followers' reads are too slow to measure the delay".into()));
        }
        Verdict::Early { writes, first_ms, cause } => {
            let got = format!("{writes} were on a follower before the minimum delay, one within {first_ms:.0} ms");
            let cause = match cause {
                EarlyCause::NoDelay => {
                    "the leader has no delay, ignores the delay variables, or reads them in the wrong unit"
                }
                EarlyCause::DelayAfterRequest => {
                    "the delay comes after the follower has stored the write, not before the request"
                }
                EarlyCause::ShortDelays => {
                    "the leader ignores the minimum delay, uses a range of its own, or does not delay every request"
                }
            };
            return Err(Finding::proven(sent, got, DELAY_RULE).hint(cause));
        }
        Verdict::Late { first_ms } => (
            format!("no follower had any of them within {first_ms:.0} ms"),
            "the leader has a blocking sleep, such as time.sleep in an async function, or does other slow work first; or the \
             delay is applied twice, is added to the minimum, or has the wrong unit",
        ),
        Verdict::Wide { writes, widest_ms, is_sequential } => {
            let got =
                format!("{writes} reached the followers up to {widest_ms:.0} ms apart, which the range does not allow");
            if is_sequential {
                return Err(Finding::suspected(sent, got, PARALLEL_RULE).hint(SEQUENTIAL));
            }
            (
                got,
                "delays exceed the maximum: the leader ignores it, draws min + random * max instead of \
                 min + random * (max - min), or has fewer workers than followers",
            )
        }
        Verdict::Simultaneous { writes } => (
            format!("{writes} reached all followers at the same moment"),
            "the leader draws one delay per write for all followers, or its delay is constant or missing",
        ),
        Verdict::FixedOrder => (
            "they reached the followers in the same order".to_owned(),
            "the leader has one fixed delay per follower, reseeds its random generator for each write, or contacts the \
             followers one at a time",
        ),
    };
    Err(Finding::suspected(sent, got, DELAY_RULE).hint(cause))
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    #[test]
    fn a_coarse_measurement_is_inconclusive_on_a_saturated_machine() {
        assert_matches!(describe(Verdict::Coarse, String::new(), true), Err(Finding::Overloaded(_)));
        assert_eq!(describe(Verdict::Coarse, String::new(), false), Ok(()));
        assert_eq!(describe(Verdict::Correct, String::new(), true), Ok(()));
    }
}
