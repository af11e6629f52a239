//! Generates test writes.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{SystemTime, UNIX_EPOCH};

use labctl_core::model::WriteId;
use labctl_systems::PlannedWrite;

/// A write with a unique value, because nodes may contain data from an earlier probe.
pub(crate) fn planned(id: u64, key: &str) -> PlannedWrite {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    PlannedWrite { id: WriteId::new(id), key: key.into(), value: format!("value-{}", now.as_micros()) }
}

/// Generates writes, each to a different key.
#[derive(Debug, Default)]
pub(crate) struct Writes(AtomicU64);

impl Writes {
    pub(crate) fn next(&self) -> PlannedWrite {
        let id = self.0.fetch_add(1, Ordering::Relaxed);
        planned(id, &format!("labctlprobe{id}"))
    }
}
