//! The scripts that run labctl on grading platforms and in CI.

use std::fs;

use labctl_test_support::lab::{Lab, SMALL};

use crate::conformance::{CONFIG, ROOT, conformance, fake_program, json, shell, submit};

#[test]
#[ignore = "needs python"]
fn gradescope_gives_full_marks_to_a_node_that_rejects_an_impossible_quorum_at_startup() {
    let lab = Lab::new(CONFIG);
    submit(&lab, "submission/lab-main", "validates-w");
    let script = "mkdir source results; mv experiments.toml source; cp \"$ROOT\"/examples/grading/run_autograder .; ./run_autograder";
    let ended = shell(&lab, script);
    assert_eq!(ended.code, Some(0), "{ended:?}");
    assert_eq!(json(&lab, "results/results.json")["score"], 100, "{}", ended.stdout);
}

#[test]
#[ignore = "needs python"]
fn vpl_scales_the_grade_of_a_node_with_two_faults() {
    let lab = Lab::new(CONFIG);
    submit(&lab, "", "one-or-all,any-role");
    fs::write(lab.path("vpl_environment.sh"), "export VPL_GRADEMAX='10.00000' VPL_MAXTIME=480\n").unwrap();
    let ended = shell(&lab, "\"$ROOT\"/examples/grading/vpl_evaluate.sh; rm vpl_environment.sh; ./vpl_execution");
    assert!(ended.stdout.ends_with("\nGrade :=>> 7.7\n"), "{ended:?}");
    assert!(lab.read("vpl_execution").contains("--deadline 420s"));
    for feedback in ["at W = 2, as one of 2 concurrent writes, with f2, f3 paused", "--only one-leader"] {
        assert!(ended.stdout.contains(feedback), "{}", ended.stdout);
    }
}

#[test]
fn the_action_fails_without_a_valid_configuration_or_a_node() {
    let lab = Lab::new("not TOML");
    let judge = || shell(&lab, "\"$ROOT\"/scripts/judge-node '' ''");
    assert_eq!(judge().code, Some(2));
    lab.edit("experiments.toml", |_| CONFIG.replace("python3", "./missing"));
    assert_eq!(judge().code, Some(1));
    assert!(lab.read("summary.md").starts_with("## kv: fails, 0 of 100 points"));
    fs::copy(format!("{ROOT}/experiments.toml"), lab.path("experiments.toml")).unwrap();
    let built_in = judge();
    assert!(built_in.code == Some(2) && built_in.stderr.contains("not the submitted code"), "{built_in:?}");
    fs::remove_file(lab.path("experiments.toml")).unwrap();
    for ended in [judge(), conformance(&lab, "--in .")] {
        assert!(ended.code == Some(2) && ended.stderr.contains("labctl init"), "{ended:?}");
    }
}

#[test]
fn the_action_downloads_its_own_version() {
    let lab = Lab::new("");
    fake_program(&lab, "gh", "echo \"$3\"; exit 1");
    let action = fs::read_to_string(format!("{ROOT}/action.yml")).unwrap();
    let step = action.split("run: |").nth(1).unwrap().split("- name:").next().unwrap();
    let own_version = concat!("v", env!("CARGO_PKG_VERSION"));
    for (input, reference, expected) in
        [("v7.0.0", "v8.0.0", "v7.0.0"), ("", "v8.0.0", "v8.0.0"), ("", "main", own_version)]
    {
        let variables = format!("VERSION={input} ACTION_REF={reference} RUNNER_TEMP=$PWD GITHUB_ACTION_PATH=$ROOT");
        assert_eq!(shell(&lab, &format!("{variables}\n{step}")).stdout.trim(), expected);
    }
}

#[test]
fn the_lab_workflow_checks_consistency_after_a_failed_run_that_wrote_a_report() {
    let workflow = fs::read_to_string(format!("{ROOT}/.github/workflows/lab.yml")).unwrap();
    let step = workflow.split("- name: ").find(|step| step.starts_with("Check consistency")).unwrap();
    assert!(step.contains("if: ${{ !cancelled() && ") && step.contains("hashFiles('report/report.md')"), "{step}");
    let lab = Lab::new(SMALL);
    lab.ok(&["run", "all", "--backend", "sim"]);
    assert!(lab.path("report/report.md").exists());
    lab.shell(&step.split_once("run: ").unwrap().1.replace("cargo run --", "labctl"));
    assert!(lab.read("report/check-consistency.txt").contains("W=1 "));
}

#[test]
fn the_lab_workflow_removes_committed_rounds() {
    let workflow = fs::read_to_string(format!("{ROOT}/.github/workflows/lab.yml")).unwrap();
    let removal = workflow.lines().find(|line| line.trim_start().starts_with("rm ")).unwrap();
    let lab = Lab::new(SMALL);
    lab.ok(&["run", "1", "--backend", "sim", "--rounds", "2", "--no-report"]);
    assert_eq!(lab.shell(&format!("{removal}\nfind data -name manifest.json")).stdout, "");
}
