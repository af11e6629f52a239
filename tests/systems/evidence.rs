//! Results for third-party nodes must follow only from the responses that labctl observed.

use std::fs;
use std::time::{Duration, Instant};

use labctl_test_support::lab::{Ended, Lab};
use labctl_test_support::require;
use labctl_test_support::results::{column, final_values, json};
use labctl_test_support::servers::free_port;

use crate::http::NODE;

/// Two followers with the lab's interface and short delays.
const CONFIG: &str = r#"
schema = 1
default = "mine"
[experiment.mine]
system = "mine"
quorums = [1]
followers = 2
backend = "process"
[experiment.mine.network]
max_delay_ms = 20
[experiment.mine.workload]
writes = 20
concurrency = 2
keys = 20
[system.mine]
kind = "http"
preset = "lab"
delays = "proxies"
[system.mine.start]
command = ["python3", "node.py", "{port}"]
start_limit_s = 60
[system.mine.environment]
"#;

/// `bad` selects how `node.py` misbehaves.
fn lab(bad: &str, more: &str) -> Lab {
    require::python();
    let lab = Lab::new(&format!("{CONFIG}BAD = \"{bad}\"\n{more}"));
    fs::write(lab.path("node.py"), NODE).unwrap();
    lab
}

fn run(lab: &Lab, code: i32) -> Ended {
    let ended = lab.run(&["run", "1"]);
    assert_eq!(ended.code, Some(code), "{}{}", ended.stdout, ended.stderr);
    ended
}

#[test]
#[ignore = "needs python"]
fn values_from_an_earlier_run_are_ignored() {
    let lab = lab("", "FILE = \"{name}.json\"\n");
    lab.edit("experiments.toml", |text| text.replace("start_limit_s", "in_place = true\nstart_limit_s"));
    let first = run(&lab, 0);
    assert!(first.stdout.contains("  0 of 40 values divergent"), "{}", first.stdout);
    assert!(!first.stderr.contains("not empty"), "{}", first.stderr);
    assert!(!first.stderr.contains("leader's log"), "{}", first.stderr);
    let fault = "[[experiment.mine.fault]]\nat = 0\nnode = \"f2\"\nkind = \"partition\"\n";
    lab.edit("experiments.toml", |text| format!("{text}{fault}"));
    // f2 receives no writes, but still has all keys from the first run.
    let second = run(&lab, 0);
    assert!(second.stdout.contains("  20 of 40 values divergent"), "{}", second.stdout);
    let expected = "W = 1: the nodes were not empty before the first write (entries: leader 20, f1 20, f2 20); those entries are ignored";
    assert!(second.stderr.contains(expected), "{}", second.stderr);
    let manifest = json(&lab, "data/W1/manifest.json");
    let token = manifest["run_token"].as_str().unwrap();
    assert!(final_values(&lab, 1, "leader").values().all(|value| value.ends_with(token)));
    assert_eq!((final_values(&lab, 1, "f2").len(), manifest["held_before"]["f2"].as_u64()), (0, Some(20)));
}

#[test]
#[ignore = "needs python"]
fn run_waits_for_retried_replication() {
    let lab = lab("retries", "");
    let ended = run(&lab, 0);
    assert!(ended.stdout.contains("  0 of 40 values divergent"), "{}", ended.stdout);
}

#[test]
#[ignore = "needs python"]
fn run_without_a_successful_write_reports_the_first_error() {
    let lab = lab("refuses", "");
    let ended = run(&lab, 1);
    let reason = "status 501: <b>no 'PUT' here</b>";
    let line = format!("W=1  none of 20 writes succeeded; first error: {reason}\n");
    assert!(ended.stdout.starts_with(&line), "{}", ended.stdout);
    assert!(ended.stderr.contains("`labctl probe mine` shows one write"), "{}", ended.stderr);
    assert!(ended.stderr.contains("; the leader's log is in data/W1/logs/leader.log\n"), "{}", ended.stderr);
    assert!(lab.path("data/W1/logs/leader.log").is_file());
    let report = lab.read("report/report.md");
    let first = report.lines().find(|line| line.starts_with("> ")).unwrap();
    assert!(
        first.starts_with("> **Warning:** At W = 1 none of 20 writes succeeded.") && first.contains(reason),
        "{first}"
    );
    assert!(lab.read("report/report.html").contains("&lt;b&gt;no"));
}

#[test]
#[ignore = "needs python"]
fn unreadable_followers_are_not_treated_as_empty() {
    let lab = lab("unread", "[system.mine.dump]\nby = \"reads\"\n");
    let ended = run(&lab, 0);
    assert!(ended.stderr.contains("W = 1: the leader has the written data, but no follower"), "{}", ended.stderr);
    assert!(ended.stdout.contains("  no follower returned any key: values not compared"), "{}", ended.stdout);
    let summary = json(&lab, "report/summary.json");
    assert_eq!(summary["runs"][0]["consistency"]["verdict"], "unknown");
    assert_eq!(summary["runs"][0]["manifest"]["unreadable"]["f1"], "nothing_shown");
    assert_eq!(summary["diagnoses"], serde_json::json!([]), "{}", summary["diagnoses"]);
    assert!(!column(&lab.read("data/W1/reads.csv"), "outcome").iter().any(|outcome| outcome == "absent"));
    let probed = lab.run(&["probe", "mine"]);
    assert!(
        probed.code == Some(2) && probed.stdout.contains("that followers serve the read path"),
        "{}",
        probed.stdout
    );
}

#[test]
#[ignore = "needs python"]
fn pollers_back_off_from_slow_nodes() {
    let lab = lab("", "");
    let slow = "    def do_GET(self):\n        time.sleep(0.01)\n";
    lab.edit("node.py", |text| text.replacen("    def do_GET(self):\n", slow, 1));
    run(&lab, 0);
    // Without backoff, the pollers would send hundreds of requests per second.
    let reading = &json(&lab, "data/W1/manifest.json")["reading"];
    let requests = reading["requests"].as_u64().unwrap();
    assert!(
        (1..=200).contains(&requests) && reading["answering_us"].as_u64().unwrap() > 10_000 * requests,
        "{reading}"
    );
}

#[test]
#[ignore = "needs python"]
fn startup_timeout_shows_the_output_or_the_actual_address() {
    let silent = lab("silent", "");
    silent.edit("experiments.toml", |text| text.replace("start_limit_s = 60", "start_limit_s = 5"));
    let ended = run(&silent, 3);
    assert!(ended.stderr.contains("\n    waiting for the database\n"), "{}", ended.stderr);
    silent.edit("experiments.toml", |text| text.replace("BAD = \"silent\"", "BAD = \"\"\nHOST = \"::1\""));
    let ended = run(&silent, 3);
    assert!(ended.stderr.contains(" within 5 s, but on [::1]:"), "{}", ended.stderr);
    assert!(ended.stderr.contains("(no output; many programs buffer"), "{}", ended.stderr);
}

#[test]
#[ignore = "needs python"]
fn localhost_also_resolves_to_ipv6() {
    require::python();
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("node.py"), NODE).unwrap();
    let start = |role: &str, followers: &str| {
        let port = free_port();
        let mut node = std::process::Command::new("python3");
        node.args(["node.py", &port.to_string()]).current_dir(folder.path());
        let node = node.envs([("ROLE", role), ("FOLLOWERS", followers), ("WRITE_QUORUM", "1"), ("HOST", "::1")]);
        let node = KillOnDrop(node.spawn().unwrap());
        let deadline = Instant::now() + Duration::from_secs(20);
        while std::net::TcpStream::connect(("::1", port)).is_err() {
            assert!(Instant::now() < deadline, "{role} does not listen");
            std::thread::sleep(Duration::from_millis(20));
        }
        (node, port)
    };
    let (_follower, follower_port) = start("follower", "");
    let (_leader, leader_port) = start("leader", &format!("http://[::1]:{follower_port}"));
    let urls = format!(
        "urls = {{ leader = \"http://localhost:{leader_port}\", followers = [\"localhost:{follower_port}\"] }}\n"
    );
    let config =
        CONFIG.replace("followers = 2\nbackend = \"process\"", "followers = 1").replace("delays = \"proxies\"\n", "");
    let config = config.replace("command = [\"python3\", \"node.py\", \"{port}\"]\nstart_limit_s = 60\n", &urls);
    let lab = Lab::new(&config.replace("[system.mine.environment]\n", ""));
    assert!(run(&lab, 0).stdout.contains("W=1  20 ok"));
}

/// A child process that is killed on drop.
struct KillOnDrop(std::process::Child);

impl Drop for KillOnDrop {
    fn drop(&mut self) {
        self.0.kill().unwrap();
        self.0.wait().unwrap();
    }
}
