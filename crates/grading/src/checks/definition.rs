//! What a check consists of, and the conditions under which it runs.

use labctl_core::config::{CheckName, Experiment};
use labctl_core::data::IntegrationTest;
use labctl_core::model::{Distribution, Quorum};
use labctl_run::discovery::Scope;

use crate::candidate::shorten_delay;
use crate::rules::delay::{can_set_minimum, measured_delay};
use crate::rules::{Observed, Part};
use crate::test_cluster::TestCluster;
use crate::verdict::{CheckReport, CheckVerdict};

/// A write quorum, relative to the number of followers N.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum CheckedQuorum {
    One,
    AllButOne,
    All,
    /// N + 1.
    TooMany,
}

impl CheckedQuorum {
    /// The value of W, or `None` if there are too few followers.
    pub fn of(self, followers: u32) -> Option<Quorum> {
        let quorum = match self {
            Self::One => 1,
            Self::AllButOne => followers.checked_sub(1).filter(|quorum| *quorum > 0)?,
            Self::All => followers,
            Self::TooMany => followers + 1,
        };
        i64::from(quorum).try_into().ok()
    }
}

/// The values of W at which a check runs.
#[derive(Clone, Copy)]
pub(crate) enum Coverage {
    /// Only [`Check::at`].
    Main,
    /// 1, and also 0 if the experiment has it.
    Lowest,
    /// 1 and N.
    Extremes,
    /// 1 to N.
    Every,
}

/// The delay range of a cluster.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Delays {
    /// The assignment's maximum. With short delays, a slow node or a busy machine would send all replication requests
    /// before the leader could cancel any.
    Long,
    Short,
    /// A range with a minimum, at which the leader's timing is measured.
    Measured,
}

impl Delays {
    /// Sets this range in an experiment that has the short one.
    pub(crate) fn apply(self, experiment: &mut Experiment, long: Option<Distribution>) {
        let delay = match self {
            Self::Short => None,
            Self::Long => long,
            // Nodes whose delay labctl cannot set must have the assignment's.
            Self::Measured => measured_delay(experiment).or(long),
        };
        if let Some(delay) = delay {
            experiment.network.delay = delay;
        }
    }
}

/// The state in which a check that passes leaves the cluster.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Impact {
    None,
    /// Followers were paused or restarted, and the leader may not have recovered.
    Disturbed,
    /// A node is dead.
    Destroyed,
}

/// A test of one requirement of the assignment.
pub struct Check {
    pub name: CheckName,
    /// The requirement, as shown to students.
    pub title: &'static str,
    /// If false, the check is advisory and cannot fail the node.
    pub is_required: bool,
    /// The main W for this check. [`Self::quorums`] lists all of them.
    pub at: CheckedQuorum,
    pub(crate) coverage: Coverage,
    pub(crate) impact: Impact,
    /// The delays at W = 0 and W = 1.
    pub(crate) delays: Delays,
    /// Whether the check begins by testing that the followers can be read, so that one such finding applies to it too.
    pub(crate) reads_followers: bool,
    /// Whether the check is about lost writes. Any other check does not wait for writes of nodes that are known to lose them.
    pub(crate) reports_loss: bool,
    /// The part of a discovered mapping that the verdict depends on.
    pub(crate) needs: Scope,
    /// Whether it counts against this check that the nodes do not start or accept writes at a W above 1. Any other check
    /// is judged at a lower W, so that the fault is charged once.
    pub(crate) requires_writes: bool,
    /// The parts of the check, which must all pass. The grader can replace the nodes between two parts.
    pub(crate) parts: &'static [Part],
    /// The integration test that this check performs. It then only borrows its name.
    pub(crate) test: Option<IntegrationTest>,
}

impl Check {
    /// A report with this verdict and no recorded attempts.
    pub fn report(&self, verdict: CheckVerdict) -> CheckReport {
        CheckReport {
            check: self.name,
            title: self.title.to_owned(),
            is_required: self.is_required,
            verdict,
            seeds: Vec::new(),
            failed_seeds: Vec::new(),
            seconds: 0.0,
        }
    }

    /// Names the check in progress messages.
    pub(crate) fn label(&self) -> String {
        self.test.map_or_else(|| self.name.to_string(), |_| format!("the test \"{}\"", self.title))
    }

    /// Every W above 0 at which the check must pass.
    pub fn quorums(&self, followers: u32) -> Vec<Quorum> {
        let all = (1..=followers).filter_map(|quorum| Quorum::try_from(i64::from(quorum)).ok());
        match self.coverage {
            Coverage::Every => all.collect(),
            Coverage::Extremes => all.filter(|quorum| [1, followers].contains(&quorum.get())).collect(),
            Coverage::Main | Coverage::Lowest => self.at.of(followers).into_iter().collect(),
        }
    }

    pub(crate) fn delays_at(&self, quorum: Quorum, experiment: &Experiment) -> Delays {
        match self.delays {
            // Without a minimum delay, concurrent writes are timed at W = N.
            Delays::Measured if !can_set_minimum(experiment) => Delays::Measured,
            delays if quorum.get() <= 1 => delays,
            _ => Delays::Short,
        }
    }

    /// An assignment's experiment, with the delays at which the grader runs this check.
    pub fn experiment_at(&self, quorum: Quorum, mut experiment: Experiment) -> anyhow::Result<Experiment> {
        let long = shorten_delay(&mut experiment)?;
        self.delays_at(quorum, &experiment).apply(&mut experiment, long);
        Ok(experiment)
    }

    /// Runs the check once, at the cluster's W, until a part leaves the nodes unusable.
    pub async fn judge(&self, cluster: &TestCluster<'_>) -> CheckVerdict {
        for part in self.parts {
            let mut observed = Observed::default();
            if let Err(finding) = part.run(cluster, &mut observed).await {
                return finding.into();
            }
            if observed.is_spent {
                break;
            }
        }
        CheckVerdict::Passes
    }
}
