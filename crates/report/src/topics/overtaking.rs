//! An example of two writes that arrived out of order, and the plot of divergence against W.

use crate::charts::Hue;
use crate::charts::against_quorum::{Chart, Line, Measured, PHONE, WIDE};
use crate::charts::copies::{Crossing, CrossingCopy};
use crate::layout::document::Table;
use crate::layout::figures::with_phone_version;
use crate::layout::number::{fixed, grouped, maybe, ms};
use crate::model::Report;
use crate::topics::topic::{Blocks, Chapter, Finding, Page, Topic};
use labctl_metrics::{ConvergenceState, Need, Overtaking, RacingCopy, SteadyLoad};

pub(super) const REORDERING: Topic = Topic {
    file: Some("overtaking.png"),
    needs: &[Need::Trace],
    finding: Finding::IfAny(|report| {
        let (quorum, Overtaking { follower, key, .. }) = example(report)?;
        Some(format!("The older write to {key} reached {follower} last and overwrote the newer one (W = {quorum})"))
    }),
    ..Topic::new("overtaking", "A race between two writes", Chapter::Consistency, overtaking)
};

pub(super) const CONSTANT_RATE: Topic = Topic {
    file: Some("constant_rate.png"),
    finding: Finding::IfAny(divergence_caption),
    ..Topic::new("constant-rate", "Divergence against W", Chapter::Consistency, divergence)
};

/// Returns the example from the earliest round and the lowest W that has one.
fn example(report: &Report) -> Option<(u32, &Overtaking)> {
    report.all_rounds().find_map(|run| Some((run.quorum, run.overtaking.as_ref()?)))
}

fn overtaking(report: &Report, page: &mut Page<'_>) -> Blocks {
    let Some((_, race)) = example(report) else { return Ok(Vec::new()) };
    let crossing = Crossing {
        x_title: "Time since the first write was sent (ms)",
        places: ["leader".to_owned(), race.follower.to_string()],
        copies: [
            crossing_copy("older write", Hue::Vermillion, race.older),
            crossing_copy("newer write", Hue::Blue, race.newer),
        ],
    };

    let table = Table::new(format!("Writes to key {}. Times are in ms from the start of the run.", race.key))
        .text(&["order"])
        .numbers(&["write", "sent by the client", "arrived"])
        .rows([race_row("older", race.older), race_row("newer", race.newer)]);
    let subtitle = "Thick lines show which write each node holds. Thin lines are replication messages in transit.";
    let figure = page.figure(subtitle, subtitle, table, |title| crossing.scene(WIDE, title))?;
    Ok(vec![with_phone_version(figure, &crossing.scene(PHONE, None))?])
}

fn crossing_copy(name: &'static str, hue: Hue, copy: RacingCopy) -> CrossingCopy {
    CrossingCopy { name, hue, times: [copy.written_ms, copy.arrived_ms] }
}

fn race_row(name: &str, copy: RacingCopy) -> Vec<String> {
    vec![name.to_owned(), copy.write.to_string(), ms(copy.written_ms), ms(copy.arrived_ms)]
}

/// Returns `None` unless followers diverged and there are at least two points to plot.
fn divergence_caption(report: &Report) -> Option<String> {
    let has_diverged = report.convergence.iter().any(|finding| finding.state == ConvergenceState::Diverged);
    if !has_diverged || measured(report).len() < 2 {
        return None;
    }
    let Some(SteadyLoad { rate_per_s, wrong }) = report.steady else {
        return Some("Divergent values at each W".to_owned());
    };
    let rate = grouped(rate_per_s.into());
    Some(format!("At a constant {rate} writes/s, about {} values would diverge at every W", fixed(wrong, 0)))
}

/// The mean number of divergent values per run, at each W that could be compared.
fn measured(report: &Report) -> Vec<Measured> {
    let mut points = Vec::new();
    for finding in report.convergence.iter().filter(|finding| finding.missing.is_none()) {
        let rounds = report.all_rounds().filter(|run| run.quorum == finding.quorum && run.summary.diverged.is_some());
        let value = finding.divergent as f64 / rounds.count() as f64;
        points.push(Measured { quorum: finding.quorum, value, interval: None });
    }
    points
}

fn simulated(name: &str, hue: Hue, predicted: Vec<(u32, f64)>) -> Line {
    Line { name: name.to_owned(), hue: Some(hue), measured: Vec::new(), predicted }
}

fn divergence(report: &Report, page: &mut Page<'_>) -> Blocks {
    let mut reading = "The solid line is measured.".to_owned();
    let mut series = vec![Line {
        name: "measured".to_owned(),
        hue: Some(Hue::Blue),
        measured: measured(report),
        predicted: Vec::new(),
    }];
    let mut changes = Vec::new();
    if let Some(steady) = report.steady {
        let points = report.runs.iter().map(|run| (run.quorum, steady.wrong)).collect();
        series.push(simulated("constant rate", Hue::Vermillion, points));
        changes.push("at a constant write rate");
    }
    if !report.with_version_checks.is_empty() {
        series.push(simulated("version checks", Hue::Green, report.with_version_checks.clone()));
        changes.push("with version checks");
    }
    if !changes.is_empty() {
        reading += &format!(" Dashed lines are simulated: the mean of the same workload {}.", changes.join(", and "));
    }
    let table = divergence_table(&series);
    let chart = Chart::new("Divergent values per run", "", series);
    let figure = page.figure(&reading, &reading, table, |title| chart.low_scene(WIDE, title))?;
    Ok(vec![with_phone_version(figure, &chart.low_scene(PHONE, None))?])
}

/// Tabulates the measured line, which comes first, beside the simulated lines.
fn divergence_table(series: &[Line]) -> Table {
    let mut headings = vec!["W".to_owned(), series[0].name.clone()];
    headings.extend(series[1..].iter().map(|line| format!("{} (simulated)", line.name)));
    let mut rows = Vec::new();
    for point in &series[0].measured {
        let mut row = vec![point.quorum.to_string(), fixed(point.value, 1)];
        for line in &series[1..] {
            let simulated = line.predicted.iter().find(|(quorum, _)| *quorum == point.quorum);
            row.push(maybe(simulated, |(_, mean)| fixed(*mean, 1)));
        }
        rows.push(row);
    }
    Table::new("Divergent values per run.").numbers(&headings).rows(rows)
}
