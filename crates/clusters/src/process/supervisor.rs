//! `labctl supervise`: the parent process of a third-party node.
//!
//! The supervisor adopts the node's orphaned descendants, reads commands from stdin and reports events on stdout. Its
//! stderr is the node's log file. When stdin closes because labctl has died, it kills all of the node's processes and
//! exits.

use std::ffi::OsString;
use std::fs::File;
use std::io::{self, BufRead, PipeReader, Read, Write};
use std::os::fd::AsFd;
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::process::{Command, ExitCode, ExitStatus, Stdio};
use std::sync::mpsc::{self, Receiver, Sender};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use rustix::io::Errno;
use rustix::process::{self, Pid, WaitOptions, WaitStatus, kill_process, wait};
use tokio::signal::unix::{SignalKind, signal};

use super::log::BoundedLog;
use super::protocol::{NodeCommand, Notice, Supervision};
use super::{family, shared_memory};
use crate::error::status_text;
use labctl_core::model::{RunAs, StopSignal};
use labctl_core::platform;

/// The time allowed for reading the node's remaining output after it exits.
const DRAIN_LIMIT: Duration = Duration::from_secs(2);
const CHUNK_BYTES: usize = 64 * 1024;
/// The time allowed for killed processes to exit.
const KILL_LIMIT: Duration = Duration::from_secs(10);
/// SIGKILL is repeated at this interval, to catch newly forked processes.
const KILL_PAUSE: Duration = Duration::from_millis(2);

pub(super) enum SupervisorEvent {
    /// labctl sent a command.
    Ordered(NodeCommand),
    /// labctl has closed the input of a session.
    Closed,
    /// labctl has exited, or the supervisor received a termination signal.
    Abandoned,
    /// A descendant has exited.
    Ended(Pid, WaitStatus),
    /// No descendants remain.
    AllEnded,
}

/// Spawns the program, and starts the threads that report signals and exits.
pub(super) fn start<T>(
    spawn: impl FnOnce() -> io::Result<T>,
) -> io::Result<(T, Sender<SupervisorEvent>, Receiver<SupervisorEvent>)> {
    let (sender, events) = mpsc::channel();
    // Install the handlers first, so that an early signal cannot orphan the child.
    report_signals(sender.clone())?;
    platform::adopt_orphans()?;
    let started = spawn()?;
    report_ends(sender.clone());
    Ok((started, sender, events))
}

/// Reports termination signals from a separate thread.
fn report_signals(events: Sender<SupervisorEvent>) -> io::Result<()> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let catch = |kind| {
        let _inside = runtime.enter();
        signal(kind)
    };
    let (mut terminate, mut interrupt) = (catch(SignalKind::terminate())?, catch(SignalKind::interrupt())?);
    let mut hangup = catch(SignalKind::hangup())?;
    thread::spawn(move || {
        runtime.block_on(async {
            tokio::select! {
                _ = terminate.recv() => {}
                _ = interrupt.recv() => {}
                _ = hangup.recv() => {}
            }
        });
        let _ = events.send(SupervisorEvent::Abandoned);
    });
    Ok(())
}

/// Reaps descendants on a separate thread. Orphans are reparented to this process, so `wait` fails only when none
/// remain.
fn report_ends(events: Sender<SupervisorEvent>) {
    thread::spawn(move || {
        loop {
            let event = match wait(WaitOptions::empty()) {
                Ok(Some((pid, status))) => SupervisorEvent::Ended(pid, status),
                Err(Errno::INTR) | Ok(None) => continue,
                Err(_) => SupervisorEvent::AllEnded,
            };
            let was_last = matches!(event, SupervisorEvent::AllEnded);
            if events.send(event).is_err() || was_last {
                return;
            }
        }
    });
}

/// Kills descendants until none remain; `child` is the direct child.
///
/// # Errors
/// The PIDs of the processes that survive the timeout.
pub(super) fn end_all(child: Pid, events: &Receiver<SupervisorEvent>) -> Result<(), String> {
    let deadline = Instant::now() + KILL_LIMIT;
    while Instant::now() <= deadline {
        family::kill(child);
        let until = Instant::now() + KILL_PAUSE;
        while let Ok(event) = events.recv_timeout(until.saturating_duration_since(Instant::now())) {
            if matches!(event, SupervisorEvent::AllEnded) {
                return Ok(());
            }
        }
    }
    Err(family::left(child))
}

/// Supervises a program until it and its descendants have exited.
pub fn supervise(supervision: Supervision, program: &OsString, arguments: &[OsString]) -> ExitCode {
    let ((child, drain), sender, events) = match start(|| spawn(supervision.user, program, arguments)) {
        Ok(started) => started,
        Err(error) => {
            send_notice(&Notice::Unstartable(error.to_string()));
            return ExitCode::FAILURE;
        }
    };
    send_notice(&Notice::Started);
    read_orders(sender);
    let (is_clean, ended) = watch(child, supervision.stop_signal, &events);
    let deadline = Instant::now() + DRAIN_LIMIT;
    while !drain.is_finished() && Instant::now() < deadline {
        thread::sleep(KILL_PAUSE);
    }
    // Report the exit only now, because labctl reads the log when it receives this notice.
    if let Some(status) = ended {
        send_notice(&Notice::Ended(status));
    }
    if is_clean { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

/// Starts the program in a new process group, so that it cannot signal its supervisor by
/// signalling its group.
fn spawn(user: Option<RunAs>, program: &OsString, arguments: &[OsString]) -> io::Result<(Pid, JoinHandle<()>)> {
    let log = BoundedLog::new(File::from(io::stderr().as_fd().try_clone_to_owned()?));
    log.reserve();
    let (output, input) = io::pipe()?;
    let mut command = Command::new(program);
    command.args(arguments).stdin(Stdio::null()).stdout(input.try_clone()?).stderr(input).process_group(0);
    if let Some(RunAs { uid, gid }) = user {
        // The standard library also drops the supplementary groups when it changes the user.
        command.uid(uid).gid(gid);
    }
    let child = command.spawn()?;
    // Dropping `command` closes this process's write end of the pipe.
    Ok((Pid::from_child(&child), thread::spawn(move || drain(output, &log))))
}

/// Copies the node's output to its log. Write errors, such as a full disk, are ignored so that the node never blocks.
fn drain(mut output: PipeReader, log: &BoundedLog) {
    let mut buffer = vec![0; CHUNK_BYTES];
    loop {
        match output.read(&mut buffer) {
            Ok(0) => return,
            Ok(length) => drop(log.write(&buffer[..length])),
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(_) => return,
        }
    }
}

/// Reads labctl's commands on a separate thread.
fn read_orders(events: Sender<SupervisorEvent>) {
    thread::spawn(move || {
        for line in io::stdin().lock().lines().map_while(Result::ok) {
            match serde_json::from_str(&line) {
                Ok(order) => drop(events.send(SupervisorEvent::Ordered(order))),
                Err(_) => send_notice(&Notice::Refused(format!("{line:?} is not a supervisor command"))),
            }
        }
        let _ = events.send(SupervisorEvent::Abandoned);
    });
}

/// Executes commands until the node ends. Returns whether all processes are gone, and the program's exit status unless
/// the supervisor killed it.
fn watch(child: Pid, stop_signal: StopSignal, events: &Receiver<SupervisorEvent>) -> (bool, Option<String>) {
    let stop_signal = match stop_signal {
        StopSignal::Terminate => process::Signal::TERM,
        StopSignal::Interrupt => process::Signal::INT,
    };
    loop {
        match events.recv().unwrap_or(SupervisorEvent::Abandoned) {
            SupervisorEvent::Ordered(NodeCommand::Pause) => acknowledge(family::freeze(child)),
            SupervisorEvent::Ordered(NodeCommand::Resume) => acknowledge(family::thaw(child)),
            SupervisorEvent::Ordered(NodeCommand::Stop) => {
                acknowledge(kill_process(child, stop_signal).map_err(io::Error::from))
            }
            SupervisorEvent::Ordered(NodeCommand::Kill) | SupervisorEvent::Abandoned => {
                return (kill_all(child, events), None);
            }
            SupervisorEvent::Ended(pid, status) if pid == child => {
                return (kill_all(child, events), Some(status_text(ExitStatus::from_raw(status.as_raw()))));
            }
            SupervisorEvent::Ended(..) | SupervisorEvent::Closed => {}
            SupervisorEvent::AllEnded => return (true, None),
        }
    }
}

/// Kills all of the node's processes. Returns false if any survive the timeout.
fn kill_all(child: Pid, events: &Receiver<SupervisorEvent>) -> bool {
    let mut creators = family::descendants(process::getpid());
    creators.push(child);
    let ended = end_all(child, events);
    shared_memory::remove_unused(&creators);
    ended.map_err(|left| send_notice(&Notice::Left(left))).is_ok()
}

fn acknowledge(done: io::Result<()>) {
    send_notice(&done.map_or_else(|error| Notice::Refused(error.to_string()), |()| Notice::Done));
}

/// Sends a notice. Errors are ignored, because the command reader detects that labctl has exited.
fn send_notice(notice: &Notice) {
    let mut output = io::stdout().lock();
    let _ = writeln!(output, "{}", serde_json::json!(notice)).and_then(|()| output.flush());
}
