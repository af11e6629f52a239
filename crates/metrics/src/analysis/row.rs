//! The results of each W over all of its rounds. `summary` computes them.

use serde::Serialize;

use super::match_cause::MatchCause;
use super::sourced::Sourced;
use crate::{
    Bounds, CauseCounts, Convergence, DivergentValues, LostWrites, Mechanism, Spacing, WriteFailures, quantile_ranks,
};

/// The results of one write quorum over all rounds.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Serialize)]
#[non_exhaustive]
pub struct SummaryRow {
    pub quorum: u32,
    pub rounds: usize,
    /// The number of writes sent.
    pub writes: u64,
    /// Writes that were rejected or received no response.
    pub failed_writes: u64,
    pub latency: Sourced<LatencySummary>,
    /// Acknowledged writes per second, averaged over the rounds.
    pub writes_per_s: Option<f64>,
    pub divergence: Sourced<DivergentValues>,
    /// The causes of the divergent values.
    pub causes: CauseCounts,
    /// Follower values that differed from the leader's when the last write completed. `None` unless every round has a count.
    pub behind_at_last_ack: Option<u64>,
    /// The number of replication messages in the leader's trace.
    pub messages: u64,
    /// The replication messages that exceeded the replication timeout.
    pub timed_out_messages: u64,
    /// Writes that had to wait for an earlier write's lock on the same key.
    pub blocked_writes: u64,
    /// Why followers had to converge. `None` if nothing forces them to, or if a round did not end consistent.
    pub convergence: Option<Mechanism>,
    /// The number of followers that can fail while writes still reach their quorum.
    pub failures_tolerated: Sourced<u32>,
    /// Whether the leader was killed or stopped in any round.
    pub leader_failed: bool,
    /// The measured loss, or else the expected loss if the most up-to-date follower is promoted.
    pub lost_writes: Sourced<LostWrites>,
    /// The loss if a random follower is promoted. It refers to the same leader failure as `lost_writes`.
    pub lost_with_random_successor: Sourced<LostWrites>,
    /// Whether the system is documented to lose no acknowledged write at this W, whatever was measured.
    pub has_durability_guarantee: bool,
    /// The probability that a read from a random follower is stale at the moment a write is acknowledged.
    pub stale_reads: Sourced<Bounds<f64>>,
    /// The finding on convergence, from which `divergence`, `causes` and `convergence` are taken.
    pub consistency: Convergence,
    /// Why the followers matched. `None` if they did not.
    pub match_cause: Option<MatchCause>,
    pub spacing: Spacing,
    /// Whether the trace of every round shows that the version checks had no older write to ignore.
    #[serde(skip)]
    pub has_idle_versions: bool,
    /// Lost replication messages that were not sent again, but replaced by a later write.
    #[serde(skip)]
    pub replaced_messages: u64,
    /// Whether the leader's catch-up resent writes in some round.
    #[serde(skip)]
    pub has_resent_writes: bool,
    /// Whether `stale_reads` counts only writes that have not arrived, although an older write can overwrite one that has.
    #[serde(skip)]
    pub stale_ignores_overwrites: bool,
    /// Whether, in some round, the leader failed only after it had acknowledged every write.
    #[serde(skip)]
    pub ended_before_failure: bool,
    /// The finding on failed writes.
    pub failures: WriteFailures,
}

/// The latency of acknowledged writes.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
pub struct LatencySummary {
    pub mean_ms: f64,
    pub median_ms: f64,
    pub p95_ms: f64,
    pub p99_ms: f64,
    pub samples: usize,
    /// Whether a fault interrupted writes, so that only the writes acknowledged before the first fault are included.
    pub is_before_fault: bool,
}

impl LatencySummary {
    /// Returns the mean, median, p95 and p99.
    pub const fn statistics(&self) -> [f64; 4] {
        [self.mean_ms, self.median_ms, self.p95_ms, self.p99_ms]
    }

    /// Returns whether there are too few samples for the confidence interval of p99 to have an upper bound.
    pub fn is_p99_approximate(&self) -> bool {
        quantile_ranks(self.samples, 0.99).1.is_none()
    }
}

impl SummaryRow {
    /// Returns whether acknowledged writes were certainly lost.
    pub fn has_measured_loss(&self) -> bool {
        self.lost_writes.measured().is_some_and(|lost| lost.writes.lower > 0.0)
    }
}
