//! Replays arrivals, crashes and acknowledgements to count the copies of each write over time.
//!
//! A follower stores one write per key. When the evidence is incomplete, there are several candidates for that write,
//! so every count has a lower and an upper bound.

use super::events::{AtAck, CountOverTime, Event, Losses, Tally};
use crate::statistics::bounds::Bounds;
use labctl_core::model::{Micros, NodeId};

/// The candidates for one key on one follower. Each is a one-based write position (0 for no value) and the latest time
/// at which it can have been applied.
#[derive(Debug, Clone, Default)]
struct StoredWrite {
    least: usize,
    most: usize,
    /// The position that was last observed.
    shown: usize,
    candidates: Vec<(usize, Micros)>,
}

#[derive(Debug, Clone, Copy, Default)]
struct Write {
    /// The write's zero-based position among the writes to all keys.
    overall: u32,
    copies: Bounds<usize>,
    /// Whether the write is eventually acknowledged.
    will_be_acknowledged: bool,
    is_acknowledged: bool,
    is_overwritten: bool,
}

/// The state of a replay in progress.
pub(crate) struct Replay {
    is_by_version: bool,
    /// Whether followers apply a single log in order.
    is_log: bool,
    load_us: Micros,
    now_us: Micros,
    /// Indexed by key and position.
    writes: Vec<Vec<Write>>,
    /// The write that each follower currently has, indexed by follower and key.
    stored: Vec<Vec<StoredWrite>>,
    /// For each follower, bounds on the one-based global position of the newest write received.
    newest: Vec<Bounds<usize>>,
    /// For each follower, the number of active faults that make it unreachable.
    outages: Vec<u32>,
    /// For each follower, the number of acknowledged writes that it lacks.
    lacking: Vec<Bounds<u64>>,
    /// How many writes have been acknowledged.
    pub(crate) acknowledged: u64,
    by_copies: Vec<Bounds<u64>>,
    tally: Tally,
}

impl Replay {
    /// `writes` yields each key's writes in order, as (global position, whether the write is eventually acknowledged).
    pub(crate) fn new(
        followers: usize,
        writes: impl ExactSizeIterator<Item: IntoIterator<Item = (usize, bool)>>,
        is_by_version: bool,
        load_us: Micros,
    ) -> Self {
        let nothing = StoredWrite { candidates: vec![(0, Micros::MIN)], ..StoredWrite::default() };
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
            stored: vec![vec![nothing; writes.len()]; followers],
            newest: vec![Bounds::default(); followers],
            outages: vec![0; followers],
            lacking: vec![Bounds::default(); followers],
            acknowledged: 0,
            by_copies: vec![Bounds::default(); followers + 1],
            tally: Tally { by_copies: vec![CountOverTime::default(); followers + 1], ..Tally::default() },
            writes: writes.map(|key_writes| key_writes.into_iter().map(write).collect()).collect(),
        }
    }

    /// Sets whether followers apply a single log in order.
    pub(crate) fn with_ordered_log(self, is_log: bool) -> Self {
        Self { is_log, ..self }
    }

    pub(crate) fn apply(&mut self, at_us: Micros, event: Event) {
        self.advance_to(at_us);
        match event {
            Event::Arrive { follower, key, place } => {
                let StoredWrite { least, most, .. } = self.stored[follower][key];
                if least == most {
                    self.replace(key, most, place);
                }
                self.receive(follower, key, place, true);
                let candidates = &mut self.stored[follower][key].candidates;
                candidates.retain(|(_, latest_us)| *latest_us > at_us);
                candidates.push((place + 1, at_us));
                self.update_counts(follower, key);
            }
            Event::MayArrive { follower, key, place, latest_us } => {
                self.receive(follower, key, place, false);
                let stored = &mut self.stored[follower][key];
                if !self.is_by_version || place + 1 > stored.least {
                    stored.candidates.push((place + 1, latest_us));
                    self.update_counts(follower, key);
                }
            }
            Event::MustHaveArrived { follower, key, place, earliest_us } => {
                self.receive(follower, key, place, true);
                let candidates = &mut self.stored[follower][key].candidates;
                if self.is_by_version {
                    candidates.retain(|(stored, _)| *stored > place);
                } else {
                    candidates.retain(|(stored, latest_us)| *stored == place + 1 || *latest_us > earliest_us);
                }
                if candidates.is_empty() {
                    candidates.push((place + 1, at_us));
                }
                self.update_counts(follower, key);
            }
            Event::Shown { follower, key, least, most } => self.show(at_us, follower, key, [least, most]),
            Event::MayEmpty { follower } => self.empty(follower, None),
            Event::Emptied { follower } | Event::Started { follower } => self.empty(follower, Some(at_us)),
            Event::Leave { follower } => self.outages[follower] += 1,
            Event::Return { follower } => self.outages[follower] = self.outages[follower].saturating_sub(1),
            Event::Acknowledge { key, place } => self.acknowledge(key, place),
        }
    }

    /// Advances to the end of the workload and returns the results.
    pub(crate) fn finish(mut self) -> Tally {
        self.advance_to(Micros::MAX);
        Tally { in_the_end: self.by_copies, ..self.tally }
    }

    /// The writes that an immediate failover would lose.
    pub(crate) fn losses(&self) -> Losses {
        let reachable = (0..self.stored.len()).filter(|follower| self.outages[*follower] == 0);
        let Some(best) = reachable.clone().map(|follower| self.newest[follower].lower).max() else {
            let all = Bounds::exactly(self.acknowledged as f64);
            return Losses { most_advanced: all, random: all };
        };
        let (count, lacking) = (reachable.clone().count(), reachable.clone().map(|follower| self.lacking[follower]));
        let sum: Bounds<u64> = lacking.clone().sum();
        let most_advanced = if !self.is_log {
            let is_certain = reachable.clone().all(|follower| self.newest[follower].exact().is_some());
            let candidates = reachable.filter(|follower| self.newest[*follower].upper >= best);
            let lacking = candidates.take(if is_certain { 1 } else { count }).map(|follower| self.lacking[follower]);
            lacking.reduce(|a, b| Bounds { lower: a.lower.min(b.lower), upper: a.upper.max(b.upper) })
        } else if count == self.stored.len() {
            // The follower with the longest log lacks only the writes that every follower lacks.
            self.by_copies.first().copied()
        } else {
            lacking.reduce(|a, b| Bounds { lower: a.lower.min(b.lower), upper: a.upper.min(b.upper) })
        };
        Losses {
            most_advanced: most_advanced.unwrap_or_default().map(|writes| writes as f64),
            random: sum.map(|writes| writes as f64 / count as f64),
        }
    }

    /// The key, position and copy count of each acknowledged write that may currently be on no follower.
    pub(crate) fn unprotected(&self) -> impl Iterator<Item = (usize, usize, Bounds<usize>)> {
        let key_writes = self.writes.iter().enumerate();
        let writes = key_writes
            .flat_map(|(key, key_writes)| key_writes.iter().enumerate().map(move |(place, w)| (key, place, w)));
        let lost = writes.filter(|(_, _, write)| write.is_acknowledged && write.copies.lower == 0);
        lost.map(|(key, place, write)| (key, place, write.copies))
    }

    /// The number of followers that currently have this write or a newer write to the same key.
    #[cfg(test)]
    pub(crate) fn copies_of(&self, key: usize, place: usize) -> Bounds<usize> {
        self.writes[key][place].copies
    }

    /// The followers that are currently reachable.
    pub(crate) fn survivors(&self) -> impl Iterator<Item = NodeId> {
        (0..).zip(&self.outages).filter(|(_, outages)| **outages == 0).map(|(index, _)| NodeId::Follower(index))
    }

    fn advance_to(&mut self, to_us: Micros) {
        let from_us = self.now_us;
        self.now_us = from_us.max(to_us);
        if to_us <= from_us || from_us > self.load_us {
            return;
        }
        self.record(from_us, (to_us.min(self.load_us) - from_us).get() as f64);
    }

    /// Adds the current counts to the tally, weighted by the time for which they lasted.
    fn record(&mut self, from_us: Micros, lasted_us: f64) {
        for (history, now) in self.tally.by_copies.iter_mut().zip(&self.by_copies) {
            history.add(now.map(|writes| writes as f64), from_us, lasted_us);
        }
        let losses = self.losses();
        self.tally.most_advanced.add(losses.most_advanced, from_us, lasted_us);
        self.tally.random.add(losses.random, from_us, lasted_us);
    }

    /// Records a certain or possible arrival.
    fn receive(&mut self, follower: usize, key: usize, place: usize, is_certain: bool) {
        let number = self.writes[key][place].overall as usize + 1;
        let newest = &mut self.newest[follower];
        newest.upper = newest.upper.max(number);
        if is_certain {
            newest.lower = newest.lower.max(number);
        }
    }

    /// Narrows the candidates to the observed value and any write that may have replaced it since the poll.
    fn show(&mut self, at_us: Micros, follower: usize, key: usize, places: [usize; 2]) {
        let [least, most] = places;
        if least == most {
            if let Some(place) = most.checked_sub(1) {
                self.receive(follower, key, place, true);
                self.replace(key, self.stored[follower][key].shown, place);
            }
            self.stored[follower][key].shown = most;
        }
        let candidates = &mut self.stored[follower][key].candidates;
        candidates.retain(|(_, latest_us)| *latest_us > at_us);
        candidates.extend(places.map(|place| (place, at_us)));
        self.update_counts(follower, key);
    }

    /// Counts an overwrite if the write at `place` is older than the stored write at one-based position `stored`.
    fn replace(&mut self, key: usize, stored: usize, place: usize) {
        if stored <= place + 1 {
            return;
        }
        let replaced = &mut self.writes[key][stored - 1];
        if replaced.will_be_acknowledged {
            self.tally.overwritten_copies += 1;
            self.tally.overwritten_writes += u64::from(!replaced.is_overwritten);
            replaced.is_overwritten = true;
        }
    }

    /// Erases a follower's store: certainly if `emptied_us` is set, and otherwise only possibly.
    fn empty(&mut self, follower: usize, emptied_us: Option<Micros>) {
        for key in 0..self.writes.len() {
            let stored = &mut self.stored[follower][key];
            if emptied_us.is_some() {
                stored.candidates.clear();
            }
            // The first arrival after a crash is not an overwrite.
            stored.shown = 0;
            stored.candidates.push((0, emptied_us.unwrap_or(Micros::MAX)));
            self.update_counts(follower, key);
        }
        self.newest[follower].lower = 0;
        if emptied_us.is_some() {
            self.newest[follower].upper = 0;
        }
    }

    /// Updates all counts after a follower's candidates for a key have changed.
    fn update_counts(&mut self, follower: usize, key: usize) {
        let stored = &mut self.stored[follower][key];
        let (least, most) = (stored.least, stored.most);
        let places = || stored.candidates.iter().map(|(place, _)| *place);
        (stored.least, stored.most) = (places().min().unwrap_or(0), places().max().unwrap_or(0));
        let now = (stored.least, stored.most);
        self.recount(follower, key, (least, now.0), true);
        self.recount(follower, key, (most, now.1), false);
    }

    /// Updates copy counts when a stored position moves from `before` to `after`. `is_certain` selects the lower bound
    /// rather than the upper.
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
                // The lower bound on stored writes determines the upper bound on missing writes.
                let Bounds { lower, upper } = &mut self.lacking[follower];
                let lacking = if is_certain { upper } else { lower };
                *lacking = if has_gained { lacking.saturating_sub(1) } else { *lacking + 1 };
            }
        }
    }

    /// Adds a write to, or removes it from, the histogram of copy counts.
    fn count(&mut self, copies: Bounds<usize>, is_added: bool) {
        let step = |count: &mut u64| *count = if is_added { *count + 1 } else { count.saturating_sub(1) };
        // The bounds are updated one at a time, so they may be temporarily reversed.
        let (least, most) = (copies.lower.min(copies.upper), copies.lower.max(copies.upper));
        self.by_copies.iter_mut().take(most + 1).skip(least).for_each(|bounds| step(&mut bounds.upper));
        if let Some(bounds) = self.by_copies.get_mut(least).filter(|_| least == most) {
            step(&mut bounds.lower);
        }
    }

    fn acknowledge(&mut self, key: usize, place: usize) {
        self.writes[key][place].is_acknowledged = true;
        self.acknowledged += 1;
        let copies = self.writes[key][place].copies;
        self.count(copies, true);
        let mut at_ack = AtAck { held: copies, asked: 0, asked_held: Bounds::default() };
        for follower in 0..self.stored.len() {
            let stored = &self.stored[follower][key];
            let has = Bounds { lower: stored.least > place, upper: stored.most > place };
            let lacking = &mut self.lacking[follower];
            lacking.upper += u64::from(!has.lower);
            lacking.lower += u64::from(!has.upper);
            if self.outages[follower] == 0 {
                at_ack.asked += 1;
                at_ack.asked_held.lower += usize::from(has.lower);
                at_ack.asked_held.upper += usize::from(has.upper);
            }
        }
        self.tally.at_ack.push(at_ack);
        // A workload that took no virtual time has no instants to average over, so each acknowledgement counts as one.
        if self.load_us == Micros::ZERO {
            self.record(Micros::ZERO, 1.0);
        }
    }
}
