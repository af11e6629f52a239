//! Counts the acknowledged writes that a leader failure would lose at each instant of a trial.

use labctl_core::model::{Micros, ReplicationOrder};

use crate::{Model, Scratch};

/// The time-weighted mean and the maximum of a number of lost writes during the workload.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct Loss {
    pub mean: f64,
    pub max: f64,
}

/// An arrival at a follower, or an acknowledgement if there is no follower.
struct Event {
    at_us: Micros,
    write: usize,
    follower: Option<usize>,
}

/// The followers' stores as a trial is replayed. A follower *has* a write if it stores that write or a newer one to the
/// same key.
struct Stores<'a> {
    model: &'a Model,
    /// The previous write to the same key.
    previous: Vec<Option<usize>>,
    /// The stored write, indexed by follower and key.
    stored: Vec<Option<usize>>,
    /// The newest write that each follower has received.
    newest: Vec<Option<usize>>,
    /// The number of followers that have each write.
    copies: Vec<usize>,
    is_acknowledged: Vec<bool>,
    /// The number of acknowledged writes that each follower lacks, and that all of them lack.
    lacking: Vec<u64>,
    unprotected: u64,
}

/// Integrates the losses over time.
#[derive(Default)]
struct Integrals {
    areas: [f64; 3],
    maxima: [f64; 3],
    duration: f64,
}

impl Model {
    /// The losses in the most recent trial, whose workload ended at `load_us`: if the most up-to-date follower is
    /// promoted, if a random follower is promoted, and if the data of all followers is merged.
    pub fn losses(&self, scratch: &Scratch, load_us: Micros) -> [Loss; 3] {
        let (mut stores, mut integrals) = (Stores::new(self), Integrals::default());
        let mut now_us = Micros::ZERO;
        for Event { at_us, write, follower } in events(scratch, load_us) {
            if at_us > now_us {
                integrals.add(stores.losses(), (at_us - now_us).get() as f64);
                now_us = at_us;
            }
            match follower {
                Some(follower) => stores.receive(follower, write),
                None => stores.acknowledge(write),
            }
            // A workload that took no time has no instants to average over, so each acknowledgement counts as one.
            if follower.is_none() && load_us == Micros::ZERO {
                integrals.add(stores.losses(), 1.0);
            }
        }
        integrals.add(stores.losses(), (load_us - now_us).get() as f64);
        integrals.finish()
    }
}

/// The events of the workload in chronological order. Arrivals precede simultaneous acknowledgements.
fn events(scratch: &Scratch, load_us: Micros) -> Vec<Event> {
    let mut events = Vec::new();
    for (write, times) in scratch.writes().enumerate() {
        events.extend(times.arrivals().map(|(follower, at_us)| Event { at_us, write, follower: Some(follower) }));
        events.extend(times.acknowledged_us.map(|at_us| Event { at_us, write, follower: None }));
    }
    events.retain(|event| event.at_us <= load_us);
    events.sort_unstable_by_key(|event| (event.at_us, event.follower.is_none(), event.write));
    events
}

impl<'a> Stores<'a> {
    fn new(model: &'a Model) -> Self {
        let mut last = vec![None; model.keys()];
        Self {
            model,
            previous: model.write_keys.iter().enumerate().map(|(write, key)| last[*key].replace(write)).collect(),
            stored: vec![None; model.pairs()],
            newest: vec![None; model.followers],
            copies: vec![0; model.writes],
            is_acknowledged: vec![false; model.writes],
            lacking: vec![0; model.followers],
            unprotected: 0,
        }
    }

    fn slot(&self, follower: usize, write: usize) -> usize {
        follower * self.model.keys() + self.model.write_keys[write]
    }

    fn receive(&mut self, follower: usize, write: usize) {
        self.newest[follower] = self.newest[follower].max(Some(write));
        let slot = self.slot(follower, write);
        let (before, after) = (self.stored[slot], Some(write));
        if after < before && self.model.order == ReplicationOrder::Version {
            return;
        }
        self.stored[slot] = after;
        // The follower gains or loses every write to this key between the two.
        let mut changed = before.max(after);
        while let Some(write) = changed.filter(|_| changed > before.min(after)) {
            self.count(follower, write, after > before);
            changed = self.previous[write];
        }
    }

    fn count(&mut self, follower: usize, write: usize, is_gained: bool) {
        let acknowledged = u64::from(self.is_acknowledged[write]);
        if is_gained {
            self.unprotected -= if self.copies[write] == 0 { acknowledged } else { 0 };
            self.copies[write] += 1;
            self.lacking[follower] -= acknowledged;
        } else {
            self.copies[write] -= 1;
            self.unprotected += if self.copies[write] == 0 { acknowledged } else { 0 };
            self.lacking[follower] += acknowledged;
        }
    }

    fn acknowledge(&mut self, write: usize) {
        self.is_acknowledged[write] = true;
        self.unprotected += u64::from(self.copies[write] == 0);
        for follower in 0..self.model.followers {
            self.lacking[follower] += u64::from(self.stored[self.slot(follower, write)] < Some(write));
        }
    }

    /// The current losses. Of several equally up-to-date followers, the first is promoted.
    fn losses(&self) -> [f64; 3] {
        let promoted = (0..self.newest.len()).rev().max_by_key(|follower| self.newest[*follower]).unwrap_or(0);
        let random = self.lacking.iter().sum::<u64>() as f64 / self.lacking.len() as f64;
        [self.lacking[promoted] as f64, random, self.unprotected as f64]
    }
}

impl Integrals {
    fn add(&mut self, losses: [f64; 3], duration: f64) {
        self.duration += duration;
        for (index, lost) in losses.into_iter().enumerate() {
            self.areas[index] += lost * duration;
            self.maxima[index] = self.maxima[index].max(lost);
        }
    }

    fn finish(self) -> [Loss; 3] {
        let divisor = if self.duration > 0.0 { self.duration } else { 1.0 };
        [0, 1, 2].map(|index| Loss { mean: self.areas[index] / divisor, max: self.maxima[index] })
    }
}
