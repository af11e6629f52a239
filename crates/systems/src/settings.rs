//! Setting types shared by several systems.

use clap::ValueEnum;
use serde::{Deserialize, Serialize};

use labctl_core::config::{Experiment, UnsupportedSettings, choice};
use labctl_core::model::{ContainerSpec, Hosting, RunsAs, Storage, accepts, refusal};

/// The non-empty name of a program, image or user.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String")]
pub(crate) struct Named(String);

impl Named {
    /// Wraps a name that is known to be valid.
    pub(crate) fn new(name: &str) -> Self {
        Self(name.to_owned())
    }

    pub(crate) fn as_str(&self) -> &str {
        &self.0
    }
}

accepts!(Named: "a name in quotes, without spaces around it");

impl TryFrom<String> for Named {
    type Error = String;

    fn try_from(name: String) -> Result<Self, String> {
        if name.is_empty() || name.trim() != name || name.contains('\0') {
            return Err(refusal::<Self>("a name", format_args!("{name:?}")));
        }
        Ok(Self(name))
    }
}

/// Where nodes store their data.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ValueEnum)]
#[serde(rename_all = "snake_case")]
pub(crate) enum StorageMedium {
    /// In the temporary directory, or in a Docker volume.
    Disk,
    /// In memory.
    Tmpfs,
}
choice!(StorageMedium);

impl StorageMedium {
    /// The report's note on in-memory storage.
    pub(crate) const IN_MEMORY: &str =
        "Data files are stored in memory. They survive a process crash but not a machine failure.";

    /// The kind of data directory that each node needs.
    pub(crate) const fn storage(self) -> Storage {
        match self {
            Self::Disk => Storage::Disk,
            Self::Tmpfs => Storage::Memory,
        }
    }

    /// Rejects in-memory storage on container backends.
    pub(crate) fn check(self, experiment: &Experiment, unsupported: &mut UnsupportedSettings) {
        if self == Self::Tmpfs && experiment.backend.runs_as() == Some(RunsAs::Containers) {
            let why = "a container loses its in-memory files when the server is killed";
            unsupported.add(
                "system.storage",
                format!(
                    "{why}; storage must be \"disk\" or omitted when backend is \"{}\", not \"tmpfs\"",
                    experiment.backend
                ),
            );
        }
    }

    /// Nodes can always run as processes, but can run in containers only with disk storage.
    pub(crate) fn hosting(self, containers: ContainerSpec) -> Hosting {
        Hosting::Started { processes: true, containers: (self == Self::Disk).then_some(containers) }
    }
}
