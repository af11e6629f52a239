//! `labctl run all --grade`.

use std::net::TcpListener;

use labctl_test_support::lab::{Lab, copy, files};

use crate::conformance::{CONFIG, json, submit};
use crate::discovery::repository;
use crate::python_node::build_base_image;

fn lab(mode: &str) -> Lab {
    let config =
        CONFIG.replace("followers = 3\nquorums = [1, 2, 3]", "followers = 2\nquorums = [1]\nworkload.writes = 10");
    let lab = Lab::new(&format!("{config}dump.by = 'reads'"));
    submit(&lab, "", mode);
    lab
}

#[test]
#[ignore = "needs python"]
fn the_grade_stays_with_the_runs_of_its_code() {
    // No integration test writes to a follower, so the exit code is that of the grade.
    let lab = lab("any-role");
    let printed = lab.exits_with(1, &["run", "all", "--grade"]);
    assert!(printed.contains("6 of 6 passed"), "{printed}");
    assert!(printed.contains("\npassed: read-after-write, ") && printed.contains("\none-leader: failed"), "{printed}");
    let score = &json(&lab, "data/grade.json")["score"];
    let report = lab.read("report/report.md");
    assert!(score["earned"] != 100 && report.contains(&format!("{} of 100 points", score["earned"])), "{report}");
    assert!(
        report.contains("| `one-leader` | A follower rejects or forwards client writes | FAILED | 0 of "),
        "{report}"
    );
    assert!(["`read-after-write`", "Sent: ", "Hint: "].iter().all(|text| !report.contains(text)), "{report}");
    let details = lab.read("report/details.md");
    assert!(details.contains("| `read-after-write` |") && details.contains("`one-leader`: FAILED. Sent: a write of "));
    assert!(!lab.read("data/grade.json").contains("\"/"));

    let other = Lab::new(&lab.read("experiments.toml"));
    copy(&lab.path("data"), &other.path("data"));
    other.ok(&["report"]);
    assert!(files(&other.path("report")) == files(&lab.path("report")), "the reports differ");

    lab.ok(&["run", "1"]);
    assert!(lab.read("report/report.md").contains(" of 100 points"));

    lab.edit("node.py", |text| text + "# edited\n");
    lab.ok(&["run", "1"]);
    assert!(lab.path("data/aside.2/grade.json").exists() && !lab.path("data/grade.json").exists());
    lab.shell("cp data/aside.2/grade.json data");
    lab.ok(&["report"]);
    assert!(!lab.read("report/report.md").contains("Grade"));
    lab.ok(&["report", "--before", "data/aside.2"]);
    assert!(lab.read("report/report.md").contains(&format!("| {} of 100 | no score |", score["earned"])));
}

#[test]
#[ignore = "needs python"]
fn an_edit_stops_the_grade_and_the_tests_beside_it() {
    let lab = lab("sound");
    // The leader stands in for a user who saves the file. It connects to its followers only once all nodes have started.
    let editor = format!(
        "import os, sys
def edit(event, _):
    if event == 'socket.connect' and os.path.exists({:?}):
        print('# edited', file=open({:?}, 'a'))
sys.addaudithook(edit)",
        lab.path("data/W1"),
        lab.path("node.py")
    );
    lab.edit("node.py", |text| format!("{editor}\n{text}"));
    let ended = lab.run(&["run", "all", "--grade", "--no-report"]);
    assert!(ended.code == Some(2) && ended.stderr.contains("stopped, because `node.py` changed"), "{ended:?}");
    assert!(ended.stderr.contains("grading experiment kv"), "{ended:?}");
    let saved = ["W1", "integration-tests.json", "grade.json"].map(|name| lab.path("data").join(name).exists());
    assert_eq!(saved, [true, false, false]);
}

#[test]
#[ignore = "needs python"]
fn a_port_that_the_tests_hold_costs_no_points() {
    let lab = lab("one-port");
    let port = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().port();
    lab.edit("experiments.toml", |text| format!("{text}\nenvironment.METRICS_PORT = '{port}'\n"));
    let printed = lab.ok(&["run", "all", "--grade", "--no-report"]);
    assert!(printed.contains("6 of 6 passed") && printed.contains("100 of 100 points"), "{printed}");
}

#[test]
#[ignore = "needs docker and python"]
fn discovered_nodes_are_graded_without_a_configuration() {
    build_base_image();
    let lab = repository("");
    let ended = lab.run(&["run", "all", "--grade", "--writes", "10"]);
    let saved = json(&lab, "data/grade.json");
    let score = format!("{} of 100 points", saved["score"]["earned"]);
    let report = lab.read("report/report.md");
    assert!(ended.stdout.contains(&score) && report.contains(&score), "{ended:?}");
    assert_eq!(ended.code, Some(i32::from(saved["score"]["earned"] != 100)), "{ended:?}");
    lab.ok(&["report"]);
    assert_eq!(lab.read("report/report.md"), report);
}
