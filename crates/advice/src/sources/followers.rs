//! Decides which of the probed hosts are distinct followers. Counting any other host would overstate durability.

use std::net::IpAddr;

use labctl_core::input::excerpt;
use labctl_core::programs::shell_word;

use crate::question::{AdviceError, MAX_FOLLOWERS};
use crate::round_trips::{Host, canonical};

/// Returns the followers, and adds a note for every host that is dropped.
pub(super) fn select(
    mut hosts: Vec<Host>,
    excluded: &[String],
    notes: &mut Vec<String>,
) -> Result<Vec<Host>, AdviceError> {
    for name in excluded {
        if hosts.extract_if(.., |host| canonical(&host.measured.name) == canonical(name)).count() == 0 {
            return Err(AdviceError(format!("--exclude {}: the input has no such follower", excerpt(name))));
        }
        notes.push(format!("{} is not counted as a follower: it was excluded with --exclude.", excerpt(name)));
    }
    // A test cluster can run entirely on one machine.
    if !hosts.is_empty() && hosts.iter().all(is_loopback) {
        notes.push(
            "All hosts are loopback addresses, so they are read as followers on the leader's machine.".to_owned(),
        );
    } else {
        let leaders = hosts.extract_if(.., |host| is_leader(host));
        notes.extend(leaders.map(|host| {
            format!("{} is not counted as a follower: it is the leader's own machine.", host.measured.name)
        }));
    }

    let (total, mut followers) = (hosts.len(), Vec::new());
    for host in hosts {
        check_responds(&host)?;
        match same_machine(&host, &followers)? {
            Some(first) => notes.push(format!(
                "{} is not counted as a follower: it is the same machine as {first}.",
                host.measured.name
            )),
            None if followers.len() == MAX_FOLLOWERS => {
                return Err(AdviceError(format!("advice is limited to {MAX_FOLLOWERS} followers, not {total}")));
            }
            None => followers.push(host),
        }
    }
    Ok(followers)
}

/// The pinged address. `fping -A -n` includes it in the name: `db2 (10.0.2.7)`.
fn address(host: &Host) -> Option<IpAddr> {
    let text = host.address.as_ref().unwrap_or(&host.measured.name);
    text.trim_end_matches(')').rsplit('(').next()?.parse().ok()
}

fn is_loopback(host: &Host) -> bool {
    let is_localhost = canonical(&host.measured.name).split('.').next() == Some("localhost");
    !host.is_standby && (is_localhost || address(host).is_some_and(|address| address.is_loopback()))
}

/// Other loopback addresses are not defaults, so they are assumed to be tunnels or test servers.
fn is_leader(host: &Host) -> bool {
    let is_default = |address: IpAddr| matches!(address.to_string().as_str(), "127.0.0.1" | "127.0.1.1" | "::1");
    (is_loopback(host) && address(host).is_none_or(is_default))
        || (!host.is_standby && canonical(&host.measured.name) == "leader")
}

fn check_responds(host: &Host) -> Result<(), AdviceError> {
    let problem = match (&host.error, host.measured.answered, host.measured.lost) {
        (Some(error), ..) => format!("{error}; correct the name and measure again"),
        (_, 1.., _) => return Ok(()),
        (_, _, 0) if host.is_standby => {
            "has no lag values; query the view during writes, as a member of pg_read_all_stats".to_owned()
        }
        (_, _, 0) => "has no probes; check that the tool ran without errors".to_owned(),
        (_, _, lost) if host.is_standby => format!("responded to none of {lost} probes; measure it again"),
        (_, _, lost) => format!(
            "responded to none of {lost} probes; if it is up, measure it again with a probe timeout above its round \
             trip, such as fping's `-t 2000`"
        ),
    };
    let name = &host.measured.name;
    Err(AdviceError(format!("{name} {problem}, or pass --exclude {}", shell_word(name))))
}

/// Returns the name of the follower that `host` duplicates. It is an error if the input leaves that in doubt.
fn same_machine<'a>(host: &Host, followers: &'a [Host]) -> Result<Option<&'a str>, AdviceError> {
    let name = &host.measured.name;
    let is_short_form = |short: &str, long: &str| canonical(long).starts_with(&(canonical(short) + "."));
    for follower in followers {
        let other = &follower.measured.name;
        if canonical(name) == canonical(other) {
            return Err(AdviceError(format!("{name} appears twice; put all probes of a follower in one file")));
        }
        match address(host).zip(address(follower)) {
            _ if host.is_standby && follower.is_standby => {}
            Some((first, second)) if first == second => return Ok(Some(other)),
            None if is_short_form(name, other) || is_short_form(other, name) => {
                return Err(AdviceError(format!(
                    "{other} and {name} may be the same machine; use full names for both, or pass --exclude {}",
                    shell_word(name)
                )));
            }
            _ => {}
        }
    }
    Ok(None)
}
