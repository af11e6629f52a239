//! Estimates of the writes that a leader failure would lose.

use labctl_core::model::Capabilities;
use labctl_metrics::metric::{LOST, LOST_RANDOM, Metric};
use labctl_metrics::{
    Bounds, Durability, ExperimentAnalysis, Exposure, Interval, Loss, LossExpectation, Need, RunAnalysis,
};
use labctl_text::{count, grouped, listed};

use super::faults::has_leader_loss;
use crate::charts::Hue;
use crate::charts::against_quorum::{Chart, Line, Measured, Whiskers};
use crate::charts::rows::{self, StackedBar};
use crate::layout::document::{Block, Table};
use crate::layout::number::{NONE, bounds, fixed, interval, maybe};
use crate::prose::several_runs::first_and_last;
use crate::topics::topic::{Blocks, Chapter, Finding, Page, Topic};

/// The label, colour and loss metric for each choice of new leader.
const SUCCESSORS: [(&str, Hue, Metric); 2] =
    [("random", Hue::Vermillion, LOST_RANDOM), ("up-to-date", Hue::Blue, LOST)];

/// Maximum number of replica-count columns.
const MAX_COPIES: usize = 8;

/// Bounds wider than this number of writes are not plotted as a single value.
const MAX_PLOTTED_RANGE: f64 = 0.05;

pub(super) const LOSSES: Topic = Topic {
    file: Some("losses.png"),
    finding: Finding::IfAny(|analysis| lost_on_average(&analysis.runs)),
    ..Topic::new("losses", "Estimated loss by choice of new leader", Chapter::Durability, losses)
};

pub(super) const DURABILITY: Topic = Topic {
    file: Some("durability.png"),
    needs: &[Need::Arrivals, Need::Received],
    finding: Finding::Always(|analysis| unprotected(&analysis.runs)),
    main_results: |analysis| main_results(&analysis.runs),
    ..Topic::new("durability", "Writes at risk from a leader failure", Chapter::Durability, durability)
};

/// Gives the mean loss with the best successor, or with a random one if the best loses nothing. Returns `None` for
/// experiments with faults, which have measured results.
fn lost_on_average(runs: &[RunAnalysis]) -> Option<String> {
    if runs.iter().any(|run| run.faults.is_some()) {
        return None;
    }
    let loses_nothing = runs.iter().all(|run| run.loses_nothing);
    let (metric, condition) =
        if loses_nothing { (LOST_RANDOM, " if a random follower is promoted") } else { (LOST, "") };
    let losses = first_and_last(runs, |run| format_loss(run, &metric));
    let items: Vec<String> = losses.iter().map(|(quorum, writes)| format!("{writes} at W = {quorum}")).collect();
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
    let table = Table::new("Estimated mean number of lost writes for each choice of new leader.")
        .numbers(&["W", "random", "most up-to-date"])
        .rows(analysis.runs.iter().map(successor_row));
    if chart.series.iter().flat_map(|line| &line.measured).any(|point| point.interval.is_some()) {
        let subtitle = "Each line shows one way to choose the new leader. The loss can be anywhere on a vertical bar.";
        return Ok(vec![page.figure(reading, subtitle, table, |title| chart.scene_without_values(title))?]);
    }
    let subtitle = "Each line shows one way to choose the new leader.";
    Ok(vec![page.figure(reading, subtitle, table, |title| chart.scene(title))?])
}

fn successor_row(run: &RunAnalysis) -> Vec<String> {
    let lost = SUCCESSORS.iter().map(|(_, _, metric)| maybe(format_loss(run, metric), |writes| writes));
    std::iter::once(run.quorum.to_string()).chain(lost).collect()
}

fn measured(run: &RunAnalysis, metric: &Metric) -> Option<Measured> {
    let loss = metric.measure(run);
    let Bounds { lower, upper } = loss.bounds()?;
    let interval = if loss.value.is_none() { Some(Whiskers { lower: Some(lower), upper: Some(upper) }) } else { None };
    Some(Measured { quorum: run.quorum, value: f64::midpoint(lower, upper), interval })
}

fn durability(analysis: &ExperimentAnalysis, page: &mut Page<'_>) -> Blocks {
    let all: Vec<(&RunAnalysis, &Durability)> =
        analysis.runs.iter().filter_map(|run| Some((run, run.durability()?))).collect();
    let losses = Block::Table(loss_table(&all));
    let bars: Vec<StackedBar> =
        all.iter().filter(|(_, estimate)| estimate.acknowledged > 0).map(|(_, estimate)| bar(estimate)).collect();
    if bars.iter().all(|bar| bar.instead.is_some()) {
        // The arrival times are too imprecise to plot.
        return Ok(vec![losses]);
    }
    let reading = "Each \
        segment is labelled with the number of followers that had the write or a newer one for its key. A write \
        on no follower would be lost with the leader. A killed follower counts as empty.";
    let subtitle = "Labels give the number of followers that had the write. A write on no follower would be lost \
        with the leader.";
    let axis = "Acknowledged writes not on every follower (mean over the workload)";
    let peaks = Block::paragraph(format!("{}.", page.finding()));
    page.set_caption("Mean number of acknowledged writes that were not yet on every follower");
    let figure = page.figure(reading, subtitle, copies_table(&all), |title| rows::bars(&bars, axis, title))?;
    Ok(vec![figure, peaks, losses])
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
fn unprotected(runs: &[RunAnalysis]) -> String {
    if runs.iter().all(|run| peak_unprotected(run).is_none()) {
        return "No acknowledged write has known arrival times at the followers".to_owned();
    }
    let at_risk = listed(runs.iter().filter_map(writes_at_risk));
    if at_risk.is_empty() {
        "Every acknowledged write was on some follower at every moment".to_owned()
    } else {
        format!("Peak number of acknowledged writes that were on no follower: {at_risk}")
    }
}

fn writes_at_risk(run: &RunAnalysis) -> Option<String> {
    let peak = peak_unprotected(run).filter(|peak| peak.upper > 0 && !run.loses_nothing)?;
    Some(format!("{} at W = {}", bounds(peak, grouped), run.quorum))
}

fn peak_unprotected(run: &RunAnalysis) -> Option<Bounds<u64>> {
    Some(run.durability().filter(|estimate| estimate.acknowledged > 0)?.exposure.first()?.max_writes)
}

fn main_results(runs: &[RunAnalysis]) -> Option<String> {
    // If the leader did fail, the measured loss is reported instead.
    if runs.iter().any(|run| has_leader_loss(run) || run.failover.is_some()) {
        return None;
    }
    let (run, durability) = most_exposed(runs)?;
    let loss = &durability.loss;
    if run.loses_nothing {
        return Some(format!(
            "If the leader had failed at a random instant at W = {}, promoting the most up-to-date follower would \
             have lost no acknowledged write, and promoting a random follower would have lost {} on average.",
            durability.quorum,
            mean_loss(loss.random)
        ));
    }
    let expected = durability.expected_loss.map_or(String::new(), |expected| {
        format!(
            "; the corresponding means over {} are {}, {} and {}",
            count(u64::from(expected.trials), "simulated run"),
            fixed(expected.most_advanced.mean_writes.mean, 1),
            fixed(expected.random.mean_writes.mean, 1),
            fixed(expected.union.mean_writes.mean, 1)
        )
    });
    Some(format!(
        "If the leader had failed at a random instant at W = {}, the mean loss would have been {} acknowledged \
         writes with the most up-to-date follower promoted, {} with a random follower, and {} with all \
         followers' data combined{expected}.",
        durability.quorum,
        mean_loss(loss.most_advanced),
        mean_loss(loss.random),
        mean_loss(loss.union),
    ))
}

/// Returns the first run with the highest mean loss if a random follower is promoted. Writes of unknown order do not count,
/// because their number says nothing about the loss.
fn most_exposed(runs: &[RunAnalysis]) -> Option<(&RunAnalysis, &Durability)> {
    let mut worst = None;
    let mut highest = f64::NEG_INFINITY;
    for run in runs {
        let Some(estimate) = run.durability().filter(|estimate| estimate.acknowledged > 0) else { continue };
        let mean = estimate.loss.random.mean_writes.upper - estimate.without_version as f64;
        if mean > highest {
            worst = Some((run, estimate));
            highest = mean;
        }
    }
    worst
}

fn mean_loss(loss: Loss) -> String {
    bounds(loss.mean_writes, |writes| fixed(writes, 1))
}

/// Tabulates the losses estimated from the trace and from the model.
fn loss_table(all: &[(&RunAnalysis, &Durability)]) -> Table {
    // The tables of a system without a trace omit their empty columns.
    let model = if all.iter().any(|(run, durability)| durability.expected_loss.is_some() || run.withheld.is_empty()) {
        " The model columns summarize simulated runs: their mean loss, and the range in which 95% of their peaks fall."
    } else {
        ""
    };
    Table::new(format!(
        "Estimated number of acknowledged writes lost if the leader fails and is replaced by the follower with the \
         newest write, by a random follower, or by all followers' data combined. Each cell gives the mean over the \
         workload and the peak.{model} Only reachable followers can become the leader. Messages still waiting out \
         their injected delay are lost with the leader, whereas a real network would deliver messages already sent.{}",
        unknown_order_note(all)
    ))
    .numbers(&["W", "most up-to-date", "most up-to-date, model", "random", "random, model"])
    .numbers(&["combined", "combined, model"])
    .rows(all.iter().map(|(run, durability)| loss_row(run, durability)))
}

/// Explains why the upper bounds are high, if they include writes of unknown order.
fn unknown_order_note(all: &[(&RunAnalysis, &Durability)]) -> String {
    let mut widened = all.to_vec();
    widened.retain(|(_, durability)| durability.without_version > 0);
    let Some((run, _)) = widened.first() else { return String::new() };
    let Capabilities { versions, ordered_log, .. } = run.manifest.capabilities();
    // A database with an ordered log has no mapping.
    let remedy = if versions || ordered_log { "" } else { " Mapping the node's versions narrows them." };
    let quorums = listed(widened.iter().map(|(run, _)| run.quorum));
    format!(" At W = {quorums}, the upper bounds count every write of unknown order as lost.{remedy}")
}

fn loss_row(run: &RunAnalysis, durability: &Durability) -> Vec<String> {
    let loss = &durability.loss;
    let expected = durability.expected_loss;
    vec![
        durability.quorum.to_string(),
        if run.loses_nothing { "none".to_owned() } else { loss_cell(loss.most_advanced) },
        maybe(expected, |expected| model_cell(expected.most_advanced)),
        loss_cell(loss.random),
        maybe(expected, |expected| model_cell(expected.random)),
        if run.loses_nothing { "none".to_owned() } else { loss_cell(loss.union) },
        maybe(expected, |expected| model_cell(expected.union)),
    ]
}

fn loss_cell(loss: Loss) -> String {
    // The peak for a random follower is a mean over followers, so it can be fractional.
    let peak = bounds(loss.max_writes, |writes| fixed(writes, if writes.fract() == 0.0 { 0 } else { 2 }));
    format!("{} (peak {peak})", bounds(loss.mean_writes, |writes| fixed(writes, 2)))
}

fn model_cell(estimate: LossExpectation) -> String {
    let range = Interval { lower: Some(estimate.max_writes.low), upper: Some(estimate.max_writes.high) };
    format!("{} (peak {})", fixed(estimate.mean_writes.mean, 2), interval(range, |end| fixed(end, 0)))
}

fn copies_table(all: &[(&RunAnalysis, &Durability)]) -> Table {
    let copies = all.iter().map(|(_, d)| d.exposure.len()).max().unwrap_or(0).min(MAX_COPIES);
    // Polling cannot detect a write that a follower had but did not return.
    let is_polled = all.iter().any(|(run, _)| run.is_polled);
    Table::new(format!(
        "Acknowledged writes by the number of followers that had them: the mean over the workload, with the peak in \
         parentheses. Fewer than W: writes that were on fewer than W followers when the client received the response, \
         because a follower had lost the write after acknowledging it. Overwritten: acknowledged writes that an older \
         write replaced on some follower, and the number of follower values affected.{}",
        unknown_order_note(all)
    ))
    .numbers(&["W", "acknowledged"])
    .numbers(&(0..copies).map(|n| format!("on {n}")).collect::<Vec<_>>())
    .numbers(&["fewer than W", "overwritten writes", "overwritten values"])
    .rows(all.iter().map(|(_, durability)| copies_row(durability, copies, is_polled)))
}

fn copies_row(d: &Durability, copies: usize, is_polled: bool) -> Vec<String> {
    let mut row = vec![d.quorum.to_string(), grouped(d.acknowledged + d.without_version)];
    row.extend((0..copies).map(|n| maybe(d.exposure.get(n), exposure_cell)));
    row.push(if is_polled { NONE.to_owned() } else { bounds(d.held_by_fewer, grouped) });
    row.extend([d.overwritten_writes, d.overwritten_copies].map(grouped));
    row
}

fn exposure_cell(e: &Exposure) -> String {
    format!("{} ({})", bounds(e.mean_writes, |writes| fixed(writes, 2)), bounds(e.max_writes, grouped))
}

/// Formats a mean loss as `14.6`, or as `12.0 to 17.3`. The word `none` is reserved for a guarantee.
fn format_loss(run: &RunAnalysis, metric: &Metric) -> Option<String> {
    let result = metric.measure(run);
    if run.loses_nothing && result.value == Some(0.0) {
        return Some("none".to_owned());
    }
    Some(bounds(result.bounds()?, |writes| fixed(writes, 1)))
}
