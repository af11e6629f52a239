//! Plays arrivals, deaths and acknowledgements in order and counts who holds what.
//!
//! A follower holds one write of each key. Where a trace is lost it may be one of several: the
//! candidates. Every count is kept twice, of what is certain and of what is possible.

use super::events::{AtAck, CountOverTime, Event, Losses, Tally};
use crate::statistics::bounds::Bounds;
use labctl_core::model::{Micros, NodeId};

/// What a follower holds of one key: one of several candidates, each the place of a write plus one,
/// 0 for nothing, and when it was taken up at the latest.
#[derive(Debug, Clone, Default)]
struct Held {
    least: usize,
    most: usize,
    /// What was last seen.
    shown: usize,
    candidates: Vec<(usize, Micros)>,
}

#[derive(Debug, Clone, Copy, Default)]
struct Write {
    /// How many writes of any key came before it.
    overall: u32,
    copies: Bounds<usize>,
    /// Whether its client hears of its quorum sooner or later.
    will_be_acknowledged: bool,
    is_acknowledged: bool,
    is_overwritten: bool,
}

/// A run that is being played.
pub(crate) struct Replay {
    is_by_version: bool,
    /// Whether followers take up one log in its order.
    is_log: bool,
    load_us: Micros,
    now_us: Micros,
    /// By key, then place.
    writes: Vec<Vec<Write>>,
    /// By follower, then key.
    held: Vec<Vec<Held>>,
    /// By follower: the newest write that it has certainly, and possibly, received, counted from 1.
    newest: Vec<Bounds<usize>>,
    /// By follower: how many faults keep it from being asked.
    away: Vec<u32>,
    /// By follower: acknowledged writes that it does not hold.
    lacking: Vec<Bounds<u64>>,
    /// How many writes have been acknowledged.
    pub(crate) acknowledged: u64,
    by_copies: Vec<Bounds<u64>>,
    tally: Tally,
}

impl Replay {
    /// `writes` says by key, then place, how many writes of any key came before each, and whether it
    /// will be acknowledged.
    pub(crate) fn new(
        followers: usize,
        writes: impl ExactSizeIterator<Item: IntoIterator<Item = (usize, bool)>>,
        is_by_version: bool,
        load_us: Micros,
    ) -> Self {
        let nothing = Held { candidates: vec![(0, Micros::MIN)], ..Held::default() };
        let write = |(overall, will_be_acknowledged): (usize, bool)| Write {
            overall: overall as u32,
            will_be_acknowledged,
            ..Write::default()
        };
        Self {
            is_by_version,
            is_log: false,
            load_us,
            now_us: Micros::ZERO,
            held: vec![vec![nothing; writes.len()]; followers],
            newest: vec![Bounds::default(); followers],
            away: vec![0; followers],
            lacking: vec![Bounds::default(); followers],
            acknowledged: 0,
            by_copies: vec![Bounds::default(); followers + 1],
            tally: Tally { by_copies: vec![CountOverTime::default(); followers + 1], ..Tally::default() },
            writes: writes.map(|of_key| of_key.into_iter().map(write).collect()).collect(),
        }
    }

    /// The same of followers that take up one log in its order.
    pub(crate) fn of_log(self, is_log: bool) -> Self {
        Self { is_log, ..self }
    }

    /// Plays the next event.
    pub(crate) fn play(&mut self, at_us: Micros, event: Event) {
        self.pass(at_us);
        match event {
            Event::Arrive { follower, key, place } => {
                let Held { least, most, .. } = self.held[follower][key];
                if least == most {
                    self.replace(key, most, place);
                }
                self.receive(follower, key, place, true);
                let candidates = &mut self.held[follower][key].candidates;
                candidates.retain(|(_, latest_us)| *latest_us > at_us);
                candidates.push((place + 1, at_us));
                self.settle(follower, key);
            }
            Event::MayArrive { follower, key, place, latest_us } => {
                self.receive(follower, key, place, false);
                let held = &mut self.held[follower][key];
                if !self.is_by_version || place + 1 > held.least {
                    held.candidates.push((place + 1, latest_us));
                    self.settle(follower, key);
                }
            }
            Event::MustHaveArrived { follower, key, place, earliest_us } => {
                self.receive(follower, key, place, true);
                let candidates = &mut self.held[follower][key].candidates;
                if self.is_by_version {
                    candidates.retain(|(held, _)| *held > place);
                } else {
                    candidates.retain(|(held, latest_us)| *held == place + 1 || *latest_us > earliest_us);
                }
                if candidates.is_empty() {
                    candidates.push((place + 1, at_us));
                }
                self.settle(follower, key);
            }
            Event::Shown { follower, key, least, most } => self.show(at_us, follower, key, [least, most]),
            Event::MayEmpty { follower } => self.empty(follower, None),
            Event::Emptied { follower } | Event::Started { follower } => self.empty(follower, Some(at_us)),
            Event::Leave { follower } => self.away[follower] += 1,
            Event::Return { follower } => self.away[follower] = self.away[follower].saturating_sub(1),
            Event::Acknowledge { key, place } => self.acknowledge(key, place),
        }
    }

    /// Lets the rest of the load pass.
    pub(crate) fn finish(mut self) -> Tally {
        self.pass(Micros::MAX);
        Tally { in_the_end: self.by_copies, ..self.tally }
    }

    /// What the leader's death would cost now.
    pub(crate) fn losses(&self) -> Losses {
        let able = (0..self.held.len()).filter(|follower| self.away[*follower] == 0);
        let Some(best) = able.clone().map(|follower| self.newest[follower].lower).max() else {
            let all = Bounds::exactly(self.acknowledged as f64);
            return Losses { most_advanced: all, random: all };
        };
        let (count, lacking) = (able.clone().count(), able.clone().map(|follower| self.lacking[follower]));
        let sum = Bounds::<u64> {
            lower: lacking.clone().map(|of| of.lower).sum(),
            upper: lacking.clone().map(|of| of.upper).sum(),
        };
        let most_advanced = if !self.is_log {
            let is_certain = able.clone().all(|follower| self.newest[follower].exact().is_some());
            let candidates = able.filter(|follower| self.newest[*follower].upper >= best);
            let lacking = candidates.take(if is_certain { 1 } else { count }).map(|follower| self.lacking[follower]);
            lacking.reduce(|a, b| Bounds { lower: a.lower.min(b.lower), upper: a.upper.max(b.upper) })
        } else if count == self.held.len() {
            // The most advanced follower of a log lacks what all of them lack.
            self.by_copies.first().copied()
        } else {
            lacking.reduce(|a, b| Bounds { lower: a.lower.min(b.lower), upper: a.upper.min(b.upper) })
        };
        Losses {
            most_advanced: most_advanced.unwrap_or_default().map(|writes| writes as f64),
            random: sum.map(|writes| writes as f64 / count as f64),
        }
    }

    /// Key, place and number of copies of each acknowledged write that may be on no follower now.
    pub(crate) fn unprotected(&self) -> impl Iterator<Item = (usize, usize, Bounds<usize>)> {
        let of_key = self.writes.iter().enumerate();
        let writes = of_key.flat_map(|(key, of_key)| of_key.iter().enumerate().map(move |(place, w)| (key, place, w)));
        let lost = writes.filter(|(_, _, write)| write.is_acknowledged && write.copies.lower == 0);
        lost.map(|(key, place, write)| (key, place, write.copies))
    }

    /// How many followers hold a write of a key, or a newer one, now.
    #[cfg(test)]
    pub(crate) fn copies_of(&self, key: usize, place: usize) -> Bounds<usize> {
        self.writes[key][place].copies
    }

    /// Followers, by index, that can be asked now.
    pub(crate) fn survivors(&self) -> impl Iterator<Item = NodeId> {
        (0..).zip(&self.away).filter(|(_, away)| **away == 0).map(|(index, _)| NodeId::Follower(index))
    }

    fn pass(&mut self, to_us: Micros) {
        let from_us = self.now_us;
        self.now_us = from_us.max(to_us);
        if to_us <= from_us || from_us > self.load_us {
            return;
        }
        let lasted_us = (to_us.min(self.load_us) - from_us).get() as f64;
        for (course, now) in self.tally.by_copies.iter_mut().zip(&self.by_copies) {
            course.add(now.map(|writes| writes as f64), from_us, lasted_us);
        }
        let losses = self.losses();
        self.tally.most_advanced.add(losses.most_advanced, from_us, lasted_us);
        self.tally.random.add(losses.random, from_us, lasted_us);
    }

    /// Notes that a follower has received a write, or may have.
    fn receive(&mut self, follower: usize, key: usize, place: usize, is_certain: bool) {
        let number = self.writes[key][place].overall as usize + 1;
        let newest = &mut self.newest[follower];
        newest.upper = newest.upper.max(number);
        if is_certain {
            newest.lower = newest.lower.max(number);
        }
    }

    /// What was shown is held, or what may have taken its place since the question.
    fn show(&mut self, at_us: Micros, follower: usize, key: usize, places: [usize; 2]) {
        let [least, most] = places;
        if least == most {
            if let Some(place) = most.checked_sub(1) {
                self.receive(follower, key, place, true);
                self.replace(key, self.held[follower][key].shown, place);
            }
            self.held[follower][key].shown = most;
        }
        let candidates = &mut self.held[follower][key].candidates;
        candidates.retain(|(_, latest_us)| *latest_us > at_us);
        candidates.extend(places.map(|place| (place, at_us)));
        self.settle(follower, key);
    }

    /// Notes that a write replaced what a follower had held, counted from 1, if that was a newer one.
    fn replace(&mut self, key: usize, held: usize, place: usize) {
        if held <= place + 1 {
            return;
        }
        let replaced = &mut self.writes[key][held - 1];
        if replaced.will_be_acknowledged {
            self.tally.overwritten_copies += 1;
            self.tally.overwritten_writes += u64::from(!replaced.is_overwritten);
            replaced.is_overwritten = true;
        }
    }

    /// A follower may have lost everything, or has by `emptied_us`.
    fn empty(&mut self, follower: usize, emptied_us: Option<Micros>) {
        for key in 0..self.writes.len() {
            let held = &mut self.held[follower][key];
            if emptied_us.is_some() {
                held.candidates.clear();
            }
            // What comes after a death replaces nothing.
            held.shown = 0;
            held.candidates.push((0, emptied_us.unwrap_or(Micros::MAX)));
            self.settle(follower, key);
        }
        self.newest[follower].lower = 0;
        if emptied_us.is_some() {
            self.newest[follower].upper = 0;
        }
    }

    /// Brings every count up to date with a follower's candidates for a key.
    fn settle(&mut self, follower: usize, key: usize) {
        let held = &mut self.held[follower][key];
        let (least, most) = (held.least, held.most);
        let places = || held.candidates.iter().map(|(place, _)| *place);
        (held.least, held.most) = (places().min().unwrap_or(0), places().max().unwrap_or(0));
        let now = (held.least, held.most);
        self.recount(follower, key, (least, now.0), true);
        self.recount(follower, key, (most, now.1), false);
    }

    /// Counts what a follower holds now, or holds no more, since its write of a key has another place: what is certain, or what
    /// is possible.
    fn recount(&mut self, follower: usize, key: usize, (before, after): (usize, usize), is_certain: bool) {
        let has_gained = after > before;
        for place in before.min(after)..before.max(after) {
            let write = &mut self.writes[key][place];
            let (old, is_acknowledged) = (write.copies, write.is_acknowledged);
            let count = if is_certain { &mut write.copies.lower } else { &mut write.copies.upper };
            *count = if has_gained { *count + 1 } else { count.saturating_sub(1) };
            let new = write.copies;
            if is_acknowledged {
                self.count(old, false);
                self.count(new, true);
                // What it certainly holds it cannot lack.
                let Bounds { lower, upper } = &mut self.lacking[follower];
                let lacking = if is_certain { upper } else { lower };
                *lacking = if has_gained { lacking.saturating_sub(1) } else { *lacking + 1 };
            }
        }
    }

    /// Adds a write to the count of writes with this number of copies, or takes it out.
    fn count(&mut self, copies: Bounds<usize>, is_added: bool) {
        let step = |count: &mut u64| *count = if is_added { *count + 1 } else { count.saturating_sub(1) };
        // Between two changes of one copy the ends may be the wrong way round.
        let (least, most) = (copies.lower.min(copies.upper), copies.lower.max(copies.upper));
        self.by_copies.iter_mut().take(most + 1).skip(least).for_each(|of| step(&mut of.upper));
        if let Some(of) = self.by_copies.get_mut(least).filter(|_| least == most) {
            step(&mut of.lower);
        }
    }

    fn acknowledge(&mut self, key: usize, place: usize) {
        self.writes[key][place].is_acknowledged = true;
        self.acknowledged += 1;
        let copies = self.writes[key][place].copies;
        self.count(copies, true);
        let mut at_ack = AtAck { held: copies, asked: 0, asked_held: Bounds::default() };
        for follower in 0..self.held.len() {
            let held = &self.held[follower][key];
            let has = Bounds { lower: held.least > place, upper: held.most > place };
            let lacking = &mut self.lacking[follower];
            lacking.upper += u64::from(!has.lower);
            lacking.lower += u64::from(!has.upper);
            if self.away[follower] == 0 {
                at_ack.asked += 1;
                at_ack.asked_held.lower += usize::from(has.lower);
                at_ack.asked_held.upper += usize::from(has.upper);
            }
        }
        self.tally.at_ack.push(at_ack);
    }
}
