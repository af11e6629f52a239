//! An example of two writes that arrived out of order, and the effect of the write rate on divergence.

use crate::charts::Hue;
use crate::charts::against_quorum::{Chart, Line, Measured, PHONE, WIDE};
use crate::charts::copies::{Crossing, CrossingCopy};
use crate::document::Table;
use crate::figures::with_phone_version;
use crate::metrics::DIVERGENT;
use crate::model::{Report, RunReport};
use crate::number::{fixed, grouped, maybe, ms};
use crate::topic::{Blocks, Chapter, Finding, Page, Topic};
use labctl_metrics::{Need, Overtaking, RacingCopy, SteadyLoad};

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
    finding: Finding::IfAny(|report| {
        let SteadyLoad { rate_per_s, wrong } = report.steady?;
        let (rate, wrong) = (grouped(rate_per_s.into()), fixed(wrong, 0));
        Some(format!("At a constant {rate} writes/s, about {wrong} values would diverge at every W"))
    }),
    ..Topic::new("constant-rate", "Divergence at a constant write rate", Chapter::Consistency, constant_rate)
};

/// Returns the example from the lowest W that has one.
fn example(report: &Report) -> Option<(u32, &Overtaking)> {
    report.runs.iter().find_map(|run| Some((run.quorum, run.overtaking.as_ref()?)))
}

fn overtaking(report: &Report, page: &mut Page<'_>) -> Blocks {
    let Some((_, race)) = example(report) else { return Ok(Vec::new()) };
    let copy = |name, hue, copy: RacingCopy| CrossingCopy { name, hue, times: [copy.written_ms, copy.arrived_ms] };
    let crossing = Crossing {
        x_title: "Time since the first write was sent (ms)",
        places: ["leader".to_owned(), race.follower.to_string()],
        copies: [copy("older write", Hue::Vermillion, race.older), copy("newer write", Hue::Blue, race.newer)],
    };

    let row = |name: &str, copy: RacingCopy| {
        vec![name.to_owned(), copy.write.to_string(), ms(copy.written_ms), ms(copy.arrived_ms)]
    };
    let table = Table::new(format!("Writes to key {}. Times are in ms from the start of the run.", race.key))
        .text(&["order"])
        .numbers(&["write", "sent by the client", "arrived"])
        .rows([row("older", race.older), row("newer", race.newer)]);
    let subtitle = "Thick lines show which write each node holds. Thin lines are replication messages in transit.";
    let figure = page.figure(subtitle, subtitle, table, |title| crossing.scene(WIDE, title))?;
    Ok(vec![with_phone_version(figure, &crossing.scene(PHONE, None))?])
}

fn constant_rate(report: &Report, page: &mut Page<'_>) -> Blocks {
    let Some(SteadyLoad { wrong, .. }) = report.steady else { return Ok(Vec::new()) };
    let measured =
        |run: &RunReport| Some(Measured { quorum: run.quorum, value: DIVERGENT.measure(run).value?, interval: None });
    let line =
        |name: &str, hue, measured, predicted| Line { name: name.to_owned(), hue: Some(hue), measured, predicted };
    let series = vec![
        line("measured", Hue::Blue, report.runs.iter().filter_map(measured).collect(), Vec::new()),
        line("constant rate", Hue::Vermillion, Vec::new(), report.runs.iter().map(|run| (run.quorum, wrong)).collect()),
    ];
    let chart = Chart::new("Divergent values", "", series);
    let reading = "In a closed-loop workload, a larger W lowers the write rate, so fewer writes overlap. At a \
        constant write rate, W has no effect on divergence, as the dashed line shows (the mean of 200 simulated \
        runs). The experiment `constant-rate` demonstrates this.";
    let subtitle = "Solid: measured with this workload. Dashed: the same writes simulated at a constant rate.";
    let row = |run: &RunReport| vec![run.quorum.to_string(), maybe(run.summary.diverged, grouped), fixed(wrong, 1)];
    let table =
        Table::new("Divergent values.").numbers(&["W", "measured", "constant rate"]).rows(report.runs.iter().map(row));
    Ok(vec![page.figure(reading, subtitle, table, |title| chart.scene(title))?])
}
