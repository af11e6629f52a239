//! The results of a check.

use labctl_text::count;
use serde::Serialize;

use super::search::Limit;
use crate::counterexample::Counterexample;
use crate::guarantee::Guarantee;

/// The result of checking a history.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Analysis {
    pub operations: usize,
    pub sessions: usize,
    /// The number of successful reads.
    pub reads: usize,
    /// The number of reads that failed or have an unknown outcome.
    pub ignored_reads: usize,
    /// The number of writes that may or may not have taken effect.
    pub unknown_writes: usize,
    /// One result per guarantee, in the order of [`Guarantee::ALL`].
    pub guarantees: [GuaranteeResult; 4],
    /// One result per key, sorted by key.
    pub keys: Vec<KeyResult>,
    /// A value that a violated or undecided key appears to start with, in the notation of
    /// [`History::set_initial`](crate::History::set_initial).
    pub suggested_initial: Option<String>,
}

impl Analysis {
    pub fn result(&self, guarantee: Guarantee) -> &GuaranteeResult {
        &self.guarantees[guarantee as usize]
    }
}

/// The evidence about one guarantee.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct GuaranteeResult {
    pub guarantee: Guarantee,
    /// For linearizability, the exact number of violating keys. Otherwise, the number of provably violating reads.
    pub violations: usize,
    /// The number of reads that could have shown a violation.
    pub eligible_reads: usize,
    pub counterexample: Option<Counterexample>,
    /// For linearizability, the number of undecided keys. Otherwise, the number of keys that were
    /// only partly checked, because a read has several possible writes. The histories of labctl's own runs have no such keys.
    #[serde(skip_serializing_if = "is_zero")]
    #[cfg_attr(feature = "schema", schemars(skip))]
    pub undecided_keys: usize,
}

fn is_zero(count: &usize) -> bool {
    *count == 0
}

impl GuaranteeResult {
    /// Whether the guarantee was tested, and held on every key.
    pub fn is_met(&self) -> bool {
        self.violations == 0 && self.eligible_reads > 0 && self.undecided_keys == 0
    }

    /// Describes the result in a few words, such as `violated by 3 reads`.
    pub fn verdict(&self) -> String {
        let is_linearizability = self.guarantee == Guarantee::Linearizable;
        let found = match self.violations {
            0 if self.eligible_reads == 0 => "not tested".to_owned(),
            0 => "no violation found".to_owned(),
            keys if is_linearizability => format!("violated on {}", count(keys as u64, "key")),
            reads => format!("violated by {}", count(reads as u64, "read")),
        };
        let undecided = if is_linearizability { "undecided" } else { "partly checked" };
        let undecided = format!("{undecided} on {}", count(self.undecided_keys as u64, "key"));
        match (self.undecided_keys, self.violations) {
            (0, _) => found,
            (_, 0) if is_linearizability => undecided,
            _ if self.eligible_reads == 0 => found,
            _ => format!("{found}; {undecided}"),
        }
    }
}

/// The results for one key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(into = "KeyJson")]
pub struct KeyResult {
    pub key: String,
    /// Whether the key is proven to be linearizable. See also [`Self::is_violated`].
    pub linearizable: bool,
    pub stale_reads: usize,
    pub read_your_writes_violations: usize,
    pub monotonic_reads_violations: usize,
    /// Whether a read of the key has several possible writes, because of a delete or a repeated value. The search
    /// then decides linearizability, and a count of zero does not show that the other guarantees hold.
    pub searched: bool,
    /// The limit that left linearizability undecided.
    pub limit: Option<Limit>,
    /// The initial value without which the key would not be linearizable, if its initial state is unknown.
    pub needed_initial: Option<String>,
}

impl KeyResult {
    /// Whether the key is proven not to be linearizable.
    pub fn is_violated(&self) -> bool {
        !self.linearizable && !self.is_undecided()
    }

    /// Whether the search reached a limit, or the result depends on an unknown initial value.
    pub(crate) fn is_undecided(&self) -> bool {
        self.limit.is_some() || self.needed_initial.is_some()
    }

    fn known(&self, violations: usize) -> Option<usize> {
        (violations > 0 || !self.searched).then_some(violations)
    }
}

/// Has null wherever a result is unknown.
#[derive(Serialize)]
struct KeyJson {
    key: String,
    linearizable: Option<bool>,
    stale_reads: Option<usize>,
    read_your_writes_violations: Option<usize>,
    monotonic_reads_violations: Option<usize>,
    limit: Option<Limit>,
    #[serde(skip_serializing_if = "Option::is_none")]
    needed_initial: Option<String>,
}

impl From<KeyResult> for KeyJson {
    fn from(result: KeyResult) -> Self {
        Self {
            linearizable: if result.is_undecided() { None } else { Some(result.linearizable) },
            stale_reads: result.known(result.stale_reads),
            read_your_writes_violations: result.known(result.read_your_writes_violations),
            monotonic_reads_violations: result.known(result.monotonic_reads_violations),
            limit: result.limit,
            needed_initial: result.needed_initial,
            key: result.key,
        }
    }
}
