//! One run of a system among several.

use serde::Serialize;

use super::throughput::{MIN_WRITES, SystemUnderTest, Throughput};
use crate::consistency::Verdict;
use crate::evidence::Need;
use crate::latency::distribution::Latency;
use crate::loss::failover::FailoverFigures;
use crate::prediction::theory::{PredictedFigures, PredictionMethod};
use crate::run_figures::{ArrivalFigures, RunFigures};
use crate::statistics::bounds::Bounds;
use crate::statistics::descriptive::{Mean, Quantile};
use labctl_core::config::ExperimentName;

/// A figure, or the reason why it is withheld, as a clause without a full stop.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "Known_of_{T}"))]
#[derive(Debug, Clone, PartialEq, Serialize)]
#[serde(untagged)]
pub enum Known<T> {
    /// The figure.
    Value(T),
    /// There is none.
    Withheld {
        /// Why.
        withheld: String,
    },
}

impl<T> Known<T> {
    /// The figure, or this reason.
    fn or(figure: Option<T>, why: impl ToString) -> Self {
        Self::of(figure.ok_or(why))
    }

    fn of(figure: Result<T, impl ToString>) -> Self {
        figure.map_or_else(|why| Self::Withheld { withheld: why.to_string() }, Self::Value)
    }

    /// The figure.
    pub const fn value(&self) -> Option<&T> {
        match self {
            Self::Value(value) => Some(value),
            Self::Withheld { .. } => None,
        }
    }

    /// Why there is none.
    pub fn withheld(&self) -> Option<&str> {
        match self {
            Self::Value(_) => None,
            Self::Withheld { withheld } => Some(withheld),
        }
    }
}

/// One run of a system among several.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct SystemRun {
    /// W.
    pub quorum: u32,
    /// N.
    pub followers: u32,
    /// Acknowledged writes.
    pub n: u64,
    /// Their mean latency.
    pub mean_ms: Option<f64>,
    /// The mean that is predicted of the network.
    pub predicted_mean_ms: Option<f64>,
    /// Their latency.
    pub latency: Known<SystemLatency>,
    /// Why it has no intervals; left out if it has.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub no_interval: Option<String>,
    /// What is predicted of the network, for software that takes no time.
    pub predicted: Option<PredictedFigures>,
    /// What the system's software adds to the delays.
    pub own_cost: Known<OwnCost>,
    /// Writes a second without delays.
    pub throughput_per_s: Known<f64>,
    /// The chance, 0 to 1, that a read from one random follower at the acknowledgement misses the write.
    pub stale_at_ack: Known<Bounds<f64>>,
    /// Pairs of follower and key that did not match when the last write was answered.
    pub behind_at_last_ack: Known<u64>,
    /// What can be said of its replicas.
    pub verdict: Verdict,
    /// Pairs of follower and key.
    pub pairs: u64,
    /// Those that differed once nothing was in flight; `None` where that is not known.
    pub diverged: Option<u64>,
    /// Acknowledged writes that no node holds in the end, nor a newer one of the key; `None` if no
    /// node could be asked.
    pub lost: Option<Bounds<u64>>,
    /// The most acknowledged writes that would have been lost at any instant had the leader died, and the most advanced
    /// follower taken its place.
    pub would_be_lost: Known<Bounds<f64>>,
    /// Acknowledged writes that were lost where the leader did die.
    pub lost_with_leader: Known<LossAtLeaderDeath>,
}

/// Latency of acknowledged writes. An end that the run does not give is absent.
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

/// What the leader's death cost a system whose most advanced follower took its place.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct LossAtLeaderDeath {
    /// The experiment in which it died.
    pub experiment: ExperimentName,
    /// Acknowledged writes that the follower does not hold, nor a newer one of their key.
    pub lost: Bounds<u64>,
    /// Acknowledged writes of that run.
    pub acknowledged: u64,
}

impl SystemRun {
    pub(super) fn of(figures: &RunFigures, throughput: &[Throughput], all: &[&RunFigures]) -> Self {
        let of_arrivals = |needs: &[Need], figure: fn(&ArrivalFigures) -> Option<Bounds<f64>>| {
            let unknown = "no acknowledged write has a known arrival at every follower";
            let known = || Known::or(figures.arrivals.as_ref().and_then(figure), unknown);
            let withheld = needs.iter().find_map(|need| figures.withheld.iter().find(|of| of.need() == *need));
            withheld.map_or_else(known, |why| Known::or(None, why))
        };
        let without_delays =
            format!("no run of this system at this W without delays and with {MIN_WRITES} writes or more is here");
        let dead_leader =
            "no run of this system at this W behind these delays is here in which the leader died for good";
        Self {
            quorum: figures.quorum(),
            followers: figures.manifest.config.followers.get(),
            n: figures.latency.n,
            mean_ms: figures.summary.mean_ms,
            predicted_mean_ms: figures.summary.predicted_mean_ms,
            latency: latency(&figures.latency),
            no_interval: figures.latency.dependence.is_dependent.then(|| NO_INTERVAL.to_owned()),
            predicted: figures.latency.predicted,
            own_cost: Known::of(OwnCost::of(figures)),
            throughput_per_s: Known::or(fastest(figures, throughput), without_delays),
            stale_at_ack: of_arrivals(&[Need::Arrivals], |of| of.staleness.at_ack.first()?.misses_write),
            behind_at_last_ack: Known::or(
                figures.summary.behind_at_last_ack,
                "the leader could not be asked when the last write was answered",
            ),
            verdict: figures.consistency.verdict,
            pairs: figures.consistency.settled.total.pairs(),
            diverged: figures.summary.diverged,
            lost: figures.survival.lost,
            would_be_lost: of_arrivals(&[Need::Received, Need::Arrivals], |of| {
                Some(of.durability.as_ref()?.loss.most_advanced.max_writes)
            }),
            lost_with_leader: Known::or(lost_with_leader(figures, all), dead_leader),
        }
    }
}

const NO_INTERVAL: &str = "latencies of one run depend on each other, so that only several runs give an interval";

fn latency(of: &Latency) -> Known<SystemLatency> {
    let figures = || Some(SystemLatency { mean: of.mean?, median: of.median?, p95: of.p95?, p99: of.p99? });
    let why = match of.n {
        0 => "no write was acknowledged",
        _ => "a fault cut off writes, and the slow ones are missing among those that were acknowledged",
    };
    Known::or(figures(), why)
}

/// The system's median of writes a second without delays, of the load with the most writes at a time.
fn fastest(run: &RunFigures, throughput: &[Throughput]) -> Option<f64> {
    let own = throughput.iter().filter(|of| of.is_of(run));
    own.max_by_key(|of| of.concurrency).map(|of| of.median_per_s)
}

/// What was lost in the first run of the same system in which the leader died, behind the same delays.
fn lost_with_leader(run: &RunFigures, all: &[&RunFigures]) -> Option<LossAtLeaderDeath> {
    let links = |run: &RunFigures| run.manifest.config.network.links(run.manifest.config.followers.get());
    let is_meant = |other: &&&RunFigures| {
        let is_same_system =
            other.manifest.quorum == run.manifest.quorum && SystemUnderTest::of(other) == SystemUnderTest::of(run);
        is_same_system && links(other) == links(run)
    };
    std::iter::once(&run).chain(all).filter(is_meant).find_map(|other| {
        let FailoverFigures { lost, acknowledged, .. } = *other.failover.as_ref()?;
        Some(LossAtLeaderDeath { experiment: other.manifest.experiment.clone(), lost: lost?, acknowledged })
    })
}

/// The time that a system adds to what the network takes: its own work, and what writes wait for each other.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct OwnCost {
    /// What it rests on.
    pub basis: OwnCostBasis,
    /// The time in milliseconds, between two ends where chance in the delays is not told apart from it.
    pub ms: Bounds<f64>,
}

/// What the time that a system adds is known from.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum OwnCostBasis {
    /// The median latency less the W-th smallest delay, which never changes.
    ConstantDelay,
    /// The median of each write's latency less the W-th smallest of its own delays.
    WriteByWrite,
    /// The mean latency less the middle 95 % of the means of simulated runs, whose software takes no time.
    SimulatedRuns,
}

/// Half of the last digit that is told.
const ROUNDING_MS: f64 = 0.005;

impl OwnCost {
    /// Of one run, or why it is not known. Software takes no negative time: what is left of a latency below the delays is no time
    /// of its own.
    fn of(figures: &RunFigures) -> Result<Self, String> {
        let cost = Self::beyond_delays(figures)?;
        if cost.ms.upper < -ROUNDING_MS {
            return Err("its writes took less time than the delays of its network".to_owned());
        }
        Ok(Self { ms: cost.ms.map(|ms| ms.max(0.0)), ..cost })
    }

    fn beyond_delays(figures: &RunFigures) -> Result<Self, String> {
        let latency = &figures.latency;
        let Some(predicted) = latency.predicted else {
            let why = latency.not_predicted.map_or_else(String::new, |why| format!("nothing is predicted: {why}"));
            return Self::write_by_write(figures, why);
        };
        if let (PredictionMethod::Exact, Some(median)) = (predicted.method, latency.median) {
            let ms = Bounds::exactly(median.value_ms - predicted.median_ms);
            return Ok(Self { basis: OwnCostBasis::ConstantDelay, ms });
        }
        let ends = predicted.run_spread.and_then(|spread| spread.mean_ms.lower.zip(spread.mean_ms.upper));
        if let (Some((lower, upper)), Some(mean)) = (ends, latency.mean) {
            let ms = Bounds { lower: mean.value_ms - upper, upper: mean.value_ms - lower };
            return Ok(Self { basis: OwnCostBasis::SimulatedRuns, ms });
        }
        let why = "the delays that each write met are not known, nor how far chance in them goes";
        Self::write_by_write(figures, why.to_owned())
    }

    /// Of the same writes as the latency beside it, or not at all.
    fn write_by_write(figures: &RunFigures, unknown: String) -> Result<Self, String> {
        let RunFigures { latency, overhead, .. } = figures;
        let median = overhead.p50.ok_or(unknown)?;
        if latency.median.is_none() || overhead.n < latency.n {
            return Err(format!("it is known of {} of the {} acknowledged writes alone", overhead.n, latency.n));
        }
        Ok(Self { basis: OwnCostBasis::WriteByWrite, ms: Bounds::exactly(median.value_ms) })
    }
}
