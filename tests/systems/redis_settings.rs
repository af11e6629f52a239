//! Redis settings that affect durability and availability.

use labctl_test_support::lab::Lab;
use labctl_test_support::require;
use labctl_test_support::results::{column, final_values, json, render_report};

use crate::faults::{fault, fault_events, run_and_check, use_slow_link};
use crate::redis::{CONFIG, lab_with};

/// An experiment at W=3 with a slow link, a fault and server settings. Each key is written once.
fn with_settings(fault_keys: &str, settings: &str) -> Lab {
    let lab = lab_with(&format!("{}[system.redis]\n{settings}\n", fault(fault_keys)));
    use_slow_link(&lab);
    lab.edit("experiments.toml", |text| {
        text.replace("keys = 4", "keys = 30").replace("global_request_timeout_s = 1", "global_request_timeout_s = 5")
    });
    lab
}

#[test]
#[ignore = "needs redis"]
fn appendonly_leader_keeps_its_writes_across_a_restart() {
    require::redis();
    let lab = with_settings("kind = \"kill\"\nnode = \"leader\"\nat = 12\nuntil = 24", "appendonly = true");
    let verdicts = run_and_check(&lab);
    assert_eq!(fault_events(&lab, 3), ["leader kill SIGKILL", "leader restart with its data"]);
    assert_eq!(json(&lab, "data/W3/manifest.json")["system"]["capabilities"]["restart"], "durable");
    let writes = lab.read("data/W3/writes.csv");
    let leader = final_values(&lab, 3, "leader");
    let acknowledged = column(&writes, "outcome").into_iter().zip(column(&writes, "value"));
    for (_, value) in acknowledged.filter(|(outcome, _)| outcome == "ok") {
        assert!(leader.values().any(|kept| *kept == value), "{value}");
    }
    for follower in ["f1", "f2", "f3"] {
        assert_eq!(final_values(&lab, 3, follower), leader, "{follower}");
    }
    assert!(!verdicts.contains("writes were lost"), "{verdicts}");
    let report = render_report(&lab);
    assert!(report.contains("With `appendonly yes` and `appendfsync everysec`"), "{report}");
}

#[test]
#[ignore = "needs redis"]
fn a_leader_with_too_few_replicas_refuses_writes() {
    require::redis();
    let lab = with_settings("kind = \"kill\"\nnode = \"f3\"\nat = 12", "min_replicas_to_write = 3");
    run_and_check(&lab);
    let writes = lab.read("data/W3/writes.csv");
    let outcomes = column(&writes, "outcome");
    assert_eq!(outcomes[0], "ok");
    assert_eq!(outcomes[29], "failed");
    assert!(writes.contains("NOREPLICAS"), "{writes}");
    assert!(latencies_us(&writes)[29] < 5_000_000, "the refusal waited for the timeout of WAIT: {writes}");
}

#[test]
#[ignore = "needs redis"]
fn an_accepted_write_without_a_quorum_waits_for_the_timeout() {
    require::redis();
    let lab = with_settings("kind = \"kill\"\nnode = \"f3\"\nat = 0", "");
    lab.ok(&["run", "3", "--writes", "2", "--concurrency", "2", "--no-report"]);
    let writes = lab.read("data/W3/writes.csv");
    assert_eq!(column(&writes, "acks"), ["2", "2"], "{writes}");
    assert!(latencies_us(&writes).iter().all(|latency_us| *latency_us >= 4_990_000), "{writes}");
}

fn latencies_us(writes: &str) -> Vec<u64> {
    column(writes, "latency_us").iter().map(|latency| latency.parse().unwrap()).collect()
}

#[test]
fn invalid_settings_are_rejected() {
    let lab = Lab::new(&format!(
        "{CONFIG}[system.redis]\nappendonly = \"yes\"\nappendfsync = \"never\"\nmin_replicas_to_write = -1\n"
    ));
    let ended = lab.run(&["validate"]);
    assert_eq!(ended.code, Some(2));
    for expected in [
        "appendonly must be true or false",
        "appendfsync must be one of \"always\", \"everysec\" or \"no\"",
        "min_replicas_to_write must be",
    ] {
        assert!(ended.stderr.contains(expected), "{}", ended.stderr);
    }
    let lab = Lab::new(&format!("{CONFIG}[system.redis]\nappendfsync = \"always\"\n"));
    let ended = lab.run(&["validate"]);
    let expected = "system.redis.appendfsync applies only to the append-only file; set appendonly = true";
    assert!(ended.code == Some(2) && ended.stderr.contains(expected), "{}", ended.stderr);
}
