//! `labctl supervise --session`: supervises a program that communicates with labctl over stdin and stdout.
//!
//! The program inherits the supervisor's streams, so no data is copied. When labctl closes stdin, the program gets a
//! short time to exit. When the stderr pipe closes because labctl has died, the program and its descendants are killed.

use std::ffi::OsString;
use std::fs::File;
use std::io::{self, Write as _};
use std::os::fd::AsFd as _;
use std::os::unix::process::CommandExt as _;
use std::process::{Command, ExitCode};
use std::sync::mpsc::{Receiver, Sender};
use std::thread;
use std::time::{Duration, Instant};

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::process::{Pid, WaitStatus};

use super::orphans::OWNER;
use super::supervisor::{SupervisorEvent, end_all, start};
use crate::Owner;

/// The time allowed for the program to exit after its stdin closes.
const CLOSE_LIMIT: Duration = Duration::from_secs(2);
/// macOS reports a hang-up only if `POLLHUP` is requested. Input for the program can then end the wait early or make it
/// miss a later hang-up, so the call is repeated after a timeout and a pause.
const POLL_LIMIT: Timespec = Timespec { tv_sec: 0, tv_nsec: 250_000_000 };
const POLL_PAUSE: Duration = Duration::from_millis(10);
/// The shell's conventional exit code for a command that cannot be started.
const UNSTARTABLE: u8 = 127;
/// Shells report death by a signal as this value plus the signal number.
const SIGNALLED: i32 = 128;

/// Runs a program until it and its descendants have exited, and returns the program's exit code.
pub fn supervise_session(program: &OsString, arguments: &[OsString]) -> ExitCode {
    match start(|| spawn(program, arguments)) {
        Ok((child, sender, events)) => {
            watch_streams(sender);
            watch(child, &events)
        }
        Err(error) => {
            let _ = writeln!(io::stderr(), "{} cannot be started: {error}", program.display());
            UNSTARTABLE.into()
        }
    }
}

/// Starts the program in a new process group, so that it cannot signal its supervisor by signalling its group.
fn spawn(program: &OsString, arguments: &[OsString]) -> io::Result<Pid> {
    let mut command = Command::new(program);
    // The marker lets the next labctl process find the program if this supervisor is killed.
    command.args(arguments).env(OWNER, Owner::this().to_string()).process_group(0);
    let child = Pid::from_child(&command.spawn()?);
    // Release this copy of stdout, so that labctl sees EOF when the program closes it.
    rustix::stdio::dup2_stdout(File::open("/dev/null")?)?;
    Ok(child)
}

/// Starts a thread that reports when labctl closes the program's input, and when labctl is gone.
fn watch_streams(events: Sender<SupervisorEvent>) {
    thread::spawn(move || {
        let (input, errors) = (io::stdin(), io::stderr());
        let mut is_open = true;
        loop {
            let mut streams = vec![PollFd::from_borrowed_fd(errors.as_fd(), PollFlags::HUP)];
            if is_open {
                streams.push(PollFd::from_borrowed_fd(input.as_fd(), PollFlags::HUP));
            }
            if poll(&mut streams, Some(&POLL_LIMIT)).is_err() {
                continue;
            }
            let is_closed = |stream: Option<&PollFd<'_>>| stream.is_some_and(|stream| !stream.revents().is_empty());
            let event = match (is_closed(streams.first()), is_closed(streams.get(1))) {
                (true, _) => SupervisorEvent::Abandoned,
                (false, true) => SupervisorEvent::Closed,
                (false, false) => {
                    thread::sleep(POLL_PAUSE);
                    continue;
                }
            };
            is_open = false;
            let was_last = matches!(event, SupervisorEvent::Abandoned);
            if events.send(event).is_err() || was_last {
                return;
            }
        }
    });
}

/// Waits until the program or labctl exits, and then kills the remaining processes.
fn watch(child: Pid, events: &Receiver<SupervisorEvent>) -> ExitCode {
    let mut deadline: Option<Instant> = None;
    let code = loop {
        // A timeout means that the program did not exit after its stdin closed.
        let event = match deadline {
            None => events.recv().ok(),
            Some(deadline) => events.recv_timeout(deadline.saturating_duration_since(Instant::now())).ok(),
        };
        match event.unwrap_or(SupervisorEvent::Abandoned) {
            SupervisorEvent::Closed => deadline = Some(Instant::now() + CLOSE_LIMIT),
            SupervisorEvent::Ended(pid, status) if pid == child => break exit_code(status),
            SupervisorEvent::Ended(..) | SupervisorEvent::Ordered(_) => {}
            SupervisorEvent::Abandoned | SupervisorEvent::AllEnded => break ExitCode::FAILURE,
        }
    };
    if let Err(left) = end_all(child, events) {
        let _ = writeln!(io::stderr(), "these processes cannot be killed: {left}");
    }
    code
}

/// Converts a wait status to an exit code, as a shell does.
fn exit_code(status: WaitStatus) -> ExitCode {
    let code = status.exit_status().or_else(|| status.terminating_signal().map(|signal| SIGNALLED + signal));
    code.and_then(|code| u8::try_from(code).ok()).map_or(ExitCode::FAILURE, ExitCode::from)
}
