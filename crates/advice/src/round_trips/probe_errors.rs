//! Finds hosts that ping or fping could not probe. They appear only in an error message and would otherwise go unnoticed.

use labctl_core::input::excerpt;

use super::host::{RoundTripsProblem, refuse};
use super::hosts::{Host, check_size};
use super::ping_stamp::without_stamp;
use super::text::numbered;

/// Resolver errors that follow the host name.
const AFTER_NAME: [&str; 6] = [
    ": Name or service not known",
    ": Temporary failure in name resolution",
    ": No address associated with hostname",
    ": Name does not resolve",
    ": nodename nor servname provided, or not known",
    " address not found",
];

/// Resolver errors that precede the host name.
const BEFORE_NAME: [&str; 4] =
    ["ping: cannot resolve ", "ping: unknown host ", "ping: bad address ", "Ping request could not find host "];

/// Errors that stop ping before it names its target.
const FATAL: [&str; 5] = [
    "ping: connect:",
    "ping: socket:",
    "ping: icmp open socket:",
    "ping: permission denied",
    "fping: can't create socket",
];

/// Returns the hosts whose names did not resolve.
///
/// # Errors
/// If a ping failed to start.
pub(super) fn unresolved_hosts(text: &str) -> Result<Vec<Host>, RoundTripsProblem> {
    let mut hosts = Vec::new();
    for (number, line) in numbered(text) {
        let line = without_stamp(line).trim();
        if FATAL.iter().any(|error| line.starts_with(error)) {
            return refuse(
                number,
                format!("ping did not start (`{}`); fix the cause and measure again", excerpt(line)),
            );
        }
        let name = AFTER_NAME.iter().find_map(|error| line.strip_suffix(error)?.rsplit(' ').next());
        if let Some(name) =
            name.or_else(|| BEFORE_NAME.iter().find_map(|error| line.strip_prefix(error)?.split(' ').next()))
        {
            check_size(hosts.len(), 0, number)?;
            let error = Some(format!("could not be resolved (line {number})"));
            hosts.push(Host { error, ..Host::new(&excerpt(name.trim_matches([':', '.', '\'']))) });
        }
    }
    Ok(hosts)
}
