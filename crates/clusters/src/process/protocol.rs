//! The protocol between labctl and a node's supervisor: one JSON value per line.

use serde::{Deserialize, Serialize};

use labctl_core::model::{RunAs, StopSignal};

/// The subcommand that runs labctl as a supervisor.
pub(super) const COMMAND: &str = "supervise";

/// The options of a supervisor.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Supervision {
    /// The user that runs the program. Defaults to the supervisor's user.
    pub user: Option<RunAs>,
    /// The signal for a graceful shutdown.
    pub stop_signal: StopSignal,
}

impl Supervision {
    /// The options as command-line arguments.
    pub(super) fn arguments(self) -> Vec<String> {
        let user = self.user.map(|user| format!("--user={user}"));
        user.into_iter().chain([format!("--stop-signal={}", self.stop_signal)]).collect()
    }
}

/// A command from labctl to a supervisor.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum NodeCommand {
    /// Pause all of the node's processes. Acknowledged once they have stopped.
    Pause,
    /// Resume the processes. Acknowledged once they are running.
    Resume,
    /// Send the stop signal. Acknowledged once the signal is sent.
    Stop,
    /// Kill all of the node's processes. The supervisor then exits.
    Kill,
}

/// A message from a supervisor to labctl.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Notice {
    Started,
    /// The program could not be started, for the given reason.
    Unstartable(String),
    /// The last command succeeded.
    Done,
    /// The last command failed, for the given reason.
    Refused(String),
    /// The program exited with the given status. The supervisor kills any remaining descendants.
    Ended(String),
    /// The PIDs of processes that could not be killed.
    Left(String),
}
