//! Helpers for database server programs: node and image specifications, version checks and log searches.

use std::collections::BTreeMap;
use std::io::{self, Read};
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{self, Receiver};
use std::thread;
use std::time::{Duration, Instant};

use rustix::process::{Pid, Signal, kill_process_group};

use super::settings::Named;
use labctl_core::model::{ImageSource, ImageSpec, Lifecycle, NodeId, NodeProgram, NodeSpec, Readiness, SystemName};

/// The maximum amount of version output to read.
const MAX_READ_BYTES: u64 = 64 * 1024;
/// How often to check whether the program has exited.
const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// A node that runs `program` and counts as started once its port accepts connections.
pub(super) fn server_node(node: NodeId, program: impl Into<PathBuf>, start_limit: Duration) -> NodeSpec {
    NodeSpec {
        node,
        program: NodeProgram::Executable(program.into()),
        arguments: Vec::new(),
        environment: BTreeMap::new(),
        files: BTreeMap::new(),
        start_in: None,
        readiness: Readiness::Accepts,
        start_limit,
        lifecycle: Lifecycle::default(),
    }
}

/// The image named by `[system.NAME] image`. `storage` is the data directory inside the container.
pub(super) fn server_image(
    system: &SystemName,
    image: &Named,
    command: &str,
    port: u16,
    storage: &'static str,
) -> ImageSpec {
    ImageSpec {
        image: image.as_str().to_owned(),
        source: ImageSource::Engine,
        command: vec![command.to_owned()],
        port,
        storage,
        setting: format!("[system.{system}] image"),
    }
}

/// The first log line that contains any of `texts`.
pub(super) fn line_with(log: &[u8], texts: &[&str]) -> Option<String> {
    let log = String::from_utf8_lossy(log);
    let line = log.lines().find(|line| texts.iter().any(|text| line.contains(text)))?;
    Some(line.trim().to_owned())
}

/// The result of running a program's version command.
#[derive(Debug, PartialEq, Eq)]
enum VersionResult {
    Exited {
        is_success: bool,
        output: String,
    },
    /// The program timed out and was killed.
    TimedOut,
}

/// Runs `program argument`. Kills its process group if it has not exited within `limit`.
fn run_version_command(program: &str, argument: &str, limit: Duration) -> io::Result<VersionResult> {
    let deadline = Instant::now() + limit;
    let mut command = Command::new(program);
    command.arg(argument).stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::null()).process_group(0);
    let mut child = command.spawn()?;
    let output = read_in_background(&mut child);
    let status = loop {
        match child.try_wait()? {
            Some(status) => break Some(status),
            None if Instant::now() >= deadline => break None,
            None => thread::sleep(POLL_INTERVAL),
        }
    };
    let result = match status {
        // A surviving child process may keep the pipe open.
        Some(status) => output
            .recv_timeout(deadline.saturating_duration_since(Instant::now()))
            .map_or(VersionResult::TimedOut, |output| VersionResult::Exited { is_success: status.success(), output }),
        None => VersionResult::TimedOut,
    };
    if result == VersionResult::TimedOut {
        if let Some(group) = i32::try_from(child.id()).ok().and_then(Pid::from_raw) {
            // This fails harmlessly if the whole group has already exited.
            let _ = kill_process_group(group, Signal::KILL);
        }
        child.wait()?;
    }
    Ok(result)
}

/// Runs a version command, and returns whether it succeeded and its standard output. Fails if the program cannot be
/// started or times out.
pub(crate) fn version_and_status(program: &str, argument: &str, limit: Duration) -> Result<(bool, String), String> {
    match run_version_command(program, argument, limit) {
        Err(error) => Err(format!("{program} cannot be started: {error}")),
        Ok(VersionResult::TimedOut) => Err(format!("{program} {argument} did not exit within {} s", limit.as_secs())),
        Ok(VersionResult::Exited { is_success, output }) => Ok((is_success, output)),
    }
}

/// Like [`version_and_status`], but ignores the exit status.
pub(crate) fn version_output(program: &str, argument: &str, limit: Duration) -> Result<String, String> {
    version_and_status(program, argument, limit).map(|(_, output)| output)
}

/// Reads a child's standard output to its end on a separate thread.
fn read_in_background(child: &mut Child) -> Receiver<String> {
    let (sender, output) = mpsc::channel();
    if let Some(stdout) = child.stdout.take() {
        thread::spawn(move || {
            let mut bytes = Vec::new();
            // After a read error, use the partial output.
            let _ = stdout.take(MAX_READ_BYTES).read_to_end(&mut bytes);
            // The receiver is gone after a timeout.
            let _ = sender.send(String::from_utf8_lossy_owned(bytes));
        });
    }
    output
}

#[cfg(test)]
mod tests {
    use std::fs;

    use tempfile::TempDir;

    use super::*;

    /// Runs `script` as a version command. Also returns the directory that contains the script.
    fn run_script(script: &str, limit: Duration) -> (TempDir, VersionResult) {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("server");
        fs::write(&file, script).unwrap();
        // Executing a new script directly can fail with ETXTBSY while another test forks.
        let result = run_version_command("sh", file.to_str().unwrap(), limit).unwrap();
        (folder, result)
    }

    #[test]
    fn output_and_exit_status_are_captured() {
        let output = "v=7\n".to_owned();
        let minute = Duration::from_mins(1);
        assert_eq!(
            run_script("echo v=7", minute).1,
            VersionResult::Exited { is_success: true, output: output.clone() }
        );
        assert_eq!(run_script("echo v=7; exit 1", minute).1, VersionResult::Exited { is_success: false, output });
    }

    #[test]
    fn a_program_that_never_ends_is_killed_with_its_children() {
        // The child process keeps the pipe open, even after the script has exited.
        for script in ["sleep 600 & echo $! >\"$0.child\"; wait", "sleep 600 & echo $! >\"$0.child\""] {
            let (folder, result) = run_script(script, Duration::from_secs(1));
            assert_eq!(result, VersionResult::TimedOut);
            let child = fs::read_to_string(folder.path().join("server.child")).unwrap();
            let state = || fs::read_to_string(format!("/proc/{}/stat", child.trim())).unwrap_or_default();
            let begun = Instant::now();
            // The child has either disappeared or become a zombie.
            while !(state().is_empty() || state().contains(") Z ")) {
                assert!(begun.elapsed() < Duration::from_mins(1), "{}", state());
                thread::sleep(POLL_INTERVAL);
            }
        }
    }

    #[test]
    fn endless_output_is_truncated() {
        let output = match run_script("exec yes", Duration::from_mins(1)).1 {
            VersionResult::Exited { output, .. } => output,
            VersionResult::TimedOut => String::new(),
        };
        assert_eq!(output.len() as u64, MAX_READ_BYTES);
    }
}
