//! Facts that the user supplies, which discovery uses instead of its conventions.

use crate::mapping::{DelayUnit, Dump, RequestText};

/// The known parts of a mapping. The default is to discover everything.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Hints {
    pub leader: Option<String>,
    /// A template such as `follower{index}`.
    pub followers: Option<String>,
    pub port: Option<u16>,
    pub quorum_variable: Option<String>,
    /// A request that sets W, for nodes without a quorum variable.
    pub set_quorum: Option<RequestText>,
    /// Whether the nodes' quorum includes the leader, so that they receive W + 1.
    pub counts_leader: bool,
    pub delay_variables: Option<(String, String)>,
    pub delay_unit: Option<DelayUnit>,
    pub write: Option<RequestText>,
    pub status: Vec<u16>,
    pub ok: Option<String>,
    /// `Some(None)` means that the nodes have no read request.
    pub read: Option<Option<RequestText>>,
    pub value: Option<String>,
    pub dump: Option<Dump>,
}
