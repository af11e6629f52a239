//! Replication over HTTP, with opportunistic batching.
//!
//! The sender yields to other ready tasks once and then sends the messages queued for a follower. Several messages
//! share one `POST /replicate` request, and a single message uses `POST /replicate/{key}`. Each in-flight request has
//! its own connection, so it does not wait for earlier responses.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};

use axum::http::Request;
use bytes::Bytes;
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use http_body_util::Full;
use serde::de::DeserializeOwned;
use tokio::sync::oneshot;

use super::pipeline::PipelinedConnection;
use super::{Closed, Connection, IDLE_TIMEOUT, ReplySender, SerialConnection, Transport, TransportError, message};
use crate::config::BaseUrl;
use crate::http_connection::{HttpConnection, IdleConnections, NoHttpAnswer};
use crate::wire::{Replicate, Replicated};
use labctl_network::poison::ignore_poison;

/// The maximum number of concurrent requests per follower. Further messages are queued, and the wait counts towards
/// their replication timeout. Without this limit, a hung follower would tie up one connection (about 20 kB) per write.
pub const MAX_IN_FLIGHT: usize = 32;

/// The maximum number of messages per batch, which keeps the response small.
const MAX_BATCH_MESSAGES: usize = 256;

/// The maximum total size of the keys and values in a batch. A larger message is sent alone. JSON escaping expands the
/// data at most sixfold.
const MAX_BATCH_BYTES: usize = 64 * 1_024;

/// Sends writes to followers over persistent HTTP/1.1 connections.
///
/// Messages that are due for one follower at the same time are batched. The client has no support for proxies,
/// redirects, cookies or retries, so a follower processes each write at most once.
#[derive(Debug)]
pub struct HttpTransport {
    followers: Vec<Arc<Outbox>>,
}

impl HttpTransport {
    /// Creates a transport to `followers`. Connections are opened on first use.
    pub fn new(followers: Vec<BaseUrl>) -> Self {
        Self { followers: followers.into_iter().map(Outbox::new).map(Arc::new).collect() }
    }

    fn outbox(&self, follower: usize) -> Result<&Arc<Outbox>, TransportError> {
        self.followers.get(follower).ok_or(TransportError::UnknownFollower(follower))
    }
}

impl Transport for HttpTransport {
    fn replicate<'a>(
        &'a self,
        follower: usize,
        key: &'a Arc<str>,
        body: &'a Arc<Replicate>,
    ) -> BoxFuture<'a, Result<Replicated, TransportError>> {
        async move {
            let outbox = self.outbox(follower)?;
            let (sender, reply) = oneshot::channel();
            outbox.send(OutgoingMessage { key: Arc::clone(key), body: Arc::clone(body), reply: sender });
            reply.await.unwrap_or_else(|_ended| Err(Closed.into()))
        }
        .boxed()
    }

    fn started_us(&self, follower: usize) -> BoxFuture<'_, Result<Option<u64>, TransportError>> {
        async move { self.outbox(follower)?.started_us().await }.boxed()
    }

    fn connect(self: Arc<Self>, follower: usize) -> Arc<dyn Connection> {
        match self.followers.get(follower) {
            Some(outbox) => Arc::new(PipelinedConnection::open(outbox.base.clone())),
            None => SerialConnection::open(self, follower),
        }
    }
}

#[derive(Debug)]
struct OutgoingMessage {
    key: Arc<str>,
    body: Arc<Replicate>,
    reply: ReplySender,
}

/// The outgoing queue and connection pool for one follower.
#[derive(Debug)]
struct Outbox {
    base: BaseUrl,
    idle: IdleConnections,
    queue: Mutex<Queue>,
    /// True until the follower rejects the batch endpoint.
    supports_batches: AtomicBool,
}

#[derive(Debug, Default)]
struct Queue {
    waiting: VecDeque<OutgoingMessage>,
    /// The number of sender tasks. Each has at most one request in flight.
    senders: usize,
    /// Whether a newly spawned sender has yet to read the queue.
    sender_starting: bool,
}

impl Outbox {
    fn new(base: BaseUrl) -> Self {
        let idle = IdleConnections::new(IDLE_TIMEOUT);
        Self { base, idle, queue: Mutex::default(), supports_batches: AtomicBool::new(true) }
    }

    /// Queues a message for the next request.
    fn send(self: &Arc<Self>, outgoing: OutgoingMessage) {
        let mut queue = self.lock();
        queue.waiting.push_back(outgoing);
        self.start_sender(&mut queue);
    }

    /// Fetches the follower's start time.
    async fn started_us(&self) -> Result<Option<u64>, TransportError> {
        let mut connection = self.connection().await?;
        let start: message::StartTime = exchange(&mut connection, message::health(self.base.host())?).await?;
        self.idle.put(connection);
        Ok(start.started_us)
    }

    /// Spawns a sender, unless one is about to read the queue or the concurrency limit has been reached.
    fn start_sender(self: &Arc<Self>, queue: &mut Queue) {
        let has_sender = queue.sender_starting && self.supports_batches();
        if !has_sender && queue.senders < MAX_IN_FLIGHT {
            queue.senders += 1;
            queue.sender_starting = true;
            tokio::spawn(Arc::clone(self).run());
        }
    }

    /// Sends batches until the queue is empty.
    async fn run(self: Arc<Self>) {
        // Let the runtime poll its sockets first, so that writes that have just arrived can join the batch.
        tokio::task::yield_now().await;
        while let Some(batch) = self.take() {
            self.deliver(batch).await;
        }
    }

    /// Dequeues the next batch. If this returns `None`, the calling sender must exit.
    fn take(&self) -> Option<Vec<OutgoingMessage>> {
        let max_messages = if self.supports_batches() { MAX_BATCH_MESSAGES } else { 1 };
        let mut queue = self.lock();
        queue.sender_starting = false;
        let mut batch = Vec::new();
        let mut bytes = 0;
        while let Some(outgoing) = queue.waiting.front() {
            bytes += outgoing.key.len() + outgoing.body.value.len();
            if !batch.is_empty() && (batch.len() == max_messages || bytes > MAX_BATCH_BYTES) {
                break;
            }
            // Skip cancelled messages.
            batch.extend(queue.waiting.pop_front().filter(|outgoing| !outgoing.reply.is_closed()));
        }
        if batch.is_empty() {
            queue.senders -= 1;
        }
        (!batch.is_empty()).then_some(batch)
    }

    /// Sends a batch and reports each message's result. If all messages are cancelled, the request is aborted and its
    /// connection is closed.
    async fn deliver(self: &Arc<Self>, mut batch: Vec<OutgoingMessage>) {
        let connected = tokio::select! {
            biased;
            connected = self.connection() => connected,
            () = all_cancelled(&mut batch) => return,
        };
        batch.retain(|outgoing| !outgoing.reply.is_closed());
        let ready = connected.and_then(|connection| Ok((connection, request(self.base.host(), &batch)?)));
        let (mut connection, request) = match ready {
            Ok(ready) => ready,
            Err(error) => return fail(batch, &error),
        };
        let count = batch.len();
        let exchanged = tokio::select! {
            biased;
            exchanged = send_batch(&mut connection, request, count) => exchanged,
            () = all_cancelled(&mut batch) => return,
        };
        self.idle.put(connection);
        match exchanged {
            Ok(responses) => {
                for (outgoing, response) in batch.into_iter().zip(responses) {
                    // The message may have been cancelled.
                    let _ = outgoing.reply.send(response);
                }
            }
            Err(error) if batch.len() > 1 && is_unknown_request(&error) => self.send_singly(batch),
            Err(error) => fail(batch, &error),
        }
    }

    /// Disables batching and requeues the messages. This cannot duplicate a write, because a follower without the batch
    /// endpoint has applied none of them.
    fn send_singly(self: &Arc<Self>, batch: Vec<OutgoingMessage>) {
        self.supports_batches.store(false, Ordering::Relaxed);
        let mut queue = self.lock();
        for outgoing in batch.into_iter().rev() {
            queue.waiting.push_front(outgoing);
            self.start_sender(&mut queue);
        }
    }

    async fn connection(&self) -> Result<HttpConnection, TransportError> {
        match self.idle.take() {
            Some(connection) => Ok(connection),
            None => Ok(HttpConnection::open(&self.base.address(), "reaching a follower").await?),
        }
    }

    fn supports_batches(&self) -> bool {
        self.supports_batches.load(Ordering::Relaxed)
    }

    fn lock(&self) -> MutexGuard<'_, Queue> {
        ignore_poison(self.queue.lock())
    }
}

fn request(host: &str, batch: &[OutgoingMessage]) -> Result<Request<Full<Bytes>>, TransportError> {
    match batch {
        [outgoing] => message::request(host, &outgoing.key, &outgoing.body),
        _ => message::batch_request(host, batch.iter().map(|outgoing| (&*outgoing.key, &*outgoing.body))),
    }
}

/// Sends a replication request and returns one result per message.
async fn send_batch(
    connection: &mut HttpConnection,
    request: Request<Full<Bytes>>,
    count: usize,
) -> Result<Vec<Result<Replicated, TransportError>>, TransportError> {
    match count {
        1 => Ok(vec![Ok(exchange(connection, request).await?)]),
        _ => message::batch_results(exchange(connection, request).await?, count),
    }
}

/// Sends a request and parses the body of a successful response.
async fn exchange<T: DeserializeOwned>(
    connection: &mut HttpConnection,
    request: Request<Full<Bytes>>,
) -> Result<T, TransportError> {
    let response = connection.exchange(request).await?;
    message::parse_response(response.status, &response.body)
}

impl From<NoHttpAnswer> for TransportError {
    fn from(error: NoHttpAnswer) -> Self {
        Self::NoAnswer(error.reason)
    }
}

/// Completes when every message in the batch has been cancelled.
async fn all_cancelled(batch: &mut [OutgoingMessage]) {
    for outgoing in batch {
        outgoing.reply.closed().await;
    }
}

fn fail(batch: Vec<OutgoingMessage>, error: &TransportError) {
    for outgoing in batch {
        let _ = outgoing.reply.send(Err(error.clone()));
    }
}

/// Whether the follower does not support the request's path (404) or method (405).
fn is_unknown_request(error: &TransportError) -> bool {
    matches!(error, TransportError::Refused { status: 404 | 405, .. })
}

#[cfg(test)]
mod tests;
