//! Requests and responses of etcd's JSON gateway. Following the Protocol Buffers JSON mapping, it omits zero and empty
//! fields, and encodes 64-bit integers as strings and bytes as base64.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// Bytes encoded as base64 in JSON.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Bytes(pub(super) Vec<u8>);

impl From<&str> for Bytes {
    fn from(text: &str) -> Self {
        Self(text.as_bytes().to_vec())
    }
}

impl Bytes {
    /// The bytes as text, with U+FFFD in place of invalid UTF-8.
    pub(super) fn text(&self) -> String {
        String::from_utf8_lossy(&self.0).into_owned()
    }
}

impl Serialize for Bytes {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&STANDARD.encode(&self.0))
    }
}

impl<'de> Deserialize<'de> for Bytes {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        STANDARD.decode(&text).map(Self).map_err(D::Error::custom)
    }
}

/// Deserializes an integer encoded as a string.
fn number<'de, D: Deserializer<'de>>(deserializer: D) -> Result<u64, D::Error> {
    String::deserialize(deserializer)?.parse().map_err(D::Error::custom)
}

/// The header of every response.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize)]
pub(super) struct Header {
    /// The responding member.
    #[serde(default, deserialize_with = "number")]
    pub(super) member_id: u64,
    /// The store's current revision. In the response to a write, this is the write's revision.
    #[serde(default, deserialize_with = "number")]
    pub(super) revision: u64,
    /// The member's current Raft term.
    #[serde(default, deserialize_with = "number")]
    pub(super) raft_term: u64,
}

/// `POST /v3/kv/put`.
#[derive(Debug, Serialize)]
pub(super) struct PutRequest {
    pub(super) key: Bytes,
    pub(super) value: Bytes,
}

#[derive(Debug, PartialEq, Eq, Deserialize)]
pub(super) struct PutReply {
    #[serde(default)]
    pub(super) header: Header,
}

/// `POST /v3/kv/range`.
#[derive(Debug, Serialize)]
pub(super) struct RangeRequest {
    /// The key, or the start of the range.
    pub(super) key: Bytes,
    /// The end of the range, or `\0` for no upper bound. `None` reads a single key.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) range_end: Option<Bytes>,
    /// The maximum number of keys to return; 0 for no limit.
    pub(super) limit: u32,
    /// The revision to read; 0 for the latest.
    pub(super) revision: u64,
    /// Whether to read the member's local state without consulting the leader.
    pub(super) serializable: bool,
}

impl RangeRequest {
    /// A serializable read of one key.
    pub(super) fn local(key: &str) -> Self {
        Self { key: key.into(), range_end: None, limit: 0, revision: 0, serializable: true }
    }
}

#[derive(Debug, PartialEq, Eq, Deserialize)]
pub(super) struct RangeReply {
    #[serde(default)]
    pub(super) header: Header,
    #[serde(default)]
    pub(super) kvs: Vec<KeyValue>,
    /// Whether the limit truncated the result.
    #[serde(default)]
    pub(super) more: bool,
}

/// `POST /v3/kv/txn`: reads several ranges at one revision. The transaction is serializable if all ranges are.
#[derive(Debug, Serialize)]
pub(super) struct RangesRequest {
    pub(super) success: Vec<RangeOperation>,
}

/// One range of a [`RangesRequest`].
#[derive(Debug, Serialize)]
pub(super) struct RangeOperation {
    pub(super) request_range: RangeRequest,
}

/// The response to a [`RangesRequest`], in request order.
#[derive(Debug, PartialEq, Eq, Deserialize)]
pub(super) struct RangesReply {
    #[serde(default)]
    pub(super) responses: Vec<RangeResponse>,
}

/// The result of one range in a [`RangesRequest`].
#[derive(Debug, PartialEq, Eq, Deserialize)]
pub(super) struct RangeResponse {
    pub(super) response_range: RangeReply,
}

#[derive(Debug, PartialEq, Eq, Deserialize)]
pub(super) struct KeyValue {
    pub(super) key: Bytes,
    #[serde(default)]
    pub(super) value: Bytes,
    /// The revision of the last write to the key.
    #[serde(default, deserialize_with = "number")]
    pub(super) mod_revision: u64,
}

/// The response to `POST /v3/maintenance/status`.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
pub(super) struct StatusReply {
    #[serde(default)]
    pub(super) header: Header,
    #[serde(default)]
    pub(super) version: String,
    /// The leader according to this member; 0 if there is none.
    #[serde(default, deserialize_with = "number")]
    pub(super) leader: u64,
    /// The member's commit index.
    #[serde(default, rename = "raftIndex", deserialize_with = "number")]
    pub(super) committed: u64,
    /// The index of the last entry applied to the member's store.
    #[serde(default, rename = "raftAppliedIndex", deserialize_with = "number")]
    pub(super) applied: u64,
}

impl StatusReply {
    /// Whether the responding member considers itself the leader.
    pub(super) const fn leads(&self) -> bool {
        self.leader != 0 && self.leader == self.header.member_id
    }
}

/// An error response. Versions up to 3.5 repeat the message in an `error` field.
#[derive(Debug, PartialEq, Eq, Deserialize)]
pub(super) struct EtcdRefusal {
    pub(super) message: String,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn integers_are_strings_and_bytes_are_base64() {
        let put = PutRequest { key: "k0".into(), value: "v".into() };
        assert_eq!(serde_json::to_string(&put).unwrap(), r#"{"key":"azA=","value":"dg=="}"#);
        let text = r#"{"header":{"cluster_id":"9","member_id":"18","revision":"5","raft_term":"2"},
            "kvs":[{"key":"azA=","create_revision":"2","mod_revision":"4","version":"3","value":"dg=="}],"count":"1"}"#;
        let answer: RangeReply = serde_json::from_str(text).unwrap();
        assert_eq!(answer.header, Header { member_id: 18, revision: 5, raft_term: 2 });
        assert_eq!(answer.kvs.len(), 1, "{answer:?}");
        let kv = &answer.kvs[0];
        assert_eq!((kv.key.text(), kv.value.text(), kv.mod_revision), ("k0".to_owned(), "v".to_owned(), 4));
        assert!(!answer.more);
    }

    #[test]
    fn range_responses_are_in_request_order() {
        let operation = RangeOperation { request_range: RangeRequest::local("k0") };
        let text = r#"{"success":[{"request_range":{"key":"azA=","limit":0,"revision":0,"serializable":true}}]}"#;
        assert_eq!(serde_json::to_string(&RangesRequest { success: vec![operation] }).unwrap(), text);
        let text = r#"{"succeeded":true,"responses":[{"response_range":{"header":{"revision":"5"}}},
            {"response_range":{"kvs":[{"key":"azA=","mod_revision":"4","value":"dg=="}],"count":"1"}}]}"#;
        let answer: RangesReply = serde_json::from_str(text).unwrap();
        let kvs: Vec<usize> = answer.responses.iter().map(|response| response.response_range.kvs.len()).collect();
        assert_eq!(kvs, [0, 1]);
    }

    #[test]
    fn omitted_fields_default_to_zero() {
        let status: StatusReply = serde_json::from_str(r#"{"header":{"member_id":"7"},"version":"3.4.23"}"#).unwrap();
        assert_eq!((status.leader, status.applied, status.leads()), (0, 0, false));
        let range: RangeReply = serde_json::from_str(r#"{"header":{"revision":"1"}}"#).unwrap();
        assert_eq!(range.kvs, []);
    }
}
