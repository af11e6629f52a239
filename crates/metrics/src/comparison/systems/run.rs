//! The metrics of one run in a comparison of systems.

use serde::Serialize;

use super::throughput::{MIN_WRITES, SystemUnderTest, Throughput};
use crate::arrivals::ArrivalFigures;
use crate::consistency::Verdict;
use crate::evidence::Need;
use crate::latency::pooled::PooledLatency;
use crate::latency::usability::usability;
use crate::prediction::theory::{PredictedFigures, PredictionMethod};
use crate::run::RunAnalysis;
use crate::statistics::bounds::Bounds;
use crate::statistics::descriptive::{Mean, Quantile};
use labctl_core::config::ExperimentName;
use labctl_core::data::Correlation;

/// A value, or the reason that it is unavailable.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "Known_of_{T}"))]
#[derive(Debug, Clone, PartialEq, Serialize)]
#[serde(untagged)]
pub enum Known<T> {
    Value(T),
    /// The value is unavailable.
    Withheld {
        /// The reason, as a clause without a full stop.
        withheld: String,
    },
}

impl<T> Known<T> {
    fn or(figure: Option<T>, why: impl ToString) -> Self {
        Self::from_result(figure.ok_or(why))
    }

    fn from_result(figure: Result<T, impl ToString>) -> Self {
        figure.map_or_else(|why| Self::Withheld { withheld: why.to_string() }, Self::Value)
    }

    pub const fn value(&self) -> Option<&T> {
        match self {
            Self::Value(value) => Some(value),
            Self::Withheld { .. } => None,
        }
    }
}

/// The metrics of one run in a comparison of systems.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct SystemRun {
    /// W.
    pub quorum: u32,
    /// N.
    pub followers: u32,
    /// Acknowledged writes.
    pub n: u64,
    /// The mean latency of acknowledged writes.
    pub mean_ms: Option<f64>,
    /// The mean latency predicted from the network delays.
    pub predicted_mean_ms: Option<f64>,
    /// The latency of acknowledged writes.
    pub latency: Known<SystemLatency>,
    /// The reason that latency has no confidence intervals. Omitted if it has them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub no_interval: Option<String>,
    /// The latency predicted from the network delays, assuming no overhead.
    pub predicted: Option<PredictedFigures>,
    /// The system's overhead on top of the network delays.
    pub own_cost: Known<SystemOverhead>,
    /// Writes per second without injected delays.
    pub throughput_per_s: Known<f64>,
    /// The probability that a read from a random follower misses a write at the moment it is acknowledged.
    pub stale_at_ack: Known<Bounds<f64>>,
    /// Follower values that differed from the leader when the last write completed.
    pub behind_at_last_ack: Known<u64>,
    /// The follower values that were compared at the last acknowledgement. A failure can leave fewer to compare at the end.
    #[serde(skip)]
    pub pairs_at_last_ack: u64,
    /// The run's consistency verdict.
    pub verdict: Verdict,
    /// The number of follower-key pairs compared.
    pub pairs: u64,
    /// Follower values that differed after replication finished, if known.
    pub diverged: Option<u64>,
    /// Acknowledged writes for which no node ends up with that value or a newer one. `None` if no node was reachable.
    pub lost: Option<Bounds<u64>>,
    /// The number of acknowledged writes that a leader failure at the worst moment would have lost, assuming promotion
    /// of the most up-to-date follower.
    pub would_be_lost: Known<Bounds<f64>>,
    /// Acknowledged writes lost in an actual leader failure.
    pub lost_with_leader: Known<LossAtLeaderDeath>,
}

/// The latency of acknowledged writes. Confidence bounds that cannot be estimated are absent.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct SystemLatency {
    pub mean: Mean,
    pub median: Quantile,
    /// The 95th percentile.
    pub p95: Quantile,
    /// The 99th percentile.
    pub p99: Quantile,
}

/// The writes lost in a leader failure, as the report counts them.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct LossAtLeaderDeath {
    /// The experiment in which the leader failed.
    pub experiment: ExperimentName,
    /// Acknowledged writes for which the new leader has neither that value nor a newer one.
    pub lost: Bounds<u64>,
    /// Acknowledged writes of that run.
    pub acknowledged: u64,
}

impl SystemRun {
    pub(super) fn from_run(figures: &RunAnalysis, throughput: &[Throughput], all: &[&RunAnalysis]) -> Self {
        let from_arrivals = |needs: &[Need], figure: fn(&ArrivalFigures) -> Option<Bounds<f64>>| {
            let unknown = "no acknowledged write has a known arrival at every follower";
            let known = || Known::or(figures.arrivals.as_ref().and_then(figure), unknown);
            let withheld = needs.iter().find_map(|need| figures.withheld.iter().find(|reason| reason.need() == *need));
            withheld.map_or_else(known, |why| Known::or(None, why))
        };
        let without_delays = format!(
            "measuring throughput requires a run of this system at this W with no injected delay and at least \
             {MIN_WRITES} writes"
        );
        Self {
            quorum: figures.quorum,
            followers: figures.manifest.config.followers.get(),
            n: figures.latency.n,
            mean_ms: figures.summary.mean_ms,
            predicted_mean_ms: figures.summary.predicted_mean_ms,
            latency: latency(figures),
            no_interval: usability(&[figures]).correlation.map(|correlation| no_interval(correlation).to_owned()),
            predicted: figures.latency.predicted,
            own_cost: Known::from_result(SystemOverhead::from_run(figures)),
            throughput_per_s: Known::or(fastest(figures, throughput), without_delays),
            stale_at_ack: from_arrivals(&[Need::Arrivals], |arrivals| arrivals.staleness.at_ack.first()?.misses_write),
            behind_at_last_ack: Known::or(
                figures.summary.behind_at_last_ack,
                "the leader was unreachable when the last write completed",
            ),
            pairs_at_last_ack: figures.consistency.at_last_ack.total.pairs(),
            verdict: figures.consistency.verdict,
            pairs: figures.consistency.settled.total.pairs(),
            diverged: figures.summary.diverged,
            lost: figures.survival.lost,
            would_be_lost: from_arrivals(&[Need::Received, Need::Arrivals], |arrivals| {
                Some(arrivals.durability.as_ref()?.loss.most_advanced.max_writes)
            }),
            lost_with_leader: lost_with_leader(figures, all),
        }
    }
}

const fn no_interval(correlation: Correlation) -> &'static str {
    match correlation {
        Correlation::BusyMachine => correlation.reason(),
        _ => "latencies within a run are correlated, so a confidence interval requires several runs",
    }
}

fn latency(run: &RunAnalysis) -> Known<SystemLatency> {
    let pooled = PooledLatency::of_run(run);
    let figures = pooled.map(|PooledLatency { mean, median, p95, p99, .. }| SystemLatency { mean, median, p95, p99 });
    let why = match run.latency.n {
        0 => "no write was acknowledged",
        _ => "a fault interrupted the slowest writes, so the acknowledged writes are a biased sample",
    };
    Known::or(figures, why)
}

/// The system's median throughput without delays, at the highest concurrency measured.
fn fastest(run: &RunAnalysis, throughput: &[Throughput]) -> Option<f64> {
    let own = throughput.iter().filter(|result| result.matches(run));
    own.max_by_key(|result| result.concurrency).map(|result| result.median_per_s)
}

/// The run's own loss if its leader failed, or else that of the first failover run with the same system, quorum and delays.
fn lost_with_leader(run: &RunAnalysis, all: &[&RunAnalysis]) -> Known<LossAtLeaderDeath> {
    if run.leader_failed() {
        return Known::or(own_loss(run), "the leader failed and no successor could be read");
    }
    let links = |run: &RunAnalysis| run.manifest.config.network.links(run.manifest.config.followers.get());
    let is_match = |other: &&&RunAnalysis| {
        let is_same_system = other.manifest.quorum == run.manifest.quorum
            && SystemUnderTest::from_run(other) == SystemUnderTest::from_run(run);
        other.failover.is_some() && is_same_system && links(other) == links(run)
    };
    Known::or(
        all.iter().filter(is_match).find_map(|other| own_loss(other)),
        "measuring this loss requires a run of this system with the same W and delays, in which the leader fails \
         permanently",
    )
}

fn own_loss(run: &RunAnalysis) -> Option<LossAtLeaderDeath> {
    let loss = run.measured_loss()?;
    let experiment = run.manifest.experiment.clone();
    Some(LossAtLeaderDeath {
        experiment,
        lost: loss.writes.map(|writes| writes as u64),
        acknowledged: loss.acknowledged,
    })
}

/// The latency that a system adds to the network delay through processing and queueing.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "OwnCost"))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct SystemOverhead {
    /// The estimation method.
    pub basis: OverheadBasis,
    /// The overhead in milliseconds. This is a range if it cannot be separated from random variation in the delays.
    pub ms: Bounds<f64>,
}

/// The method used to estimate a system's overhead.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "OwnCostBasis"))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum OverheadBasis {
    /// The median latency minus the W-th smallest constant delay.
    ConstantDelay,
    /// The median, over all writes, of latency minus the write's W-th smallest delay.
    WriteByWrite,
    /// The mean latency minus the central 95% range of means from simulated runs without overhead.
    SimulatedRuns,
}

/// Half of the smallest displayed unit, which is the tolerance for rounding.
const ROUNDING_MS: f64 = 0.005;

impl SystemOverhead {
    /// Estimates the overhead, which cannot be negative. Returns a reason if it is unknown or if latency is below the
    /// network delay.
    fn from_run(figures: &RunAnalysis) -> Result<Self, String> {
        let cost = Self::beyond_delays(figures)?;
        if cost.ms.upper < -ROUNDING_MS {
            return Err("the measured latency is below the configured network delay".to_owned());
        }
        Ok(Self { ms: cost.ms.map(|ms| ms.max(0.0)), ..cost })
    }

    fn beyond_delays(figures: &RunAnalysis) -> Result<Self, String> {
        let latency = &figures.latency;
        let Some(predicted) = latency.predicted else {
            let why =
                latency.not_predicted.map_or_else(String::new, |why| format!("there is no prediction because {why}"));
            return Self::write_by_write(figures, why);
        };
        if let (PredictionMethod::Exact, Some(median)) = (predicted.method, latency.median) {
            let ms = Bounds::exactly(median.value_ms - predicted.median_ms);
            return Ok(Self { basis: OverheadBasis::ConstantDelay, ms });
        }
        let ends = predicted.run_spread.and_then(|spread| spread.mean_ms.lower.zip(spread.mean_ms.upper));
        if let (Some((lower, upper)), Some(mean)) = (ends, latency.mean) {
            let ms = Bounds { lower: mean.value_ms - upper, upper: mean.value_ms - lower };
            return Ok(Self { basis: OverheadBasis::SimulatedRuns, ms });
        }
        let why = "neither the delays of individual writes nor their variation between runs is known";
        Self::write_by_write(figures, why.to_owned())
    }

    /// Fails unless the overhead is known for every write in the latency sample.
    fn write_by_write(figures: &RunAnalysis, unknown: String) -> Result<Self, String> {
        let latency = &figures.latency;
        let overhead = &figures.overhead.figures;
        let median = overhead.p50.ok_or(unknown)?;
        if latency.median.is_none() || overhead.n < latency.n {
            return Err(format!("overhead is known for only {} of the {} acknowledged writes", overhead.n, latency.n));
        }
        Ok(Self { basis: OverheadBasis::WriteByWrite, ms: Bounds::exactly(median.value_ms) })
    }
}
