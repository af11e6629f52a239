//! Lists what labctl is waiting for, so that a long silence can be explained.
//!
//! Runs and checks wait on several threads, and often at the same time. Each holds a [`Wait`], and whoever shows progress
//! reads them all with [`current`].

use std::collections::BTreeMap;
use std::fmt::Display;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use labctl_core::model::{NodeId, ignore_poison};
use labctl_text::list;

/// The activity of a discovery, whose subject is the Compose file.
pub const DISCOVERING: &str = "discovering the nodes' API and settings";

static WAITS: Mutex<BTreeMap<u64, String>> = Mutex::new(BTreeMap::new());
static NEXT_ID: AtomicU64 = AtomicU64::new(0);

/// A run, a check or another long step in progress. It is listed from its first description until it is dropped.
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

    /// A wait with a single activity.
    pub fn listed(subject: impl Display, activity: &str) -> Self {
        let wait = Self::new(subject.to_string());
        wait.describe(activity);
        wait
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
