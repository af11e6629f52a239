//! Compares the checker with brute force on seeded random histories with compare-and-set, deletes and repeated values.
//! `HISTORY_CASES` selects a longer run.

use std::time::Duration;

use hashbrown::HashSet;
use rand::rngs::ChaCha8Rng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};

use super::search::{Budget, Register, Settings};
use super::{Analysis, Example, Options, check_with};
use crate::counterexample::Counterexample;
use crate::guarantee::Guarantee;
use crate::history::{Entry, History, HistoryBuilder};
use crate::operation::{Kind, Operation, Outcome};

/// The first stands for an absent key.
const VALUES: [&str; 16] = ["", "a", "b", "c", "d", "e", "f", "g", "h", "i", "j", "k", "l", "m", "n", "o"];

/// Generates up to 14 operations with frequent ties and all three outcomes. They act on a real register, which
/// sometimes returns to a recent value on its own, so that violations are neither rare nor always early.
fn random_history(seed: u64) -> History {
    let mut rng = ChaCha8Rng::seed_from_u64(seed);
    let repeated = &VALUES[..rng.random_range(2..=4)];
    let unique_share = *[0.0, 0.6, 0.85, 1.0].choose(&mut rng).unwrap();
    let unknown_share = *[0.0, 0.15, 0.4].choose(&mut rng).unwrap();
    let spread = rng.random_range(1..=6);
    let initial = *["", "", "a"].choose(&mut rng).unwrap();
    let mut builder = HistoryBuilder::default();
    let mut held = vec![initial];
    let mut session_ends: Vec<i64> = Vec::new();
    let mut now = 0;
    for line in 0..rng.random_range(2..=14) {
        now += rng.random_range(0..3);
        if rng.random_bool(0.3) {
            held.push(held[held.len().saturating_sub(3)..].choose(&mut rng).unwrap());
        }
        let register = held[held.len() - 1];
        let start = now - rng.random_range(0..spread);
        let end = now + rng.random_range(0..spread);
        let session = session_ends.iter().position(|free_at| *free_at <= start).unwrap_or(session_ends.len());
        session_ends.resize(session_ends.len().max(session + 1), end);
        session_ends[session] = end;
        let outcome = match rng.random_bool(unknown_share) {
            true => Outcome::Unknown,
            false if rng.random_bool(0.05) => Outcome::Fail,
            false => Outcome::Ok,
        };
        let value = if rng.random_bool(unique_share) { VALUES[line + 2] } else { repeated.choose(&mut rng).unwrap() };
        let session = VALUES[session + 1];
        let write =
            Operation { line, session, op: Kind::Write, key: "k", value: Some(value), start, end: Some(end), outcome };
        let choice = rng.random_range(0..3);
        match choice {
            0 => builder.push(Operation { op: Kind::Read, value: Some(register), ..write }).unwrap(),
            1 => builder.push(write).unwrap(),
            _ => builder.push_cas(write, Some(register)).unwrap(),
        }
        if choice > 0 && (outcome != Outcome::Fail || rng.random_bool(0.2)) {
            held.push(value);
        }
    }
    let mut history = builder.finish().unwrap();
    history.set_initial(initial).unwrap();
    history
}

fn in_real_time(a: &Entry, b: &Entry) -> bool {
    a.outcome == Outcome::Ok && a.end < b.start
}

fn in_session(a: &Entry, b: &Entry) -> bool {
    a.outcome == Outcome::Ok && a.session == b.session && a.interval() < b.interval()
}

fn in_real_time_or_session(a: &Entry, b: &Entry) -> bool {
    in_real_time(a, b) || in_session(a, b)
}

/// The first operation to end that no order includes. Tries every order that respects `precedes`, without any pruning.
fn brute_force(entries: &[Entry], initial: u32, precedes: fn(&Entry, &Entry) -> bool) -> Option<&Entry> {
    let mut predecessors = vec![0_u32; entries.len()];
    for (index, earlier) in entries.iter().enumerate() {
        for (set, later) in predecessors.iter_mut().zip(entries) {
            *set |= u32::from(precedes(earlier, later)) << index;
        }
    }
    // Each pair of a set of operations and a final value that some order explains.
    let mut found: HashSet<(u32, u32)> = HashSet::from([(0, initial)]);
    let mut pending = vec![(0, initial)];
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
    let mut completions: Vec<usize> =
        (0..entries.len()).filter(|index| entries[*index].outcome == Outcome::Ok).collect();
    completions.sort_by_key(|index| entries[*index].end);
    let mut required = 0;
    for index in completions {
        required |= 1 << index;
        if found.iter().all(|(done, _)| done & required != required) {
            return Some(&entries[index]);
        }
    }
    None
}

/// The writes that can explain a read. `None` is the initial state.
fn sources<'a>(history: &'a History, read: &Entry) -> Vec<Option<&'a Entry>> {
    let Some(value) = read.observed() else { return Vec::new() };
    let writes = history.entries.iter().filter(|it| it.may_write() && it.value == value && it.start <= read.end);
    writes.map(Some).chain((value == history.initial_id(0)).then_some(None)).collect()
}

/// Counts the reads whose value is certainly older than a write that they must see.
fn count_old_reads(history: &History, must_see: impl Fn(&Entry, &Entry) -> bool) -> usize {
    let mut count = 0;
    for read in &history.entries {
        let own = sources(history, read);
        let is_old = history.entries.iter().filter(|newer| must_see(newer, read)).any(|newer| {
            let was_acknowledged = own.iter().flatten().all(|write| in_real_time(write, newer));
            let mut earlier = history.entries.iter().filter(|other| in_real_time(other, newer));
            was_acknowledged || own.len() == 1 && earlier.any(|other| sources(history, other) == own)
        });
        count += usize::from(is_old && !own.is_empty());
    }
    count
}

fn check_counts(history: &History, analysis: &Analysis, seed: u64) {
    let [_, stale, own, monotonic] = analysis.guarantees.each_ref().map(|result| result.violations);
    assert_eq!(stale, count_old_reads(history, |it, read| it.may_write() && in_real_time(it, read)), "seed {seed}");
    assert_eq!(own, count_old_reads(history, |it, read| it.may_write() && in_session(it, read)), "seed {seed}");
    let old_reads = count_old_reads(history, |write, read| {
        history.entries.iter().any(|other| in_session(other, read) && sources(history, other) == [Some(write)])
    });
    // The checker also counts the sequence a, b, a.
    assert!(monotonic >= old_reads, "seed {seed}");
    let is_ambiguous = history.entries.iter().any(|read| sources(history, read).len() > 1);
    assert_eq!(analysis.keys[0].searched, is_ambiguous, "seed {seed}");
    if own + monotonic > 0 && analysis.keys[0].linearizable {
        assert!(brute_force(&history.entries, history.initial_id(0), in_real_time_or_session).is_some(), "seed {seed}");
    }
}

/// Returns whether the example came from the search.
fn check_example(history: &History, guarantee: Guarantee, example: &Counterexample, seed: u64) -> bool {
    let text = example.explanation.join(" ");
    assert!(!text.contains("does not prove"), "seed {seed}: {:#?} {text}", example.steps());
    let mut listed = Vec::new();
    for (number, operation) in (1..).zip(&example.operations) {
        let mut entry = *history.entries.iter().find(|entry| entry.line == operation.line).unwrap();
        // A compare-and-set must not make the list invalid merely because the write that it needs is not listed.
        if ![" found", " takes", " started after"].iter().any(|verb| text.contains(&format!(" {number}{verb}"))) {
            entry.expected = None;
        }
        listed.push(entry);
    }
    let is_session = matches!(guarantee, Guarantee::ReadYourWrites | Guarantee::MonotonicReads);
    let precedes = if is_session { in_real_time_or_session } else { in_real_time };
    assert!(
        brute_force(&listed, history.initial_id(0), precedes).is_some(),
        "seed {seed}: {:#?} {text}",
        example.steps()
    );
    let end = listed[example.violating_operation - 1].end;
    for read in listed.iter().filter(|read| read.end <= end) {
        let own = sources(history, read);
        let has_source =
            own.iter().any(|source| source.is_none_or(|write| listed.iter().any(|it| it.line == write.line)));
        assert!(has_source || own.is_empty(), "seed {seed}: {:#?} {text}", example.steps());
    }
    text.contains("no order")
}

/// Returns whether a search with too little memory found a violation after reaching its limit.
fn check_search(history: &History, expected: Option<&Entry>, seed: u64) -> bool {
    let entries: Vec<&Entry> = history.entries.iter().collect();
    let budget = &mut Budget::new(Duration::MAX, "k", |_| {});
    let usual = Settings::new(1 << 30);
    // With these settings, short histories also need the checkpoints and the relaxed sweeps.
    let narrow = Settings { width: 1, window: 1, ..usual };
    let mut register = Register { entries: &entries, initial: history.initial_id(0), settings: usual };
    for settings in [narrow, Settings { width: 1 << 12, ..usual }, usual] {
        register.settings = settings;
        let found = register.first_violation(i64::MAX, budget).unwrap();
        assert_eq!(
            found.map(|it| (it.entry, it.is_earliest)),
            expected.map(|it| (it, true)),
            "seed {seed}, {settings:?}"
        );
    }
    // A proof exists exactly if the history is violated.
    if let Some(last) = expected.or(entries.iter().copied().max_by_key(|entry| entry.end)) {
        assert_eq!(register.prove(last, budget).is_some(), expected.is_some(), "seed {seed}");
    }
    register.settings = Settings { memory_limit_bytes: 20_000, ..narrow };
    let Ok(found) = register.first_violation(i64::MAX, budget) else { return false };
    assert_eq!(found.is_some(), expected.is_some(), "seed {seed}");
    found.is_some_and(|found| !found.is_earliest)
}

#[test]
fn mixed_keys_agree_with_brute_force() {
    let cases: u64 = std::env::var("HISTORY_CASES").map_or(20_000, |cases| cases.parse().unwrap());
    let options = Options { example: Example::Earliest, time_limit: Duration::MAX, ..Options::default() };
    let mut violated = [0; 4];
    let mut searched_examples = 0;
    let mut found_after_limit = 0;
    for seed in 0..cases {
        let history = random_history(seed);
        let expected = brute_force(&history.entries, history.initial_id(0), in_real_time);
        found_after_limit += u64::from(check_search(&history, expected, seed));

        let analysis = check_with(&history, options);
        let example = analysis.result(Guarantee::Linearizable).counterexample.as_ref();
        let end = example.and_then(|example| example.operations[example.violating_operation - 1].end);
        assert_eq!(end, expected.map(|entry| entry.end), "seed {seed}: {:#?}", history.entries);
        assert_eq!(analysis.keys[0].linearizable, expected.is_none(), "seed {seed}");
        check_counts(&history, &analysis, seed);
        for (result, count) in analysis.guarantees.iter().zip(&mut violated) {
            assert_eq!(result.counterexample.is_some(), result.violations > 0, "seed {seed}");
            if let Some(example) = &result.counterexample {
                *count += 1;
                searched_examples += u64::from(check_example(&history, result.guarantee, example, seed));
            }
        }
    }
    println!("{cases} cases; violated: {violated:?}; proofs from the search: {searched_examples}");
    assert!(violated.iter().all(|count| (cases / 200..cases / 5 * 4).contains(count)), "{violated:?}");
    assert!(searched_examples > cases / 200 && found_after_limit > 0, "{searched_examples}, {found_after_limit}");
}
