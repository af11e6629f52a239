//! Counts the acknowledged writes that a leader failure would lose at each instant of a trial.
//!
//! The loss changes only when a write arrives or is acknowledged. Replaying those events in order therefore gives its exact
//! mean over time, without sampling.

use labctl_core::model::{Micros, ReplicationOrder};

use crate::{Holdings, Model, Scratch};

/// The time-weighted mean and the maximum of a number of lost writes during the workload.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct Loss {
    pub mean: f64,
    pub max: f64,
}

/// An arrival at a follower, or an acknowledgement if there is no follower.
struct TrialEvent {
    at_us: Micros,
    write: usize,
    follower: Option<usize>,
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
        let mut holdings = Holdings::new(&self.write_keys, self.followers);
        // The newest write that each follower has received.
        let mut newest = vec![None; self.followers];
        let mut integrals = Integrals::default();
        let mut now_us = Micros::ZERO;
        for TrialEvent { at_us, write, follower } in events(scratch, load_us) {
            if at_us > now_us {
                integrals.add(current_losses(&holdings, &newest), (at_us - now_us).get() as f64);
                now_us = at_us;
            }
            match follower {
                Some(follower) => {
                    newest[follower] = newest[follower].max(Some(write));
                    if self.order != ReplicationOrder::Version || !holdings.holds(follower, write) {
                        holdings.store(follower, write);
                    }
                }
                None => holdings.acknowledge(write),
            }
            // A workload that took no time has no instants to average over, so each acknowledgement counts as one.
            if follower.is_none() && load_us == Micros::ZERO {
                integrals.add(current_losses(&holdings, &newest), 1.0);
            }
        }
        integrals.add(current_losses(&holdings, &newest), (load_us - now_us).get() as f64);
        integrals.finish()
    }
}

/// The events of the workload in chronological order. Arrivals precede simultaneous acknowledgements.
fn events(scratch: &Scratch, load_us: Micros) -> Vec<TrialEvent> {
    let mut events = Vec::new();
    for (write, times) in scratch.writes().enumerate() {
        events.extend(times.arrivals().map(|(follower, at_us)| TrialEvent { at_us, write, follower: Some(follower) }));
        events.extend(times.acknowledged_us.map(|at_us| TrialEvent { at_us, write, follower: None }));
    }
    events.retain(|event| event.at_us <= load_us);
    events.sort_unstable_by_key(|event| (event.at_us, event.follower.is_none(), event.write));
    events
}

/// Of several equally up-to-date followers, the first is promoted.
fn current_losses(holdings: &Holdings, newest: &[Option<usize>]) -> [f64; 3] {
    let promoted = (0..newest.len()).rev().max_by_key(|follower| newest[*follower]).unwrap_or(0);
    let random = holdings.total_lacking() as f64 / newest.len() as f64;
    [holdings.lacking()[promoted] as f64, random, holdings.unprotected() as f64]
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
