//! Compares the checker with direct implementations of the definitions, on seeded random histories.

use labctl_history::{Example, Guarantee, History, HistoryBuilder, Kind, Operation, Options, Outcome};
use labctl_history::{check, check_with, jepsen};
use rand::rngs::ChaCha8Rng;
use rand::seq::{IndexedRandom, SliceRandom};
use rand::{RngExt, SeedableRng};

type Op = Operation<&'static str>;

const NAMES: [&str; 10] = ["a", "b", "c", "d", "e", "f", "g", "h", "i", "j"];

/// Generates up to ten operations on one key, with frequent ties and all three outcomes.
fn random_history(seed: u64) -> Vec<Op> {
    let mut rng = ChaCha8Rng::seed_from_u64(seed);
    let (mut free_at, mut values, mut operations) = ([0; 4], vec![None], Vec::new());
    for (line, name) in NAMES.into_iter().enumerate().take(rng.random_range(2..=10)) {
        let session = rng.random_range(0..free_at.len());
        let start = free_at[session].max(line as i64) + rng.random_range(0..3);
        free_at[session] = start + [0, 1, 2, 9].choose(&mut rng).unwrap();
        let (op, value) = if rng.random_bool(0.4) {
            values.push(Some(name));
            (Kind::Write, Some(name))
        } else {
            (Kind::Read, *values[values.len().saturating_sub(2)..].choose(&mut rng).unwrap())
        };
        let outcome = match rng.random_range(0..20) {
            0 => Outcome::Fail,
            1..=3 => Outcome::Unknown,
            _ => Outcome::Ok,
        };
        let end = Some(free_at[session]);
        operations.push(Op { line, session: NAMES[session], op, key: "k", value, start, end, outcome });
    }
    operations
}

fn build<'a>(operations: impl IntoIterator<Item = &'a Op>) -> History {
    let mut builder = HistoryBuilder::default();
    operations.into_iter().for_each(|operation| builder.push(*operation).unwrap());
    builder.finish().unwrap()
}

fn precedes(a: &Op, b: &Op) -> bool {
    a.outcome == Outcome::Ok && a.end < Some(b.start)
}

/// Tries every order that respects real time. Writes with an unknown outcome are optional.
fn can_linearize(remaining: &[Op], state: Option<&str>) -> bool {
    let can_go_next = |next: &Op| {
        let is_legal = match next.op {
            Kind::Read => next.outcome == Outcome::Ok && next.value == state,
            Kind::Write => next.outcome != Outcome::Fail,
        };
        let rest = || remaining.iter().filter(|other| other.line != next.line).copied().collect::<Vec<_>>();
        is_legal && !remaining.iter().any(|other| precedes(other, next)) && can_linearize(&rest(), next.value)
    };
    remaining.iter().all(|operation| operation.outcome != Outcome::Ok) || remaining.iter().any(can_go_next)
}

/// Counts the valid reads whose value is certainly older than that of an operation that they must observe.
fn count_old_reads(all: &[Op], must_observe: impl Fn(&Op, &Op) -> bool) -> usize {
    let write = |op: &Op| all.iter().find(|w| w.op == Kind::Write && w.outcome != Outcome::Fail && w.value == op.value);
    let is_valid = |op: &&Op| op.value.is_none() || write(op).is_some_and(|write| !precedes(op, write));
    let valid = || all.iter().filter(|op| op.outcome == Outcome::Ok).filter(is_valid);
    let is_older =
        |read: &Op, write: &Op| read.value.is_none() || valid().any(|op| op.value == read.value && precedes(op, write));
    let is_old = |read: &&Op| valid().filter(|op| must_observe(read, op)).filter_map(write).any(|w| is_older(read, w));
    valid().filter(|op| op.op == Kind::Read).filter(is_old).count()
}

#[test]
fn linearizability_agrees_with_exhaustive_search() {
    let mut violated = 0;
    for seed in 0..20_000 {
        let operations = random_history(seed);
        let expected = can_linearize(&operations, None);
        assert_eq!(check(&build(&operations)).keys[0].linearizable, expected, "seed {seed}: {operations:#?}");
        violated += usize::from(!expected);
    }
    assert!((4_000..16_000).contains(&violated), "both verdicts must be common: {violated}");
}

#[test]
fn counts_agree_with_the_definitions() {
    let in_session = |read: &Op, op: &Op| op.session == read.session && (op.start, op.end) < (read.start, read.end);
    for seed in 0..5_000 {
        let all = random_history(seed);
        let [conflicts, stale, own, monotonic] = check(&build(&all)).guarantees.map(|result| result.violations);
        assert_eq!(stale, count_old_reads(&all, |read, op| op.op == Kind::Write && precedes(op, read)), "seed {seed}");
        assert_eq!(own, count_old_reads(&all, |read, op| op.op == Kind::Write && in_session(read, op)), "seed {seed}");
        // The checker also counts the sequence a, b, a.
        assert!(
            monotonic >= count_old_reads(&all, |read, op| op.op == Kind::Read && in_session(read, op)),
            "seed {seed}"
        );
        let has_session_tie = all.iter().any(|a| all.iter().any(|b| in_session(a, b) && b.end == Some(a.start)));
        assert!(conflicts == 1 || has_session_tie || stale + own + monotonic == 0, "seed {seed}");
    }
}

#[test]
fn counterexamples_stand_alone_and_need_every_read() {
    for seed in 0..10_000 {
        let all = random_history(seed);
        for result in check(&build(&all)).guarantees {
            assert_eq!(result.counterexample.is_some(), result.violations > 0, "seed {seed}");
            let Some(example) = result.counterexample else { continue };
            let subset: Vec<Op> = example.operations.iter().map(|operation| all[operation.line]).collect();
            let violates = |history| check(&history).result(result.guarantee).violations > 0;
            assert!(subset.len() <= 6 && violates(build(&subset)), "seed {seed}: {example:#?}");
            for read in subset.iter().filter(|operation| operation.op == Kind::Read) {
                assert!(!violates(build(subset.iter().filter(|other| *other != read))), "seed {seed}: {example:#?}");
            }
        }
    }
}

#[test]
fn earliest_counterexample_ends_the_shortest_violating_prefix() {
    let mut options = Options::default();
    options.example = Example::Earliest;
    for seed in 0..10_000 {
        let all = random_history(seed);
        let [result, ..] = check_with(&build(&all), options).guarantees;
        assert_eq!(result.counterexample.is_some(), result.violations > 0, "seed {seed}");
        let Some(example) = result.counterexample else { continue };
        let subset: Vec<Op> = example.operations.iter().map(|operation| all[operation.line]).collect();
        let end = subset[example.violating_operation - 1].end;
        let prefix: Vec<Op> = all.iter().copied().filter(|op| op.op == Kind::Write || op.end < end).collect();
        assert!(!can_linearize(&subset, None) && can_linearize(&prefix, None), "seed {seed}: {example:#?}");
        assert!(subset.iter().all(|op| op.op == Kind::Write || op.end <= end), "seed {seed}: {example:#?}");
    }
}

#[test]
fn row_order_does_not_matter() {
    let results = |operations: &[Op]| {
        check(&build(operations)).guarantees.map(|result| {
            (result.violations, result.eligible_reads, result.counterexample.map(|example| example.explanation))
        })
    };
    for seed in 0..2_000 {
        let mut operations = random_history(seed);
        let expected = results(&operations);
        operations.shuffle(&mut ChaCha8Rng::seed_from_u64(seed));
        assert_eq!(results(&operations), expected, "seed {seed}");
    }
}

#[test]
fn jepsen_export_preserves_real_time_order() {
    for seed in 0..2_000 {
        let (history, mut edn) = (build(&random_history(seed)), Vec::new());
        jepsen::write(&history, &mut edn).unwrap();
        let (before, after) =
            (check(&history), check(&jepsen::parse(str::from_utf8(&edn).unwrap(), usize::MAX).unwrap().unwrap()));
        assert_eq!((before.operations, before.unknown_writes), (after.operations, after.unknown_writes));
        for guarantee in [Guarantee::Linearizable, Guarantee::NoStaleReads] {
            assert_eq!(before.result(guarantee).violations, after.result(guarantee).violations, "seed {seed}");
        }
    }
}
