//! Monte Carlo simulation of writes and reads using the WARS model.

use std::collections::BTreeSet;

use rand::Rng;
use rand::rngs::ChaCha8Rng;
use rand::seq::SliceRandom;

use super::figures::Reader;
use super::visibility::Visible;
use crate::statistics::descriptive::Sample;
use crate::statistics::proportion::Probability;
use labctl_core::collections::CollectBTree as _;
use labctl_core::config::Experiment;
use labctl_core::model::{Distribution, LinkDelays, Micros, Quorum, TimeSpan};

/// The largest R for which staleness at the acknowledgement is reported.
pub(super) const MAX_REPLICAS: u32 = 8;

/// A message that never arrives.
const NEVER: Micros = Micros::MAX;

/// A read strategy and a read quorum R.
pub(super) type Kind = (Reader, u32);

/// The WARS model of P. Bailis and others, "Probabilistically Bounded Staleness for Practical
/// Partial Quorums", Proceedings of the VLDB Endowment 5 (2012), 776-787: the write (W) and
/// its acknowledgement (A) on each link, then the read's request (R) and response (S). One
/// write at a time; the leader is not among the N.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Wars {
    /// The write (W) and acknowledgement (A) delays of each follower.
    pub(super) links: Vec<LinkDelays>,
    /// The write quorum.
    pub(super) quorum: u32,
    /// The delays of a read's request (R) and response (S).
    pub(super) path: ReadPath,
    /// The replication timeout. A write that has not arrived by then is lost, and a later acknowledgement does not
    /// count.
    pub(super) replication_limit_us: TimeSpan,
    /// The request timeout, after which a write is not acknowledged.
    pub(super) request_limit_us: TimeSpan,
}

/// The parameters of the staleness analysis at one quorum.
pub(super) struct Setup {
    pub(super) wars: Wars,
    /// N.
    pub(super) followers: u32,
    /// R, ascending.
    pub(super) replicas: Vec<u32>,
    /// The configured times after the acknowledgement at which to report visibility.
    pub(super) at_ms: Vec<f64>,
    pub(super) seed: u64,
    /// The delay bounds, if the closed form applies: all links have the same uniform delay, and acknowledgements and
    /// reads are instantaneous.
    pub(super) uniform_ms: Option<(f64, f64)>,
    /// Whether staleness at t = 0 follows directly from W, because acknowledgements and reads are instantaneous.
    pub(super) is_identity: bool,
}

impl Setup {
    pub(super) fn new(config: &Experiment, quorum: Quorum) -> Self {
        let network = &config.network;
        let wars = Wars {
            links: network.links(config.followers.get()),
            quorum: quorum.get(),
            path: ReadPath {
                request: config.reads.request_delay.clone(),
                response: config.reads.response_delay.clone(),
            },
            replication_limit_us: config.replication_timeout().span(),
            request_limit_us: config.request_timeout().span(),
        };
        // Cap R at the number of followers.
        let followers = config.followers.get();
        let replicas: BTreeSet<u32> = config.reads.replicas.iter().map(|r| r.get().min(followers)).collect_btree();
        let limit_ms = wars.replication_limit_us.min(wars.request_limit_us).as_ms();
        let common = network.common_delay(followers).filter(|_| wars.path.is_instant());
        let uniform_ms = common.and_then(|delay| delay.as_uniform_ms().or(delay.as_constant_ms().map(|ms| (ms, ms))));
        Self {
            replicas: replicas.into_iter().collect(),
            at_ms: config.reads.at_ms.iter().map(|at| at.get()).collect(),
            seed: config.seed,
            uniform_ms: uniform_ms.filter(|(_, end_ms)| *end_ms < limit_ms),
            is_identity: wars.path.is_instant() && network.has_instant_acks(followers),
            wars,
            followers,
        }
    }

    /// Every R that is reported, in ascending order.
    pub(super) fn all_replicas(&self) -> Vec<u32> {
        let few = 1..=self.followers.min(MAX_REPLICAS);
        self.replicas.iter().copied().chain(few).collect_btree::<BTreeSet<u32>>().into_iter().collect()
    }

    /// A trial count that gives useful precision in well under half a second.
    pub(super) fn affordable_trials(&self) -> u32 {
        const DRAWS: u32 = 2_000_000;
        const MAX_TRIALS: u32 = 100_000;
        (DRAWS / (4 * self.followers.max(1))).min(MAX_TRIALS)
    }
}

/// The results of a simulation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Trials {
    /// Latency of each acknowledged write.
    pub(super) writes: Sample,
    pub(super) reads: Vec<ReadTrials>,
}

/// Reads of one kind, one after each acknowledged write.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct ReadTrials {
    pub(super) kind: Kind,
    /// For each read, the earliest start after the acknowledgement at which it would return the write. Sorted.
    waits_us: Vec<TimeSpan>,
    latencies_us: Vec<TimeSpan>,
}

impl Wars {
    /// Simulates `trials` writes. Each acknowledged write is followed by one read per strategy and read quorum.
    pub(super) fn simulate(&self, replicas: &[u32], trials: u32, rng: &mut ChaCha8Rng) -> Trials {
        let kinds = self.path.kinds(replicas);
        let trial = |kind: &Kind| ReadTrials { kind: *kind, waits_us: Vec::new(), latencies_us: Vec::new() };
        let mut reads: Vec<ReadTrials> = kinds.iter().map(trial).collect();
        let mut latencies_us: Vec<TimeSpan> = Vec::with_capacity(trials as usize);
        let mut reading = DrawnRead::new(&self.path, self.links.len());
        for _ in 0..trials {
            reading.draw(rng);
            let Some((latency_us, leads_us)) = self.write(rng) else { continue };
            latencies_us.push(latency_us);
            reading.waits(&kinds, &leads_us, |kind, wait_us, latency_us| {
                reads[kind].waits_us.push(wait_us);
                reads[kind].latencies_us.push(latency_us);
            });
        }
        reads.iter_mut().for_each(|kind| kind.waits_us.sort_unstable());
        Trials { writes: latencies_us.into_iter().collect(), reads }
    }

    /// Simulates `trials` writes and returns each acknowledged write's arrival times relative to its acknowledgement.
    /// [`Micros::MAX`] means that the write never arrived.
    pub(super) fn leads(&self, trials: u32, rng: &mut ChaCha8Rng) -> Vec<Vec<Micros>> {
        (0..trials).filter_map(|_| self.write(rng)).map(|(_, leads_us)| leads_us).collect()
    }

    /// Simulates one write. If it is acknowledged, returns its latency and its arrival times as in [`Self::leads`].
    fn write(&self, rng: &mut ChaCha8Rng) -> Option<(TimeSpan, Vec<Micros>)> {
        let mut pick = |delay: &Distribution| Micros::from(delay.pick_us(rng.next_u64()));
        let in_time = |at_us: Micros| if at_us < self.replication_limit_us.into() { at_us } else { NEVER };
        let round_trips = self.links.iter().map(|link| {
            let arrival_us = pick(&link.write);
            let ack_us = arrival_us + link.ack.as_ref().map_or(Micros::ZERO, &mut pick);
            (in_time(arrival_us), in_time(ack_us))
        });
        let (mut arrived_us, mut acked_us): (Vec<Micros>, Vec<Micros>) = round_trips.unzip();
        acked_us.sort_unstable();
        let acknowledged_us = match self.quorum.checked_sub(1) {
            None => Micros::ZERO,
            Some(index) => *acked_us.get(index as usize)?,
        };
        for at_us in arrived_us.iter_mut().filter(|at_us| **at_us != NEVER) {
            *at_us = *at_us - acknowledged_us;
        }
        let latency_us = acknowledged_us.abs();
        (latency_us < self.request_limit_us && acknowledged_us != NEVER).then_some((latency_us, arrived_us))
    }
}

impl ReadTrials {
    pub(super) fn latencies(&self) -> Sample {
        self.latencies_us.iter().copied().collect()
    }
}

impl Visible for ReadTrials {
    fn seen(&self, t_us: TimeSpan) -> Option<Probability> {
        let seen = self.waits_us.partition_point(|wait_us| *wait_us <= t_us);
        Probability::of_trials(seen as u64, self.waits_us.len() as u64)
    }

    fn pairs(&self) -> Option<u64> {
        Some(self.waits_us.len() as u64)
    }

    fn last_us(&self) -> TimeSpan {
        self.waits_us.iter().copied().rfind(|wait_us| *wait_us != TimeSpan::MAX).unwrap_or_default()
    }
}

/// The delays of a read's messages. `None` means no delay.
#[derive(Debug, Clone, PartialEq, Default)]
pub(super) struct ReadPath {
    /// R of WARS: the request, from the reader to a follower.
    pub(super) request: Option<Distribution>,
    /// S of WARS: the response from the follower.
    pub(super) response: Option<Distribution>,
}

impl ReadPath {
    /// Whether reads are instantaneous, in which case all [`Reader`] strategies are equivalent.
    pub(super) fn is_instant(&self) -> bool {
        let is_zero =
            |delay: &Option<Distribution>| delay.as_ref().is_none_or(|delay| delay.as_constant_ms() == Some(0.0));
        is_zero(&self.request) && is_zero(&self.response)
    }

    /// The read strategies that give distinct results.
    fn readers(&self) -> &'static [Reader] {
        if self.is_instant() { &[Reader::Random] } else { &[Reader::Random, Reader::First] }
    }

    /// All combinations of read strategy and the given read quorums.
    pub(super) fn kinds(&self, replicas: &[u32]) -> Vec<Kind> {
        self.readers().iter().flat_map(|reader| replicas.iter().map(|replicas| (*reader, *replicas))).collect()
    }
}

/// A simulated read of all followers. Each [`Reader`] strategy uses a subset of the responses.
pub(super) struct DrawnRead<'a> {
    path: &'a ReadPath,
    /// The followers, in the order in which the current strategy uses their responses.
    order: Vec<usize>,
    /// The time at which the request reaches each follower.
    request_us: Vec<TimeSpan>,
    response_us: Vec<TimeSpan>,
}

impl<'a> DrawnRead<'a> {
    pub(super) fn new(path: &'a ReadPath, followers: usize) -> Self {
        let none = vec![TimeSpan::ZERO; followers];
        Self { path, order: (0..followers).collect(), request_us: none.clone(), response_us: none }
    }

    /// Draws another read.
    pub(super) fn draw(&mut self, rng: &mut ChaCha8Rng) {
        let mut delay = |delay: &Option<Distribution>| {
            delay.as_ref().map_or(TimeSpan::ZERO, |delay| delay.pick_us(rng.next_u64()).into())
        };
        for (request_us, response_us) in self.request_us.iter_mut().zip(&mut self.response_us) {
            *request_us = delay(&self.path.request);
            *response_us = *request_us + delay(&self.path.response);
        }
        self.order.shuffle(rng);
    }

    /// Calls `record(index, wait, latency)` for each of `kinds`. `wait` is the earliest start at which the read returns
    /// the write, or [`TimeSpan::MAX`] if it never does. `leads_us` gives the write's arrival at each follower on the
    /// same time axis.
    pub(super) fn waits(
        &mut self,
        kinds: &[Kind],
        leads_us: &[Micros],
        mut record: impl FnMut(usize, TimeSpan, TimeSpan),
    ) {
        for reader in self.path.readers() {
            if *reader == Reader::First {
                // The stable sort keeps ties in random order.
                self.order.sort_by_key(|follower| self.response_us[*follower]);
            }
            let (mut wait_us, mut latency_us) = (TimeSpan::MAX, TimeSpan::ZERO);
            for (replicas, follower) in (1..).zip(&self.order) {
                let lead_us = leads_us.get(*follower).copied().unwrap_or(NEVER);
                let missed_us = lead_us.since(self.request_us[*follower].into());
                wait_us = wait_us.min(if lead_us == NEVER { TimeSpan::MAX } else { missed_us });
                latency_us = latency_us.max(self.response_us[*follower]);
                if let Some(kind) = kinds.iter().position(|kind| *kind == (*reader, replicas)) {
                    record(kind, wait_us, latency_us);
                }
            }
        }
    }
}
