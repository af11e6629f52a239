//! Why followers differ: one key of this run, of which the older write arrived last and stayed; and why a larger W leaves fewer
//! wrong copies here: it slows the clients, and does nothing else.

use crate::charts::Hue;
use crate::charts::against_quorum::{Chart, Line, Measured, PHONE, WIDE};
use crate::charts::copies::{Crossing, CrossingCopy};
use crate::document::Table;
use crate::figures::with_phone_version;
use crate::metrics::WRONG;
use crate::model::{Report, RunReport};
use crate::number::{fixed, grouped, maybe, ms};
use crate::topic::{Blocks, Chapter, Finding, Page, Topic};
use labctl_metrics::{Need, Overtaking, RacingCopy, SteadyLoad};

pub(super) const OVERTAKING: Topic = Topic {
    file: Some("overtaking.png"),
    needs: &[Need::Trace],
    finding: Finding::IfAny(|report| {
        let (quorum, Overtaking { follower, key, .. }) = shown(report)?;
        Some(format!("The older write of {key} reached {follower} last, and stayed (W = {quorum})"))
    }),
    ..Topic::new("overtaking", "One key, two writes", Chapter::Consistency, overtaking)
};

pub(super) const CONSTANT_RATE: Topic = Topic {
    file: Some("constant_rate.png"),
    finding: Finding::IfAny(|report| {
        let SteadyLoad { rate_per_s, wrong } = report.steady?;
        let (rate, wrong) = (grouped(rate_per_s.into()), fixed(wrong, 0));
        Some(format!(
            "At a constant rate of {rate} writes a second as many copies would end wrong at every W: about {wrong}"
        ))
    }),
    ..Topic::new("constant-rate", "The same writes at a constant rate", Chapter::Consistency, constant_rate)
};

/// That of the least W that has one.
fn shown(report: &Report) -> Option<(u32, &Overtaking)> {
    report.runs.iter().find_map(|run| Some((run.quorum, run.overtaking.as_ref()?)))
}

fn overtaking(report: &Report, page: &mut Page<'_>) -> Blocks {
    let Some((_, seen)) = shown(report) else { return Ok(Vec::new()) };
    let copy = |name, hue, copy: RacingCopy| CrossingCopy { name, hue, times: [copy.written_ms, copy.arrived_ms] };
    let crossing = Crossing {
        x_title: "ms since the older write",
        places: ["leader".to_owned(), seen.follower.to_string()],
        copies: [copy("older write", Hue::Vermillion, seen.older), copy("newer write", Hue::Blue, seen.newer)],
    };

    let row = |name: &str, copy: RacingCopy| {
        vec![name.to_owned(), copy.write.to_string(), ms(copy.written_ms), ms(copy.arrived_ms)]
    };
    let table = Table::new(format!("Times in ms from the run's start; key {}.", seen.key))
        .text(&["copy"])
        .numbers(&["write", "sent by the client", "arrived"])
        .rows([row("older", seen.older), row("newer", seen.newer)]);
    let subtitle = "A thick line has the colour of the write that a node holds; thin lines are copies on their way.";
    let figure = page.figure(subtitle, subtitle, table, |title| crossing.scene(WIDE, title))?;
    Ok(vec![with_phone_version(figure, &crossing.scene(PHONE, None))?])
}

fn constant_rate(report: &Report, page: &mut Page<'_>) -> Blocks {
    let Some(SteadyLoad { wrong, .. }) = report.steady else { return Ok(Vec::new()) };
    let measured =
        |run: &RunReport| Some(Measured { quorum: run.quorum, value: WRONG.measure(run).value?, interval: None });
    let line =
        |name: &str, hue, measured, predicted| Line { name: name.to_owned(), hue: Some(hue), measured, predicted };
    let series = vec![
        line("this load", Hue::Blue, report.runs.iter().filter_map(measured).collect(), Vec::new()),
        line("constant rate", Hue::Vermillion, Vec::new(), report.runs.iter().map(|run| (run.quorum, wrong)).collect()),
    ];
    let chart = Chart::new("Copies wrong in the end", "", series);
    let reading = "Here a client waits for its answer before it writes again, so that a larger W makes writes rarer and fewer cross \
                   on their way (solid). At a constant rate, simulated 200 times, W changes nothing (dashed): `labctl run all -e \
                   constant-rate --backend sim` shows it.";
    let subtitle =
        "Solid: this load, which a larger W slows down. Dashed: the same writes at a constant rate, simulated.";
    let row = |run: &RunReport| vec![run.quorum.to_string(), maybe(run.summary.diverged, grouped), fixed(wrong, 1)];
    let table = Table::new("Copies wrong in the end.")
        .numbers(&["W", "this load", "constant rate"])
        .rows(report.runs.iter().map(row));
    Ok(vec![page.figure(reading, subtitle, table, |title| chart.scene(title))?])
}
