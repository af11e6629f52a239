//! Systems of kind `http`: labnode as a black box, and a Python node with custom mappings and many kinds of
//! misbehavior.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;

use labctl_test_support::lab::{Ended, Lab};
use labctl_test_support::results::{column, final_values, json};
use labctl_test_support::{program, require};

pub(crate) const NODE: &str = include_str!("node.py");

/// One follower without delay. Each key is written once, so reordering cannot cause divergence.
const CONFIG: &str = r#"
schema = 1
default = "mine"
[experiment.mine]
system = "mine"
quorums = [1]
followers = 1
backend = "process"
[experiment.mine.network]
delay = { kind = "constant", ms = 0 }
global_request_timeout_s = 60
[experiment.mine.workload]
writes = 100
concurrency = 10
keys = 100
[system.mine]
kind = "http"
settle_quiet_s = 0.2
"#;

/// A jq filter that allocates 2 GB at once. Filling the memory gradually can outlast the timeout on a busy machine.
const HUGE_STRING: &str = r#""x" * 2000000000 | . == """#;

/// The mapping for the lab's interface.
const LAB: &str =
    "preset = \"lab\"\nstart = { command = [\"python3\", \"node.py\", \"{port}\"], start_limit_s = 20 }\n";

fn lab_with(mapping: &str) -> Lab {
    let lab = Lab::new(&format!("{CONFIG}{mapping}"));
    fs::write(lab.path("node.py"), NODE).unwrap();
    lab
}

fn run(lab: &Lab, quorums: &str) -> Ended {
    lab.run_cleanly(&["run", quorums, "--no-report"])
}

/// `mode` selects how `node.py` misbehaves.
fn run_misbehaving(mode: &str) -> (Lab, Ended) {
    let lab = lab_with(&format!("{LAB}[system.mine.environment]\nBAD = \"{mode}\"\n"));
    if ["hang", "drip"].contains(&mode) {
        lab.edit("experiments.toml", |text| text.replace("timeout_s = 60", "timeout_s = 0.5"));
    }
    let ended = run(&lab, "1");
    (lab, ended)
}

/// Asserts exit code 3 and a one-line error, optionally followed by the node's log.
fn assert_run_fails(mode: &str, expected: &[&str]) {
    let (_, ended) = run_misbehaving(mode);
    assert_eq!(ended.code, Some(3), "{mode}: {}", ended.stderr);
    let lines = ended.stderr.lines().filter(|line| !line.ends_with("backend process") && !line.starts_with("    "));
    let lines: Vec<&str> = lines.collect();
    assert_eq!(lines.len(), 1, "{mode}: {}", ended.stderr);
    for part in expected {
        assert!(lines[0].contains(part), "{mode}: {part}: {}", ended.stderr);
    }
}

/// The follower, key and value of each entry that differs from the leader's.
fn diverged(lab: &Lab, experiment: &str, quorum: u32, followers: u32) -> BTreeSet<(u32, String, Option<String>)> {
    let store = |node: String| -> BTreeMap<String, String> {
        let folder = if experiment.is_empty() { "data".to_owned() } else { format!("data/{experiment}") };
        serde_json::from_value(json(lab, &format!("{folder}/W{quorum}/{node}.json"))["store"].clone()).unwrap()
    };
    let leader = store("leader".to_owned());
    let differences = |follower: u32| {
        let own = store(format!("f{follower}"));
        let differing = leader.iter().filter(|(key, value)| own.get(*key) != Some(value));
        differing.map(|(key, _)| (follower, key.clone(), own.get(key).cloned())).collect::<Vec<_>>()
    };
    (1..=followers).flat_map(differences).collect()
}

#[test]
#[ignore = "slow: runs in real time"]
fn labnode_diverges_identically_as_a_black_box() {
    let config = format!(
        "schema = 1\ndefault = \"foreign\"\n{}{}[system.mine]\nkind = \"http\"\npreset = \"lab\"\n[system.mine.start]\ncommand = [{}, \"node\"]\n",
        experiment("foreign", "system = \"mine\"\n"),
        experiment("own", ""),
        program::labctl_in_toml(),
    );
    let lab = Lab::new(&config);
    lab.ok(&["run", "1", "--experiment", "all", "--no-report"]);
    // A third-party node may keep data between runs, so labctl appends a run token to its values.
    let token = json(&lab, "data/W1/manifest.json")["run_token"].as_str().unwrap().to_owned();
    let foreign = diverged(&lab, "", 1, 3).into_iter();
    let foreign: BTreeSet<_> =
        foreign.map(|(follower, key, value)| (follower, key, value.map(|value| value.replace(&token, "")))).collect();
    let own = diverged(&lab, "own", 1, 3);
    assert!(!own.is_empty());
    assert_eq!(foreign, own);
    let manifest = json(&lab, "data/W1/manifest.json");
    let capabilities = &manifest["system"]["capabilities"];
    let reported = ["trace", "versions", "own_delays"].map(|name| capabilities[name].as_bool().unwrap());
    assert_eq!((reported, capabilities["settles"].as_str()), ([false, false, true], Some("quiet")));
    assert_eq!(
        (&manifest["settled"], manifest["config"]["network"]["link"].as_str()),
        (&true.into(), Some("independent"))
    );
}

/// An experiment whose writes arrive out of order. With this seed, the last two arrivals on each follower are more
/// than 600 ms apart, so scheduling noise does not change the result.
fn experiment(name: &str, system: &str) -> String {
    format!(
        "[experiment.{name}]\n{system}seed = 23\nquorums = [1]\nfollowers = 3\nbackend = \"process\"\n[experiment.{name}.network]\n\
         max_delay_ms = 1500\n[experiment.{name}.workload]\nwrites = 4\nconcurrency = 1\nkeys = 1\n"
    )
}

#[test]
#[ignore = "needs python"]
fn custom_mapping_sets_the_quorum_and_dumps_by_reads() {
    require::python();
    let lab = lab_with(
        r#"
quorum = "by_request"
counts_leader = true
start = { command = ["python3", "node.py", "{port}"] }
[system.mine.environment]
ROLE = "{role}"
FOLLOWERS = "{followers}"
[system.mine.set_quorum]
request = "POST /config"
json = { quorum = "{quorum_number}" }
[system.mine.reset]
request = "POST /reset"
json = {}
[system.mine.write]
request = "PUT /kv/{key}"
json = { value = "{value}" }
ok = '.status == "success"'
[system.mine.read]
request = "GET /kv/{key}"
value = ".value"
[system.mine.dump]
by = "reads"
"#,
    );
    let ran = run(&lab, "1,2");
    assert_eq!(ran.code, Some(0), "{}", ran.stderr);
    let outcomes = |quorum: u32| column(&lab.read(&format!("data/W{quorum}/writes.csv")), "outcome");
    // One follower cannot satisfy W=2. The node still returns 200, so only the filter detects the failure.
    assert_eq!((outcomes(1), outcomes(2)), (vec!["ok".to_owned(); 100], vec!["failed".to_owned(); 100]));
    assert_eq!(
        (final_values(&lab, 1, "leader").len(), final_values(&lab, 1, "f1")),
        (100, final_values(&lab, 1, "leader"))
    );
    let manifest = json(&lab, "data/W1/manifest.json");
    assert_eq!(manifest["system"]["capabilities"]["quorum"], "by_request");
    assert_eq!(manifest["settled"], true);
}

#[test]
#[ignore = "needs python"]
fn append_log_is_compared_by_position() {
    require::python();
    let lab = lab_with(
        r#"
quorum = "per_write"
counts_leader = true
state = "log"
start = { command = ["python3", "node.py", "{port}"] }
[system.mine.environment]
ROLE = "{role}"
FOLLOWERS = "{followers}"
[system.mine.write]
request = "POST /messages"
json = { message = "{value}", w = "{quorum_number}" }
[system.mine.dump]
request = "GET /messages"
entries = ".[]"
"#,
    );
    let ran = run(&lab, "1");
    assert_eq!(ran.code, Some(0), "{}", ran.stderr);
    let leader = final_values(&lab, 1, "leader");
    assert_eq!((leader.len(), leader.keys().next().map(String::as_str)), (100, Some("#0001")));
    let reported: serde_json::Value =
        serde_json::from_str(&lab.run(&["check-consistency", "--format", "json"]).stdout).unwrap();
    assert!(!reported.to_string().contains("foreign\":1"), "{reported}");
}

#[test]
#[ignore = "needs python"]
fn verdict_is_unknown_without_a_dump() {
    require::python();
    let lab = lab_with(
        r#"
start = { command = ["python3", "node.py", "{port}"] }
[system.mine.environment]
ROLE = "{role}"
FOLLOWERS = "{followers}"
WRITE_QUORUM = "{quorum}"
[system.mine.write]
request = "PUT /kv/{key}"
json = { value = "{value}" }
"#,
    );
    let ran = run(&lab, "1");
    assert_eq!(ran.code, Some(0), "{}", ran.stderr);
    assert_eq!(json(&lab, "data/W1/manifest.json")["settled"], false);
    lab.ok(&["report"]);
    assert!(lab.read("report/summary.json").contains("\"verdict\": \"unknown\""));
}

#[test]
#[ignore = "needs python"]
fn crashed_or_unresponsive_leader_gives_a_one_line_error() {
    require::python();
    assert_run_fails("crash", &["leader: the process exited (exit status 7)"]);
    assert_run_fails("hang", &["leader: the node is running, but none of the last "]);
    assert_run_fails("broken", &["leader: the node is running, but none of the last "]);
}

#[test]
#[ignore = "needs python"]
fn silent_leader_gets_a_command_that_checks_the_same_node() {
    require::python();
    let lab = lab_with(&format!("{LAB}[system.mine.environment]\nBAD = \"hang\"\n"));
    let config = lab.read("experiments.toml").replace("experiment.mine", "experiment.slow");
    fs::write(lab.path("my lab.toml"), config + "[experiment.mine]\nsystem = 'mine'").unwrap();
    let ended = lab.run_cleanly(&["run", "1", "-e", "slow", "--config", "my lab.toml", "--request-timeout-s", "0.5"]);
    assert_eq!(ended.code, Some(3), "{ended:?}");
    let command = "`labctl conformance slow --config 'my lab.toml' --backend process --only at-once,side-by-side`";
    assert!(ended.stderr.contains("one write at a time") && ended.stderr.contains(command), "{ended:?}");
}

#[test]
#[ignore = "needs python"]
fn unexpected_response_names_the_failed_rule() {
    require::python();
    let entries = "GET /debug/store: status 200: entries = `.store | to_entries[]`: cannot ";
    assert_run_fails("html", &[entries, "cannot index", "the response was: <!DOCTYPE html>"]);
    assert_run_fails("everything", &["contains no written key: {\"status\": \"ok\"}", "set `dump.entries`"]);
    assert_run_fails(
        "redirect",
        &["writes received a response", "redirects to /elsewhere, which labctl does not follow"],
    );
}

#[test]
#[ignore = "needs python"]
fn the_preset_accepts_a_dump_that_is_a_plain_dictionary() {
    require::python();
    let (lab, ended) = run_misbehaving("plain-dump");
    assert_eq!(ended.code, Some(0), "{}", ended.stderr);
    assert_eq!(final_values(&lab, 1, "leader").len(), 100);
    assert_eq!(final_values(&lab, 1, "f1"), final_values(&lab, 1, "leader"));
    assert_run_fails("other-dump", &["the response was: {\"role\": ", "set `dump.entries`"]);
}

#[test]
#[ignore = "needs python"]
fn a_dump_that_omits_a_readable_key_is_no_loss() {
    require::python();
    let lab = lab_with(&format!("{LAB}[system.mine.dump]\nentries = '.store | del(.k1) | to_entries[]'\n"));
    let ended = run(&lab, "1");
    assert_eq!(ended.code, Some(3), "{}", ended.stderr);
    assert!(ended.stderr.contains("a read of k1 returns") && ended.stderr.contains("the dump omits"), "{ended:?}");
}

#[test]
#[ignore = "needs python"]
fn read_rule_that_always_gives_null_is_reported() {
    require::python();
    let lab = lab_with(&format!("{LAB}[system.mine.read]\nvalue = \".vlaue\"\n"));
    let ended = run(&lab, "1");
    assert_eq!(ended.code, Some(3), "{}", ended.stderr);
    let reported = " and acknowledged, but no read returns that value: read.status = `200` returned 200; \
        experiments.toml:22:9: read.value = \
                `.vlaue` returned null: it does not have the key; the response was: {\"value\": \"v";
    assert!(ended.stderr.contains("leader: GET /kv/k") && ended.stderr.contains(reported), "{}", ended.stderr);
}

#[test]
#[ignore = "needs python"]
fn quorum_is_set_again_after_a_restart() {
    require::python();
    let fault = "[[experiment.mine.fault]]\nkind = \"kill\"\nnode = \"f1\"\nat = 5\nuntil = 6\n";
    let lab = lab_with(&format!(
        "{LAB}quorum = \"by_request\"\n[system.mine.environment]\nWRITE_QUORUM = \"\"\nBAD = \"gate\"\n\
         [system.mine.set_quorum]\nrequest = \"POST /config\"\njson = {{ quorum = \"{{quorum_number}}\" }}\nto = \"all\"\n{fault}"
    ));
    lab.edit("experiments.toml", |text| text.replace("start_limit_s", "in_place = true, start_limit_s"));
    let ran = run(&lab, "1");
    assert_eq!(ran.code, Some(0), "{}", ran.stderr);
    assert_eq!(column(&lab.read("data/W1/faults.csv"), "kind"), ["kill", "restart"]);
    // Each node records every quorum that it is given.
    assert_eq!((lab.read("told-leader").as_str(), lab.read("told-follower").as_str()), ("1\n", "1\n1\n"));
}

#[test]
#[ignore = "needs python"]
fn endless_or_oversized_response_is_abandoned() {
    require::python();
    assert_run_fails("stream", &["writes received a response", "the response is longer than 1 MiB"]);
    assert_run_fails("drip", &["writes received a response", "the response was not complete within 2.5 s"]);
    assert_run_fails("large", &["GET /debug/store: the response is longer than 32 MiB"]);
}

#[test]
#[ignore = "needs python"]
fn unruly_node_is_measured_and_cleaned_up() {
    require::python();
    for mode in ["slow", "noisy", "stubborn", "forks", "closes"] {
        let (lab, ended) = run_misbehaving(mode);
        assert_eq!(ended.code, Some(0), "{mode}: {}", ended.stderr);
        assert_eq!(column(&lab.read("data/W1/writes.csv"), "outcome"), vec!["ok"; 100], "{mode}");
    }
}

#[test]
#[ignore = "needs python"]
fn node_on_the_wrong_port_is_reported() {
    require::python();
    let lab = lab_with(&LAB.replace("20 }", "1 }"));
    lab.edit("node.py", |text| format!("import os\nos.environ['BAD'] = 'elsewhere'\n{text}"));
    let ended = run(&lab, "1");
    assert_eq!(ended.code, Some(3), "{}", ended.stderr);
    assert!(ended.stderr.contains("f1: "), "{}", ended.stderr);
}

#[test]
#[ignore = "needs python"]
fn runaway_filter_fails_the_run_cleanly() {
    require::python();
    for (filter, expected) in [
        ("def f: f; f", "the filter did not finish within 5 s: `def f: f; f`"),
        (HUGE_STRING, &format!("the filter needed more than 1024 MiB of memory: `{HUGE_STRING}`")),
        ("def f: 1 + f; f", "the filter nests too deeply: `def f: 1 + f; f`"),
    ] {
        let lab = lab_with(&format!("{LAB}[system.mine.write]\nok = '{filter}'\n"));
        let ended = run(&lab, "1");
        assert_eq!(ended.code, Some(3), "{filter}: {}", ended.stderr);
        assert!(ended.stderr.contains(expected), "{filter}: {}", ended.stderr);
    }
}

#[test]
fn invalid_mapping_is_rejected_with_its_location() {
    let lab = Lab::new(&format!("{CONFIG}{LAB}[system.mine.write]\nok = '.status == '\n"));
    let ended = lab.run(&["validate"]);
    assert_eq!(ended.code, Some(2));
    assert!(
        ended.stderr.contains("experiments.toml:22:18: system.mine.write.ok: expected term, found the end"),
        "{}",
        ended.stderr
    );
}
