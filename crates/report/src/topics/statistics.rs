//! Plots and captions for the mean, median, p95 and p99, shared by latency and lag.

use labctl_metrics::metric::{MEAN, MEDIAN, P95, P99, estimates};
use labctl_metrics::{
    ExperimentAnalysis, Interval, MonteCarlo, Origin, PooledLatency, PredictedFigures, RunAnalysis, RunSpread,
    SummaryRow,
};
use labctl_text::{capitalized, count, grouped, listed};

use crate::charts::Hue;
use crate::charts::against_quorum::{Chart, Line, Measured};
use crate::layout::figures::whiskers;
use crate::layout::number::fixed;
use crate::prose::several_runs::listed_if_any;

/// The basis of the predictions. A timeout can cap them, but a user's node may have none.
pub(super) const BASIS: &str = "the injected delays and any timeouts";

/// A measured time in milliseconds and its interval.
pub(super) type Estimate = Option<(f64, Interval)>;

/// The statistics of one quorum.
#[derive(Debug, Clone, Copy)]
pub(super) struct Statistics {
    quorum: u32,
    n: u64,
    /// If writes are correlated, the spread of simulated runs replaces each confidence interval.
    measured: [Estimate; 4],
    predicted: Option<PredictedFigures>,
    is_dependent: bool,
}

impl Statistics {
    pub(super) fn new(
        quorum: u32,
        n: u64,
        mut measured: [Estimate; 4],
        predicted: Option<PredictedFigures>,
        is_dependent: bool,
    ) -> Self {
        let spread = predicted.and_then(|predicted| predicted.run_spread);
        if is_dependent && let Some(RunSpread { mean_ms, median_ms, p95_ms, p99_ms, .. }) = spread {
            for (estimate, ends) in measured.iter_mut().zip([mean_ms, median_ms, p95_ms, p99_ms]) {
                *estimate = estimate.map(|(value, _)| (value, ends));
            }
        }
        Self { quorum, n, measured, predicted, is_dependent }
    }

    fn from_pooled(latency: &PooledLatency) -> Self {
        let PooledLatency { quorum, mean, median, p95, p99, predicted, .. } = *latency;
        Self::new(quorum, mean.n, estimates(Some(mean), [median, p95, p99].map(Some)), predicted, false)
    }

    pub(super) fn from_latency(run: &RunAnalysis) -> Self {
        let latency = &run.latency;
        let measured = [MEAN, MEDIAN, P95, P99].map(|metric| metric.measure(run).estimate());
        Self::new(latency.quorum, latency.n, measured, latency.predicted, latency.dependence.is_dependent)
    }

    fn lacks_upper_bound(&self, statistic: usize) -> bool {
        !self.is_dependent && self.measured[statistic].is_some_and(|(_, ends)| ends.upper.is_none())
    }
}

/// Explains the lines and error bars of the chart.
pub(super) fn reading(all: &[Statistics], origin: Origin) -> String {
    let bars = if has_intervals(all) && simulated_runs(all).is_none() { ", with 95% confidence intervals" } else { "" };
    let dashed = format!("; dashed lines are predicted from {BASIS}");
    let predicted = method(all).map(|method| format!("{dashed}, {method}")).unwrap_or_default();
    format!("Solid lines are {}{bars}{predicted}.{}{}", origin.solid(), unbounded(all), correlation_note(all))
}

/// Returns a shorter explanation for the subtitle of a PNG file.
pub(super) fn short_reading(all: &[Statistics], origin: Origin) -> String {
    let bars = if simulated_runs(all).is_some() {
        ", with the central 95% of simulated runs"
    } else if has_intervals(all) {
        ", with 95% confidence intervals"
    } else {
        ""
    };
    match method(all) {
        Some(method) => format!("Solid: {}{bars}. Dashed: predicted from {BASIS}, {method}.", origin.solid()),
        None => format!("{}{bars}.", capitalized(origin.solid())),
    }
}

/// Whether an interval is drawn at any W.
fn has_intervals(all: &[Statistics]) -> bool {
    all.iter().any(|s| !s.is_dependent)
}

/// Returns the number of simulated runs whose spread replaces the confidence intervals, if any.
fn simulated_runs(all: &[Statistics]) -> Option<u32> {
    all.iter().filter(|s| s.is_dependent).filter_map(|s| Some(s.predicted?.run_spread?.runs)).max()
}

/// Explains the arrows on intervals that have no upper bound.
fn unbounded(all: &[Statistics]) -> String {
    let quantiles = [(1, "the median"), (2, "p95"), (3, "p99")];
    let open = quantiles.iter().filter(|(i, _)| all.iter().any(|s| s.lacks_upper_bound(*i)));
    let names = listed(open.map(|(_, name)| name));
    let largest = all.iter().filter(|s| quantiles.iter().any(|(i, _)| s.lacks_upper_bound(*i))).map(|s| s.n).max();
    largest.map_or_else(String::new, |n| {
        let verb = if n == 1 { "is" } else { "are" };
        format!(" Arrows mark intervals with no upper bound: {} {verb} too few to bound {names}.", count(n, "write"))
    })
}

/// Explains why correlated writes have no confidence intervals.
fn correlation_note(all: &[Statistics]) -> String {
    let dependent = all.iter().filter(|s| s.n > 0 && s.is_dependent);
    let Some(at) = listed_if_any(dependent.map(|s| format!("W = {}", s.quorum))) else { return String::new() };
    match simulated_runs(all) {
        Some(runs) => format!(
            " At {at}, writes are correlated, so one run gives no confidence interval. The range shown is the \
             central 95% of {} with other seeds.",
            count(u64::from(runs), "simulated run")
        ),
        None => {
            format!(" At {at}, writes are correlated, so a confidence interval requires several runs (`--rounds`).")
        }
    }
}

/// Returns the nonzero predictions. Without injected delays, every prediction is zero.
fn predictions(all: &[Statistics]) -> impl Iterator<Item = PredictedFigures> {
    all.iter().filter_map(|s| s.predicted).filter(|predicted| predicted.p99_ms > 0.0)
}

/// Describes the method of prediction, as in `by simulation of 100,000 writes`.
pub(super) fn method(all: &[Statistics]) -> Option<String> {
    let simulated: Vec<Option<MonteCarlo>> = predictions(all).map(|predicted| predicted.simulated).collect();
    let draws = simulated.iter().flatten().map(|method| method.draws).max();
    let runs = predictions(all).filter_map(|predicted| Some(predicted.run_spread?.runs)).max();
    let in_runs = runs.map_or_default(|runs| format!(" in {} over ordered links", count(u64::from(runs), "run")));
    match draws {
        Some(draws) => Some(format!("by simulation of {}{in_runs}", count(u64::from(draws), "write"))),
        None if simulated.is_empty() => None,
        None => Some("in closed form".to_owned()),
    }
}

/// Describes the method of prediction and its standard error, for a table caption.
pub(super) fn method_sentence(all: &[Statistics]) -> String {
    let Some(method) = method(all) else { return String::new() };
    let errors = predictions(all).filter_map(|predicted| Some(predicted.simulated?.mean_standard_error_ms));
    let greatest = errors.max_by(f64::total_cmp).map(|error| fixed((error * 1000.0).ceil() / 1000.0, 3));
    let error = greatest.map_or_default(|ms| format!("; the standard error of the predicted means is at most {ms} ms"));
    format!(" Predictions are computed from {BASIS}, {method}{error}.")
}

/// Plots the latencies of the summary table, with the limits as horizontal lines. To keep the plot readable, only the
/// mean has a confidence interval and a prediction.
pub(super) fn summary_chart(analysis: &ExperimentAnalysis) -> Chart {
    let all: Vec<Statistics> = analysis.latencies.iter().map(Statistics::from_pooled).collect();
    let mut chart = chart(&all, "Write latency (ms)");
    for percentile in chart.series.iter_mut().skip(1) {
        percentile.predicted.clear();
        percentile.measured.iter_mut().for_each(|point| point.interval = None);
    }
    let limits = [(analysis.limits.p99_ms, Hue::Vermillion), (analysis.limits.median_ms, Hue::Blue)];
    Chart { limits: limits.into_iter().filter_map(|(limit, hue)| Some((limit?, hue))).collect(), ..chart }
}

/// Names the W with the largest share of failed writes. Returns `None` if no write failed.
pub(super) fn omitted_writes(rows: &[SummaryRow]) -> Option<String> {
    let with_failures = rows.iter().filter(|row| row.failed_writes > 0);
    let worst = with_failures.max_by(|a, b| (a.failed_writes * b.writes).cmp(&(b.failed_writes * a.writes)))?;
    let (failed, writes) = (grouped(worst.failed_writes), grouped(worst.writes));
    Some(format!("Failed writes are omitted (worst: {failed} of {writes} at W = {}).", worst.quorum))
}

/// Plots one line per statistic.
pub(super) fn chart(all: &[Statistics], y_title: &'static str) -> Chart {
    let is_predicted = predictions(all).next().is_some();
    let lines =
        [("mean", None), ("median", Some(Hue::Blue)), ("p95", Some(Hue::Green)), ("p99", Some(Hue::Vermillion))];
    let mut series = Vec::new();
    for (i, (name, hue)) in lines.into_iter().enumerate() {
        let mut line = Line { name: name.to_owned(), hue, measured: Vec::new(), predicted: Vec::new() };
        for s in all {
            if let Some((value, ends)) = s.measured[i] {
                line.measured.push(Measured { quorum: s.quorum, value, interval: whiskers(ends) });
            }
            if is_predicted && let Some(predicted) = &s.predicted {
                line.predicted.push((s.quorum, predicted.statistics()[i]));
            }
        }
        series.push(line);
    }
    Chart::new(y_title, "ms", series)
}

/// The sentences on confidence intervals and predictions, for the caption of a table.
pub(super) fn table_notes(all: &[Statistics]) -> String {
    let intervals = if has_intervals(all) {
        " The 95% confidence intervals in parentheses use Student's t for the mean, and are distribution-free for percentiles."
    } else {
        ""
    };
    format!("{intervals}{}{}", correlation_note(all), method_sentence(all))
}
