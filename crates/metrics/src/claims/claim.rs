//! Claims, their findings and the supporting evidence.

use serde::Serialize;

use super::grounds::Grounds;
use crate::consistency::{Mechanism, Verdict};
use crate::statistics::descriptive::Difference;
use labctl_core::config::{ExperimentName, Pacing};
use labctl_core::model::ReplicationOrder;

/// A smaller rise in the median's share of p95 does not indicate a change in the tail.
const MIN_TAIL_CHANGE: f64 = 0.05;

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
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Claim {
    pub kind: ClaimKind,
    pub finding: ClaimFinding,
    pub grounds: Grounds,
    pub evidence: ClaimEvidence,
}

/// The hypothesis that a [`Claim`] evaluates.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum ClaimKind {
    LatencyRises,
    LatencyExtremes,
    Tails,
    InconsistentBelowN,
    ConsistentAtN,
    GuaranteedOnlyAtN,
    OrderedLinks,
}

/// The numbers behind a [`Claim`].
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "Evidence"))]
#[derive(Debug, Clone, PartialEq, Serialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum ClaimEvidence {
    /// Differences of mean latency between quorums.
    Steps {
        /// The differences that were evaluated.
        steps: Vec<LatencyStep>,
    },
    /// The ratio of median to tail latency.
    Tails {
        /// At the lowest quorum, then at the highest.
        shapes: Vec<TailShape>,
    },
    /// The number of divergent follower values.
    Divergence {
        /// The runs that were evaluated, sorted by quorum.
        runs: Vec<QuorumDivergence>,
    },
    /// Counterexamples to a guarantee.
    Counterexamples {
        /// Each counterexample, by experiment.
        examples: Vec<Counterexample>,
    },
}

/// The difference in mean latency between two quorums, over all acknowledged writes of all rounds.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "Step"))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct LatencyStep {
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
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "Divergence"))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct QuorumDivergence {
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
        run: QuorumDivergence,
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

impl Claim {
    /// Whether the hypothesis held in all of these runs, which does not yet confirm it.
    pub fn was_observed(&self) -> bool {
        match &self.evidence {
            ClaimEvidence::Steps { steps } => {
                let (Some(first), Some(last)) = (steps.first(), steps.last()) else { return false };
                // Consecutive steps describe a trend, which only its ends decide. Otherwise, they compare the extremes.
                let is_trend = steps.is_sorted_by(|a, b| a.to == b.from);
                last.to_mean_ms > first.from_mean_ms && (is_trend || steps.iter().all(|step| step.rise.value_ms >= 0.0))
            }
            ClaimEvidence::Tails { shapes } => {
                matches!(shapes.as_slice(), [low, high] if tail_narrows(low.median_to_p95, high.median_to_p95))
            }
            ClaimEvidence::Divergence { runs } => !runs.is_empty() && runs.iter().all(|run| run.held == Some(true)),
            ClaimEvidence::Counterexamples { .. } => false,
        }
    }
}

/// Whether the median is noticeably closer to p95 at a higher W. The arguments are the median's shares of p95.
pub fn tail_narrows(share_at_low: f64, share_at_high: f64) -> bool {
    share_at_high >= share_at_low + MIN_TAIL_CHANGE
}
