//! Why a cluster could not be started, asked or stopped.

use std::io;
use std::net::SocketAddr;
use std::os::unix::process::ExitStatusExt as _;
use std::path::PathBuf;
use std::process::ExitStatus;
use std::time::Duration;

use labctl_core::programs::NoProgram;

/// Why a cluster could not be started, asked or stopped.
#[derive(Debug, thiserror::Error)]
pub enum ClusterError {
    /// A command could not be started at all.
    #[error("cannot run `{command}`: {source}")]
    Spawn {
        /// The command line.
        command: String,
        /// Why not.
        source: io::Error,
    },
    /// There is no place for a temporary file.
    #[error(
        "cannot make a temporary file in {}: {source}; set TMPDIR to a folder that can be written",
        .folder.display()
    )]
    Temporary {
        /// Where it was to be.
        folder: PathBuf,
        /// Why not.
        source: io::Error,
    },
    /// A command ended badly.
    #[error("`{command}` failed ({status}){}{}", indented(.stderr), indented(advice(.stderr)))]
    Failed {
        /// The command line.
        command: String,
        /// `exit status 1`, `killed by signal 9`.
        status: String,
        /// What it printed, its last lines.
        stderr: String,
    },
    /// A command did not end in time and was killed.
    #[error("`{command}` did not end within {} s and was killed{}", .limit.as_secs(), indented(.stderr))]
    Deadline {
        /// The command line.
        command: String,
        /// How long it had.
        limit: Duration,
        /// What it printed, its last lines.
        stderr: String,
    },
    /// A node did not start, or not in time.
    #[error("{node}: {reason}{}", indented(.log))]
    Node {
        /// Which one.
        node: String,
        /// What was seen.
        reason: String,
        /// The last lines of its log.
        log: String,
    },
    /// A node could not have its port.
    #[error("{node}: another program listens on its port, {address}{}", indented(.log))]
    PortTaken {
        /// Which node.
        node: String,
        /// The port, with its address.
        address: SocketAddr,
        /// The last lines of the node's log.
        log: String,
    },
    /// Containers cannot be used here.
    #[error("{found}; {advice}")]
    Unusable {
        /// What stands in the way.
        found: String,
        /// What to do instead.
        advice: String,
    },
    /// A program is missing.
    #[error(transparent)]
    Program(#[from] NoProgram),
    /// Something about this machine or checkout is missing; the message says what to do.
    #[error("{0}")]
    Setup(String),
    /// The user asked to stop.
    #[error("interrupted")]
    Interrupted,
}

/// How many of a node's last lines an error shows.
const LOG_LINES: usize = 8;

impl ClusterError {
    /// A temporary file or folder could not be made.
    pub fn temporary(source: io::Error) -> Self {
        Self::Temporary { folder: std::env::temp_dir(), source }
    }

    /// What is wrong with a node, with the end of its log.
    pub fn of_node(node: &str, reason: impl Into<String>, log: &[u8]) -> Self {
        let log = last_lines(log);
        Self::Node { node: node.to_owned(), reason: reason.into(), log }
    }

    /// The same where only the log can tell the cause, which an empty one does not rule out.
    pub fn by_log(node: &str, reason: impl Into<String>, log: &[u8]) -> Self {
        Self::of_node(node, reason, if log.trim_ascii().is_empty() { NO_OUTPUT } else { log })
    }
}

/// What is told of a node that has printed nothing.
const NO_OUTPUT: &[u8] =
    b"(it printed nothing, or kept it in a buffer: many programs do unless they print to a terminal)";

/// The last lines of a log.
pub(super) fn last_lines(log: &[u8]) -> String {
    let text = String::from_utf8_lossy(log);
    let lines: Vec<&str> = text.lines().collect();
    lines[lines.len().saturating_sub(LOG_LINES)..].join("\n")
}

/// Each line of a text that is not blank, indented, after a line break.
fn indented(text: &str) -> String {
    text.lines().filter(|line| !line.trim().is_empty()).map(|line| format!("\n    {line}")).collect()
}

/// How a process ended, in words.
pub(super) fn status_text(status: ExitStatus) -> String {
    match (status.code(), status.signal()) {
        (Some(code), _) => format!("exit status {code}"),
        (None, Some(signal)) => format!("killed by signal {signal}"),
        (None, None) => status.to_string(),
    }
}

/// Words of the Docker engine, in lower case, and what to do about them.
const ADVICE: [(&str, &str); 4] = [
    ("non-overlapping ipv4 address pool", ADDRESS_POOLS),
    ("address pools have been fully subnetted", ADDRESS_POOLS),
    ("pool overlaps with other one", SUBNET),
    ("minimum supported api version", OLD_CLIENT),
];

/// Each cluster takes one network, and an engine has addresses for some thirty.
const ADDRESS_POOLS: &str = "the engine has no addresses left for another network: remove networks that nothing uses \
                             (`docker network prune`), or give it more (`default-address-pools` in \
                             /etc/docker/daemon.json)";

/// A network with a subnet of its own stands in the way of another one with it.
const SUBNET: &str = "another network has the subnet that the Compose file gives one of its own (`ipam`): remove that network, \
                      or leave the subnet out";

/// docker-compose 1.29 speaks API 1.41; Docker Engine 29.0 takes 1.44 and newer.
const OLD_CLIENT: &str =
    "the engine is too new for this client: install the Compose plug-in (package docker-compose-plugin)";

/// What to do about what a tool or the engine printed; empty where there is nothing to advise.
fn advice(said: &str) -> &'static str {
    let said = said.to_lowercase();
    ADVICE.iter().find(|(words, _)| said.contains(words)).map_or("", |(_, advice)| advice)
}
