//! Finds differences in experimental conditions between data sets or systems.

use serde::Serialize;
use serde_json::Value;

use labctl_core::data::{DifferingInput, Manifest, differing_inputs};

/// A condition that differs between two data sets.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct ConditionDifference {
    /// The path in the manifest, e.g. `config.network.order`.
    pub path: String,
    /// The left value as JSON, if present.
    pub left: Option<String>,
    /// The right value as JSON, if present.
    pub right: Option<String>,
}

/// The conditions in which two manifests differ, by path.
pub(crate) fn differences(left: &Manifest, right: &Manifest) -> Vec<ConditionDifference> {
    let mut found = Vec::new();
    for DifferingInput { path, values } in differing_inputs(&[left, right]) {
        found.push(ConditionDifference { path, left: as_json(&values[0]), right: as_json(&values[1]) });
    }
    found
}

fn as_json(value: &Value) -> Option<String> {
    if value.is_null() { None } else { Some(value.to_string()) }
}

/// The category of a condition.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Concern {
    /// The system under test and its settings.
    System,
    /// Delays, follower count and timeouts.
    Network,
    /// Writes, keys, pacing and faults.
    Load,
    /// The seed, which determines the delays.
    Seed,
    /// Where the nodes ran.
    Machine,
    /// The version of labctl.
    Labctl,
}

/// A condition that is not the same for all systems.
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct DifferingCondition {
    /// The path in the manifest, e.g. `config.network.order`.
    pub path: String,
    /// The condition's category.
    pub concern: Concern,
    /// The value for each system as JSON, if present.
    pub values: Vec<Option<String>>,
}

/// Categories by path prefix. Other paths are ignored because they are irrelevant to the comparison or redundant.
const CONCERNS: [(&str, Option<Concern>); 17] = [
    ("backend.image", None),
    ("backend.reason", None),
    ("backend", Some(Concern::Machine)),
    ("config.faults", Some(Concern::Load)),
    ("config.followers", Some(Concern::Network)),
    ("config.network", Some(Concern::Network)),
    ("config.system", Some(Concern::System)),
    ("config.workload", Some(Concern::Load)),
    ("experiment", Some(Concern::System)),
    ("git", Some(Concern::Labctl)),
    ("host", Some(Concern::Machine)),
    ("jobs", Some(Concern::Machine)),
    ("labctl_version", Some(Concern::Labctl)),
    ("project", Some(Concern::System)),
    ("seed", Some(Concern::Seed)),
    ("system.name", Some(Concern::System)),
    ("system.version", Some(Concern::System)),
];

fn concern(path: &str) -> Option<Concern> {
    CONCERNS.iter().find(|(start, _)| path.starts_with(start)).and_then(|(_, concern)| *concern)
}

/// The conditions in which these runs differ, by path.
pub(crate) fn differing(manifests: &[Manifest]) -> Vec<DifferingCondition> {
    let mut found = Vec::new();
    for DifferingInput { path, values } in differing_inputs(&Vec::from_iter(manifests)) {
        if let Some(concern) = concern(&path) {
            found.push(DifferingCondition { path, concern, values: values.iter().map(as_json).collect() });
        }
    }
    found
}
