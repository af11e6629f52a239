//! Collects and validates the nodes' traces (their logs of replication messages), and converts their timestamps to time
//! since the start of the run. Traces are fetched incrementally because a long run produces more records than a node
//! retains.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::sync::Mutex;

use labctl_network::clock::Clock;
use labnode::wire::{FollowerRecord, Health, LeaderRecord, TraceDump, TraceQuery};

use super::client::{Client, unanswered};
use crate::session::{SessionError, Trace};
use labctl_core::model::{
    ArrivalRow, ClockExchange, ClockFacts, Followers, Keys, Micros, NodeClock, NodeId, ReplicationRow, TIME_LIMIT,
    Version, WriteId, ignore_poison,
};

#[cfg(test)]
#[path = "traces_tests.rs"]
mod tests;

/// The number of clock readings per comparison. The first request wakes the node, and the reading with the shortest
/// round trip is used.
const EXCHANGES: usize = 4;

/// The trace records fetched so far, per node.
#[derive(Debug, Default)]
pub(super) struct TakenTraces(Mutex<BTreeMap<NodeId, TakenTrace>>);

/// The fetched prefix of one trace, with timestamps on the node's clock.
#[derive(Debug, Default)]
struct TakenTrace {
    /// The sequence number of the next record to fetch.
    next: u64,
    trace: Trace,
    /// The exchanges used to estimate the node's clock offset. Empty if the node runs on this machine.
    exchanges: Vec<ClockExchange>,
}

impl TakenTrace {
    fn add_copies(&mut self, dump: TraceDump<LeaderRecord>) {
        (self.next, self.trace.dropped) = (dump.next, self.trace.dropped + dump.dropped);
        let mut keys = Keys::default();
        self.trace.copies.extend(dump.records.into_iter().map(|record| ReplicationRow {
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

    fn add_arrivals(&mut self, follower: NodeId, dump: TraceDump<FollowerRecord>) {
        (self.next, self.trace.dropped) = (dump.next, self.trace.dropped + dump.dropped);
        let mut keys = Keys::default();
        self.trace.arrivals.extend(dump.records.into_iter().map(|record| ArrivalRow {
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
    /// Fetches a node's completed records. It is safe to retry after an error.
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
            self.with(node, |fetched| fetched.exchanges.push(exchange));
        }
        Ok(())
    }

    /// Fetches the remaining records and returns the complete trace.
    async fn finish<C: Client>(&self, client: &C, node: NodeId) -> Result<Trace, SessionError> {
        self.fetch(client, node, false).await?;
        Ok(self.with(node, |fetched| {
            fetched.next = 0;
            std::mem::take(&mut fetched.trace)
        }))
    }

    async fn fetch<C: Client>(&self, client: &C, node: NodeId, ended: bool) -> Result<(), SessionError> {
        let query = TraceQuery { from: self.with(node, |fetched| fetched.next), ended };
        if node.is_leader() {
            let dump = client.leader_trace(query).await?;
            self.with(node, |fetched| fetched.add_copies(dump));
        } else {
            let dump = client.follower_trace(node, query).await?;
            self.with(node, |fetched| fetched.add_arrivals(node, dump));
        }
        Ok(())
    }

    fn with<T>(&self, node: NodeId, work: impl FnOnce(&mut TakenTrace) -> T) -> T {
        work(ignore_poison(self.0.lock()).entry(node).or_default())
    }
}

/// Converts node timestamps to time since the start of the run.
pub(super) struct Timeline<'a> {
    pub(super) clock: &'a Clock,
    /// The start of the run on `clock`.
    pub(super) start_us: Micros,
    pub(super) followers: Followers,
}

impl Timeline<'_> {
    /// Returns a node's complete trace, including records fetched earlier.
    ///
    /// # Errors
    /// Fails if the node does not respond or returns invalid records.
    pub(super) async fn trace<C: Client>(
        &self,
        client: &C,
        node: NodeId,
        fetched: &TakenTraces,
    ) -> Result<Trace, SessionError> {
        let trace = fetched.finish(client, node).await?;
        let (offset_us, exhausted) = self.clock_and_limit(client, node).await?;
        let trace = Trace { exhausted, ..trace };
        let converted = match fetched.with(node, |fetched| fetched.exchanges.clone()).as_slice() {
            [] => self.convert(trace, |at_us| at_us - offset_us),
            exchanges => self.convert_by_estimate(trace, exchanges),
        };
        converted.map_err(|reason| malformed(node, "/debug/trace", &reason))
    }

    /// Returns the node's clock offset and the resource that it exhausted, if any.
    ///
    /// The offset is zero if the node's reading falls within the request's round trip, as it does on a single machine.
    /// Otherwise it is measured from the midpoint of the round trip.
    async fn clock_and_limit<C: Client>(
        &self,
        client: &C,
        node: NodeId,
    ) -> Result<(Micros, Option<String>), SessionError> {
        let before = self.clock.now_us();
        let Health { now_us: remote, exhausted, .. } = client.health(node).await?;
        let after = self.clock.now_us();
        if (before..=after).contains(&remote) {
            return Ok((Micros::ZERO, exhausted));
        }
        let local = Micros::from(before.midpoint(after));
        let ahead = i64::try_from(remote).map(|remote| Micros::new(remote) - local);
        let offset_us = ahead.map_err(|_| malformed(node, "/health", &format!("its clock reads {remote} us")))?;
        Ok((offset_us, exhausted))
    }

    /// Converts the trace of a node on another machine and records the maximum timestamp error.
    fn convert_by_estimate(&self, trace: Trace, exchanges: &[ClockExchange]) -> Result<Trace, String> {
        let estimate = NodeClock::estimate(exchanges).zip(exchanges.first());
        let (clock, first) =
            estimate.ok_or("the node's clock jumped during the run; its machine may have been suspended")?;
        let at_first = clock.at(first.theirs_us);
        let max_error_us = Cell::new(at_first.error_us);
        let trace = self.convert(trace, |at_us| {
            let ClockFacts { offset_us, error_us } = clock.at(at_us);
            max_error_us.set(max_error_us.get().max(error_us));
            at_us - offset_us
        })?;
        Ok(Trace { clock: Some(ClockFacts { error_us: max_error_us.get(), ..at_first }), ..trace })
    }

    /// Makes timestamps relative to the start of the run and sorts the replication records. `to_local` converts a
    /// timestamp from the node's clock to labctl's.
    fn convert(&self, trace: Trace, to_local: impl Fn(Micros) -> Micros) -> Result<Trace, String> {
        let relative = |at_us: Micros| {
            let local = Some(to_local(at_us) - self.start_us).filter(|local| local.abs() <= TIME_LIMIT);
            local.ok_or_else(|| format!("timestamp {at_us} us is more than ten years from the run"))
        };
        let copy = |row: ReplicationRow| {
            if let Some(index) = row.follower.follower_index().filter(|_| !row.follower.is_in(self.followers)) {
                return Err(format!("there is no follower with index {index}"));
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

fn malformed(node: NodeId, path: &str, reason: &str) -> SessionError {
    unanswered(node, path, format!("malformed response: {reason}"))
}
