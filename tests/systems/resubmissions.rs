//! Grades of submissions that change between gradings, and results that an earlier release fingerprinted.

use std::fs;
use std::path::Path;

use labctl_test_support::docker::build_image;
use labctl_test_support::lab::{Lab, copy};
use labctl_test_support::require;

use crate::conformance::{CONFIG, conformance, json, points_for, shell};

const OUTPUTS: &str = "--write json=class.json --write gradebook=grades.csv --write markdown=feedback/{node}.md";
const CHECKS: &str = "--only replication,not-late";
const NOTE: &str = "resubmission: `node.py` changed";

/// No submission of this course starts, so each gets its verdicts at once.
fn course() -> Lab {
    let lab = Lab::new(&(CONFIG.replace("python3", "./missing") + &points_for("replication,not-late")));
    lab.shell("mkdir -p subs/anna subs/omar && echo first | tee subs/anna/node.py >subs/omar/node.py");
    lab
}

/// The student's total and maximum, and whether the notes mention a resubmission.
fn row(lab: &Lab, student: &str) -> (String, bool) {
    let book = lab.read("grades.csv");
    let row = book.lines().find(|row| row.starts_with(&format!("{student},"))).unwrap();
    (row.split(',').skip(2).take(2).collect::<Vec<_>>().join("/"), row.contains(NOTE))
}

#[test]
#[ignore = "slow"]
fn a_total_never_combines_two_versions() {
    for regrading in ["--class subs", "--class subs --resume", "--in subs/anna"] {
        let lab = course();
        conformance(&lab, &format!("--class subs {CHECKS} {OUTPUTS}"));
        fs::write(lab.path("subs/anna/node.py"), "second\n").unwrap();
        fs::write(lab.path("subs/omar/node.py"), "first\r\n").unwrap();
        fs::write(lab.path("subs/omar/README.md"), "notes").unwrap();
        conformance(&lab, &format!("{regrading} --only replication {OUTPUTS}"));
        assert_eq!(
            [row(&lab, "anna"), row(&lab, "omar")],
            [("/26".into(), true), ("0/26".into(), false)],
            "{regrading}"
        );
        assert_eq!(json(&lab, "class.json")[0]["earlier_versions"][0]["checks"][1]["verdict"], "fails");

        let resumed = conformance(&lab, &format!("--class subs --resume {CHECKS} {OUTPUTS}"));
        assert!(resumed.stderr.contains("[1/1] anna"), "{resumed:?}");
        assert_eq!(row(&lab, "anna"), ("0/26".into(), true));
        assert!(!lab.path("grades.csv.1").exists() && !lab.path("class.json.1").exists());
    }
}

#[test]
#[ignore = "slow"]
fn resume_grades_again_after_the_teacher_changes_the_mapping() {
    let lab = course();
    let resume = format!("--class subs --resume --only replication {OUTPUTS}");
    conformance(&lab, &resume);
    assert!(!conformance(&lab, &resume).stderr.contains("[1/"));
    lab.edit("experiments.toml", |text| text.replace("./missing", "./absent"));
    assert!(conformance(&lab, &resume).stderr.contains("[2/2]"));
    assert!(!conformance(&lab, &resume).stderr.contains("[1/"));

    fs::copy(lab.path("experiments.toml"), lab.path("subs/anna/own.toml")).unwrap();
    let record = lab.read("class.json");
    let refused = conformance(&lab, &format!("--in subs/anna --mapping own.toml --only replication {OUTPUTS}"));
    assert!(refused.code == Some(2) && refused.stderr.contains("--in subs/anna --write json="), "{refused:?}");
    assert_eq!(lab.read("class.json"), record);
}

#[test]
#[ignore = "slow"]
fn a_regrading_prints_the_total_of_all_checks() {
    let lab = course();
    let first = conformance(&lab, &format!("--class subs --jobs 1 {CHECKS} {OUTPUTS}"));
    assert!(!first.stderr.contains("total:"), "{first:?}");
    let class = conformance(&lab, &format!("--class subs --jobs 1 --only replication {OUTPUTS}"));
    assert!(class.stderr.contains("; total: fails, 0 of 26 points\n"), "{class:?}");

    let regrading = format!("--in subs/anna --only replication {OUTPUTS}");
    let single = conformance(&lab, &regrading);
    assert!(single.stdout.ends_with("not graded\n"), "{single:?}");
    assert!(single.stderr.contains("anna in the class; saved total: fails, 0 of 26 points\n"), "{single:?}");

    let late = conformance(&lab, &format!("{regrading} --deadline 0s"));
    assert!(late.code == Some(4) && late.stderr.contains("0 of 26 points (earlier result kept)"), "{late:?}");

    fs::write(lab.path("subs/anna/node.py"), "second\n").unwrap();
    let resubmitted = conformance(&lab, &regrading);
    assert!(resubmitted.stderr.contains("saved total: none"), "{resubmitted:?}");
}

#[test]
#[ignore = "needs git"]
fn feedback_names_a_commit_only_if_labctl_cloned_it() {
    require::command("git", "--version");
    let lab = course();
    let commit = |folder: &str| {
        let git = "git -c user.name=test -c user.email=test@example.org";
        let script = format!("cd {folder}; git init -q; git add *.*; {git} commit -qm lab; git rev-parse HEAD");
        shell(&lab, &script).stdout.trim().to_owned()
    };
    // The course is a repository too, but its commit does not describe a submission.
    assert_eq!(commit(".").len(), 40);
    let first = commit("subs/anna");
    // Neither a program that a submitted repository names nor a link to the course's repository has any effect.
    let filter =
        "git config filter.tidy.clean 'touch ../../canary; cat'; echo '*.py filter=tidy' >.git/info/attributes";
    shell(
        &lab,
        &format!(
            "cd subs/anna; mkdir -p .git/info; {filter}; touch -d 2001-01-01 node.py; ln -s ../../.git ../omar/.git"
        ),
    );
    let list = format!("anna,file://{}\nlocal,subs/anna\nomar,subs/omar\n", lab.path("subs/anna").display());
    fs::write(lab.path("list.csv"), list).unwrap();
    let resume = format!("--class list.csv --resume {CHECKS} {OUTPUTS}");
    conformance(&lab, &resume);
    let record = json(&lab, "class.json");
    assert_eq!([0, 1, 2].map(|row| record[row]["commit"].as_str()), [Some(first.as_str()), Some(&first), None]);
    assert!(record[2]["fingerprint"]["sha256"].is_string());
    assert!(lab.read("feedback/anna.md").contains(&format!("Commit: {first}\n")));

    fs::write(lab.path("subs/anna/node.py"), "second\n").unwrap();
    assert!(conformance(&lab, &resume).stderr.contains("[1/1] local"));
    assert!(!lab.read("feedback/local.md").contains(&first));

    assert!(!lab.path("canary").exists());

    let second = commit("subs/anna");
    assert!(conformance(&lab, &resume).stderr.contains("[1/1] anna"));
    assert_eq!(row(&lab, "anna"), ("0/26".into(), true));
    let grade = &json(&lab, "class.json")[0];
    assert_eq!([&grade["commit"], &grade["earlier_versions"][0]["commit"]], [&second, &first]);
}

/// A class with the grades and runs that a release saved. `tests/cli/released.rs` gives the versions.
fn course_of(release: &str) -> Lab {
    require::docker();
    let lab = Lab::new("");
    copy(&Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released").join(release), &lab.path(""));
    lab.edit("experiments.toml", |text| text + &points_for("read-after-write,unknown-key"));
    lab
}

/// Resumes after `edit`, and returns the grade book. Without an engine, changes are noted, but not graded.
fn resume_after(lab: &Lab, edit: &str) -> String {
    let resume = format!("labctl conformance --class subs --resume --only read-after-write,unknown-key {OUTPUTS}");
    shell(lab, &format!("(cd subs/anna/lab4; {edit}); DOCKER_HOST=unix://$PWD/no-engine {resume}"));
    lab.read("grades.csv")
}

#[test]
#[ignore = "needs docker"]
fn a_grade_of_an_earlier_release_is_a_resubmission_only_if_a_recorded_file_changed() {
    for release in ["eaa73efe", "fda93041"] {
        // This release selects files that the earlier one did not, so the grade awaits a regrading.
        let lab = course_of(release);
        let book = resume_after(&lab, "true");
        assert!(book.replace('"', "").contains("\nanna,passes,10,10,100,earlier result kept"), "{book}");
        let book = resume_after(&lab, "echo >>app/node.py");
        assert!(book.contains("resubmission: `lab4/app/node.py` changed"), "{book}");
    }

    // Without those files, both releases select the same, and notes and results are not among them.
    let book =
        resume_after(&course_of("fda93041"), "rm -r app/env app/store; echo >plot.py; echo {} >app/results.json");
    assert!(book.ends_with("\nanna,passes,10,10,100,\n"), "{book}");

    for release in [
        "4815bd4b", "d3793ed3", "8d39a5a8", "3ca2e2cc", "5e4ea658", "796527b4", "35cb2215", "fb77d306", "1a40e94c",
        "8e7dab1a", "6533f8b0", "a7671dea", "b9f4bca7", "bba31373", "0271917d", "4e3eed62", "dcf6fddd", "b5459a63",
        "28954c00",
    ] {
        let book = resume_after(&course_of(release), "true");
        assert!(book.ends_with("\nanna,passes,10,10,100,\n"), "{release}: {book}");
    }
}

#[test]
#[ignore = "needs docker"]
fn a_grade_covers_the_files_that_compose_reads_whatever_the_teachers_shell() {
    require::docker();
    let lab = Lab::new("default = 'lab'\n[experiment.lab]");
    let leader = "{build: app, environment: [WRITE_QUORUM=1], expose: [80], secrets: [token], volumes: ['./peers:/peers'], \
                  env_file: ['${VARS:-conf/leader.vars}', '${PWD}/conf/${STAGE}.vars']}";
    let files = [
        (".env", "STAGE=lab"),
        ("app/Dockerfile", "FROM scratch"),
        (
            "compose.yml",
            &format!(
                "{{services: {{leader: {leader}, follower1: {{build: app}}}}, secrets: {{token: {{file: token}}}}}}"
            ),
        ),
        ("conf/lab.vars", ""),
        ("conf/leader.vars", ""),
        ("peers", ""),
        ("token", ""),
    ];
    lab.shell(
        "mkdir -p subs/anna/app subs/anna/conf; touch subs/anna/conf/other.vars; echo VARS=conf/other.vars >.env",
    );
    for (name, text) in files {
        fs::write(lab.path(&format!("subs/anna/{name}")), text).unwrap();
    }
    let grade = "labctl conformance --class subs --write json=class.json";
    shell(&lab, &format!("VARS=conf/other.vars STAGE=other DOCKER_HOST=unix://$PWD/no-engine {grade}"));
    let recorded = &json(&lab, "class.json")[0]["fingerprint"]["files"];
    assert_eq!(Vec::from_iter(recorded.as_object().unwrap().keys()), files.map(|(name, _)| name));
}

#[test]
#[ignore = "needs docker and python"]
fn runs_of_earlier_releases_are_combined_with_new_runs_only_without_settings() {
    assert_runs_are_combined("eaa73efe", &["app/Dockerfile", "app/node.py", "compose.yml"]);
    assert_runs_are_combined("fda93041", &["app/Dockerfile", "app/env/ports.py", "app/node.py", "compose.yml"]);
}

fn assert_runs_are_combined(release: &str, files: &[&str]) {
    let lab = course_of(release);
    let modules = ["concurrent.futures.thread", "encodings.idna", "http.server", "json", "random", "urllib.request"];
    build_image("image-from-python", &[&["labctl-released-python"][..], &modules].concat());
    let in_lab = |script: &str| shell(&lab, &format!("cd subs/anna/lab4; {script}"));
    let without_settings =
        in_lab("cp -R . ../copy; cd ../copy; rm -rf .env app/config.json app/store; labctl run 1,2 --resume --dry-run");
    assert_eq!(without_settings.code, Some(0), "{without_settings:?}");
    assert!(!in_lab("labctl check-consistency").stderr.contains("changed"));
    let repeated = in_lab("labctl run 2");
    assert!(
        repeated.code == Some(0) && repeated.stderr.contains("not recorded in .labctl) were archived"),
        "{repeated:?}"
    );
    assert!(lab.path("subs/anna/lab4/data/aside.1/W1").exists());
    let sources = &json(&lab, "subs/anna/lab4/data/W2/manifest.json")["project"]["fingerprint"]["files"];
    assert_eq!(Vec::from_iter(sources.as_object().unwrap().keys()), files);

    let refused = in_lab("echo >>app/node.py; labctl run 2 --resume --dry-run");
    assert!(refused.code == Some(2) && refused.stderr.contains("`app/node.py`"), "{refused:?}");
}
