//! Decides whether an experiment may move from Docker Compose to local processes.

use labctl_core::config::BackendChoice;
use labctl_core::data::{Conditions, Manifest};

use super::round::Round;
use crate::control::is_labnode;

/// The backend of all rounds of one experiment.
#[derive(Debug, Clone)]
pub(super) struct Choice {
    pub(super) backend: BackendChoice,
    /// Why `auto` stands for this backend, if that is settled.
    pub(super) reason: Option<String>,
}

impl Choice {
    /// `auto` stays with the backend of the runs that the command adds to, because another one would archive them.
    pub(super) fn new(round: &Round) -> Self {
        if round.experiment.backend == BackendChoice::Auto
            && let Some(saved) = continued_run(round)
        {
            match (saved.backend.name.as_str(), saved.backend.reason) {
                ("compose", reason) => return Self { backend: BackendChoice::Compose, reason },
                ("process", reason @ Some(_)) => return Self { backend: BackendChoice::Process, reason },
                _ => {}
            }
        }
        Self { backend: round.experiment.backend, reason: None }
    }

    /// A later round adds to the runs of the first.
    pub(super) fn has_fallback(&self, round: &Round) -> bool {
        self.backend == BackendChoice::Auto && round.number == 1 && is_labnode(&round.experiment)
    }

    /// Switches to local processes after Compose has failed with `error`, or returns that error.
    pub(super) fn fall_back(&mut self, round: &Round, error: anyhow::Error, note: fn(&str)) -> anyhow::Result<()> {
        if !self.has_fallback(round) {
            explain_refusal(round, note);
            return Err(error);
        }
        let cause = format!("{error:#}");
        note(&cause);
        note("running the whole experiment on local processes instead");
        *self = Self { backend: BackendChoice::Process, reason: cause.lines().next().map(str::to_owned) };
        Ok(())
    }
}

pub(super) fn explain_refusal(round: &Round, note: fn(&str)) {
    if is_labnode(&round.experiment) {
        let why = match round.experiment.backend {
            BackendChoice::Auto => "the runs so far were made on Compose, and would be archived",
            _ => "the backend is set to Compose",
        };
        note(&format!("not using local processes, because {why}; `--backend process` needs no Docker"));
    }
}

/// A saved run with the round's settings that a list of W or `--resume` leaves in place.
fn continued_run(round: &Round) -> Option<Manifest> {
    let plan = &round.plan;
    let is_list = round.experiment.quorums.iter().any(|quorum| !plan.quorums.contains(quorum));
    round.data.as_ref()?.manifests().into_iter().find(|run| {
        (plan.resume || is_list && !plan.quorums.contains(&run.quorum))
            && Conditions::of(run) == Conditions::new(&round.experiment, &run.backend.name, run.node_sha256.clone())
    })
}
