//! `labctl check-history`, and runs whose workload has reads.

#![expect(clippy::unwrap_used, reason = "a test may panic")]

use std::fs;

use labctl_test_support::lab::Lab;
use serde_json::Value;

const HEADER: &str = "session,op,key,value,start_us,end_us,outcome\n";
const NEW_THEN_OLD: &str = "1,write,k,a,0,100,ok\n2,read,k,a,10,20,ok\n3,read,k,,30,40,ok\n";

fn lab_with(history: &str) -> Lab {
    let lab = Lab::new("");
    fs::write(lab.path("history"), history).unwrap();
    lab
}

#[test]
fn required_guarantees_decide_the_exit_code() {
    let lab = lab_with(&format!("{HEADER}{NEW_THEN_OLD}"));
    let ended = lab.run(&["check-history", "history", "--format", "json", "--timelines", "pictures"]);
    assert_eq!(ended.code, Some(1), "{}", ended.stderr);
    let result: Value = serde_json::from_str(&ended.stdout).unwrap();
    assert_eq!((&result["keys"][0]["key"], &result["keys"][0]["linearizable"]), (&"k".into(), &false.into()));
    assert_eq!(result["guarantees"][0]["counterexample"]["operations"][2]["line"], 4);
    assert!(lab.read("pictures/linearizable.svg").contains("session 3: read (absent)"));
    lab.ok(&["check-history", "history", "--require", "read-your-writes,monotonic-reads"]);
}

#[test]
fn spreadsheet_and_jepsen_files_give_the_same_verdicts() {
    let verdicts = |lab: &Lab, file| {
        let ended = lab.run(&["check-history", file]);
        ended.stdout.split_once("Counterexample").unwrap().0.to_owned()
    };
    let lab = lab_with(&format!("{HEADER}{NEW_THEN_OLD}"));
    let expected = verdicts(&lab, "history");
    let reversed: String = NEW_THEN_OLD.split_inclusive('\n').rev().collect();
    let saved = format!("\u{feff}Test 7\n{HEADER}{reversed},,,\n").replace(',', ";").replace('\n', "\r\n");
    assert_eq!(verdicts(&lab_with(&saved), "history"), expected);

    lab.run(&["check-history", "history", "--export-jepsen", "out.edn"]);
    assert_eq!(verdicts(&lab, "out.edn"), expected);
    assert_eq!(lab.run(&["check-history", "history", "--export-jepsen", "./history"]).code, Some(2));
    assert!(lab.read("history").starts_with(HEADER));
}

#[test]
fn malformed_files_exit_with_status_2() {
    for (history, message) in [
        (String::new(), "line 1: expected the CSV header"),
        (HEADER.to_owned(), "no operations"),
        (HEADER.replace("end_us,", ""), "line 1: column `end_us` is missing"),
        (format!("{HEADER}{NEW_THEN_OLD}4,read,k,a,5"), "line 5: expected 7 cells but found 5"),
        (format!("{HEADER}{NEW_THEN_OLD}4,write,k,a,5,6,ok"), "line 5: value \"a\" is written twice"),
    ] {
        let ended = lab_with(&history).run(&["check-history", "history"]);
        assert!(ended.code == Some(2) && ended.stderr.contains(message), "{message}: {}", ended.stderr);
    }
}

#[test]
fn a_violated_expectation_fails_the_run() {
    let lab = Lab::new(
        "default = 'e'\n[experiment.e]\nquorums = [1, 5]\nnetwork.order = 'version'\nclients.read_back = true\n\
        expect.guarantees = ['read-your-writes']",
    );
    for command in [&["run", "all", "--backend", "sim", "--no-report"][..], &["check-consistency"]] {
        let ended = lab.run(command);
        assert_eq!(ended.code, Some(1), "{}", ended.stderr);
        assert!(ended.stderr.contains("W = 1, R = 1: the expected guarantee read-your-writes was violated"));
        assert!(!ended.stderr.contains("W = 5, R = 1"), "{}", ended.stderr);
    }
}

#[test]
fn read_repair_is_linearizable_on_real_processes() {
    let lab = Lab::new(
        "default = 'e'\n[experiment.e]\nquorums = [3]\nworkload.keys = 1\n\
        network = { order = 'version', max_delay_ms = 60 }\n\
        clients = { read_share = 0.7, read_quorums = [3], read_repair = true }",
    );
    lab.ok(&["run", "all", "--backend", "process", "--no-report"]);
    lab.ok(&["check-history", "data/W3/history.csv"]);
    lab.ok(&["check-consistency"]);
    assert!(lab.read("data/W3/arrivals.csv").lines().count() > 501, "repairs add to the 500 replicated writes");
    assert!(!lab.read("data/W3/history.csv").contains(",fail,"));
}

#[test]
fn quorum_reads_from_an_http_node_require_a_read_version() {
    let lab = Lab::new(
        "default = 'e'\n[experiment.e]\nsystem = 'kv'\nclients = { read_back = true, read_quorums = [3] }\n\
        [system.kv]\nkind = 'http'\npreset = 'lab'\nstart.command = ['false']\nwrite.version = '.version'",
    );
    let ended = lab.run(&["run", "all", "--backend", "process"]);
    assert!(ended.code == Some(2) && ended.stderr.contains("set read.version"), "{}", ended.stderr);
}

#[test]
fn the_report_compares_documented_and_observed_guarantees() {
    let lab = Lab::new(
        "default = 'e'\n[experiment.e]\nquorums = [3]\nworkload = { writes = 60, keys = 2 }\n\
        network.order = 'version'\nclients = { read_share = 0.8, read_back = true, read_quorums = [1, 3] }",
    );
    lab.ok(&["run", "all", "--backend", "sim"]);
    let report = lab.read("report/report.md");
    for expected in [
        "| 3 | 1 | 163 | violated | 21/163 | 7/154 | 43/153 |",
        "| 3 | 3 | 170 | violated | 0/164 (documented) | 0/144 (documented) | 14/160 |",
        "Finding no violation does not prove",
        "A violation of linearizability at W = 3, R = 3",
        "### Read latency",
    ] {
        assert!(report.contains(expected), "{expected}: {report}");
    }
    for figure in ["read_quorums.png", "counterexample.png"] {
        assert!(report.contains(figure) && lab.path("report").join(figure).is_file(), "{figure}");
    }
}
