//! The measured guarantees and latency of the workload's reads.

use std::collections::BTreeSet;

use labctl_history::{Counterexample, Guarantee, Kind, Timeline};
use labctl_metrics::{ClientReads, ExperimentAnalysis};
use labctl_text::grouped;

use crate::charts::heat_map::{Cell, HeatMap};
use crate::charts::{Hue, intervals};
use crate::layout::document::Block;
use crate::layout::number::{maybe, ms, share};
use crate::summary::{GUARANTEE_HEADINGS, observation, read_table};
use crate::topics::topic::{Blocks, Chapter, Page, Topic};

pub(super) const GUARANTEES: Topic = Topic::new("read-guarantees", "Read guarantees", Chapter::Reads, guarantees);
pub(super) const LATENCY: Topic = Topic::new("read-latency", "Read latency", Chapter::Reads, latency);
pub(super) const QUORUMS: Topic = Topic {
    file: Some("read_quorums.png"),
    ..Topic::new("read-quorums", "Read and write quorums", Chapter::Reads, heat_map)
};
pub(super) const COUNTEREXAMPLE: Topic = Topic {
    file: Some("counterexample.png"),
    ..Topic::new("counterexample", "Counterexample", Chapter::Reads, counterexample)
};

fn guarantees(_: &ExperimentAnalysis, page: &mut Page<'_>) -> Blocks {
    let mut table = read_table("Observed violations of each guarantee.", page.inputs.reads)
        .number("Reads", |reads| grouped(reads.reads as u64));
    for (heading, guarantee) in GUARANTEE_HEADINGS.into_iter().zip(Guarantee::ALL) {
        table = table.number(heading, |reads| {
            let note = if reads.is_documented(guarantee) { " (documented)" } else { "" };
            observation(reads.result(guarantee)) + note
        });
    }
    Ok(vec![Block::Table(table.build())])
}

fn latency(_: &ExperimentAnalysis, page: &mut Page<'_>) -> Blocks {
    let table = read_table("Latency of successful reads.", page.inputs.reads)
        .number("Mean (ms)", |reads| maybe(reads.mean_ms, ms))
        .number("Median (ms)", |reads| maybe(reads.median_ms, ms))
        .number("p99 (ms)", |reads| maybe(reads.p99_ms, ms))
        .number("Failed reads", |reads| grouped(reads.failed as u64))
        .number("Behind by version", |reads| maybe(reads.behind_by_version, |count| grouped(count as u64)));
    Ok(vec![Block::Table(table.build())])
}

fn heat_map(_: &ExperimentAnalysis, page: &mut Page<'_>) -> Blocks {
    const READING: &str = "Percentages are stale reads. Blue cells were not linearizable, but no stale read was found.";
    let all = page.inputs.reads;
    let (ws, rs): (BTreeSet<u32>, BTreeSet<u32>) = all.iter().map(|reads| (reads.quorum, reads.read_quorum)).unzip();
    if rs.len() < 2 {
        return Ok(Vec::new());
    }
    let map = HeatMap {
        columns: ws.iter().map(|w| format!("W = {w}")).collect(),
        rows: rs.iter().map(|r| (format!("R = {r}"), ws.iter().map(|w| heat_cell(all, *r, *w)).collect())).collect(),
    };
    page.set_caption("Stale reads and linearizability by read and write quorum");
    Ok(vec![page.figure(READING, READING, |title| map.scene(title))?])
}

/// Sums the rounds of one combination of R and W.
fn heat_cell(all: &[&ClientReads], r: u32, w: u32) -> Cell {
    let mut stale = 0;
    let mut eligible = 0;
    let mut is_linearizable = true;
    for reads in all.iter().filter(|reads| reads.read_quorum == r && reads.quorum == w) {
        let result = reads.result(Guarantee::NoStaleReads);
        stale += result.violations;
        eligible += result.eligible_reads;
        is_linearizable &= reads.result(Guarantee::Linearizable).violations == 0;
    }
    let fraction = if eligible > 0 { Some(stale as f64 / eligible as f64) } else { None };
    let (note, fill) = match fraction {
        Some(fraction) if stale > 0 => ("stale reads", Some((Hue::Vermillion, 0.2 + 0.5 * fraction))),
        _ if !is_linearizable => ("not linearizable", Some((Hue::Sky, 0.35))),
        Some(_) => ("no violation", None),
        None => ("not tested", None),
    };
    Cell { value: maybe(fraction, share), note, fill }
}

/// Prefers a violation of a documented guarantee, and then one from the strongest configuration that still failed.
fn choose_example<'a>(all: &[&'a ClientReads]) -> Option<(&'a ClientReads, Guarantee, &'a Counterexample)> {
    let examples = all.iter().flat_map(|reads| {
        reads.observed.iter().filter_map(|result| Some((*reads, result.guarantee, result.counterexample.as_ref()?)))
    });
    examples.min_by_key(|(reads, guarantee, example)| {
        let is_stale = reads.result(Guarantee::NoStaleReads).violations > 0;
        (!reads.is_documented(*guarantee), is_stale, reads.quorum.max(reads.read_quorum), example.operations.len())
    })
}

fn counterexample(_: &ExperimentAnalysis, page: &mut Page<'_>) -> Blocks {
    const READING: &str = "Each bar spans one request and its response. The violating read is orange.";
    let Some((reads, guarantee, example)) = choose_example(page.inputs.reads) else { return Ok(Vec::new()) };
    let bars = Timeline::new(example).bars.into_iter().map(|bar| {
        let hue = match bar.kind {
            _ if bar.is_violation => Hue::Vermillion,
            Kind::Write => Hue::Blue,
            Kind::Read => Hue::Green,
        };
        intervals::Row { label: bar.label, span: bar.span, hue }
    });
    let bars: Vec<_> = bars.collect();
    let round = if reads.round > 1 { format!(" in round {}", reads.round) } else { String::new() };
    page.set_caption(format!(
        "A violation of {} at W = {}, R = {}{round}",
        guarantee.noun(),
        reads.quorum,
        reads.read_quorum
    ));
    let steps = (1..).zip(example.steps()).map(|(number, step)| format!("Operation {number}: {step}"));
    Ok(vec![
        page.figure(READING, READING, |title| intervals::scene(&bars, "Time (not to scale)", title))?,
        Block::List { items: steps.collect() },
        Block::paragraph(example.explanation.join(" ")),
    ])
}
