//! Measured losses: writes missing from the new leader after a failover, or from every final dump.

use std::collections::BTreeSet;

use labctl_core::collections::CollectBTree as _;
use labctl_core::model::{FailoverKind, NodeId, WriteId};
use labctl_metrics::{Bounds, ExperimentAnalysis, FailoverFigures, Need, RunAnalysis, Survival};
use labctl_text::{count, grouped, listed};

use super::faults::has_leader_loss;
use crate::layout::document::{Block, Table};
use crate::layout::number::{bounds, fixed, maybe, ms};
use crate::prose::several_runs::quorums_where;
use crate::topics::topic::{Blocks, Chapter, Finding, Page, Topic};

/// Maximum number of write numbers in a cell of the failover table.
const MAX_NUMBERS: usize = 8;

/// Maximum number of lost writes listed. `summary.json` contains the rest.
const MAX_WRITES: usize = 200;

/// Maximum number of per-node columns.
const MAX_NODES: usize = 8;

pub(super) const FAILOVER: Topic = Topic {
    finding: Finding::IfAny(|analysis| failover_finding(&failovers(&analysis.runs))),
    main_results: |analysis| failover_finding(&failovers(&analysis.runs)).map(|finding| format!("{finding}.")),
    ..Topic::new("failover", "Failover", Chapter::Faults, failover_blocks)
};

pub(super) const SURVIVAL: Topic = Topic {
    needs: &[Need::Stores],
    finding: Finding::IfAny(
        |analysis| if is_relevant(&analysis.runs) { Some(survival_finding(&analysis.runs)) } else { None },
    ),
    main_results: |analysis| survival_results(&analysis.runs),
    ..Topic::new("survival", "Acknowledged writes that were lost", Chapter::Durability, survival_blocks)
};

fn failovers(runs: &[RunAnalysis]) -> Vec<&FailoverFigures> {
    runs.iter().filter_map(|run| run.failover.as_ref()).collect()
}

fn failover_blocks(analysis: &ExperimentAnalysis, page: &mut Page<'_>) -> Blocks {
    let all = failovers(&analysis.runs);
    let mut blocks = vec![Block::paragraph(format!("{}.", page.finding()))];
    blocks.extend(all.first().map(|failover| Block::paragraph(documented(failover))));
    blocks.push(Block::Table(failover_table(&all)));
    blocks.extend(missed_table(&all).map(Block::Table));
    for FailoverFigures { quorum, error, .. } in &all {
        if let Some(error) = error {
            blocks.push(Block::paragraph(format!("At W = {quorum}, the failover ended with an error: {error}.")));
        }
    }
    let total: usize = all.iter().map(|failover| failover.lost_writes.len()).sum();
    let more = if total > MAX_WRITES { " `summary.json` has the complete list." } else { "" };
    let caption = format!("{} missing from the new leader.{more}", count(total as u64, "acknowledged write"));
    let lost = all.iter().flat_map(|failover| failover.lost_writes.iter().map(|lost| (failover.quorum, lost)));
    let lost = lost.map(|(quorum, lost)| (quorum, lost.write, &lost.key, lost.acknowledged_ms, lost.is_certain));
    blocks.extend(Block::details("Each write that was lost with the leader", lost_writes(caption, lost)));
    Ok(blocks)
}

/// Tabulates lost writes. Each item has W, the write, its key, its acknowledgement time and whether the loss is
/// certain.
fn lost_writes<'a>(
    caption: impl Into<String>,
    lost: impl Iterator<Item = (u32, WriteId, &'a String, f64, bool)>,
) -> Table {
    let mut rows = Vec::new();
    for (quorum, write, key, acknowledged_ms, is_certain) in lost.take(MAX_WRITES) {
        let is_lost = if is_certain { "yes" } else { "possibly" };
        rows.push(vec![quorum.to_string(), write.to_string(), key.clone(), ms(acknowledged_ms), is_lost.to_owned()]);
    }
    Table::new(caption)
        .numbers(&["W", "write"])
        .text(&["key"])
        .numbers(&["acknowledged at (ms)"])
        .text(&["lost"])
        .rows(rows)
}

/// Counts the lost writes at each W. Returns `None` if there was no failover.
fn failover_finding(all: &[&FailoverFigures]) -> Option<String> {
    let nodes = match all.first()?.facts.kind {
        FailoverKind::ReadBack => "the most up-to-date follower",
        FailoverKind::Promotion => "the promoted follower",
        FailoverKind::Election => "the elected leader",
        FailoverKind::AnyNode => "every survivor",
    };
    let violations = all.iter().filter(|failover| violates_guarantee(failover));
    let broken = listed(violations.map(|failover| format!("W = {}", failover.quorum)));
    let broken = if broken.is_empty() {
        String::new()
    } else {
        format!("; the system is documented to lose none at {broken} if only the leader fails")
    };
    let lost = listed(all.iter().copied().map(lost_in_failover));
    Some(format!("Acknowledged writes missing from {nodes} after the leader failure: {lost}{broken}"))
}

fn lost_in_failover(failover: &FailoverFigures) -> String {
    let lost = failover.lost.map_or_else(|| "an unknown number".to_owned(), |lost| bounds(lost, grouped));
    format!("{lost} of {} at W = {}", grouped(failover.acknowledged), failover.quorum)
}

/// The guarantee is contradicted only if a write was definitely lost.
fn violates_guarantee(failover: &FailoverFigures) -> bool {
    failover.promises_none_lost() && failover.lost.is_some_and(|lost| lost.lower > 0)
}

/// Describes the system's guarantee and how the failover was timed.
fn documented(failover: &FailoverFigures) -> String {
    let guarantee = match failover.facts.none_lost_from {
        Some(minimum) => format!(
            "The documented guarantee is that a leader failure loses no acknowledged write if W is at least {minimum}"
        ),
        None => "The system does not guarantee that the new leader has every acknowledged write".to_owned(),
    };
    let times = match failover.facts.kind {
        FailoverKind::ReadBack => "",
        FailoverKind::Promotion => {
            " labctl performed the failover itself: it waited until the survivors' replication positions stopped \
             advancing, promoted the most up-to-date survivor and wrote to it. A real failover takes longer, \
             because the failure must first be detected."
        }
        FailoverKind::Election => {
            " To time the election, labctl polled each survivor every 10 ms and wrote to the first survivor that \
             reported being the leader. No delay is injected between the new leader and the other nodes."
        }
        FailoverKind::AnyNode => {
            " The times exclude failure detection: labctl switched immediately to the survivor with the newest \
             write."
        }
    };
    format!("{guarantee}. {}{times}", failover.facts.documented)
}

fn failover_table(all: &[&FailoverFigures]) -> Table {
    let elects = all.first().is_some_and(|failover| failover.facts.kind == FailoverKind::Election);
    let successor = if elects {
        "the elected node. Its data were read just after its first write, and writes are counted up to that moment"
    } else {
        "the most up-to-date reachable survivor, with ties broken by name"
    };
    Table::new(format!(
        "The new leader is {successor}. In flight: writes awaiting a response when the leader failed. Lost: acknowledged \
         writes that the new leader lacks; this is a range if concurrent writes to a key cannot be ordered. \
         Times are in ms from the leader failure until the promotion and until the first acknowledged write."
    ))
    .numbers(&["W"])
    .text(&["new leader", "survivors"])
    .numbers(&["acknowledged", "in flight", "lost"])
    .text(&["loss permitted", "lost write numbers"])
    .numbers(&["unknown but stored", "promoted after", "writable after"])
    .rows(all.iter().copied().map(failover_row))
}

fn failover_row(failover: &FailoverFigures) -> Vec<String> {
    let may_be_lost = if failover.promises_none_lost() { "none" } else { "some" };
    vec![
        failover.quorum.to_string(),
        maybe(failover.chosen, |node| node.to_string()),
        listed(&failover.survivors),
        grouped(failover.acknowledged),
        grouped(failover.waiting),
        format_count(failover.lost),
        may_be_lost.to_owned(),
        maybe(failover.lost, |_| lost_write_numbers(failover)),
        maybe(failover.turned_up, grouped),
        maybe(failover.promoted_after_ms, ms),
        maybe(failover.leaderless_ms, ms),
    ]
}

fn lost_write_numbers(failover: &FailoverFigures) -> String {
    if failover.lost_writes.is_empty() {
        return "none".to_owned();
    }
    let numbers: Vec<String> =
        failover.lost_writes.iter().take(MAX_NUMBERS).map(|lost| lost.write.to_string()).collect();
    let mut text = numbers.join(", ");
    let more = failover.lost_writes.len().saturating_sub(MAX_NUMBERS) as u64;
    if more > 0 {
        text += &format!(", and {} more", grouped(more));
    }
    text
}

/// Tabulates the writes that reads miss in a leaderless system. Returns `None` for other systems.
fn missed_table(all: &[&FailoverFigures]) -> Option<Table> {
    let rows: Vec<Vec<String>> = all
        .iter()
        .filter_map(|failover| {
            let missed = failover.missed?;
            let quorum = missed.quorum.map_or_else(|| "too few survivors".to_owned(), grouped);
            Some(vec![failover.quorum.to_string(), fixed(missed.one, 1), grouped(missed.worst), quorum])
        })
        .collect();
    let caption = "Acknowledged writes that a read would miss after the failure, if the read queries a random \
        survivor (mean), the least up-to-date survivor, or the worst-case majority of all nodes.";
    let columns = ["W", "one survivor", "worst survivor", "a quorum"];
    if rows.is_empty() {
        return None;
    }
    Some(Table::new(caption).numbers(&columns).rows(rows))
}

/// Returns whether the topic adds information: writes were lost, or the dumps are the only evidence.
fn is_relevant(runs: &[RunAnalysis]) -> bool {
    runs.iter().any(|run| has_loss(&run.survival) || run.withheld(&[Need::Trace]).is_some())
}

fn has_loss(survival: &Survival) -> bool {
    survival.lost.is_some_and(|lost| lost.upper > 0)
}

fn survival_blocks(analysis: &ExperimentAnalysis, page: &mut Page<'_>) -> Blocks {
    let runs = &analysis.runs;
    let lost = runs.iter().flat_map(|run| run.survival.lost_writes.iter().map(|lost| (run.quorum, lost)));
    let lost = lost.map(|(quorum, lost)| (quorum, lost.write, &lost.key, lost.acknowledged_ms, lost.is_certain));
    let lost = lost_writes("Acknowledged writes that no node held at the end.", lost);
    let found = Block::paragraph(format!("{}.{}", page.finding(), emptied(runs)));
    Ok([found, Block::Table(survival_table(runs))].into_iter().chain(Block::details("Each lost write", lost)).collect())
}

fn survival_finding(runs: &[RunAnalysis]) -> String {
    let gone = listed(runs.iter().filter(|run| has_loss(&run.survival)).map(lost_at_end));
    if !gone.is_empty() {
        return format!("Acknowledged writes that no node held at the end: {gone}");
    }
    let unknown = runs.iter().filter(|run| run.survival.lost.is_none()).count();
    let is_log = runs.iter().any(RunAnalysis::is_append_log);
    if unknown == runs.len() {
        "No node could be read at the end, so it is unknown whether acknowledged writes were lost".to_owned()
    } else if unknown > 0 {
        let or_newer = if is_log { "" } else { " or a newer one" };
        format!("In the runs whose nodes could be read, every acknowledged write{or_newer} was on some node at the end")
    } else if is_log {
        "Every acknowledged write was on some node at the end".to_owned()
    } else {
        "Every acknowledged write, or a newer write to its key, was on some node at the end".to_owned()
    }
}

/// Formats a loss, as in `37 of 100 at W = 1`.
fn lost_at_end(run: &RunAnalysis) -> String {
    let lost = format_count(run.survival.lost);
    format!("{lost} of {} at W = {}", grouped(run.survival.acknowledged), run.quorum)
}

/// Reports the losses, unless the topic on faults already does.
fn survival_results(runs: &[RunAnalysis]) -> Option<String> {
    if !runs.iter().any(|run| has_loss(&run.survival)) || runs.iter().any(has_leader_loss) {
        return None;
    }
    Some(format!("{}.{}", survival_finding(runs), emptied(runs)))
}

/// Attributes the loss to an empty restart of the leader, where the data show that.
fn emptied(runs: &[RunAnalysis]) -> String {
    let emptied = quorums_where(runs, |run| run.survival.was_leader_emptied && has_loss(&run.survival));
    if emptied.is_empty() {
        return String::new();
    }
    format!(" At {emptied} the leader restarted empty, and its followers copied the empty state.")
}

fn survival_table(runs: &[RunAnalysis]) -> Table {
    let nodes: BTreeSet<NodeId> =
        runs.iter().flat_map(|run| run.survival.nodes.iter().map(|entry| entry.node)).collect_btree();
    let nodes: Vec<NodeId> = nodes.into_iter().take(MAX_NODES).collect();
    let superseded = if runs.iter().any(RunAnalysis::is_append_log) {
        ""
    } else if runs.iter().all(|run| run.manifest.capabilities().versions) {
        " and had not been superseded by a newer write"
    } else {
        " and had not been superseded by a newer write. If the leader stayed healthy, its value counts as the newest \
         among concurrent writes. Otherwise the order of concurrent writes is unknown, and the result is a range"
    };
    Table::new(format!(
        "Acknowledged writes that were missing from each node at the end{superseded}. Unreadable nodes are omitted."
    ))
    .numbers(&["W", "acknowledged", "on no node"])
    .numbers(&nodes.iter().map(|node| format!("not on {node}")).collect::<Vec<_>>())
    .rows(runs.iter().map(|run| survival_row(&run.survival, &nodes)))
}

fn survival_row(survival: &Survival, nodes: &[NodeId]) -> Vec<String> {
    let mut row = vec![survival.quorum.to_string(), grouped(survival.acknowledged), format_count(survival.lost)];
    for node in nodes {
        let entry = survival.nodes.iter().find(|entry| entry.node == *node);
        row.push(format_count(entry.map(|entry| entry.lacking)));
    }
    row
}

fn format_count(writes: Option<Bounds<u64>>) -> String {
    maybe(writes, |writes| bounds(writes, grouped))
}
