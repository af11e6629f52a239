//! A minimal OP_MSG client that sends each command once, to one named member.
//!
//! The official driver can do this too, but the few commands that labctl needs do not justify its build time.

use std::time::Duration;

use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWriteExt as _};
use tokio::time::timeout;

use super::bson;
use super::error::{MongoError, ServerError};
use crate::exclusive_pool::ExclusivePool;
use crate::session::SessionError;
use labctl_core::model::{Endpoints, NodeId};

const OP_MSG: i32 = 2013;
/// The length, request ID, response ID, opcode, flags and section kind that precede the document.
const PREFIX_BYTES: usize = 21;
/// The server's `maxMessageSizeBytes`.
const MAX_MESSAGE_BYTES: usize = 48_000_000;
const DEFAULT_TIMEOUT: Duration = Duration::from_secs(10);

/// A database command. Its fields are ordered because the first one must be the command's name.
#[derive(Debug, Clone)]
pub(super) struct Command {
    fields: Vec<(&'static str, Value)>,
    timeout: Duration,
}

impl Command {
    pub(super) fn new(database: &str, name: &'static str, argument: impl Into<Value>) -> Self {
        Self { fields: vec![(name, argument.into()), ("$db", database.into())], timeout: DEFAULT_TIMEOUT }
    }

    /// An administrative command without an argument.
    pub(super) fn admin(name: &'static str) -> Self {
        Self::new("admin", name, 1)
    }

    pub(super) fn with(mut self, name: &'static str, value: impl Into<Value>) -> Self {
        self.fields.push((name, value.into()));
        self
    }

    /// Lets a secondary execute the command. The server never forwards it to another member.
    pub(super) fn on_any_member(self) -> Self {
        self.with("$readPreference", json!({ "mode": "secondaryPreferred" }))
    }

    pub(super) fn within(self, timeout: Duration) -> Self {
        Self { timeout, ..self }
    }

    pub(super) fn encode(&self) -> Vec<u8> {
        let mut message = vec![0; PREFIX_BYTES];
        bson::encode(self.fields.iter().map(|(name, value)| (name, value)), &mut message);
        let length = bson::length_prefix(message.len());
        message[..4].copy_from_slice(&length);
        message[12..16].copy_from_slice(&OP_MSG.to_le_bytes());
        message
    }
}

#[derive(Debug)]
pub(super) struct Client {
    pool: ExclusivePool,
}

impl Client {
    pub(super) fn new(endpoints: &Endpoints) -> Self {
        Self { pool: ExclusivePool::new(endpoints) }
    }

    pub(super) fn redirect(&self, endpoints: &Endpoints) {
        self.pool.redirect(endpoints);
    }

    /// Sends a command and returns its reply, unless the reply contains an error.
    pub(super) async fn send(&self, node: NodeId, command: &Command) -> Result<Value, MongoError> {
        let exchange = async {
            let mut stream = match self.pool.take(node) {
                Some(stream) => stream,
                None => self.pool.connect(node).await.map_err(MongoError::Unreachable)?,
            };
            stream.write_all(&command.encode()).await?;
            let reply = read_reply(&mut stream).await?;
            self.pool.put(node, stream);
            check_reply(reply)
        };
        timeout(command.timeout, exchange).await.map_err(|_| MongoError::TimedOut(command.timeout))?
    }

    /// Sends a command and parses its reply.
    pub(super) async fn query<T: DeserializeOwned>(&self, node: NodeId, command: &Command) -> Result<T, SessionError> {
        let reply = self.send(node, command).await.and_then(|reply| serde_json::from_value(reply).map_err(malformed));
        reply.map_err(|error| error.for_request(node, command.fields[0].0))
    }

    /// Sends a command whose reply matters only if it is an error.
    pub(super) async fn execute(&self, node: NodeId, command: &Command) -> Result<(), SessionError> {
        self.query::<serde::de::IgnoredAny>(node, command).await.map(drop)
    }
}

async fn read_reply(stream: &mut (impl AsyncRead + Unpin)) -> Result<Value, MongoError> {
    let length = stream.read_u32_le().await? as usize;
    if !(PREFIX_BYTES..=MAX_MESSAGE_BYTES).contains(&length) {
        return Err(malformed(format!("its length is {length} bytes, not {PREFIX_BYTES} to {MAX_MESSAGE_BYTES}")));
    }
    let mut message = vec![0; length];
    stream.read_exact(&mut message[4..]).await?;
    if message[12..16] != OP_MSG.to_le_bytes() || message[PREFIX_BYTES - 1] != 0 {
        return Err(malformed("expected an OP_MSG with one document"));
    }
    bson::decode(&message[PREFIX_BYTES..]).ok_or_else(|| malformed("its BSON cannot be decoded"))
}

/// Finds an error in any of the three places where a reply can have one. A failed write can still have `ok: 1`.
fn check_reply(reply: Value) -> Result<Value, MongoError> {
    let parse = |error: &Value| ServerError::deserialize(error).map_err(malformed);
    if reply["ok"].as_f64() != Some(1.0) {
        return Err(MongoError::Command(parse(&reply)?));
    }
    if let Some(error) = reply["writeErrors"].get(0) {
        return Err(MongoError::Command(parse(error)?));
    }
    match reply.get("writeConcernError") {
        Some(error) => Err(MongoError::WriteConcern(parse(error)?)),
        None => Ok(reply),
    }
}

fn malformed(reason: impl ToString) -> MongoError {
    MongoError::Malformed(reason.to_string())
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;
    use labctl_core::model::WriteOutcome::{Failed, Unknown};

    #[tokio::test]
    async fn truncated_and_oversized_replies_are_errors() {
        let message = Command::admin("ok").encode();
        assert_eq!(read_reply(&mut &message[..]).await.unwrap()["ok"], 1);
        for end in 0..message.len() {
            assert_matches!(read_reply(&mut &message[..end]).await, Err(MongoError::Disconnected(_)));
        }
        for start in [b"HTTP", &[0xff; 4], &[4, 0, 0, 0]] {
            let error = read_reply(&mut &start[..]).await.unwrap_err().for_request(NodeId::Leader, "ping");
            assert!(error.is_lasting && error.reason.contains("its length is"), "{error}");
        }
    }

    #[test]
    fn errors_map_to_write_outcomes() {
        let error = |code: i64| json!({ "ok": 0.0, "code": code, "errmsg": "" });
        let concern = |code| json!({ "ok": 1.0, "writeConcernError": error(code) });
        for (reply, outcome, is_not_primary) in [
            (concern(64), Failed, false),
            (concern(189), Unknown, true),
            (concern(11602), Unknown, true),
            (concern(10107), Unknown, true),
            (error(10107), Failed, true),
            (error(11602), Unknown, true),
            (json!({ "ok": 1.0, "writeErrors": [error(91)] }), Unknown, false),
            (json!({}), Unknown, false),
        ] {
            let error = check_reply(reply).unwrap_err();
            assert_eq!((error.outcome(), error.is_not_primary()), (outcome, is_not_primary), "{error}");
        }
    }
}
