//! The JSON gateway of each member, and what the member holds: it answers reads itself, and asks no other.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::wire::{Bytes, EtcdRefusal, RangeAnswer, RangeOperation, RangeRequest, RangesAnswer, RangesRequest};
use crate::systems::connections::{NodeUrls, chain, plain_client};
use crate::systems::session::{Found, SessionError, store_dump};
use labctl_core::model::{Endpoints, NodeId, StoreDump, Version};

/// How long a connection may be idle and still be used again: a member closes none of itself.
const IDLE_LIMIT: Duration = Duration::from_secs(30);

/// Reads the keys of a range.
pub(super) const RANGE: &str = "/v3/kv/range";
/// Reads several ranges.
const TXN: &str = "/v3/kv/txn";

/// How long a member may take to read a key.
const READ_LIMIT: Duration = Duration::from_secs(10);
/// How long a member may take for one part of a dump.
const DUMP_LIMIT: Duration = Duration::from_secs(60);
/// Keys of one part of a dump: before 3.4.17 the gateway takes no answer beyond 4 MiB from its member.
const KEYS_A_PART: u32 = 200;
/// Ranges of one request: a member takes no more (`--max-txn-ops`).
pub(super) const MAX_OPERATIONS: usize = 500;

/// Talks to the members of one cluster.
#[derive(Debug)]
pub(super) struct Gateway {
    client: reqwest::Client,
    urls: NodeUrls,
}

/// Why there is no answer of use.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(super) enum GatewayError {
    /// The member takes no connections, so it was not asked.
    #[error("{0}")]
    Unreachable(String),
    /// It was asked, and did not answer.
    #[error("{0}")]
    Unanswered(String),
    #[error("{text} (status {status})")]
    Refused {
        /// The HTTP status.
        status: u16,
        /// What it said.
        text: String,
    },
}

impl Gateway {
    /// A client of these members.
    ///
    /// # Errors
    /// When it cannot be set up.
    pub(super) fn new(endpoints: &Endpoints) -> Result<Self, SessionError> {
        let client =
            plain_client(IDLE_LIMIT).map_err(|error| SessionError::new(NodeId::Leader, "/v3", chain(&error)))?;
        Ok(Self { client, urls: NodeUrls::new(endpoints) })
    }

    /// Finds the members here from now on.
    pub(super) fn redirect(&self, endpoints: &Endpoints) {
        self.urls.redirect(endpoints);
    }

    /// Asks a member something of itself: an answer of any other kind than one of success is an error of the session.
    ///
    /// # Errors
    /// [`SessionError`] with what the member was asked.
    pub(super) async fn told<T: DeserializeOwned>(
        &self,
        node: NodeId,
        path: &str,
        body: &impl Serialize,
        limit: Duration,
    ) -> Result<T, SessionError> {
        let answer = self.ask(node, path, body, limit).await;
        answer.map_err(|error| SessionError::new(node, format!("POST {path}"), error.to_string()))
    }

    /// Asks a member something, and waits for its answer up to `limit`.
    ///
    /// # Errors
    /// [`GatewayError`].
    pub(super) async fn ask<T: DeserializeOwned>(
        &self,
        node: NodeId,
        path: &str,
        body: &impl Serialize,
        limit: Duration,
    ) -> Result<T, GatewayError> {
        let unanswered = |error: &reqwest::Error| match error {
            error if error.is_timeout() => {
                GatewayError::Unanswered(format!("no answer within {} s", limit.as_secs_f64()))
            }
            error if error.is_connect() => GatewayError::Unreachable(chain(error)),
            error => GatewayError::Unanswered(chain(error)),
        };
        let request = self.client.post(self.urls.url(node, path)).json(body).timeout(limit);
        let response = request.send().await.map_err(|error| unanswered(&error))?;
        let status = response.status();
        let body = response.bytes().await.map_err(|error| unanswered(&error))?;
        if !status.is_success() {
            let refusal = serde_json::from_slice(&body).map(|refusal: EtcdRefusal| refusal.message);
            let text = refusal.unwrap_or_else(|_| String::from_utf8_lossy(&body).trim().to_owned());
            return Err(GatewayError::Refused { status: status.as_u16(), text });
        }
        serde_json::from_slice(&body).map_err(|error| GatewayError::Unanswered(format!("malformed answer: {error}")))
    }

    /// What one member holds for a key.
    pub(super) async fn value(&self, node: NodeId, key: &str) -> Result<Option<Found>, SessionError> {
        let answer: RangeAnswer = self.told(node, RANGE, &RangeRequest::own(key), READ_LIMIT).await?;
        Ok(found(answer))
    }

    /// What one member holds for these keys, in their order.
    pub(super) async fn values(&self, node: NodeId, keys: &[&str]) -> Result<Vec<Option<Found>>, SessionError> {
        let mut all = Vec::with_capacity(keys.len());
        for some in keys.chunks(MAX_OPERATIONS) {
            let operations = some.iter().map(|key| RangeOperation { request_range: RangeRequest::own(key) });
            let request = RangesRequest { success: operations.collect() };
            let answer: RangesAnswer = self.told(node, TXN, &request, READ_LIMIT).await?;
            if answer.responses.len() != some.len() {
                let reason = format!("{} answers to {} ranges", answer.responses.len(), some.len());
                return Err(SessionError::new(node, format!("POST {TXN}"), reason));
            }
            all.extend(answer.responses.into_iter().map(|response| found(response.response_range)));
        }
        Ok(all)
    }

    /// Everything that a member holds, part by part, all of one state.
    pub(super) async fn store(&self, node: NodeId) -> Result<StoreDump, SessionError> {
        let (mut store, mut versions) = (BTreeMap::new(), BTreeMap::new());
        let (mut first, mut revision) = (Bytes(vec![0]), 0);
        loop {
            let request = RangeRequest {
                key: first.clone(),
                range_end: Some(Bytes(vec![0])),
                limit: KEYS_A_PART,
                revision,
                serializable: true,
            };
            let part: RangeAnswer = self.told(node, RANGE, &request, DUMP_LIMIT).await?;
            if revision == 0 {
                revision = part.header.revision;
            }
            // The next key in their order is the last one and a zero byte.
            if let Some(last) = part.kvs.last() {
                first = Bytes([last.key.0.as_slice(), &[0]].concat());
            }
            for kv in part.kvs {
                versions.insert(kv.key.text(), kv.mod_revision);
                store.insert(kv.key.text(), kv.value.text());
            }
            if !part.more {
                return Ok(store_dump(node, store, versions));
            }
        }
    }
}

/// The first key of an answer.
fn found(answer: RangeAnswer) -> Option<Found> {
    let kv = answer.kvs.into_iter().next()?;
    Some(Found { value: kv.value.text(), version: Some(Version::new(kv.mod_revision)) })
}

#[cfg(test)]
#[expect(clippy::unwrap_used, reason = "a test may panic")]
mod tests {
    use std::io::{Read as _, Write as _};
    use std::net::TcpListener;

    use super::*;

    /// What the client makes of a refusal with this body.
    async fn refused(body: &str) -> GatewayError {
        let member = TcpListener::bind("127.0.0.1:0").unwrap();
        let leader = member.local_addr().unwrap().to_string();
        let head = format!("HTTP/1.1 400 Bad Request\r\nContent-Length: {}\r\n\r\n", body.len());
        let answer = format!("{head}{body}");
        let answering = std::thread::spawn(move || {
            let (mut connection, _) = member.accept().unwrap();
            assert!(connection.read(&mut [0; 4096]).unwrap() > 0);
            connection.write_all(answer.as_bytes()).unwrap();
        });
        let gateway = Gateway::new(&Endpoints { leader, followers: Vec::new() }).unwrap();
        let limit = Duration::from_secs(10);
        let answer = gateway.ask::<serde_json::Value>(NodeId::Leader, "/v3/kv/put", &"", limit).await;
        answering.join().unwrap();
        answer.unwrap_err()
    }

    #[tokio::test]
    async fn the_reason_of_a_refusal_is_kept_whichever_version_gives_it() {
        let text = "etcdserver: too many requests";
        let since_3_6 = format!(r#"{{"code":8,"message":"{text}"}}"#);
        let before = format!(r#"{{"error":"{text}","message":"{text}","code":8}}"#);
        for body in [since_3_6.as_str(), before.as_str(), "etcdserver: too many requests\n"] {
            assert_eq!(refused(body).await, GatewayError::Refused { status: 400, text: text.to_owned() }, "{body}");
        }
    }
}
