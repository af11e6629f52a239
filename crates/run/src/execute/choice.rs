//! Keeps the runs of an experiment on one backend, because another one would archive them.

use std::sync::Arc;

use labctl_clusters::Backend;
use labctl_core::config::BackendChoice;
use labctl_core::data::{BackendFacts, Conditions, ExperimentTests, Manifest};

use super::round::Round;

/// The backend of all rounds of one experiment.
pub(super) struct Choice {
    pub(super) backend: BackendChoice,
    /// Why `auto` stands for this backend, if that is settled.
    pub(super) reason: Option<String>,
    /// The backend of the first round. Preparing it again would build and pull the images again.
    pub(super) prepared: Option<Arc<dyn Backend>>,
}

impl Choice {
    pub(super) fn new(round: &Round) -> Self {
        let mut choice = Self { backend: round.experiment.backend, reason: None, prepared: None };
        if let Some(saved) = continued_run(round) {
            choice.settle(&saved.backend);
        }
        choice
    }

    /// Replaces `auto` with the backend of a saved run, if that is Compose or local processes.
    pub(super) fn settle(&mut self, saved: &BackendFacts) {
        let backend = match (self.backend, saved.name.as_str()) {
            (BackendChoice::Auto, "compose") => BackendChoice::Compose,
            (BackendChoice::Auto, "process") => BackendChoice::Process,
            _ => return,
        };
        self.backend = backend;
        self.reason.clone_from(&saved.reason);
    }
}

/// Says why the round stays on Compose, although Compose does not work.
pub(super) fn explain_refusal(round: &Round, note: fn(&str)) {
    if round.experiment.system.is_built_in() {
        let why = match round.experiment.backend {
            BackendChoice::Auto => "the runs so far were made on Compose, and would be archived",
            _ => "the backend is set to Compose",
        };
        note(&format!("not using local processes, because {why}; `--backend process` needs no Docker"));
    }
}

/// A saved run with the round's settings, if `--resume` or a list of W adds to the saved results.
fn continued_run(round: &Round) -> Option<Manifest> {
    let (plan, data) = (&round.plan, round.data.as_ref()?);
    // A list has no tests, so even a list of every W leaves the saved tests in place.
    let keeps_tests = plan.tests.is_none() && matches!(ExperimentTests::read(data), Ok(Some(_)));
    if !plan.resume && !keeps_tests && plan.quorums == round.experiment.quorums {
        return None;
    }
    data.manifests().into_iter().find(|run| {
        Conditions::of(run) == Conditions::new(&round.experiment, &run.backend.name, run.node_sha256.clone())
    })
}
