//! The state of one local node or proxy, which persists across restarts.

use std::fs::File;
use std::io;
use std::net::{SocketAddr, TcpStream, UdpSocket};
use std::os::unix::fs::FileExt;
use std::thread;
use std::time::{Duration, Instant};

use rustix::process::Pid;
use tokio_util::sync::CancellationToken;

use super::child::{Child, Direct, Program};
use super::log::BoundedLog;
use super::supervised::Supervised;
use super::{listener, ports};
use crate::error::last_lines;
use crate::network::CONTROL;
use crate::{ClusterError, NodeFailure};
use labctl_core::model::Readiness;

const POLL: Duration = Duration::from_millis(5);
const CONNECT_LIMIT: Duration = Duration::from_millis(500);

/// A node or proxy and its current process.
#[derive(Debug)]
pub(super) struct Running {
    /// `leader`, `f1`, `link-f1`, ...
    name: String,
    /// `None` before the start and after a deliberate stop.
    process: Option<Box<dyn Child>>,
    is_paused: bool,
    /// Whether the start timed out while the process was listening on another address.
    has_wrong_address: bool,
    /// The listening address, once known. It is preserved across restarts.
    pub(super) address: Option<SocketAddr>,
    /// The address for replication traffic, if that uses a separate port.
    pub(super) peer_address: Option<SocketAddr>,
    /// The control address of a running proxy.
    control: Option<SocketAddr>,
    /// The output of all starts. The file is unlinked, so it disappears even if labctl is killed.
    log: File,
    /// Whether a supervisor writes the log, in which case it is a [`BoundedLog`].
    is_supervised: bool,
    /// The locks on the chosen ports.
    reserved: Vec<UdpSocket>,
}

impl Running {
    /// Creates the state without starting a process.
    pub(super) fn new(name: String, address: Option<SocketAddr>) -> Result<Self, ClusterError> {
        let log = tempfile::tempfile().map_err(ClusterError::temporary)?;
        Ok(Self {
            name,
            process: None,
            is_paused: false,
            has_wrong_address: false,
            address,
            peer_address: None,
            control: None,
            log,
            is_supervised: false,
            reserved: Vec::new(),
        })
    }

    /// Chooses a free port and reserves it for all starts.
    pub(super) fn reserve_port(&mut self) -> Result<SocketAddr, ClusterError> {
        let (address, socket) =
            ports::reserve().map_err(|error| self.node_error(format!("cannot allocate a port: {error}")))?;
        self.reserved.push(socket);
        Ok(address)
    }

    /// Starts the process and waits until it listens.
    pub(super) fn start(&mut self, program: &Program, cancel: &CancellationToken) -> Result<(), ClusterError> {
        self.spawn(program)?;
        self.await_listening(program, cancel)
    }

    /// Starts the process without waiting.
    pub(super) fn spawn(&mut self, program: &Program) -> Result<(), ClusterError> {
        self.is_supervised = program.supervisor.is_some();
        let started = match &program.supervisor {
            None => Direct::spawn(&self.name, program, &self.log).map(|child| Box::new(child) as Box<dyn Child>),
            Some(supervisor) => {
                self.check_port()?;
                Supervised::spawn(&self.name, supervisor, program, &self.log).map(|child| Box::new(child) as _)
            }
        };
        let started = started.map_err(|source| {
            let command = format!("{} {}", program.path.display(), program.arguments.join(" "));
            ClusterError::Spawn { command, source }
        })?;
        (self.process, self.is_paused) = (Some(started), false);
        Ok(())
    }

    /// Waits until the process listens. Fails if it exits or times out.
    pub(super) fn await_listening(
        &mut self,
        program: &Program,
        cancel: &CancellationToken,
    ) -> Result<(), ClusterError> {
        let deadline = Instant::now() + program.start_limit;
        while !cancel.is_cancelled() {
            let Some(process) = &mut self.process else { return Err(self.node_error("it is not running")) };
            // Check for an exit before reading, so that no final output is missed.
            let ended = process.ended();
            let lines = process.new_lines();
            if self.listens(&program.readiness, &lines)? {
                return Ok(());
            }
            match ended {
                Ok(None) if Instant::now() < deadline => thread::sleep(POLL),
                Ok(None) => {
                    let place = self.address.map(|address| format!(" on {address}")).unwrap_or_default();
                    let (limit, others) = (format_duration(program.start_limit), self.listens_elsewhere());
                    self.has_wrong_address = !others.is_empty();
                    return Err(self.startup_error(format!("the process did not listen{place} within {limit}{others}")));
                }
                Ok(Some(status)) => {
                    self.check_port()?;
                    return Err(self.startup_error(format!("the process exited before listening ({status})")));
                }
                Err(error) => return Err(self.node_error(format!("cannot determine the process status: {error}"))),
            }
        }
        Err(ClusterError::Interrupted)
    }

    /// Detects readiness from the process's output or by connecting to its port.
    fn listens(&mut self, readiness: &Readiness, lines: &[String]) -> Result<bool, ClusterError> {
        if let Some(control) = lines.iter().find_map(|line| line.strip_prefix(CONTROL)) {
            self.control = control.parse().ok();
        }
        match readiness {
            Readiness::Announces(prefix) => {
                let announced = lines.iter().find_map(|line| line.strip_prefix(prefix.as_str())?.parse().ok());
                self.address = announced.or(self.address);
                Ok(announced.is_some())
            }
            Readiness::Accepts => {
                let connected = |address: &SocketAddr| TcpStream::connect_timeout(address, CONNECT_LIMIT).is_ok();
                let Some(address) = self.address.filter(connected) else { return Ok(false) };
                match self.pid() {
                    Some(pid) if listener::belongs_to_other_process(address.port(), pid) => {
                        Err(self.port_taken(address))
                    }
                    _ => Ok(true),
                }
            }
        }
    }

    /// A message suffix that lists the addresses on which the process does listen, if any.
    fn listens_elsewhere(&mut self) -> String {
        let addresses = self.pid().map(listener::addresses_of).unwrap_or_default();
        let addresses: Vec<String> = addresses.iter().map(ToString::to_string).collect();
        if addresses.is_empty() { String::new() } else { format!(", but on {}", addresses.join(" and ")) }
    }

    fn pid(&mut self) -> Option<Pid> {
        self.process.as_mut().map(|process| Pid::from_child(process.process()))
    }

    /// Checks that no other program uses the ports. Call this only while the process is down.
    fn check_port(&self) -> Result<(), ClusterError> {
        let taken = self.address.into_iter().chain(self.peer_address).find(ports::is_taken);
        taken.map_or(Ok(()), |address| Err(self.port_taken(address)))
    }

    fn port_taken(&self, address: SocketAddr) -> ClusterError {
        let log = last_lines(&self.log().unwrap_or_default());
        ClusterError::PortTaken { node: self.name.clone(), address, log }
    }

    /// Sends SIGKILL and waits for the exit.
    pub(super) fn kill(&mut self) -> Result<(), ClusterError> {
        let Some(process) = &mut self.process else {
            return Err(self.node_error("cannot kill the process: it is not running"));
        };
        let ended = process.kill();
        self.ended_on_purpose(ended)
    }

    /// Sends the stop signal and waits for the exit.
    pub(super) fn stop(&mut self, deadline: Instant) -> Result<(), ClusterError> {
        let Some(process) = self.process.as_mut().filter(|_| !self.is_paused) else {
            return Err(self.node_error("cannot stop the process: it is paused, or not running"));
        };
        match process.send_stop_signal().and_then(|()| process.ends_by(deadline)) {
            Ok(true) => self.ended_on_purpose(Ok(())),
            Ok(false) => Err(self.node_error("the process did not exit after its stop signal")),
            Err(error) => Err(self.node_error(format!("cannot stop the process: {error}"))),
        }
    }

    fn ended_on_purpose(&mut self, ended: io::Result<()>) -> Result<(), ClusterError> {
        ended.map_err(|error| self.node_error(format!("cannot terminate the process: {error}")))?;
        self.process = None;
        Ok(())
    }

    pub(super) fn pause(&mut self) -> Result<(), ClusterError> {
        let Some(process) = self.process.as_mut().filter(|_| !self.is_paused) else {
            return Err(self.node_error("cannot pause the process: it is not running"));
        };
        process.pause().map_err(|error| self.node_error(format!("cannot pause the process: {error}")))?;
        self.is_paused = true;
        Ok(())
    }

    pub(super) fn resume(&mut self) -> Result<(), ClusterError> {
        let Some(process) = self.process.as_mut().filter(|_| self.is_paused) else {
            return Err(self.node_error("cannot resume the process: it is not paused"));
        };
        process.resume().map_err(|error| self.node_error(format!("cannot resume the process: {error}")))?;
        self.is_paused = false;
        Ok(())
    }

    /// The control address of a running proxy.
    pub(super) fn control(&self) -> Result<SocketAddr, ClusterError> {
        self.control.ok_or_else(|| self.node_error("the proxy has no control port"))
    }

    /// Fails if the process has exited unexpectedly.
    pub(super) fn check(&mut self) -> Result<(), ClusterError> {
        match self.process.as_mut().map_or(Ok(None), |process| process.ended()) {
            Ok(None) => Ok(()),
            Ok(Some(status)) => Err(self.node_error(format!("the process exited ({status})"))),
            Err(error) => Err(self.node_error(format!("cannot determine the process status: {error}"))),
        }
    }

    pub(super) fn failure(&mut self) -> Option<NodeFailure> {
        match self.check() {
            Err(_) => Some(NodeFailure::Exited),
            Ok(()) => self.has_wrong_address.then_some(NodeFailure::WrongPort),
        }
    }

    /// Requests a shutdown if the process is running.
    pub(super) fn request_shutdown(&mut self) {
        if let Some(process) = &mut self.process {
            process.request_shutdown();
        }
    }

    /// Waits for the exit until `deadline`, and then kills the process.
    pub(super) fn end(&mut self, deadline: Instant) -> Result<(), ClusterError> {
        let Some(process) = &mut self.process else { return Ok(()) };
        // Kill even after a clean exit, because descendants may remain.
        let _ = process.ends_by(deadline);
        let ended = process.kill();
        self.ended_on_purpose(ended)
    }

    /// The output of all starts. A long log is reduced to its beginning and end.
    pub(super) fn log(&self) -> Option<Vec<u8>> {
        if self.is_supervised {
            return BoundedLog::new(self.log.try_clone().ok()?).read().ok();
        }
        let mut bytes = vec![0; usize::try_from(self.log.metadata().ok()?.len()).ok()?];
        // Do not move the file offset, which is shared with the writer.
        self.log.read_exact_at(&mut bytes, 0).ok()?;
        Some(bytes)
    }

    /// An error whose cause only the log can show. See [`ClusterError::by_log`].
    fn startup_error(&self, reason: impl Into<String>) -> ClusterError {
        ClusterError::by_log(&self.name, reason, &self.log().unwrap_or_default())
    }

    fn node_error(&self, reason: impl Into<String>) -> ClusterError {
        ClusterError::of_node(&self.name, reason, &self.log().unwrap_or_default())
    }
}

/// Formats a duration in whole seconds or milliseconds.
fn format_duration(duration: Duration) -> String {
    match duration.subsec_millis() {
        0 => format!("{} s", duration.as_secs()),
        _ => format!("{} ms", duration.as_millis()),
    }
}
