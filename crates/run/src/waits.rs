//! Lists what labctl is waiting for, so that a long silence can be explained.
//!
//! Runs and checks wait on several threads, and often at the same time. Each holds a [`Wait`], and whoever shows progress
//! reads them all with [`current`].

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use labctl_core::model::{NodeId, ignore_poison};
use labctl_text::list;

static WAITS: Mutex<BTreeMap<u64, String>> = Mutex::new(BTreeMap::new());
static NEXT_ID: AtomicU64 = AtomicU64::new(0);

/// A run or a check in progress. It is listed from its first description until it is dropped.
#[derive(Debug)]
pub struct Wait {
    id: u64,
    subject: String,
}

impl Wait {
    /// `subject` names the run or the check, such as `W = 1`.
    pub fn new(subject: String) -> Self {
        Self { id: NEXT_ID.fetch_add(1, Ordering::Relaxed), subject }
    }

    /// `activity` is a phrase such as `starting the nodes`.
    pub fn describe(&self, activity: &str) {
        ignore_poison(WAITS.lock()).insert(self.id, format!("{}: {activity}", self.subject));
    }
}

impl Drop for Wait {
    fn drop(&mut self) {
        ignore_poison(WAITS.lock()).remove(&self.id);
    }
}

/// One phrase for each wait, oldest first.
pub fn current() -> Vec<String> {
    ignore_poison(WAITS.lock()).values().cloned().collect()
}

/// Describes a wait for followers that lack writes, and that have gained none for the time `waited`.
pub fn for_missing_writes(followers: &[NodeId], waited: Duration, limit: Duration) -> String {
    format!("waiting for missing writes on {} ({} of {} s)", list(followers), waited.as_secs(), limit.as_secs())
}
