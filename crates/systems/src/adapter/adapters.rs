//! A session's pool of adapter processes, with one process per concurrent request.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, OnceLock};
use std::thread;
use std::time::{Duration, Instant};

use futures_util::future::try_join_all;
use tokio::sync::{Mutex as AsyncMutex, Semaphore};

use super::process::{Failure, Handle, Launch, Process};
use super::protocol::{AdapterResponse, Hello, Operation, quoted};
use labctl_core::model::{NodeId, ignore_poison};

/// The timeout for the response to `hello`.
const START_LIMIT: Duration = Duration::from_secs(20);
/// The maximum number of processes for control requests.
const MAX_CONTROL_PROCESSES: usize = 8;
/// How long to wait for all processes to exit. This exceeds their supervisors' grace period.
const END_LIMIT: Duration = Duration::from_secs(15);
const POLL: Duration = Duration::from_millis(2);

/// The type of request that a process serves. The workload has dedicated processes, so it never waits for other requests.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Purpose {
    /// Writes, and the reads of client sessions.
    Workload,
    /// Reads that poll the followers.
    Reads,
    /// Dumps, readiness checks and other requests outside the workload.
    Control,
}

/// The processes of one session. Dropping the pool stops them and waits for them to exit.
#[derive(Debug)]
pub(super) struct Adapters {
    launch: Launch,
    hello: Mutex<Hello>,
    /// The number of processes for control requests.
    control_processes: usize,
    /// Whether a single process handles concurrent requests.
    overlaps: bool,
    idle: Mutex<Vec<(Purpose, Arc<Process>)>>,
    control_permits: Semaphore,
    /// That single process, if `overlaps` is set.
    shared: AsyncMutex<Option<Arc<Process>>>,
    handles: Mutex<Vec<Handle>>,
    version: OnceLock<String>,
}

/// A process checked out for one request.
struct Lease<'a> {
    adapters: &'a Adapters,
    purpose: Purpose,
    process: Arc<Process>,
    is_reusable: bool,
}

impl Adapters {
    pub(super) fn new(launch: Launch, hello: Hello, overlaps: bool) -> Self {
        let control_processes = MAX_CONTROL_PROCESSES.min(hello.nodes.len());
        Self {
            launch,
            overlaps,
            idle: Mutex::default(),
            control_permits: Semaphore::new(control_processes),
            control_processes,
            hello: Mutex::new(hello),
            shared: AsyncMutex::default(),
            handles: Mutex::default(),
            version: OnceLock::new(),
        }
    }

    /// Sends a request and waits for the response. Fails on a timeout or a protocol violation. An error reported by the
    /// adapter counts as a response.
    pub(super) async fn request(
        &self,
        purpose: Purpose,
        operation: &Operation<'_>,
        limit: Duration,
    ) -> Result<AdapterResponse, Failure> {
        let _permit = match purpose {
            Purpose::Control => self.control_permits.acquire().await.ok(),
            Purpose::Workload | Purpose::Reads => None,
        };
        let lease = self.take(purpose).await?;
        let answered = lease.process.request(operation, limit).await;
        match answered {
            Ok(_) => lease.release(),
            Err(_) => drop(lease),
        }
        if matches!(answered, Err(Failure::TimedOut(_))) && purpose == Purpose::Workload && !self.overlaps {
            // Replace the killed process now, so that the next request's latency excludes its startup.
            let fresh = self.start().await?;
            self.keep(purpose, fresh);
        }
        answered
    }

    /// Starts all processes for control requests in advance.
    pub(super) async fn start_control_processes(&self) -> Result<(), Failure> {
        if self.overlaps {
            return Ok(());
        }
        let all = (0..self.control_processes).map(|_| self.take(Purpose::Control));
        try_join_all(all).await?.into_iter().for_each(Lease::release);
        Ok(())
    }

    /// The store's version. Empty if the adapter reports none or has not started.
    pub(super) fn version(&self) -> String {
        self.version.get().cloned().unwrap_or_default()
    }

    /// The standard error output of each process.
    pub(super) fn stderr(&self) -> String {
        let handles = ignore_poison(self.handles.lock());
        let mut text = String::new();
        for (index, handle) in handles.iter().enumerate() {
            let stderr = ignore_poison(handle.stderr.lock()).text();
            if !stderr.is_empty() {
                text.push_str(&format!("process {}:\n{}\n", index + 1, stderr.trim_end()));
            }
        }
        text
    }

    /// Updates the node addresses and discards idle processes that were given the old addresses.
    pub(super) fn redirect(&self, addresses: BTreeMap<NodeId, String>) {
        let mut hello = ignore_poison(self.hello.lock());
        if hello.addresses != addresses {
            hello.addresses = addresses;
            ignore_poison(self.idle.lock()).clear();
        }
    }

    /// Kills every process and its descendants.
    pub(super) fn kill(&self) {
        ignore_poison(self.handles.lock()).iter().for_each(Handle::kill);
    }

    /// Checks out a process, starting one if necessary.
    async fn take(&self, purpose: Purpose) -> Result<Lease<'_>, Failure> {
        let process = if self.overlaps {
            let mut shared = self.shared.lock().await;
            match &*shared {
                Some(process) => Arc::clone(process),
                None => Arc::clone(shared.insert(self.start().await?)),
            }
        } else {
            match self.take_idle(purpose) {
                Some(process) => process,
                None => self.start().await?,
            }
        };
        Ok(Lease { adapters: self, purpose, process, is_reusable: false })
    }

    fn take_idle(&self, purpose: Purpose) -> Option<Arc<Process>> {
        let mut idle = ignore_poison(self.idle.lock());
        let index = idle.iter().rposition(|(idle_purpose, _)| *idle_purpose == purpose)?;
        Some(idle.swap_remove(index).1)
    }

    fn keep(&self, purpose: Purpose, process: Arc<Process>) {
        ignore_poison(self.idle.lock()).push((purpose, process));
    }

    /// Starts a process and sends it `hello`.
    async fn start(&self) -> Result<Arc<Process>, Failure> {
        let started = self.launch.start();
        let process = started.map_err(|error| {
            Failure::Broken(format!("cannot start `labctl supervise`, which runs the adapter: {error}"))
        })?;
        ignore_poison(self.handles.lock()).push(process.handle.clone());
        let hello = ignore_poison(self.hello.lock()).clone();
        let greeted = match process.request(&Operation::Hello(&hello), START_LIMIT).await {
            Ok(response) => match response.error() {
                None => response.hello(),
                Some(error) => Err(Failure::Refused(error).to_string()),
            },
            Err(Failure::TimedOut(_)) => Err(hello_timeout_message(&process.handle)),
            Err(failure) => Err(failure.to_string()),
        };
        // The first process determines the reported version.
        let version = greeted.map_err(|why| {
            process.handle.kill();
            Failure::Broken(why)
        })?;
        self.version.get_or_init(|| version);
        Ok(Arc::new(process))
    }
}

/// The error for an adapter that does not respond to `hello`.
fn hello_timeout_message(handle: &Handle) -> String {
    let stderr = ignore_poison(handle.stderr.lock()).last_message();
    let stderr = stderr.map(|stderr| format!("; its last message was {}", quoted(&stderr))).unwrap_or_default();
    let limit_s = START_LIMIT.as_secs();
    format!("it did not respond within {limit_s} s; an adapter must flush its output after each line{stderr}")
}

impl Lease<'_> {
    /// Returns the process to the pool.
    fn release(mut self) {
        self.is_reusable = true;
    }
}

impl Drop for Lease<'_> {
    /// Kills a process with an outstanding request, unless the process is shared by concurrent requests.
    fn drop(&mut self) {
        match (self.adapters.overlaps, self.is_reusable) {
            (true, _) => {}
            (false, true) => self.adapters.keep(self.purpose, Arc::clone(&self.process)),
            (false, false) => self.process.handle.kill(),
        }
    }
}

impl Drop for Adapters {
    /// Closes the input of every process and waits for the processes to exit. If a process does not exit, its
    /// supervisor kills it.
    fn drop(&mut self) {
        ignore_poison(self.idle.get_mut()).clear();
        *self.shared.get_mut() = None;
        let handles = ignore_poison(self.handles.get_mut());
        let deadline = Instant::now() + END_LIMIT;
        while Instant::now() < deadline && !handles.iter().all(Handle::has_ended) {
            thread::sleep(POLL);
        }
        if handles.iter().any(|handle| !handle.has_ended()) {
            tracing::warn!("an adapter process did not exit");
        }
    }
}
