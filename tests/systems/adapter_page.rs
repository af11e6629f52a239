//! Checks the settings and output in docs/adapter.md against the example adapter.

use std::fs;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use labctl_test_support::lab::{Ended, Lab};
use labctl_test_support::require;

fn folder() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("examples/adapter")
}

fn page() -> String {
    fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("docs/adapter.md")).unwrap()
}

/// The fenced code blocks with this language tag.
fn blocks(page: &str, language: &str) -> Vec<String> {
    let begin = format!("\n```{language}\n");
    page.split(&begin).skip(1).map(|rest| rest.split("```").next().unwrap().to_owned()).collect()
}

/// A temporary copy of the example.
fn example() -> Lab {
    let lab = Lab::new(&fs::read_to_string(folder().join("experiments.toml")).unwrap());
    fs::copy(folder().join("adapter.py"), lab.path("adapter.py")).unwrap();
    lab
}

/// Replaces every number with `N`.
fn without_numbers(text: &str) -> String {
    let mut masked = String::new();
    let mut was_digit = false;
    for c in text.chars() {
        let is_digit = c.is_ascii_digit() || (was_digit && c == '.');
        match is_digit {
            true if was_digit => {}
            true => masked.push('N'),
            false => masked.push(c),
        }
        was_digit = is_digit;
    }
    masked
}

#[test]
fn documented_settings_match_the_example() {
    let config = fs::read_to_string(folder().join("experiments.toml")).unwrap();
    for line in blocks(&page(), "toml")[0].lines() {
        assert!(config.lines().any(|candidate| candidate == line), "{line}");
    }
}

#[test]
#[ignore = "needs python"]
fn documented_responses_match_the_example() {
    require::python();
    let lab = example();
    let shown = page();
    let sent = shown.lines().filter_map(|line| line.strip_prefix("> "));
    let expected: Vec<&str> = shown.lines().filter_map(|line| line.strip_prefix("< ")).collect();
    let mut adapter = Command::new("python3")
        .arg("adapter.py")
        .current_dir(lab.path(""))
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let mut input = adapter.stdin.take().unwrap();
    sent.for_each(|line| writeln!(input, "{line}").unwrap());
    drop(input);
    let answered: Ended = adapter.wait_with_output().unwrap().into();
    let output: Vec<&str> = answered.stdout.lines().collect();
    assert_eq!(output[1..], expected[1..]);
    // The version depends on the installation.
    assert_eq!(without_numbers(output[0]), without_numbers(expected[0]));
}

#[test]
#[ignore = "needs python"]
fn documented_run_matches_the_example() {
    require::python();
    let lab = example();
    let expected = blocks(&page(), "console")[0].clone();
    let (command, expected) = expected.split_once('\n').unwrap();
    let arguments: Vec<&str> = command.strip_prefix("$ labctl ").unwrap().split(' ').collect();
    let output = lab.ok(&arguments);
    let output: String = output.lines().filter(|line| line.starts_with("W=")).map(|line| format!("{line}\n")).collect();
    assert_eq!(without_numbers(&output), without_numbers(expected), "{output}");
    assert_eq!(output.matches(" 60 ok ").count(), 3, "{output}");
    // Even at W=3 of 3, an older write can arrive after a newer one, so the verdict is not checked.
    for command in ["validate", "check-consistency", "report"] {
        assert_eq!(lab.run(&[command]).code, Some(0), "{command}");
    }
}

#[test]
#[ignore = "needs python"]
fn documented_error_matches_a_broken_adapter() {
    require::python();
    let lab = example();
    lab.edit("adapter.py", |code| {
        code.replace("[\"value\"]", "[\"valu\"]").replace("except Exception", "except OSError")
    });
    let ended = lab.run(&["run", "all"]);
    assert_eq!(ended.code, Some(3), "{}", ended.stderr);
    let line = ended.stderr.lines().last().unwrap();
    assert!(blocks(&page(), "text").iter().any(|block| block.trim_end() == line), "{line}");
}
