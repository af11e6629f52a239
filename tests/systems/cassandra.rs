//! Cassandra. Starting a cluster costs minutes of CPU time, so there is only one test per backend.

use std::process::Command;

use labctl_test_support::docker::build_image;
use labctl_test_support::lab::Lab;
use labctl_test_support::require;
use labctl_test_support::results::{column, final_values, json};

use crate::redis::assert_all_delayed;

/// A coordinator and three more replicas, with delays of 20, 40 and 500 ms.
const CONFIG: &str = r#"
schema = 1
default = "cassandra"
[experiment.cassandra]
system = "cassandra"
quorums = [1, 3]
followers = 3
backend = "process"
[experiment.cassandra.network.follower]
f1 = { delay = { kind = "constant", ms = 20 } }
f2 = { delay = { kind = "constant", ms = 40 } }
f3 = { delay = { kind = "constant", ms = 500 } }
[experiment.cassandra.workload]
writes = 30
concurrency = 3
keys = 4
"#;

#[test]
#[ignore = "needs cassandra"]
fn writes_wait_for_the_consistency_level_and_the_latest_timestamp_wins() {
    require::cassandra();
    let lab = Lab::new(CONFIG);
    // The second round (`--rounds 2`) reuses the nodes and must find them empty.
    let ended = lab.run(&["run", "all", "--rounds", "2"]);
    assert_eq!(ended.code, Some(0), "{}", ended.stderr);
    assert!(!ended.stderr.contains("were not empty"), "{}", ended.stderr);
    for (quorum, delay_ms) in [(1, 20), (3, 500)] {
        let manifest = assert_all_delayed(&lab, quorum, delay_ms, 30, 4);
        assert!(manifest["system"]["version"].as_str().is_some_and(|version| version.contains('.')), "{manifest}");
        // Each value keeps the timestamp that the client assigned.
        let dump = json(&lab, &format!("data/W{quorum}/f2.json"));
        let rows = lab.read(&format!("data/W{quorum}/writes.csv"));
        let times = column(&rows, "version");
        for (key, time) in dump["versions"].as_object().unwrap() {
            assert!(times.contains(&time.to_string()), "{key} {time}: {times:?}");
        }
    }
    // At W=1 the farthest replica is still behind at the last acknowledgement, which shows that a dump reads only one
    // node.
    let values_on = |node: &str| json(&lab, &format!("data/W1/at-last-ack/{node}.json"))["store"].clone();
    assert_eq!(values_on("f1"), values_on("leader"));
    assert_ne!(values_on("f3"), values_on("leader"));
}

#[test]
#[ignore = "needs cassandra and docker"]
fn writes_are_delayed_in_containers() {
    require::cassandra();
    require::docker();
    let name = format!("labctl-test-cassandra-{}", std::process::id());
    build_image("image-from-cassandra", &[&name]);
    let config =
        CONFIG.replace("\"process\"", "\"compose\"").replace("[1, 3]", "[1]").replace("followers = 3", "followers = 1");
    let config = config.lines().filter(|line| !line.starts_with("f2") && !line.starts_with("f3")).collect::<Vec<_>>();
    let lab = Lab::new(&format!("{}\n[system.cassandra]\nimage = \"{name}\"\n", config.join("\n")));
    lab.edit("experiments.toml", |text| text.replace("writes = 30", "writes = 120").replace("keys = 4", "keys = 120"));
    let ended = lab.run(&["run", "all", "--no-report"]);
    let _ = Command::new("docker").args(["image", "rm", &name]).output();
    assert_eq!(ended.code, Some(0), "{}", ended.stderr);
    let writes = lab.read("data/W1/writes.csv");
    assert!(column(&writes, "latency_us").iter().all(|us| us.parse::<u64>().unwrap() >= 20_000), "{writes}");
    assert_eq!(final_values(&lab, 1, "f1").len(), 120, "the dump has two pages");
}

#[test]
fn quorum_without_a_consistency_level_is_rejected() {
    let config = CONFIG.replace("quorums = [1, 3]", "quorums = [3]").replace("followers = 3", "followers = 7");
    let ended = Lab::new(&config).run(&["validate"]);
    assert_eq!(ended.code, Some(2));
    let expected = "no consistency level waits for 4 of 8 replicas; W must be one of 0, 1, 2, 4, 7, not 3";
    assert!(ended.stderr.contains(expected), "{}", ended.stderr);
}
