//! Reconstructs which followers held each write at every point in a run. Lag, staleness, durability and loss are all
//! computed from this history.
//!
//! With traces, a follower's own record gives the arrival time, up to its clock error. If that record is missing, the
//! arrival is bounded by the leader's send and acknowledgement times.
//!
//! Killing or stopping a node erases both its store and its trace. An incarnation with a complete trace received
//! exactly the writes in that trace. An incarnation whose trace was lost may also have received any unacknowledged
//! write that was sent to it.
//!
//! Without traces, polling bounds the arrival times. See [`observations`].
//!
//! # Example
//!
//! Write A of one key is sent at 0 ms, and acknowledged at 30 ms with W = 1. Write B of the same key is sent at 40 ms, so
//! it is the newer one. One follower is polled three times:
//!
//! | Request | Response | Value |
//! |--:|--:|---|
//! | 50 ms | 52 ms | none |
//! | 100 ms | 103 ms | B |
//! | 150 ms | 151 ms | A |
//!
//! A poll may have read the value at any time between its request and its response. So B has the [`Arrival`] 50 to 103 ms,
//! and A has 100 to 151 ms. A trace would give one exact time for each.
//!
//! The metrics use both ends of each interval. A's lag on this follower is at least 100 ms and at most 151 ms. The follower
//! certainly lacked A when A was acknowledged, so it does not count towards A's durability at that time. It certainly
//! received B before A, so the older write overwrote the newer one. Had the last poll returned B again, A could have
//! arrived unobserved between 50 and 103 ms, or never. Its arrival would then have an earliest time but no latest one.

use std::cell::OnceCell;
use std::sync::LazyLock;

use hashbrown::HashMap;

use self::clocks::CountedAcks;
use self::events::in_order;
pub(crate) use self::events::{AtAck, CountOverTime, Event, Tally, merged};
use self::observations::ReadSemantics;
pub(crate) use self::order::Terms;
use self::order::{ByKey, by_any_version, by_clients, by_version, place};
use self::polled_follower::PolledFollower;
pub(crate) use self::replay::Replay;
pub use self::traced_follower::is_gone;
use self::traced_follower::{TracedEvents, TracedFollower};
use self::visibility_delay::VisibilityDelay;
pub(crate) use self::write::{Arrival, WriteCopies, WrittenValues};
use crate::early::EarlyFollower;
use crate::forgetful::forgetful_followers;
use labctl_core::data::{ArrivalRow, RunData, WriteRow};
use labctl_core::model::{Key, Micros, NodeId, Packed, ReplicationOrder, RowIndex, Version, WriteId};

mod clocks;
mod events;
mod messages;
mod observations;
mod order;
mod polled_follower;
mod replay;
#[cfg(test)]
mod tests;
mod traced_follower;
mod visibility_delay;
mod write;

/// A run and its replication history, which is reconstructed on first use and shared between metrics.
pub struct ReplicationHistory<'a> {
    pub(super) run: &'a RunData,
    copies: OnceCell<Copies<'a>>,
}

impl<'a> ReplicationHistory<'a> {
    pub const fn of(run: &'a RunData) -> Self {
        Self { run, copies: OnceCell::new() }
    }

    pub(super) fn copies(&self) -> &Copies<'a> {
        self.copies.get_or_init(|| Copies::new(self.run))
    }
}

/// A placeholder row for a write that reached a follower but cannot be matched to a client record.
static UNANSWERED: LazyLock<WriteRow> =
    LazyLock::new(|| WriteRow::unanswered(WriteId::new(u64::MAX), Key::from(""), String::new(), Micros::ZERO));

enum Source {
    /// The nodes' own traces.
    Traces(Vec<TracedEvents>),
    /// The polling results of each follower, and the possible delay between arrival and visibility.
    Reads(Vec<PolledFollower>, VisibilityDelay),
}

/// The replication history of one run.
pub(crate) struct Copies<'a> {
    pub(super) run: &'a RunData,
    /// The workload's writes in ID order, followed by writes known only from arrivals.
    pub(crate) writes: Vec<WriteCopies<'a>>,
    /// Indices into `writes`, by key index and then by position.
    writes_by_key: Vec<Vec<usize>>,
    source: Source,
    tally: OnceCell<Tally>,
}

/// How completely polling observed the copies of acknowledged writes.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct PollingCoverage {
    /// The number of acknowledged writes multiplied by the number of followers.
    pub(crate) copies: u64,
    /// Copies whose arrival time has both a lower and an upper bound.
    pub(crate) resolved: u64,
    /// Copies that were never observed, although a newer write to the key was.
    pub(crate) hidden: u64,
    /// The width of each resolved copy's arrival interval.
    pub(crate) widths_us: Vec<Micros>,
}

impl<'a> Copies<'a> {
    /// Uses the nodes' traces, or polling results if the system has no trace.
    pub(crate) fn new(run: &'a RunData) -> Self {
        if run.manifest.capabilities().trace { Self::by_traces(run) } else { Self::by_reads(run) }
    }

    fn by_traces(run: &'a RunData) -> Self {
        let mut writes = {
            let lacks_versions = run.writes.iter().any(|row| row.version.is_none());
            let traced = run.replication.iter().take_while(|_| lacks_versions);
            writes_of(run, traced.map(|row| (row.write, row.version)))
        };
        let terms = Terms::new(run);
        let mut by_key = by_version(&writes, &terms);
        let arrived = writes_of_arrivals(run, &terms, &mut writes, &mut by_key);
        let writes_by_key = place(&mut writes, by_key);
        let counted = CountedAcks::from_run(run);
        let follower = |(index, node)| {
            let follower = TracedFollower::new(run, node, &arrived, writes.len(), &counted);
            let arrivals = writes.iter().enumerate().map(|(index, write)| follower.arrival(index, write.row));
            (arrivals.collect::<Packed<Arrival>>(), follower.into_events(index, &writes))
        };
        let (arrivals, followers) = NodeId::followers(run.manifest.config.followers).enumerate().map(follower).unzip();
        WriteCopies::set_arrivals(&mut writes, arrivals);
        Self { run, writes, writes_by_key, source: Source::Traces(followers), tally: OnceCell::new() }
    }

    /// Uses only polling results, even if traces exist.
    pub(crate) fn by_reads(run: &'a RunData) -> Self {
        let index: HashMap<WriteId, usize> =
            run.writes.iter().enumerate().map(|(index, row)| (row.write, index)).collect();
        let mut untrusted = forgetful_followers(run);
        untrusted.extend(EarlyFollower::all(run).iter().map(|early| early.follower));
        let mut followers: Vec<PolledFollower> = NodeId::followers(run.manifest.config.followers)
            .map(|node| PolledFollower::new(run, node, !untrusted.contains(&node), &index))
            .collect();
        // A poll may reveal the version of a write whose client got no response.
        let mut writes = writes_of(run, run.reads.iter().filter_map(|row| row.write.zip(row.version)));
        let capabilities = run.manifest.capabilities();
        let by_key = if capabilities.versions {
            by_any_version(&writes, &Terms::new(run))
        } else {
            by_clients(&writes, &followers, capabilities.ordered_log)
        };
        let writes_by_key = place(&mut writes, by_key);
        let semantics = ReadSemantics::new(&capabilities);
        followers.iter_mut().for_each(|follower| follower.rank(|write| writes[write].rank(), semantics));
        let arrivals = |follower: &PolledFollower| {
            writes.iter().enumerate().map(|(index, write)| follower.arrival(index, write)).collect()
        };
        let arrivals = followers.iter().map(arrivals).collect();
        WriteCopies::set_arrivals(&mut writes, arrivals);
        let shown_later = VisibilityDelay::new(run, &writes);
        Self { run, writes, writes_by_key, source: Source::Reads(followers, shown_later), tally: OnceCell::new() }
    }

    /// Returns `None` if the history was built from traces.
    pub(crate) fn polling_coverage(&self) -> Option<PollingCoverage> {
        let Source::Reads(followers, _) = &self.source else { return None };
        let mut coverage = PollingCoverage::default();
        for (index, write) in self.writes.iter().enumerate().filter(|(_, write)| write.acknowledged_us().is_some()) {
            for (follower, arrival) in followers.iter().zip(write.arrivals()) {
                coverage.copies += 1;
                coverage.hidden += u64::from(follower.is_hidden(index, write));
                if let Some((earliest_us, latest_us)) = arrival.earliest_us.zip(arrival.latest_us) {
                    coverage.resolved += 1;
                    coverage.widths_us.push(latest_us - earliest_us);
                }
            }
        }
        Some(coverage)
    }

    /// Bounds the number of followers that a write had reached by `at_us`, whether or not it was visible yet.
    pub(crate) fn reached(&self, index: usize, at_us: Micros) -> (u32, u32) {
        let write = &self.writes[index];
        let (certainly, possibly) = write.reached(at_us);
        match &self.source {
            Source::Traces(_) => (certainly, possibly),
            Source::Reads(_, shown_later) => (certainly, shown_later.may_have_reached(index, write, at_us)),
        }
    }

    /// All events in chronological order.
    pub(crate) fn events(&self) -> impl Iterator<Item = (Micros, Event)> {
        let mut streams = match &self.source {
            Source::Traces(followers) => followers.iter().flat_map(|follower| follower.streams(&self.writes)).collect(),
            Source::Reads(followers, _) => {
                let mut events = Vec::new();
                for (index, follower) in followers.iter().enumerate() {
                    follower.add_events(index, &self.writes, &self.writes_by_key, &mut events);
                }
                vec![in_order(events)]
            }
        };
        let mut by_ack_time: Vec<&WriteCopies<'_>> = self.writes.iter().collect();
        by_ack_time.sort_by_cached_key(|write| write.acknowledged_us());
        streams.push(Box::new(by_ack_time.into_iter().filter_map(|write| {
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
            self.writes_by_key.iter().map(|indices| indices.iter().map(write)),
            self.run.manifest.config.network.order == ReplicationOrder::Version,
            self.run.manifest.last_ack_us(),
        )
        .with_ordered_log(self.run.manifest.capabilities().ordered_log)
    }

    /// The results of replaying the entire run, computed once.
    pub(crate) fn tally(&self) -> &Tally {
        self.tally.get_or_init(|| {
            let mut replay = self.replay();
            self.events().for_each(|(at_us, event)| replay.apply(at_us, event));
            replay.finish()
        })
    }

    /// The number of acknowledged writes that a replay omits, because their order is unknown.
    pub(crate) fn unordered_writes(&self) -> u64 {
        self.writes.iter().filter(|write| write.acknowledged_us().is_some() && write.place().is_none()).count() as u64
    }

    /// The write at the given position among the writes to a key.
    pub(crate) fn write(&self, key: usize, place: usize) -> Option<&WriteCopies<'a>> {
        self.writes.get(*self.writes_by_key.get(key)?.get(place)?)
    }
}

/// The workload's writes in ID order. `known_versions` supplies versions that were missing from responses.
fn writes_of(run: &RunData, known_versions: impl Iterator<Item = (WriteId, Version)>) -> Vec<WriteCopies<'_>> {
    let mut writes: Vec<_> = run.writes.iter().map(|row| WriteCopies::new(row, row.version)).collect();
    let by_number = run.writes_by_number();
    for (index, version) in known_versions.filter_map(|(write, version)| Some((by_number.get(write.get())?, version))) {
        writes[index].version = run.writes[index].version.or(Some(version));
    }
    writes
}

/// Maps each arrival row to a write index. If the leader crashes before responding, an arrival's version may match no
/// client record. Such writes are appended to `writes` so that they have a position in the leader's order.
fn writes_of_arrivals<'a>(
    run: &RunData,
    terms: &Terms,
    writes: &mut Vec<WriteCopies<'a>>,
    by_key: &mut ByKey<'a>,
) -> Packed<usize> {
    // Term and version normally identify a write. `others` holds the exceptions, which also need the key.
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
