//! Runs every command in docs/your-own-node.md and compares its output with the page.

use std::fs;
use std::path::Path;

use labctl_test_support::lab::Ended;

use crate::python_node::Student;

/// The heading that separates containers from local processes.
const WITHOUT_DOCKER: &str = "\n## Without Docker\n";

fn page() -> String {
    fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("docs/your-own-node.md")).unwrap()
}

/// Commands of the page's `console` blocks, each with the lines that it prints.
fn commands(page: &str) -> Vec<(String, Vec<String>)> {
    let mut commands: Vec<(String, Vec<String>)> = Vec::new();
    for block in page.split("\n```console\n").skip(1).map(|rest| rest.split("\n```").next().unwrap()) {
        for line in block.lines() {
            match line.strip_prefix("$ ") {
                Some(command) => commands.push((command.to_owned(), Vec::new())),
                None => commands.last_mut().unwrap().1.push(masked(line)),
            }
        }
    }
    commands
}

/// Replaces each number with `N` and collapses repeated spaces and rules, because measurements and column widths vary
/// between runs.
fn masked(line: &str) -> String {
    let mut masked = String::new();
    for c in line.trim().chars() {
        let class = if c.is_ascii_digit() { 'N' } else { c };
        let repeats = masked.ends_with(class) && matches!(class, 'N' | ' ' | '─');
        if !repeats {
            masked.push(class);
        }
    }
    masked.replace("N.N", "N")
}

#[test]
fn numbers_and_widths_are_masked_and_words_are_not() {
    assert_eq!(masked("  W=1  100 ok  mean 326.2 ms"), "W=N N ok mean N ms");
    assert_eq!(masked("────"), "─");
}

/// Runs the commands in one part of the page and checks their output.
fn follow(part: &str, student: &Student, report: &str) {
    let commands = commands(part);
    assert!(commands.len() >= 2, "{commands:?}");
    for (command, expected) in commands {
        let ended: Ended = student.command("sh", &["-c", &command]).output().unwrap().into();
        assert_eq!(ended.code, Some(0), "{command}: {}", ended.stderr);
        let printed: Vec<String> = ended.stderr.lines().chain(ended.stdout.lines()).map(masked).collect();
        let mut rest = printed.iter();
        for line in expected.iter().filter(|line| *line != "...") {
            assert!(
                rest.any(|actual| actual == line),
                "{command} does not print, in this order: {line}\n{}{}",
                ended.stderr,
                ended.stdout
            );
        }
    }
    assert!(student.folder.path().join(report).exists());
}

#[test]
#[ignore = "needs python"]
fn guide_works_on_processes() {
    let student = Student::new();
    follow(page().split_once(WITHOUT_DOCKER).unwrap().1, &student, "report/report.html");
}

#[test]
#[ignore = "needs docker and python"]
fn guide_works_in_containers() {
    let student = Student::in_containers();
    follow(page().split_once(WITHOUT_DOCKER).unwrap().0, &student, "try/report/report.html");
    student.assert_nothing_left();
}
