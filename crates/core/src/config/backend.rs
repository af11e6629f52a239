//! The list of all backends: where the nodes can run.

use clap::ValueEnum;
use serde::{Deserialize, Serialize};

use super::setting::{choice, settings};
use crate::model::RunsAs;

/// Every backend: its help, its name, as what it runs nodes, and its code, a path in `cluster/`. `auto` takes the first
/// of real nodes that this machine has.
#[macro_export]
macro_rules! backends {
    ($of_each:ident) => {
        $of_each! {
            /// Docker Compose: one container per node
            Compose runs Containers by compose::ComposeKind;
            /// One local process per node
            Process runs Processes by process::ProcessKind;
            /// The same node code in virtual time, inside labctl
            Sim runs VirtualTime by sim::SimKind;
            /// Docker Swarm: containers on several machines
            Swarm runs Containers by swarm::SwarmKind;
        }
    };
}
pub use backends;

macro_rules! choices {
    ($($(#[$help:meta])+ $name:ident runs $runs_as:ident by $module:ident::$kind:ident;)+) => {
        /// Where the nodes run.
        #[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
        #[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum, Serialize, Deserialize)]
        #[serde(rename_all = "snake_case")]
        pub enum BackendChoice {
            /// Docker Compose if an engine answers, else local processes
            Auto,
            $($(#[$help])+ $name,)+
        }

        impl BackendChoice {
            /// As what the nodes run. `None` of `auto`, which looks at the machine first.
            pub const fn runs_as(self) -> Option<RunsAs> {
                match self {
                    Self::Auto => None,
                    $(Self::$name => Some(RunsAs::$runs_as),)+
                }
            }
        }
    };
}
backends!(choices);
choice!(BackendChoice);

impl BackendChoice {
    /// Whether it is the name of a backend that starts real nodes.
    pub const fn starts_nodes(self) -> bool {
        matches!(self.runs_as(), Some(RunsAs::Containers | RunsAs::Processes))
    }

    /// Whether the nodes run on several machines, each with its own clock. Others may work there: `auto` never takes such a backend.
    pub const fn spans_machines(self) -> bool {
        matches!(self, Self::Swarm)
    }

    /// Whether `auto` tries it, in the order of the list.
    pub const fn is_automatic(self) -> bool {
        self.starts_nodes() && !self.spans_machines()
    }
}

settings! {
    /// `[swarm]`: the machines of backend `swarm`. It is no part of an experiment.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct SwarmSettings {
        /// A registry to which labctl pushes images and from which all machines pull them: `HOST:PORT`, perhaps with a path.
        registry: Option<String> = None;
        /// Without a registry: the other engines, as `docker --host` takes them. labctl loads the images on each.
        engines: Vec<String> = Vec::new();
        /// The host names of the machines that get the nodes in turn, the leader first. Left out: all that are ready.
        machines: Vec<String> = Vec::new();
        /// The label of a machine that says in which of `network.zones` it stands.
        zone_label: String = "zone".to_owned();
    }
}
