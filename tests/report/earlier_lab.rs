//! A report names its code, and says what an edit changed.

use std::fs;

use labctl_core::data::{GitFacts, IntegrationTest, Points, RunData, SavedGrade, TestOutcome};
use labctl_core::model::{Fingerprint, NodeVersion, Project, ReplicationOrder};
use labctl_metrics::{AnalyzedRuns, BeforeAfter, lab_sample, sample_of};
use labctl_report::{Presentation, Rendered};

use crate::altered::{analyzed, format};
use crate::causes::{add_test, assert_states, own_node, render};
use crate::markdown::section;

fn lab(order: ReplicationOrder, outcome: TestOutcome) -> Vec<RunData> {
    let mut runs = own_node(order);
    add_test(&mut runs, IntegrationTest::NotLate, outcome);
    runs
}

fn grade(earned: u32) -> Option<SavedGrade> {
    Some(SavedGrade { score: Some(Points { earned, possible: 100 }), checks: Vec::new(), notes: Vec::new() })
}

fn compare(labs: [(&[RunData], Option<SavedGrade>); 2], notes: &str) -> Rendered {
    let [before, after] = labs.each_ref().map(|(runs, grade)| {
        lab_sample(&analyzed(runs).runs, runs.iter().map(sample_of).collect(), grade.as_ref()).unwrap()
    });
    let [_, (runs, grade)] = labs;
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("report-notes.md"), notes).unwrap();
    fs::write(folder.path().join("shot.gif"), "GIF89a").unwrap();
    let mut presentation = Presentation::default();
    presentation.notes = presentation.read_notes(folder.path()).unwrap();
    format(AnalyzedRuns { before: BeforeAfter::new(&before, &after), grade, ..analyzed(runs) }, &presentation).unwrap()
}

#[test]
fn the_report_and_the_notes_have_the_results_of_both_labs() {
    let before = lab(ReplicationOrder::Arrival, TestOutcome::Failed);
    let after = lab(ReplicationOrder::Version, TestOutcome::Passed);
    let notes =
        "## Summary\n\nFrom {{ before.grade }} to {{ grade }}, with {{ before.W1.diverged }}.\n\n![Mine](shot.gif)";
    let rendered = compare([(&before, grade(80)), (&after, grade(100))], notes);
    let text = &rendered.markdown;
    let rows = ["| 80 of 100 | 100 of 100 |", "passed | 0 of 1 | 1 of 1 |", "only W followers | FAILED | passed |"];
    assert_states(section(text, "Before and after"), &rows, &[]);
    let change = "the grade went from 80 of 100 to 100 of 100 points, 1 of 1 integration tests passed instead of 0 of 1, \
                  divergent values fell from ";
    assert_states(section(text, "Conclusions"), &[change], &[]);
    let diverged = analyzed(&before).runs[0].summary.diverged.unwrap();
    assert_states(text, &[&format!("From 80 to 100, with {diverged}."), "Figure 2. Mine"], &[]);

    let pages = [&rendered.html, &rendered.details_html];
    let captions = pages.iter().flat_map(|page| page.split("<strong>Figure ").skip(1));
    let numbers: Vec<usize> = captions.map(|rest| rest.split('.').next().unwrap().parse().unwrap()).collect();
    assert_eq!(numbers, Vec::from_iter(1..=numbers.len()));
}

#[test]
fn a_missing_result_is_no_change() {
    let after = lab(ReplicationOrder::Version, TestOutcome::Passed);
    let rendered = compare([(&own_node(ReplicationOrder::Version), None), (&after, grade(100))], "{{ before.grade }}");
    let text = &rendered.markdown;
    assert_states(section(text, "Before and after"), &["| no score | 100 of 100 |", "| no results | 1 of 1 |"], &[]);
    let change =
        "- Compared with the earlier lab, still no value diverged, and mean latency did not change beyond chance.\n";
    assert_states(section(text, "Conclusions"), &[change], &[]);
    assert!(rendered.notes_warnings[0].contains("is shown as n/a"));
}

#[test]
fn the_last_section_has_the_recorded_commit_and_fingerprint() {
    let mut runs = own_node(ReplicationOrder::Version);
    runs.iter_mut().for_each(|run| run.manifest.git = None);
    assert_states(&render(&runs, None), &[], &["Git commit", "fingerprint"]);
    let fingerprint = Fingerprint::new([("node.py".to_owned(), "1".to_owned())].into());
    for (run, commit) in runs.iter_mut().zip(["a1", "a1", "b2"]) {
        run.manifest.git = Some(GitFacts { commit: commit.to_owned(), dirty: commit == "b2" });
        let version = NodeVersion { fingerprint: Some(fingerprint.clone()), revisions: None };
        run.manifest.project = Some(Project { version, ..Project::default() });
    }
    let expected = ["Git commits `a1` and `b2`, with uncommitted changes.", fingerprint.sha256()];
    assert_states(section(&render(&runs, None), "Files and reproduction"), &expected, &[]);
}
