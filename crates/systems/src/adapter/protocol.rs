//! The adapter protocol: one line of JSON per request and per response.

use std::collections::BTreeMap;
use std::fmt;

use serde::Serialize;
use serde_json::{Map, Value};

use crate::session::{Found, PendingCopies, WriteAnswer};
use labctl_core::collections::CollectBTree as _;
use labctl_core::model::{Distribution, NodeId, Version, WriteOutcome};
use labctl_text::{truncated, without_controls};

/// The version of the protocol.
pub(super) const PROTOCOL: u64 = 1;
/// The maximum number of characters of a line that an error message quotes.
const QUOTED: usize = 120;

#[derive(Debug, Serialize)]
pub(super) struct AdapterRequest<'a> {
    /// The ID that the response must repeat.
    pub(super) id: u64,
    #[serde(flatten)]
    pub(super) operation: &'a Operation<'a>,
}

/// An operation and its arguments.
#[derive(Debug, Serialize)]
#[serde(tag = "op", rename_all = "snake_case")]
pub(super) enum Operation<'a> {
    /// Describes the experiment. This is the first request to every process.
    Hello(&'a Hello),
    /// Empties the store and sets the quorum. Sent once per run.
    Prepare { quorum: u32 },
    /// Sets the quorum again after a node has restarted.
    SetQuorum { node: NodeId, quorum: u32 },
    /// Checks whether a node accepts requests.
    Ready { node: NodeId },
    /// Writes a value.
    Write { key: &'a str, value: &'a str, quorum: u32 },
    /// Reads a key from one node.
    Read { node: NodeId, key: &'a str },
    /// Lists all entries on one node.
    Dump { node: NodeId },
    /// Counts the replication messages in flight.
    InFlight,
}

/// The description of the experiment that every process receives first.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub(super) struct Hello {
    /// The version of the protocol.
    pub(super) protocol: u64,
    /// Every node, the leader first.
    pub(super) nodes: Vec<NodeId>,
    /// How many acknowledgements a write needs.
    pub(super) quorum: u32,
    /// The write timeout.
    pub(super) request_timeout_s: f64,
    /// The timeout for replicating to one follower.
    pub(super) replication_timeout_s: f64,
    /// The experiment's random seed.
    pub(super) seed: u64,
    /// The delays that the store is to inject, by follower; empty if it injects none.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) delays: BTreeMap<NodeId, InjectedDelays>,
    /// Where each node listens, `HOST:PORT`; empty if labctl does not know.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) addresses: BTreeMap<NodeId, String>,
}

/// The delays that the store is to inject between the leader and one follower.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub(super) struct InjectedDelays {
    /// The delay from the leader to the follower.
    pub(super) write: Distribution,
    /// The delay of acknowledgements, if any.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) ack: Option<Distribution>,
}

impl Operation<'_> {
    pub(super) const fn name(&self) -> &'static str {
        match self {
            Self::Hello(_) => "hello",
            Self::Prepare { .. } => "prepare",
            Self::SetQuorum { .. } => "set_quorum",
            Self::Ready { .. } => "ready",
            Self::Write { .. } => "write",
            Self::Read { .. } => "read",
            Self::Dump { .. } => "dump",
            Self::InFlight => "in_flight",
        }
    }

    /// The node that the operation addresses.
    pub(super) const fn node(&self) -> NodeId {
        match self {
            Self::SetQuorum { node, .. } | Self::Ready { node } | Self::Read { node, .. } | Self::Dump { node } => {
                *node
            }
            _ => NodeId::Leader,
        }
    }
}

/// A response whose fields have not been validated yet.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct AdapterResponse {
    /// The ID of the request.
    pub(super) id: u64,
    fields: Map<String, Value>,
}

impl fmt::Display for AdapterResponse {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        Value::Object(self.fields.clone()).fmt(f)
    }
}

impl AdapterResponse {
    /// Parses a line, which must be a JSON object with an `id`.
    pub(super) fn parse(line: &[u8]) -> Result<Self, String> {
        let text = String::from_utf8_lossy(line);
        let invalid = |what: &str| format!("{what}: {}", quoted(&text));
        let value: Value = serde_json::from_str(&text).map_err(|_| {
            invalid("it wrote a line that is not JSON (standard output is for responses; log to standard error)")
        })?;
        let Value::Object(fields) = value else { return Err(invalid("it wrote a line that is not a JSON object")) };
        match fields.get("id").and_then(Value::as_u64) {
            Some(id) => Ok(Self { id, fields }),
            None => Err(invalid("it wrote a line without an integer `id` that identifies the request")),
        }
    }

    /// The error that the adapter reported, if any.
    pub(super) fn error(&self) -> Option<String> {
        match self.fields.get("error") {
            None | Some(Value::Null) => None,
            Some(Value::String(error)) => Some(shortened(error)),
            Some(other) => Some(shortened(&other.to_string())),
        }
    }

    /// Checks the protocol version in a response to `hello`, and returns the store's version.
    pub(super) fn hello(&self) -> Result<String, String> {
        match self.fields.get("protocol").and_then(Value::as_u64) {
            Some(PROTOCOL) => {}
            _ => {
                let accepted = format!("{PROTOCOL}, the protocol version that this labctl supports");
                return Err(self.field_error("protocol", &accepted));
            }
        }
        match self.fields.get("version") {
            None | Some(Value::Null) => Ok(String::new()),
            Some(Value::String(version)) => Ok(shortened(version)),
            Some(_) => Err(self.field_error("version", "a string or omitted")),
        }
    }

    /// Parses a response to `write`. `counts_leader` is true if `acks` includes the leader.
    pub(super) fn written(&self, reads_versions: bool, counts_leader: bool) -> Result<WriteAnswer, String> {
        let outcome = match self.fields.get("outcome") {
            // An error without an outcome does not show whether the write was applied.
            None if self.error().is_some() => Some(WriteOutcome::Unknown),
            outcome => outcome.and_then(|outcome| serde_json::from_value(outcome.clone()).ok()),
        };
        let Some(outcome) = outcome else {
            return Err(self.field_error("outcome", "\"ok\", \"failed\" or \"unknown\""));
        };
        let acks = match self.fields.get("acks") {
            None | Some(Value::Null) => None,
            Some(acks) => match acks.as_u64().and_then(|acks| u32::try_from(acks).ok()) {
                Some(acks) => Some(acks.saturating_sub(u32::from(counts_leader))),
                None => return Err(self.field_error("acks", "an integer or omitted")),
            },
        };
        let version = self.version(&self.fields, "version")?.filter(|_| reads_versions);
        Ok(WriteAnswer { outcome, version, acks, error: self.error(), ..WriteAnswer::ok() })
    }

    /// Parses a response to `read`. Returns `None` if the key is absent.
    pub(super) fn found(&self, reads_versions: bool) -> Result<Option<Found>, String> {
        match self.fields.get("value") {
            Some(Value::Null) => Ok(None),
            Some(Value::String(value)) => {
                let version = self.version_of(&self.fields, "version", reads_versions)?;
                Ok(Some(Found { value: value.clone(), version }))
            }
            _ => Err(self.field_error(
                "value",
                "a string, or null if the node does not have the key (if the adapter does not support reads, set \
                 reads = false)",
            )),
        }
    }

    /// Parses a response to `dump`, rejecting duplicate keys.
    pub(super) fn entries(&self, reads_versions: bool) -> Result<BTreeMap<String, Found>, String> {
        let Some(Value::Array(entries)) = self.fields.get("entries") else {
            return Err(self.field_error("entries", "a list of {\"key\", \"value\"}"));
        };
        let mut found = BTreeMap::new();
        for (index, entry) in entries.iter().enumerate() {
            let name = |field: &str| format!("entries[{index}].{field}");
            let text = |field: &str| {
                let text = entry.get(field).and_then(Value::as_str).map(str::to_owned);
                text.ok_or_else(|| self.field_error(&name(field), "a string"))
            };
            let (key, value) = (text("key")?, text("value")?);
            let fields =
                entry.as_object().ok_or_else(|| self.field_error(&format!("entries[{index}]"), "an object"))?;
            let version = self.version_of(fields, &name("version"), reads_versions)?;
            if found.insert(key.clone(), Found { value, version }).is_some() {
                return Err(format!("`entries` contains the key {key:?} twice"));
            }
        }
        Ok(found)
    }

    /// Parses a response to `in_flight`.
    pub(super) fn pending(&self) -> Result<PendingCopies, String> {
        let Some(copies) = self.fields.get("copies").and_then(Value::as_u64) else {
            return Err(self.field_error("copies", "an integer"));
        };
        let unreachable = match self.fields.get("unreachable") {
            None | Some(Value::Null) => Some(Vec::new()),
            Some(nodes) => serde_json::from_value::<Vec<NodeId>>(nodes.clone()).ok(),
        };
        match unreachable {
            Some(nodes) => {
                Ok(PendingCopies { copies, unreachable: nodes.iter().map(ToString::to_string).collect_btree() })
            }
            None => Err(self.field_error("unreachable", "a list of followers, [\"f1\"] or omitted")),
        }
    }

    /// Reads a version, which is required if the system has versions and ignored otherwise.
    fn version_of(
        &self,
        fields: &Map<String, Value>,
        name: &str,
        has_versions: bool,
    ) -> Result<Option<Version>, String> {
        match self.version(fields, name)? {
            _ if !has_versions => Ok(None),
            Some(version) => Ok(Some(version)),
            None => Err(self.field_error(name, "an integer, since the system has versions = true")),
        }
    }

    fn version(&self, fields: &Map<String, Value>, name: &str) -> Result<Option<Version>, String> {
        match fields.get("version") {
            None | Some(Value::Null) => Ok(None),
            Some(version) => match version.as_u64() {
                Some(version) => Ok(Some(Version::new(version))),
                None => Err(self.field_error(name, "an integer or omitted")),
            },
        }
    }

    /// The error for an invalid field, quoting the response.
    fn field_error(&self, name: &str, accepted: &str) -> String {
        format!("{name} must be {accepted}; the response was {}", shortened(&self.to_string()))
    }
}

/// Truncates and quotes text for a message.
pub(super) fn quoted(text: &str) -> String {
    format!("{:?}", short_line(text))
}

/// Truncates text to one short line without control characters.
pub(super) fn shortened(text: &str) -> String {
    without_controls(&short_line(text))
}

fn short_line(text: &str) -> String {
    truncated(text.trim(), QUOTED).replace(['\n', '\r'], " ")
}

#[cfg(test)]
#[path = "protocol_tests.rs"]
mod tests;
