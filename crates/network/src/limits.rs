//! Detects exhaustion of file descriptors, ports, buffers, memory and disk space.
//!
//! These errors are caused by the local machine and must not be mistaken for failures of the network or a peer. The
//! first such error is recorded globally, because resource limits affect the whole process.

use std::error::Error;
use std::io;
use std::sync::OnceLock;

use rustix::io::Errno;
use tracing::error;

/// The log prefix of the first resource exhaustion error. labctl searches logs for it, because a process without free
/// file descriptors cannot respond to a health check.
pub const MARK: &str = "a resource of this machine is exhausted: ";

static FIRST_EXHAUSTION: OnceLock<String> = OnceLock::new();

/// Describes the exhausted resource, if any, that caused `error`.
fn exhausted_resource(error: &(dyn Error + 'static)) -> Option<&'static str> {
    let code = error.downcast_ref::<io::Error>().and_then(io::Error::raw_os_error);
    match code.map(Errno::from_raw_os_error) {
        Some(Errno::MFILE) => Some("this process has no file descriptor left (EMFILE)"),
        Some(Errno::NFILE) => Some("the system has no file descriptor left (ENFILE)"),
        Some(Errno::NOMEM) => Some("there is no memory left (ENOMEM)"),
        Some(Errno::NOBUFS) => Some("there is no network buffer space left (ENOBUFS)"),
        Some(Errno::ADDRNOTAVAIL) => Some("there is no local port left (EADDRNOTAVAIL)"),
        Some(Errno::NOSPC) => Some("the disk is full (ENOSPC)"),
        Some(Errno::DQUOT) => Some("the disk quota is used up (EDQUOT)"),
        _ => exhausted_resource(error.source()?),
    }
}

/// Records and logs `error` if it is the first one caused by resource exhaustion. `operation` names the failed action.
pub fn note(operation: &str, error: &(dyn Error + 'static)) {
    if let Some(limit) = exhausted_resource(error) {
        FIRST_EXHAUSTION.get_or_init(|| {
            let met = format!("{operation}: {limit}");
            error!("{MARK}{met}");
            met
        });
    }
}

/// Returns the first resource exhaustion error in this process, if any.
pub fn met() -> Option<&'static str> {
    FIRST_EXHAUSTION.get().map(String::as_str)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Debug, thiserror::Error)]
    #[error("no answer")]
    struct Outer(#[source] io::Error);

    #[test]
    fn only_resource_errors_count_as_exhaustion() {
        let classify = |errno: Errno| exhausted_resource(&Outer(io::Error::from_raw_os_error(errno.raw_os_error())));
        for errno in [Errno::MFILE, Errno::NFILE, Errno::NOMEM, Errno::NOBUFS, Errno::ADDRNOTAVAIL, Errno::NOSPC] {
            assert!(classify(errno).is_some(), "{errno:?}");
        }
        for errno in [Errno::CONNREFUSED, Errno::CONNRESET, Errno::TIMEDOUT, Errno::PIPE, Errno::HOSTUNREACH] {
            assert_eq!(classify(errno), None, "{errno:?}");
        }
        assert_eq!(exhausted_resource(&Outer(io::Error::other("too many open files"))), None);
    }
}
