//! Grading of nodes that `start.dockerfile` runs as local processes.

use std::fs;

use labctl_test_support::lab::Lab;

use crate::conformance::{CONFIG, assert_grades, conformance, points_for};

#[test]
fn a_failed_start_gives_a_grade_with_a_command_but_none_with_a_dockerfile() {
    let command = r#"start.command = ["python3", "node.py", "{port}"]"#;
    for (start, expected) in [("start.command = ['false']", "fails"), ("start.dockerfile = 'Dockerfile'", "not judged")]
    {
        let lab = Lab::new(&(CONFIG.replace(command, start) + &points_for("unknown-key")));
        fs::create_dir_all(lab.path("class/anna")).unwrap();
        fs::write(lab.path("class/anna/Dockerfile"), "FROM python:3.11\nCMD [\"false\"]").unwrap();
        conformance(&lab, "--class class --only unknown-key --write gradebook=grades.csv");
        assert_grades(&lab, &[&format!("anna,{expected},")]);
    }
}

#[test]
fn a_node_that_starts_from_a_dockerfile_does_not_write_to_the_submission() {
    let lab = Lab::new(&CONFIG.replace(r#"command = ["python3", "node.py", "{port}"]"#, "dockerfile = 'Dockerfile'"));
    fs::write(lab.path("Dockerfile"), "FROM a\nCMD touch store.db; echo files: *; exit 1").unwrap();
    let ended = conformance(&lab, "--only unknown-key");
    assert!(ended.stdout.contains("files: Dockerfile") && !lab.path("store.db").exists(), "{ended:?}");
    assert!(ended.stdout.contains("in_place"), "{ended:?}");
}
