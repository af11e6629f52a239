//! The staleness of reads from followers.

use labctl_metrics::metric::MISSED_AT_ACK;
use labctl_metrics::metric::details::STALE_AT_ACK;
use labctl_metrics::{Basis, CurvePoint, ExperimentAnalysis, FollowerOrder, Need, RunAnalysis, can_be_replaced};
use labctl_text::count;

use super::metric_table::{Intervals, metric_table};
use super::scope::{Scope, mean_of};
use super::staleness_tables::{all_reads, describe_read, kinds, known, latencies, named_times, numbers};
use super::writes::MAX_CURVES;
use crate::ReportError;
use crate::charts::Hue;
use crate::charts::shares::{ShareChart, ShareCurve};
use crate::layout::document::Block;
use crate::layout::number::{bounds, maybe, share};
use crate::prose::several_runs::evenly;
use crate::topics::topic::{Blocks, Chapter, Finding, Page, Topic};

pub(super) const TOPIC: Topic = Topic {
    file: Some("staleness.png"),
    needs: &[Need::Arrivals],
    finding: Finding::Always(finding),
    ..Topic::new("staleness", "Stale reads", Chapter::Reads, blocks)
};

fn blocks(analysis: &ExperimentAnalysis, page: &mut Page<'_>) -> Blocks {
    let runs = &analysis.runs;
    let mut blocks = vec![figure(runs, page)?, Block::Table(numbers(runs)), Block::Table(kinds(runs))];
    blocks.extend(named_times(runs).map(Block::Table));
    let caption = "Reads of the local state of R random followers at the moment of acknowledgement.";
    for metric in [MISSED_AT_ACK, STALE_AT_ACK] {
        if runs.iter().any(|run| !metric.measure_parts(run).is_empty()) {
            blocks.push(Block::Table(metric_table(caption, runs, &[metric], Intervals::Shown)));
        }
    }
    let promise = "If a read queries R followers and R + W > N, at least one of them has received the write.";
    let limit = " However, these followers apply writes in arrival order, so an older write may have overwritten it, and no \
         R guarantees a fresh read.";
    let can_be_replaced =
        analysis.ordering() == FollowerOrder::Arrival && runs.iter().any(|run| can_be_replaced(&run.manifest));
    // If followers acknowledge a write before it is readable, the overlap promises nothing about reads.
    if !runs.iter().any(|run| run.manifest.capabilities().acks_unseen) {
        blocks.push(Block::paragraph(format!("{promise}{}", if can_be_replaced { limit } else { "" })));
    }
    blocks.extend(latencies(runs).map(Block::Table));
    Ok(blocks)
}

/// Formats the probabilities that a read from one follower misses a just-acknowledged write, and that it is stale.
fn at_ack(rounds: &[&RunAnalysis]) -> Option<(String, Option<String>)> {
    let missed = mean_of(rounds, |run| run.staleness()?.at_ack.first()?.misses_write)?;
    let older = mean_of(rounds, |run| run.staleness()?.at_ack.first()?.returns_older);
    Some((bounds(missed, share), older.map(|older| bounds(older, share))))
}

fn finding(scope: &Scope<'_>) -> String {
    let read = "Estimated share of reads of a follower's local state at acknowledgement that";
    match scope.first_and_last(at_ack).as_slice() {
        [] => "No acknowledged write has known arrival times at the followers, so staleness is unknown".to_owned(),
        [(quorum, (missed, older))] => {
            let older = older.as_ref().map(|older| format!(" (stale: {older})")).unwrap_or_default();
            format!("{read} miss the write: {missed} at W = {quorum}{older}")
        }
        [(first, (low, _)), .., (last, (high, _))] => {
            format!("{read} miss the write: {low} at W = {first}, {high} at W = {last}")
        }
    }
}

fn figure(runs: &[RunAnalysis], page: &mut Page<'_>) -> Result<Block, ReportError> {
    let chart = ShareChart {
        x_title: "Time from the acknowledgement to the read (ms)",
        y_title: "Reads that would return the write (%)",
        curves: evenly(runs, MAX_CURVES).into_iter().filter_map(curve).collect(),
    };
    let readers = maybe(all_reads(runs).next(), |(_, read)| describe_read(read, runs));
    let (source, from) = if runs.iter().any(|run| run.is_polled) {
        (
            "Solid lines are estimated by polling; the true probability is between the two lines of each W.",
            "Solid: lower and upper bounds from polling.",
        )
    } else {
        (
            "Solid lines are estimated from the arrival times in the replication trace, not from actual reads. If the \
             trace gives only a lower and an upper bound for some W, both bounds are drawn.",
            "Solid: from the trace.",
        )
    };
    let dashed = if known(runs).any(|result| result.basis.is_some()) { " Dashed: predicted." } else { "" };
    let reading = format!(
        "The probability that the local state of {readers} has a write, by time since its acknowledgement. Each write \
         is considered in isolation (t-visibility; P. Bailis et al., VLDB 2012). {source}{dashed}{}",
        basis(runs)
    );
    let subtitle = format!("Probability that the local state of {readers} has a write. {from}{dashed}");
    page.figure(reading, &subtitle, |title| chart.lines(title))
}

/// Plots the probability that a read returns a write, at one W.
fn curve(run: &RunAnalysis) -> Option<ShareCurve> {
    let curve = &run.staleness()?.curve;
    Some(ShareCurve {
        name: format!("W = {}", run.quorum),
        hue: Hue::of_quorum(run.quorum),
        solid: [points(&curve.from_trace), points(&curve.at_latest)],
        dashed: points(&curve.predicted),
    })
}

fn points(points: &[CurvePoint]) -> Vec<(f64, f64)> {
    points.iter().map(|point| (point.ms, point.seen)).collect()
}

/// Describes the method of prediction.
fn basis(runs: &[RunAnalysis]) -> String {
    let bases: Vec<Basis> = known(runs).filter_map(|result| result.basis).collect();
    let trials = bases.iter().filter_map(|basis| match basis {
        Basis::ClosedForm => None,
        Basis::MonteCarlo { trials } => Some(u64::from(*trials)),
    });
    match (bases.first(), trials.min()) {
        (None, _) => String::new(),
        // The prediction ignores that a gap can hide a message.
        (Some(_), None) if runs.iter().any(RunAnalysis::is_append_log) => String::new(),
        (Some(_), None) => " The prediction is exact for these delays, assuming no overhead.".to_owned(),
        (Some(_), Some(trials)) => format!(
            " The prediction simulates that paper's model of write, acknowledgement, read and response delays (WARS) \
             with {} per quorum, assuming no overhead.",
            count(trials, "trial")
        ),
    }
}
