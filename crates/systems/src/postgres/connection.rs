//! PostgreSQL connections and error classification.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures_util::{StreamExt as _, stream};
use tokio::task::JoinHandle;
use tokio::time::timeout;
use tokio_postgres::config::SslMode;
use tokio_postgres::error::SqlState;
use tokio_postgres::types::{ToSql, Type};
use tokio_postgres::{AsyncMessage, Client, Config, Error, NoTls, Statement};

use super::server::{DATABASE, DATABASE_USER};
use crate::connections::{CONNECT_TIMEOUT, ConnectionPurpose, ServerConnection};
use labctl_core::model::ignore_poison;

pub(super) const QUERY_TIMEOUT: Duration = Duration::from_secs(10);
/// The `application_name` that identifies write connections in `pg_stat_activity`.
pub(super) const WRITER: &str = "labctl-writer";
/// The `application_name` of all other connections.
const READER: &str = "labctl-reader";
pub(super) const UPSERT: &str =
    "INSERT INTO store (key, value) VALUES ($1, $2) ON CONFLICT (key) DO UPDATE SET value = excluded.value";

/// A connection that closes when dropped, even if a request is in progress.
#[derive(Debug)]
pub(super) struct PostgresConnection {
    pub(super) client: Client,
    /// The prepared upsert, on write connections only.
    upsert: Option<Statement>,
    /// The first warning that the server has sent.
    warning: Arc<Mutex<Option<String>>>,
    task: JoinHandle<()>,
}

impl Drop for PostgresConnection {
    fn drop(&mut self) {
        // The task owns the socket.
        self.task.abort();
    }
}

/// A failed connection attempt or request.
#[derive(Debug, thiserror::Error)]
pub(super) enum PostgresError {
    /// The server returned an error, or the connection was lost.
    #[error("{}", text(.0))]
    Client(#[from] Error),
    #[error("no response within {} s", .0.as_secs_f64())]
    TimedOut(Duration),
}

impl PostgresError {
    /// Whether the server denied access, which retrying cannot fix.
    pub(super) fn is_lasting(&self) -> bool {
        let Self::Client(error) = self else { return false };
        let lasting = [SqlState::INVALID_PASSWORD, SqlState::INVALID_AUTHORIZATION_SPECIFICATION];
        wants_password(error) || error.code().is_some_and(|code| lasting.contains(code))
    }

    /// Whether the server rejected the statement. It then had no effect, and the connection remains usable.
    pub(super) fn is_refusal(&self) -> bool {
        match self {
            Self::Client(error) => error.as_db_error().is_some_and(|db_error| db_error.severity() == "ERROR"),
            Self::TimedOut(_) => false,
        }
    }
}

impl ServerConnection for Arc<PostgresConnection> {
    type Error = PostgresError;

    async fn open(address: &str, purpose: ConnectionPurpose) -> Result<Self, PostgresError> {
        let (host, port) = address.rsplit_once(':').unwrap_or((address, ""));
        let mut config = Config::new();
        config.host(host).port(port.parse().unwrap_or_default()).user(DATABASE_USER).dbname(DATABASE);
        config.ssl_mode(SslMode::Disable);
        let limit = match purpose {
            ConnectionPurpose::Writes(wait) => {
                config.application_name(WRITER);
                CONNECT_TIMEOUT.min(wait)
            }
            ConnectionPurpose::Queries => {
                // labctl's own statements must not wait for standbys.
                config.application_name(READER).options("-c synchronous_commit=local");
                CONNECT_TIMEOUT
            }
        };
        let (client, mut connection) = within(limit, config.connect(NoTls)).await?;
        let warning = Arc::new(Mutex::new(None));
        let first_warning = Arc::clone(&warning);
        let task = tokio::spawn(async move {
            let mut messages = stream::poll_fn(move |context| connection.poll_message(context));
            while let Some(Ok(message)) = messages.next().await {
                if let AsyncMessage::Notice(notice) = message
                    && notice.severity() == "WARNING"
                {
                    ignore_poison(first_warning.lock()).get_or_insert(notice.message().to_owned());
                }
            }
        });
        let mut opened = PostgresConnection { client, upsert: None, warning, task };
        if purpose != ConnectionPurpose::Queries {
            opened.upsert = Some(within(limit, opened.client.prepare(UPSERT)).await?);
        }
        Ok(Self::new(opened))
    }

    fn is_closed(&self) -> bool {
        self.client.is_closed()
    }

    fn is_transient(error: &PostgresError) -> bool {
        match error {
            PostgresError::Client(error) => match error.code() {
                Some(code) => [SqlState::CANNOT_CONNECT_NOW, SqlState::ADMIN_SHUTDOWN].contains(code),
                None => !wants_password(error),
            },
            PostgresError::TimedOut(_) => false,
        }
    }
}

impl PostgresConnection {
    /// Writes a value and waits up to `limit` for the commit.
    pub(super) async fn upsert(&self, key: &str, value: &str, limit: Duration) -> Result<(), PostgresError> {
        match &self.upsert {
            Some(prepared) => within(limit, self.client.execute(prepared, &[&key, &value])).await.map(drop),
            None => {
                let values: [(&(dyn ToSql + Sync), Type); 2] = [(&key, Type::TEXT), (&value, Type::TEXT)];
                within(limit, self.client.query_typed(UPSERT, &values)).await.map(drop)
            }
        }
    }

    /// Writes and deletes a key in one transaction, whose commit waits for no standby. Each connection needs its own
    /// `number`, or the transactions would wait for each other.
    pub(super) async fn commit_without_a_row(&self, number: usize) -> Result<(), PostgresError> {
        let key = format!("labctlwarmup{number}");
        within(QUERY_TIMEOUT, self.client.batch_execute("BEGIN; SET LOCAL synchronous_commit = local")).await?;
        self.upsert(&key, "", QUERY_TIMEOUT).await?;
        within(QUERY_TIMEOUT, self.client.batch_execute(&format!("DELETE FROM store WHERE key = '{key}'; COMMIT")))
            .await
    }

    /// The first warning on this connection. A statement's warning is recorded before its result is returned.
    pub(super) fn warning(&self) -> Option<String> {
        ignore_poison(self.warning.lock()).clone()
    }
}

/// Applies a timeout to a request.
pub(super) async fn within<T>(
    limit: Duration,
    request: impl Future<Output = Result<T, Error>>,
) -> Result<T, PostgresError> {
    Ok(timeout(limit, request).await.map_err(|_| PostgresError::TimedOut(limit))??)
}

fn wants_password(error: &Error) -> bool {
    // The client library raises this error itself, so it has no SQLSTATE.
    error.to_string().contains("password missing")
}

/// Formats an error, adding advice for known causes.
fn text(error: &Error) -> String {
    if wants_password(error) || error.code() == Some(&SqlState::INVALID_PASSWORD) {
        return "the server requires a password, but labctl connects without one; use an image or program that does \
            not require a password"
            .to_owned();
    }
    match (error.as_db_error(), std::error::Error::source(error)) {
        (Some(db_error), _) => format!("{}: {}", db_error.severity(), db_error.message()),
        (None, Some(source)) => format!("{error}: {source}"),
        (None, None) => error.to_string(),
    }
}
