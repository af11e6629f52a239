//! labctl's side of the connection to a [`supervisor`](super::supervisor).

use std::fs::File;
use std::io::{self, Write};
use std::path::PathBuf;
use std::process::{self, ChildStdin};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::{Duration, Instant};

use super::child::{Child, Program, Supervisor, command, read_lines};
use super::log::BoundedLog;
use super::orphans::{self, FOLDER};
use super::protocol::{COMMAND, NodeCommand, Notice};
use crate::error::status_text;

/// The timeout for each supervisor operation. It exceeds the supervisor's own timeouts.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(20);

/// A program and its supervisor.
#[derive(Debug)]
pub(super) struct Supervised {
    supervisor: process::Child,
    orders: Option<ChildStdin>,
    notices: mpsc::Receiver<Notice>,
    /// The program's exit status, once it has exited.
    ended: Option<String>,
    /// Processes that could not be killed.
    left: Option<String>,
    /// The node's private directory, which identifies its processes if the supervisor is killed.
    folder: PathBuf,
    log: BoundedLog,
    /// The number of log bytes already read.
    seen: u64,
    /// The incomplete last line of the log.
    partial_line: Vec<u8>,
}

impl Supervised {
    /// Starts the program under `labctl supervise`.
    pub(super) fn spawn(name: &str, settings: &Supervisor, program: &Program, log: &File) -> io::Result<Self> {
        // Skip the output of earlier starts before this one can add to it.
        let output = BoundedLog::new(log.try_clone()?);
        let (_, seen) = output.since(0)?;
        let mut supervisor = command(&settings.labctl, name, program, log)?
            .arg(COMMAND)
            .args(settings.supervision.arguments())
            .arg("--")
            .arg(&program.path)
            .args(&program.arguments)
            .env(FOLDER, &settings.folder)
            .current_dir(&settings.start_in)
            .spawn()?;
        let orders = supervisor.stdin.take();
        let notices = read_lines(supervisor.stdout.take(), |line| serde_json::from_str(&line).ok());
        let mut started = Self {
            supervisor,
            orders,
            notices,
            ended: None,
            left: None,
            folder: settings.folder.clone(),
            log: output,
            seen,
            partial_line: Vec::new(),
        };
        started.await_notice(&Notice::Started)?;
        Ok(started)
    }

    /// Sends a command and waits for its acknowledgement.
    fn order(&mut self, order: NodeCommand) -> io::Result<()> {
        self.send(order)?;
        self.await_notice(&Notice::Done)
    }

    fn send(&mut self, order: NodeCommand) -> io::Result<()> {
        let orders = self.orders.as_mut().ok_or_else(|| io::Error::other("the supervisor is shutting down"))?;
        writeln!(orders, "{}", serde_json::to_string(&order)?)
    }

    /// Waits for a specific notice from the supervisor.
    fn await_notice(&mut self, wanted: &Notice) -> io::Result<()> {
        let deadline = Instant::now() + RESPONSE_TIMEOUT;
        loop {
            match self.notices.recv_timeout(deadline.saturating_duration_since(Instant::now())) {
                Ok(notice) if notice == *wanted => return Ok(()),
                Ok(Notice::Unstartable(reason) | Notice::Refused(reason)) => return Err(io::Error::other(reason)),
                Ok(notice) => self.note(notice),
                Err(RecvTimeoutError::Timeout) => return Err(io::Error::other("the supervisor does not respond")),
                Err(RecvTimeoutError::Disconnected) => {
                    let ended = self.ended()?.unwrap_or_default();
                    return Err(io::Error::other(format!("the process has exited ({ended})")));
                }
            }
        }
    }

    /// Processes the notices that the supervisor sent just before it exited.
    fn await_last_notices(&mut self) {
        while let Ok(notice) = self.notices.recv() {
            self.note(notice);
        }
    }

    fn note(&mut self, notice: Notice) {
        match notice {
            Notice::Ended(how) => self.ended = Some(how),
            Notice::Left(pids) => self.left = Some(pids),
            Notice::Started | Notice::Unstartable(_) | Notice::Done | Notice::Refused(_) => {}
        }
    }
}

impl Child for Supervised {
    fn process(&mut self) -> &mut process::Child {
        &mut self.supervisor
    }

    fn new_lines(&mut self) -> Vec<String> {
        let Ok((new, seen)) = self.log.since(self.seen) else { return Vec::new() };
        self.seen = seen;
        self.partial_line.extend(new);
        let whole = self.partial_line.iter().rposition(|byte| *byte == b'\n').map_or(0, |end| end + 1);
        let rest = self.partial_line.split_off(whole);
        let lines = std::mem::replace(&mut self.partial_line, rest);
        String::from_utf8_lossy(&lines).lines().map(str::to_owned).collect()
    }

    fn ended(&mut self) -> io::Result<Option<String>> {
        while let Ok(notice) = self.notices.try_recv() {
            self.note(notice);
        }
        if self.ended.is_none()
            && let Some(status) = self.supervisor.try_wait()?
        {
            self.await_last_notices();
            if self.ended.is_none() {
                orphans::kill_node(&self.folder);
                self.ended = Some(format!("its supervisor exited: {}", status_text(status)));
            }
        }
        Ok(self.ended.clone())
    }

    fn kill(&mut self) -> io::Result<()> {
        // Sending fails only if the supervisor is already exiting.
        let _ = self.send(NodeCommand::Kill);
        self.orders = None;
        if !self.ends_by(Instant::now() + RESPONSE_TIMEOUT)? {
            self.supervisor.kill()?;
        }
        if !self.supervisor.wait()?.success() {
            // The supervisor died without stopping its node.
            orphans::kill_node(&self.folder);
        }
        self.await_last_notices();
        self.left.take().map_or(Ok(()), |pids| Err(io::Error::other(format!("cannot kill these processes: {pids}"))))
    }

    fn send_stop_signal(&mut self) -> io::Result<()> {
        self.order(NodeCommand::Stop)
    }

    fn pause(&mut self) -> io::Result<()> {
        self.order(NodeCommand::Pause)
    }

    fn resume(&mut self) -> io::Result<()> {
        self.order(NodeCommand::Resume)
    }

    fn request_shutdown(&mut self) {
        // The program may have exited already. A paused program must be resumed to handle the signal.
        let _ = self.send(NodeCommand::Stop).and_then(|()| self.send(NodeCommand::Resume));
    }
}

impl Drop for Supervised {
    fn drop(&mut self) {
        // Closing stdin makes the supervisor kill its node and exit. Waiting reaps the supervisor.
        self.orders = None;
        let _ = self.ends_by(Instant::now() + RESPONSE_TIMEOUT);
    }
}
