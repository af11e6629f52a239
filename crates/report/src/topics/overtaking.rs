//! An example of two writes that arrived out of order, and the plot of divergence against W.

use labctl_metrics::{ConvergenceState, ExperimentAnalysis, Origin, Race, RacingWrite};

use crate::charts::Hue;
use crate::charts::against_quorum::{Chart, Line, Measured, PHONE, WIDE};
use crate::charts::crossing::{Crossing, CrossingWrite};
use crate::layout::document::{Block, Table};
use crate::layout::figures::with_phone_version;
use crate::layout::number::{fixed, maybe};
use crate::topics::topic::{Blocks, Chapter, Finding, Page, Topic};

pub(super) const REORDERING: Topic = Topic {
    file: Some("overtaking.png"),
    finding: Finding::IfAny(|scope| scope.analysis.race.as_ref().map(race_caption)),
    ..Topic::new("overtaking", "A race between two writes", Chapter::Consistency, overtaking)
};

pub(super) const CONSTANT_RATE: Topic = Topic {
    file: Some("constant_rate.png"),
    finding: Finding::IfAny(|scope| divergence_finding(scope.analysis)),
    ..Topic::new("constant-rate", "Divergence against W", Chapter::Consistency, divergence)
};

fn race_caption(race: &Race) -> String {
    let Race { quorum, follower, key, .. } = race;
    if race.was_overwritten {
        format!("The older write to {key} reached {follower} last and overwrote the newer one (W = {quorum})")
    } else {
        format!("The leader kept the newer write to {key}, but {follower} kept the older one (W = {quorum})")
    }
}

fn overtaking(analysis: &ExperimentAnalysis, page: &mut Page<'_>) -> Blocks {
    let Some(race) = &analysis.race else { return Ok(Vec::new()) };
    let crossing = Crossing {
        follower: race.follower.to_string(),
        writes: [crossing_write(race.older, Hue::Vermillion), crossing_write(race.newer, Hue::Blue)],
    };
    let messages = if race.older.arrived_ms.is_some() {
        "Diagonal lines are replication messages."
    } else if race.older.read_ms.is_some() {
        "Dots on the follower's line are reads."
    } else {
        "The arrival times at the follower were not recorded."
    };
    let reading =
        format!("A ring marks a write's acknowledgement. Colours show the write that a node holds. {messages}");
    let figure = page.figure(&reading, &reading, |title| crossing.scene(WIDE, title))?;
    Ok(vec![with_phone_version(figure, &crossing.scene(PHONE, None))?])
}

fn crossing_write(write: RacingWrite, hue: Hue) -> CrossingWrite {
    let RacingWrite { write, sent_ms, acknowledged_ms, arrived_ms, read_ms } = write;
    CrossingWrite {
        name: format!("write {write}"),
        hue,
        sent: sent_ms,
        acknowledged: acknowledged_ms,
        arrived: arrived_ms,
        read: read_ms,
    }
}

/// Returns `None` unless followers diverged and there are at least two points to plot.
fn divergence_finding(analysis: &ExperimentAnalysis) -> Option<String> {
    let has_diverged = analysis.convergence.iter().any(|finding| finding.state == ConvergenceState::Diverged);
    let points = measured(analysis);
    let [first, .., last] = points.as_slice() else { return None };
    if !has_diverged {
        return None;
    }
    let [first, last] = [first, last].map(|point| format!("{} at W = {}", fixed(point.value, 1), point.quorum));
    Some(format!("The mean number of divergent values per run was {first} and {last}"))
}

/// The mean number of divergent values per run, at each W that could be compared.
fn measured(analysis: &ExperimentAnalysis) -> Vec<Measured> {
    let mut points = Vec::new();
    for finding in analysis.convergence.iter().filter(|finding| finding.missing.is_none()) {
        let rounds = analysis.all_rounds().filter(|run| run.quorum == finding.quorum && run.summary.diverged.is_some());
        let value = finding.divergent as f64 / rounds.count() as f64;
        points.push(Measured { quorum: finding.quorum, value, interval: None });
    }
    points
}

fn simulated(name: &str, hue: Hue, predicted: Vec<(u32, f64)>) -> Line {
    Line { name: name.to_owned(), hue: Some(hue), measured: Vec::new(), predicted }
}

fn divergence(analysis: &ExperimentAnalysis, page: &mut Page<'_>) -> Blocks {
    page.set_caption("Divergent values at each W");
    let origin = analysis.origin();
    let mut reading = format!("The solid line is {}.", origin.solid());
    let mut series = vec![Line {
        name: if origin == Origin::Simulated { "this simulation" } else { origin.solid() }.to_owned(),
        hue: Some(Hue::Blue),
        measured: measured(analysis),
        predicted: Vec::new(),
    }];
    let mut changes = Vec::new();
    if let Some(steady) = analysis.steady {
        let points = analysis.runs.iter().map(|run| (run.quorum, steady.wrong)).collect();
        series.push(simulated("constant rate", Hue::Vermillion, points));
        changes.push("at a constant write rate");
    }
    if !analysis.with_version_checks.is_empty() {
        series.push(simulated("version checks", Hue::Green, analysis.with_version_checks.clone()));
        changes.push("with version checks");
    }
    if !changes.is_empty() {
        reading += &format!(
            " Dashed lines are {}: the mean of the same workload {}.",
            origin.dashed(),
            changes.join(", and ")
        );
    }
    let table = divergence_table(&series, origin);
    let chart = Chart::new("Divergent values per run", "", series);
    let figure = page.figure(&reading, &reading, |title| chart.low_scene(WIDE, title))?;
    Ok(vec![with_phone_version(figure, &chart.low_scene(PHONE, None))?, Block::Table(table)])
}

/// Tabulates the solid line, which comes first, beside the dashed lines.
fn divergence_table(series: &[Line], origin: Origin) -> Table {
    let mut table = Table::of("Divergent values per run.", &series[0].measured)
        .number("W", |point| point.quorum)
        .number(&series[0].name, |point| fixed(point.value, 1));
    for line in &series[1..] {
        table = table.number(&format!("{} ({})", line.name, origin.dashed()), |point| {
            maybe(line.predicted.iter().find(|(quorum, _)| *quorum == point.quorum), |(_, mean)| fixed(*mean, 1))
        });
    }
    table.build()
}
