//! Grades of submissions that change between gradings. No submission starts, so each gets its verdicts at once.

use std::fs;

use labctl_test_support::lab::Lab;
use labctl_test_support::require;

use crate::conformance::{CONFIG, conformance, json, shell};

const OUTPUTS: &str = "--write json=class.json --write gradebook=grades.csv --write markdown=feedback/{node}.md";
const CHECKS: &str = "--only replication,not-late";
const NOTE: &str = "resubmission: `node.py` changed";

fn course() -> Lab {
    let lab = Lab::new(&CONFIG.replace("python3", "./missing"));
    lab.shell("mkdir -p subs/anna subs/omar && echo first | tee subs/anna/node.py >subs/omar/node.py");
    lab
}

/// The student's total and maximum, and whether the notes mention a resubmission.
fn row(lab: &Lab, student: &str) -> (String, bool) {
    let book = lab.read("grades.csv");
    let row = book.lines().find(|row| row.starts_with(&format!("\"{student}\""))).unwrap();
    (row.split(',').skip(2).take(2).collect::<Vec<_>>().join("/"), row.contains(NOTE))
}

#[test]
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
#[ignore = "needs git"]
fn a_grade_names_the_commit_of_a_repository() {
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
    assert!(lab.read("feedback/local.md").contains(&format!("Commit: {first} with uncommitted changes")));

    let second = commit("subs/anna");
    assert!(conformance(&lab, &resume).stderr.contains("[1/1] anna"));
    assert_eq!(row(&lab, "anna"), ("0/26".into(), true));
    let grade = &json(&lab, "class.json")[0];
    assert_eq!([&grade["commit"], &grade["earlier_versions"][0]["commit"]], [&second, &first]);
}
