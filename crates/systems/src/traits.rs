//! The traits that describe a system under test: how to configure it, start it and connect to it.

use std::fmt::Debug;
use std::sync::Arc;

use super::Clock;
use super::reads::ReadLevels;
use super::session::{Session, SessionError};
use labctl_core::config::{Experiment, Fields, Problems, SystemSettings, UnsupportedSettings};
use labctl_core::model::{Capabilities, Dialer, Endpoints, FailoverFacts, Hosting, NodeSpec, Quorum, SystemFacts};

/// A supported type of system, such as Redis. Each has one entry in [`KINDS`](super::KINDS).
pub trait SystemKind: Debug + Sync {
    /// The name used in `kind = "..."`.
    fn name(&self) -> &'static str;

    /// Parses a `[system.NAME]` table of this kind. The caller reports unknown keys. Implementations declare their
    /// settings with `settings!` and wrap them with [`SystemSettings::of`].
    fn read_settings(&self, _fields: &mut Fields<'_>, _problems: &mut Problems<'_>) -> SystemSettings {
        SystemSettings::default()
    }

    /// Builds the system from `experiment.system.settings`.
    ///
    /// Implementations use `unsupported` only for restrictions that are specific to this kind. The caller checks the
    /// restrictions that follow from the system's capabilities. Returns `None` only after reporting a problem.
    fn configure(&self, experiment: &Experiment, unsupported: &mut UnsupportedSettings) -> Option<Arc<dyn System>>;

    /// Whether the system always waits for a majority, so that W determines the cluster size. If so, an experiment that
    /// omits `followers` runs with 2W followers at each W.
    fn has_followers_by_quorum(&self) -> bool {
        false
    }

    /// Checks that the programs required by these settings are installed.
    fn presence(&self, settings: &SystemSettings) -> Presence;
}

/// Whether the programs that a system requires are installed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Presence {
    /// The programs are installed. The string describes them, for example with a path and a version.
    Found(String),
    /// A requirement is missing.
    Missing {
        /// The missing requirement.
        what: String,
        /// How to install it.
        advice: String,
    },
}

impl Presence {
    /// Converts the result of a search, attaching `advice` if it failed.
    pub(super) fn new(found: Result<String, String>, advice: &str) -> Self {
        match found {
            Ok(found) => Self::Found(found),
            Err(what) => Self::Missing { what, advice: advice.to_owned() },
        }
    }
}

/// The result of creating a session.
pub(super) type ConnectResult = Result<Arc<dyn Session>, SessionError>;

/// A replicated store, configured for one experiment.
pub trait System: Debug + Send + Sync {
    /// The observations and operations that the system supports.
    fn capabilities(&self) -> Capabilities;

    /// Which side opens replication connections.
    fn dialer(&self) -> Dialer;

    /// The nodes of one run, in start order. If a node chooses its own port, it must precede every node that needs its
    /// address.
    fn nodes(&self, experiment: &Experiment, quorum: Quorum) -> Vec<NodeSpec>;

    /// Where the nodes can run.
    fn hosting(&self, experiment: &Experiment) -> Hosting;

    /// Creates a session with the nodes at `endpoints`. Writes wait for `quorum` follower acknowledgements, and
    /// timestamps come from `clock`.
    ///
    /// # Errors
    /// Fails if the client cannot be created.
    fn connect(&self, endpoints: &Endpoints, experiment: &Experiment, quorum: Quorum, clock: Clock) -> ConnectResult;

    /// The URL that a user's client needs for the node at `address` (`HOST:PORT`).
    fn url(&self, address: &str) -> String {
        address.to_owned()
    }

    /// Commands that show a user how to write to the cluster at `endpoints` and read from it.
    fn examples(&self, _endpoints: &Endpoints) -> Vec<String> {
        Vec::new()
    }

    /// Whether a user's Compose project runs only the nodes and their dependencies.
    fn isolates_project(&self) -> bool {
        false
    }

    /// A known reason why the nodes may fail on this machine, with the remedy.
    fn platform_warning(&self) -> Option<String> {
        None
    }

    /// Whether consecutive runs reuse the same nodes because they are slow to start. The session must then isolate each
    /// run's data.
    fn shares_nodes(&self) -> bool {
        false
    }

    /// The maximum number of connections between the leader and one follower with `writes` concurrent writes.
    fn connections_to_a_follower(&self, writes: u64) -> u64;

    /// Searches a node's log for an exhausted operating system resource, and returns its description.
    fn limit_met(&self, log: &[u8]) -> Option<String>;

    /// Whether the nodes can run in the simulator.
    fn can_simulate(&self) -> bool {
        false
    }

    /// How a follower replaces a failed leader. `None` if labctl cannot fail this system over.
    fn failover(&self) -> Option<FailoverFacts> {
        None
    }

    /// The system's read levels and guarantees. `None` if labctl does not know them.
    fn read_levels(&self) -> Option<&dyn ReadLevels> {
        None
    }

    /// Notes on the settings for the report, such as their effect on durability.
    fn remarks(&self) -> Vec<String> {
        Vec::new()
    }

    /// The system's entry in the run's `manifest.json`. `version` is the version of the running server.
    fn facts(&self, experiment: &Experiment, version: String) -> SystemFacts {
        let name = experiment.system.shown_name().to_owned();
        SystemFacts { name, version, capabilities: self.capabilities(), remarks: self.remarks() }
    }
}
