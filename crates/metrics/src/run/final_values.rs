//! The excerpt of the final node dumps that the report shows.

use std::collections::BTreeSet;

use labctl_core::collections::CollectBTree as _;
use labctl_core::data::RunData;
use labctl_core::model::NodeId;
use labctl_text::truncated;

use crate::consistency::Consistency;

/// Size limits of a value table. The node dumps contain the rest.
const MAX_KEYS: usize = 12;
const MAX_NODES: usize = 10;
const MAX_CHARACTERS: usize = 24;

/// A size-limited excerpt of the final node dumps. Divergent keys and the keys of lost writes are included first.
#[derive(Debug, Clone, Default)]
pub struct FinalValues {
    pub nodes: Vec<NodeId>,
    /// Each key with one value per node.
    pub rows: Vec<(String, Vec<FinalValue>)>,
    pub total_keys: usize,
    pub total_nodes: usize,
}

#[derive(Debug, Clone)]
pub struct FinalValue {
    /// `None` if the node does not have the key.
    pub value: Option<String>,
    pub is_divergent: bool,
}

impl FinalValues {
    pub(super) fn new<'a>(run: &'a RunData, settled: &'a Consistency, mut lost_keys: Vec<&'a str>) -> Self {
        if run.manifest.capabilities().append_log {
            // The workload's keys are not positions in the dumps.
            lost_keys.clear();
        }
        let mut all_keys: BTreeSet<&str> = lost_keys.iter().copied().collect_btree();
        all_keys.extend(run.settled.values().flat_map(|dump| dump.store.keys().map(|text| text.as_str())));
        let divergent_keys = settled.differing().map(|cell| cell.key.as_str());
        let mut keys = first_distinct(divergent_keys.chain(lost_keys).chain(all_keys.iter().copied()), MAX_KEYS);
        // Sorting by length puts k9 before k10.
        keys.sort_by_key(|key| (key.len(), *key));
        let divergent = settled.differing().map(|cell| (cell.follower, cell.key.as_str()));
        let divergent: BTreeSet<_> = divergent.filter(|(_, key)| keys.contains(key)).collect_btree();
        let dumps = run.settled.iter().take(MAX_NODES);
        // Every value ends with the run's token, which would make the tables too wide to share a row.
        let token = run.manifest.run_token.as_deref().unwrap_or_default();
        let mut rows = Vec::new();
        for key in keys {
            let values = dumps.clone().map(|(node, dump)| FinalValue {
                value: dump
                    .store
                    .get(key)
                    .map(|value| truncated(value.strip_suffix(token).unwrap_or(value), MAX_CHARACTERS)),
                is_divergent: divergent.contains(&(*node, key)),
            });
            rows.push((truncated(key, MAX_CHARACTERS), values.collect()));
        }
        Self {
            nodes: dumps.map(|(node, _)| *node).collect(),
            rows,
            total_keys: all_keys.len(),
            total_nodes: run.settled.len(),
        }
    }
}

fn first_distinct<'a>(keys: impl Iterator<Item = &'a str>, limit: usize) -> Vec<&'a str> {
    let mut seen = BTreeSet::new();
    keys.filter(|key| seen.insert(*key)).take(limit).collect()
}
