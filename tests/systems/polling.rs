//! Tests how labctl measures staleness by reading the followers repeatedly (polling). One test uses followers that
//! fail, forward or delay reads, and the other uses a store that is an append-only log.

use std::collections::BTreeSet;
use std::fs;

use labctl_test_support::lab::Lab;
use labctl_test_support::require;
use labctl_test_support::results::{column, json};
use serde_json::Value;

use crate::http::NODE;
use crate::shapes::measured;

/// Three followers, and one write per key. A forwarded read is detected only if it ends within the link delay, so the
/// delay is far longer than a read takes on a busy machine.
const CONFIG: &str = r#"
schema = 1
default = "mine"
[experiment.mine]
system = "mine"
quorums = [1]
followers = 3
backend = "process"
[experiment.mine.network]
delay = { kind = "constant", ms = 2000 }
[experiment.mine.workload]
writes = 6
concurrency = 3
keys = 6
[experiment.mine.reads]
probe_ms = 50
[system.mine]
kind = "http"
preset = "lab"
delays = "proxies"
settle_quiet_s = 1
start = { command = ["python3", "node.py", "{port}"] }
[system.mine.environment]
NAME = "{name}"
"#;

/// On a read, f1 returns an error, f2 forwards the request to the leader, and f3 takes 200 ms.
const MISLEADING_READ_HANDLER: &str = r#"
        name = os.environ["NAME"]
        if name == "f1":
            return self.answer(500, {"error": "no"})
        if name == "f2":
            leader = "http://127.0.0.1:" + open("leader-port").read() + self.path
            try:
                return self.answer(200, json.load(urllib.request.urlopen(leader, timeout=5)))
            except urllib.error.HTTPError as error:
                return self.answer(error.code, {"error": "no such key"})
        key = self.path.removeprefix("/kv/")
        found = (200, {"value": store[key]}) if key in store else (404, {"error": "no such key"})
        if name == "f3":
            time.sleep(0.2)
        return self.answer(*found)
"#;

#[test]
#[ignore = "needs python"]
fn misleading_followers_are_detected_or_widen_the_bounds() {
    require::python();
    let lab = Lab::new(CONFIG);
    let read_handler = "        key = self.path.removeprefix(\"/kv/\")\n";
    let leader = "if role == \"leader\":\n    open(\"leader-port\", \"w\").write(str(port))\n";
    let node = NODE.replacen(read_handler, MISLEADING_READ_HANDLER, 1).replacen(
        "if bad == \"slow\":",
        &format!("{leader}if bad == \"slow\":"),
        1,
    );
    // The nodes' copies of the project share the target of a link that leaves it.
    let port_file = tempfile::NamedTempFile::new().unwrap();
    std::os::unix::fs::symlink(port_file.path(), lab.path("leader-port")).unwrap();
    fs::write(lab.path("node.py"), node).unwrap();
    let result = lab.run(&["run", "1"]);
    assert_eq!(result.code, Some(0), "{}", result.stderr);
    let summary: Value = json(&lab, "report/summary.json");
    let polling = &summary["runs"][0]["outside"];
    let early: Vec<&str> =
        polling["early"].as_array().into_iter().flatten().map(|entry| entry["follower"].as_str().unwrap()).collect();
    assert_eq!(early, ["f2"], "{polling}");
    // A write that is visible in less than the constant delay cannot have been replicated.
    assert_eq!((&polling["early"][0]["link_ms"], &polling["early"][0]["chance"]), (&2000.0.into(), &0.0.into()));
    assert!(polling["failed_reads"].as_u64().unwrap() > 0);
    // Only f3's responses are used, and they take 200 ms.
    assert_eq!((&polling["copies"], &polling["resolved"], &polling["hidden"]), (&18.into(), &6.into(), &0.into()));
    assert!(polling["median_width_ms"].as_f64().unwrap() >= 200.0, "{polling}");
    let lag = &summary["runs"][0]["lag"];
    assert_eq!(lag["never_everywhere"], serde_json::json!({ "lower": 0, "upper": 6 }), "{lag}");
    let report = lab.read("report/report.md");
    let warning = "At W = 1, f2 returned new values sooner than its link delay allows, so it may be forwarding reads to the leader.";
    assert!(report.contains(warning), "{report}");
}

#[test]
#[ignore = "needs python"]
fn polling_sees_every_log_entry_on_every_follower() {
    let example = measured("12-append-log");
    for quorum in 1..=3 {
        let reads = example.read(&format!("data/W{quorum}/reads.csv"));
        let (nodes, writes) = (column(&reads, "node"), column(&reads, "write"));
        for follower in ["f1", "f2", "f3"] {
            let node_reads = nodes.iter().zip(&writes).filter(|(node, write)| *node == follower && !write.is_empty());
            let seen: BTreeSet<&String> = node_reads.map(|(_, write)| write).collect();
            assert_eq!(seen.len(), 20, "W = {quorum}, {follower}");
        }
    }
    let summary: Value = serde_json::from_str(&example.read("report/summary.json")).unwrap();
    for run in summary["runs"].as_array().unwrap() {
        let polling = &run["outside"];
        assert_eq!((&polling["resolved"], &polling["copies"]), (&60.into(), &60.into()), "{polling}");
        assert_eq!(run["durability"]["overwritten_copies"], 0);
    }
}
