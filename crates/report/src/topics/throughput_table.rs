//! The table of throughput by system and round.

use labctl_metrics::Throughput;
use labctl_text::grouped;

use crate::layout::document::{Noted, Table};
use crate::layout::number::{maybe, percent, short_ms};
use crate::prose::labels;
use crate::prose::several_runs::listed_if_any;

/// Tabulates the throughput of each round. Returns `None` if `all` is empty.
pub(crate) fn throughput(all: &[Throughput]) -> Option<Noted> {
    let rounds = all.iter().map(|result| result.rounds_per_s.len()).max()?;
    let caption = "Throughput without injected delay, in acknowledged writes/s. Each round is one repetition of the run. \
                   The median of the rounds is compared with the fastest system at the same W and workload. Latency is \
                   the median in ms. Systems that cannot inject delays still replicate through labctl's proxies, which \
                   slows them down. labnode, labctl's reference implementation, needs no proxy.";
    let mut table = Table::of(caption, all)
        .number("W", |result| result.quorum)
        .text("system", |result| labels::system(&result.system, result.version.as_deref().unwrap_or_default()))
        .number("followers", |result| grouped(result.followers.into()))
        .number("concurrency", |result| grouped(result.concurrency.into()))
        .number("keys", |result| grouped(result.keys.into()))
        .number("writes", |result| grouped(result.writes.into()));
    for index in 0..rounds {
        let heading = format!("round {}", index + 1);
        table = table.number(&heading, |result| maybe(result.rounds_per_s.get(index).copied(), rate));
    }
    table = table
        .number("median", |result| rate(result.median_per_s))
        .number("relative to fastest", |result| percent(result.median_per_s / fastest(all, result)))
        .number("latency", |result| short_ms(result.latency_ms));
    Some(Noted { table: table.build(), notes: remarks(all) })
}

/// Returns the highest median throughput among the results with the same W and workload.
fn fastest(all: &[Throughput], result: &Throughput) -> f64 {
    let peers = all.iter().filter(|other| other.load() == result.load() && other.quorum == result.quorum);
    peers.map(|other| other.median_per_s).fold(0.0, f64::max)
}

pub(super) fn rate(per_s: f64) -> String {
    grouped(per_s.round() as u64)
}

/// Returns caveats about how the rounds were run.
fn remarks(all: &[Throughput]) -> Vec<String> {
    let mut remarks = Vec::new();
    if let Some(systems) = listed_if_any(all.iter().filter(|it| it.rounds_per_s.len() == 1).map(system_at_quorum)) {
        remarks.push(format!("Only one round was run, so the variation between rounds is unknown: {systems}."));
    }

    if let Some(systems) = listed_if_any(all.iter().filter(|it| it.in_turn == Some(false)).map(system_at_quorum)) {
        let text =
            "The rounds were not interleaved, so changes in machine load may have affected the systems unequally";
        remarks.push(format!("{text}: {systems}."));
    } else if all.iter().any(|entry| entry.in_turn == Some(true)) {
        let text = "The rounds were interleaved: every system finished a round before any system started the next.";
        remarks.push(text.to_owned());
    }

    if let Some(stalled) = listed_if_any(all.iter().filter(|entry| entry.rounds_with_gaps > 0).map(stalled_rounds)) {
        let text = "The following rounds may have been slowed because labctl or the machine stalled";
        remarks.push(format!("{text}: {stalled}."));
    }

    let failed = all.iter().filter(|entry| entry.not_acknowledged > 0);
    let failed = failed.map(|entry| format!("{} for {}", grouped(entry.not_acknowledged), system_at_quorum(entry)));
    if let Some(failed) = listed_if_any(failed) {
        remarks.push(format!("Unacknowledged writes are excluded: {failed}."));
    }
    remarks
}

fn stalled_rounds(entry: &Throughput) -> String {
    format!("{} of {} for {}", entry.rounds_with_gaps, entry.rounds_per_s.len(), system_at_quorum(entry))
}

fn system_at_quorum(entry: &Throughput) -> String {
    format!("{} at W = {}", entry.system, entry.quorum)
}
