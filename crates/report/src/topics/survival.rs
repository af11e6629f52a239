//! Measured losses: writes missing from the new leader after a failover, or from every final dump.

use labctl_core::model::{FailoverKind, WriteId};
use labctl_metrics::metric::{MISSED_AFTER_FAILURE, MISSING};
use labctl_metrics::{ExperimentAnalysis, FailoverFigures, Need, RunAnalysis, Survival};
use labctl_text::{count, grouped, listed};

use super::metric_table::{Intervals, metric_table};
use super::scope::{Scope, at_quorums, out_of, total_of};
use crate::layout::document::{Block, Table};
use crate::layout::number::{bounds, maybe, ms};
use crate::prose::several_runs::{listed_if_any, quorums_where};
use crate::topics::topic::{Blocks, Chapter, Finding, Page, Topic};

/// Maximum number of write numbers in a cell of the failover table.
const MAX_NUMBERS: usize = 8;

/// Maximum number of lost writes listed. `summary.json` contains the rest.
const MAX_WRITES: usize = 200;

pub(super) const FAILOVER: Topic = Topic {
    finding: Finding::IfAny(failover_finding),
    ..Topic::new("failover", "Failover", Chapter::Faults, failover_blocks)
};

pub(super) const SURVIVAL: Topic = Topic {
    needs: &[Need::Stores],
    finding: Finding::IfAny(|scope| if is_relevant(&scope.runs) { Some(survival_finding(scope)) } else { None }),
    ..Topic::new("survival", "Acknowledged writes that were lost", Chapter::Durability, survival_blocks)
};

fn failover_blocks(analysis: &ExperimentAnalysis, page: &mut Page<'_>) -> Blocks {
    let all: Vec<&FailoverFigures> = analysis.runs.iter().filter_map(|run| run.failover.as_ref()).collect();
    let mut blocks = vec![Block::paragraph(format!("{}.", page.finding()))];
    blocks.extend(all.first().map(|failover| Block::paragraph(documented(failover))));
    blocks.push(Block::Table(failover_table(&all)));
    if all.iter().any(|failover| failover.missed.is_some()) {
        let caption = "Acknowledged writes that a read would miss after the failure, if the read queries one random \
            survivor (mean), the least up-to-date survivor, or the worst-case majority of all nodes. The last has a value \
            only if a majority survived.";
        blocks.push(Block::Table(metric_table(caption, &analysis.runs, &[MISSED_AFTER_FAILURE], Intervals::Shown)));
    }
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
    blocks.push(Block::Table(lost_writes(caption, lost)));
    Ok(blocks)
}

/// Tabulates lost writes. Each item has W, the write, its key, its acknowledgement time and whether the loss is
/// certain.
fn lost_writes<'a>(
    caption: impl Into<String>,
    lost: impl Iterator<Item = (u32, WriteId, &'a String, f64, bool)>,
) -> Table {
    Table::of(caption, lost.take(MAX_WRITES))
        .number("W", |(quorum, ..)| quorum)
        .number("write", |(_, write, ..)| write)
        .text("key", |(_, _, key, ..)| key)
        .number("acknowledged at (ms)", |(.., acknowledged_ms, _)| ms(acknowledged_ms))
        .text("lost", |(.., is_certain)| if is_certain { "yes" } else { "possibly" })
        .build()
}

/// Counts the lost writes at each W. Returns `None` if there was no failover.
fn failover_finding(scope: &Scope<'_>) -> Option<String> {
    let nodes = match scope.runs.iter().find_map(|run| run.failover.as_ref())?.facts.kind {
        FailoverKind::ReadBack => "the most up-to-date follower",
        FailoverKind::Promotion => "the promoted follower",
        FailoverKind::Election => "the elected leader",
        FailoverKind::AnyNode => "every survivor",
    };
    let violations = scope.by_quorum(|rounds| rounds.iter().find(|run| violates_guarantee(run)).map(drop));
    let broken = listed_if_any(violations.iter().map(|(quorum, ())| format!("W = {quorum}")))
        .map_or_default(|at| format!("; the system is documented to lose none at {at} if only the leader fails"));
    let lost = listed(at_quorums(scope.by_quorum(lost_in_failover)));
    Some(format!("Acknowledged writes missing from {nodes} after the leader failure: {lost}{broken}"))
}

fn lost_in_failover(rounds: &[&RunAnalysis]) -> Option<String> {
    let acknowledged =
        rounds.iter().filter_map(|run| Some(run.failover.as_ref()?.acknowledged)).reduce(|a, b| a + b)?;
    let lost =
        total_of(rounds, |run| run.failover.as_ref().and_then(|result| Some((result.lost?, result.acknowledged))));
    Some(lost.map_or_else(|| format!("an unknown number of {}", grouped(acknowledged)), out_of))
}

/// The guarantee is contradicted only if a write was definitely lost.
fn violates_guarantee(run: &RunAnalysis) -> bool {
    let failover = run.failover.as_ref();
    failover.is_some_and(|failover| failover.promises_none_lost() && failover.lost.is_some_and(|lost| lost.lower > 0))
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
    let caption = format!(
        "The new leader is {successor}. In flight: writes awaiting a response when the leader failed. Lost: acknowledged \
         writes that the new leader lacks; this is a range if concurrent writes to a key cannot be ordered. \
         Times are in ms from the leader failure until the promotion and until the first acknowledged write."
    );
    Table::of(caption, all)
        .number("W", |failover| failover.quorum)
        .text("new leader", |failover| maybe(failover.chosen, |node| node.to_string()))
        .text("survivors", |failover| listed(&failover.survivors))
        .number("acknowledged", |failover| grouped(failover.acknowledged))
        .number("in flight", |failover| grouped(failover.waiting))
        .number("lost", |failover| maybe(failover.lost, |writes| bounds(writes, grouped)))
        .text("loss permitted", |failover| if failover.promises_none_lost() { "none" } else { "some" })
        .text("lost write numbers", |failover| maybe(failover.lost, |_| lost_write_numbers(failover)))
        .number("unknown but stored", |failover| maybe(failover.turned_up, grouped))
        .number("promoted after", |failover| maybe(failover.promoted_after_ms, ms))
        .number("writable after", |failover| maybe(failover.leaderless_ms, ms))
        .build()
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

/// Returns whether the topic adds information: writes were lost, or the dumps are the only evidence.
fn is_relevant(runs: &[&RunAnalysis]) -> bool {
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
    Ok(vec![found, Block::Table(survival_table(runs)), Block::Table(lost)])
}

fn survival_finding(scope: &Scope<'_>) -> String {
    let runs = &scope.runs;
    if let Some(gone) = listed_if_any(at_quorums(scope.by_quorum(lost_at_end))) {
        return format!("Acknowledged writes that no node held at the end: {gone}");
    }
    let unknown = runs.iter().filter(|run| run.survival.lost.is_none()).count();
    let is_log = runs.iter().any(|run| run.is_append_log());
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

fn lost_at_end(rounds: &[&RunAnalysis]) -> Option<String> {
    let total = total_of(rounds, |run| Some((run.survival.lost?, run.survival.acknowledged)));
    total.filter(|(lost, _)| lost.upper > 0).map(out_of)
}

/// Attributes the loss to an empty restart of the leader, where the data show that.
fn emptied(runs: &[RunAnalysis]) -> String {
    quorums_where(runs, |run| run.survival.was_leader_emptied && has_loss(&run.survival))
        .map_or_default(|at| format!(" At {at} the leader restarted empty, and its followers copied the empty state."))
}

fn survival_table(runs: &[RunAnalysis]) -> Table {
    let superseded = if runs.iter().any(RunAnalysis::is_append_log) {
        ""
    } else if runs.iter().all(|run| run.manifest.capabilities().versions) {
        " and had not been superseded by a newer write"
    } else {
        " and had not been superseded by a newer write. If the leader stayed healthy, its value counts as the newest \
         among concurrent writes. Otherwise the order of concurrent writes is unknown, and the result is a range"
    };
    let caption = format!(
        "Of n acknowledged writes, those that were missing at the end{superseded}. Unreadable nodes are omitted."
    );
    metric_table(&caption, runs, &[MISSING], Intervals::Shown)
}
