//! The record of which nodes served each request of a user's HTTP mapping during a run.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::RunData;
use crate::model::NodeId;

/// A request that labctl sends to a user's nodes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RequestKind {
    Write,
    Read,
    Dump,
    Ready,
    /// The conventional health check, which labctl tries after the run if the mapping has no `ready` request.
    Health,
    SetQuorum,
    Reset,
}

impl RequestKind {
    pub const DEFAULT_READY: &str = "GET /";
    pub const HEALTH: &str = "GET /health";
}

/// The nodes that returned a successful response to each kind of request.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ServedRequests(BTreeMap<RequestKind, BTreeSet<NodeId>>);

impl ServedRequests {
    /// The name of the run's log that contains the record.
    pub const LOG: &str = "served-requests";

    /// Returns `None` if the run has no valid record, as in the data of labctl 0.5.
    pub fn of(run: &RunData) -> Option<Self> {
        serde_json::from_slice(run.logs.get(Self::LOG)?).ok()
    }

    pub fn to_log(&self) -> String {
        serde_json::to_string(self).unwrap_or_default() + "\n"
    }

    pub fn add(&mut self, kind: RequestKind, node: NodeId) {
        self.0.entry(kind).or_default().insert(node);
    }

    pub fn nodes(&self, kind: RequestKind) -> impl Iterator<Item = NodeId> + '_ {
        self.0.get(&kind).into_iter().flatten().copied()
    }
}
