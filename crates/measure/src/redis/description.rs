//! The settings that decide when Redis confirms a write.

use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Description {
    /// The number that the application passes to `WAIT`, as declared by the user.
    pub(crate) wait: u32,
    /// `min-replicas-to-write`, or `None` if it is in effect but was neither read nor declared.
    pub(crate) min_replicas: Option<u32>,
    /// Whether the primary has an append-only file. Files from earlier versions lack this.
    #[serde(default)]
    pub(crate) append_only: Option<bool>,
    /// Whether the user declared that a failed primary is never restarted automatically.
    #[serde(default)]
    pub(crate) manual_restart: bool,
    /// The number of primaries that own slots, if this is a Redis Cluster.
    #[serde(default)]
    pub(crate) shards: Option<u32>,
    /// The addresses of the shard's replicas that are flagged `nofailover`. `None` outside a Redis Cluster, and in files
    /// from earlier versions.
    #[serde(default)]
    pub(crate) unpromotable: Option<Vec<String>>,
    /// The addresses of the clients that acknowledge writes but accept no connections. `WAIT` counts them, although they
    /// cannot be promoted.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) acknowledging_clients: Vec<String>,
}

impl Description {
    pub(crate) fn without_clients(&self) -> Self {
        Self { acknowledging_clients: Vec::new(), ..self.clone() }
    }
}
