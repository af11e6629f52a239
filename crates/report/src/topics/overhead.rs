//! What the software itself cost a write, whether writes started when they were to, and what driving them took.

use crate::charts::Hue;
use crate::charts::rows::{self, Strip};
use crate::document::{Block, Table};
use crate::method::queueing;
use crate::metrics::{Metric, OVERHEAD_MEDIAN, OVERHEAD_P95, OVERHEAD_P99};
use crate::model::{Report, RunReport};
use crate::number::{capitalized, count, fixed, grouped, interval, listed, maybe, percent, range, short_ms};
use crate::topic::{Blocks, Chapter, Finding, Page, Topic};
use labctl_metrics::{DriverCost, LATE_MS, Need, OpenLoop};

/// Half of the last digit that is told.
const ROUNDING_MS: f64 = 0.005;

pub(super) const OVERHEAD: Topic = Topic {
    file: Some("overhead.png"),
    needs: &[Need::Delays],
    finding: Finding::Always(|report| added(&report.runs)),
    answer: |report| answer(&report.runs),
    ..Topic::new("overhead", "Time the software added", Chapter::Latency, overhead)
};

pub(super) const LOAD: Topic = Topic {
    finding: Finding::IfAny(|report| driving(&report.runs)),
    ..Topic::new("load", "The load, and what driving it took", Chapter::Latency, load)
};

fn overhead(report: &Report, page: &mut Page<'_>) -> Blocks {
    let runs = &report.runs;
    if is_zero(runs) {
        return Ok(vec![Block::paragraph(format!("{}.", page.finding()))]);
    }
    let strips: Vec<Strip<'_>> = runs.iter().map(strip).collect();
    let reading = format!(
        "The time the software added to a write is its latency less the W-th smallest of the delays drawn for \
         it, so chance in the delays does not enter. Each tick is a write; the disc is the median, the ring p99.{}",
        warm_up(runs)
    );
    let subtitle = "Each tick is a write's latency less the W-th smallest of its own delays. Disc: median. Ring: p99.";
    let figure =
        page.figure(reading, subtitle, overhead_table(runs), |title| rows::strips(&strips, "Overhead, ms", title))?;
    Ok(vec![figure])
}

/// Returns whether every run was simulated and has no measurable overhead, which leaves nothing to plot.
fn is_zero(runs: &[RunReport]) -> bool {
    runs.iter().all(|run| {
        run.manifest.backend.is_virtual_time() && run.overhead.figures.max_ms.is_some_and(|ms| ms.abs() < ROUNDING_MS)
    })
}

/// Every write's overhead at one W.
fn strip(run: &RunReport) -> Strip<'_> {
    Strip {
        name: format!("W = {}", run.quorum),
        hue: Hue::of_quorum(run.quorum),
        values: &run.overhead.values_ms,
        disc: OVERHEAD_MEDIAN.measure(run).value.map(|ms| (ms, "p50")),
        ring: OVERHEAD_P99.measure(run).value.map(|ms| (ms, "p99")),
    }
}

/// Of which writes the software's cost is told, if not of all.
fn spared(runs: &[RunReport]) -> &'static str {
    if runs.iter().any(|run| run.faults.is_some()) { " that met no fault" } else { "" }
}

/// A quantile of the overhead at each W that has one.
fn quantiles(runs: &[RunReport], metric: Metric) -> impl Iterator<Item = f64> + Clone {
    runs.iter().filter_map(move |run| metric.measure(run).value)
}

/// What the software cost.
fn added(runs: &[RunReport]) -> String {
    if is_zero(runs) {
        return "Processing takes no virtual time, so the simulation has no overhead".to_owned();
    }
    if quantiles(runs, OVERHEAD_MEDIAN).any(|median| median < -ROUNDING_MS) {
        return "Writes were answered sooner than their own delays allow".to_owned();
    }
    match (range(quantiles(runs, OVERHEAD_MEDIAN), short_ms), range(quantiles(runs, OVERHEAD_P99), short_ms)) {
        (Some(p50), Some(p99)) => format!(
            "Half of the writes{} took at most {p50} ms longer than their own delays, 99 % at most {p99} ms",
            spared(runs)
        ),
        _ if runs.iter().all(|run| run.overhead.figures.without_trace == 0 && run.latency.n > 0) => {
            "Every acknowledged write met a fault, so the software's cost is unknown".to_owned()
        }
        _ => "No acknowledged write has all its delays in the trace, so the software's cost is unknown".to_owned(),
    }
}

fn answer(runs: &[RunReport]) -> Option<String> {
    if !runs.iter().any(RunReport::has_delays) {
        let alone = || "No delay was injected, so all of the latency is the software's own cost.".to_owned();
        return Some(queueing(runs).unwrap_or_else(alone));
    }
    let medians = quantiles(runs, OVERHEAD_MEDIAN);
    // Whoever answers sooner than its delays allow does not wait for them.
    let waits = medians.clone().all(|median| median > -ROUNDING_MS);
    let range = range(medians, short_ms).filter(|_| waits)?;
    Some(format!("The software added {range} ms to a write{} (median at each W).", spared(runs)))
}

/// What the first writes cost beside the others.
fn warm_up(runs: &[RunReport]) -> String {
    let warm_ups = || runs.iter().filter_map(|run| Some((run.quorum, run.overhead.figures.warm_up?)));
    let first = warm_ups().filter_map(|(quorum, warm_up)| {
        let [first, others] = [warm_up.p50_ms, warm_up.rest_p50_ms].map(short_ms);
        (first != others).then(|| format!("{first} and {others} ms at W = {quorum}"))
    });
    let first = listed(first);
    match warm_ups().map(|(_, warm_up)| warm_up.n).max().filter(|_| !first.is_empty()) {
        None => String::new(),
        Some(n) => {
            format!(" The first {}, which also open connections, and all others (medians): {first}.", count(n, "write"))
        }
    }
}

fn overhead_table(runs: &[RunReport]) -> Table {
    let cell = |(value, ends)| format!("{} ({})", short_ms(value), interval(ends, short_ms));
    let row = |run: &RunReport| {
        let o = &run.overhead.figures;
        let mut row = vec![o.quorum.to_string(), grouped(o.n)];
        row.extend(
            [OVERHEAD_MEDIAN, OVERHEAD_P95, OVERHEAD_P99].map(|metric| maybe(metric.measure(run).estimate(), cell)),
        );
        row.push(maybe(o.max_ms, short_ms));
        row
    };
    let dependent = if runs.iter().any(|run| run.overhead.figures.dependence.is_dependent) {
        " Where writes depend on each other only several runs (`--rounds`) give an interval."
    } else {
        ""
    };
    let spared = if spared(runs).is_empty() { "" } else { " Writes that met a fault are left out." };
    Table::new(format!(
        "Overhead in ms with distribution-free 95 % intervals. They cover chance within the run, not the spread from run to \
         run, which can be wider.{dependent}{spared}",
    ))
    .numbers(&["W", "n", "p50", "p95", "p99", "greatest"])
    .rows(runs.iter().map(row))
}

fn drivers(runs: &[RunReport]) -> impl Iterator<Item = DriverCost> + Clone {
    runs.iter().filter_map(|run| run.load?.driver)
}

fn open_loops(runs: &[RunReport]) -> impl Iterator<Item = OpenLoop> + Clone {
    runs.iter().filter_map(|run| run.load?.open_loop)
}

/// What driving took, and whether an open loop kept its times. `None` if the runs tell neither.
fn driving(runs: &[RunReport]) -> Option<String> {
    let late = range(open_loops(runs).map(|of| of.late_p99_ms), short_ms)
        .map(|range| format!("99 % of the writes were sent at most {range} ms later than intended"));
    let cost = range(drivers(runs).map(|driver| driver.cpu_us_per_write), |us| fixed(us, 0))
        .map(|range| format!("driving a write took labctl {range} µs of processor time"));
    let told = listed(late.into_iter().chain(cost));
    (!told.is_empty()).then(|| capitalized(&told))
}

fn load(report: &Report, _: &mut Page<'_>) -> Blocks {
    let runs = &report.runs;
    let row = |run: &RunReport| {
        let (load, driver) = (run.load, run.load.and_then(|load| load.driver));
        vec![
            run.quorum.to_string(),
            maybe(load, |load| grouped(load.rate_per_s.round() as u64)),
            maybe(load, |load| fixed(load.in_flight, 1)),
            maybe(load, |load| grouped(u64::from(load.concurrency))),
            maybe(driver, |driver| fixed(driver.cpu_us_per_write, 1)),
            maybe(driver, |driver| percent(driver.of_a_processor)),
            maybe(driver.and_then(|driver| driver.machine_busy), percent),
        ]
    };
    let rates = Table::new("Writes a second and in flight, and what labctl and the machine were busy with.")
        .numbers(&["W", "acknowledged a second", "in flight, mean", "in flight, most"])
        .numbers(&["labctl, µs a write", "labctl, % of a processor", "machine busy, %"])
        .rows(runs.iter().map(row));
    let mut blocks = vec![Block::Table(rates)];
    if open_loops(runs).next().is_some() {
        let caption = format!(
            "How much later than intended writes were sent, in ms. Late: by more than {LATE_MS} ms. Held up: late, and as \
             many were in flight as `concurrency` allows."
        );
        let late = Table::new(caption)
            .numbers(&["W", "intended a second", "median", "p99", "greatest", "late", "held up"])
            .rows(runs.iter().filter_map(punctuality));
        blocks.push(Block::Table(late));
    }
    if drivers(runs).next().is_some() {
        blocks.push(Block::paragraph(
            "The processor time of labctl is that of its whole process, from the first write to the last answer: the \
             load, which runs on one processor, readers that ask followers, and the display. The share of the machine counts \
             whatever ran there, the nodes too.",
        ));
    }
    Ok(blocks)
}

fn punctuality(run: &RunReport) -> Option<Vec<String>> {
    let of = run.load?.open_loop?;
    let times = [of.late_p50_ms, of.late_p99_ms, of.late_max_ms].map(short_ms);
    let counts = [of.late, of.held_up].map(grouped);
    let row = [run.quorum.to_string(), grouped(u64::from(of.rate_per_s))];
    Some(row.into_iter().chain(times).chain(counts).collect())
}
