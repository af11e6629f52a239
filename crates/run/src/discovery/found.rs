//! The results of discovery.

use std::sync::Arc;

use crate::mapping::Description;
use crate::nodes::SharedCluster;
use crate::probe::{Effects, Subject, Verdict};
use crate::start::formation::Formation;
use labctl_clusters::Backend;
use labctl_core::config::{Config, Experiment};

/// A mapping that was found by experiment.
#[derive(Debug, Clone)]
pub struct Discovered {
    /// A configuration with one experiment, whose paths are relative to the Compose file.
    pub config: Config,
    /// The same configuration as the text of an `experiments.toml` next to the Compose file.
    pub text: String,
    pub description: Description,
    /// The services, variables and requests, one line per fact.
    pub summary: Vec<String>,
    /// Faults of the nodes that did not prevent discovery.
    pub warnings: Vec<String>,
    pub effects: Effects,
    pub experiment: Experiment,
    /// Whether writes succeeded at a long delay, which would take minutes if the nodes read milliseconds as seconds.
    pub(super) completes_writes: bool,
    /// What the starts of discovery have shown about these nodes.
    pub formation: Formation,
}

impl Discovered {
    /// Whether the nodes are known not to use the experiment's delays.
    pub fn ignores_delays(&self) -> bool {
        self.effects.verdict(Subject::Delay).is_none_or(|verdict| verdict == Verdict::Refuted)
    }
}

/// What a discovered mapping is for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Purpose {
    Experiment,
    /// The conformance checks, which may need only a part of the mapping.
    Grading(Scope),
}

/// The part of a mapping that the caller depends on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Scope {
    /// The requests, which one cluster at W = 1 reveals. The variables and the response to a missed quorum are guesses.
    Requests,
    Everything,
}

/// The backend and the last cluster of a discovery, which the caller must reuse or stop.
pub struct Leftover {
    pub backend: Arc<dyn Backend>,
    pub cluster: SharedCluster,
    /// Whether all nodes are still running, at W = 1.
    pub is_intact: bool,
}
