//! Keeps a run from overwriting data that a user's nodes have loaded from the user's own files.

use std::collections::BTreeSet;

use anyhow::bail;
use futures_util::future::join_all;

use super::plan::{is_tagged_value, key_name};
use super::snapshot::stored_values;
use super::unmeasured::UnmeasuredWrites;
use labctl_core::collections::CollectBTree as _;
use labctl_core::config::Experiment;
use labctl_core::model::NodeId;
use labctl_systems::Session;

/// Fails if a node holds a key of the workload with a value that labctl did not write.
pub(crate) async fn refuse_overwriting(session: &dyn Session, experiment: &Experiment) -> anyhow::Result<()> {
    let numbers: BTreeSet<u32> = experiment.workload.key_numbers(experiment.seed).into_iter().collect_btree();
    let keys: BTreeSet<String> = numbers.into_iter().map(key_name).collect_btree();
    let found = join_all(NodeId::all(experiment.followers).map(|node| foreign_key(session, node, &keys))).await;
    let Some((node, key)) = found.into_iter().flatten().next() else { return Ok(()) };
    bail!(
        "{node} already holds the key {key} with a value that labctl did not write, and the run would overwrite it; \
         nothing was written. Move the nodes' data files away, or give the nodes an empty store, and run again. A node \
         that labctl starts can keep its files in `{{folder}}`, which is new for each start"
    )
}

async fn foreign_key(session: &dyn Session, node: NodeId, keys: &BTreeSet<String>) -> Option<(NodeId, String)> {
    // Some nodes return a text such as `not found` for an absent key. A key that nobody has written reveals that text.
    let unwritten = UnmeasuredWrites::new().marker;
    let stored = stored_values(session, node, [&unwritten].into_iter().chain(keys).map(String::as_str).collect()).await;
    let absent = stored.get(unwritten.as_str());
    for (key, value) in &stored {
        let is_absent = absent.is_some_and(|text| text.replace(&unwritten, key) == *value);
        if keys.contains(key.as_str()) && !is_absent && !is_tagged_value(value) {
            return Some((node, key.to_string()));
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::load::record::tests::OneStore;

    #[tokio::test]
    async fn only_a_users_value_under_a_key_of_the_workload_is_refused() {
        for (key, value, is_refused) in [
            ("k1", "mine", true),
            ("k9", "v1", true),
            ("k1", "v17kqzmbd...", false),
            ("k1", "{\"value\":\"v17kqzmbd\",\"at\":3}", false),
            ("k10", "mine", false),
            ("name", "mine", false),
        ] {
            let session = OneStore::default();
            session.held.lock().unwrap().insert(key.to_owned(), value.to_owned());
            let error = refuse_overwriting(&session, &Experiment::default()).await.err().map(|error| error.to_string());
            assert_eq!(error.is_some(), is_refused, "{key} = {value}");
            assert!(error.is_none_or(|error| error.starts_with(&format!("leader already holds the key {key} "))));
        }
    }
}
