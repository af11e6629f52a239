//! One follower as clients saw it: what its answers to reads tell of each copy.

use std::collections::{BTreeMap, BTreeSet};

use hashbrown::HashMap;

use super::events::Event;
use super::lives::{Death, Lives, is_gone};
use super::observations::{Content, Observation, Observations, ReadSemantics, Sought};
use super::write::{Arrival, WriteCopies, WrittenValues};
use labctl_core::data::{ReadOutcome, ReadPurpose, ReadRow, RunData, StoreDump};
use labctl_core::model::{Micros, NodeId, RestartState, WriteId};

/// What the answers of one follower say.
pub(super) struct SeenFollower {
    lives: Lives,
    deaths: Vec<Death>,
    /// What a follower that was started again has.
    restart: RestartState,
    /// From when on nothing changes any more, if that is known.
    settled_us: Option<Micros>,
    /// By key.
    answers: BTreeMap<String, Observations>,
}

impl SeenFollower {
    /// `index` finds a write by its number in the plan. Of a follower that is not believed nothing was seen.
    pub(super) fn of(run: &RunData, node: NodeId, is_believed: bool, index: &HashMap<WriteId, usize>) -> Self {
        let lives = Lives::of(run, node);
        let mut seen = Self {
            deaths: lives.deaths().collect(),
            lives,
            restart: run.manifest.capabilities().restart,
            settled_us: run.manifest.settled.then(|| run.manifest.settled_us()),
            answers: BTreeMap::new(),
        };
        let is_seen = |row: &&ReadRow| is_believed && row.node == node && row.purpose == ReadPurpose::Probe;
        for row in run.reads.iter().filter(is_seen) {
            let content = match row.outcome {
                ReadOutcome::Failed => continue,
                ReadOutcome::Absent => Content::Nothing,
                ReadOutcome::Found => content_of(row.write.and_then(|write| index.get(&write))),
            };
            let answer = Observation { asked_us: row.start_us, answered_us: row.end(), content };
            // A key has thousands of answers, and its name is copied once.
            match seen.answers.get_mut(row.key.as_str()) {
                Some(answers) => answers.push(answer, &seen.deaths),
                None => seen.answers.entry(row.key.to_string()).or_default().push(answer, &seen.deaths),
            }
        }
        if let Some(dump) = run.settled.get(&node).filter(|_| is_believed && !run.manifest.settled) {
            seen.end_with(dump, run, index);
        }
        seen
    }

    /// Takes the last dump for a last answer, if nothing can have arrived since: the leader is gone for good.
    fn end_with(&mut self, dump: &StoreDump, run: &RunData, index: &HashMap<WriteId, usize>) {
        if !is_gone(run, NodeId::Leader) || !self.deaths.is_empty() || run.manifest.capabilities().append_log {
            return;
        }
        let written = WrittenValues::of(run, [dump]);
        let keys: BTreeSet<&str> = run.writes.iter().map(|row| row.key.as_str()).collect();
        for key in keys {
            let write = |value: &String| index.get(&written.find(key, value)?.write);
            let content = dump.store.get(key).map_or(Content::Nothing, |value| content_of(write(value)));
            let answers = self.answers.entry(key.to_owned()).or_default();
            let at_us = run.manifest.settled_us().max(answers.last_asked_us());
            answers.push(Observation { asked_us: at_us, answered_us: at_us, content }, &[]);
        }
        self.settled_us = Some(run.manifest.settled_us());
    }

    /// Learns the order of writes, see [`Observations::rank`].
    pub(super) fn rank(&mut self, place: impl Fn(usize) -> usize, showing: ReadSemantics) {
        self.answers.values_mut().for_each(|answers| answers.rank(&place, showing));
    }

    /// The answers for a key, if any came.
    pub(super) fn answers(&self, key: &str) -> Option<&Observations> {
        self.answers.get(key)
    }

    /// When a write first arrived here.
    pub(super) fn arrival(&self, index: usize, write: &WriteCopies<'_>) -> Arrival {
        match self.answers(&write.row.key) {
            Some(answers) => answers.arrival(sought(index, write), &self.deaths, self.settled_us),
            None => Arrival::perhaps(write.row.start_us),
        }
    }

    /// Whether it was never seen with a write, and was with a newer one of its key.
    pub(super) fn is_hidden(&self, index: usize, write: &WriteCopies<'_>) -> bool {
        self.answers(&write.row.key).is_some_and(|answers| answers.is_hidden(sought(index, write)))
    }

    /// Adds everything that changed, or may have changed, what this follower, by index, held. `of_key` has the
    /// writes of each key by their place.
    pub(super) fn add_events(
        &self,
        follower: usize,
        writes: &[WriteCopies<'_>],
        of_key: &[Vec<usize>],
        events: &mut Vec<(Micros, Event)>,
    ) {
        let none = Observations::default();
        for (key, of_key) in of_key.iter().enumerate() {
            let name = of_key.first().map_or("", |write| writes[*write].row.key.as_str());
            let answers = self.answers(name).unwrap_or(&none);
            Gaps { record: self, follower, key, writes, of_key, answers }.add_events(events);
        }
        self.lives.add_events(follower, events);
    }
}

/// The value of a write, if it is one of the run.
fn content_of(write: Option<&usize>) -> Content {
    write.map_or(Content::Unknown, |write| Content::Write(*write))
}

/// A write that is looked for.
fn sought(index: usize, write: &WriteCopies<'_>) -> Sought {
    Sought { write: index, place: write.rank(), started_us: write.row.start_us }
}

/// What a follower may have held of one key between two contents that were seen.
struct Gaps<'a> {
    record: &'a SeenFollower,
    follower: usize,
    key: usize,
    writes: &'a [WriteCopies<'a>],
    /// The writes of the key, by their place.
    of_key: &'a [usize],
    answers: &'a Observations,
}

impl Gaps<'_> {
    fn add_events(&self, events: &mut Vec<(Micros, Event)>) {
        let &Self { follower, key, .. } = self;
        let mut unseen = Unseen::of(self);
        let mut before = [0, 0];
        let mut life = 0;
        for (index, period) in self.answers.periods.iter().enumerate() {
            let (from_us, to_us) = (self.answers.gap_before(index), period.shown_us);
            let mut shown = self.places(period.content, to_us);
            if self.answers.showing == ReadSemantics::All && period.life == life {
                // A message that comes behind a newer one replaces nothing.
                shown = [shown[0].max(before[0]), shown[1].max(before[1])];
            }
            life = period.life;
            let mut may = unseen.within(from_us, to_us);
            may.extend(shown.map(|place| (place, from_us)));
            self.may_hold(&may, from_us, to_us, before, events);
            if !period.is_dying {
                events.push((to_us, Event::Shown { follower, key, least: shown[0], most: shown[1] }));
            }
            before = shown;
        }
        let last_us = self.answers.last_asked_us();
        if self.record.settled_us.is_none_or(|settled_us| last_us < settled_us) {
            self.may_hold(&unseen.within(last_us, Micros::MAX), last_us, Micros::MAX, before, events);
        }
    }

    /// Tells what a follower may hold from some instant of a gap to its end, and once more where it was
    /// started again meanwhile.
    fn may_hold(
        &self,
        may: &[(usize, Micros)],
        from_us: Micros,
        to_us: Micros,
        before: [usize; 2],
        events: &mut Vec<(Micros, Event)>,
    ) {
        let &Self { follower, key, .. } = self;
        let mut tell = |place: usize, at_us: Micros| {
            if let Some(place) = place.checked_sub(1) {
                events.push((at_us, Event::MayArrive { follower, key, place, latest_us: to_us }));
            }
        };
        may.iter().for_each(|(place, at_us)| tell(*place, (*at_us).max(from_us)));
        let starts = self.record.lives.all.iter().skip(1).map(|life| life.from_us);
        for start_us in starts.filter(|start_us| (from_us..to_us).contains(start_us)) {
            may.iter().filter(|(_, at_us)| *at_us <= start_us).for_each(|(place, _)| tell(*place, start_us));
            if self.record.restart != RestartState::Empty {
                before.into_iter().for_each(|place| tell(place, start_us));
            }
        }
    }

    /// The least and the greatest place, counted from 1, that a content may have; 0 is nothing.
    fn places(&self, content: Content, by_us: Micros) -> [usize; 2] {
        let known = match content {
            Content::Nothing => Some(0),
            Content::Write(write) => Some(self.writes[write].rank()).filter(|place| *place > 0),
            Content::Unknown => None,
        };
        let begun = self.of_key.iter().map(|write| &self.writes[*write]).filter(|write| write.row.start_us <= by_us);
        let newest = || begun.map(WriteCopies::rank).max().unwrap_or(0);
        known.map_or_else(|| [0, newest()], |place| [place, place])
    }
}

/// Writes that a follower was not seen with, and may have had for a while.
struct Unseen {
    /// Place, counted from 1, and from when to when it may have arrived; by the former, the last first.
    waiting: Vec<(usize, Arrival)>,
    /// Those that must have arrived sooner or later.
    bounded: Vec<(usize, Micros)>,
    /// The least and the greatest place of the others.
    open: Option<[usize; 2]>,
}

impl Unseen {
    fn of(gaps: &Gaps<'_>) -> Self {
        let unseen = gaps.of_key.iter().filter(|write| gaps.answers.period_of(**write).is_none());
        let arrival = |write: &usize| (gaps.writes[*write].rank(), gaps.record.arrival(*write, &gaps.writes[*write]));
        let mut waiting: Vec<(usize, Arrival)> =
            unseen.map(arrival).filter(|(_, arrival)| arrival.earliest_us.is_some()).collect();
        waiting.sort_by_key(|(_, arrival)| std::cmp::Reverse(arrival.earliest_us));
        Self { waiting, bounded: Vec::new(), open: None }
    }

    /// Those that may have been there between two instants, and from when on. Of those that may come at any
    /// time the oldest and the newest stand for all.
    fn within(&mut self, from_us: Micros, to_us: Micros) -> Vec<(usize, Micros)> {
        self.bounded.retain(|(_, latest_us)| *latest_us > from_us);
        let mut found: Vec<(usize, Micros)> = self.bounded.iter().map(|(place, _)| (*place, from_us)).collect();
        found.extend(self.open.iter().flatten().map(|place| (*place, from_us)));
        while let Some((place, arrival)) = self.waiting.pop_if(|(_, of)| of.earliest_us.is_some_and(|us| us < to_us)) {
            found.push((place, arrival.earliest_us.unwrap_or(Micros::MIN)));
            match arrival.latest_us {
                Some(latest_us) => self.bounded.push((place, latest_us)),
                None => self.open = Some(self.open.map_or([place, place], |[a, b]| [a.min(place), b.max(place)])),
            }
        }
        found
    }
}
