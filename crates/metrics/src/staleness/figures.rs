//! The result types of the staleness analysis.

use serde::Serialize;

use crate::statistics::bounds::Bounds;
use crate::statistics::descriptive::{Dependence, Interval};
use crate::statistics::proportion::Probability;

/// Staleness at one write quorum.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Staleness {
    /// W.
    pub quorum: u32,
    /// The sample size: the number of acknowledged writes.
    pub n: u64,
    /// Acknowledged writes with an uncertain arrival at some follower. Results are then given for both the earliest and
    /// the latest possible arrivals.
    pub not_exact: u64,
    /// The prediction method. Absent if there is no prediction.
    pub basis: Option<Basis>,
    /// The write latency in the model. Absent if reads are instantaneous.
    pub write_latency: Option<ModelLatency>,
    /// The results for each configured read quorum and read strategy.
    pub reads: Vec<ReadStaleness>,
    /// The probability of a stale read at the acknowledgement, for R = 1, 2, ... random followers.
    pub at_ack: Vec<StaleAtAck>,
    /// The visibility curve for the first entry of `reads`.
    pub curve: Curve,
}

/// The method used to predict staleness.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum Basis {
    /// A formula.
    ClosedForm,
    /// A seeded simulation of the WARS model.
    MonteCarlo {
        /// The number of simulated writes.
        #[cfg_attr(feature = "schema", schemars(range(min = 1)))]
        trials: u32,
    },
}

/// Staleness of one kind of read.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct ReadStaleness {
    /// R: the number of responses that the read waits for.
    #[cfg_attr(feature = "schema", schemars(range(min = 1)))]
    pub replicas: u32,
    /// The read strategy.
    pub reader: Reader,
    /// The autocorrelation of the writes' visibility times. Absent without data.
    pub dependence: Option<Dependence>,
    /// The estimate from the trace, assuming the earliest possible arrivals.
    pub from_trace: Option<Visibility>,
    /// The estimate assuming the latest possible arrivals. Absent if all arrivals are exact.
    pub at_latest: Option<Visibility>,
    /// The prediction from the delay distributions.
    pub predicted: Option<Visibility>,
    /// The visibility at each time configured in the experiment.
    pub at: Vec<SeenAt>,
    /// The read latency in the model. Absent if reads are instantaneous.
    pub latency: Option<ModelLatency>,
}

/// A strategy for reading from R of N followers. The read returns the newest version among the responses.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Reader {
    /// Query R random followers and wait for all of them.
    Random,
    /// Query all N followers and use the first R responses, as in Dynamo and the Probabilistically Bounded Staleness
    /// (PBS) model.
    First,
}

/// The t-visibility of one kind of read.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Visibility {
    /// The probability that a read starting at the acknowledgement misses the write.
    pub stale_at_ack: Probability,
    /// The time until 50% of reads return the write. Absent if that never happens.
    pub p50: Option<VisibleAfter>,
    /// The time until 90% of reads return the write. Absent if that never happens.
    pub p90: Option<VisibleAfter>,
    /// The time until 99% of reads return the write. Absent if that never happens.
    pub p99: Option<VisibleAfter>,
    /// The time until 99.9% of reads return the write. Absent if that never happens.
    pub p999: Option<VisibleAfter>,
}

/// The time until a given fraction p of reads return a write.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct VisibleAfter {
    /// Milliseconds after the acknowledgement. Absent if there are fewer than 4 / (1 - p) write-follower pairs.
    #[cfg_attr(feature = "schema", schemars(range(min = 0.0)))]
    pub ms: Option<f64>,
    /// The 95% confidence interval. The lower bound may be available even if `ms` is absent.
    pub interval_ms: Interval,
}

/// The probability that a read from R random followers is stale if it starts at the acknowledgement.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct StaleAtAck {
    /// R.
    #[cfg_attr(feature = "schema", schemars(range(min = 1)))]
    pub replicas: u32,
    /// The probability that the write has reached none of the queried followers, ignoring other writes.
    pub misses_write: Option<Bounds<f64>>,
    /// The probability that every queried follower returns an older version or no value. This accounts for crashes and
    /// other writes to the key, and excludes unreachable followers. Absent unless reads are instantaneous.
    pub returns_older: Option<Bounds<f64>>,
    /// The prediction from the delay distributions.
    pub predicted: Option<Probability>,
}

/// The probability that a read returns a write at a given time after its acknowledgement.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct SeenAt {
    /// Milliseconds after the acknowledgement at which the read begins.
    #[cfg_attr(feature = "schema", schemars(range(min = 0.0)))]
    pub at_ms: f64,
    /// The estimate from the trace, assuming the earliest possible arrivals.
    pub from_trace: Option<Probability>,
    /// The estimate assuming the latest possible arrivals. Absent if all arrivals are exact.
    pub at_latest: Option<Probability>,
    /// The prediction from the delay distributions.
    pub predicted: Option<Probability>,
}

/// Read or write latency in the model.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct ModelLatency {
    #[cfg_attr(feature = "schema", schemars(range(min = 0.0)))]
    pub median_ms: Option<f64>,
    /// The 99th percentile.
    #[cfg_attr(feature = "schema", schemars(range(min = 0.0)))]
    pub p99_ms: Option<f64>,
    /// The 99.9th percentile.
    #[cfg_attr(feature = "schema", schemars(range(min = 0.0)))]
    pub p999_ms: Option<f64>,
}

/// The probability that a read returns a write, as a function of the time since its acknowledgement.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Default, PartialEq, Serialize)]
pub struct Curve {
    /// The estimate from the trace, assuming the earliest possible arrivals. Empty without data.
    pub from_trace: Vec<CurvePoint>,
    /// The estimate assuming the latest possible arrivals. Empty if all arrivals are exact.
    pub at_latest: Vec<CurvePoint>,
    /// The prediction from the delay distributions. Empty if there is none.
    pub predicted: Vec<CurvePoint>,
}

/// A point of a [`Curve`].
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct CurvePoint {
    /// Milliseconds after the acknowledgement.
    #[cfg_attr(feature = "schema", schemars(range(min = 0.0)))]
    pub ms: f64,
    /// The probability that the read returns the write.
    #[cfg_attr(feature = "schema", schemars(range(min = 0.0, max = 1.0)))]
    pub seen: f64,
}
