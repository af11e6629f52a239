//! The result of one attempt at a check, and the rule that combines repeated attempts into a verdict.

use crate::verdict::{BrokenRule, CheckVerdict};

/// The request of a finding about nodes that do not start.
pub(crate) const START_REQUEST: &str = "the command that starts the nodes";

/// The reason why a check was not graded before the deadline.
pub(crate) const OUT_OF_TIME: &str = "the deadline passed before grading was complete";

/// The result of a check, or of one of its steps.
pub(crate) type Checked<T = ()> = Result<T, Finding>;

/// The reason why an attempt did not pass.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Finding {
    /// Behaviour that no correct node shows, however slow the machine is.
    Proven(BrokenRule),
    /// A failure that an overloaded machine or an earlier check could also cause, such as a timeout.
    Suspected(BrokenRule),
    /// A suspected failure to start or to write at this W, before the check could test its own rule.
    Unprepared(BrokenRule),
    /// The followers acknowledge writes, but reject every request for their data.
    Unreadable(BrokenRule),
    /// The machine was too slow for the attempt to show anything.
    Overloaded(String),
    /// The check could not run, for a reason outside the submission.
    NotJudged(String),
    DoesNotApply(String),
}

impl Finding {
    pub(crate) fn proven(sent: impl Into<String>, got: impl Into<String>, rule: impl Into<String>) -> Self {
        Self::Proven(BrokenRule { sent: sent.into(), got: got.into(), rule: rule.into(), usually: None })
    }

    pub(crate) fn suspected(sent: impl Into<String>, got: impl Into<String>, rule: impl Into<String>) -> Self {
        Self::Suspected(BrokenRule { sent: sent.into(), got: got.into(), rule: rule.into(), usually: None })
    }

    pub(crate) const fn is_failure(&self) -> bool {
        matches!(self, Self::Proven(_) | Self::Suspected(_) | Self::Unprepared(_) | Self::Unreadable(_))
    }

    /// The response that broke the rule, or the reason that there is no verdict.
    pub(crate) fn observation(&self) -> &str {
        match self {
            Self::Proven(broken) | Self::Suspected(broken) | Self::Unprepared(broken) | Self::Unreadable(broken) => {
                &broken.got
            }
            Self::Overloaded(why) | Self::NotJudged(why) | Self::DoesNotApply(why) => why,
        }
    }

    pub(crate) fn in_preparation(self) -> Self {
        match self {
            Self::Proven(broken) | Self::Suspected(broken) => Self::Unprepared(broken),
            other => other,
        }
    }

    pub(crate) fn under_overload(self) -> Self {
        let got = self.observation();
        Self::Overloaded(format!(
            "writes timed out while every CPU was busy; repeat the check on an idle machine without a CPU quota\n{got}"
        ))
    }

    /// Adds the usual cause of the failure.
    pub(crate) fn hint(self, cause: &str) -> Self {
        self.edit(|broken| broken.usually = Some(cause.to_owned()))
    }

    /// Replaces the rule that the failure cites. A check uses this to report its own requirement when a shared step,
    /// such as a plain write, fails.
    pub(crate) fn with_rule(self, rule: &str) -> Self {
        self.edit(|broken| rule.clone_into(&mut broken.rule))
    }

    /// Adds the state of the cluster to the request's description, for example `with f1 paused`.
    pub(crate) fn in_state(self, state: &str) -> Self {
        self.edit(|broken| broken.sent = format!("{}, {state}", broken.sent))
    }

    /// The finding for a mapping that labctl guessed. The followers may serve a request that discovery does not know.
    pub(crate) fn if_discovered(self) -> Self {
        let Self::Unreadable(BrokenRule { got, .. }) = self else { return self };
        Self::NotJudged(format!(
            "{got}\nserve a read or a dump on every node, or name the request with `labctl init --dump 'GET /PATH'`"
        ))
    }

    pub(crate) fn edit(mut self, change: impl FnOnce(&mut BrokenRule)) -> Self {
        if let Self::Proven(broken) | Self::Suspected(broken) | Self::Unprepared(broken) | Self::Unreadable(broken) =
            &mut self
        {
            change(broken);
        }
        self
    }
}

impl From<Finding> for CheckVerdict {
    fn from(finding: Finding) -> Self {
        match finding {
            Finding::Proven(broken)
            | Finding::Suspected(broken)
            | Finding::Unprepared(broken)
            | Finding::Unreadable(broken) => Self::Fails(broken),
            Finding::Overloaded(why) | Finding::NotJudged(why) => Self::NotJudged { why },
            Finding::DoesNotApply(why) => Self::DoesNotApply { why },
        }
    }
}

/// The attempts at one check and one W. After a suspected failure, the check is repeated, and it fails if two of
/// three attempts fail. One attempt that overload has spoiled does not count.
#[derive(Debug, Clone, Default)]
pub(crate) struct Attempts {
    pub(crate) seeds: Vec<u64>,
    pub(crate) failed_seeds: Vec<u64>,
    was_overloaded: bool,
}

impl Attempts {
    /// Whether a suspected failure of the next attempt would be the verdict.
    pub(crate) fn is_next_decisive(&self) -> bool {
        !self.failed_seeds.is_empty()
    }

    /// Records an attempt. Returns the verdict, or `None` if another attempt is needed.
    pub(crate) fn record(&mut self, seed: u64, result: Checked) -> Option<CheckVerdict> {
        if matches!(result, Err(Finding::Overloaded(_))) && !std::mem::replace(&mut self.was_overloaded, true) {
            return None;
        }
        self.seeds.push(seed);
        if result.as_ref().is_err_and(Finding::is_failure) {
            self.failed_seeds.push(seed);
        }
        let failures = self.failed_seeds.len();
        match result {
            Ok(()) => (self.seeds.len() > 2 * failures).then_some(CheckVerdict::Passes),
            Err(Finding::Suspected(_) | Finding::Unprepared(_)) if failures == 1 => None,
            Err(finding) => Some(finding.into()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_suspected_failures_are_repeated() {
        let suspected = || Err(Finding::suspected("sent", "got", "rule"));
        let overloaded = || suspected().map_err(Finding::under_overload);
        for (results, expected) in [
            (vec![Ok(())], "passes"),
            (vec![Err(Finding::proven("sent", "got", "rule"))], "fails"),
            (vec![suspected(), suspected()], "fails"),
            (vec![suspected(), Ok(()), suspected()], "fails"),
            (vec![suspected(), Ok(()), Ok(())], "passes"),
            (vec![suspected(), Err(Finding::NotJudged("deadline".into()))], "not judged"),
            (vec![overloaded(), Ok(())], "passes"),
            (vec![overloaded(), suspected(), suspected()], "fails"),
            (vec![suspected(), overloaded(), overloaded()], "not judged"),
        ] {
            let mut attempts = Attempts::default();
            let mut results = results.into_iter();
            let verdict = results.find_map(|result| attempts.record(1, result));
            assert_eq!((verdict.map(|verdict| verdict.word()), results.len()), (Some(expected), 0));
        }
    }
}
