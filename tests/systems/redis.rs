//! Redis: `redis-server` as local processes.

use labctl_test_support::lab::Lab;
use labctl_test_support::require;
use labctl_test_support::results::{column, final_values, json};
use serde_json::Value;

/// Three replicas with delays of 10, 20 and 30 ms.
pub(crate) const CONFIG: &str = r#"
schema = 1
default = "redis"
[experiment.redis]
system = "redis"
quorums = [1, 3]
followers = 3
backend = "process"
[experiment.redis.network.follower]
f1 = { delay = { kind = "constant", ms = 10 } }
f2 = { delay = { kind = "constant", ms = 20 } }
f3 = { delay = { kind = "constant", ms = 30 } }
[experiment.redis.workload]
writes = 30
concurrency = 5
keys = 4
"#;

/// A test directory whose configuration has `more` appended to [`CONFIG`].
pub(crate) fn lab_with(more: &str) -> Lab {
    Lab::new(&format!("{CONFIG}{more}"))
}

/// Asserts that every write succeeded and took at least `delay_ms`, and that all three followers converged. Returns the
/// manifest.
pub(crate) fn assert_all_delayed(lab: &Lab, quorum: u32, delay_ms: u64, writes: usize, keys: usize) -> Value {
    let rows = lab.read(&format!("data/W{quorum}/writes.csv"));
    assert_eq!(column(&rows, "outcome"), vec!["ok"; writes]);
    for latency_us in column(&rows, "latency_us") {
        assert!(latency_us.parse::<u64>().unwrap() >= delay_ms * 1_000, "W = {quorum}: {latency_us}");
    }
    let leader = final_values(lab, quorum, "leader");
    assert_eq!(leader.len(), keys);
    for follower in ["f1", "f2", "f3"] {
        assert_eq!(final_values(lab, quorum, follower), leader, "W = {quorum}, {follower}");
    }
    let manifest = json(lab, &format!("data/W{quorum}/manifest.json"));
    assert_eq!(manifest["settled"], true);
    manifest
}

#[test]
#[ignore = "needs redis"]
fn a_probe_writes_reads_and_dumps() {
    require::redis();
    // The probe reads the first follower that has the write. Only W = N ensures that f1 has it.
    let probed = Lab::new(CONFIG).run(&["probe", "redis", "--quorum", "3"]);
    assert_eq!(probed.code, Some(0), "{}{}", probed.stdout, probed.stderr);
    for part in
        ["leader: write", "leader: read", "leader: dump", "f1: read", "all responses match the system's configuration"]
    {
        assert!(probed.stdout.contains(part), "{part}: {}", probed.stdout);
    }
}

#[test]
#[ignore = "needs redis"]
fn latency_is_at_least_the_delay_of_the_awaited_replica() {
    require::redis();
    let lab = Lab::new(CONFIG);
    let ended = lab.run(&["run", "all", "--no-report"]);
    assert_eq!(ended.code, Some(0), "{}", ended.stderr);
    for (quorum, delay_ms) in [(1, 10), (3, 30)] {
        let manifest = assert_all_delayed(&lab, quorum, delay_ms, 30, 4);
        let version = manifest["system"]["version"].as_str().unwrap();
        assert!(version.starts_with("Redis ") || version.starts_with("Valkey "), "{version}");
        let info = lab.read(&format!("data/W{quorum}/logs/leader-info.log"));
        assert!(info.contains("ip=f2,") && info.contains("master_repl_offset:"), "{info}");
        assert!(!lab.path(&format!("data/W{quorum}/replication.csv")).exists());
    }
    assert_eq!(lab.run(&["check-consistency"]).code, Some(0));
}

#[test]
#[ignore = "needs redis"]
fn idle_connections_to_a_killed_leader_fail_no_write() {
    require::redis();
    // An open loop opens many connections in advance.
    let lab = Lab::new(
        r#"
default = "restart"
[experiment.restart]
system = "redis"
backend = "process"
followers = 1
quorums = [0]
network = { delay = { kind = "constant", ms = 1 }, global_request_timeout_s = 30 }
workload = { writes = 20, keys = 10, pacing = "open", rate_per_s = 10, arrivals = "constant" }
fault = [{ at = "150ms", until = "500ms", node = "leader", kind = "kill" }]
"#,
    );
    lab.ok(&["run", "all", "--no-report"]);
    let rows = lab.read("data/W0/writes.csv");
    // A write that is in flight during the kill may have any outcome.
    let restarted_us: u64 = column(&lab.read("data/W0/faults.csv"), "ended_us").last().unwrap().parse().unwrap();
    for (start_us, outcome) in column(&rows, "start_us").iter().zip(column(&rows, "outcome")) {
        assert!(outcome == "ok" || start_us.parse::<u64>().unwrap() < restarted_us, "{rows}");
    }
}

#[test]
fn independent_links_and_version_order_are_rejected() {
    let network = "[experiment.redis.network]\nlink = \"independent\"\norder = \"version\"\n";
    let lab = Lab::new(
        &CONFIG
            .replace("[experiment.redis.network.follower]", &format!("{network}[experiment.redis.network.follower]")),
    );
    let ended = lab.run(&["validate"]);
    assert_eq!(ended.code, Some(2));
    assert!(ended.stderr.contains("10:8: experiment.redis.network.link"), "{}", ended.stderr);
    assert!(ended.stderr.contains("11:9: experiment.redis.network.order"), "{}", ended.stderr);
}
