//! Runs a workload with reads as sequential client sessions, and records their history.
//!
//! The sessions share one list of writes, which is generated in advance (the `Plan`). Each session repeatedly takes the
//! next write from that list, sends it, and then sends the reads that follow it. The keys to read depend only on the
//! seed and the write. Writes therefore start in list order, as they do in a workload without reads, and the run at
//! each W performs the same operations.

mod quorum_read;
#[cfg(test)]
mod tests;

use std::sync::atomic::{AtomicUsize, Ordering};

use async_trait::async_trait;
use futures_util::future::join_all;
use labctl_history::{Kind, Outcome};
use rand::RngExt;
use rand::rngs::ChaCha8Rng;
use rand::seq::IndexedRandom;

use self::quorum_read::QuorumReader;
use super::driver::Client;
use super::plan::Plan;
use super::snapshot::Leftovers;
use labctl_core::config::Experiment;
use labctl_core::data::{DocumentedGuarantees, HistoryRow, WriteOutcome, WriteRow};
use labctl_core::input::excerpt;
use labctl_core::model::{Key, Micros, NodeId, Quorum, named_stream};
use labctl_systems::{ClientSession, Found, PlannedWrite, ReadPath, Session, SessionError, WriteAnswer, system_of};

/// The client sessions of one run.
pub(super) struct Sessions<'a> {
    pub(super) client: Client<'a>,
    pub(super) experiment: &'a Experiment,
    pub(super) plan: &'a Plan,
    pub(super) leftovers: &'a Leftovers<'a>,
}

impl Sessions<'_> {
    /// Runs the workload and returns its operations in order of start time.
    pub(super) async fn run(&self) -> Vec<HistoryRow> {
        let next_write = AtomicUsize::new(0);
        let sessions = (0..self.experiment.workload.concurrency.get()).map(|id| self.run_session(id, &next_write));
        let mut rows: Vec<HistoryRow> = join_all(sessions).await.into_iter().flatten().collect();
        rows.sort_by_key(|row| row.start_us);
        rows
    }

    async fn run_session(&self, id: u32, next_write: &AtomicUsize) -> Vec<HistoryRow> {
        let Self { client: Client { session, clock, .. }, experiment, leftovers, .. } = *self;
        let connection = session.open_client().unwrap_or_else(|| Box::new(Stateless(session)));
        let repair = session.read_repair().filter(|_| experiment.clients.read_repair);
        let reader =
            QuorumReader { session: id, connection: connection.as_ref(), repair, experiment, clock, leftovers };
        let mut rows = Vec::new();
        while let Some(write) = self.plan.writes.get(next_write.fetch_add(1, Ordering::Relaxed)) {
            let written = self.client.measure(write, None, || connection.write(write)).await;
            self.record(&mut rows, write_row(id, &written)).await;
            let mut rng = named_stream(experiment.seed, &format!("load: reads after write {}", write.id));
            for key in self.keys_to_read(write, &mut rng) {
                self.record(&mut rows, self.read(&reader, key, &mut rng).await).await;
            }
        }
        rows
    }

    /// Records an operation and waits until the clock has passed its end. Equal timestamps count as concurrent, which
    /// would hide stale reads in virtual time.
    async fn record(&self, rows: &mut Vec<HistoryRow>, row: HistoryRow) {
        let end_us = self.client.start_us.get() + row.end_us.get();
        rows.push(row);
        self.client.clock.sleep_until_us(end_us.unsigned_abs() + 1).await;
    }

    /// Chooses the reads that follow `write`. Random reads have the same key distribution as the writes.
    fn keys_to_read(&self, write: &PlannedWrite, rng: &mut ChaCha8Rng) -> Vec<Key> {
        let clients = &self.experiment.clients;
        let mut keys = Vec::from_iter(clients.read_back.then_some(write.key));
        while rng.random_bool(clients.read_share.into()) {
            keys.extend(self.plan.writes.choose(rng).map(|other| other.key));
        }
        if clients.read_again { keys.into_iter().flat_map(|key| [key; 2]).collect() } else { keys }
    }

    async fn read(&self, reader: &QuorumReader<'_>, key: Key, rng: &mut ChaCha8Rng) -> HistoryRow {
        let start_us = self.elapsed();
        let result = reader.read(&key, rng).await;
        let end_us = self.elapsed();
        let error = result.as_ref().err().map(|error| single_line(&error.to_string()));
        let (nodes, found) = result.unwrap_or_default();
        HistoryRow {
            session: reader.session,
            op: Kind::Read,
            key,
            value: found.as_ref().map(|found| self.recorded_value(&found.value)),
            start_us,
            end_us,
            outcome: if error.is_some() { Outcome::Fail } else { Outcome::Ok },
            version: found.and_then(|found| found.version),
            nodes: nodes.iter().map(ToString::to_string).collect::<Vec<_>>().join(" "),
            error,
        }
    }

    /// Marks a value that no client wrote, so that it cannot be mistaken for an absent key, a planned value or a
    /// spreadsheet formula.
    fn recorded_value(&self, value: &str) -> String {
        match self.plan.write_of(value) {
            Some(_) => unpadded(value),
            None => single_line(&format!("foreign:{}", excerpt(value))),
        }
    }

    fn elapsed(&self) -> Micros {
        Micros::from(self.client.clock.now_us()) - self.client.start_us
    }
}

fn write_row(session: u32, write: &WriteRow) -> HistoryRow {
    HistoryRow {
        session,
        op: Kind::Write,
        key: write.key,
        value: Some(unpadded(&write.value)),
        start_us: write.start_us,
        end_us: write.end(),
        // A write that missed its quorum is not rolled back, so an error does not mean that it had no effect.
        outcome: if write.outcome == WriteOutcome::Ok { Outcome::Ok } else { Outcome::Unknown },
        version: write.version,
        nodes: String::new(),
        error: write.error.as_deref().map(|error| single_line(&format!("{}: {error}", NodeId::Leader))),
    }
}

fn unpadded(value: &str) -> String {
    value.trim_end_matches('.').to_owned()
}

/// Keeps each row on one line, because counterexamples refer to line numbers.
fn single_line(text: &str) -> String {
    text.replace(char::is_control, " ")
}

/// The guarantees that the experiment's system documents, per read quorum.
pub(super) fn documented_guarantees(experiment: &Experiment, write_quorum: Quorum) -> Vec<DocumentedGuarantees> {
    let system = experiment.clients.has_reads().then(|| system_of(experiment).ok()).flatten();
    let Some(levels) = system.as_ref().and_then(|system| system.read_levels()) else { return Vec::new() };
    let documented = |&read_quorum| {
        let guarantees = levels.guarantees(&ReadPath { experiment, write_quorum, read_quorum });
        DocumentedGuarantees { read_quorum, guarantees }
    };
    experiment.clients.read_quorums.iter().map(documented).collect()
}

/// The client of a system that has no per-client state.
struct Stateless<'a>(&'a dyn Session);

#[async_trait]
impl ClientSession for Stateless<'_> {
    async fn write(&self, write: &PlannedWrite) -> WriteAnswer {
        self.0.write(write).await
    }

    async fn read(&self, node: NodeId, key: &str) -> Result<Option<Found>, SessionError> {
        self.0.client_read(node, key).await
    }
}
