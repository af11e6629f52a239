//! What a check in progress reports to the user, and to the lanes around it.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use labctl_core::model::NodeId;
use labctl_run::systems::LOSS_BOUND;
use labctl_run::waits::{Wait, for_missing_writes};

use crate::schedule::Overlap;

/// The status of one attempt at a check.
pub(crate) struct StepStatus {
    wait: Wait,
    overlap: Overlap,
    has_seen_loss: AtomicBool,
}

impl StepStatus {
    pub(crate) fn new(subject: String, overlap: Overlap) -> Self {
        Self { wait: Wait::new(subject), overlap, has_seen_loss: false.into() }
    }

    pub(crate) fn between_checks() -> Self {
        Self::new("between checks".to_owned(), Overlap::default())
    }

    /// The check does something that load can disturb.
    pub(crate) fn is_busy(&self, activity: &str) {
        self.overlap.set_waiting(false);
        self.wait.describe(activity);
    }

    /// The `followers` have gained no write for the time `waited`. Load can change the result until the writes are overdue.
    pub(crate) fn awaits_loss(&self, followers: &[NodeId], waited: Duration, is_overdue: bool) {
        self.overlap.set_waiting(is_overdue);
        self.wait.describe(&for_missing_writes(followers, waited, LOSS_BOUND));
    }

    /// The check still counts as waiting, because its further requests only select a hint.
    pub(crate) fn record_loss(&self) {
        self.has_seen_loss.store(true, Ordering::Relaxed);
        self.wait.describe("looking for the cause of the lost writes");
    }

    pub(crate) fn has_seen_loss(&self) -> bool {
        self.has_seen_loss.load(Ordering::Relaxed)
    }
}

/// The activity of a check whose nodes are running.
pub(crate) const CHECKING: &str = "sending requests";
