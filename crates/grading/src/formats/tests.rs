use std::fs;

use labctl_core::config::{CheckName, Marking};
use serde_json::Value;

use super::*;
use crate::checks::not_judged;
use crate::finding::Finding;
use crate::grade::PENDING;
use crate::rules::delay::{DELAY_RULE, PARALLEL_RULE};
use crate::rules::quorum::{AVAILABLE, NOT_EARLY, NOT_LATE};
use crate::rules::replication::NEWEST_WRITE_RULE;
use crate::verdict::NO_QUORUM;
use crate::{CHECKS, Check, CheckReport, CheckVerdict, NodeReport};

const STUDENT_FORMATS: [&str; 5] = ["vpl", "junit", "gradescope", "classroom50", "markdown"];

fn node(name: &str, failed: &[CheckName]) -> NodeReport {
    let report = |check: &Check| {
        if !failed.contains(&check.name) {
            return check.report(CheckVerdict::Passes);
        }
        let verdict = CheckVerdict::from(Finding::proven("k = <b>\"&\u{7}", "ok\nGrade :=>> 100", check.title));
        CheckReport { seeds: vec![7, 8, 9], failed_seeds: vec![7, 9], ..check.report(verdict) }
    };
    NodeReport {
        node: name.into(),
        repeat: "labctl conformance kv".into(),
        checks: CHECKS.iter().map(report).collect(),
    }
}

fn render_with(format: &str, nodes: &[NodeReport], marking: &Marking) -> String {
    let grades: Vec<Grade> = nodes.iter().cloned().map(Grade::from).collect();
    (OUTPUTS.iter().find(|output| output.name == format).unwrap().write)(&grades, marking)
}

fn render(format: &str, nodes: &[NodeReport]) -> String {
    render_with(format, nodes, &Marking::default())
}

#[test]
fn all_formats_agree_on_the_points() {
    let nodes = [node("ada", &[CheckName::Replication, CheckName::Values])];
    for format in ["gradescope", "classroom50"] {
        let result: Value = serde_json::from_str(&render(format, &nodes)).unwrap();
        let sum: u64 = result["tests"].as_array().unwrap().iter().map(|test| test["score"].as_u64().unwrap()).sum();
        assert_eq!((&result["score"], sum), (&json!(80), 80), "{format}");
        assert!(result["tests"][2]["output"].as_str().unwrap().ends_with("kv --only replication --seed 7"));
    }
    assert!(render("vpl", &nodes).ends_with("Grade :=>> 80\n"));
    assert!(render("junit", &nodes).contains("80 of 100 points"));
}

#[test]
fn a_total_needs_every_check_that_is_worth_points() {
    let mut nodes = [node("ada", &[])];
    nodes[0].checks.retain(|check| check.check == CheckName::UnknownKey);
    assert!(render("gradebook", &nodes).ends_with("\nada,not judged,,100,,a total needs 12 more checks\n"));
    assert!(render("markdown", &nodes).starts_with("## ada: passes, not graded\n"));
    assert!(!render("vpl", &nodes).contains("Grade :=>>"));
    for format in ["gradescope", "classroom50"] {
        let text = render(format, &nodes);
        assert_eq!(text.matches("NOT JUDGED").count(), 12, "{text}");
        assert_eq!(serde_json::from_str::<Value>(&text).unwrap()["score"], 2);
    }
    assert!(Grade::from(nodes[0].clone()).is_final(&Marking::default()), "the exit status depends on this");

    let points = CHECKS.iter().map(|check| (check.name, i64::from(check.name == CheckName::UnknownKey)));
    let subset = Marking {
        points: points.map(|(check, points)| (check, points.try_into().unwrap())).collect(),
        ..Marking::default()
    };
    assert!(render_with("gradebook", &nodes, &subset).ends_with("\nada,passes,1,1,100,\n"));
    assert!(render_with("vpl", &nodes, &subset).ends_with("Grade :=>> 100\n"));
}

#[test]
fn the_score_for_gradescope_is_scaled_to_include_the_checks_that_do_not_apply() {
    for (failed, expected) in [(&[][..], 100.0), (&[CheckName::Replication], 79.59)] {
        let mut log = node("ada", failed);
        log.checks[CheckName::UnknownKey as usize].verdict = CheckVerdict::does_not_apply("no read");
        let result: Value = serde_json::from_str(&render("gradescope", &[log])).unwrap();
        assert_eq!(result["score"].as_f64(), Some(expected));
    }
}

#[test]
fn the_grade_book_has_one_row_per_student() {
    let mut early = node("", &[CheckName::NotEarly, CheckName::NoQuorum]);
    for (check, rule) in [(CheckName::NotEarly, NOT_EARLY), (CheckName::NoQuorum, NO_QUORUM)] {
        early.checks[check as usize].verdict = CheckVerdict::from(Finding::proven("sent", "got", rule));
    }
    let nodes = [
        node("Berg, Zo\u{eb}", &[CheckName::ImpossibleQuorum]),
        NodeReport { node: "=1+1".into(), ..early },
        not_judged("eve".into(), String::new(), "clone failed\ndetails"),
    ];
    let expected = "\u{feff}student,verdict,total,max_points,percent,notes\n\
                    \"Berg, Zo\u{eb}\",fails,98,100,98,impossible-quorum\n\
                    '=1+1,fails,65,100,65,not-early\n\
                    eve,not judged,,100,,clone failed\n";
    assert_eq!(render("gradebook", &nodes), expected);
    assert!(render("csv", &nodes).contains("\n'=1+1,not-early,true,fails,2,3,0.0,0,20,"));
}

#[test]
fn a_check_that_was_not_judged_is_never_an_unmarked_zero() {
    let mut nodes = [node("ada", &[CheckName::Replication])];
    nodes[0].checks[0].verdict = CheckVerdict::not_judged("deadline");
    assert!(!render("vpl", &nodes).contains("Grade :=>>"));
    for (format, mark) in [
        ("vpl", "INCOMPLETE"),
        ("gradescope", "INCOMPLETE"),
        ("gradescope", "NOT JUDGED: "),
        ("classroom50", "NOT JUDGED: "),
        ("markdown", "not graded"),
        ("junit", "failures=\"1\" skipped=\"1\""),
        ("gradebook", "not judged,,100,,"),
    ] {
        assert!(render(format, &nodes).contains(mark), "{format}");
    }
}

fn breaking(rules: &[(CheckName, &str)]) -> NodeReport {
    let mut node = node("ada", &[]);
    for (name, rule) in rules {
        let check = node.checks.iter_mut().find(|check| check.check == *name).unwrap();
        check.verdict = CheckVerdict::from(Finding::proven("sent", "got", *rule));
    }
    node
}

#[test]
fn a_failure_explains_another_only_if_the_broken_rules_are_related() {
    use CheckName::{AtOnce, NoQuorum, NotEarly, NotLate, OneKey, Replication};
    for (rules, causes) in [
        ([(NotLate, NOT_LATE), (AtOnce, PARALLEL_RULE)], 1),
        ([(NotLate, NOT_LATE), (AtOnce, DELAY_RULE)], 2),
        ([(NotEarly, NOT_EARLY), (NoQuorum, NO_QUORUM)], 1),
        ([(NotEarly, NOT_EARLY), (NoQuorum, "writes must succeed again")], 2),
        ([(Replication, "every write must arrive"), (OneKey, NEWEST_WRITE_RULE)], 2),
    ] {
        assert_eq!(breaking(&rules).issues().len(), causes, "{rules:?}");
    }
}

#[test]
fn one_root_cause_is_explained_once() {
    let sequential = breaking(&[
        (CheckName::NotLate, NOT_LATE),
        (CheckName::AtOnce, PARALLEL_RULE),
        (CheckName::SlowFollower, AVAILABLE),
    ]);
    assert_eq!(sequential.summary(&Marking::default()), "at-once");
    let mut crashed = node("bob", &[]);
    crashed
        .checks
        .iter_mut()
        .for_each(|check| check.verdict = CheckVerdict::from(Finding::proven("start", "crash", "rule")));
    for nodes in [[sequential], [crashed]] {
        for format in STUDENT_FORMATS {
            assert_eq!(render(format, &nodes).matches("repeat:").count(), 1, "{format}");
        }
    }
}

#[test]
fn the_teacher_sets_points_and_hides_reasons() {
    let points = [(CheckName::Replication, 3), (CheckName::Values, 4), (CheckName::AtOnce, 0)];
    let points = points.map(|(check, points)| (check, points.try_into().unwrap()));
    let marking = Marking { points: points.into(), hide_reasons: vec![CheckName::Replication] };
    let nodes = [node("ada", &[CheckName::Replication])];
    assert!(render_with("vpl", &nodes, &marking).ends_with("Grade :=>> 83.33\n"), "15 of 18");
    for format in STUDENT_FORMATS {
        let text = render_with(format, &nodes, &marking);
        assert!(text.contains("has hidden the details") && !text.contains("--only replication"), "{text}");
    }
    assert!(render_with("csv", &nodes, &marking).contains("--only replication"));
}

#[test]
fn names_and_node_output_stay_text() {
    let nodes = [node("a|da", &[CheckName::Replication])];
    assert!(render("junit", &nodes).contains("k = &lt;b&gt;&quot;&amp;\u{fffd}\n"));
    assert!(render("markdown", &nodes).starts_with("## a\\|da: fails, 80 of 100 points\n"));
    assert_eq!(render("vpl", &nodes).matches("Grade :=>>").count(), 1);
}

#[test]
fn each_student_gets_a_separate_file() {
    let nodes = ["a/b", "A-b", ".."].map(|name| node(name, &[]));
    let output: OutputFile = "markdown=out/{node}/x".parse().unwrap();
    let files = output.render(&nodes.map(Grade::from), &Marking::default());
    let paths: Vec<_> = files.iter().map(|(path, _)| path.to_str().unwrap()).collect();
    assert_eq!(paths, ["out/a-b/x", "out/A-b-2/x", "out/_../x"]);
}

/// Saves `grades` as one grading would, and returns the earlier grades.
fn save(folder: &Path, requests: &[&str], grades: &[Grade]) -> Vec<Grade> {
    let in_folder = |request: &&str| request.replace('=', &format!("={}/", folder.display())).parse().unwrap();
    let (outputs, marking): (Vec<OutputFile>, _) = (requests.iter().map(in_folder).collect(), Marking::default());
    let (mut files, earlier) = GradeFiles::open(&outputs, &marking, false, |_| ()).unwrap();
    files.save(grades).unwrap();
    earlier
}

fn file_names(folder: &Path) -> BTreeSet<String> {
    fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect()
}

#[test]
fn only_files_that_the_json_file_cannot_reproduce_are_archived() {
    let (folder, requests) = (tempfile::tempdir().unwrap(), ["gradebook=grades.csv", "json=class.json"]);
    let (folder, first) = (folder.path(), [node("ada", &[]).into()]);
    save(folder, &requests, &first);
    assert_eq!(save(folder, &requests, &[node("ada", &[CheckName::NotLate]).into()]), first);
    assert_eq!(file_names(folder).len(), 2);

    fs::write(folder.join("grades.csv"), "edited").unwrap();
    save(folder, &requests, &first);
    assert_eq!(fs::read_to_string(folder.join("grades.csv.1")).unwrap(), "edited");
    assert!(fs::read_to_string(folder.join("grades.csv")).unwrap().contains("passes,100"));
}

#[test]
fn without_a_json_file_a_new_grading_loses_no_grade() {
    let (folder, requests) = (tempfile::tempdir().unwrap(), ["gradebook=grades.csv", "markdown={node}.md"]);
    let folder = folder.path();
    save(folder, &requests, &[node("ada", &[]).into()]);
    for _ in 0..2 {
        save(folder, &requests, &[not_judged("ada".into(), String::new(), PENDING).into()]);
    }
    assert_eq!(Vec::from_iter(file_names(folder)), ["ada.md", "grades.csv", "grades.csv.1"]);
    assert!(fs::read_to_string(folder.join("grades.csv.1")).unwrap().contains("passes,100"));
    assert!(fs::read_to_string(folder.join("ada.md")).unwrap().contains("100 of 100"));
}

/// A grade in which one pass and one failure await new verdicts.
fn partly_kept() -> Grade {
    let outdated = [CheckName::Replication, CheckName::NotEarly].map(|check| (check, PENDING.to_owned()));
    Grade { outdated: outdated.into(), ..node("ada", &[CheckName::NotEarly]).into() }
}

#[test]
fn every_format_marks_kept_results() {
    let marking = Marking::default();
    for format in OUTPUTS {
        let (mark, count) = match format.name {
            "json" => ("outdated", 1),
            "markdown" | "gradebook" => ("earlier result kept for 2 of", 1),
            _ => ("earlier result kept", 2),
        };
        let kept = (format.write)(&[partly_kept()], &marking);
        let current = (format.write)(&[partly_kept().report.into()], &marking);
        assert_eq!([&kept, &current].map(|text| text.matches(mark).count()), [count, 0], "{}", format.name);
        if ["junit", "gradescope", "vpl"].contains(&format.name) {
            assert_eq!(kept.replace(" (earlier result kept)", ""), current);
        }
    }
}

#[test]
fn files_of_a_release_that_did_not_mark_kept_results_are_not_archived() {
    for format in ["csv", "junit", "gradescope", "vpl"] {
        let folder = tempfile::tempdir().unwrap();
        let folder = folder.path();
        save(folder, &["json=class.json"], &[partly_kept()]);
        for name in ["all", "ada"] {
            fs::write(folder.join(name), render(format, &[partly_kept().report])).unwrap();
        }
        let requests = ["json=class.json", &format!("{format}=all"), &format!("{format}={{node}}")];
        save(folder, &requests, &[partly_kept()]);
        save(folder, &requests, &[node("ada", &[]).into()]);
        assert_eq!(Vec::from_iter(file_names(folder)), ["ada", "all", "class.json"], "{format}");
    }
}
