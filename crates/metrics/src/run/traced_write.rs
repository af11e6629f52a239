//! The first writes of a run with their acknowledgements, from which the report chooses an example.

use labctl_core::data::{RunData, WriteOutcome};
use labctl_core::model::{Key, WriteId};

const MAX_WRITES: usize = 100;

/// A timeline with more followers would not fit on a page.
const MAX_FOLLOWERS: usize = 9;

/// A write that succeeded and that every follower acknowledged.
#[derive(Debug, Clone)]
pub struct TracedWrite {
    pub write: WriteId,
    pub key: Key,
    /// One entry per follower, in milliseconds since the client sent the write.
    pub acknowledgements_ms: Vec<f64>,
}

impl TracedWrite {
    /// The result is empty without a trace, and with faults, which affect different writes at each W.
    pub(super) fn first_of(run: &RunData) -> Vec<Self> {
        let followers = run.manifest.config.followers.get() as usize;
        if followers > MAX_FOLLOWERS || !run.faults.is_empty() {
            return Vec::new();
        }
        let messages: Vec<_> = run.replication.iter().take(MAX_WRITES * followers).collect();
        let mut traced = Vec::new();
        for messages in messages.chunk_by(|a, b| a.write == b.write).filter(|chunk| chunk.len() == followers) {
            let Some(row) = run.writes.iter().find(|row| row.write == messages[0].write) else { continue };
            let sent_us = row.start_us + row.late_by();
            let acknowledgements_ms: Option<Vec<f64>> =
                messages.iter().map(|message| Some((message.acked_us? - sent_us).as_ms())).collect();
            if let Some(acknowledgements_ms) = acknowledgements_ms
                && row.outcome == WriteOutcome::Ok
            {
                traced.push(Self { write: row.write, key: row.key, acknowledgements_ms });
            }
        }
        traced
    }
}
