//! Black-box measurement of replication by polling the followers.

use hashbrown::{HashMap, HashSet};
use serde::Serialize;

use crate::arrivals::ArrivalFigures;
use crate::copies::{Copies, PollingCoverage};
use crate::early::EarlyFollower;
use crate::forgetful::forgetful_followers;
use crate::statistics::bounds::{Bounds, CensoredSample, NEVER_US};
use crate::statistics::descriptive::{Interval, Sample};
use labctl_core::data::{ReadOutcome, ReadPurpose, RunData};
use labctl_core::model::{Micros, NodeId, TimeSpan, WriteId};

#[cfg(test)]
mod tests;

/// The lag quantiles to report.
const QUANTILES: [f64; 3] = [0.5, 0.95, 0.99];

/// The number of segments in a curve.
const CURVE_SEGMENTS: i64 = 80;

/// The polling results at one quorum.
///
/// A write arrived between the last request that missed it and the first response that returned it. Each metric is
/// bounded by assuming the earliest and the latest possible arrivals.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "Outside"))]
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct PollingResults {
    /// W.
    pub quorum: u32,
    /// The configured polling interval, in milliseconds.
    #[cfg_attr(feature = "schema", schemars(range(min = 1.0)))]
    pub probe_ms: f64,
    /// The median actual polling interval for keys with outstanding writes, in milliseconds. Rate limiting and slow
    /// responses can raise it above `probe_ms`. Absent if no key was polled twice.
    pub asked_every_ms: Option<f64>,
    /// The number of polls.
    pub reads: u64,
    /// Polls with a missing or malformed response.
    pub failed_reads: u64,
    /// Polls as a fraction of all client requests.
    #[cfg_attr(feature = "schema", schemars(range(min = 0.0, max = 1.0)))]
    pub share_of_requests: f64,
    /// The number of acknowledged writes times the number of followers.
    pub copies: u64,
    /// Copies whose arrival time has both a lower and an upper bound.
    pub resolved: u64,
    /// Copies that were never observed, although a newer write to the key was. They may or may not have arrived. Always
    /// 0 for an ordered log, where a newer write implies the older ones.
    pub hidden: u64,
    /// The median width of the resolved arrival intervals, in milliseconds. Absent if there are none.
    pub median_width_ms: Option<f64>,
    /// Quantiles of the lag of the last follower.
    pub lag_estimates: Vec<LagEstimate>,
    /// The fraction of acknowledged writes present on every follower, as a function of the time since the
    /// acknowledgement.
    pub lag_curve: Vec<LagPoint>,
    /// Followers that returned new values sooner than their link delay allows. Their reads are excluded from all metrics.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(feature = "schema", schemars(default))]
    pub early: Vec<EarlyFollower>,
    /// Followers that lost data without a fault. Their reads do not bound any arrival time.
    #[serde(skip)]
    pub forgetful: Vec<NodeId>,
    /// Lag, staleness and durability derived from polling. Absent for a system without a trace, because the run's own
    /// fields of the same names then contain these results.
    #[serde(flatten)]
    pub figures: Option<ArrivalFigures>,
}

/// A point of the distribution of lags.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct LagPoint {
    /// Milliseconds since the acknowledgement.
    #[cfg_attr(feature = "schema", schemars(range(min = 0.0)))]
    pub ms: f64,
    /// Guaranteed bounds on the fraction of writes present on every follower.
    pub bounds: Bounds<f64>,
    /// Equal to `bounds`, because polling gives no more precise estimate.
    pub estimate: Bounds<f64>,
    /// The fraction according to the system's trace, if it has one.
    pub traced: Option<Bounds<f64>>,
}

/// A quantile of interval-censored lags.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct LagEstimate {
    /// Which quantile, 0 to 1.
    #[cfg_attr(feature = "schema", schemars(range(min = 0.0, max = 1.0)))]
    pub p: f64,
    /// Equal to `bounds_ms`, because polling gives no more precise estimate.
    pub estimate_ms: Interval,
    /// Guaranteed bounds on the sample quantile, in milliseconds. If there is no upper bound, the quantile may be
    /// infinite.
    pub bounds_ms: Interval,
}

impl PollingResults {
    /// Returns `None` if the followers were not polled.
    pub fn of(run: &RunData) -> Option<Self> {
        let probes = || run.reads.iter().filter(|row| row.purpose == ReadPurpose::Probe);
        let reads = probes().count() as u64;
        if reads == 0 {
            return None;
        }
        let copies = Copies::by_reads(run);
        let PollingCoverage { copies: all, resolved, hidden, widths_us } =
            copies.polling_coverage().unwrap_or_default();
        let widths: Sample = widths_us.into_iter().collect();
        let lags = lags(&copies);
        Some(Self {
            quorum: run.manifest.quorum.get(),
            probe_ms: run.manifest.config.probe_interval().into(),
            asked_every_ms: asked_every_ms(run),
            reads,
            failed_reads: probes().filter(|row| row.outcome == ReadOutcome::Failed).count() as u64,
            share_of_requests: reads as f64 / (run.writes.len() + run.reads.len()) as f64,
            copies: all,
            resolved,
            hidden,
            median_width_ms: widths.quantile_ms(0.5),
            lag_estimates: QUANTILES.into_iter().filter_map(|p| LagEstimate::new(&lags, p)).collect(),
            lag_curve: lag_curve(run, &lags),
            early: EarlyFollower::all(run),
            forgetful: forgetful_followers(run),
            figures: Some(ArrivalFigures::from_copies(&copies)),
        })
    }
}

/// The median time between a session's consecutive polls of a key with outstanding writes.
fn asked_every_ms(run: &RunData) -> Option<f64> {
    /// The time of the last poll, if writes were outstanding, and the writes observed so far.
    type Waiting = (Option<Micros>, HashSet<WriteId>);
    let mut started_us: HashMap<&str, Vec<Micros>> = HashMap::new();
    run.writes.iter().for_each(|row| started_us.entry(&row.key).or_default().push(row.start_us));
    started_us.values_mut().for_each(|started_us| started_us.sort_unstable());
    let mut waiting: HashMap<(u32, &str), Waiting> = HashMap::new();
    let mut gaps_us: Vec<TimeSpan> = Vec::new();
    for row in run.reads.iter().filter(|row| row.purpose == ReadPurpose::Probe) {
        let (asked_us, seen) = waiting.entry((row.session, &row.key)).or_default();
        // Rows from the same poll share a start time and count once.
        gaps_us
            .extend(asked_us.filter(|asked_us| *asked_us < row.start_us).map(|asked_us| row.start_us.since(asked_us)));
        seen.extend(row.write);
        let started_us = started_us.get(row.key.as_str()).map_or(&[][..], Vec::as_slice);
        let sent = started_us.partition_point(|started_us| *started_us <= row.start_us);
        *asked_us = (seen.len() < sent).then_some(row.start_us);
    }
    gaps_us.into_iter().collect::<Sample>().quantile_ms(0.5)
}

/// Bounds on each write's lag.
fn lags(copies: &Copies<'_>) -> CensoredSample {
    let lags = copies.writes.iter().filter_map(|write| {
        let acknowledged_us = write.acknowledged_us()?;
        let after = |at_us: Option<Micros>| at_us.map_or(NEVER_US, |at_us| (at_us - acknowledged_us).get().max(0));
        let everywhere = write.everywhere();
        Some(Bounds { lower: after(everywhere.earliest_us), upper: after(everywhere.latest_us) })
    });
    CensoredSample::new(lags)
}

impl LagEstimate {
    fn new(lags: &CensoredSample, p: f64) -> Option<Self> {
        let time = |us: i64| (us != NEVER_US).then(|| Micros::new(us).as_ms());
        let Bounds { lower, upper } = lags.quantile(p)?;
        let bounds_ms = Interval { lower: time(lower), upper: time(upper) };
        Some(Self { p, estimate_ms: bounds_ms, bounds_ms })
    }
}

/// The cumulative distribution of lag up to p99.
fn lag_curve(run: &RunData, lags: &CensoredSample) -> Vec<LagPoint> {
    let traced = run.manifest.capabilities().trace.then(|| self::lags(&Copies::new(run)));
    let Bounds { lower, upper } = lags.quantile(0.99).unwrap_or_default();
    let last_us = [upper, lower].into_iter().find(|us| *us != NEVER_US).unwrap_or(0);
    let mut times_us: Vec<i64> = (0..=CURVE_SEGMENTS).map(|part| last_us / CURVE_SEGMENTS * part).collect();
    times_us.dedup();
    let point = |at_us: i64| {
        let bounds = lags.share_by(at_us)?;
        let traced = traced.as_ref().and_then(|lags| lags.share_by(at_us));
        Some(LagPoint { ms: Micros::new(at_us).as_ms(), bounds, estimate: bounds, traced })
    };
    times_us.into_iter().filter_map(point).collect()
}
