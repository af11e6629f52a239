//! PostgreSQL: commits a logical message locally, and then polls each standby's `flush_lsn`.

mod connect;
mod discovery;
mod pgpass;
mod policy;
mod settings;
mod statements;

use std::time::Instant;

use tokio_postgres::error::{DbError, Severity, SqlState};
use tokio_postgres::{SimpleQueryMessage, SimpleQueryRow};
use tokio_util::sync::CancellationToken;

use self::discovery::cell;
pub(crate) use self::settings::Settings;
use self::statements::{POLL, SENDERS, SETTINGS, WRITE};
use crate::client::{Client, Database, Positions, Write};
use crate::error::Error;
use crate::measurement::Cluster;
use crate::transport::Driver;

impl Database for Settings {
    fn address(&self) -> String {
        self.endpoint.to_string()
    }

    fn statements(&self) -> [Vec<String>; 3] {
        [&[SETTINGS, SENDERS], WRITE, &[POLL]].map(|phase| phase.iter().map(|sql| format!("{sql};")).collect())
    }

    fn connect(&self, cancel: CancellationToken) -> Result<(Box<dyn Client>, Cluster), Error> {
        let driver = Driver::new(cancel)?;
        let client = driver.log_in(self.timeout, connect::log_in(self))??;
        let mut session = Session { client, driver, grant: None };
        let settings = session.query(&[SETTINGS])?.pop().ok_or_else(unexpected_response)?;
        let cluster = discovery::cluster(self.address(), &settings, &session.query(&[SENDERS])?)?;
        session.grant = Some(discovery::write_grant(&settings));
        Ok((Box::new(session), cluster))
    }
}

struct Session {
    client: tokio_postgres::Client,
    driver: Driver,
    /// The statement to suggest if the server refuses the write.
    grant: Option<String>,
}

impl Session {
    /// Sends the statements in one round trip, and returns the rows of all of them.
    fn query(&self, statements: &[&'static str]) -> Result<Vec<SimpleQueryRow>, Error> {
        let response = self.driver.run(self.client.simple_query(&statements.join("; ")))?;
        let rows = response.map_err(|error| self.explain(&error))?.into_iter().filter_map(|message| match message {
            SimpleQueryMessage::Row(row) => Some(row),
            _ => None,
        });
        Ok(rows.collect())
    }

    fn explain(&self, error: &tokio_postgres::Error) -> Error {
        let message = connect::describe(error);
        let grant = self.grant.as_ref().filter(|_| message.contains("pg_logical_emit_message"));
        match (error.code(), grant) {
            (Some(&SqlState::INSUFFICIENT_PRIVILEGE), Some(grant)) => {
                Error::Invalid(format!("{message}; ask an administrator to run: {grant}"))
            }
            (Some(&SqlState::INSUFFICIENT_PRIVILEGE), None) => {
                Error::Invalid(format!("{message}; ask an administrator to grant this role the missing privilege"))
            }
            (
                Some(&(SqlState::UNDEFINED_FUNCTION | SqlState::UNDEFINED_COLUMN | SqlState::FEATURE_NOT_SUPPORTED)),
                _,
            ) => Error::Invalid(format!("{message}; labctl needs PostgreSQL 10 or later with streaming replication")),
            // Unlike FATAL, this severity leaves the connection open.
            _ if error.as_db_error().and_then(DbError::parsed_severity) == Some(Severity::Error) => Error::Unavailable(
                format!("a statement failed: {message}; check the server's log and this role's settings"),
            ),
            _ => Error::disconnected(message),
        }
    }
}

impl Client for Session {
    fn write(&mut self) -> Result<Write, Error> {
        let rows = self.query(WRITE)?;
        let committed_at = Instant::now();
        let position = rows.iter().find_map(|row| cell(row, "written").parse().ok()).ok_or_else(unexpected_response)?;
        Ok(Write { position, committed_at, acknowledged: positions(&rows) })
    }

    fn poll(&mut self) -> Result<Positions, Error> {
        Ok(positions(&self.query(&[POLL])?))
    }
}

fn positions(rows: &[SimpleQueryRow]) -> Positions {
    rows.iter().filter_map(|row| Some((cell(row, "pid").to_owned(), cell(row, "flushed").parse().ok()?))).collect()
}

fn unexpected_response() -> Error {
    Error::invalid("the server returned an unexpected result; check that the URL points to a PostgreSQL primary")
}
