//! What a reader must know before believing the rest.

use std::collections::BTreeSet;

use super::model::{Report, RunReport};
use super::number::{count, grouped, listed, ms, percent};
use super::several_runs::said_once;
use labctl_core::data::{GapKind, Manifest, RunFile, Unreadable};
use labctl_core::model::{NodeId, TimeSpan};
use labctl_metrics::{CLIENT_BOUND, LATE_MS, MACHINE_SATURATED};

/// Most contradictions of a run that are told one by one.
const MOST_CONTRADICTIONS: usize = 3;

/// A machine that was too busy to measure on, broken promises, faults, and whatever makes the runs less than comparable.
#[must_use]
pub fn warnings(report: &Report) -> Vec<String> {
    let (runs, diagnoses) = (&report.runs, &report.diagnoses);
    let breaches = runs.iter().filter_map(|run| run.durability()?.breach).map(|breach| format!("{breach}."));
    let faults = diagnoses.iter().map(|diagnosis| diagnosis.sentence.clone());
    let busy = of_runs(runs, |run| saturated(run).into_iter().collect());
    busy.into_iter().chain(breaches).chain(faults).chain(of_runs(runs, of_run)).chain(mixed(runs)).collect()
}

/// What is to be said of runs one by one, said once for all of which it is true.
fn of_runs(runs: &[RunReport], of_run: fn(&RunReport) -> Vec<String>) -> Vec<String> {
    let said = runs.iter().flat_map(|run| of_run(run).into_iter().map(|what| (run.quorum, what)));
    said_once(said).into_iter().map(|(what, quorums)| format!("At W = {} {what}", listed(quorums))).collect()
}

fn of_run(run: &RunReport) -> Vec<String> {
    let manifest = &run.manifest;
    // What was broken on purpose is no surprise; the answer says what it left unknown.
    let on_purpose = |node: &NodeId| manifest.absent_nodes.contains(node);
    let mut warnings: Vec<String> = contradicted(run).into_iter().collect();
    if !manifest.settled && !on_purpose(&NodeId::Leader) {
        warnings.push(
            "replication messages were still in flight at the deadline, so the followers' final values are unknown."
                .to_owned(),
        );
    }
    if manifest.unreadable.values().any(|why| *why == Unreadable::NothingShown) {
        warnings.push(
            "the leader returned keys but no follower ever did. The followers may lack the read endpoint or receive \
             no writes, so their reads are ignored."
                .to_owned(),
        );
    }
    for step in &run.faults_left_out {
        warnings.push(format!("the workload finished before `{step}`, so that step was skipped."));
    }
    warnings.extend(gaps(run));
    warnings.extend(load_limits(run));
    warnings.extend(leader_changes(manifest));
    for early in run.outside.iter().flat_map(|outside| &outside.early) {
        warnings.push(format!(
            "{} returned writes sooner than its link delay allows, so it may be forwarding reads to the leader. Its \
             reads are excluded from the results.",
            early.follower
        ));
    }
    if manifest.trace_dropped > 0 {
        warnings.push(format!(
            "the nodes dropped {} because their trace buffers were full.",
            count(manifest.trace_dropped, "trace record")
        ));
    }
    let withheld = |node: &NodeId| run.contradictions.iter().any(|one| one.file == RunFile::Settled(*node));
    let silent = run.consistency.settled.absent.iter().filter(|node| !on_purpose(node) && !withheld(node));
    let named = |node: &NodeId| if node.is_leader() { "the leader".to_owned() } else { node.to_string() };
    let verb = if silent.clone().count() == 1 { "was" } else { "were" };
    let silent = listed(silent.map(named));
    if !silent.is_empty() {
        warnings.push(format!("{silent} did not respond at the end and {verb} not compared."));
    }
    warnings
}

/// That the files of a run contradict each other, and in what.
fn contradicted(run: &RunReport) -> Option<String> {
    let told: Vec<String> = run.contradictions.iter().take(MOST_CONTRADICTIONS).map(ToString::to_string).collect();
    let more = run.contradictions.len() - told.len();
    let more = if more == 0 { String::new() } else { format!("; and {} more", grouped(more as u64)) };
    (!told.is_empty()).then(|| {
        format!(
            "the files of the run contradict each other, so there is no verdict, and results that depend on these \
             files are omitted: {}{more}.",
            told.join("; ")
        )
    })
}

/// That labctl or the machine stood still, and what that touched.
fn gaps(run: &RunReport) -> Vec<String> {
    let of_kind = |kind, what: &str| {
        let lengths_us = run.manifest.gaps.iter().filter(|gap| gap.kind == kind).map(|gap| gap.length_us);
        let (number, total_us) = lengths_us.fold((0, TimeSpan::ZERO), |(n, sum), us| (n + 1, sum + us));
        let times = if number == 1 { "once".to_owned() } else { format!("{} times", grouped(number)) };
        let touched = count(run.summary.writes_in_gaps, "write");
        (number > 0).then(|| {
            format!(
                "{what} {times}, for {} ms in total, with {touched} in flight. The run's latency, overhead and lag \
                 may be inflated.",
                ms(total_us.as_ms())
            )
        })
    };
    let stalled = of_kind(GapKind::Stalled, "labctl stalled");
    stalled.into_iter().chain(of_kind(GapKind::Suspended, "the machine was suspended")).collect()
}

/// That labctl or its machine, not the cluster, may be what was measured.
fn load_limits(run: &RunReport) -> Vec<String> {
    let Some(load) = &run.load else { return Vec::new() };
    let open_loop = load.open_loop.filter(|of| of.is_late).map(|of| {
        let held_up = match of.held_up {
            0 => String::new(),
            number => format!(
                ", {} of them because the `concurrency` limit of {} was reached",
                grouped(number),
                grouped(u64::from(run.manifest.config.workload.concurrency.get()))
            ),
        };
        format!(
            "writes were sent late: {} of {} started more than {LATE_MS} ms behind schedule (up to {} ms){held_up}. \
             Their latency includes this wait. The cluster or labctl cannot sustain {} writes/s.",
            grouped(of.late),
            count(run.course.writes, "write"),
            ms(of.late_max_ms),
            grouped(u64::from(of.rate_per_s))
        )
    });
    let driver = load.driver;
    let bound = driver.filter(|of| of.is_bound).map(|of| {
        format!(
            "labctl's single-threaded load generator used {} of one CPU core (the warning threshold is {}), so the \
             client may have limited throughput and inflated latency.",
            percent(of.of_a_processor),
            percent(CLIENT_BOUND)
        )
    });
    open_loop.into_iter().chain(bound).collect()
}

/// That the machine was too busy.
fn saturated(run: &RunReport) -> Option<String> {
    let driver = run.load.and_then(|load| load.driver).filter(|of| of.is_machine_saturated == Some(true))?;
    Some(format!(
        "CPU utilization on this machine was {} (the warning threshold is {}). The nodes and labctl competed for \
         CPU time, so latency may be too high and throughput too low.",
        percent(driver.machine_busy?),
        percent(MACHINE_SATURATED)
    ))
}

/// That other nodes became the leader, and what that means for the figures.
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

/// Conditions that should be the same in all runs and are not.
fn mixed(runs: &[RunReport]) -> Option<String> {
    let differs =
        |of: fn(&Manifest) -> String| runs.iter().map(|run| of(&run.manifest)).collect::<BTreeSet<_>>().len() > 1;
    let conditions = [
        ("configuration", differs(Manifest::shared_config_sha256)),
        ("seed", differs(|m| m.seed.to_string())),
        ("backend", differs(|m| m.backend.name.clone())),
        ("version of the system", differs(|m| m.system.as_ref().map_or_else(String::new, |of| of.version.clone()))),
        ("node executable", differs(|m| m.node_sha256.clone().unwrap_or_default())),
        ("host", differs(|m| format!("{:?}", m.host))),
        ("number of parallel runs", differs(|m| format!("{:?}", m.jobs))),
    ];
    let names = listed(conditions.into_iter().filter(|(_, differs)| *differs).map(|(name, _)| name));
    (!names.is_empty()).then(|| format!("The runs were not made with the same {names}: compare them with care."))
}
