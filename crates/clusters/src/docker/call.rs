//! A Docker command: its environment, its progress reports, and its failure as a [`ClusterError`].

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::io::{self, PipeReader, PipeWriter};
use std::path::PathBuf;
use std::process::ExitStatus;
use std::time::Duration;

use tokio_util::sync::CancellationToken;

use crate::ClusterError;
use crate::error::{plain_text, status_text};
use labctl_core::child::{self, Capture, run_while};
use labctl_core::collections::CollectBTree as _;
use labctl_core::programs::shell_word;

/// The delay before the first progress report, and the interval between later ones.
const FIRST_PROGRESS: Duration = Duration::from_secs(1);
const PROGRESS_INTERVAL: Duration = Duration::from_secs(30);

/// The number of output lines included in an error.
const TAIL_LINES: usize = 12;

/// A command with its environment and timeout.
#[derive(Debug, Clone)]
pub(crate) struct Call {
    program: OsString,
    args: Vec<OsString>,
    /// The complete environment.
    env: BTreeMap<OsString, OsString>,
    dir: Option<PathBuf>,
    limit: Duration,
    first_progress: Duration,
    merged: bool,
    error_lines: usize,
}

impl Call {
    /// Creates a command that inherits labctl's environment and times out after `limit`.
    pub(crate) fn new(program: impl Into<OsString>, limit: Duration) -> Self {
        Self {
            program: program.into(),
            args: Vec::new(),
            env: std::env::vars_os().collect_btree(),
            dir: None,
            limit,
            first_progress: FIRST_PROGRESS,
            merged: false,
            error_lines: TAIL_LINES,
        }
    }

    pub(crate) fn args<A: Into<OsString>>(mut self, args: impl IntoIterator<Item = A>) -> Self {
        self.args.extend(args.into_iter().map(Into::into));
        self
    }

    /// Sets one variable of the program's environment.
    pub(crate) fn env(mut self, name: impl Into<OsString>, value: impl Into<OsString>) -> Self {
        self.env.insert(name.into(), value.into());
        self
    }

    pub(crate) fn envs(mut self, variables: &BTreeMap<String, String>) -> Self {
        self.env.extend(variables.iter().map(|(name, value)| (name.into(), value.into())));
        self
    }

    /// Removes the environment variables that `passes` rejects.
    pub(crate) fn keep_env(mut self, passes: impl Fn(&OsString) -> bool) -> Self {
        self.env.retain(|name, _| passes(name));
        self
    }

    /// Runs the program in this folder.
    pub(crate) fn dir(mut self, dir: impl Into<PathBuf>) -> Self {
        self.dir = Some(dir.into());
        self
    }

    /// Replaces [`FIRST_PROGRESS`].
    pub(crate) fn first_progress(mut self, delay: Duration) -> Self {
        self.first_progress = delay;
        self
    }

    /// Redirects stdout to stderr, for programs that report errors on either stream.
    pub(crate) fn merged(mut self) -> Self {
        self.merged = true;
        self
    }

    /// Includes the whole output in [`ClusterError::Failed`], for a caller that chooses what to show.
    pub(crate) fn with_full_error(mut self) -> Self {
        self.error_lines = usize::MAX;
        self
    }

    /// Runs the program and returns its stdout.
    ///
    /// # Errors
    /// If the program cannot be started, fails, times out or is cancelled.
    pub(crate) fn read(&self, cancel: &CancellationToken) -> Result<String, ClusterError> {
        self.read_with_progress(&|_| {}, cancel)
    }

    /// Like [`Self::read`], but reports the elapsed time after [`FIRST_PROGRESS`] and then every [`PROGRESS_INTERVAL`].
    pub(crate) fn read_with_progress(
        &self,
        progress: &dyn Fn(Duration),
        cancel: &CancellationToken,
    ) -> Result<String, ClusterError> {
        Ok(String::from_utf8_lossy(&self.run(progress, cancel)?).trim_end().to_owned())
    }

    /// Like [`Self::read`], but returns the output unchanged.
    pub(crate) fn printed(&self, cancel: &CancellationToken) -> Result<Vec<u8>, ClusterError> {
        self.run(&|_| {}, cancel)
    }

    /// Starts the program with piped stdin and stdout, inherited stderr and no timeout.
    pub(crate) fn spawn_piped(&self) -> Result<(PipeWriter, PipeReader), ClusterError> {
        let start = || {
            let ((stdin, input), (output, stdout)) = (io::pipe()?, io::pipe()?);
            child::start(&self.command().stdin_file(stdin).stdout_file(stdout))?;
            Ok((input, output))
        };
        start().map_err(|source| ClusterError::Spawn { command: self.line(), source })
    }

    /// Runs the program to completion, and returns its stdout, or both streams if they are merged.
    /// A non-zero exit status is an error.
    fn run(&self, progress: &dyn Fn(Duration), cancel: &CancellationToken) -> Result<Vec<u8>, ClusterError> {
        if cancel.is_cancelled() {
            return Err(ClusterError::Interrupted);
        }
        let spawn_error = |source| ClusterError::Spawn { command: self.line(), source };
        let stdout = Capture::new().map_err(ClusterError::temporary)?;
        let stderr = Capture::new().map_err(ClusterError::temporary)?;
        let status = self.watch(&stdout, &stderr, progress, cancel).map_err(spawn_error)?;
        let stdout = stdout.into_bytes().map_err(spawn_error)?;
        let stderr = stderr.into_bytes().map_err(spawn_error)?;
        match status {
            Some(status) if status.success() => Ok(if self.merged { stderr } else { stdout }),
            Some(status) => {
                // The `docker` script that Docker Desktop leaves in WSL prints its remedy on stdout.
                let output = if stderr.trim_ascii().is_empty() { stdout } else { stderr };
                let stderr = last_lines(&output, self.error_lines);
                Err(ClusterError::Failed { command: self.line(), status: status_text(status), stderr })
            }
            None if cancel.is_cancelled() => Err(ClusterError::Interrupted),
            None => Err(ClusterError::Deadline { command: self.line(), limit: self.limit, stderr: tail(&stderr) }),
        }
    }

    fn command(&self) -> duct::Expression {
        let command = duct::cmd(&self.program, &self.args).full_env(&self.env);
        match &self.dir {
            Some(dir) => command.dir(dir),
            None => command,
        }
    }

    /// Returns `None` if the program timed out or was cancelled.
    fn watch(
        &self,
        stdout: &Capture,
        stderr: &Capture,
        progress: &dyn Fn(Duration),
        cancel: &CancellationToken,
    ) -> io::Result<Option<ExitStatus>> {
        let stdout = if self.merged { stderr } else { stdout };
        let mut next_progress = self.first_progress;
        run_while(&self.command().stdout_file(stdout.stream()?).stderr_file(stderr.stream()?), |elapsed| {
            if elapsed >= next_progress {
                progress(elapsed);
                next_progress += PROGRESS_INTERVAL;
            }
            elapsed < self.limit && !cancel.is_cancelled()
        })
    }

    /// The command line, quoted for a shell.
    fn line(&self) -> String {
        let words = std::iter::once(&self.program).chain(&self.args);
        let quoted: Vec<String> = words.map(|word| shell_word(&word.to_string_lossy())).collect();
        quoted.join(" ")
    }
}

/// The last lines of output, excluding Compose's progress lines such as ` Container x  Started`.
pub(crate) fn tail(bytes: &[u8]) -> String {
    last_lines(bytes, TAIL_LINES)
}

fn last_lines(bytes: &[u8], count: usize) -> String {
    let text = plain_text(bytes);
    let lines: Vec<&str> =
        text.lines().map(str::trim_end).filter(|line| !line.is_empty() && !is_progress(line)).collect();
    lines[lines.len().saturating_sub(count)..].join("\n")
}

fn is_progress(line: &str) -> bool {
    let words: Vec<&str> = line.split_whitespace().collect();
    line.starts_with(' ')
        && matches!(words.as_slice(), ["Container" | "Network" | "Volume" | "Image", _, state]
            if state.ends_with("ing") || state.ends_with("ed"))
}

#[cfg(test)]
mod tests {
    use std::assert_matches;
    use std::time::Instant;

    use super::*;

    fn sh(script: &str, limit: Duration) -> Call {
        Call::new("sh", limit).args(["-c", script])
    }

    #[test]
    fn failure_repeats_command_status_and_stderr() {
        let error =
            sh("echo out; echo ' Container a-f1-1  Started' >&2; echo boom >&2; exit 3", Duration::from_secs(60))
                .read(&CancellationToken::new())
                .unwrap_err();
        let text = error.to_string();
        assert!(text.starts_with("boom\n    `sh -c 'echo out;") && text.ends_with("(exit status 3)"), "{text}");
    }

    #[test]
    fn merged_output_keeps_its_order() {
        let ended =
            sh("echo 1; echo 2 >&2; echo 3", Duration::from_secs(60)).merged().printed(&CancellationToken::new());
        assert_eq!(ended.unwrap(), b"1\n2\n3\n");
    }

    #[test]
    fn deadline_ends_the_whole_group() {
        // Waiting for the grandchild or its output would take a minute.
        let started = Instant::now();
        let error = sh("echo busy >&2; sleep 60 & wait", Duration::from_millis(200))
            .read(&CancellationToken::new())
            .unwrap_err();
        assert_matches!(&error, ClusterError::Deadline { stderr, .. } if stderr == "busy");
        assert!(started.elapsed() < Duration::from_secs(30));
    }

    #[test]
    fn a_program_that_ignores_the_request_is_killed() {
        let started = Instant::now();
        let error = sh("trap '' TERM; while :; do sleep 60; done", Duration::from_millis(200))
            .read(&CancellationToken::new())
            .unwrap_err();
        assert_matches!(error, ClusterError::Deadline { .. });
        assert!(started.elapsed() < Duration::from_secs(30));
    }

    #[test]
    fn a_missing_program_is_named() {
        let error = Call::new("no-such-program", Duration::ZERO).read(&CancellationToken::new()).unwrap_err();
        assert!(error.to_string().starts_with("cannot run `no-such-program`: "), "{error}");
    }

    #[test]
    fn the_environment_is_filtered() {
        let seen = Call::new("env", Duration::from_secs(60))
            .keep_env(|name| name == "PATH")
            .env("ONE", "1")
            .read(&CancellationToken::new())
            .unwrap();
        let mut names: Vec<_> = seen.lines().filter_map(|line| line.split_once('=')).map(|(name, _)| name).collect();
        names.sort_unstable();
        assert_eq!(names, ["ONE", "PATH"]);
    }

    #[test]
    fn a_slow_program_reports_progress() {
        let reports = std::cell::RefCell::new(Vec::new());
        let progress = |elapsed: Duration| reports.borrow_mut().push(elapsed.as_secs());
        sh("sleep 1.5", Duration::from_secs(60)).read_with_progress(&progress, &CancellationToken::new()).unwrap();
        assert_eq!(*reports.borrow(), [1]);
        sh("exit 0", Duration::from_secs(60)).read_with_progress(&progress, &CancellationToken::new()).unwrap();
        assert_eq!(reports.borrow().len(), 1);
    }

    #[test]
    fn tail_keeps_the_last_lines() {
        let printed: String = (0..100).map(|line| format!("line {line}\n\n")).collect();
        let kept = tail(printed.as_bytes());
        assert_eq!(kept.lines().count(), TAIL_LINES);
        assert!(kept.starts_with("line 88\n") && kept.ends_with("line 99"), "{kept}");
    }
}
