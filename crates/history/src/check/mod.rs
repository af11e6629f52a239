//! Checks each key against every guarantee and sums the results.

mod anomaly;
mod earliest;
mod explain;
mod linearizability;
mod results;
mod search;
mod sessions;
mod spellings;
mod staleness;
#[cfg(test)]
mod tests;
mod zones;

use std::time::Duration;

pub use self::anomaly::Example;
use self::anomaly::{Anomaly, Tally};
pub use self::results::{Analysis, GuaranteeResult, KeyResult};
pub use self::search::Limit;
use self::search::{Budget, Register, Settings, Unplaced};
use self::sessions::Sessions;
use self::zones::{Source, Sourced, Zones};
use crate::counterexample::Counterexample;
use crate::guarantee::Guarantee;
use crate::history::{Entry, History};
use crate::initial::first_observers;
use crate::operation::{Kind, Outcome};

/// Once a key is known to be violated, the search for an earlier violation gets this fraction of the time limit.
const EARLIER_VIOLATION_DIVISOR: u32 = 20;
/// The CPU time for reducing a violation that the search found to a short proof.
const PROOF_TIME: Duration = Duration::from_millis(500);

/// The options of [`check_with`]. The limits apply to the search of each key.
#[derive(Debug, Clone, Copy)]
#[non_exhaustive]
pub struct Options {
    pub example: Example,
    /// CPU time, so that a verdict does not depend on the load of the machine.
    pub time_limit: Duration,
    pub memory_limit_bytes: usize,
    /// The memory that the process can spare beyond [`History::memory_needed`]. Unlike the memory limit, it also
    /// covers the search's copies of the operations.
    pub spare_memory_bytes: usize,
    /// Called with the name of a key when its search has used one second.
    pub on_long_search: fn(&str),
}

impl Default for Options {
    fn default() -> Self {
        Self {
            example: Example::Shortest,
            time_limit: Duration::from_secs(10),
            memory_limit_bytes: 256 << 20,
            spare_memory_bytes: usize::MAX,
            on_long_search: |_| {},
        }
    }
}

/// Checks every guarantee with the default options. Keys with unique values take O(n log n) time and O(n) memory.
pub fn check(history: &History) -> Analysis {
    check_with(history, Options::default())
}

/// Checks every guarantee.
pub fn check_with(history: &History, options: Options) -> Analysis {
    let zones = Zones::new(history);
    let mut checker = Checker {
        history,
        options,
        zones,
        sessions: Sessions::new(history),
        totals: Default::default(),
        unplaced: None,
        is_earliest: true,
        positions: Vec::new(),
    };
    let keys: Vec<KeyResult> = group_by_key(history).into_iter().map(|entries| checker.check_key(&entries)).collect();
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
    let mut analysis = Analysis {
        operations: history.entries.len(),
        sessions: has_operations.into_iter().filter(|has| *has).count(),
        reads,
        ignored_reads,
        unknown_writes,
        guarantees: Guarantee::ALL.map(|guarantee| checker.result(guarantee, &keys)),
        suggested_initial: keys
            .iter()
            .find_map(|key| key.needed_initial.clone())
            .or_else(|| checker.apparent_initial()),
        keys,
    };
    spellings::explain(&mut analysis, history);
    analysis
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
    sessions: Sessions<'a>,
    totals: [Tally<'a>; 4],
    /// The earliest violation that only the search found.
    unplaced: Option<Unplaced<'a>>,
    /// False if a limit ended the search for an earlier violation.
    is_earliest: bool,
    /// Scratch space for [`earliest::first_anomaly`].
    positions: Vec<Option<u32>>,
}

impl<'a> Checker<'a> {
    /// Checks one key's entries, which are sorted by start time.
    fn check_key(&mut self, entries: &[&'a Entry]) -> KeyResult {
        let key = entries[0].key;
        let operations = self.zones.add_key(entries);
        let mut linearizable = self.compare_zones(&operations);
        let stale = staleness::check(&operations, &self.zones);
        let [own_writes, monotonic] = self.sessions.check(&operations, &self.zones);
        let is_ambiguous = operations.iter().any(|operation| matches!(operation.source, Some(Source::Several(_))));
        if is_ambiguous && stale.violations > 0 {
            // The zones lack the reads with several possible sources, but those can be stale too.
            linearizable.merge(Tally { eligible_reads: 0, ..stale });
            linearizable.violations = 1;
        }
        let mut limit = None;
        let has_cas = entries.iter().any(|entry| entry.may_write() && entry.expected.is_some());
        if (is_ambiguous || has_cas) && linearizable.eligible_reads > 0 {
            match self.search(entries, linearizable.earliest) {
                Ok(is_violated) => linearizable.violations = usize::from(is_violated),
                Err(reached) => limit = Some(reached),
            }
        }
        for (total, tally) in self.totals.iter_mut().zip([linearizable, stale, own_writes, monotonic]) {
            total.merge(tally);
        }
        let needed_initial = match self.history.assumed_initial.get(&key) {
            Some(id) if linearizable.violations == 0 => Some(self.history.notation(*id)),
            _ => None,
        };
        KeyResult {
            key: self.history.keys.get(key).to_owned(),
            linearizable: linearizable.violations == 0 && limit.is_none() && needed_initial.is_none(),
            stale_reads: stale.violations,
            read_your_writes_violations: own_writes.violations,
            monotonic_reads_violations: monotonic.violations,
            searched: is_ambiguous,
            limit,
            needed_initial,
        }
    }

    fn compare_zones(&mut self, operations: &[Sourced<'a>]) -> Tally<'a> {
        let mut tally = linearizability::check(operations, &self.zones);
        if tally.violations > 0 && self.options.example == Example::Earliest {
            self.positions.resize(self.history.values.len(), None);
            tally.earliest = earliest::first_anomaly(operations, &self.zones, &mut self.positions);
        }
        tally
    }

    /// Returns whether the key is violated. After a `known` violation, the search can only find an earlier one.
    fn search(&mut self, entries: &[&'a Entry], known: Option<Anomaly<'a>>) -> Result<bool, Limit> {
        let key = entries[0].key;
        let register = self.register(entries);
        let unplaced = match known {
            None => register.first_violation(i64::MAX, &mut self.budget(key, self.options.time_limit))?,
            Some(_) if self.options.example == Example::Shortest => None,
            Some(known) => {
                let mut budget = self.budget(key, self.options.time_limit / EARLIER_VIOLATION_DIVISOR);
                let earlier = register.first_violation(known.read().end - 1, &mut budget);
                self.is_earliest &= earlier.is_ok();
                earlier.unwrap_or(None)
            }
        };
        if let Some(new) = unplaced {
            self.is_earliest &= new.is_earliest;
            self.unplaced = self.unplaced.filter(|old| old.entry.end <= new.entry.end).or(unplaced);
        }
        Ok(known.is_some() || unplaced.is_some())
    }

    fn register<'e>(&self, entries: &'e [&'a Entry]) -> Register<'e, 'a> {
        let spare = self.options.spare_memory_bytes.saturating_sub(entries.len() * search::BYTES_PER_OPERATION);
        let settings = Settings::new(self.options.memory_limit_bytes.min(spare));
        Register { entries, initial: self.history.initial_id(entries[0].key), settings }
    }

    fn budget(&self, key: u32, limit: Duration) -> Budget<'a> {
        Budget::new(limit, self.history.keys.get(key), self.options.on_long_search)
    }

    fn result(&self, guarantee: Guarantee, keys: &[KeyResult]) -> GuaranteeResult {
        let tally = &self.totals[guarantee as usize];
        let (counterexample, undecided_keys) = if guarantee == Guarantee::Linearizable {
            (self.linearizability_example(), keys.iter().filter(|key| key.is_undecided()).count())
        } else {
            let example = tally.example(self.options.example).map(|anomaly| explain::anomaly(anomaly, self.history));
            (example, keys.iter().filter(|key| key.searched).count())
        };
        let Tally { violations, eligible_reads, .. } = *tally;
        GuaranteeResult { guarantee, violations, eligible_reads, counterexample, undecided_keys }
    }

    /// The best violation of linearizability that needed no search.
    fn anomaly(&self) -> Option<Anomaly<'a>> {
        self.totals[Guarantee::Linearizable as usize].example(self.options.example)
    }

    /// [`Self::anomaly`], unless the search found an earlier violation.
    fn chosen_anomaly(&self) -> Option<Anomaly<'a>> {
        let anomaly = self.anomaly()?;
        self.unplaced.is_none_or(|unplaced| anomaly.read().end <= unplaced.entry.end).then_some(anomaly)
    }

    fn linearizability_example(&self) -> Option<Counterexample> {
        let mut example = if let Some(anomaly) = self.chosen_anomaly() {
            explain::anomaly(anomaly, self.history)
        } else {
            let last = self.unplaced?.entry;
            let entries: Vec<&Entry> = self.history.on_key(last.key).collect();
            let proof = self.register(&entries).prove(last, &mut self.budget(last.key, PROOF_TIME));
            explain::unplaced(last, proof, self.anomaly(), self.history)
        };
        if !self.is_earliest {
            example.explanation.push("The search reached a limit, so this may not be the first violation.".into());
        }
        Some(example)
    }

    /// The value of the counterexample, if only another initial value could explain it.
    fn apparent_initial(&self) -> Option<String> {
        let Anomaly::InvalidRead { read } = self.chosen_anomaly()? else { return None };
        let first = *first_observers(self.history).get(&read.key)?;
        if first.needed() == read.needed() { Some(self.history.notation(read.needed())) } else { None }
    }
}
