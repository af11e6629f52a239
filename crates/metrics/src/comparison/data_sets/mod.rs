//! Compares two sets of runs and estimates whether the differences are significant.

use std::collections::BTreeMap;

use serde::Serialize;

use crate::comparison::conditions::{ConditionDifference, differences};
use crate::comparison::paired::{Pairable, Paired};
use crate::consistency::{Cell, CellState, RunConsistency, Verdict};
use crate::latency::distribution::latency_series;
use crate::latency::usability::usability;
use crate::run::{Depth, RunAnalysis};
use crate::statistics::bounds::Bounds;
use crate::statistics::descriptive::{CONFIDENCE, Interval, Series};
use labctl_core::collections::CollectBTree as _;
use labctl_core::config::ExperimentName;
use labctl_core::data::{Correlation, Exclusion, RunData, Usability, WriteOutcome};
use labctl_core::model::{Micros, NodeId, Quorum, WriteId, named_stream};
use labctl_trials::{Bootstrap, FIGURES};

#[cfg(test)]
mod tests;

/// Two sets of runs, compared.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Comparison {
    /// The left runs' experiment.
    pub left: ExperimentName,
    /// The right runs' experiment.
    pub right: ExperimentName,
    /// Differences in configuration and environment, sorted by path. Timestamps and quorums are ignored.
    pub conditions: Vec<ConditionDifference>,
    /// Quorums that were run only in the left data set.
    pub only_left: Vec<u32>,
    /// Quorums that were run only in the right data set.
    pub only_right: Vec<u32>,
    /// Quorums that were run in both data sets, in ascending order.
    pub runs: Vec<RunComparison>,
}

/// Two runs at one quorum.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct RunComparison {
    /// W.
    pub quorum: u32,
    /// Acknowledged writes in the left run.
    pub left_n: u64,
    /// Acknowledged writes in the right run.
    pub right_n: u64,
    /// Whether both runs acknowledged the same writes with the same delays. If so, they are resampled in pairs, which
    /// removes delay noise from the intervals.
    pub paired: bool,
    /// Whether either run's latencies, or their differences, are correlated. If so, there are no intervals, because
    /// the bootstrap assumes independence.
    pub is_dependent: bool,
    /// Whether a fault interrupted writes in either run. If so, latency is not compared, because the slowest writes are
    /// missing from the sample.
    pub is_cut_off: bool,
    /// Any obstacle leaves the differences without intervals.
    #[serde(skip)]
    pub usability: Usability,
    /// Mean latency.
    pub mean: Shift,
    /// Median latency.
    pub median: Shift,
    /// 95th percentile of latency.
    pub p95: Shift,
    /// 99th percentile of latency.
    pub p99: Shift,
    /// A comparison of the two runs' divergence for each follower-key pair.
    pub pairs: PairAgreement,
    /// Acknowledged writes in the left run for which no node ends up with that value or a newer one. `None` if no node
    /// was reachable.
    pub left_lost: Option<Bounds<u64>>,
    /// The equivalent of `left_lost` for the right run.
    pub right_lost: Option<Bounds<u64>>,
}

/// The change in one latency statistic, in milliseconds.
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct Shift {
    pub left_ms: Option<f64>,
    pub right_ms: Option<f64>,
    /// Right minus left.
    pub difference_ms: Option<f64>,
    /// The 95% bootstrap percentile interval of the difference. Resampling cannot go beyond the observed values, so a
    /// bound is omitted if the corresponding bound of either run's own interval is unknown.
    pub interval_ms: Interval,
}

/// Compares the divergent follower-key pairs of two runs.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct PairAgreement {
    pub left_verdict: Verdict,
    pub right_verdict: Verdict,
    /// Pairs that could be checked in both runs.
    pub judged: u64,
    /// Pairs that are in the same state in both runs.
    pub agreeing: u64,
    /// Pairs that differ from the leader in both runs.
    pub diverged_both: u64,
    /// Pairs that diverged only in the left run.
    pub diverged_left: u64,
    /// Pairs that diverged only in the right run.
    pub diverged_right: u64,
    /// Each pair that is not in the same state in both runs, by follower, then key.
    pub disagreeing: Vec<PairDisagreement>,
}

/// A pair that is not in the same state in both runs.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct PairDisagreement {
    pub follower: NodeId,
    pub key: String,
    pub left: CellState,
    pub right: CellState,
}

/// Compares two sets of runs, each from one experiment. Returns `None` if either set is empty.
pub fn compare(left: &[RunData], right: &[RunData]) -> Option<Comparison> {
    let (left, right) = (by_quorum(left), by_quorum(right));
    let (first_left, first_right) = (left.values().next()?, right.values().next()?);
    let only = |these: &BTreeMap<Quorum, &RunData>, others: &BTreeMap<Quorum, &RunData>| {
        these.keys().filter(|quorum| !others.contains_key(quorum)).map(|quorum| quorum.get()).collect()
    };
    let both = left.iter().filter_map(|(quorum, run)| Some((*run, *right.get(quorum)?)));
    Some(Comparison {
        left: first_left.manifest.experiment.clone(),
        right: first_right.manifest.experiment.clone(),
        conditions: differences(&first_left.manifest, &first_right.manifest),
        only_left: only(&left, &right),
        only_right: only(&right, &left),
        runs: both.map(|(left, right)| RunComparison::between(left, right)).collect(),
    })
}

fn by_quorum(runs: &[RunData]) -> BTreeMap<Quorum, &RunData> {
    runs.iter().map(|run| (run.manifest.quorum, run)).collect_btree()
}

impl RunComparison {
    fn between(left: &RunData, right: &RunData) -> Self {
        let (left_us, right_us) = (latencies(left), latencies(right));
        let writes = Paired::between(&Pairable::from_any_run(left), &Pairable::from_any_run(right));
        let paired = writes.is_paired() && [left_us.len(), right_us.len()].iter().all(|n| *n as u64 == writes.n);
        let [left_run, right_run] = [left, right].map(|run| RunAnalysis::of(run, Depth::Totals, None));
        let mut usability = usability(&[&left_run]).and(usability(&[&right_run]));
        if writes.dependence.is_dependent {
            usability.correlation.get_or_insert(Correlation::Consecutive);
        }
        let is_cut_off = usability.exclusion == Some(Exclusion::Interrupted);
        let bootstrap = Bootstrap::new(&left_us, &right_us, paired);
        let [mean, median, p95, p99] = if is_cut_off {
            [Shift::NONE; FIGURES]
        } else if usability.obstacle().is_some() {
            shifts(&bootstrap, [Interval::OPEN; FIGURES])
        } else {
            let intervals = intervals(&bootstrap, left.manifest.seed, left.manifest.quorum);
            let [left, right] = [left, right].map(|run| single_run_intervals(&latency_series(run, |_| true)));
            shifts(&bootstrap, std::array::from_fn(|i| intervals[i].supported_by(left[i], right[i])))
        };
        Self {
            quorum: left.manifest.quorum.get(),
            left_n: left_us.len() as u64,
            right_n: right_us.len() as u64,
            paired,
            is_dependent: usability.correlation.is_some(),
            is_cut_off,
            usability,
            mean,
            median,
            p95,
            p99,
            pairs: PairAgreement::between(&RunConsistency::of(left), &RunConsistency::of(right)),
            left_lost: left_run.survival.lost,
            right_lost: right_run.survival.lost,
        }
    }
}

fn intervals(bootstrap: &Bootstrap, seed: u64, quorum: Quorum) -> [Interval; FIGURES] {
    let rng = named_stream(seed, &format!("analysis: compare at {quorum}"));
    bootstrap.differences(bootstrap.affordable_resamples(), rng).map(percentile_interval)
}

/// The middle 95% of the values. It is unbounded if there are none.
fn percentile_interval(mut values: Vec<f64>) -> Interval {
    values.sort_by(f64::total_cmp);
    let beyond = (values.len() as f64 * (1.0 - CONFIDENCE) / 2.0) as usize;
    Interval { lower: values.get(beyond).copied(), upper: values.iter().nth_back(beyond).copied() }
}

/// The change in the mean of two unpaired samples. `seed` is that of the left runs.
pub(super) fn mean_shift(left: &[Micros], right: &[Micros], lacks_interval: bool, seed: u64, quorum: Quorum) -> Shift {
    let bootstrap = Bootstrap::new(left, right, false);
    let intervals = if lacks_interval { [Interval::OPEN; FIGURES] } else { intervals(&bootstrap, seed, quorum) };
    shifts(&bootstrap, intervals)[0]
}

impl Shift {
    const NONE: Self = Self { left_ms: None, right_ms: None, difference_ms: None, interval_ms: Interval::OPEN };
}

impl Interval {
    /// Drops the bounds of a difference (right minus left) that the individual intervals cannot support. The upper
    /// bound requires an upper bound for `right` and a lower bound for `left`, and vice versa.
    fn supported_by(self, left: Self, right: Self) -> Self {
        Self {
            lower: self.lower.filter(|_| right.lower.is_some() && left.upper.is_some()),
            upper: self.upper.filter(|_| right.upper.is_some() && left.lower.is_some()),
        }
    }
}

/// The confidence intervals of a single run, as shown in its report.
fn single_run_intervals(series: &Series) -> [Interval; FIGURES] {
    let quantile = |p| series.quantile(p).map_or(Interval::OPEN, |quantile| quantile.interval_ms);
    [series.mean().map_or(Interval::OPEN, |mean| mean.interval_ms), quantile(0.5), quantile(0.95), quantile(0.99)]
}

fn shifts(bootstrap: &Bootstrap, intervals: [Interval; FIGURES]) -> [Shift; FIGURES] {
    let (left, right) = (bootstrap.left(), bootstrap.right());
    std::array::from_fn(|figure| {
        let (left_ms, right_ms) = (left.map(|figures| figures[figure]), right.map(|figures| figures[figure]));
        let difference_ms = left_ms.zip(right_ms).map(|(left, right)| right - left);
        Shift { left_ms, right_ms, difference_ms, interval_ms: intervals[figure] }
    })
}

/// The latencies of the acknowledged writes in microseconds, by write.
fn latencies(run: &RunData) -> Vec<Micros> {
    let ok = run.writes.iter().filter(|row| row.outcome == WriteOutcome::Ok);
    let by_write: BTreeMap<WriteId, Micros> = ok.map(|row| (row.write, row.latency_us.into())).collect_btree();
    by_write.into_values().collect()
}

impl PairAgreement {
    fn between(left: &RunConsistency, right: &RunConsistency) -> Self {
        let states: BTreeMap<(NodeId, &str), CellState> =
            right.settled.cells.iter().map(|cell| ((cell.follower, cell.key.as_str()), cell.state)).collect_btree();
        let cells = left.settled.cells.iter();
        let judged: Vec<(&Cell, CellState)> =
            cells.filter_map(|cell| Some((cell, *states.get(&(cell.follower, cell.key.as_str()))?))).collect();
        let diverged = |on_left: bool, on_right: bool| {
            let is_match = |(left, right): &&(&Cell, CellState)| {
                (left.state != CellState::Match, *right != CellState::Match) == (on_left, on_right)
            };
            judged.iter().filter(is_match).count() as u64
        };
        let disagreeing = judged.iter().filter(|(left, right)| left.state != *right);
        let disagreeing = disagreeing.map(|(cell, right)| PairDisagreement {
            follower: cell.follower,
            key: cell.key.clone(),
            left: cell.state,
            right: *right,
        });
        let disagreeing: Vec<PairDisagreement> = disagreeing.collect();
        Self {
            left_verdict: left.verdict,
            right_verdict: right.verdict,
            judged: judged.len() as u64,
            agreeing: (judged.len() - disagreeing.len()) as u64,
            diverged_both: diverged(true, true),
            diverged_left: diverged(true, false),
            diverged_right: diverged(false, true),
            disagreeing,
        }
    }
}
