//! Injected faults hit the configured node at the configured time, and appear in the saved data and the report.

use crate::broken::{self, Row};
use crate::lab::{Ended, Lab};

/// Declares two tests per scenario. Bounds that depend on timing are asserted in virtual time only.
macro_rules! on_both_backends {
    ($($scenario:ident),* $(,)?) => {$(
        mod $scenario {
            #[test]
            fn simulated() {
                super::$scenario("sim");
            }

            #[test]
            #[ignore = "slow: runs in real time"]
            fn on_processes() {
                super::$scenario("process");
            }
        }
    )*};
}

on_both_backends!(
    killed_follower_restarts_empty,
    killed_leader_leaves_unknown_outcomes,
    paused_follower_causes_timeouts,
    partitioned_follower_is_still_dumped,
    mute_follower_applies_writes_without_acknowledging,
    partition_shorter_than_the_timeout_loses_nothing,
    isolated_node_is_not_dumped,
    isolated_leader_responds_only_after_healing,
    slow_follower_misses_the_timeout,
    fault_scheduled_after_the_workload_is_reported,
);

/// Raises the timeouts so that a busy machine cannot trigger them.
fn use_long_timeouts(lab: &Lab) {
    lab.edit("experiments.toml", |text| {
        text.replace("timeout_s = 0.5", "timeout_s = 5").replace("timeout_s = 1.0", "timeout_s = 10")
    });
}

/// Sixty writes with delays of up to 100 ms, and these faults.
fn lab(backend: &str, quorums: &str, faults: &[&str]) -> Lab {
    let faults: String = faults.iter().map(|fault| format!("[[experiment.broken.fault]]\n{fault}\n")).collect();
    Lab::new(&broken::config(backend, quorums, 60, 1.0, &faults))
}

fn rows(lab: &Lab, file: &str) -> Vec<Row> {
    broken::rows(&lab.read(file))
}

/// Counts the rows that have all of these column values.
fn count(rows: &[Row], values: &[(&str, &str)]) -> usize {
    rows.iter().filter(|row| values.iter().all(|(column, value)| row[*column] == *value)).count()
}

/// The recorded fault events, formatted as `kind node`.
fn fault_events(lab: &Lab, run: &str) -> Vec<String> {
    broken::fault_events(&rows(lab, &format!("{run}/faults.csv")))
}

/// Runs the experiment. Rendering is slow, so only the second tier renders and checks a report per scenario.
fn run(lab: &Lab, backend: &str) -> String {
    if backend == "sim" {
        return lab.ok(&["run", "all", "--no-report"]);
    }
    let stdout = lab.ok(&["run", "all"]);
    check_report(lab);
    stdout
}

/// Asserts that all numbers in the report are finite and that the saved data reproduce it.
fn check_report(lab: &Lab) {
    for file in ["report/report.md", "report/report.html", "report/summary.csv", "report/summary.json"] {
        let text = lab.read(file);
        assert!(!text.contains("NaN") && !text.contains("inf,"), "{file}");
    }
    lab.ok(&["report", "--report", "again"]);
    assert_eq!(lab.read("report/report.md"), lab.read("again/report.md").replace("again/", "report/"));
}

/// In the first tier, because binding a port again differs between platforms, and only that tier runs on macOS.
#[test]
fn restarted_process_listens_on_its_former_port() {
    let fault = "[[experiment.broken.fault]]\nat = 2\nnode = \"f3\"\nkind = \"kill\"\nuntil = 4\n";
    let lab = Lab::new(&broken::config("process", "[1]", 30, 1.0, fault));
    use_long_timeouts(&lab);
    lab.ok(&["run", "1", "--no-report"]);
    assert_eq!(fault_events(&lab, "data/W1"), ["kill f3", "restart f3"]);
    assert!(lab.path("data/W1/f3.json").is_file());
}

fn killed_follower_restarts_empty(backend: &str) {
    let lab = lab(backend, "[1, 3]", &["at = 20\nnode = \"f3\"\nkind = \"kill\"\nuntil = 40"]);
    use_long_timeouts(&lab);
    run(&lab, backend);
    assert_eq!(fault_events(&lab, "data/W3"), ["kill f3", "restart f3"]);
    let times = rows(&lab, "data/W3/faults.csv");
    let at = |row: usize, column: &str| times[row][column].parse::<i64>().unwrap();
    let write = |number: usize| rows(&lab, "data/W3/writes.csv")[number]["start_us"].parse::<i64>().unwrap();
    assert!(write(20) <= at(0, "begun_us") && at(0, "begun_us") <= at(0, "ended_us"));
    assert!(at(0, "ended_us") <= at(1, "begun_us") && write(40) <= at(1, "begun_us"));

    // W=3 is unreachable while one of three followers is down, so writes fail without waiting for the timeout.
    let writes = rows(&lab, "data/W3/writes.csv");
    let failed = count(&writes, &[("outcome", "failed"), ("http_status", "503")]);
    let expected = if backend == "sim" { 10..=25 } else { 1..=59 };
    assert!(expected.contains(&failed), "{failed} failed");
    assert_eq!(count(&writes, &[("outcome", "ok")]) + failed, 60);
    assert_eq!(count(&rows(&lab, "data/W3/replication.csv"), &[("outcome", "timeout")]), 0);
    if backend == "sim" {
        for write in writes.iter().filter(|write| write["outcome"] == "failed") {
            assert!(write["latency_us"].parse::<u64>().unwrap() < 450_000, "{write:?}");
        }
    }
    // W=1 is unaffected.
    assert_eq!(count(&rows(&lab, "data/W1/writes.csv"), &[("outcome", "ok")]), 60);
    let messages = rows(&lab, "data/W1/replication.csv");
    assert!(count(&messages, &[("follower", "f3"), ("outcome", "failed")]) > 0);
    assert_eq!(count(&messages, &[("follower", "f1"), ("outcome", "acked")]), 60);
    // The arrivals before the kill were lost with the follower's trace.
    let arrivals = count(&rows(&lab, "data/W1/arrivals.csv"), &[("follower", "f3")]);
    assert!(arrivals < if backend == "sim" { 45 } else { 60 }, "{arrivals}");
    if backend == "process" {
        let log = lab.read("data/W1/logs/f3.log");
        assert_eq!(log.matches("listens on").count(), 2, "{log}");
    }
}

fn killed_leader_leaves_unknown_outcomes(backend: &str) {
    let lab = lab(backend, "[2]", &["at = 30\nnode = \"leader\"\nkind = \"kill\""]);
    use_long_timeouts(&lab);
    let printed = run(&lab, backend);
    let writes = rows(&lab, "data/W2/writes.csv");
    assert_eq!(count(&writes, &[("outcome", "failed")]), 0, "{printed}");
    let unknown = count(&writes, &[("outcome", "unknown"), ("http_status", "")]);
    let expected = if backend == "sim" { 30..=35 } else { 1..=59 };
    assert!(expected.contains(&unknown), "{unknown} without an answer");
    let manifest: serde_json::Value = serde_json::from_str(&lab.read("data/W2/manifest.json")).unwrap();
    assert_eq!(manifest["absent_nodes"], serde_json::json!(["leader"]));
    assert_eq!(manifest["settled"], false);
    assert!(!lab.path("data/W2/leader.json").exists() && lab.path("data/W2/f3.json").exists());
    // The leader's trace is lost, but the followers' traces remain.
    assert_eq!(rows(&lab, "data/W2/replication.csv").len(), 0);
    assert!(rows(&lab, "data/W2/arrivals.csv").len() > 60);
    let checked = lab.run(&["check-consistency"]);
    assert_eq!(checked.code, Some(0), "{}", checked.stderr);
    assert!(checked.stdout.contains("unknown"), "{}", checked.stdout);
}

fn paused_follower_causes_timeouts(backend: &str) {
    let lab = lab(backend, "[3]", &["at = 20\nnode = \"f1\"\nkind = \"pause\"\nuntil = \"2.5s\""]);
    run(&lab, backend);
    assert_eq!(fault_events(&lab, "data/W3"), ["pause f1", "resume f1"]);
    // The leader cannot detect a pause, so writes that need the follower wait for the timeout.
    let writes = rows(&lab, "data/W3/writes.csv");
    let slow = writes.iter().filter(|write| write["outcome"] == "failed");
    let latencies: Vec<u64> = slow.map(|write| write["latency_us"].parse().unwrap()).collect();
    assert!(!latencies.is_empty() && latencies.iter().all(|latency| *latency > 450_000), "{latencies:?}");
    assert!(count(&rows(&lab, "data/W3/replication.csv"), &[("follower", "f1"), ("outcome", "timeout")]) > 0);
    if backend == "process" {
        assert_eq!(lab.read("data/W3/logs/f1.log").matches("listens on").count(), 1);
    }
}

fn partitioned_follower_is_still_dumped(backend: &str) {
    let lab = lab(backend, "[1]", &["at = 20\nnode = \"f2\"\nkind = \"partition\""]);
    run(&lab, backend);
    assert_eq!(fault_events(&lab, "data/W1"), ["partition f2"]);
    let messages = rows(&lab, "data/W1/replication.csv");
    let f2: Vec<_> = messages.into_iter().filter(|row| row["follower"] == "f2").collect();
    // A partition causes timeouts instead of connection errors.
    let lost: Vec<&String> = f2.iter().filter(|row| row["outcome"] != "acked").map(|row| &row["version"]).collect();
    assert_eq!(count(&f2, &[("outcome", "timeout")]), lost.len());
    let expected = if backend == "sim" { 30..=50 } else { 1..=59 };
    assert!(expected.contains(&lost.len()), "{lost:?}");
    // Messages that timed out never arrive later. Some arrived before the partition and lost only their
    // acknowledgement.
    let cut_us: i64 = rows(&lab, "data/W1/faults.csv")[0]["ended_us"].parse().unwrap();
    let arrivals = rows(&lab, "data/W1/arrivals.csv");
    let margin_us = if backend == "sim" { 0 } else { 200_000 };
    let late = |row: &&Row| row["at_us"].parse::<i64>().unwrap() > cut_us + margin_us;
    let got = arrivals.iter().filter(late).filter(|row| row["follower"] == "f2" && lost.contains(&&row["version"]));
    assert_eq!(got.count(), 0);
    assert!(lab.path("data/W1/f2.json").exists());
    if backend == "process" {
        assert!(lab.path("data/W1/logs/link-f2.log").exists());
    }
}

fn mute_follower_applies_writes_without_acknowledging(backend: &str) {
    let lab = lab(backend, "[3]", &["at = 20\nnode = \"f2\"\nkind = \"mute\"\nuntil = 50"]);

    run(&lab, backend);
    assert_eq!(fault_events(&lab, "data/W3"), ["mute f2", "heal f2"]);
    // A write fails without the acknowledgement, although the follower stored it.
    let messages = rows(&lab, "data/W3/replication.csv");
    let timeouts = count(&messages, &[("follower", "f2"), ("outcome", "timeout")]);
    let expected = if backend == "sim" { 15..=45 } else { 1..=59 };
    assert!(expected.contains(&timeouts), "{timeouts}");
    assert_eq!(count(&rows(&lab, "data/W3/arrivals.csv"), &[("follower", "f2")]), 60);
    let writes = rows(&lab, "data/W3/writes.csv");
    let failed = count(&writes, &[("outcome", "failed")]);
    assert_eq!((failed, count(&writes, &[("outcome", "ok")])), (timeouts, 60 - timeouts));
}

fn partition_shorter_than_the_timeout_loses_nothing(backend: &str) {
    let lab = lab(backend, "[1]", &["at = 20\nnode = \"f2\"\nkind = \"partition\"\nuntil = 24"]);
    use_long_timeouts(&lab);
    run(&lab, backend);
    assert_eq!(fault_events(&lab, "data/W1"), ["partition f2", "heal f2"]);
    assert_eq!(count(&rows(&lab, "data/W1/replication.csv"), &[("outcome", "acked")]), 180);
}

fn isolated_node_is_not_dumped(backend: &str) {
    let lab = lab(
        backend,
        "[1]",
        &[
            "at = 10\nnode = \"f2\"\nkind = \"partition\"\nfrom = \"all\"",
            "at = 20\nnode = \"f1\"\nkind = \"partition\"\nfrom = \"all\"\nuntil = 40",
        ],
    );
    run(&lab, backend);
    assert_eq!(fault_events(&lab, "data/W1"), ["partition f2", "partition f1", "heal f1"]);
    assert!(lab.path("data/W1/at-last-ack/f1.json").exists());
    assert!(!lab.path("data/W1/f2.json").exists() && !lab.path("data/W1/at-last-ack/f2.json").exists());
}

fn isolated_leader_responds_only_after_healing(backend: &str) {
    let lab =
        lab(backend, "[1]", &["at = 30\nnode = \"leader\"\nkind = \"partition\"\nfrom = \"all\"\nuntil = \"1.5s\""]);
    run(&lab, backend);
    let times = rows(&lab, "data/W1/faults.csv");
    let (cut, healed): (u64, u64) = (times[0]["ended_us"].parse().unwrap(), times[1]["begun_us"].parse().unwrap());
    let writes = rows(&lab, "data/W1/writes.csv");
    let answered = writes.iter().map(|row| {
        let (start, latency): (u64, u64) = (row["start_us"].parse().unwrap(), row["latency_us"].parse().unwrap());
        start + latency
    });
    // A response may already have been in transit when the partition began.
    let margin_us = if backend == "sim" { 5_000 } else { 500_000 };
    let meanwhile = answered.filter(|at| (cut + margin_us..healed).contains(at)).count();
    assert_eq!((meanwhile, writes.len()), (0, 60));
    assert!(lab.path("data/W1/leader.json").exists());
}

fn slow_follower_misses_the_timeout(backend: &str) {
    let lab = lab(backend, "[1]", &["at = 0\nnode = \"f3\"\nkind = \"slow\"\ndelay_ms = 450"]);
    run(&lab, backend);
    let times = rows(&lab, "data/W1/faults.csv");
    if backend == "process" {
        assert!(times[0]["begun_us"].parse::<i64>().unwrap() < 0, "before the first write: {times:?}");
    }
    let messages: Vec<_> =
        rows(&lab, "data/W1/replication.csv").into_iter().filter(|row| row["follower"] == "f3").collect();
    for message in &messages {
        let delay_us: u64 = message["delay_us"].parse().unwrap();
        // The timeout is 500 ms. Delays close to it may have either outcome.
        if backend == "sim" && delay_us > 55_000 {
            assert_eq!(message["outcome"], "timeout", "{message:?}");
        }
        if message["outcome"] == "acked" {
            let time = |column: &str| message[column].parse::<i64>().unwrap();
            assert!(time("acked_us") - time("sent_us") >= 450_000, "{message:?}");
        }
    }
    assert!(count(&messages, &[("outcome", "acked")]) > 0, "{messages:?}");
    assert!(count(&messages, &[("outcome", "timeout")]) > 0, "{messages:?}");
}

fn fault_scheduled_after_the_workload_is_reported(backend: &str) {
    let lab = lab(backend, "[1]", &["at = \"60s\"\nnode = \"f1\"\nkind = \"kill\""]);

    let ended: Ended = lab.run(&["run", "all"]);
    assert_eq!(ended.code, Some(0), "{}", ended.stderr);
    assert!(ended.stdout.contains("the workload finished before `kill f1 at 60s`"), "{}", ended.stdout);
    assert!(!lab.path("data/W1/faults.csv").exists());
    let report = lab.both_pages();
    assert!(
        report.contains("Planned faults: kill f1 at 60s; the workload finished before any of them took effect."),
        "{report}"
    );
    assert!(report.contains("At W = 1, the workload finished before `kill f1 at 60s`"), "{report}");
}

#[test]
fn dry_run_lists_the_fault_and_simulation_applies_it() {
    let lab = lab("process", "[1]", &["at = 5\nnode = \"f1\"\nkind = \"kill\""]);
    assert!(lab.ok(&["run", "all", "--dry-run"]).contains("kill f1 at write 5"));
    lab.ok(&["run", "all", "--backend", "sim"]);
    assert_eq!(fault_events(&lab, "data/W1"), ["kill f1"]);
    assert!(count(&rows(&lab, "data/W1/replication.csv"), &[("follower", "f1"), ("outcome", "failed")]) >= 50);
    check_report(&lab);
}
