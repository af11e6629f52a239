//! What the leader's death would cost: by who takes its place, and by how many followers held each write.

use crate::charts::Hue;
use crate::charts::against_quorum::{Chart, Line, Measured, Whiskers};
use crate::charts::rows::{self, StackedBar};
use crate::document::{Block, Table};
use crate::metrics::{LOST, LOST_RANDOM, Metric, Range, lost_in_words};
use crate::model::{Report, RunReport};
use crate::number::{bounds, count, fixed, grouped, interval, listed, maybe};
use crate::several_runs::first_and_last;
use crate::topic::{Blocks, Chapter, Finding, Page, Topic};
use labctl_metrics::{Bounds, Durability, Exposure, Interval, Loss, LossExpectation, Need};

/// Who may take over: a name for the line, its colour, and what is lost then.
const SUCCESSORS: [(&str, Hue, Metric); 2] =
    [("random", Hue::Vermillion, LOST_RANDOM), ("most up-to-date", Hue::Blue, LOST)];

/// Most numbers of copies that have a column of their own.
const MAX_COPIES: usize = 8;

/// Means that differ by more than this, in writes, are not drawn as one.
const VISIBLE: f64 = 0.05;

pub(super) const LOSSES: Topic = Topic {
    file: Some("losses.png"),
    finding: Finding::IfAny(|report| lost_on_average(&report.runs)),
    ..Topic::new("losses", "Estimated loss by choice of new leader", Chapter::Durability, losses)
};

pub(super) const DURABILITY: Topic = Topic {
    file: Some("durability.png"),
    needs: &[Need::Arrivals, Need::Received],
    finding: Finding::Always(|report| unprotected(&report.runs)),
    answer: |report| answer(&report.runs),
    ..Topic::new("durability", "Writes at risk from a leader failure", Chapter::Durability, durability)
};

/// What is lost with the follower that loses least, or if that is nothing, with a random one. `None` if the leader did die: what that
/// lost is known better.
fn lost_on_average(runs: &[RunReport]) -> Option<String> {
    if runs.iter().any(|run| run.faults.is_some()) {
        return None;
    }
    let loses_nothing = runs.iter().all(|run| run.loses_nothing);
    let (metric, who) = if loses_nothing { (LOST_RANDOM, " if a random follower is promoted") } else { (LOST, "") };
    let told = |(quorum, writes): &(u32, String)| format!("{writes} at W = {quorum}");
    let told: Vec<String> = first_and_last(runs, |run| lost_in_words(run, &metric)).iter().map(told).collect();
    (!told.is_empty()).then(|| format!("Estimated mean number of lost writes{who}: {}", told.join(", ")))
}

fn losses(report: &Report, page: &mut Page<'_>) -> Blocks {
    let line = |(name, hue, metric): &(&str, Hue, Metric)| Line {
        name: (*name).to_owned(),
        hue: Some(*hue),
        measured: report.runs.iter().filter_map(|run| measured(run, metric)).collect(),
        predicted: Vec::new(),
    };
    let series = SUCCESSORS.iter().map(line).filter(|line| !line.measured.is_empty()).collect();
    let chart = Chart::new("Acknowledged writes lost (estimated mean)", "", series);
    let reading = "Acknowledged writes that the promoted follower would lack if the leader failed at a random \
        instant of the workload.";
    let row = |run: &RunReport| {
        let lost = SUCCESSORS.iter().map(|(_, _, metric)| maybe(lost_in_words(run, metric), |writes| writes));
        std::iter::once(run.quorum.to_string()).chain(lost).collect()
    };
    let table = Table::new("Estimated mean number of lost writes, by the follower that is promoted.")
        .numbers(&["W", "random", "most up-to-date"])
        .rows(report.runs.iter().map(row));
    Ok(vec![page.figure(reading, "Each line is a different choice of follower to promote.", table, |title| {
        chart.scene(title)
    })?])
}

fn measured(run: &RunReport, metric: &Metric) -> Option<Measured> {
    let of = metric.measure(run);
    let interval = match of.range {
        Some(Range::Bounds(Bounds { lower, upper })) if of.value.is_none() => {
            Some(Whiskers { lower: Some(lower), upper: Some(upper) })
        }
        _ => None,
    };
    Some(Measured { quorum: run.quorum, value: of.about()?, interval })
}

fn durability(report: &Report, page: &mut Page<'_>) -> Blocks {
    let all: Vec<(&RunReport, &Durability)> =
        report.runs.iter().filter_map(|run| Some((run, run.durability()?))).collect();
    let losses = Block::Table(loss_table(&all));
    let bars: Vec<StackedBar> = all.iter().filter(|(_, of)| of.acknowledged > 0).map(|(_, of)| bar(of)).collect();
    if bars.iter().all(|bar| bar.instead.is_some()) {
        // Readers tell too little of when a copy arrived, and less than the system promises.
        return Ok(vec![losses]);
    }
    let reading = "Acknowledged writes that were not yet on every follower, averaged over the workload. Each \
        segment is labelled with the number of followers that had the write or a newer one for its key. A write \
        on no follower would be lost with the leader. A killed follower counts as empty.";
    let subtitle = "Labels give the number of followers that had the write. A write on no follower would be lost \
        with the leader.";
    let axis = "Acknowledged writes not on every follower (mean over the workload)";
    let figure = page.figure(reading, subtitle, copies_table(&all), |title| rows::bars(&bars, axis, title))?;
    Ok(vec![figure, losses])
}

/// Acknowledged writes that were not on every follower, by their number of copies.
fn bar(durability: &Durability) -> StackedBar {
    let partly = &durability.exposure[..durability.exposure.len().saturating_sub(1)];
    let is_vague = |of: &Exposure| of.mean_writes.upper - of.mean_writes.lower > VISIBLE;
    StackedBar {
        name: format!("W = {}", durability.quorum),
        hue: Hue::of_quorum(durability.quorum),
        segments: partly.iter().map(|of| (of.copies.to_string(), of.mean_writes.upper)).collect(),
        instead: partly.iter().any(is_vague).then_some("known only as a range; see the table"),
    }
}

/// How many acknowledged writes no follower held at the worst moment.
fn unprotected(runs: &[RunReport]) -> String {
    let most = |run: &RunReport| Some(run.durability().filter(|of| of.acknowledged > 0)?.exposure.first()?.max_writes);
    if runs.iter().all(|run| most(run).is_none()) {
        return "No acknowledged write could be traced to the followers".to_owned();
    }
    let at_risk = |run: &RunReport| {
        let most = most(run).filter(|most| most.upper > 0 && !run.loses_nothing)?;
        Some(format!("{} at W = {}", bounds(most, grouped), run.quorum))
    };
    let at_risk = listed(runs.iter().filter_map(at_risk));
    if at_risk.is_empty() {
        "Every acknowledged write was on some follower at every moment".to_owned()
    } else {
        format!("Peak number of acknowledged writes that were on no follower: {at_risk}")
    }
}

fn answer(runs: &[RunReport]) -> Option<String> {
    // Where it did die, that is known better.
    let has_died = |run: &RunReport| run.faults.as_ref().is_some_and(|faults| faults.figures.leader_loss.is_some());
    if runs.iter().any(|run| has_died(run) || run.failover.is_some()) {
        return None;
    }
    let exposed = runs.iter().filter_map(|run| Some((run, run.durability()?))).filter(|(_, of)| of.acknowledged > 0);
    let (run, durability) = exposed.reduce(|a, b| {
        let upper = |of: &Durability| of.loss.random.mean_writes.upper;
        if upper(b.1) > upper(a.1) { b } else { a }
    })?;
    let loss = &durability.loss;
    let mean = |of: Bounds<f64>| bounds(of, |writes| fixed(writes, 1));
    if run.loses_nothing {
        return Some(format!(
            "If the leader had failed at a random instant at W = {}, promoting the most up-to-date follower would \
             have lost no acknowledged write, and promoting a random follower would have lost {} on average.",
            durability.quorum,
            mean(loss.random.mean_writes)
        ));
    }
    let expected = durability.expected_loss.map_or(String::new(), |expected| {
        let mean = |of: LossExpectation| fixed(of.mean_writes.mean, 1);
        format!(
            "; the corresponding means over {} are {}, {} and {}",
            count(u64::from(expected.trials), "simulated run"),
            mean(expected.most_advanced),
            mean(expected.random),
            mean(expected.union)
        )
    });
    Some(format!(
        "If the leader had failed at a random instant at W = {}, the mean loss would have been {} acknowledged \
         writes with the most up-to-date follower promoted, {} with a random follower, and {} with all \
         followers' data combined{expected}.",
        durability.quorum,
        mean(loss.most_advanced.mean_writes),
        mean(loss.random.mean_writes),
        mean(loss.union.mean_writes),
    ))
}

/// What the leader's death would have cost, and what the model says of such runs.
fn loss_table(all: &[(&RunReport, &Durability)]) -> Table {
    let cell = |loss: Loss| {
        // Over all followers even the most is a mean.
        let most = |writes: f64| fixed(writes, if writes.fract() == 0.0 { 0 } else { 2 });
        format!("{} ({})", bounds(loss.mean_writes, |writes| fixed(writes, 2)), bounds(loss.max_writes, most))
    };
    let model = |of: Option<LossExpectation>| {
        maybe(of, |of| {
            let range = Interval { lower: Some(of.max_writes.low), upper: Some(of.max_writes.high) };
            format!("{} ({})", fixed(of.mean_writes.mean, 2), interval(range, |end| fixed(end, 0)))
        })
    };
    let row = |(run, d): &(&RunReport, &Durability)| {
        let (loss, expected) = (&d.loss, d.expected_loss);
        let unless_promised = |loss| if run.loses_nothing { "none".to_owned() } else { cell(loss) };
        vec![
            d.quorum.to_string(),
            unless_promised(loss.most_advanced),
            model(expected.map(|of| of.most_advanced)),
            cell(loss.random),
            model(expected.map(|of| of.random)),
            unless_promised(loss.union),
            model(expected.map(|of| of.union)),
        ]
    };
    Table::new(
        "Estimated number of acknowledged writes lost if the leader fails and is replaced by the follower with the \
         newest write, by a random follower, or by all followers' data combined. Each cell is the mean over \
         the workload, with the peak in parentheses. Model columns give the mean over simulated runs, with the \
         central 95% of their peaks. Only reachable followers are candidates. Messages still waiting out their \
         injected delay are lost with the leader, whereas a real network would deliver messages already sent.",
    )
    .numbers(&["W", "most up-to-date", "most up-to-date, model", "random", "random, model"])
    .numbers(&["combined", "combined, model"])
    .rows(all.iter().map(row))
}

fn copies_table(all: &[(&RunReport, &Durability)]) -> Table {
    let copies = all.iter().map(|(_, d)| d.exposure.len()).max().unwrap_or(0).min(MAX_COPIES);
    let cell = |e: &Exposure| {
        format!("{} ({})", bounds(e.mean_writes, |writes| fixed(writes, 2)), bounds(e.max_writes, grouped))
    };
    // Readers do not tell when a follower held a write that it did not show.
    let is_outside = all.iter().any(|(run, _)| run.is_outside);
    let row = |(_, d): &(&RunReport, &Durability)| {
        let mut row = vec![d.quorum.to_string(), grouped(d.acknowledged)];
        row.extend((0..copies).map(|n| maybe(d.exposure.get(n), cell)));
        row.push(maybe((!is_outside).then_some(d.held_by_fewer), |of| bounds(of, grouped)));
        row.extend([d.overwritten_writes, d.overwritten_copies].map(grouped));
        row
    };
    Table::new(
        "Acknowledged writes by the number of followers that had them: the mean over the workload, with the peak in \
         parentheses. Fewer than W: writes that a follower had acknowledged but lost again before the client's \
         response. Overwritten: acknowledged writes that an older write replaced on some follower, and the \
         number of follower values affected.",
    )
    .numbers(&["W", "acknowledged"])
    .numbers(&(0..copies).map(|n| format!("on {n}")).collect::<Vec<_>>())
    .numbers(&["fewer than W", "overwritten writes", "overwritten values"])
    .rows(all.iter().map(row))
}
