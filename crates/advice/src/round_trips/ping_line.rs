//! Classifies one line of ping's output.
//!
//! The wording depends on the operating system and language, so lines are recognized by their structure. A number with
//! a unit after `=` or `<` is a time, and a time with a TTL or a sequence number is a reply.

use std::net::IpAddr;

use super::ping_counts::counts;
use super::ping_stamp::without_stamp;
use super::text::leading_number;
use labctl_core::config::delays_file::Unit;

/// No version of ping prints longer lines.
const MAX_LINE_BYTES: usize = 512;

/// The meaning of a line.
pub(super) enum PingLine<'a> {
    // A blank line, or a line from the shell or its transcript.
    Break,
    // The header of a run.
    Begin { name: &'a str, address: Option<&'a str>, is_windows: bool },
    // `is_marked` means that a remark such as `(DUP!)` follows. `time<1ms` is read as 1 ms.
    Reply { from: Option<Sender<'a>>, sequence: Option<u16>, ms: f64, is_marked: bool },
    // A probe that has not received a reply.
    Unanswered { sequence: u16 },
    // The first line of a summary.
    Summary { name: &'a str },
    Counts { sent: u32, received: u32 },
    Extremes { min: f64, max: f64 },
    Other,
}

/// The source of a reply.
#[derive(Clone, Copy)]
pub(super) struct Sender<'a> {
    pub(super) name: &'a str,
    pub(super) address: &'a str,
}

pub(super) fn classify(line: &str) -> PingLine<'_> {
    let line = without_stamp(line).trim().trim_start_matches("^C");
    if line.is_empty() {
        return PingLine::Break;
    }
    if is_from_shell(line) {
        return PingLine::Break;
    }
    // Reject most lines of other formats cheaply. The length limit also bounds the quadratic work in `fields`.
    if line.len() > MAX_LINE_BYTES
        || (!line.contains(['=', '<', '%', ':', '-', '(', '\u{ff1a}']) && !line.contains("seq"))
    {
        return PingLine::Other;
    }
    if let Some(begin) = unix_header(line) {
        return begin;
    }
    if let Some(name) = line.split_once("--- ").and_then(|(_, rest)| rest.trim_end().strip_suffix("---")) {
        return PingLine::Summary { name: name.split_whitespace().next().unwrap_or_default() };
    }
    let sequence = sequence(line);
    let fields = fields(line);
    let times: Vec<&Field> = fields.iter().filter(|field| !field.unit.is_empty() && !field.is_sequence()).collect();
    if let [_, _, _, ..] = times.as_slice() {
        let min = times.iter().map(|time| time.ms()).fold(f64::INFINITY, f64::min);
        return PingLine::Extremes { min, max: times.iter().map(|time| time.ms()).fold(0.0, f64::max) };
    }
    if let Some(time) = times.last() {
        let from = sender(line);
        // Windows prints nothing but the time for IPv6.
        let has_only_time = from.is_some() && line.rsplit(": ").next().is_some_and(|last| last.starts_with(time.key));
        if sequence.is_some() || has_only_time || fields.iter().any(|field| field.key.eq_ignore_ascii_case("ttl")) {
            return PingLine::Reply { from, sequence, ms: time.ms(), is_marked: time.after.starts_with('(') };
        }
    }
    if let Some(sequence) = sequence {
        return PingLine::Unanswered { sequence };
    }
    extremes(line)
        .or_else(|| counts(line).map(|(sent, received)| PingLine::Counts { sent, received }))
        .or_else(|| windows_header(line))
        .unwrap_or(PingLine::Other)
}

/// Whether the line is a prompt, an interruption or the border of a transcript's footer.
fn is_from_shell(line: &str) -> bool {
    let is_cmd_prompt = line.get(1..3) == Some(":\\") && line.contains('>');
    is_cmd_prompt || ["PS ", "PS>", ">>", "**", "Control-C"].iter().any(|start| line.starts_with(start))
}

/// A number after `=` or `<`.
struct Field<'a> {
    key: &'a str,
    value: f64,
    unit: &'a str,
    after: &'a str,
}

impl Field<'_> {
    fn is_sequence(&self) -> bool {
        self.key.ends_with("seq") || self.key == "icmp_req"
    }

    /// An unknown unit is a translation of "ms", the only unit that localized versions of ping print.
    fn ms(&self) -> f64 {
        Unit::named(&self.unit.to_lowercase()).map_or(self.value, |unit| unit.to_ms(self.value))
    }
}

fn fields(line: &str) -> Vec<Field<'_>> {
    let field = |(at, _): (usize, &str)| {
        let (value, rest) = leading_number(line[at + 1..].trim_start())?;
        let rest = rest.trim_start();
        // Letters in a console code page were decoded as replacement characters.
        let after = rest.trim_start_matches(|c: char| c.is_alphabetic() || c == char::REPLACEMENT_CHARACTER);
        let word = &rest[..rest.len() - after.len()];
        // A word that is followed by `=` or `<` is the next key, not a unit.
        let is_key = after.trim_start().starts_with(['=', '<']);
        let key = line[..at].trim_end().rsplit(|c: char| c.is_whitespace() || c == ':').next()?;
        Some(Field { key, value, unit: if is_key { "" } else { word }, after: after.trim_start() })
    };
    line.match_indices(['=', '<']).filter_map(field).collect()
}

/// The number after `icmp_seq=`, `icmp_seq `, `seq=` or, in old versions of iputils, `icmp_req=`.
fn sequence(line: &str) -> Option<u16> {
    line.match_indices("seq").chain(line.match_indices("icmp_req")).find_map(|(at, seq)| {
        let rest = line[at + seq.len()..].strip_prefix(['=', ' '])?;
        let digits = rest.len() - rest.trim_start_matches(|c: char| c.is_ascii_digit()).len();
        rest[..digits].parse().ok()
    })
}

/// `PING db2 (10.0.2.7) 56(84) bytes of data.`, `PING db2 (10.0.2.7): 56 data bytes`, and
/// `PING6(56=40+8+8 bytes) fe80::1 --> fe80::2`.
fn unix_header(line: &str) -> Option<PingLine<'_>> {
    if let Some((_, rest)) = line.split_once("PING6(") {
        let name = rest.split_once("--> ")?.1.trim();
        return Some(PingLine::Begin { name, address: Some(name), is_windows: false });
    }
    let (name, rest) = line.split_once("PING ")?.1.split_once('(')?;
    Some(PingLine::Begin { name: name.trim(), address: Some(address(rest)?), is_windows: false })
}

/// Parses `Pinging db2 [10.0.2.7] with 32 bytes of data:`. Without a packet size, the line starts a summary.
fn windows_header(line: &str) -> Option<PingLine<'_>> {
    let Sender { name, address } = sender(line.strip_suffix([':', '\u{ff1a}'])?)?;
    let has_size = line.split_whitespace().any(|word| leading_number(word).is_some() && !word.contains(address));
    Some(if has_size {
        PingLine::Begin { name, address: Some(address), is_windows: true }
    } else {
        PingLine::Summary { name: address }
    })
}

/// The first address of a line.
fn address(line: &str) -> Option<&str> {
    let words = line.split(|c: char| !c.is_ascii_hexdigit() && !matches!(c, '.' | ':'));
    words.map(|word| word.trim_end_matches(['.', ':'])).find(|word| word.parse::<IpAddr>().is_ok())
}

/// The first address of a line and, if the address is in brackets, the name before it: `db2 (10.0.2.7)`.
fn sender(line: &str) -> Option<Sender<'_>> {
    let address = address(line)?;
    let (before, after) = line.split_once(address)?;
    let name = before.strip_suffix(['(', '[']).filter(|_| after.starts_with([')', ']']));
    let name = name.and_then(|before| before.split_whitespace().last()).map(|name| name.trim_start_matches('('));
    Some(Sender { name: name.unwrap_or(address), address })
}

/// Parses `rtt min/avg/max/mdev = 1.790/1.842/2.310/0.120 ms`. The average is not a quantile and is ignored.
fn extremes(line: &str) -> Option<PingLine<'_>> {
    let (min, rest) = leading_number(line.split_once('=')?.1.trim_start())?;
    let (_, rest) = leading_number(rest.strip_prefix('/')?)?;
    let (max, _) = leading_number(rest.strip_prefix('/')?)?;
    // `5/5 packets, 0% loss, min/avg/ewma/max = ...` is an interim report that ping prints on SIGQUIT.
    (!line.contains('%')).then_some(PingLine::Extremes { min, max })
}
