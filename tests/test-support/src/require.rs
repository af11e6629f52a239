//! Checks for the external tools of the second test tier.
//!
//! A test that needs a tool is marked `#[ignore = "needs redis"]` and starts with `require::redis()`, so that a missing
//! tool fails the test with a clear message.

use std::fs;
use std::path::PathBuf;
use std::process::Command;

/// Fails the test because `tool` is unavailable.
#[track_caller]
pub fn missing(tool: &str, reason: &str) -> ! {
    panic!("this test needs {tool}: {reason}; see docs/testing.md")
}

/// Fails the test unless `program argument` succeeds.
#[track_caller]
pub fn command(program: &str, argument: &str) {
    match Command::new(program).arg(argument).output() {
        Ok(output) if output.status.success() => {}
        Ok(output) => missing(program, String::from_utf8_lossy(&output.stderr).trim()),
        Err(error) => missing(program, &error.to_string()),
    }
}

/// Requires a Docker engine that responds.
#[track_caller]
pub fn docker() {
    command("docker", "version");
}

/// Requires `python3` on the `PATH`.
#[track_caller]
pub fn python() {
    command("python3", "--version");
}

/// Requires `redis-server` on the `PATH`.
#[track_caller]
pub fn redis() {
    command("redis-server", "--version");
}

/// Requires `etcd` on the `PATH`.
#[track_caller]
pub fn etcd() {
    command("etcd", "--version");
}

/// Requires `cassandra` on the `PATH`.
#[track_caller]
pub fn cassandra() {
    command("cassandra", "-v");
}

/// Requires the PostgreSQL server programs and returns their directory. Debian keeps them outside the `PATH`.
#[track_caller]
pub fn postgres() -> PathBuf {
    let has_server = |directory: &PathBuf| ["initdb", "pg_isready"].iter().all(|name| directory.join(name).is_file());
    let debian = fs::read_dir("/usr/lib/postgresql").into_iter().flatten().flatten();
    let on_path = std::env::split_paths(&std::env::var_os("PATH").unwrap_or_default()).find(has_server);
    let found = on_path.or_else(|| debian.map(|version| version.path().join("bin")).filter(has_server).max());
    found.unwrap_or_else(|| missing("postgres", "initdb is neither in /usr/lib/postgresql nor on the PATH"))
}
