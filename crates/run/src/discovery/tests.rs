use std::fs;

use serde_json::Value;

use super::draft::describe_draft;
use super::filters::{dump_entries, log_entries, read_value};
use super::http::Response;
use super::outcome::Outcomes;
use super::ports::Refuted;
use super::roles::unconfirmed;
use super::services::Nodes;
use super::*;
use crate::mapping::RequestText;
use labctl_clusters::Service;
use serde_json::json;

/// The facts that a Compose file yields, or the error.
fn found_with(compose: &str, env_file: &str, hints: &Hints) -> String {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("compose.yml");
    fs::write(&file, compose).unwrap();
    fs::write(folder.path().join(".env"), env_file).unwrap();
    let discovery = Discovery {
        file: &file,
        hints,
        notify: |_| (),
        cancel: &CancellationToken::new(),
        is_grading: false,
        control: &Control::default(),
        served: &Served::default(),
    };
    let services = Service::parse_all(compose).unwrap();
    match Nodes::find(&services, hints, &Refuted::new()).and_then(|nodes| discovery.draft(&nodes, false)) {
        Ok(draft) => {
            discovery.configure(&draft.description).unwrap();
            describe_draft(&draft).join("\n")
        }
        Err(error) => error.to_string(),
    }
}

fn found(compose: &str) -> String {
    found_with(compose, "", &Hints::default())
}

#[test]
fn services_ports_and_variables_follow_the_conventions() {
    let prefixed = "services:
  kv-leader: {environment: [WRITE_QUORUM=3, READ_QUORUM=1, MIN_DELAY=0, MAX_DELAY=1000, MAX_RETRY_DELAY=5], ports: ['80:8000']}
  kv_follower_10: {}
  kv_follower_2: {}
  leader-db: {image: redis}";
    insta::assert_snapshot!(found(prefixed), @"
    nodes     kv-leader:8000; kv_follower_2:8000, kv_follower_10:8000
    settings  WRITE_QUORUM; MIN_DELAY and MAX_DELAY in milliseconds
    ");
    let by_role = "services:
  a: {environment: {IS_LEADER: true, PORT: 5000, PEERS: 'http://b:5001;c:5002', W: 1, DELAY_MIN: 0.1, DELAY_MAX: 1.0}}
  b: {environment: {ROLE: Follower}}
  c: {environment: {IS_LEADER: false}}";
    insta::assert_snapshot!(found(by_role), @"
    nodes     a:5000; b:5001, c:5002
    settings  W; DELAY_MIN and DELAY_MAX in seconds
    ");
    let outside = "services:\n  master:\n    command: node --port 7000 --w ${quorum:-2}\n  f1: {expose: [7001]}";
    insta::assert_snapshot!(found_with(outside, "# MAX_LAG=1\nexport MIN_LAG_MS=0\nMAX_LAG_MS=5", &Hints::default()), @"
    nodes     master:7000; f1:7001
    settings  quorum; MIN_LAG_MS and MAX_LAG_MS in milliseconds
    ");
}

#[test]
fn a_delay_in_microseconds_is_not_taken_for_another_unit() {
    let services = "services: {leader: {ports: [80], environment: [W=1, MIN_DELAY_US=0, MAX_DELAY_US=900]}, f1: {}}";
    assert!(found(services).ends_with("W; no delay variables"));
}

#[test]
fn an_error_names_the_findings_the_missing_fact_and_its_flag() {
    let two_leaders = "services: {leader1: {ports: [80], environment: [QUORUM=1]}, leader2: {}, follower1: {}}";
    insta::assert_snapshot!(found(two_leaders), @"
    cannot tell which service is the leader: leader1, leader2
      services  follower1, leader1, leader2
    supply it with `labctl init --leader-service SERVICE`
    ");
    let hints = Hints { leader: Some("leader1".to_owned()), ..Hints::default() };
    assert!(found_with(two_leaders, "", &hints).starts_with("nodes     leader1:80; follower1:80\n"));
    let write = Some(RequestText { line: "PUT /{key}/{value}".to_owned(), json: None });
    let store = "services: {leader: {ports: [80], environment: [TOKEN=secret]}, follower1: {}}";
    insta::assert_snapshot!(found_with(store, "", &Hints { write, ..Hints::default() }), @"
    cannot find a variable that sets the write quorum
      leader    has TOKEN
    supply it with `labctl init --quorum-variable VARIABLE`
    ");
    for (services, expected) in [
        ("leader: {environment: [W=1]}, follower1: {}", "--container-port"),
        ("leader: {ports: [80], environment: [A_QUORUM=1, B_QUORUM=1]}, follower1: {}", "--quorum-variable"),
        ("leader: {ports: [80], environment: [W=1, MAX_DELAY=9]}, follower1: {}", "--delay-variables"),
        ("leader: {ports: [80], environment: ['F=followers:1,followers:2']}, followers: {}", "its own service"),
        ("leader: {ports: [80]}, follower: {deploy: {replicas: 5}}", "its own service"),
        ("leader: {}, node1: {}", "--follower-services"),
        ("server: {}, client: {}", "`labctl init --leader-service SERVICE --follower-services SERVICE,SERVICE`"),
        ("leader: {}", "its own service"),
        (
            "leader: {ports: [80], environment: [A_QUORUM=1, B_QUORUM=1, MAX_DELAY=9]}, follower1: {}",
            "`labctl init --quorum-variable VARIABLE --delay-variables MIN,MAX`",
        ),
    ] {
        let error = found(&format!("services: {{{services}}}"));
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
fn followers_without_a_marking_name_are_the_built_services_or_those_of_the_flag() {
    let services =
        "services: {master: {build: ., image: a, ports: [80]}, sub: {image: a}, other: {build: .}, db: {image: b}}";
    assert!(found(services).starts_with("nodes     master:80; sub:80, other:80\n"));
    let with =
        |list: &str| found_with(services, "", &Hints { followers: Some(list.parse().unwrap()), ..Hints::default() });
    assert!(with("db, sub").starts_with("nodes     master:80; db:80, sub:80\n"));
    assert!(with("sub,absent").starts_with("cannot find the followers' services"));
    for invalid in ["", "a,", "a,a", "a{index},b"] {
        assert!(invalid.parse::<crate::mapping::FollowerServices>().is_err(), "{invalid}");
    }
}

#[test]
fn a_refusal_of_guessed_followers_names_a_command_only_if_it_would_try_other_services() {
    let services = ["a", "b", "tests", "web-ui"].map(str::to_owned);
    assert!(unconfirmed("", &services, &services[2..3]).remedy.ends_with("--follower-services a,b`"));
    for refuted in [&services[..], &[]] {
        assert!(!unconfirmed("", &services, refuted).remedy.contains("init"));
    }
}

#[test]
fn filters_follow_the_path_to_the_written_value() {
    for (found, absent, expected) in [
        (json!("v"), None, Some(".")),
        (json!({ "data": { "the value": ["v", 3] } }), None, Some(r#".data["the value"][0]"#)),
        (json!({ "value": "v" }), Some(json!({ "error": "no" })), Some(".value")),
        (json!({ "value": "v" }), Some(json!("not found")), Some("try .value catch null")),
        (json!({ "value": "v" }), Some(json!({ "value": "" })), Some(r#".value | if . == "" then null else . end"#)),
        (json!({ "\u{9b}": "v" }), None, Some(r#".["\u009b"]"#)),
        (json!({ "k": "v" }), None, Some("[.[]? | .][0]")),
        (json!("The value of k is v"), None, None),
    ] {
        assert_eq!(read_value(&found, "k", "v", absent.as_ref()).as_deref(), expected, "{found}");
    }
    for (dump, expected) in [
        (json!({ "k": "v" }), Some("to_entries[]")),
        (json!({ "store": { "k": { "val": "v" } } }), Some(".store | to_entries[] | {key, value: .value.val}")),
        (json!({ "items": [{ "id": "k", "value": "v" }] }), Some(".items[] | {key: .id, value: .value}")),
        (json!([["a", "b"], ["k", "v"]]), Some(".[] | {key: .[0], value: .[1]}")),
        (json!({ "last_key": "k", "last_value": "v" }), None),
    ] {
        assert_eq!(dump_entries(&dump, "k", "v").as_deref(), expected, "{dump}");
    }
}

#[test]
fn the_followers_of_a_log_keep_their_simulated_trouble_only_if_the_user_declares_the_delays() {
    let log = "services:
  master: {ports: [80], environment: [REPLICATION_TIMEOUT=30]}
  secondary1: {environment: [MIN_DELAY=0, MAX_DELAY=5, HEARTBEAT_DELAY=3, RETRY_DELAY=1, ERROR_RATE=0.3, FAILURE_THRESHOLD=3]}";
    assert!(
        found(log).ends_with("W in each write; no delay variables; ERROR_RATE=0; MAX_DELAY=0; MIN_DELAY=0"),
        "{}",
        found(log)
    );
    assert!(found_with(log, "", &Hints { declares_delays: true, ..Hints::default() }).ends_with("no delay variables"));
}

#[test]
fn the_filter_of_a_log_follows_the_step_in_which_two_messages_differ() {
    for (list, expected) in [
        (json!(["x", "a", "b"]), Some(".[]")),
        (json!({ "log": [{ "id": 1, "text": "a" }, { "id": 2, "text": "b" }] }), Some(".log[] | .text")),
        (json!([["a", "b"], 200]), Some(".[0][]")),
        (json!(["b", "a"]), Some("reverse[]")),
        (json!({ "9": "a", "10": "b" }), Some("to_entries | sort_by(.key | tonumber)[].value")),
        (json!([r#"{"text": "a"}"#, r#"{"text": "b"}"#]), Some(".[] | fromjson | .text")),
        (json!({ "previous": "a", "last": "b" }), None),
        (json!({ "last": "b" }), None),
        (json!("a, b"), None),
    ] {
        assert_eq!(log_entries([&list, &list], ["a", "b"]).as_deref(), expected, "{list}");
    }
}

#[test]
fn a_missed_quorum_is_recognized_by_the_field_that_changes() {
    let ok = |body: &Value| Response { status: 200, body: body.clone() };
    for (successes, degraded, expected) in [
        (json!([{ "status": "ok", "acks": 2 }]), json!({ "status": "partial", "acks": 1 }), Some(r#".status == "ok""#)),
        (json!([{ "r": { "quorumMet": true } }]), json!({ "r": { "quorumMet": false } }), Some(".r.quorumMet == true")),
        (json!([{ "key": "a" }]), json!({ "key": "b", "error": "only 1 of 5" }), Some(".error == null")),
        (json!([{ "status": "ok" }, { "status": "all" }]), json!({ "status": "bad" }), Some(r#".status != "bad""#)),
        (json!(["OK"]), json!("quorum missed"), Some(r#". == "OK""#)),
        (json!([{ "status": "ok", "message": "2 acks" }]), json!({ "status": "ok", "message": "0 acks" }), None),
        (json!([{ "peers": [{ "ok": true }] }]), json!({ "peers": [{ "ok": false }] }), None),
    ] {
        let mut outcomes = Outcomes::new(&successes.as_array().unwrap().iter().map(ok).collect::<Vec<_>>());
        assert_eq!(outcomes.record(&ok(&degraded), true), expected.is_none(), "{degraded}");
        assert_eq!(outcomes.ok().as_deref(), expected, "{degraded}");
    }
}
