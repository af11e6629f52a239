//! One write on a timeline, which shows why latency depends on W.

use crate::charts::against_quorum::{PHONE, WIDE};
use crate::charts::quorum_timeline::{Lane, QuorumTimeline};
use crate::layout::document::Table;
use crate::layout::figures::with_phone_version;
use crate::layout::number::compact_ms;
use crate::model::{Report, RunDetails, TracedWrite};
use crate::topics::topic::{Blocks, Chapter, Page, Topic};

pub(super) const TOPIC: Topic =
    Topic { file: Some("one_write.png"), ..Topic::new("one-write", "One write at each W", Chapter::Latency, blocks) };

/// A write from the run at `quorum`, with its response at each W.
struct Example<'a> {
    quorum: u32,
    write: &'a TracedWrite,
    responses: Vec<Lane>,
}

fn blocks(report: &Report, page: &mut Page<'_>) -> Blocks {
    let Some(Example { quorum, write, responses }) = choose(report, page.inputs.details) else { return Ok(Vec::new()) };
    let source = if responses.iter().any(|lane| lane.is_computed) {
        " Dashed responses are computed from them, because this write had other delays in those runs."
    } else if responses.len() > 1 {
        " The write had the same delays in every run, and each response was measured in the run at its W."
    } else {
        ""
    };
    let reading = format!("The acknowledgements were measured at W = {quorum}.{source}");
    page.set_caption(format!(
        "Write {} to {}: the response waits for the W-th acknowledgement",
        write.write, write.key
    ));
    let timeline = QuorumTimeline { acknowledgements: acknowledgements(write), responses };
    let figure = page.figure(&reading, &reading, Table::default(), |title| timeline.scene(WIDE, title))?;
    Ok(vec![with_phone_version(figure, &timeline.scene(PHONE, None))?])
}

/// Chooses the most typical write of the highest W that has a completely acknowledged one.
fn choose<'a>(report: &Report, details: &'a [RunDetails]) -> Option<Example<'a>> {
    if !report.runs.first()?.has_delays() {
        return None;
    }
    for (run, traced) in report.runs.iter().zip(details).rev() {
        let mut examples = Vec::new();
        for write in &traced.first_writes {
            if write.response_ms.is_some() && !write.acknowledgements_ms.is_empty() {
                examples.push(Example { quorum: run.quorum, write, responses: responses(report, details, write) });
            }
        }
        let typical = examples.into_iter().min_by(|a, b| deviation(report, a).total_cmp(&deviation(report, b)));
        if typical.is_some() {
            return typical;
        }
    }
    None
}

/// The sum of the squared differences between an example's responses and the median latencies.
fn deviation(report: &Report, example: &Example<'_>) -> f64 {
    let mut sum = 0.0;
    for response in &example.responses {
        if let Some(latency) = report.latency_at(response.quorum) {
            sum += (response.at - latency.median.value_ms).powi(2);
        }
    }
    sum
}

/// The write's response in each run of the first round. A run in which it failed is omitted.
fn responses(report: &Report, details: &[RunDetails], write: &TracedWrite) -> Vec<Lane> {
    let mut sorted_ms = vec![0.0];
    sorted_ms.extend(&write.acknowledgements_ms);
    sorted_ms[1..].sort_by(f64::total_cmp);
    let mut lanes = Vec::new();
    for (run, traced) in report.runs.iter().zip(details) {
        let same = traced.first_writes.iter().find(|other| other.write == write.write && other.delays == write.delays);
        let response_ms = match same {
            Some(same) => same.response_ms,
            None => sorted_ms.get(run.quorum as usize).copied(),
        };
        if let Some(at) = response_ms {
            lanes.push(lane(format!("W = {}", run.quorum), at, run.quorum, same.is_none()));
        }
    }
    lanes
}

fn acknowledgements(write: &TracedWrite) -> Vec<Lane> {
    let mut in_order: Vec<(usize, f64)> = write.acknowledgements_ms.iter().copied().enumerate().collect();
    in_order.sort_by(|(_, a), (_, b)| a.total_cmp(b));
    (1..).zip(in_order).map(|(rank, (index, at))| lane(format!("f{}", index + 1), at, rank, false)).collect()
}

fn lane(name: String, at: f64, quorum: u32, is_computed: bool) -> Lane {
    Lane { name, at, label: format!("{} ms", compact_ms(at)), quorum, is_computed }
}
