//! Estimates of the writes that a leader failure would lose.

use labctl_core::model::Capabilities;
use labctl_metrics::metric::details::{
    BY_COPIES, HELD_BY_FEWER, MEAN_LOSS, OVERWRITTEN_VALUES, OVERWRITTEN_WRITES, PEAK_LOSS,
};
use labctl_metrics::metric::{LOST, LOST_RANDOM, Metric};
use labctl_metrics::{Bounds, Durability, ExperimentAnalysis, Need, RunAnalysis};
use labctl_text::{grouped, listed};

use super::metric_table::{Intervals, metric_table};
use super::scope::{Scope, at_quorums, mean_of};
use crate::charts::Hue;
use crate::charts::against_quorum::{Chart, Line, Measured, Whiskers};
use crate::charts::rows::{self, StackedBar};
use crate::layout::document::{Block, Table};
use crate::layout::number::{bounds, fixed, maybe};
use crate::prose::several_runs::listed_if_any;
use crate::topics::topic::{Blocks, Chapter, Finding, Page, Topic};

/// The label, colour and loss metric for each choice of new leader.
const SUCCESSORS: [(&str, Hue, Metric); 2] =
    [("random", Hue::Vermillion, LOST_RANDOM), ("up-to-date", Hue::Blue, LOST)];

/// Bounds wider than this number of writes are not plotted as a single value.
const MAX_PLOTTED_RANGE: f64 = 0.05;

pub(super) const LOSSES: Topic = Topic {
    file: Some("losses.png"),
    finding: Finding::IfAny(lost_on_average),
    ..Topic::new("losses", "Estimated loss by choice of new leader", Chapter::Durability, losses)
};

pub(super) const DURABILITY: Topic = Topic {
    file: Some("durability.png"),
    needs: &[Need::Arrivals, Need::Received],
    finding: Finding::Always(unprotected),
    ..Topic::new("durability", "Writes at risk from a leader failure", Chapter::Durability, durability)
};

/// Gives the mean loss with the best successor, or with a random one if the best loses nothing. Returns `None` for
/// experiments with faults, which have measured results.
fn lost_on_average(scope: &Scope<'_>) -> Option<String> {
    if scope.runs.iter().any(|run| run.faults.is_some()) {
        return None;
    }
    let loses_nothing = scope.runs.iter().all(|run| run.loses_nothing);
    let (metric, condition) =
        if loses_nothing { (LOST_RANDOM, " if a random follower is promoted") } else { (LOST, "") };
    let items = at_quorums(scope.first_and_last(|rounds| format_loss(rounds, &metric)));
    if items.is_empty() {
        return None;
    }
    Some(format!("Estimated mean number of lost writes{condition}: {}", items.join(", ")))
}

fn losses(analysis: &ExperimentAnalysis, page: &mut Page<'_>) -> Blocks {
    let mut series = Vec::new();
    for (name, hue, metric) in SUCCESSORS {
        let measured: Vec<Measured> = analysis.runs.iter().filter_map(|run| measured(run, &metric)).collect();
        if !measured.is_empty() {
            series.push(Line { name: name.to_owned(), hue: Some(hue), measured, predicted: Vec::new() });
        }
    }
    let chart = Chart::new("Acknowledged writes lost (estimated mean)", "", series);
    let reading = "Acknowledged writes that the promoted follower would lack if the leader failed at a random \
        instant of the workload.";
    let table = Table::of("Estimated mean number of lost writes for each choice of new leader.", &analysis.runs)
        .number("W", |run| run.quorum)
        .number("random", |run| maybe(format_loss(&[run], &LOST_RANDOM), String::from))
        .number("most up-to-date", |run| maybe(format_loss(&[run], &LOST), String::from))
        .build();
    let figure = if chart.series.iter().flat_map(|line| &line.measured).any(|point| point.interval.is_some()) {
        let subtitle = "Each line shows one way to choose the new leader. The loss can be anywhere on a vertical bar.";
        page.figure(reading, subtitle, |title| chart.scene_without_values(title))?
    } else {
        page.figure(reading, "Each line shows one way to choose the new leader.", |title| chart.scene(title))?
    };
    Ok(vec![figure, Block::Table(table)])
}

fn measured(run: &RunAnalysis, metric: &Metric) -> Option<Measured> {
    let loss = metric.measure(run);
    let Bounds { lower, upper } = loss.bounds()?;
    let interval = if loss.value.is_none() { Some(Whiskers { lower: Some(lower), upper: Some(upper) }) } else { None };
    Some(Measured { quorum: run.quorum, value: f64::midpoint(lower, upper), interval })
}

fn durability(analysis: &ExperimentAnalysis, page: &mut Page<'_>) -> Blocks {
    let runs = &analysis.runs;
    let peaks = Block::paragraph(format!("{}.", page.finding()));
    let losses = [peaks].into_iter().chain(loss_tables(runs).map(Block::Table));
    let estimates = runs.iter().filter_map(RunAnalysis::durability);
    let bars: Vec<StackedBar> = estimates.filter(|estimate| estimate.acknowledged > 0).map(bar).collect();
    if bars.iter().all(|bar| bar.instead.is_some()) {
        // The arrival times are too imprecise to plot.
        return Ok(losses.collect());
    }
    let reading = "Each \
        segment is labelled with the number of followers that had the write or a newer one for its key. A write \
        on no follower would be lost with the leader. A killed follower counts as empty.";
    let subtitle = "Labels give the number of followers that had the write. A write on no follower would be lost \
        with the leader.";
    let axis = "Acknowledged writes not on every follower (mean over the workload)";
    page.set_caption("Mean number of acknowledged writes that were not yet on every follower");
    let figure = page.figure(reading, subtitle, |title| rows::bars(&bars, axis, title))?;
    Ok([figure, Block::Table(copies_table(runs))].into_iter().chain(losses).collect())
}

/// Groups the partially replicated writes by their number of replicas.
fn bar(durability: &Durability) -> StackedBar {
    let partly = &durability.exposure[..durability.exposure.len().saturating_sub(1)];
    let is_imprecise =
        partly.iter().any(|exposure| exposure.mean_writes.upper - exposure.mean_writes.lower > MAX_PLOTTED_RANGE);
    StackedBar {
        name: format!("W = {}", durability.quorum),
        hue: Hue::of_quorum(durability.quorum),
        segments: partly.iter().map(|exposure| (exposure.copies.to_string(), exposure.mean_writes.upper)).collect(),
        instead: if is_imprecise { Some("known only as a range; see the table") } else { None },
    }
}

/// Gives the peak number of acknowledged writes that were on no follower.
fn unprotected(scope: &Scope<'_>) -> String {
    if scope.runs.iter().all(|run| peak_unprotected(run).is_none()) {
        return "No acknowledged write has known arrival times at the followers".to_owned();
    }
    match listed_if_any(at_quorums(scope.by_quorum(writes_at_risk))) {
        Some(at_risk) => format!("Peak number of acknowledged writes that were on no follower: {at_risk}"),
        None => "Every acknowledged write was on some follower at every moment".to_owned(),
    }
}

fn writes_at_risk(rounds: &[&RunAnalysis]) -> Option<String> {
    let peaks = rounds.iter().filter(|run| !run.loses_nothing).filter_map(|run| peak_unprotected(run));
    let peak = peaks.reduce(|a, b| Bounds { lower: a.lower.max(b.lower), upper: a.upper.max(b.upper) })?;
    if peak.upper > 0 { Some(bounds(peak, grouped)) } else { None }
}

fn peak_unprotected(run: &RunAnalysis) -> Option<Bounds<u64>> {
    Some(run.durability().filter(|estimate| estimate.acknowledged > 0)?.exposure.first()?.max_writes)
}

/// Tabulates the mean and the peak of the loss.
fn loss_tables(runs: &[RunAnalysis]) -> [Table; 2] {
    let means = format!(
        "Estimated number of acknowledged writes lost if the leader fails and is replaced by the follower with the \
         newest write, by a random follower, or by all followers' data combined, as the mean over the workload. Only \
         reachable followers can become the leader. Messages still waiting out their injected delay are lost with the \
         leader, whereas a real network would deliver messages already sent.{}",
        unknown_order_note(runs)
    );
    let peaks = "The same losses at the worst instant of the workload.";
    [
        metric_table(&means, runs, &[MEAN_LOSS], Intervals::Shown),
        metric_table(peaks, runs, &[PEAK_LOSS], Intervals::Shown),
    ]
}

/// Explains why the upper bounds are high, if they include writes of unknown order.
fn unknown_order_note(runs: &[RunAnalysis]) -> String {
    let widened: Vec<&RunAnalysis> =
        runs.iter().filter(|run| run.durability().is_some_and(|estimate| estimate.without_version > 0)).collect();
    let Some(run) = widened.first() else { return String::new() };
    let Capabilities { versions, ordered_log, .. } = run.manifest.capabilities();
    // A database with an ordered log has no mapping.
    let remedy = if versions || ordered_log { "" } else { " Mapping the node's versions narrows them." };
    let quorums = listed(widened.iter().map(|run| run.quorum));
    format!(" At W = {quorums}, the upper bounds count every write of unknown order as lost.{remedy}")
}

fn copies_table(runs: &[RunAnalysis]) -> Table {
    let caption = format!(
        "Acknowledged writes by the number of followers that had them, as the mean over the workload.{}",
        unknown_order_note(runs)
    );
    metric_table(&caption, runs, &[BY_COPIES, HELD_BY_FEWER, OVERWRITTEN_WRITES, OVERWRITTEN_VALUES], Intervals::Shown)
}

/// Formats a mean loss as `14.6`, or as `12.0 to 17.3`. The word `none` is reserved for a guarantee.
fn format_loss(rounds: &[&RunAnalysis], metric: &Metric) -> Option<String> {
    if rounds.iter().all(|run| run.loses_nothing && metric.measure(run).value == Some(0.0)) {
        return Some("none".to_owned());
    }
    Some(bounds(mean_of(rounds, |run| metric.measure(run).bounds())?, |writes| fixed(writes, 1)))
}
