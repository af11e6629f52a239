//! Describes requests in the terms of the system: keys and values for a store, and messages for a log.

use labctl_core::model::NodeId;
use labctl_run::systems::PlannedWrite;
use labctl_text::truncated;

use crate::test_cluster::TestCluster;

impl TestCluster<'_> {
    /// For example, `a write of c1 = v2 at W = 3`.
    pub(crate) fn describe(&self, write: &PlannedWrite) -> String {
        let subject = if self.is_append_log() { "the message".to_owned() } else { format!("{} =", write.key) };
        format!("a write of {subject} {} at W = {}", abbreviate(&write.value), self.quorum)
    }

    /// Several writes, none of which replaces another. `kind` is an adjective such as `concurrent`.
    pub(crate) fn describe_writes(&self, count: usize, kind: &str) -> String {
        let objects = if self.is_append_log() { "of different messages" } else { "to different keys" };
        format!("{count} {kind} writes {objects} at W = {}", self.quorum)
    }

    pub(crate) fn describe_read(&self, node: NodeId, write: &PlannedWrite) -> String {
        if self.is_append_log() {
            format!("a read of the log from {node}")
        } else {
            format!("a read of {} from {node}", write.key)
        }
    }

    /// Selects the text for this kind of system.
    pub(crate) fn store_or_log(&self, for_store: &'static str, for_log: &'static str) -> &'static str {
        if self.is_append_log() { for_log } else { for_store }
    }
}

/// Escapes and truncates a value for use in a message.
pub(crate) fn abbreviate(value: &str) -> String {
    const MAX_CHARS: usize = 40;
    let escaped = value.escape_debug().to_string();
    let shown = truncated(&escaped, MAX_CHARS);
    if shown == escaped { shown } else { format!("{shown} ({} bytes)", value.len()) }
}
