//! The observations of a run, and their conversion to samples. Times are counted from the start of the run.
//!
//! Writes follow a schedule and do not wait for earlier acknowledgements, so a stalled replica delays every write
//! that falls due during the stall. A stalled primary blocks the only connection instead. The writes that fall due
//! meanwhile are not sent in a burst: each counts with its waiting time plus the latency of the next real write.

use std::ops::Range;
use std::time::Duration;

use crate::measurement::{ACK_TIMEOUT, Round};

pub(crate) const MIN_POLL_INTERVAL: Duration = Duration::from_micros(500);
/// The polling interval grows to the write's age divided by this, which keeps the error at 2% with few polls.
const POLL_BACKOFF: u32 = 50;

/// The times of one request. A Redis write is answered in two parts; for other requests, the last two times are equal.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Exchange {
    pub(crate) sent: Duration,
    /// When the primary had done its own part.
    pub(crate) committed: Duration,
    pub(crate) answered: Duration,
}

struct SentWrite {
    position: u64,
    exchange: Exchange,
    /// The places in the schedule that fell due since the previous write.
    slots: Range<usize>,
    /// The request that occupied the connection before this write.
    preceding: Exchange,
}

pub(crate) struct Timeline {
    due_times: Vec<Duration>,
    writes: Vec<SentWrite>,
    /// For each standby and each write that it has acknowledged, the interval in which the acknowledgement arrived.
    acknowledgements: Vec<Vec<Range<Duration>>>,
    latest: Exchange,
}

impl Timeline {
    pub(crate) fn new(due_times: Vec<Duration>, standbys: usize) -> Self {
        Self {
            due_times,
            writes: Vec::new(),
            acknowledgements: vec![Vec::new(); standbys],
            latest: Exchange::default(),
        }
    }

    /// Records a write that stands for `slots`. Its response must then be recorded with [`Self::add_poll`].
    pub(crate) fn add_write(&mut self, position: u64, exchange: Exchange, slots: Range<usize>) {
        self.writes.push(SentWrite { position, exchange, slots, preceding: self.latest });
    }

    /// Records the position that each standby has acknowledged.
    pub(crate) fn add_poll(&mut self, exchange: Exchange, positions: &[u64]) {
        for (seen, position) in self.acknowledgements.iter_mut().zip(positions) {
            for write in self.writes[seen.len()..].iter().take_while(|write| write.position <= *position) {
                // No commit is faster than the response to the write itself.
                seen.push(self.latest.answered.max(write.exchange.answered)..exchange.answered);
            }
        }
        self.latest = exchange;
    }

    /// When to poll next, or `None` if every standby has every write.
    pub(crate) fn next_poll(&self) -> Option<Duration> {
        let age = (0..self.acknowledgements.len()).filter_map(|standby| self.oldest_pending(standby)).min()?;
        Some(self.latest.sent + MIN_POLL_INTERVAL.max(age / POLL_BACKOFF))
    }

    /// Ages are taken when the latest request was sent, so a delayed response cannot make a standby look stalled.
    fn oldest_pending(&self, standby: usize) -> Option<Duration> {
        let write = self.writes.get(self.acknowledgements[standby].len())?;
        Some(self.latest.sent.saturating_sub(write.exchange.committed))
    }

    pub(crate) fn is_stalled(&self, standby: usize) -> bool {
        self.oldest_pending(standby).is_some_and(|age| age >= ACK_TIMEOUT)
    }

    /// Whether a poll has been sent since the last write timed out.
    pub(crate) fn has_timed_out(&self) -> bool {
        self.writes.last().is_none_or(|write| self.latest.sent >= write.exchange.committed + ACK_TIMEOUT)
    }

    /// The number of writes that every standby has acknowledged, apart from stalled standbys.
    pub(crate) fn completed(&self) -> usize {
        let working = self.acknowledgements.iter().enumerate().filter(|(standby, _)| !self.is_stalled(*standby));
        working.map(|(_, seen)| seen.len()).min().unwrap_or(self.writes.len())
    }

    /// One round for each completed or postponed write, with the lower bounds of its acknowledgement times.
    pub(crate) fn rounds(&self) -> (Vec<Round>, Vec<Vec<Option<f64>>>) {
        // Only the time beyond a usual write is a stall. The rest is a limit of labctl's single connection.
        let usual_commit = self.median(|exchange| exchange.committed - exchange.sent);
        let usual_answer = self.median(|exchange| exchange.answered - exchange.sent);
        let mut samples = Vec::new();
        for (index, write) in self.writes[..self.completed()].iter().enumerate() {
            for slot in write.slots.clone() {
                let due = self.due_times[slot];
                let local_wait = write.preceding.committed.saturating_sub(due + usual_commit);
                let wait = write.preceding.answered.saturating_sub(due + usual_answer).max(local_wait);
                if !wait.is_zero() || slot + 1 == write.slots.end {
                    samples.push(self.sample(index, local_wait, wait));
                }
            }
        }
        samples.into_iter().unzip()
    }

    fn sample(&self, index: usize, local_wait: Duration, wait: Duration) -> (Round, Vec<Option<f64>>) {
        let Exchange { sent, committed, .. } = self.writes[index].exchange;
        let arrivals: Vec<_> = self.acknowledgements.iter().map(|seen| seen.get(index)).collect();
        let gaps = arrivals.iter().flatten().map(|arrival| arrival.end - arrival.start);
        let round = Round {
            local_ms: millis(committed - sent + local_wait),
            acknowledged_ms: arrivals.iter().map(|arrival| Some(millis((*arrival)?.end - sent + wait))).collect(),
            resolution_ms: millis(gaps.fold(MIN_POLL_INTERVAL, Duration::max)),
        };
        (round, arrivals.iter().map(|arrival| Some(millis((*arrival)?.start - sent + wait))).collect())
    }

    fn median(&self, duration: fn(&Exchange) -> Duration) -> Duration {
        let mut durations: Vec<Duration> = self.writes.iter().map(|write| duration(&write.exchange)).collect();
        durations.sort();
        durations.get(durations.len().saturating_sub(1) / 2).copied().unwrap_or_default()
    }
}

pub(crate) fn millis(duration: Duration) -> f64 {
    duration.as_micros() as f64 / 1000.0
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Simulates 100 writes at 10 per second. `primary` gives the response time of a request, and each of `replicas`
    /// gives the time at which a write is acknowledged, both from the time of sending in milliseconds.
    fn simulate(primary: fn(u32) -> u32, replicas: &[fn(u32) -> u32]) -> Vec<Round> {
        let mut timeline =
            Timeline::new((0..100).map(|slot| Duration::from_millis(100 * slot)).collect(), replicas.len());
        let (mut now, mut slot, mut writes) = (0, 0, Vec::new());
        while slot < 100 || timeline.next_poll().is_some() {
            let [sent, answered] = [now, primary(now)].map(|ms| Duration::from_millis(ms.into()));
            let exchange = Exchange { sent, committed: answered, answered };
            if slot < 100 && now >= slot * 100 {
                let due = (now / 100 + 1).min(100);
                writes.push(now);
                timeline.add_write(writes.len() as u64, exchange, slot as usize..due as usize);
                slot = due;
            }
            now = primary(now);
            let positions = replicas.iter().map(|replica| writes.partition_point(|sent| replica(*sent) <= now) as u64);
            timeline.add_poll(exchange, &positions.collect::<Vec<_>>());
        }
        timeline.rounds().0
    }

    fn slower_than(rounds: &[Round], replica: usize, ms: f64) -> usize {
        rounds.iter().filter(|round| round.acknowledged_ms[replica] > Some(ms)).count()
    }

    #[test]
    fn every_write_during_a_stall_counts() {
        let replica = simulate(|now| now + 1, &[|sent| if (3000..6000).contains(&sent) { 6005 } else { sent + 5 }]);
        let primary = simulate(|now| if (3000..6000).contains(&now) { 6000 } else { now + 1 }, &[|sent| sent + 5]);
        for rounds in [&replica, &primary] {
            assert_eq!((rounds.len(), slower_than(rounds, 0, 50.0), slower_than(rounds, 0, 2050.0)), (100, 30, 10));
        }
        let slow_commits = [replica, primary].map(|rounds| rounds.iter().filter(|round| round.local_ms > 50.0).count());
        assert_eq!(slow_commits, [0, 30]);
    }

    #[test]
    fn a_slow_replica_does_not_inflate_the_others() {
        let rounds = simulate(|now| now + 1, &[|sent| sent + 5, |sent| sent + 750]);
        assert_eq!((rounds.len(), slower_than(&rounds, 0, 5.0), slower_than(&rounds, 1, 749.0)), (100, 0, 100));
    }

    #[test]
    fn a_round_trip_above_the_interval_lowers_the_rate_and_not_the_estimate() {
        let rounds = simulate(|now| now + 250, &[|sent| sent + 5]);
        assert_eq!((rounds.len(), slower_than(&rounds, 0, 250.0)), (41, 0));
    }
}
