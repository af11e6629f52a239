//! Redis connections and error classification.

use std::time::Duration;

use redis::aio::MultiplexedConnection;
use redis::{AsyncConnectionConfig, Client, RedisError, RedisResult};

use crate::connections::{CONNECT_TIMEOUT, ConnectionPurpose, ServerConnection};

/// How long the client keeps waiting after the timeout of `WAIT` has expired.
pub(super) const RESPONSE_MARGIN: Duration = Duration::from_secs(2);
/// The timeout for commands other than writes.
const QUERY_TIMEOUT: Duration = Duration::from_secs(10);

impl ServerConnection for MultiplexedConnection {
    type Error = RedisError;

    async fn open(address: &str, purpose: ConnectionPurpose) -> RedisResult<Self> {
        let response_timeout = match purpose {
            ConnectionPurpose::Writes(wait) => wait + RESPONSE_MARGIN,
            ConnectionPurpose::Queries => QUERY_TIMEOUT,
        };
        let config = AsyncConnectionConfig::new()
            .set_connection_timeout(Some(CONNECT_TIMEOUT.min(response_timeout)))
            .set_response_timeout(Some(response_timeout));
        Client::open(format!("redis://{address}"))?.get_multiplexed_async_connection_with_config(&config).await
    }

    fn is_closed(&self) -> bool {
        // The client library reports a closed connection only by failing the next request.
        false
    }

    fn is_transient(error: &RedisError) -> bool {
        // A stopped process refuses connections. For a stopped container, Docker accepts and then resets them.
        error.is_connection_dropped()
    }
}

/// Whether the error is a reply from the server, in which case the connection remains usable.
pub(super) fn is_server_error(error: &RedisError) -> bool {
    // For a pipeline, `code` returns only the codes that the client library knows.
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
