//! Facts that the user supplies, which discovery uses instead of its conventions.

use crate::mapping::{DelayUnit, Dump, FollowerServices, RequestText};

/// The filter for a dump whose `--entries` are not given.
pub const STORE_ENTRIES: &str = "to_entries[]";

/// The known parts of a mapping. The default is to discover everything.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Hints {
    pub leader: Option<String>,
    pub followers: Option<FollowerServices>,
    pub port: Option<u16>,
    pub quorum_variable: Option<String>,
    /// A request that sets W, for nodes without a quorum variable.
    pub set_quorum: Option<RequestText>,
    /// Whether the nodes' quorum includes the leader, so that they receive W + 1.
    pub counts_leader: bool,
    pub delay_variables: Option<(String, String)>,
    pub delay_unit: Option<DelayUnit>,
    /// Whether the user has stated the delays, which a log's followers then keep.
    pub declares_delays: bool,
    pub write: Option<RequestText>,
    pub status: Vec<u16>,
    pub ok: Option<String>,
    /// `Some(None)` means that the nodes have no read request.
    pub read: Option<Option<RequestText>>,
    pub value: Option<String>,
    pub dump: Option<Dump>,
}

impl Hints {
    /// Whether a flag shows that the nodes are a key-value store.
    pub(super) fn describes_store(&self) -> bool {
        self.has_keys() || self.quorum_variable.is_some() || self.set_quorum.is_some()
    }

    /// Whether a request shows that the nodes are a key-value store.
    pub(super) fn has_keys(&self) -> bool {
        self.write.iter().chain(self.read.iter().flatten()).any(|request| request.to_string().contains("{key}"))
    }
}
