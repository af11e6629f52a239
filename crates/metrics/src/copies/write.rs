//! A write's arrival times and position in the leader's order, and the lookup of writes by value.

use std::rc::Rc;

use hashbrown::HashMap;

use labctl_core::data::{RunData, StoreDump, WriteOutcome, WriteRow};
use labctl_core::model::{Micros, Packed, SmolStr, Version, pack_fields};

/// When a write first arrived at a follower, in microseconds from the run's start.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Arrival {
    /// The earliest possible arrival time, or `None` if the write never arrived.
    pub(crate) earliest_us: Option<Micros>,
    /// The latest possible arrival time, or `None` if the write may never have arrived.
    pub(crate) latest_us: Option<Micros>,
}

pack_fields!(Arrival: earliest_us, latest_us);

impl Arrival {
    pub(crate) const NEVER: Self = Self { earliest_us: None, latest_us: None };

    pub(super) const fn between(earliest_us: Micros, latest_us: Micros) -> Self {
        Self { earliest_us: Some(earliest_us), latest_us: Some(latest_us) }
    }

    pub(super) const fn at(at_us: Micros) -> Self {
        Self::between(at_us, at_us)
    }

    pub(super) const fn perhaps(earliest_us: Micros) -> Self {
        Self { earliest_us: Some(earliest_us), latest_us: None }
    }

    /// Whether the exact arrival time is known, or the write is known never to have arrived.
    pub(crate) fn is_exact(self) -> bool {
        self.earliest_us == self.latest_us
    }
}

/// A write's position in the leader's order.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct PlaceInOrder {
    /// The index of the write's key.
    pub(crate) key: usize,
    /// The write's zero-based position among the writes to its key.
    pub(crate) place: usize,
    /// The write's zero-based position among the writes to all keys.
    pub(crate) overall: usize,
}

/// One write and its copies.
#[derive(Debug)]
pub(crate) struct WriteCopies<'a> {
    pub(crate) row: &'a WriteRow,
    /// The version from the response or the leader's trace.
    pub(crate) version: Option<Version>,
    /// A [`PlaceInOrder`] stored as `u32` values to halve its size.
    place: Option<[u32; 3]>,
    /// The arrivals of all writes, by follower, and the index of this write in them.
    arrivals: Option<(Rc<Vec<Packed<Arrival>>>, usize)>,
}

impl<'a> WriteCopies<'a> {
    pub(super) const fn new(row: &'a WriteRow, version: Option<Version>) -> Self {
        Self { row, version, place: None, arrivals: None }
    }

    /// Attaches arrival times, which are indexed by follower and then by write.
    pub(super) fn set_arrivals(writes: &mut [Self], arrivals: Vec<Packed<Arrival>>) {
        let arrivals = Rc::new(arrivals);
        for (index, write) in writes.iter_mut().enumerate() {
            write.arrivals = Some((Rc::clone(&arrivals), index));
        }
    }

    /// Returns the write's first arrival at each follower.
    pub(crate) fn arrivals(&self) -> impl ExactSizeIterator<Item = Arrival> {
        let (followers, index) = self.arrivals.as_ref().map_or((&[][..], 0), |(all, index)| (all.as_slice(), *index));
        followers.iter().map(move |follower| follower.at(index))
    }

    /// Returns the write's position, or `None` if its version is unknown.
    pub(crate) fn place(&self) -> Option<PlaceInOrder> {
        let [key, place, overall] = self.place?.map(|number| number as usize);
        Some(PlaceInOrder { key, place, overall })
    }

    pub(super) fn set_place(&mut self, PlaceInOrder { key, place, overall }: PlaceInOrder) {
        self.place = Some([key, place, overall].map(|number| number as u32));
    }

    /// The write's one-based position among the writes to its key, or 0 if unknown.
    pub(super) fn rank(&self) -> usize {
        self.place().map_or(0, |place| place.place + 1)
    }

    /// When the client received the acknowledgement, if the write succeeded.
    pub(crate) fn acknowledged_us(&self) -> Option<Micros> {
        (self.row.outcome == WriteOutcome::Ok).then(|| self.row.end())
    }

    /// Whether the arrival at every follower is known exactly.
    pub(crate) fn is_exact(&self) -> bool {
        self.arrivals().all(Arrival::is_exact)
    }

    /// The lower and upper bound on the number of followers that the write had reached by `at_us`.
    pub(crate) fn reached(&self, at_us: Micros) -> (u32, u32) {
        let by = |time: Option<Micros>| u32::from(time.is_some_and(|time| time <= at_us));
        self.arrivals().fold((0, 0), |(certainly, possibly), arrival| {
            (certainly + by(arrival.latest_us), possibly + by(arrival.earliest_us))
        })
    }

    /// The arrival at the last follower.
    pub(crate) fn everywhere(&self) -> Arrival {
        let later = |a: Option<Micros>, b: Option<Micros>| Some(a?.max(b?));
        let last = |a: Arrival, b: Arrival| Arrival {
            earliest_us: later(a.earliest_us, b.earliest_us),
            latest_us: later(a.latest_us, b.latest_us),
        };
        self.arrivals().reduce(last).unwrap_or(Arrival::NEVER)
    }
}

/// Maps stored values to the writes that produced them. Each write has a unique value. Only values present in a dump
/// are indexed, because most have been overwritten.
pub(crate) struct WrittenValues<'a> {
    run: &'a RunData,
    /// Keyed by [`RunData::name_of`] and value. The entry is `None` if no client wrote the value.
    writes: HashMap<(&'a str, &'a str), Option<&'a WriteRow>>,
}

impl<'a> WrittenValues<'a> {
    pub(crate) fn new(run: &'a RunData, dumps: impl IntoIterator<Item = &'a StoreDump>) -> Self {
        Self::of_entries(run, dumps.into_iter().flat_map(|dump| &dump.store))
    }

    pub(crate) fn of_entries(run: &'a RunData, entries: impl Iterator<Item = (&'a SmolStr, &'a SmolStr)>) -> Self {
        let mut writes: HashMap<(&str, &str), Option<&WriteRow>> = HashMap::new();
        for (key, value) in entries {
            writes.insert((run.name_of(key, value), value.as_str()), None);
        }
        for row in &run.writes {
            if let Some(write) = writes.get_mut(&(run.name_of(&row.key, &row.value), row.value.as_str())) {
                *write = Some(row);
            }
        }
        Self { run, writes }
    }

    /// The write that produced this value. `None` if no client wrote it or it is in none of the dumps.
    pub(crate) fn find(&self, key: &str, value: &str) -> Option<&'a WriteRow> {
        self.writes.get(&(self.run.name_of(key, value), value)).copied().flatten()
    }
}
