//! Replication lag: the time from a write's acknowledgement to its arrival at the last follower.

use serde::Serialize;

use crate::copies::{Copies, WriteCopies};
use crate::evidence::are_writes_dependent;
use crate::prediction::theory::{
    MonteCarlo, NotPredicted, PredictedFigures, PredictedLag, Prediction, PredictionMethod, RunSpread,
    with_actual_delays,
};
use crate::statistics::bounds::Bounds;
use crate::statistics::descriptive::{Dependence, Interval, Mean, Quantile, Sample, Series};
use labctl_core::data::RunData;
use labctl_core::model::Micros;

#[cfg(test)]
mod tests;

/// Infinite lag, for a write that some follower never receives.
const NEVER: Micros = Micros::MAX;

/// Replication lag at one quorum, measured from the client's acknowledgement. It is 0 if all followers already had the
/// write, and infinite if any follower never received it.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Lag {
    /// W.
    pub quorum: u32,
    /// The sample size: the number of acknowledged writes.
    pub n: u64,
    /// Acknowledged writes that some follower never received.
    pub never_everywhere: Bounds<u64>,
    /// Acknowledged writes whose arrival at the last follower is not known exactly.
    pub not_exact: u64,
    /// The autocorrelation of the lags. It is high when, for example, many writes wait for the same fault to end.
    pub dependence: Dependence,
    /// The statistics assuming the earliest possible arrivals.
    #[serde(flatten)]
    pub figures: LagFigures,
    /// The statistics assuming the latest possible arrivals. Absent if all arrivals are exact.
    pub at_latest: Option<LagFigures>,
    /// The predicted statistics.
    pub predicted: Option<PredictedLagFigures>,
    /// Why there is no prediction.
    pub not_predicted: Option<NotPredicted>,
    /// The mean fraction of followers that had not received a write when it was acknowledged.
    pub behind_at_ack: Option<Bounds<f64>>,
    /// The fraction of followers that had not received the last write when it was acknowledged.
    pub behind_at_last_ack: Option<Bounds<f64>>,
    /// The predicted value of `behind_at_ack`: (N - W) / N, or less if acknowledgements are delayed.
    #[cfg_attr(feature = "schema", schemars(range(min = 0.0, max = 1.0)))]
    pub predicted_behind: Option<f64>,
}

/// Lag statistics. A write that some follower never received has infinite lag, and any statistic that would be infinite
/// is absent.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct LagFigures {
    pub mean: Option<Mean>,
    pub median: Option<Quantile>,
    /// The 95th percentile.
    pub p95: Option<Quantile>,
    /// The 99th percentile.
    pub p99: Option<Quantile>,
    /// The maximum lag, in milliseconds.
    pub max_ms: Option<f64>,
}

/// Predicted lag in milliseconds. Infinite quantiles are absent, as in [`LagFigures`]. The mean is absent if a run will
/// probably contain an undelivered write.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct PredictedLagFigures {
    /// The prediction method.
    pub method: PredictionMethod,
    pub mean_ms: Option<f64>,
    pub median_ms: Option<f64>,
    /// The 95th percentile.
    pub p95_ms: Option<f64>,
    /// The 99th percentile.
    pub p99_ms: Option<f64>,
    /// Details of the simulation. Absent for an exact prediction.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub simulated: Option<MonteCarlo>,
    /// The variation between runs, if writes within a run are correlated.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub run_spread: Option<RunSpread>,
}

impl PredictedLagFigures {
    /// Predicts the lag for a run of `writes` writes. `everywhere` is the fraction that reaches all followers.
    fn new(prediction: &Prediction, everywhere: f64, writes: u64) -> Self {
        let PredictedFigures { method, mean_ms, simulated, run_spread, .. } = prediction.figures();
        let quantile = |p: f64| (p <= everywhere).then(|| prediction.quantile_ms(p / everywhere));
        Self {
            method,
            mean_ms: (everywhere.powf(writes as f64) >= 0.5).then_some(mean_ms),
            median_ms: quantile(0.5),
            p95_ms: quantile(0.95),
            p99_ms: quantile(0.99),
            simulated,
            run_spread,
        }
    }

    /// Returns the statistics if all of them are finite.
    pub fn whole(self) -> Option<PredictedFigures> {
        Some(PredictedFigures {
            method: self.method,
            mean_ms: self.mean_ms?,
            median_ms: self.median_ms?,
            p95_ms: self.p95_ms?,
            p99_ms: self.p99_ms?,
            simulated: self.simulated,
            run_spread: self.run_spread,
        })
    }
}

impl Lag {
    pub fn of(run: &RunData) -> Self {
        Self::from_copies(&Copies::new(run))
    }

    pub(crate) fn from_copies(copies: &Copies<'_>) -> Self {
        let run = copies.run;
        let mut acknowledged: Vec<(Micros, &WriteCopies<'_>)> =
            copies.writes.iter().filter_map(|write| Some((write.acknowledged_us()?, write))).collect();
        acknowledged.sort_by_key(|(_, write)| (write.row.start_us, write.row.write));
        let (mut earliest, mut latest, mut not_exact) = (Vec::new(), Vec::new(), 0);
        for (acknowledged_us, write) in &acknowledged {
            let everywhere = write.everywhere();
            earliest.push(lag_us(*acknowledged_us, everywhere.earliest_us));
            latest.push(lag_us(*acknowledged_us, everywhere.latest_us));
            not_exact += u64::from(!everywhere.is_exact());
        }
        let earliest = Series::new(&earliest, are_writes_dependent(run));
        let inexact = (not_exact > 0).then(|| Series::new(&latest, are_writes_dependent(run)));
        let latest = inexact.as_ref().unwrap_or(&earliest);
        let actual = match run.manifest.capabilities().acks_unseen {
            true => Err(NotPredicted::VisibilityDelay),
            false => with_actual_delays(run),
        };
        let predicted =
            actual.map_or_else(PredictedLag::none, |actual| PredictedLag::new(&actual, run.manifest.quorum));
        let (prediction, n) = (predicted.lag.as_ref(), acknowledged.len() as u64);
        let last = acknowledged.iter().max_by_key(|(acknowledged_us, write)| (*acknowledged_us, write.row.write));
        Self {
            quorum: run.manifest.quorum.get(),
            n,
            never_everywhere: Bounds {
                lower: count_infinite(earliest.sample()),
                upper: count_infinite(latest.sample()),
            },
            not_exact,
            dependence: earliest.dependence(),
            figures: LagFigures::new(&earliest),
            at_latest: (earliest.sample() != latest.sample()).then(|| LagFigures::new(latest)),
            predicted: prediction.ok().map(|lag| PredictedLagFigures::new(lag, predicted.everywhere, n)),
            not_predicted: prediction.err().copied(),
            behind_at_ack: behind(&acknowledged),
            behind_at_last_ack: last.and_then(|last| behind(&[*last])),
            predicted_behind: predicted.behind,
        }
    }

    /// The lower and upper bound of a statistic. They are equal if it is exact.
    pub fn ends(&self, figure: impl Fn(&LagFigures) -> Option<f64>) -> (Option<f64>, Option<f64>) {
        (figure(&self.figures), figure(self.at_latest.as_ref().unwrap_or(&self.figures)))
    }
}

impl LagFigures {
    fn new(lags: &Series) -> Self {
        let all_finite = count_infinite(lags.sample()) == 0;
        Self {
            mean: lags.mean().filter(|_| all_finite),
            median: quantile(lags, 0.5),
            p95: quantile(lags, 0.95),
            p99: quantile(lags, 0.99),
            max_ms: lags.sample().max_ms().filter(|_| all_finite),
        }
    }
}

fn lag_us(acknowledged_us: Micros, everywhere_us: Option<Micros>) -> Micros {
    everywhere_us.map_or(NEVER, |at_us| at_us.since(acknowledged_us).into())
}

/// A quantile with only its finite confidence bounds. `None` if the quantile itself is infinite.
fn quantile(series: &Series, p: f64) -> Option<Quantile> {
    const ROUNDING: f64 = 1e-9;
    let lags = series.sample();
    let reached = lags.len() - count_infinite(lags) as usize;
    let position = lags.len().checked_sub(1)? as f64 * p;
    let above = (position - ROUNDING).ceil() as usize;
    if above >= reached {
        return None;
    }
    let quantile = series.quantile(p)?;
    // Avoid interpolating towards an infinite value.
    let is_last = position.ceil() as usize >= reached;
    let value_ms = if is_last { lags.iter_ms().nth(above)? } else { quantile.value_ms };
    let is_finite = |end: &f64| *end < NEVER.as_ms();
    let Interval { lower, upper } = quantile.interval_ms;
    let interval_ms = Interval { lower: lower.filter(is_finite), upper: upper.filter(is_finite) };
    Some(Quantile { value_ms, interval_ms, ..quantile })
}

/// The number of writes with infinite lag.
fn count_infinite(lags: &Sample) -> u64 {
    lags.count_of(NEVER)
}

/// The mean share of followers that had not received a write at its acknowledgement.
fn behind(acknowledged: &[(Micros, &WriteCopies<'_>)]) -> Option<Bounds<f64>> {
    let (mut followers, mut certainly, mut possibly) = (0, 0, 0);
    for (acknowledged_us, write) in acknowledged {
        let reached = write.reached(*acknowledged_us);
        followers += write.arrivals().len() as u64;
        certainly += u64::from(reached.0);
        possibly += u64::from(reached.1);
    }
    let share = |reached: u64| (followers - reached) as f64 / followers as f64;
    (followers > 0).then(|| Bounds { lower: share(possibly), upper: share(certainly) })
}
