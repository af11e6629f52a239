//! Writes and reads of an experiment, drawn at random: the WARS model.

use std::collections::BTreeSet;

use rand::Rng;
use rand::rngs::ChaCha8Rng;
use rand::seq::SliceRandom;

use super::figures::Reader;
use super::visibility::Visible;
use crate::statistics::descriptive::Sample;
use crate::statistics::proportion::Chance;
use labctl_core::config::Experiment;
use labctl_core::model::{Distribution, LinkDelays, Micros, Quorum, TimeSpan};

/// Most numbers of followers R that the chance at the acknowledgement is told of.
pub(super) const MOST_REPLICAS: u32 = 8;

/// A message that never arrives.
const NEVER: Micros = Micros::MAX;

/// One kind of read: how it chooses its followers, and how many answers it waits for.
pub(super) type Kind = (Reader, u32);

/// The WARS model of P. Bailis and others, "Probabilistically Bounded Staleness for Practical
/// Partial Quorums", Proceedings of the VLDB Endowment 5 (2012), 776-787: the write (W) and
/// its acknowledgement (A) on each link, then the read's request (R) and response (S). One
/// write at a time; the leader is not among the N.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Wars {
    /// By follower: W and A.
    pub(super) links: Vec<LinkDelays>,
    /// The write quorum.
    pub(super) quorum: u32,
    /// R and S.
    pub(super) path: ReadPath,
    /// From this time after its start on a follower's copy is lost if the write is not there, and
    /// does not count if its acknowledgement is not back.
    pub(super) replication_limit_us: TimeSpan,
    /// From this time after its start on a write is not acknowledged.
    pub(super) request_limit_us: TimeSpan,
}

/// An experiment at one quorum, as far as staleness depends on them.
pub(super) struct Setup {
    pub(super) wars: Wars,
    /// N.
    pub(super) followers: u32,
    /// R, ascending.
    pub(super) replicas: Vec<u32>,
    /// When else reads begin.
    pub(super) at_ms: Vec<f64>,
    pub(super) seed: u64,
    /// The bounds of all delays, where there is a closed form: if all are uniform between the same, and neither acknowledgements
    /// nor reads take time.
    pub(super) uniform_ms: Option<(f64, f64)>,
    /// Whether what is missed at the acknowledgement only repeats how many acknowledgements a write
    /// waits for: neither reads nor acknowledgements take time.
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
            replication_limit_us: network.replication_timeout_s.span(),
            request_limit_us: network.global_request_timeout_s.span(),
        };
        // A read that asks more followers than there are is one that asks all.
        let followers = config.followers.get();
        let replicas: BTreeSet<u32> = config.reads.replicas.iter().map(|r| r.get().min(followers)).collect();
        let limit_ms = wars.replication_limit_us.min(wars.request_limit_us).as_ms();
        let common = network.common_delay(followers).filter(|_| wars.path.is_instant());
        let uniform_ms = common.and_then(|of| of.as_uniform_ms().or(of.as_constant_ms().map(|ms| (ms, ms))));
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

    /// Every R that anything is told of, ascending.
    pub(super) fn all_replicas(&self) -> Vec<u32> {
        let few = 1..=self.followers.min(MOST_REPLICAS);
        self.replicas.iter().copied().chain(few).collect::<BTreeSet<u32>>().into_iter().collect()
    }

    /// How many trials give useful chances in well under half a second.
    pub(super) fn affordable_trials(&self) -> u32 {
        const DRAWS: u32 = 2_000_000;
        const MOST: u32 = 100_000;
        (DRAWS / (4 * self.followers.max(1))).min(MOST)
    }
}

/// What came of many trials.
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
    /// Ascending: how long after the acknowledgement each read has to begin.
    waits_us: Vec<TimeSpan>,
    latencies_us: Vec<TimeSpan>,
}

impl Wars {
    /// Draws `trials` writes, and after each acknowledged one a read of each kind from each
    /// number of followers R.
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

    /// Draws `trials` writes; answers when each follower has each of the acknowledged ones,
    /// from its acknowledgement on: negative before it, [`Micros::MAX`] never.
    pub(super) fn leads(&self, trials: u32, rng: &mut ChaCha8Rng) -> Vec<Vec<Micros>> {
        (0..trials).filter_map(|_| self.write(rng)).map(|(_, leads_us)| leads_us).collect()
    }

    /// Draws a write; answers its latency and when each follower has it, see [`Self::leads`], if it was acknowledged.
    fn write(&self, rng: &mut ChaCha8Rng) -> Option<(TimeSpan, Vec<Micros>)> {
        let mut pick = |way: &Distribution| Micros::from(way.pick_us(rng.next_u64()));
        let in_time = |at_us: Micros| if at_us < self.replication_limit_us.into() { at_us } else { NEVER };
        let ways = self.links.iter().map(|link| {
            let there_us = pick(&link.write);
            let back_us = there_us + link.ack.as_ref().map_or(Micros::ZERO, &mut pick);
            (in_time(there_us), in_time(back_us))
        });
        let (mut arrived_us, mut acked_us): (Vec<Micros>, Vec<Micros>) = ways.unzip();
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

#[cfg(test)]
impl Trials {
    pub(super) fn of(&self, kind: Kind) -> Option<&ReadTrials> {
        self.reads.iter().find(|of| of.kind == kind)
    }
}

impl ReadTrials {
    /// What the reads took.
    pub(super) fn latencies(&self) -> Sample {
        self.latencies_us.iter().copied().collect()
    }
}

impl Visible for ReadTrials {
    fn seen(&self, t_us: TimeSpan) -> Option<Chance> {
        let seen = self.waits_us.partition_point(|wait_us| *wait_us <= t_us);
        Chance::of_trials(seen as u64, self.waits_us.len() as u64)
    }

    fn pairs(&self) -> Option<u64> {
        Some(self.waits_us.len() as u64)
    }

    fn last_us(&self) -> TimeSpan {
        self.waits_us.iter().copied().rfind(|wait_us| *wait_us != TimeSpan::MAX).unwrap_or_default()
    }
}

/// How long a read's messages take; what is absent takes no time.
#[derive(Debug, Clone, PartialEq, Default)]
pub(super) struct ReadPath {
    /// R of WARS: the request, from the reader to a follower.
    pub(super) request: Option<Distribution>,
    /// S of WARS: the response, back again.
    pub(super) response: Option<Distribution>,
}

impl ReadPath {
    /// Whether reads take no time. Then it makes no difference how a [`Reader`] chooses.
    pub(super) fn is_instant(&self) -> bool {
        let is_nothing = |way: &Option<Distribution>| way.as_ref().is_none_or(|way| way.as_constant_ms() == Some(0.0));
        is_nothing(&self.request) && is_nothing(&self.response)
    }

    /// The readers that differ on this path.
    fn readers(&self) -> &'static [Reader] {
        if self.is_instant() { &[Reader::Random] } else { &[Reader::Random, Reader::First] }
    }

    /// The kinds of reads from these numbers of followers R.
    pub(super) fn kinds(&self, replicas: &[u32]) -> Vec<Kind> {
        self.readers().iter().flat_map(|reader| replicas.iter().map(|replicas| (*reader, *replicas))).collect()
    }
}

/// A read that asks everyone, of which each [`Reader`] hears as much as it waits for.
pub(super) struct DrawnRead<'a> {
    path: &'a ReadPath,
    /// Followers, in the order in which each reader counts them.
    order: Vec<usize>,
    /// By follower: when the request is there, and when the answer is back.
    request_us: Vec<TimeSpan>,
    answer_us: Vec<TimeSpan>,
}

impl<'a> DrawnRead<'a> {
    pub(super) fn new(path: &'a ReadPath, followers: usize) -> Self {
        let none = vec![TimeSpan::ZERO; followers];
        Self { path, order: (0..followers).collect(), request_us: none.clone(), answer_us: none }
    }

    /// Draws another read.
    pub(super) fn draw(&mut self, rng: &mut ChaCha8Rng) {
        let mut way =
            |way: &Option<Distribution>| way.as_ref().map_or(TimeSpan::ZERO, |way| way.pick_us(rng.next_u64()).into());
        for (request_us, answer_us) in self.request_us.iter_mut().zip(&mut self.answer_us) {
            *request_us = way(&self.path.request);
            *answer_us = *request_us + way(&self.path.response);
        }
        self.order.shuffle(rng);
    }

    /// Tells of each of these kinds, by index, how long after a moment the read must begin to return a write
    /// ([`TimeSpan::MAX`]: at no time), and how long it takes. `leads_us` says how long after that moment the write reaches
    /// each follower ([`Micros::MAX`]: never).
    pub(super) fn waits(
        &mut self,
        kinds: &[Kind],
        leads_us: &[Micros],
        mut tell: impl FnMut(usize, TimeSpan, TimeSpan),
    ) {
        for reader in self.path.readers() {
            if *reader == Reader::First {
                // Stable: of equals the first is random.
                self.order.sort_by_key(|follower| self.answer_us[*follower]);
            }
            let (mut wait_us, mut latency_us) = (TimeSpan::MAX, TimeSpan::ZERO);
            for (replicas, follower) in (1..).zip(&self.order) {
                let lead_us = leads_us.get(*follower).copied().unwrap_or(NEVER);
                let missed_us = lead_us.since(self.request_us[*follower].into());
                wait_us = wait_us.min(if lead_us == NEVER { TimeSpan::MAX } else { missed_us });
                latency_us = latency_us.max(self.answer_us[*follower]);
                if let Some(kind) = kinds.iter().position(|kind| *kind == (*reader, replicas)) {
                    tell(kind, wait_us, latency_us);
                }
            }
        }
    }
}
