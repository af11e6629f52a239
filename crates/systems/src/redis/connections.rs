//! Redis connections and error classification.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::select_ok;
use redis::aio::MultiplexedConnection;
use redis::{AsyncConnectionConfig, RedisConnectionInfo, RedisError, RedisResult, cmd};
use tokio::net::{TcpStream, lookup_host};
use tokio::task::JoinHandle;
use tokio::time::timeout;

use crate::connections::{CONNECT_TIMEOUT, ConnectionPurpose, ServerConnection};

/// How long the client keeps waiting after the timeout of `WAIT` has expired.
pub(super) const RESPONSE_MARGIN: Duration = Duration::from_secs(2);
/// The timeout for commands other than writes.
const QUERY_TIMEOUT: Duration = Duration::from_secs(10);

/// A connection that closes when its last clone is dropped, even if a request is in progress.
#[derive(Debug, Clone)]
pub(super) struct RedisConnection {
    pub(super) client: MultiplexedConnection,
    driver: Arc<Driver>,
}

/// The task that owns the socket. It ends when the server closes the connection, which the client library otherwise
/// reports only by failing the next request.
#[derive(Debug)]
struct Driver(JoinHandle<()>);

impl Drop for Driver {
    fn drop(&mut self) {
        self.0.abort();
    }
}

impl RedisConnection {
    /// Tries all addresses of the host at once, as the client library does.
    async fn connect(address: &str, purpose: ConnectionPurpose, response_timeout: Duration) -> RedisResult<Self> {
        let attempts: Vec<_> = lookup_host(address).await?.map(|peer| Box::pin(TcpStream::connect(peer))).collect();
        if attempts.is_empty() {
            return Err(io::Error::from(io::ErrorKind::AddrNotAvailable).into());
        }
        let stream = select_ok(attempts).await?.0;
        let config = AsyncConnectionConfig::new().set_response_timeout(Some(response_timeout));
        let (client, driver) =
            MultiplexedConnection::new_with_config(&RedisConnectionInfo::default(), stream, config).await?;
        let mut connection = Self { client, driver: Arc::new(Driver(tokio::spawn(driver))) };
        // A restarted server accepts connections while it loads its data, and would refuse every write that waited for it.
        if purpose != ConnectionPurpose::Queries
            && let Err(error) = cmd("PING").exec_async(&mut connection.client).await
            && (is_loading(&error) || !is_server_error(&error))
        {
            return Err(error);
        }
        Ok(connection)
    }
}

impl ServerConnection for RedisConnection {
    type Error = RedisError;

    async fn open(address: &str, purpose: ConnectionPurpose) -> RedisResult<Self> {
        let response_timeout = match purpose {
            ConnectionPurpose::Writes(wait) => wait + RESPONSE_MARGIN,
            ConnectionPurpose::Queries => QUERY_TIMEOUT,
        };
        let connecting = Self::connect(address, purpose, response_timeout);
        timeout(CONNECT_TIMEOUT.min(response_timeout), connecting).await.map_err(io::Error::from)?
    }

    fn is_closed(&self) -> bool {
        self.driver.0.is_finished()
    }

    fn is_transient(error: &RedisError) -> bool {
        // A stopped process refuses connections. For a stopped container, Docker accepts and then resets them.
        error.is_connection_dropped() || is_loading(error)
    }
}

fn is_loading(error: &RedisError) -> bool {
    error.code() == Some("LOADING")
}

/// Whether the error is a reply from the server, and not a failure of the connection.
pub(super) fn is_server_error(error: &RedisError) -> bool {
    error.clone().into_server_errors().is_some()
}

/// Whether the server denied access, which retrying cannot fix.
pub(super) fn is_lasting(error: &RedisError) -> bool {
    matches!(error.code(), Some("NOAUTH" | "NOPERM" | "DENIED"))
}

/// Formats an error, adding advice for known causes.
pub(super) fn text(error: &RedisError) -> String {
    match error.code() {
        Some("NOAUTH") => {
            "the server requires a password, but labctl connects without one; use an image or program that does not \
             require a password"
                .to_owned()
        }
        _ => error.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
    use tokio::net::TcpListener;

    use super::*;

    const DEADLINE: Duration = Duration::from_secs(30);

    /// Opens a write connection to a server that responds to `PING` with `reply`. Also returns the server's socket.
    async fn open(reply: &str) -> (RedisResult<RedisConnection>, TcpStream) {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        tokio::join!(RedisConnection::open(&address, ConnectionPurpose::Writes(DEADLINE)), async {
            let (mut server, _) = listener.accept().await.unwrap();
            // The client starts with two `CLIENT SETINFO` commands.
            server.write_all(b"+OK\r\n+OK\r\n").await.unwrap();
            let mut received = Vec::new();
            while !received.ends_with(b"PING\r\n") {
                received.push(server.read_u8().await.unwrap());
            }
            server.write_all(format!("{reply}\r\n").as_bytes()).await.unwrap();
            server
        })
    }

    async fn connected() -> (RedisConnection, TcpStream) {
        let (connection, server) = open("+PONG").await;
        (connection.unwrap(), server)
    }

    #[tokio::test]
    async fn a_write_waits_for_a_loading_server_but_not_for_another_refusal() {
        assert!(RedisConnection::is_transient(&open("-LOADING Redis is loading").await.0.unwrap_err()));
        assert!(open("-MISCONF Redis cannot save").await.0.is_ok());
    }

    #[tokio::test]
    async fn an_idle_connection_detects_that_the_server_closed_it() {
        let (connection, mut server) = connected().await;
        drop(connection.clone());
        tokio::task::yield_now().await;
        assert!(!connection.is_closed());

        server.shutdown().await.unwrap();
        timeout(DEADLINE, server.read_to_end(&mut Vec::new())).await.unwrap().unwrap();
        assert!(connection.is_closed());
    }

    #[tokio::test]
    async fn a_dropped_connection_closes_its_socket_without_waiting_for_a_response() {
        let (mut connection, mut server) = connected().await;
        connection.client.set_response_timeout(Duration::from_millis(10));
        assert!(cmd("PING").exec_async(&mut connection.client).await.unwrap_err().is_timeout());
        drop(connection);
        timeout(DEADLINE, server.read_to_end(&mut Vec::new())).await.unwrap().unwrap();
    }
}
