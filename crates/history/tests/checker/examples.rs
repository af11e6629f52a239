//! Hand-written histories with known results.

use labctl_history::{Analysis, Columns, Guarantee, History, HistoryBuilder, InputError, Timeline, check};

/// Reads CSV rows that are separated by spaces. The first row is line 2, and an optional last cell is `expected`.
pub(crate) fn read(rows: &str) -> Result<History, InputError> {
    let header: Vec<String> = Columns::NAMES.into_iter().chain(["expected"]).map(str::to_owned).collect();
    let columns = Columns::from_header(1, &header)?;
    let mut builder = HistoryBuilder::default();
    for (line, row) in (2..).zip(rows.split(' ')) {
        columns.add_row(&mut builder, line, |index| row.split(',').nth(index).unwrap_or_default())?;
    }
    builder.finish()
}

fn analyse(rows: &str) -> Result<Analysis, InputError> {
    Ok(check(&read(rows)?))
}

/// The violations of linearizability, no-stale-reads, read-your-writes and monotonic reads.
fn violations(rows: &str) -> [usize; 4] {
    analyse(rows).unwrap().guarantees.map(|result| result.violations)
}

#[test]
fn unknown_write_may_take_effect_late_or_never() {
    assert_eq!(
        violations("1,write,k,a,0,10,unknown 2,write,k,b,20,30,ok 3,read,k,b,40,50,ok 3,read,k,a,60,70,ok"),
        [0; 4]
    );
    assert_eq!(violations("1,write,k,a,0,,unknown 1,read,k,,20,30,ok"), [0; 4]);
}

#[test]
fn concurrent_writes_may_take_effect_in_either_order() {
    assert_eq!(violations("1,write,k,v0,0,50,ok 2,write,k,v1,10,40,ok 2,read,k,v0,60,70,ok"), [0; 4]);
}

#[test]
fn new_then_old_across_sessions_violates_only_linearizability() {
    assert_eq!(violations("1,write,k,a,0,100,ok 2,read,k,a,10,20,ok 3,read,k,,30,40,ok"), [1, 0, 0, 0]);
}

#[test]
fn counterexample_blames_the_read_of_the_old_value() {
    let analysis = analyse("1,write,k,a,0,1,ok 1,write,k,b,2,99,ok 2,read,k,b,3,4,ok 3,read,k,a,5,6,ok").unwrap();
    let example = analysis.result(Guarantee::Linearizable).counterexample.as_ref().unwrap();
    assert_eq!(example.violating_operation, 4);
}

#[test]
fn alternating_between_concurrent_values_counts_once() {
    let rows = "1,write,k,a,0,99,ok 2,write,k,b,0,99,ok 3,read,k,a,1,2,ok 3,read,k,b,3,4,ok 3,read,k,a,5,6,ok";
    assert_eq!(violations(rows), [1, 0, 0, 1]);
    assert_eq!(violations(&format!("{rows} 3,read,k,b,7,8,ok")), [1, 0, 0, 1]);
}

#[test]
fn equal_timestamps_are_ordered_only_within_a_session() {
    assert_eq!(violations("1,write,k,a,0,10,ok 2,read,k,,10,10,ok"), [0; 4]);
    assert_eq!(violations("1,write,k,a,0,10,ok 1,read,k,,10,10,ok"), [0, 0, 1, 0]);
    assert_eq!(violations("1,write,k,a,10,10,ok 1,read,k,,10,10,ok"), [0; 4]);
}

#[test]
fn keys_are_independent() {
    let analysis = analyse("1,write,y,a,0,1,ok 1,write,x,a,2,3,ok 2,read,z,a,4,5,ok").unwrap();
    let keys: Vec<_> = analysis.keys.iter().map(|key| (key.key.as_str(), key.linearizable)).collect();
    assert_eq!(keys, [("x", true), ("y", true), ("z", false)]);
    assert_eq!(analysis.result(Guarantee::ReadYourWrites).verdict(), "not tested");
}

#[test]
fn counterexample_is_explained_and_drawn_with_escaped_text() {
    let analysis = analyse("1,write,k,<a>,0,1,ok 1,write,k,b,2,3,ok 2,read,k,b,2,3,ok 2,read,k,<a>,4,5,ok").unwrap();
    let example = analysis.result(Guarantee::NoStaleReads).counterexample.as_ref().unwrap();
    assert_eq!(example.steps()[2], "Session 2 read \"<a>\" from key k (4 to 5 µs, line 5).");
    assert_eq!(
        example.explanation,
        [
            r#"Operation 1 wrote "<a>" before operation 2 wrote "b", so "b" is newer than "<a>"."#,
            r#"Read 3 started after operation 2 wrote "b", so it must see "b" or a newer value."#,
            r#"Instead, it returned "<a>", although no operation could have restored that state in between."#,
        ]
    );
    let timeline = Timeline::new(example);
    let bars: Vec<_> = timeline.bars.iter().map(|bar| (bar.span, bar.is_violation)).collect();
    assert_eq!(bars, [((0.0, 0.2), false), ((0.4, 0.6), false), ((0.8, 1.0), true)]);
    let svg = timeline.to_svg("title");
    assert!(svg.contains("&lt;a&gt;") && !svg.contains("<a>"), "{svg}");
}

#[test]
fn retry_of_a_failed_write_is_checked_for_every_guarantee() {
    for attempts in ["1,write,k,a,0,1,fail 1,write,k,a,2,3,ok", "1,write,k,a,0,1,ok 1,write,k,a,2,3,fail"] {
        assert_eq!(violations(&format!("{attempts} 1,delete,k,,4,5,fail 1,read,k,a,6,7,ok")), [0; 4]);
        assert_eq!(violations(&format!("{attempts} 1,cas,k,b,4,5,fail,a 1,read,k,,6,7,ok")), [1, 1, 1, 0]);
        let error = read(attempts).unwrap().require_unique_values().unwrap_err();
        assert_eq!(error.to_string(), "line 3: value \"a\" is written twice to key k (also on line 2)");
    }
}

#[test]
fn initial_value_is_suggested_and_replaces_absence() {
    for (rows, suggested, expected) in [
        ("1,read,k,0,0,1,ok 1,write,k,1,2,3,ok 2,read,k,1,4,5,ok", Some("0"), [0; 4]),
        ("1,read,k,0,0,1,ok 1,write,k,1,2,3,ok 1,write,k,0,4,5,ok 2,read,k,0,6,7,ok", Some("0"), [0; 4]),
        ("1,cas,k,1,0,1,ok,0", Some("0"), [0; 4]),
        ("1,cas,k,0,0,1,fail,1 1,read,k,0,2,3,ok", Some("0"), [0; 4]),
        // The hint names the value of the counterexample.
        ("1,read,j,7,5,6,ok 2,read,k,0,0,1,ok", Some("0"), [1, 0, 0, 0]),
        ("1,write,k,1,0,1,ok 1,read,k,0,2,3,ok", None, [1, 1, 1, 0]),
        ("1,write,k,0,0,1,fail 1,read,k,0,2,3,ok", None, [0; 4]),
        ("1,read,k,,0,1,ok", None, [1, 0, 0, 0]),
    ] {
        let mut history = read(rows).unwrap();
        assert_eq!(check(&history).suggested_initial.as_deref(), suggested, "{rows}");
        history.set_initial("0").unwrap();
        assert_eq!(check(&history).guarantees.map(|result| result.violations), expected, "{rows}");
    }
}

#[test]
fn an_unknown_initial_value_leaves_only_its_key_undecided() {
    for (rows, violated, undecided) in [
        ("1,read,k,0,0,1,ok 1,write,k,1,2,3,ok 2,read,k,1,4,5,ok", 0, 1),
        ("1,cas,k,1,0,1,ok,0 1,write,k,0,2,3,ok 1,read,k,0,4,5,ok", 0, 1),
        ("1,read,j,7,0,1,ok 1,read,k,0,2,3,ok 1,read,l,,4,5,ok", 0, 2),
        // No initial value explains these.
        ("1,read,k,0,0,1,ok 1,write,k,1,2,3,ok 2,read,k,0,4,5,ok", 1, 0),
        ("1,read,k,0,0,1,ok 2,read,k,7,0,1,ok", 1, 0),
        ("1,read,k,0,0,1,ok 1,read,k,,2,3,ok", 1, 0),
        ("1,write,k,1,0,1,ok 1,read,k,0,2,3,ok", 1, 0),
        ("1,read,j,0,0,1,ok 1,write,k,1,2,3,ok 1,read,k,,4,5,ok", 1, 1),
        // A write explains these.
        ("1,write,k,0,0,9,ok 2,read,k,0,1,2,ok", 0, 0),
        ("1,cas,k,0,0,9,ok, 2,read,k,0,1,2,ok", 0, 0),
    ] {
        let mut history = read(rows).unwrap();
        history.assume_initial_values();
        let analysis = check(&history);
        let result = analysis.result(Guarantee::Linearizable);
        assert_eq!((result.violations, result.undecided_keys), (violated, undecided), "{rows}");
        assert_eq!(analysis.keys.iter().filter(|key| key.is_violated()).count(), violated, "{rows}");
        assert!(result.counterexample.as_ref().is_none_or(|example| example.key == "k"), "{rows}");
        history.set_initial("").unwrap();
        assert_eq!(check(&history).result(Guarantee::Linearizable).violations, violated + undecided, "{rows}");
    }
}

#[test]
fn bad_input_names_the_line_and_the_cause() {
    for (row, cause) in [
        ("2,read,k,a,30,20,ok", "ends at 20, before its start at 30"),
        ("1,read,other,,5,20,ok", "on line 2 runs until 10"),
        ("2,write,k,,20,30,ok", "use the operation `delete`"),
        ("2,append,k,b,20,30,ok", "must be `read`, `write`, `cas` or `delete`"),
        ("2,read,k,a,20,,ok", "end time is missing"),
        ("2,read,k,a,1.7E+15,30,ok", "`start_us` must be an integer"),
        ("2,write,k,b,20,30,failed", "`outcome` must be"),
        (",read,k,a,20,30,ok", "`session` is empty"),
    ] {
        let error = analyse(&format!("1,write,k,a,0,10,ok {row}")).unwrap_err();
        assert!(error.line == 3 && error.message.contains(cause), "{row}: {error}");
    }
}
