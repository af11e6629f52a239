//! Derives a follower's arrival times and replay events from polling.

use std::collections::{BTreeMap, BTreeSet};

use hashbrown::HashMap;

use super::events::Event;
use super::observations::{Content, Observation, Observations, ReadSemantics, TargetWrite};
use super::traced_follower::{Death, Uptime, is_gone};
use super::write::{Arrival, WriteCopies, WrittenValues};
use labctl_core::collections::CollectBTree as _;
use labctl_core::data::{ReadOutcome, ReadPurpose, ReadRow, RunData, StoreDump};
use labctl_core::model::{Micros, NodeId, RestartState, WriteId};

/// The polling results for one follower.
pub(super) struct PolledFollower {
    pub(super) uptime: Uptime,
    deaths: Vec<Death>,
    restart: RestartState,
    /// When replication finished, if known.
    settled_us: Option<Micros>,
    /// The observations of each key.
    observations: BTreeMap<String, Observations>,
}

impl PolledFollower {
    /// `index` maps write IDs to write indices. The polls of an untrusted follower are ignored.
    pub(super) fn new(run: &RunData, node: NodeId, is_trusted: bool, index: &HashMap<WriteId, usize>) -> Self {
        let uptime = Uptime::new(run, node);
        let mut seen = Self {
            deaths: uptime.deaths().collect(),
            uptime,
            restart: run.manifest.capabilities().restart,
            settled_us: run.manifest.settled.then(|| run.manifest.settled_us()),
            observations: BTreeMap::new(),
        };
        let is_seen = |row: &&ReadRow| is_trusted && row.node == node && row.purpose == ReadPurpose::Probe;
        for row in run.reads.iter().filter(is_seen) {
            let content = match row.outcome {
                ReadOutcome::Failed => continue,
                ReadOutcome::Absent => Content::Nothing,
                ReadOutcome::Found => content_of(row.write.and_then(|write| index.get(&write))),
            };
            let poll = Observation { asked_us: row.start_us, answered_us: row.end(), content };
            // Look up first to avoid allocating the key for each of its thousands of polls.
            match seen.observations.get_mut(row.key.as_str()) {
                Some(observations) => observations.push(poll, &seen.deaths),
                None => seen.observations.entry(row.key.to_string()).or_default().push(poll, &seen.deaths),
            }
        }
        if let Some(dump) = run.settled.get(&node).filter(|_| is_trusted && !run.manifest.settled) {
            seen.add_final_dump(dump, run, index);
        }
        seen
    }

    /// Treats the final dump as one last poll if the leader failed permanently, since nothing can arrive afterwards.
    fn add_final_dump(&mut self, dump: &StoreDump, run: &RunData, index: &HashMap<WriteId, usize>) {
        if !is_gone(run, NodeId::Leader) || !self.deaths.is_empty() || run.manifest.capabilities().append_log {
            return;
        }
        let written = WrittenValues::new(run, [dump]);
        let keys: BTreeSet<&str> = run.writes.iter().map(|row| row.key.as_str()).collect_btree();
        for key in keys {
            let write = |value: &str| index.get(&written.find(key, value)?.write);
            let content = dump.store.get(key).map_or(Content::Nothing, |value| content_of(write(value)));
            let observations = self.observations.entry(key.to_owned()).or_default();
            let at_us = run.manifest.settled_us().max(observations.last_asked_us());
            observations.push(Observation { asked_us: at_us, answered_us: at_us, content }, &[]);
        }
        self.settled_us = Some(run.manifest.settled_us());
    }

    /// Calls [`Observations::rank`] for every key.
    pub(super) fn rank(&mut self, place: impl Fn(usize) -> usize, semantics: ReadSemantics) {
        self.observations.values_mut().for_each(|observations| observations.rank(&place, semantics));
    }

    /// The polls of a key, if any succeeded.
    pub(super) fn observations(&self, key: &str) -> Option<&Observations> {
        self.observations.get(key)
    }

    /// When a write first arrived at this follower.
    pub(super) fn arrival(&self, index: usize, write: &WriteCopies<'_>) -> Arrival {
        match self.observations(&write.row.key) {
            Some(observations) => observations.arrival(target(index, write), &self.deaths, self.settled_us),
            None => Arrival::perhaps(write.row.start_us),
        }
    }

    /// See [`Observations::is_hidden`].
    pub(super) fn is_hidden(&self, index: usize, write: &WriteCopies<'_>) -> bool {
        self.observations(&write.row.key).is_some_and(|observations| observations.is_hidden(target(index, write)))
    }

    /// Appends all certain and possible changes to this follower's store. `writes_by_key` lists each key's writes in
    /// order.
    pub(super) fn add_events(
        &self,
        follower: usize,
        writes: &[WriteCopies<'_>],
        writes_by_key: &[Vec<usize>],
        events: &mut Vec<(Micros, Event)>,
    ) {
        let none = Observations::default();
        for (key, key_writes) in writes_by_key.iter().enumerate() {
            let name = key_writes.first().map_or("", |write| writes[*write].row.key.as_str());
            let observations = self.observations(name).unwrap_or(&none);
            Gaps { record: self, follower, key, writes, key_writes, observations }.add_events(events);
        }
        self.uptime.add_events(follower, events);
    }
}

fn content_of(write: Option<&usize>) -> Content {
    write.map_or(Content::Unknown, |write| Content::Write(*write))
}

fn target(index: usize, write: &WriteCopies<'_>) -> TargetWrite {
    TargetWrite { write: index, place: write.rank(), started_us: write.row.start_us }
}

/// Generates events for the values that one key may have had between observations.
struct Gaps<'a> {
    record: &'a PolledFollower,
    follower: usize,
    key: usize,
    writes: &'a [WriteCopies<'a>],
    /// The indices of the key's writes, in order.
    key_writes: &'a [usize],
    observations: &'a Observations,
}

impl Gaps<'_> {
    fn add_events(&self, events: &mut Vec<(Micros, Event)>) {
        let &Self { follower, key, .. } = self;
        let mut unseen = Unseen::new(self);
        let mut before = [0, 0];
        let mut incarnation = 0;
        for (index, period) in self.observations.periods.iter().enumerate() {
            let (from_us, to_us) = (self.observations.gap_before(index), period.shown_us);
            let mut shown = self.places(period.content, to_us);
            if self.observations.semantics == ReadSemantics::All && period.incarnation == incarnation {
                // In a list, an older message that arrives late does not replace a newer one.
                shown = [shown[0].max(before[0]), shown[1].max(before[1])];
            }
            incarnation = period.incarnation;
            let mut candidates = unseen.within(from_us, to_us);
            candidates.extend(shown.map(|place| (place, from_us)));
            self.may_hold(&candidates, from_us, to_us, before, events);
            if !period.is_dying {
                events.push((to_us, Event::Shown { follower, key, least: shown[0], most: shown[1] }));
            }
            before = shown;
        }
        let last_us = self.observations.last_asked_us();
        if self.record.settled_us.is_none_or(|settled_us| last_us < settled_us) {
            self.may_hold(&unseen.within(last_us, Micros::MAX), last_us, Micros::MAX, before, events);
        }
    }

    /// Emits a possible arrival for each candidate in a gap, and repeats it after any restart within the gap.
    fn may_hold(
        &self,
        candidates: &[(usize, Micros)],
        from_us: Micros,
        to_us: Micros,
        before: [usize; 2],
        events: &mut Vec<(Micros, Event)>,
    ) {
        let &Self { follower, key, .. } = self;
        let mut emit = |place: usize, at_us: Micros| {
            if let Some(place) = place.checked_sub(1) {
                events.push((at_us, Event::MayArrive { follower, key, place, latest_us: to_us }));
            }
        };
        candidates.iter().for_each(|(place, at_us)| emit(*place, (*at_us).max(from_us)));
        let starts = self.record.uptime.all.iter().skip(1).map(|incarnation| incarnation.from_us);
        for start_us in starts.filter(|start_us| (from_us..to_us).contains(start_us)) {
            candidates.iter().filter(|(_, at_us)| *at_us <= start_us).for_each(|(place, _)| emit(*place, start_us));
            if self.record.restart != RestartState::Empty {
                before.into_iter().for_each(|place| emit(place, start_us));
            }
        }
    }

    /// The minimum and maximum one-based position that the content can have. 0 means no value.
    fn places(&self, content: Content, by_us: Micros) -> [usize; 2] {
        let known = match content {
            Content::Nothing => Some(0),
            Content::Write(write) => Some(self.writes[write].rank()).filter(|place| *place > 0),
            Content::Unknown => None,
        };
        let begun =
            self.key_writes.iter().map(|write| &self.writes[*write]).filter(|write| write.row.start_us <= by_us);
        let newest = || begun.map(WriteCopies::rank).max().unwrap_or(0);
        known.map_or_else(|| [0, newest()], |place| [place, place])
    }
}

/// Writes that were never observed on a follower but may have been stored there briefly.
struct Unseen {
    /// The one-based position and arrival bounds of writes not yet processed, in descending order of earliest arrival.
    waiting: Vec<(usize, Arrival)>,
    /// Writes known to have arrived, with their latest arrival time.
    bounded: Vec<(usize, Micros)>,
    /// The range of positions of writes that may never have arrived.
    open: Option<[usize; 2]>,
}

impl Unseen {
    fn new(gaps: &Gaps<'_>) -> Self {
        let unseen = gaps.key_writes.iter().filter(|write| gaps.observations.period_of(**write).is_none());
        let arrival = |write: &usize| (gaps.writes[*write].rank(), gaps.record.arrival(*write, &gaps.writes[*write]));
        let mut waiting: Vec<(usize, Arrival)> =
            unseen.map(arrival).filter(|(_, arrival)| arrival.earliest_us.is_some()).collect();
        waiting.sort_by_key(|(_, arrival)| std::cmp::Reverse(arrival.earliest_us));
        Self { waiting, bounded: Vec::new(), open: None }
    }

    /// The writes that may have been stored during an interval, each with its earliest time. Writes with no upper bound
    /// are represented by the oldest and the newest of them.
    fn within(&mut self, from_us: Micros, to_us: Micros) -> Vec<(usize, Micros)> {
        self.bounded.retain(|(_, latest_us)| *latest_us > from_us);
        let mut found: Vec<(usize, Micros)> = self.bounded.iter().map(|(place, _)| (*place, from_us)).collect();
        found.extend(self.open.iter().flatten().map(|place| (*place, from_us)));
        while let Some((place, arrival)) =
            self.waiting.pop_if(|(_, bounds)| bounds.earliest_us.is_some_and(|us| us < to_us))
        {
            found.push((place, arrival.earliest_us.unwrap_or(Micros::MIN)));
            match arrival.latest_us {
                Some(latest_us) => self.bounded.push((place, latest_us)),
                None => self.open = Some(self.open.map_or([place, place], |[a, b]| [a.min(place), b.max(place)])),
            }
        }
        found
    }
}
