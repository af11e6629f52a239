//! The table of throughput by system and round.

use crate::layout::document::{Noted, Table};
use crate::layout::number::{NONE, grouped, listed, percent, short_ms};
use crate::prose::labels;
use labctl_metrics::Throughput;

/// Tabulates the throughput of each round. Returns `None` if `all` is empty.
pub(crate) fn throughput(all: &[Throughput]) -> Option<Noted> {
    let rounds = all.iter().map(|result| result.rounds_per_s.len()).max()?;
    let rate = |per_s: f64| grouped(per_s.round() as u64);
    let fastest = |result: &Throughput| {
        let peers = all.iter().filter(|other| other.load() == result.load() && other.quorum == result.quorum);
        peers.map(|other| other.median_per_s).fold(0.0, f64::max)
    };
    let row = |result: &Throughput| {
        let (concurrency, keys, writes) = result.load();
        let name = labels::system(&result.system, result.version.as_deref().unwrap_or_default());
        let mut row = vec![result.quorum.to_string(), name];
        row.extend([result.followers, concurrency, keys, writes].map(|number| grouped(u64::from(number))));
        row.extend(
            (0..rounds)
                .map(|round| result.rounds_per_s.get(round).map_or_else(|| NONE.to_owned(), |per_s| rate(*per_s))),
        );
        row.extend([
            rate(result.median_per_s),
            percent(result.median_per_s / fastest(result)),
            short_ms(result.latency_ms),
        ]);
        row
    };
    let table = Table::new(
        "Throughput without injected delay, in acknowledged writes/s. Each round is one repetition of the run. The \
         median of the rounds is compared with the fastest system at the same W and workload. Latency is the median \
         in ms. Systems that cannot inject delays still replicate through labctl's proxies, which slows them down. \
         labnode, labctl's reference implementation, needs no proxy.",
    )
    .numbers(&["W"])
    .text(&["system"])
    .numbers(&["followers", "concurrency", "keys", "writes"])
    .numbers(&(1..=rounds).map(|round| format!("round {round}")).collect::<Vec<_>>())
    .numbers(&["median", "relative to fastest", "latency"])
    .rows(all.iter().map(row));
    Some(Noted { table, notes: remarks(all) })
}

/// Returns caveats about how the rounds were run.
fn remarks(all: &[Throughput]) -> Vec<String> {
    let remark = |text: &str, applies: fn(&Throughput) -> bool, rounds: fn(&Throughput) -> String| {
        let affected = all.iter().filter(|entry| applies(entry));
        let affected =
            listed(affected.map(|entry| format!("{}{} at W = {}", rounds(entry), entry.system, entry.quorum)));
        (!affected.is_empty()).then(|| format!("{text}: {affected}."))
    };
    let all_rounds = |_: &Throughput| String::new();
    let single_round = "Only one round was run, so the variation between rounds is unknown";
    let not_interleaved =
        "The rounds were not interleaved, so changes in machine load may have affected the systems unequally";
    let in_turn = || {
        let in_turn = "The rounds were interleaved: every system finished a round before any system started the next.";
        all.iter().any(|entry| entry.in_turn == Some(true)).then(|| in_turn.to_owned())
    };
    let with_gaps = "The following rounds may have been slowed because labctl or the machine stalled";
    let of_rounds = |entry: &Throughput| format!("{} of {} for ", entry.rounds_with_gaps, entry.rounds_per_s.len());
    let failed = "Unacknowledged writes are excluded";
    let remarks = [
        remark(single_round, |entry| entry.rounds_per_s.len() == 1, all_rounds),
        remark(not_interleaved, |entry| entry.in_turn == Some(false), all_rounds).or_else(in_turn),
        remark(with_gaps, |entry| entry.rounds_with_gaps > 0, of_rounds),
        remark(failed, |entry| entry.not_acknowledged > 0, |entry| format!("{} for ", grouped(entry.not_acknowledged))),
    ];
    remarks.into_iter().flatten().collect()
}
