//! The example of divergence that the report shows: two writes to one key, of which a follower kept the older.

use labctl_core::data::{RunData, WriteOutcome, WriteRow};
use labctl_core::model::{Micros, NodeId, WriteId};

use crate::{Cause, Cell, Consistency};

#[derive(Debug, Clone)]
pub struct Race {
    pub quorum: u32,
    pub follower: NodeId,
    pub key: String,
    /// The write that the follower ended with.
    pub older: RacingWrite,
    /// The write that the leader ended with.
    pub newer: RacingWrite,
    /// Whether a trace or polling showed that the older write replaced the newer one.
    pub was_overwritten: bool,
}

/// Times are in milliseconds since the client sent the first of the two writes.
#[derive(Debug, Clone, Copy)]
pub struct RacingWrite {
    pub write: WriteId,
    pub sent_ms: f64,
    /// `None` if the write failed.
    pub acknowledged_ms: Option<f64>,
    /// When the write reached the follower. Only a trace records this.
    pub arrived_ms: Option<f64>,
    /// When a poll or the final dump showed the write on the follower, if that proved the overwrite.
    pub read_ms: Option<f64>,
}

impl Race {
    /// Prefers the traced overwrite with the largest gap between its arrivals, or else the polled one with the smallest
    /// gap between its reads. A value that is known to have another cause is never chosen.
    pub(super) fn of(run: &RunData, settled: &Consistency) -> Option<Self> {
        if !run.manifest.settled {
            return None;
        }
        let mut cells: Vec<&Cell> = settled.differing().collect();
        cells.retain(|cell| matches!(cell.cause, Some(Cause::Overtaken { .. } | Cause::Unknown)));
        cells.sort_by_key(|cell| clarity(cell));
        cells.into_iter().rev().find_map(|cell| Self::of_cell(run, cell))
    }

    fn of_cell(run: &RunData, cell: &Cell) -> Option<Self> {
        let older = find_write(run, cell.follower_write?)?;
        let newer = find_write(run, cell.leader_write?)?;
        let (older_at_us, newer_at_us, is_polled) = match cell.cause {
            Some(Cause::Overtaken { older_at_us, newer_at_us, seen_from_outside, .. }) => {
                (Some(older_at_us), Some(newer_at_us), seen_from_outside)
            }
            _ if sent_us(older) <= sent_us(newer) => (None, None, false),
            _ => return None,
        };
        let start_us = sent_us(older).min(sent_us(newer));
        Some(Self {
            quorum: run.manifest.quorum.get(),
            follower: cell.follower,
            key: cell.key.clone(),
            older: RacingWrite::new(older, older_at_us, is_polled, start_us),
            newer: RacingWrite::new(newer, newer_at_us, is_polled, start_us),
            was_overwritten: older_at_us.is_some(),
        })
    }
}

impl RacingWrite {
    fn new(row: &WriteRow, observed_us: Option<Micros>, is_polled: bool, start_us: Micros) -> Self {
        let observed_ms = observed_us.map(|at_us| (at_us - start_us).as_ms());
        Self {
            write: row.write,
            sent_ms: (sent_us(row) - start_us).as_ms(),
            acknowledged_ms: if row.outcome == WriteOutcome::Ok { Some((row.end() - start_us).as_ms()) } else { None },
            arrived_ms: if is_polled { None } else { observed_ms },
            read_ms: if is_polled { observed_ms } else { None },
        }
    }
}

fn clarity(cell: &Cell) -> Option<i64> {
    match cell.cause? {
        Cause::Overtaken { gap_us, seen_from_outside: true, .. } => Some(-gap_us.get()),
        Cause::Overtaken { gap_us, .. } => Some(gap_us.get()),
        _ => None,
    }
}

fn find_write(run: &RunData, write: WriteId) -> Option<&WriteRow> {
    run.writes.iter().find(|row| row.write == write)
}

fn sent_us(row: &WriteRow) -> Micros {
    row.start_us + row.late_by()
}
