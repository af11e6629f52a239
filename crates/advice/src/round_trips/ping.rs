//! The output of ping, on any operating system and in any language.

use std::collections::{BTreeMap, HashMap};

use super::host::{MeasuredHost, ONLY_EXTREMES, RoundTripsProblem, plausible, refuse};
use super::hosts::{MAX_RECORDS, MeasuredHosts, Reading, check_size, too_many};
use super::ping_line::{PingLine, classify};
use super::text::{numbered, stem};
use crate::gap::Gap;
use crate::replica::Probe;
use labctl_core::collections::CollectBTree as _;

/// Reads one or more runs of ping. Returns `None` for any other text.
pub(super) fn read(text: &str, file: &str) -> Result<Option<Reading>, RoundTripsProblem> {
    let (mut runs, mut is_ping) = (Runs::default(), false);
    for (number, text) in numbered(text) {
        let line = classify(text);
        is_ping |= match line {
            PingLine::Reply { ms, .. } => plausible(ms, number).map(|_| true)?,
            PingLine::Begin { is_windows, .. } => !is_windows,
            PingLine::Counts { .. } => !runs.all.is_empty(),
            _ => false,
        };
        if runs.is_broadcast_reply(&line) {
            return refuse(
                number,
                "several machines replied to one probe; ping each follower, not a broadcast address",
            );
        }
        if runs.all.len() > MAX_RECORDS {
            return too_many(number, MAX_RECORDS, "runs of ping");
        }
        runs.add(line, number);
    }
    if !is_ping {
        return Ok(None);
    }
    let (mut hosts, mut notes) = (MeasuredHosts::default(), Vec::new());
    for run in runs.all {
        if run.is_quiet() && notes.is_empty() {
            notes.push(ONLY_EXTREMES.to_owned());
        }
        run.add_to(&mut hosts, stem(file))?;
    }
    Ok(hosts.finish("ping", notes))
}

/// One invocation of ping.
#[derive(Default)]
struct Run {
    name: Option<String>,
    address: Option<String>,
    /// The line on which the run starts.
    line: usize,
    has_header: bool,
    is_windows: bool,
    /// The round trips by sequence number.
    replies: BTreeMap<u64, f64>,
    first: Option<u64>,
    last: u64,
    /// Windows prints no sequence numbers. Each line without a time is a lost probe, up to the blank line before the
    /// summary, or up to the shell's next line.
    lines_without_time: u64,
    is_over: bool,
    counts: Option<(u32, u32)>,
    extremes: Option<(f64, f64)>,
}

/// The runs in a file. Their lines are interleaved if several pings wrote to the file concurrently.
#[derive(Default)]
struct Runs {
    all: Vec<Run>,
    /// The latest run of each name and address.
    indexes: HashMap<String, usize>,
    current: usize,
}

impl Runs {
    fn begin(&mut self, line: usize, name: Option<&str>, address: Option<&str>) -> &mut Run {
        self.current = self.all.len();
        for key in [name, address].into_iter().flatten() {
            self.indexes.insert(key.to_owned(), self.current);
        }
        self.all.push(Run {
            name: name.map(str::to_owned),
            address: address.map(str::to_owned),
            line,
            ..Run::default()
        });
        &mut self.all[self.current]
    }

    /// Switches to the latest run with this name or address. Returns `false` if there is none.
    fn follow(&mut self, key: &str) -> bool {
        let known = self.indexes.get(key).copied();
        self.current = known.unwrap_or(self.current);
        known.is_some()
    }

    /// Whether the line is a duplicate reply from a machine that has not replied before.
    fn is_broadcast_reply(&self, line: &PingLine) -> bool {
        let PingLine::Reply { from: Some(from), sequence: Some(sequence), is_marked: true, .. } = line else {
            return false;
        };
        !self.indexes.contains_key(from.address)
            && self.all.get(self.current).is_some_and(|run| run.replies.contains_key(&u64::from(*sequence)))
    }

    fn add(&mut self, line: PingLine, number: usize) {
        match line {
            PingLine::Begin { name, address, is_windows } => {
                let run = self.begin(number, Some(name), address);
                (run.has_header, run.is_windows) = (true, is_windows);
            }
            PingLine::Reply { from, sequence, ms, is_marked } => {
                let known = from.is_none_or(|from| self.follow(from.address));
                match (self.all.get(self.current), from) {
                    (Some(_), _) if known => {}
                    // A host may reply from an address other than the one that was pinged.
                    (Some(run), Some(from)) if run.has_header && !run.is_over && run.replies.is_empty() => {
                        self.indexes.insert(from.address.to_owned(), self.current);
                    }
                    _ => {
                        let run = self.begin(number, from.map(|from| from.name), from.map(|from| from.address));
                        run.is_windows = sequence.is_none();
                    }
                }
                if !self.all[self.current].add_reply(sequence, ms, is_marked) {
                    let name = self.all[self.current].name.clone();
                    self.begin(number, name.as_deref(), from.map(|from| from.address)).add_reply(sequence, ms, false);
                }
            }
            PingLine::Summary { name } => {
                self.follow(name);
                match self.all.get_mut(self.current) {
                    Some(run) if run.counts.is_none() => run.end(name),
                    _ => self.begin(number, Some(name), None).is_over = true,
                }
            }
            line => {
                if let Some(run) = self.all.get_mut(self.current) {
                    run.add(&line);
                }
            }
        }
    }
}

impl Run {
    /// Ends the run at its summary, which names the host.
    fn end(&mut self, name: &str) {
        self.is_over = true;
        if !self.has_header {
            self.name = Some(name.to_owned());
        }
    }

    /// Adds a line that names no host.
    fn add(&mut self, line: &PingLine) {
        match *line {
            PingLine::Break => self.is_over |= !self.replies.is_empty() || self.lines_without_time > 0,
            PingLine::Other => self.lines_without_time += u64::from(self.is_windows && !self.is_over),
            PingLine::Unanswered { sequence } => {
                self.unwrapped(sequence);
            }
            PingLine::Counts { sent, received } => self.counts = Some((sent, received)),
            PingLine::Extremes { min, max } => self.extremes = Some((min, max)),
            PingLine::Begin { .. } | PingLine::Reply { .. } | PingLine::Summary { .. } => {}
        }
    }

    /// Adds a reply. Returns `false` if its sequence number was already used, which means that a new run has started.
    fn add_reply(&mut self, sequence: Option<u16>, ms: f64, is_marked: bool) -> bool {
        let position = self.replies.len() as u64 + self.lines_without_time;
        let sequence = sequence.map_or(position, |sequence| self.unwrapped(sequence));
        if self.replies.contains_key(&sequence) {
            return is_marked;
        }
        self.replies.insert(sequence, ms);
        self.is_over = false;
        true
    }

    /// Records that a probe was sent, and extends its 16-bit sequence number, which wraps around.
    fn unwrapped(&mut self, sequence: u16) -> u64 {
        const ROUND: u64 = 0x1_0000;
        let mut sequence = self.last / ROUND * ROUND + u64::from(sequence);
        if sequence + ROUND / 2 < self.last {
            sequence += ROUND;
        } else if sequence > self.last + ROUND / 2 && sequence >= ROUND {
            sequence -= ROUND;
        }
        self.first = Some(self.first.map_or(sequence, |first| first.min(sequence)));
        self.last = self.last.max(sequence);
        sequence
    }

    /// Whether the run has only a summary, as with `ping -q`.
    fn is_quiet(&self) -> bool {
        self.replies.is_empty() && self.lines_without_time == 0 && self.extremes.is_some()
    }

    /// The first sequence number and the number of probes sent.
    fn probes_sent(&self) -> (u64, u64) {
        let listed = self.replies.len() as u64;
        // Linux counts from 1, and other systems from 0.
        let first = self.first.map(|first| if self.has_header { first.min(1) } else { first });
        let by_lines = first.map_or(listed + self.lines_without_time, |first| self.last + 1 - first);
        // The summary's count of replies is unreliable: it includes late replies on macOS, and router errors on Windows.
        let sent = match self.counts {
            Some((sent, received)) if u64::from(received) == listed => sent.into(),
            Some((sent, _)) => by_lines.max(sent.into()),
            None => by_lines,
        };
        (first.unwrap_or(0), sent)
    }

    /// The replies that only the summary counts. On Windows, those are errors from routers.
    fn unlisted_replies(&self) -> usize {
        match self.counts {
            Some((_, received)) if !self.is_windows => (received as usize).saturating_sub(self.replies.len()),
            _ => 0,
        }
    }

    fn add_to(&self, hosts: &mut MeasuredHosts, file: &str) -> Result<(), RoundTripsProblem> {
        let (name, line) = (self.name.as_deref().unwrap_or(file), self.line);
        if let Some(address) = &self.address
            && let Some(earlier) = hosts.host(name, line)?.address.replace(address.clone())
            && earlier != *address
        {
            hosts.host(name, line)?.add_gap(Gap::SeveralPaths);
        }
        let counts = self.counts.map(|(sent, received)| (u64::from(received), u64::from(sent - received)));
        let listed = self.replies.len() as u64;
        match (counts, self.extremes) {
            (_, Some(extremes)) if self.is_quiet() => {
                let host = MeasuredHost::with_extremes(name, counts.unwrap_or((1, 0)), extremes);
                if counts.is_none() {
                    hosts.host(name, line)?.add_gap(Gap::UncountedLoss);
                }
                return hosts.add(MeasuredHost { has_counts: counts.is_some(), ..host }, line);
            }
            (Some((1.., _)), None) if listed == 0 && self.lines_without_time == 0 => {
                return refuse(line, "ping printed no times; save its whole output, and leave out `-s`");
            }
            _ => {}
        }
        self.add_probes(hosts, name)
    }

    fn add_probes(&self, hosts: &mut MeasuredHosts, name: &str) -> Result<(), RoundTripsProblem> {
        let (first, sent) = self.probes_sent();
        check_size(0, sent as usize, self.line)?;
        hosts.host(name, self.line)?.has_own_run = true;
        let missing = (first..).filter(|sequence| !self.replies.contains_key(sequence));
        let mut probes: BTreeMap<u64, Probe> =
            self.replies.iter().map(|(sequence, ms)| (*sequence, Probe::new(Some(*ms)))).collect_btree();
        for (index, sequence) in missing.take((sent as usize).saturating_sub(self.replies.len())).enumerate() {
            if index < self.unlisted_replies() {
                hosts.host(name, self.line)?.add_gap(Gap::UnlistedReplies);
                probes.insert(sequence, Probe::unknown(None));
            } else {
                probes.insert(sequence, Probe::new(None));
            }
        }
        for (sequence, probe) in probes {
            hosts.add_probe(name, probe, Some(sequence), self.line)?;
        }
        Ok(())
    }
}
