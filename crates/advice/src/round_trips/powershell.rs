//! The tables that `Test-Connection` prints in PowerShell 5 and 7.

use labctl_core::input::excerpt;

use super::host::{RoundTripsProblem, plausible, refuse};
use super::hosts::{MeasuredHosts, Reading};
use super::text::{numbered, stem};
use crate::replica::Probe;

#[derive(Clone, Copy)]
enum Version {
    Five,
    Seven,
}

/// Reads one or more tables. Returns `None` for any other text.
pub(super) fn read(text: &str, file: &str) -> Result<Option<Reading>, RoundTripsProblem> {
    if !text.contains("BufferSize") && !text.contains("IPV4Address") {
        return Ok(None);
    }
    let is_integer = |word: &str| word.parse::<u32>().is_ok();
    let (mut hosts, mut version, mut destination) = (MeasuredHosts::default(), None, stem(file));
    for (line, text) in numbered(text) {
        let time = |word: &str| match word.parse() {
            Ok(ms) => plausible(ms, line),
            Err(_) => refuse(line, format!("the latency must be a number of milliseconds, not `{}`", excerpt(word))),
        };
        match (version, text.split_whitespace().collect::<Vec<_>>().as_slice()) {
            (_, ["Destination:", name]) => destination = name,
            (_, ["Ping", "Source", "Address", "Latency", ..]) => version = Some(Version::Seven),
            (_, ["Source", "Destination", "IPV4Address", ..]) => version = Some(Version::Five),
            (_, [_, ":", "Testing", "connection", "to", "computer", name, ..]) => {
                hosts.add_probe(name.trim_matches('\''), Probe::new(None), None, line)?
            }
            (Some(Version::Seven), [ping, _, address, ms, _, "Success"]) if is_integer(ping) => {
                hosts.add_probe(destination, Probe::new(Some(time(ms)?)), None, line)?;
                hosts.host(destination, line)?.address = Some((*address).to_owned());
            }
            (Some(Version::Seven), [ping, _, _, ..]) if is_integer(ping) => {
                hosts.add_probe(destination, Probe::new(None), None, line)?
            }
            (Some(Version::Five), [source, name, .., bytes, ms]) if is_integer(bytes) && *source != "PS" => {
                hosts.add_probe(name, Probe::new(Some(time(ms)?)), None, line)?
            }
            _ => {}
        }
    }
    Ok(hosts.finish("Test-Connection", Vec::new()))
}
