//! Missing evidence that affects every W, and not only the current setting.

use labctl_advice::Advice;
use labctl_core::config::Expect;
use labctl_metrics::LimitKind;

pub const STOPPED_EARLY: &str = "the measurement stopped early; let a new one finish";

pub(crate) struct EvidenceGaps {
    pub(crate) stopped_early: bool,
    /// How the cluster's settings changed during the run.
    pub(crate) change: Option<String>,
    /// Why a write that waits for any replica may be slower than the samples.
    pub(crate) untimed_wait: Option<String>,
}

impl EvidenceGaps {
    /// Why no W can pass a limit.
    fn reason(&self, kind: LimitKind) -> Option<&str> {
        match kind {
            _ if self.stopped_early => Some(STOPPED_EARLY),
            LimitKind::Survive(_) => self.change.as_deref(),
            _ => self.change.as_deref().or(self.untimed_wait.as_deref()),
        }
    }

    /// A sentence on why no change is known to meet the limits.
    pub(crate) fn obstacle(&self, limits: &Expect) -> Option<String> {
        let reason = LimitKind::all(limits).find_map(|kind| self.reason(kind))?;
        let mut sentence = format!("No W is known to meet your limits, because {reason}.");
        if LimitKind::all(limits).any(|kind| self.reason(kind).is_none()) {
            sentence += " For advice on --survive alone, omit the latency limits.";
        }
        Some(sentence)
    }

    /// Makes each pass without evidence inconclusive. A failure stays a failure.
    pub(crate) fn withdraw_passes(&self, limits: &Expect, advice: &mut Advice) {
        for (index, kind) in LimitKind::all(limits).enumerate() {
            if let Some(reason) = self.reason(kind) {
                advice.withdraw_passes(index, reason);
            }
        }
    }
}
