//! Configures `examples/python-node` with the interactive `labctl init`, then runs it as local processes and in
//! containers.

use std::ffi::OsString;
use std::fs;
use std::path::Path;
use std::process::Command;
use std::sync::OnceLock;

use labctl_test_support::docker::{assert_nothing_left, build_image, folder_label};
use labctl_test_support::lab::Ended;
use labctl_test_support::{program, require};
use serde_json::Value;
use tempfile::TempDir;

use crate::terminal::Terminal;

const ROOT: &str = env!("CARGO_MANIFEST_DIR");
/// An image built from the installed Python.
pub(crate) const BASE: &str = "labctl-test-python";

/// A temporary copy of the example, with a `PATH` that contains labctl.
pub(crate) struct Student {
    pub(crate) folder: TempDir,
    path: OsString,
}

impl Student {
    pub(crate) fn new() -> Self {
        require_packages();
        let folder = tempfile::tempdir().unwrap();
        for file in ["node.py", "requirements.txt", "Dockerfile", "docker-compose.yml"] {
            fs::copy(Path::new(ROOT).join("examples/python-node").join(file), folder.path().join(file)).unwrap();
        }
        let labctl = Path::new(program::labctl()).parent().unwrap().to_owned();
        let search = std::env::var_os("PATH").unwrap_or_default();
        let folders = [labctl].into_iter().chain(std::env::split_paths(&search));
        Self { folder, path: std::env::join_paths(folders).unwrap() }
    }

    /// Like `new`, and also builds the base image of the containers.
    pub(crate) fn in_containers() -> Self {
        let student = Self::new();
        build_base_image();
        fs::write(student.folder.path().join(".env"), format!("BASE={BASE}\n")).unwrap();
        student
    }

    pub(crate) fn command(&self, program: &str, args: &[&str]) -> Command {
        let mut command = Command::new(program);
        command.args(args).current_dir(self.folder.path()).env("PATH", &self.path);
        command
    }

    fn labctl(&self, args: &[&str]) -> Ended {
        self.command(program::labctl(), args).output().unwrap().into()
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.folder.path().join(name)).unwrap()
    }

    /// Runs the experiment at two values of W, and asserts that replication finishes in both runs and that both are
    /// reported.
    fn measure(&self, quorums: [u32; 2], backend: &str) {
        let [first, second] = quorums;
        let ended = self.labctl(&["run", &format!("{first},{second}"), "--backend", backend]);
        assert_eq!(ended.code, Some(0), "{}", ended.stderr);
        for quorum in quorums {
            let manifest: Value = serde_json::from_str(&self.read(&format!("data/W{quorum}/manifest.json"))).unwrap();
            assert_eq!((&manifest["settled"], &manifest["backend"]["name"]), (&true.into(), &backend.into()));
            let writes = self.read(&format!("data/W{quorum}/writes.csv"));
            // With six Python processes on a busy machine, some writes may time out.
            assert!(writes.lines().count() == 101 && writes.contains(",ok,200,"), "{writes}");
        }
        assert!(self.read("report/report.md").contains("## "));
    }

    pub(crate) fn assert_nothing_left(&self) {
        assert_nothing_left(&folder_label(self.folder.path()));
    }
}

fn require_packages() {
    let output = Command::new("python3").args(["-c", "import fastapi, httpx, uvicorn"]).output();
    if !output.is_ok_and(|output| output.status.success()) {
        require::missing("python3", "the one on the PATH cannot import fastapi, httpx and uvicorn");
    }
}

/// Builds [`BASE`] once per test binary.
pub(crate) fn build_base_image() {
    static BUILT: OnceLock<()> = OnceLock::new();
    BUILT.get_or_init(|| build_image("image-from-python", &[BASE, "fastapi", "httpx", "uvicorn", "pip"]));
}

/// Answers the prompts of `labctl init`. `start` contains the prompts and answers about starting the nodes.
fn dialogue(student: &Student, start: &[(&str, &str)]) {
    let mut terminal = Terminal::start(student.command(program::labctl(), &["init"]));
    terminal.answer("Name of your system [mine]: ", "");
    start.iter().for_each(|(question, line)| terminal.answer(question, line));
    let rest = [
        ("Number of followers [5]: ", "two"),
        // Invalid input repeats the prompt.
        ("Number of followers [5]: ", "2"),
        // The interface, and how W is configured.
        ("Number [1]: ", "1"),
        ("Number [1]: ", ""),
        ("Does the system's quorum include the leader? [no]: ", "n"),
        // The source of the replication delay.
        ("Number [1]: ", ""),
        ("Minimum replication delay, in ms [0]: ", ""),
        ("Maximum replication delay, in ms [1000]: ", "40"),
    ];
    rest.iter().for_each(|(question, line)| terminal.answer(question, line));
    let (status, shown) = terminal.end();
    assert!(status.success() && shown.contains("wrote experiments.toml"), "{shown}");
    let validated = student.labctl(&["validate"]);
    assert_eq!(validated.code, Some(0), "{}", validated.stderr);
    assert!(validated.stdout.contains("W = 1, 2 of 2 followers"), "{}", validated.stdout);
}

#[test]
#[ignore = "needs python"]
fn interactive_init_works_for_processes() {
    let student = Student::new();
    fs::remove_file(student.folder.path().join("docker-compose.yml")).unwrap();
    dialogue(
        &student,
        &[
            ("Number [1]: ", ""),
            (
                "Command that starts one node ({port} expands to the node's port) [python3 node.py {port}]: ",
                "python3 node.py",
            ),
        ],
    );
    student.measure([1, 2], "process");
}

#[test]
#[ignore = "needs docker and python"]
fn interactive_init_works_for_containers() {
    let student = Student::in_containers();
    // Under its usual name, the file would be discovered without any prompt.
    fs::rename(student.folder.path().join("docker-compose.yml"), student.folder.path().join("nodes.yml")).unwrap();
    dialogue(
        &student,
        &[
            ("Number [1]: ", "2"),
            ("The Compose file [docker-compose.yml]: ", "nodes.yml"),
            ("The leader's service [leader]: ", ""),
            ("The followers' services; {index} counts from 1 [f{index}]: ", ""),
            ("The port on which each node listens in its container [8080]: ", ""),
        ],
    );
    student.measure([1, 2], "compose");
    student.assert_nothing_left();
}

#[test]
#[ignore = "needs docker and python"]
fn example_configuration_runs_in_containers() {
    let student = Student::in_containers();
    let file = "experiments.toml";
    fs::copy(Path::new(ROOT).join("examples/python-node").join(file), student.folder.path().join(file)).unwrap();
    student.measure([1, 5], "compose");
    student.assert_nothing_left();
}
