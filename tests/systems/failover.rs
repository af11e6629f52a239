//! Failover after a permanent leader failure, on local processes.

use labctl_test_support::lab::Lab;
use labctl_test_support::require;
use labctl_test_support::results::{column, final_values, json};
use serde_json::Value;

/// Twenty writes to distinct keys. The delay of one second keeps replication in flight when the leader fails.
const CONFIG: &str = r#"
schema = 1
default = "failover"
[experiment.failover]
SYSTEM
quorums = [0, 1]
followers = 3
backend = "process"
after_leader_death = "promote"
[experiment.failover.network]
link = "ordered"
delay = { kind = "constant", ms = 1000 }
replication_timeout_s = 2
global_request_timeout_s = 4
[experiment.failover.workload]
writes = 20
concurrency = 5
keys = 20
[[experiment.failover.fault]]
at = 10
node = "leader"
kind = "kill"
"#;

fn failover(lab: &Lab, quorum: u32) -> Value {
    json(lab, &format!("data/W{quorum}/failover.json"))
}

/// The failover metrics of the run with this index.
fn metrics(lab: &Lab, run: usize) -> Value {
    json(lab, "report/summary.json")["runs"][run]["failover"].clone()
}

/// etcd gets a shorter delay, because its election timeout is ten times the delay.
pub(crate) fn etcd_lab() -> Lab {
    let lab = database_lab("etcd");
    lab.edit("experiments.toml", |text| {
        let text = text.replace("quorums = [0, 1]\nfollowers = 3", "quorums = [1, 2]").replace("ms = 1000", "ms = 200");
        text.replace("timeout_s = 4", "timeout_s = 30")
    });
    lab
}

/// Asserts for both values of W that a leader was elected, no write was lost, and the workload continued.
pub(crate) fn assert_elected(lab: &Lab) {
    for quorum in [1, 2] {
        let failover = failover(lab, quorum);
        assert_eq!((&failover["kind"], &failover["error"]), (&"election".into(), &Value::Null), "{failover}");
        assert_eq!(failover["survivors"].as_array().unwrap().len(), 2 * quorum as usize);
        let metrics = metrics(lab, quorum as usize - 1);
        assert_eq!((&metrics["lost"]["lower"], &metrics["lost"]["upper"]), (&0.into(), &0.into()), "{metrics}");
        assert!(metrics["acknowledged"].as_u64() > Some(0) && metrics["waiting"].as_u64() > Some(0), "{metrics}");
        // Members start an election only after the election timeout of two seconds.
        assert!(metrics["promoted_after_ms"].as_f64() >= Some(1_000.0), "{metrics}");
        let outcomes = column(&lab.read(&format!("data/W{quorum}/writes.csv")), "outcome");
        assert!(outcomes.iter().skip(15).all(|outcome| outcome == "ok"), "{outcomes:?}");
        let manifest = json(lab, &format!("data/W{quorum}/manifest.json"));
        assert_eq!(
            (&manifest["settled"], &manifest["absent_nodes"][0]),
            (&true.into(), &"leader".into()),
            "{manifest}"
        );
        assert_eq!(manifest["leader_changes"][0]["leader"], failover["chosen"]);
        let chosen = final_values(lab, quorum, failover["chosen"].as_str().unwrap());
        assert!(!chosen.contains_key("labctl-failover"), "{chosen:?}");
        for follower in (1..=2 * quorum).map(|number| format!("f{number}")) {
            assert_eq!(final_values(lab, quorum, &follower), chosen, "{follower}");
        }
    }
    let report = lab.both_pages();
    assert!(report.contains("the elected leader after the leader failure: 0 of "), "{report}");
}

#[test]
#[ignore = "needs etcd"]
fn etcd_election_loses_no_acknowledged_write() {
    require::etcd();
    let lab = etcd_lab();
    lab.ok(&["run", "all"]);
    assert_elected(&lab);
}

#[test]
#[ignore = "needs redis"]
fn redis_promotion_loses_writes_only_at_w0() {
    require::redis();
    let lab = database_lab("redis");
    // The promoted node has no replicas, and must accept a write despite this setting.
    lab.edit("experiments.toml", |text| format!("{text}[system.redis]\nmin_replicas_to_write = 1\n"));
    let ended = lab.run(&["run", "all"]);
    assert_eq!(ended.code, Some(0), "{}", ended.stderr);
    assert_loss_only_at_w0(&lab);
    assert_eq!(lab.run(&["check-consistency"]).code, Some(0));
    lab.edit("data/W1/failover.json", |text| text.replacen("\"died_us\": ", "\"died_us\": 9", 1));
    let checked = lab.run(&["check-consistency"]);
    assert_eq!(checked.code, Some(2));
    assert!(checked.stderr.contains("data/W1/failover.json changed"), "{}", checked.stderr);
}

/// f1 is partitioned before the leader restarts. Its offset in the old log exceeds those of f2 and f3 in the new log.
/// On a busy machine, the restart can take several seconds. f2 and f3 must still join the new log before the last kill.
const STARTED_TWICE: &str = r#"
schema = 1
default = "twice"
[experiment.twice]
system = "redis"
quorums = [1]
followers = 3
backend = "process"
after_leader_death = "promote"
[experiment.twice.network]
delay = { kind = "constant", ms = 0 }
[experiment.twice.workload]
writes = 2000
keys = 2000
pacing = "open"
rate_per_s = 100
[[experiment.twice.fault]]
at = "10s"
node = "f1"
kind = "partition"
from = "leader"
[[experiment.twice.fault]]
at = "10.2s"
until = "10.4s"
node = "leader"
kind = "kill"
[[experiment.twice.fault]]
at = "17s"
node = "leader"
kind = "kill"
[system.redis]
appendonly = true
appendfsync = "always"
"#;

#[test]
#[ignore = "needs redis"]
fn redis_replica_with_an_obsolete_log_is_not_promoted() {
    require::redis();
    let lab = Lab::new(STARTED_TWICE);
    lab.ok(&["run", "all"]);
    let failover = failover(&lab, 1);
    let position = |index: usize| failover["survivors"][index]["position"].as_u64();
    assert!(position(0) > position(1) && position(1) > Some(1), "{failover}");
    assert_ne!(failover["chosen"], "f1");
    let metrics = metrics(&lab, 0);
    assert_eq!((&metrics["lost"]["upper"], &metrics["none_lost_from"]), (&0.into(), &1.into()), "{metrics}");
}

#[test]
#[ignore = "needs postgres"]
fn postgres_promotion_loses_writes_only_at_w0() {
    require::postgres();
    let lab = database_lab("postgres");
    let ended = lab.run_cleanly(&["run", "all"]);
    assert_eq!(ended.code, Some(0), "{}", ended.stderr);
    assert_loss_only_at_w0(&lab);
}

/// Databases have no replication timeout.
pub(crate) fn database_lab(system: &str) -> Lab {
    let config = CONFIG.replace("SYSTEM", &format!("system = \"{system}\""));
    Lab::new(&config.replace("replication_timeout_s = 2\n", ""))
}

/// Asserts that a follower was promoted at both values of W and that writes were lost only at W=0.
pub(crate) fn assert_loss_only_at_w0(lab: &Lab) {
    for quorum in [0, 1] {
        let failover = failover(lab, quorum);
        assert_eq!((&failover["kind"], &failover["error"]), (&"promotion".into(), &Value::Null), "{failover}");
        let times = ["died_us", "promoted_us", "first_ack_us"].map(|name| failover[name].as_i64().unwrap());
        assert!(times.is_sorted(), "{failover}");
        assert_eq!(failover["survivors"].as_array().unwrap().len(), 3);
        let chosen = failover["chosen"].as_str().unwrap();
        let kept = final_values(lab, quorum, chosen);
        assert!(!kept.contains_key("labctl-failover"), "{kept:?}");
        assert_eq!(serde_json::to_value(&kept).unwrap(), failover["held"]["store"]);
        let metrics = metrics(lab, quorum as usize);
        let acknowledged = column(&lab.read(&format!("data/W{quorum}/writes.csv")), "outcome");
        let acknowledged = acknowledged.iter().filter(|outcome| *outcome == "ok").count();
        assert_eq!(metrics["acknowledged"], acknowledged);
        let lost = metrics["lost_writes"].as_array().unwrap().len();
        assert_eq!((&metrics["lost"]["lower"], &metrics["lost"]["upper"]), (&lost.into(), &lost.into()));
        if quorum == 0 {
            // No write had reached a follower when the leader failed.
            assert!(lost > 0 && kept.is_empty(), "{lost} lost, {kept:?}");
        } else {
            assert!(lost == 0 && acknowledged > 0 && metrics["waiting"].as_u64() > Some(0), "{metrics}");
        }
        assert!(metrics["leaderless_ms"].as_f64() >= metrics["promoted_after_ms"].as_f64());
    }
    let report = lab.both_pages();
    assert!(report.contains("the promoted follower after the leader failure: "), "{report}");
    assert!(report.contains("at W = 0 and 0 of "), "{report}");
}

#[test]
#[ignore = "slow: runs in real time"]
fn labnode_failover_reads_the_most_up_to_date_follower() {
    let lab = labnode_lab();
    lab.ok(&["run", "all"]);
    assert_read_back(&lab);
}

pub(crate) fn labnode_lab() -> Lab {
    Lab::new(&CONFIG.replace("SYSTEM\n", ""))
}

/// Asserts that the most up-to-date follower was read at both values of W and lacks acknowledged writes only at W=0.
pub(crate) fn assert_read_back(lab: &Lab) {
    for quorum in [0, 1] {
        let failover = failover(lab, quorum);
        assert_eq!((&failover["kind"], &failover["error"]), (&"read_back".into(), &Value::Null), "{failover}");
        assert!(failover["promoted_us"].is_null() && failover["first_ack_us"].is_null());
        let metrics = metrics(lab, quorum as usize);
        // On ordered links, the follower with the newest write also has all earlier writes.
        let lost = metrics["lost"]["lower"].as_u64().unwrap();
        assert_eq!(lost > 0, quorum == 0, "{metrics}");
    }
    assert!(lab.both_pages().contains("loses no acknowledged write if W is at least 1"));
}
