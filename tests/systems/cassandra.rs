//! Cassandra as local processes: minutes of processor time for each cluster, so there is one.

use std::process::Command;

use labctl_test_support::docker::build_image;
use labctl_test_support::lab::Lab;
use labctl_test_support::require;
use labctl_test_support::results::{column, json};

use crate::redis::assert_all_delayed;

/// Three replicas beside the coordinator, behind links of 20, 40 and 500 ms.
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
fn a_write_waits_for_the_replicas_of_its_level_and_the_latest_time_stays() {
    require::cassandra();
    let lab = Lab::new(CONFIG);
    // The second round uses the same nodes, and finds nothing of the first.
    let ended = lab.run(&["run", "all", "--rounds", "2"]);
    assert_eq!(ended.code, Some(0), "{}", ended.stderr);
    assert!(!ended.stderr.contains("were not empty"), "{}", ended.stderr);
    for (quorum, delay_ms) in [(1, 20), (3, 500)] {
        let manifest = assert_all_delayed(&lab, quorum, delay_ms, 30, 4);
        assert!(manifest["system"]["version"].as_str().is_some_and(|version| version.contains('.')), "{manifest}");
        // Each copy has the time of its write, which the coordinator did not change.
        let dump = json(&lab, &format!("data/W{quorum}/f2.json"));
        let rows = lab.read(&format!("data/W{quorum}/writes.csv"));
        let times = column(&rows, "version");
        for (key, time) in dump["versions"].as_object().unwrap() {
            assert!(times.contains(&time.to_string()), "{key} {time}: {times:?}");
        }
    }
    // Right after the last acknowledgement at W = 1 the farthest replica lacks what the others have: it alone was asked.
    let held = |node: &str| json(&lab, &format!("data/W1/at-last-ack/{node}.json"))["store"].clone();
    assert_eq!(held("f1"), held("leader"));
    assert_ne!(held("f3"), held("leader"));
}

#[test]
#[ignore = "needs cassandra and docker"]
fn containers_have_the_configuration_that_processes_have() {
    require::cassandra();
    require::docker();
    let name = format!("labctl-test-cassandra-{}", std::process::id());
    build_image("image-from-cassandra", &[&name]);
    let config =
        CONFIG.replace("\"process\"", "\"compose\"").replace("[1, 3]", "[1]").replace("followers = 3", "followers = 1");
    let config = config.lines().filter(|line| !line.starts_with("f2") && !line.starts_with("f3")).collect::<Vec<_>>();
    let lab = Lab::new(&format!("{}\n[system.cassandra]\nimage = \"{name}\"\n", config.join("\n")));
    let ended = lab.run(&["run", "all", "--no-report"]);
    let _ = Command::new("docker").args(["image", "rm", &name]).output();
    assert_eq!(ended.code, Some(0), "{}", ended.stderr);
    let writes = lab.read("data/W1/writes.csv");
    assert!(column(&writes, "latency_us").iter().all(|us| us.parse::<u64>().unwrap() >= 20_000), "{writes}");
}

#[test]
fn a_number_of_replicas_that_no_level_means_is_refused() {
    let config = CONFIG.replace("quorums = [1, 3]", "quorums = [3]").replace("followers = 3", "followers = 7");
    let ended = Lab::new(&config).run(&["validate"]);
    assert_eq!(ended.code, Some(2));
    let expected = "no consistency level waits for 4 of 8 replicas; W must be one of 0, 1, 2, 4, 7, not 3";
    assert!(ended.stderr.contains(expected), "{}", ended.stderr);
}
