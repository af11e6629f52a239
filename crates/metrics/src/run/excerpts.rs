//! Bounded samples of a run's writes, latencies and divergent values, for plotting and listing.

use hashbrown::HashSet;
use labctl_core::data::{RunData, Snapshot, WriteOutcome, WriteRow};
use labctl_core::model::NodeId;
use serde::Serialize;

use crate::consistency::pairs;
use crate::{
    Cell, Consistency, Counts, FollowerConsistency, Latency, Moment, Prediction, RunConsistency, Sample, Verdict,
};

/// Maximum number of plotted writes.
const MAX_WRITES: usize = 600;

/// Maximum number of points in a measured distribution.
const MAX_POINTS: usize = 400;

/// Number of points in a predicted distribution.
const CURVE_POINTS: u32 = 120;

/// The quantile at which the curve of an unbounded distribution ends.
const MAX_SHARE: f64 = 0.999;

/// Maximum number of keys in a consistency map.
const MAX_KEYS: usize = 12;

/// Maximum number of mismatches listed.
const MAX_PAIRS: usize = 1000;

/// A run's writes in the order in which they were sent.
#[derive(Debug, Clone)]
pub struct WriteSeries {
    /// The total number of writes.
    pub writes: u64,
    /// All writes, or an evenly spaced sample of a long run.
    pub plotted: Vec<PlottedWrite>,
    /// The number of acknowledged writes and their median latency in milliseconds, for each half of the run.
    pub halves: [(u64, Option<f64>); 2],
}

/// One write in a scatter plot.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct PlottedWrite {
    /// The start time, in milliseconds from the start of the run.
    pub start_ms: f64,
    /// The time until the response or error, in milliseconds.
    pub latency_ms: f64,
    pub outcome: WriteOutcome,
}

impl PlottedWrite {
    fn from_row(row: &WriteRow) -> Self {
        Self { start_ms: row.start_us.as_ms(), latency_ms: row.latency_us.as_ms(), outcome: row.outcome }
    }
}

impl WriteSeries {
    pub(super) fn from_run(run: &RunData) -> Self {
        let stride = run.writes.len().div_ceil(MAX_WRITES).max(1);
        let mut in_order: Vec<&WriteRow> = run.writes.iter().collect();
        in_order.sort_by_key(|row| row.write);
        let (first, second) = in_order.split_at(in_order.len() / 2);
        Self {
            writes: run.writes.len() as u64,
            plotted: in_order.iter().copied().step_by(stride).map(PlottedWrite::from_row).collect(),
            halves: [first, second].map(acknowledged_count_and_median),
        }
    }
}

fn acknowledged_count_and_median(rows: &[&WriteRow]) -> (u64, Option<f64>) {
    let acknowledged = rows.iter().filter(|row| row.outcome == WriteOutcome::Ok);
    let sample: Sample = acknowledged.map(|row| row.latency_us).collect();
    (sample.len() as u64, sample.quantile_ms(0.5))
}

/// The measured and predicted cumulative distributions of latency.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct DistributionCurves {
    /// W.
    pub quorum: u32,
    /// All measured values, or an evenly spaced sample of them.
    pub measured: Vec<DistributionPoint>,
    /// Empty if there is no prediction or the predicted latency is constant.
    pub predicted: Vec<DistributionPoint>,
}

/// A point of a cumulative distribution.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct DistributionPoint {
    /// The value, in milliseconds.
    pub ms: f64,
    /// The fraction of samples at or below the value.
    #[cfg_attr(feature = "schema", schemars(range(min = 0.0, max = 1.0)))]
    pub share: f64,
}

impl DistributionCurves {
    pub(super) fn from_latency(latency: &Latency, measured: Vec<DistributionPoint>) -> Self {
        let predicted = match latency.prediction.as_ref().ok() {
            Some(Prediction::Constant(_)) | None => Vec::new(),
            Some(prediction) => (0..=CURVE_POINTS)
                .map(|i| f64::from(i) / f64::from(CURVE_POINTS))
                .map(|share| if prediction.is_bounded() { share } else { share.min(MAX_SHARE) })
                .map(|share| DistributionPoint { ms: prediction.quantile_ms(share), share })
                .collect(),
        };
        Self { quorum: latency.quorum, measured, predicted }
    }
}

/// Returns the empirical distribution at up to [`MAX_POINTS`] evenly spaced ranks, including the maximum.
pub(super) fn downsample(sample: &Sample) -> Vec<DistributionPoint> {
    let n = sample.len();
    let kept = n.min(MAX_POINTS);
    let values: Vec<f64> = sample.iter_ms().collect();
    (1..=kept)
        .map(|i| i * n / kept)
        .filter_map(|rank| Some(DistributionPoint { ms: *values.get(rank - 1)?, share: rank as f64 / n as f64 }))
        .collect()
}

/// A run's consistency at the last acknowledgement and after replication finished.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct ConsistencyReport {
    /// The verdict on the final dumps.
    pub verdict: Verdict,
    /// The comparison when the last write completed.
    pub at_last_ack: MomentReport,
    /// The comparison after replication finished.
    pub settled: MomentReport,
}

/// A comparison of the followers with the leader at one moment.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct MomentReport {
    pub moment: Moment,
    /// Nodes whose stores could not be read.
    pub absent: Vec<NodeId>,
    /// The number of follower-key pairs in each state.
    pub total: Counts,
    /// Each follower, by index.
    pub followers: Vec<FollowerConsistency>,
    /// The total number of keys.
    pub keys: u64,
    /// The keys in the consistency map: all keys if they fit, and otherwise the first keys with a mismatch.
    pub shown_keys: Vec<String>,
    /// Up to 1,000 mismatches, ordered by follower and then by key.
    pub differing: Vec<Cell>,
}

impl ConsistencyReport {
    /// The counts, without the keys and mismatches.
    pub(crate) fn totals(consistency: &RunConsistency) -> Self {
        Self {
            verdict: consistency.verdict,
            at_last_ack: MomentReport::totals(&consistency.at_last_ack),
            settled: MomentReport::totals(&consistency.settled),
        }
    }

    pub(super) fn add_mismatches(&mut self, run: &RunData, consistency: &RunConsistency) {
        self.at_last_ack.add_mismatches(&run.at_last_ack, &consistency.at_last_ack);
        self.settled.add_mismatches(&run.settled, &consistency.settled);
    }
}

impl MomentReport {
    fn totals(consistency: &Consistency) -> Self {
        Self {
            moment: consistency.moment,
            absent: consistency.absent.clone(),
            total: consistency.total,
            followers: consistency.followers.clone(),
            keys: 0,
            shown_keys: Vec::new(),
            differing: Vec::new(),
        }
    }

    fn add_mismatches(&mut self, snapshot: &Snapshot, consistency: &Consistency) {
        let mut shown: HashSet<&str> = pairs(snapshot).map(|pair| pair.key.as_str()).collect();
        self.keys = shown.len() as u64;
        if shown.len() > MAX_KEYS {
            shown = consistency.differing().map(|cell| cell.key.as_str()).collect();
        }
        let mut shown: Vec<&str> = shown.into_iter().collect();
        // Sorting by length puts k9 before k10.
        shown.sort_by_key(|key| (key.len(), *key));
        self.shown_keys = shown.into_iter().take(MAX_KEYS).map(str::to_owned).collect();
        self.differing = consistency.differing().take(MAX_PAIRS).cloned().collect();
    }

    /// Returns whether the map omits some keys.
    pub fn is_partial(&self) -> bool {
        (self.shown_keys.len() as u64) < self.keys
    }

    /// Returns the follower's mismatch for a key, if there is one.
    pub fn difference(&self, follower: NodeId, key: &str) -> Option<&Cell> {
        self.differing.iter().find(|cell| cell.follower == follower && cell.key == key)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use labctl_core::model::TimeSpan;

    #[test]
    fn only_large_samples_are_downsampled() {
        let small: Sample = (1..=100).map(|i| TimeSpan::new(i * 1000)).collect();
        let points = downsample(&small);
        assert_eq!(points.len(), 100);
        assert_eq!((points[0].ms, points[0].share), (1.0, 0.01));
        let large: Sample = (1..=20_001).map(|i| TimeSpan::new(i * 1000)).collect();
        let points = downsample(&large);
        assert_eq!(points.len(), MAX_POINTS);
        assert_eq!(points.last().map(|point| (point.ms, point.share)), Some((20_001.0, 1.0)));
        assert!(points.iter().all(|point| (point.ms / 20_001.0 - point.share).abs() < 1e-9));
        assert!(downsample(&Sample::default()).is_empty());
    }
}
