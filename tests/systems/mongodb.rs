//! MongoDB replica sets. Each takes seconds to start, so a test checks several properties of one run.

use labctl_test_support::docker::build_image;
use labctl_test_support::lab::Lab;
use labctl_test_support::require;
use labctl_test_support::results::{column, final_values, json};

use crate::compose::Image;
use crate::refusals::run_with_script;

const CONFIG: &str = r#"
default = "set"
[experiment.set]
system = "mongodb"
backend = "process"
followers = 2
quorums = [1]
reads.probe = "off"
workload = { writes = 120, keys = 120 }
network.follower.f1.delay = { kind = "constant", ms = 0 }
network.follower.f2.delay = { kind = "constant", ms = 40 }
"#;

/// The keys of the acknowledged writes that `node` lacks at the end of the run at W=1.
fn lost_keys(lab: &Lab, node: &str) -> Vec<String> {
    let (writes, stored) = (lab.read("data/W1/writes.csv"), final_values(lab, 1, node));
    let rows = column(&writes, "key").into_iter().zip(column(&writes, "outcome"));
    rows.filter(|(key, outcome)| outcome == "ok" && !stored.contains_key(key)).map(|(key, _)| key).collect()
}

#[test]
#[ignore = "needs mongodb"]
fn a_partitioned_member_serves_only_its_own_data() {
    require::command("mongod", "--version");
    let fault = r#"fault = [{ at = 0, node = "f1", kind = "partition" }]"#;
    let clients = r#"clients = { read_back = true, read_from = "single" }"#;
    let lab = Lab::new(&format!("{CONFIG}{fault}\n{clients}\n[system.mongodb]\nelection_timeout_s = 4\n"));
    let ended = lab.run_cleanly(&["run", "all", "--no-report"]);
    assert_eq!(ended.code, Some(0), "{}", ended.stderr);
    // The complete dumps exceed a cursor's first batch of 101 documents.
    assert_eq!(["leader", "f1", "f2"].map(|node| final_values(&lab, 1, node).len()), [120, 0, 120]);
    let history = lab.read("data/W1/history.csv");
    assert_eq!(column(&history, "outcome"), ["ok"; 240]);
    assert_eq!(column(&history, "value").iter().filter(|value| value.is_empty()).count(), 120, "every read misses");
    let latencies = column(&lab.read("data/W1/writes.csv"), "latency_us");
    assert!(latencies.iter().all(|us| us.parse::<u64>().unwrap() >= 40_000), "only f2 can acknowledge: {latencies:?}");
    assert_eq!(json(&lab, "data/W1/manifest.json")["settled"], true);
}

#[test]
#[ignore = "needs mongodb"]
fn writes_acknowledged_by_a_minority_are_rolled_back() {
    require::command("mongod", "--version");
    let entry = labctl_run::catalog::find(&"mongodb-rollback".parse().unwrap()).unwrap();
    let lab = Lab::new(&format!("default = \"mongodb-rollback\"\n{}\n", entry.text));
    lab.ok(&["run", "1", "--backend", "process", "--no-report"]);
    let lost = lost_keys(&lab, "leader");
    assert!(!lost.is_empty());
    for node in ["f1", "f2", "f3", "f4"] {
        assert_eq!(lost_keys(&lab, node), lost, "{node}");
    }
}

#[test]
#[ignore = "needs docker and mongodb"]
fn majority_writes_survive_a_failover_in_containers() {
    require::command("mongod", "--version");
    require::docker();
    let image = Image(format!("labctl-test-mongodb-{}", std::process::id()));
    build_image("image-from-mongodb", &[&image.0]);
    let lab = Lab::new(&format!(
        r#"{CONFIG}after_leader_death = "promote"
network.global_request_timeout_s = 60
fault = [{{ at = 20, node = "leader", kind = "kill" }}]
[system.mongodb]
w = "majority"
image = "{}"
"#,
        image.0
    ));
    lab.edit("experiments.toml", |text| text.replace("ms = 0", "ms = 40"));
    lab.ok(&["run", "all", "--backend", "compose", "--no-report"]);
    let failover = json(&lab, "data/W1/failover.json");
    assert!(failover["error"].is_null(), "{failover}");
    assert_eq!(lost_keys(&lab, failover["chosen"].as_str().unwrap()), [""; 0]);
    assert_eq!(column(&lab.read("data/W1/writes.csv"), "outcome").last().unwrap(), "ok");
}

#[test]
fn unsupported_experiments_are_rejected_before_startup() {
    for (config, quorum, expected) in [
        (CONFIG.replace("followers = 2", "followers = 7"), "1", "at most seven voting members"),
        (CONFIG.to_owned(), "3", "w: 4 exceeds the 3 members"),
        (format!("{CONFIG}[system.mongodb]\nw = \"majority\""), "2", "quorums must be [1]"),
        (format!("{CONFIG}clients = {{ read_back = true, read_level = \"linearizable\" }}"), "1", "only the primary"),
        (
            format!("{CONFIG}fault = [{{ at = 1, node = 'leader', kind = 'partition', from = 'all' }}]"),
            "1",
            "each follower",
        ),
    ] {
        let ended = Lab::new(&config).run_cleanly(&["run", quorum]);
        assert!(ended.code == Some(2) && ended.stderr.contains(expected), "{expected}: {ended:?}");
    }
}

#[test]
fn an_unusable_server_is_reported() {
    let full_disk =
        r#"[ "$1" = --version ] && exec echo db version v8.0.0; echo '{"msg":"No space left on device"}'; exit 14"#;
    for (script, code, expected) in [
        ("echo db version v4.2.1", 3, "is version 4.2.1, but labctl requires 7.0 or later"),
        ("echo hello", 3, "is not a MongoDB server"),
        (full_disk, 5, "No space left on device"),
    ] {
        let ended = run_with_script(CONFIG, "mongodb", script);
        assert!(ended.code == Some(code) && ended.stderr.contains(expected), "{expected}: {ended:?}");
    }
}
