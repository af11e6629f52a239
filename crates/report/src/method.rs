//! How it was measured, once for the whole report: the conditions, the system, and what intervals and times mean.

use std::collections::BTreeSet;

use super::labels;
use super::model::{Report, RunReport};
use super::number::{capitalized, count, fixed, grouped, list_of_choices, listed, percent};
use super::several_runs::quorums_where;
use labctl_core::config::Pacing;
use labctl_core::data::Manifest;
use labctl_core::model::{
    Capabilities, CatchUp, LinkOrder, QuorumControl, RestartState, Settling, SystemName, TimeSpan,
};
use labctl_metrics::Need;

/// All conditions, in one paragraph.
pub(super) fn conditions(report: &Report) -> String {
    let Some(run) = report.runs.first() else {
        return String::new();
    };
    let (manifest, config) = (&run.manifest, &run.manifest.config);
    let workload = &config.workload;
    let run_on = run_on(manifest).map(|on| format!("{}, backend {}", capitalized(&on), manifest.backend.name));
    let run_on = run_on.unwrap_or_else(|| "Simulated in virtual time".to_owned());
    let delay = if run.has_delays() {
        format!("injected delay {}", config.network.delays_in_words(config.followers))
    } else {
        "no injected delay".to_owned()
    };
    // These are settings of the lab's node.
    let order = (manifest.system_name() == SystemName::LABNODE).then(|| {
        let catch_up = match config.network.catch_up {
            CatchUp::Off => "",
            CatchUp::Snapshot => ", and one that answers again is brought up to date",
        };
        format!("; followers apply in {} order{catch_up}", config.network.order)
    });
    format!(
        "Experiment {}: one leader, {}; {} a quorum over {}, {}; {delay}{}.{} {run_on}.",
        report.experiment,
        followers(&report.runs),
        count(u64::from(workload.writes.get()), "write"),
        labels::keys(workload),
        match workload.pacing {
            Pacing::Open =>
                format!("at {} a second (open loop)", grouped(workload.rate_per_s.map_or(0, |rate| rate.get().into()))),
            closed => format!("{} at a time ({closed} pacing)", grouped(u64::from(workload.concurrency.get()))),
        },
        order.unwrap_or_default(),
        planned(&report.runs),
    )
}

/// Summarizes the conditions in one line.
pub(super) fn subtitle(report: &Report) -> String {
    let Some(run) = report.runs.first() else { return String::new() };
    let (manifest, config) = (&run.manifest, &run.manifest.config);
    format!(
        "Experiment `{}`: {} with {}, {} per run, {}.",
        report.experiment,
        manifest.system_name(),
        followers(&report.runs),
        count(config.workload.writes.get().into(), "write"),
        run_on(manifest).unwrap_or_else(|| "simulated in virtual time".to_owned())
    )
}

/// `run on 2026-01-02`; `None` of a run in virtual time.
fn run_on(manifest: &Manifest) -> Option<String> {
    Some(format!("run on {}", manifest.started.as_ref()?.split('T').next().unwrap_or_default()))
}

/// How many followers there are, or how many the quorums of a majority take.
pub(super) fn followers(runs: &[RunReport]) -> String {
    let numbers: BTreeSet<u32> = runs.iter().map(RunReport::followers).collect();
    match (numbers.first(), numbers.last()) {
        (Some(fewest), Some(most)) if fewest < most => format!("{fewest} to {most} followers (2 W at each W)"),
        (Some(number), _) => count(u64::from(*number), "follower"),
        (None, _) => String::new(),
    }
}

/// The faults that the configuration plans, and whether none came up; nothing without any.
fn planned(runs: &[RunReport]) -> String {
    let faults = runs.first().map(|run| run.manifest.config.faults.as_slice()).unwrap_or_default();
    if faults.is_empty() {
        return String::new();
    }
    let none = if runs.iter().all(|run| run.faults.is_none()) { "; none came up before the load was over" } else { "" };
    format!(" Planned faults: {}{none}.", listed(faults))
}

/// The measured system: its name and version, how W is set, and what it does not tell. `None` of runs
/// that were saved before that was kept.
pub(super) fn system(runs: &[RunReport]) -> Option<String> {
    let manifest = &runs.first()?.manifest;
    let facts = manifest.system.as_ref()?;
    let capabilities = &facts.capabilities;
    let (name, control) = (labels::system(&format!("`{}`", facts.name), &facts.version), capabilities.quorum);
    let mut sentences = vec![format!("Measured: {name}. {}", quorum_control(control))];
    sentences.extend(facts.remarks.iter().cloned());
    let peculiar = [
        (capabilities.ordered_log, "It replicates one ordered log, in which no write overtakes another."),
        (
            capabilities.append_log,
            "Its state is one list of messages: what is compared for each key elsewhere is compared here for each place in \
             the list, so one lost message moves all behind it.",
        ),
        (capabilities.counts_leader, "Its own number counts the leader; W here never does."),
        (
            capabilities.acks_unseen,
            "A follower acknowledges a write before it shows it to readers: these see what clients see, and not what the \
             follower has received.",
        ),
    ];
    sentences.extend(peculiar.into_iter().filter(|(is, _)| *is).map(|(_, what)| what.to_owned()));
    sentences.extend(settling(capabilities.settles, manifest.quiet_us));
    if !manifest.config.faults.is_empty() {
        sentences.push(restart(capabilities.restart).to_owned());
    }
    if !capabilities.reads {
        let unread =
            "It cannot be read while writes are under way, so no reader asked the followers which writes they had.";
        sentences.push(unread.to_owned());
    }
    sentences.extend(untold(capabilities, runs.iter().any(|run| run.is_outside)));
    Some(sentences.join(" "))
}

const fn quorum_control(control: QuorumControl) -> &'static str {
    match control {
        QuorumControl::PerStart => "W is set when its nodes start.",
        QuorumControl::ByRequest => "W is set by a request once its nodes run.",
        QuorumControl::PerWrite => "W is sent with each write.",
        QuorumControl::Majority => "W cannot be set: it is a majority.",
    }
}

/// How it is known that nothing is in flight, if that is only concluded.
fn settling(settling: Settling, quiet: Option<TimeSpan>) -> Option<String> {
    let untold = "It does not tell what is in flight: a run counts as settled once its databases stay the same for";
    match settling {
        Settling::Reported => None,
        Settling::Quiet => {
            let long = quiet.map_or_else(|| "a while".to_owned(), |quiet| format!("{} s", quiet.as_secs()));
            Some(format!("{untold} {long}."))
        }
    }
}

const fn restart(restart: RestartState) -> &'static str {
    match restart {
        RestartState::Empty => "A node that was killed comes back empty.",
        RestartState::Durable => "A node that was killed comes back with its data.",
        RestartState::Resync => {
            "A follower that was killed comes back with what it copies from the leader; a leader comes back empty, and \
             its followers then copy that."
        }
    }
}

/// What it does not tell; `None` if it tells everything. Readers may have seen some of it from outside.
fn untold(capabilities: &Capabilities, is_outside: bool) -> Option<String> {
    let parts = [
        (capabilities.trace, "when a copy was sent, arrived or was acknowledged"),
        (capabilities.versions, "the order in which it numbered the writes"),
        (capabilities.trace && capabilities.own_delays, "which delays a write met"),
    ];
    let parts = list_of_choices(parts.into_iter().filter(|(is_told, _)| !is_told).map(|(_, what)| what));
    let or_seen = if is_outside { " or seen from outside" } else { "" };
    (!parts.is_empty()).then(|| {
        format!("It does not tell {parts}. What rests on that is left out{or_seen}, and each section says so.")
    })
}

/// One paragraph: what intervals cover, what the load is, which clock is read.
pub(super) fn method(runs: &[RunReport]) -> String {
    let sentences = [Some(intervals(runs)), saturation(runs), load(runs), Some(clock(runs))];
    sentences.into_iter().flatten().collect::<Vec<_>>().join(" ")
}

fn intervals(runs: &[RunReport]) -> String {
    if runs.iter().all(|run| run.latency.dependence.is_dependent) {
        return "Latencies of one run depend on each other: one run of each W does not tell how far such runs differ, and there are \
                no 95 % intervals."
            .to_owned();
    }
    let seeds = runs.iter().map(|run| run.manifest.seed);
    let is_drawn_by_write = runs.iter().all(|run| run.withheld(&[Need::Delays]).is_none());
    let shared = match (seeds.clone().min(), seeds.max()) {
        _ if runs
            .iter()
            .all(|run| run.manifest.config.network.has_constant_delays(run.manifest.config.followers.get())) =>
        {
            String::new()
        }
        (Some(low), Some(high)) if low == high && runs.len() > 1 && is_ordered(runs) => format!(
            " Every W met the same links (seed {low}), whose delays change in the same slots of time; which of them a write \
             met depends on when it began."
        ),
        _ if !is_drawn_by_write => String::new(),
        (Some(low), Some(high)) if low == high && runs.len() > 1 => {
            format!(
                " Every W drew the same delays (seed {low}), and so does any other experiment with this seed and network: they are not replicates."
            )
        }
        _ => " Experiments that share a seed and a network share their delays: they are not replicates.".to_owned(),
    };
    let dependent = quorums_where(runs, |run| run.latency.dependence.is_dependent);
    let withheld = if dependent.is_empty() {
        String::new()
    } else {
        format!(
            " At {dependent} latencies of neighbouring writes depend on each other: such runs differ by more than one of them shows, \
             so latency has no interval there; several runs (`--rounds`) tell."
        )
    };
    format!(
        "95 % intervals say where the figure of endlessly many such writes lies, not how much runs differ.{withheld}{shared}"
    )
}

fn is_ordered(runs: &[RunReport]) -> bool {
    runs.iter().all(|run| run.manifest.config.link_order() == LinkOrder::Ordered)
}

/// Where most of the latency is waiting for other writes.
fn saturation(runs: &[RunReport]) -> Option<String> {
    let share = |run: &RunReport| {
        let is_saturated = run.load.is_some_and(|load| load.is_saturated == Some(true));
        run.overhead.figures.share_of_latency.filter(|_| is_saturated)
    };
    let least = runs.iter().filter_map(share).reduce(f64::min)?;
    let most = if least < 0.995 { format!("{} or more", percent(least)) } else { "all".to_owned() };
    Some(format!(
        "At {} the cluster was saturated: {most} of the latency was beyond the injected delays, most of it \
         waiting for other writes, so latency there says more about the load than about the quorum.",
        quorums_where(runs, |run| share(run).is_some())
    ))
}

fn load(runs: &[RunReport]) -> Option<String> {
    let config = &runs.first()?.manifest.config;
    let workload = &config.workload;
    let writes = count(u64::from(workload.concurrency.get()), "write");
    let closed = |next: &str| format!("The load is closed loop: at most {writes} at a time, {next}");
    let load = match workload.pacing {
        Pacing::Window => closed("a new one starts when another is answered"),
        Pacing::Batch => closed("the next ones start when all of them are answered"),
        Pacing::Open => format!(
            "The load is open loop: {}, whether or not earlier ones are answered. Latency counts from when a write was to \
             start, so that a slow system cannot slow its own measurement. At most {writes} are in flight",
            labels::arrivals(workload)
        ),
    };
    let machine = match (is_virtual(runs), workload.pacing) {
        (true, _) => "",
        _ if config.backend.spans_machines() => "",
        (false, Pacing::Window | Pacing::Batch) => ", and comes from the machine the nodes run on",
        (false, Pacing::Open) => ", and they come from the machine the nodes run on",
    };
    Some(format!("{load}{machine}."))
}

fn clock(runs: &[RunReport]) -> String {
    if is_virtual(runs) {
        return "Times are virtual and exact to the microsecond.".to_owned();
    }
    let own = "Latencies are differences of labctl's monotonic clock, in whole microseconds, and include labctl's own \
               scheduling.";
    if runs.iter().any(|run| run.withheld(&[Need::Trace]).is_some()) {
        return own.to_owned();
    }
    if let Some(error) = runs.iter().filter_map(|run| run.manifest.greatest_clock_error()).max() {
        return format!(
            "{own} Each node has the clock of its own machine, which was compared with labctl's throughout the run: its times are \
             off by at most {} ms. Lag, stale reads and losses are given from the least to the greatest that this allows.",
            fixed(error.as_ms(), 3)
        );
    }
    format!(
        "{own} A node's times are taken as they are if its clock reads between two readings of labctl's around one \
         request, and are shifted by the middle of that request otherwise: their error is at most the time that request \
         took."
    )
}

fn is_virtual(runs: &[RunReport]) -> bool {
    runs.iter().all(|run| run.manifest.backend.is_virtual_time())
}

/// `64 / 21.3 ms = 3,005 writes a second`: Little's law in the run with the most writes a second.
pub(super) fn queueing(runs: &[RunReport]) -> Option<String> {
    // In an open loop the rate says what was asked for, not what the cluster can do.
    let is_closed = |run: &&RunReport| run.manifest.config.workload.pacing != Pacing::Open;
    let closed = runs.iter().filter(is_closed);
    let measured = closed.filter_map(|run| Some((run.quorum, run.load.filter(|load| load.concurrency > 1)?)));
    let (quorum, load) = measured.max_by(|(_, a), (_, b)| a.rate_per_s.total_cmp(&b.rate_per_s))?;
    let rate = load.rate_per_s.round();
    Some(format!(
        "No delay was injected. Up to {} were under way at a time, and a write's latency is mostly waiting for the \
         others: at W = {quorum} the cluster answered {} a second, one every {} ms.",
        count(u64::from(load.concurrency), "write"),
        // A rate of writes is a small positive number.
        grouped(rate as u64),
        fixed(1000.0 / load.rate_per_s, 2)
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_not_told_is_named_once() {
        let lab = Capabilities::LABNODE;
        assert_eq!(untold(&lab, false), None);
        let expected =
            "It does not tell which delays a write met. What rests on that is left out, and each section says so.";
        assert_eq!(untold(&Capabilities { own_delays: false, ..lab }, false).as_deref(), Some(expected));
        let text = untold(&Capabilities { trace: false, versions: false, ..lab }, false).unwrap_or_default();
        let expected = "It does not tell when a copy was sent, arrived or was acknowledged, the order in which it numbered \
                        the writes or which delays a write met.";
        assert!(text.starts_with(expected), "{text}");
    }
}
