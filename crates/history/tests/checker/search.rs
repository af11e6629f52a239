//! Keys with compare-and-set, deletes and repeated values.

use std::time::Duration;

use labctl_history::{Guarantee, Limit, Options, check, check_with};

use crate::examples::read;

/// A violated key that is expensive to refute, because any subset of `count` concurrent pairs of a write and a
/// compare-and-set may already have taken effect. Only an impossible compare-and-set could restore the value `y`.
fn hard_key(count: usize) -> String {
    let mut rows = vec!["a,write,k,y,0,1,ok a,cas,k,z,2,3,ok,y a,cas,k,z,200,201,ok,y".to_owned()];
    for number in 0..count {
        rows.push(format!("w{number},write,k,{number},4,{},ok", 300 + number));
        rows.push(format!("c{number},cas,k,done,4,{},ok,{number}", 400 + number));
    }
    rows.push("b,write,k,z,5,100,ok u,cas,k,y,5,,unknown,never".to_owned());
    rows.join(" ")
}

/// Keeps a result independent of the load on the machine.
fn without_time_limit() -> Options {
    let mut options = Options::default();
    options.time_limit = Duration::MAX;
    options
}

#[test]
fn second_winner_of_a_compare_and_set_cannot_be_placed() {
    let analysis = check(&read("1,write,k,1,0,1,ok 2,cas,k,2,2,3,ok,1 3,cas,k,3,4,5,ok,1").unwrap());
    let verdicts = analysis.guarantees.each_ref().map(|result| result.verdict());
    assert_eq!(verdicts[..2], ["violated on 1 key", "not checked on 1 key"]);
    let example = analysis.result(Guarantee::Linearizable).counterexample.as_ref().unwrap();
    assert_eq!(
        example.steps()[2],
        r#"Session 3 changed key k from "1" to "3" by compare-and-set (4 to 5 µs, line 4)."#
    );
    assert_eq!((example.violating_operation, &example.possible_values), (3, &vec![Some("2".to_owned())]));
    assert_eq!(example.explanation[1], r#"When it ended, the key could only hold "2"."#);
}

#[test]
fn deletes_and_repeated_values_are_judged() {
    for (rows, expected) in [
        ("1,write,k,a,0,1,ok 1,delete,k,,2,3,ok 2,read,k,a,4,5,ok", false),
        ("1,write,k,a,0,1,ok 1,delete,k,,2,3,ok 2,read,k,,4,5,ok 2,cas,k,b,6,7,ok,", true),
        ("1,write,k,a,0,1,ok 1,write,k,b,2,3,ok 1,write,k,a,4,5,ok 2,read,k,a,6,7,ok", true),
        // An unknown write takes effect at most once.
        ("1,write,k,a,0,,unknown 2,read,k,a,1,2,ok 2,delete,k,,3,4,ok 2,read,k,a,5,6,ok", false),
    ] {
        let key = &check(&read(rows).unwrap()).keys[0];
        assert_eq!((key.searched, key.linearizable, key.is_violated()), (true, expected, !expected), "{rows}");
    }
}

#[test]
fn earliest_violation_is_chosen_across_both_methods() {
    for (start, key) in [(2, "unique"), (20, "searched")] {
        let rows = format!("1,cas,searched,b,10,11,ok,a 2,read,unique,a,{start},{},ok", start + 1);
        let mut history = read(&rows).unwrap();
        assert_eq!(check(&history).guarantees[0].counterexample.as_ref().unwrap().key, key);
        assert!(!history.retain_key("other") && history.retain_key("unique"));
        let analysis = check(&history);
        assert_eq!((analysis.sessions, analysis.keys.len(), analysis.guarantees[0].violations), (1, 1, 1));
    }
}

#[test]
fn key_is_undecided_at_each_limit() {
    let [mut no_time, mut no_memory] = [without_time_limit(); 2];
    (no_time.time_limit, no_memory.memory_limit_bytes) = (Duration::ZERO, 1 << 20);
    assert!(check(&read(&hard_key(3)).unwrap()).keys[0].is_violated());
    for (count, options, limit) in
        [(20, no_time, Limit::Time), (20, no_memory, Limit::Memory), (600, without_time_limit(), Limit::Concurrency)]
    {
        let analysis = check_with(&read(&hard_key(count)).unwrap(), options);
        let (key, result) = (&analysis.keys[0], analysis.result(Guarantee::Linearizable));
        assert_eq!((key.limit, key.linearizable, key.is_violated()), (Some(limit), false, false));
        assert_eq!((result.verdict().as_str(), result.is_met()), ("undecided on 1 key", false));
    }
}

#[test]
fn hundreds_of_concurrent_operations_are_decided() {
    let rows: Vec<String> =
        (0..300).map(|number| format!("{number},{},k,{},0,9,ok", ["read", "write"][number % 2], number % 5)).collect();
    for (last, expected) in [("4", true), ("5", false)] {
        let history = read(&format!("{} 0,read,k,{last},10,11,ok", rows.join(" "))).unwrap();
        let key = &check_with(&history, without_time_limit()).keys[0];
        assert_eq!((key.linearizable, key.limit), (expected, None));
    }
}
