//! Tabulates metrics, with one row per W.
//!
//! A topic only lists its metrics. Their headings, units, definitions and the reasons for missing values come from the
//! registry, so a table cannot disagree with `metrics.csv`, and every table shows uncertainty in the same way.

use labctl_metrics::metric::{Metric, MetricValue, Range};
use labctl_metrics::{Bounds, Interval, RunAnalysis};
use labctl_text::{capitalized, grouped, listed};

use crate::layout::document::Table;
use crate::layout::number::{bounds, fixed, interval, maybe, ms, share, short_ms};
use crate::prose::several_runs::group_quorums;

/// The maximum number of columns for the breakdown of one metric.
const MAX_PARTS: usize = 10;

/// A column of times has two decimals if all of them are shorter than this.
const SHORT_MS: f64 = 10.0;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Intervals {
    Shown,
    Omitted,
}

/// A metric or one of its parts, with its value in each run.
struct MetricColumn<'a> {
    metric: &'a Metric,
    part: String,
    values: Vec<MetricValue>,
}

/// The first metric provides the sample size, n. A metric that applies to no run has no column.
pub(super) fn metric_table(caption: &str, runs: &[RunAnalysis], metrics: &[Metric], intervals: Intervals) -> Table {
    let mut caption = caption.to_owned();
    let mut columns = Vec::new();
    for metric in metrics {
        let parts = columns_of(metric, runs);
        if !parts.is_empty() && !metric.definition.is_empty() {
            caption += &format!(" {}: {}.", capitalized(metric.label), metric.definition);
        }
        if parts.len() > MAX_PARTS {
            caption += " `summary.json` has the values of further columns.";
        }
        columns.extend(parts.into_iter().take(MAX_PARTS));
    }
    let mut table = Table::of(caption + &notes(runs, &columns), 0..runs.len()).number("W", |row| runs[row].quorum);
    let sizes: Vec<Option<u64>> = (0..runs.len()).map(|row| columns.first()?.values[row].samples).collect();
    table = table.number("n", |row| maybe(sizes[row], grouped));
    for column in &columns {
        table = table
            .number(&column.heading(), |row| column.measured(&column.values[row], sizes[row], intervals))
            .number(&format!("{}, predicted", column.name()), |row| column.predicted(&column.values[row]));
    }
    let mut table = table.build();
    table.drop_empty_columns();
    table
}

fn columns_of<'a>(metric: &'a Metric, runs: &[RunAnalysis]) -> Vec<MetricColumn<'a>> {
    let mut columns: Vec<MetricColumn<'a>> = Vec::new();
    for (row, run) in runs.iter().enumerate() {
        for (part, value) in metric.measure_parts(run) {
            let index = columns.iter().position(|column| column.part == part).unwrap_or(columns.len());
            if index == columns.len() {
                columns.push(MetricColumn { metric, part, values: vec![MetricValue::default(); runs.len()] });
            }
            columns[index].values[row] = value;
        }
    }
    columns
}

/// Explains the ranges beside predictions, and the missing values.
fn notes(runs: &[RunAnalysis], columns: &[MetricColumn<'_>]) -> String {
    let mut text = String::new();
    if columns.iter().flat_map(|column| &column.values).any(|value| value.spread.is_some()) {
        text += " The range beside a prediction contains 95% of the simulated runs.";
    }
    let reasons = runs.iter().enumerate().filter_map(|(row, run)| {
        let mut without_range = columns.iter().map(|column| &column.values[row]).filter(|value| value.range.is_none());
        Some((run.quorum, without_range.find_map(|value| value.why_not.as_ref())?))
    });
    for (reason, quorums) in group_quorums(reasons) {
        text += &format!(" At W = {}, {reason}.", listed(quorums));
    }
    text
}

impl MetricColumn<'_> {
    fn name(&self) -> String {
        let words = [self.metric.label, &self.part];
        Vec::from_iter(words.into_iter().filter(|word| !word.is_empty())).join(", ")
    }

    fn heading(&self) -> String {
        if self.metric.unit == "ms" { format!("{} (ms)", self.name()) } else { self.name() }
    }

    /// `n` is the sample size that the row shows. A count that exceeds it gets its own total.
    fn measured(&self, value: &MetricValue, n: Option<u64>, intervals: Intervals) -> String {
        match (value.range, value.value) {
            (Some(Range::Bounds(Bounds { lower, upper: f64::INFINITY })), _) => {
                format!("at least {}", self.number(lower))
            }
            (Some(Range::Bounds(range)), _) => bounds(range, |end| self.number(end)),
            (Some(Range::Interval(ends)), Some(number)) if intervals == Intervals::Shown => {
                self.with_range(number, Some(ends))
            }
            (_, Some(number))
                if self.metric.unit == "copies" && n.is_some_and(|n| number > n as f64) && value.samples > n =>
            {
                format!("{} of {}", self.number(number), maybe(value.samples, grouped))
            }
            (_, number) => maybe(number, |number| self.number(number)),
        }
    }

    fn predicted(&self, value: &MetricValue) -> String {
        maybe(value.predicted, |number| self.with_range(number, value.spread))
    }

    fn with_range(&self, number: f64, range: Option<Interval>) -> String {
        match range.filter(|ends| ends.lower.is_some() || ends.upper.is_some()) {
            Some(ends) => format!("{} ({})", self.number(number), interval(ends, |end| self.number(end))),
            None => self.number(number),
        }
    }

    fn number(&self, number: f64) -> String {
        let is_short = self.values.iter().filter_map(MetricValue::bounds).all(|range| range.lower.abs() < SHORT_MS);
        match self.metric.unit {
            "ms" if is_short => short_ms(number),
            "ms" => ms(number),
            "%" => share(number / 100.0),
            _ if number.fract() == 0.0 => grouped(number as u64),
            _ => fixed(number, 2),
        }
    }
}
