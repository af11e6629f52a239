//! Describes the measurement method: the conditions, the system, confidence intervals and clocks.

use std::collections::BTreeSet;

use labctl_core::collections::CollectBTree as _;
use labctl_core::config::Pacing;
use labctl_core::data::Manifest;
use labctl_core::model::{
    Capabilities, CatchUp, LinkOrder, QuorumControl, RestartState, Settling, SystemName, TimeSpan,
};
use labctl_metrics::{ExperimentAnalysis, Need, RunAnalysis};
use labctl_text::{capitalized, count, grouped, list_of_choices, listed};

use crate::layout::number::{fixed, percent, seconds};
use crate::prose::labels;
use crate::prose::several_runs::quorums_where;

/// All conditions, in one paragraph.
pub(crate) fn conditions(analysis: &ExperimentAnalysis) -> String {
    let Some(run) = analysis.runs.first() else {
        return String::new();
    };
    let manifest = &run.manifest;
    let config = &manifest.config;
    let workload = &config.workload;
    let run_on = run_on(manifest).map(|on| format!("{}, backend {}", capitalized(&on), manifest.backend.name));
    let run_on = run_on.unwrap_or_else(|| "Simulated in virtual time".to_owned());
    let delay = if run.has_delays() {
        format!("injected delay {}", config.network.delays_in_words(config.followers))
    } else {
        "no injected delay".to_owned()
    };
    // These settings apply only to labnode.
    let order = if manifest.system_name() == SystemName::LABNODE {
        let catch_up = match config.network.catch_up {
            CatchUp::Off => "",
            CatchUp::Snapshot => " and catch up from a snapshot after an outage",
        };
        format!("; followers apply writes in {} order{catch_up}", config.network.order)
    } else {
        String::new()
    };
    let keys = if run.is_append_log() { String::new() } else { format!(" to {}", labels::keys(workload)) };
    format!(
        "Experiment {}: one leader, {}; {} per quorum{keys}, {}; {delay}{order}.{} {run_on}.",
        analysis.experiment,
        followers(&analysis.runs),
        count(u64::from(workload.writes.get()), "write"),
        match workload.pacing {
            Pacing::Open =>
                format!("at {} writes/s (open loop)", grouped(workload.rate_per_s.map_or(0, |rate| rate.get().into()))),
            closed => format!("concurrency {} ({closed} pacing)", grouped(u64::from(workload.concurrency.get()))),
        },
        planned(&analysis.runs),
    )
}

/// Summarizes the conditions in one line.
pub(crate) fn subtitle(analysis: &ExperimentAnalysis, project: Option<&str>) -> String {
    let Some(run) = analysis.runs.first() else { return String::new() };
    let manifest = &run.manifest;
    let config = &manifest.config;
    let subject = if config.system.kind.as_str() == "http" && analysis.experiment.as_str() == manifest.system_name() {
        let saved_name = analysis.runs.iter().find_map(|run| run.manifest.project.as_ref()?.name.as_deref());
        let name = project.or(saved_name).unwrap_or(manifest.system_name());
        format!("Project `{}`: one leader and", name.replace('`', "'").replace(char::is_control, " "))
    } else {
        format!("Experiment `{}`: {} with", analysis.experiment, manifest.system_name())
    };
    format!(
        "{subject} {}, {} per run, {}.",
        followers(&analysis.runs),
        count(config.workload.writes.get().into(), "write"),
        run_on(manifest).unwrap_or_else(|| "simulated in virtual time".to_owned())
    )
}

/// Returns `run on 2026-01-02`, or `None` for a simulated run.
fn run_on(manifest: &Manifest) -> Option<String> {
    Some(format!("run on {}", manifest.started.as_ref()?.split('T').next().unwrap_or_default()))
}

/// Describes the number of followers, which depends on W in a majority-based system.
pub(crate) fn followers(runs: &[RunAnalysis]) -> String {
    let numbers: BTreeSet<u32> = runs.iter().map(RunAnalysis::followers).collect_btree();
    match (numbers.first(), numbers.last()) {
        (Some(fewest), Some(most)) if fewest < most => format!("{fewest} to {most} followers (twice W)"),
        (Some(number), _) => count(u64::from(*number), "follower"),
        (None, _) => String::new(),
    }
}

/// Lists the configured faults, noting if none took effect.
fn planned(runs: &[RunAnalysis]) -> String {
    let faults = runs.first().map(|run| run.manifest.config.faults.as_slice()).unwrap_or_default();
    if faults.is_empty() {
        return String::new();
    }
    let none = if runs.iter().all(|run| run.faults.is_none()) {
        "; the workload finished before any of them took effect"
    } else {
        ""
    };
    format!(" Planned faults: {}{none}.", listed(faults))
}

/// Describes the system and its capabilities. Returns `None` for older runs that did not record them.
pub(crate) fn system(runs: &[RunAnalysis]) -> Option<String> {
    let manifest = &runs.first()?.manifest;
    let facts = manifest.system.as_ref()?;
    let capabilities = &facts.capabilities;
    let name = labels::system(&format!("`{}`", facts.name), &facts.version);
    let mut sentences = vec![format!("System under test: {name}. {}", quorum_control(capabilities.quorum))];
    sentences.extend(facts.remarks.iter().cloned());
    let properties = [
        (capabilities.ordered_log, "The system replicates one ordered log, so writes cannot arrive out of order."),
        (
            capabilities.append_log,
            "The system's state is a list of messages, so nodes are compared by list position. One \
             lost message shifts all later messages.",
        ),
        (
            capabilities.counts_leader,
            "The system's quorum setting counts the leader, whereas W in this report does not.",
        ),
        (
            capabilities.acks_unseen,
            "A follower acknowledges a write before making it visible, so polling measures when a write becomes \
             readable, not when the follower receives it.",
        ),
    ];
    sentences.extend(properties.into_iter().filter(|(applies, _)| *applies).map(|(_, text)| text.to_owned()));
    sentences.extend(settling(capabilities.settles, manifest.quiet_us));
    if !manifest.config.faults.is_empty() {
        sentences.push(restart(capabilities.restart).to_owned());
    }
    if !capabilities.reads {
        let unread = "The system cannot be read while writes are in flight, so the followers were not polled.";
        sentences.push(unread.to_owned());
    }
    sentences.extend(unreported(capabilities, runs.iter().any(|run| run.is_polled)));
    Some(sentences.join(" "))
}

const fn quorum_control(control: QuorumControl) -> &'static str {
    match control {
        QuorumControl::PerStart => "W is set when the nodes start.",
        QuorumControl::ByRequest => "W is set by a request after the nodes have started.",
        QuorumControl::PerWrite => "W is sent with each write.",
        QuorumControl::Majority => "W is not configurable: writes always wait for a majority.",
    }
}

/// Explains how the end of replication is inferred if the system does not report it.
fn settling(settling: Settling, quiet: Option<TimeSpan>) -> Option<String> {
    let prefix = "The system does not report messages in flight, so replication is considered finished once the \
        nodes' contents have not changed for";
    match settling {
        Settling::Reported => None,
        Settling::Quiet => {
            let duration = quiet.map_or_else(|| "a while".to_owned(), |quiet| format!("{} s", seconds(quiet)));
            Some(format!("{prefix} {duration}."))
        }
    }
}

const fn restart(restart: RestartState) -> &'static str {
    match restart {
        RestartState::Empty => "A killed node restarts empty.",
        RestartState::Durable => "A killed node keeps its data when it restarts.",
        RestartState::Resync => {
            "A killed follower resynchronizes from the leader. A killed leader restarts empty, and its followers \
             then copy the empty state."
        }
    }
}

/// Lists the evidence that the system does not report, if any.
fn unreported(capabilities: &Capabilities, is_polled: bool) -> Option<String> {
    let parts = [
        (capabilities.trace, "replication times"),
        (capabilities.versions, "write versions"),
        (capabilities.trace && capabilities.own_delays, "per-write delays"),
    ];
    let parts = list_of_choices(parts.into_iter().filter(|(is_reported, _)| !is_reported).map(|(_, text)| text));
    let or_polled = if is_polled { " or obtained by polling" } else { "" };
    if parts.is_empty() {
        return None;
    }
    Some(format!("The system does not report {parts}. Results that depend on this information are omitted{or_polled}."))
}

/// Describes the confidence intervals, the workload and the clocks in one paragraph.
pub(crate) fn method(runs: &[RunAnalysis]) -> String {
    let sentences = [Some(intervals(runs)), saturation(runs), load(runs), Some(clock(runs))];
    sentences.into_iter().flatten().collect::<Vec<_>>().join(" ")
}

fn intervals(runs: &[RunAnalysis]) -> String {
    if runs.iter().all(|run| run.latency.dependence.is_dependent) {
        return "Latencies within a run are correlated, so a single run cannot provide confidence intervals."
            .to_owned();
    }
    let seeds = runs.iter().map(|run| run.manifest.seed);
    let has_per_write_delays = runs.iter().all(|run| run.withheld(&[Need::Delays]).is_none());
    let shared = match (seeds.clone().min(), seeds.max()) {
        _ if runs
            .iter()
            .all(|run| run.manifest.config.network.has_constant_delays(run.manifest.config.followers.get())) =>
        {
            String::new()
        }
        (Some(low), Some(high)) if low == high && runs.len() > 1 && is_ordered(runs) => format!(
            " Every W used the same schedule of link delays (seed {low}). A write's delay depends on when it \
             started."
        ),
        _ if !has_per_write_delays => String::new(),
        (Some(low), Some(high)) if low == high && runs.len() > 1 => {
            format!(
                " Every W used the same delays (seed {low}), as does any experiment with this seed and network, so \
                 the runs are not independent replicates."
            )
        }
        _ => " Experiments with the same seed and network use the same delays, so they are not independent \
            replicates."
            .to_owned(),
    };
    let withheld = quorums_where(runs, |run| run.latency.dependence.is_dependent).map_or_default(|dependent| {
        format!(
            " At {dependent} the latencies of consecutive writes are correlated, so no interval is given. Use \
             `--rounds` to measure the variation between runs."
        )
    });
    format!(
        "The 95% confidence intervals describe sampling error within a run, not variation between \
         runs.{withheld}{shared}"
    )
}

fn is_ordered(runs: &[RunAnalysis]) -> bool {
    runs.iter().all(|run| run.manifest.config.link_order() == LinkOrder::Ordered)
}

/// Names the runs in which queueing dominates latency.
fn saturation(runs: &[RunAnalysis]) -> Option<String> {
    let minimum = runs.iter().filter_map(overhead_share_if_saturated).reduce(f64::min)?;
    let most = if minimum < 0.995 { format!("at least {}", percent(minimum)) } else { "all".to_owned() };
    Some(format!(
        "At {} the cluster was saturated: {most} of the latency was overhead, mostly queueing behind other writes. \
         Latency there reflects the load more than the quorum.",
        quorums_where(runs, |run| overhead_share_if_saturated(run).is_some())?
    ))
}

fn overhead_share_if_saturated(run: &RunAnalysis) -> Option<f64> {
    if run.load?.is_saturated? { run.overhead.figures.share_of_latency } else { None }
}

fn load(runs: &[RunAnalysis]) -> Option<String> {
    let config = &runs.first()?.manifest.config;
    let workload = &config.workload;
    let writes = count(u64::from(workload.concurrency.get()), "write");
    let closed = format!("The workload is closed-loop, with at most {writes} in flight");
    let load = match workload.pacing {
        Pacing::Window => format!("{closed}: a new write starts when another completes"),
        Pacing::Batch => format!("{closed}: a batch starts when the previous batch has completed"),
        Pacing::Open => format!(
            "The workload is open-loop: {}, whether or not earlier writes have completed. Latency is measured from \
             the scheduled start to avoid coordinated omission. At most {writes} can be in flight",
            labels::arrivals(workload)
        ),
    };
    let is_local = !is_virtual(runs) && !config.backend.spans_machines();
    let machine = if is_local { " The client runs on the same machine as the nodes." } else { "" };
    Some(format!("{load}.{machine}"))
}

fn clock(runs: &[RunAnalysis]) -> String {
    if is_virtual(runs) {
        return "Times are virtual and exact to the microsecond.".to_owned();
    }
    let own = "Latencies are measured in microseconds with labctl's monotonic clock and include labctl's scheduling \
        delays.";
    if runs.iter().any(|run| run.withheld(&[Need::Trace]).is_some()) {
        return own.to_owned();
    }
    if let Some(error) = runs.iter().filter_map(|run| run.manifest.greatest_clock_error()).max() {
        return format!(
            "{own} Each machine's clock was compared with labctl's throughout the run, so node timestamps are off \
             by at most {} ms. Lag, stale reads and losses are given as ranges that allow for this error.",
            fixed(error.as_ms(), 3)
        );
    }
    format!(
        "{own} Each node's clock is checked with one request. If the time that the node reports is not between the \
         start and the end of that request, the node's timestamps are aligned to the request's midpoint. The error is \
         at most one round-trip time."
    )
}

pub(super) fn is_virtual(runs: &[RunAnalysis]) -> bool {
    runs.iter().all(|run| run.manifest.backend.is_virtual_time())
}

/// Describes the queueing in the run with the highest throughput.
pub(crate) fn queueing(runs: &[&RunAnalysis]) -> Option<String> {
    // In an open loop, the rate is the offered load and not the cluster's capacity.
    let closed = runs.iter().filter(|run| run.manifest.config.workload.pacing != Pacing::Open);
    let measured = closed.filter_map(|run| Some((run.quorum, run.load.filter(|load| load.concurrency > 1)?)));
    let (quorum, load) = measured.max_by(|(_, a), (_, b)| a.rate_per_s.total_cmp(&b.rate_per_s))?;
    let rate = load.rate_per_s.round();
    Some(format!(
        "No delay was injected. With up to {} in flight, latency is mostly queueing time: at W = {quorum} the \
         cluster completed {} writes/s, or one every {} ms",
        count(u64::from(load.concurrency), "write"),
        // The rate is positive and fits in a u64.
        grouped(rate as u64),
        fixed(1000.0 / load.rate_per_s, 2)
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unreported_evidence_is_listed_once() {
        let lab = Capabilities::LABNODE;
        assert_eq!(unreported(&lab, false), None);
        let expected =
            "The system does not report per-write delays. Results that depend on this information are omitted.";
        assert_eq!(unreported(&Capabilities { own_delays: false, ..lab }, false).as_deref(), Some(expected));
        let text = unreported(&Capabilities { trace: false, versions: false, ..lab }, false).unwrap_or_default();
        let expected = "The system does not report replication times, write versions or per-write delays.";
        assert!(text.starts_with(expected), "{text}");
    }
}
