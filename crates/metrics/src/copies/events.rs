//! The input events and accumulated results of a replay.

use std::cmp::Reverse;
use std::collections::binary_heap::{BinaryHeap, PeekMut};

use crate::statistics::bounds::Bounds;
use labctl_core::model::{Micros, Packed, pack_fields};

/// A change to a follower's store or reachability, or an acknowledgement to a client.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Event {
    /// A follower applied a write.
    Arrive { follower: usize, key: usize, place: usize },
    /// A follower may apply a write between now and `latest_us`.
    MayArrive { follower: usize, key: usize, place: usize, latest_us: Micros },
    /// A follower received a write between `earliest_us` and now.
    MustHaveArrived { follower: usize, key: usize, place: usize, earliest_us: Micros },
    /// A follower was observed with a write whose one-based position is in `least..=most`. Position 0 means no value.
    Shown { follower: usize, key: usize, least: usize, most: usize },
    /// The earliest time at which a follower may have lost its data.
    MayEmpty { follower: usize },
    /// The time by which a follower has certainly lost its data.
    Emptied { follower: usize },
    /// A follower started with an empty store.
    Started { follower: usize },
    /// A follower became unreachable.
    Leave { follower: usize },
    /// A follower became reachable again.
    Return { follower: usize },
    /// A client received a write's acknowledgement.
    Acknowledge { key: usize, place: usize },
}

impl Event {
    /// Breaks ties between simultaneous events. Ties are common in virtual time, where an acknowledgement starts the
    /// next write, which can trigger a kill in the same microsecond.
    ///
    /// A start precedes all arrivals. Inferred arrivals precede a crash, because they belong to the incarnation whose
    /// trace was lost. Traced arrivals follow it, because only the last incarnation has a trace.
    pub(super) const fn rank(self) -> u8 {
        match self {
            Self::Started { .. } => 0,
            Self::MayArrive { .. } | Self::MustHaveArrived { .. } => 1,
            Self::MayEmpty { .. } | Self::Emptied { .. } | Self::Leave { .. } | Self::Return { .. } => 2,
            Self::Arrive { .. } | Self::Shown { .. } => 3,
            Self::Acknowledge { .. } => 4,
        }
    }
}

/// Events in replay order.
pub(super) type EventStream<'a> = Box<dyn Iterator<Item = (Micros, Event)> + 'a>;

/// Sorts events stably by time and rank.
pub(super) fn in_order(mut events: Vec<(Micros, Event)>) -> EventStream<'static> {
    events.sort_by_key(|(at_us, event)| (*at_us, event.rank()));
    Box::new(events.into_iter())
}

/// Merges sorted streams. On a tie, the earlier stream comes first.
pub(crate) fn merged<T, K: Ord>(
    streams: impl IntoIterator<Item: Iterator<Item = T>>,
    key: impl Fn(&T) -> K,
) -> impl Iterator<Item = T> {
    let mut streams: Vec<_> = streams.into_iter().map(Iterator::peekable).collect();
    let entry = move |item: &T, stream: usize| Reverse((key(item), stream));
    let first = streams.iter_mut().enumerate().filter_map(|(index, stream)| Some(entry(stream.peek()?, index)));
    let mut heap: BinaryHeap<_> = first.collect();
    std::iter::from_fn(move || {
        let mut earliest = heap.peek_mut()?;
        let Reverse((_, index)) = *earliest;
        let item = streams[index].next();
        match streams[index].peek() {
            Some(next) => *earliest = entry(next, index),
            None => drop(PeekMut::pop(earliest)),
        }
        item
    })
}

/// The time integral and the maximum of a count during the workload.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct CountOverTime {
    /// The integral, in count times microseconds.
    area: Bounds<f64>,
    /// The total time that `area` covers.
    duration_us: f64,
    /// The maximum during the workload.
    pub(crate) most: Bounds<f64>,
    /// When the upper bound first reached its maximum.
    pub(crate) most_at_us: Micros,
}

impl CountOverTime {
    pub(super) fn add(&mut self, now: Bounds<f64>, from_us: Micros, lasted_us: f64) {
        self.duration_us += lasted_us;
        self.area.lower += now.lower * lasted_us;
        self.area.upper += now.upper * lasted_us;
        self.most.lower = self.most.lower.max(now.lower);
        if now.upper > self.most.upper {
            (self.most.upper, self.most_at_us) = (now.upper, from_us);
        }
    }

    /// The time-weighted mean over the workload.
    pub(crate) fn mean(&self) -> Bounds<f64> {
        self.area.map(|area| if self.duration_us > 0.0 { area / self.duration_us } else { 0.0 })
    }
}

/// The replication state of a write at the time of its acknowledgement.
#[derive(Debug, Clone, Copy)]
pub(crate) struct AtAck {
    /// The number of followers that had this write or a newer write to the same key.
    pub(crate) held: Bounds<usize>,
    /// Reachable followers.
    pub(crate) asked: usize,
    /// Reachable followers that held the write or a newer one.
    pub(crate) asked_held: Bounds<usize>,
}

pack_fields!(AtAck: held, asked, asked_held);
pack_fields!(Bounds<usize>: lower, upper);

/// The acknowledged writes that an immediate failover would lose.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Losses {
    /// Acknowledged writes that the follower with the newest write does not hold.
    pub(crate) most_advanced: Bounds<f64>,
    /// The mean over the followers that could take over.
    pub(crate) random: Bounds<f64>,
}

/// The results of a replay.
#[derive(Default)]
pub(crate) struct Tally {
    /// The number of acknowledged writes that have 0, 1, ... N copies.
    pub(crate) by_copies: Vec<CountOverTime>,
    /// The final counts, indexed like `by_copies`.
    pub(crate) in_the_end: Vec<Bounds<u64>>,
    pub(crate) most_advanced: CountOverTime,
    pub(crate) random: CountOverTime,
    /// Acknowledged writes known to have been overwritten by an older write on at least one follower.
    pub(crate) overwritten_writes: u64,
    /// The number of such overwrites across all followers.
    pub(crate) overwritten_copies: u64,
    /// The state at each acknowledgement, in chronological order.
    pub(crate) at_ack: Packed<AtAck>,
}

impl Tally {
    /// Acknowledged writes on no follower. These would be lost even if all followers' data were merged.
    pub(crate) fn on_no_follower(&self) -> CountOverTime {
        self.by_copies.first().copied().unwrap_or_default()
    }
}
