//! The conditions and assumptions that accompany a recommendation.

use labctl_core::config::{Successor, Survive, Workload};
use labctl_core::model::LinkOrder;
use labctl_core::model::store::{Rules, StoreModel};
use labctl_metrics::in_three_digits;
use labctl_text::{count, grouped, listed};

use crate::evaluate::{QuorumRow, nearest};
use crate::gap::Scope;
use crate::question::{Basis, Question};
use crate::remedy::{Remedy, fping};
use crate::replica::Replica;
use crate::workload::{self, RATE_PER_S};
use crate::{guarantee, leader_move};

/// The conditions under which `row`, a quorum of the `voters`, meets the limits.
pub fn conditions(question: &Question, voters: &[&Replica], row: &QuorumRow) -> Vec<String> {
    let selection = (question.voters().len() < question.replicas.len()).then(|| {
        format!(
            "Count only the followers outside the leader's zone: {}. Choose them again after a failover.",
            listed(voters.iter().map(|voter| &voter.label))
        )
    });
    let degraded = nearest(voters).and_then(|index| degraded_latency(question, row, &voters[index].label));
    let slow_leader = leader_move::condition(question, voters, row);
    let zone_outage = remote_zone_outage(question, voters, row);
    [slow_leader, selection, failover(question, row), zone_outage, degraded].into_iter().flatten().collect()
}

/// The limit that the quorum of `row` puts on the updates of one table row. It accompanies every printed setting.
pub fn row_lock_limit(store: Option<&StoreModel>, row: &QuorumRow) -> Option<String> {
    if row.quorum == 0 || !store?.holds_row_locks {
        return None;
    }
    let rate = 1000.0 / row.latency.median.ms.unwrap_or(row.latency.median.lower_ms);
    let limit = if rate.is_normal() {
        format!("about {rate:.*} updates per second", usize::from(rate < 10.0))
    } else {
        "one update per commit latency".to_owned()
    };
    Some(format!("Commits hold row locks while they wait, so one row accepts at most {limit}."))
}

fn failover(question: &Question, row: &QuorumRow) -> Option<String> {
    let compared = row.followers - row.quorum + 1;
    let applies = question.limits.survive.is_some()
        && question.limits.successor == Successor::Best
        && !question.has_manager
        && !question.rules().leader_moves();
    (applies && compared > 1).then(|| {
        format!(
            "Failover must compare the log positions of {compared} of the {} followers and promote the most up-to-date one.",
            row.followers
        )
    })
}

/// With a fixed leader, `survive = "zone"` covers the leader's zone. Losing another zone loses no data but may stop writes.
pub fn remote_zone_outage(question: &Question, voters: &[&Replica], row: &QuorumRow) -> Option<String> {
    let zones = question.zones(voters);
    let mut critical = zones.names();
    critical.retain(|zone| {
        question.leader_zone.as_deref() != Some(zone)
            && zones.nodes(zone).is_some_and(|nodes| nodes.len() as u32 > row.follower_failures_tolerated)
    });
    (!critical.is_empty()).then(|| format!("Writes stop while zone {} is down.", critical.join(" or ")))
}

fn degraded_latency(question: &Question, row: &QuorumRow, nearest: &str) -> Option<String> {
    let Some(latency) = &row.nearest_down else {
        return Some("Writes stop while any follower that counts towards W is down.".to_owned());
    };
    let limits =
        [("p99", &latency.p99, question.limits.p99_ms), ("median", &latency.median, question.limits.median_ms)];
    let mut possible = None;
    for (name, estimate, limit) in limits {
        let Some(limit) = limit else { continue };
        if estimate.lower_ms > limit.get() {
            let value = estimate.finite_ms().map(|ms| format!(" ({})", in_three_digits(ms))).unwrap_or_default();
            return Some(format!("While {nearest} is down, the {name}{value} exceeds your limit."));
        }
        // Saved runs do not estimate this latency.
        if estimate.upper_ms > limit.get() && question.runs().is_empty() {
            possible.get_or_insert_with(|| format!("While {nearest} is down, the {name} may exceed your limit."));
        }
    }
    possible
}

/// How the table was computed.
pub(crate) fn assumptions(question: &Question, has_rounds: bool) -> Vec<String> {
    let mut lines = Vec::from_iter(method(question, has_rounds));
    if let Some(scope) = question.scope.iter().find(|scope| scope.is_about_disk()) {
        let nodes = if *scope == Scope::WithoutDisk { "the leader and the followers" } else { "the leader" };
        lines.push(format!("Disk and processing time on {nodes} is not included; add it with --work."));
    }
    if question.limits.p99_ms.is_some() && question.replicas.iter().any(|replica| replica.remedy == Remedy::Fping) {
        lines.push(format!(
            "A few minutes of probes can miss bursts of delay. For a p99, cover the busiest hour, as `{}` does.",
            fping()
        ));
    }
    lines.extend(failed_writes(question));
    if !question.rounds(0).is_empty() {
        lines.push("The saved runs include W=0, which this advice does not consider.".to_owned());
    }
    if question.runs().iter().any(|run| run.results.faults.is_some()) {
        lines.push("The latencies cover the whole of each run, including the time of faults.".to_owned());
    }
    if question.reorders {
        let reason = match &question.basis {
            Basis::Model(experiment) => guarantee::missing_before_run(experiment, question.store),
            Basis::Runs(runs) => runs.first().and_then(|run| guarantee::missing(&run.results.manifest.config)),
            Basis::RoundTrips => None,
        };
        lines.push(reason.unwrap_or(guarantee::OUT_OF_ORDER).to_owned());
    }
    if question.leader_zone.is_some() && question.limits.survive != Some(Survive::Zone) {
        lines.push("Zones affect the choice of W only with --survive zone.".to_owned());
    }
    let Some(store) = question.store else { return lines };
    let role = if store.rules == Rules::Leaderless { "coordinator" } else { "leader" };
    lines.push(format!("In {}, {}.", store.title, store.remark));
    lines.push(format!("If the {role} fails, {}.", store.successor));
    if store.rules.leader_moves() {
        lines.push(format!("The {role} can move to any node, but the latencies apply to its current location."));
        if question.limits.survive == Some(Survive::Zone) {
            lines.push("The loss of every zone was checked; the largest zone is the worst case.".to_owned());
        }
        if question.limits.successor == Successor::Any {
            lines.push(format!("--successor any has no effect, because {} handles failover itself.", store.title));
        }
    }
    lines
}

fn failed_writes(question: &Question) -> Option<String> {
    let mut counts = Vec::new();
    for quorum in 1..=question.replicas.len() as u32 {
        let rounds = question.rounds(quorum);
        let failed: u64 = rounds.iter().map(|run| run.results.latency.failed + run.results.latency.unknown).sum();
        let acknowledged: u64 = rounds.iter().map(|run| run.results.latency.n).sum();
        if failed > 0 {
            counts.push(format!("{} of {} at W={quorum}", grouped(failed), grouped(failed + acknowledged)));
        }
    }
    if counts.is_empty() {
        return None;
    }
    Some(format!(
        "The table omits the writes that failed: {}. They exceed any latency limit, unless the leader had a fault.",
        listed(counts)
    ))
}

fn method(question: &Question, has_rounds: bool) -> Option<String> {
    Some(match &question.basis {
        Basis::Runs(runs) => format!(
            "Latencies were measured in {}; only the measured W are listed.",
            count(runs.len() as u64, "saved run")
        ),
        Basis::Model(experiment) => format!(
            "Latencies are predicted for {} links at {}{}.",
            experiment.link_order().name(),
            load(&experiment.workload),
            if experiment.link_order() == LinkOrder::Ordered { "; a slow write delays those behind it" } else { "" }
        ),
        Basis::RoundTrips if has_rounds => {
            "Latencies are estimated round by round, so they include delays that the followers share.".to_owned()
        }
        Basis::RoundTrips => return None,
    })
}

fn load(workload: &Workload) -> String {
    if *workload == workload::steady() {
        format!("a constant {RATE_PER_S} writes/s")
    } else {
        format!("a concurrency of {}", workload.concurrency)
    }
}
