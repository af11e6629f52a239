//! Lists the inputs of a run, and finds those in which runs differ.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::Manifest;
use crate::collections::CollectBTree as _;

/// An input that is not the same in all runs.
#[derive(Debug)]
pub struct DifferingInput {
    /// The path in the manifest, such as `config.network.order`.
    pub path: String,
    /// The value in each run, which is null if the run lacks it.
    pub values: Vec<Value>,
}

/// Every input in which the runs differ, sorted by path. Besides their [`Conditions`](super::Conditions), these include
/// the machine and the versions of the software.
pub fn differing_inputs(runs: &[&Manifest]) -> Vec<DifferingInput> {
    let mut trees: Vec<Value> = runs.iter().map(|run| inputs(run)).collect();
    let revisions: Vec<_> = runs.iter().map(|run| run.node_version().revisions.as_ref()).collect();
    // The labels of different records cannot be compared.
    if revisions.array_windows().all(|[a, b]| a.zip(*b).is_some_and(|(a, b)| a.record == b.record)) {
        for (tree, revisions) in trees.iter_mut().zip(revisions.into_iter().flatten()) {
            tree["project"]["revisions"] = json!({ "files": revisions.files, "values": revisions.values });
        }
    }
    let mut found = Vec::new();
    find_differences("", &Vec::from_iter(&trees), |values| values.iter().any(|value| value.is_object()), &mut found);
    found.sort_by(|a, b| a.path.cmp(&b.path));
    found
}

/// The inputs are listed by name, so that a new result in the manifest cannot be mistaken for one.
fn inputs(run: &Manifest) -> Value {
    let mut config = run.config.masked();
    config.network.link = Some(config.link_order());
    json!({
        "backend": run.backend,
        "build_profile": run.build_profile,
        "config": config,
        "experiment": run.experiment,
        "git": run.git,
        "host": run.host,
        "jobs": run.jobs,
        "labctl_version": run.labctl_version,
        "node_sha256": run.node_sha256,
        "project": { "fingerprint": { "sha256": run.fingerprint().map(|fingerprint| fingerprint.sha256()) } },
        "schema": run.schema,
        "seed": run.seed,
        "sources": if run.sources.is_empty() { None } else { Some(&run.sources) },
        "system": run.system,
    })
}

/// Adds the differences at or below `path`. Tables for which `is_divided` is false count as one value.
pub(super) fn find_differences(
    path: &str,
    values: &[&Value],
    is_divided: fn(&[&Value]) -> bool,
    found: &mut Vec<DifferingInput>,
) {
    if values.iter().all(|value| *value == values[0]) {
        return;
    }
    if !is_divided(values) {
        found.push(DifferingInput { path: path.to_owned(), values: values.iter().copied().cloned().collect() });
        return;
    }
    let tables = values.iter().filter_map(|value| value.as_object());
    for name in tables.flat_map(|table| table.keys()).collect_btree::<BTreeSet<_>>() {
        let parts: Vec<&Value> = values.iter().map(|value| &value[name]).collect();
        find_differences(format!("{path}.{name}").trim_start_matches('.'), &parts, is_divided, found);
    }
}
