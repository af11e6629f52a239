//! Validates combinations of settings. Contradictions are errors; valid but ineffective settings are warnings.

use std::time::Duration;

use super::expect::{Successor, Survive};
use super::experiment::{AfterLeaderDeath, Experiment};
use super::faults::Trigger;
use super::reader::{Problems, without_indexes};
use super::timeouts::Links;
use super::workload::{KeyOrder, Pacing, Rate, Workload};
use crate::model::{Accepted as _, Capabilities, Distribution, ExperimentName, LinkDelays, LinkOrder, NodeId, Quorum};

/// The maximum total size of a run's values. Both labctl and each node keep them in memory.
const MAX_VALUES_BYTES: u64 = 1 << 30;

/// Returns an error message if the workload's values exceed the memory limit.
pub fn refuse_values(workload: &Workload) -> Option<String> {
    let (writes, value_bytes) = (u64::from(workload.writes.get()), u64::from(workload.value_bytes.get()));
    (writes * value_bytes > MAX_VALUES_BYTES).then(|| {
        let max_bytes = MAX_VALUES_BYTES / writes;
        format!(
            "the values of {writes} writes must be at most {max_bytes} bytes long (1 GiB in total), not \
             {value_bytes}"
        )
    })
}

/// Reports a conflict. The arguments are the key, the keys it conflicts with, and the text to print after the key.
type Report<'a> = dyn FnMut(&str, &[&str], &str) + 'a;

/// Reports all conflicting settings of the experiment at `path`.
pub(super) fn check(path: &str, experiment: &Experiment, problems: &mut Problems<'_>) {
    let mut report = |key: &str, others: &[&str], message: &str| {
        // An invalid setting was replaced by its default, so a conflict with it would be a follow-on error.
        if !others.iter().any(|other| problems.is_wrong(&format!("{path}{other}"))) {
            let key = format!("{path}{key}");
            problems.add_at(&key, without_indexes(&key) + message);
        }
    };
    let Experiment { quorums, expect, reads, network, .. } = experiment;
    check_workload(&experiment.workload, &mut report);
    if network.coherence_ms.is_some() && experiment.link_order() == LinkOrder::Independent {
        let message = " applies only to ordered links; set link = \"ordered\" or remove this key";
        report("network.coherence_ms", &["network.link"], message);
    }
    if experiment.after_leader_death == AfterLeaderDeath::Promote && !experiment.loses_its_leader() {
        let message = ": promote requires a fault that kills or stops the leader and has no `until`; add such a fault, or \
             remove this key";
        report("after_leader_death", &["fault"], message);
    }
    let followers_at = |quorum: &Quorum| experiment.at(*quorum).followers;
    let is_above = |quorum: &Quorum| quorum.get() > followers_at(quorum).get();
    for (index, quorum) in quorums.iter().enumerate().filter(|(_, quorum)| is_above(quorum)) {
        let followers = followers_at(quorum);
        let message = format!(": a write quorum must be at most {followers}, the number of followers, not {quorum}");
        report(&format!("quorums[{index}]"), &["followers"], &message);
    }
    check_limits(experiment, &mut report);
    for (index, expected) in expect.consistent_at.iter().enumerate().filter(|(_, w)| !quorums.contains(w)) {
        let known = labctl_text::list(quorums);
        let message = format!(": each value must be among quorums ({known}), not {expected}");
        report(&format!("expect.consistent_at[{index}]"), &["quorums"], &message);
    }
    let followers = quorums.iter().map(followers_at).min().unwrap_or(experiment.followers);
    for (index, replicas) in reads.replicas.iter().enumerate().filter(|(_, replicas)| replicas.get() > followers.get())
    {
        let message = format!(": each value must be at most {followers}, the number of followers, not {replicas}");
        report(&format!("reads.replicas[{index}]"), &["followers"], &message);
    }
}

/// Reports oversized values, and settings that conflict with the pacing or the key order.
fn check_workload(workload: &Workload, report: &mut Report<'_>) {
    if let Some(limit) = refuse_values(workload) {
        report("workload.value_bytes", &["workload.writes"], &format!(": {limit}"));
    }
    let is_open = workload.pacing == Pacing::Open;
    let only_open = " applies only to an open loop; set pacing = \"open\" or remove this key";
    if is_open && workload.rate_per_s.is_none() {
        let message = ": \"open\" needs rate_per_s, the number of writes per second";
        report("workload.pacing", &["workload.rate_per_s"], &format!("{message}: {}", Rate::accepted()));
    }
    if !is_open && workload.rate_per_s.is_some() {
        report("workload.rate_per_s", &["workload.pacing"], only_open);
    }
    if !is_open && workload.arrivals.is_some() {
        report("workload.arrivals", &["workload.pacing"], only_open);
    }
    if workload.key_order != KeyOrder::Zipf && workload.zipf_exponent.is_some() {
        let message = " applies only to Zipf-distributed keys; set key_order = \"zipf\" or remove this key";
        report("workload.zipf_exponent", &["workload.key_order"], message);
    }
}

/// Reports limits that are impossible to meet or have no effect.
fn check_limits(experiment: &Experiment, report: &mut Report<'_>) {
    let Experiment { expect, followers, network, .. } = experiment;
    for (key, limit) in [("expect.median_ms", expect.median_ms), ("expect.p99_ms", expect.p99_ms)] {
        if limit.is_some_and(|limit| limit.is_zero()) {
            report(key, &[], " must be above 0");
        }
    }
    match expect.survive {
        Some(Survive::Nodes(nodes)) if nodes > followers.get() => {
            let message = format!(" must be at most {followers}, the number of followers, not {nodes}");
            report("expect.survive", &["followers"], &message);
        }
        Some(Survive::Zone) if network.zones.followers_beside_leader().is_none() => {
            let message = " is \"zone\", so network.zones must specify which nodes fail together: \
                           zones = { east = [\"leader\", \"f1\"], west = [\"f2\"] }";
            report("expect.survive", &["network.zones"], message);
        }
        None if expect.writes_may_pause || expect.successor != Successor::Best => {
            let key = if expect.writes_may_pause { "expect.writes_may_pause" } else { "expect.successor" };
            report(key, &["expect.survive"], " has no effect without `survive`; add `survive` or remove this key");
        }
        _ => {}
    }
}

/// How long the client keeps waiting after a write's timeout.
const CLIENT_MARGIN: Duration = Duration::from_secs(5);
/// A generous allowance for overhead per write, so that warnings remain correct on a slow machine.
const OVERHEAD: Duration = Duration::from_millis(100);

/// Warns about ineffective settings in the experiment at `path`. `capabilities` is `None` if its system is invalid.
pub(super) fn warn(
    name: &ExperimentName,
    path: &str,
    experiment: &Experiment,
    capabilities: Option<Capabilities>,
    problems: &mut Problems<'_>,
) {
    let followers = experiment.followers.get();
    let stops_early = followers > 5
        && experiment.quorums == Experiment::default().quorums
        && problems.places_below(&format!("{path}quorums")).is_empty();
    let mut warn = |key: String, message: String| problems.warn_at(&format!("{path}{key}"), name, message);
    if stops_early {
        let all = labctl_text::list(1..=followers);
        let message = format!("W goes only up to 5; to run W = N, set `quorums = [{all}]` in this experiment");
        warn("followers".to_owned(), message);
    }
    // A replicated log waits for a slow follower, whereas labnode gives up on a message after the replication timeout.
    let can_time_out = capabilities.is_none_or(|capabilities| !capabilities.ordered_log);
    let links = Links::new(experiment, can_time_out);
    for (node, min_ms) in NodeId::followers(experiment.followers).zip(&links.min_ms) {
        if links.always_times_out(*min_ms) {
            warn(format!("network.follower.{node}"), links.timeout_message(node, *min_ms));
        }
    }
    for (key, message) in links.occasional_timeouts() {
        warn(key.to_owned(), message);
    }
    for (index, quorum) in experiment.quorums.iter().enumerate() {
        if let Some(reason) = links.out_of_reach(*quorum) {
            warn(format!("quorums[{index}]"), format!("no write at W = {quorum} can be acknowledged: {reason}"));
        }
    }
    let load = longest_load(experiment);
    for (index, fault) in experiment.faults.iter().enumerate() {
        let place = format!("fault[{index}]");
        let min_ms = fault.node.follower_index().and_then(|index| links.min_ms.get(index));
        if let (Some(delay_ms), Some(min_ms)) = (fault.kind.added_delay_ms(), min_ms) {
            let slow_ms = min_ms + f64::from(delay_ms);
            if links.always_times_out(slow_ms) && !links.always_times_out(*min_ms) {
                warn(
                    place.clone(),
                    format!("`{fault}`: during this fault, {}", links.timeout_message(fault.node, slow_ms)),
                );
            }
        }
        for (moment, what) in [(Some(fault.at), "does not begin"), (fault.until, "does not end")] {
            if let Some(Trigger::After(elapsed)) = moment
                && elapsed.duration() > load
            {
                let (writes, concurrency) = (experiment.workload.writes, experiment.workload.concurrency);
                let seconds = load.as_secs_f64();
                let limit = format!("{writes} writes, {concurrency} at a time, take at most {seconds:.1} s");
                warn(place.clone(), format!("`{fault}` {what} before the workload finishes: {limit}"));
            }
        }
    }
}

/// An upper bound on the workload's duration. Writes start in order, `concurrency` at a time, so at most writes /
/// concurrency of them run consecutively. An open loop adds the scheduled start time of its last write.
fn longest_load(experiment: &Experiment) -> Duration {
    let faults = &experiment.faults;
    let replication_timeout = experiment.network.replication_timeout_s.duration();
    let request_timeout = experiment.network.global_request_timeout_s.duration();
    let per_write = if faults.iter().any(|fault| fault.node.is_leader()) {
        request_timeout + CLIENT_MARGIN
    } else if faults.iter().all(|fault| fault.kind.ends_the_node()) {
        let end = |link: &LinkDelays| {
            Some(link.write.upper_bound_ms()? + link.ack.as_ref().map_or(Some(0.0), Distribution::upper_bound_ms)?)
        };
        let ends: Option<Vec<f64>> = experiment.network.links(experiment.followers.get()).iter().map(end).collect();
        let longest = ends.map(|ends| Duration::from_secs_f64(ends.into_iter().fold(0.0, f64::max) / 1000.0));
        longest.unwrap_or(replication_timeout).min(replication_timeout).min(request_timeout)
    } else {
        replication_timeout.min(request_timeout)
    };
    let (writes, concurrency) = (experiment.workload.writes.get(), experiment.workload.concurrency.get());
    let starts = experiment.workload.intended_starts(experiment.seed).unwrap_or_default();
    let last_start = starts.last().map_or(Duration::ZERO, |last| last.abs().to_duration());
    last_start + (per_write + OVERHEAD) * writes.div_ceil(concurrency)
}
