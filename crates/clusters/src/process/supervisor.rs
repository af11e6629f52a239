//! `labctl supervise`: the parent of a program that knows nothing of labctl.
//!
//! It inherits whatever the program starts, takes orders on its standard input and tells on its
//! standard output what becomes of the program. Its standard error is the file of the node's log.
//! Once its input ends, because labctl has ended or was killed, it kills every process of the node and
//! ends too.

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

use super::family;
use super::log::BoundedLog;
use super::protocol::{NodeOrder, Notice, Supervision};
use crate::error::status_text;
use labctl_core::model::{RunAs, StopSignal};
use labctl_core::platform;

/// How long the last of the node's output may take to be read.
const DRAIN_LIMIT: Duration = Duration::from_secs(2);
/// How much of the output is read at a time.
const CHUNK_BYTES: usize = 64 * 1024;
/// How long killed processes may take to end.
const KILL_LIMIT: Duration = Duration::from_secs(10);
/// How often they are killed meanwhile, since others may have been started.
const KILL_PAUSE: Duration = Duration::from_millis(2);
/// The kernel's list of shared memory (proc_sysvipc_shm(5)).
const SEGMENTS: &str = "sysvipc/shm";

/// What happens to a supervisor.
pub(super) enum SupervisorEvent {
    /// labctl gives an order.
    Ordered(NodeOrder),
    /// labctl has closed the input of a session.
    Closed,
    /// labctl is gone, or somebody asks the supervisor to end.
    Abandoned,
    /// A process below the supervisor has ended.
    Ended(Pid, WaitStatus),
    /// The last of them has ended.
    AllEnded,
}

/// Starts what is to be supervised, and reports from then on what happens to the supervisor.
pub(super) fn start<T>(
    spawn: impl FnOnce() -> io::Result<T>,
) -> io::Result<(T, Sender<SupervisorEvent>, Receiver<SupervisorEvent>)> {
    let (sender, events) = mpsc::channel();
    // Before there is a process that a signal could leave behind.
    report_signals(sender.clone())?;
    platform::adopt_orphans()?;
    let started = spawn()?;
    report_ends(sender.clone());
    Ok((started, sender, events))
}

/// Takes notice of the signals that ask a supervisor to end, on a thread of their own.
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

/// Takes notice of the end of every process below this one, on a thread of its own. While one of them
/// is left, one is a child of this process.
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

/// Kills every process below this one until none is left; `child` is the one that this process started.
///
/// # Errors
/// The ids of those that are left after the time limit.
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

/// Runs a program under supervision until it and all that it started have ended.
#[must_use]
pub fn supervise(supervision: Supervision, program: &OsString, arguments: &[OsString]) -> ExitCode {
    let ((child, drain), sender, events) = match start(|| spawn(supervision.user, program, arguments)) {
        Ok(started) => started,
        Err(error) => {
            tell(&Notice::Unstartable(error.to_string()));
            return ExitCode::FAILURE;
        }
    };
    tell(&Notice::Started);
    read_orders(sender);
    let (is_clean, ended) = watch(child, supervision.stop_signal, &events);
    let deadline = Instant::now() + DRAIN_LIMIT;
    while !drain.is_finished() && Instant::now() < deadline {
        thread::sleep(KILL_PAUSE);
    }
    // After the log is complete: on this notice labctl looks for the reason in it.
    if let Some(status) = ended {
        tell(&Notice::Ended(status));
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
        // Without the groups of the supervisor's user: the standard library drops them with the user.
        command.uid(uid).gid(gid);
    }
    let child = command.spawn()?;
    // `command`, which ends here, holds the write end of the pipe.
    Ok((Pid::from_child(&child), thread::spawn(move || drain(output, &log))))
}

/// Writes what the node prints to its log. A log that cannot be written, as on a full disk, must
/// not stop the node: its output is read all the same.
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

/// Reads labctl's orders on a thread of their own.
fn read_orders(events: Sender<SupervisorEvent>) {
    thread::spawn(move || {
        for line in io::stdin().lock().lines().map_while(Result::ok) {
            match line.parse() {
                Ok(order) => drop(events.send(SupervisorEvent::Ordered(order))),
                Err(reason) => tell(&Notice::Refused(reason)),
            }
        }
        let _ = events.send(SupervisorEvent::Abandoned);
    });
}

/// Carries out orders until every process of the node has ended. True if that is so, and how the program ended, if by itself.
fn watch(child: Pid, stop_signal: StopSignal, events: &Receiver<SupervisorEvent>) -> (bool, Option<String>) {
    let stop_signal = match stop_signal {
        StopSignal::Terminate => process::Signal::TERM,
        StopSignal::Interrupt => process::Signal::INT,
    };
    loop {
        match events.recv().unwrap_or(SupervisorEvent::Abandoned) {
            SupervisorEvent::Ordered(NodeOrder::Pause) => answer(family::freeze(child)),
            SupervisorEvent::Ordered(NodeOrder::Resume) => answer(family::thaw(child)),
            SupervisorEvent::Ordered(NodeOrder::Stop) => {
                answer(kill_process(child, stop_signal).map_err(io::Error::from))
            }
            SupervisorEvent::Ordered(NodeOrder::Kill) | SupervisorEvent::Abandoned => {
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

/// Kills every process of the node until none is left; true if that is so in time.
fn kill_all(child: Pid, events: &Receiver<SupervisorEvent>) -> bool {
    let mut creators = family::descendants(process::getpid());
    creators.push(child);
    let ended = end_all(child, events);
    remove_segments(&creators);
    ended.map_err(|left| tell(&Notice::Left(left))).is_ok()
}

/// Removes the shared memory that one of these processes has made, and that no process uses: databases have some
/// (shm_overview(7), System V), and only their orderly end removes it.
fn remove_segments(creators: &[Pid]) {
    let segments = platform::read_proc(SEGMENTS).unwrap_or_default();
    let creators: Vec<i32> = creators.iter().map(|pid| pid.as_raw_nonzero().get()).collect();
    for id in segments.lines().filter_map(|line| unused(line, &creators)) {
        // There is no call for it without `unsafe`. What cannot be removed is a few bytes until the machine ends.
        let mut command = Command::new("ipcrm");
        command.args(["--shmem-id", &id.to_string()]).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
        let _ = command.status();
    }
}

/// The id in a line of the list, `key shmid perms size cpid lpid nattch ...`, if one of these processes has made the segment
/// and none uses it.
fn unused(line: &str, creators: &[i32]) -> Option<i64> {
    let fields: Vec<&str> = line.split_whitespace().collect();
    let is_theirs = creators.contains(&fields.get(4)?.parse().ok()?) && *fields.get(6)? == "0";
    is_theirs.then(|| fields.get(1)?.parse().ok()).flatten()
}

fn answer(done: io::Result<()>) {
    tell(&done.map_or_else(|error| Notice::Refused(error.to_string()), |()| Notice::Done));
}

/// Tells labctl something. Where labctl is gone, the end of the orders will say so.
fn tell(notice: &Notice) {
    let mut output = io::stdout().lock();
    let _ = writeln!(output, "{notice}").and_then(|()| output.flush());
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_segment_of_the_process_is_found_once_nobody_uses_it() {
        let line = "   2359 32768   600   56  4321  4399      0   101   104   101   104 1 2 3 4096 0";
        assert_eq!(unused(line, &[1, 4321]), Some(32_768));
        assert_eq!(unused(line, &[432]), None);
        assert_eq!(unused(&line.replace("4399      0", "4399      1"), &[4321]), None);
        assert_eq!(unused("       key      shmid perms       size  cpid  lpid nattch", &[4321]), None);
    }
}
