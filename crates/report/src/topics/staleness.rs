//! The staleness of reads from followers.

use super::lag;
use crate::ReportError;
use crate::charts::Hue;
use crate::charts::shares::{ShareChart, ShareCurve};
use crate::layout::document::{Block, Table};
use crate::layout::number::{bounds, count, fixed, grouped, interval, maybe, share};
use crate::model::{FollowerOrder, Report, RunReport};
use crate::prose::several_runs::{evenly, first_and_last};
use crate::topics::topic::{Blocks, Chapter, Finding, Page, Topic};
use labctl_metrics::{
    Basis, Bounds, CurvePoint, ModelLatency, Need, Probability, ReadStaleness, Reader, SeenAt, StaleAtAck, Staleness,
    Visibility, VisibleAfter, can_be_replaced,
};

/// Maximum number of quorums plotted.
const MAX_CURVES: usize = 8;

pub(super) const TOPIC: Topic = Topic {
    file: Some("staleness.png"),
    needs: &[Need::Arrivals],
    finding: Finding::Always(|report| finding(&report.runs)),
    main_results: |report| main_results(&report.runs),
    ..Topic::new("staleness", "Stale reads", Chapter::Reads, blocks)
};

fn blocks(report: &Report, page: &mut Page<'_>) -> Blocks {
    let runs = &report.runs;
    let mut blocks = vec![figure(runs, page)?, Block::Table(kinds(runs))];
    blocks.extend(named_times(runs).map(Block::Table));
    blocks.push(Block::Table(replicas(runs)));
    let promise = "If a read queries R followers and R + W > N, at least one of them has received the write.";
    let limit = " However, these followers apply writes in arrival order, so an older write may have overwritten it, and no \
         R guarantees a fresh read.";
    let can_be_replaced =
        report.ordering() == FollowerOrder::Arrival && runs.iter().any(|run| can_be_replaced(&run.manifest));
    blocks.push(Block::paragraph(format!("{promise}{}", if can_be_replaced { limit } else { "" })));
    blocks.extend(latencies(runs).and_then(|table| Block::details("Modelled read and write latency", table)));
    Ok(blocks)
}

/// Formats the probabilities that a read from one follower misses a just-acknowledged write, and that it is stale.
fn at_ack(run: &RunReport) -> Option<(String, Option<String>)> {
    let at_ack = run.staleness()?.at_ack.first()?;
    Some((bounds(at_ack.misses_write?, share), at_ack.returns_older.map(|older| bounds(older, share))))
}

fn finding(runs: &[RunReport]) -> String {
    let read = "Estimated share of follower reads at the moment of acknowledgement that";
    match first_and_last(runs, at_ack).as_slice() {
        [] => "No acknowledged write has known arrival times at the followers, so staleness is unknown".to_owned(),
        [(quorum, (missed, older))] => {
            let older = older.as_ref().map(|older| format!(" (stale: {older})")).unwrap_or_default();
            format!("{read} miss the write: {missed} at W = {quorum}{older}")
        }
        [(first, (_, Some(low))), .., (last, (_, Some(high)))] => {
            format!("{read} are stale: {low} at W = {first}, {high} at W = {last}")
        }
        [(first, (low, _)), .., (last, (high, _))] => {
            format!("{read} miss the write: {low} at W = {first}, {high} at W = {last}")
        }
    }
}

fn main_results(runs: &[RunReport]) -> Option<String> {
    let describe = |(quorum, (missed, older)): (u32, (String, Option<String>))| {
        let older = older.map(|older| format!(" and been stale in {older}")).unwrap_or_default();
        format!("missed the write in {missed} of cases{older} at W = {quorum}")
    };
    let describe = first_and_last(runs, at_ack).into_iter().map(describe).collect::<Vec<_>>().join(", ");
    (!describe.is_empty())
        .then(|| format!("A read from a random follower at the moment of the acknowledgement would have {describe}."))
}

fn figure(runs: &[RunReport], page: &mut Page<'_>) -> Result<Block, ReportError> {
    let chart = ShareChart {
        x_title: "Time from the acknowledgement to the read (ms)",
        y_title: "Reads that would return the write (%)",
        curves: evenly(runs, MAX_CURVES).into_iter().filter_map(curve).collect(),
    };
    let readers = maybe(all_reads(runs).next(), |(_, read)| describe_read(read, runs));
    let (source, from) = if runs.iter().any(|run| run.is_outside) {
        (
            "Solid lines are estimated by polling; the true probability is between the two lines of each W.",
            "Solid: lower and upper bounds from polling.",
        )
    } else {
        (
            "Solid lines are estimated from the arrival times in the replication trace, not from actual reads. If the \
             trace gives only a lower and an upper bound for some W, both bounds are drawn.",
            "Solid: from the trace.",
        )
    };
    let dashed = if known(runs).any(|result| result.basis.is_some()) { " Dashed: predicted." } else { "" };
    let reading = format!(
        "The probability that a read from {readers} returns a write, by time since its acknowledgement. Each write \
         is considered in isolation (t-visibility; P. Bailis et al., VLDB 2012). {source}{dashed}{}",
        basis(runs)
    );
    let subtitle = format!("Probability that a read from {readers} returns a write. {from}{dashed}");
    page.figure(reading, &subtitle, numbers(runs), |title| chart.lines(title))
}

/// Plots the probability that a read returns a write, at one W.
fn curve(run: &RunReport) -> Option<ShareCurve> {
    let curve = &run.staleness()?.curve;
    let points = |points: &[CurvePoint]| points.iter().map(|point| (point.ms, point.seen)).collect();
    Some(ShareCurve {
        name: format!("W = {}", run.quorum),
        hue: Hue::of_quorum(run.quorum),
        solid: [points(&curve.from_trace), points(&curve.at_latest)],
        dashed: points(&curve.predicted),
    })
}

/// Describes the followers that a read queries, as in `one random follower`.
fn describe_read(read: &ReadStaleness, runs: &[RunReport]) -> String {
    let followers = runs.first().map_or(0, RunReport::followers);
    match (read.reader, read.replicas) {
        (Reader::Random, 1) => "one random follower".to_owned(),
        (Reader::Random, replicas) => format!("{replicas} random followers"),
        (Reader::First, 1) => format!("the first of {followers} followers to respond"),
        (Reader::First, replicas) => format!("the first {replicas} of {followers} followers to respond"),
    }
}

/// Describes the method of prediction.
fn basis(runs: &[RunReport]) -> String {
    let bases: Vec<Basis> = known(runs).filter_map(|result| result.basis).collect();
    let trials = bases.iter().filter_map(|basis| match basis {
        Basis::ClosedForm => None,
        Basis::MonteCarlo { trials } => Some(u64::from(*trials)),
    });
    match (bases.first(), trials.min()) {
        (None, _) => String::new(),
        (Some(_), None) => " The prediction is exact for these delays, assuming no overhead.".to_owned(),
        (Some(_), Some(trials)) => format!(
            " The prediction simulates that paper's model of write, acknowledgement, read and response delays (WARS) \
             with {} per quorum, assuming no overhead.",
            count(trials, "trial")
        ),
    }
}

/// Returns the staleness of each run for which it is known.
fn known(runs: &[RunReport]) -> impl Iterator<Item = &Staleness> {
    runs.iter().filter_map(|run| run.staleness())
}

/// Returns each run paired with each kind of read that was analysed for it.
fn all_reads(runs: &[RunReport]) -> impl Iterator<Item = (&Staleness, &ReadStaleness)> {
    known(runs).flat_map(|staleness| staleness.reads.iter().map(move |read| (staleness, read)))
}

/// Returns the columns needed to distinguish the kinds of read, and a function that fills them.
fn kind_columns(runs: &[RunReport]) -> (Vec<&'static str>, impl Fn(&Staleness, &ReadStaleness) -> Vec<String>) {
    let has = |condition: fn(&ReadStaleness) -> bool| all_reads(runs).any(|(_, read)| condition(read));
    let has_replicas = has(|read| read.replicas > 1);
    let has_readers = has(|read| read.reader == Reader::First) && has(|read| read.reader == Reader::Random);
    let cells = move |staleness: &Staleness, read: &ReadStaleness| {
        let asked = match read.reader {
            Reader::Random => "R random",
            Reader::First => "all, first R",
        };
        let mut cells = vec![staleness.quorum.to_string()];
        cells.extend(has_replicas.then(|| read.replicas.to_string()));
        cells.extend(has_readers.then(|| asked.to_owned()));
        cells
    };
    let names = [Some("W"), has_replicas.then_some("R"), has_readers.then_some("queried")];
    (names.into_iter().flatten().collect(), cells)
}

/// Tabulates measured and predicted staleness for each kind of read.
fn kinds(runs: &[RunReport]) -> Table {
    let (names, cells) = kind_columns(runs);
    let lag_of = |quorum: u32| runs.iter().find(|run| run.quorum == quorum).and_then(|run| run.lag());
    let row = |(staleness, read): (&Staleness, &ReadStaleness)| {
        let predicted = read.predicted.as_ref();
        let mut row = cells(staleness, read);
        row.push(grouped(staleness.n));
        row.push(stale_at_ack(read));
        row.push(maybe(predicted, |result| share(result.stale_at_ack.value)));
        for result in
            [(|result: &Visibility| result.p99) as fn(&Visibility) -> Option<VisibleAfter>, |result| result.p999]
        {
            row.push(visible_after(read.from_trace.as_ref(), read.at_latest.as_ref(), result));
            row.push(predicted_after(predicted, result));
        }
        let lag = lag_of(staleness.quorum);
        row.extend([maybe(lag, lag::mean), maybe(lag, lag::predicted_mean)]);
        row
    };
    let readers = if names.contains(&"queried") {
        " Queried: either R random followers, or all N with the first R responses used, as in Dynamo."
    } else {
        ""
    };
    let intervals = |result: &ReadStaleness| {
        result.from_trace.as_ref().is_some_and(|result| result.stale_at_ack.interval.lower.is_some())
    };
    let is_dependent = all_reads(runs).any(|(_, read)| read.dependence.is_some_and(|result| result.is_dependent));
    let has_intervals = all_reads(runs).any(|(_, read)| intervals(read));
    Table::new(format!(
        "Missed at ack: reads at the moment of acknowledgement that would miss the write{}. Visible after: the time \
         in ms until 99% or 99.9% of reads would return it. These estimates require 400 and 4,000 arrivals of a write \
         at a follower, respectively. With fewer arrivals, only a lower bound is available{}. Lag: the mean time in \
         ms until the last follower has the write.{readers}",
        if has_intervals {
            ", with a 95% confidence interval"
        } else {
            " (determined by W, so there is no confidence interval)"
        },
        if is_dependent { ", and no bound is given where writes are correlated" } else { "" }
    ))
    .numbers(&names)
    .numbers(&["n", "missed at ack", "missed, predicted", "99% visible after", "99%, predicted"])
    .numbers(&["99.9% visible after", "99.9%, predicted", "lag", "lag, predicted"])
    .rows(all_reads(runs).map(row))
}

/// Formats the bounds of the time until the percentile `p` of reads returns a write, or `never` if it is not reached.
pub fn visible_after(
    visibility: Option<&Visibility>,
    at_latest: Option<&Visibility>,
    p: fn(&Visibility) -> Option<VisibleAfter>,
) -> String {
    let time = |visibility: &Visibility| p(visibility).map_or_else(|| "never".to_owned(), time_of);
    up_to(maybe(visibility, time), at_latest.map(time))
}

/// Formats a range, or one value if both ends are equal.
fn up_to(earliest: String, latest: Option<String>) -> String {
    match latest {
        // A value formatted as "at least ..." cannot be the start of a range.
        Some(latest) if latest != earliest && !earliest.starts_with(AT_LEAST) => format!("{earliest} to {latest}"),
        _ => earliest,
    }
}

/// Formats a predicted visibility time with its simulation error.
fn predicted_after(visibility: Option<&Visibility>, p: fn(&Visibility) -> Option<VisibleAfter>) -> String {
    let time = visible_after(visibility, None, p);
    let ends = visibility.and_then(p).and_then(|after| after.interval_ms.lower.zip(after.interval_ms.upper));
    let ends = ends.map(|(lower, upper)| (fixed(lower, 1), fixed(upper, 1))).filter(|(lower, upper)| lower != upper);
    ends.map_or(time.clone(), |(lower, upper)| format!("{time} ({lower} to {upper})"))
}

const AT_LEAST: &str = "at least";

/// Formats a time, or its lower bound if the time is unknown.
fn time_of(after: VisibleAfter) -> String {
    let at_least = maybe(after.interval_ms.lower, |lower| format!("{AT_LEAST} {}", fixed(lower, 1)));
    after.ms.map_or(at_least, |ms| fixed(ms, 1))
}

/// Reads at the acknowledgement that would miss the write.
fn stale_at_ack(read: &ReadStaleness) -> String {
    let chance = |visibility: &Visibility| with_interval(visibility.stale_at_ack);
    up_to(maybe(read.from_trace.as_ref(), chance), read.at_latest.as_ref().map(chance))
}

/// Formats a probability with its confidence interval, unless the interval has zero width.
fn with_interval(chance: Probability) -> String {
    // This also covers an interval with no bounds.
    if chance.interval.lower.map(share) == chance.interval.upper.map(share) {
        return share(chance.value);
    }
    format!("{} ({})", share(chance.value), interval(chance.interval, share))
}

fn numbers(runs: &[RunReport]) -> Table {
    let time = |after: Option<VisibleAfter>| {
        maybe(after, |after| {
            let range = interval(after.interval_ms, |end| fixed(end, 1));
            if after.ms.is_some() { format!("{} ({range})", time_of(after)) } else { time_of(after) }
        })
    };
    let row = |staleness: &Staleness| {
        let read = staleness.reads.first();
        let mut row = vec![staleness.quorum.to_string(), grouped(staleness.n)];
        row.push(maybe(read, stale_at_ack));
        let result = |p: fn(&Visibility) -> Option<VisibleAfter>| {
            let read = read.filter(|read| read.from_trace.is_some());
            maybe(read, |read| match &read.at_latest {
                None => time(read.from_trace.as_ref().and_then(p)),
                latest => visible_after(read.from_trace.as_ref(), latest.as_ref(), p),
            })
        };
        row.extend([
            result(|result| result.p50),
            result(|result| result.p90),
            result(|result| result.p99),
            result(|result| result.p999),
        ]);
        row
    };
    let bounded = if runs.iter().any(|run| run.is_outside) {
        "as ranges based on polling"
    } else {
        "with 95% confidence intervals unless the trace gives only bounds or writes are correlated"
    };
    Table::new(format!(
        "Time in ms after the acknowledgement until the given percentage of reads would return the write, {bounded}."
    ))
    .numbers(&["W", "n", "missed at ack", "50%", "90%", "99%", "99.9%"])
    .rows(known(runs).map(row))
}

/// Tabulates visibility at the times configured in the experiment.
fn named_times(runs: &[RunReport]) -> Option<Table> {
    let time = |at: &SeenAt| format!("{} ms", fixed(at.at_ms, 1).trim_end_matches(".0"));
    let times: Vec<String> = known(runs).next()?.reads.first()?.at.iter().map(time).collect();
    if times.is_empty() {
        return None;
    }
    let (names, cells) = kind_columns(runs);
    let cell = |at: &SeenAt| {
        let lower = at.at_latest.or(at.from_trace);
        let chances = at.from_trace.zip(lower).map(|(from, latest)| Bounds { lower: latest.value, upper: from.value });
        with_prediction(chances, at.predicted)
    };
    let row = |(staleness, read): (&Staleness, &ReadStaleness)| {
        cells(staleness, read).into_iter().chain(read.at.iter().map(cell)).collect()
    };
    let table = Table::new(
        "Reads that would return the write at each time after its acknowledgement, with the prediction \
            in parentheses.",
    )
    .numbers(&names)
    .numbers(&times)
    .rows(all_reads(runs).map(row));
    Some(table)
}

/// Formats an estimated probability with the prediction in parentheses.
fn with_prediction(from_trace: Option<Bounds<f64>>, predicted: Option<Probability>) -> String {
    let from_trace = maybe(from_trace, |chance| bounds(chance, share));
    format!("{from_trace} ({})", maybe(predicted, |chance| share(chance.value)))
}

/// Stale reads at the acknowledgement, by R.
fn replicas(runs: &[RunReport]) -> Table {
    let is_replayed = known(runs).any(|result| result.at_ack.iter().any(|at| at.returns_older.is_some()));
    let columns = |at: &StaleAtAck| {
        let older = is_replayed.then(|| format!("stale, R = {}", at.replicas));
        [Some(format!("missed, R = {}", at.replicas)), older].into_iter().flatten()
    };
    // Some runs may have fewer followers than others.
    let widest =
        known(runs).map(|result| result.at_ack.as_slice()).max_by_key(|at_ack| at_ack.len()).unwrap_or_default();
    let row = |staleness: &Staleness| {
        let cells = widest.iter().flat_map(|column| {
            let at = staleness.at_ack.iter().find(|at| at.replicas == column.replicas);
            let older = is_replayed.then(|| maybe(at.and_then(|at| at.returns_older), |older| bounds(older, share)));
            [Some(maybe(at, |at| with_prediction(at.misses_write, at.predicted))), older]
        });
        [staleness.quorum.to_string()].into_iter().chain(cells.flatten()).collect()
    };
    Table::new(
        "Reads from R random followers at the moment of acknowledgement. A read misses the write if it has not \
         arrived at any follower queried (prediction in parentheses). A read is stale if every follower queried \
         returns an older version or no value. Missed and stale reads differ because a newer write can arrive early \
         and an older write can arrive late. Killed followers count as empty, and unreachable followers are \
         excluded.",
    )
    .numbers(&["W"])
    .numbers(&widest.iter().flat_map(columns).collect::<Vec<_>>())
    .rows(known(runs).map(row))
}

/// Tabulates the modelled latency of reads and writes, if reads have a delay.
fn latencies(runs: &[RunReport]) -> Option<Table> {
    let first = known(runs).next()?;
    first.reads.first()?.latency?;
    let cells = |latency: ModelLatency| {
        [latency.median_ms, latency.p99_ms, latency.p999_ms].map(|result| maybe(result, |ms| fixed(ms, 2)))
    };
    let row = |name: String, latency: ModelLatency| [name].into_iter().chain(cells(latency)).collect();
    let writes =
        known(runs).filter_map(|result| Some(row(format!("write, W = {}", result.quorum), result.write_latency?)));
    let reads = first.reads.iter();
    let reads = reads.filter_map(|read| Some(row(format!("read from {}", describe_read(read, runs)), read.latency?)));
    Some(
        Table::new("Modelled latency in ms, excluding overhead.")
            .text(&["operation"])
            .numbers(&["median", "p99", "p99.9"])
            .rows(writes.chain(reads)),
    )
}
