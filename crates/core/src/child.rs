//! Runs a short-lived program, such as `docker` or `redis-server --version`, so that it cannot hang labctl.
//!
//! A program may never exit, and may start others that outlive it. It therefore gets a process group of its own, which
//! labctl terminates as a whole. Its output goes to files, because reading a pipe to its end would wait for every
//! descendant that holds the pipe open.

use std::fs::File;
use std::io::{self, Read as _, Seek as _};
use std::os::unix::process::CommandExt as _;
use std::process::ExitStatus;
use std::thread;
use std::time::{Duration, Instant};

use duct::{Expression, Handle};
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

    pub fn stream(&self) -> io::Result<File> {
        self.0.try_clone()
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

/// Starts a program in a process group of its own, which also keeps a second Ctrl-C from interrupting a cleanup. duct reaps
/// a program whose handle is dropped.
pub fn start(program: &Expression) -> io::Result<Handle> {
    let in_own_group = program.before_spawn(|command| {
        command.process_group(0);
        Ok(())
    });
    in_own_group.unchecked().start()
}

/// Runs a program without input until it exits, or until `may_continue` returns false for the elapsed time. Returns `None` in
/// the second case, after terminating the program's process group.
pub fn run_while(
    program: &Expression,
    mut may_continue: impl FnMut(Duration) -> bool,
) -> io::Result<Option<ExitStatus>> {
    let child = start(&program.stdin_null())?;
    let status = wait_while(&child, &mut may_continue)?;
    if status.is_none() {
        terminate(&child)?;
    }
    Ok(status)
}

fn wait_while(child: &Handle, may_continue: &mut dyn FnMut(Duration) -> bool) -> io::Result<Option<ExitStatus>> {
    let started = Instant::now();
    let mut pause = Duration::from_millis(1);
    loop {
        let status = child.try_wait()?.map(|output| output.status);
        if status.is_some() || !may_continue(started.elapsed()) {
            return Ok(status);
        }
        thread::sleep(pause);
        pause = POLL.min(pause * 2);
    }
}

/// SIGTERM comes first, so that `docker` can stop its plugins.
fn terminate(child: &Handle) -> io::Result<()> {
    signal_group(child, Signal::TERM);
    if wait_while(child, &mut |elapsed| elapsed < GRACE)?.is_none() {
        signal_group(child, Signal::KILL);
        child.wait()?;
    }
    Ok(())
}

fn signal_group(child: &Handle, signal: Signal) {
    for group in child.pids().into_iter().filter_map(|pid| Pid::from_raw(pid.cast_signed())) {
        // Signalling fails if the group has just exited, which is harmless.
        let _ = kill_process_group(group, signal);
    }
}
