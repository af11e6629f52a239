//! One write on a timeline, which shows why latency depends on W.

use labctl_metrics::{ExperimentAnalysis, TracedWrite};

use crate::charts::against_quorum::{PHONE, WIDE};
use crate::charts::quorum_timeline::{Lane, QuorumTimeline};
use crate::layout::figures::with_phone_version;
use crate::layout::number::compact_ms;
use crate::topics::topic::{Blocks, Chapter, Page, Topic};

pub(super) const TOPIC: Topic =
    Topic { file: Some("one_write.png"), ..Topic::new("one-write", "One write at each W", Chapter::Latency, blocks) };

fn blocks(analysis: &ExperimentAnalysis, page: &mut Page<'_>) -> Blocks {
    let Some((quorum, write)) = choose(analysis) else { return Ok(Vec::new()) };
    let reading = format!(
        "The acknowledgements were {} at W = {quorum}. The lower lines show when they allow a response at each W.",
        analysis.origin().solid()
    );
    page.set_caption(format!(
        "Write {} to {}: the response waits for the W-th acknowledgement",
        write.write, write.key
    ));
    let timeline = QuorumTimeline { acknowledgements: acknowledgements(write), responses: responses(analysis, write) };
    let figure = page.figure(&reading, &reading, |title| timeline.scene(WIDE, title))?;
    Ok(vec![with_phone_version(figure, &timeline.scene(PHONE, None))?])
}

/// Chooses the most typical write of the highest W that has a completely acknowledged one.
fn choose(analysis: &ExperimentAnalysis) -> Option<(u32, &TracedWrite)> {
    if !analysis.runs.first()?.has_delays() {
        return None;
    }
    let run = analysis.runs.iter().rfind(|run| !run.first_writes.is_empty())?;
    let typical = run.first_writes.iter().min_by(|a, b| deviation(analysis, a).total_cmp(&deviation(analysis, b)))?;
    Some((run.quorum, typical))
}

/// The sum of the squared differences between a write's responses and the median latencies.
fn deviation(analysis: &ExperimentAnalysis, write: &TracedWrite) -> f64 {
    let mut sum = 0.0;
    for response in responses(analysis, write) {
        if let Some(latency) = analysis.latency_at(response.quorum) {
            sum += (response.at - latency.median.value_ms).powi(2);
        }
    }
    sum
}

/// The time of the W-th acknowledgement, for each W of the experiment.
fn responses(analysis: &ExperimentAnalysis, write: &TracedWrite) -> Vec<Lane> {
    let mut sorted_ms = vec![0.0];
    sorted_ms.extend(&write.acknowledgements_ms);
    sorted_ms[1..].sort_by(f64::total_cmp);
    let mut lanes = Vec::new();
    for run in &analysis.runs {
        if let Some(at) = sorted_ms.get(run.quorum as usize) {
            lanes.push(lane(format!("W = {}", run.quorum), *at, run.quorum));
        }
    }
    lanes
}

fn acknowledgements(write: &TracedWrite) -> Vec<Lane> {
    let mut in_order: Vec<(usize, f64)> = write.acknowledgements_ms.iter().copied().enumerate().collect();
    in_order.sort_by(|(_, a), (_, b)| a.total_cmp(b));
    (1..).zip(in_order).map(|(rank, (index, at))| lane(format!("f{}", index + 1), at, rank)).collect()
}

fn lane(name: String, at: f64, quorum: u32) -> Lane {
    Lane { name, at, label: format!("{} ms", compact_ms(at)), quorum }
}
