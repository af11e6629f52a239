//! The summary table, the topology diagram, the listings and the tables of final values.

use std::path::Path;

use labctl_core::model::NodeId;
use labctl_core::model::store::StoreModel;
use labctl_metrics::{ExperimentAnalysis, FinalValues, RunAnalysis};
use labctl_text::{grouped, listed};

use super::statistics::{omitted_writes, summary_chart};
use crate::charts::against_quorum::NARROW;
use crate::charts::topology;
use crate::layout::document::{Block, ColumnGroup, Link, Table, ValueCell, ValueRow, ValueTable};
use crate::layout::escape;
use crate::prose::labels;
use crate::prose::several_runs::evenly;
use crate::prose::warnings::table_notes;
use crate::summary::SummaryTable;
use crate::topics::topic::{Blocks, Chapter, Page, Topic};

const MAX_DRAWN_FOLLOWERS: usize = 6;
const MAX_VALUE_TABLES: usize = 9;

pub(super) const SUMMARY: Topic =
    Topic { file: Some("answer.png"), ..Topic::new("results", "Results", Chapter::Overview, summary) };

pub(super) const TOPOLOGY: Topic =
    Topic { file: Some("topology.png"), ..Topic::new("topology", "Topology", Chapter::Overview, topology) };

pub(super) const COMPOSE: Topic = Topic::new("compose", "Compose file", Chapter::Overview, |analysis, _| {
    Ok(listing("yaml", analysis.runs.first().and_then(|run| run.listings.compose.clone())))
});

pub(super) const REQUEST: Topic = Topic::new("request", "Example request", Chapter::Overview, |analysis, _| {
    Ok(listing("text", analysis.runs.first().and_then(|run| run.listings.request.clone())))
});

pub(super) const VALUES: Topic = Topic::new("values", "Final values", Chapter::Overview, values);

fn listing(language: &'static str, text: Option<String>) -> Vec<Block> {
    text.into_iter().map(|text| Block::Code { language, text }).collect()
}

fn summary(analysis: &ExperimentAnalysis, page: &mut Page<'_>) -> Blocks {
    // answer.png is a compact version of the latency plot, for slides and READMEs.
    let chart = summary_chart(analysis);
    page.set_caption("Write latency by quorum");
    let subtitle = match omitted_writes(&analysis.rows) {
        Some(omitted) => format!("{omitted} A dashed line is the predicted mean."),
        None => format!("Solid lines are {}; a dashed line is the predicted mean.", analysis.origin().solid()),
    };
    page.picture(&subtitle, |title, subtitle| chart.scene_of_width(NARROW, Some((title, subtitle))));

    let SummaryTable { headings, rows, mut notes } = SummaryTable::new(analysis);
    notes.extend(table_notes(analysis));
    let headings: Vec<String> = headings.iter().map(|heading| heading.replace('\n', " ")).collect();
    let group = ColumnGroup { name: SummaryTable::LATENCY_HEADING, unit: "ms", span: SummaryTable::STATISTICS.len() };
    Ok(vec![Block::Table(Table { group: Some(group), notes, ..Table::new("").numbers(&headings).rows(rows) })])
}

fn topology(analysis: &ExperimentAnalysis, page: &mut Page<'_>) -> Blocks {
    let Some(run) = analysis.runs.last() else { return Ok(Vec::new()) };
    let mut followers: Vec<String> = (1..=run.followers()).map(|number| format!("f{number}")).collect();
    if followers.len() > MAX_DRAWN_FOLLOWERS {
        followers.splice(MAX_DRAWN_FOLLOWERS - 2..followers.len() - 1, ["…".to_owned()]);
    }
    let has_leader = StoreModel::named(run.manifest.config.system.kind.as_str()).is_none_or(|store| store.has_leader);
    let leader = if has_leader { "leader" } else { "coordinator" };
    let size_varies = analysis.runs.iter().any(|other| other.followers() != run.followers());
    let at = if size_varies { format!(" at W = {}", run.quorum) } else { String::new() };
    page.set_caption(format!("The cluster{at} and the path of one write"));
    Ok(vec![page.figure("", "", |_| topology::scene(leader, &followers))?])
}

fn values(analysis: &ExperimentAnalysis, page: &mut Page<'_>) -> Blocks {
    let mut runs = Vec::new();
    let mut ordinary = None;
    for row in &analysis.rows {
        let rounds = analysis.rounds_at(row.quorum);
        let with_values = rounds.filter(|run| !run.values.rows.is_empty());
        // A table without a divergent value must not represent a W at which some round diverged.
        let chosen = with_values.min_by_key(|run| (run.summary.diverged.unwrap_or(0) == 0, run.round));
        if row.consistency.divergent > 0 || row.has_measured_loss() {
            runs.extend(chosen);
        } else {
            ordinary = chosen.or(ordinary);
        }
    }
    // One table represents the quorums at which nothing differs or was lost.
    runs.extend(ordinary);
    runs.sort_by_key(|run| run.quorum);
    let data_dir = page.inputs.presentation.data_dir.as_deref();
    let shown = evenly(&runs, MAX_VALUE_TABLES).into_iter();
    let tables: Vec<_> = shown.map(|run| value_table(run, &run.values, data_dir)).collect();
    let table_count = tables.len();
    let mut blocks = Vec::new();
    if table_count > 0 {
        blocks.push(Block::Values { tables });
    }
    if table_count < runs.len() {
        blocks.push(Block::paragraph(format!("Only {table_count} of the {} tables are shown.", runs.len())));
    }
    Ok(blocks)
}

fn value_table(run: &RunAnalysis, values: &FinalValues, data_dir: Option<&Path>) -> ValueTable {
    // Later rounds are saved in another directory.
    let data_dir = if run.round == 1 { data_dir } else { None };
    let rows = values.rows.iter().map(|(key, values)| {
        let cells = values.iter().map(|cell| ValueCell {
            text: cell.value.clone().unwrap_or_else(|| "(none)".to_owned()),
            is_divergent: cell.is_divergent,
        });
        ValueRow { key: key.clone(), cells: cells.collect() }
    });
    ValueTable {
        place: labels::place(run.is_append_log()),
        caption: value_caption(run, values),
        nodes: values.nodes.iter().map(|node| dump_link(*node, run.quorum, data_dir)).collect(),
        rows: rows.collect(),
    }
}

fn dump_link(node: NodeId, quorum: u32, data_dir: Option<&Path>) -> Link {
    Link { text: node.to_string(), href: data_dir.map(|dir| escape::url(&dir.join(format!("W{quorum}/{node}.json")))) }
}

fn value_caption(run: &RunAnalysis, values: &FinalValues) -> String {
    let settled = &run.consistency.settled;
    let round = if run.round == 1 { String::new() } else { format!(", round {}", run.round) };
    let mut caption = format!("W = {}{round}: ", run.quorum);
    caption += &match (settled.total.pairs(), run.summary.diverged) {
        (0, _) => "not compared.".to_owned(),
        (pairs, Some(divergent)) => format!("{} of {} divergent.", grouped(divergent), grouped(pairs)),
        (pairs, None) => format!("{} of {} differ, not final.", grouped(settled.total.differing()), grouped(pairs)),
    };
    if values.rows.len() < values.total_keys {
        let place = labels::place(run.is_append_log());
        caption += &format!(" Excerpt: {} of {} {place}s.", values.rows.len(), grouped(values.total_keys as u64));
    }
    if values.nodes.len() < values.total_nodes {
        caption += &format!(" The first {} of {} nodes are shown.", values.nodes.len(), values.total_nodes);
    }
    if !settled.absent.is_empty() {
        caption += &format!(" No dump: {}.", listed(&settled.absent));
    }
    caption
}
