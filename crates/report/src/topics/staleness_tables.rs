//! Tables of the time until a write is visible. Their rows are kinds of read, so they are not tables of per-run metrics.

use labctl_metrics::{
    Bounds, ModelLatency, Probability, ReadStaleness, Reader, RunAnalysis, SeenAt, Staleness, Visibility, VisibleAfter,
};
use labctl_text::grouped;

use crate::layout::document::Table;
use crate::layout::number::{bounds, fixed, interval, maybe, share};

/// Selects one percentile of the time until a write is visible.
type Percentile = fn(&Visibility) -> Option<VisibleAfter>;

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

/// The columns that distinguish the kinds of read.
struct KindColumns {
    has_replicas: bool,
    has_readers: bool,
}

impl KindColumns {
    fn new(runs: &[RunAnalysis]) -> Self {
        let has_replicas = all_reads(runs).any(|(_, read)| read.replicas > 1);
        let has_first = all_reads(runs).any(|(_, read)| read.reader == Reader::First);
        let has_random = all_reads(runs).any(|(_, read)| read.reader == Reader::Random);
        Self { has_replicas, has_readers: has_first && has_random }
    }

    fn headings(&self) -> Vec<&'static str> {
        let mut headings = vec!["W"];
        if self.has_replicas {
            headings.push("R");
        }
        if self.has_readers {
            headings.push("queried");
        }
        headings
    }

    fn cells(&self, staleness: &Staleness, read: &ReadStaleness) -> Vec<String> {
        let mut cells = vec![staleness.quorum.to_string()];
        if self.has_replicas {
            cells.push(read.replicas.to_string());
        }
        if self.has_readers {
            let queried = match read.reader {
                Reader::Random => "R random",
                Reader::First => "all, first R",
            };
            cells.push(queried.to_owned());
        }
        cells
    }
}

/// Tabulates measured and predicted staleness for each kind of read.
pub(super) fn kinds(runs: &[RunAnalysis]) -> Table {
    let columns = KindColumns::new(runs);
    let readers = if columns.has_readers {
        " Queried: either R random followers, or all N with the first R responses used, as in Dynamo."
    } else {
        ""
    };
    let is_dependent = all_reads(runs).any(|(_, read)| read.dependence.is_some_and(|result| result.is_dependent));
    let has_intervals = all_reads(runs).any(|(_, read)| has_interval(read));
    Table::new(format!(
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
    ))
    .numbers(&columns.headings())
    .numbers(&["n", "missed at ack", "missed, predicted", "99% visible after", "99%, predicted"])
    .numbers(&["99.9% visible after", "99.9%, predicted"])
    .rows(all_reads(runs).map(|(staleness, read)| kind_row(&columns, staleness, read)))
}

fn kind_row(columns: &KindColumns, staleness: &Staleness, read: &ReadStaleness) -> Vec<String> {
    let predicted = read.predicted.as_ref();
    let mut row = columns.cells(staleness, read);
    row.push(grouped(staleness.n));
    row.push(stale_at_ack(read));
    row.push(maybe(predicted, |result| share(result.stale_at_ack.value)));
    let percentiles: [Percentile; 2] = [|result| result.p99, |result| result.p999];
    for percentile in percentiles {
        row.push(visible_after(read.from_trace.as_ref(), read.at_latest.as_ref(), percentile));
        row.push(predicted_after(predicted, percentile));
    }
    row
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
    Table::new(format!(
        "Time in ms after the acknowledgement until the given percentage of reads would return the write, {bounded}."
    ))
    .numbers(&["W", "n", "missed at ack", "50%", "90%", "99%", "99.9%"])
    .rows(known(runs).map(visibility_row))
}

fn visibility_row(staleness: &Staleness) -> Vec<String> {
    let read = staleness.reads.first();
    let mut row = vec![staleness.quorum.to_string(), grouped(staleness.n), maybe(read, stale_at_ack)];
    let traced = read.filter(|read| read.from_trace.is_some());
    let percentiles: [Percentile; 4] =
        [|result| result.p50, |result| result.p90, |result| result.p99, |result| result.p999];
    for percentile in percentiles {
        row.push(maybe(traced, |read| visibility_cell(read, percentile)));
    }
    row
}

fn visibility_cell(read: &ReadStaleness, percentile: Percentile) -> String {
    if read.at_latest.is_some() {
        return visible_after(read.from_trace.as_ref(), read.at_latest.as_ref(), percentile);
    }
    maybe(read.from_trace.as_ref().and_then(percentile), time_with_interval)
}

fn time_with_interval(after: VisibleAfter) -> String {
    let range = interval(after.interval_ms, |end| fixed(end, 1));
    if after.ms.is_some() { format!("{} ({range})", time_of(after)) } else { time_of(after) }
}

/// Tabulates visibility at the times configured in the experiment.
pub(super) fn named_times(runs: &[RunAnalysis]) -> Option<Table> {
    let times: Vec<String> = known(runs).next()?.reads.first()?.at.iter().map(time_heading).collect();
    if times.is_empty() {
        return None;
    }
    let columns = KindColumns::new(runs);
    let mut rows = Vec::new();
    for (staleness, read) in all_reads(runs) {
        let mut row = columns.cells(staleness, read);
        row.extend(read.at.iter().map(chance_at));
        rows.push(row);
    }
    let table = Table::new(
        "Reads that would return the write at each time after its acknowledgement, with the prediction \
            in parentheses.",
    )
    .numbers(&columns.headings())
    .numbers(&times)
    .rows(rows);
    Some(table)
}

fn time_heading(at: &SeenAt) -> String {
    format!("{} ms", fixed(at.at_ms, 1).trim_end_matches(".0"))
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
    let mut rows = Vec::new();
    for staleness in known(runs) {
        if let Some(latency) = staleness.write_latency {
            rows.push(latency_row(format!("write, W = {}", staleness.quorum), latency));
        }
    }
    for read in &first.reads {
        if let Some(latency) = read.latency {
            rows.push(latency_row(format!("read from {}", describe_read(read, runs)), latency));
        }
    }
    Some(
        Table::new("Modelled latency in ms, excluding overhead.")
            .text(&["operation"])
            .numbers(&["median", "p99", "p99.9"])
            .rows(rows),
    )
}

fn latency_row(operation: String, latency: ModelLatency) -> Vec<String> {
    let mut row = vec![operation];
    row.extend([latency.median_ms, latency.p99_ms, latency.p999_ms].map(|time| maybe(time, |ms| fixed(ms, 2))));
    row
}
