//! The commands on labctl's collection, which has one `{_id: key, value}` document per key.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::Deserialize;
use serde_json::{Value, json};

use super::client::{Client, Command};
use super::error::MongoError;
use crate::session::SessionError;
use labctl_core::model::NodeId;

pub(super) const DATABASE: &str = "labctl";
pub(super) const COLLECTION: &str = "store";
/// How long the client keeps waiting after `wtimeout` has expired.
const RESPONSE_MARGIN: Duration = Duration::from_secs(2);

#[derive(Debug, Clone)]
pub(super) struct WriteConcern {
    /// A number of members, including the primary, or `"majority"`.
    pub(super) w: Value,
    pub(super) j: Option<bool>,
    pub(super) timeout: Duration,
}

impl WriteConcern {
    pub(super) fn document(&self) -> Value {
        let mut document = json!({ "w": self.w, "wtimeout": self.timeout.as_millis() });
        if let Some(j) = self.j {
            document["j"] = j.into();
        }
        document
    }

    fn command(&self, name: &'static str) -> Command {
        let command = Command::new(DATABASE, name, COLLECTION);
        command.with("writeConcern", self.document()).within(self.timeout + RESPONSE_MARGIN)
    }
}

pub(super) fn upsert(key: &str, value: &str, concern: &WriteConcern) -> Command {
    concern.command("update").with("updates", json!([{ "q": { "_id": key }, "u": { "value": value }, "upsert": true }]))
}

pub(super) fn delete_all(concern: &WriteConcern) -> Command {
    concern.command("delete").with("deletes", json!([{ "q": {}, "limit": 0 }]))
}

/// A query with the default read concern, `local`, which returns the member's own latest state.
pub(super) fn find(filter: Value) -> Command {
    Command::new(DATABASE, "find", COLLECTION).with("filter", filter).on_any_member()
}

#[derive(Deserialize)]
struct CursorReply {
    cursor: Cursor,
}

#[derive(Deserialize)]
struct Cursor {
    /// Zero after the last batch.
    id: i64,
    #[serde(alias = "firstBatch", alias = "nextBatch")]
    batch: Vec<Entry>,
}

#[derive(Deserialize)]
struct Entry {
    #[serde(rename = "_id")]
    key: String,
    value: String,
}

/// The value of the first document in the reply to a [`find`].
pub(super) fn first_value(reply: Value) -> Result<Option<String>, MongoError> {
    let CursorReply { cursor } =
        serde_json::from_value(reply).map_err(|error| MongoError::Malformed(error.to_string()))?;
    Ok(cursor.batch.into_iter().next().map(|entry| entry.value))
}

/// Reads all matching entries from one member. The server returns 101 documents first, then up to 16 MiB per batch.
pub(super) async fn scan(
    client: &Client,
    node: NodeId,
    filter: Value,
) -> Result<BTreeMap<String, String>, SessionError> {
    let mut entries = BTreeMap::new();
    let mut command = find(filter);
    loop {
        let CursorReply { cursor } = client.query(node, &command).await?;
        entries.extend(cursor.batch.into_iter().map(|entry| (entry.key, entry.value)));
        if cursor.id == 0 {
            return Ok(entries);
        }
        command = Command::new(DATABASE, "getMore", cursor.id).with("collection", COLLECTION).on_any_member();
    }
}
