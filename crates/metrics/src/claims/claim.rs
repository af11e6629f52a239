//! Claims, their findings and the supporting evidence.

use serde::Serialize;

use crate::consistency::{Mechanism, Verdict};
use crate::limits::in_three_digits;
use crate::statistics::descriptive::Difference;
use labctl_core::config::{ExperimentName, Pacing};
use labctl_core::model::ReplicationOrder;

/// Whether a claim holds under the experiment's conditions. The outcome of one run is not sufficient, because another
/// seed may give the opposite result.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum ClaimFinding {
    /// The effect is statistically significant, or a mechanism guarantees it.
    Confirmed,
    /// The data contradict the claim significantly, or there is a counterexample.
    Refuted,
    /// The data are inconclusive.
    NotTestable,
}

/// A claim and its evaluation.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Claim {
    #[serde(skip)]
    pub kind: ClaimKind,
    /// The claim as the lab assignment states it.
    pub statement: &'static str,
    /// The result of the evaluation.
    pub finding: ClaimFinding,
    /// A short explanation of the finding.
    pub sentence: String,
    /// The supporting measurements.
    pub evidence: Evidence,
}

/// The hypothesis that a [`Claim`] evaluates.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ClaimKind {
    /// The mean latency at different quorums.
    MeanLatency,
    Tails,
    InconsistentBelowN,
    ConsistentAtN,
    GuaranteedOnlyAtN,
    OrderedLinks,
}

/// The numbers behind a [`Claim`].
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Serialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum Evidence {
    /// Differences of mean latency between quorums.
    Steps {
        /// The differences that were evaluated.
        steps: Vec<Step>,
    },
    /// The ratio of median to tail latency.
    Tails {
        /// At the lowest quorum, then at the highest.
        shapes: Vec<TailShape>,
    },
    /// The number of divergent follower values.
    Divergence {
        /// The runs that were evaluated, sorted by quorum.
        runs: Vec<Divergence>,
    },
    /// Counterexamples to a guarantee.
    Counterexamples {
        /// Each counterexample, by experiment.
        examples: Vec<Counterexample>,
    },
}

/// The difference in mean latency between two quorums, over all acknowledged writes of all rounds.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct Step {
    /// The lower W.
    pub from: u32,
    /// The higher W.
    pub to: u32,
    /// Whether the confidence interval compares each write with the same write at the other quorum.
    pub is_paired: bool,
    /// Whether latencies within a run are correlated, so that a confidence interval requires several rounds.
    pub is_dependent: bool,
    /// Mean latency at the lower W.
    pub from_mean_ms: f64,
    /// Mean latency at the higher W.
    pub to_mean_ms: f64,
    /// The measured increase in mean latency.
    pub rise: Difference,
    /// The predicted increase in mean latency.
    pub predicted_rise_ms: Option<f64>,
}

/// A run's median latency relative to its tail latency.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct TailShape {
    /// W.
    pub quorum: u32,
    pub median_ms: f64,
    /// The 95th percentile.
    pub p95_ms: f64,
    /// The 99th percentile.
    pub p99_ms: f64,
    /// Median / p95. A value near 1 means that a typical write is almost as slow as the tail.
    pub median_to_p95: f64,
    /// The lower bound of the ratio, derived from the confidence intervals of the median and p95.
    pub median_to_p95_low: Option<f64>,
    /// The upper bound of the ratio.
    pub median_to_p95_high: Option<f64>,
    /// The sample size.
    pub n: u64,
    /// Whether the run's latencies are correlated.
    pub is_dependent: bool,
    /// p99 / median.
    pub p99_to_median: f64,
}

/// The divergence observed in all rounds of one quorum, and whether convergence was guaranteed.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct Divergence {
    /// W.
    pub quorum: u32,
    /// The run's consistency verdict.
    pub verdict: Verdict,
    /// Whether the claim held in this run. `None` if the followers' final state is unknown.
    pub held: Option<bool>,
    /// The number of follower-key pairs compared.
    pub pairs: u64,
    /// Pairs that differed from the leader after replication finished.
    pub diverged: u64,
    /// Pairs that differed because writes arrived out of order.
    pub overtaken: u64,
    /// Pairs that differed because the newest write was lost in transit or in a restart.
    pub lost: u64,
    /// Pairs that differed when the last write completed.
    pub behind_at_last_ack: u64,
    /// Acknowledged writes that were overwritten by an older write on any follower, even temporarily. `None` if the
    /// system has no trace.
    pub replaced: Option<u64>,
    /// The mechanism that guarantees convergence, if any.
    pub mechanism: Option<Mechanism>,
    /// The fraction of simulated runs that end with at least one divergent value.
    #[cfg_attr(feature = "schema", schemars(range(min = 0.0, max = 1.0)))]
    pub chance_of_any: Option<f64>,
    /// The number of simulated runs.
    #[cfg_attr(feature = "schema", schemars(range(min = 1)))]
    pub trials: Option<u32>,
}

/// A counterexample to "consistency is guaranteed only when W = N".
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Serialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum Counterexample {
    /// Followers can diverge even at W = N. This is no longer reported, because it does not refute the claim.
    DivergedAtN {
        experiment: ExperimentName,
        /// How its writes were paced.
        pacing: Pacing,
        /// How followers handle out-of-order writes.
        #[cfg_attr(feature = "schema", schemars(schema_with = "labctl_core::model::schema::order"))]
        order: ReplicationOrder,
        /// The run at W = N.
        #[serde(flatten)]
        run: Divergence,
    },
    /// Convergence is guaranteed at a W below N.
    ConsistentBelowN {
        experiment: ExperimentName,
        /// How followers handle out-of-order writes.
        #[cfg_attr(feature = "schema", schemars(schema_with = "labctl_core::model::schema::order"))]
        order: ReplicationOrder,
        /// The mechanism that guarantees convergence.
        mechanism: Mechanism,
        /// The quorums below N at which convergence was guaranteed.
        quorums: Vec<u32>,
    },
}

/// Formats a time like the summary table: `187 ms`, `33.4 ms` or `-0.25 ms`.
pub(super) fn duration(ms: f64) -> String {
    format!("{}{}", if ms <= -0.005 { "-" } else { "" }, in_three_digits(ms.abs()))
}

/// Formats quorums, e.g. "W = 1, 2 and 4".
pub(super) fn quorum_list(quorums: &[u32]) -> String {
    if quorums.is_empty() { "no W".to_owned() } else { format!("W = {}", labctl_text::listed(quorums)) }
}
