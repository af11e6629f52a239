//! A foreign program under supervision: see [`supervisor`](super::supervisor).

use std::fs::File;
use std::io::{self, Write};
use std::path::PathBuf;
use std::process::{self, ChildStdin};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::{Duration, Instant};

use super::child::{Child, Program, Supervisor, command, read_lines};
use super::log::BoundedLog;
use super::orphans::{self, FOLDER};
use super::protocol::{COMMAND, NodeOrder, Notice};
use crate::error::status_text;

/// How long a supervisor may take to start the program, to carry an order out, and to end. Longer
/// than it gives the processes of its node.
const ANSWER_LIMIT: Duration = Duration::from_secs(20);

/// A program and its supervisor.
#[derive(Debug)]
pub(super) struct Supervised {
    supervisor: process::Child,
    orders: Option<ChildStdin>,
    notices: mpsc::Receiver<Notice>,
    /// How the program ended, once it has.
    ended: Option<String>,
    /// Processes that could not be killed.
    left: Option<String>,
    /// The node's own folder, by which what a killed supervisor leaves behind is found.
    folder: PathBuf,
    log: BoundedLog,
    /// How much of the log has been looked at.
    seen: u64,
    /// The beginning of a line whose end has not been printed yet.
    begun: Vec<u8>,
}

impl Supervised {
    /// Starts a supervisor, `labctl supervise`, and the program.
    pub(super) fn spawn(name: &str, by: &Supervisor, program: &Program, log: &File) -> io::Result<Self> {
        let mut supervisor = command(&by.labctl, name, program, log)?
            .arg(COMMAND)
            .args(by.supervision.arguments())
            .arg("--")
            .arg(&program.path)
            .args(&program.arguments)
            .env(FOLDER, &by.folder)
            .current_dir(&by.start_in)
            .spawn()?;
        let (orders, notices) = (supervisor.stdin.take(), read_lines(supervisor.stdout.take()));
        let log = BoundedLog::new(log.try_clone()?);
        let (_, seen) = log.since(0)?;
        let mut started = Self {
            supervisor,
            orders,
            notices,
            ended: None,
            left: None,
            folder: by.folder.clone(),
            log,
            seen,
            begun: Vec::new(),
        };
        started.await_answer(&Notice::Started)?;
        Ok(started)
    }

    /// Gives an order and waits until it is carried out.
    fn order(&mut self, order: NodeOrder) -> io::Result<()> {
        self.give(order)?;
        self.await_answer(&Notice::Done)
    }

    fn give(&mut self, order: NodeOrder) -> io::Result<()> {
        let orders = self.orders.as_mut().ok_or_else(|| io::Error::other("it is ending"))?;
        writeln!(orders, "{order}")
    }

    /// Waits until the supervisor says this.
    fn await_answer(&mut self, wanted: &Notice) -> io::Result<()> {
        let deadline = Instant::now() + ANSWER_LIMIT;
        loop {
            match self.notices.recv_timeout(deadline.saturating_duration_since(Instant::now())) {
                Ok(notice) if notice == *wanted => return Ok(()),
                Ok(Notice::Unstartable(reason) | Notice::Refused(reason)) => return Err(io::Error::other(reason)),
                Ok(notice) => self.note(notice),
                Err(RecvTimeoutError::Timeout) => return Err(io::Error::other("its supervisor does not answer")),
                Err(RecvTimeoutError::Disconnected) => {
                    let ended = self.ended()?.unwrap_or_default();
                    return Err(io::Error::other(format!("it has ended ({ended})")));
                }
            }
        }
    }

    /// Notes what the supervisor has said since.
    fn take_notices(&mut self) {
        while let Ok(notice) = self.notices.try_recv() {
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
        self.begun.extend(new);
        let whole = self.begun.iter().rposition(|byte| *byte == b'\n').map_or(0, |end| end + 1);
        let rest = self.begun.split_off(whole);
        let lines = std::mem::replace(&mut self.begun, rest);
        String::from_utf8_lossy(&lines).lines().map(str::to_owned).collect()
    }

    fn ended(&mut self) -> io::Result<Option<String>> {
        self.take_notices();
        if self.ended.is_none()
            && let Some(status) = self.supervisor.try_wait()?
        {
            // Its last words may have come since.
            while let Ok(notice) = self.notices.recv() {
                self.note(notice);
            }
            if self.ended.is_none() {
                orphans::kill_node(&self.folder);
                self.ended = Some(format!("its supervisor ended: {}", status_text(status)));
            }
        }
        Ok(self.ended.clone())
    }

    fn kill(&mut self) -> io::Result<()> {
        // An order that cannot be given finds a supervisor that ends already.
        let _ = self.give(NodeOrder::Kill);
        self.orders = None;
        if !self.ends_by(Instant::now() + ANSWER_LIMIT)? {
            self.supervisor.kill()?;
        }
        if !self.supervisor.wait()?.success() {
            // It was killed, and could not end its node.
            orphans::kill_node(&self.folder);
        }
        self.take_notices();
        self.left.take().map_or(Ok(()), |pids| Err(io::Error::other(format!("these processes stay: {pids}"))))
    }

    fn ask_to_stop(&mut self) -> io::Result<()> {
        self.order(NodeOrder::Stop)
    }

    fn pause(&mut self) -> io::Result<()> {
        self.order(NodeOrder::Pause)
    }

    fn resume(&mut self) -> io::Result<()> {
        self.order(NodeOrder::Resume)
    }

    fn ask_to_end(&mut self) {
        // It may have ended already. Frozen, it has to wake up to take notice.
        let _ = self.give(NodeOrder::Stop).and_then(|()| self.give(NodeOrder::Resume));
    }
}

impl Drop for Supervised {
    fn drop(&mut self) {
        // Its orders end with this value, and then it ends its node. Waiting leaves no zombie behind.
        self.orders = None;
        let _ = self.ends_by(Instant::now() + ANSWER_LIMIT);
    }
}
