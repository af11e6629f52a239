//! The injected faults and their effects.

use super::writes::{MAX_PANELS, panel, scatter};
use crate::charts::rows::Shade;
use crate::layout::document::{Block, Table};
use crate::layout::number::{NONE, bounds, capitalized, fixed, grouped, listed, maybe, ms};
use crate::model::{FaultReport, Report, RunReport};
use crate::prose::several_runs::{evenly, first_and_last};
use crate::topics::topic::{Blocks, Chapter, Finding, Page, Topic};
use labctl_metrics::{Bounds, FaultPeriod, LostCopies, Need, RecoveredFollower, Spread};

/// Maximum number of lost writes listed.
const MAX_WRITES: usize = 200;

pub(super) const TOPIC: Topic = Topic {
    file: Some("faults.png"),
    finding: Finding::IfAny(|report| finding(&report.runs)),
    main_results: |report| main_results(&report.runs),
    ..Topic::new("faults", "Effects of the faults", Chapter::Faults, blocks)
};

fn blocks(report: &Report, page: &mut Page<'_>) -> Blocks {
    let faults: Vec<&FaultReport> = report.runs.iter().filter_map(|run| run.faults.as_ref()).collect();
    let shade = |period: &FaultPeriod| Shade {
        name: format!("{} {}", period.node, period.kind),
        from: period.begun_ms / 1000.0,
        to: period.ended_ms.map(|ms| ms / 1000.0),
    };
    let panel = |fault: &&FaultReport| {
        panel(fault.figures.quorum, &fault.writes, fault.figures.spells.iter().map(shade).collect())
    };
    let scatter = scatter(evenly(&faults, MAX_PANELS).into_iter().map(panel).collect());
    let reading = "Each mark shows a write's start time and latency. Dots are acknowledged writes, crosses are \
        rejected writes, and rings received no response. Shading marks the duration of a fault.";
    let subtitle = "Dot: acknowledged. Cross: rejected. Ring: no response. Shading: fault in effect.";
    let all: Vec<(u32, &FaultPeriod)> = faults
        .iter()
        .flat_map(|fault| fault.figures.spells.iter().map(|period| (fault.figures.quorum, period)))
        .collect();
    let figure = page.figure(reading, subtitle, spells(&all), |title| scatter.scene(title))?;
    let mut blocks = vec![figure, Block::Table(missed(&all))];
    blocks.extend(returned(&faults).map(Block::Table));
    blocks.extend(losses(&faults));
    blocks.extend(unknown_loss(&report.runs));
    Ok(blocks)
}

/// Counts the writes that failed during faults. Returns `None` if there were no faults.
fn finding(runs: &[RunReport]) -> Option<String> {
    let faults = || runs.iter().filter_map(|run| run.faults.as_ref());
    if faults().next().is_some() && faults().all(|faults| faults.figures.met == 0) {
        return Some("No write was in flight during a fault".to_owned());
    }
    let missed = |run: &RunReport| {
        let figures = &run.faults.as_ref()?.figures;
        Some(format!("{} of {} at W = {}", grouped(figures.missed), grouped(figures.met), run.quorum))
    };
    let missed: Vec<String> = first_and_last(runs, missed).into_iter().map(|(_, missed)| missed).collect();
    (!missed.is_empty()).then(|| format!("Failed writes among those that overlapped a fault: {}", missed.join(", ")))
}

/// Summarizes failed writes, losses and recovery. Returns `None` if there were no faults.
fn main_results(runs: &[RunReport]) -> Option<String> {
    let sentences = [finding(runs).map(|finding| format!("{finding}.")), leader_loss(runs), caught_up(runs)];
    let sentences: Vec<String> = sentences.into_iter().flatten().collect();
    (!sentences.is_empty()).then(|| sentences.join(" "))
}

fn leader_loss(runs: &[RunReport]) -> Option<String> {
    let loss = |run: &RunReport| {
        let loss = run.faults.as_ref()?.figures.leader_loss.as_ref()?;
        let writes = |range: Bounds<f64>| bounds(range, |writes| fixed(writes, 1).trim_end_matches(".0").to_owned());
        Some(format!(
            "at W = {}, {} of {} with the most up-to-date survivor promoted, {} on average with a random survivor, \
             and {} with all survivors' data combined",
            run.quorum,
            writes(loss.most_advanced),
            grouped(loss.acknowledged),
            writes(loss.random),
            bounds(loss.union, grouped)
        ))
    };
    let losses: Vec<String> = first_and_last(runs, loss).into_iter().map(|(_, loss)| loss).collect();
    (!losses.is_empty()).then(|| format!("Acknowledged writes lost in the leader failure: {}.", losses.join("; ")))
}

/// Reports whether recovered followers caught up. Reordering is ignored, because it also occurs without faults.
fn caught_up(runs: &[RunReport]) -> Option<String> {
    let recovered =
        |run: &RunReport| run.faults.as_ref().map(|faults| faults.figures.returned.clone()).unwrap_or_default();
    let recovered: Vec<(u32, Vec<RecoveredFollower>)> =
        runs.iter().map(|run| (run.quorum, recovered(run))).filter(|(_, recovered)| !recovered.is_empty()).collect();
    let caught_up = |recovered: &[RecoveredFollower]| {
        let any_has = |outcome| recovered.iter().any(|recovered| recovered.caught_up == outcome);
        if any_has(Some(false)) { Some(false) } else { (!any_has(None)).then_some(true) }
    };
    let sentences = [
        (Some(true), "the recovered followers caught up on the writes that they had missed"),
        (Some(false), "a recovered follower did not catch up on the writes that it had missed"),
        (None, "it is unknown whether the recovered followers caught up"),
    ];
    let sentence = |(outcome, text): (Option<bool>, &str)| {
        let quorums: Vec<u32> = recovered
            .iter()
            .filter(|(_, recovered)| caught_up(recovered) == outcome)
            .map(|(quorum, _)| *quorum)
            .collect();
        let at =
            if quorums.len() == recovered.len() { String::new() } else { format!("at W = {}, ", listed(&quorums)) };
        (!quorums.is_empty()).then(|| capitalized(&format!("{at}{text}.")))
    };
    let mut parts: Vec<String> = sentences.into_iter().filter_map(sentence).collect();
    if recovered.iter().flat_map(|(_, recovered)| recovered).any(|recovered| recovered.overtaken > 0) {
        parts.push("Differences caused by out-of-order writes are not attributed to the fault.".to_owned());
    }
    (!parts.is_empty()).then(|| parts.join(" "))
}

/// Tabulates every fault of every run.
fn spells(all: &[(u32, &FaultPeriod)]) -> Table {
    let seconds = |ms: f64| fixed(ms / 1000.0, 2);
    let row = |(quorum, period): &(u32, &FaultPeriod)| {
        let writes = period.writes;
        let copies = |field: fn(LostCopies) -> u64| maybe(period.lost_copies, |lost| grouped(field(lost)));
        vec![
            quorum.to_string(),
            format!("{} {}", period.node, period.kind),
            period.detail.clone().unwrap_or_else(|| NONE.to_owned()),
            seconds(period.begun_ms),
            maybe(period.ended_ms, seconds),
            grouped(writes.ok),
            grouped(writes.failed),
            grouped(writes.unknown),
            copies(|lost| lost.failed),
            copies(|lost| lost.timeout),
        ]
    };
    let copies = if has_copies(all) {
        " The last two columns count replication messages that were refused or timed out."
    } else {
        ""
    };
    Table::new(format!(
        "The start and end of each fault in seconds, and the outcomes of the writes that overlapped it.{copies}"
    ))
    .numbers(&["W"])
    .text(&["fault", "detail"])
    .numbers(&["from", "to", "acknowledged", "rejected", "no response", "messages refused", "timed out"])
    .rows(all.iter().map(row))
}

fn has_copies(all: &[(u32, &FaultPeriod)]) -> bool {
    all.iter().any(|(_, period)| period.lost_copies.is_some())
}

/// Tabulates how many writes failed during each fault, and how quickly.
fn missed(all: &[(u32, &FaultPeriod)]) -> Table {
    let row = |(quorum, period): &(u32, &FaultPeriod)| {
        let writes = period.writes;
        vec![
            quorum.to_string(),
            format!("{} {}", period.node, period.kind),
            grouped(writes.ok + writes.failed + writes.unknown),
            grouped(writes.failed),
            maybe(writes.failed_after, spread),
            maybe(writes.failed_after_sent, spread),
            grouped(writes.unknown),
            maybe(writes.unknown_after, spread),
        ]
    };
    let after_sending = if has_copies(all) {
        ". After sending: the time measured from sending the replication message whose loss made the quorum \
         unreachable. This time is near zero if the message was refused. Otherwise it equals the replication timeout \
         minus the message's delay."
    } else {
        "."
    };
    Table::new(format!(
        "Time until writes failed, in ms (minimum, median, maximum), measured from the start of the fault or of the \
         write, whichever was later{after_sending}"
    ))
    .numbers(&["W"])
    .text(&["fault"])
    .numbers(&["writes", "rejected", "after", "after sending", "no response", "after"])
    .rows(all.iter().map(row))
}

fn spread(spread: Spread) -> String {
    format!("{}, {}, {}", ms(spread.min_ms), ms(spread.median_ms), ms(spread.max_ms))
}

/// Tabulates the final state of the recovered followers.
fn returned(faults: &[&FaultReport]) -> Option<Table> {
    let row = |quorum: u32, recovered: &RecoveredFollower| {
        let caught_up = match recovered.caught_up {
            Some(true) => "yes",
            Some(false) => "no",
            None => "unknown",
        };
        vec![
            quorum.to_string(),
            recovered.follower.to_string(),
            maybe(recovered.pairs, |pairs| grouped(pairs.pairs())),
            maybe(recovered.pairs, |pairs| grouped(pairs.stale)),
            maybe(recovered.pairs, |pairs| grouped(pairs.missing)),
            maybe(recovered.pairs, |pairs| grouped(pairs.foreign)),
            maybe(recovered.pairs.filter(|_| recovered.caught_up.is_some()), |_| grouped(recovered.missed)),
            maybe(recovered.pairs.filter(|_| recovered.caught_up.is_some()), |_| grouped(recovered.overtaken)),
            caught_up.to_owned(),
        ]
    };
    let rows = faults
        .iter()
        .flat_map(|fault| fault.figures.returned.iter().map(|recovered| row(fault.figures.quorum, recovered)));
    let table = Table::new(
        "Final state of the keys on recovered followers. Missed: the newest write was lost or erased and never \
         resent. Out of order: an older write arrived last, which also happens without faults and does not count as a \
         failure to catch up.",
    )
    .numbers(&["W"])
    .text(&["follower"])
    .numbers(&["keys", "older", "missing", "foreign", "missed", "out of order"])
    .text(&["caught up"])
    .rows(rows);
    (!table.rows.is_empty()).then_some(table)
}

/// Explains why the loss at a leader failure is unknown.
fn unknown_loss(runs: &[RunReport]) -> Option<Block> {
    let died = |run: &&RunReport| {
        let periods = run.faults.as_ref().map(|faults| faults.figures.spells.as_slice()).unwrap_or_default();
        periods.iter().any(|fault| fault.node.is_leader() && fault.kind.ends_the_node())
    };
    let has_failover = |run: &&RunReport| run.failover.is_some();
    let why = runs.iter().filter(|run| died(run) && !has_failover(run)).find_map(|run| run.withheld(&[Need::Trace]))?;
    Some(Block::paragraph(format!(
        "The loss at the moment of the leader failure is unknown: {why}. The section on durability counts the \
         acknowledged writes that no node held at the end."
    )))
}

/// Tabulates the writes lost when the leader failed.
fn losses(faults: &[&FaultReport]) -> Vec<Block> {
    let dead: Vec<_> =
        faults.iter().filter_map(|fault| Some((fault.figures.quorum, fault.figures.leader_loss.as_ref()?))).collect();
    if dead.is_empty() {
        return Vec::new();
    }
    let table = Table::new(
        "Acknowledged writes lost in the leader failure if the leader is replaced by the survivor with the newest \
         write, by a random survivor (mean), or by all survivors' data combined. Messages still waiting out their \
         injected delay were lost with the leader, whereas a real network would deliver messages already sent. Stored \
         without response: writes that received no response but are stored on a survivor.",
    )
    .numbers(&["W", "acknowledged", "most up-to-date", "random", "combined", "stored without response"])
    .text(&["survivors"])
    .rows(dead.iter().map(|(quorum, loss)| {
        vec![
            quorum.to_string(),
            grouped(loss.acknowledged),
            bounds(loss.most_advanced, |writes| fixed(writes, 0)),
            bounds(loss.random, |writes| fixed(writes, 1)),
            bounds(loss.union, grouped),
            grouped(loss.turned_up),
            listed(&loss.survivors),
        ]
    }));
    let rows = dead.iter().flat_map(|(quorum, loss)| loss.lost.iter().map(move |write| (quorum, write)));
    let rows = rows.take(MAX_WRITES).map(|(quorum, write)| {
        vec![
            quorum.to_string(),
            write.write.to_string(),
            write.key.clone(),
            write.version.to_string(),
            ms(write.acknowledged_ms),
            write.arrived.to_string(),
        ]
    });
    let lost = Table::new(
        "Acknowledged writes that no follower retained, and the number of followers that each had reached before it \
         was overwritten.",
    )
    .numbers(&["W", "write"])
    .text(&["key"])
    .numbers(&["version", "acknowledged at (ms)", "followers reached"])
    .rows(rows);
    [Block::Table(table)].into_iter().chain(Block::details("Each lost write", lost)).collect()
}
