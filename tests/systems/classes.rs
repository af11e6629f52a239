//! Repeated grades of a class, and the mappings of its submissions.

use std::fs;

use labctl_test_support::lab::Lab;

use crate::conformance::{CONFIG, assert_grades, conformance, points_for, shell, submit};

#[test]
#[ignore = "needs python"]
fn resume_grades_exactly_the_submissions_without_a_complete_result() {
    // Only the deadline can end the hanging write.
    let lab = Lab::new(&CONFIG.replace("request_timeout_s = 1", "request_timeout_s = 3000"));
    lab.edit("experiments.toml", |text| text + &points_for("read-after-write"));
    submit(&lab, "anna", "hangs");
    submit(&lab, "omar", "correct");
    fs::write(lab.path("class.csv"), format!("Anna,anna\nOmar,omar\nEve,file://{}\n", lab.path("eve").display()))
        .unwrap();
    let resume =
        "--class class.csv --only read-after-write --write json=class.json --write gradebook=grades.csv --resume";
    assert_eq!(conformance(&lab, &format!("{resume} --deadline 2s")).code, Some(4));
    assert_grades(&lab, &["Anna,not judged,,", "Omar,not judged,,", "Eve,not judged,,"]);

    submit(&lab, "anna", "correct");
    conformance(&lab, resume);
    assert_grades(&lab, &["Anna,passes,8,", "Omar,passes,8,", "Eve,not judged,,8,,git clone file://"]);

    submit(&lab, "eve", "correct");
    submit(&lab, "omar-late", "rejects-all");
    shell(&lab, "cd eve; git init; git add .; git -c user.name=test -c user.email=test@example.org commit -m lab");
    lab.edit("class.csv", |list| list.replace("omar", "omar-late"));
    assert!(!conformance(&lab, resume).stderr.contains("Anna"));
    assert_grades(&lab, &["Anna,passes,8,", "Omar,fails,0,", "Eve,passes,8,"]);
}

#[test]
#[ignore = "needs python"]
fn a_mapping_changes_the_interface_but_not_the_checks_or_points() {
    let mapping = "[system.other]\nkind = 'http'\npreset = 'lab'\nstart.command = ['python3', 'main.py', '{port}']\n";
    let lab = Lab::new(&format!("{CONFIG}{mapping}{}", points_for("read-after-write")));
    for name in ["column", "file", "builtin"] {
        submit(&lab, name, "correct");
        fs::rename(lab.path(name).join("node.py"), lab.path(name).join("main.py")).unwrap();
    }
    submit(&lab, "default", "correct");
    fs::write(lab.path("file/own.toml"), format!("{mapping}[conformance.points]\nread-after-write = 99\n")).unwrap();
    fs::write(lab.path("builtin/own.toml"), "[system.other]\nkind = 'labnode'\n").unwrap();
    fs::write(lab.path("class.csv"), "folder,mapping\ncolumn,other\nfile\ndefault\nbuiltin\n").unwrap();
    let arguments = "--class class.csv --mapping own.toml --only read-after-write --write gradebook=grades.csv";
    conformance(&lab, arguments);
    assert_grades(
        &lab,
        &[
            "column,passes,8,8,",
            "file,passes,8,8,",
            "default,passes,8,8,",
            "builtin,fails,0,8,0,does not start: a mapping must",
        ],
    );

    lab.edit("class.csv", |list| list.replace("other", "typo"));
    let ended = conformance(&lab, arguments);
    assert!(ended.code == Some(2) && ended.stderr.contains("the mapping `typo` of column"), "{ended:?}");
}

#[test]
#[ignore = "needs python"]
fn the_teacher_sees_how_a_mapping_affects_the_mark() {
    let lab = Lab::new(&format!("{CONFIG}{}", points_for("unknown-key,impossible-quorum")));
    let start = "[system.own]\nkind = 'http'\nstart.command = ['python3', 'node.py', '{port}']";
    let dump_only = "delays = 'own'\nwrite = { request = 'PUT /kv/{key}', json = { value = '{value}' } }\n\
                     dump.request = 'GET /all'\n\
                     environment = { ROLE = '{role}', FOLLOWERS = '{followers}', WRITE_QUORUM = '{quorum}' }";
    for (mode, mapping) in [("counts-itself", "preset = 'lab'\ncounts_leader = true"), ("dumps", dump_only)] {
        submit(&lab, &format!("class/{mode}"), mode);
        fs::write(lab.path(&format!("class/{mode}/own.toml")), format!("{start}\n{mapping}")).unwrap();
    }
    conformance(
        &lab,
        "--class class --mapping own.toml -j 2 --only unknown-key,impossible-quorum --write gradebook=grades.csv",
    );
    assert_grades(
        &lab,
        &[
            "counts-itself,fails,2,4,50,impossible-quorum; the mapping's counts_leader = true is ignored",
            "dumps,passes,2,2,100,unknown-key does not apply",
        ],
    );
}

#[test]
fn an_earlier_grade_stays_until_its_replacement_exists() {
    // A submission that cannot start gets its verdicts at once.
    let lab = Lab::new(&(CONFIG.replace("python3", "./missing") + &points_for("replication,not-late")));
    for student in ["anna", "omar"] {
        fs::create_dir_all(lab.path("class").join(student)).unwrap();
    }
    let class = "--class class --write json=class.json --write gradebook=grades.csv";
    assert!(!conformance(&lab, &format!("{class} --only replication")).stdout.contains("--write"));
    conformance(&lab, &format!("{class} --only not-late --resume"));
    let (finished, rows) = (lab.read("grades.csv"), ["anna,fails,0,26,0,does not", "omar,fails,0,26,0,does not"]);
    assert_grades(&lab, &rows);

    let both = format!("{class} --only replication,not-late");
    conformance(&lab, &format!("{both} --deadline 0s"));
    assert_grades(&lab, &rows);
    assert!(lab.read("grades.csv").contains("earlier result kept for 2 of 2 checks"));
    assert!(conformance(&lab, &format!("{both} --resume")).stderr.contains("[2/2]"));
    assert_eq!(lab.read("grades.csv"), finished);
    assert!(!lab.path("grades.csv.1").exists());

    conformance(&lab, "--in class/anna --write gradebook=grades.csv");
    assert_eq!(lab.read("grades.csv.1"), finished);
}
