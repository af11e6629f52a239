//! The round trips that a file contains, independent of its format.

use labctl_core::input::excerpt;

/// One hour. A longer round trip indicates a mistake, such as a wrong unit.
const LONGEST_MS: f64 = 3_600_000.0;

pub(super) const ONLY_EXTREMES: &str =
    "for some hosts, only the minimum and maximum are known; the average does not determine the median";

/// The round trips to one host.
#[derive(Debug, Default)]
pub(crate) struct MeasuredHost {
    /// The name in the file. In a table of regions it has the form `from -> to`.
    pub(crate) name: String,
    /// The number of probes that received a response.
    pub(crate) answered: u64,
    /// The number of probes that failed or timed out.
    pub(crate) lost: u64,
    /// Whether the file reports the number of probes. If not, `answered` is 1.
    pub(crate) has_counts: bool,
    /// Ascending pairs of a fraction of the successful probes and the time in milliseconds within which they returned.
    /// `None` unless the file has a summary instead of individual round trips.
    pub(crate) quantiles: Option<Vec<(f64, f64)>>,
    /// Whether the times include the follower's disk flush.
    pub(crate) has_disk: bool,
}

/// Why a file cannot be read. It is displayed after the file name and a colon.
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

/// Rejects the file because of the given line.
pub(super) fn refuse<T>(line: usize, message: impl Into<String>) -> Result<T, RoundTripsProblem> {
    Err(RoundTripsProblem::new(line, message))
}

/// Checks that a round trip is within the plausible range.
pub(super) fn plausible(ms: f64, line: usize) -> Result<f64, RoundTripsProblem> {
    if !(0.0..=LONGEST_MS).contains(&ms) {
        return refuse(
            line,
            format!("a round trip must take from 0 ms to an hour, not {} ms", excerpt(&ms.to_string())),
        );
    }
    Ok(ms)
}

/// Rounds a count that a tool reported as a decimal number.
#[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "the cast saturates")]
pub(super) fn whole(count: f64) -> u64 {
    count.round() as u64
}

impl MeasuredHost {
    /// A host that has responded to none of its probes.
    pub(super) fn with_lost(name: &str, lost: u64) -> Self {
        Self { name: name.to_owned(), lost, has_counts: true, ..Self::default() }
    }

    /// A host with quantiles but no probe count.
    pub(super) fn with_quantiles(name: &str, mut quantiles: Vec<(f64, f64)>) -> Self {
        quantiles.sort_by(|a, b| a.0.total_cmp(&b.0));
        Self { name: name.to_owned(), answered: 1, quantiles: Some(quantiles), ..Self::default() }
    }

    /// A host with only a minimum and a maximum.
    pub(super) fn with_extremes(name: &str, (answered, lost): (u64, u64), (min, max): (f64, f64)) -> Self {
        let host = Self::with_quantiles(name, vec![(0.0, min), (1.0, max)]);
        Self { answered, lost, has_counts: true, ..host }
    }

    /// Merges another measurement of the same host. Returns `None` for summaries that cannot be combined.
    pub(super) fn join(&mut self, other: Self) -> Option<()> {
        match (&mut self.quantiles, other.quantiles) {
            (_, None) => {}
            (None, more) if self.answered == 0 => self.quantiles = more,
            (Some(known), Some(more)) => {
                let [(0.0, min), (1.0, max)] = known.as_mut_slice() else { return None };
                let [(0.0, other_min), (1.0, other_max)] = more.as_slice() else { return None };
                *min = min.min(*other_min);
                *max = max.max(*other_max);
            }
            _ => return None,
        }
        self.answered = self.answered.saturating_add(other.answered);
        self.lost = self.lost.saturating_add(other.lost);
        Some(())
    }
}
