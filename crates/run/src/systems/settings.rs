//! Settings that several systems have.

use clap::ValueEnum;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use labctl_core::config::{Experiment, Fields, Problems, UnsupportedSettings, choice};
use labctl_core::model::{Accepted, ContainerSpec, Hosting, RunsAs, Storage, refusal};

/// Reads a setting that may be left out.
pub(crate) fn read_optional<T: Accepted + DeserializeOwned>(
    fields: &mut Fields<'_>,
    key: &'static str,
    default: Option<T>,
    problems: &mut Problems<'_>,
) -> Option<T> {
    fields.optional(key, problems).value.or(default)
}

/// A name in quotes that is not empty: of a program, an image or a user.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String")]
pub(crate) struct Named(String);

impl Named {
    /// A name that fits.
    pub(crate) fn new(name: &str) -> Self {
        Self(name.to_owned())
    }

    /// The name.
    pub(crate) fn as_str(&self) -> &str {
        &self.0
    }
}

impl Accepted for Named {
    fn accepted() -> String {
        "a name in quotes, without spaces around it".to_owned()
    }
}

impl TryFrom<String> for Named {
    type Error = String;

    fn try_from(name: String) -> Result<Self, String> {
        if name.is_empty() || name.trim() != name || name.contains('\0') {
            return Err(refusal::<Self>("a name", format_args!("{name:?}")));
        }
        Ok(Self(name))
    }
}

/// Where the databases lie.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ValueEnum)]
#[serde(rename_all = "snake_case")]
pub(crate) enum StorageMedium {
    /// In the folder for temporary files, or in a volume of the Docker engine.
    Disk,
    /// In memory.
    Tmpfs,
}
choice!(StorageMedium);

impl StorageMedium {
    /// What readers of the report have to know of databases that are not on a disk.
    pub(crate) const IN_MEMORY: &str =
        "Databases lie in memory: a machine that fails loses them, a process that is killed does not.";

    /// The durable folder of a node.
    pub(crate) const fn storage(self) -> Storage {
        match self {
            Self::Disk => Storage::Disk,
            Self::Tmpfs => Storage::Memory,
        }
    }

    /// Reports containers that are to keep something in memory.
    pub(crate) fn check(self, experiment: &Experiment, unsupported: &mut UnsupportedSettings) {
        if self == Self::Tmpfs && experiment.backend.runs_as() == Some(RunsAs::Containers) {
            let why = "in a container nothing in memory outlives a server that is killed";
            unsupported.add(
                "system.storage",
                format!(
                    "{why}; storage must be \"disk\" or left out where backend is \"{}\", not \"tmpfs\"",
                    experiment.backend
                ),
            );
        }
    }

    /// Where nodes can run that keep something here, which in containers run as `containers` says.
    pub(crate) fn hosting(self, containers: ContainerSpec) -> Hosting {
        Hosting::Started { processes: true, containers: (self == Self::Disk).then_some(containers) }
    }
}
