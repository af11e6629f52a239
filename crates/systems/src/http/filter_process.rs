//! Runs users' filters in a pool of `labctl filter` worker processes, so that a runaway filter can be killed. Workers
//! have a memory limit and exit when labctl does.

use std::io::{self, BufRead, Write};
use std::path::{Path, PathBuf};
use std::process::{ExitCode, Stdio, exit};
use std::sync::{Mutex, mpsc};
use std::thread;
use std::time::Duration;

use rustix::process::{Resource, getrlimit, setrlimit};
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::process::{Child, ChildStdin, ChildStdout, Command};
use tokio::sync::Semaphore;
use tokio::time::timeout;

use super::filter::{Evaluator, Filter, Outputs, STACK_BYTES, Take};
use labctl_core::model::ignore_poison;

/// The name of the hidden command.
const COMMAND: &str = "filter";
/// The address-space limit of a worker.
const MEMORY_MIB: u64 = 1_024;
/// The maximum number of concurrent workers.
const WORKERS: usize = 2;
/// The timeout for a small response.
const BASE_TIMEOUT: Duration = Duration::from_secs(5);
/// The number of input bytes that adds one second to the timeout.
const BYTES_PER_SECOND: usize = 1 << 20;
const MAX_OUTPUT_MIB: u64 = 128;
/// How much of a failed worker's standard error to read.
const MAX_STDERR_BYTES: u64 = 4_096;

/// A pool of worker processes, started on demand.
#[derive(Debug)]
pub(super) struct FilterPool {
    /// The path of the labctl executable.
    labctl: PathBuf,
    free: Semaphore,
    idle: Mutex<Vec<Worker>>,
}

impl FilterPool {
    pub(super) fn new(labctl: PathBuf) -> Self {
        Self { labctl, free: Semaphore::new(WORKERS), idle: Mutex::default() }
    }

    /// Runs each filter on a response body. Fails if the worker exceeds its time or memory limit. An error raised by a
    /// filter is returned in its [`Outputs`] instead.
    pub(super) async fn run(
        &self,
        filters: impl Iterator<Item = &Filter>,
        take: Take,
        body: &[u8],
    ) -> Result<Vec<Outputs>, String> {
        let filters: Vec<String> = filters.map(|filter| filter.as_str().to_owned()).collect();
        if filters.is_empty() {
            return Ok(Vec::new());
        }
        let job = FilterJob { filters, take, length: body.len() };
        let _permit = self.free.acquire().await;
        let idle = ignore_poison(self.idle.lock()).pop();
        let mut worker = match idle {
            Some(worker) => worker,
            None => Worker::start(&self.labctl)?,
        };
        let limit = BASE_TIMEOUT + Duration::from_secs((body.len() / BYTES_PER_SECOND) as u64);
        // Dropping a worker kills it.
        let outputs = match timeout(limit, worker.run(&job, body)).await {
            Ok(outputs) => outputs?,
            Err(_) => return Err(format!("the filter did not finish within {} s", limit.as_secs())),
        };
        ignore_poison(self.idle.lock()).push(worker);
        Ok(outputs)
    }
}

/// A process that runs filters.
#[derive(Debug)]
struct Worker {
    child: Child,
    input: ChildStdin,
    output: BufReader<ChildStdout>,
}

impl Worker {
    fn start(labctl: &Path) -> Result<Self, String> {
        let start_error = |reason: String| format!("cannot start the process that runs filters: {reason}");
        let mut child = Command::new(labctl)
            .arg(COMMAND)
            .env_clear()
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .kill_on_drop(true)
            .spawn()
            .map_err(|error| start_error(error.to_string()))?;
        let pipes = child.stdin.take().zip(child.stdout.take());
        let (input, output) =
            pipes.ok_or_else(|| start_error("its standard input and output are not available".to_owned()))?;
        Ok(Self { child, input, output: BufReader::new(output) })
    }

    async fn run(&mut self, job: &FilterJob, body: &[u8]) -> Result<Vec<Outputs>, String> {
        match self.exchange(job, body).await {
            Ok(Some(line)) if line.ends_with(b"\n") => {
                serde_json::from_slice(&line).map_err(|error| ended(&error.to_string()))
            }
            Ok(Some(_)) => Err(format!("the filter returned more than {MAX_OUTPUT_MIB} MiB")),
            Ok(None) | Err(_) => Err(self.explain().await),
        }
    }

    /// Sends a job and reads one line of output. Returns `None` if the worker exits first.
    async fn exchange(&mut self, job: &FilterJob, body: &[u8]) -> io::Result<Option<Vec<u8>>> {
        let mut line = serde_json::to_vec(job)?;
        line.push(b'\n');
        self.input.write_all(&line).await?;
        self.input.write_all(body).await?;
        self.input.flush().await?;
        line.clear();
        let limit = MAX_OUTPUT_MIB << 20;
        (&mut self.output).take(limit).read_until(b'\n', &mut line).await?;
        let is_whole = line.ends_with(b"\n") || line.len() as u64 == limit;
        Ok(is_whole.then_some(line))
    }

    /// Describes why the worker exited.
    async fn explain(&mut self) -> String {
        let mut stderr = Vec::new();
        if let Some(errors) = self.child.stderr.take() {
            // After a read error, use the partial output.
            let _: io::Result<usize> = errors.take(MAX_STDERR_BYTES).read_to_end(&mut stderr).await;
        }
        let stderr = String::from_utf8_lossy_owned(stderr);
        if stderr.contains("memory allocation") {
            format!("the filter needed more than {MEMORY_MIB} MiB of memory")
        } else if stderr.contains("overflowed its stack") {
            "the filter nests too deeply".to_owned()
        } else {
            let status = self.child.wait().await.map_or_else(|error| error.to_string(), |status| status.to_string());
            let line = stderr.lines().find(|line| !line.trim().is_empty()).unwrap_or_default();
            ended(format!("{status} {line}").trim_end())
        }
    }
}

fn ended(how: &str) -> String {
    format!("the process that runs filters ended: {how}")
}

/// A request to a worker: one line of JSON, followed by `length` bytes of input. The worker responds with a JSON list
/// of [`Outputs`] on one line.
#[derive(Debug, Serialize, Deserialize)]
struct FilterJob {
    filters: Vec<String>,
    take: Take,
    length: usize,
}

/// Runs filters until standard input ends.
pub fn run_worker() -> ExitCode {
    let memory = MEMORY_MIB << 20;
    let mut limit = getrlimit(Resource::As);
    limit.current = Some(limit.maximum.map_or(memory, |maximum| maximum.min(memory)));
    // macOS rejects this limit because every process already maps more. The timeout still applies there.
    if setrlimit(Resource::As, limit).is_err() && !cfg!(target_os = "macos") {
        return ExitCode::FAILURE;
    }
    let (sender, jobs) = mpsc::channel();
    thread::spawn(move || {
        let mut input = io::stdin().lock();
        while let Some(job) = read(&mut input) {
            if sender.send(job).is_err() {
                break;
            }
        }
        // labctl has exited or closed the pool, so stop even if a filter is still running.
        exit(0);
    });
    let work = thread::Builder::new().stack_size(STACK_BYTES).spawn(move || {
        let mut evaluator = Evaluator::default();
        for (job, body) in jobs {
            let outputs = evaluator.run(&job.filters, job.take, &body);
            drop(body);
            if write(&outputs).is_err() {
                break;
            }
        }
    });
    match work.map(thread::JoinHandle::join) {
        Ok(Ok(())) => ExitCode::SUCCESS,
        _ => ExitCode::FAILURE,
    }
}

/// Reads the next job, or returns `None` at the end of input.
fn read(input: &mut impl BufRead) -> Option<(FilterJob, Vec<u8>)> {
    let mut line = String::new();
    input.read_line(&mut line).ok()?;
    let job: FilterJob = serde_json::from_str(&line).ok()?;
    let mut body = vec![0; job.length];
    input.read_exact(&mut body).ok()?;
    Some((job, body))
}

fn write(outputs: &impl Serialize) -> io::Result<()> {
    let mut output = io::BufWriter::new(io::stdout().lock());
    serde_json::to_writer(&mut output, outputs)?;
    output.write_all(b"\n")?;
    output.flush()
}
