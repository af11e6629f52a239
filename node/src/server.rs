//! The HTTP/1.1 server, with timeouts and buffer limits for each connection.

#[cfg(test)]
mod tests;

use std::future::Future;
use std::io;
use std::pin::pin;
use std::time::Duration;

use axum::Router;
use hyper::server::conn::http1;
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpStream};
use tokio_io_timeout::TimeoutWriter;
use tracing::{debug, warn};

use labctl_network::limits;

/// The timeout for idle connections and for reading request headers. Clients should use a shorter keep-alive timeout.
pub const HEADER_DEADLINE: Duration = Duration::from_secs(30);

/// A connection is closed if its client stops reading the response for this long.
const WRITE_DEADLINE: Duration = Duration::from_secs(30);

/// The buffer limit per connection, which also limits the request line and headers. A fully percent-encoded 512-byte
/// key uses a tenth of it.
const MAX_BUFFERED_BYTES: usize = 16 * 1_024;

/// The back-off after a failed `accept`. The usual cause is too many open connections, so some must close first.
const ACCEPT_PAUSE: Duration = Duration::from_millis(50);

/// Serves `router` on `listener` until `shutdown` completes. It does not wait for in-flight requests.
pub async fn run(listener: TcpListener, router: Router, shutdown: impl Future<Output = ()>) {
    tokio::select! {
        biased;
        () = shutdown => {}
        () = accept(listener, router) => {}
    }
}

async fn accept(listener: TcpListener, router: Router) {
    loop {
        match listener.accept().await {
            Ok((stream, _)) => {
                tokio::spawn(connection(stream, router.clone()));
            }
            Err(error) if is_connection_error(&error) => {}
            Err(error) => {
                limits::note("accepting a connection", &error);
                warn!("cannot accept a connection: {error}");
                tokio::time::sleep(ACCEPT_PAUSE).await;
            }
        }
    }
}

/// Whether an `accept` error affects only one connection, whose peer has already disconnected.
fn is_connection_error(error: &io::Error) -> bool {
    matches!(
        error.kind(),
        io::ErrorKind::ConnectionRefused | io::ErrorKind::ConnectionAborted | io::ErrorKind::ConnectionReset
    )
}

async fn connection(stream: TcpStream, router: Router) {
    // Wait for the first byte before allocating hyper's 10 kB of state, so that idle connections stay cheap. `readable`
    // would not work, because Tokio assumes that a new socket is readable until a read fails.
    let first_byte = tokio::time::timeout(HEADER_DEADLINE, stream.peek(&mut [0])).await;
    if let Ok(Ok(1)) = first_byte {
        // Responses are small and written in full, so Nagle's algorithm would only add latency.
        if let Err(error) = stream.set_nodelay(true) {
            debug!("cannot set TCP_NODELAY: {error}");
        }
        Box::pin(serve(stream, router)).await;
    }
}

async fn serve(stream: impl AsyncRead + AsyncWrite + Unpin + Send, router: Router) {
    // Without a timeout, a client that never reads would keep its response in memory indefinitely.
    let mut stream = TimeoutWriter::new(stream);
    stream.set_timeout(Some(WRITE_DEADLINE));
    let stream = pin!(stream);
    let served = http1::Builder::new()
        .timer(TokioTimer::new())
        .header_read_timeout(HEADER_DEADLINE)
        .max_buf_size(MAX_BUFFERED_BYTES)
        // For small responses, copying the body into the header buffer is faster than a vectored write.
        .writev(false)
        .serve_connection(TokioIo::new(stream), TowerToHyperService::new(router))
        .await;
    if let Err(error) = served {
        limits::note("serving a connection", &error);
        debug!("a connection ended early: {error}");
    }
}
