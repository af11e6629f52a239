//! Overhead per write, and the schedule adherence and CPU cost of the load generator.

use labctl_metrics::metric::details::OVERHEAD_MAX;
use labctl_metrics::metric::{Metric, OVERHEAD_MEDIAN, OVERHEAD_P95, OVERHEAD_P99};
use labctl_metrics::{DriverCost, ExperimentAnalysis, LATE_MS, Need, OpenLoop, RunAnalysis};
use labctl_text::{capitalized, count, grouped};

use super::metric_table::{Intervals, metric_table};
use super::throughput_table::rate;
use crate::charts::Hue;
use crate::charts::rows::{self, Strip};
use crate::layout::document::{Block, Table};
use crate::layout::number::{fixed, maybe, percent, range, short_ms};
use crate::prose::method::queueing;
use crate::prose::several_runs::listed_if_any;
use crate::topics::topic::{Blocks, Chapter, Finding, Page, Topic};

/// Half of the smallest displayed unit. A smaller overhead is displayed as zero.
const ROUNDING_MS: f64 = 0.005;

pub(super) const OVERHEAD: Topic = Topic {
    file: Some("overhead.png"),
    needs: &[Need::Delays],
    finding: Finding::Always(|scope| overhead_finding(&scope.runs)),
    ..Topic::new("overhead", "Overhead", Chapter::Latency, overhead)
};

pub(super) const LOAD: Topic = Topic {
    finding: Finding::IfAny(|scope| load_finding(&scope.runs)),
    ..Topic::new("load", "Load generation", Chapter::Latency, load)
};

fn overhead(analysis: &ExperimentAnalysis, page: &mut Page<'_>) -> Blocks {
    let runs = &analysis.runs;
    if runs.iter().all(is_zero) {
        return Ok(vec![Block::paragraph(format!("{}.", page.finding()))]);
    }
    let strips: Vec<Strip<'_>> = runs.iter().map(strip).collect();
    let reading = format!(
        "A write's overhead is its latency minus its W-th smallest injected delay, which removes the randomness of \
         the delays. Each tick is a write; the dot is the median and the ring is p99.{}",
        warm_up(runs)
    );
    let subtitle = "Each tick is a write's latency minus its W-th smallest injected delay. Dot: median. Ring: p99.";
    let figure = page.figure(reading, subtitle, |title| rows::strips(&strips, "Overhead (ms)", title))?;
    Ok(vec![figure, Block::Table(overhead_table(runs))])
}

/// Returns whether the run was simulated and has no measurable overhead, which leaves nothing to plot.
fn is_zero(run: &RunAnalysis) -> bool {
    run.manifest.backend.is_virtual_time() && run.overhead.figures.max_ms.is_some_and(|ms| ms.abs() < ROUNDING_MS)
}

/// Every write's overhead at one W.
fn strip(run: &RunAnalysis) -> Strip<'_> {
    Strip {
        name: format!("W = {}", run.quorum),
        hue: Hue::of_quorum(run.quorum),
        values: &run.overhead.values_ms,
        disc: OVERHEAD_MEDIAN.measure(run).value.map(|ms| (ms, "p50")),
        ring: OVERHEAD_P99.measure(run).value.map(|ms| (ms, "p99")),
    }
}

/// A quantile of the overhead in each run that has one.
fn quantiles(runs: &[&RunAnalysis], metric: Metric) -> impl Iterator<Item = f64> + Clone {
    runs.iter().filter_map(move |run| metric.measure(run).value)
}

fn overhead_finding(runs: &[&RunAnalysis]) -> String {
    if runs.iter().copied().all(is_zero) {
        return "The simulation has no overhead, because it treats processing as instantaneous".to_owned();
    }
    if !runs.iter().any(|run| run.has_delays()) {
        return queueing(runs).unwrap_or_else(|| "No delay was injected, so all of the latency is overhead".to_owned());
    }
    if quantiles(runs, OVERHEAD_MEDIAN).any(|median| median < -ROUNDING_MS) {
        return "Writes were acknowledged sooner than their injected delays allow".to_owned();
    }
    let has_containers = runs.iter().all(|run| matches!(run.manifest.backend.name.as_str(), "compose" | "swarm"));
    match (range(quantiles(runs, OVERHEAD_MEDIAN), short_ms), range(quantiles(runs, OVERHEAD_P99), short_ms)) {
        (Some(p50), Some(p99)) => format!(
            "Beyond the injected delays, {}queueing, scheduling and processing added {p50} ms per write at the median \
             and {p99} ms at p99{}",
            if has_containers { "Docker, " } else { "" },
            if runs.iter().any(|run| run.faults.is_some()) { " outside fault periods" } else { "" }
        ),
        _ if runs.iter().all(|run| run.overhead.figures.without_trace == 0 && run.latency.n > 0) => {
            "Every acknowledged write overlapped a fault, so the overhead is unknown".to_owned()
        }
        _ => "No acknowledged write has all its delays in the trace, so the overhead is unknown".to_owned(),
    }
}

/// Compares the overhead of the first writes with that of the rest.
fn warm_up(runs: &[RunAnalysis]) -> String {
    let mut differences = Vec::new();
    let mut writes = 0;
    for run in runs {
        let Some(warm_up) = run.overhead.figures.warm_up else { continue };
        writes = warm_up.n.max(writes);
        let first = short_ms(warm_up.p50_ms);
        let others = short_ms(warm_up.rest_p50_ms);
        if first != others {
            differences.push(format!("{first} versus {others} ms at W = {}", run.quorum));
        }
    }
    let Some(differences) = listed_if_any(differences) else { return String::new() };
    let first = count(writes, "write");
    format!(
        " Median overhead of the first {first} (including connection setup) versus that of the later writes: {differences}."
    )
}

fn overhead_table(runs: &[RunAnalysis]) -> Table {
    let dependent = if runs.iter().any(|run| run.overhead.figures.dependence.is_dependent) {
        " Where latencies are correlated, a confidence interval requires several runs (`--rounds`)."
    } else {
        ""
    };
    let fault_qualifier =
        if runs.iter().any(|run| run.faults.is_some()) { " Writes that overlapped a fault are excluded." } else { "" };
    let caption = format!(
        "Overhead with distribution-free 95% confidence intervals. Variation between runs can be larger than these \
         intervals.{dependent}{fault_qualifier}",
    );
    metric_table(&caption, runs, &[OVERHEAD_MEDIAN, OVERHEAD_P95, OVERHEAD_P99, OVERHEAD_MAX], Intervals::Shown)
}

fn driver(run: &RunAnalysis) -> Option<DriverCost> {
    run.load?.driver
}

fn open_loops(runs: &[&RunAnalysis]) -> impl Iterator<Item = OpenLoop> + Clone {
    runs.iter().filter_map(|run| run.load?.open_loop)
}

/// Summarizes the load generator's schedule adherence and CPU time, if either was recorded.
fn load_finding(runs: &[&RunAnalysis]) -> Option<String> {
    let late = range(open_loops(runs).map(|schedule| schedule.late_p99_ms), short_ms)
        .map(|range| format!("99% of the writes were sent within {range} ms of their scheduled time"));
    let cost = range(runs.iter().filter_map(|run| Some(driver(run)?.cpu_us_per_write)), |us| fixed(us, 0))
        .map(|range| format!("the load generator used {range} µs of CPU time per write"));
    Some(capitalized(&listed_if_any(late.into_iter().chain(cost))?))
}

fn load(analysis: &ExperimentAnalysis, _: &mut Page<'_>) -> Blocks {
    let runs = &Vec::from_iter(&analysis.runs);
    let rates = Table::of("Throughput, writes in flight and CPU usage.", &analysis.runs)
        .number("W", |run| run.quorum)
        .number("acknowledged writes/s", |run| maybe(run.load, |load| rate(load.rate_per_s)))
        .number("in flight, mean", |run| maybe(run.load, |load| fixed(load.in_flight, 1)))
        .number("in flight, maximum", |run| maybe(run.load, |load| grouped(load.concurrency.into())))
        .number("labctl CPU (µs/write)", |run| maybe(driver(run), |cost| fixed(cost.cpu_us_per_write, 1)))
        .number("labctl CPU (one core)", |run| maybe(driver(run), |cost| percent(cost.of_a_processor)))
        .number("machine CPU", |run| maybe(driver(run).and_then(|cost| cost.machine_busy), percent));
    let mut blocks = vec![Block::Table(rates.build())];
    if open_loops(runs).next().is_some() {
        let has_kill = analysis.runs.iter().any(RunAnalysis::was_killed_behind_proxies);
        let beyond = if has_kill { ", beyond the duration of any earlier kill of the leader" } else { "" };
        let caption = format!(
            "Time in ms by which writes were sent behind schedule. Late: by more than {LATE_MS} ms{beyond}. Blocked: \
             late because the `concurrency` limit was reached."
        );
        let late = Table::of(caption, runs.iter().filter_map(|run| Some((run.quorum, run.load?.open_loop?))))
            .number("W", |(quorum, _)| quorum)
            .number("target writes/s", |(_, schedule)| grouped(schedule.rate_per_s.into()))
            .number("median", |(_, schedule)| short_ms(schedule.late_p50_ms))
            .number("p99", |(_, schedule)| short_ms(schedule.late_p99_ms))
            .number("maximum", |(_, schedule)| short_ms(schedule.late_max_ms))
            .number("late", |(_, schedule)| grouped(schedule.late))
            .number("blocked", |(_, schedule)| grouped(schedule.held_up));
        blocks.push(Block::Table(late.build()));
    }
    if runs.iter().any(|run| driver(run).is_some()) {
        blocks.push(Block::paragraph(
            "labctl's CPU time is measured from the first write to the last response. It covers the whole process: \
             the single-threaded load generator, any polling of the followers, and the progress display. Machine CPU \
             utilization includes the nodes and all other processes.",
        ));
    }
    Ok(blocks)
}
