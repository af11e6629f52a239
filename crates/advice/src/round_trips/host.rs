//! What a file of measured round trips holds, whichever program wrote it.

use std::collections::HashMap;

/// An hour. Longer round trips are mistakes, such as a wrong unit.
const LONGEST_MS: f64 = 3_600_000.0;

/// A note on summaries.
pub(super) const ONLY_EXTREMES: &str =
    "only the least and the greatest round trip are known of some hosts: an average is no median";

/// What a file of measured round trips holds.
#[derive(Debug, Clone, PartialEq)]
pub struct RoundTrips {
    /// The program or format, for people: "fping", "Prometheus histogram".
    pub form: &'static str,
    /// What people should know of how the file was read, a sentence each: a unit, a doubled delay.
    pub notes: Vec<String>,
    /// In the order of the file, each name once.
    pub hosts: Vec<MeasuredHost>,
}

/// The round trips to one host.
#[derive(Debug, Clone, PartialEq)]
pub struct MeasuredHost {
    /// As the file names it. Of a table between regions: `from -> to`.
    pub name: String,
    /// How many probes were answered.
    pub answered: u64,
    /// How many probes were not answered. They count as slower than any limit.
    pub lost: u64,
    /// Whether the file says how many probes there were. If not, `answered` is 1.
    pub has_counts: bool,
    /// In milliseconds, the way there and back.
    pub times: RoundTimes,
    /// Whether the store's disk is part of the times.
    pub has_disk: bool,
}

/// The times of the answered probes, in milliseconds.
#[derive(Debug, Clone, PartialEq)]
pub enum RoundTimes {
    /// Each answered probe, in the order of the file.
    Each(Vec<f64>),
    /// Known quantiles, both numbers ascending: this share (0 to 1) of the answered probes took at most so long.
    Quantiles(Vec<(f64, f64)>),
}

/// Why a file cannot be read. Its text stands behind the file's name and a colon.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{line}: {message}")]
pub struct RoundTripsProblem {
    /// Counted from 1.
    pub line: usize,
    /// What is wrong, and what would be accepted.
    pub message: String,
}

impl RoundTripsProblem {
    pub(super) fn new(line: usize, message: impl Into<String>) -> Self {
        Self { line, message: message.into() }
    }
}

/// Refuses the file for what stands in this line.
pub(super) fn refuse<T>(line: usize, message: impl Into<String>) -> Result<T, RoundTripsProblem> {
    Err(RoundTripsProblem::new(line, message))
}

/// A round trip that stands in this line, if it is plausible.
pub(super) fn plausible(ms: f64, line: usize) -> Result<f64, RoundTripsProblem> {
    if !(0.0..=LONGEST_MS).contains(&ms) {
        return refuse(line, format!("a round trip must take from 0 ms to an hour, not {ms} ms"));
    }
    Ok(ms)
}

/// The whole number nearest to a count that a program has printed or scaled.
#[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "what is out of range becomes its bound")]
pub(super) fn whole(count: f64) -> u64 {
    count.round() as u64
}

impl MeasuredHost {
    /// A host of which a program has printed each round trip.
    pub(super) fn with_each(name: &str, times: Vec<f64>, lost: u64) -> Self {
        let (name, answered) = (name.to_owned(), times.len() as u64);
        Self { name, answered, lost, has_counts: true, times: RoundTimes::Each(times), has_disk: false }
    }

    /// A host of which a program has printed quantiles, and not how many probes there were.
    pub(super) fn with_quantiles(name: &str, mut quantiles: Vec<(f64, f64)>) -> Self {
        quantiles.sort_by(|a, b| a.0.total_cmp(&b.0));
        let (name, times) = (name.to_owned(), RoundTimes::Quantiles(quantiles));
        Self { name, answered: 1, lost: 0, has_counts: false, times, has_disk: false }
    }

    /// A host of which a program has printed the least and the greatest round trip.
    pub(super) fn with_extremes(name: &str, (answered, lost): (u64, u64), (least, greatest): (f64, f64)) -> Self {
        let host = Self::with_quantiles(name, vec![(0.0, least), (1.0, greatest)]);
        Self { answered, lost, has_counts: true, ..host }
    }

    /// Adds what another part of the file says of the same host. `None` if that cannot be told from summaries.
    fn join(&mut self, other: Self) -> Option<()> {
        match (&mut self.times, other.times) {
            (RoundTimes::Each(known), RoundTimes::Each(more)) => known.extend(more),
            (RoundTimes::Quantiles(_), RoundTimes::Each(more)) if more.is_empty() => {}
            (RoundTimes::Each(known), more) if known.is_empty() => self.times = more,
            (RoundTimes::Quantiles(known), RoundTimes::Quantiles(more)) => {
                let [(0.0, least), (1.0, greatest)] = known.as_mut_slice() else { return None };
                let [(0.0, less), (1.0, greater)] = more.as_slice() else { return None };
                *least = least.min(*less);
                *greatest = greatest.max(*greater);
            }
            _ => return None,
        }
        self.answered = self.answered.saturating_add(other.answered);
        self.lost = self.lost.saturating_add(other.lost);
        Some(())
    }
}

/// Hosts in the order in which a file first names them.
#[derive(Default)]
pub(super) struct MeasuredHosts {
    hosts: Vec<MeasuredHost>,
    places: HashMap<String, usize>,
}

impl MeasuredHosts {
    /// Adds a host, or more of a host that is there.
    pub(super) fn add(&mut self, host: MeasuredHost, line: usize) -> Result<(), RoundTripsProblem> {
        let Some(place) = self.places.get(&host.name) else {
            self.places.insert(host.name.clone(), self.hosts.len());
            self.hosts.push(host);
            return Ok(());
        };
        let name = host.name.clone();
        self.hosts[*place].join(host).ok_or_else(|| {
            let message = format!("`{name}` is measured twice, and summaries cannot be added up; keep one of them");
            RoundTripsProblem::new(line, message)
        })
    }

    /// Adds one probe: its round trip, or `None` if it was lost.
    pub(super) fn add_probe(&mut self, name: &str, ms: Option<f64>, line: usize) -> Result<(), RoundTripsProblem> {
        let lost = u64::from(ms.is_none());
        if let Some(place) = self.places.get(name)
            && let host = &mut self.hosts[*place]
            && let RoundTimes::Each(times) = &mut host.times
        {
            times.extend(ms);
            host.answered = times.len() as u64;
            host.lost += lost;
            return Ok(());
        }
        self.add(MeasuredHost::with_each(name, ms.into_iter().collect(), lost), line)
    }

    /// All of them. `None` if there are none.
    pub(super) fn into_round_trips(self, form: &'static str, notes: Vec<String>) -> Option<RoundTrips> {
        (!self.hosts.is_empty()).then_some(RoundTrips { form, notes, hosts: self.hosts })
    }
}
