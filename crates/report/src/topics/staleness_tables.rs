//! Tables of the time until a write is visible. Their rows are kinds of read, so they are not tables of per-run metrics.

use labctl_metrics::{
    Bounds, ModelLatency, Probability, ReadStaleness, Reader, RunAnalysis, SeenAt, Staleness, Visibility, VisibleAfter,
};
use labctl_text::grouped;

use crate::layout::document::{Table, TableBuilder};
use crate::layout::number::{bounds, fixed, interval, maybe, share, short_ms};

/// Selects one percentile of the time until a write is visible.
type Percentile = fn(&Visibility) -> Option<VisibleAfter>;

const P50: (&str, Percentile) = ("50%", |visibility| visibility.p50);
const P90: (&str, Percentile) = ("90%", |visibility| visibility.p90);
const P99: (&str, Percentile) = ("99%", |visibility| visibility.p99);
const P999: (&str, Percentile) = ("99.9%", |visibility| visibility.p999);

/// Returns the staleness of each run for which it is known.
pub(super) fn known(runs: &[RunAnalysis]) -> impl Iterator<Item = &Staleness> {
    runs.iter().filter_map(|run| run.staleness())
}

/// Returns each run paired with each kind of read that was analysed for it.
pub(super) fn all_reads(runs: &[RunAnalysis]) -> impl Iterator<Item = (&Staleness, &ReadStaleness)> {
    known(runs).flat_map(|staleness| staleness.reads.iter().map(move |read| (staleness, read)))
}

/// Describes the followers that a read queries, as in `one random follower`.
pub(super) fn describe_read(read: &ReadStaleness, runs: &[RunAnalysis]) -> String {
    let followers = runs.first().map_or(0, RunAnalysis::followers);
    match (read.reader, read.replicas) {
        (Reader::Random, 1) => "one random follower".to_owned(),
        (Reader::Random, replicas) => format!("{replicas} random followers"),
        (Reader::First, 1) => format!("the first of {followers} followers to respond"),
        (Reader::First, replicas) => format!("the first {replicas} of {followers} followers to respond"),
    }
}

fn has_both_readers(runs: &[RunAnalysis]) -> bool {
    [Reader::First, Reader::Random].iter().all(|reader| all_reads(runs).any(|(_, read)| read.reader == *reader))
}

/// Starts a table with one row per kind of read. Its first columns identify the kind, as far as the kinds differ.
fn table_of_kinds<'a>(caption: &str, runs: &'a [RunAnalysis]) -> TableBuilder<(&'a Staleness, &'a ReadStaleness)> {
    let mut table = Table::of(caption, all_reads(runs)).number("W", |(staleness, _)| staleness.quorum);
    if all_reads(runs).any(|(_, read)| read.replicas > 1) {
        table = table.number("R", |(_, read)| read.replicas);
    }
    if has_both_readers(runs) {
        table = table.number("queried", |(_, read)| match read.reader {
            Reader::Random => "R random",
            Reader::First => "all, first R",
        });
    }
    table
}

/// Tabulates measured and predicted staleness for each kind of read.
pub(super) fn kinds(runs: &[RunAnalysis]) -> Table {
    let readers = if has_both_readers(runs) {
        " Queried: either R random followers, or all N with the first R responses used, as in Dynamo."
    } else {
        ""
    };
    let is_dependent = all_reads(runs).any(|(_, read)| read.dependence.is_some_and(|result| result.is_dependent));
    let has_intervals = all_reads(runs).any(|(_, read)| has_interval(read));
    let caption = format!(
        "Missed at ack: reads at the moment of acknowledgement that would miss the write{}. Visible after: the time \
         in ms until 99% or 99.9% of reads would return it. These estimates require 400 and 4,000 arrivals of a write \
         at a follower, respectively. With fewer arrivals, only a lower bound is available{}.{readers}",
        if has_intervals {
            ", with a 95% confidence interval"
        } else if runs.iter().any(RunAnalysis::is_append_log) {
            ""
        } else {
            " (determined by W, so there is no confidence interval)"
        },
        if is_dependent { ", and no bound is given where writes are correlated" } else { "" }
    );
    let mut table = table_of_kinds(&caption, runs)
        .number("n", |(staleness, _)| grouped(staleness.n))
        .number("missed at ack", |(_, read)| stale_at_ack(read))
        .number("missed, predicted", |(_, read)| maybe(read.predicted.as_ref(), |it| share(it.stale_at_ack.value)));
    for (name, percentile) in [P99, P999] {
        table = table
            .number(&format!("{name} visible after"), |(_, read)| measured_after(read, percentile))
            .number(&format!("{name}, predicted"), |(_, read)| predicted_after(read.predicted.as_ref(), percentile));
    }
    table.build()
}

fn measured_after(read: &ReadStaleness, percentile: Percentile) -> String {
    visible_after(read.from_trace.as_ref(), read.at_latest.as_ref(), percentile)
}

fn has_interval(read: &ReadStaleness) -> bool {
    read.from_trace.as_ref().is_some_and(|result| result.stale_at_ack.interval.lower.is_some())
}

/// Formats the bounds of the time until the percentile `p` of reads returns a write, or `never` if it is not reached.
pub fn visible_after(
    visibility: Option<&Visibility>,
    at_latest: Option<&Visibility>,
    p: fn(&Visibility) -> Option<VisibleAfter>,
) -> String {
    let earliest = maybe(visibility, |visibility| time_or_never(p(visibility)));
    up_to(earliest, at_latest.map(|visibility| time_or_never(p(visibility))))
}

fn time_or_never(after: Option<VisibleAfter>) -> String {
    after.map_or_else(|| "never".to_owned(), time_of)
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
fn predicted_after(visibility: Option<&Visibility>, p: Percentile) -> String {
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
    let earliest = maybe(read.from_trace.as_ref(), |visibility| with_interval(visibility.stale_at_ack));
    up_to(earliest, read.at_latest.as_ref().map(|visibility| with_interval(visibility.stale_at_ack)))
}

/// Formats a probability with its confidence interval, unless the interval has zero width.
fn with_interval(chance: Probability) -> String {
    // This also covers an interval with no bounds.
    if chance.interval.lower.map(share) == chance.interval.upper.map(share) {
        return share(chance.value);
    }
    format!("{} ({})", share(chance.value), interval(chance.interval, share))
}

pub(super) fn numbers(runs: &[RunAnalysis]) -> Table {
    let bounded = if runs.iter().any(|run| run.is_polled) {
        "as ranges based on polling"
    } else {
        "with 95% confidence intervals unless the trace gives only bounds or writes are correlated"
    };
    let caption = format!(
        "Time in ms after the acknowledgement until the given percentage of reads would return the write, {bounded}."
    );
    let mut table = Table::of(caption, known(runs))
        .number("W", |staleness| staleness.quorum)
        .number("n", |staleness| grouped(staleness.n))
        .number("missed at ack", |staleness| maybe(staleness.reads.first(), stale_at_ack));
    for (name, percentile) in [P50, P90, P99, P999] {
        table =
            table.number(name, |staleness| maybe(staleness.reads.first(), |read| visibility_cell(read, percentile)));
    }
    table.build()
}

fn visibility_cell(read: &ReadStaleness, percentile: Percentile) -> String {
    if read.from_trace.is_some() && read.at_latest.is_some() {
        return measured_after(read, percentile);
    }
    maybe(read.from_trace.as_ref().and_then(percentile), time_with_interval)
}

fn time_with_interval(after: VisibleAfter) -> String {
    let range = interval(after.interval_ms, |end| fixed(end, 1));
    if after.ms.is_some() { format!("{} ({range})", time_of(after)) } else { time_of(after) }
}

/// Tabulates visibility at the times configured in the experiment.
pub(super) fn named_times(runs: &[RunAnalysis]) -> Option<Table> {
    let times = &known(runs).next()?.reads.first()?.at;
    if times.is_empty() {
        return None;
    }
    let caption = "Reads that would return the write at each time after its acknowledgement, with the prediction in \
                   parentheses.";
    let mut table = table_of_kinds(caption, runs);
    for (index, time) in times.iter().enumerate() {
        let heading = format!("{} ms", fixed(time.at_ms, 1).trim_end_matches(".0"));
        table = table.number(&heading, |(_, read)| maybe(read.at.get(index), chance_at));
    }
    Some(table.build())
}

fn chance_at(at: &SeenAt) -> String {
    let lower = at.at_latest.or(at.from_trace);
    let chances = at.from_trace.zip(lower).map(|(from, latest)| Bounds { lower: latest.value, upper: from.value });
    let predicted = maybe(at.predicted, |chance| share(chance.value));
    format!("{} ({predicted})", maybe(chances, |chance| bounds(chance, share)))
}

/// Tabulates the modelled latency of reads and writes, if reads have a delay.
pub(super) fn latencies(runs: &[RunAnalysis]) -> Option<Table> {
    let first = known(runs).next()?;
    first.reads.first()?.latency?;
    let writes = known(runs).filter_map(|it| Some((format!("write, W = {}", it.quorum), it.write_latency?)));
    let reads =
        first.reads.iter().filter_map(|it| Some((format!("read from {}", describe_read(it, runs)), it.latency?)));
    let rows: Vec<(String, ModelLatency)> = writes.chain(reads).collect();
    let table = Table::of("Modelled latency in ms, excluding overhead.", &rows)
        .text("operation", |(operation, _)| operation)
        .number("median", |(_, latency)| maybe(latency.median_ms, short_ms))
        .number("p99", |(_, latency)| maybe(latency.p99_ms, short_ms))
        .number("p99.9", |(_, latency)| maybe(latency.p999_ms, short_ms));
    Some(table.build())
}
