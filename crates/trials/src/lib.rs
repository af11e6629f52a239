//! Simulates the arrival times and final follower states of one run.
//!
//! Every prediction in a report repeats this model thousands of times. It is a separate crate so that the quick build
//! can optimize it without optimizing the rest of the analysis. [`Holdings`] also replays the simulated runs of a sweep,
//! and [`Bootstrap`] resamples latencies as often for a comparison.
//!
//! This crate is internal to labctl, and its interface may change in any release.

mod bootstrap;
mod holdings;
mod loss;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap};
use std::time::Duration;

use rand::rngs::ChaCha8Rng;
use rand::{Rng, RngExt};

use labctl_core::config::{Coherence, Experiment, Pacing};
use labctl_core::model::{
    Distribution, LinkDelays, LinkOrder, Micros, OrderedLink, Quorum, ReplicationOrder, TimeSpan,
};

pub use self::bootstrap::{Bootstrap, FIGURES};
pub use self::holdings::Holdings;
pub use self::loss::Loss;

/// An arrival that never happens.
const LOST: Micros = Micros::MAX;

/// The model of an experiment at one quorum. Each trial starts at time zero.
pub struct Model {
    writes: usize,
    concurrency: usize,
    /// The scheduled start of each write. Empty for a closed loop.
    intended_us: Vec<Micros>,
    /// The key index of each write. Keys are numbered in the order in which they are first written.
    pub write_keys: Vec<usize>,
    /// The last write to each key.
    last_write: Vec<usize>,
    followers: usize,
    quorum: usize,
    pacing: Pacing,
    order: ReplicationOrder,
    links: Links,
    replication_timeout_us: TimeSpan,
    request_timeout_us: TimeSpan,
}

/// The links, by follower.
enum Links {
    /// Each message has an independent delay.
    Independent(Vec<DrawnLink>),
    /// Messages stay in order. The delays are redrawn for each trial.
    Ordered(Vec<LinkDelays>, Option<Duration>),
}

/// Buffers that all trials share.
pub struct Scratch {
    followers: usize,
    /// Arrival times, indexed by write, then follower.
    arrivals: Vec<Micros>,
    /// The start time of each write.
    started_us: Vec<Micros>,
    /// The acknowledgement time of each write, if it succeeded.
    acknowledged_us: Vec<Option<Micros>>,
    /// The round-trip delays of the current write.
    delays: Vec<TimeSpan>,
    running: BinaryHeap<Reverse<Micros>>,
    /// The ordered links of the current trial.
    ordered: Vec<OrderedLink>,
    /// The arrival time and index of the stored write, indexed by follower and key.
    settled: Vec<Option<(Micros, usize)>>,
    at_last_ack: Vec<Option<(Micros, usize)>>,
}

/// A write from the most recent trial.
pub struct SimulatedWrite<'a> {
    pub started_us: Micros,
    /// The acknowledgement time, or `None` if the write was not acknowledged.
    pub acknowledged_us: Option<Micros>,
    /// The arrival time at each follower, or [`Micros::MAX`] if the write is lost.
    pub arrivals_us: &'a [Micros],
}

impl SimulatedWrite<'_> {
    /// The follower index and time of each arrival.
    pub fn arrivals(&self) -> impl Iterator<Item = (usize, Micros)> {
        self.arrivals_us.iter().copied().enumerate().filter(|(_, at_us)| *at_us != LOST)
    }
}

impl Scratch {
    /// The writes of the most recent trial.
    pub fn writes(&self) -> impl Iterator<Item = SimulatedWrite<'_>> {
        let times = self.started_us.iter().zip(&self.acknowledged_us);
        times.zip(self.arrivals.chunks_exact(self.followers)).map(|((started_us, acknowledged_us), arrivals_us)| {
            SimulatedWrite { started_us: *started_us, acknowledged_us: *acknowledged_us, arrivals_us }
        })
    }
}

/// The results of one simulated run.
#[derive(Default)]
pub struct Trial {
    pub diverged: u64,
    pub behind_at_last_ack: u64,
    pub load_us: Micros,
    acked: u64,
    latency_sum_us: TimeSpan,
}

impl Trial {
    pub fn mean_latency_ms(&self) -> Option<f64> {
        (self.acked > 0).then(|| self.latency_sum_us.get() as f64 / self.acked as f64 / 1000.0)
    }
}

impl Model {
    pub fn new(experiment: &Experiment, quorum: Quorum) -> Self {
        let Experiment { network, workload, followers, seed, .. } = experiment;
        let (write_keys, last_write) = number_keys(&workload.key_numbers(*seed));
        let links = network.links(followers.get());
        Self {
            writes: workload.writes.get() as usize,
            concurrency: workload.concurrency.get() as usize,
            intended_us: workload.intended_starts(*seed).unwrap_or_default(),
            write_keys,
            last_write,
            followers: followers.get() as usize,
            quorum: quorum.get() as usize,
            pacing: workload.pacing,
            order: network.order,
            links: match experiment.link_order() {
                LinkOrder::Independent => Links::Independent(links.into_iter().map(DrawnLink::new).collect()),
                LinkOrder::Ordered => Links::Ordered(links, network.coherence_ms.map(Coherence::duration)),
            },
            replication_timeout_us: experiment.replication_timeout().span(),
            request_timeout_us: experiment.request_timeout().span(),
        }
    }

    /// How many keys are written.
    pub const fn keys(&self) -> usize {
        self.last_write.len()
    }

    /// The number of follower-key pairs, counting only keys that are written.
    pub const fn pairs(&self) -> usize {
        self.keys() * self.followers
    }

    pub fn scratch(&self) -> Scratch {
        Scratch {
            followers: self.followers,
            arrivals: vec![LOST; self.writes * self.followers],
            started_us: vec![Micros::ZERO; self.writes],
            acknowledged_us: vec![None; self.writes],
            delays: Vec::with_capacity(self.followers),
            running: BinaryHeap::with_capacity(self.concurrency),
            ordered: Vec::new(),
            settled: vec![None; self.pairs()],
            at_last_ack: vec![None; self.pairs()],
        }
    }

    /// Changes the number of writes. The resulting model supports only [`Self::load`], because the keys are not
    /// updated.
    pub fn with_writes(self, writes: usize) -> Self {
        Self { writes, pacing: Pacing::Window, intended_us: Vec::new(), ..self }
    }

    /// Clears the in-flight writes and redraws the delays of ordered links.
    fn reset(&self, scratch: &mut Scratch, rng: &mut ChaCha8Rng) {
        scratch.running.clear();
        if let Links::Ordered(links, coherence) = &self.links {
            let seed = rng.next_u64();
            let link = |(follower, delays)| OrderedLink::new(delays, follower, seed, *coherence);
            scratch.ordered = (0..).zip(links).map(link).collect();
        }
    }

    /// Simulates the workload and then compares the stores.
    pub fn run(&self, scratch: &mut Scratch, rng: &mut ChaCha8Rng) -> Trial {
        let mut trial = self.load(scratch, rng);
        self.inspect(&mut trial, scratch);
        trial
    }

    /// Simulates only the timing of the workload.
    pub fn load(&self, scratch: &mut Scratch, rng: &mut ChaCha8Rng) -> Trial {
        let mut trial = Trial::default();
        self.reset(scratch, rng);
        let mut batch_start_us = Micros::ZERO;
        for write in 0..self.writes {
            let start_us = match self.pacing {
                Pacing::Open => self.intended_us.get(write).copied().unwrap_or_default(),
                Pacing::Window if write < self.concurrency => Micros::ZERO,
                Pacing::Window => scratch.running.pop().map_or(Micros::ZERO, |Reverse(end_us)| end_us),
                Pacing::Batch => {
                    if write % self.concurrency == 0 {
                        batch_start_us = trial.load_us;
                    }
                    batch_start_us
                }
            };
            let sent_us = if self.pacing == Pacing::Open { self.sent_us(start_us, scratch) } else { start_us };
            let (latency_us, is_acked) = self.replicate(write, sent_us, scratch, rng);
            let end_us = sent_us + latency_us;
            (scratch.started_us[write], scratch.acknowledged_us[write]) = (start_us, is_acked.then_some(end_us));
            if self.pacing != Pacing::Batch {
                scratch.running.push(Reverse(end_us));
            }
            trial.load_us = trial.load_us.max(end_us);
            if is_acked {
                trial.acked += 1;
                trial.latency_sum_us += end_us.since(start_us);
            }
        }
        trial
    }

    /// The actual send time of an open-loop write, which waits until fewer than `concurrency` writes are in flight.
    fn sent_us(&self, start_us: Micros, scratch: &mut Scratch) -> Micros {
        let mut sent_us = start_us;
        while let Some(Reverse(end_us)) = scratch.running.peek().copied()
            && (end_us <= sent_us || scratch.running.len() >= self.concurrency)
        {
            scratch.running.pop();
            sent_us = sent_us.max(end_us);
        }
        sent_us
    }

    /// Simulates one write's arrivals. Returns its latency since `entry_us` and whether it reached the quorum.
    fn replicate(
        &self,
        write: usize,
        entry_us: Micros,
        scratch: &mut Scratch,
        rng: &mut ChaCha8Rng,
    ) -> (TimeSpan, bool) {
        scratch.delays.clear();
        let slots = scratch.arrivals.iter_mut().skip(write * self.followers).take(self.followers);
        for (follower, arrival) in slots.enumerate() {
            let (arrival_us, round_trip_us) = match &self.links {
                Links::Independent(links) => {
                    let (arrival_us, round_trip_us) = links[follower].draw_us(rng);
                    let is_lost = arrival_us >= self.replication_timeout_us;
                    (if is_lost { LOST } else { entry_us + arrival_us }, round_trip_us)
                }
                Links::Ordered(..) => self.pass(&mut scratch.ordered[follower], entry_us),
            };
            *arrival = arrival_us;
            scratch.delays.push(round_trip_us);
        }
        scratch.delays.sort_unstable();
        let quorum_us = match self.quorum.checked_sub(1) {
            None => Some(TimeSpan::ZERO),
            Some(index) => scratch.delays.get(index).copied(),
        };
        let limit_us = self.replication_timeout_us.min(self.request_timeout_us);
        match quorum_us {
            // If W exceeds N, the write is rejected immediately.
            None => (TimeSpan::ZERO, false),
            Some(us) => (us.min(limit_us), us < limit_us),
        }
    }

    /// The arrival time and round-trip time of a message on an ordered link. A message that times out while queued is
    /// lost.
    fn pass(&self, link: &mut OrderedLink, start_us: Micros) -> (Micros, TimeSpan) {
        let arrival_us = Micros::new(link.write.pass(start_us.get()));
        if arrival_us.since(start_us) >= self.replication_timeout_us {
            return (LOST, TimeSpan::MAX);
        }
        let back_us = link.ack.as_mut().map_or(arrival_us, |ack| Micros::new(ack.pass(arrival_us.get())));
        (arrival_us, back_us.since(start_us))
    }

    /// Counts the follower values that differ from each key's last write, at the last response and in the final state.
    fn inspect(&self, trial: &mut Trial, scratch: &mut Scratch) {
        scratch.settled.fill(None);
        scratch.at_last_ack.fill(None);
        for (write, arrivals) in scratch.arrivals.chunks_exact(self.followers).enumerate() {
            let pairs = arrivals.iter().zip((self.write_keys[write]..).step_by(self.last_write.len()));
            for (&at_us, pair) in pairs.filter(|(at_us, _)| **at_us != LOST) {
                self.apply(&mut scratch.settled[pair], at_us, write);
                if at_us <= trial.load_us {
                    self.apply(&mut scratch.at_last_ack[pair], at_us, write);
                }
            }
        }
        let differing = |held: &[Option<(Micros, usize)>]| {
            let values = held.chunks_exact(self.last_write.len()).flat_map(|held| held.iter().zip(&self.last_write));
            values.filter(|(held, last)| held.is_none_or(|(_, write)| write < **last)).count() as u64
        };
        trial.diverged = differing(&scratch.settled);
        trial.behind_at_last_ack = differing(&scratch.at_last_ack);
    }

    /// Applies a write to a follower's key. Calls must be made in version order.
    fn apply(&self, held: &mut Option<(Micros, usize)>, at_us: Micros, write: usize) {
        let replaces = match (self.order, *held) {
            (ReplicationOrder::Version, _) | (_, None) => true,
            (ReplicationOrder::Arrival, Some((held_since_us, _))) => at_us >= held_since_us,
        };
        if replaces {
            *held = Some((at_us, write));
        }
    }
}

/// Renumbers keys in order of first use. Returns the key of each write and the last write to each key.
fn number_keys(keys: &[u32]) -> (Vec<usize>, Vec<usize>) {
    let mut numbers: BTreeMap<u32, usize> = BTreeMap::new();
    let mut last_write = Vec::new();
    let number = |(write, key): (usize, &u32)| {
        let next = numbers.len();
        let number = *numbers.entry(*key).or_insert(next);
        last_write.resize(numbers.len(), write);
        last_write[number] = write;
        number
    };
    let write_keys = keys.iter().enumerate().map(number).collect();
    (write_keys, last_write)
}

/// A link whose delays are drawn independently for each message.
struct DrawnLink {
    write: Draw,
    ack: Option<Draw>,
}

impl DrawnLink {
    fn new(link: LinkDelays) -> Self {
        Self { write: Draw::new(link.write), ack: link.ack.map(Draw::new) }
    }

    /// Draws the one-way delay and the round-trip time.
    fn draw_us(&self, rng: &mut ChaCha8Rng) -> (TimeSpan, TimeSpan) {
        let write_us = self.write.draw_us(rng);
        (write_us, write_us + self.ack.as_ref().map_or(TimeSpan::ZERO, |ack| ack.draw_us(rng)))
    }
}

/// How a delay is drawn.
enum Draw {
    /// A uniform range in microseconds, which is faster to sample than a general distribution.
    Range(u32, u32),
    Other(Distribution),
}

impl Draw {
    fn new(distribution: Distribution) -> Self {
        match distribution.as_uniform_ms() {
            Some((min_ms, max_ms)) if distribution.extra().is_zero() => Self::Range(micros(min_ms), micros(max_ms)),
            _ => Self::Other(distribution),
        }
    }

    fn draw_us(&self, rng: &mut ChaCha8Rng) -> TimeSpan {
        TimeSpan::from(match self {
            Self::Range(min_us, max_us) => rng.random_range(*min_us..=*max_us),
            Self::Other(distribution) => distribution.pick_us(rng.next_u64()),
        })
    }
}

/// Delays are at most an hour, which fits in 32 bits.
fn micros(ms: f64) -> u32 {
    (ms * 1000.0).round() as u32
}
