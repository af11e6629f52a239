//! Template variables that describe one divergent value.

use labctl_metrics::{Race, RacingWrite};
use serde::Serialize;

use crate::layout::number::compact_ms;

/// Times are in milliseconds since the first of the two writes was sent, and `None` if they were not observed.
#[derive(Clone, Serialize)]
pub(super) struct RaceFacts {
    quorum: u32,
    key: String,
    follower: String,
    /// The write that the follower ended with.
    older: String,
    older_sent: String,
    older_acknowledged: Option<String>,
    older_arrived: Option<String>,
    /// When a read of the follower returned the write, if polling proved the overwrite.
    older_read: Option<String>,
    /// The write that the leader ended with.
    newer: String,
    newer_sent: String,
    newer_acknowledged: Option<String>,
    newer_arrived: Option<String>,
    newer_read: Option<String>,
    /// Whether a trace or polling showed that the older write replaced the newer one.
    was_overwritten: bool,
}

impl RaceFacts {
    pub(super) fn new(race: &Race) -> Self {
        let Race { older, newer, .. } = race;
        Self {
            quorum: race.quorum,
            key: race.key.clone(),
            follower: race.follower.to_string(),
            older: older.write.to_string(),
            older_sent: sent(older),
            older_acknowledged: older.acknowledged_ms.map(compact_ms),
            older_arrived: older.arrived_ms.map(compact_ms),
            older_read: older.read_ms.map(compact_ms),
            newer: newer.write.to_string(),
            newer_sent: sent(newer),
            newer_acknowledged: newer.acknowledged_ms.map(compact_ms),
            newer_arrived: newer.arrived_ms.map(compact_ms),
            newer_read: newer.read_ms.map(compact_ms),
            was_overwritten: race.was_overwritten,
        }
    }

    pub(super) const fn has_arrivals(&self) -> bool {
        self.older_arrived.is_some()
    }
}

/// The first write defines the origin, so its time needs no decimals.
fn sent(write: &RacingWrite) -> String {
    if write.sent_ms == 0.0 { "0".to_owned() } else { compact_ms(write.sent_ms) }
}
