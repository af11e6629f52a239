//! The injected faults and their effects.

use labctl_core::data::Manifest;
use labctl_core::model::{CatchUp, SystemName};
use labctl_metrics::{
    Bounds, ExperimentAnalysis, FaultPeriod, FaultReport, Need, RecoveredFollower, RunAnalysis, Spread,
};
use labctl_text::{capitalized, grouped, listed};

use super::scope::{Scope, at_quorums, out_of, total_of};
use super::writes::{MAX_PANELS, panel, scatter};
use crate::charts::rows::{ScatterPanel, Shade};
use crate::layout::document::{Block, Table};
use crate::layout::number::{NONE, bounds, fixed, maybe, ms};
use crate::prose::labels;
use crate::prose::several_runs::evenly;
use crate::topics::topic::{Blocks, Chapter, Finding, Page, Topic};

/// Maximum number of lost writes listed.
const MAX_WRITES: usize = 200;

pub(super) const TOPIC: Topic = Topic {
    file: Some("faults.png"),
    finding: Finding::IfAny(finding),
    ..Topic::new("faults", "Effects of the faults", Chapter::Faults, blocks)
};

fn blocks(analysis: &ExperimentAnalysis, page: &mut Page<'_>) -> Blocks {
    let faults: Vec<&FaultReport> = analysis.runs.iter().filter_map(|run| run.faults.as_ref()).collect();
    let scatter = scatter(evenly(&faults, MAX_PANELS).into_iter().copied().map(fault_panel).collect());
    let reading = "Each mark shows a write's start time and latency. Dots are acknowledged writes, crosses are \
        rejected writes, and rings have an unknown outcome. Shading marks the duration of a fault.";
    let subtitle = "Dot: acknowledged. Cross: rejected. Ring: unknown outcome. Shading: fault in effect.";
    let all: Vec<(u32, &FaultPeriod)> = faults
        .iter()
        .flat_map(|fault| fault.figures.periods.iter().map(|period| (fault.figures.quorum, period)))
        .collect();
    let effects = [Some(format!("{}.", page.finding())), leader_loss(analysis), caught_up(&analysis.runs)];
    let effects = Block::paragraph(Vec::from_iter(effects.into_iter().flatten()).join(" "));
    page.set_caption("Writes before, during and after the faults");
    let figure = page.figure(reading, subtitle, |title| scatter.scene(title))?;
    let is_log = analysis.runs.iter().any(RunAnalysis::is_append_log);
    let mut blocks = vec![effects, figure];
    blocks.extend([periods(&all), missed(&all), returned(&faults, is_log)].map(Block::Table));
    blocks.extend(losses(&faults).map(Block::Table));
    blocks.extend(unknown_loss(&analysis.runs));
    Ok(blocks)
}

fn fault_panel(fault: &FaultReport) -> ScatterPanel {
    panel(fault.figures.quorum, &fault.writes, fault.figures.periods.iter().map(shade).collect())
}

fn shade(period: &FaultPeriod) -> Shade {
    Shade { name: name(period), from: period.begun_ms / 1000.0, to: period.ended_ms.map(|ms| ms / 1000.0) }
}

/// Counts the writes that failed during faults. Returns `None` if there were no faults.
fn finding(scope: &Scope<'_>) -> Option<String> {
    let faults: Vec<&FaultReport> = scope.runs.iter().filter_map(|run| run.faults.as_ref()).collect();
    if !faults.is_empty() && faults.iter().all(|faults| faults.figures.met == 0) {
        return Some("No write was in flight during a fault".to_owned());
    }
    let missed = at_quorums(scope.first_and_last(|rounds| total_of(rounds, failed_writes).map(out_of)));
    if missed.is_empty() {
        return None;
    }
    Some(format!("Failed writes among those that overlapped a fault: {}", missed.join(", ")))
}

fn failed_writes(run: &RunAnalysis) -> Option<(Bounds<u64>, u64)> {
    let figures = &run.faults.as_ref()?.figures;
    Some((Bounds::exactly(figures.missed), figures.met))
}

fn leader_loss(analysis: &ExperimentAnalysis) -> Option<String> {
    let losses = Scope::first_round(analysis).first_and_last(|rounds| describe_leader_loss(rounds.first()?));
    let losses: Vec<String> = losses.into_iter().map(|(_, loss)| loss).collect();
    if losses.is_empty() {
        return None;
    }
    Some(format!("Acknowledged writes lost in the leader failure: {}.", losses.join("; ")))
}

fn describe_leader_loss(run: &RunAnalysis) -> Option<String> {
    let loss = run.faults.as_ref()?.figures.leader_loss.as_ref()?;
    Some(format!(
        "at W = {}, {} of {} with the most up-to-date survivor promoted, {} on average with a random survivor, \
         and {} with all survivors' data combined",
        run.quorum,
        fractional_writes(loss.most_advanced),
        grouped(loss.acknowledged),
        fractional_writes(loss.random),
        bounds(loss.union, grouped)
    ))
}

fn fractional_writes(range: Bounds<f64>) -> String {
    bounds(range, |writes| fixed(writes, 1).trim_end_matches(".0").to_owned())
}

/// Reports whether recovered followers caught up. Reordering is ignored, because the follower did receive the newest write.
fn caught_up(runs: &[RunAnalysis]) -> Option<String> {
    let recovered: Vec<&RunAnalysis> = runs.iter().filter(|run| !recovered_followers(run).is_empty()).collect();
    let sentences = [
        (Some(true), recovery(&runs.first()?.manifest)),
        (Some(false), "a recovered follower did not catch up on the writes that it had missed"),
        (None, "it is unknown whether the recovered followers caught up"),
    ];
    let mut parts = Vec::new();
    for (outcome, text) in sentences {
        let mut runs: Vec<&RunAnalysis> =
            recovered.iter().copied().filter(|run| all_caught_up(run) == outcome).collect();
        if outcome == Some(true) {
            runs.retain(|run| !may_have_rolled_back(run));
        }
        let quorums: Vec<u32> = runs.iter().map(|run| run.quorum).collect();
        if quorums.is_empty() {
            continue;
        }
        let at =
            if quorums.len() == recovered.len() { String::new() } else { format!("at W = {}, ", listed(&quorums)) };
        parts.push(capitalized(&format!("{at}{text}.")));
    }
    if runs.iter().flat_map(recovered_followers).any(|follower| follower.overtaken > 0) {
        parts.push(
            "Differences caused by out-of-order writes are counted separately; a fault can also cause them.".to_owned(),
        );
    }
    if parts.is_empty() {
        return None;
    }
    Some(parts.join(" "))
}

/// After a rollback, a follower matches the leader although it never received the discarded writes.
fn may_have_rolled_back(run: &RunAnalysis) -> bool {
    run.lost_acknowledged_writes() || !run.manifest.leader_changes.is_empty()
}

/// Describes how followers that lack no write at the end obtained their values.
fn recovery(manifest: &Manifest) -> &'static str {
    if manifest.capabilities().ordered_log || manifest.config.network.catch_up != CatchUp::Off {
        "the recovered followers caught up on any writes that they had missed"
    } else if manifest.system_name() == SystemName::LABNODE {
        "nothing was sent again, but the newest write to every key reached the recovered followers"
    } else if manifest.capabilities().append_log {
        "any writes that the recovered followers had missed arrived later"
    } else {
        "any writes that the recovered followers had missed were either sent again or replaced by later writes"
    }
}

fn recovered_followers(run: &RunAnalysis) -> &[RecoveredFollower] {
    run.faults.as_ref().map_or(&[], |faults| &faults.figures.returned)
}

/// Returns `None` if no follower is known to be behind, but the state of some follower is unknown.
fn all_caught_up(run: &RunAnalysis) -> Option<bool> {
    let followers = recovered_followers(run);
    if followers.iter().any(|follower| follower.caught_up == Some(false)) {
        Some(false)
    } else if followers.iter().any(|follower| follower.caught_up.is_none()) {
        None
    } else {
        Some(true)
    }
}

/// Tabulates every fault of every run.
fn periods(all: &[(u32, &FaultPeriod)]) -> Table {
    let copies = if has_copies(all) {
        " The last two columns count replication messages that were refused or timed out."
    } else {
        ""
    };
    let caption = format!(
        "The start and end of each fault in seconds, and the outcomes of the writes that overlapped it.{copies}"
    );
    Table::of(caption, all)
        .number("W", |(quorum, _)| quorum)
        .text("fault", |(_, period)| name(period))
        .text("detail", |(_, period)| period.detail.as_deref().unwrap_or(NONE))
        .number("from", |(_, period)| seconds(period.begun_ms))
        .number("to", |(_, period)| maybe(period.ended_ms, seconds))
        .number("acknowledged", |(_, period)| grouped(period.writes.ok))
        .number("rejected", |(_, period)| grouped(period.writes.failed))
        .number("unknown outcome", |(_, period)| grouped(period.writes.unknown))
        .number("messages refused", |(_, period)| maybe(period.lost_copies, |lost| grouped(lost.failed)))
        .number("timed out", |(_, period)| maybe(period.lost_copies, |lost| grouped(lost.timeout)))
        .build()
}

fn name(period: &FaultPeriod) -> String {
    format!("{} {}", period.node, period.kind)
}

fn seconds(ms: f64) -> String {
    fixed(ms / 1000.0, 2)
}

fn has_copies(all: &[(u32, &FaultPeriod)]) -> bool {
    all.iter().any(|(_, period)| period.lost_copies.is_some())
}

/// Tabulates how many writes failed during each fault, and how quickly.
fn missed(all: &[(u32, &FaultPeriod)]) -> Table {
    let after_sending = if has_copies(all) {
        ". After sending: the time measured from sending the replication message whose loss made the quorum \
         unreachable. This time is near zero if the message was refused. Otherwise it equals the replication timeout \
         minus the message's delay."
    } else {
        "."
    };
    let caption = format!(
        "Time until writes failed, in ms (minimum, median, maximum), measured from the start of the fault or of the \
         write, whichever was later{after_sending}"
    );
    Table::of(caption, all.iter().map(|(quorum, period)| (quorum, period, period.writes)))
        .number("W", |(quorum, ..)| quorum)
        .text("fault", |(_, period, _)| name(period))
        .number("writes", |(.., writes)| grouped(writes.ok + writes.failed + writes.unknown))
        .number("rejected", |(.., writes)| grouped(writes.failed))
        .number("after", |(.., writes)| maybe(writes.failed_after, spread))
        .number("after sending", |(.., writes)| maybe(writes.failed_after_sent, spread))
        .number("unknown outcome", |(.., writes)| grouped(writes.unknown))
        .number("after", |(.., writes)| maybe(writes.unknown_after, spread))
        .build()
}

fn spread(spread: Spread) -> String {
    format!("{}, {}, {}", ms(spread.min_ms), ms(spread.median_ms), ms(spread.max_ms))
}

/// Tabulates the final state of the recovered followers.
fn returned(faults: &[&FaultReport], is_log: bool) -> Table {
    let places = format!("{}s", labels::place(is_log));
    let rows = faults.iter().flat_map(|fault| fault.figures.returned.iter().map(|node| (fault.figures.quorum, node)));
    let caption = format!(
        "Final state of the {places} on recovered followers. Missed: the newest write was lost or erased and never \
         resent. Out of order: an older write arrived last."
    );
    Table::of(caption, rows)
        .number("W", |(quorum, _)| quorum)
        .text("follower", |(_, node)| node.follower)
        .number(&places, |(_, node)| maybe(node.pairs, |pairs| grouped(pairs.pairs())))
        .number(labels::stale(is_log), |(_, node)| maybe(node.pairs, |pairs| grouped(pairs.stale)))
        .number("missing", |(_, node)| maybe(node.pairs, |pairs| grouped(pairs.missing)))
        .number("foreign", |(_, node)| maybe(node.pairs, |pairs| grouped(pairs.foreign)))
        .number("missed", |(_, node)| maybe(node.caught_up.and(Some(node.missed)), grouped))
        .number("out of order", |(_, node)| maybe(node.caught_up.and(Some(node.overtaken)), grouped))
        .text("nothing missed", |(_, node)| match node.caught_up {
            Some(true) => "yes",
            Some(false) => "no",
            None => "unknown",
        })
        .build()
}

/// Explains why the loss at a leader failure is unknown.
fn unknown_loss(runs: &[RunAnalysis]) -> Option<Block> {
    let mut without_failover = runs.iter().filter(|run| run.leader_failed() && run.failover.is_none());
    let why = without_failover.find_map(|run| run.withheld(&[Need::Trace]))?;
    Some(Block::paragraph(format!(
        "The loss at the moment of the leader failure is unknown: {why}. The section on durability counts the \
         acknowledged writes that no node held at the end."
    )))
}

/// Tabulates the writes lost when the leader failed.
fn losses(faults: &[&FaultReport]) -> [Table; 2] {
    let dead: Vec<_> =
        faults.iter().filter_map(|fault| Some((fault.figures.quorum, fault.figures.leader_loss.as_ref()?))).collect();
    let caption = "Acknowledged writes lost in the leader failure if the leader is replaced by the survivor with the \
                   newest write, by a random survivor (mean), or by all survivors' data combined. Messages still waiting \
                   out their injected delay were lost with the leader, whereas a real network would deliver messages \
                   already sent. Unknown but stored: writes that have an unknown outcome and are stored on a survivor.";
    let table = Table::of(caption, &dead)
        .number("W", |(quorum, _)| quorum)
        .number("acknowledged", |(_, loss)| grouped(loss.acknowledged))
        .number("most up-to-date", |(_, loss)| bounds(loss.most_advanced, |writes| fixed(writes, 0)))
        .number("random", |(_, loss)| bounds(loss.random, |writes| fixed(writes, 1)))
        .number("combined", |(_, loss)| bounds(loss.union, grouped))
        .number("unknown but stored", |(_, loss)| grouped(loss.turned_up))
        .text("survivors", |(_, loss)| listed(&loss.survivors))
        .build();

    let writes = dead.iter().flat_map(|(quorum, loss)| loss.lost.iter().map(move |lost| (quorum, lost)));
    let caption = "Acknowledged writes that no follower retained, and the number of followers that each had reached \
                   before it was overwritten.";
    let lost = Table::of(caption, writes.take(MAX_WRITES))
        .number("W", |(quorum, _)| quorum)
        .number("write", |(_, lost)| lost.write)
        .text("key", |(_, lost)| &lost.key)
        .number("acknowledged at (ms)", |(_, lost)| ms(lost.acknowledged_ms))
        .number("followers reached", |(_, lost)| lost.arrived)
        .build();
    [table, lost]
}
