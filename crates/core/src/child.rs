//! Runs a short-lived program, such as `docker` or `redis-server --version`, so that it cannot hang labctl.
//!
//! A program may never exit, and may start others that outlive it. It therefore gets a process group of its own, which
//! labctl terminates as a whole. Its output goes to files, because reading a pipe to its end would wait for every
//! descendant that holds the pipe open.

use std::fs::File;
use std::io::{self, Read as _, Seek as _};
use std::os::unix::process::CommandExt as _;
use std::process::{Child, Command, ExitStatus, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use rustix::process::{Pid, Signal, kill_process_group};

const POLL: Duration = Duration::from_millis(20);

/// The time between SIGTERM and SIGKILL.
const GRACE: Duration = Duration::from_secs(2);

/// A temporary file for one or both output streams of a program.
#[derive(Debug)]
pub struct Capture(File);

impl Capture {
    pub fn new() -> io::Result<Self> {
        tempfile::tempfile().map(Self)
    }

    pub fn stream(&self) -> io::Result<Stdio> {
        self.0.try_clone().map(Stdio::from)
    }

    /// The number of bytes that the program has written so far.
    pub fn size(&self) -> u64 {
        self.0.metadata().map_or(0, |metadata| metadata.len())
    }

    pub fn into_bytes(mut self) -> io::Result<Vec<u8>> {
        let mut bytes = Vec::new();
        self.0.rewind()?;
        self.0.read_to_end(&mut bytes)?;
        Ok(bytes)
    }
}

/// Runs a program without input until it exits, or until `may_continue` returns false for the elapsed time. Returns `None` in
/// the second case, after terminating the program's process group.
pub fn run_while(
    command: &mut Command,
    mut may_continue: impl FnMut(Duration) -> bool,
) -> io::Result<Option<ExitStatus>> {
    // The separate group also keeps a second Ctrl-C from interrupting a cleanup.
    let mut child = command.stdin(Stdio::null()).process_group(0).spawn()?;
    let status = wait_while(&mut child, &mut may_continue)?;
    if status.is_none() {
        terminate(&mut child)?;
    }
    Ok(status)
}

fn wait_while(child: &mut Child, may_continue: &mut dyn FnMut(Duration) -> bool) -> io::Result<Option<ExitStatus>> {
    let started = Instant::now();
    let mut pause = Duration::from_millis(1);
    loop {
        let status = child.try_wait()?;
        if status.is_some() || !may_continue(started.elapsed()) {
            return Ok(status);
        }
        thread::sleep(pause);
        pause = POLL.min(pause * 2);
    }
}

/// SIGTERM comes first, so that `docker` can stop its plugins.
fn terminate(child: &mut Child) -> io::Result<()> {
    let group = Pid::from_child(child);
    // Signalling fails if the group has just exited, which is harmless.
    let _ = kill_process_group(group, Signal::TERM);
    if wait_while(child, &mut |elapsed| elapsed < GRACE)?.is_none() {
        let _ = kill_process_group(group, Signal::KILL);
        child.wait()?;
    }
    Ok(())
}
