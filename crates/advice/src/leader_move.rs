//! Finds the members that would break a latency limit if they were elected leader.
//!
//! Only the round trips from the current leader are known, and the clients are assumed to stay near it. If member M
//! becomes the leader, a write travels to M and then waits for W of the N other nodes. At least one of those W is among the
//! N - W + 1 nodes that are closest to the current leader, so by the triangle inequality, the write takes at least
//!
//! ```text
//! rtt(M) + (rtt(M) - rtt of the farthest of those nodes)
//! ```
//!
//! With followers at 1 and 150 ms and W = 1, that is 150 + (150 - 1) = 299 ms for the distant follower.

use labctl_metrics::in_three_digits;
use labctl_text::list_of_choices;

use crate::evaluate::QuorumRow;
use crate::latency::{Sampled, WriteLatency};
use crate::question::Question;
use crate::replica::Replica;

/// Names those members and the store's remedy. `None` if there are none, or the store does not elect its leader.
pub(crate) fn condition(question: &Question, voters: &[&Replica], row: &QuorumRow) -> Option<String> {
    let store = question.store?;
    let remedy = store.leader_placement?;
    let awaited = if store.waits_for_all { voters.len() } else { row.quorum as usize };
    let links: Vec<WriteLatency> =
        voters.iter().map(|voter| Sampled::new(&[voter]).latency(1, &question.limits)).collect();
    let medians: Vec<f64> = links.iter().map(|link| link.median.lower_ms).collect();
    let p99s: Vec<f64> = links.iter().map(|link| link.p99.lower_ms).collect();
    // The nearest follower stands in for the current leader, so that the time for disk flushes is counted only once.
    let nearby_ms = kth_smallest(&medians, voters.len().saturating_sub(awaited).max(1))?;
    let quantiles = [
        ("median", question.limits.median_ms, row.latency.median.lower_ms, &medians),
        ("p99", question.limits.p99_ms, row.latency.p99.lower_ms, &p99s),
    ];

    let mut slow_leaders = Vec::new();
    for (index, voter) in voters.iter().enumerate() {
        let return_trip_ms = (medians[index] - nearby_ms).max(0.0);
        for (name, limit, current_ms, round_trips) in quantiles {
            // Only the increase is estimated from single links, because a quorum hides much of each link's jitter.
            let ms = current_ms + round_trips[index] + return_trip_ms - kth_smallest(round_trips, awaited)?;
            if limit.is_some_and(|limit| ms > limit.get()) {
                let reason = if ms.is_finite() {
                    format!("estimated {name} {}", in_three_digits(ms))
                } else {
                    "too many lost probes".to_owned()
                };
                slow_leaders.push(format!("{} ({reason})", voter.label));
                break;
            }
        }
    }
    if slow_leaders.is_empty() {
        return None;
    }
    Some(format!(
        "If {} is elected leader, writes from the current leader's location exceed your latency limit. {remedy}",
        list_of_choices(slow_leaders)
    ))
}

/// `k` counts from 1.
fn kth_smallest(values: &[f64], k: usize) -> Option<f64> {
    let mut sorted = values.to_vec();
    sorted.sort_by(f64::total_cmp);
    sorted.get(k.checked_sub(1)?).copied()
}
