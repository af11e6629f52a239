//! Measures replication lag by polling the followers.
//!
//! Each follower has one poller, which repeatedly reads the keys whose writes it has not yet seen. One pass over these
//! keys is called a round. A write must have arrived between the last response that lacked it and the first response
//! that contained it. Polling starts when a write is sent, not when it is acknowledged, because an earlier arrival
//! would otherwise have no lower bound.
//!
//! If the system supports multi-key reads or stores a single log, one request covers many keys.

use std::collections::BTreeMap;
use std::iter::repeat_n;
use std::sync::Mutex;
use std::time::Duration;

use futures_util::future::join_all;
use tokio::sync::watch;

use self::unseen::Unseen;
use super::Progress;
use super::plan::Plan;
use super::settle::yield_to_other_runs;
use super::snapshot::Leftovers;
use labctl_core::config::Experiment;
use labctl_core::data::{ReadOutcome, ReadPurpose, ReadRow, ReadingCost};
use labctl_core::model::{Micros, NodeId, TimeSpan, WriteId, ignore_poison};
use labctl_systems::{Clock, Found, Session, SessionError};

#[cfg(test)]
mod tests;
mod unseen;

/// The maximum request rate across all followers.
const MAX_REQUESTS_PER_S: u32 = 4_000;
/// The maximum number of concurrent requests, and therefore connections, per follower.
const MAX_CONCURRENT: usize = 4;
/// A poller has requests in flight for at most half of the time.
const DUTY_CYCLE_DIVISOR: u32 = 2;
/// Above this mean response time, polling competes noticeably with the writes for CPU.
const COSTLY: Duration = Duration::from_micros(500);
/// When reads are costly, the pollers together are active for a fifth of the time. Each poller then reads one key at a
/// time, because writes would queue behind a burst of reads.
const COSTLY_DUTY_CYCLE_DIVISOR: u32 = 5;
/// The time between rounds while the CPUs have little idle time. Even a fifth of the time would then delay the writes.
const YIELDING_INTERVAL: Duration = Duration::from_secs(1);
const MAX_KEYS_IN_A_REQUEST: usize = 500;
/// If this many reads fail and none succeeds, the follower is not polled again until the final round.
const MAX_INITIAL_FAILURES: usize = 200;
/// The maximum number of reads per run. Each takes about 100 bytes in memory and on disk.
const MAX_READS: usize = 2_000_000;

/// The writes sent so far, in order.
#[derive(Debug, Default)]
pub(super) struct SentWrites {
    writes: Mutex<Vec<WriteId>>,
}

impl SentWrites {
    pub(super) fn push(&self, write: WriteId) {
        ignore_poison(self.writes.lock()).push(write);
    }

    /// Returns the writes starting at index `first`.
    fn since(&self, first: usize) -> Vec<WriteId> {
        ignore_poison(self.writes.lock()).get(first..).map_or_else(Vec::new, <[WriteId]>::to_vec)
    }
}

/// State shared by the pollers of a run.
pub(super) struct Readers<'a> {
    pub(super) session: &'a dyn Session,
    pub(super) plan: &'a Plan,
    pub(super) experiment: &'a Experiment,
    pub(super) clock: &'a Clock,
    /// The start of the run on `clock`.
    pub(super) start_us: Micros,
    pub(super) sent: &'a SentWrites,
    /// Whether the system's state is one list of messages.
    pub(super) is_log: bool,
    pub(super) leftovers: &'a Leftovers<'a>,
    pub(super) progress: &'a dyn Progress,
}

/// The kind of request used to poll a follower.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum RequestKind {
    EachKey,
    ManyKeys,
    /// One request for the whole list of messages.
    WholeLog,
}

impl RequestKind {
    /// The number of keys per batch.
    const fn keys_at_a_time(self) -> usize {
        match self {
            Self::EachKey => MAX_CONCURRENT,
            Self::ManyKeys => MAX_KEYS_IN_A_REQUEST,
            Self::WholeLog => usize::MAX,
        }
    }

    /// The number of requests needed to read `keys` keys.
    const fn requests(self, keys: usize) -> usize {
        match self {
            Self::EachKey => keys,
            Self::ManyKeys | Self::WholeLog => keys.div_ceil(self.keys_at_a_time()),
        }
    }
}

impl Readers<'_> {
    /// Polls until `over` becomes true, then reads every key with an unseen write once more. Returns the reads and a
    /// measure of the extra load on the followers.
    pub(super) async fn run(&self, over: watch::Receiver<bool>) -> (Vec<ReadRow>, ReadingCost) {
        let followers = self.experiment.followers.get();
        let readers = (0..followers).map(|index| Reader::new(self, index, followers).run(over.clone()));
        let (mut rows, mut cost) = (Vec::new(), ReadingCost::default());
        for (follower_rows, follower_cost) in join_all(readers).await {
            rows.extend(follower_rows);
            cost.requests += follower_cost.requests;
            cost.answering_us += follower_cost.answering_us;
        }
        rows.sort_by_key(|row: &ReadRow| (row.start_us, row.session, row.read));
        (0..).zip(&mut rows).for_each(|(number, row)| row.read = number);
        (rows, cost)
    }

    /// How long to poll for a write: the request timeout plus the replication timeout.
    fn timeout(&self) -> TimeSpan {
        let network = &self.experiment.network;
        TimeSpan::from(network.global_request_timeout_s.duration() + network.replication_timeout_s.duration())
    }
}

struct Reader<'a> {
    shared: &'a Readers<'a>,
    index: u32,
    node: NodeId,
    /// The time between rounds.
    interval: Duration,
    request_kind: RequestKind,
    /// The minimum time between requests.
    spacing: Duration,
    max_reads: usize,
    /// The number of sent writes already added to `unseen`.
    noticed: usize,
    unseen: BTreeMap<&'a str, Unseen>,
    was_answered: bool,
    rows: Vec<ReadRow>,
    cost: ReadingCost,
}

impl<'a> Reader<'a> {
    fn new(shared: &'a Readers<'a>, index: u32, followers: u32) -> Self {
        Self {
            shared,
            index,
            node: NodeId::Follower(index),
            interval: shared.experiment.probe_interval().duration(),
            request_kind: if shared.is_log {
                RequestKind::WholeLog
            } else if shared.session.reads_many() {
                RequestKind::ManyKeys
            } else {
                RequestKind::EachKey
            },
            spacing: Duration::from_secs(1) * followers / MAX_REQUESTS_PER_S,
            max_reads: MAX_READS / followers.max(1) as usize,
            noticed: 0,
            unseen: BTreeMap::new(),
            was_answered: false,
            rows: Vec::new(),
            cost: ReadingCost::default(),
        }
    }

    async fn run(mut self, mut over: watch::Receiver<bool>) -> (Vec<ReadRow>, ReadingCost) {
        // Stagger the pollers, so that they do not query all nodes at the same instant.
        let offset = self.interval * self.index / self.shared.experiment.followers.get().max(1);
        let mut next = self.now() + TimeSpan::from(offset);
        loop {
            tokio::select! {
                biased;
                _ = over.wait_for(|over| *over) => break,
                () = self.shared.clock.sleep_until_us(clock_us(next)) => {}
            }
            yield_to_other_runs(self.shared.progress, self.shared.clock).await;
            self.note_sent();
            let now = self.now();
            let has_given_up = !self.was_answered && self.rows.len() >= MAX_INITIAL_FAILURES;
            let mut polled = if has_given_up { Vec::new() } else { self.due_keys(now) };
            // A single read shows the cost, whereas a burst would delay the first writes.
            if (self.is_costly() || self.cost.requests == 0) && self.request_kind == RequestKind::EachKey {
                polled.sort_by_key(|key| self.unseen.get(key).and_then(|unseen| unseen.polled));
                polled.truncate(1);
            }
            let spaced: Duration = repeat_n(self.spacing, self.request_kind.requests(polled.len())).sum();
            let mut pause = self.interval.max(spaced);
            if self.shared.progress.lacks_cpu() {
                pause = pause.max(YIELDING_INTERVAL);
            }
            self.poll(&polled).await;
            let took = self.now().since(now).to_duration();
            let followers = self.shared.experiment.followers.get();
            let divisor = if self.is_costly() { COSTLY_DUTY_CYCLE_DIVISOR * followers } else { DUTY_CYCLE_DIVISOR };
            next = now + TimeSpan::from(pause.max(took * divisor));
        }
        self.note_sent();
        let unseen: Vec<&str> = self.unseen.keys().copied().collect();
        self.poll(&unseen).await;
        (self.rows, self.cost)
    }

    /// Whether reads are slow enough to affect the measurement. Multi-key reads are exempt, because they need only one
    /// request per round.
    fn is_costly(&self) -> bool {
        let answering = self.cost.answering_us.to_duration();
        self.request_kind != RequestKind::ManyKeys
            && answering > COSTLY * u32::try_from(self.cost.requests).unwrap_or(u32::MAX)
    }

    fn now(&self) -> Micros {
        Micros::from(self.shared.clock.now_us())
    }

    /// Adds the writes sent since the previous round to `unseen`.
    fn note_sent(&mut self) {
        let now = self.now();
        let sent = self.shared.sent.since(self.noticed);
        self.noticed += sent.len();
        for write in sent {
            if let Some(planned) =
                usize::try_from(write.get()).ok().and_then(|index| self.shared.plan.writes.get(index))
            {
                self.unseen.entry(&planned.key).or_default().insert(write, now);
            }
        }
    }

    fn due_keys(&self, now: Micros) -> Vec<&'a str> {
        let timeout = self.shared.timeout();
        self.unseen.iter().filter(|(_, unseen)| unseen.is_due(now, timeout)).map(|(key, _)| *key).collect()
    }

    /// Reads `keys` in batches, stopping after the first batch with a failure.
    async fn poll(&mut self, keys: &[&'a str]) {
        for batch in keys.chunks(self.request_kind.keys_at_a_time()) {
            if self.rows.len() + batch.len() > self.max_reads {
                return;
            }
            let now = self.now();
            for key in batch {
                if let Some(unseen) = self.unseen.get_mut(key) {
                    unseen.polled = Some(now);
                }
            }
            let responses = match self.request_kind {
                RequestKind::EachKey => join_all(batch.iter().map(|key| self.read(key))).await,
                RequestKind::ManyKeys => self.read_many(batch).await,
                RequestKind::WholeLog => self.read_log(batch).await,
            };
            // There is either one request per key or one request for the whole batch.
            let requests =
                if self.request_kind == RequestKind::EachKey { responses.len() } else { responses.len().min(1) };
            self.cost.requests += requests as u64;
            self.cost.answering_us += responses.iter().take(requests).map(|row| row.latency_us).sum();
            self.was_answered |= responses.iter().any(|row| row.outcome != ReadOutcome::Failed);
            let has_failed = responses.iter().any(|row| row.outcome == ReadOutcome::Failed);
            for row in responses {
                self.note_seen(&row.key, row.write);
                self.rows.push(ReadRow { read: self.rows.len() as u64, ..row });
            }
            if has_failed {
                return;
            }
        }
    }

    async fn read(&self, key: &str) -> ReadRow {
        let began = self.now();
        let response = self.shared.session.read(self.node, key).await;
        self.row(key, began, self.now(), response)
    }

    /// Reads `keys` in one request. A failure produces a single row, for the first key.
    async fn read_many(&self, keys: &[&str]) -> Vec<ReadRow> {
        let began = self.now();
        let response = self.shared.session.read_many(self.node, keys).await;
        let ended = self.now();
        match response {
            Ok(found) => keys.iter().zip(found).map(|(key, found)| self.row(key, began, ended, Ok(found))).collect(),
            Err(error) => keys.first().map(|key| self.row(key, began, ended, Err(error))).into_iter().collect(),
        }
    }

    /// Reads the whole log. Returns one row per new message, in log order within each key. A key without new messages
    /// gets one row for its last message.
    async fn read_log(&self, keys: &[&str]) -> Vec<ReadRow> {
        let began = self.now();
        let response = self.shared.session.dump(self.node).await;
        let ended = self.now();
        let dump = match response {
            Ok(dump) => dump,
            Err(error) => return keys.first().map(|key| self.row(key, began, ended, Err(error))).into_iter().collect(),
        };
        let mut messages: Vec<_> = dump.store.iter().collect();
        // Sort numerically: #10000 comes after #9999.
        messages.sort_by_key(|(position, _)| (position.len(), *position));
        let mut by_key: BTreeMap<&str, Vec<(WriteId, &str)>> = BTreeMap::new();
        for (_, message) in messages {
            if let Some(write) = self.shared.plan.write_of(message) {
                by_key.entry(&write.key).or_default().push((write.id, message));
            }
        }
        let found = |message: &str| Ok(Some(Found { value: message.to_owned(), version: None }));
        let rows = |key: &&str| {
            let all = by_key.get(key).map_or(&[][..], Vec::as_slice);
            let is_new = |write: &WriteId| self.unseen.get(key).is_some_and(|unseen| unseen.writes.contains(write));
            let mut shown: Vec<_> =
                all.iter().filter(|(write, _)| is_new(write)).map(|(_, message)| found(message)).collect();
            if shown.is_empty() {
                shown.push(all.last().map_or(Ok(None), |(_, last)| found(last)));
            }
            shown.into_iter().map(|response| self.row(key, began, ended, response)).collect::<Vec<_>>()
        };
        keys.iter().flat_map(rows).collect()
    }

    /// Converts a response to a row. A value that predates the run counts as absent.
    fn row(&self, key: &str, began: Micros, ended: Micros, response: Result<Option<Found>, SessionError>) -> ReadRow {
        let mut row = ReadRow {
            read: 0,
            purpose: ReadPurpose::Probe,
            session: self.index,
            node: self.node,
            key: key.into(),
            start_us: began - self.shared.start_us,
            latency_us: ended.since(began),
            outcome: ReadOutcome::Absent,
            write: None,
            version: None,
            error: None,
        };
        match response {
            Ok(Some(found)) if !self.shared.leftovers.has(self.node, key, &found.value) => {
                (row.outcome, row.version) = (ReadOutcome::Found, found.version);
                row.write = self.shared.plan.write_of(&found.value).map(|write| write.id);
                row.error = row.write.is_none().then(|| "the value was not written by this run".to_owned());
            }
            Ok(_) => {}
            Err(error) => (row.outcome, row.error) = (ReadOutcome::Failed, Some(error.to_string())),
        }
        row
    }

    fn note_seen(&mut self, key: &str, write: Option<WriteId>) {
        let (Some(write), Some(unseen)) = (write, self.unseen.get_mut(key)) else { return };
        unseen.remove(write);
        if unseen.writes.is_empty() {
            self.unseen.remove(key);
        }
    }
}

/// Converts a time to the clock's unsigned representation.
fn clock_us(at: Micros) -> u64 {
    u64::try_from(at.get()).unwrap_or(0)
}
