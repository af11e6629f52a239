//! The facts that identify a user's own project.

use serde::{Deserialize, Serialize};

use super::NodeVersion;

/// The `project` object of a run's `manifest.json`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Project {
    /// The name of the project's directory.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// The base of the system's relative paths, as a path from the run's directory. Absent if the run was saved elsewhere
    /// than in the project.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub directory: Option<String>,
    #[serde(flatten)]
    pub version: NodeVersion,
}
