//! The results of each check at each W. The reports do not depend on the order in which the results arrive.

use std::collections::BTreeMap;

use labctl_core::model::Quorum;

use crate::checks::Check;
use crate::verdict::{CheckReport, CheckVerdict};

enum StepState {
    Waiting,
    /// The check must be repeated alone.
    Postponed,
    Done(Box<CheckReport>),
}

impl StepState {
    fn has_failed(&self) -> bool {
        matches!(self, Self::Done(report) if report.failure().is_some())
    }
}

#[derive(Default)]
pub(super) struct Sheet {
    /// By the check's title.
    states: BTreeMap<&'static str, BTreeMap<Quorum, StepState>>,
}

impl Sheet {
    pub(super) fn add(&mut self, check: &Check, quorum: Quorum) {
        self.states.entry(check.title).or_default().insert(quorum, StepState::Waiting);
    }

    pub(super) fn postpone(&mut self, check: &Check, quorum: Quorum) {
        self.states.entry(check.title).or_default().insert(quorum, StepState::Postponed);
    }

    /// Returns whether this result decides the check.
    pub(super) fn record(&mut self, check: &Check, quorum: Quorum, report: CheckReport) -> bool {
        let states = self.states.entry(check.title).or_default();
        let had_failed = states.values().any(StepState::has_failed);
        states.insert(quorum, StepState::Done(Box::new(report)));
        let is_complete = states.values().all(|state| matches!(state, StepState::Done(_)));
        !had_failed && (is_complete || states.values().any(StepState::has_failed))
    }

    pub(super) fn has_failed_below(&self, check: &Check, quorum: Quorum) -> bool {
        self.below(check, quorum).any(StepState::has_failed)
    }

    pub(super) fn is_postponed_below(&self, check: &Check, quorum: Quorum) -> bool {
        self.below(check, quorum).any(|state| matches!(state, StepState::Postponed))
    }

    /// The steps that precede the one at `quorum`. W = 0 comes last, because it is not part of the assignment.
    fn below(&self, check: &Check, quorum: Quorum) -> impl Iterator<Item = &StepState> {
        let states = self.states.get(check.title).into_iter().flatten();
        states
            .filter(move |(other, _)| other.get() > 0 && (**other < quorum || quorum.get() == 0))
            .map(|(_, state)| state)
    }

    /// The worst result. A failure is reported at its lowest W.
    pub(super) fn report(&self, check: &Check) -> CheckReport {
        let mut merged =
            check.report(CheckVerdict::does_not_apply("this system cannot run at the W that the check needs"));
        for state in self.states.get(check.title).into_iter().flat_map(BTreeMap::values) {
            if let StepState::Done(report) = state
                && merged.failure().is_none()
            {
                merged.merge((**report).clone());
            }
        }
        merged
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::CHECKS;
    use crate::finding::Finding;

    #[test]
    fn a_check_is_decided_once_and_reported_at_its_lowest_failure() {
        let (check, mut sheet) = (&CHECKS[0], Sheet::default());
        let fails = |sent| check.report(CheckVerdict::from(Finding::proven(sent, "got", "rule")));
        let [one, two, three] = [Quorum::constant(1), Quorum::constant(2), Quorum::constant(3)];
        for quorum in [one, two, three] {
            sheet.add(check, quorum);
        }
        assert!(!sheet.record(check, one, check.report(CheckVerdict::Passes)));
        assert!(sheet.record(check, three, fails("at 3")));
        assert!(!sheet.has_failed_below(check, two));
        assert!(!sheet.record(check, two, fails("at 2")));
        assert_eq!(sheet.report(check), fails("at 2"));
        assert!(sheet.has_failed_below(check, Quorum::constant(0)));
    }
}
