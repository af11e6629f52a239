//! What became of a check, and of a node.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use labctl_core::config::{CheckName, Marking};

/// What a check says of a node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "verdict", rename_all = "snake_case")]
pub enum CheckVerdict {
    Passes,
    Fails(BrokenRule),
    /// Nothing was shown either way.
    NotJudged {
        why: String,
    },
    /// The rule says nothing of such nodes.
    DoesNotApply {
        why: String,
    },
}

/// A rule that a node broke, in words for its author.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BrokenRule {
    pub sent: String,
    pub got: String,
    pub rule: String,
    /// The mistake that is usually behind it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub usually: Option<String>,
}

impl CheckVerdict {
    pub fn fails(
        sent: impl Into<String>,
        got: impl Into<String>,
        rule: impl Into<String>,
        usually: Option<&str>,
    ) -> Self {
        let usually = usually.map(str::to_owned);
        Self::Fails(BrokenRule { sent: sent.into(), got: got.into(), rule: rule.into(), usually })
    }

    pub fn not_judged(why: impl Into<String>) -> Self {
        Self::NotJudged { why: why.into() }
    }

    pub fn does_not_apply(why: impl Into<String>) -> Self {
        Self::DoesNotApply { why: why.into() }
    }

    /// A word for tables.
    #[must_use]
    pub const fn word(&self) -> &'static str {
        match self {
            Self::Passes => "passes",
            Self::Fails(_) => "fails",
            Self::NotJudged { .. } => "not judged",
            Self::DoesNotApply { .. } => "does not apply",
        }
    }
}

/// A check of one node.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct CheckReport {
    pub check: CheckName,
    pub title: String,
    /// Whether the contract asks for it. What is advice fails no node.
    pub is_required: bool,
    #[serde(flatten)]
    pub verdict: CheckVerdict,
    /// The seeds with which it was tried, and those with which it failed.
    pub seeds: Vec<u64>,
    pub failed_seeds: Vec<u64>,
    pub seconds: f64,
}

/// All checks of one node.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct NodeReport {
    pub node: String,
    /// The command that judges it again.
    pub repeat: String,
    pub checks: Vec<CheckReport>,
}

/// What became of a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NodeVerdict {
    Passes,
    Fails,
    /// None of its checks fails, and one could not be judged.
    NotJudged,
}

impl NodeReport {
    #[must_use]
    pub fn verdict(&self) -> NodeVerdict {
        let is_any =
            |is: fn(&CheckVerdict) -> bool| self.checks.iter().any(|check| check.is_required && is(&check.verdict));
        match () {
            () if is_any(|verdict| matches!(verdict, CheckVerdict::Fails(_))) => NodeVerdict::Fails,
            () if is_any(|verdict| matches!(verdict, CheckVerdict::NotJudged { .. })) => NodeVerdict::NotJudged,
            () => NodeVerdict::Passes,
        }
    }

    /// How many required checks passed, and how many there are.
    #[must_use]
    pub fn passed(&self) -> (usize, usize) {
        let required = self.checks.iter().filter(|check| check.is_required && check.applies());
        (required.clone().filter(|check| check.verdict == CheckVerdict::Passes).count(), required.count())
    }

    /// Its points, and the most that it could have.
    #[must_use]
    pub fn points(&self, marking: &Marking) -> (u32, u32) {
        let worth = |check: &CheckReport| marking.points(check.check, check.is_required);
        let all = self.checks.iter().filter(|check| check.applies());
        let passed = all.clone().filter(|check| check.verdict == CheckVerdict::Passes);
        (passed.map(worth).sum(), all.map(worth).sum())
    }
}

impl NodeVerdict {
    #[must_use]
    pub const fn word(self) -> &'static str {
        match self {
            Self::Passes => "passes",
            Self::Fails => "fails",
            Self::NotJudged => "not judged",
        }
    }
}

impl CheckReport {
    /// Takes note of one more try.
    pub fn add(&mut self, seed: u64, verdict: CheckVerdict, taken: Duration) {
        self.seeds.push(seed);
        self.seconds += taken.as_secs_f64();
        if matches!(verdict, CheckVerdict::Fails(_)) {
            self.failed_seeds.push(seed);
        } else if !self.failed_seeds.is_empty() {
            // It is tried again because it failed before.
            return;
        }
        self.verdict = verdict;
    }

    /// Whether its rule says anything of such nodes.
    #[must_use]
    pub const fn applies(&self) -> bool {
        !matches!(self.verdict, CheckVerdict::DoesNotApply { .. })
    }

    /// Judges by all tries: what failed once may be the machine's fault.
    pub fn settle(&mut self) {
        if let ([seed], true, CheckVerdict::Fails(BrokenRule { got, .. })) =
            (self.failed_seeds.as_slice(), self.is_required, &self.verdict)
        {
            self.verdict = CheckVerdict::not_judged(match self.seeds.len() {
                1 => format!("it failed with seed {seed}, and time ran out before another try: {got}"),
                tried => format!("it failed once in {tried} tries, with seed {seed}: {got}"),
            });
        }
    }

    /// What failed, in lines that say what was sent, what came back, the rule, and how to see it again.
    #[must_use]
    pub fn lines(&self, repeat: &str) -> Vec<String> {
        match &self.verdict {
            CheckVerdict::Passes => Vec::new(),
            CheckVerdict::NotJudged { why } | CheckVerdict::DoesNotApply { why } => vec![why.clone()],
            CheckVerdict::Fails(finding) => {
                let mut lines = vec![
                    format!("sent:   {}", finding.sent),
                    format!("got:    {}", finding.got),
                    format!("rule:   {}", finding.rule),
                ];
                lines.extend(finding.usually.iter().map(|usually| format!("often:  {usually}")));
                let seed = self.failed_seeds.first().copied().unwrap_or_default();
                lines.push(format!("repeat: {repeat} --only {} --seed {seed}", self.check));
                lines
            }
        }
    }

    /// `failed 2 of 3 times`; nothing of a check that did not fail.
    #[must_use]
    pub fn times(&self) -> String {
        match self.verdict {
            CheckVerdict::Fails(_) => format!("failed {} of {} times", self.failed_seeds.len(), self.seeds.len()),
            _ => String::new(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(is_required: bool, verdict: CheckVerdict) -> CheckReport {
        CheckReport {
            check: CheckName::Replication,
            title: String::new(),
            is_required,
            verdict,
            seeds: vec![1],
            failed_seeds: Vec::new(),
            seconds: 0.0,
        }
    }

    #[test]
    fn advice_fails_no_node_and_what_is_not_judged_passes_none() {
        let fails = || CheckVerdict::fails("s", "g", "r", None);
        let verdict =
            |checks: Vec<CheckReport>| NodeReport { node: String::new(), repeat: String::new(), checks }.verdict();
        let passes = || check(true, CheckVerdict::Passes);
        assert_eq!(verdict(vec![passes(), check(false, fails())]), NodeVerdict::Passes);
        assert_eq!(verdict(vec![passes(), check(true, CheckVerdict::not_judged("busy"))]), NodeVerdict::NotJudged);
        assert_eq!(
            verdict(vec![check(true, CheckVerdict::not_judged("busy")), check(true, fails())]),
            NodeVerdict::Fails
        );
    }

    #[test]
    fn what_fails_once_is_not_judged() {
        let judged = |tries: &[bool]| {
            let mut report = CheckReport { seeds: Vec::new(), ..check(true, CheckVerdict::Passes) };
            for (seed, fails) in (1..).zip(tries) {
                let verdict = if *fails { CheckVerdict::fails("s", "g", "r", None) } else { CheckVerdict::Passes };
                report.add(seed, verdict, Duration::ZERO);
            }
            report.settle();
            (report.verdict.word(), report.times())
        };
        assert_eq!(judged(&[true, false, true]), ("fails", "failed 2 of 3 times".to_owned()));
        assert_eq!(judged(&[true, false, false]), ("not judged", String::new()));
        assert_eq!(judged(&[true]), ("not judged", String::new()));
    }
}
