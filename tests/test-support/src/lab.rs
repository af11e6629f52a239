//! Runs labctl in a temporary working directory.

use std::fs;
use std::net::TcpListener;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};
use std::sync::mpsc;
use std::thread;
use std::time::Duration;

use rustix::process::{Pid, Signal, kill_process};
use tempfile::TempDir;

use crate::ports::ConsecutivePorts;
use crate::program;

/// Twenty writes with delays of up to 20 ms. The timeouts are long, because a message that times out during a stall of
/// the machine is never sent again.
pub const SMALL: &str = r#"
schema = 1
default = "small"

[experiment.small]
quorums = [1, 3]
followers = 3
backend = "process"
[experiment.small.network]
max_delay_ms = 20
replication_timeout_s = 30
global_request_timeout_s = 60
[experiment.small.workload]
writes = 20
concurrency = 5
keys = 4

[experiment.versioned]
quorums = [1]
followers = 3
backend = "process"
[experiment.versioned.network]
max_delay_ms = 20
order = "version"
replication_timeout_s = 30
global_request_timeout_s = 60
[experiment.versioned.workload]
writes = 20
keys = 2
[experiment.versioned.expect]
consistent_at = [1]
"#;

/// Turns a hang into a failure: ten times the duration of the slowest command.
const TIMEOUT: Duration = Duration::from_secs(600);

/// A working directory that is removed on drop.
pub struct Lab {
    folder: TempDir,
}

/// The exit code and output of a finished command.
#[derive(Debug)]
pub struct Ended {
    pub code: Option<i32>,
    pub stdout: String,
    pub stderr: String,
}

impl From<Output> for Ended {
    fn from(output: Output) -> Self {
        Self { code: output.status.code(), stdout: own_lines(&output.stdout), stderr: own_lines(&output.stderr) }
    }
}

/// Omits the lines that depend on the build or on other tests. Those load the machine, and labctl stops the orphans that they
/// leave.
fn own_lines(output: &[u8]) -> String {
    let starts = [
        "labctl: still working after ",
        "labctl: waiting up to ",
        "labctl: stopped the process ",
        "stopped the process ",
        "labctl: warning: this is a quick, unoptimized build",
    ];
    let lines = str::from_utf8(output).unwrap().split_inclusive('\n');
    lines.filter(|line| !starts.iter().any(|start| line.starts_with(start))).collect()
}

impl Lab {
    /// Creates a directory with `config` as its `experiments.toml`.
    pub fn new(config: &str) -> Self {
        Self::with_prefix(".tmp", config)
    }

    /// Like [`Self::new`], in a directory whose name starts with `prefix`.
    pub fn with_prefix(prefix: &str, config: &str) -> Self {
        // On macOS the temporary directory is behind a symbolic link, and labctl prints resolved paths.
        let parent = std::env::temp_dir().canonicalize().unwrap();
        let folder = tempfile::Builder::new().prefix(prefix).tempdir_in(parent).unwrap();
        fs::write(folder.path().join("experiments.toml"), config).unwrap();
        Self { folder }
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    pub fn read(&self, name: &str) -> String {
        fs::read_to_string(self.path(name)).unwrap()
    }

    /// Replaces the contents of a file with the result of `change`.
    pub fn edit(&self, name: &str, change: impl FnOnce(String) -> String) {
        fs::write(self.path(name), change(self.read(name))).unwrap();
    }

    /// Edits a file of a run and removes the run's checksums, so that labctl takes the new contents for a measurement.
    pub fn forge(&self, name: &str, change: impl FnOnce(String) -> String) {
        self.edit(name, change);
        let _ = fs::remove_file(self.path(name).with_file_name(".checksums"));
    }

    /// Builds a labctl command that runs in this directory.
    pub fn command(&self, args: &[&str]) -> Command {
        let mut command = Command::new(program::labctl());
        command.args(args).current_dir(self.folder.path());
        command
    }

    /// Runs labctl to completion.
    pub fn run(&self, args: &[&str]) -> Ended {
        run_with_timeout(&mut self.command(args))
    }

    /// Runs a script with `sh` in this directory. The command `labctl` is the binary under test.
    pub fn shell(&self, script: &str) -> Ended {
        self.shell_with_paths(script, &[])
    }

    /// Like [`Self::shell`]. The script receives `paths` as its arguments, so they may contain spaces and quotes.
    pub fn shell_with_paths(&self, script: &str, paths: &[&Path]) -> Ended {
        let script = format!("labctl() {{ \"$0\" \"$@\"; }}\n{script}");
        let mut command = Command::new("sh");
        run_with_timeout(command.args(["-c", &script, program::labctl()]).args(paths).current_dir(self.folder.path()))
    }

    /// Runs labctl, asserts that it succeeds, and returns its standard output.
    pub fn ok(&self, args: &[&str]) -> String {
        self.exits_with(0, args)
    }

    /// Runs labctl, asserts its exit code, and returns its standard output.
    pub fn exits_with(&self, code: i32, args: &[&str]) -> String {
        let ended = self.run(args);
        assert_eq!(ended.code, Some(code), "{args:?}: {}{}", ended.stdout, ended.stderr);
        ended.stdout
    }

    /// Runs `labctl up` on local processes while the leader's port is in use. Returns the result and that port.
    pub fn up_on_taken_port(&self) -> (Ended, u16) {
        let ports = ConsecutivePorts::reserve();
        let port = ports.first;
        let _listener = TcpListener::bind(("127.0.0.1", port)).unwrap();
        let mut command = self.command(&["up", "1", "--backend", "process"]);
        (self.assert_clean_run(command.env("LABCTL_UP_PORT", port.to_string())), port)
    }

    /// A directory to use as `TMPDIR`. Every user may enter it, because PostgreSQL does not run as root.
    pub fn temp_dir(&self) -> PathBuf {
        let directory = self.path("tmp");
        fs::create_dir_all(&directory).unwrap();
        for path in [self.folder.path(), &directory] {
            fs::set_permissions(path, fs::Permissions::from_mode(0o755)).unwrap();
        }
        directory
    }

    /// Runs labctl and asserts that it leaves no temporary files or processes behind.
    pub fn run_cleanly(&self, args: &[&str]) -> Ended {
        self.assert_clean_run(&mut self.command(args))
    }

    fn assert_clean_run(&self, command: &mut Command) -> Ended {
        let temp_dir = self.temp_dir();
        let ended = run_with_timeout(command.env("TMPDIR", &temp_dir));
        assert_eq!(leftovers(&temp_dir), Vec::<String>::new(), "{}", ended.stderr);
        ended
    }
}

fn run_with_timeout(command: &mut Command) -> Ended {
    let child = command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let pid = Pid::from_child(&child);
    let (sender, finished) = mpsc::channel();
    thread::spawn(move || sender.send(Ended::from(child.wait_with_output().unwrap())));
    finished.recv_timeout(TIMEOUT).unwrap_or_else(|error| {
        // SIGTERM lets labctl stop its nodes. Either signal fails if the process has already exited.
        let _ = kill_process(pid, Signal::TERM);
        let output = finished.recv_timeout(Duration::from_secs(30));
        if output.is_err() {
            let _ = kill_process(pid, Signal::KILL);
        }
        panic!("{command:?}: {error}: {output:?}")
    })
}

/// Lists the files and, on Linux, the processes left behind by commands that used `temp_dir` as `TMPDIR`.
///
/// Some servers overwrite their environment, so a process also counts if its working directory is under `temp_dir`.
pub fn leftovers(temp_dir: &Path) -> Vec<String> {
    let files = fs::read_dir(temp_dir).unwrap().map(|entry| entry.unwrap().path().display().to_string());
    let variable = format!("TMPDIR={}", temp_dir.display());
    let processes = fs::read_dir("/proc").into_iter().flatten().flatten().filter_map(|process| {
        let environment = fs::read(process.path().join("environ")).ok()?;
        let has_variable = environment.split(|byte| *byte == 0).any(|entry| entry == variable.as_bytes());
        let runs_inside = fs::read_link(process.path().join("cwd")).is_ok_and(|cwd| cwd.starts_with(temp_dir));
        (has_variable || runs_inside).then(|| format!("process {}", process.file_name().display()))
    });
    files.chain(processes).collect()
}

/// The relative path and contents of every file under `folder`. Lock files are excluded because they contain a process
/// ID.
pub fn files(folder: &Path) -> Vec<(PathBuf, Vec<u8>)> {
    let mut found = Vec::new();
    let mut folders = vec![folder.to_owned()];
    while let Some(next) = folders.pop() {
        for entry in fs::read_dir(&next).unwrap() {
            let path = entry.unwrap().path();
            if path.is_dir() {
                folders.push(path);
            } else if !path.as_os_str().as_encoded_bytes().ends_with(b".lock") {
                let bytes = fs::read(&path).unwrap();
                found.push((path.strip_prefix(folder).unwrap().to_owned(), bytes));
            }
        }
    }
    found.sort();
    found
}

/// Copies a directory recursively.
pub fn copy(from: &Path, to: &Path) {
    fs::create_dir_all(to).unwrap();
    for entry in fs::read_dir(from).unwrap().map(Result::unwrap) {
        let to = to.join(entry.file_name());
        if entry.path().is_dir() {
            copy(&entry.path(), &to);
        } else {
            fs::copy(entry.path(), to).unwrap();
        }
    }
}
