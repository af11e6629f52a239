//! Derives arrival times from traces, taking follower crashes and restarts into account.

use hashbrown::HashMap;

use super::clocks::CountedAcks;
use super::events::{Event, EventStream, in_order};
use super::write::{Arrival, PlaceInOrder, WriteCopies};
use labctl_core::data::{FaultEvent, FaultRow, ReplicationOutcome, ReplicationRow, RunData, WriteRow};
use labctl_core::model::{CatchUp, Micros, NodeId, Packed, RowIndex, TimeSpan, WriteId, pack_fields};

/// One incarnation of a follower, from an empty start to the next crash or shutdown.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Incarnation {
    pub(super) from_us: Micros,
    /// When the termination began.
    until_us: Micros,
    /// When the termination had certainly completed.
    gone_us: Micros,
    /// Whether the incarnation's complete trace is available. If so, a write missing from the trace never arrived.
    is_traced: bool,
}

/// The earliest and latest time at which a follower lost its data.
pub(super) type Death = (Micros, Micros);

/// A follower's incarnations and outages.
pub(super) struct Uptime {
    /// The first incarnation starts before the run.
    pub(super) all: Vec<Incarnation>,
    /// Periods in which clients could not reach the follower because it was down, paused or fully partitioned.
    outages: Vec<(Micros, Micros)>,
}

impl Uptime {
    pub(super) fn new(run: &RunData, node: NodeId) -> Self {
        Self { all: incarnations(run, node), outages: outages(run, node) }
    }

    pub(super) fn deaths(&self) -> impl Iterator<Item = Death> {
        self.all
            .iter()
            .filter(|incarnation| incarnation.gone_us < Micros::MAX)
            .map(|incarnation| (incarnation.until_us, incarnation.gone_us))
    }

    fn at(&self, at_us: Micros) -> Option<usize> {
        self.all.iter().position(|incarnation| incarnation.from_us <= at_us && at_us <= incarnation.gone_us)
    }

    /// Appends the crash, start and reachability events of the follower with this index.
    pub(super) fn add_events(&self, follower: usize, events: &mut Vec<(Micros, Event)>) {
        for (from_us, gone_us) in self.deaths() {
            events.push((from_us, Event::MayEmpty { follower }));
            events.push((gone_us, Event::Emptied { follower }));
        }
        events.extend(self.all.iter().skip(1).map(|incarnation| (incarnation.from_us, Event::Started { follower })));
        for (from_us, back_us) in &self.outages {
            events.push((*from_us, Event::Leave { follower }));
            events.push((*back_us, Event::Return { follower }));
        }
    }
}

/// The trace data for one follower.
pub(super) struct TracedFollower<'a> {
    incarnations: Uptime,
    run: &'a RunData,
    /// This follower's rows in the leader's trace, by write ID.
    replications: RowIndex,
    /// The writes that the follower applied, in the order of its trace.
    applied: Packed<Applied>,
    /// The first traced arrival of each write, by write index.
    first_us: Vec<Option<Micros>>,
    /// The earliest time at which catch-up could have delivered writes, if it could at all.
    catch_up_us: Option<Micros>,
    /// The error bound of the follower's clock.
    error: TimeSpan,
    leader_error: TimeSpan,
    counted: &'a CountedAcks,
}

/// The time at which a follower applied the write with this index.
#[derive(Clone, Copy)]
struct Applied {
    write: usize,
    at_us: Micros,
}
pack_fields!(Applied: write, at_us);

/// All changes to one follower's store, according to the traces.
pub(super) struct TracedEvents {
    follower: usize,
    applied: Packed<Applied>,
    /// Crashes, starts, and arrivals that are missing from the follower's own trace.
    others: Vec<(Micros, Event)>,
}

impl TracedEvents {
    pub(super) fn streams<'a>(&'a self, writes: &'a [WriteCopies<'_>]) -> [EventStream<'a>; 2] {
        let applied = self.applied.sorted_by_key(|applied| applied.at_us).filter_map(|Applied { write, at_us }| {
            let PlaceInOrder { key, place, .. } = writes[write].place()?;
            Some((at_us, Event::Arrive { follower: self.follower, key, place }))
        });
        [Box::new(applied), in_order(self.others.clone())]
    }
}

impl<'a> TracedFollower<'a> {
    /// `arrived` maps each arrival row to a write index. `writes` is the total number of writes.
    pub(super) fn new(
        run: &'a RunData,
        node: NodeId,
        arrived: &Packed<usize>,
        writes: usize,
        counted: &'a CountedAcks,
    ) -> Self {
        let (mut applied, mut first_us) = (Packed::default(), vec![None::<Micros>; writes]);
        for (index, row) in run.arrivals.matching(|row| row.follower == node) {
            let write = arrived.at(index);
            first_us[write] = Some(first_us[write].map_or(row.at_us, |at_us| at_us.min(row.at_us)));
            applied.extend(row.applied.then_some(Applied { write, at_us: row.at_us }));
        }
        let mut replications = RowIndex::up_to(writes);
        for (index, row) in run.replication.matching(|row| row.follower == node) {
            replications.insert(row.write.get(), index);
        }
        let [error, leader_error] = [node, NodeId::Leader].map(|node| run.manifest.clock_error(node));
        let mut record = Self {
            incarnations: Uptime::new(run, node),
            run,
            catch_up_us: None,
            replications,
            applied,
            first_us,
            error,
            leader_error,
            counted,
        };
        record.catch_up_us = record.catch_up(run);
        let has_trace = record.has_trace(run, node);
        if let Some(last) = record.incarnations.all.last_mut() {
            last.is_traced = has_trace && last.gone_us == Micros::MAX;
        }
        record
    }

    /// The leader's record of replicating a write to this follower.
    #[inline(always)]
    fn replication(&self, row: &WriteRow) -> Option<ReplicationRow> {
        Some(self.run.replication.at(self.replications.get(row.write.get())?))
    }

    fn replications(&self) -> impl Iterator<Item = ReplicationRow> {
        self.run.writes.iter().filter_map(|row| self.replication(row))
    }

    /// Whether the last incarnation's trace was collected. An empty trace counts only if the leader's trace confirms
    /// that nothing was acknowledged, or if the follower ended with an empty store.
    fn has_trace(&self, run: &RunData, node: NodeId) -> bool {
        let is_absent = run.manifest.absent_nodes.contains(&node);
        let last_us = self.incarnations.all.last().map_or(Micros::MAX, |incarnation| incarnation.from_us);
        let was_acked = |row: ReplicationRow| row.acked_us.is_some_and(|acked_us| acked_us >= last_us);
        let mut replications = self.replications().peekable();
        let is_empty = run.settled.get(&node).is_some_and(|dump| dump.store.is_empty());
        let is_confirmed = (is_empty || replications.peek().is_some()) && !replications.any(was_acked);
        !is_absent && run.manifest.trace_dropped == 0 && (self.first_us.iter().any(Option::is_some) || is_confirmed)
    }

    fn catch_up(&self, run: &RunData) -> Option<Micros> {
        if run.manifest.config.network.catch_up == CatchUp::Off {
            return None;
        }
        if self.replications().count() < run.writes.len() {
            return Some(Micros::MIN);
        }
        let started: HashMap<WriteId, Micros> = run.writes.iter().map(|row| (row.write, row.start_us)).collect();
        let lost = self.replications().filter(|row| row.outcome != ReplicationOutcome::Acked);
        let lost = lost.filter_map(|row| row.sent_us.or_else(|| started.get(&row.write).copied()));
        lost.chain(self.incarnations.all.iter().skip(1).map(|incarnation| incarnation.from_us)).min()
    }

    /// The interval from sending a write to receiving this follower's acknowledgement.
    fn acked(&self, row: &WriteRow) -> Option<(Micros, Micros)> {
        let replication = self.replication(row)?;
        let acked_us = replication.acked_us? + self.leader_error;
        // An acknowledgement received while the follower was down must have been sent before the crash.
        let gone_us = self
            .incarnations
            .all
            .iter()
            .map(|incarnation| incarnation.gone_us)
            .filter(|gone_us| *gone_us < acked_us)
            .max();
        let acked_us = gone_us.filter(|_| self.incarnations.at(acked_us).is_none()).unwrap_or(acked_us);
        Some((replication.sent_us.map_or(row.start_us, |sent_us| sent_us - self.leader_error).min(acked_us), acked_us))
    }

    /// The traced arrival time of a write, if it belongs to the incarnation that acknowledged the write.
    fn traced_ack(&self, write: usize, acked_us: Micros) -> Option<Micros> {
        let at_us = self.first_us[write]?;
        (at_us <= acked_us || self.incarnations.at(at_us) == self.incarnations.at(acked_us))
            .then_some(at_us.min(acked_us))
    }

    /// The earliest time at which a write could have reached an incarnation whose trace was lost.
    fn unproven_us(&self, row: &WriteRow, incarnation: &Incarnation) -> Option<Micros> {
        if incarnation.is_traced {
            return None;
        }
        let started_us = row.start_us;
        let own_us = match self.replication(row) {
            Some(replication) if replication.acked_us.is_some() => None,
            Some(replication) => replication
                .sent_us
                .filter(|sent_us| *sent_us + self.leader_error >= incarnation.from_us)
                .map(|sent_us| (sent_us - self.leader_error).max(incarnation.from_us)),
            None => Some(started_us.max(incarnation.from_us)),
        };
        let caught_up_us = self.catch_up_us.map(|from_us| from_us.max(started_us).max(incarnation.from_us));
        own_us.into_iter().chain(caught_up_us).filter(|at_us| *at_us < incarnation.gone_us).min()
    }

    /// When a write first arrived at this follower.
    pub(super) fn arrival(&self, write: usize, row: &WriteRow) -> Arrival {
        let traced = |at_us: Micros| match self.error {
            TimeSpan::ZERO => Arrival::at(at_us),
            error => Arrival::between(at_us - error, self.latest_us(write, row, at_us)),
        };
        let recorded = match (self.acked(row), self.first_us[write]) {
            (Some((sent_us, acked_us)), _) => {
                self.traced_ack(write, acked_us).map_or(Arrival::between(sent_us, acked_us), traced)
            }
            (None, Some(at_us)) => traced(at_us),
            (None, None) => Arrival::NEVER,
        };
        let unproven_us =
            self.incarnations.all.iter().filter_map(|incarnation| self.unproven_us(row, incarnation)).min();
        match unproven_us {
            Some(at_us) if recorded.earliest_us.is_none_or(|recorded_us| at_us < recorded_us) => {
                Arrival { earliest_us: Some(at_us), ..recorded }
            }
            _ => recorded,
        }
    }

    /// The upper bound on an arrival time that was recorded on a remote clock.
    fn latest_us(&self, write: usize, row: &WriteRow, at_us: Micros) -> Micros {
        let is_first = Some(at_us) <= self.first_us[write];
        self.counted.latest_us(row, self.replication(row).filter(|_| is_first), at_us, self.error)
    }

    /// Events for writes timestamped on a remote clock. Their order is exact, but each time is an interval.
    fn events_with_clock_error(&self, follower: usize, writes: &[WriteCopies<'_>]) -> Vec<(Micros, Event)> {
        let (mut events, mut latest_us) = (Vec::new(), Micros::MAX);
        for Applied { write, at_us } in self.applied.iter().rev() {
            let Some(PlaceInOrder { key, place, .. }) = writes[write].place() else { continue };
            latest_us = latest_us.min(self.latest_us(write, writes[write].row, at_us));
            events.push((latest_us, Event::Shown { follower, key, least: place + 1, most: place + 1 }));
            events.push((at_us - self.error, Event::MayArrive { follower, key, place, latest_us }));
        }
        events.reverse();
        events
    }

    /// Converts the traces to events for the follower with this index.
    pub(super) fn into_events(mut self, follower: usize, writes: &[WriteCopies<'_>]) -> TracedEvents {
        let mut events = Vec::new();
        if self.error > TimeSpan::ZERO {
            events = self.events_with_clock_error(follower, writes);
            self.applied.clear();
        }
        for (index, write) in writes.iter().enumerate() {
            let Some(PlaceInOrder { key, place, .. }) = write.place() else { continue };
            if let Some((sent_us, acked_us)) = self.acked(write.row)
                && self.traced_ack(index, acked_us).is_none()
            {
                let earliest_us = sent_us;
                events.push((sent_us, Event::MayArrive { follower, key, place, latest_us: acked_us }));
                events.push((acked_us, Event::MustHaveArrived { follower, key, place, earliest_us }));
            }
            for incarnation in &self.incarnations.all {
                if let Some(at_us) = self.unproven_us(write.row, incarnation) {
                    events.push((at_us, Event::MayArrive { follower, key, place, latest_us: incarnation.gone_us }));
                }
            }
        }
        self.incarnations.add_events(follower, &mut events);
        TracedEvents { follower, applied: self.applied, others: events }
    }
}

/// Derives a node's incarnations from the injected faults.
fn incarnations(run: &RunData, node: NodeId) -> Vec<Incarnation> {
    let begun = |from_us| Incarnation { from_us, until_us: Micros::MAX, gone_us: Micros::MAX, is_traced: false };
    let mut incarnations = vec![begun(Micros::MIN)];
    let mut is_alive = true;
    for row in run.faults.iter().filter(|row| row.node == node) {
        let ends = row.kind.ends_the_node() || row.kind == FaultEvent::Restart;
        if let Some(incarnation) = incarnations.last_mut().filter(|_| ends && is_alive) {
            (incarnation.until_us, incarnation.gone_us) = (row.begun_us, row.ended_us);
        }
        is_alive &= !ends;
        if row.kind == FaultEvent::Restart {
            incarnations.push(begun(row.begun_us));
            is_alive = true;
        }
    }
    incarnations
}

/// Whether a node was terminated and not restarted.
pub fn is_gone(run: &RunData, node: NodeId) -> bool {
    incarnations(run, node).last().is_some_and(|incarnation| incarnation.gone_us < Micros::MAX)
}

/// The periods in which clients could not reach a follower.
fn outages(run: &RunData, node: NodeId) -> Vec<(Micros, Micros)> {
    let rows: Vec<&FaultRow> = run.faults.iter().filter(|row| row.node == node).collect();
    let span = |(index, row): (usize, &&FaultRow)| {
        let end = row.kind.ended_by().filter(|_| row.kind.hides_the_node(row.detail.as_deref()))?;
        let back = rows.iter().skip(index + 1).find(|later| later.kind == end);
        Some((row.begun_us, back.map_or(Micros::MAX, |row| row.ended_us)))
    };
    rows.iter().enumerate().filter_map(span).collect()
}
