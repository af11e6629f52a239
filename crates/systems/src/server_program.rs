//! Helpers for database server programs: node and image specifications, version checks and log searches.

use std::collections::BTreeMap;
use std::io;
use std::path::PathBuf;
use std::process::ExitStatus;
use std::time::Duration;

use super::settings::Named;
use labctl_core::child::{Capture, run_while};
use labctl_core::model::{ImageSource, ImageSpec, Lifecycle, NodeId, NodeProgram, NodeSpec, Readiness, SystemName};

/// A program that prints more than this is not printing its version.
const MAX_VERSION_BYTES: u64 = 64 * 1024;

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

/// Runs a version command, and returns whether it succeeded and its standard output. Fails if the program cannot be
/// started, times out or prints without end.
pub(crate) fn version_and_status(program: &str, argument: &str, limit: Duration) -> Result<(bool, String), String> {
    let output = Capture::new().map_err(|error| format!("cannot create a temporary file: {error}"))?;
    let status = print_version(program, argument, &output, limit);
    match status.map_err(|error| format!("{program} cannot be started: {error}"))? {
        _ if output.size() > MAX_VERSION_BYTES => Err(format!("{program} {argument} prints more than a version")),
        Some(status) => Ok((status.success(), String::from_utf8_lossy_owned(output.into_bytes().unwrap_or_default()))),
        None => Err(format!("{program} {argument} did not exit within {} s", limit.as_secs())),
    }
}

fn print_version(program: &str, argument: &str, output: &Capture, limit: Duration) -> io::Result<Option<ExitStatus>> {
    let command = duct::cmd(program, [argument]).stdout_file(output.stream()?).stderr_null();
    run_while(&command, |elapsed| elapsed < limit && output.size() <= MAX_VERSION_BYTES)
}

/// Like [`version_and_status`], but ignores the exit status.
pub(crate) fn version_output(program: &str, argument: &str, limit: Duration) -> Result<String, String> {
    version_and_status(program, argument, limit).map(|(_, output)| output)
}

/// The leading numbers of a version: 3 and 6 for `3.6.0-rc.1`.
pub(super) fn version_numbers(version: &str) -> Vec<u64> {
    version.split('.').map_while(|number| number.parse().ok()).collect()
}

/// Returns the program's name and version, or an error if the version is below `minimum`.
pub(super) fn check_version(program: &str, version: &str, minimum: &str) -> Result<String, String> {
    if version_numbers(version) < version_numbers(minimum) {
        return Err(format!("{program} is version {version}, but labctl requires {minimum} or later"));
    }
    Ok(format!("{program} {version}"))
}

#[cfg(test)]
mod tests {
    use std::time::Instant;
    use std::{fs, thread};

    use tempfile::TempDir;

    use super::*;

    /// Runs `script` as a version command. Also returns the directory that contains the script.
    fn run_script(script: &str, limit: Duration) -> (TempDir, Result<(bool, String), String>) {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("server");
        fs::write(&file, script).unwrap();
        // Executing a new script directly can fail with ETXTBSY while another test forks.
        let result = version_and_status("sh", file.to_str().unwrap(), limit);
        (folder, result)
    }

    #[test]
    fn output_and_exit_status_are_captured() {
        let minute = Duration::from_mins(1);
        assert_eq!(run_script("echo v=7", minute).1, Ok((true, "v=7\n".to_owned())));
        assert_eq!(run_script("echo v=7; exit 1", minute).1, Ok((false, "v=7\n".to_owned())));
    }

    #[test]
    fn a_child_that_keeps_the_output_open_is_not_awaited() {
        let script = r#"while [ -e "$0" ]; do sleep 0.1; done & echo v=7"#;
        assert_eq!(run_script(script, Duration::from_mins(1)).1, Ok((true, "v=7\n".to_owned())));
    }

    #[test]
    fn a_program_that_never_ends_is_killed_with_its_children() {
        let (folder, result) = run_script("sleep 600 & echo $! >\"$0.child\"; wait", Duration::from_secs(1));
        assert!(result.unwrap_err().ends_with("did not exit within 1 s"));
        let child = fs::read_to_string(folder.path().join("server.child")).unwrap();
        let state = || fs::read_to_string(format!("/proc/{}/stat", child.trim())).unwrap_or_default();
        let begun = Instant::now();
        // The child has either disappeared or become a zombie.
        while !(state().is_empty() || state().contains(") Z ")) {
            assert!(begun.elapsed() < Duration::from_mins(1), "{}", state());
            thread::sleep(Duration::from_millis(5));
        }
    }

    #[test]
    fn versions_are_compared_as_numbers() {
        for version in ["3.4.23", "3.6.0-rc.1", "10.0"] {
            assert_eq!(check_version("etcd", version, "3.4"), Ok(format!("etcd {version}")));
        }
        let error = check_version("etcd", "3.3.9", "3.4").unwrap_err();
        assert_eq!(error, "etcd is version 3.3.9, but labctl requires 3.4 or later");
        assert!(check_version("mongod", "unknown", "7.0").is_err());
    }

    #[test]
    fn endless_output_is_refused() {
        assert!(run_script("exec yes", Duration::from_mins(1)).1.unwrap_err().ends_with("more than a version"));
    }
}
