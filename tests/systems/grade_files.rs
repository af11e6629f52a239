//! Grade files across several gradings. Every submission fails to start, so it gets its verdicts at once.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;
use std::process::{Child, Stdio};
use std::time::Duration;

use labctl_core::model::{named_stream, sha256};
use labctl_test_support::lab::{Lab, files};
use rand::RngExt as _;
use rand::rngs::ChaCha8Rng;
use serde_json::{Value, json};

use crate::conformance::{CONFIG, conformance, json, points_for};

const OUTPUTS: &str = "--write json=class.json --write gradebook=grades.csv --write markdown=feedback/{node}.md";
const FOLDERS: [&str; 4] = ["a", "b", "c", "d"];
const NAMES: [&str; 3] = ["Ion Rusu", "Ion Rusu", "Ada"];
const CHECKS: [&str; 3] = ["unknown-key", "replication", "not-late"];
const STEPS: usize = 10;

fn course() -> Lab {
    let lab = Lab::new(&(CONFIG.replace("python3", "./missing") + &points_for(&CHECKS.join(","))));
    for folder in FOLDERS {
        fs::create_dir_all(lab.path("subs").join(folder)).unwrap();
    }
    lab
}

/// The names in the grade book, without the line numbers of repeated names.
fn students(lab: &Lab) -> Vec<String> {
    let book = lab.read("grades.csv");
    let names = book.lines().skip(1).map(|row| row.split([',', '(']).next().unwrap());
    names.map(|name| name.trim().to_owned()).collect()
}

fn folder_of(grade: &Value) -> &str {
    Path::new(grade["source"].as_str().unwrap()).file_name().unwrap().to_str().unwrap()
}

/// A course, and what its files must contain. Each grading has its own seed, which identifies its results.
struct Course {
    lab: Lab,
    rng: ChaCha8Rng,
    /// The name and folder of each student in the class list.
    roster: Vec<(&'static str, &'static str)>,
    /// The names in the class list at its last grading. Unknown after a grading was killed.
    graded: Option<Vec<&'static str>>,
    /// For each folder and check, the seeds of the gradings that may have produced the current verdict.
    verdicts: BTreeMap<(&'static str, &'static str), Vec<u64>>,
    edits: Vec<String>,
    seed: u64,
    log: String,
}

impl Course {
    fn pick<T: Copy>(&mut self, items: &[T]) -> T {
        items[self.rng.random_range(0..items.len())]
    }

    fn start(&mut self, what: &str, check: &str) -> Child {
        self.seed += 10;
        let arguments = format!("conformance {what} --only {check} --seed {} {OUTPUTS}", self.seed);
        self.log += &format!("{arguments}\n");
        let mut command = self.lab.command(&arguments.split(' ').collect::<Vec<_>>());
        command.env("TMPDIR", self.lab.temp_dir()).stdout(Stdio::null()).stderr(Stdio::piped()).spawn().unwrap()
    }

    fn finish(&self, grading: Child) {
        let output = grading.wait_with_output().unwrap();
        assert_eq!(output.status.code(), Some(1), "{}{}", self.log, String::from_utf8_lossy(&output.stderr));
    }

    fn start_class(&mut self, check: &'static str) -> Child {
        let grading = self.start("--class list.csv", check);
        for (_, folder) in &self.roster {
            self.verdicts.insert((folder, check), vec![self.seed]);
        }
        self.graded = Some(self.roster.iter().map(|(name, _)| *name).collect());
        grading
    }

    /// The student may not be in the class.
    fn start_student(&mut self, check: &'static str) -> Child {
        let folder = self.pick(&FOLDERS);
        let prefix = self.pick(&["subs", "./subs", "subs/../subs"]);
        let grading = self.start(&format!("--in {prefix}/{folder}/"), check);
        self.verdicts.insert((folder, check), vec![self.seed]);
        grading
    }

    fn interrupt_class(&mut self, check: &'static str) {
        let is_killed = self.rng.random_bool(0.5);
        let mut grading =
            self.start(if is_killed { "--class list.csv" } else { "--class list.csv --deadline 0s" }, check);
        self.graded = Some(self.roster.iter().map(|(name, _)| *name).collect());
        if is_killed {
            std::thread::sleep(Duration::from_millis(self.rng.random_range(0..300)));
            grading.kill().unwrap();
            self.graded = None;
            for (_, folder) in &self.roster {
                self.verdicts.entry((folder, check)).and_modify(|seeds| seeds.push(self.seed));
            }
        }
        grading.wait().unwrap();
    }

    /// Removes, inserts or renames a student.
    fn change_roster(&mut self) {
        let student = (self.pick(&NAMES), self.pick(&FOLDERS));
        let position = self.roster.iter().position(|(_, folder)| *folder == student.1);
        match position {
            Some(position) if self.roster.len() > 1 && self.rng.random_bool(0.7) => drop(self.roster.remove(position)),
            Some(position) => self.roster[position] = student,
            None => self.roster.insert(self.rng.random_range(0..=self.roster.len()), student),
        }
        let rows: String = self.roster.iter().map(|(name, folder)| format!("{name},subs/{folder}\n")).collect();
        fs::write(self.lab.path("list.csv"), format!("student,folder\n{rows}")).unwrap();
        self.log += &format!("the class is {:?}\n", self.roster);
    }

    fn edit(&mut self) {
        let edit = format!("edit number {}.", self.edits.len());
        let feedback =
            files(&self.lab.path("feedback")).into_iter().map(|(name, _)| format!("feedback/{}", name.display()));
        let feedback: Vec<String> = feedback.filter(|name| name.ends_with(".md")).collect();
        let feedback = &feedback[self.rng.random_range(0..feedback.len())];
        let file = self.pick(&["class.json", "grades.csv", feedback]);
        if file == "class.json" {
            // The result is a record that labctl could have written, apart from the checksum.
            let mut record = json(&self.lab, file);
            let check = &mut record[0]["checks"][0];
            check["title"] = json!(format!("{} {edit}", check["title"].as_str().unwrap()));
            fs::write(self.lab.path(file), format!("{record:#}\n")).unwrap();
        } else {
            self.lab.edit(file, |text| format!("{edit} {text}"));
        }
        self.log += &format!("{edit} in {file}\n");
        self.edits.push(edit);
    }

    fn step(&mut self) {
        let first = self.rng.random_range(0..CHECKS.len());
        let (check, other_check) = (CHECKS[first], CHECKS[(first + 1) % CHECKS.len()]);
        if self.rng.random_bool(0.5) {
            self.change_roster();
        }
        if self.rng.random_bool(0.4) {
            self.edit();
        }
        let gradings = match self.rng.random_range(0..6) {
            0 => vec![self.start_class(check)],
            1 => vec![self.start_student(check)],
            2 => vec![self.start_class(check), self.start_class(other_check)],
            3 => vec![self.start_class(check), self.start_student(other_check)],
            4 => vec![self.start_student(check), self.start_student(other_check)],
            _ => return self.interrupt_class(check),
        };
        gradings.into_iter().for_each(|grading| self.finish(grading));
    }

    fn assert_nothing_is_lost(&self) {
        let (record, log) = (json(&self.lab, "class.json"), &self.log);
        for ((folder, name), seeds) in &self.verdicts {
            let grades: Vec<_> =
                record.as_array().unwrap().iter().filter(|grade| folder_of(grade) == *folder).collect();
            assert_eq!(grades.len(), 1, "{log}{folder}: {record:#}");
            let grade = grades[0];
            let check = grade["checks"].as_array().unwrap().iter().find(|check| check["check"] == *name);
            let seed = check.filter(|check| check["verdict"] == "fails").and_then(|check| check["seeds"][0].as_u64());
            assert!(seed.is_some_and(|seed| seeds.contains(&seed)), "{log}{folder}, {name}, {seeds:?}: {grade:#}");
        }
        let saved = files(&self.lab.path(""));
        let text: String = saved.iter().map(|(_, content)| String::from_utf8_lossy(content)).collect();
        for edit in &self.edits {
            assert!(text.contains(edit), "{log}{edit} is lost");
        }
        if let Some(graded) = &self.graded {
            assert_eq!(students(&self.lab), *graded, "{log}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn no_sequence_of_gradings_loses_a_result_or_an_edit() {
    let sequences = std::env::var("GRADING_SEQUENCES").map_or(2, |count| count.parse().unwrap());
    for sequence in 0..sequences {
        let mut course = Course {
            lab: course(),
            rng: named_stream(sequence, "gradings"),
            roster: vec![("Ion Rusu", "a"), ("Ion Rusu", "b")],
            graded: None,
            verdicts: BTreeMap::new(),
            edits: Vec::new(),
            seed: 0,
            log: format!("sequence {sequence}\n"),
        };
        course.change_roster();
        let grading = course.start_class(CHECKS[0]);
        course.finish(grading);
        for _ in 0..STEPS {
            course.step();
            course.assert_nothing_is_lost();
        }
    }
}

#[test]
fn a_record_of_the_previous_release_merges_by_source() {
    let lab = course();
    fs::write(lab.path("list.csv"), "student,folder\nIon Rusu,subs/a\nIon Rusu,subs/b\n").unwrap();
    conformance(&lab, &format!("--class list.csv --only replication {OUTPUTS}"));
    let mut record = json(&lab, "class.json");
    for grade in record.as_array_mut().unwrap() {
        grade.as_object_mut().unwrap().retain(|field, _| field != "source" && field != "checksum");
    }
    fs::write(lab.path("class.json"), format!("{record:#}\n")).unwrap();

    fs::write(lab.path("list.csv"), "student,folder\nIon Rusu,subs/c\nIon Rusu,subs/b/\nIon Rusu,subs/a\n").unwrap();
    conformance(&lab, &format!("--class list.csv --only unknown-key {OUTPUTS}"));
    let record = json(&lab, "class.json");
    let checks =
        record.as_array().unwrap().iter().map(|grade| (folder_of(grade), grade["checks"].as_array().unwrap().len()));
    assert_eq!(checks.collect::<Vec<_>>(), [("c", 2), ("b", 2), ("a", 2)]);
    assert_eq!(record[0]["checks"][1]["why"], "not graded yet");
    assert!(!lab.path("class.json.1").exists() && !lab.path("grades.csv.1").exists());
}

#[test]
fn a_departed_student_affects_neither_the_output_nor_the_exit_code() {
    let lab = course();
    fs::write(lab.path("list.csv"), "student,folder\nAda,subs/a\nOmar,\n").unwrap();
    let class = format!("--class list.csv --only replication {OUTPUTS}");
    assert_eq!(conformance(&lab, &class).code, Some(1));
    lab.edit("list.csv", |list| list.replace("Ada,subs/a\n", ""));
    let ended = conformance(&lab, &class);
    assert!(ended.code == Some(4) && !ended.stdout.contains("Ada"), "{ended:?}");
    assert!(ended.stderr.contains("Ada (subs/a) is no longer in the class"), "{ended:?}");
    assert_eq!(json(&lab, "class.json")[1]["checks"][0]["verdict"], "fails");
}

#[test]
fn the_feedback_for_one_student_shows_no_other_student() {
    let lab = course();
    let class = "--only replication --write json=class.json --write markdown=all.md";
    conformance(&lab, &format!("--class subs {class}"));
    conformance(&lab, &format!("--in subs/b {class} --write markdown=b.md"));
    assert_eq!(["all.md", "b.md"].map(|file| lab.read(file).matches(": fails, ").count()), [4, 1]);
    assert!(!lab.path("all.md.1").exists());
}

#[test]
fn the_results_of_one_node_are_copied_unless_they_are_superseded() {
    let lab = course();
    let check = "--write json=node.json --write junit=node.xml --only replication";
    for arguments in ["--in subs/a", "--in subs/a --only not-late"] {
        conformance(&lab, &format!("{arguments} {check}"));
    }
    assert!(!lab.path("node.json.1").exists() && !lab.path("node.xml.1").exists());
    for (arguments, copy) in [("--in subs/a", "node.json.1"), ("--in subs/b", "node.json.2")] {
        let earlier = lab.read("node.json");
        assert!(conformance(&lab, &format!("{arguments} {check}")).stderr.contains(copy));
        assert_eq!(lab.read(copy), earlier);
    }
}

/// Grades the class of a course with absolute paths. Returns for each student the points that the total is out of, if there
/// is a total, and whether any result is outdated.
fn totals(lab: &Lab, course: &str, options: &str) -> BTreeMap<String, (Option<u32>, bool)> {
    let root = lab.path(course).display().to_string();
    let outputs = OUTPUTS.replace('=', &format!("={root}/"));
    conformance(lab, &format!("--config {root}/experiments.toml --class {root}/list.csv {options} {outputs}"));
    let mut totals = BTreeMap::new();
    for row in lab.read(&format!("{course}/grades.csv")).lines().skip(1) {
        let cells: Vec<&str> = row.split(',').collect();
        let max_points = if cells[2].is_empty() { None } else { cells[3].parse().ok() };
        totals.insert(cells[0].to_owned(), (max_points, row.contains("earlier result kept")));
    }
    totals
}

#[test]
#[ignore = "slow"]
fn a_total_covers_all_checks_with_points_for_late_resubmitted_and_moved_students() {
    for sequence in 0..std::env::var("GRADING_SEQUENCES").map_or(2, |count| count.parse().unwrap()) {
        let (lab, mut rng) = (course(), named_stream(sequence, "late students"));
        lab.shell("mkdir course0 && mv experiments.toml course0");
        let mut course = "course0".to_owned();
        // The folder of each student, and the checks that have run on it.
        let mut students = BTreeMap::from([("first".to_owned(), ("subs/first".to_owned(), BTreeSet::new()))]);
        let (mut class_checks, mut log) = (BTreeSet::new(), format!("sequence {sequence}\n"));
        for step in 0..STEPS {
            let event = if step == 0 {
                "nothing"
            } else {
                ["late", "resubmitted", "mv", "cp -r", "resumed"][rng.random_range(0..5)]
            };
            match event {
                "late" => drop(students.insert(format!("s{step}"), (format!("subs/s{step}"), BTreeSet::new()))),
                "resubmitted" => drop(students.insert("first".to_owned(), (format!("v{step}/first"), BTreeSet::new()))),
                "mv" | "cp -r" => {
                    lab.shell(&format!("{event} {course} course{step}"));
                    course = format!("course{step}");
                }
                _ => {}
            }
            let mut list = "student,folder\n".to_owned();
            for (name, (folder, _)) in &students {
                fs::create_dir_all(lab.path(&course).join(folder)).unwrap();
                list += &format!("{name},{folder}\n");
            }
            fs::write(lab.path(&course).join("list.csv"), list).unwrap();
            let checks =
                if event == "resumed" { class_checks.clone() } else { [rng.random_range(0..CHECKS.len())].into() };
            class_checks.extend(&checks);
            let names: Vec<&str> = checks.iter().map(|check| CHECKS[*check]).collect();
            let options = format!("--only {}{}", names.join(","), if event == "resumed" { " --resume" } else { "" });
            log += &format!("{event}; {options}\n");

            let mut expected = BTreeMap::new();
            for (name, (_, done)) in &mut students {
                done.extend(checks.iter().copied());
                let max_points = if done.len() == CHECKS.len() { Some(2 + 20 + 6) } else { None };
                expected.insert(name.clone(), (max_points, false));
            }
            assert_eq!(totals(&lab, &course, &options), expected, "{log}");
        }
        assert!(!lab.path(&course).join("grades.csv.1").exists(), "{log}");
    }
}

#[test]
fn only_the_json_file_of_a_class_has_the_hashes_of_settings() {
    let lab = course();
    fs::write(lab.path("subs/a/.env"), "PIN=1").unwrap();
    let has_hash = |text: &str| text.contains(&sha256(b"PIN=1"));
    let single = "--in subs/a --only replication --format json --write json=class.json";
    assert!(!has_hash(&conformance(&lab, single).stdout) && !has_hash(&lab.read("class.json")));

    conformance(&lab, &format!("--class subs --only replication --resume {OUTPUTS}"));
    assert!(has_hash(&lab.read("class.json")) && !lab.read("grades.csv").contains("resubmission"));
    assert!(!has_hash(&conformance(&lab, single).stdout) && has_hash(&lab.read("class.json")));

    fs::write(lab.path("subs/a/.env"), "PIN=2").unwrap();
    conformance(&lab, &format!("--in subs/a --only replication {OUTPUTS}"));
    assert!(lab.read("grades.csv").contains("resubmission: `.env` changed"));
}

#[test]
fn a_late_student_who_is_checked_alone_gets_no_total_from_one_check() {
    let lab = course();
    conformance(&lab, &format!("--class subs --only replication,not-late {OUTPUTS}"));
    lab.shell("mkdir subs/late");
    conformance(&lab, &format!("--in subs/late --only not-late {OUTPUTS}"));
    assert!(lab.read("feedback/late.md").starts_with("## late: fails, not graded"));
}

#[test]
#[ignore = "slow"]
fn a_platform_file_for_several_students_is_refused() {
    let lab = course();
    fs::write(lab.path("one.csv"), "Ada,subs/a\n").unwrap();
    for (arguments, code) in [
        ("--class subs --write gradescope=g", 2),
        ("--class subs --write classroom50=g", 2),
        ("--class subs --write vpl=g", 2),
        ("--class subs --write gradescope={node}.json --write junit=j", 4),
        ("--in subs/a --write gradescope=new", 4),
        ("--class one.csv --write gradescope=one", 4),
    ] {
        let ended = conformance(&lab, &format!("{arguments} --deadline 0s {OUTPUTS}"));
        assert_eq!((ended.code, ended.stderr.contains("students; put {node}")), (Some(code), code == 2), "{ended:?}");
    }
    assert!(!lab.path("g").exists());
}
