//! The results of each check at each W. The reports do not depend on the order in which the results arrive.

use std::collections::BTreeMap;

use labctl_core::config::CheckName;
use labctl_core::model::Quorum;

use crate::checks::Check;
use crate::verdict::{CheckReport, CheckVerdict};

enum State {
    Waiting,
    /// The check must be repeated alone.
    Postponed,
    Done(Box<CheckReport>),
}

impl State {
    fn has_failed(&self) -> bool {
        matches!(self, Self::Done(report) if report.failure().is_some())
    }
}

#[derive(Default)]
pub(super) struct Sheet {
    states: BTreeMap<CheckName, BTreeMap<Quorum, State>>,
}

impl Sheet {
    pub(super) fn add(&mut self, check: CheckName, quorum: Quorum) {
        self.states.entry(check).or_default().insert(quorum, State::Waiting);
    }

    pub(super) fn postpone(&mut self, check: CheckName, quorum: Quorum) {
        self.states.entry(check).or_default().insert(quorum, State::Postponed);
    }

    /// Returns whether this result decides the check.
    pub(super) fn record(&mut self, quorum: Quorum, report: CheckReport) -> bool {
        let states = self.states.entry(report.check).or_default();
        let had_failed = states.values().any(State::has_failed);
        states.insert(quorum, State::Done(Box::new(report)));
        let is_complete = states.values().all(|state| matches!(state, State::Done(_)));
        !had_failed && (is_complete || states.values().any(State::has_failed))
    }

    pub(super) fn has_failed(&self, check: CheckName) -> bool {
        self.states.get(&check).is_some_and(|states| states.values().any(State::has_failed))
    }

    pub(super) fn has_failed_below(&self, check: CheckName, quorum: Quorum) -> bool {
        self.below(check, quorum).any(State::has_failed)
    }

    pub(super) fn is_postponed_below(&self, check: CheckName, quorum: Quorum) -> bool {
        self.below(check, quorum).any(|state| matches!(state, State::Postponed))
    }

    /// The steps that precede the one at `quorum`. W = 0 comes last, because it is not part of the assignment.
    fn below(&self, check: CheckName, quorum: Quorum) -> impl Iterator<Item = &State> {
        let states = self.states.get(&check).into_iter().flatten();
        states
            .filter(move |(other, _)| other.get() > 0 && (**other < quorum || quorum.get() == 0))
            .map(|(_, state)| state)
    }

    /// The worst result. A failure is reported at its lowest W.
    pub(super) fn report(&self, check: &Check) -> CheckReport {
        let mut merged =
            check.report(CheckVerdict::does_not_apply("this system cannot run at the W that the check needs"));
        for state in self.states.get(&check.name).into_iter().flat_map(BTreeMap::values) {
            if let State::Done(report) = state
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

    #[test]
    fn a_check_is_decided_once_and_reported_at_its_lowest_failure() {
        let (check, mut sheet) = (&CHECKS[0], Sheet::default());
        let fails = |sent| check.report(CheckVerdict::fails(sent, "got", "rule", None));
        let [one, two, three] = [Quorum::constant(1), Quorum::constant(2), Quorum::constant(3)];
        for quorum in [one, two, three] {
            sheet.add(check.name, quorum);
        }
        assert!(!sheet.record(one, check.report(CheckVerdict::Passes)));
        assert!(sheet.record(three, fails("at 3")));
        assert!(!sheet.has_failed_below(check.name, two));
        assert!(!sheet.record(two, fails("at 2")));
        assert_eq!(sheet.report(check), fails("at 2"));
        assert!(sheet.has_failed_below(check.name, Quorum::constant(0)));
    }
}
