//! Converts errors to exit codes and messages.

use std::error::Error;
use std::{fmt, io};

use labctl_clusters::{ClusterError, ImageLimit};
use labctl_core::data::DataError;
use labctl_run::copies::StartedInCopy;
use labctl_run::load::RecordError;
use labctl_run::machine::{LimitError, MemoryError};
use labctl_run::sim::SimError;
use labctl_run::systems::SessionError;
use rustix::io::Errno;

use crate::cli::Exit;
use crate::terminal::output::redacted;

/// The context of an error whose message is followed by these lines.
#[derive(Debug)]
pub(crate) struct NextSteps(pub(crate) Vec<String>);

impl fmt::Display for NextSteps {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "labctl: {}", self.0.join("\nlabctl: "))
    }
}

/// The exit code for an error. A local resource failure anywhere in the chain of causes takes precedence; otherwise the
/// first recognized cause determines the code.
pub(crate) fn code(error: &anyhow::Error) -> Exit {
    if error.chain().any(is_resource_failure) {
        return Exit::Machine;
    }
    let decide = |cause: &(dyn Error + 'static)| {
        if let Some(error) = cause.downcast_ref::<ClusterError>() {
            Some(match error {
                ClusterError::Interrupted => Exit::Interrupted,
                ClusterError::Temporary { .. } => Exit::Machine,
                ClusterError::Utf16(_) => Exit::Usage,
                _ => Exit::Cluster,
            })
        } else if let Some(error) = cause.downcast_ref::<SimError>() {
            Some(match error {
                SimError::Interrupted => Exit::Interrupted,
                SimError::System(_) => Exit::Usage,
                _ => Exit::Cluster,
            })
        } else if let Some(error) = cause.downcast_ref::<labctl_measure::Error>() {
            Some(match error {
                labctl_measure::Error::Invalid(_) => Exit::Usage,
                labctl_measure::Error::Unavailable(_) => Exit::Cluster,
                labctl_measure::Error::Interrupted => Exit::Interrupted,
            })
        } else if cause.is::<SessionError>() || cause.is::<RecordError>() {
            Some(Exit::Cluster)
        } else {
            Some(match cause.downcast_ref::<DataError>()? {
                DataError::Missing { .. } | DataError::NoRuns { .. } => Exit::Incomplete,
                _ => Exit::Usage,
            })
        }
    };
    error.chain().find_map(decide).unwrap_or(Exit::Usage)
}

/// Whether an error was caused by a local resource, such as a full disk, rather than by the user's input.
fn is_resource_failure(error: &(dyn Error + 'static)) -> bool {
    if let Some(error) = error.downcast_ref::<io::Error>() {
        // `io::Error::source` skips the wrapped error, so inspect that error explicitly.
        return is_machine_kind(error) || error.get_ref().is_some_and(|inner| is_resource_failure(inner));
    }
    if let Some(error) = error.downcast_ref::<csv::Error>() {
        return matches!(error.kind(), csv::ErrorKind::Io(error) if is_machine_kind(error));
    }
    error.is::<LimitError>() || error.is::<MemoryError>()
}

fn is_machine_kind(error: &io::Error) -> bool {
    use io::ErrorKind;
    let by_kind = matches!(
        error.kind(),
        ErrorKind::StorageFull
            | ErrorKind::QuotaExceeded
            | ErrorKind::FileTooLarge
            | ErrorKind::ReadOnlyFilesystem
            | ErrorKind::PermissionDenied
            | ErrorKind::OutOfMemory
    );
    // These have no specific `ErrorKind`: exhausted file descriptors, threads or buffers, and disk failures.
    let by_number = [Errno::MFILE, Errno::NFILE, Errno::AGAIN, Errno::IO, Errno::NOBUFS];
    by_kind || error.raw_os_error().is_some_and(|number| by_number.iter().any(|errno| errno.raw_os_error() == number))
}

/// Formats an error and its causes on one line, skipping a cause that the preceding message already includes. Further
/// lines may explain the limits of labctl's container or of a node's copy, or name the next command.
pub(crate) fn message(error: &anyhow::Error) -> String {
    let limit = error.downcast_ref::<ImageLimit>().map(ToString::to_string);
    let copy = error.downcast_ref::<StartedInCopy>().map(ToString::to_string);
    let steps = error.downcast_ref::<NextSteps>().map(ToString::to_string);
    let mut text = String::new();
    for cause in error.chain().map(ToString::to_string) {
        if [&limit, &copy, &steps].iter().any(|line| line.as_ref() == Some(&cause)) {
            continue;
        }
        if text.is_empty() {
            text = cause;
        } else if !text.ends_with(&cause) {
            text = format!("{text}: {cause}");
        }
    }
    let last_lines = [limit, copy.map(|line| format!("labctl: {line}")), steps];
    text.extend(last_lines.iter().flatten().map(|line| format!("\n{line}")));
    redacted(text)
}

#[cfg(test)]
mod tests {
    use anyhow::Context;

    use super::*;
    use labctl_core::model::{NodeId, SystemName};

    #[test]
    fn the_exit_code_depends_on_the_cause_despite_added_context() {
        let exit_code = |error: anyhow::Error| code(&error);
        let missing = DataError::Missing { path: "data".into(), what: "no runs".into() };
        assert_eq!(exit_code(anyhow::Error::from(missing).context("reading")), Exit::Incomplete);
        assert_eq!(exit_code(ClusterError::Interrupted.into()), Exit::Interrupted);
        assert_eq!(exit_code(SimError::Interrupted.into()), Exit::Interrupted);
        assert_eq!(exit_code(SimError::System(SystemName::default()).into()), Exit::Usage);
        assert_eq!(exit_code(SimError::UnknownNode(NodeId::Leader).into()), Exit::Cluster);
        let cluster = Err::<(), _>(ClusterError::Setup("no engine".into())).context("starting W = 3");
        assert_eq!(cluster.map_err(exit_code), Err(Exit::Cluster));
        assert_eq!(exit_code(anyhow::anyhow!("anything else")), Exit::Usage);
        let full = std::io::Error::from_raw_os_error(rustix::io::Errno::NOSPC.raw_os_error());
        assert_eq!(
            exit_code(DataError::Io { path: "data".into(), action: "write", source: full }.into()),
            Exit::Machine
        );
        let files = std::io::Error::from_raw_os_error(rustix::io::Errno::MFILE.raw_os_error());
        assert_eq!(
            exit_code(ClusterError::Spawn { command: "labctl node".into(), source: files }.into()),
            Exit::Machine
        );
        let met = LimitError::Met { who: "f1".into(), what: "accepting a connection".into() };
        assert_eq!(exit_code(anyhow::Error::from(met).context("W = 1")), Exit::Machine);
    }

    #[test]
    fn resource_failures_are_found_anywhere_in_the_chain() {
        let machine = |errno: Errno| io::Error::from_raw_os_error(errno.raw_os_error());
        let write = |source| DataError::Io { path: "data/W1/writes.csv".into(), action: "write", source };
        for errno in [
            Errno::NOSPC,
            Errno::DQUOT,
            Errno::FBIG,
            Errno::ROFS,
            Errno::ACCESS,
            Errno::PERM,
            Errno::NOMEM,
            Errno::MFILE,
            Errno::NFILE,
            Errno::AGAIN,
            Errno::IO,
        ] {
            let wrapped = [
                machine(errno),
                io::Error::other(machine(errno)),
                io::Error::from(csv::Error::from(machine(errno))),
                io::Error::from(serde_json::Error::io(machine(errno))),
            ];
            for source in wrapped {
                let error = anyhow::Error::from(write(source)).context("W = 1").context("experiment quorum");
                assert_eq!(code(&error), Exit::Machine, "{errno}");
            }
            let spawn = ClusterError::Spawn { command: "labctl node".into(), source: machine(errno) };
            assert_eq!(code(&spawn.into()), Exit::Machine, "{errno}");
        }
        // Wrong paths and damaged data are usage errors.
        for errno in [Errno::NOENT, Errno::NOTDIR, Errno::ISDIR, Errno::EXIST] {
            assert_eq!(code(&write(machine(errno)).into()), Exit::Usage, "{errno}");
        }
        let damaged = DataError::Invalid { path: "data".into(), line: 3, message: "no number".into() };
        assert_eq!(code(&damaged.into()), Exit::Usage);
    }

    #[test]
    fn a_cause_is_printed_once() {
        let source = std::io::Error::other("disk on fire");
        let error = DataError::Io { path: "data".into(), action: "write", source };
        let text = message(&anyhow::Error::from(error).context("W = 1"));
        assert_eq!(text, "W = 1: data: cannot write: disk on fire");
    }
}
