//! `history.csv` and `guarantees.json`: the client operations of a run with reads.

use labctl_history::{Guarantee, History, HistoryBuilder, InputError, Kind, Operation, Outcome};
use serde::{Deserialize, Serialize};

use crate::model::{Key, Micros, Plain, ReadQuorum, Version, csv_row};

csv_row! {
    /// One client operation. A quorum read is one row, however many nodes it queried.
    pub struct HistoryRow {
        session: u32,
        op: Kind,
        key: Key,
        /// The value without its padding. `None` if a read failed or found the key absent.
        value: Option<String>,
        start_us: Micros,
        end_us: Micros,
        outcome: Outcome,
        version: Option<Version>,
        /// The nodes that responded to a read, separated by spaces.
        nodes: String,
        error: Option<String>,
    }
}

impl Plain for Kind {}
impl Plain for Outcome {}

/// The guarantees that the system documents for one read quorum, under the configuration of the run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DocumentedGuarantees {
    pub read_quorum: ReadQuorum,
    pub guarantees: Vec<Guarantee>,
}

/// The client operations of a run. Empty if the workload has no reads.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ClientHistory {
    /// The operations in order of start time.
    pub rows: Vec<HistoryRow>,
    /// Empty if labctl does not know the system's guarantees.
    pub documented: Vec<DocumentedGuarantees>,
}

impl ClientHistory {
    /// Converts the rows that satisfy `include` for the checker, with their line numbers in `history.csv`.
    ///
    /// # Errors
    /// If the rows are not a valid history with unique values.
    pub fn select(&self, include: impl Fn(&HistoryRow) -> bool) -> Result<History, InputError> {
        let mut builder = HistoryBuilder::default();
        for (line, row) in (2..).zip(&self.rows).filter(|(_, row)| include(row)) {
            builder.push(Operation {
                line,
                session: &row.session.to_string(),
                op: row.op,
                key: row.key.as_str(),
                value: row.value.as_deref(),
                start: row.start_us.get(),
                end: Some(row.end_us.get()),
                outcome: row.outcome,
            })?;
        }
        let history = builder.finish()?;
        history.require_unique_values()?;
        Ok(history)
    }
}
