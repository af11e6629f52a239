//! What is told of staleness at one write quorum.

use serde::Serialize;

use crate::statistics::bounds::Bounds;
use crate::statistics::descriptive::{Dependence, Interval};
use crate::statistics::proportion::Chance;

/// Staleness at one write quorum.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Staleness {
    /// W.
    pub quorum: u32,
    /// Acknowledged writes: what the figures from the trace are made of.
    pub n: u64,
    /// Acknowledged writes of which it is not known of some follower when they arrived there, or
    /// whether: of these the figures are told for the earliest and for the latest that may have been.
    pub not_exact: u64,
    /// What predictions come from; absent where every write must fail.
    pub basis: Option<Basis>,
    /// What writes take by the model; absent where reads take no time.
    pub write_latency: Option<ModelLatency>,
    /// The reads of the experiment: each number of followers, each way to choose them.
    pub reads: Vec<ReadStaleness>,
    /// The chance at the acknowledgement for reads from 1, 2, ... random followers.
    pub at_ack: Vec<StaleAtAck>,
    /// The chance over time for the first of `reads`.
    pub curve: Curve,
}

/// What a prediction comes from.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum Basis {
    /// A formula.
    ClosedForm,
    /// A seeded simulation of the WARS model.
    MonteCarlo {
        /// Writes that were drawn.
        #[cfg_attr(feature = "schema", schemars(range(min = 1)))]
        trials: u32,
    },
}

/// Staleness of one kind of read.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct ReadStaleness {
    /// R: how many answers the reader waits for.
    #[cfg_attr(feature = "schema", schemars(range(min = 1)))]
    pub replicas: u32,
    /// How it chooses them.
    pub reader: Reader,
    /// Whether neighbouring writes depend on each other in when a read finds them; absent without data.
    pub dependence: Option<Dependence>,
    /// From the trace; of copies that are not exactly known, as if they had come as early as possible.
    pub from_trace: Option<Visibility>,
    /// As if they had come as late as possible; absent where all are exactly known.
    pub at_latest: Option<Visibility>,
    /// From the distributions of delays alone.
    pub predicted: Option<Visibility>,
    /// At the times that the experiment names.
    pub at: Vec<SeenAt>,
    /// What reads take, by the model; absent where they take no time.
    pub latency: Option<ModelLatency>,
}

/// How a reader reads from R of N followers. It takes the newest version among the answers.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Reader {
    /// It asks R followers at random and waits for all of them.
    Random,
    /// It asks all N followers and takes the first R answers, as Dynamo does and PBS assumes.
    First,
}

/// The t-visibility of one read.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Visibility {
    /// The chance that a read at the acknowledgement does not return the write.
    pub stale_at_ack: Chance,
    /// From when on half of the reads return it; absent where they never do.
    pub p50: Option<VisibleAfter>,
    /// From when on 90 % of reads return it; absent where they never do.
    pub p90: Option<VisibleAfter>,
    /// From when on 99 % of reads return it; absent where they never do.
    pub p99: Option<VisibleAfter>,
    /// From when on 99.9 % of reads return it; absent where they never do.
    pub p999: Option<VisibleAfter>,
}

/// From when on some share of reads returns a write.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct VisibleAfter {
    /// Milliseconds after the acknowledgement; absent where there are too few pairs of a write and a
    /// follower to say, at least 4 / (1 - share).
    #[cfg_attr(feature = "schema", schemars(range(min = 0.0)))]
    pub ms: Option<f64>,
    /// Its 95 % interval; without an end where the data do not give it. Without `ms` the lower end
    /// is what it is at least.
    pub interval_ms: Interval,
}

/// The chance that a read from R random followers, begun at the acknowledgement, is stale.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct StaleAtAck {
    /// R.
    #[cfg_attr(feature = "schema", schemars(range(min = 1)))]
    pub replicas: u32,
    /// That the write has not arrived at any of them, from the trace: the write alone.
    pub misses_write: Option<Bounds<f64>>,
    /// That each of them holds something older, or nothing: deaths of followers, newer writes of the
    /// key that came sooner and older ones that came later are all counted. Of followers that can be
    /// asked at that instant. Absent where reads take time.
    pub returns_older: Option<Bounds<f64>>,
    /// From the distributions of delays alone.
    pub predicted: Option<Chance>,
}

/// The chance that a read returns a write some time after its acknowledgement.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct SeenAt {
    /// Milliseconds after the acknowledgement at which the read begins.
    #[cfg_attr(feature = "schema", schemars(range(min = 0.0)))]
    pub at_ms: f64,
    /// From the trace, as in [`ReadStaleness`].
    pub from_trace: Option<Chance>,
    /// At the latest; absent where all is exactly known.
    pub at_latest: Option<Chance>,
    /// From the distributions of delays alone.
    pub predicted: Option<Chance>,
}

/// What reads or writes take by the model.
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

/// The chance that a read returns a write, against the time since its acknowledgement.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Default, PartialEq, Serialize)]
pub struct Curve {
    /// From the trace, as in [`ReadStaleness`]; empty without data.
    pub from_trace: Vec<CurvePoint>,
    /// At the latest; empty where all is exactly known.
    pub at_latest: Vec<CurvePoint>,
    /// From the distributions of delays alone; empty without a prediction.
    pub predicted: Vec<CurvePoint>,
}

/// A point of a [`Curve`].
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct CurvePoint {
    /// Milliseconds after the acknowledgement.
    #[cfg_attr(feature = "schema", schemars(range(min = 0.0)))]
    pub ms: f64,
    /// The chance.
    #[cfg_attr(feature = "schema", schemars(range(min = 0.0, max = 1.0)))]
    pub seen: f64,
}
