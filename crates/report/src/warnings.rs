//! Warnings that affect how the results should be read.

use std::collections::BTreeSet;

use super::model::{Report, RunReport};
use super::node_warnings::node_warnings;
use super::number::{count, grouped, listed, ms, percent};
use super::several_runs::group_quorums;
use labctl_core::collections::CollectBTree as _;
use labctl_core::data::{GapKind, Manifest, RunFile, Unreadable};
use labctl_core::model::{NodeId, TimeSpan};
use labctl_metrics::{CLIENT_BOUND, LATE_MS, MACHINE_SATURATED};

/// Maximum number of contradictions listed per run.
const MAX_CONTRADICTIONS: usize = 3;

/// Returns warnings about CPU saturation, quorum violations, defects of the nodes, incomplete data and mixed conditions.
#[must_use]
pub fn warnings(report: &Report) -> Vec<String> {
    let runs = &report.runs;
    let breaches = runs.iter().filter_map(|run| run.durability()?.breach).map(|breach| format!("{breach}."));
    let busy = merge_by_quorum(runs, |run| saturated(run).into_iter().collect());
    busy.into_iter()
        .chain(breaches)
        .chain(node_warnings(report))
        .chain(merge_by_quorum(runs, run_warnings))
        .chain(mixed(runs))
        .collect()
}

/// Collects per-run warnings, merging those that are identical at several quorums.
fn merge_by_quorum(runs: &[RunReport], run_warnings: fn(&RunReport) -> Vec<String>) -> Vec<String> {
    let all = runs.iter().flat_map(|run| run_warnings(run).into_iter().map(|text| (run.quorum, text)));
    group_quorums(all).into_iter().map(|(text, quorums)| format!("At W = {}, {text}", listed(quorums))).collect()
}

fn run_warnings(run: &RunReport) -> Vec<String> {
    let manifest = &run.manifest;
    // A node that an injected fault removed is expected to be absent.
    let is_expected = |node: &NodeId| manifest.absent_nodes.contains(node);
    let mut warnings: Vec<String> = contradicted(run).into_iter().collect();
    if !manifest.settled && !is_expected(&NodeId::Leader) {
        warnings.push(
            "replication messages were still in flight at the deadline, so the followers' final values are unknown."
                .to_owned(),
        );
    }
    if manifest.unreadable.values().any(|why| *why == Unreadable::NothingShown) {
        warnings.push(
            "the leader returned keys but no follower ever did. The followers may lack the read endpoint or receive \
             no writes, so reads from them are ignored."
                .to_owned(),
        );
    }
    for step in &run.faults_left_out {
        warnings.push(format!("the workload finished before `{step}`, so that step was skipped."));
    }
    warnings.extend(gaps(run));
    warnings.extend(load_limits(run));
    warnings.extend(leader_changes(manifest));
    for early in run.outside.iter().flat_map(|polling| &polling.early) {
        warnings.push(format!(
            "{} returned new values sooner than its link delay allows, so it may be forwarding reads to the leader. Reads \
             from this follower are excluded from the results.",
            early.follower
        ));
    }
    if manifest.trace_dropped > 0 {
        warnings.push(format!(
            "the nodes dropped {} because their trace buffers were full.",
            count(manifest.trace_dropped, "trace record")
        ));
    }
    let withheld =
        |node: &NodeId| run.contradictions.iter().any(|contradiction| contradiction.file == RunFile::Settled(*node));
    let silent = run.consistency.settled.absent.iter().filter(|node| !is_expected(node) && !withheld(node));
    let named = |node: &NodeId| if node.is_leader() { "the leader".to_owned() } else { node.to_string() };
    let verb = if silent.clone().count() == 1 { "was" } else { "were" };
    let silent = listed(silent.map(named));
    if !silent.is_empty() {
        warnings.push(format!("{silent} did not respond at the end and {verb} not compared."));
    }
    warnings
}

/// Warns that the files of a run contradict each other.
fn contradicted(run: &RunReport) -> Option<String> {
    let shown: Vec<String> = run.contradictions.iter().take(MAX_CONTRADICTIONS).map(ToString::to_string).collect();
    let more = run.contradictions.len() - shown.len();
    let more = if more == 0 { String::new() } else { format!("; and {} more", grouped(more as u64)) };
    (!shown.is_empty()).then(|| {
        format!(
            "the files of the run contradict each other, so there is no consistency verdict, and results that depend \
             on these files are omitted: {}{more}.",
            shown.join("; ")
        )
    })
}

/// Warns that labctl stalled or the machine was suspended.
fn gaps(run: &RunReport) -> Vec<String> {
    let describe = |kind, text: &str| {
        let lengths_us = run.manifest.gaps.iter().filter(|gap| gap.kind == kind).map(|gap| gap.length_us);
        let (number, total_us) = lengths_us.fold((0, TimeSpan::ZERO), |(n, sum), us| (n + 1, sum + us));
        let times = if number == 1 { "once".to_owned() } else { format!("{} times", grouped(number)) };
        let affected = count(run.summary.writes_in_gaps, "write");
        (number > 0).then(|| {
            format!(
                "{text} {times}, for {} ms in total, with {affected} in flight. The run's latency, overhead and lag \
                 may be inflated.",
                ms(total_us.as_ms())
            )
        })
    };
    let stalled = describe(GapKind::Stalled, "labctl stalled");
    stalled.into_iter().chain(describe(GapKind::Suspended, "the machine was suspended")).collect()
}

/// Warns that the load generator may have been the bottleneck.
fn load_limits(run: &RunReport) -> Vec<String> {
    let Some(load) = &run.load else { return Vec::new() };
    let open_loop = load.open_loop.filter(|stats| stats.is_late).map(|stats| {
        let blocked = match stats.held_up {
            0 => String::new(),
            number => format!(
                ", {} of them because the `concurrency` limit of {} was reached",
                grouped(number),
                grouped(u64::from(run.manifest.config.workload.concurrency.get()))
            ),
        };
        format!(
            "writes were sent late: {} of {} started more than {LATE_MS} ms behind schedule (up to {} ms){blocked}. \
             Their latency includes this wait. The cluster or labctl cannot sustain {} writes/s.",
            grouped(stats.late),
            count(run.course.writes, "write"),
            ms(stats.late_max_ms),
            grouped(u64::from(stats.rate_per_s))
        )
    });
    let driver = load.driver;
    let bound = driver.filter(|stats| stats.is_bound).map(|stats| {
        format!(
            "labctl's single-threaded load generator used {} of one CPU core (the warning threshold is {}), so the \
             client may have limited throughput and inflated latency.",
            percent(stats.of_a_processor),
            percent(CLIENT_BOUND)
        )
    });
    open_loop.into_iter().chain(bound).collect()
}

/// Warns that the machine's CPUs were saturated.
fn saturated(run: &RunReport) -> Option<String> {
    let driver = run.load.and_then(|load| load.driver).filter(|stats| stats.is_machine_saturated == Some(true))?;
    Some(format!(
        "CPU utilization on this machine was {} (the warning threshold is {}). The nodes and labctl competed for \
         CPU time, so latency may be too high and throughput too low.",
        percent(driver.machine_busy?),
        percent(MACHINE_SATURATED)
    ))
}

/// Warns that the leader changed during the run.
fn leader_changes(manifest: &Manifest) -> Option<String> {
    let changes = manifest.leader_changes.iter();
    let changes = listed(
        changes.map(|change| format!("at {} ms, {} became the leader", ms(change.at_us.as_ms()), change.leader)),
    );
    (!changes.is_empty()).then(|| {
        format!(
            "the nodes elected a new leader: {changes}. Delays are injected only on the original leader's links, so \
             the results mix delayed and undelayed writes."
        )
    })
}

/// Warns about conditions that differ between the runs.
fn mixed(runs: &[RunReport]) -> Option<String> {
    let differs = |field: fn(&Manifest) -> String| {
        runs.iter().map(|run| field(&run.manifest)).collect_btree::<BTreeSet<_>>().len() > 1
    };
    let conditions = [
        ("configuration", differs(Manifest::shared_config_sha256)),
        ("seed", differs(|m| m.seed.to_string())),
        ("backend", differs(|m| m.backend.name.clone())),
        (
            "version of the system",
            differs(|m| m.system.as_ref().map_or_else(String::new, |field| field.version.clone())),
        ),
        ("node executable", differs(|m| m.node_sha256.clone().unwrap_or_default())),
        ("host", differs(|m| format!("{:?}", m.host))),
        ("number of parallel runs", differs(|m| format!("{:?}", m.jobs))),
    ];
    let names = listed(conditions.into_iter().filter(|(_, differs)| *differs).map(|(name, _)| name));
    (!names.is_empty())
        .then(|| format!("The runs were not made with the same {names}, so their results may not be comparable."))
}
