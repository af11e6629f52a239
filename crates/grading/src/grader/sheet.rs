//! The results of each check at each W. The reports do not depend on the order in which the results arrive.

use std::collections::{BTreeMap, BTreeSet};

use labctl_core::config::CheckName;
use labctl_core::model::Quorum;

use crate::checks::Check;
use crate::verdict::{CheckReport, CheckVerdict, NO_QUORUM};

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
    /// The values of W at which the writes of `not-early` got no response. They may have succeeded after labctl gave up.
    pub(super) unanswered: BTreeSet<Quorum>,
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
        let is_provisional = report.check == CheckName::NotEarly && !self.unanswered.is_empty();
        let states = self.states.entry(report.check).or_default();
        let had_failed = states.values().any(State::has_failed);
        states.insert(quorum, State::Done(Box::new(report)));
        let is_complete = !is_provisional && states.values().all(|state| matches!(state, State::Done(_)));
        !had_failed && (is_complete || states.values().any(State::has_failed))
    }

    pub(super) fn has_failed_below(&self, check: CheckName, quorum: Quorum) -> bool {
        self.below(check, quorum).any(State::has_failed)
    }

    pub(super) fn is_postponed_below(&self, check: CheckName, quorum: Quorum) -> bool {
        self.below(check, quorum).any(|state| matches!(state, State::Postponed))
    }

    fn below(&self, check: CheckName, quorum: Quorum) -> impl Iterator<Item = &State> {
        self.states.get(&check).into_iter().flat_map(move |states| states.range(..quorum)).map(|(_, state)| state)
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
        if check.name == CheckName::NotEarly
            && merged.failure().is_none()
            && let Some(proof) = self.success_without_quorum()
        {
            return CheckReport { check: check.name, title: merged.title, seconds: merged.seconds, ..proof.clone() };
        }
        merged
    }

    /// The report of `no-quorum`, if it saw a write succeed at a W where `not-early` saw no response.
    fn success_without_quorum(&self) -> Option<&CheckReport> {
        let (quorum, State::Done(report)) = self.states.get(&CheckName::NoQuorum)?.first_key_value()? else {
            return None;
        };
        if self.unanswered.contains(quorum) && report.failure()?.rule == NO_QUORUM { Some(report) } else { None }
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
    }

    #[test]
    fn a_success_without_a_quorum_fails_not_early_only_if_its_own_writes_got_no_response() {
        let [not_early, no_quorum] = [CheckName::NotEarly, CheckName::NoQuorum]
            .map(|name| CHECKS.iter().find(|check| check.name == name).unwrap());
        let fails = |rule| CheckVerdict::fails("sent", "got", rule, None);
        for (unanswered, evidence, expected) in [
            (2, fails(NO_QUORUM), fails(NO_QUORUM)),
            (1, fails(NO_QUORUM), CheckVerdict::Passes),
            (2, fails("writes must succeed again"), CheckVerdict::Passes),
            (2, CheckVerdict::Passes, CheckVerdict::Passes),
        ] {
            let mut sheet = Sheet { unanswered: [Quorum::constant(unanswered)].into(), ..Sheet::default() };
            let is_announced = sheet.record(Quorum::constant(2), not_early.report(CheckVerdict::Passes));
            sheet.record(Quorum::constant(2), no_quorum.report(evidence));
            assert_eq!((is_announced, sheet.report(not_early)), (false, not_early.report(expected)));
        }
    }
}
