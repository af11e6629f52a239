//! Parses round trips that were measured with ping, fping, Prometheus and similar tools.
//!
//! The format is recognized from the content. Each format has a reader, which returns `None` for any other format, and an
//! error if the text is in its format but is unusable.

mod cloudping;
mod document;
mod fping;
mod gauges;
mod host;
mod hosts;
mod measured_table;
mod mtr;
mod other_tools;
mod perf;
mod ping;
mod ping_counts;
mod ping_line;
mod ping_stamp;
mod postgres;
mod powershell;
mod probe_errors;
mod prometheus;
mod rounds;
mod text;

use labctl_core::config::saved_text::refuse_pointer;
use labctl_core::input::{MIB, NotText, decode, decode_lossy, with_line_feeds};

pub(crate) use self::cloudping::region_round_trips;
pub use self::host::RoundTripsProblem;
use self::host::refuse;
pub use self::hosts::Reading;
pub(crate) use self::hosts::{Host, canonical};
use self::hosts::{MAX_SAMPLES, too_many};

pub(crate) const MAX_FILE_BYTES: u64 = 64 * MIB;
/// Prometheus returns a whole response on one line, and `fping -C` prints all probes of a host on one line.
const MAX_LINE_BYTES: u64 = 8 * MIB;

const ACCEPTED: &str = "the output of ping, fping, `mtr --json`, `mtr --csv`, sockperf or `netperf -t TCP_RR`, \
     a Prometheus response or histogram, pg_stat_replication, a cloudping table, \
     or a CSV file with the header `host,rtt_ms`";

/// Parses a file of measured round trips. The file's `name` labels the host if the content does not.
///
/// # Errors
/// If the file is too large, has an unknown format, is ambiguous or contains an implausible value.
pub fn read(content: &[u8], name: &str) -> Result<Reading, RoundTripsProblem> {
    check_content(content)?;
    let text = text::plain(&with_line_feeds(&decode_lossy(content)));
    check_text(&text)?;
    if let Err(error) = decode(content)
        && !may_ignore_encoding(&text)
    {
        return refuse(error.line, NotText::TABLE_MESSAGE);
    }
    other_tools::reject(&text)?;
    let unresolved = probe_errors::unresolved_hosts(&text)?;

    let documents = document::documents(&text)?;
    let found = if documents.is_empty() { read_text(&text, name)? } else { read_json(&documents)? };
    let mut reading = found.unwrap_or(Reading { form: "ping", notes: Vec::new(), hosts: Vec::new() });
    reading.hosts.extend(unresolved);
    if reading.hosts.is_empty() {
        let line = documents.first().map_or(1, |document| document.line);
        return refuse(line, format!("no round trips were found; the file must contain {ACCEPTED}"));
    }
    Ok(reading)
}

fn read_text(text: &str, name: &str) -> Result<Option<Reading>, RoundTripsProblem> {
    let readers: [&dyn Fn() -> Result<Option<Reading>, RoundTripsProblem>; _] = [
        &|| perf::read_sockperf(text, name),
        &|| perf::read_netperf(text, name),
        &|| prometheus::read(text),
        &|| powershell::read(text, name),
        &|| ping::read(text, name),
        &|| fping::read(text),
        &|| mtr::read(text),
        &|| postgres::read(text),
        &|| measured_table::read(text),
    ];
    readers.iter().find_map(|read| read().transpose()).transpose()
}

fn read_json(documents: &[document::JsonDocument]) -> Result<Option<Reading>, RoundTripsProblem> {
    let readers = [fping::read_json, mtr::read_json, cloudping::read_json, prometheus::read_json];
    readers.iter().find_map(|read| read(documents).transpose()).transpose()
}

fn check_content(content: &[u8]) -> Result<(), RoundTripsProblem> {
    if content.len() as u64 > MAX_FILE_BYTES {
        return refuse(1, "the file is larger than the limit of 64 MiB; two minutes of pings are enough");
    }
    if content.starts_with(b"RRD\0") {
        return refuse(
            1,
            "this is an RRD file, as used by SmokePing; export it as a CSV file with the header `host,rtt_s`",
        );
    }
    // Decoding copies the content several times, so oversized lines are refused first. A line may also end with `\r`.
    for (number, line) in (1..).zip(content.split_inclusive(|byte| *byte == b'\n')) {
        let longest = line.split(|byte| matches!(byte, b'\r' | b'\n')).map(<[u8]>::len).max();
        check_line(number, longest.unwrap_or(0))?;
    }
    refuse_pointer(content).map_or(Ok(()), |message| refuse(1, message))
}

fn check_line(number: usize, bytes: usize) -> Result<(), RoundTripsProblem> {
    if bytes as u64 > MAX_LINE_BYTES {
        return refuse(number, "the line is longer than the limit of 8 MiB");
    }
    if number > MAX_SAMPLES { too_many(number, MAX_SAMPLES, "lines") } else { Ok(()) }
}

/// Windows saves ping's output in the console's code page, which is unknown. Its readers need only the ASCII characters,
/// unless a host name has others.
fn may_ignore_encoding(text: &str) -> bool {
    let is_intact = |host: &Host| !host.measured.name.contains(char::REPLACEMENT_CHARACTER);
    let unresolved = probe_errors::unresolved_hosts(text).unwrap_or_default();
    match powershell::read(text, "").transpose().or_else(|| ping::read(text, "").transpose()) {
        Some(Ok(reading)) => reading.hosts.iter().chain(&unresolved).all(is_intact),
        // The reader's own error is more helpful.
        Some(Err(_)) => true,
        None => !unresolved.is_empty() && unresolved.iter().all(is_intact),
    }
}

fn check_text(text: &str) -> Result<(), RoundTripsProblem> {
    if text.trim().is_empty() {
        return refuse(1, format!("the file is empty; it must contain {ACCEPTED}"));
    }
    for (number, line) in text::numbered(text) {
        check_line(number, line.len())?;
        // Character 7 is the bell, which `ping -a` prints.
        if line.bytes().any(|byte| byte < 7) {
            return refuse(1, format!("the file is not text; it must contain {ACCEPTED}"));
        }
    }
    Ok(())
}

#[cfg(test)]
mod refusal_tests;
#[cfg(test)]
pub(crate) mod tests;
