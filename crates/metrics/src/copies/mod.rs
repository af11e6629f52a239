//! The account of where each copy of each write was when, from a run's files alone. Lag, staleness,
//! durability and loss are all computed from it.
//!
//! What proves an arrival, where there are traces: the follower's trace, exactly or within the error of its clock; or
//! else the leader's record of the acknowledgement, which puts it between the sending and that.
//! A kill or a stop empties its node, and takes the trace of that life with it. A life whose
//! trace was fetched received exactly the copies in that trace. A life whose trace is lost may have
//! received any copy that was sent to it and not acknowledged.
//!
//! Without traces the answers to reads bound it, see [`observations`].

use std::cell::OnceCell;
use std::sync::LazyLock;

use hashbrown::HashMap;

use self::clocks::CountedAcks;
use self::events::in_order;
pub(crate) use self::events::{AtAck, CountOverTime, Event, Tally, merged};
pub use self::lives::is_gone;
use self::lives::{TracedEvents, TracedFollower};
use self::observations::ReadSemantics;
pub(crate) use self::order::Terms;
use self::order::{ByKey, by_any_version, by_clients, by_version, place};
pub(crate) use self::replay::Replay;
use self::seen::SeenFollower;
use self::shown_later::ShownLater;
pub(crate) use self::write::{Arrival, WriteCopies, WrittenValues};
use crate::early::EarlyFollower;
use labctl_core::data::{ArrivalRow, RunData, WriteRow};
use labctl_core::model::{Key, Micros, NodeId, Packed, ReplicationOrder, RowIndex, Version, WriteId};

mod clocks;
mod events;
mod lives;
mod observations;
mod order;
mod replay;
mod seen;
mod shown_later;
#[cfg(test)]
#[expect(clippy::unwrap_used, reason = "a test may panic")]
mod tests;
mod write;

/// A run with the account of its copies, which is made once, when the first figure needs it.
pub struct Account<'a> {
    pub(super) run: &'a RunData,
    copies: OnceCell<Copies<'a>>,
}

impl<'a> Account<'a> {
    /// Of a run.
    pub const fn of(run: &'a RunData) -> Self {
        Self { run, copies: OnceCell::new() }
    }

    /// Where each copy was when.
    pub(super) fn copies(&self) -> &Copies<'a> {
        self.copies.get_or_init(|| Copies::of(self.run))
    }
}

/// Stands for the client's record of a write that arrived somewhere and has none.
static UNANSWERED: LazyLock<WriteRow> =
    LazyLock::new(|| WriteRow::unanswered(WriteId::new(u64::MAX), Key::from(""), String::new(), Micros::ZERO));

/// Where an account comes from.
enum Source {
    /// The nodes' own traces.
    Traces(Vec<TracedEvents>),
    /// What clients saw of each follower, and how much later than it was there.
    Reads(Vec<SeenFollower>, ShownLater),
}

/// The account of one run.
pub(crate) struct Copies<'a> {
    pub(super) run: &'a RunData,
    /// By number in the plan, then those of which arrivals alone tell.
    pub(crate) writes: Vec<WriteCopies<'a>>,
    /// By key number, then by place: indices into `writes`.
    of_key: Vec<Vec<usize>>,
    source: Source,
    tally: OnceCell<Tally>,
}

/// How many copies of acknowledged writes were seen.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct Sightings {
    /// Acknowledged writes times followers.
    pub(crate) copies: u64,
    /// Of which both ends of the arrival are known.
    pub(crate) resolved: u64,
    /// That were never seen, while a newer write of the key was.
    pub(crate) hidden: u64,
    /// How long the intervals of the resolved ones are.
    pub(crate) widths_us: Vec<Micros>,
}

impl<'a> Copies<'a> {
    /// By the nodes' traces, or by what clients saw if the system keeps none.
    pub(crate) fn of(run: &'a RunData) -> Self {
        if run.manifest.capabilities().trace { Self::by_traces(run) } else { Self::by_reads(run) }
    }

    /// By the nodes' traces.
    fn by_traces(run: &'a RunData) -> Self {
        let mut writes = writes_of(run, run.replication.iter().map(|row| (row.write, row.version)));
        let terms = Terms::of(run);
        let mut by_key = by_version(&writes, &terms);
        let arrived = writes_of_arrivals(run, &terms, &mut writes, &mut by_key);
        let of_key = place(&mut writes, by_key);
        let counted = CountedAcks::from_run(run);
        let follower = |(index, node)| {
            let follower = TracedFollower::of(run, node, &arrived, writes.len(), &counted);
            let arrivals = writes.iter().enumerate().map(|(index, write)| follower.arrival(index, write.row));
            (arrivals.collect::<Packed<Arrival>>(), follower.into_events(index, &writes))
        };
        let (arrivals, followers) = NodeId::followers(run.manifest.config.followers).enumerate().map(follower).unzip();
        WriteCopies::set_arrivals(&mut writes, arrivals);
        Self { run, writes, of_key, source: Source::Traces(followers), tally: OnceCell::new() }
    }

    /// By what clients saw, whatever traces there are.
    pub(crate) fn by_reads(run: &'a RunData) -> Self {
        let index: HashMap<WriteId, usize> =
            run.writes.iter().enumerate().map(|(index, row)| (row.write, index)).collect();
        let early = EarlyFollower::all(run);
        let is_believed = |node: NodeId| early.iter().all(|of| of.follower != node);
        let mut followers: Vec<SeenFollower> = NodeId::followers(run.manifest.config.followers)
            .map(|node| SeenFollower::of(run, node, is_believed(node), &index))
            .collect();
        // A reader may have heard the version of a write whose client had no answer.
        let mut writes = writes_of(run, run.reads.iter().filter_map(|row| row.write.zip(row.version)));
        let capabilities = run.manifest.capabilities();
        let by_key = if capabilities.versions {
            by_any_version(&writes, &Terms::of(run))
        } else {
            by_clients(&writes, &followers, capabilities.ordered_log)
        };
        let of_key = place(&mut writes, by_key);
        let semantics = ReadSemantics::of(&capabilities);
        followers.iter_mut().for_each(|follower| follower.rank(|write| writes[write].rank(), semantics));
        let arrivals =
            |of: &SeenFollower| writes.iter().enumerate().map(|(index, write)| of.arrival(index, write)).collect();
        let arrivals = followers.iter().map(arrivals).collect();
        WriteCopies::set_arrivals(&mut writes, arrivals);
        let shown_later = ShownLater::of(run, &writes);
        Self { run, writes, of_key, source: Source::Reads(followers, shown_later), tally: OnceCell::new() }
    }

    /// How many copies of acknowledged writes were seen; `None` of an account by traces.
    pub(crate) fn sightings(&self) -> Option<Sightings> {
        let Source::Reads(followers, _) = &self.source else { return None };
        let mut sightings = Sightings::default();
        for (index, write) in self.writes.iter().enumerate().filter(|(_, write)| write.acknowledged_us().is_some()) {
            for (follower, arrival) in followers.iter().zip(write.arrivals()) {
                sightings.copies += 1;
                sightings.hidden += u64::from(follower.is_hidden(index, write));
                if let Some((earliest_us, latest_us)) = arrival.earliest_us.zip(arrival.latest_us) {
                    sightings.resolved += 1;
                    sightings.widths_us.push(latest_us - earliest_us);
                }
            }
        }
        Some(sightings)
    }

    /// How many followers a write, by index, had certainly reached by then, and how many it may have reached, whatever they
    /// showed.
    pub(crate) fn reached(&self, index: usize, at_us: Micros) -> (u32, u32) {
        let write = &self.writes[index];
        let (certainly, possibly) = write.reached(at_us);
        match &self.source {
            Source::Traces(_) => (certainly, possibly),
            Source::Reads(_, shown_later) => (certainly, shown_later.may_have_reached(index, write, at_us)),
        }
    }

    /// Everything that changes what followers hold or what clients know, in order.
    pub(crate) fn events(&self) -> impl Iterator<Item = (Micros, Event)> {
        let mut streams = match &self.source {
            Source::Traces(followers) => followers.iter().flat_map(|follower| follower.streams(&self.writes)).collect(),
            Source::Reads(followers, _) => {
                let mut events = Vec::new();
                for (index, follower) in followers.iter().enumerate() {
                    follower.add_events(index, &self.writes, &self.of_key, &mut events);
                }
                vec![in_order(events)]
            }
        };
        let mut by_answer: Vec<&WriteCopies<'_>> = self.writes.iter().collect();
        by_answer.sort_by_key(|write| write.acknowledged_us());
        streams.push(Box::new(by_answer.into_iter().filter_map(|write| {
            let (at_us, place) = write.acknowledged_us().zip(write.place())?;
            Some((at_us, Event::Acknowledge { key: place.key, place: place.place }))
        })));
        merged(streams, |(at_us, event)| (*at_us, event.rank()))
    }

    /// A replay of the run from its beginning.
    pub(crate) fn replay(&self) -> Replay {
        let write = |index: &usize| {
            let write = &self.writes[*index];
            (write.place().map_or(0, |place| place.overall), write.acknowledged_us().is_some())
        };
        Replay::new(
            self.run.manifest.config.followers.get() as usize,
            self.of_key.iter().map(|of_key| of_key.iter().map(write)),
            self.run.manifest.config.network.order == ReplicationOrder::Version,
            self.run.manifest.last_ack_us(),
        )
        .of_log(self.run.manifest.capabilities().ordered_log)
    }

    /// The run played to its end, which is done once.
    pub(crate) fn tally(&self) -> &Tally {
        self.tally.get_or_init(|| {
            let mut replay = self.replay();
            self.events().for_each(|(at_us, event)| replay.play(at_us, event));
            replay.finish()
        })
    }

    /// The write at a place among the writes of a key.
    pub(crate) fn write(&self, key: usize, place: usize) -> Option<&WriteCopies<'a>> {
        self.writes.get(*self.of_key.get(key)?.get(place)?)
    }
}

/// The client's record of each write, by number in the plan. `told` has the versions that clients did not hear.
fn writes_of(run: &RunData, told: impl Iterator<Item = (WriteId, Version)>) -> Vec<WriteCopies<'_>> {
    let mut writes: Vec<_> = run.writes.iter().map(|row| WriteCopies::new(row, row.version)).collect();
    let by_number = run.writes_by_number();
    for (index, version) in told.filter_map(|(write, version)| Some((by_number.get(write.get())?, version))) {
        writes[index].version = run.writes[index].version.or(Some(version));
    }
    writes
}

/// The index of the write of each row of arrivals. The leader may die with its trace before it answers a client. Its followers then
/// tell of a write that has no number in the plan, but a place in the leader's order: such writes are added.
fn writes_of_arrivals<'a>(
    run: &RunData,
    terms: &Terms,
    writes: &mut Vec<WriteCopies<'a>>,
    by_key: &mut ByKey<'a>,
) -> Packed<usize> {
    // Term and version name a write, except for the few in `others`, which differ in their keys.
    let mut by_term = vec![RowIndex::up_to(writes.len()); terms.last() as usize + 1];
    let mut others: HashMap<(u32, Version, Key), usize> = HashMap::new();
    for &(term, version, index) in by_key.values().flatten() {
        let other = by_term[term as usize].insert(version.get(), index);
        others.extend(other.map(|other| ((term, version, writes[other].row.key), other)));
    }
    let write = |ArrivalRow { version, key, at_us, .. }| {
        let in_term = |term: u32| {
            let found = by_term[term as usize].get(version.get()).filter(|index| writes[*index].row.key == key);
            found.or_else(|| others.get(&(term, version, key)).copied())
        };
        let term = terms.at(at_us);
        (0..=term).rev().find_map(in_term).unwrap_or_else(|| {
            others.insert((term, version, key), writes.len());
            by_key.entry(key.as_str()).or_default().push((term, version, writes.len()));
            writes.push(WriteCopies::new(&UNANSWERED, Some(version)));
            writes.len() - 1
        })
    };
    run.arrivals.iter().map(write).collect()
}
