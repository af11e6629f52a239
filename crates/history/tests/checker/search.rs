//! Keys with compare-and-set, deletes and repeated values.

use std::time::Duration;

use labctl_history::{Counterexample, Guarantee, Limit, Options, check, check_with};

use crate::examples::read;

/// A violated key that is expensive to refute, because any subset of `count` concurrent pairs of a write and a
/// compare-and-set may already have taken effect. Only an impossible compare-and-set could restore the value `y`.
/// Each value is written twice, so that no pair can be merged.
fn hard_key(count: usize) -> String {
    let mut rows = vec!["a,write,k,y,0,1,ok a,cas,k,z,2,3,ok,y a,cas,k,z,200,201,ok,y".to_owned()];
    for number in 0..count {
        rows.push(format!("a,write,k,{number},-{0},-{0},ok", number + 1));
        rows.push(format!("w{number},write,k,{number},4,{},ok", 300 + number));
        rows.push(format!("c{number},cas,k,done,4,{},ok,{number}", 400 + number));
    }
    rows.push("b,write,k,z,5,100,ok u,cas,k,y,5,,unknown,never".to_owned());
    rows.join(" ")
}

fn example(rows: &str) -> Counterexample {
    let [result, ..] = check(&read(rows).unwrap()).guarantees;
    result.counterexample.unwrap()
}

fn lines(example: &Counterexample) -> Vec<usize> {
    example.operations.iter().map(|operation| operation.line).collect()
}

fn without_time_limit() -> Options {
    let mut options = Options::default();
    options.time_limit = Duration::MAX;
    options
}

#[test]
fn second_winner_of_a_compare_and_set_cannot_be_placed() {
    let example = example("1,write,k,1,0,1,ok 1,read,k,1,2,3,ok 2,cas,k,2,2,5,ok,1 3,cas,k,3,4,6,ok,1");
    assert_eq!(
        example.steps()[2],
        r#"Session 3 changed key k from "1" to "3" by compare-and-set (4 to 6 µs, line 5)."#
    );
    assert_eq!((lines(&example), example.violating_operation), (vec![2, 4, 5], 3));
    assert_eq!(example.possible_values, [Some("2".to_owned())]);
    assert_eq!(example.explanation[1], r#"Compare-and-set 3 found "1", which only operation 1 can explain."#);
}

#[test]
fn simple_explanations_apply_to_keys_with_repeated_values() {
    let retried = "8,write,k,b,200,210,ok 9,write,k,b,200,210,ok 9,read,k,b,220,230,ok";
    for (rows, listed, reason) in [
        (
            "1,write,k,a,0,100,ok 2,read,k,a,10,20,ok 3,write,k,b,30,40,ok 2,read,k,a,110,120,ok",
            &[2, 3, 4, 5][..],
            "newer",
        ),
        (
            "1,write,k,a,0,1,ok 1,write,k,a,2,3,ok 1,delete,k,,4,5,ok 2,read,k,a,6,7,ok",
            &[3, 4, 5],
            "the deletion is newer",
        ),
        ("1,write,k,a,0,1,fail 2,cas,k,c,2,3,ok,a", &[2, 3], "record its outcome as unknown"),
        ("1,read,k,b,0,1,ok", &[2, 3], "before the first write"),
        ("1,read,k,a,0,1,ok", &[2], "no operation wrote"),
    ] {
        let example = example(&format!("{rows} {retried}"));
        assert_eq!(lines(&example), listed, "{rows}");
        assert!(example.explanation.join(" ").contains(reason), "{example:#?}");
    }
}

#[test]
fn a_long_proof_is_not_passed_off_as_a_short_one() {
    // The reads need one more write of `a` than there is.
    let mut rows = Vec::new();
    for number in 0..8 {
        let time = 10 * number + 10;
        rows.push(format!(
            "w{number},write,k,a,0,,unknown r,read,k,a,{time},{time},ok r,delete,k,,{0},{0},ok",
            time + 2
        ));
    }
    rows.push("r,read,k,a,100,101,ok".to_owned());
    let admission = "The shortest proof found has 25 operations, so it is not listed.".to_owned();
    let alone = example(&rows.join(" "));
    assert!(lines(&alone) == [26] && alone.explanation.contains(&admission), "{alone:#?}");
    let with_simple_violation = example(&format!("{} r,read,other,a,200,201,ok", rows.join(" ")));
    assert!(lines(&with_simple_violation) == [27] && with_simple_violation.explanation.contains(&admission));
}

#[test]
fn a_retry_leaves_the_session_guarantees_in_force() {
    let retry = "2,write,k,c,60,,unknown 3,write,k,c,80,90,ok";
    for (rows, expected) in [
        ("1,read,k,a,40,50,ok", "violated by 1 read"),
        ("1,read,k,b,40,50,ok", "no violation found"),
        ("1,read,k,a,40,50,ok 1,read,k,c,91,92,ok", "violated by 1 read; partly checked on 1 key"),
    ] {
        let analysis = check(&read(&format!("1,write,k,a,0,10,ok 1,write,k,b,20,30,ok {rows} {retry}")).unwrap());
        assert_eq!(analysis.result(Guarantee::ReadYourWrites).verdict(), expected);
    }
}

#[test]
fn concurrent_chains_of_unique_values_need_no_search() {
    let mut rows = vec!["d,delete,k,,50,51,ok d,read,k,,52,53,ok".to_owned()];
    for n in 0..400 {
        rows.push(format!("w{n},write,k,a{n},0,9,ok c{n},cas,k,b{n},0,9,ok,a{n} r{n},read,k,b{n},0,9,ok"));
    }
    for (second_value, expected) in [("b7", true), ("b8", false), ("a7", false)] {
        let reads = format!("x,read,k,b7,10,20,ok y,read,k,{second_value},10,20,ok");
        let history = read(&format!("{} {reads}", rows.join(" "))).unwrap();
        let key = &check_with(&history, without_time_limit()).keys[0];
        assert_eq!((key.linearizable, key.limit), (expected, None));
    }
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
        assert_eq!((key.linearizable, key.is_violated()), (expected, !expected), "{rows}");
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
