//! The state that all lanes of one candidate share.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock};

use labctl_clusters::Backend;
use labctl_core::config::Experiment;
use labctl_core::model::{Quorum, ignore_poison};
use labctl_run::control::Control;
use labctl_run::copies::may_need_project;
use labctl_run::nodes::are_independent;
use labctl_run::probe::PriorStarts;
use labctl_run::sources::Sources;
use tokio_util::sync::CancellationToken;

use super::sheet::Sheet;
use crate::candidate::Candidate;
use crate::finding::{Checked, Finding};
use crate::startup::{diagnose, diagnose_first_start};
use crate::verdict::CheckReport;

pub(super) struct GradingRun<'a> {
    pub(super) seed: u64,
    pub(super) notify: fn(&str),
    pub(super) candidate: &'a Candidate,
    pub(super) sources: &'a Sources,
    /// Cancelled at the deadline, or when labctl is interrupted.
    pub(super) stop: CancellationToken,
    pub(super) backend: OnceLock<Arc<dyn Backend>>,
    pub(super) control: Control,
    known: Mutex<Known>,
}

/// The results that all lanes share.
#[derive(Default)]
pub(super) struct Known {
    pub(super) sheet: Sheet,
    /// The result of starting the nodes, by W and seed. A failed start can be slow, so it is not repeated for each check.
    pub(super) starts: BTreeMap<(Quorum, u64), Checked>,
    /// Whether the nodes have started before, which excuses a timeout.
    pub(super) has_started: bool,
    /// Whether the first start failed in a way that the nodes' copies of the project may have caused.
    pub(super) has_failed_in_copy: bool,
    /// Whether a check has failed because of lost writes.
    pub(super) has_confirmed_loss: bool,
    /// The values of W at which the nodes have repeatedly failed to start or to accept a write.
    pub(super) unwritable: BTreeSet<Quorum>,
    /// The result of every check that reads the followers, once they are known to be unreadable.
    pub(super) unreadable: Option<Finding>,
}

impl<'a> GradingRun<'a> {
    pub(super) fn new(
        candidate: &'a Candidate,
        sources: &'a Sources,
        seed: u64,
        notify: fn(&str),
        stop: CancellationToken,
    ) -> Self {
        Self {
            seed,
            notify,
            candidate,
            sources,
            stop,
            backend: OnceLock::new(),
            control: Control::default(),
            known: Mutex::new(Known { has_started: candidate.is_discovered(), ..Known::default() }),
        }
    }

    pub(super) fn known(&self) -> MutexGuard<'_, Known> {
        ignore_poison(self.known.lock())
    }

    pub(super) fn prior_starts(&self) -> PriorStarts {
        let has_started = self.known().has_started;
        PriorStarts { has_started, formation: self.candidate.formation.clone(), sources: self.sources.clone() }
    }

    pub(super) fn diagnose_start(&self, error: &anyhow::Error) -> Finding {
        let experiment = &self.candidate.experiment;
        if self.known().has_started {
            return diagnose(error, experiment);
        }
        self.known().has_failed_in_copy =
            self.backend.get().is_some_and(|backend| may_need_project(error, experiment, backend.as_ref()));
        diagnose_first_start(error, experiment)
    }

    /// Whether a run or a check of this command has shown that the nodes lose writes.
    pub(super) fn is_loss_known(&self) -> bool {
        self.candidate.formation.has_lost_writes()
    }

    /// Whether the clusters are known to share nothing, and need not merely appear so.
    pub(super) fn are_independent(&self) -> bool {
        self.backend.get().is_some_and(|backend| are_independent(&self.candidate.experiment, backend.as_ref()))
    }

    pub(super) fn experiment_at(&self, quorum: Quorum) -> Experiment {
        Experiment { quorums: vec![quorum], ..self.candidate.experiment.at(quorum) }
    }

    /// Names a failed check at once, because the remaining checks can take minutes. The grade has the details.
    pub(super) fn announce(&self, report: CheckReport) {
        if report.failure().is_some() {
            let advisory = if report.is_required { "" } else { " (advisory)" };
            self.notify(&format!("{}: {}{advisory}", report.check, report.verdict.word()));
        }
    }

    pub(super) fn notify(&self, text: &str) {
        (self.notify)(&format!("{}: {text}", self.candidate.name));
    }
}
