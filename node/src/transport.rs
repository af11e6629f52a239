//! The [`Transport`] trait, through which a leader reaches its followers, and its implementations.

mod http;
pub(crate) mod message;
mod pipeline;

use std::future::Future;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures_util::FutureExt;
use futures_util::future::{BoxFuture, ready};
use tokio::sync::{mpsc, oneshot};
use tokio::task::AbortHandle;

use crate::follower::Follower;
use crate::wire::{Replicate, Replicated};
pub use http::{HttpTransport, MAX_IN_FLIGHT};

/// Delivers writes to followers at most once.
///
/// Implementations neither retry nor time out. The leader enforces its timeout by dropping the future.
pub trait Transport: Send + Sync + 'static {
    /// Delivers a write to a follower, given its zero-based index.
    ///
    /// # Errors
    /// Fails if the follower did not acknowledge the write. The write may still have been applied.
    fn replicate<'a>(
        &'a self,
        follower: usize,
        key: &'a Arc<str>,
        body: &'a Arc<Replicate>,
    ) -> BoxFuture<'a, Result<Replicated, TransportError>>;

    /// Returns the follower's start time on its own clock, or `None` if it does not report one.
    ///
    /// # Errors
    /// Fails if the follower does not respond.
    fn started_us(&self, follower: usize) -> BoxFuture<'_, Result<Option<u64>, TransportError>>;

    /// Opens an ordered connection to a follower. Connection failures are reported through the result of each message.
    ///
    /// The default implementation delivers one message at a time, which is sufficient if delivery is instantaneous.
    fn connect(self: Arc<Self>, follower: usize) -> Arc<dyn Connection> {
        SerialConnection::open(self, follower)
    }
}

/// The reason why a delivery was not acknowledged.
#[derive(Debug, Clone, thiserror::Error)]
pub enum TransportError {
    /// There is no follower with this index.
    #[error("no follower has index {0}")]
    UnknownFollower(usize),
    /// The request could not be sent, or the connection broke before the response was complete.
    #[error("no response: {0}")]
    NoAnswer(String),
    /// The follower responded with a status other than 2xx.
    #[error("responded with status {status}: {body}")]
    Refused {
        /// The HTTP status.
        status: u16,
        /// The start of the response body.
        body: String,
    },
    /// The follower responded with a 2xx status, but the body is not a valid [`Replicated`].
    #[error("responded with an unexpected body: {0}")]
    BadAnswer(String),
}

/// Calls followers in the same process directly. It runs the same replication logic without the cost of HTTP.
#[derive(Debug)]
pub struct DirectTransport {
    followers: Vec<Arc<Follower>>,
}

impl DirectTransport {
    /// Creates a transport to `followers`.
    pub fn new(followers: Vec<Arc<Follower>>) -> Self {
        Self { followers }
    }

    fn call<T: Send>(&self, follower: usize, call: impl FnOnce(&Follower) -> T) -> Result<T, TransportError> {
        self.followers.get(follower).map(|node| call(node)).ok_or(TransportError::UnknownFollower(follower))
    }
}

impl Transport for DirectTransport {
    fn replicate<'a>(
        &'a self,
        follower: usize,
        key: &'a Arc<str>,
        body: &'a Arc<Replicate>,
    ) -> BoxFuture<'a, Result<Replicated, TransportError>> {
        ready(self.call(follower, |node| node.replicate(None, key, body))).boxed()
    }

    fn started_us(&self, follower: usize) -> BoxFuture<'_, Result<Option<u64>, TransportError>> {
        ready(self.call(follower, |node| Some(node.started_us))).boxed()
    }
}

/// A connection that delivers messages to one follower in order.
pub trait Connection: Send + Sync + 'static {
    /// Waits for queue capacity and sends a message, without waiting for earlier responses. If this future is dropped
    /// before it completes, nothing is sent.
    ///
    /// # Errors
    /// Fails without sending if the connection is closed.
    fn send<'a>(&'a self, key: &'a str, body: &'a Replicate) -> BoxFuture<'a, Result<Answer, Closed>>;

    /// Closes the connection. Undelivered messages are lost.
    fn close(&self);
}

/// A future that resolves to the follower's response to one message.
pub type Answer = BoxFuture<'static, Result<Replicated, TransportError>>;

/// The connection is closed. The caller may retry on a new connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the connection is closed")]
pub struct Closed;

impl From<Closed> for TransportError {
    fn from(closed: Closed) -> Self {
        Self::NoAnswer(closed.to_string())
    }
}

/// The timeout for idle connections. It is well below the [server's timeout](crate::server::HEADER_DEADLINE), so that a
/// request does not race with the server closing the connection.
const IDLE_TIMEOUT: Duration = Duration::from_secs(10);

/// The capacity of a connection's queue. Further messages wait in the sender, which can still cancel them.
const MAX_WAITING: usize = 32;

/// The channel for a message's result. Dropping the receiver cancels the message.
type ReplySender = oneshot::Sender<Result<Replicated, TransportError>>;

/// The queue that feeds a connection's background task. Dropping it closes the connection.
#[derive(Debug)]
struct SendQueue<C> {
    messages: mpsc::Sender<(C, ReplySender)>,
    is_closed: AtomicBool,
    task: AbortHandle,
}

impl<C> SendQueue<C> {
    /// Spawns `worker` with the receiving end of the queue.
    fn start<F: Future<Output = ()> + Send + 'static>(
        worker: impl FnOnce(mpsc::Receiver<(C, ReplySender)>) -> F,
    ) -> Self {
        let (messages, waiting) = mpsc::channel(MAX_WAITING);
        Self { messages, is_closed: AtomicBool::new(false), task: tokio::spawn(worker(waiting)).abort_handle() }
    }

    /// See [`Connection::send`].
    async fn send(&self, message: C) -> Result<Answer, Closed> {
        let permit = self.messages.reserve().await.map_err(|_ended| Closed)?;
        if self.is_closed.load(Ordering::Acquire) {
            return Err(Closed);
        }
        let (sender, reply) = oneshot::channel();
        permit.send((message, sender));
        Ok(async { reply.await.unwrap_or_else(|_ended| Err(Closed.into())) }.boxed())
    }

    fn close(&self) {
        // Aborting is asynchronous, so the flag is needed to reject new messages immediately.
        self.is_closed.store(true, Ordering::Release);
        self.task.abort();
    }
}

impl<C> Drop for SendQueue<C> {
    fn drop(&mut self) {
        self.close();
    }
}

/// A connection that delivers one message at a time, for transports with instantaneous delivery.
#[derive(Debug)]
pub struct SerialConnection(SendQueue<(Arc<str>, Arc<Replicate>)>);

impl SerialConnection {
    /// Opens a connection to `follower` over `transport`.
    pub fn open<T: Transport + ?Sized>(transport: Arc<T>, follower: usize) -> Arc<dyn Connection> {
        Arc::new(Self(SendQueue::start(|mut waiting| async move {
            while let Some(((key, body), reply)) = waiting.recv().await {
                // The message may have been cancelled.
                let _ = reply.send(transport.replicate(follower, &key, &body).await);
            }
        })))
    }
}

impl Connection for SerialConnection {
    fn send<'a>(&'a self, key: &'a str, body: &'a Replicate) -> BoxFuture<'a, Result<Answer, Closed>> {
        self.0.send((Arc::from(key), Arc::new(body.clone()))).boxed()
    }

    fn close(&self) {
        self.0.close();
    }
}
