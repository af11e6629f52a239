//! A follower's identity and the evidence about its round-trip time.

use labctl_core::model::{LinkDelays, Millis};

use crate::gap::Gap;
use crate::remedy::Remedy;

/// One follower.
#[derive(Debug, Clone)]
pub struct Replica {
    /// Identifies the follower to the user: a host name, an address or a process ID. It never appears in a setting.
    pub label: String,
    /// The name by which the server knows this follower and no other client, such as PostgreSQL's `application_name`.
    pub server_name: Option<String>,
    pub zone: Option<String>,
    pub delay: Delay,
    /// Whether the probes may have been sent at other times than those to the other followers.
    pub has_own_run: bool,
    pub gap: Option<Gap>,
    pub remedy: Remedy,
}

impl Replica {
    /// A follower with no server name and no zone.
    pub fn new(label: impl Into<String>, delay: Delay) -> Self {
        Self {
            label: label.into(),
            server_name: None,
            zone: None,
            delay,
            has_own_run: false,
            gap: None,
            remedy: Remedy::Longer,
        }
    }
}

/// The round-trip time from the leader to one follower.
#[derive(Debug, Clone)]
pub enum Delay {
    Probes(Vec<Probe>),
    Summary(Summary),
    /// A configured distribution.
    Link(LinkDelays),
}

/// One measured round trip.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Probe {
    /// Probes that were sent to different followers at the same time have the same round.
    pub round: usize,
    /// The time for an experiment, if one was recorded.
    pub ms: Option<f64>,
    /// The bounds that verdicts use. Both are infinite for a probe that was certainly lost, which is slower than any limit.
    pub lower_ms: f64,
    pub upper_ms: f64,
    /// Whether the probe only stands for time that has passed. It has its share in the quantiles, but is not a sample.
    pub is_repeat: bool,
}

impl Probe {
    /// An exact time, or `None` for a lost probe.
    pub(crate) fn new(ms: Option<f64>) -> Self {
        let bound_ms = ms.unwrap_or(f64::INFINITY);
        Self { round: 0, ms, lower_ms: bound_ms, upper_ms: bound_ms, is_repeat: false }
    }

    /// A probe that may have taken any time from `ms` on, or may have been lost.
    pub(crate) fn unknown(ms: Option<f64>) -> Self {
        Self { lower_ms: ms.unwrap_or(0.0), upper_ms: f64::INFINITY, ..Self::new(ms) }
    }

    /// A probe without a response, which may still have been answered after `waited_ms`.
    pub(crate) fn unanswered(waited_ms: f64) -> Self {
        // A positive lower bound marks the probe as lost.
        Self { lower_ms: waited_ms.max(f64::MIN_POSITIVE), ..Self::new(None) }
    }

    fn is_lost(&self) -> bool {
        self.ms.is_none() && self.lower_ms > 0.0
    }
}

/// Quantiles that a tool reported instead of individual probes.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Summary {
    /// Ascending pairs of a fraction of the successful probes and the time within which they returned.
    pub quantiles: Vec<(f64, f64)>,
    /// The number of probes sent, if the tool reported it.
    pub samples: Option<u64>,
    pub lost: u64,
    /// How many of the `lost` probes may have had a response that the tool did not count.
    pub doubtful: u64,
    /// The only lower bound on the round trips, if the quantiles also include other work.
    pub floor_ms: Option<f64>,
}

impl Summary {
    /// The highest fraction of the probes that can have succeeded.
    pub(crate) fn best_success_rate(&self) -> f64 {
        let sent = self.samples.unwrap_or(0).saturating_sub(self.doubtful);
        1.0 - self.lost.saturating_sub(self.doubtful) as f64 / sent.max(1) as f64
    }
}

impl Delay {
    /// One probe per round, in milliseconds, with `None` for a lost probe.
    pub fn from_rounds(times: impl IntoIterator<Item = Option<f64>>) -> Self {
        Self::Probes(times.into_iter().enumerate().map(|(round, ms)| Probe { round, ..Probe::new(ms) }).collect())
    }

    pub(crate) fn is_summary(&self) -> bool {
        matches!(self, Self::Summary(_))
    }

    /// The number of probes sent, if known.
    pub fn samples(&self) -> Option<u64> {
        match self {
            Self::Probes(probes) => Some(probes.iter().filter(|probe| !probe.is_repeat).count() as u64),
            Self::Summary(summary) => summary.samples,
            Self::Link(_) => None,
        }
    }

    /// The number of probes lost, if known.
    pub fn lost(&self) -> Option<u64> {
        match self {
            Self::Probes(probes) => {
                Some(probes.iter().filter(|probe| probe.is_lost() && !probe.is_repeat).count() as u64)
            }
            Self::Summary(summary) => summary.samples.map(|_| summary.lost),
            Self::Link(_) => None,
        }
    }

    /// The fraction of the probes that are known to be lost.
    pub(crate) fn loss_rate(&self) -> f64 {
        let (lost, sent) = match self {
            Self::Probes(probes) => (probes.iter().filter(|probe| probe.is_lost()).count() as u64, probes.len() as u64),
            _ => self.lost().zip(self.samples()).unwrap_or_default(),
        };
        lost as f64 / sent.max(1) as f64
    }

    /// Adds a constant to every round trip.
    pub(crate) fn lengthen(&mut self, extra: Millis) {
        match self {
            Self::Probes(probes) => {
                for probe in probes {
                    // The lower bound of a probe without a time shows whether it was lost.
                    if let Some(ms) = &mut probe.ms {
                        *ms += extra.get();
                        probe.lower_ms += extra.get();
                        probe.upper_ms += extra.get();
                    }
                }
            }
            Self::Summary(summary) => {
                for ms in summary.quantiles.iter_mut().map(|(_, ms)| ms).chain(&mut summary.floor_ms) {
                    *ms += extra.get();
                }
            }
            Self::Link(link) => link.write = link.write.clone().plus(extra),
        }
    }
}
