//! Connections to servers, and what their errors mean.

use std::time::Duration;

use redis::aio::MultiplexedConnection;
use redis::{AsyncConnectionConfig, Client, RedisError, RedisResult};

use crate::systems::connections::{CONNECT_LIMIT, ConnectionPurpose, ServerConnection};

/// How much longer than `WAIT` itself the client waits for the answer to a write.
pub(super) const ANSWER_MARGIN: Duration = Duration::from_secs(2);
/// How long a server may take to answer anything but a write.
const ANSWER_LIMIT: Duration = Duration::from_secs(10);

impl ServerConnection for MultiplexedConnection {
    type Error = RedisError;

    async fn open(address: &str, purpose: ConnectionPurpose) -> RedisResult<Self> {
        let answer_limit = match purpose {
            ConnectionPurpose::Writes(wait) => wait + ANSWER_MARGIN,
            ConnectionPurpose::Questions => ANSWER_LIMIT,
        };
        let config = AsyncConnectionConfig::new()
            .set_connection_timeout(Some(CONNECT_LIMIT.min(answer_limit)))
            .set_response_timeout(Some(answer_limit));
        Client::open(format!("redis://{address}"))?.get_multiplexed_async_connection_with_config(&config).await
    }

    fn is_closed(&self) -> bool {
        // It does not tell: the next request fails.
        false
    }

    fn may_pass(error: &RedisError) -> bool {
        // As a process a server that is gone refuses connections; in its place as a container Docker accepts and resets them.
        error.is_connection_dropped()
    }
}

/// Whether the server itself has answered with this error, so that the connection is still of use.
pub(super) fn is_an_answer(error: &RedisError) -> bool {
    // Not `code`: of commands that were sent together it tells only those codes that the client knows.
    error.clone().into_server_errors().is_some()
}

/// Whether the server does not let labctl in. It will not change its mind.
pub(super) fn is_lasting(error: &RedisError) -> bool {
    matches!(error.code(), Some("NOAUTH" | "NOPERM" | "DENIED"))
}

/// The error, and what to do where labctl knows it.
pub(super) fn text(error: &RedisError) -> String {
    match error.code() {
        Some("NOAUTH") => {
            "the server wants a password; labctl starts its servers without one: use an image or a program that sets none"
                .to_owned()
        }
        _ => error.to_string(),
    }
}
