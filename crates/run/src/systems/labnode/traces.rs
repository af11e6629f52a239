//! The nodes' traces: taken in parts, since a long load makes more records than a node keeps, and converted to times from the
//! run's start. What cannot be right is refused.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::sync::Mutex;

use labnode::clock::Clock;
use labnode::wire::{FollowerRecord, Health, LeaderRecord, TraceDump, TraceQuery};

use super::client::{Client, unanswered};
use crate::systems::session::{SessionError, Trace};
use labctl_core::model::{
    ArrivalRow, ClockExchange, ClockFacts, Followers, Keys, Micros, NodeClock, NodeId, ReplicationRow, TIME_LIMIT,
    Version, WriteId, ignore_poison,
};

#[cfg(test)]
#[expect(clippy::unwrap_used, reason = "a test may panic")]
#[path = "traces_tests.rs"]
mod tests;

/// How often in a row a clock is read: the first exchange wakes the node, and the fastest one counts.
const EXCHANGES: usize = 4;

/// What has been taken of the traces of a cluster's nodes.
#[derive(Debug, Default)]
pub(super) struct TakenTraces(Mutex<BTreeMap<NodeId, TakenTrace>>);

/// The beginning of one trace, with times on its node's clock.
#[derive(Debug, Default)]
struct TakenTrace {
    /// The number of the first record that was not taken.
    next: u64,
    trace: Trace,
    /// Empty if the node runs on this machine.
    exchanges: Vec<ClockExchange>,
}

impl TakenTrace {
    fn add_copies(&mut self, answer: TraceDump<LeaderRecord>) {
        (self.next, self.trace.dropped) = (answer.next, self.trace.dropped + answer.dropped);
        let mut keys = Keys::default();
        self.trace.copies.extend(answer.records.into_iter().map(|record| ReplicationRow {
            write: WriteId::new(record.write),
            version: Version::new(record.version),
            key: keys.share(&record.key),
            follower: NodeId::Follower(record.follower),
            delay_us: record.delay_us.into(),
            ack_delay_us: Some(record.ack_delay_us.into()),
            sent_us: record.sent_us.map(Micros::from),
            acked_us: record.acked_us.map(Micros::from),
            outcome: record.outcome,
        }));
    }

    fn add_arrivals(&mut self, follower: NodeId, answer: TraceDump<FollowerRecord>) {
        (self.next, self.trace.dropped) = (answer.next, self.trace.dropped + answer.dropped);
        let mut keys = Keys::default();
        self.trace.arrivals.extend(answer.records.into_iter().map(|record| ArrivalRow {
            follower,
            version: Version::new(record.version),
            key: keys.share(&record.key),
            applied: record.applied,
            at_us: record.at_us.into(),
            catch_up: record.catch_up,
        }));
    }
}

impl TakenTraces {
    /// Takes the records of a node that have ended. After an error it can be asked again.
    pub(super) async fn take<C: Client>(&self, client: &C, node: NodeId) -> Result<(), SessionError> {
        self.fetch(client, node, true).await
    }

    pub(super) async fn compare_clock<C: Client>(
        &self,
        client: &C,
        node: NodeId,
        clock: &Clock,
    ) -> Result<(), SessionError> {
        for _ in 0..EXCHANGES {
            let asked_us = clock.now_us().into();
            let theirs_us = client.health(node).await?.now_us.into();
            let exchange = ClockExchange { asked_us, theirs_us, answered_us: clock.now_us().into() };
            self.with(node, |taken| taken.exchanges.push(exchange));
        }
        Ok(())
    }

    /// Takes the rest of a node's trace, and returns all of it.
    async fn whole<C: Client>(&self, client: &C, node: NodeId) -> Result<Trace, SessionError> {
        self.fetch(client, node, false).await?;
        Ok(self.with(node, |taken| {
            taken.next = 0;
            std::mem::take(&mut taken.trace)
        }))
    }

    async fn fetch<C: Client>(&self, client: &C, node: NodeId, ended: bool) -> Result<(), SessionError> {
        let query = TraceQuery { from: self.with(node, |taken| taken.next), ended };
        if node.is_leader() {
            let answer = client.leader_trace(query).await?;
            self.with(node, |taken| taken.add_copies(answer));
        } else {
            let answer = client.follower_trace(node, query).await?;
            self.with(node, |taken| taken.add_arrivals(node, answer));
        }
        Ok(())
    }

    fn with<T>(&self, node: NodeId, work: impl FnOnce(&mut TakenTrace) -> T) -> T {
        work(ignore_poison(self.0.lock()).entry(node).or_default())
    }
}

/// The run's own time line.
pub(super) struct Timeline<'a> {
    pub(super) clock: &'a Clock,
    /// When the run began, on that clock.
    pub(super) start_us: Micros,
    /// How many followers there are.
    pub(super) followers: Followers,
}

impl Timeline<'_> {
    /// A node's trace: what was taken of it before, and the rest.
    ///
    /// # Errors
    /// When the node does not answer, or says what cannot be.
    pub(super) async fn trace<C: Client>(
        &self,
        client: &C,
        node: NodeId,
        taken: &TakenTraces,
    ) -> Result<Trace, SessionError> {
        let trace = taken.whole(client, node).await?;
        let (offset_us, exhausted) = self.clock_and_limit(client, node).await?;
        let trace = Trace { exhausted, ..trace };
        let converted = match taken.with(node, |taken| taken.exchanges.clone()).as_slice() {
            [] => self.convert(trace, |at_us| at_us - offset_us),
            exchanges => self.convert_by_estimate(trace, exchanges),
        };
        converted.map_err(|reason| malformed(node, "/debug/trace", &reason))
    }

    /// How far a node's clock is ahead of ours: 0 where its reading falls between ours from
    /// before and after, as on one machine it does; else by the middle of the round trip. With
    /// it the limit of its machine that the node met, if any.
    async fn clock_and_limit<C: Client>(
        &self,
        client: &C,
        node: NodeId,
    ) -> Result<(Micros, Option<String>), SessionError> {
        let before = self.clock.now_us();
        let Health { now_us: theirs, exhausted, .. } = client.health(node).await?;
        let after = self.clock.now_us();
        if (before..=after).contains(&theirs) {
            return Ok((Micros::ZERO, exhausted));
        }
        let ours = Micros::from(before.midpoint(after));
        let ahead = i64::try_from(theirs).map(|theirs| Micros::new(theirs) - ours);
        let offset_us = ahead.map_err(|_| malformed(node, "/health", &format!("its clock reads {theirs} us")))?;
        Ok((offset_us, exhausted))
    }

    /// Converts the trace of a node on another machine, and notes the greatest error of its times.
    fn convert_by_estimate(&self, trace: Trace, exchanges: &[ClockExchange]) -> Result<Trace, String> {
        let estimate = NodeClock::estimate(exchanges).zip(exchanges.first());
        let (clock, first) =
            estimate.ok_or("its clock jumped during the run, as that of a machine that was suspended")?;
        let at_first = clock.at(first.theirs_us);
        let most_us = Cell::new(at_first.error_us);
        let trace = self.convert(trace, |at_us| {
            let ClockFacts { offset_us, error_us } = clock.at(at_us);
            most_us.set(most_us.get().max(error_us));
            at_us - offset_us
        })?;
        Ok(Trace { clock: Some(ClockFacts { error_us: most_us.get(), ..at_first }), ..trace })
    }

    /// Counts the times of a trace from the run's start, and sorts its copies. `to_ours` converts a reading of the node's clock.
    fn convert(&self, trace: Trace, to_ours: impl Fn(Micros) -> Micros) -> Result<Trace, String> {
        let relative = |at_us: Micros| {
            let ours = Some(to_ours(at_us) - self.start_us).filter(|ours| ours.abs() <= TIME_LIMIT);
            ours.ok_or_else(|| format!("a record's time of {at_us} us lies over ten years from the run"))
        };
        let copy = |row: ReplicationRow| {
            if let Some(index) = row.follower.follower_index().filter(|_| !row.follower.is_in(self.followers)) {
                return Err(format!("there is no follower of index {index}"));
            }
            if let Some(delay_us) = row.ack_delay_us.max(Some(row.delay_us)).filter(|delay| *delay > TIME_LIMIT) {
                return Err(format!("a delay of {delay_us} us is over ten years"));
            }
            let [sent_us, acked_us] = [row.sent_us, row.acked_us].map(|at_us| at_us.map(relative).transpose());
            Ok(ReplicationRow { sent_us: sent_us?, acked_us: acked_us?, ..row })
        };
        let arrival = |row: ArrivalRow| Ok(ArrivalRow { at_us: relative(row.at_us)?, ..row });
        Ok(Trace {
            copies: trace.copies.sorted_by_key(|row| (row.write, row.follower)).map(copy).collect::<Result<_, _>>()?,
            arrivals: trace.arrivals.iter().map(arrival).collect::<Result<_, String>>()?,
            ..trace
        })
    }
}

/// The error of an answer that says what cannot be.
fn malformed(node: NodeId, path: &str, reason: &str) -> SessionError {
    unanswered(node, path, format!("malformed answer: {reason}"))
}
