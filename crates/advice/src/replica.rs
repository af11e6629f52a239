//! A follower's identity and the evidence about its round-trip time.

use labctl_core::model::{LinkDelays, Millis};

/// One follower.
#[derive(Debug, Clone)]
pub struct Replica {
    /// Identifies the follower to the user: a host name, an address or a process ID. It never appears in a setting.
    pub label: String,
    /// The name by which the server knows this follower and no other client, such as PostgreSQL's `application_name`.
    pub server_name: Option<String>,
    pub zone: Option<String>,
    pub delay: Delay,
}

impl Replica {
    /// A follower with no server name and no zone.
    pub fn new(label: impl Into<String>, delay: Delay) -> Self {
        Self { label: label.into(), server_name: None, zone: None, delay }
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
    /// `None` if the probe was lost, which counts as slower than any limit.
    pub ms: Option<f64>,
}

/// Quantiles that a tool reported instead of individual probes.
#[derive(Debug, Clone, PartialEq)]
pub struct Summary {
    /// Ascending pairs of a fraction of the successful probes and the time within which they returned.
    pub quantiles: Vec<(f64, f64)>,
    /// The number of probes sent, if the tool reported it.
    pub samples: Option<u64>,
    pub lost: u64,
}

impl Delay {
    /// One probe per round, in milliseconds, with `None` for a lost probe.
    pub fn from_rounds(times: impl IntoIterator<Item = Option<f64>>) -> Self {
        Self::Probes(times.into_iter().enumerate().map(|(round, ms)| Probe { round, ms }).collect())
    }

    pub(crate) fn is_summary(&self) -> bool {
        matches!(self, Self::Summary(_))
    }

    /// The number of probes sent, if known.
    pub fn samples(&self) -> Option<u64> {
        match self {
            Self::Probes(probes) => Some(probes.len() as u64),
            Self::Summary(summary) => summary.samples,
            Self::Link(_) => None,
        }
    }

    /// The number of probes lost, if known.
    pub fn lost(&self) -> Option<u64> {
        match self {
            Self::Probes(probes) => Some(probes.iter().filter(|probe| probe.ms.is_none()).count() as u64),
            Self::Summary(summary) => summary.samples.map(|_| summary.lost),
            Self::Link(_) => None,
        }
    }

    /// Adds a constant to every round trip.
    pub fn lengthen(&mut self, extra: Millis) {
        match self {
            Self::Probes(probes) => probes.iter_mut().flat_map(|probe| &mut probe.ms).for_each(|ms| *ms += extra.get()),
            Self::Summary(summary) => summary.quantiles.iter_mut().for_each(|(_, ms)| *ms += extra.get()),
            Self::Link(link) => link.write = link.write.clone().plus(extra),
        }
    }
}
