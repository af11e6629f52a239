//! A minimal HTTP/1.1 client whose connections carry one request at a time.
//!
//! The task that awaits a response also drives the connection. This avoids the background task and the shared pool that
//! a general-purpose client puts between a request and its socket.

use std::collections::VecDeque;
use std::error::Error;
use std::future::{Future, poll_fn};
use std::pin::pin;
use std::sync::{Arc, Mutex, MutexGuard, Weak};
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use axum::http::Request;
use bytes::Bytes;
use http_body_util::{BodyExt, Full, Limited};
use hyper::client::conn::http1::{self, SendRequest};
use hyper_util::rt::TokioIo;
use tokio::net::TcpStream;
use tokio::time::Instant;

use labctl_network::limits;
use labctl_network::poison::ignore_poison;

/// A fixed buffer size, enough for the response to a batch of about 200 messages. By default, hyper grows the buffer.
const READ_BUFFER_BYTES: usize = 8 * 1_024;

/// The maximum response body size. It allows for a 64 KiB value that triples in size when encoded as JSON.
pub const MAX_ANSWER_BYTES: usize = 256 * 1_024;

type Driver = http1::Connection<TokioIo<TcpStream>, Full<Bytes>>;

/// A connection to one peer. It closes when it is dropped.
#[derive(Debug)]
pub struct HttpConnection {
    requests: SendRequest<Full<Bytes>>,
    /// Set to `None` when the connection ends, because hyper keeps requests waiting for as long as its connection
    /// future exists.
    driver: Option<Driver>,
    purpose: &'static str,
}

/// A complete HTTP response.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HttpAnswer {
    /// The status, 100 to 999.
    pub status: u16,
    /// The body, at most [`MAX_ANSWER_BYTES`].
    pub body: Bytes,
}

/// A failure to receive a complete HTTP response.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{reason}")]
pub struct NoHttpAnswer {
    /// The status, if the response headers arrived.
    pub status: Option<u16>,
    /// The error message, including its causes.
    pub reason: String,
}

impl NoHttpAnswer {
    fn without_status(reason: String) -> Self {
        Self { status: None, reason }
    }
}

impl HttpConnection {
    /// Connects to `HOST:PORT`. `purpose`, such as `reaching a follower`, labels any resource exhaustion error.
    ///
    /// # Errors
    /// Fails if the connection cannot be established.
    pub async fn open(address: &str, purpose: &'static str) -> Result<Self, NoHttpAnswer> {
        let connect_error = |error: &dyn Error| {
            NoHttpAnswer::without_status(format!("cannot connect to {address}: {}", error_chain(error)))
        };
        let stream = TcpStream::connect(address).await.map_err(|error| {
            limits::note(purpose, &error);
            connect_error(&error)
        })?;
        // Each request is written in full, so Nagle's algorithm would only add latency.
        stream.set_nodelay(true).map_err(|error| connect_error(&error))?;
        let handshake =
            http1::Builder::new().read_buf_exact_size(Some(READ_BUFFER_BYTES)).handshake(TokioIo::new(stream)).await;
        let (requests, driver) = handshake.map_err(|error| connect_error(&error))?;
        Ok(Self { requests, driver: Some(driver), purpose })
    }

    /// Sends a request and waits for the complete response. Cancelling this future makes the connection unusable.
    ///
    /// # Errors
    /// Fails if the response is missing or incomplete. The request is not retried.
    pub async fn exchange(&mut self, request: Request<Full<Bytes>>) -> Result<HttpAnswer, NoHttpAnswer> {
        let Self { requests, driver, purpose } = self;
        let describe = |error: &(dyn Error + 'static)| {
            limits::note(purpose, error);
            error_chain(error)
        };
        let mut pending = pin!(async {
            let sent = requests.send_request(request).await;
            let (head, body) = sent.map_err(|error| NoHttpAnswer::without_status(describe(&error)))?.into_parts();
            let status = head.status.as_u16();
            let body = Limited::new(body, MAX_ANSWER_BYTES).collect().await;
            let body = body.map_err(|error| NoHttpAnswer { status: Some(status), reason: describe(&*error) })?;
            Ok(HttpAnswer { status, body: body.to_bytes() })
        });
        poll_fn(|context| {
            // Poll before driving the connection to queue the request, and afterwards to collect the response.
            if let Poll::Ready(response) = pending.as_mut().poll(context) {
                return Poll::Ready(response);
            }
            drive(driver, context);
            pending.as_mut().poll(context)
        })
        .await
    }

    /// Whether the connection can be reused: the peer has neither closed it nor announced that it will.
    fn is_open(&mut self) -> bool {
        drive(&mut self.driver, &mut Context::from_waker(Waker::noop()));
        self.driver.is_some() && self.requests.is_ready()
    }
}

/// Polls the connection once. Errors are ignored here because hyper also reports them to the pending request.
fn drive(driver: &mut Option<Driver>, context: &mut Context<'_>) {
    if driver.as_mut().is_some_and(|driver| pin!(driver).poll(context).is_ready()) {
        *driver = None;
    }
}

/// Formats an error and its causes on one line.
fn error_chain(error: &dyn Error) -> String {
    let chain = std::iter::successors(Some(error), |error| (*error).source());
    chain.map(ToString::to_string).collect::<Vec<_>>().join(": ")
}

/// A pool of idle connections to one peer. Clones share the pool.
#[derive(Debug, Clone)]
pub struct IdleConnections {
    idle: Arc<Mutex<Idle>>,
    /// The idle timeout.
    limit: Duration,
}

#[derive(Debug, Default)]
struct Idle {
    /// Ordered from least to most recently used.
    connections: VecDeque<(Instant, HttpConnection)>,
    /// Whether the task that closes expired connections is running.
    has_reaper: bool,
}

impl IdleConnections {
    /// Creates an empty pool with an idle timeout of `limit`.
    pub fn new(limit: Duration) -> Self {
        Self { idle: Arc::default(), limit }
    }

    /// Removes and returns the most recently used connection that is still open.
    #[must_use]
    pub fn take(&self) -> Option<HttpConnection> {
        let mut idle = self.lock();
        loop {
            let (since, mut connection) = idle.connections.pop_back()?;
            if since.elapsed() < self.limit && connection.is_open() {
                return Some(connection);
            }
        }
    }

    /// Returns a connection to the pool if it is reusable. Must be called within a Tokio runtime.
    pub fn put(&self, mut connection: HttpConnection) {
        if !connection.is_open() {
            return;
        }
        let mut idle = self.lock();
        idle.connections.push_back((Instant::now(), connection));
        if !std::mem::replace(&mut idle.has_reaper, true) {
            tokio::spawn(close_unused(Arc::downgrade(&self.idle), self.limit));
        }
    }

    /// Closes all idle connections.
    pub fn clear(&self) {
        self.lock().connections.clear();
    }

    fn lock(&self) -> MutexGuard<'_, Idle> {
        ignore_poison(self.idle.lock())
    }
}

/// Periodically closes expired connections until the pool is empty.
async fn close_unused(idle: Weak<Mutex<Idle>>, limit: Duration) {
    loop {
        tokio::time::sleep(limit / 2).await;
        let Some(idle) = idle.upgrade() else { return };
        let mut idle = ignore_poison(idle.lock());
        idle.connections.retain(|(since, _)| since.elapsed() < limit);
        if idle.connections.is_empty() {
            idle.has_reaper = false;
            return;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
    use tokio::net::TcpListener;

    use super::*;

    const OK: &str = "HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\nok";

    /// Starts a server that sends `responses` in order on each connection, one per request, and then closes it. Returns
    /// the server's address and a counter of accepted connections.
    async fn peer(responses: &'static [&'static str]) -> (String, Arc<AtomicUsize>) {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let accepted = Arc::new(AtomicUsize::new(0));
        let count = Arc::clone(&accepted);
        tokio::spawn(async move {
            while let Ok((mut stream, _)) = listener.accept().await {
                count.fetch_add(1, Ordering::Relaxed);
                tokio::spawn(async move {
                    let mut buffer = [0; 4_096];
                    for response in responses {
                        if !matches!(stream.read(&mut buffer).await, Ok(1..)) {
                            return;
                        }
                        stream.write_all(response.as_bytes()).await.unwrap();
                    }
                });
            }
        });
        (address, accepted)
    }

    /// Sends a request over an idle connection, or over a new connection if none is idle.
    async fn get(idle: &IdleConnections, address: &str) -> Result<HttpAnswer, NoHttpAnswer> {
        let mut connection = match idle.take() {
            Some(connection) => connection,
            None => HttpConnection::open(address, "asking a peer").await?,
        };
        let response =
            connection.exchange(Request::get("/").header("host", address).body(Full::default()).unwrap()).await?;
        idle.put(connection);
        Ok(response)
    }

    fn ok() -> Result<HttpAnswer, NoHttpAnswer> {
        Ok(HttpAnswer { status: 200, body: Bytes::from_static(b"ok") })
    }

    #[tokio::test]
    async fn a_connection_is_reused_for_sequential_requests() {
        let (address, accepted) = peer(&[OK, OK, OK]).await;
        let idle = IdleConnections::new(Duration::from_secs(10));
        for _ in 0..3 {
            assert_eq!(get(&idle, &address).await, ok());
        }
        assert_eq!(accepted.load(Ordering::Relaxed), 1);
    }

    #[tokio::test]
    async fn closed_and_expired_connections_are_not_reused() {
        let (address, accepted) = peer(&[OK]).await;
        let idle = IdleConnections::new(Duration::from_secs(10));
        for sent in 1..=3 {
            assert_eq!(get(&idle, &address).await, ok());
            assert_eq!(accepted.load(Ordering::Relaxed), sent);
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
        let (address, accepted) = peer(&[OK, OK]).await;
        let idle = IdleConnections::new(Duration::ZERO);
        for _ in 0..2 {
            assert_eq!(get(&idle, &address).await, ok());
        }
        assert_eq!(accepted.load(Ordering::Relaxed), 2);
    }

    #[tokio::test]
    async fn a_request_on_a_closed_connection_fails() {
        let (address, _) = peer(&[OK]).await;
        let mut connection = HttpConnection::open(&address, "asking a peer").await.unwrap();
        let request = || Request::get("/").header("host", &address).body(Full::default()).unwrap();
        assert_eq!(connection.exchange(request()).await, ok());
        tokio::time::sleep(Duration::from_millis(50)).await;
        assert_eq!(connection.exchange(request()).await.unwrap_err().status, None);
    }

    #[tokio::test]
    async fn a_truncated_response_keeps_its_status() {
        let (address, _) = peer(&["HTTP/1.1 503 Service Unavailable\r\ncontent-length: 5\r\n\r\nno"]).await;
        let error = get(&IdleConnections::new(Duration::ZERO), &address).await.unwrap_err();
        assert_eq!(error.status, Some(503), "{error}");
    }

    #[tokio::test]
    async fn closing_without_a_response_is_an_error() {
        let (address, _) = peer(&[""]).await;
        let error = get(&IdleConnections::new(Duration::ZERO), &address).await.unwrap_err();
        assert_eq!(error, NoHttpAnswer::without_status("connection closed before message completed".to_owned()));
    }

    #[tokio::test]
    async fn a_refused_connection_is_an_error() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        // An open connection keeps the kernel from assigning the port to another test.
        let _connection = (TcpStream::connect(&address).await.unwrap(), listener.accept().await.unwrap());
        drop(listener);
        let error = HttpConnection::open(&address, "asking a peer").await.unwrap_err();
        assert!(error.reason.starts_with(&format!("cannot connect to {address}: ")), "{error}");
    }
}
