use serde_json::json;

use super::*;

fn response(fields: Value) -> AdapterResponse {
    AdapterResponse::parse(fields.to_string().as_bytes()).unwrap()
}

fn refusal<T: std::fmt::Debug>(read: Result<T, String>) -> String {
    read.unwrap_err()
}

#[test]
fn documented_requests_match_the_implementation() {
    let page = include_str!("../../../../docs/adapter.md");
    let shown: Vec<&str> = page.lines().filter_map(|line| line.strip_prefix("> ")).collect();
    let hello = Hello {
        protocol: PROTOCOL,
        nodes: vec![NodeId::Leader, NodeId::Follower(0)],
        quorum: 1,
        request_timeout_s: 5.0,
        replication_timeout_s: 2.0,
        seed: 42,
        addresses: BTreeMap::new(),
        delays: BTreeMap::from([(
            NodeId::Follower(0),
            InjectedDelays { write: "uniform(0,200)".parse().unwrap(), ack: None },
        )]),
    };
    let (node, key) = (NodeId::Follower(0), "k0");
    let operations = [
        Operation::Hello(&hello),
        Operation::Prepare { quorum: 1 },
        Operation::Ready { node },
        Operation::Write { key, value: "v0", quorum: 1 },
        Operation::Read { node, key },
        Operation::Read { node, key: "k1" },
        Operation::Dump { node: NodeId::Leader },
    ];
    let sent: Vec<String> = (0..)
        .zip(&operations)
        .map(|(id, operation)| serde_json::to_string(&AdapterRequest { id, operation }).unwrap())
        .collect();
    assert_eq!(shown, sent);
    let in_flight = serde_json::to_string(&AdapterRequest { id: 7, operation: &Operation::InFlight }).unwrap();
    assert_eq!(in_flight, r#"{"id":7,"op":"in_flight"}"#);
    for operation in operations.iter().chain([&Operation::InFlight]) {
        assert!(page.contains(&format!("| `{}` | ", operation.name())), "{}", operation.name());
    }
}

#[test]
fn an_invalid_line_is_quoted_and_truncated() {
    let refuse = |line: &[u8]| refusal(AdapterResponse::parse(line));
    assert_eq!(
        refuse(b"Connected."),
        "it wrote a line that is not JSON (standard output is for responses; log to standard error): \"Connected.\""
    );
    assert_eq!(refuse(b"7"), "it wrote a line that is not a JSON object: \"7\"");
    for line in ["{}", r#"{"id":"1"}"#, r#"{"id":-1}"#, r#"{"id":1.5}"#, r#"{"id":null}"#] {
        assert!(refuse(line.as_bytes()).starts_with("it wrote a line without an integer `id`"), "{line}");
    }
    assert!(refuse(b"").ends_with(": \"\""));
    assert!(refuse(&[0xff, 0x00, b'x']).ends_with("\"\u{fffd}\\0x\""), "{}", refuse(&[0xff, 0x00, b'x']));
    let long = refuse("é".repeat(10_000).as_bytes());
    assert!(long.ends_with("éé...\"") && long.chars().count() < 300, "{long}");
    let deep = "[".repeat(100_000);
    assert!(refuse(deep.as_bytes()).contains("not JSON"));
}

#[test]
fn hello_requires_the_protocol_version() {
    assert_eq!(response(json!({"id": 0, "protocol": 1, "version": "SQLite 3"})).hello(), Ok("SQLite 3".to_owned()));
    assert_eq!(response(json!({"id": 0, "protocol": 1})).hello(), Ok(String::new()));
    assert_eq!(
        refusal(response(json!({"id": 0})).hello()),
        r#"protocol must be 1, the protocol version that this labctl supports; the response was {"id":0}"#
    );
    assert!(
        refusal(response(json!({"id": 0, "protocol": 1, "version": 3})).hello())
            .starts_with("version must be a string")
    );
}

#[test]
fn write_outcomes_are_validated() {
    let read = |fields: Value| response(fields).written(true, false);
    let done = read(json!({"id": 1, "outcome": "ok", "version": 7, "acks": 2})).unwrap();
    assert_eq!((done.outcome, done.version, done.acks), (WriteOutcome::Ok, Some(Version::new(7)), Some(2)));
    let failed = read(json!({"id": 1, "outcome": "failed", "error": "a\nb", "version": null})).unwrap();
    assert_eq!((failed.outcome, failed.error.as_deref()), (WriteOutcome::Failed, Some("a b")));
    assert_eq!(read(json!({"id": 1, "error": {"code": 3}})).unwrap().outcome, WriteOutcome::Unknown);
    for wrong in [json!({"id": 1}), json!({"id": 1, "outcome": "OK"}), json!({"id": 1, "outcome": 1, "error": "x"})] {
        assert!(
            refusal(read(wrong)).starts_with("outcome must be \"ok\", \"failed\" or \"unknown\"; the response was {")
        );
    }
    assert!(refusal(read(json!({"id": 1, "outcome": "ok", "acks": -1}))).starts_with("acks must be an integer"));
    assert!(refusal(read(json!({"id": 1, "outcome": "ok", "version": "7"}))).starts_with("version must be an integer"));
    // The leader's own acknowledgement is subtracted.
    let counted = response(json!({"id": 1, "outcome": "ok", "version": 7, "acks": 3})).written(false, true).unwrap();
    assert_eq!((counted.version, counted.acks), (None, Some(2)));
}

#[test]
fn a_read_returns_a_string_or_null() {
    let found = |fields: Value, has_versions| response(fields).found(has_versions);
    assert_eq!(found(json!({"id": 1, "value": null}), true), Ok(None));
    let version = Some(Version::new(2));
    assert_eq!(
        found(json!({"id": 1, "value": "x", "version": 2}), true),
        Ok(Some(Found { value: "x".to_owned(), version }))
    );
    // The version is ignored unless the system declares versions.
    assert_eq!(found(json!({"id": 1, "value": "x", "version": 2}), false).unwrap().unwrap().version, None);
    assert!(refusal(found(json!({"id": 1, "value": "x"}), true)).starts_with("version must be an integer, since"));
    for wrong in [json!({"id": 1}), json!({"id": 1, "value": 5})] {
        assert!(refusal(found(wrong, false)).starts_with("value must be a string, or null if"));
    }
}

#[test]
fn a_dump_has_each_key_once() {
    let entries = |entries: Value, has_versions| response(json!({"id": 1, "entries": entries})).entries(has_versions);
    assert_eq!(entries(json!([]), true), Ok(BTreeMap::new()));
    let dumped =
        entries(json!([{"key": "a", "value": "1", "version": 4}, {"key": "b", "value": "2", "version": 3}]), true);
    let versions: Vec<_> = dumped.unwrap().values().map(|found| found.version.unwrap().get()).collect();
    assert_eq!(versions, [4, 3]);
    let pair = |value: Value| json!([{"key": "a", "value": "1"}, value]);
    assert_eq!(
        refusal(entries(pair(json!({"key": "a", "value": "2"})), false)),
        "`entries` contains the key \"a\" twice"
    );
    assert!(
        refusal(entries(pair(json!("b")), false)).starts_with("entries[1].key must be a string; the response was {")
    );
    assert!(refusal(entries(pair(json!({"key": "b"})), false)).starts_with("entries[1].value must be a string"));
    assert!(refusal(entries(pair(json!({})), true)).starts_with("entries[0].version must be an integer, since"));
    assert!(refusal(entries(json!({"a": "1"}), false)).starts_with("entries must be a list of"));
}

#[test]
fn in_flight_responses_are_validated() {
    let pending = |fields: Value| response(fields).pending();
    assert_eq!(pending(json!({"id": 1, "copies": 3})).unwrap().copies, 3);
    let some = pending(json!({"id": 1, "copies": 0, "unreachable": ["f2"]})).unwrap();
    assert!(some.unreachable.contains("f2"));
    assert!(refusal(pending(json!({"id": 1}))).starts_with("copies must be an integer"));
    assert!(refusal(pending(json!({"id": 1, "copies": 0, "unreachable": ["x"]}))).starts_with("unreachable must be"));
}
