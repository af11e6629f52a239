//! PostgreSQL: commits a logical message locally, and then polls each standby's `flush_lsn`.
//!
//! `discovery` reads the primary into a [`Description`]. `policy` and `audit` derive its guarantees, `plan` searches for
//! the smallest change that passes the same audit, and `steps` turns the difference into commands. `patroni` asks Patroni for its configuration and applies its rules.

mod audit;
mod connect;
pub(crate) mod description;
mod discovery;
#[cfg(test)]
mod evidence_tests;
mod manager;
mod names;
mod patroni;
mod pgpass;
mod plan;
mod policy;
mod settings;
mod statements;
mod steps;
#[cfg(test)]
mod tests;

use std::time::Instant;

use tokio_postgres::error::{DbError, Severity, SqlState};
use tokio_postgres::{SimpleQueryMessage, SimpleQueryRow};
use tokio_util::sync::CancellationToken;

pub(crate) use self::audit::Scope;
use self::description::{Description, Source};
use self::discovery::{Catalog, cell};
use self::manager::Manager;
use self::patroni::{Identity, Patroni};
pub(crate) use self::settings::Hosts;
use self::settings::Settings;
use self::statements::{
    APPLIED, IDENTITY, LOGICAL_SLOTS, MANAGER_SIGNS, OVERRIDES, POLL, SENDERS, SERVER, SETTINGS, UNLOGGED, WRITE,
};
use crate::client::{Client, Database, Positions, Write};
use crate::error::Error;
use crate::measurement::Cluster;
use crate::probe_user;
use crate::transport::Driver;
use labctl_core::collections::CollectBTree as _;

impl Database for Hosts {
    fn address(&self) -> String {
        self.0.iter().map(|host| host.endpoint.to_string()).collect::<Vec<_>>().join(",")
    }

    fn statements(&self) -> [Vec<String>; 3] {
        let once = [SERVER, SETTINGS, OVERRIDES, MANAGER_SIGNS, SENDERS, LOGICAL_SLOTS, UNLOGGED, APPLIED, IDENTITY];
        let mut phases: [Vec<String>; 3] =
            [&once, WRITE, &[POLL]].map(|phase| phase.iter().map(|sql| format!("{sql};")).collect());
        for request in self.0.iter().flat_map(|host| host.patroni.requests()) {
            if !phases[0].contains(&request) {
                phases[0].push(request);
            }
        }
        phases
    }

    fn connect(&self, cancel: CancellationToken) -> Result<(Box<dyn Client>, Cluster), Error> {
        let mut session = self.find_primary(&cancel)?;
        let catalog = session.read_catalog()?;
        session.grant = Some(discovery::write_grant(&catalog.server));
        let cluster = session.describe(&catalog)?;
        Ok((Box::new(session), cluster))
    }
}

impl Hosts {
    /// Like libpq, skips standbys and hosts that do not respond, but stops if a login is rejected.
    fn find_primary(&self, cancel: &CancellationToken) -> Result<Session, Error> {
        if let [only] = &self.0[..] {
            return Session::open(only.clone(), cancel.clone());
        }
        let mut problems = String::new();
        for host in &self.0 {
            let attempt = Session::open(host.clone(), cancel.clone())
                .and_then(|session| Ok((session.query(&[SERVER])?.iter().any(discovery::is_standby), session)));
            let problem = match attempt {
                Ok((false, session)) => return Ok(session),
                Ok((true, _)) => "this server is a standby".to_owned(),
                Err(Error::Unavailable(problem)) => problem,
                Err(Error::Invalid(problem)) => return Err(Error::Invalid(format!("{}: {problem}", host.endpoint))),
                Err(Error::Interrupted) => return Err(Error::Interrupted),
            };
            problems += &format!("\n  {}: {problem}", host.endpoint);
        }
        Err(Error::Unavailable(format!("none of the hosts is a running primary:{problems}")))
    }
}

struct Session {
    client: tokio_postgres::Client,
    driver: Driver,
    settings: Settings,
    cancel: CancellationToken,
    /// The statement to suggest if the server refuses the write.
    grant: Option<String>,
}

impl Session {
    fn open(settings: Settings, cancel: CancellationToken) -> Result<Self, Error> {
        let driver = Driver::new(cancel.clone())?;
        let client = driver.log_in(settings.timeout, connect::log_in(&settings))??;
        Ok(Self { client, driver, settings, cancel, grant: None })
    }

    fn read_catalog(&self) -> Result<Catalog, Error> {
        Ok(Catalog {
            server: self.query(&[SERVER])?.pop().ok_or_else(unexpected_response)?,
            settings: self.query(&[SETTINGS])?,
            overrides: self.query(&[OVERRIDES])?,
            manager_signs: self.query(&[MANAGER_SIGNS])?,
            senders: self.query(&[SENDERS])?,
            logical_slots: self.query(&[LOGICAL_SLOTS])?,
            unlogged: self.query(&[UNLOGGED])?,
        })
    }

    fn describe(&self, catalog: &Catalog) -> Result<Cluster, Error> {
        let mut commit = discovery::setting(&catalog.settings, "synchronous_commit");
        // A database's own value hides the server's, which applies to the other databases.
        if commit.source == Source::Database
            && let Ok(rows) = self.settings_of_maintenance_database()
        {
            commit = discovery::setting(&rows, "synchronous_commit");
        }
        discovery::check_access(catalog)?;
        let mut description = discovery::description(catalog, commit);
        self.add_patroni(&mut description)?;
        Ok(discovery::cluster(self.settings.endpoint.to_string(), catalog, description))
    }

    fn add_patroni(&self, description: &mut Description) -> Result<(), Error> {
        let api = &self.settings.patroni;
        if api.is_declared {
            description.settings.manager = Some(Manager::Patroni);
        }
        if description.settings.manager == Some(Manager::Patroni) {
            match self.ask_patroni() {
                Ok(patroni) => description.settings.patroni = Some(patroni),
                Err(Error::Interrupted) => return Err(Error::Interrupted),
                Err(error) => {
                    let advice = if api.is_declared { "" } else { "; pass the address of its REST API as --patroni" };
                    description.patroni_problem = Some(format!("{api}: {error}{advice}"));
                }
            }
        }
        Ok(())
    }

    fn ask_patroni(&self) -> Result<Patroni, Error> {
        let earliest = positions(&self.query(&[POLL])?).into_values().min().unwrap_or_default();
        let responses = self.driver.log_in(self.settings.timeout, self.settings.patroni.read())??;
        let row = self.query(&[IDENTITY])?.pop().ok_or_else(unexpected_response)?;
        let system: i64 = cell(&row, "system_identifier").parse().map_err(|_| unexpected_response())?;
        let latest = cell(&row, "position").parse().map_err(|_| unexpected_response())?;
        responses.interpret(&Identity { system: system.cast_unsigned(), positions: earliest..=latest })
    }

    fn settings_of_maintenance_database(&self) -> Result<Vec<SimpleQueryRow>, Error> {
        let mut settings = self.settings.clone();
        settings.login.dbname("postgres");
        Self::open(settings, self.cancel.clone())?.query(&[SETTINGS])
    }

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
                Error::Invalid(format!("{message}; {}", probe_user::advice(grant)))
            }
            (Some(&SqlState::INSUFFICIENT_PRIVILEGE), None) => {
                Error::Invalid(format!("{message}; measure as a separate role that has this privilege"))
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

    fn poll_applied(&mut self) -> Result<Positions, Error> {
        Ok(positions(&self.query(&[APPLIED])?))
    }

    fn read_cluster(&self) -> Result<Cluster, Error> {
        self.describe(&self.read_catalog()?)
    }
}

fn positions(rows: &[SimpleQueryRow]) -> Positions {
    rows.iter()
        .filter_map(|row| Some((cell(row, "pid").to_owned(), cell(row, "position").parse().ok()?)))
        .collect_btree()
}

fn unexpected_response() -> Error {
    Error::invalid("the server returned an unexpected result; check that the URL points to a PostgreSQL primary")
}
