//! `labctl conformance` on processes; `tests/known_bad` has a leader for each mistake.

use std::fs;

use labctl_test_support::lab::Lab;
use labctl_test_support::require;
use serde_json::Value;

const CONFIG: &str = r#"
schema = 1
default = "mine"
[experiment.mine]
system = "mine"
followers = 3
quorums = [1, 2, 3]
backend = "process"
[system.mine]
kind = "http"
preset = "lab"
delays = "own"
[system.mine.start]
command = ["python3", "node.py", "{port}"]
[system.mine.environment]
MODE = "sound"
[system.mine.write]
request = "PUT /kv/{key}"
json = { value = "{value}" }
[system.mine.read]
request = "GET /kv/{key}"
value = ".value"
"#;

/// The rules that a node of this mode breaks, and the exit code.
fn broken_rules(mode: &str) -> (Vec<String>, Option<i32>) {
    require::python();
    let lab = Lab::new(&CONFIG.replace("sound", mode));
    let root = env!("CARGO_MANIFEST_DIR");
    for file in ["tests/systems/wrong_node.py", "examples/cheats/honest.py", "examples/shapes/lab.py"] {
        let name = file.rsplit('/').next().unwrap().replace("wrong_", "");
        fs::copy(format!("{root}/{file}"), lab.path(&name)).unwrap();
    }
    let ended = lab.run(&["conformance", "--seed", "1", "--format", "json"]);
    assert!(ended.stdout.starts_with('['), "{}", ended.stderr);
    let nodes: Value = serde_json::from_str(&ended.stdout).unwrap();
    let checks = nodes[0]["checks"].as_array().unwrap().iter();
    let fails = checks.filter(|check| check["verdict"] == "fails" && check["is_required"] == true);
    (fails.map(|check| check["check"].as_str().unwrap().to_owned()).collect(), ended.code)
}

fn assert_breaks(mode: &str, rules: &[&str], code: i32) {
    let (broken, ended) = broken_rules(mode);
    assert_eq!((broken, ended), (rules.iter().map(ToString::to_string).collect(), Some(code)), "{mode}");
}

#[test]
#[ignore = "needs python"]
fn a_sound_node_passes() {
    assert_breaks("sound", &[], 0);
}

#[test]
#[ignore = "needs python"]
fn followers_that_cannot_be_read_are_not_accused() {
    assert_breaks("unreadable", &[], 4);
}

#[test]
#[ignore = "needs python"]
fn two_faults_together_are_both_found() {
    assert_breaks("cancels,any-role", &["replication", "one-leader"], 1);
}

/// Each cheat, and the rules that it breaks.
const CHEATS: [(&str, &str); 5] = [
    ("all", "not-late"),
    ("errors", "no-quorum"),
    ("known-keys", "replication, not-early, no-quorum, impossible-quorum"),
    ("proxy", "not-late, own-copies"),
    ("soon", "not-early, no-quorum, impossible-quorum"),
];

#[test]
#[ignore = "needs python"]
fn a_class_has_a_row_for_each_submission() {
    require::python();
    let cheats = format!("{}/examples/cheats", env!("CARGO_MANIFEST_DIR"));
    let lab = Lab::new("");
    let (config, list) = (format!("{cheats}/experiments.toml"), lab.path("class.csv"));
    // A missing repository does not stop the others.
    let rows = CHEATS.map(|(name, _)| format!("{name},{cheats}/{name}\n")).concat();
    fs::write(&list, format!("student,repository\n{rows}nobody,file:///no/such/repository\n")).unwrap();
    let arguments = ["--config", &config, "conformance", "lab", "--class", "class.csv", "--seed", "1"];
    let ended = lab.run(&[&arguments[..], &["--write", "json=class.json", "--write", "vpl={node}.txt"]].concat());
    assert_eq!(ended.code, Some(1), "{}", ended.stderr);
    for (name, rules) in CHEATS {
        let row = ended.stdout.lines().find(|line| line.trim_start().starts_with(&format!("{name} ")));
        assert!(row.is_some_and(|row| row.trim_end().ends_with(rules)), "{name}: {rules}\n{}", ended.stdout);
        assert!(lab.read(&format!("{name}.txt")).contains("Grade :=>> "));
    }
    assert!(ended.stdout.contains("git clone file:///no/such/repository: "), "{}", ended.stdout);
    // All are judged already.
    let again = lab.run(&[&arguments[..], &["--write", "json=class.json", "--resume"]].concat());
    assert_eq!((again.stdout, again.code), (ended.stdout, ended.code));
}

#[test]
fn what_cannot_be_checked_or_written_is_refused_before_anything_starts() {
    let lab = Lab::new(CONFIG);
    for (args, expected) in [
        (["--only", "speed"], "invalid value 'speed' for '--only <CHECK,...>'"),
        (["--write", "junit"], "--write junit: must be FORMAT=FILE, with FORMAT one of json, csv, "),
        (["--deadline", "5"], "must be a time such as 8m or 90s, not 5"),
    ] {
        let ended = lab.run(&["conformance", args[0], args[1]]);
        assert_eq!(ended.code, Some(2), "{}", ended.stderr);
        assert!(ended.stderr.contains(expected), "{}", ended.stderr);
    }
}
