//! What is replayed, and what a replay counts: copies of acknowledged writes over time, and what the leader's death would cost.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use crate::statistics::bounds::Bounds;
use labctl_core::model::{Micros, Packed, pack_fields};

/// Something that changes what a follower holds, who can be asked, or what clients know.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Event {
    /// A follower took up a write.
    Arrive { follower: usize, key: usize, place: usize },
    /// From now on a follower may have taken up a write, but not after `latest_us`.
    MayArrive { follower: usize, key: usize, place: usize, latest_us: Micros },
    /// By now a follower has received a write, but not before `earliest_us`.
    MustHaveArrived { follower: usize, key: usize, place: usize, earliest_us: Micros },
    /// A follower was seen with the write of a place, counted from 1, or with nothing, which is 0; where it is not
    /// known which, with one of those between two places.
    Shown { follower: usize, key: usize, least: usize, most: usize },
    /// From now on a follower may have lost everything.
    MayEmpty { follower: usize },
    /// By now a follower has lost everything.
    Emptied { follower: usize },
    /// A follower was started, empty.
    Started { follower: usize },
    /// A follower cannot be asked any more.
    Leave { follower: usize },
    /// A follower can be asked again.
    Return { follower: usize },
    /// A client heard that a write has its quorum.
    Acknowledge { key: usize, place: usize },
}

impl Event {
    /// What comes first of one instant. A life begins before anything arrives in it. What an
    /// acknowledgement proves was there before the death that took the follower's trace with it,
    /// whose last life alone is traced. In virtual time the acknowledgement that lets a write start,
    /// and the kill that waits for that start, have the same microsecond.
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

/// Events in the order in which they are played.
pub(super) type EventStream<'a> = Box<dyn Iterator<Item = (Micros, Event)> + 'a>;

/// Sorts events. Those of one instant and rank keep their order.
pub(super) fn in_order(mut events: Vec<(Micros, Event)>) -> EventStream<'static> {
    events.sort_by_key(|(at_us, event)| (*at_us, event.rank()));
    Box::new(events.into_iter())
}

/// Merges streams that are sorted by a key. Of items with equal keys, that of the earlier stream comes first.
pub(crate) fn merged<T, K: Ord>(
    streams: impl IntoIterator<Item: Iterator<Item = T>>,
    key: impl Fn(&T) -> K,
) -> impl Iterator<Item = T> {
    let mut streams: Vec<_> = streams.into_iter().map(Iterator::peekable).collect();
    let turn = move |item: &T, stream: usize| Reverse((key(item), stream));
    let first = streams.iter_mut().enumerate().filter_map(|(index, stream)| Some(turn(stream.peek()?, index)));
    let mut turns: BinaryHeap<_> = first.collect();
    std::iter::from_fn(move || {
        let Reverse((_, index)) = turns.pop()?;
        let item = streams[index].next();
        turns.extend(streams[index].peek().map(|next| turn(next, index)));
        item
    })
}

/// A count over time: its integral over the load, and the most it came to.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct CountOverTime {
    /// The count times the microseconds it lasted, within the load.
    area: Bounds<f64>,
    /// The most within the load.
    pub(crate) most: Bounds<f64>,
    /// When the upper end was first that high.
    pub(crate) most_at_us: Micros,
}

impl CountOverTime {
    pub(super) fn add(&mut self, now: Bounds<f64>, from_us: Micros, lasted_us: f64) {
        self.area.lower += now.lower * lasted_us;
        self.area.upper += now.upper * lasted_us;
        self.most.lower = self.most.lower.max(now.lower);
        if now.upper > self.most.upper {
            (self.most.upper, self.most_at_us) = (now.upper, from_us);
        }
    }

    /// The average over a load that took so long.
    pub(crate) fn mean(&self, load_us: Micros) -> Bounds<f64> {
        self.area.map(|area| if load_us > Micros::ZERO { area / load_us.get() as f64 } else { 0.0 })
    }
}

/// Who held a write when it was acknowledged.
#[derive(Debug, Clone, Copy)]
pub(crate) struct AtAck {
    /// Followers that held it or a newer write of its key.
    pub(crate) held: Bounds<usize>,
    /// Followers that could be asked.
    pub(crate) asked: usize,
    /// How many of these held it or a newer one.
    pub(crate) asked_held: Bounds<usize>,
}

pack_fields!(AtAck: held, asked, asked_held);
pack_fields!(Bounds<usize>: lower, upper);

/// What would be lost if the leader died now and a follower took its place.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Losses {
    /// Acknowledged writes that the follower with the newest write does not hold.
    pub(crate) most_advanced: Bounds<f64>,
    /// The mean over the followers that could take over.
    pub(crate) random: Bounds<f64>,
}

/// What a replay ends with.
#[derive(Default)]
pub(crate) struct Tally {
    /// The number of acknowledged writes that have 0, 1, ... N copies.
    pub(crate) by_copies: Vec<CountOverTime>,
    /// The same when everything has been played.
    pub(crate) in_the_end: Vec<Bounds<u64>>,
    pub(crate) most_advanced: CountOverTime,
    pub(crate) random: CountOverTime,
    /// Acknowledged writes that an older one is known to have replaced on some follower.
    pub(crate) overwritten_writes: u64,
    /// Copies of acknowledged writes that were so replaced.
    pub(crate) overwritten_copies: u64,
    /// In the order of the acknowledgements.
    pub(crate) at_ack: Packed<AtAck>,
}

impl Tally {
    /// Acknowledged writes without a copy: what would be lost if all that followers hold were put together.
    pub(crate) fn on_no_follower(&self) -> CountOverTime {
        self.by_copies.first().copied().unwrap_or_default()
    }
}
