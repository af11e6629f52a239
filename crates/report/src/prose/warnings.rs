//! Warnings that affect how the results should be read.

use std::collections::BTreeSet;

use labctl_core::collections::CollectBTree as _;
use labctl_core::data::{Conditions, FaultEvent, GapKind, Manifest, OutdatedRuns, Unreadable};
use labctl_core::model::{NodeId, TimeSpan};
use labctl_core::suggestion::Suggestion;
use labctl_metrics::{
    CLIENT_BOUND, Distortion, DriverCost, ExperimentAnalysis, LATE_MS, MACHINE_SATURATED, OpenLoop, RunAnalysis,
};
use labctl_text::{count, grouped, listed};

use super::several_runs::listed_if_any;
use crate::layout::number::{ms, percent, range};
use crate::options::Presentation;
use crate::prose::method::is_virtual;
use crate::prose::node_warnings::node_warnings;
use crate::prose::several_runs::group_quorums;
use crate::recipe::RECIPE;

/// Returns warnings about a busy machine, quorum violations, defects of the nodes, incomplete data and mixed conditions.
/// They cover all rounds, and each kind of warning appears once.
#[must_use]
pub fn warnings(analysis: &ExperimentAnalysis) -> Vec<String> {
    let runs: Vec<&RunAnalysis> = analysis.all_rounds().collect();
    let mut warnings = Vec::from_iter(distorted(&runs));
    warnings.extend(failures(analysis));
    warnings.extend(pauses(&runs, GapKind::Stalled, "labctl stalled"));
    warnings.extend(pauses(&runs, GapKind::Suspended, "the machine was suspended"));
    warnings.extend(caveats(analysis));
    warnings
}

/// The warnings about changed code, defects of the nodes and incomplete data, which precede the report's summary.
pub(crate) fn failures(analysis: &ExperimentAnalysis) -> Vec<String> {
    let breaches = analysis.all_rounds().filter_map(|run| run.durability()?.breach);
    let mut warnings = Vec::from_iter(changed_code(analysis));
    warnings.extend(breaches.map(|breach| format!("{breach}.")));
    warnings.extend(node_warnings(analysis));
    let per_run = analysis.all_rounds().flat_map(|run| run_warnings(run).into_iter().map(|text| (run.quorum, text)));
    for (text, quorums) in group_quorums(per_run) {
        warnings.push(format!("{}, {text}", at_quorums(quorums)));
    }
    warnings
}

/// The other warnings, as notes under the summary table. A reader cannot act on a remedy, so they contain none.
pub(crate) fn table_notes(analysis: &ExperimentAnalysis) -> Vec<String> {
    let disturbed: Vec<&RunAnalysis> =
        analysis.all_rounds().filter(|run| run.distortion.is_some() || !run.manifest.gaps.is_empty()).collect();
    let mut notes = caveats(analysis);
    if !disturbed.is_empty() {
        let has_stalled = disturbed.iter().any(|run| !run.manifest.gaps.is_empty());
        let state = if has_stalled { "busy or stalled" } else { "busy" };
        let quorums = at_quorums(disturbed.iter().map(|run| run.quorum));
        notes.insert(0, format!("{quorums}, the machine was {state}, so latency and divergence may be distorted."));
    }
    notes
}

fn caveats(analysis: &ExperimentAnalysis) -> Vec<String> {
    let runs: Vec<&RunAnalysis> = analysis.all_rounds().collect();
    let caveats = [late_writes(&runs), client_bound(&runs), mixed(&analysis.runs)];
    caveats.into_iter().flatten().collect()
}

/// `At W = 1 and 3`, naming each quorum once.
fn at_quorums(quorums: impl IntoIterator<Item = u32>) -> String {
    format!("At W = {}", listed(quorums.into_iter().collect_btree::<BTreeSet<u32>>()))
}

/// Describes the runs in which every write failed unexpectedly.
pub(crate) fn total_failures(analysis: &ExperimentAnalysis) -> impl Iterator<Item = String> {
    let failures = analysis.runs.iter().filter_map(|run| Some((run.quorum, run.nothing_written.as_ref()?)));
    group_quorums(failures).into_iter().map(|(failure, quorums)| {
        format!(
            "At W = {} none of {} succeeded. The first error was `{}`.",
            listed(quorums),
            count(failure.writes, "write"),
            failure.reason,
        )
    })
}

/// The command that shows why no write of real nodes succeeded. The terminal has its own, with the user's file.
pub(crate) fn probe_advice(analysis: &ExperimentAnalysis, presentation: &Presentation) -> Option<String> {
    if !analysis.is_nothing_written() || is_virtual(&analysis.runs) {
        return None;
    }
    // The recipe defines the experiment, whichever file it came from.
    let (recipe, place) = match &presentation.report_dir {
        Some(folder) => (folder.join(RECIPE), ""),
        None => (RECIPE.into(), " in the report's directory"),
    };
    let probe = Suggestion::new("probe").arg(&analysis.experiment).path("--config", &recipe);
    Some(format!("Run `{probe}`{place} to inspect one write and its response."))
}

fn run_warnings(run: &RunAnalysis) -> Vec<String> {
    let manifest = &run.manifest;
    let mut warnings = Vec::new();
    if !manifest.settled && !manifest.absent_nodes.contains(&NodeId::Leader) {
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
    warnings.extend(unexpected_election(run));
    for early in run.polling.iter().flat_map(|polling| &polling.early) {
        warnings.push(format!(
            "{} returned new values sooner than its link delay allows, so it may be forwarding reads to the leader. Reads \
             from this follower are excluded from the results.",
            early.follower
        ));
    }
    if let Some(polling) = run.polling.as_ref().filter(|polling| !polling.forgetful.is_empty()) {
        warnings.push(format!(
            "data that {} had returned was missing there later, although no fault was injected. Reads from a follower \
             that loses data cannot show when a write arrived, so they are excluded from the results.",
            listed(&polling.forgetful)
        ));
    }
    if manifest.trace_dropped > 0 {
        warnings.push(format!(
            "the nodes dropped {} because their trace buffers were full.",
            count(manifest.trace_dropped, "trace record")
        ));
    }
    warnings.extend(unresponsive_nodes(run));
    warnings
}

fn unresponsive_nodes(run: &RunAnalysis) -> Option<String> {
    let mut names = Vec::new();
    for node in &run.consistency.settled.absent {
        // A node that an injected fault removed is expected to be absent.
        let is_expected = run.manifest.absent_nodes.contains(node);
        let is_withheld = run.contradictions.iter().any(|changed| changed.node == Some(*node));
        if !is_expected && !is_withheld {
            names.push(if node.is_leader() { "the leader".to_owned() } else { node.to_string() });
        }
    }
    let verb = match names.len() {
        0 => return None,
        1 => "was",
        _ => "were",
    };
    Some(format!("{} did not respond at the end and {verb} not compared.", listed(names)))
}

/// Warns that labctl stalled or the machine was suspended.
fn pauses(runs: &[&RunAnalysis], kind: GapKind, event: &str) -> Option<String> {
    let mut quorums = Vec::new();
    let mut total_us = TimeSpan::ZERO;
    let mut affected = 0;
    for run in runs {
        let gaps: Vec<_> = run.manifest.gaps.iter().filter(|gap| gap.kind == kind).collect();
        if !gaps.is_empty() {
            affected += run.summary.writes_in_gaps;
        }
        for gap in gaps {
            quorums.push(run.quorum);
            total_us += gap.length_us;
        }
    }
    let times = match quorums.len() {
        0 => return None,
        1 => "once".to_owned(),
        number => format!("{} times", grouped(number as u64)),
    };
    Some(format!(
        "{}, {event} {times}, for {} ms in total, with {} in flight. Latency, overhead and lag may be inflated.",
        at_quorums(quorums),
        ms(total_us.as_ms()),
        count(affected, "write")
    ))
}

/// Warns that an open-loop workload fell behind its schedule.
fn late_writes(runs: &[&RunAnalysis]) -> Option<String> {
    let late: Vec<(&RunAnalysis, OpenLoop)> = runs.iter().filter_map(|run| Some((*run, run.late_writes()?))).collect();
    let (first, _) = late.first()?;
    let blocked = match late.iter().map(|(_, stats)| stats.held_up).sum() {
        0 => String::new(),
        number => format!(
            ", {} of them because the `concurrency` limit of {} was reached",
            grouped(number),
            grouped(first.manifest.config.workload.concurrency.get().into())
        ),
    };
    let bound = if late.iter().any(|(run, _)| run.was_killed_behind_proxies()) { "at least " } else { "" };
    Some(format!(
        "{}, writes were sent late: {bound}{} of {} started more than {LATE_MS} ms behind schedule (up to {} ms){blocked}. \
         Their latency includes this wait.",
        at_quorums(late.iter().map(|(run, _)| run.quorum)),
        grouped(late.iter().map(|(_, stats)| stats.late).sum()),
        count(late.iter().map(|(run, _)| run.series.writes).sum(), "write"),
        ms(late.iter().map(|(_, stats)| stats.late_max_ms).fold(0.0, f64::max)),
    ))
}

/// Warns that the load generator may have been the bottleneck.
fn client_bound(runs: &[&RunAnalysis]) -> Option<String> {
    let drivers = runs.iter().filter_map(|run| Some((run.quorum, run.load?.driver?)));
    let bound: Vec<(u32, DriverCost)> = drivers.filter(|(_, driver)| driver.is_bound).collect();
    let used = range(bound.iter().map(|(_, driver)| driver.of_a_processor), percent)?;
    Some(format!(
        "{}, labctl's single-threaded load generator used {used} of one CPU core (the warning threshold is {}), so the \
         client may have limited throughput and inflated latency.",
        at_quorums(bound.iter().map(|(quorum, _)| *quorum)),
        percent(CLIENT_BOUND)
    ))
}

/// Warns that the machine was too busy. The advice never changes the workload, which an assignment fixes.
fn distorted(runs: &[&RunAnalysis]) -> Option<String> {
    let mut busy = Vec::new();
    let mut overheads_ms = Vec::new();
    let mut utilizations = Vec::new();
    for run in runs {
        match run.distortion {
            Some(Distortion::Overhead { mean_ms }) => overheads_ms.push(mean_ms),
            Some(Distortion::Saturation { utilization }) => utilizations.push(utilization),
            None => continue,
        }
        busy.push(run);
    }
    let evidence = match range(overheads_ms.into_iter(), ms) {
        Some(overhead) => format!("the mean overhead was {overhead} ms per write"),
        None => format!(
            "CPU utilization on this machine was {} (the warning threshold is {})",
            range(utilizations.into_iter(), percent)?,
            percent(MACHINE_SATURATED)
        ),
    };
    let remedy = if busy.iter().any(|run| run.manifest.jobs.is_some()) {
        "run one W at a time with `--jobs 1`"
    } else {
        "use a machine with more CPU cores"
    };
    Some(format!(
        "{}, {evidence}. The machine was busy, so latency, throughput and divergence may be distorted. Close other programs, \
         or {remedy}.",
        at_quorums(busy.iter().map(|run| run.quorum)),
    ))
}

/// Warns about an election that no injected fault explains.
fn unexpected_election(run: &RunAnalysis) -> Option<String> {
    let is_expected = run.fault_periods().any(|fault| fault.node.is_leader() || fault.kind == FaultEvent::Partition);
    if is_expected || run.manifest.leader_changes.is_empty() {
        return None;
    }
    let text = "the nodes elected a new leader. Delays are injected only on the original leader's links, so the \
        results mix delayed and undelayed writes.";
    Some(text.to_owned())
}

/// Warns about runs that measured an earlier version of the user's code.
fn changed_code(analysis: &ExperimentAnalysis) -> Option<String> {
    Some(OutdatedRuns::among(analysis.all_rounds().map(|run| (run.round, &run.manifest)))?.to_string())
}

/// Warns about the differences between runs for which none of them is excluded.
fn mixed(runs: &[RunAnalysis]) -> Option<String> {
    let conditions = [
        ("configuration", differs(runs, |m| format!("{:?} {:?}", Conditions::of(m), m.config.reads))),
        ("version of the system", differs(runs, |m| m.system.as_ref().map_or_default(|it| it.version.clone()))),
        ("host", differs(runs, |m| format!("{:?}", m.host))),
        ("number of parallel runs", differs(runs, |m| format!("{:?}", m.jobs))),
    ];
    let names = listed_if_any(conditions.into_iter().filter(|(_, differs)| *differs).map(|(name, _)| name))?;
    Some(format!("The runs were not made with the same {names}, so their results may not be comparable."))
}

fn differs(runs: &[RunAnalysis], condition: fn(&Manifest) -> String) -> bool {
    runs.iter().map(|run| condition(&run.manifest)).collect_btree::<BTreeSet<_>>().len() > 1
}

/// The sentences on runs that were excluded, or saved with an older schema.
pub(crate) fn data_warnings(analysis: &ExperimentAnalysis) -> Vec<String> {
    let mut warnings: Vec<String> = analysis.left_out.iter().map(|runs| format!("{runs}.")).collect();
    let old = labctl_text::list(
        analysis.runs.iter().filter(|run| run.manifest.schema < labctl_core::data::SCHEMA).map(|run| run.quorum),
    );
    if !old.is_empty() {
        warnings.push(format!(
            "W = {old}: saved by an older labctl (schema 1), which did not record the system's version."
        ));
    }
    warnings
}
