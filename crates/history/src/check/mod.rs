//! Checks each key against every guarantee and sums the results.

mod anomaly;
mod earliest;
mod linearizability;
mod results;
mod search;
mod sessions;
mod staleness;
mod unplaced;
mod zones;

use std::time::Duration;

pub use self::anomaly::Example;
use self::anomaly::Tally;
pub use self::results::{Analysis, GuaranteeResult, KeyResult};
pub use self::search::Limit;
use self::search::{Settings, Unplaced};
use self::zones::Zones;
use crate::edn::to_edn;
use crate::guarantee::Guarantee;
use crate::history::{Entry, History};
use crate::operation::{Kind, Outcome};

/// The options of [`check_with`]. The limits apply to the search of each key.
#[derive(Debug, Clone, Copy)]
#[non_exhaustive]
pub struct Options {
    pub example: Example,
    pub time_limit: Duration,
    pub memory_limit_bytes: usize,
}

impl Default for Options {
    fn default() -> Self {
        Self { example: Example::Shortest, time_limit: Duration::from_secs(10), memory_limit_bytes: 256 << 20 }
    }
}

/// Checks every guarantee with the default options. Keys with unique values take O(n log n) time and O(n) memory.
pub fn check(history: &History) -> Analysis {
    check_with(history, Options::default())
}

/// Checks every guarantee.
pub fn check_with(history: &History, options: Options) -> Analysis {
    let zones = Zones::new(history);
    let mut checker =
        Checker { history, options, zones, totals: Default::default(), unplaced: None, positions: Vec::new() };
    let (mut keys, mut initial) = (Vec::new(), None);
    for entries in group_by_key(history) {
        let result = checker.check_key(&entries);
        if result.is_violated() {
            initial = initial.or_else(|| apparent_initial(&entries, history));
        }
        keys.push(result);
    }
    let mut has_operations = vec![false; history.sessions.len()];
    let (mut reads, mut ignored_reads, mut unknown_writes) = (0, 0, 0);
    for entry in &history.entries {
        has_operations[entry.session as usize] = true;
        match (entry.kind, entry.outcome) {
            (Kind::Read, Outcome::Ok) => reads += 1,
            (Kind::Read, _) => ignored_reads += 1,
            (Kind::Write, outcome) => unknown_writes += usize::from(outcome == Outcome::Unknown),
        }
    }
    Analysis {
        operations: history.entries.len(),
        sessions: has_operations.into_iter().filter(|has| *has).count(),
        reads,
        ignored_reads,
        unknown_writes,
        guarantees: Guarantee::ALL.map(|guarantee| checker.result(guarantee, &keys)),
        keys,
        suggested_initial: initial,
    }
}

/// The entries of each key that has any, sorted by key.
fn group_by_key(history: &History) -> Vec<Vec<&Entry>> {
    let mut groups = vec![Vec::new(); history.keys.len()];
    for entry in &history.entries {
        groups[entry.key as usize].push(entry);
    }
    let named = (0..).zip(groups).map(|(key, entries)| (history.keys.get(key), entries));
    let mut named: Vec<_> = named.filter(|(_, entries)| !entries.is_empty()).collect();
    named.sort_unstable_by_key(|(key, _)| *key);
    named.into_iter().map(|(_, entries)| entries).collect()
}

struct Checker<'a> {
    history: &'a History,
    options: Options,
    zones: Zones<'a>,
    totals: [Tally<'a>; 4],
    /// The earliest violation on a searched key.
    unplaced: Option<Unplaced<'a>>,
    /// Scratch space for [`earliest::first_anomaly`].
    positions: Vec<Option<u32>>,
}

impl<'a> Checker<'a> {
    /// Checks one key's entries, which are sorted by start time.
    fn check_key(&mut self, entries: &[&'a Entry]) -> KeyResult {
        let key = entries[0].key;
        let searched = !self.zones.has_unique_values(key);
        let (tallies, limit) = if searched { self.search(entries) } else { (self.compare_zones(entries), None) };
        self.totals.iter_mut().zip(tallies).for_each(|(total, tally)| total.merge(tally));
        let [conflicts, stale_reads, read_your_writes_violations, monotonic_reads_violations] =
            tallies.map(|tally| tally.violations);
        KeyResult {
            key: self.history.keys.get(key).to_owned(),
            linearizable: conflicts == 0 && limit.is_none(),
            stale_reads,
            read_your_writes_violations,
            monotonic_reads_violations,
            searched,
            limit,
        }
    }

    fn compare_zones(&mut self, entries: &[&'a Entry]) -> [Tally<'a>; 4] {
        let zones = &self.zones;
        let mut linearizable = linearizability::check(entries, zones);
        if linearizable.violations > 0 && self.options.example == Example::Earliest {
            self.positions.resize(self.history.values.len(), None);
            linearizable.earliest = earliest::first_anomaly(entries, zones, &mut self.positions);
        }
        // The other guarantees compare the ages of values, which is meaningless for a value without a valid write.
        let mut valid = entries.to_vec();
        valid
            .retain(|entry| entry.is_ok(Kind::Write) || entry.is_ok(Kind::Read) && zones.invalid_read(entry).is_none());
        let [read_your_writes, monotonic_reads] = sessions::check(&valid, zones);
        [linearizable, staleness::check(&valid, zones), read_your_writes, monotonic_reads]
    }

    fn search(&mut self, entries: &[&'a Entry]) -> ([Tally<'a>; 4], Option<Limit>) {
        let mut tallies = [Tally::default(); 4];
        let tally = &mut tallies[Guarantee::Linearizable as usize];
        tally.eligible_reads = entries.iter().filter_map(|entry| entry.observed()).count();
        if tally.eligible_reads == 0 {
            return (tallies, None);
        }
        let settings = Settings::new(self.options.time_limit, self.options.memory_limit_bytes);
        let result = search::find_violation(entries, self.history.initial_id(entries[0].key), settings);
        let limit = result.as_ref().err().copied();
        if let Ok(Some(new)) = result {
            tally.violations = 1;
            self.unplaced = self.unplaced.take().filter(|old| old.entry.end <= new.entry.end).or(Some(new));
        }
        (tallies, limit)
    }

    fn result(&self, guarantee: Guarantee, keys: &[KeyResult]) -> GuaranteeResult {
        let is_linearizability = guarantee == Guarantee::Linearizable;
        let tally = &self.totals[guarantee as usize];
        let anomaly = tally.example(self.options.example);
        let counterexample = match self.unplaced.as_ref().filter(|_| is_linearizability) {
            Some(unplaced) if anomaly.is_none_or(|anomaly| unplaced.entry.end < anomaly.read().end) => {
                Some(unplaced::explain(unplaced, self.history))
            }
            _ => anomaly.map(|anomaly| anomaly.explain(self.history)),
        };
        let undecided_keys =
            keys.iter().filter(|key| if is_linearizability { key.limit.is_some() } else { key.searched }).count();
        let Tally { violations, eligible_reads, .. } = *tally;
        GuaranteeResult { guarantee, violations, eligible_reads, counterexample, undecided_keys }
    }
}

/// A value that was observed before any write had succeeded, and before any attempt to write that value.
fn apparent_initial(entries: &[&Entry], history: &History) -> Option<String> {
    let first = entries.iter().find(|entry| entry.observed().is_some())?;
    let observed = first.observed().filter(|value| *value != history.initial_id(first.key))?;
    let earlier = entries.iter().take_while(|entry| !first.precedes(entry));
    let mut writes = earlier.filter(|entry| entry.kind == Kind::Write && *entry != first);
    if writes.any(|write| write.value == observed || write.outcome == Outcome::Ok && write.precedes(first)) {
        return None;
    }
    let value = history.value(observed);
    let text = value.present()?;
    Some(if history.syntax.is_some() { to_edn(&value) } else { text.to_owned() })
}
