//! Compares the search with brute force on seeded random histories. `HISTORY_CASES` selects a longer run.
#![expect(clippy::unwrap_used, reason = "a test may panic")]

use std::collections::BTreeSet;
use std::time::Duration;

use rand::rngs::ChaCha8Rng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};

use super::{Settings, find_violation};
use crate::history::{Entry, History, HistoryBuilder};
use crate::operation::{Kind, Operation, Outcome};

const VALUES: [Option<&str>; 4] = [None, Some("a"), Some("b"), Some("c")];

/// Generates up to 14 operations with frequent ties and all three outcomes. They act on a real register, which
/// sometimes changes on its own, so that violations are neither rare nor always early.
fn random_history(seed: u64) -> History {
    let mut rng = ChaCha8Rng::seed_from_u64(seed);
    let values = &VALUES[..rng.random_range(2..=4)];
    let (spread, unknown_share) = (rng.random_range(1..=6), *[0.0, 0.15, 0.4].choose(&mut rng).unwrap());
    let (mut builder, mut register, mut now) = (HistoryBuilder::default(), None, 0);
    for line in 0..rng.random_range(2..=14) {
        now += rng.random_range(0..3);
        if rng.random_bool(0.25) {
            register = *values.choose(&mut rng).unwrap();
        }
        let (start, end) = (now - rng.random_range(0..spread), Some(now + rng.random_range(0..spread)));
        let outcome = match rng.random_bool(unknown_share) {
            true => Outcome::Unknown,
            false if rng.random_bool(0.05) => Outcome::Fail,
            false => Outcome::Ok,
        };
        let (session, value) = (&line.to_string(), *values.choose(&mut rng).unwrap());
        let write =
            Operation { line, session: session.as_str(), op: Kind::Write, key: "k", value, start, end, outcome };
        let choice = rng.random_range(0..3);
        match choice {
            0 => builder.push(Operation { op: Kind::Read, value: register, ..write }).unwrap(),
            1 => builder.push(write).unwrap(),
            _ => builder.push_cas(write, register).unwrap(),
        }
        if choice > 0 && outcome != Outcome::Fail {
            register = value;
        }
    }
    builder.finish().unwrap()
}

/// Every pair of a set of operations and a final value that some order explains, without any pruning.
fn all_orders(entries: &[&Entry], initial: u32) -> BTreeSet<(u32, u32)> {
    let predecessors: Vec<u32> = entries
        .iter()
        .map(|entry| set_of(entries, |other| other.outcome == Outcome::Ok && other.end < entry.start))
        .collect();
    let (mut found, mut pending) = (BTreeSet::from([(0, initial)]), vec![(0, initial)]);
    while let Some((done, value)) = pending.pop() {
        for (index, entry) in entries.iter().enumerate() {
            let is_legal = match entry.kind {
                Kind::Read => entry.outcome == Outcome::Ok && entry.value == value,
                Kind::Write => entry.outcome != Outcome::Fail && entry.expected.is_none_or(|old| old == value),
            };
            let next = (done | 1 << index, entry.value);
            if is_legal && next.0 != done && predecessors[index] & !done == 0 && found.insert(next) {
                pending.push(next);
            }
        }
    }
    found
}

fn set_of(entries: &[&Entry], includes: impl Fn(&Entry) -> bool) -> u32 {
    entries.iter().enumerate().filter(|(_, entry)| includes(entry)).map(|(index, _)| 1 << index).sum()
}

/// The line of the first operation to end that no order includes, and the values after the operations before it.
fn brute_force(entries: &[&Entry], initial: u32) -> Option<(usize, BTreeSet<u32>)> {
    let orders = all_orders(entries, initial);
    let mut completions: Vec<usize> =
        (0..entries.len()).filter(|index| entries[*index].outcome == Outcome::Ok).collect();
    completions.sort_by_key(|index| entries[*index].end);
    let mut required = 0;
    for index in completions {
        let so_far = orders.iter().filter(|(done, _)| done & required == required);
        if so_far.clone().all(|(done, _)| done & 1 << index == 0) {
            return Some((entries[index].line, so_far.map(|(_, value)| *value).collect()));
        }
        required |= 1 << index;
    }
    None
}

#[test]
fn search_finds_the_same_first_violation_as_brute_force() {
    let cases: u64 = std::env::var("HISTORY_CASES").map_or(20_000, |cases| cases.parse().unwrap());
    let usual = Settings::new(Duration::MAX, 1 << 30);
    // With these settings, short histories also need the checkpoints and the relaxed sweeps.
    let narrow = Settings { width: 1, window: 1, ..usual };
    let exhaustive = Settings { width: 1 << 12, ..usual };
    let starved = Settings { memory_limit_bytes: 20_000, ..narrow };
    let (mut violated, mut later) = (0, 0);
    for seed in 0..cases {
        let history = random_history(seed);
        let (entries, initial) = (history.entries.iter().collect::<Vec<_>>(), history.initial_id(0));
        let expected = brute_force(&entries, initial);
        violated += u64::from(expected.is_some());
        for settings in [usual, narrow, exhaustive] {
            let found = find_violation(&entries, initial, settings).unwrap();
            let line = found.as_ref().map(|found| found.entry.line);
            assert_eq!(line, expected.as_ref().map(|(line, _)| *line), "seed {seed}, {settings:?}: {entries:#?}");
            let Some((found, (_, values))) = found.zip(expected.as_ref()) else { continue };
            let possible = BTreeSet::from_iter(found.possible_values);
            let is_exact = entries.len() < settings.window && entries.iter().all(|it| it.outcome != Outcome::Unknown);
            assert!(if is_exact { possible == *values } else { possible.is_superset(values) }, "seed {seed}");
            assert!(found.is_earliest && !possible.contains(&found.entry.observed().unwrap()), "seed {seed}");
        }
        if let Ok(found) = find_violation(&entries, initial, starved) {
            assert_eq!(found.is_some(), expected.is_some(), "seed {seed}");
            later += usize::from(found.is_some_and(|found| !found.is_earliest));
        }
    }
    assert!((cases / 5..cases / 5 * 4).contains(&violated), "both verdicts must be common: {violated}");
    assert!(later > 0, "no search found a violation after reaching its limit");
}
