//! The list of all backends: where the nodes can run.

use clap::ValueEnum;
use serde::{Deserialize, Serialize};

use super::setting::{choice, settings};
use crate::model::RunsAs;

/// Where the nodes run.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum BackendChoice {
    /// Docker Compose if available, otherwise local processes
    Auto,
    /// Docker Compose: one container per node
    Compose,
    /// One local process per node
    Process,
    /// Simulation: the same node code in virtual time
    Sim,
    /// Docker Swarm: containers on several machines
    Swarm,
}
choice!(BackendChoice);

impl BackendChoice {
    /// How the nodes run, or `None` for `auto`, which depends on the machine.
    pub const fn runs_as(self) -> Option<RunsAs> {
        match self {
            Self::Auto => None,
            Self::Compose | Self::Swarm => Some(RunsAs::Containers),
            Self::Process => Some(RunsAs::Processes),
            Self::Sim => Some(RunsAs::VirtualTime),
        }
    }

    /// Whether this is a specific backend that starts real nodes.
    pub const fn starts_nodes(self) -> bool {
        matches!(self.runs_as(), Some(RunsAs::Containers | RunsAs::Processes))
    }

    /// Whether the nodes run on several machines with separate clocks. `auto` never chooses such a backend, because the
    /// machines may be shared with other users.
    pub const fn spans_machines(self) -> bool {
        matches!(self, Self::Swarm)
    }

    /// Whether `auto` considers this backend.
    pub const fn is_automatic(self) -> bool {
        self.starts_nodes() && !self.spans_machines()
    }
}

settings! {
    /// `[swarm]`: the machines used by the `swarm` backend. These settings are not part of an experiment.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct SwarmSettings {
        /// The registry that distributes images to the machines: `HOST:PORT`, optionally with a path.
        registry: Option<String> = None;
        /// The other Docker engines, in the format of `docker --host`. Without a registry, labctl loads images on each.
        engines: Vec<String> = Vec::new();
        /// Host names to which nodes are assigned round-robin, leader first. If empty, all ready machines are used.
        machines: Vec<String> = Vec::new();
        /// The Docker node label that assigns a machine to one of `network.zones`.
        zone_label: String = "zone".to_owned();
    }
}
