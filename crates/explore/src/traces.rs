//! Measures lag and loss in a simulated run, by passing the followers' own traces to [`Holdings`] in time order.
//!
//! The results equal those of [`Lag`](labctl_metrics::Lag) and [`Durability`](labctl_metrics::Durability), which a test
//! verifies. Those types analyze one saved run in detail. This module streams the traces instead of building rows, so
//! it scales to thousands of runs or millions of writes.

use std::iter::{Peekable, from_fn};
use std::sync::Arc;

use labctl_core::data::{WriteOutcome, WriteRow};
use labctl_core::model::{Micros, TimeSpan, Version};
use labctl_run::sim::Follower;
use labctl_trials::Holdings;

/// The number of arrivals read from a trace in one chunk.
const ARRIVALS_AT_A_TIME: usize = 4_096;

/// Metrics computed from the followers' traces. Only a write's first arrival at each follower counts as an arrival.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct ReplayMetrics {
    /// For each write that reached all followers, the time from its acknowledgement to its last arrival.
    pub(super) lags_us: Vec<u32>,
    /// For each arrival after a write's acknowledgement, the time since that acknowledgement.
    pub(super) gaps_us: Vec<u32>,
    /// Arrivals of acknowledged writes before their acknowledgement.
    pub(super) copies_at_ack: u64,
    /// The time integral of the number of acknowledged writes that no follower held.
    pub(super) lost_write_us: u128,
    /// The total time during which at least one such write existed.
    pub(super) losing_us: TimeSpan,
    /// The time integral of the number of (acknowledged write, follower that lacks it) pairs.
    pub(super) lacking_write_us: u128,
}

/// A run to replay.
#[derive(Debug, Clone, Copy)]
pub(super) struct TracedRun<'a> {
    pub(super) rows: &'a [WriteRow],
    pub(super) followers: &'a [Arc<Follower>],
    /// The key index of each write.
    pub(super) keys: &'a [u32],
    /// When the workload began, on the followers' clock.
    pub(super) start_us: Micros,
    /// The time from the first request to the last response.
    pub(super) load_us: TimeSpan,
}

#[derive(Debug, Clone, Copy)]
enum TraceEvent {
    /// `applied` is false if the follower discarded the write.
    Arrival {
        follower: usize,
        applied: bool,
    },
    Acknowledgement,
}

/// Events with their times and writes.
type EventStream = Box<dyn Iterator<Item = (Micros, Version, TraceEvent)>>;

/// The times from which the lag of one write follows.
#[derive(Debug, Clone, Copy, Default)]
struct Deliveries {
    /// `None` until the replay reaches the acknowledgement.
    acknowledged_us: Option<Micros>,
    /// The number of followers that have received the write.
    arrivals: u32,
    last_arrival_us: Micros,
}

impl TracedRun<'_> {
    pub(super) fn replay(self) -> ReplayMetrics {
        let mut holdings = Holdings::new(&self.keys_by_version(), self.followers.len());
        let mut writes = vec![Deliveries::default(); self.rows.len()];
        let mut has_received = vec![vec![false; self.rows.len()]; self.followers.len()];
        let mut metrics = ReplayMetrics::default();
        let mut now_us = Micros::ZERO;
        let last_ack_us = Micros::from(self.load_us);
        for (at_us, version, event) in self.events() {
            metrics.advance(&holdings, at_us.min(last_ack_us).since(now_us));
            now_us = now_us.max(at_us);
            let index = index_of(version);
            let Some(write) = writes.get_mut(index) else { continue };
            match event {
                TraceEvent::Arrival { follower, applied } => {
                    // Read repair can deliver a write to the same follower again.
                    if !std::mem::replace(&mut has_received[follower][index], true) {
                        write.arrivals += 1;
                        write.last_arrival_us = at_us;
                        metrics.gaps_us.extend(write.since_acknowledgement_us());
                    }
                    if applied {
                        holdings.store(follower, index);
                    }
                }
                TraceEvent::Acknowledgement => {
                    write.acknowledged_us = Some(at_us);
                    metrics.copies_at_ack += u64::from(write.arrivals);
                    holdings.acknowledge(index);
                }
            }
        }
        metrics.advance(&holdings, last_ack_us.since(now_us));
        let everywhere = writes.iter().filter(|write| write.arrivals as usize >= self.followers.len());
        metrics.lags_us = everywhere.filter_map(Deliveries::since_acknowledgement_us).collect();
        metrics
    }

    fn keys_by_version(&self) -> Vec<usize> {
        let mut keys = vec![0; self.rows.len()];
        for row in self.rows {
            let key = usize::try_from(row.write.get()).ok().and_then(|index| self.keys.get(index));
            if let Some(slot) = row.version.and_then(|version| keys.get_mut(index_of(version))) {
                *slot = key.map_or(0, |key| *key as usize);
            }
        }
        keys
    }

    /// All arrivals and acknowledgements in time order. On a tie, arrivals come first, in each follower's order.
    fn events(&self) -> impl Iterator<Item = (Micros, Version, TraceEvent)> {
        let arrivals = self.followers.iter().enumerate().map(|(index, node)| self.arrivals(index, node));
        let mut acknowledged: Vec<(Micros, Version)> =
            self.rows.iter().filter_map(|row| Some((acknowledged_us(row)?, row.version?))).collect();
        acknowledged.sort_unstable();
        let acknowledgements: EventStream =
            Box::new(acknowledged.into_iter().map(|(at_us, version)| (at_us, version, TraceEvent::Acknowledgement)));
        let mut streams: Vec<Peekable<EventStream>> =
            arrivals.chain([acknowledgements]).map(Iterator::peekable).collect();
        from_fn(move || {
            let next = streams.iter_mut().enumerate().filter_map(|(index, stream)| Some((stream.peek()?.0, index)));
            let (_, index) = next.min()?;
            streams.get_mut(index)?.next()
        })
    }

    fn arrivals(&self, follower: usize, node: &Arc<Follower>) -> EventStream {
        let (node, start_us, mut next) = (Arc::clone(node), self.start_us, 0);
        let chunks = from_fn(move || {
            let (first, chunk) = node.trace().read(next, u64::MAX, ARRIVALS_AT_A_TIME);
            next = first + chunk.len() as u64;
            (!chunk.is_empty()).then_some(chunk)
        });
        Box::new(chunks.flatten().map(move |arrived| {
            let event = TraceEvent::Arrival { follower, applied: arrived.applied };
            (Micros::from(arrived.at_us) - start_us, Version::new(arrived.version), event)
        }))
    }
}

fn acknowledged_us(row: &WriteRow) -> Option<Micros> {
    (row.outcome == WriteOutcome::Ok).then(|| row.end())
}

impl Deliveries {
    /// The time from the acknowledgement to the latest arrival so far, or zero if that arrival came first.
    fn since_acknowledgement_us(&self) -> Option<u32> {
        Some(to_u32(self.last_arrival_us.since(self.acknowledged_us?).get()))
    }
}

impl ReplayMetrics {
    /// Adds an interval to the time integrals.
    fn advance(&mut self, holdings: &Holdings, lasted_us: TimeSpan) {
        let lost = holdings.unprotected();
        self.lost_write_us += u128::from(lost) * u128::from(lasted_us.get());
        self.lacking_write_us += u128::from(holdings.total_lacking()) * u128::from(lasted_us.get());
        self.losing_us += if lost > 0 { lasted_us } else { TimeSpan::ZERO };
    }
}

/// The index of the write with this version; the first version is 1.
fn index_of(version: Version) -> usize {
    usize::try_from(version.get()).map_or(usize::MAX, |version| version.wrapping_sub(1))
}

/// A saturating conversion. `u32::MAX` microseconds is more than an hour.
pub(super) fn to_u32(value: impl TryInto<u32>) -> u32 {
    value.try_into().unwrap_or(u32::MAX)
}
