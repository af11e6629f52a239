//! When followers lived, and which copies their traces and the leader's prove.

use hashbrown::HashMap;

use super::clocks::CountedAcks;
use super::events::{Event, EventStream, in_order};
use super::write::{Arrival, PlaceInOrder, WriteCopies};
use labctl_core::data::{FaultEvent, FaultRow, ReplicationOutcome, ReplicationRow, RunData, WriteRow};
use labctl_core::model::{CatchUp, Micros, NodeId, Packed, RowIndex, TimeSpan, WriteId, pack_fields};

/// From one start of a follower, empty, to its next death.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Life {
    pub(super) from_us: Micros,
    /// When killing it began.
    until_us: Micros,
    /// By when it was certainly dead.
    gone_us: Micros,
    /// Whether its whole trace was fetched: then a copy that the trace lacks never arrived.
    is_traced: bool,
}

/// When a follower died: it may have lost everything from the first instant, and has by the second.
pub(super) type Death = (Micros, Micros);

/// When a follower lived, and when it could be asked.
pub(super) struct Lives {
    /// The first begins before the run.
    pub(super) all: Vec<Life>,
    /// When clients could not ask it: killed, stopped, frozen or cut off from all.
    away: Vec<(Micros, Micros)>,
}

impl Lives {
    pub(super) fn of(run: &RunData, node: NodeId) -> Self {
        Self { all: lives(run, node), away: away(run, node) }
    }

    pub(super) fn deaths(&self) -> impl Iterator<Item = Death> {
        self.all.iter().filter(|life| life.gone_us < Micros::MAX).map(|life| (life.until_us, life.gone_us))
    }

    fn at(&self, at_us: Micros) -> Option<usize> {
        self.all.iter().position(|life| life.from_us <= at_us && at_us <= life.gone_us)
    }

    /// Adds what deaths, starts and absences changed at this follower, by index.
    pub(super) fn add_events(&self, follower: usize, events: &mut Vec<(Micros, Event)>) {
        for (from_us, gone_us) in self.deaths() {
            events.push((from_us, Event::MayEmpty { follower }));
            events.push((gone_us, Event::Emptied { follower }));
        }
        events.extend(self.all.iter().skip(1).map(|life| (life.from_us, Event::Started { follower })));
        for (from_us, back_us) in &self.away {
            events.push((*from_us, Event::Leave { follower }));
            events.push((*back_us, Event::Return { follower }));
        }
    }
}

/// What the traces of a run say of one follower.
pub(super) struct TracedFollower<'a> {
    lives: Lives,
    run: &'a RunData,
    /// The rows of the leader's trace that tell of copies for it, by the write's number in the plan.
    replications: RowIndex,
    /// What it applied by its own trace, in that order.
    applied: Packed<Applied>,
    /// By the write's index: its first arrival in that trace.
    first_us: Vec<Option<Micros>>,
    /// From when on a catch-up may have brought it writes; `None` if never.
    catch_up_us: Option<Micros>,
    /// How far the times of its own trace may be off, and those of the leader's.
    error: TimeSpan,
    leader_error: TimeSpan,
    counted: &'a CountedAcks,
}

/// A follower applied the write of this index.
#[derive(Clone, Copy)]
struct Applied {
    write: usize,
    at_us: Micros,
}
pack_fields!(Applied: write, at_us);

/// Everything that changed what one follower held, by the traces.
pub(super) struct TracedEvents {
    follower: usize,
    applied: Packed<Applied>,
    /// Deaths, starts, and arrivals that its own trace does not prove.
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
    /// `arrived` has the index of the write for each row of arrivals, and `writes` is how many there are.
    pub(super) fn of(
        run: &'a RunData,
        node: NodeId,
        arrived: &Packed<usize>,
        writes: usize,
        counted: &'a CountedAcks,
    ) -> Self {
        let (mut applied, mut first_us) = (Packed::default(), vec![None::<Micros>; writes]);
        for (index, row) in run.arrivals.iter().enumerate().filter(|(_, row)| row.follower == node) {
            let write = arrived.at(index);
            first_us[write] = Some(first_us[write].map_or(row.at_us, |at_us| at_us.min(row.at_us)));
            applied.extend(row.applied.then_some(Applied { write, at_us: row.at_us }));
        }
        let mut replications = RowIndex::up_to(writes);
        for (index, row) in run.replication.iter().enumerate().filter(|(_, row)| row.follower == node) {
            replications.insert(row.write.get(), index);
        }
        let [error, leader_error] = [node, NodeId::Leader].map(|node| run.manifest.clock_error(node));
        let mut record = Self {
            lives: Lives::of(run, node),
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
        if let Some(last) = record.lives.all.last_mut() {
            last.is_traced = has_trace && last.gone_us == Micros::MAX;
        }
        record
    }

    /// The way of a write here, by the leader's trace.
    fn replication(&self, row: &WriteRow) -> Option<ReplicationRow> {
        Some(self.run.replication.at(self.replications.get(row.write.get())?))
    }

    fn replications(&self) -> impl Iterator<Item = ReplicationRow> {
        self.run.writes.iter().filter_map(|row| self.replication(row))
    }

    /// Whether the trace of the last life was fetched. One without a row is a trace only where the
    /// leader's own bears it out.
    fn has_trace(&self, run: &RunData, node: NodeId) -> bool {
        let is_absent = run.manifest.absent_nodes.contains(&node);
        let last_us = self.lives.all.last().map_or(Micros::MAX, |life| life.from_us);
        let was_acked = |row: ReplicationRow| row.acked_us.is_some_and(|acked_us| acked_us >= last_us);
        let mut replications = self.replications().peekable();
        let is_borne_out = replications.peek().is_some() && !replications.any(was_acked);
        !is_absent && run.manifest.trace_dropped == 0 && (self.first_us.iter().any(Option::is_some) || is_borne_out)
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
        lost.chain(self.lives.all.iter().skip(1).map(|life| life.from_us)).min()
    }

    /// When it may and must have acknowledged a write: sent, and acknowledged.
    fn acked(&self, row: &WriteRow) -> Option<(Micros, Micros)> {
        let replication = self.replication(row)?;
        let acked_us = replication.acked_us? + self.leader_error;
        // A node that is down takes up nothing: what came back after its death had left it before.
        let gone_us = self.lives.all.iter().map(|life| life.gone_us).filter(|gone_us| *gone_us < acked_us).max();
        let acked_us = gone_us.filter(|_| self.lives.at(acked_us).is_none()).unwrap_or(acked_us);
        Some((replication.sent_us.map_or(row.start_us, |sent_us| sent_us - self.leader_error).min(acked_us), acked_us))
    }

    /// When a write arrived, if the trace of the life in which it was acknowledged holds its arrival.
    fn traced_ack(&self, write: usize, acked_us: Micros) -> Option<Micros> {
        let at_us = self.first_us[write]?;
        (at_us <= acked_us || self.lives.at(at_us) == self.lives.at(acked_us)).then_some(at_us.min(acked_us))
    }

    /// From when on a write may have arrived in a life whose trace is lost, though nothing proves it.
    fn unproven_us(&self, row: &WriteRow, life: &Life) -> Option<Micros> {
        if life.is_traced {
            return None;
        }
        let started_us = row.start_us;
        let own_us = match self.replication(row) {
            Some(replication) if replication.acked_us.is_some() => None,
            Some(replication) => replication
                .sent_us
                .filter(|sent_us| *sent_us + self.leader_error >= life.from_us)
                .map(|sent_us| (sent_us - self.leader_error).max(life.from_us)),
            None => Some(started_us.max(life.from_us)),
        };
        let caught_up_us = self.catch_up_us.map(|from_us| from_us.max(started_us).max(life.from_us));
        own_us.into_iter().chain(caught_up_us).filter(|at_us| *at_us < life.gone_us).min()
    }

    /// When a write first arrived here.
    pub(super) fn arrival(&self, write: usize, row: &WriteRow) -> Arrival {
        let traced = |at_us: Micros| match self.error {
            TimeSpan::ZERO => Arrival::at(at_us),
            error => Arrival::between(at_us - error, self.latest_us(write, row, at_us)),
        };
        let proven = match (self.acked(row), self.first_us[write]) {
            (Some((sent_us, acked_us)), _) => {
                self.traced_ack(write, acked_us).map_or(Arrival::between(sent_us, acked_us), traced)
            }
            (None, Some(at_us)) => traced(at_us),
            (None, None) => Arrival::NEVER,
        };
        let unproven_us = self.lives.all.iter().filter_map(|life| self.unproven_us(row, life)).min();
        match unproven_us {
            Some(at_us) if proven.earliest_us.is_none_or(|proven_us| at_us < proven_us) => {
                Arrival { earliest_us: Some(at_us), ..proven }
            }
            _ => proven,
        }
    }

    /// The latest moment of an arrival that it recorded by the clock of another machine.
    fn latest_us(&self, write: usize, row: &WriteRow, at_us: Micros) -> Micros {
        let is_first = Some(at_us) <= self.first_us[write];
        self.counted.latest_us(row, self.replication(row).filter(|_| is_first), at_us, self.error)
    }

    /// What it applied by the clock of another machine: the order is known, and each moment between two ends.
    fn blurred_events(&self, follower: usize, writes: &[WriteCopies<'_>]) -> Vec<(Micros, Event)> {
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

    /// What changed at this follower, which has this index.
    pub(super) fn into_events(mut self, follower: usize, writes: &[WriteCopies<'_>]) -> TracedEvents {
        let mut events = Vec::new();
        if self.error > TimeSpan::ZERO {
            events = self.blurred_events(follower, writes);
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
            for life in &self.lives.all {
                if let Some(at_us) = self.unproven_us(write.row, life) {
                    events.push((at_us, Event::MayArrive { follower, key, place, latest_us: life.gone_us }));
                }
            }
        }
        self.lives.add_events(follower, &mut events);
        TracedEvents { follower, applied: self.applied, others: events }
    }
}

/// A follower's lives by what was done to it.
fn lives(run: &RunData, node: NodeId) -> Vec<Life> {
    let begun = |from_us| Life { from_us, until_us: Micros::MAX, gone_us: Micros::MAX, is_traced: false };
    let mut lives = vec![begun(Micros::MIN)];
    let mut is_alive = true;
    for row in run.faults.iter().filter(|row| row.node == node) {
        let ends = row.kind.ends_the_node() || row.kind == FaultEvent::Restart;
        if let Some(life) = lives.last_mut().filter(|_| ends && is_alive) {
            (life.until_us, life.gone_us) = (row.begun_us, row.ended_us);
        }
        is_alive &= !ends;
        if row.kind == FaultEvent::Restart {
            lives.push(begun(row.begun_us));
            is_alive = true;
        }
    }
    lives
}

/// Whether a node died, and was not started again.
pub fn is_gone(run: &RunData, node: NodeId) -> bool {
    lives(run, node).last().is_some_and(|life| life.gone_us < Micros::MAX)
}

/// When clients could not ask a follower.
fn away(run: &RunData, node: NodeId) -> Vec<(Micros, Micros)> {
    let rows: Vec<&FaultRow> = run.faults.iter().filter(|row| row.node == node).collect();
    let span = |(index, row): (usize, &&FaultRow)| {
        let end = row.kind.ended_by().filter(|_| row.kind.hides_the_node(row.detail.as_deref()))?;
        let back = rows.iter().skip(index + 1).find(|later| later.kind == end);
        Some((row.begun_us, back.map_or(Micros::MAX, |row| row.ended_us)))
    };
    rows.iter().enumerate().filter_map(span).collect()
}
