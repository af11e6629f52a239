//! Per-run data that the summary and the value tables need in addition to the `RunReport`.

use std::collections::BTreeSet;

use labctl_core::data::{RunData, WriteOutcome};
use labctl_core::model::{NodeId, TimeSpan};
use labctl_metrics::{ClientReads, Consistency, Mechanism, RunFigures};

/// Size limits of a value table. The node dumps contain the rest.
const MAX_KEYS: usize = 12;
const MAX_NODES: usize = 10;
const MAX_CHARACTERS: usize = 24;

#[derive(Debug, Default)]
pub(crate) struct RunDetails {
    /// Latencies of the writes acknowledged before the first fault, or of all acknowledged writes if there was no fault.
    /// Percentiles cannot be combined across rounds, so the samples are kept, at 8 bytes per write.
    pub(crate) before_fault: Vec<TimeSpan>,
    /// Latencies of the remaining acknowledged writes.
    pub(crate) after_fault: Vec<TimeSpan>,
    pub(crate) values: FinalValues,
    pub(crate) mechanism: Option<Mechanism>,
    pub(crate) reads: Vec<ClientReads>,
}

/// A size-limited excerpt of the final node dumps. Divergent keys are included first.
#[derive(Debug, Default)]
pub(crate) struct FinalValues {
    pub(crate) nodes: Vec<NodeId>,
    /// Each key with one value per node.
    pub(crate) rows: Vec<(String, Vec<FinalValue>)>,
    pub(crate) total_keys: usize,
    pub(crate) total_nodes: usize,
}

#[derive(Debug)]
pub(crate) struct FinalValue {
    /// `None` if the node does not have the key.
    pub(crate) value: Option<String>,
    pub(crate) is_divergent: bool,
}

impl RunDetails {
    pub(super) fn new(run: &RunData, figures: &RunFigures) -> Self {
        let first_fault = run.faults.iter().map(|fault| fault.begun_us).min();
        let values = FinalValues::new(run, &figures.consistency.settled);
        let mut details =
            Self { values, mechanism: figures.mechanism, reads: ClientReads::from_run(run), ..Self::default() };
        for write in run.writes.iter().filter(|write| write.outcome == WriteOutcome::Ok) {
            if first_fault.is_none_or(|fault| write.end() <= fault) {
                details.before_fault.push(write.latency_us);
            } else {
                details.after_fault.push(write.latency_us);
            }
        }
        details
    }
}

impl FinalValues {
    fn new(run: &RunData, settled: &Consistency) -> Self {
        let mut all_keys = BTreeSet::new();
        all_keys.extend(run.settled.values().flat_map(|dump| dump.store.keys().map(String::as_str)));
        let divergent_keys = settled.differing().map(|cell| cell.key.as_str());
        let mut keys = first_distinct(divergent_keys.chain(all_keys.iter().copied()), MAX_KEYS);
        // Sorting by length puts k9 before k10.
        keys.sort_by_key(|key| (key.len(), *key));
        let divergent = settled.differing().map(|cell| (cell.follower, cell.key.as_str()));
        let divergent: BTreeSet<_> = divergent.filter(|(_, key)| keys.contains(key)).collect();
        let dumps = || run.settled.iter().take(MAX_NODES);
        let row = |key: &str| {
            let values = dumps().map(|(node, dump)| FinalValue {
                value: dump.store.get(key).map(|value| abbreviate(value)),
                is_divergent: divergent.contains(&(*node, key)),
            });
            (abbreviate(key), values.collect())
        };
        Self {
            nodes: dumps().map(|(node, _)| *node).collect(),
            rows: keys.iter().copied().map(row).collect(),
            total_keys: all_keys.len(),
            total_nodes: run.settled.len(),
        }
    }
}

fn first_distinct<'a>(keys: impl Iterator<Item = &'a str>, limit: usize) -> Vec<&'a str> {
    let mut seen = BTreeSet::new();
    keys.filter(|key| seen.insert(*key)).take(limit).collect()
}

fn abbreviate(text: &str) -> String {
    match text.char_indices().nth(MAX_CHARACTERS) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_owned(),
    }
}
