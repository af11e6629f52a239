//! Plots of individual writes: the latency distribution, latency over time, and timelines.

use labctl_core::data::WriteOutcome;
use labctl_metrics::{
    DistributionPoint, Exemplar, ExperimentAnalysis, FollowerLeg, Need, PlottedWrite, RunAnalysis, WriteTimeline,
};
use labctl_text::{capitalized, grouped};

use super::scope::Scope;
use super::statistics::{BASIS, Statistics, method};
use crate::charts::copies::{LaneMark, LanePanel, LaneRow, Lanes};
use crate::charts::rows::{Scatter, ScatterPanel, Shade};
use crate::charts::shares::{SHOWN, ShareChart, ShareCurve};
use crate::charts::{Hue, Shape};
use crate::layout::document::{Block, Table};
use crate::layout::number::{NONE, maybe, ms, percent, range};
use crate::prose::several_runs::evenly;
use crate::topics::topic::{Blocks, Chapter, Finding, Page, Topic};

/// Maximum number of quorums in a plot with one curve per quorum.
pub(super) const MAX_CURVES: usize = 8;

/// Maximum number of quorums in a multi-panel plot.
pub(super) const MAX_PANELS: usize = 6;

/// Timelines are omitted for clusters with more followers than this.
const MAX_FOLLOWERS: usize = 9;

pub(super) const DISTRIBUTION: Topic = Topic {
    file: Some("latency_distributions.png"),
    finding: Finding::Always(fastest_and_slowest),
    ..Topic::new("distribution", "Latency distributions", Chapter::Latency, distribution)
};

pub(super) const LATENCY_OVER_TIME: Topic = Topic {
    file: Some("latency_over_time.png"),
    finding: Finding::IfAny(halves),
    ..Topic::new("course", "Latency over time", Chapter::Latency, latency_over_time)
};

pub(super) const TIMELINES: Topic = Topic {
    file: Some("timelines.png"),
    needs: &[Need::Trace],
    finding: Finding::Always(slowest),
    ..Topic::new("timelines", "Timelines of individual writes", Chapter::Latency, timelines)
};

fn distribution(analysis: &ExperimentAnalysis, page: &mut Page<'_>) -> Blocks {
    let solid = analysis.origin().solid();
    let steps = format!("Solid lines show the cumulative distribution of the {solid} latencies");
    let statistics: Vec<Statistics> = analysis.runs.iter().map(Statistics::from_latency).collect();
    let is_predicted = analysis.runs.iter().any(|run| !run.distribution.predicted.is_empty());
    let (reading, subtitle) = match method(&statistics) {
        Some(method) if is_predicted => (
            format!(
                "{steps}. Dashed lines show the distribution of the W-th smallest injected delay, computed {method}."
            ),
            format!("Solid: {solid}. Dashed: predicted from {BASIS}, {method}."),
        ),
        _ => (format!("{steps}."), format!("{}.", capitalized(solid))),
    };
    let chart = ShareChart {
        x_title: "Latency (ms)",
        y_title: "Acknowledged writes completed (%)",
        curves: evenly(&analysis.runs, MAX_CURVES).into_iter().map(curve).collect(),
    };
    let cut = chart.cut().map_or_else(String::new, |cut_ms| {
        let beyond = percent(1.0 - SHOWN);
        format!(" The axis ends at {} ms, which excludes at most {beyond} of the writes at any W.", ms(cut_ms))
    });
    let table = Table::of("Latency in ms.", analysis.runs.iter().map(|run| &run.latency))
        .number("W", |latency| latency.quorum)
        .number("n", |latency| grouped(latency.n))
        .number("fastest", |latency| maybe(latency.min_ms, ms))
        .number("median", |latency| maybe(latency.median, |median| ms(median.value_ms)))
        .number("slowest", |latency| maybe(latency.max_ms, ms))
        .build();
    Ok(vec![page.figure(reading + &cut, &subtitle, |title| chart.steps(title))?, Block::Table(table)])
}

fn curve(run: &RunAnalysis) -> ShareCurve {
    ShareCurve {
        name: format!("W = {}", run.quorum),
        hue: Hue::of_quorum(run.quorum),
        solid: [points(&run.distribution.measured), Vec::new()],
        dashed: points(&run.distribution.predicted),
    }
}

fn points(points: &[DistributionPoint]) -> Vec<(f64, f64)> {
    points.iter().map(|point| (point.ms, point.share)).collect()
}

fn fastest_and_slowest(scope: &Scope<'_>) -> String {
    match scope.first_and_last(latency_range).as_slice() {
        [] => "The latency distribution over the whole run is unknown".to_owned(),
        [(quorum, range)] => format!("At W = {quorum} a write took {range}"),
        [(first, low), .., (last, high)] => format!("A write took {low} at W = {first}, and {high} at W = {last}"),
    }
}

fn latency_range(rounds: &[&RunAnalysis]) -> Option<String> {
    let fastest = rounds.iter().filter_map(|run| run.latency.min_ms).reduce(f64::min)?;
    let slowest = rounds.iter().filter_map(|run| run.latency.max_ms).reduce(f64::max)?;
    Some(format!("{} to {} ms", ms(fastest), ms(slowest)))
}

fn latency_over_time(analysis: &ExperimentAnalysis, page: &mut Page<'_>) -> Blocks {
    let shown = evenly(&analysis.runs, MAX_PANELS);
    let scatter = scatter(shown.iter().map(|run| panel(run.quorum, &run.series.plotted, Vec::new())).collect());
    let reading = "Each mark shows a write's start time and latency. Dots are acknowledged writes, crosses are \
        rejected writes, and rings have an unknown outcome.";
    let subtitle = "Dot: acknowledged. Cross: rejected. Ring: unknown outcome.";
    let caption = "The number of acknowledged writes in each half of the run, and their median latency in ms.";
    let table = Table::of(caption, &analysis.runs)
        .number("W", |run| run.quorum)
        .number("writes, first half", |run| grouped(run.series.halves[0].0))
        .number("median, first half", |run| maybe(run.series.halves[0].1, ms))
        .number("writes, second half", |run| grouped(run.series.halves[1].0))
        .number("median, second half", |run| maybe(run.series.halves[1].1, ms))
        .build();
    Ok(vec![page.figure(reading, subtitle, |title| scatter.scene(title))?, Block::Table(table)])
}

/// Compares the median latency of the two halves of a run. Returns `None` if there were faults, which have a separate
/// plot.
fn halves(scope: &Scope<'_>) -> Option<String> {
    if scope.runs.iter().any(|run| run.faults.is_some()) {
        return None;
    }
    match scope.first_and_last(medians_of_halves).as_slice() {
        [] => None,
        [(w, (first, second))] => Some(format!(
            "The median latency at W = {w} was {first} ms in the first half of the run, {second} ms in the second"
        )),
        [(low, (first, second)), .., (high, (high_first, high_second))] => Some(format!(
            "Median latency in the first and the second half of the run: {first} and {second} ms at W = {low}, \
             {high_first} and {high_second} ms at W = {high}"
        )),
    }
}

fn medians_of_halves(rounds: &[&RunAnalysis]) -> Option<(String, String)> {
    let [first, second] = [0, 1].map(|half| range(rounds.iter().filter_map(|run| run.series.halves[half].1), ms));
    first.zip(second)
}

/// Plots latency against start time.
pub(super) const fn scatter(panels: Vec<ScatterPanel>) -> Scatter {
    Scatter { x_title: "Time since the workload started (s)", y_title: "Latency (ms)", panels }
}

/// The panel of the writes at one W.
pub(super) fn panel(quorum: u32, writes: &[PlottedWrite], shaded: Vec<Shade>) -> ScatterPanel {
    let marks = writes.iter().map(write_mark).collect();
    ScatterPanel { name: format!("W = {quorum}"), hue: Hue::of_quorum(quorum), marks, shaded }
}

fn write_mark(write: &PlottedWrite) -> ((f64, f64), Shape) {
    let shape = match write.outcome {
        WriteOutcome::Ok => Shape::Disc,
        WriteOutcome::Failed => Shape::Cross,
        WriteOutcome::Unknown => Shape::Ring,
    };
    ((write.start_ms / 1000.0, write.latency_ms), shape)
}

fn timelines(analysis: &ExperimentAnalysis, page: &mut Page<'_>) -> Blocks {
    // Without the leader's trace, it is unknown which arrivals counted towards the quorum.
    let traced: Vec<&RunAnalysis> = analysis.runs.iter().filter(|run| run.has_trace).collect();
    let shown = evenly(&traced, MAX_PANELS);
    let timelines: Vec<&WriteTimeline> = shown
        .iter()
        .flat_map(|run| &run.timelines)
        .filter(|timeline| timeline.followers.len() <= MAX_FOLLOWERS)
        .collect();
    if timelines.is_empty() {
        let text = "No timeline is shown, because no acknowledged write appears in the replication trace or there are \
            too many followers.";
        return Ok(vec![Block::paragraph(text)]);
    }
    let lanes = lanes(&timelines);
    let has_ack_delay = analysis.runs.iter().any(|run| !run.manifest.config.network.has_instant_acks(run.followers()));
    let (ack_note, short_ack_note) = if has_ack_delay {
        (" A dashed line is an acknowledgement in transit.", " Dashed: acknowledgement.")
    } else {
        ("", "")
    };
    let reading = format!(
        "Each thin line is a replication message in transit. A dot marks an arrival that counted towards the \
         quorum, a ring a later arrival, and a cross a lost message. Numbers give the order of the \
         acknowledgements. The vertical line is the response to the client.{ack_note}"
    );
    let subtitle = format!(
        "Dot: part of the quorum. Ring: later arrival. Cross: lost. Numbers: acknowledgement order. Vertical line: \
         response.{short_ack_note}"
    );
    Ok(vec![page.figure(reading, &subtitle, |title| lanes.scene(title))?, Block::Table(timeline_table(&timelines))])
}

/// Describes the slowest write.
fn slowest(scope: &Scope<'_>) -> String {
    let timelines = scope.runs.iter().flat_map(|run| &run.timelines);
    let slowest = timelines.filter(|timeline| timeline.exemplar == Exemplar::Worst);
    let Some(worst) = slowest.max_by(|a, b| a.latency_ms.total_cmp(&b.latency_ms)) else {
        return "No acknowledged write appears in the replication trace".to_owned();
    };
    let awaited = worst.followers.iter().filter(|leg| leg.in_quorum);
    let cause = match awaited.max_by_key(|leg| leg.ack_rank) {
        // During a fault, the write may have waited for the leader instead.
        Some(last) if !scope.analysis.has_faults() => format!(": it waited for {}", last.follower),
        _ => String::new(),
    };
    format!("The slowest write, at W = {}, took {} ms{cause}", worst.quorum, ms(worst.latency_ms))
}

/// A row for each W: the median write at the left, the slowest at the right.
fn lanes(timelines: &[&WriteTimeline]) -> Lanes {
    Lanes {
        x_title: "Time since the request (ms)",
        columns: ["A typical write", "The slowest write"],
        rows: timelines.chunk_by(|a, b| a.quorum == b.quorum).map(lane_row).collect(),
    }
}

/// `group` contains the timelines of one W and must not be empty.
fn lane_row(group: &[&WriteTimeline]) -> LaneRow {
    let quorum = group[0].quorum;
    let panels = [Exemplar::Median, Exemplar::Worst]
        .map(|exemplar| group.iter().find(|timeline| timeline.exemplar == exemplar).copied().map(lane_panel));
    LaneRow { name: format!("W = {quorum}"), hue: Hue::of_quorum(quorum), panels }
}

fn lane_panel(timeline: &WriteTimeline) -> LanePanel {
    LanePanel {
        name: "leader",
        end: timeline.latency_ms,
        end_label: format!("response {:.1} ms", timeline.latency_ms),
        lanes: timeline.followers.iter().map(|leg| (leg.follower.to_string(), mark(leg))).collect(),
    }
}

/// Marks a message's arrival: a dot if it counted towards the quorum, a ring if it came later, and a cross if it was
/// lost.
fn mark(leg: &FollowerLeg) -> Option<LaneMark> {
    let shape = match leg.arrived_ms.or(leg.acked_ms) {
        None => Shape::Cross,
        Some(_) if leg.in_quorum => Shape::Disc,
        Some(_) => Shape::Ring,
    };
    Some(LaneMark {
        at: leg.arrived_ms.or(leg.acked_ms).or(leg.sent_ms).or(leg.delay_ms)?,
        shape,
        is_highlighted: leg.in_quorum,
        back: leg.acked_ms,
        label: leg.ack_rank.map(|rank| rank.to_string()),
    })
}

fn timeline_table(timelines: &[&WriteTimeline]) -> Table {
    Table::of("Times are in ms since the client's request. Acknowledgements are timed at the leader.", timelines)
        .number("W", |timeline| timeline.quorum)
        .text("example", |timeline| if timeline.exemplar == Exemplar::Median { "median" } else { "slowest" })
        .number("write", |timeline| timeline.write)
        .text("key", |timeline| &timeline.key)
        .number("response", |timeline| ms(timeline.latency_ms))
        .number("quorum reached", |timeline| maybe(timeline.quorum_ms, ms))
        .text("acknowledgements in order", |timeline| acknowledgements(&timeline.followers))
        .build()
}

fn acknowledgements(legs: &[FollowerLeg]) -> String {
    let mut acked: Vec<&FollowerLeg> = legs.iter().filter(|leg| leg.ack_rank.is_some()).collect();
    acked.sort_by_key(|leg| leg.ack_rank);
    if acked.is_empty() {
        return NONE.to_owned();
    }
    let times: Vec<String> = acked.iter().map(|leg| format!("{} {}", leg.follower, maybe(leg.acked_ms, ms))).collect();
    times.join(", ")
}
