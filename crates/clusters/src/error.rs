//! The crate's error type, and the formatting of program output in errors.

use std::io;
use std::net::SocketAddr;
use std::os::unix::process::ExitStatusExt as _;
use std::path::PathBuf;
use std::process::ExitStatus;
use std::time::Duration;

use labctl_core::programs::NoProgram;
use labctl_text::{truncated, without_colours, without_controls};

/// A failure to start, inspect or stop a cluster.
#[derive(Debug, thiserror::Error)]
pub enum ClusterError {
    /// A command could not be spawned.
    #[error("cannot run `{command}`: {source}")]
    Spawn { command: String, source: io::Error },
    /// A temporary file could not be created.
    #[error(
        "cannot create a temporary file in {}: {source}; set TMPDIR to a writable directory with free space",
        .folder.display()
    )]
    Temporary { folder: PathBuf, source: io::Error },
    /// A command exited unsuccessfully.
    #[error("{}\n    `{command}` failed ({status})", reason_first(.stderr))]
    Failed {
        command: String,
        /// `exit status 1`, `killed by signal 9`.
        status: String,
        /// The last lines of output.
        stderr: String,
    },
    /// A build failed through a fault of the user's project.
    #[error(transparent)]
    Build(Box<Self>),
    /// A command timed out and was killed.
    #[error("a Docker command did not finish within {} s{}\n    `{command}` was killed", .limit.as_secs(), indented(.stderr))]
    Deadline {
        command: String,
        limit: Duration,
        /// The last lines of output.
        stderr: String,
    },
    /// A node failed to start, crashed or stopped responding.
    #[error("{node}: {reason}{}", indented(.log))]
    Node {
        node: String,
        reason: String,
        /// The last lines of the node's log.
        log: String,
    },
    /// Another program is using a node's port.
    #[error("{node}: another program listens on its port, {address}{}", indented(.log))]
    PortTaken {
        node: String,
        address: SocketAddr,
        /// The last lines of the node's log.
        log: String,
    },
    /// Containers cannot be used here.
    #[error("{}; {advice}", found.trim_end_matches('.'))]
    Unusable {
        /// The problem.
        found: String,
        /// The remedy.
        advice: String,
    },
    /// A program is missing.
    #[error(transparent)]
    Program(#[from] NoProgram),
    /// A problem with this machine or the configuration. The message includes the remedy.
    #[error("{0}")]
    Setup(String),
    /// A file of variables, which Compose rejects.
    #[error("{0} is UTF-16 text, which Compose cannot read; save it as UTF-8")]
    Utf16(String),
    /// The user asked to stop.
    #[error("interrupted")]
    Interrupted,
}

/// The number of log lines included in an error. Node.js prints ten stack frames after an exception's message.
const LOG_LINES: usize = 15;
const MAX_LINE_CHARS: usize = 200;

impl ClusterError {
    /// An error from creating a file or directory in the temporary directory.
    pub fn temporary(source: io::Error) -> Self {
        Self::Temporary { folder: std::env::temp_dir(), source }
    }

    /// A node error that includes the end of the node's log.
    pub fn of_node(node: &str, reason: impl Into<String>, log: &[u8]) -> Self {
        let log = last_lines(log);
        Self::Node { node: node.to_owned(), reason: reason.into(), log }
    }

    /// Like [`Self::of_node`], but points out that an empty log may be due to buffering.
    pub fn by_log(node: &str, reason: impl Into<String>, log: &[u8]) -> Self {
        Self::of_node(node, reason, if log.trim_ascii().is_empty() { NO_OUTPUT } else { log })
    }
}

const NO_OUTPUT: &[u8] = b"(no output; many programs buffer their output unless it goes to a terminal)";

pub(super) fn last_lines(log: &[u8]) -> String {
    let text = plain_text(log);
    let lines: Vec<&str> = text.lines().collect();
    let last = lines[lines.len().saturating_sub(LOG_LINES)..].iter();
    last.map(|line| truncated(line, MAX_LINE_CHARS)).collect::<Vec<_>>().join("\n")
}

/// Decodes a program's output, without its colour codes and other control characters.
pub(super) fn plain_text(output: &[u8]) -> String {
    without_controls(&without_colours(&String::from_utf8_lossy(output)))
}

/// Moves the line with Docker's reason to the top, and adds any advice to it, because a table shows only the first line.
fn reason_first(output: &str) -> String {
    let mut lines: Vec<&str> = output.lines().collect();
    let is_error =
        |line: &&str| ["error", "failed", "does not build"].iter().any(|word| line.to_lowercase().contains(word));
    let Some(position) = lines.iter().rposition(is_error).or(lines.len().checked_sub(1)) else {
        return "a Docker command failed without a message".to_owned();
    };
    let mut reason = lines.remove(position).trim();
    for preamble in ["Error response from daemon: ", "error during container init: "] {
        reason = reason.split_once(preamble).map_or(reason, |(_, rest)| rest);
    }
    let advice = advice(output).map(|advice| format!("; {advice}")).unwrap_or_default();
    format!("{reason}{advice}{}", indented(&lines.join("\n")))
}

/// Puts each non-blank line on a new, indented line.
pub(super) fn indented(text: &str) -> String {
    text.lines().filter(|line| !line.trim().is_empty()).map(|line| format!("\n    {line}")).collect()
}

/// Formats an exit status.
pub(super) fn status_text(status: ExitStatus) -> String {
    match (status.code(), status.signal()) {
        (Some(code), _) => format!("exit status {code}"),
        (None, Some(signal)) => format!("killed by signal {signal}"),
        (None, None) => status.to_string(),
    }
}

/// Lowercase fragments of Docker error messages, and the advice for each.
const ADVICE: [(&str, &str); 5] = [
    ("non-overlapping ipv4 address pool", ADDRESS_POOLS),
    ("address pools have been fully subnetted", ADDRESS_POOLS),
    ("pool overlaps with other one", SUBNET),
    ("minimum supported api version", OLD_CLIENT),
    ("lstat /tmp/dockerfile", PRIVATE_TMP),
];

/// Each cluster uses one network, and the default address pools allow about 30. A VPN's routes may overlap them all.
const ADDRESS_POOLS: &str = "the Docker engine has no addresses left for another network: disconnect any VPN, \
    remove unused networks (`docker network prune`), or configure more addresses (`default-address-pools` in \
    /etc/docker/daemon.json)";

/// Two networks cannot have overlapping subnets.
const SUBNET: &str = "an existing network overlaps a subnet in the Compose file (`ipam`): remove that network, \
                      or omit the subnet";

/// docker-compose 1.29 uses API 1.41, but Docker Engine 29.0 requires 1.44 or later.
const OLD_CLIENT: &str =
    "the Docker engine is too new for this client: install the Compose plug-in (package docker-compose-plugin)";

/// The snap's client has its own /tmp and cannot read hidden directories in the home directory.
const PRIVATE_TMP: &str = "Docker cannot read labctl's files in /tmp, which happens if it was installed as a snap: run \
                           `mkdir -p ~/tmp && export TMPDIR=~/tmp`, and then repeat the command";

fn advice(output: &str) -> Option<&'static str> {
    let output = output.to_lowercase();
    ADVICE.iter().find(|(fragment, _)| output.contains(fragment)).map(|(_, advice)| *advice)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_line_has_the_reason_and_the_last_line_the_command() {
        for (stderr, expected) in [
            ("", "a Docker command failed without a message"),
            ("one\nno such service", "no such service\n    one"),
            ("#5 ERROR: a\nfailed to solve: b\nView details", "failed to solve: b\n    #5 ERROR: a\n    View details"),
            (
                "Error response from daemon: Pool overlaps with other one",
                &format!("Pool overlaps with other one; {SUBNET}"),
            ),
        ] {
            let error = ClusterError::Failed { command: "docker".into(), status: "1".into(), stderr: stderr.into() };
            assert_eq!(error.to_string(), format!("{expected}\n    `docker` failed (1)"));
        }
    }

    #[test]
    fn a_quoted_log_has_no_colour_codes() {
        assert_eq!(
            last_lines(b"\x1b[31m\x1b[1mWARNING\x1b[0m: \"\x1b[35;1mPOST /\x1b[0m\" 500"),
            "WARNING: \"POST /\" 500"
        );
    }
}
