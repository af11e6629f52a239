//! Checks that a run's writes, traces, dumps and manifest are consistent with each other.
//!
//! Only impossible combinations count as contradictions. A leader that responds before reaching its quorum is a finding
//! about the system, not corrupt data. A trace lost in a crash, a node that restarted empty and an overflowed trace are
//! also valid.

mod clients;
mod dumps;
mod facts;
mod trace;

use self::facts::Facts;
pub(super) use self::facts::MessageIndex;
pub use self::facts::{Contradiction, RunFile};
use super::{RunData, at_once};

impl RunData {
    /// Returns all contradictions, in this order: manifest, writes, reads, traces, dumps, failover.
    pub fn cross_check(&self) -> Vec<Contradiction> {
        let facts = Facts::new(self);
        let mut found = clients::check_writes(&facts);
        found.extend(clients::check_reads(&facts));
        let (in_trace, in_dumps) = at_once(|| trace::check(&facts), || dumps::check(&facts));
        found.extend(in_trace);
        found.extend(in_dumps);
        let failover = self.failover.as_ref().and_then(|failover| failover.contradicts(&self.faults));
        found.extend(failover.map(|message| Contradiction::new(RunFile::Failover, None, message)));
        found
    }

    /// Records the contradictions and discards the affected dumps, traces, reads and failover record, so that no metric
    /// uses them.
    #[must_use]
    pub fn without_contradicted(mut self) -> Self {
        self.contradictions = self.cross_check();
        for contradiction in &self.contradictions {
            match &contradiction.file {
                RunFile::Settled(node) => drop(self.settled.remove(node)),
                RunFile::AtLastAck(node) => drop(self.at_last_ack.remove(node)),
                RunFile::Replication | RunFile::Arrivals => {
                    self.replication.clear();
                    self.arrivals.clear();
                }
                RunFile::Reads => self.reads.clear(),
                RunFile::Failover => self.failover = None,
                RunFile::Manifest | RunFile::Writes => {}
            }
        }
        self
    }

    /// Whether `writes.csv` and `manifest.json`, which every metric depends on, are free of contradictions.
    pub fn has_sound_writes(&self) -> bool {
        !self.contradictions.iter().any(|found| matches!(found.file, RunFile::Manifest | RunFile::Writes))
    }
}
