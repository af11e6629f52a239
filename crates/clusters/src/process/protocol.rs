//! The line protocol between labctl and a node's supervisor.

use std::fmt;
use std::str::FromStr;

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
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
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
#[derive(Debug, Clone, PartialEq, Eq)]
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

impl NodeCommand {
    const ALL: [Self; 4] = [Self::Pause, Self::Resume, Self::Stop, Self::Kill];

    const fn word(self) -> &'static str {
        match self {
            Self::Pause => "pause",
            Self::Resume => "resume",
            Self::Stop => "stop",
            Self::Kill => "kill",
        }
    }
}

impl fmt::Display for NodeCommand {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.word())
    }
}

impl FromStr for NodeCommand {
    type Err = String;

    fn from_str(line: &str) -> Result<Self, String> {
        let found = Self::ALL.into_iter().find(|order| order.word() == line);
        found.ok_or_else(|| format!("{line:?} is not a supervisor command"))
    }
}

impl fmt::Display for Notice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (word, detail) = match self {
            Self::Started => ("started", ""),
            Self::Unstartable(reason) => ("unstartable", reason.as_str()),
            Self::Done => ("done", ""),
            Self::Refused(reason) => ("refused", reason.as_str()),
            Self::Ended(how) => ("ended", how.as_str()),
            Self::Left(pids) => ("left", pids.as_str()),
        };
        write!(f, "{word} {}", detail.replace('\n', " "))
    }
}

impl FromStr for Notice {
    type Err = String;

    fn from_str(line: &str) -> Result<Self, String> {
        let (word, detail) = line.split_once(' ').unwrap_or((line, ""));
        let detail = detail.to_owned();
        Ok(match word {
            "started" => Self::Started,
            "unstartable" => Self::Unstartable(detail),
            "done" => Self::Done,
            "refused" => Self::Refused(detail),
            "ended" => Self::Ended(detail),
            "left" => Self::Left(detail),
            _ => return Err(format!("{line:?} is not a supervisor notice")),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn messages_round_trip() {
        for order in NodeCommand::ALL {
            assert_eq!(order.to_string().parse(), Ok(order));
        }
        for notice in [
            Notice::Started,
            Notice::Unstartable("No such file (os error 2)".into()),
            Notice::Done,
            Notice::Refused("why".into()),
            Notice::Ended("exit status 1".into()),
            Notice::Left("12 13".into()),
        ] {
            assert_eq!(notice.to_string().parse(), Ok(notice));
        }
        assert_eq!(Notice::Refused("a\nb".into()).to_string(), "refused a b");
        assert!("".parse::<NodeCommand>().is_err() && "x y".parse::<Notice>().is_err());
    }

    #[test]
    fn arbitrary_unicode_never_panics() {
        labctl_test_support::unicode::for_each_variant(&["ended by signal 9"], |line| {
            (line.parse::<Notice>(), line.parse::<NodeCommand>())
        });
    }
}
