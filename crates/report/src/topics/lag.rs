//! Replication lag, and the results of polling the followers.

use std::collections::BTreeSet;

use labctl_core::collections::CollectBTree as _;
use labctl_core::model::NodeId;
use labctl_metrics::metric::details::{LAG_P95, NEVER_EVERYWHERE};
use labctl_metrics::metric::{LAG_MEAN, LAG_MEDIAN, LAG_P99, estimates};
use labctl_metrics::{
    Bounds, ExperimentAnalysis, Interval, Lag, LagEstimate, LagFigures, LagPoint, Need, PollingResults,
    PredictedLagFigures, RunAnalysis,
};
use labctl_text::{grouped, listed};

use super::metric_table::{Intervals, metric_table};
use super::scope::{Scope, at_quorums, mean_of, out_of, total_of};
use super::statistics::{Estimate, Statistics, chart, reading, short_reading, table_notes};
use super::writes::MAX_CURVES;
use crate::charts::Hue;
use crate::charts::shares::{ShareChart, ShareCurve};
use crate::layout::document::{Block, Table};
use crate::layout::number::{bounds, fixed, maybe, ms, percent, range};
use crate::prose::several_runs::{evenly, listed_if_any};
use crate::topics::topic::{Blocks, Chapter, Finding, Page, Topic};

/// Bounds wider than this are not plotted as a single value.
const MAX_PLOTTED_RANGE_MS: f64 = 0.05;

/// Polling is reported as slow if its interval exceeds the configured one by this factor.
const SLOWER: f64 = 1.25;

pub(super) const LAG: Topic = Topic {
    file: Some("lag.png"),
    needs: &[Need::Arrivals],
    finding: Finding::Always(lag_finding),
    ..Topic::new("lag", "Replication lag", Chapter::Reads, lag_blocks)
};

pub(super) const POLLING: Topic = Topic {
    file: Some("outside.png"),
    finding: Finding::IfAny(polling_finding),
    ..Topic::new("outside", "Follower polling", Chapter::Reads, polling_blocks)
};

fn lag_blocks(analysis: &ExperimentAnalysis, page: &mut Page<'_>) -> Blocks {
    let lags: Vec<&Lag> = analysis.runs.iter().filter_map(|run| run.lag()).collect();
    let is_polled = analysis.runs.iter().any(|run| run.is_polled);
    let clock_error = analysis.runs.iter().filter_map(|run| run.manifest.greatest_clock_error()).max();
    let blur_ms = 2.0 * clock_error.unwrap_or_default().as_ms();
    let statistics: Vec<Statistics> = lags.iter().map(|lag| statistics(lag, is_polled, blur_ms)).collect();
    // The follower of a log can hide a message that it has received.
    let is_log = analysis.runs.iter().any(RunAnalysis::is_append_log);
    let arrival = if is_log {
        "it is readable on the last follower. A write that never becomes readable on"
    } else {
        "the last follower receives it. A write that never reaches"
    };
    let reading = format!(
        "Lag is the time from a write's acknowledgement until {arrival} some follower has infinite lag. Values known \
         only as a range are {}; the table gives the range. {}",
        if is_polled {
            "plotted at the midpoint"
        } else if clock_error.is_some() {
            "plotted at the midpoint if clock error explains the range, and omitted otherwise"
        } else {
            "omitted"
        },
        reading(&statistics, analysis.origin())
    );
    let subtitle = format!(
        "Time from a write's acknowledgement until the last follower has it. {}",
        short_reading(&statistics, analysis.origin())
    );
    let chart = chart(&statistics, "Lag of the last follower (ms)");
    let source = if is_polled {
        "from polling. Ranges reflect the polling interval"
    } else {
        "from the traces. A range is shown where they give only a lower and an upper bound"
    };
    let caption = format!("Lag of the last follower, {source}.{}", table_notes(&statistics));
    let metrics = [NEVER_EVERYWHERE, LAG_MEAN, LAG_MEDIAN, LAG_P95, LAG_P99];
    let table = metric_table(&caption, &analysis.runs, &metrics, Intervals::Shown);
    Ok(vec![page.figure(reading, &subtitle, |title| chart.scene(title))?, Block::Table(table)])
}

fn lag_finding(scope: &Scope<'_>) -> String {
    if let Some(never) = listed_if_any(at_quorums(scope.by_quorum(never_received))) {
        if scope.runs.iter().any(|run| run.is_append_log()) {
            return format!("Acknowledged writes that never became readable on at least one follower: {never}");
        }
        return format!("Acknowledged writes that at least one follower never received: {never}");
    }
    match scope.first_and_last(|rounds| Some(bounds(mean_of(rounds, finite_mean)?, ms))).as_slice() {
        [] => "The mean lag of the last follower is unknown".to_owned(),
        [(quorum, mean)] => {
            format!("At W = {quorum} the mean lag of the last follower was {mean} ms")
        }
        [(first, low), .., (last, high)] => {
            format!("The mean lag of the last follower was {low} ms at W = {first} and {high} ms at W = {last}")
        }
    }
}

/// The upper bound alone proves nothing, because a write can be replaced between two polls.
fn never_received(rounds: &[&RunAnalysis]) -> Option<String> {
    let total = total_of(rounds, |run| run.lag().map(|lag| (lag.never_everywhere, lag.n)));
    total.filter(|(never, _)| never.lower > 0).map(out_of)
}

fn finite_mean(run: &RunAnalysis) -> Option<Bounds<f64>> {
    let (lower, upper) = run.lag()?.ends(|figures| figures.mean.map(|mean| mean.value_ms));
    Some(Bounds { lower: lower?, upper: upper? })
}

/// Selects the values to plot. A range caused by polling, or by clock error of up to `blur_ms`, is plotted at its
/// midpoint. A range caused by missing traces is omitted.
fn statistics(lag: &Lag, is_polled: bool, blur_ms: f64) -> Statistics {
    let earliest = lag_estimates(&lag.figures);
    let latest = lag_estimates(lag.at_latest.as_ref().unwrap_or(&lag.figures));
    let plotted = [0, 1, 2, 3].map(|i| plotted_estimate(earliest[i], latest[i], is_polled, blur_ms));
    let predicted = lag.predicted.and_then(PredictedLagFigures::whole);
    Statistics::new(lag.quorum, lag.n, plotted, predicted, lag.dependence.is_dependent)
}

fn lag_estimates(figures: &LagFigures) -> [Estimate; 4] {
    estimates(figures.mean, [figures.median, figures.p95, figures.p99])
}

fn plotted_estimate(earliest: Estimate, latest: Estimate, is_polled: bool, blur_ms: f64) -> Estimate {
    let (lower, earliest) = earliest?;
    let (upper, latest) = latest?;
    let is_blurred = blur_ms > 0.0 && upper - lower <= blur_ms + MAX_PLOTTED_RANGE_MS;
    if !is_polled && !is_blurred {
        return if upper - lower <= MAX_PLOTTED_RANGE_MS { Some((lower, earliest)) } else { None };
    }
    // Without a confidence interval, the error bars show the bounds.
    let ends = Interval { lower: earliest.lower.or(Some(lower)), upper: latest.upper.or(Some(upper)) };
    Some((f64::midpoint(lower, upper), ends))
}

fn polling_blocks(analysis: &ExperimentAnalysis, page: &mut Page<'_>) -> Blocks {
    let runs: Vec<&PollingResults> = analysis.runs.iter().filter_map(|run| run.polling.as_ref()).collect();
    let is_traced = analysis.runs.iter().any(|run| run.polling.is_some() && !run.is_polled);
    let is_log = analysis.runs.iter().any(RunAnalysis::is_append_log);
    let dashed = if is_traced { " Dashed: from the system's trace." } else { "" };
    let chart = ShareChart {
        x_title: "Time since the acknowledgement (ms)",
        y_title: "Acknowledged writes on every follower (%)",
        curves: evenly(&runs, MAX_CURVES).into_iter().copied().map(curve).collect(),
    };
    let polled = if is_log { "the log" } else { "the key" };
    let reading = format!(
        "The percentage of acknowledged writes present on every follower, by time since the acknowledgement. After \
         each write, labctl polled {polled} on each follower until the follower returned the new value. Polling \
         gives only an earliest and a latest time for each arrival, so the true value is between the two solid lines \
         of each W.{dashed}"
    );
    let subtitle = format!("Based on polling: the true value is between the two lines of each W.{dashed}");
    let figure = page.figure(reading, &subtitle, |title| chart.lines(title))?;
    Ok(vec![
        figure,
        Block::Table(polled_lags(&runs)),
        Block::Table(polling_table(&runs, is_log)),
        Block::Table(early(&runs)),
    ])
}

fn polling_finding(scope: &Scope<'_>) -> Option<String> {
    let early = scope.runs.iter().filter_map(|run| run.polling.as_ref()).flat_map(|polls| &polls.early);
    let early: BTreeSet<NodeId> = early.map(|polls| polls.follower).collect_btree();
    if !early.is_empty() {
        let which = if early.len() == 1 { "its link allows" } else { "their links allow" };
        return Some(format!("Based on polling: {} returned new values sooner than {which}", listed(early)));
    }
    match scope.first_and_last(observed_arrivals).as_slice() {
        [] => None,
        [(_, only)] => Some(format!("Polling observed {only}")),
        [(_, low), .., (_, high)] => Some(format!("Polling observed {low}, and {high}")),
    }
}

fn observed_arrivals(rounds: &[&RunAnalysis]) -> Option<String> {
    let total =
        total_of(rounds, |run| run.polling.as_ref().map(|polls| (Bounds::exactly(polls.resolved), polls.copies)));
    let (resolved, copies) = total.filter(|(_, copies)| *copies > 0)?;
    let share = percent(resolved.lower as f64 / copies as f64);
    let width = range(rounds.iter().filter_map(|run| run.polling.as_ref()?.median_width_ms), |width| fixed(width, 1));
    let width = width.map(|width| format!(" (median resolution {width} ms)")).unwrap_or_default();
    Some(format!("{share} of the arrivals at W = {}{width}", rounds.first()?.quorum))
}

/// The distribution of lags at one W.
fn curve(polling: &PollingResults) -> ShareCurve {
    ShareCurve {
        name: format!("W = {}", polling.quorum),
        hue: Hue::of_quorum(polling.quorum),
        solid: [line(polling, |point| Some(point.bounds.upper)), line(polling, |point| Some(point.bounds.lower))],
        dashed: line(polling, |point| point.traced.map(|traced| f64::midpoint(traced.lower, traced.upper))),
    }
}

fn line(polling: &PollingResults, share: fn(&LagPoint) -> Option<f64>) -> Vec<(f64, f64)> {
    polling.lag_curve.iter().filter_map(|point| Some((point.ms, share(point)?))).collect()
}

/// Tabulates the polling statistics.
fn polling_table(runs: &[&PollingResults], is_log: bool) -> Table {
    let planned = runs.first().map_or(0.0, |polls| polls.probe_ms);
    let is_slower = runs.iter().filter_map(|polls| polls.asked_every_ms).any(|ms| ms > planned * SLOWER);
    let slower = if is_slower {
        format!(
            " The configured interval was {} ms, but polling is limited to 4,000 requests/s in total and each poller \
             waits for a response before it sends the next request.",
            fixed(planned, 1)
        )
    } else {
        String::new()
    };
    let (newer, polled) = if is_log { ("a later message", "log") } else { ("a newer write to the key", "key") };
    let caption = format!(
        "Polling statistics. One arrival is expected per acknowledged write and follower. Observed: arrivals for \
         which polling gave both an earliest and a latest time; the resolution is the median difference between those \
         times. Hidden: writes that were never seen on a follower, although {newer} was. A hidden \
         write may have arrived before the newer write, after it, or never. Share of requests: polls as a percentage \
         of all requests that labctl sent. Interval: the median time between two polls of the same {polled} while \
         labctl was waiting for a write to appear.{slower}"
    );
    Table::of(caption, runs)
        .number("W", |polls| polls.quorum)
        .number("interval (ms)", |polls| maybe(polls.asked_every_ms, ms))
        .number("reads", |polls| grouped(polls.reads))
        .number("failed", |polls| grouped(polls.failed_reads))
        .number("share of requests", |polls| percent(polls.share_of_requests))
        .number("arrivals", |polls| grouped(polls.copies))
        .number("observed", |polls| grouped(polls.resolved))
        .number("hidden", |polls| grouped(polls.hidden))
        .number("resolution (ms)", |polls| maybe(polls.median_width_ms, ms))
        .build()
}

/// Tabulates the followers that returned writes implausibly early, if any.
fn early(runs: &[&PollingResults]) -> Table {
    let caption = "Followers that returned new values sooner than their link delay allows. Such a follower may forward \
                   reads to the leader, or its replication may bypass the injected delay, so reads from it are excluded \
                   from the results. Visible after: the median time from sending a write until the follower returned it. \
                   Link: the median link delay. The p-value, computed by Fisher's method, is the probability that the \
                   link would produce delays this short. On an ordered link, only writes far enough apart to have \
                   independent delays are counted.";
    let suspects = runs.iter().flat_map(|polls| polls.early.iter().map(|early| (polls.quorum, early)));
    Table::of(caption, suspects)
        .number("W", |(quorum, _)| quorum)
        .text("follower", |(_, early)| early.follower)
        .number("writes", |(_, early)| grouped(early.writes))
        .number("visible after (ms)", |(_, early)| ms(early.shown_after_ms))
        .number("link (ms)", |(_, early)| ms(early.link_ms))
        // These probabilities are far below 0.001.
        .number("p-value", |(_, early)| if early.chance > 0.0 { format!("{:.0e}", early.chance) } else { "0".into() })
        .build()
}

/// Tabulates the lag percentiles measured by polling.
fn polled_lags(runs: &[&PollingResults]) -> Table {
    let caption = "Time in ms from the acknowledgement until 50%, 95% and 99% of the writes were on every follower, based \
                   on polling.";
    Table::of(caption, runs)
        .number("W", |polls| polls.quorum)
        .number("50%", |polls| maybe(polls.lag_estimates.first(), polled_lag))
        .number("95%", |polls| maybe(polls.lag_estimates.get(1), polled_lag))
        .number("99%", |polls| maybe(polls.lag_estimates.get(2), polled_lag))
        .build()
}

fn polled_lag(polls: &LagEstimate) -> String {
    match (polls.bounds_ms.lower, polls.bounds_ms.upper) {
        (Some(lower), Some(upper)) => bounds(Bounds { lower, upper }, |ms| fixed(ms, 1)),
        (Some(lower), None) => format!("at least {}", fixed(lower, 1)),
        (None, _) => "never".to_owned(),
    }
}
