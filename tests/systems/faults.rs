//! Redis under node and network faults.

use labctl_test_support::lab::Lab;
use labctl_test_support::require;
use labctl_test_support::results::{column, final_values, json, render_report};

use crate::redis::lab_with;

/// Configuration that adds a fault and a write timeout of one second.
pub(crate) fn fault(fault_keys: &str) -> String {
    format!("[experiment.redis.network]\nglobal_request_timeout_s = 1\n[[experiment.redis.fault]]\n{fault_keys}\n")
}

fn with_fault(fault_keys: &str) -> Lab {
    lab_with(&fault(fault_keys))
}

/// Runs the experiment at every W without a report, and returns the output of `check-consistency`.
pub(crate) fn run_and_check(lab: &Lab) -> String {
    lab.ok(&["run", "all", "--no-report"]);
    lab.ok(&["check-consistency"])
}

/// The rows of `faults.csv`, formatted as `node kind detail`.
pub(crate) fn fault_events(lab: &Lab, quorum: u32) -> Vec<String> {
    let faults = lab.read(&format!("data/W{quorum}/faults.csv"));
    let columns = ["node", "kind", "detail"].map(|name| column(&faults, name));
    (0..columns[0].len()).map(|row| columns.each_ref().map(|column| column[row].as_str()).join(" ")).collect()
}

fn outcomes(lab: &Lab, quorum: u32) -> Vec<String> {
    column(&lab.read(&format!("data/W{quorum}/writes.csv")), "outcome")
}

/// Asserts that writes which missed the quorum record their acknowledgement count.
pub(crate) fn assert_ack_counts(lab: &Lab) {
    let writes = lab.read("data/W3/writes.csv");
    let errors = column(&writes, "error").into_iter().zip(column(&writes, "outcome"));
    let failed: Vec<String> = errors.filter(|(_, outcome)| outcome == "failed").map(|(error, _)| error).collect();
    assert!(!failed.is_empty());
    assert!(failed.iter().all(|error| error == "2 of 3 acknowledgements within 1 s"), "{failed:?}");
    let acks = column(&writes, "acks").into_iter().zip(column(&writes, "outcome"));
    assert!(acks.filter(|(_, outcome)| outcome == "failed").all(|(acks, _)| acks == "2"));
}

/// Asserts that the run waited until f3 matched the leader again.
pub(crate) fn assert_caught_up(lab: &Lab, verdicts: &str) {
    assert_eq!(json(lab, "data/W3/manifest.json")["settled"], true);
    assert_eq!(final_values(lab, 3, "f3"), final_values(lab, 3, "leader"));
    assert!(verdicts.contains("W=3  consistent: all 12 follower values match the leader"), "{verdicts}");
    let report = render_report(lab);
    assert!(report.contains("| 3 | f3 | 4 | 0 | 0 | 0 | 0 | 0 | yes |"), "{report}");
}

/// Restricts the run to W=3. Writes then wait for the failed node, so it recovers during the workload.
pub(crate) fn use_only_w3(lab: &Lab) {
    lab.edit("experiments.toml", |text| text.replace("quorums = [1, 3]", "quorums = [3]"));
}

#[test]
#[ignore = "needs redis"]
fn restarted_replica_resynchronizes() {
    require::redis();
    for (kind, detail) in [("kill", "SIGKILL"), ("stop", "SIGTERM")] {
        let lab = with_fault(&format!("kind = \"{kind}\"\nnode = \"f3\"\nat = 8\nuntil = 20"));
        use_slow_link(&lab);
        let verdicts = run_and_check(&lab);
        assert_eq!(fault_events(&lab, 3), [format!("f3 {kind} {detail}"), "f3 restart empty".to_owned()]);
        assert_ack_counts(&lab);
        assert_caught_up(&lab, &verdicts);
    }
}

#[test]
#[ignore = "needs redis"]
fn paused_or_partitioned_replica_catches_up() {
    require::redis();
    let faults = [
        ("kind = \"pause\"", ["f3 pause ", "f3 resume "]),
        ("kind = \"partition\"\nfrom = \"leader\"", ["f3 partition from leader", "f3 heal from leader"]),
        ("kind = \"partition\"\nfrom = \"all\"", ["f3 partition from all", "f3 heal from all"]),
        ("kind = \"mute\"", ["f3 mute ", "f3 heal "]),
    ];
    for (fault, expected) in faults {
        let lab = with_fault(&format!("{fault}\nnode = \"f3\"\nat = 8\nuntil = 20"));
        use_slow_link(&lab);
        let verdicts = run_and_check(&lab);
        assert_eq!(fault_events(&lab, 3), expected);
        assert_ack_counts(&lab);
        assert_caught_up(&lab, &verdicts);
    }
}

#[test]
#[ignore = "needs redis"]
fn run_settles_without_a_permanently_partitioned_replica() {
    require::redis();
    let lab = with_fault("kind = \"partition\"\nfrom = \"leader\"\nnode = \"f3\"\nat = 15");
    let verdicts = run_and_check(&lab);
    for quorum in [1, 3] {
        assert_eq!(json(&lab, &format!("data/W{quorum}/manifest.json"))["settled"], true);
        // The replica is readable and still has its old values.
        assert_ne!(final_values(&lab, quorum, "f3"), final_values(&lab, quorum, "leader"), "W = {quorum}");
        assert!(verdicts.contains(&format!("W={quorum}  divergent")), "{verdicts}");
    }
    assert_ack_counts(&lab);
    let lab = with_fault("kind = \"partition\"\nfrom = \"all\"\nnode = \"f3\"\nat = 15");
    let verdicts = run_and_check(&lab);
    for quorum in [1, 3] {
        let manifest = json(&lab, &format!("data/W{quorum}/manifest.json"));
        assert_eq!((&manifest["settled"], &manifest["absent_nodes"][0]), (&true.into(), &"f3".into()));
        assert!(verdicts.contains(&format!("W={quorum}  consistent where readable")), "{verdicts}");
        assert!(verdicts.contains("but f3 could not be read"), "{verdicts}");
    }
}

#[test]
#[ignore = "needs redis"]
fn slow_link_delays_writes_that_need_the_replica() {
    require::redis();
    let lab = lab_with("[[experiment.redis.fault]]\nkind = \"slow\"\ndelay_ms = 200\nnode = \"f3\"\nat = 0\n");
    let verdicts = run_and_check(&lab);
    assert_eq!(fault_events(&lab, 3), ["f3 slow +200 ms"]);
    for quorum in [1, 3] {
        assert!(outcomes(&lab, quorum).iter().all(|outcome| outcome == "ok"));
        assert!(
            verdicts.contains(&format!("W={quorum}  consistent: all 12 follower values match the leader")),
            "{verdicts}"
        );
    }
    let latencies = column(&lab.read("data/W3/writes.csv"), "latency_us");
    assert!(latencies.iter().all(|us| us.parse::<u64>().unwrap() >= 230_000), "{latencies:?}");
}

/// Restricts the run to W=3 and adds enough delay for the fault to take effect during the workload.
pub(crate) fn use_slow_link(lab: &Lab) {
    use_only_w3(lab);
    lab.edit("experiments.toml", |text| text.replace("ms = 30", "ms = 200"));
}

#[test]
#[ignore = "needs redis"]
fn permanent_leader_failure_gives_unknown_outcomes() {
    require::redis();
    let lab = with_fault("kind = \"kill\"\nnode = \"leader\"\nat = 12");
    use_slow_link(&lab);
    let verdicts = run_and_check(&lab);
    assert_eq!(fault_events(&lab, 3), ["leader kill SIGKILL"]);
    let outcomes = outcomes(&lab, 3);
    assert!(outcomes.iter().all(|outcome| outcome == "ok" || outcome == "unknown"), "{outcomes:?}");
    assert!(outcomes.iter().any(|outcome| outcome == "unknown"));
    assert_eq!(json(&lab, "data/W3/manifest.json")["absent_nodes"][0], "leader");
    assert!(verdicts.contains("W=3  unknown"), "{verdicts}");
}

/// Runs an experiment whose leader restarts empty, and asserts that earlier acknowledged writes are lost.
pub(crate) fn assert_replicas_wiped(lab: &Lab, fault: &str) {
    // Each key is written once. The longer timeout lets the leader restart during the workload.
    lab.edit("experiments.toml", |text| {
        text.replace("keys = 4", "keys = 30").replace("global_request_timeout_s = 1", "global_request_timeout_s = 5")
    });
    let verdicts = run_and_check(lab);
    let events = fault_events(lab, 3);
    assert!(events.len() == 2 && events[0].starts_with(fault) && events[1] == "leader restart empty", "{events:?}");
    assert_eq!(json(lab, "data/W3/manifest.json")["settled"], true);
    let leader = final_values(lab, 3, "leader");
    for follower in ["f1", "f2", "f3"] {
        assert_eq!(final_values(lab, 3, follower), leader, "{follower}");
    }
    let writes = lab.read("data/W3/writes.csv");
    let [outcomes, values] = ["outcome", "value"].map(|name| column(&writes, name));
    // The first five writes finish before write 12 starts.
    assert!(outcomes.iter().take(5).all(|outcome| outcome == "ok"), "{outcomes:?}");
    assert!(leader.values().all(|value| !values.iter().take(5).any(|old| old == value)));
    // The statement on W = 3 continues on indented lines, whose number depends on the timing of the restart.
    let (_, rest) = verdicts.split_once("\nW=3").unwrap_or_default();
    let mut statement = rest.lines().take_while(|line| line.starts_with(' '));
    assert!(statement.any(|line| line.contains("acknowledged writes were lost")), "{verdicts}");
}

#[test]
#[ignore = "needs redis"]
fn leader_that_restarts_empty_wipes_its_replicas() {
    require::redis();
    let lab = with_fault("kind = \"kill\"\nnode = \"leader\"\nat = 12\nuntil = 24");
    use_slow_link(&lab);
    assert_replicas_wiped(&lab, "leader kill SIGKILL");
}
