//! Divides the divergent values among their causes.
//!
//! A trace or polling records the cause of a value. The other values have only a cause that predicts the counts, and it
//! takes no more of them than it can explain. The rest stay unknown, so that one fault cannot hide another.

use super::ExperimentAnalysis;
use crate::{CauseCounts, DivergenceFit};

/// Every divergent value is counted once.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Attribution {
    /// The recorded causes. `unknown` counts the values that have no probable cause either.
    pub recorded: CauseCounts,
    pub probably_reordered: u64,
    /// The values that are probably missing because only W followers store each write.
    pub probably_unsent: u64,
}

impl ExperimentAnalysis {
    /// The causes at the selected quorums, if their final values could be compared.
    pub fn attribution(&self, is_selected: impl Fn(u32) -> bool) -> Attribution {
        let findings =
            self.convergence.iter().filter(|finding| finding.missing.is_none() && is_selected(finding.quorum));
        let mut recorded: CauseCounts = findings.map(|finding| finding.causes).sum();
        let last = self.causes.last_writes(is_selected);
        let (unsent, raced) = match self.causes.divergence {
            None => (0, 0),
            Some(DivergenceFit::Race) => (0, last.older.saturating_sub(recorded.total() - recorded.unknown)),
            Some(DivergenceFit::QuorumOnly) => (last.unsent, last.raced),
        };
        let probably_unsent = unsent.min(recorded.unknown);
        let probably_reordered = raced.min(recorded.unknown - probably_unsent);
        recorded.unknown -= probably_unsent + probably_reordered;
        Attribution { recorded, probably_reordered, probably_unsent }
    }

    /// Returns the number of divergent values that have neither a recorded cause nor one that predicts them.
    pub fn unexplained_values(&self, is_selected: impl Fn(u32) -> bool) -> u64 {
        self.attribution(is_selected).recorded.unknown
    }

    /// The values that the race explains although only W followers store each write, which is a second fault.
    pub fn raced_within_quorum(&self) -> u64 {
        let found = self.attribution(|_| true);
        if found.probably_unsent > 0 { found.probably_reordered + found.recorded.reordered } else { 0 }
    }
}
