//! Filters run in processes of their own, a few at a time, which can be stopped: `labctl filter`. Each has a limit of memory, and
//! ends with labctl.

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
/// How much memory a worker may have, in MiB.
const MEMORY_MIB: u64 = 1_024;
/// How many filters run at once.
const WORKERS: usize = 2;
/// How long filters may take, at least.
const LIMIT: Duration = Duration::from_secs(5);
/// How much of an answer filters are given one more second for.
const BYTES_A_SECOND: usize = 1 << 20;
/// How much filters may give.
const MAX_OUTPUT_MIB: u64 = 128;
/// How much of what a worker prints when it fails is read.
const MAX_SAID_BYTES: u64 = 4_096;

/// Runs filters where they can be stopped.
#[derive(Debug)]
pub(super) struct FilterPool {
    /// labctl itself.
    labctl: PathBuf,
    free: Semaphore,
    idle: Mutex<Vec<Worker>>,
}

impl FilterPool {
    /// A pool whose workers are this labctl.
    pub(super) fn new(labctl: PathBuf) -> Self {
        Self { labctl, free: Semaphore::new(WORKERS), idle: Mutex::default() }
    }

    /// What each filter gives for an answer.
    ///
    /// # Errors
    /// When they cannot be run within the limits of time and memory. A filter that fails is no error.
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
        let limit = LIMIT + Duration::from_secs((body.len() / BYTES_A_SECOND) as u64);
        // A worker that is dropped is killed.
        let outputs = match timeout(limit, worker.ask(&job, body)).await {
            Ok(answered) => answered?,
            Err(_) => return Err(format!("the filter did not end within {} s", limit.as_secs())),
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
        let refuse = |reason: String| format!("cannot start the process that runs filters: {reason}");
        let mut child = Command::new(labctl)
            .arg(COMMAND)
            .env_clear()
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .kill_on_drop(true)
            .spawn()
            .map_err(|error| refuse(error.to_string()))?;
        let pipes = child.stdin.take().zip(child.stdout.take());
        let (input, output) = pipes.ok_or_else(|| refuse("it has no pipes".to_owned()))?;
        Ok(Self { child, input, output: BufReader::new(output) })
    }

    async fn ask(&mut self, job: &FilterJob, body: &[u8]) -> Result<Vec<Outputs>, String> {
        match self.exchange(job, body).await {
            Ok(Some(line)) if line.ends_with(b"\n") => {
                serde_json::from_slice(&line).map_err(|error| ended(&error.to_string()))
            }
            Ok(Some(_)) => Err(format!("the filter gave more than {MAX_OUTPUT_MIB} MiB")),
            Ok(None) | Err(_) => Err(self.explain().await),
        }
    }

    /// Asks, and reads the line of the answer. `None` if the worker ends instead.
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

    /// Why a worker has ended.
    async fn explain(&mut self) -> String {
        let mut said = Vec::new();
        if let Some(errors) = self.child.stderr.take() {
            // What was said so far has to do.
            let _: io::Result<usize> = errors.take(MAX_SAID_BYTES).read_to_end(&mut said).await;
        }
        let said = String::from_utf8_lossy(&said).into_owned();
        if said.contains("memory allocation") {
            format!("the filter needed more than {MEMORY_MIB} MiB of memory")
        } else if said.contains("overflowed its stack") {
            "the filter nests too deeply".to_owned()
        } else {
            let status = self.child.wait().await.map_or_else(|error| error.to_string(), |status| status.to_string());
            let line = said.lines().find(|line| !line.trim().is_empty()).unwrap_or_default();
            ended(format!("{status} {line}").trim_end())
        }
    }
}

fn ended(how: &str) -> String {
    format!("the process that runs filters ended: {how}")
}

/// What a worker is asked: this line of JSON, then `length` bytes of an answer. It answers with one line of JSON, a list
/// of [`Outputs`].
#[derive(Debug, Serialize, Deserialize)]
struct FilterJob {
    filters: Vec<String>,
    /// How many outputs of each are wanted.
    take: Take,
    /// The length of the answer that follows, in bytes.
    length: usize,
}

/// Runs filters until standard input ends.
#[must_use]
pub fn run_worker() -> ExitCode {
    let memory = MEMORY_MIB << 20;
    let mut limit = getrlimit(Resource::As);
    limit.current = Some(limit.maximum.map_or(memory, |most| most.min(memory)));
    if setrlimit(Resource::As, limit).is_err() {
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
        // labctl is gone, or wants no more: whatever a filter does at the moment.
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

/// The next job. `None` if there is none.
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
