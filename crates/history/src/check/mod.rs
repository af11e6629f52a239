//! Checks each key against every guarantee and sums the results.

mod anomaly;
mod linearizability;
mod sessions;
mod staleness;
mod zones;

use serde::Serialize;

use self::anomaly::Tally;
use self::zones::Zones;
use crate::counterexample::Counterexample;
use crate::guarantee::Guarantee;
use crate::history::{Entry, History};
use crate::operation::{Kind, Outcome};

/// The result of checking a history.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Analysis {
    pub operations: usize,
    pub sessions: usize,
    /// The number of successful reads. Other reads are ignored.
    pub reads: usize,
    /// The number of writes that may or may not have taken effect.
    pub unknown_writes: usize,
    /// One result per guarantee, in the order of [`Guarantee::ALL`].
    pub guarantees: [GuaranteeResult; 4],
    /// One result per key, sorted by key.
    pub keys: Vec<KeyResult>,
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
}

impl GuaranteeResult {
    /// Describes the result in a few words, such as `violated by 3 reads`.
    pub fn verdict(&self) -> String {
        let plural = if self.violations == 1 { "" } else { "s" };
        match (self.violations, self.guarantee) {
            (0, _) if self.eligible_reads == 0 => "not tested".to_owned(),
            (0, _) => "no violation found".to_owned(),
            (keys, Guarantee::Linearizable) => format!("violated on {keys} key{plural}"),
            (reads, _) => format!("violated by {reads} read{plural}"),
        }
    }
}

/// The results for one key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct KeyResult {
    pub key: String,
    pub linearizable: bool,
    pub stale_reads: usize,
    pub read_your_writes_violations: usize,
    pub monotonic_reads_violations: usize,
}

/// Checks every guarantee, in O(n log n) time and O(n) memory.
pub fn check(history: &History) -> Analysis {
    let zones = Zones::new(history);
    let mut totals = [Tally::default(); 4];
    let mut keys = Vec::new();
    for (key, entries) in group_by_key(history) {
        let tallies = check_key(entries, &zones);
        totals.iter_mut().zip(tallies).for_each(|(total, tally)| total.merge(tally));
        let [conflicts, stale_reads, read_your_writes_violations, monotonic_reads_violations] =
            tallies.map(|tally| tally.violations);
        keys.push(KeyResult {
            key: key.to_owned(),
            linearizable: conflicts == 0,
            stale_reads,
            read_your_writes_violations,
            monotonic_reads_violations,
        });
    }
    let result = |guarantee| {
        let Tally { violations, eligible_reads, example } = totals[guarantee as usize];
        let counterexample = example.map(|anomaly| anomaly.explain(history));
        GuaranteeResult { guarantee, violations, eligible_reads, counterexample }
    };
    let count =
        |kind, outcome| history.entries.iter().filter(|entry| (entry.kind, entry.outcome) == (kind, outcome)).count();
    Analysis {
        operations: history.entries.len(),
        sessions: history.sessions.len(),
        reads: count(Kind::Read, Outcome::Ok),
        unknown_writes: count(Kind::Write, Outcome::Unknown),
        guarantees: Guarantee::ALL.map(result),
        keys,
    }
}

fn group_by_key(history: &History) -> Vec<(&str, Vec<&Entry>)> {
    let mut groups: Vec<_> = (0..history.keys.len() as u32).map(|key| (history.keys.get(key), Vec::new())).collect();
    for entry in &history.entries {
        groups[entry.key as usize].1.push(entry);
    }
    groups.sort_unstable_by_key(|(key, _)| *key);
    groups
}

/// Checks one key's entries, which are sorted by start time.
fn check_key<'a>(mut entries: Vec<&'a Entry>, zones: &Zones<'a>) -> [Tally<'a>; 4] {
    let linearizable = linearizability::check(&entries, zones);
    // The other guarantees compare the ages of values, which is meaningless for a value without a valid write.
    entries.retain(|entry| entry.is_ok(Kind::Write) || entry.is_ok(Kind::Read) && zones.invalid_read(entry).is_none());
    let [read_your_writes, monotonic_reads] = sessions::check(&entries, zones);
    [linearizable, staleness::check(&entries, zones), read_your_writes, monotonic_reads]
}
