//! Reading Jepsen's formats.

use labctl_history::{Guarantee, Outcome, Timeline, check, jepsen};

const HISTORY: &str = r#"; é
[#jepsen.history.Op{:index 0, :type :invoke, :process 0, :f :write, :value 1}
 {:type :info, :process :nemesis, :f :start, :value [:isolated {"n1" #{"n2" "]é\""}} \] ##Inf]}
 {:type :info, :process 0, :f :write, :value :timed-out, :error :no route to host, :by #'db/client, :at #inst "2020"}
 #_{:type :invoke, :process 1, :f :cas}
 {:type :invoke, :process 1, :f :read} {:type :ok, :process 1, :f :read, :value 1}
 {:type :invoke, :process 2, :f :read} {:type :ok, :process 2, :f :read, :value nil}
 {:type :invoke, :process 3, :f :write, :value 2}]"#;

fn parse(text: &str) -> Result<labctl_history::History, labctl_history::InputError> {
    jepsen::parse(text, usize::MAX).map(Option::unwrap)
}

#[test]
fn pairs_events_and_skips_unrelated_data() {
    let history = parse(HISTORY).unwrap();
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
fn a_keyword_may_have_spaces_only_in_an_unused_field() {
    for (fields, is_accepted) in [
        (":process :nemesis, :type :info, :f :stop, :value :not running", true),
        (":value :not running, :f :stop node, :type :info, :process :nemesis", true),
        (":process :nemesis, :type :info, :f :stop, :value {:n1 :not running}, :time 5", true),
        (":process 0, :type :fail, :f :write, :value :not running", true),
        (":process 0, :type :info, :value :no route to host, :f :write", true),
        (":process 0, :type :ok, :f :write, :value :not running", false),
        (":process 0, :type :ok, :f :write, :value :not running any more", false),
        (":process 0, :type :ok, :f :write it now, :value :not", false),
    ] {
        let text = format!("{{:process 0, :type :invoke, :f :write, :value :not}}\n{{{fields}}}");
        match parse(&text) {
            Ok(history) => assert!(is_accepted && history.operations().count() == 1, "{fields}"),
            Err(error) => assert!(!is_accepted && error.message.starts_with("expected a map"), "{fields}: {error}"),
        }
    }
}

#[test]
fn truncation_is_detected_at_every_position() {
    for (end, _) in HISTORY.char_indices().skip_while(|(_, character)| *character != '#') {
        assert!(parse(&HISTORY[..end]).unwrap_err().message.contains("truncated"), "{end}");
    }
    assert!(parse(&"[".repeat(100_000)).is_err());
}

#[test]
fn strings_survive_a_round_trip() {
    let line = r#"{:index 0, :process 0, :type :invoke, :f :write, :value ["k\t" "\\n\"\n"]}"#;
    let history = parse(line).unwrap();
    assert_eq!(history.operations().next().unwrap().value, Some("\\n\"\n"));
    let mut exported = Vec::new();
    jepsen::write(&history, &mut exported).unwrap();
    assert!(exported.starts_with(line.as_bytes()));
}

#[test]
fn unsupported_histories_are_refused_with_the_reason() {
    for (event, cause) in [
        ("{:process 1 :type :invoke :f :cas :value 1}", "must be [expected new]"),
        ("{:process 1 :type :invoke :f :write}", "has no :value"),
        ("{:process 1 :type :invoke :f :read :value [1 nil]}", "has a key, but the operation on line 1 has none"),
        ("{:process 1 :type :invoke :f :txn :value []}", "a history of transactions"),
        ("{:process 1 :type :invoke :f :read :value [[:r 1 nil]]}", "a history of transactions"),
        ("{:process 1 :type :invoke :f :transfer}", "a history of a bank"),
        ("{:process 1 :type :invoke :f :read} {:process 1 :type :ok :f :read :value {0 5}}", "a history of a bank"),
        ("{:process 1 :type :invoke :f :read} {:process 1 :type :ok :f :read :value #{1}}", "a history of a set"),
        ("{:process 1 :type :invoke :f :scan}", ":f must be"),
        ("{:process 1 :type :ok :f :read}", "never invoked"),
        ("{:process 0 :type :invoke :f :read}", "overlaps"),
        ("{:process 0 :type :ok :f :write :value 2}", "different operation (2 on key \"register\") than"),
        ("{:index 5 :process :nemesis} {:index 4 :process 0 :type :ok :f :write :value 1}", "has :index 4, but"),
        ("{:process 0 :type :ok :f :write :value :a b}", "expected a map"),
        (
            "{:process 1 :type :invoke :f :write :value [nil 3]} {:process 1 :type :ok :f :write :value [1 3]}",
            "a history of a register with versions",
        ),
        ("{:type :ok}", "needs :process"),
        ("{:type [}", "unexpected `}`"),
    ] {
        let error = parse(&format!("{{:process 0 :type :invoke :f :write :value 1}}\n{event}")).unwrap_err();
        assert!(error.line == 2 && error.message.contains(cause), "{event}: {error}");
    }
}

/// The lines of `history.txt` for successful operations that follow each other, such as `write 1`.
fn sequential(operations: &[&str]) -> String {
    let mut text = String::new();
    for operation in operations {
        let (invoked, completed) = operation.split_once(" => ").unwrap_or((operation, operation));
        text += &format!("0\t:invoke\t:{invoked}\n0\t:ok\t:{completed}\n");
    }
    text
}

fn is_linearizable(text: &str) -> bool {
    check(&parse(text).unwrap()).result(Guarantee::Linearizable).is_met()
}

#[test]
fn values_are_compared_after_parsing() {
    for (written, read, is_equal) in [
        ("7", "\"7\"", false),
        ("7", "7.0", false),
        (":a", "\":a\"", false),
        ("\"\"", "nil", false),
        ("\"nil\"", "nil", false),
        ("#{1 2}", "{1 2}", false),
        ("#uuid \"a\"", "\"a\"", false),
        ("[1 2 3]", "[3 2 1]", false),
        ("9007199254740993", "9007199254740992", false),
        ("-7", "7", false),
        ("7", "+7N", true),
        ("1.50", "15e-1", true),
        ("{:a 1, :b #{2 3}}", "{:b #{3 2} :a 1}", true),
        ("[1 2 3]", "(1, 2, 3)", true),
        (r#""é😀""#, r#""\u00e9\ud83d\ude00""#, true),
    ] {
        let text = sequential(&[&format!("write {written}"), &format!("read nil => read {read}")]);
        assert_eq!(is_linearizable(&text), is_equal, "{written} and {read}");
        let mut exported = Vec::new();
        jepsen::write(&parse(&text).unwrap(), &mut exported).unwrap();
        assert_eq!(is_linearizable(str::from_utf8(&exported).unwrap()), is_equal, "exported {written} and {read}");
    }
    let deep = sequential(&[&format!("write {}{}", "[".repeat(5_000), "]".repeat(5_000))]);
    assert!(parse(&deep).unwrap_err().message.contains("nested"));
}

#[test]
fn a_counterexample_distinguishes_a_string_from_a_number() {
    let history = parse(&sequential(&["write 2", "write 2", "read nil => read \"2\""])).unwrap();
    let [result, ..] = check(&history).guarantees;
    let example = result.counterexample.unwrap();
    assert_eq!(example.operations[0].value.as_deref(), Some("\"2\""));
    assert_eq!(example.possible_values, [Some("2".to_owned())]);
}

#[test]
fn every_format_gives_the_same_operations() {
    let edn = "{:process 0 :type :invoke :f :cas :value [:k [nil 2]]}\n{:process :nemesis :type :info :f :kill}\n\
        {:process 0 :type :info :f :cas :value :timeout}\n{:process 1 :type :invoke :f :read :value [:k nil]}\n\
        {:process 1 :type :ok :f :read :value [:k 2]}";
    let json = r#"[{"process":0,"type":"invoke","f":"cas","value":[":k",[null,2]]},
        {"process": "nemesis", "type": "info", "f": "kill"}, {"process":0,"type":"info","f":"cas","value":"timeout"},
        {"process":1,"type":"invoke","f":"read","value":[":k",null]},{"process":1,"type":"ok","f":"read","value":[":k",2]}]"#;
    let txt = "0\t:invoke\t:cas\t[:k [nil 2]]\n:nemesis\t:info\t:kill\t#<Object (\n0\t:info\t:cas\t:timeout\tno reply (\n\
        at Client.java\n1   :invoke :read   [:k nil]\n1\t:ok\t:read\t[:k 2]\n";
    let log: String = txt.lines().map(|line| format!("[12:00] INFO jepsen.util - {line}\nINFO other text\n")).collect();
    let analysis = check(&parse(edn).unwrap());
    assert_eq!((analysis.operations, analysis.unknown_writes, analysis.keys[0].linearizable), (2, 1, true));
    for text in [json, json.trim_matches(['[', ']']), txt, &log] {
        assert!(jepsen::is_history(text), "{text}");
        assert_eq!(check(&parse(text).unwrap()), analysis, "{text}");
    }
    assert!(!jepsen::is_history("time,latency\n1,2\n"));
    for damaged in ["0 :ok :write", "0 :ok", "0 :okay :write 1"] {
        assert_eq!(parse(&format!("0 :invoke :write 1\n{damaged}")).unwrap_err().line, 2, "{damaged}");
    }
}

#[test]
fn keys_are_decided_once_per_file() {
    let keys = |operations: &[&str]| {
        let analysis = check(&parse(&sequential(operations))?);
        Ok::<_, labctl_history::InputError>(analysis.keys.into_iter().map(|key| key.key).collect::<Vec<_>>().join(" "))
    };
    assert_eq!(keys(&["cas [1 2]", "read nil => read 2"]).unwrap(), "register");
    assert_eq!(keys(&["write [1 2]", "write 3", "read nil => read 3"]).unwrap(), "register");
    assert_eq!(keys(&["cas [1 [nil 2]]", "delete [3 nil]", "write [4 [5 6]]"]).unwrap(), "1 3 4");
    assert_eq!(keys(&["cas [1 nil 2]", "put [3 4]", "get [5 nil]"]).unwrap(), "1 3 5");
    for ambiguous in ["read nil => read [1 2]", "read nil", "read [1 nil] => read 2"] {
        assert!(keys(&["write [1 2]", ambiguous]).unwrap_err().message.contains("has no key"), "{ambiguous}");
    }
}

#[test]
fn missing_key_error_is_a_read_that_found_nothing() {
    let written = sequential(&["write [1 7]", "read [1 nil] => read [1 7]"]);
    for (failure, expected) in [
        (":read [1 nil] [:key-does-not-exist \"no such key\"]", false),
        (":read [1 nil] :net-timeout", true),
        (":cas [1 [7 8]] [:precondition-failed \"expected 7\"]", true),
    ] {
        assert_eq!(is_linearizable(&format!("{written}1 :invoke {failure}\n1 :fail {failure}")), expected, "{failure}");
    }
}

#[test]
fn picture_has_lanes_neighbours_and_nemesis_events() {
    let text = format!(
        "9 :invoke :read nil\n9 :ok :read nil\n:nemesis :info :<partition> nil\n:nemesis :info :<partition> :done\n{}",
        sequential(&["write 1", "cas [1 2]", "cas [1 3]"])
    );
    let analysis = check(&parse(&text).unwrap());
    let svg = Timeline::new(analysis.guarantees[0].counterexample.as_ref().unwrap()).to_svg("title");
    for label in [">session 0<", ">session 9<", ">read (absent)<", ">3. cas 1 → 3<", ">&lt;partition&gt;<"] {
        assert_eq!(svg.matches(label).count(), 1, "{label}: {svg}");
    }
}
