//! Replays a run's arrivals and acknowledgements in order, from the followers' own traces.
//!
//! The results equal those of [`Lag`](labctl_metrics::Lag) and [`Durability`](labctl_metrics::Durability), which a test
//! verifies. Those types analyze one saved run in detail. This module streams the traces instead of building rows, so
//! it scales to thousands of runs or millions of writes.

use std::iter::{Peekable, from_fn};
use std::sync::Arc;

use labctl_core::data::{WriteOutcome, WriteRow};
use labctl_core::model::{Micros, TimeSpan, Version};
use labctl_run::sim::Follower;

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
    Arrival { follower: usize, version: Version, applied: bool },
    Acknowledgement { version: Version },
}

/// Events with their times.
type Stream = Box<dyn Iterator<Item = (Micros, TraceEvent)>>;

/// The replication state of one write.
#[derive(Debug, Clone, Copy, Default)]
struct Tracked {
    key: u32,
    /// The write's index among the writes to its key.
    position: u32,
    acknowledged_us: Option<Micros>,
    is_acknowledged: bool,
    /// The number of followers that have this write or a newer write to the same key.
    copies: u32,
    /// The number of followers that have received this write.
    arrivals: u32,
    last_arrival_us: Micros,
}

struct Replayer {
    followers: u32,
    /// All writes in version order. Version 1 has index 0.
    writes: Vec<Tracked>,
    /// For each key, the indices of the writes to that key, in version order.
    by_key: Vec<Vec<u32>>,
    /// Indexed by follower and key: the number of the key's writes that are no newer than the follower's value.
    stored: Vec<Vec<u32>>,
    /// Indexed by follower and write: whether the write has arrived.
    received: Vec<Vec<bool>>,
    /// Acknowledged writes that no follower holds now.
    lost: u64,
    /// The current number of (acknowledged write, follower that lacks it) pairs.
    lacking: u64,
    replay: ReplayMetrics,
}

impl TracedRun<'_> {
    pub(super) fn replay(self) -> ReplayMetrics {
        let mut replayer = Replayer::new(self);
        let (mut now_us, last_ack_us) = (Micros::ZERO, Micros::from(self.load_us));
        for (at_us, event) in self.events() {
            replayer.advance(at_us.min(last_ack_us).since(now_us));
            now_us = now_us.max(at_us);
            match event {
                TraceEvent::Arrival { follower, version, applied } => {
                    replayer.arrive(follower, version, applied, at_us)
                }
                TraceEvent::Acknowledgement { version } => replayer.acknowledge(version),
            }
        }
        replayer.advance(last_ack_us.since(now_us));
        replayer.finish()
    }

    /// All arrivals and acknowledgements in time order. On a tie, arrivals come first, in each follower's order.
    fn events(&self) -> impl Iterator<Item = (Micros, TraceEvent)> {
        let arrivals = self.followers.iter().enumerate().map(|(index, node)| self.arrivals(index, node));
        let mut acknowledged: Vec<(Micros, Version)> =
            self.rows.iter().filter_map(|row| Some((acknowledged_us(row)?, row.version?))).collect();
        acknowledged.sort_unstable();
        let acknowledgements: Stream =
            Box::new(acknowledged.into_iter().map(|(at_us, version)| (at_us, TraceEvent::Acknowledgement { version })));
        let mut streams: Vec<Peekable<Stream>> = arrivals.chain([acknowledgements]).map(Iterator::peekable).collect();
        from_fn(move || {
            let next = streams.iter_mut().enumerate().filter_map(|(index, stream)| Some((stream.peek()?.0, index)));
            let (_, index) = next.min()?;
            streams.get_mut(index)?.next()
        })
    }

    fn arrivals(&self, follower: usize, node: &Arc<Follower>) -> Stream {
        let (node, start_us, mut next) = (Arc::clone(node), self.start_us, 0);
        let chunks = from_fn(move || {
            let (first, chunk) = node.trace().read(next, u64::MAX, ARRIVALS_AT_A_TIME);
            next = first + chunk.len() as u64;
            (!chunk.is_empty()).then_some(chunk)
        });
        Box::new(chunks.flatten().map(move |arrived| {
            let event =
                TraceEvent::Arrival { follower, version: Version::new(arrived.version), applied: arrived.applied };
            (Micros::from(arrived.at_us) - start_us, event)
        }))
    }
}

fn acknowledged_us(row: &WriteRow) -> Option<Micros> {
    (row.outcome == WriteOutcome::Ok).then(|| row.end())
}

impl Replayer {
    fn new(load: TracedRun<'_>) -> Self {
        let keys = load.keys.iter().max().map_or(0, |last| *last as usize + 1);
        let mut writes = vec![Tracked::default(); load.rows.len()];
        for row in load.rows {
            if let Some(write) = row.version.and_then(|version| writes.get_mut(index_of(version))) {
                write.key =
                    usize::try_from(row.write.get()).ok().and_then(|index| load.keys.get(index)).copied().unwrap_or(0);
                write.acknowledged_us = acknowledged_us(row);
            }
        }
        let mut by_key = vec![Vec::new(); keys];
        for (index, write) in (0_u32..).zip(&mut writes) {
            let by_key: &mut Vec<u32> = &mut by_key[write.key as usize];
            write.position = to_u32(by_key.len());
            by_key.push(index);
        }
        Self {
            followers: to_u32(load.followers.len()),
            writes,
            stored: vec![vec![0; keys]; load.followers.len()],
            received: vec![vec![false; load.rows.len()]; load.followers.len()],
            by_key,
            lost: 0,
            lacking: 0,
            replay: ReplayMetrics::default(),
        }
    }

    /// Adds an interval to the time integrals.
    fn advance(&mut self, lasted_us: TimeSpan) {
        self.replay.lost_write_us += u128::from(self.lost) * u128::from(lasted_us.get());
        self.replay.lacking_write_us += u128::from(self.lacking) * u128::from(lasted_us.get());
        self.replay.losing_us += if self.lost > 0 { lasted_us } else { TimeSpan::ZERO };
    }

    fn acknowledge(&mut self, version: Version) {
        let Some(write) = self.writes.get_mut(index_of(version)) else { return };
        write.is_acknowledged = true;
        self.replay.copies_at_ack += u64::from(write.arrivals);
        self.lost += u64::from(write.copies == 0);
        self.lacking += u64::from(self.followers - write.copies);
    }

    /// Records that a follower received a write. `applied` is false if the follower discarded it.
    fn arrive(&mut self, follower: usize, version: Version, applied: bool, at_us: Micros) {
        let Some(write) = self.writes.get_mut(index_of(version)) else { return };
        // Read repair can deliver a write to the same follower again.
        let is_duplicate = std::mem::replace(&mut self.received[follower][index_of(version)], true);
        if !is_duplicate {
            write.arrivals += 1;
            if let Some(acknowledged_us) = write.acknowledged_us.filter(|_| write.is_acknowledged) {
                self.replay.gaps_us.push(to_u32(at_us.since(acknowledged_us).get()));
            }
            write.last_arrival_us = at_us;
        }
        let (key, holds) = (write.key as usize, write.position + 1);
        if !applied {
            return;
        }
        let stored = &mut self.stored[follower][key];
        let before = std::mem::replace(stored, holds);
        for position in before.min(holds)..before.max(holds) {
            self.update_replica_count(key, position, holds > before);
        }
    }

    /// Records that one follower gained or lost a write.
    fn update_replica_count(&mut self, key: usize, position: u32, gained: bool) {
        let write = &mut self.writes[self.by_key[key][position as usize] as usize];
        let was_lost = write.copies == 0;
        write.copies = if gained { write.copies + 1 } else { write.copies - 1 };
        if write.is_acknowledged {
            self.lacking = if gained { self.lacking - 1 } else { self.lacking + 1 };
            self.lost = self.lost + u64::from(write.copies == 0) - u64::from(was_lost);
        }
    }

    fn finish(self) -> ReplayMetrics {
        let lag = |write: &Tracked| {
            let everywhere = write.arrivals >= self.followers;
            let lag_us = write.last_arrival_us.since(write.acknowledged_us.filter(|_| everywhere)?);
            Some(to_u32(lag_us.get()))
        };
        ReplayMetrics { lags_us: self.writes.iter().filter_map(lag).collect(), ..self.replay }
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
