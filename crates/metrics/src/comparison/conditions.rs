//! Finds differences in experimental conditions between data sets or systems.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;
use serde_json::Value;

use labctl_core::collections::CollectBTree as _;
use labctl_core::data::Manifest;

/// Manifest fields that describe an individual run rather than its conditions.
const PER_RUN_FIELDS: [&str; 19] = [
    "argv",
    "clocks",
    "config_sha256",
    "finished",
    "gaps",
    "held_before",
    "integration_tests",
    "leader_changes",
    "load_cost",
    "load_us",
    "quorum",
    "reading",
    "run_token",
    "settle_us",
    "settled",
    "started",
    "trace_dropped",
    "unreadable",
    "wall_us",
];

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
    let both = differing_values(&[conditions(left), conditions(right)]).into_iter();
    both.map(|(path, values)| ConditionDifference { path, left: values[0].clone(), right: values[1].clone() }).collect()
}

/// Returns each path whose value differs between the inputs, with all of its values.
fn differing_values(all: &[BTreeMap<String, String>]) -> Vec<(String, Vec<Option<String>>)> {
    let paths: BTreeSet<&String> = all.iter().flat_map(BTreeMap::keys).collect_btree();
    let condition = |path: &String| {
        let values: Vec<Option<String>> = all.iter().map(|conditions| conditions.get(path).cloned()).collect();
        values.iter().any(|value| *value != values[0]).then(|| (path.clone(), values))
    };
    paths.into_iter().filter_map(condition).collect()
}

/// Flattens a manifest's conditions into a map from path to JSON value.
fn conditions(manifest: &Manifest) -> BTreeMap<String, String> {
    let mut flat = BTreeMap::new();
    // A manifest always serializes to a JSON object.
    if let Ok(Value::Object(fields)) = serde_json::to_value(manifest) {
        for (name, value) in fields.iter().filter(|(name, _)| !PER_RUN_FIELDS.contains(&name.as_str())) {
            flatten(name, value, &mut flat);
        }
    }
    if let Some(fingerprint) = manifest.fingerprint() {
        flatten("project.fingerprint.sha256", &fingerprint.sha256().into(), &mut flat);
    }
    flat
}

fn flatten(path: &str, value: &Value, flat: &mut BTreeMap<String, String>) {
    match value {
        Value::Object(fields) => {
            for (name, value) in fields {
                flatten(&format!("{path}.{name}"), value, flat);
            }
        }
        Value::Null => {}
        other => {
            flat.insert(path.to_owned(), other.to_string());
        }
    }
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
    let all: Vec<BTreeMap<String, String>> = manifests.iter().map(conditions_with_link_order).collect();
    let differing = differing_values(&all).into_iter();
    differing.filter_map(|(path, values)| Some(DifferingCondition { concern: concern(&path)?, path, values })).collect()
}

/// The conditions with the effective link order filled in, since its default depends on the system.
fn conditions_with_link_order(manifest: &Manifest) -> BTreeMap<String, String> {
    let mut config = manifest.config.clone();
    config.network.link = Some(config.link_order());
    conditions(&Manifest { config, ..manifest.clone() })
}
