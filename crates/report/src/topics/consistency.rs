//! Mismatches between the followers and the leader, and their causes.

use std::collections::BTreeSet;

use labctl_core::collections::CollectBTree as _;
use labctl_metrics::metric::details::DIVERGING_RUNS;
use labctl_metrics::metric::{BEHIND, DIVERGENT};
use labctl_metrics::{
    Bounds, Cause, Cell, CellState, Counts, ExperimentAnalysis, FollowerConsistency, MomentReport, Need, RunAnalysis,
    Verdict,
};
use labctl_text::{count, grouped, listed};

use super::metric_table::{Intervals, metric_table};
use crate::charts::Hue;
use crate::charts::grid::{self, Map, MapCell, MapRow, QuorumMaps};
use crate::layout::document::{Block, Legend, Maps, Table};
use crate::layout::number::bounds;
use crate::prose::labels;
use crate::prose::several_runs::evenly;
use crate::topics::topic::{Blocks, Chapter, Finding, Page, Topic};

/// Maximum number of quorums with consistency maps.
const MAX_QUORUMS: usize = 8;

/// Maximum number of rows in the table of causes.
const MAX_CAUSES: usize = 200;

pub(super) const TOPIC: Topic = Topic {
    file: Some("consistency_maps.png"),
    needs: &[Need::Stores],
    finding: Finding::Always(|scope| finding(&scope.runs)),
    ..Topic::new("consistency", "Divergent values and their causes", Chapter::Consistency, blocks)
};

fn blocks(analysis: &ExperimentAnalysis, page: &mut Page<'_>) -> Blocks {
    let runs = &analysis.runs;
    let letters = used_letters(runs);
    let erased = if letters.iter().any(|(letter, _)| *letter == "E") { "E erased, " } else { "" };
    let stale = labels::stale(runs.iter().any(RunAnalysis::is_append_log));
    let place = place(runs);
    let subtitle = format!(
        "A cell is a follower's value for a {place}. Filled: {stale}. Hollow: missing. \
         L lagging, O out of order, X lost, {erased}F foreign, ? unexplained."
    );
    let quorums: Vec<QuorumMaps> = evenly(runs, MAX_QUORUMS).into_iter().map(quorum_maps).collect();
    let headings = ["When the last write was acknowledged", last_heading(is_drained(&Vec::from_iter(runs)))];
    if !analysis.rounds.is_empty() {
        page.set_caption(format!("First round. {}", page.finding()));
    }
    let legend = page.picture(&subtitle, |title, subtitle| grid::scene(&quorums, headings, title, subtitle));
    let maps = Maps { legend: Legend { reading: reading(runs, stale), ..legend }, letters, quorums };
    Ok(vec![Block::Table(totals(runs)), Block::Maps(maps), Block::Table(causes(runs))])
}

/// Returns the heading for the maps of the final dumps.
const fn last_heading(is_drained: bool) -> &'static str {
    if is_drained { "After replication had finished" } else { "At the end" }
}

fn finding(runs: &[&RunAnalysis]) -> String {
    let Some(outcome) = outcome(runs) else {
        return "It is unknown whether the followers converged".to_owned();
    };
    format!("{}{outcome}", if is_drained(runs) { "After replication had finished, " } else { "At the end, " })
}

/// Gives the range of divergence over all conclusive runs.
fn outcome(runs: &[&RunAnalysis]) -> Option<String> {
    let conclusive = conclusive(runs);
    let totals = conclusive.iter().map(|run| run.consistency.settled.total);
    let min = totals.clone().map(Counts::differing).min()?;
    let max = totals.max_by_key(|total| total.differing())?;
    let quorums = listed(conclusive.iter().map(|run| run.quorum).collect_btree::<BTreeSet<u32>>());
    let at = if conclusive.len() == runs.len() { String::new() } else { format!(" at W = {quorums}") };
    if max.differing() == 0 {
        return Some(format!("every follower matched the leader{at}"));
    }
    let range = bounds(Bounds { lower: min, upper: max.differing() }, grouped);
    Some(format!("{range} of {} follower values differed from the leader's{at}", grouped(max.pairs())))
}

/// Returns the runs that have a consistency verdict. A match counts only if every round at its W has a verdict.
fn conclusive<'a>(runs: &[&'a RunAnalysis]) -> Vec<&'a RunAnalysis> {
    let (unknown, mut known): (Vec<&RunAnalysis>, _) =
        runs.iter().partition(|run| run.consistency.verdict == Verdict::Unknown);
    known.retain(|run| {
        run.consistency.settled.total.differing() > 0 || unknown.iter().all(|other| other.quorum != run.quorum)
    });
    known
}

/// Returns whether replication had finished in every conclusive run.
fn is_drained(runs: &[&RunAnalysis]) -> bool {
    let conclusive = conclusive(runs);
    !conclusive.is_empty() && conclusive.iter().all(|run| run.manifest.is_nothing_in_flight())
}

/// Tabulates the measured and predicted mismatches at both moments.
fn totals(runs: &[RunAnalysis]) -> Table {
    let end = if is_drained(&Vec::from_iter(runs)) { "after replication had finished" } else { "at the end" };
    let mut caption = format!("Of n follower values, those that differed from the leader's {end} are divergent.");
    if let Some(expected) = runs.iter().find_map(|run| run.expected.as_ref()) {
        let trials = count(u64::from(expected.trials), "simulated run");
        caption += &format!(" Predictions are means over {trials} without overhead.");
    }
    metric_table(&caption, runs, &[DIVERGENT.without_parts(), BEHIND, DIVERGING_RUNS], Intervals::Shown)
}

fn place(runs: &[RunAnalysis]) -> &'static str {
    labels::place(runs.iter().any(RunAnalysis::is_append_log))
}

fn reading(runs: &[RunAnalysis], stale: &str) -> String {
    let place = place(runs);
    let text = format!(
        "Each cell is one follower's value for one {place}. Blank cells match the leader, filled cells are {stale}, and \
         outlined cells are missing. The letter gives the cause."
    );
    let partial =
        runs.iter().any(|run| run.consistency.settled.is_partial() || run.consistency.at_last_ack.is_partial());
    if partial { format!("{text} The maps show only some of the {place}s on which a follower differs.") } else { text }
}

fn used_letters(runs: &[RunAnalysis]) -> Vec<(&'static str, &'static str)> {
    let moments = runs.iter().flat_map(|run| [&run.consistency.at_last_ack, &run.consistency.settled]);
    let used: Vec<&str> = moments.flat_map(|moment| &moment.differing).map(labels::letter).collect();
    labels::LETTERS.into_iter().filter(|(letter, _)| used.contains(letter)).collect()
}

fn quorum_maps(run: &RunAnalysis) -> QuorumMaps {
    let consistency = &run.consistency;
    QuorumMaps {
        quorum: run.quorum,
        hue: Hue::of_quorum(run.quorum).name(),
        stale_label: labels::stale(run.is_append_log()),
        maps: [
            map(run, "At the last acknowledgement", &consistency.at_last_ack),
            map(run, last_heading(run.manifest.is_nothing_in_flight()), &consistency.settled),
        ],
    }
}

fn map(run: &RunAnalysis, moment_name: &str, moment: &MomentReport) -> Map {
    let differing = moment.total.differing();
    let pairs = moment.total.pairs();
    let note = match pairs {
        0 => "no values were compared".to_owned(),
        _ => format!("{} of {} differ", grouped(differing), grouped(pairs)),
    };
    Map {
        caption: format!("{moment_name}: {note}"),
        note,
        keys: moment.shown_keys.clone(),
        rows: moment.followers.iter().map(|node| map_row(run, moment, node)).collect(),
    }
}

fn map_row(run: &RunAnalysis, moment: &MomentReport, node: &FollowerConsistency) -> MapRow {
    // A dump is also absent if labctl cannot request it, or withholds it because it was changed.
    let has_responded = !moment.absent.contains(&node.follower)
        || run.manifest.unreadable.contains_key(&node.follower)
        || run.contradictions.iter().any(|changed| changed.node == Some(node.follower));
    let mut cells = Vec::new();
    if node.counts.is_some() {
        cells.extend(
            moment
                .shown_keys
                .iter()
                .map(|key| map_cell(moment.difference(node.follower, key), labels::place(run.is_append_log()))),
        );
    }
    MapRow { follower: node.follower.to_string(), has_responded, cells }
}

fn map_cell(difference: Option<&Cell>, place: &str) -> MapCell {
    match difference {
        None => MapCell { state: "match", letter: "", title: String::new() },
        Some(cell) => MapCell {
            state: labels::state(cell.state),
            letter: labels::letter(cell),
            title: labels::describe(cell, place),
        },
    }
}

/// Tabulates the divergent values and their causes.
fn causes(runs: &[RunAnalysis]) -> Table {
    let all: u64 = runs.iter().map(|run| run.consistency.settled.total.differing()).sum();
    let shown = runs.iter().map(|run| run.consistency.settled.differing.len()).sum::<usize>().min(MAX_CAUSES) as u64;
    let caption = if shown < all {
        format!("The first {} of {} divergent values and their causes.", grouped(shown), grouped(all))
    } else {
        "All divergent values and their causes.".to_owned()
    };
    let cells = runs.iter().flat_map(|run| run.consistency.settled.differing.iter().map(move |cell| (run, cell)));
    Table::of(caption, cells.take(MAX_CAUSES))
        .number("W", |(run, _)| run.quorum)
        .text("follower", |(_, cell)| cell.follower)
        .text(place(runs), |(_, cell)| &cell.key)
        .text("state", |(run, cell)| match cell.state {
            CellState::Stale => labels::stale(run.is_append_log()),
            state => labels::state(state),
        })
        .text("stored value", |(_, cell)| labels::describe_values(cell))
        .text("cause", |(_, cell)| labels::cause(cell.cause.unwrap_or(Cause::Unknown)))
        .text("explanation", |(_, cell)| labels::explain(cell))
        .build()
}
