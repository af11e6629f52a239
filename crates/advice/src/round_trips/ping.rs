//! The output of ping, as each system writes it and in any language.

use std::collections::{HashMap, HashSet};

use super::host::{MeasuredHost, MeasuredHosts, ONLY_EXTREMES, RoundTrips, RoundTripsProblem, plausible, refuse};
use super::ping_line::{PingLine, understand};
use super::text::{numbered, stem};

/// Reads one or more outputs of ping. `None` if the text holds none.
pub(super) fn read(text: &str, file: &str) -> Result<Option<RoundTrips>, RoundTripsProblem> {
    let (mut runs, mut is_ping) = (Runs::default(), false);
    for (number, text) in numbered(text) {
        let line = understand(text);
        is_ping |= match line {
            PingLine::Answer { ms, .. } => plausible(ms, number).map(|_| true)?,
            PingLine::Begin { is_windows, .. } => !is_windows,
            PingLine::Counts { .. } => !runs.all.is_empty(),
            _ => false,
        };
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
        let line = run.line;
        hosts.add(run.into_host(stem(file))?, line)?;
    }
    Ok(hosts.into_round_trips("ping", notes))
}

/// One start of ping.
#[derive(Default)]
struct Run {
    name: Option<String>,
    /// Where it begins.
    line: usize,
    has_header: bool,
    is_windows: bool,
    times: Vec<f64>,
    /// Numbers of the answered probes.
    answered: HashSet<u64>,
    first: Option<u64>,
    last: u64,
    /// Windows numbers nothing: each line without a time is a lost probe, until the blank line before the summary.
    lines_without_time: u64,
    is_over: bool,
    counts: Option<(u32, u32)>,
    extremes: Option<(f64, f64)>,
}

/// The runs of a file. Those of several hosts may be mixed, as when they write to one file at the same time.
#[derive(Default)]
struct Runs {
    all: Vec<Run>,
    /// The latest run of each name and address.
    places: HashMap<String, usize>,
    current: usize,
}

impl Runs {
    fn begin(&mut self, line: usize, name: Option<&str>, address: Option<&str>) -> &mut Run {
        self.current = self.all.len();
        for key in [name, address].into_iter().flatten() {
            self.places.insert(key.to_owned(), self.current);
        }
        self.all.push(Run { name: name.map(ToOwned::to_owned), line, ..Run::default() });
        &mut self.all[self.current]
    }

    /// Goes on with the latest run of this name or address. `false` if there is none.
    fn follow(&mut self, key: &str) -> bool {
        let known = self.places.get(key).copied();
        self.current = known.unwrap_or(self.current);
        known.is_some()
    }

    fn add(&mut self, line: PingLine, number: usize) {
        match line {
            PingLine::Begin { name, address, is_windows } => {
                let run = self.begin(number, Some(name), address);
                (run.has_header, run.is_windows) = (true, is_windows);
            }
            PingLine::Answer { from, sequence, ms, is_marked } => {
                let known = from.is_none_or(|from| self.follow(from.address));
                match (self.all.get(self.current), from) {
                    (Some(_), _) if known => {}
                    // A host may answer from another address than that of its name.
                    (Some(run), Some(from)) if run.has_header && !run.is_over && run.times.is_empty() => {
                        self.places.insert(from.address.to_owned(), self.current);
                    }
                    _ => {
                        let run = self.begin(number, from.map(|from| from.name), from.map(|from| from.address));
                        run.is_windows = sequence.is_none();
                    }
                }
                if !self.all[self.current].answer(sequence, ms, is_marked) {
                    let name = self.all[self.current].name.clone();
                    self.begin(number, name.as_deref(), from.map(|from| from.address)).answer(sequence, ms, false);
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
    /// The summary begins, which names the host.
    fn end(&mut self, name: &str) {
        self.is_over = true;
        if !self.has_header {
            self.name = Some(name.to_owned());
        }
    }

    /// Adds a line that names no host.
    fn add(&mut self, line: &PingLine) {
        match *line {
            PingLine::Blank => self.is_over |= !self.times.is_empty() || self.lines_without_time > 0,
            PingLine::Other => self.lines_without_time += u64::from(self.is_windows && !self.is_over),
            PingLine::Unanswered { sequence } => {
                self.unwrapped(sequence);
            }
            PingLine::Counts { sent, received } => self.counts = Some((sent, received)),
            PingLine::Extremes { least, greatest } => self.extremes = Some((least, greatest)),
            PingLine::Begin { .. } | PingLine::Answer { .. } | PingLine::Summary { .. } => {}
        }
    }

    /// Adds an answer. `false` if another run must have begun, because the probe is answered already.
    fn answer(&mut self, sequence: Option<u16>, ms: f64, is_marked: bool) -> bool {
        if let Some(sequence) = sequence {
            let sequence = self.unwrapped(sequence);
            if !self.answered.insert(sequence) {
                return is_marked;
            }
        }
        self.times.push(ms);
        true
    }

    /// Notes that a probe was sent. Returns its number among all: those of the protocol have 16 bits and begin again.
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

    /// Whether there is a summary alone.
    fn is_quiet(&self) -> bool {
        self.times.is_empty() && self.lines_without_time == 0 && self.extremes.is_some()
    }

    /// Lost probes, by the lines of the probes.
    fn gaps(&self) -> u64 {
        let Some(first) = self.first else {
            return if self.is_windows { self.lines_without_time } else { 0 };
        };
        // Linux counts from 1.
        let first = if self.has_header { first.min(1) } else { first };
        self.last + 1 - first - self.answered.len() as u64
    }

    fn into_host(self, file: &str) -> Result<MeasuredHost, RoundTripsProblem> {
        let name = self.name.as_deref().unwrap_or(file);
        let listed = self.times.len() as u64;
        let counts = self.counts.map(|(sent, received)| (u64::from(received), u64::from(sent - received)));
        match (counts, self.extremes) {
            (counts, Some(extremes)) if self.is_quiet() => {
                plausible(extremes.0, self.line)?;
                plausible(extremes.1, self.line)?;
                let host = MeasuredHost::with_extremes(name, counts.unwrap_or((1, 0)), extremes);
                Ok(MeasuredHost { has_counts: counts.is_some(), ..host })
            }
            (Some((received, _)), None) if received > 0 && listed == 0 && self.lines_without_time == 0 => {
                refuse(self.line, "ping has printed no times; save its whole output, and leave out `-s`")
            }
            // Windows counts the answers of routers, "host unreachable", as received.
            (Some((received, lost)), _) if received == listed => Ok(MeasuredHost::with_each(name, self.times, lost)),
            _ => {
                let lost = self.gaps();
                Ok(MeasuredHost::with_each(name, self.times, lost))
            }
        }
    }
}
