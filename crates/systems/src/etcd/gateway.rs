//! A client for etcd's JSON gateway.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::wire::{Bytes, EtcdRefusal, RangeOperation, RangeReply, RangeRequest, RangesReply, RangesRequest};
use crate::connections::{NodeUrls, chain, plain_client};
use crate::session::{Found, SessionError, store_dump};
use labctl_core::model::{Endpoints, NodeId, StoreDump, Version};

/// How long an idle connection may be reused. etcd never closes idle connections itself.
const IDLE_TIMEOUT: Duration = Duration::from_secs(30);

pub(super) const RANGE: &str = "/v3/kv/range";
const TXN: &str = "/v3/kv/txn";

const READ_TIMEOUT: Duration = Duration::from_secs(10);
/// The timeout for one page of a dump.
const DUMP_TIMEOUT: Duration = Duration::from_secs(60);
/// Before etcd 3.4.17, the gateway rejects responses larger than 4 MiB, so pages must be small.
const KEYS_PER_PAGE: u32 = 200;
/// The maximum number of ranges per transaction, which labctl also passes as `--max-txn-ops`.
pub(super) const MAX_OPERATIONS: usize = 500;

/// An HTTP client for the members of one cluster.
#[derive(Debug)]
pub(super) struct Gateway {
    client: reqwest::Client,
    urls: NodeUrls,
}

/// A failed gateway request.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(super) enum GatewayError {
    /// The connection failed, so the request was not sent.
    #[error("{0}")]
    Unreachable(String),
    /// The request was sent, but no valid response arrived.
    #[error("{0}")]
    Unanswered(String),
    #[error("{text} (status {status})")]
    Refused { status: u16, text: String },
}

impl Gateway {
    pub(super) fn new(endpoints: &Endpoints) -> Result<Self, SessionError> {
        let client =
            plain_client(IDLE_TIMEOUT).map_err(|error| SessionError::new(NodeId::Leader, "/v3", chain(&error)))?;
        Ok(Self { client, urls: NodeUrls::new(endpoints) })
    }

    /// Updates the member addresses.
    pub(super) fn redirect(&self, endpoints: &Endpoints) {
        self.urls.redirect(endpoints);
    }

    /// Like [`Self::post`], but converts failures to a [`SessionError`].
    pub(super) async fn query<T: DeserializeOwned>(
        &self,
        node: NodeId,
        path: &str,
        body: &impl Serialize,
        limit: Duration,
    ) -> Result<T, SessionError> {
        let reply = self.post(node, path, body, limit).await;
        reply.map_err(|error| SessionError::new(node, format!("POST {path}"), error.to_string()))
    }

    /// Sends one request to a member and waits up to `limit` for the response.
    pub(super) async fn post<T: DeserializeOwned>(
        &self,
        node: NodeId,
        path: &str,
        body: &impl Serialize,
        limit: Duration,
    ) -> Result<T, GatewayError> {
        let unanswered = |error: &reqwest::Error| match error {
            error if error.is_timeout() => {
                GatewayError::Unanswered(format!("no response within {} s", limit.as_secs_f64()))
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
        serde_json::from_slice(&body).map_err(|error| GatewayError::Unanswered(format!("malformed response: {error}")))
    }

    /// Reads a key from one member.
    pub(super) async fn value(&self, node: NodeId, request: RangeRequest) -> Result<Option<Found>, SessionError> {
        let reply: RangeReply = self.query(node, RANGE, &request, READ_TIMEOUT).await?;
        Ok(found(reply))
    }

    /// Reads several keys from one member's local state, preserving their order.
    pub(super) async fn values(&self, node: NodeId, keys: &[&str]) -> Result<Vec<Option<Found>>, SessionError> {
        let mut all = Vec::with_capacity(keys.len());
        for batch in keys.chunks(MAX_OPERATIONS) {
            let operations = batch.iter().map(|key| RangeOperation { request_range: RangeRequest::local(key) });
            let request = RangesRequest { success: operations.collect() };
            let reply: RangesReply = self.query(node, TXN, &request, READ_TIMEOUT).await?;
            if reply.responses.len() != batch.len() {
                let reason = format!("{} responses for {} ranges", reply.responses.len(), batch.len());
                return Err(SessionError::new(node, format!("POST {TXN}"), reason));
            }
            all.extend(reply.responses.into_iter().map(|response| found(response.response_range)));
        }
        Ok(all)
    }

    /// Dumps a member page by page. All pages are read at the same revision.
    pub(super) async fn store(&self, node: NodeId) -> Result<StoreDump, SessionError> {
        let (mut store, mut versions) = (BTreeMap::new(), BTreeMap::new());
        let (mut first, mut revision) = (Bytes(vec![0]), 0);
        loop {
            let request = RangeRequest {
                key: first.clone(),
                range_end: Some(Bytes(vec![0])),
                limit: KEYS_PER_PAGE,
                revision,
                serializable: true,
            };
            let page: RangeReply = self.query(node, RANGE, &request, DUMP_TIMEOUT).await?;
            if revision == 0 {
                revision = page.header.revision;
            }
            // Appending a zero byte gives the smallest key after the last one.
            if let Some(last) = page.kvs.last() {
                first = Bytes([last.key.0.as_slice(), &[0]].concat());
            }
            for kv in page.kvs {
                versions.insert(kv.key.text(), kv.mod_revision);
                store.insert(kv.key.text(), kv.value.text());
            }
            if !page.more {
                return Ok(store_dump(node, store, versions));
            }
        }
    }
}

/// The first value in a range response.
fn found(reply: RangeReply) -> Option<Found> {
    let kv = reply.kvs.into_iter().next()?;
    Some(Found { value: kv.value.text(), version: Some(Version::new(kv.mod_revision)) })
}

#[cfg(test)]
mod tests {
    use std::io::{Read as _, Write as _};
    use std::net::TcpListener;

    use super::*;

    /// The error that the client returns for a 400 response with this body.
    async fn refused(body: &str) -> GatewayError {
        let member = TcpListener::bind("127.0.0.1:0").unwrap();
        let leader = member.local_addr().unwrap().to_string();
        let head = format!("HTTP/1.1 400 Bad Request\r\nContent-Length: {}\r\n\r\n", body.len());
        let reply = format!("{head}{body}");
        let answering = std::thread::spawn(move || {
            let (mut connection, _) = member.accept().unwrap();
            assert!(connection.read(&mut [0; 4096]).unwrap() > 0);
            connection.write_all(reply.as_bytes()).unwrap();
        });
        let gateway = Gateway::new(&Endpoints { leader, followers: Vec::new() }).unwrap();
        let limit = Duration::from_secs(10);
        let reply = gateway.post::<serde_json::Value>(NodeId::Leader, "/v3/kv/put", &"", limit).await;
        answering.join().unwrap();
        reply.unwrap_err()
    }

    #[tokio::test]
    async fn error_messages_are_parsed_for_every_version() {
        let text = "etcdserver: too many requests";
        let since_3_6 = format!(r#"{{"code":8,"message":"{text}"}}"#);
        let before = format!(r#"{{"error":"{text}","message":"{text}","code":8}}"#);
        for body in [since_3_6.as_str(), before.as_str(), "etcdserver: too many requests\n"] {
            assert_eq!(refused(body).await, GatewayError::Refused { status: 400, text: text.to_owned() }, "{body}");
        }
    }
}
