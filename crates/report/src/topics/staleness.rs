//! How stale reads from followers are.

use super::lag;
use crate::ReportError;
use crate::charts::Hue;
use crate::charts::shares::{ShareChart, ShareCurve};
use crate::document::{Block, Table};
use crate::model::{Report, RunReport};
use crate::number::{bounds, count, fixed, grouped, interval, maybe, share};
use crate::several_runs::{evenly, first_and_last};
use crate::topic::{Blocks, Chapter, Finding, Page, Topic};
use labctl_metrics::{
    Basis, Bounds, Chance, CurvePoint, ModelLatency, Need, ReadStaleness, Reader, SeenAt, StaleAtAck, Staleness,
    Visibility, VisibleAfter, can_be_replaced,
};

/// Most quorums that have a curve.
const MAX_CURVES: usize = 8;

pub(super) const TOPIC: Topic = Topic {
    file: Some("staleness.png"),
    needs: &[Need::Arrivals],
    finding: Finding::Always(|report| finding(&report.runs)),
    answer: |report| answer(&report.runs),
    ..Topic::new("staleness", "Stale reads", Chapter::Reads, blocks)
};

fn blocks(report: &Report, page: &mut Page<'_>) -> Blocks {
    let runs = &report.runs;
    let mut blocks = vec![figure(runs, page)?, Block::Table(kinds(runs))];
    blocks.extend(named_times(runs).map(Block::Table));
    blocks.push(Block::Table(replicas(runs)));
    // What R + W > N does and does not promise.
    let promise = "If a read queries R followers and R + W > N, at least one of them has received the write.";
    let limit = " However, these followers apply writes in arrival order, so an older write may have overwritten it, and no \
         R guarantees a fresh read.";
    let can_be_replaced = runs.iter().any(|run| can_be_replaced(&run.manifest));
    blocks.push(Block::paragraph(format!("{promise}{}", if can_be_replaced { limit } else { "" })));
    blocks.extend(latencies(runs).and_then(|table| Block::details("Modelled read and write latency", table)));
    Ok(blocks)
}

/// Reads from one follower at the acknowledgement that would miss the write, and that would return something older.
fn at_ack(run: &RunReport) -> Option<(String, Option<String>)> {
    let at_ack = run.staleness()?.at_ack.first()?;
    Some((bounds(at_ack.misses_write?, share), at_ack.returns_older.map(|older| bounds(older, share))))
}

/// How stale reads at the acknowledgement would have been.
fn finding(runs: &[RunReport]) -> String {
    let read = "Estimated share of follower reads at the moment of acknowledgement that";
    match first_and_last(runs, at_ack).as_slice() {
        [] => "No acknowledged write could be traced to the followers, so staleness is unknown".to_owned(),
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

fn answer(runs: &[RunReport]) -> Option<String> {
    let told = |(quorum, (missed, older)): (u32, (String, Option<String>))| {
        let older = older.map(|older| format!(" and been stale in {older}")).unwrap_or_default();
        format!("missed the write in {missed} of cases{older} at W = {quorum}")
    };
    let told = first_and_last(runs, at_ack).into_iter().map(told).collect::<Vec<_>>().join(", ");
    (!told.is_empty())
        .then(|| format!("A read from a random follower at the moment of the acknowledgement would have {told}."))
}

fn figure(runs: &[RunReport], page: &mut Page<'_>) -> Result<Block, ReportError> {
    let chart = ShareChart {
        x_title: "Time from the acknowledgement to the read (ms)",
        y_title: "Reads that would return the write (%)",
        curves: evenly(runs, MAX_CURVES).into_iter().filter_map(curve).collect(),
    };
    let readers = maybe(all_reads(runs).next(), |(_, read)| reader_in_words(read, runs));
    let (source, from) = if runs.iter().any(|run| run.is_outside) {
        (
            "Solid lines are estimated by polling; the true probability is between the two lines of each W.",
            "Solid: lower and upper bounds from polling.",
        )
    } else {
        (
            "Solid lines are estimated from the trace, not from actual reads. A W has two lines if the trace gives \
             only bounds.",
            "Solid: from the trace.",
        )
    };
    let dashed = if told(runs).any(|of| of.basis.is_some()) { " Dashed: predicted." } else { "" };
    let reading = format!(
        "The probability that a read from {readers} returns a write, by time since its acknowledgement. Each write \
         is considered in isolation (t-visibility; P. Bailis et al., VLDB 2012). {source}{dashed}{}",
        basis(runs)
    );
    let subtitle = format!("Probability that a read from {readers} returns a write. {from}{dashed}");
    page.figure(reading, &subtitle, numbers(runs), |title| chart.lines(title))
}

/// The chance that a read returns a write, at one W.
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

/// `one random follower`, `the first 2 of 3 followers that answer`.
fn reader_in_words(read: &ReadStaleness, runs: &[RunReport]) -> String {
    let followers = runs.first().map_or(0, RunReport::followers);
    match (read.reader, read.replicas) {
        (Reader::Random, 1) => "one random follower".to_owned(),
        (Reader::Random, replicas) => format!("{replicas} random followers"),
        (Reader::First, 1) => format!("the first of {followers} followers to respond"),
        (Reader::First, replicas) => format!("the first {replicas} of {followers} followers to respond"),
    }
}

/// Where predictions come from.
fn basis(runs: &[RunReport]) -> String {
    let bases: Vec<Basis> = told(runs).filter_map(|of| of.basis).collect();
    let trials = bases.iter().filter_map(|basis| match basis {
        Basis::ClosedForm => None,
        Basis::MonteCarlo { trials } => Some(u64::from(*trials)),
    });
    match (bases.first(), trials.min()) {
        (None, _) => String::new(),
        (Some(_), None) => " The prediction is exact for these delays, assuming no overhead.".to_owned(),
        (Some(_), Some(trials)) => format!(
            " The prediction simulates the WARS model of that paper with {} per quorum, assuming no overhead.",
            count(trials, "trial")
        ),
    }
}

/// The staleness of each run that tells it.
fn told(runs: &[RunReport]) -> impl Iterator<Item = &Staleness> {
    runs.iter().filter_map(|run| run.staleness())
}

/// Every kind of read of every run, with the run.
fn all_reads(runs: &[RunReport]) -> impl Iterator<Item = (&Staleness, &ReadStaleness)> {
    told(runs).flat_map(|staleness| staleness.reads.iter().map(move |read| (staleness, read)))
}

/// Columns that tell kinds of reads apart, where there are several, and their cells.
fn kind_columns(runs: &[RunReport]) -> (Vec<&'static str>, impl Fn(&Staleness, &ReadStaleness) -> Vec<String>) {
    let has = |is: fn(&ReadStaleness) -> bool| all_reads(runs).any(|(_, read)| is(read));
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

/// Measured beside predicted, for each kind of read.
fn kinds(runs: &[RunReport]) -> Table {
    let (names, cells) = kind_columns(runs);
    let lag_of = |quorum: u32| runs.iter().find(|run| run.quorum == quorum).and_then(|run| run.lag());
    let row = |(staleness, read): (&Staleness, &ReadStaleness)| {
        let predicted = read.predicted.as_ref();
        let mut row = cells(staleness, read);
        row.push(grouped(staleness.n));
        row.push(stale_at_ack(read));
        row.push(maybe(predicted, |of| share(of.stale_at_ack.value)));
        for of in [(|of: &Visibility| of.p99) as fn(&Visibility) -> Option<VisibleAfter>, |of| of.p999] {
            row.push(after(read.from_trace.as_ref(), read.at_latest.as_ref(), of));
            row.push(predicted_after(predicted, of));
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
    let intervals =
        |of: &ReadStaleness| of.from_trace.as_ref().is_some_and(|of| of.stale_at_ack.interval.lower.is_some());
    let is_dependent = all_reads(runs).any(|(_, read)| read.dependence.is_some_and(|of| of.is_dependent));
    let has_intervals = all_reads(runs).any(|(_, read)| intervals(read));
    Table::new(format!(
        "Missed at ack: reads at the moment of acknowledgement that would miss the write{}. Visible after: the time \
         in ms until 99% or 99.9% of reads would return it. With fewer than 400 or 4,000 arrivals \
         respectively, only a lower bound is available{}. Lag: the mean time in ms until the last follower has \
         the write.{readers}",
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

/// When the share `p` of reads would return the write, from the earliest to the latest it may be; `never`
/// if there are data and that share is never reached.
pub fn after(
    of: Option<&Visibility>,
    at_latest: Option<&Visibility>,
    p: fn(&Visibility) -> Option<VisibleAfter>,
) -> String {
    let time = |of: &Visibility| p(of).map_or_else(|| "never".to_owned(), time_of);
    up_to(maybe(of, time), at_latest.map(time))
}

/// A figure at the earliest, and at the latest if that is another.
fn up_to(earliest: String, latest: Option<String>) -> String {
    match latest {
        // What a time is at least has no upper end.
        Some(latest) if latest != earliest && !earliest.starts_with(AT_LEAST) => format!("{earliest} to {latest}"),
        _ => earliest,
    }
}

/// The same by theory, with the interval that a simulation leaves.
fn predicted_after(of: Option<&Visibility>, p: fn(&Visibility) -> Option<VisibleAfter>) -> String {
    let time = after(of, None, p);
    let ends = of.and_then(p).and_then(|after| after.interval_ms.lower.zip(after.interval_ms.upper));
    let ends = ends.map(|(lower, upper)| (fixed(lower, 1), fixed(upper, 1))).filter(|(lower, upper)| lower != upper);
    ends.map_or(time.clone(), |(lower, upper)| format!("{time} ({lower} to {upper})"))
}

const AT_LEAST: &str = "at least";

/// A time, or what it is at least.
fn time_of(after: VisibleAfter) -> String {
    let at_least = maybe(after.interval_ms.lower, |lower| format!("{AT_LEAST} {}", fixed(lower, 1)));
    after.ms.map_or(at_least, |ms| fixed(ms, 1))
}

/// Reads at the acknowledgement that would miss the write.
fn stale_at_ack(read: &ReadStaleness) -> String {
    let chance = |of: &Visibility| with_interval(of.stale_at_ack);
    up_to(maybe(read.from_trace.as_ref(), chance), read.at_latest.as_ref().map(chance))
}

/// A chance with its interval, where that has a width.
fn with_interval(chance: Chance) -> String {
    // Equal, too, if there is neither.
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
        let of = |p: fn(&Visibility) -> Option<VisibleAfter>| {
            let read = read.filter(|read| read.from_trace.is_some());
            maybe(read, |read| match &read.at_latest {
                None => time(read.from_trace.as_ref().and_then(p)),
                latest => after(read.from_trace.as_ref(), latest.as_ref(), p),
            })
        };
        row.extend([of(|of| of.p50), of(|of| of.p90), of(|of| of.p99), of(|of| of.p999)]);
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
    .rows(told(runs).map(row))
}

/// The chance at the times that the experiment names.
fn named_times(runs: &[RunReport]) -> Option<Table> {
    let time = |at: &SeenAt| format!("{} ms", fixed(at.at_ms, 1).trim_end_matches(".0"));
    let times: Vec<String> = told(runs).next()?.reads.first()?.at.iter().map(time).collect();
    if times.is_empty() {
        return None;
    }
    let (names, cells) = kind_columns(runs);
    let cell = |at: &SeenAt| {
        let lower = at.at_latest.or(at.from_trace);
        let chances = at.from_trace.zip(lower).map(|(from, latest)| Bounds { lower: latest.value, upper: from.value });
        beside(chances, at.predicted)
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

/// A measured and a predicted chance.
fn beside(from_trace: Option<Bounds<f64>>, predicted: Option<Chance>) -> String {
    let from_trace = maybe(from_trace, |chance| bounds(chance, share));
    format!("{from_trace} ({})", maybe(predicted, |chance| share(chance.value)))
}

/// Stale reads at the acknowledgement, by R.
fn replicas(runs: &[RunReport]) -> Table {
    let is_replayed = told(runs).any(|of| of.at_ack.iter().any(|at| at.returns_older.is_some()));
    let columns = |at: &StaleAtAck| {
        let older = is_replayed.then(|| format!("stale, R = {}", at.replicas));
        [Some(format!("missed, R = {}", at.replicas)), older].into_iter().flatten()
    };
    // Runs may have fewer followers than others.
    let most = told(runs).map(|of| of.at_ack.as_slice()).max_by_key(|at_ack| at_ack.len()).unwrap_or_default();
    let row = |staleness: &Staleness| {
        let cells = most.iter().flat_map(|column| {
            let at = staleness.at_ack.iter().find(|at| at.replicas == column.replicas);
            let older = is_replayed.then(|| maybe(at.and_then(|at| at.returns_older), |older| bounds(older, share)));
            [Some(maybe(at, |at| beside(at.misses_write, at.predicted))), older]
        });
        [staleness.quorum.to_string()].into_iter().chain(cells.flatten()).collect()
    };
    Table::new(
        "Reads from R random followers at the moment of acknowledgement. A read misses the write if it has not \
         arrived at any follower queried (prediction in parentheses). A read is stale if every follower \
         queried returns an older version or no value. The two differ because a newer write can arrive early \
         and an older write can arrive late. Killed followers count as empty, and unreachable followers are \
         excluded.",
    )
    .numbers(&["W"])
    .numbers(&most.iter().flat_map(columns).collect::<Vec<_>>())
    .rows(told(runs).map(row))
}

/// What reads and writes take by the model, where it was simulated and reads take time.
fn latencies(runs: &[RunReport]) -> Option<Table> {
    let first = told(runs).next()?;
    first.reads.first()?.latency?;
    let cells = |latency: ModelLatency| {
        [latency.median_ms, latency.p99_ms, latency.p999_ms].map(|of| maybe(of, |ms| fixed(ms, 2)))
    };
    let row = |name: String, latency: ModelLatency| [name].into_iter().chain(cells(latency)).collect();
    let writes = told(runs).filter_map(|of| Some(row(format!("write, W = {}", of.quorum), of.write_latency?)));
    let reads = first.reads.iter();
    let reads = reads.filter_map(|read| Some(row(format!("read from {}", reader_in_words(read, runs)), read.latency?)));
    Some(
        Table::new("Modelled latency in ms, excluding overhead.")
            .text(&["operation"])
            .numbers(&["median", "p99", "p99.9"])
            .rows(writes.chain(reads)),
    )
}
