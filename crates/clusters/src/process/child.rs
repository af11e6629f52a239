//! Spawns and signals child processes.

use std::collections::BTreeMap;
use std::env;
use std::ffi::OsString;
use std::fmt::Debug;
use std::fs::File;
use std::io::{self, BufRead, BufReader};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{self, ChildStdout, Command, Stdio};
use std::sync::mpsc;
use std::thread;
use std::time::{Duration, Instant};

use rustix::process::{Pid, Signal, WaitId, WaitIdOptions, kill_process, waitid};

use super::orphans::{NODE, OWNER};
use super::protocol::Supervision;
use crate::Owner;
use crate::error::status_text;
use crate::network::ENDS_WITH_LABCTL;
use labctl_core::collections::CollectBTree as _;
use labctl_core::model::{NodeProgram, Readiness};

const POLL: Duration = Duration::from_millis(1);

/// A command to run, with all placeholders expanded.
#[derive(Debug)]
pub(super) struct Program {
    pub(super) path: PathBuf,
    pub(super) arguments: Vec<String>,
    /// The complete environment, except for the ownership markers.
    pub(super) variables: BTreeMap<OsString, OsString>,
    /// How to detect that the process is listening.
    pub(super) readiness: Readiness,
    /// The time allowed until the process listens.
    pub(super) start_limit: Duration,
    /// `None` if the program is labctl, which needs no supervisor because it exits with its parent.
    pub(super) supervisor: Option<Supervisor>,
}

/// The supervisor settings for a third-party program.
#[derive(Debug)]
pub(super) struct Supervisor {
    /// The path of the labctl executable.
    pub(super) labctl: PathBuf,
    /// The node's private directory.
    pub(super) folder: PathBuf,
    /// The working directory.
    pub(super) start_in: PathBuf,
    pub(super) supervision: Supervision,
}

/// The variables that a third-party program inherits, so that it can find its libraries, files, user and locale. The
/// system definition sets all others.
const INHERITED: [&str; 16] = [
    "DYLD_LIBRARY_PATH",
    "GOROOT",
    "HOME",
    "JAVA_HOME",
    "LANG",
    "LANGUAGE",
    "LD_LIBRARY_PATH",
    "LOGNAME",
    "PATH",
    "PYTHONPATH",
    "SHELL",
    "TMPDIR",
    "TZ",
    "USER",
    "VIRTUAL_ENV",
    "XDG_RUNTIME_DIR",
];

/// The part of the user's environment that a program inherits.
pub(super) fn inherited_variables(program: &NodeProgram) -> BTreeMap<OsString, OsString> {
    let is_passed = |name: &OsString| {
        INHERITED.iter().any(|passed| name == passed) || name.to_str().is_some_and(|name| name.starts_with("LC_"))
    };
    match program {
        NodeProgram::Labctl => BTreeMap::new(),
        NodeProgram::Executable(_) => env::vars_os().filter(|(name, _)| is_passed(name)).collect_btree(),
    }
}

/// A child process together with its descendants.
pub(super) trait Child: Debug + Send {
    /// labctl's direct child.
    fn process(&mut self) -> &mut process::Child;

    /// The complete lines of output since the last call.
    fn new_lines(&mut self) -> Vec<String>;

    /// The exit status, or `None` while the program is running.
    fn ended(&mut self) -> io::Result<Option<String>>;

    /// Sends SIGKILL and waits. Fails if any process survives.
    fn kill(&mut self) -> io::Result<()>;

    /// Sends the configured stop signal.
    fn send_stop_signal(&mut self) -> io::Result<()>;

    /// Sends SIGSTOP and waits until the processes have stopped.
    fn pause(&mut self) -> io::Result<()>;

    /// Sends SIGCONT and waits until the processes have resumed.
    fn resume(&mut self) -> io::Result<()>;

    /// Requests a shutdown, resuming the processes if they are paused. Does nothing if they have exited.
    fn request_shutdown(&mut self);

    /// Waits for the exit, and returns false if the deadline passes first.
    fn ends_by(&mut self, deadline: Instant) -> io::Result<bool> {
        while self.process().try_wait()?.is_none() {
            if Instant::now() > deadline {
                return Ok(false);
            }
            thread::sleep(POLL);
        }
        Ok(true)
    }
}

/// A command for a node or proxy, with ownership markers in its environment and stderr redirected to `log`.
pub(super) fn command(executable: &Path, name: &str, program: &Program, log: &File) -> io::Result<Command> {
    let mut command = Command::new(executable);
    command
        .env_clear()
        .envs(&program.variables)
        .env(OWNER, Owner::this().to_string())
        .env(NODE, name)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(log.try_clone()?)
        // A separate process group keeps Ctrl-C from reaching the child. It usually also makes the kernel terminate a
        // paused child when labctl dies; see `Direct::pause`.
        .process_group(0);
    Ok(command)
}

/// Parses a process's output lines on a separate thread, skipping those that do not parse.
pub(super) fn read_lines<T: Send + 'static>(
    stdout: Option<ChildStdout>,
    parse: fn(String) -> Option<T>,
) -> mpsc::Receiver<T> {
    let (sender, lines) = mpsc::channel();
    thread::spawn(move || {
        let lines = stdout.into_iter().flat_map(|stdout| BufReader::new(stdout).lines()).map_while(Result::ok);
        for line in lines.filter_map(parse) {
            if sender.send(line).is_err() {
                break;
            }
        }
    });
    lines
}

/// labctl running as a node or proxy. This is a single process that exits with its parent.
#[derive(Debug)]
pub(super) struct Direct {
    child: process::Child,
    /// Lines from stdout.
    lines: mpsc::Receiver<String>,
}

impl Direct {
    /// Starts the process with stderr redirected to `log`.
    pub(super) fn spawn(name: &str, program: &Program, log: &File) -> io::Result<Self> {
        // The child exits when its stdin closes, which happens when this process dies.
        let (variable, value) = ENDS_WITH_LABCTL;
        let mut command = command(&program.path, name, program, log)?;
        let mut child = command.args(&program.arguments).env(variable, value).spawn()?;
        let lines = read_lines(child.stdout.take(), Some);
        Ok(Self { child, lines })
    }

    fn signal(&self, signal: Signal) -> io::Result<()> {
        Ok(kill_process(Pid::from_child(&self.child), signal)?)
    }

    /// Waits until the process has stopped, resumed or exited.
    fn await_change(&self, change: WaitIdOptions) -> io::Result<()> {
        // NOWAIT leaves the exit status for `ended` to collect.
        let options = change | WaitIdOptions::EXITED | WaitIdOptions::NOWAIT;
        waitid(WaitId::Pid(Pid::from_child(&self.child)), options)?;
        Ok(())
    }
}

impl Child for Direct {
    fn process(&mut self) -> &mut process::Child {
        &mut self.child
    }

    fn new_lines(&mut self) -> Vec<String> {
        self.lines.try_iter().collect()
    }

    fn ended(&mut self) -> io::Result<Option<String>> {
        Ok(self.child.try_wait()?.map(status_text))
    }

    fn kill(&mut self) -> io::Result<()> {
        self.child.kill().and_then(|()| self.child.wait().map(drop))
    }

    fn send_stop_signal(&mut self) -> io::Result<()> {
        self.signal(Signal::TERM)
    }

    /// A stopped process cannot notice that labctl has died. However, POSIX requires the kernel to send SIGHUP and
    /// SIGCONT to the stopped members of an orphaned process group (`_exit`, "Consequences of Process Termination").
    /// The group is not orphaned if its new parent is in the same session, as in some containers. The next labctl
    /// process then cleans up; see `orphans`.
    fn pause(&mut self) -> io::Result<()> {
        self.signal(Signal::STOP)?;
        self.await_change(WaitIdOptions::STOPPED)
    }

    fn resume(&mut self) -> io::Result<()> {
        self.signal(Signal::CONT)?;
        self.await_change(WaitIdOptions::CONTINUED)
    }

    fn request_shutdown(&mut self) {
        // The process may have exited already. A stopped process must be resumed to handle SIGTERM.
        let _ = self.signal(Signal::TERM);
        let _ = self.signal(Signal::CONT);
    }
}
