//! What is kept of a run's many rows, to draw and to list it: evenly spaced writes and latencies, and the copies that differ.

use std::collections::BTreeSet;

use serde::Serialize;

use labctl_core::data::{RunData, WriteOutcome, WriteRow};
use labctl_core::model::NodeId;
use labctl_metrics::{
    Cell, Consistency, Counts, FollowerConsistency, Latency, Moment, Prediction, RunConsistency, Sample, Verdict,
};

/// Most writes that are kept to be drawn.
const MAX_WRITES: usize = 600;

/// Most points of a distribution that are kept.
const MAX_POINTS: usize = 400;

/// Points of a predicted curve.
const CURVE_POINTS: u32 = 120;

/// How far the curve of a tail without end is drawn.
const MAX_SHARE: f64 = 0.999;

/// Most keys that a map shows.
const MAX_KEYS: usize = 12;

/// Most differing pairs that are listed.
const MAX_PAIRS: usize = 1000;

/// A run's writes in the order in which they were sent.
#[derive(Debug, Clone)]
pub struct Course {
    /// How many there are.
    pub writes: u64,
    /// Every write, or evenly spaced ones among many.
    pub plotted: Vec<PlottedWrite>,
    /// Of the first and the second half of all writes: how many were acknowledged, and their median latency in
    /// milliseconds.
    pub halves: [(u64, Option<f64>); 2],
}

/// One write as a point: when it began, and how long it took to end how.
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct PlottedWrite {
    /// When its client asked, in milliseconds from the run's start.
    pub start_ms: f64,
    /// Until the answer or the error, in milliseconds.
    pub latency_ms: f64,
    /// How it ended.
    pub outcome: WriteOutcome,
}

impl Course {
    pub(super) fn from_run(run: &RunData) -> Self {
        let every = run.writes.len().div_ceil(MAX_WRITES).max(1);
        let point = |row: &WriteRow| PlottedWrite {
            start_ms: row.start_us.as_ms(),
            latency_ms: row.latency_us.as_ms(),
            outcome: row.outcome,
        };
        let (first, second) = run.writes.split_at(run.writes.len() / 2);
        let half = |rows: &[WriteRow]| {
            let acknowledged = rows.iter().filter(|row| row.outcome == WriteOutcome::Ok);
            let sample: Sample = acknowledged.map(|row| row.latency_us).collect();
            (sample.len() as u64, sample.quantile_ms(0.5))
        };
        Self {
            writes: run.writes.len() as u64,
            plotted: run.writes.iter().step_by(every).map(point).collect(),
            halves: [first, second].map(half),
        }
    }
}

/// A distribution function as points to draw it through.
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct DistributionCurves {
    /// W.
    pub quorum: u32,
    /// Measured: every value, or evenly spaced ones among many.
    pub measured: Vec<DistributionPoint>,
    /// Predicted; empty without a prediction, or where it is a single value.
    pub predicted: Vec<DistributionPoint>,
}

/// A share of values at or below one.
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct DistributionPoint {
    /// The value, in milliseconds.
    pub ms: f64,
    /// The share at or below it, 0 to 1.
    #[cfg_attr(test, schemars(range(min = 0.0, max = 1.0)))]
    pub share: f64,
}

impl DistributionCurves {
    pub(super) fn from_latency(latency: &Latency, measured: Vec<DistributionPoint>) -> Self {
        let share = |i: u32| f64::from(i) / f64::from(CURVE_POINTS);
        let predicted = match latency.prediction.as_ref().ok() {
            Some(Prediction::Constant(_)) | None => Vec::new(),
            Some(prediction) => (0..=CURVE_POINTS)
                .map(|i| if prediction.is_bounded() { share(i) } else { share(i).min(MAX_SHARE) })
                .map(|share| DistributionPoint { ms: prediction.quantile_ms(share), share })
                .collect(),
        };
        Self { quorum: latency.quorum, measured, predicted }
    }
}

/// The empirical distribution function, through at most [`MAX_POINTS`] evenly spaced ranks,
/// the greatest always among them.
pub(super) fn thinned(sample: &Sample) -> Vec<DistributionPoint> {
    let n = sample.len();
    let kept = n.min(MAX_POINTS);
    let values: Vec<f64> = sample.iter_ms().collect();
    (1..=kept)
        .map(|i| i * n / kept)
        .filter_map(|rank| Some(DistributionPoint { ms: *values.get(rank - 1)?, share: rank as f64 / n as f64 }))
        .collect()
}

/// A run's consistency at both moments.
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct ConsistencyReport {
    /// What follows from the settled stores.
    pub verdict: Verdict,
    /// When the last write was answered.
    pub at_last_ack: MomentReport,
    /// When nothing was in flight any more.
    pub settled: MomentReport,
}

/// Followers against their leader at one moment.
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct MomentReport {
    /// When.
    pub moment: Moment,
    /// Nodes whose stores could not be read.
    pub absent: Vec<NodeId>,
    /// All pairs that could be judged, by state.
    pub total: Counts,
    /// Each follower, by index.
    pub followers: Vec<FollowerConsistency>,
    /// How many keys there are.
    pub keys: u64,
    /// The keys that a map shows: all, or else the first of those on which a follower differs.
    pub shown_keys: Vec<String>,
    /// Pairs that differ, by follower, then key: at most 1000.
    pub differing: Vec<Cell>,
}

impl ConsistencyReport {
    pub(super) fn from_run(consistency: &RunConsistency) -> Self {
        Self {
            verdict: consistency.verdict,
            at_last_ack: MomentReport::new(&consistency.at_last_ack),
            settled: MomentReport::new(&consistency.settled),
        }
    }
}

impl MomentReport {
    fn new(consistency: &Consistency) -> Self {
        let mut shown: BTreeSet<&str> = consistency.cells.iter().map(|cell| cell.key.as_str()).collect();
        let keys = shown.len() as u64;
        if shown.len() > MAX_KEYS {
            shown = consistency.differing().map(|cell| cell.key.as_str()).collect();
        }
        let mut shown_keys: Vec<String> = shown.into_iter().map(str::to_owned).collect();
        // k9 before k10.
        shown_keys.sort_by(|a, b| (a.len(), a).cmp(&(b.len(), b)));
        shown_keys.truncate(MAX_KEYS);
        Self {
            moment: consistency.moment,
            absent: consistency.absent.clone(),
            total: consistency.total,
            followers: consistency.followers.clone(),
            keys,
            shown_keys,
            differing: consistency.differing().take(MAX_PAIRS).cloned().collect(),
        }
    }

    /// Whether keys had to be left out of the map.
    pub(crate) fn is_partial(&self) -> bool {
        (self.shown_keys.len() as u64) < self.keys
    }

    /// A follower's differing pair on this key, where it is one.
    pub(crate) fn difference(&self, follower: NodeId, key: &str) -> Option<&Cell> {
        self.differing.iter().find(|cell| cell.follower == follower && cell.key == key)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use labctl_core::model::TimeSpan;

    #[test]
    fn a_small_sample_is_kept_whole_and_a_large_one_thinned() {
        let small: Sample = (1..=100).map(|i| TimeSpan::new(i * 1000)).collect();
        let points = thinned(&small);
        assert_eq!(points.len(), 100);
        assert_eq!((points[0].ms, points[0].share), (1.0, 0.01));
        let large: Sample = (1..=20_001).map(|i| TimeSpan::new(i * 1000)).collect();
        let points = thinned(&large);
        assert_eq!(points.len(), MAX_POINTS);
        assert_eq!(points.last().map(|point| (point.ms, point.share)), Some((20_001.0, 1.0)));
        assert!(points.iter().all(|point| (point.ms / 20_001.0 - point.share).abs() < 1e-9));
        assert!(thinned(&Sample::default()).is_empty());
    }
}
