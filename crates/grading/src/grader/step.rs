//! One check at one W, and the rules that decide how much one attempt at it counts.

use labctl_core::config::CheckName;
use labctl_core::model::Quorum;

use super::state::GradingRun;
use crate::checks::{Check, Coverage, Delays};
use crate::finding::{Attempts, Checked, Finding};

/// One check at one W, and its attempts so far.
#[derive(Clone)]
pub(super) struct Step {
    pub(super) check: &'static Check,
    pub(super) quorum: Quorum,
    pub(super) delays: Delays,
    pub(super) attempts: Attempts,
    pub(super) seconds: f64,
}

impl Step {
    pub(super) fn new(check: &'static Check, quorum: Quorum, delays: Delays) -> Self {
        Self { check, quorum, delays, attempts: Attempts::default(), seconds: 0.0 }
    }
}

impl GradingRun<'_> {
    /// Whether a suspected failure of the next attempt would be the verdict, so that the attempt must wait out its bounds.
    ///
    /// A check without points is not repeated. Once a loss is known, one more confirms it. Other checks then do not wait for
    /// it, but one with points does so until a check has confirmed it, because a run may lose writes for its own reasons.
    pub(super) fn is_decisive(&self, step: &Step) -> bool {
        if step.check.reports_loss && self.is_loss_known() {
            return true;
        }
        let expects_loss = self.known().has_confirmed_loss || self.is_loss_known() && self.is_unscored(step.check);
        if step.check.reads_followers && expects_loss {
            return false;
        }
        step.attempts.is_next_decisive() || self.is_unscored(step.check)
    }

    /// Whether the step must send its writes while no other cluster is busy. Load can hide cancelled replication from a
    /// grade, and can cause a loss that would decide a verdict.
    pub(super) fn must_run_alone(&self, step: &Step) -> bool {
        let is_graded = step.check.name == CheckName::Replication && step.check.test.is_none();
        is_graded || step.check.reports_loss && self.is_decisive(step)
    }

    pub(super) fn is_unscored(&self, check: &Check) -> bool {
        !check.is_required && self.candidate.marking.points(check.name, false) == 0
    }

    /// Whether an attempt counts although other clusters were running. A first timeout does, because it only leads to
    /// further attempts, and those run alone. Discarding it would give a node with an intermittent fault an extra chance.
    /// Local nodes may share a store outside their directory, so none of their failures is proof.
    pub(super) fn counts_despite_load(&self, step: &Step, result: &Checked) -> bool {
        match result {
            Ok(()) | Err(Finding::DoesNotApply(_)) => true,
            Err(Finding::Proven(_)) => self.are_independent(),
            Err(Finding::Suspected(_) | Finding::Unprepared(_)) => step.attempts.seeds.is_empty(),
            Err(Finding::NotJudged(_) | Finding::Overloaded(_) | Finding::Unreadable(_)) => false,
        }
    }

    /// The W at which to attempt a step. `None` if its W does not work, and the check has other steps at lower values.
    pub(super) fn writable_quorum(&self, step: &Step) -> Option<Quorum> {
        let unwritable = &self.known().unwritable;
        if step.check.requires_writes || !unwritable.contains(&step.quorum) {
            return Some(step.quorum);
        }
        if !matches!(step.check.coverage, Coverage::Main) {
            return None;
        }
        let mut lower = (1..step.quorum.get()).rev().flat_map(|quorum| Quorum::try_from(i64::from(quorum)));
        lower.find(|quorum| !unwritable.contains(quorum))
    }
}
