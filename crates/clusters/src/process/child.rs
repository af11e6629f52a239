//! A program as a child process of labctl.

use std::collections::BTreeMap;
use std::env;
use std::ffi::OsString;
use std::fmt::Debug;
use std::fs::File;
use std::io::{self, BufRead, BufReader};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{self, ChildStdout, Command, Stdio};
use std::str::FromStr;
use std::sync::mpsc;
use std::thread;
use std::time::{Duration, Instant};

use rustix::process::{Pid, Signal, WaitId, WaitIdOptions, kill_process, waitid};

use super::orphans::{NODE, OWNER};
use super::protocol::Supervision;
use crate::Owner;
use crate::error::status_text;
use crate::network::ENDS_WITH_LABCTL;
use labctl_core::model::{NodeProgram, Readiness};

/// How often a process that is to end is looked at.
const POLL: Duration = Duration::from_millis(1);

/// What one process is to run, with every place of its texts filled in.
#[derive(Debug)]
pub(super) struct Program {
    /// The executable.
    pub(super) path: PathBuf,
    pub(super) arguments: Vec<String>,
    /// Its whole environment, but for the mark of its owner.
    pub(super) variables: BTreeMap<OsString, OsString>,
    /// How it shows that it listens.
    pub(super) readiness: Readiness,
    /// How long it may take until it listens.
    pub(super) start_limit: Duration,
    /// What supervises it. `None` if it is labctl itself, which ends by itself once its parent is gone.
    pub(super) supervisor: Option<Supervisor>,
}

/// What supervises a program that knows nothing of labctl.
#[derive(Debug)]
pub(super) struct Supervisor {
    /// The executable of labctl.
    pub(super) labctl: PathBuf,
    /// The folder that is the program's own.
    pub(super) folder: PathBuf,
    /// The folder in which the program starts.
    pub(super) start_in: PathBuf,
    pub(super) supervision: Supervision,
}

/// Variables of the user's environment that a foreign program gets: what it needs to find its
/// libraries, its files, its user and its language. All else that it depends on the system sets.
const PASSED_ON: [&str; 16] = [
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

/// The variables of the user's environment that a program gets.
pub(super) fn passed_on(program: &NodeProgram) -> BTreeMap<OsString, OsString> {
    let is_passed = |name: &OsString| {
        PASSED_ON.iter().any(|passed| name == passed) || name.to_str().is_some_and(|name| name.starts_with("LC_"))
    };
    match program {
        NodeProgram::Labctl => BTreeMap::new(),
        NodeProgram::Executable(_) => env::vars_os().filter(|(name, _)| is_passed(name)).collect(),
    }
}

/// A process that labctl has started, with all the processes that this one has started.
pub(super) trait Child: Debug + Send {
    /// The process that is labctl's own child.
    fn process(&mut self) -> &mut process::Child;

    /// The whole lines that it has printed since the last call.
    fn new_lines(&mut self) -> Vec<String>;

    /// How its program ended. `None` while it runs.
    fn ended(&mut self) -> io::Result<Option<String>>;

    /// SIGKILL, and its end. An error if something of it is left.
    fn kill(&mut self) -> io::Result<()>;

    /// Sends its stop signal.
    fn ask_to_stop(&mut self) -> io::Result<()>;

    /// SIGSTOP; it stands still when this returns.
    fn pause(&mut self) -> io::Result<()>;

    /// SIGCONT; it goes on when this returns.
    fn resume(&mut self) -> io::Result<()>;

    /// Asks it to end, frozen or not, if it has not ended yet.
    fn ask_to_end(&mut self);

    /// Whether all of it has ended by a deadline.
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

/// A command that starts a node or proxy of this name, with what tells a later labctl whose it is. Its standard error
/// goes to `log`.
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
        // A Ctrl-C on the terminal is labctl's to handle. A group of its own also has the kernel wake and end a
        // frozen process once labctl is gone, mostly: see `Direct::pause`.
        .process_group(0);
    Ok(command)
}

/// Reads the lines that a process prints on a thread of their own; those that say nothing here are left out.
pub(super) fn read_lines<T: FromStr + Send + 'static>(stdout: Option<ChildStdout>) -> mpsc::Receiver<T> {
    let (sender, lines) = mpsc::channel();
    thread::spawn(move || {
        let lines = stdout.into_iter().flat_map(|stdout| BufReader::new(stdout).lines()).map_while(Result::ok);
        for line in lines.filter_map(|line| line.parse().ok()) {
            if sender.send(line).is_err() {
                break;
            }
        }
    });
    lines
}

/// A child that ends by itself once labctl is gone: labctl itself, as a node or a proxy. One process, without children.
#[derive(Debug)]
pub(super) struct Direct {
    child: process::Child,
    /// Lines of its standard output.
    lines: mpsc::Receiver<String>,
}

impl Direct {
    /// Starts it; its standard error goes to `log`.
    pub(super) fn spawn(name: &str, program: &Program, log: &File) -> io::Result<Self> {
        // It holds the read end of a pipe, and ends once this labctl, which has the other, is gone.
        let (variable, value) = ENDS_WITH_LABCTL;
        let mut command = command(&program.path, name, program, log)?;
        let mut child = command.args(&program.arguments).env(variable, value).spawn()?;
        let lines = read_lines(child.stdout.take());
        Ok(Self { child, lines })
    }

    fn signal(&self, signal: Signal) -> io::Result<()> {
        Ok(kill_process(Pid::from_child(&self.child), signal)?)
    }

    /// Waits until the kernel has frozen or thawed it, or it has ended, which `ended` will tell.
    fn await_change(&self, change: WaitIdOptions) -> io::Result<()> {
        // Its end is left for `Child` to see.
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

    fn ask_to_stop(&mut self) -> io::Result<()> {
        self.signal(Signal::TERM)
    }

    /// A frozen process cannot see that labctl is gone, but it is in a process group that it shares with no other node,
    /// and POSIX has the kernel send SIGHUP and SIGCONT to the stopped members of a group that is orphaned (`_exit`,
    /// "Consequences of Process Termination"). It is not orphaned where labctl's heir is of the same session, as in some
    /// containers; then the next labctl finds it: see `orphans`.
    fn pause(&mut self) -> io::Result<()> {
        self.signal(Signal::STOP)?;
        self.await_change(WaitIdOptions::STOPPED)
    }

    fn resume(&mut self) -> io::Result<()> {
        self.signal(Signal::CONT)?;
        self.await_change(WaitIdOptions::CONTINUED)
    }

    fn ask_to_end(&mut self) {
        // It may have ended already. Frozen, it has to wake up to take notice.
        let _ = self.signal(Signal::TERM);
        let _ = self.signal(Signal::CONT);
    }
}
