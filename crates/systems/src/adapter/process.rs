//! One adapter process. It runs under `labctl supervise --session`, which also stops the adapter's descendants.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::os::unix::process::CommandExt as _;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use rustix::process::{Pid, Signal, kill_process};
use tokio::io::{AsyncWriteExt as _, BufReader};
use tokio::process::{ChildStderr, ChildStdin, ChildStdout};
use tokio::sync::{Mutex as AsyncMutex, oneshot};
use tokio::task::JoinHandle;
use tokio::time::{sleep, timeout};

use super::output::{LineError, Tail, next_line};
use super::protocol::{AdapterRequest, AdapterResponse, Operation, quoted, shortened};
use labctl_core::model::ignore_poison;

/// After standard output closes, how long to wait for the exit status and then for the rest of standard error.
const EXIT_GRACE: Duration = Duration::from_secs(1);
const POLL: Duration = Duration::from_millis(5);
/// The maximum size of any response other than a dump.
const MAX_LINE_BYTES: usize = 1 << 20;

/// A failed request to an adapter.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(super) enum Failure {
    /// The adapter exited or violated the protocol. This ends the session.
    #[error("{0}")]
    Broken(String),
    #[error("it did not respond within {} s", .0.as_secs_f64())]
    TimedOut(Duration),
    /// The adapter responded with an error.
    #[error("it reported {0:?}")]
    Refused(String),
}

/// How adapters are started.
#[derive(Debug)]
pub(super) struct Launch {
    /// The program and its arguments.
    pub(super) command: Vec<String>,
    /// The working directory. If empty, labctl's own is used.
    pub(super) folder: PathBuf,
    /// The maximum size of a dump response.
    pub(super) max_dump_bytes: usize,
}

/// A running adapter. Its input closes when this is dropped.
#[derive(Debug)]
pub(super) struct Process {
    input: AsyncMutex<ChildStdin>,
    exchange: Arc<Mutex<Exchange>>,
    max_dump_bytes: usize,
    pub(super) handle: Handle,
}

/// A handle for stopping an adapter and reading its standard error.
#[derive(Debug, Clone)]
pub(super) struct Handle {
    supervisor: Arc<Mutex<Child>>,
    pub(super) stderr: Arc<Mutex<Tail>>,
}

/// The requests in flight.
#[derive(Debug, Default)]
struct Exchange {
    /// The raised response size limit, set once a dump has been requested.
    max_dump_bytes: usize,
    /// The ID of the next request.
    next: u64,
    waiting: BTreeMap<u64, oneshot::Sender<AdapterResponse>>,
    /// Requests that timed out or were cancelled. Their responses may still arrive.
    abandoned: BTreeSet<u64>,
    /// The fatal error, if any.
    failure: Option<String>,
}

impl Launch {
    /// Starts an adapter. Must be called within a Tokio runtime. Fails only if the supervisor cannot start; a failure
    /// of the adapter itself is reported by the first request.
    pub(super) fn start(&self) -> io::Result<Process> {
        let mut command = Command::new(std::env::current_exe()?);
        command.args(["supervise", "--session", "--"]).args(&self.command);
        if !self.folder.as_os_str().is_empty() {
            command.current_dir(&self.folder);
        }
        // Otherwise Python buffers the responses.
        command.env("PYTHONUNBUFFERED", "1").stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        // Use a separate process group, so that only labctl receives Ctrl-C.
        let mut supervisor = command.process_group(0).spawn()?;
        let no_stream = || io::Error::other("the standard streams of the process are not available");
        let input = ChildStdin::from_std(supervisor.stdin.take().ok_or_else(no_stream)?)?;
        let output = ChildStdout::from_std(supervisor.stdout.take().ok_or_else(no_stream)?)?;
        let errors = ChildStderr::from_std(supervisor.stderr.take().ok_or_else(no_stream)?)?;
        let handle = Handle { supervisor: Arc::new(Mutex::new(supervisor)), stderr: Arc::default() };
        let exchange = Arc::<Mutex<Exchange>>::default();
        let drained = tokio::spawn(Tail::drain(errors, Arc::clone(&handle.stderr)));
        let reader = Reader { handle: handle.clone(), exchange: Arc::clone(&exchange) };
        tokio::spawn(reader.read(output, drained));
        Ok(Process { input: AsyncMutex::new(input), exchange, max_dump_bytes: self.max_dump_bytes, handle })
    }
}

impl Process {
    /// Sends a request and waits for the response. Fails on a timeout or a protocol violation. An error reported by the
    /// adapter counts as a response.
    pub(super) async fn request(&self, operation: &Operation<'_>, limit: Duration) -> Result<AdapterResponse, Failure> {
        let (sender, response) = oneshot::channel();
        let id = {
            let mut exchange = ignore_poison(self.exchange.lock());
            if let Some(why) = &exchange.failure {
                return Err(Failure::Broken(why.clone()));
            }
            if matches!(operation, Operation::Dump { .. }) {
                exchange.max_dump_bytes = self.max_dump_bytes;
            }
            let id = exchange.next;
            exchange.next += 1;
            exchange.waiting.insert(id, sender);
            id
        };
        // The guard also covers cancellation of this future.
        let _waiting = Waiting { exchange: &self.exchange, id };
        let mut line = serde_json::to_vec(&AdapterRequest { id, operation })
            .map_err(|error| Failure::Broken(format!("cannot encode the request: {error}")))?;
        line.push(b'\n');
        let exchanged = async {
            // If the adapter has exited, the reader reports the cause.
            let _ = self.input.lock().await.write_all(&line).await;
            response.await
        };
        match timeout(limit, exchanged).await {
            Ok(Ok(response)) => Ok(response),
            Ok(Err(_)) => {
                let why = ignore_poison(self.exchange.lock()).failure.clone();
                Err(Failure::Broken(why.unwrap_or_else(|| "its responses cannot be read any more".to_owned())))
            }
            Err(_) => Err(Failure::TimedOut(limit)),
        }
    }
}

/// Marks a request as abandoned if it is dropped before the response arrives.
struct Waiting<'a> {
    exchange: &'a Mutex<Exchange>,
    id: u64,
}

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        let mut exchange = ignore_poison(self.exchange.lock());
        if exchange.waiting.remove(&self.id).is_some() {
            exchange.abandoned.insert(self.id);
        }
    }
}

impl Exchange {
    /// Delivers a response to its caller. Fails if its ID matches no outstanding request.
    fn response(&mut self, response: AdapterResponse) -> Result<(), String> {
        let id = response.id;
        if let Some(waiting) = self.waiting.remove(&id) {
            // The caller may have just been cancelled.
            let _ = waiting.send(response);
            return Ok(());
        }
        match self.abandoned.remove(&id) {
            true => Ok(()),
            false if id < self.next => Err(format!("it responded to request {id} twice")),
            false => Err(format!("it responded to request {id}, which was never made")),
        }
    }
}

/// Reads an adapter's responses until it exits or violates the protocol.
struct Reader {
    handle: Handle,
    exchange: Arc<Mutex<Exchange>>,
}

impl Reader {
    fn max_line_bytes(&self) -> usize {
        ignore_poison(self.exchange.lock()).max_dump_bytes.max(MAX_LINE_BYTES)
    }

    async fn read(self, output: ChildStdout, drained: JoinHandle<()>) {
        let mut output = BufReader::new(output);
        let why = loop {
            let line = match next_line(&mut output, || self.max_line_bytes()).await {
                Ok(line) => line,
                Err(no_line) => break self.describe_failure(no_line, drained).await,
            };
            let answered = AdapterResponse::parse(&line)
                .and_then(|response| ignore_poison(self.exchange.lock()).response(response));
            if let Err(why) = answered {
                break why;
            }
        };
        let mut exchange = ignore_poison(self.exchange.lock());
        exchange.failure = Some(why);
        exchange.waiting.clear();
    }

    /// Describes why no more responses can be read.
    async fn describe_failure(&self, no_line: LineError, drained: JoinHandle<()>) -> String {
        match no_line {
            LineError::TooLong(line) => {
                let (limit, line) = (self.max_line_bytes() >> 20, String::from_utf8_lossy(&line));
                format!("it wrote a line longer than {limit} MiB: {}", quoted(&line))
            }
            LineError::Unreadable(error) => format!("its responses cannot be read: {error}"),
            LineError::Ended(rest) => {
                let how = match self.exit_status().await {
                    Some(status) => {
                        // Wait for the rest of standard error.
                        let _ = timeout(EXIT_GRACE, drained).await;
                        format!("it exited ({status})")
                    }
                    None => "it closed its standard output".to_owned(),
                };
                let rest = String::from_utf8_lossy(&rest);
                let partial_line = if rest.trim().is_empty() { None } else { Some(shortened(&rest)) };
                match ignore_poison(self.handle.stderr.lock()).last_message().or(partial_line) {
                    Some(stderr) => format!("{how}; its last message was {}", quoted(&stderr)),
                    None => how,
                }
            }
        }
    }

    /// Describes the adapter's exit status, or returns `None` if it is still running.
    async fn exit_status(&self) -> Option<String> {
        let deadline = Instant::now() + EXIT_GRACE;
        loop {
            let ended = ignore_poison(self.handle.supervisor.lock()).try_wait();
            match ended {
                Ok(Some(status)) => return Some(status_text(status.code())),
                Ok(None) if Instant::now() < deadline => sleep(POLL).await,
                Ok(None) | Err(_) => return None,
            }
        }
    }
}

/// Describes a supervisor's exit code, which is either the adapter's code or 128 plus a signal number.
fn status_text(code: Option<i32>) -> String {
    match code {
        Some(code @ 129..=192) => format!("killed by signal {}", code - 128),
        Some(code) => format!("exit status {code}"),
        None => "its supervisor was killed".to_owned(),
    }
}

impl Handle {
    /// Whether the adapter and its descendants have exited.
    pub(super) fn has_ended(&self) -> bool {
        // An error means that the child no longer exists.
        !matches!(ignore_poison(self.supervisor.lock()).try_wait(), Ok(None))
    }

    /// Makes the supervisor kill the adapter and its descendants.
    pub(super) fn kill(&self) {
        let mut supervisor = ignore_poison(self.supervisor.lock());
        // The process ID cannot be reused until the child has been reaped.
        if let Ok(None) = supervisor.try_wait() {
            let _ = kill_process(Pid::from_child(&supervisor), Signal::TERM);
        }
    }
}
