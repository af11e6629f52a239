//! Reading Jepsen's EDN format.

use labctl_history::{Outcome, check, jepsen};

const HISTORY: &str = r#"; é
[#jepsen.history.Op{:index 0, :type :invoke, :process 0, :f :write, :value 1}
 {:type :info, :process :nemesis, :f :start, :value [:isolated {"n1" #{"n2" "]é\""}} \] ##Inf]}
 {:type :info, :process 0, :f :write, :value :timed-out, :at #inst "2020"}
 #_{:type :invoke, :process 1, :f :cas}
 {:type :invoke, :process 1, :f :read} {:type :ok, :process 1, :f :read, :value 1}
 {:type :invoke, :process 2, :f :read} {:type :ok, :process 2, :f :read, :value nil}
 {:type :invoke, :process 3, :f :write, :value 2}]"#;

#[test]
fn pairs_events_and_skips_unrelated_data() {
    let history = jepsen::parse(HISTORY).unwrap();
    let operations: Vec<_> = history.operations().map(|op| (op.line, op.value, op.start, op.outcome)).collect();
    let expected = [
        (2, Some("1"), 0, Outcome::Unknown),
        (6, Some("1"), 3, Outcome::Ok),
        (7, None, 5, Outcome::Ok),
        (8, Some("2"), 7, Outcome::Unknown),
    ];
    assert_eq!(operations, expected);
    assert!(!check(&history).keys[0].linearizable);
}

#[test]
fn truncation_is_detected_at_every_position() {
    for (end, _) in HISTORY.char_indices().skip_while(|(_, character)| *character != '#') {
        assert!(jepsen::parse(&HISTORY[..end]).unwrap_err().message.contains("truncated"), "{end}");
    }
    assert!(jepsen::parse(&"[".repeat(100_000)).is_err());
}

#[test]
fn strings_survive_a_round_trip() {
    let line = r#"{:index 0, :process 0, :type :invoke, :f :write, :value ["k\t" "\\n\"\n"]}"#;
    let history = jepsen::parse(line).unwrap();
    assert_eq!(history.operations().next().unwrap().value, Some("\\n\"\n"));
    let mut exported = Vec::new();
    jepsen::write(&history, &mut exported).unwrap();
    assert!(exported.starts_with(line.as_bytes()));
}

#[test]
fn unsupported_histories_are_refused_with_the_reason() {
    for (event, cause) in [
        ("{:process 1 :type :invoke :f :cas :value [1 2]}", "compare-and-set"),
        ("{:process 1 :type :invoke :f :write :value 1}", "written twice"),
        ("{:process 1 :type :invoke :f :txn :value []}", "`read` or `write`"),
        ("{:process 1 :type :ok :f :read}", "never invoked"),
        ("{:process 0 :type :invoke :f :read}", "overlaps"),
        ("{:process 0 :type :ok :f :write :value 2}", "different operation"),
        ("{:type :ok}", "needs :process"),
        ("{:type [}", "unexpected `}`"),
    ] {
        let error = jepsen::parse(&format!("{{:process 0 :type :invoke :f :write :value 1}}\n{event}")).unwrap_err();
        assert!(error.line == 2 && error.message.contains(cause), "{event}: {error}");
    }
}
