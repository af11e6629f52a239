//! The output of fping, as text and as JSON.
//!
//! fping discards a reply that exceeds its timeout, which is by default the time between probes. The output does not
//! contain that timeout, so a probe without a reply is only known to be slower than the recorded ones.

use std::collections::HashMap;

use serde::Deserialize;

use super::document::{JsonDocument, Ms};
use super::host::{MeasuredHost, ONLY_EXTREMES, RoundTripsProblem, plausible, refuse};
use super::hosts::{MeasuredHosts, Reading, check_size};
use super::text::numbered;
use crate::gap::Gap;
use crate::replica::Probe;
use labctl_core::input::excerpt;

/// Reads the output of `fping -C`, `fping -c` or `fping -e`. Returns `None` for any other text.
pub(super) fn read(text: &str) -> Result<Option<Reading>, RoundTripsProblem> {
    let (mut targets, mut problem, mut samples) = (Targets::default(), None, 0);
    for (number, line) in numbered(text) {
        check_size(targets.targets.len(), samples, number)?;
        if is_interval_heading(line) {
            targets.interval = Some(number);
        }
        // With `-D`, each line starts with a timestamp in brackets.
        let line = line.strip_prefix('[').and_then(|line| line.split_once("] ")).map_or(line, |(_, line)| line);
        if let Some((name, time)) = line.split_once(" is alive (") {
            targets.named(name, number).add_probe(None, probe_time(time, number)?, number);
            continue;
        }
        if let Some(name) = line.strip_suffix(" is unreachable").filter(|name| !name.contains(' ')) {
            targets.named(name, number).add_probe(None, None, number);
        }
        let Some((name, rest)) = line.split_once(" : ") else { continue };
        let (name, rest) = (name.trim(), rest.trim());
        if let Some(rest) = rest.strip_prefix("xmt/rcv/%") {
            let summary = summary(rest)
                .ok_or_else(|| RoundTripsProblem::new(number, "malformed fping summary; save its output unchanged"))?;
            let interval = targets.interval;
            targets.named(name, number).add_summary(summary, interval);
        } else if let Some((sequence, probe)) = rest.strip_prefix('[').and_then(|rest| rest.split_once("], ")) {
            targets.named(name, number).add_probe(sequence.parse().ok(), probe_time(probe, number)?, number);
        } else if !name.contains(' ') || name.ends_with(')') {
            match all_times(rest) {
                Ok(times) => {
                    for ms in times.iter().flatten() {
                        plausible(*ms, number)?;
                    }
                    samples += times.len();
                    targets.named(name, number).all.extend(times);
                }
                Err(word) => problem = problem.or(word.map(|word| (number, word))),
            }
        }
    }
    match problem {
        // A line such as `Total : 12 files` is an error only if the rest of the text is from fping.
        Some((line, word)) if !targets.targets.is_empty() => {
            refuse(line, format!("each round trip must be a number of milliseconds or `-`, not `{}`", excerpt(word)))
        }
        _ => targets.finish(),
    }
}

/// Reads the output of `fping -J`. Returns `None` if no document is from fping.
pub(super) fn read_json(documents: &[JsonDocument]) -> Result<Option<Reading>, RoundTripsProblem> {
    let is_event = |document: &&JsonDocument| document.has_any(&["resp", "timeout", "vSum", "summary"]);
    let mut targets = Targets::default();
    for document in documents.iter().filter(is_event) {
        let event: Event = document.read("fping")?;
        if let Some(ProbeEvent { host, seq, rtt }) = event.resp.or(event.timeout) {
            targets.named(&host, document.line).add_probe(seq, rtt.map(|Ms(ms)| ms), document.line);
        }
        if let Some(All { host, values }) = event.all {
            let values = values.into_iter().map(|value| value.map(|Ms(ms)| ms));
            targets.named(&host, document.line).all.extend(values);
        }
        if let Some(Counted { host, xmt, rcv, min, max }) = event.summary {
            let extremes = min.zip(max).map(|(Ms(min), Ms(max))| (min, max));
            targets.named(&host, document.line).summaries.push(Summary { sent: xmt, received: rcv, extremes });
        }
    }
    targets.finish()
}

/// One line of `fping -J`. Other kinds of event are ignored.
#[derive(Deserialize)]
struct Event {
    resp: Option<ProbeEvent>,
    timeout: Option<ProbeEvent>,
    #[serde(rename = "vSum")]
    all: Option<All>,
    summary: Option<Counted>,
}

#[derive(Deserialize)]
struct ProbeEvent {
    host: String,
    seq: Option<u64>,
    rtt: Option<Ms>,
}

#[derive(Deserialize)]
struct All {
    host: String,
    values: Vec<Option<Ms>>,
}

#[derive(Deserialize)]
struct Counted {
    host: String,
    xmt: u32,
    rcv: u32,
    #[serde(rename = "rttMin")]
    min: Option<Ms>,
    #[serde(rename = "rttMax")]
    max: Option<Ms>,
}

/// The output for one target. fping may report the same probes three times: individually, as a list and as a summary.
#[derive(Default)]
struct Target {
    name: String,
    line: usize,
    /// Pairs of a sequence number and a time, which is `None` for a lost probe.
    probes: Vec<(u64, Option<f64>)>,
    /// The first and last line of the `probes`.
    probe_lines: Option<(usize, usize)>,
    all: Vec<Option<f64>>,
    summaries: Vec<Summary>,
    /// The summaries of `-Q` since the last total.
    intervals: Vec<Summary>,
    /// The heading of the latest interval that has a summary of this target.
    interval: Option<usize>,
}

impl Target {
    fn add_probe(&mut self, sequence: Option<u64>, ms: Option<f64>, line: usize) {
        self.probes.push((sequence.unwrap_or(self.probes.len() as u64), ms));
        self.probe_lines = Some((self.probe_lines.map_or(line, |(first, _)| first), line));
    }

    /// The first summary after a heading covers that interval. A second one is the total, which replaces the intervals.
    fn add_summary(&mut self, summary: Summary, interval: Option<usize>) {
        if interval == self.interval {
            self.intervals.clear();
            self.summaries.push(summary);
        } else {
            self.interval = interval;
            self.intervals.push(summary);
        }
    }

    /// Adds the intervals of a run that was killed before its total. With `-Q SECS,cumulative`, the last one is the total.
    fn keep_intervals(&mut self) {
        if self.intervals.array_windows().all(|[earlier, later]| later.includes(earlier)) {
            self.summaries.extend(self.intervals.pop());
        } else {
            self.summaries.append(&mut self.intervals);
        }
    }
}

/// Matches the `[10:00:05]` that `-Q` prints before the summaries of an interval.
fn is_interval_heading(line: &str) -> bool {
    let time = line.trim().strip_circumfix('[', ']');
    time.is_some_and(|time| time.split(':').all(|part| part.parse::<u8>().is_ok()))
}

struct Summary {
    sent: u32,
    received: u32,
    /// The minimum and maximum time.
    extremes: Option<(f64, f64)>,
}

impl Summary {
    /// Whether this summary can cover the probes of the `earlier` one, and more.
    fn includes(&self, earlier: &Self) -> bool {
        let has_extremes = earlier
            .extremes
            .is_none_or(|(low, high)| self.extremes.is_some_and(|(min, max)| min <= low && max >= high));
        self.sent > earlier.sent && self.lost() >= earlier.lost() && has_extremes
    }

    fn lost(&self) -> u32 {
        self.sent.saturating_sub(self.received)
    }
}

#[derive(Default)]
struct Targets {
    /// The line of the latest heading of an interval.
    interval: Option<usize>,
    targets: Vec<Target>,
    indexes: HashMap<String, usize>,
}

impl Targets {
    fn named(&mut self, name: &str, line: usize) -> &mut Target {
        let next = self.targets.len();
        let index = *self.indexes.entry(name.to_owned()).or_insert(next);
        if index == next {
            self.targets.push(Target { name: name.to_owned(), line, ..Target::default() });
        }
        &mut self.targets[index]
    }

    fn finish(self) -> Result<Option<Reading>, RoundTripsProblem> {
        let (mut hosts, mut notes) = (MeasuredHosts::default(), Vec::new());
        let lines = || self.targets.iter().filter_map(|target| target.probe_lines);
        let is_one_after_another = lines().map(|(first, _)| first).max() > lines().map(|(_, last)| last).min();
        for mut target in self.targets {
            target.keep_intervals();
            let Target { name, line, probes, all, summaries, .. } = target;
            let sent: u64 = summaries.iter().map(|summary| u64::from(summary.sent)).sum();
            let probes = if all.is_empty() { probes } else { (0..).zip(all).collect() };
            if probes.is_empty() {
                if notes.is_empty() {
                    notes.push(ONLY_EXTREMES.to_owned());
                }
                for summary in summaries {
                    let counts = (u64::from(summary.received), u64::from(summary.lost()));
                    let host = summary.extremes.map(|extremes| MeasuredHost::with_extremes(&name, counts, extremes));
                    hosts.add(host.unwrap_or_else(|| MeasuredHost::with_lost(&name, counts.1)), line)?;
                }
                doubt_loss(&mut hosts, &name, line)?;
                continue;
            }
            hosts.host(&name, line)?.has_own_run = is_one_after_another;
            let listed = probes.len() as u64;
            let unanswered = Probe::unanswered(probes.iter().filter_map(|(_, ms)| *ms).fold(0.0, f64::max));
            for (sequence, ms) in probes {
                let probe = if ms.is_some() { Probe::new(ms) } else { unanswered };
                hosts.add_probe(&name, probe, Some(sequence), line)?;
            }
            // Older versions print nothing for a lost probe but count it.
            for _ in listed..sent {
                hosts.add_probe(&name, unanswered, None, line)?;
            }
            doubt_loss(&mut hosts, &name, line)?;
        }
        Ok(hosts.finish("fping", notes))
    }
}

/// Records that any probe without a reply may only have been late.
fn doubt_loss(hosts: &mut MeasuredHosts, name: &str, line: usize) -> Result<(), RoundTripsProblem> {
    let host = hosts.host(name, line)?;
    host.doubtful = host.measured.lost;
    if host.doubtful > 0 {
        host.add_gap(Gap::LateReplies);
    }
    Ok(())
}

/// Parses `1.84 1.79 - 2.31 1.90`, where `-` is a lost probe.
///
/// # Errors
/// Returns the first invalid word, or `None` if the text does not start like such a list.
fn all_times(text: &str) -> Result<Vec<Option<f64>>, Option<&str>> {
    let mut times = Vec::new();
    for word in text.split_whitespace() {
        match word.parse() {
            Ok(ms) => times.push(Some(ms)),
            Err(_) if word == "-" => times.push(None),
            Err(_) => return Err((!times.is_empty()).then_some(word)),
        }
    }
    if times.is_empty() { Err(None) } else { Ok(times) }
}

/// Parses `64 bytes, 1.84 ms (1.84 avg, 0% loss)`, `timed out (1.84 avg, 50% loss)` or `1.84 ms)`.
fn probe_time(text: &str, line: usize) -> Result<Option<f64>, RoundTripsProblem> {
    let time = text.split_once(" ms").and_then(|(before, _)| before.rsplit(' ').next()?.parse().ok());
    time.map(|ms| plausible(ms, line)).transpose()
}

/// Parses `loss = 5/4/20%, min/avg/max = 1.79/1.92/2.31`. The times are absent if every probe was lost.
fn summary(text: &str) -> Option<Summary> {
    let mut counts = text.split_once(" = ")?.1.split('/');
    let (sent, received) = (counts.next()?.parse().ok()?, counts.next()?.parse().ok()?);
    let Some((_, times)) = text.split_once("min/avg/max = ") else {
        return Some(Summary { sent, received, extremes: None });
    };
    let mut times = times.split('/').map(|time| time.trim().parse::<f64>().ok());
    Some(Summary { sent, received, extremes: Some((times.next()??, times.nth(1)??)) })
}
