//! Output options with special destinations, and files that labctl must not destroy.

use std::fs;

use crate::lab::{Lab, SMALL, files};

const HISTORY: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/examples/history.csv");

#[test]
fn an_output_option_writes_to_standard_output_and_to_descriptors() {
    let lab = Lab::new(SMALL);
    fs::copy(HISTORY, lab.path("h.csv")).unwrap();
    let results = lab.run(&["check-history", "h.csv", "--export-jepsen", "file.edn"]).stdout;
    let export = lab.read("file.edn");
    for destination in ["-", "/dev/stdout"] {
        let ended = lab.run(&["check-history", "h.csv", "--export-jepsen", destination]);
        assert_eq!(ended.stdout, export, "{destination}");
        assert!(ended.stderr.contains(&results), "{}", ended.stderr);
    }
    assert!(!lab.path("-").exists());
    lab.shell("echo first >log; labctl check-history h.csv --export-jepsen /dev/fd/3 3>>log");
    assert_eq!(lab.read("log"), format!("first\n{export}"));
    assert_eq!(lab.run(&["check-history", "h.csv", "--export-jepsen", "/dev/null"]).stdout, results);
}

#[test]
fn a_figure_never_replaces_saved_data() {
    let lab = Lab::new(SMALL);
    lab.ok(&["run", "1", "--backend", "sim", "--no-report"]);
    let saved = files(&lab.path("data"));
    let ended = lab.run(&["compare", "data", "data", "--figure", "data/W1/writes.csv"]);
    assert_eq!(ended.code, Some(2), "{ended:?}");
    assert!(ended.stderr.contains("would overwrite the input data/W1"), "{}", ended.stderr);
    assert_eq!(files(&lab.path("data")), saved);
}

#[test]
fn an_edited_report_is_archived_and_survives_the_removal_of_archives() {
    let lab = Lab::new(&SMALL.replace("quorums = [1, 3]", "quorums = [1]"));
    lab.ok(&["run", "all", "--backend", "sim"]);
    let generated = lab.read("report/report.md");
    lab.edit("report/report.md", |text| text + "My conclusion.\n");
    let ended = lab.run(&["report"]);
    assert!(ended.stderr.contains("your edits are in report/aside.1/report."), "{ended:?}");
    assert_eq!(lab.read("report/report.md"), generated);
    let removal = lab.run(&["archives", "--remove", "all"]);
    assert!(removal.stderr.contains("kept report/aside.1: it contains report.md, which"), "{removal:?}");
    assert!(lab.read("report/aside.1/report.md").ends_with("My conclusion.\n"));
}

#[test]
fn a_hidden_copy_of_a_run_is_kept() {
    let lab = Lab::new(SMALL);
    let run = "labctl run 3 --backend sim --no-report";
    let ended = lab.shell(&format!("{run} && cp -R data/W3 data/.W3-backup && {run}"));
    assert_eq!(ended.code, Some(0), "{ended:?}");
    assert_eq!(files(&lab.path("data/.W3-backup")), files(&lab.path("data/W3")));
}

#[test]
fn archiving_keeps_links_and_removal_keeps_edits_inside_an_archive() {
    let lab = Lab::new(&SMALL.replace("quorums = [1, 3]", "quorums = [1]"));
    lab.ok(&["run", "1", "--backend", "sim"]);
    let first = lab.read("report/report.html");
    lab.shell("mv report/report.html hand-in.html; ln -s ../hand-in.html report/report.html");
    fs::write(lab.path("report/.labctl-x7Yz12"), "left by a killed labctl").unwrap();
    lab.ok(&["run", "1", "--backend", "sim", "--seed", "99"]);
    assert!(lab.path("report/report.html").is_symlink() && lab.read("hand-in.html") != first);
    assert!(lab.read("report/aside.1/report.html") == first && !lab.path("report/.labctl-x7Yz12").exists());

    let edited = ["report/aside.1/report.md", "data/aside.1/W1/writes.csv"];
    let originals = edited.map(|file| lab.read(file));
    for file in edited {
        lab.edit(file, |text| text + "My discussion\n");
    }
    lab.ok(&["aside", "--remove", "all"]);
    for (file, original) in edited.into_iter().zip(originals) {
        assert!(lab.read(file).ends_with("My discussion\n"));
        fs::write(lab.path(file), original).unwrap();
    }
    lab.ok(&["aside", "--remove", "all"]);
    assert!(!lab.path("report/aside.1").exists() && !lab.path("data/aside.1").exists());
}
