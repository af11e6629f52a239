//! Combines a Redis or Valkey URL with `REDISCLI_AUTH`.

use std::time::Duration;

use super::commands::Command;
use crate::error::Error;
use crate::tls::{TLS_PARAMETERS, Tls};
use crate::transport::{Endpoint, connect_timeout};
use crate::url::{ConnectOptions, Url};

const PARAMETERS: [&str; 7] = ["host", "port", "user", "password", "dbname", "db", "connect_timeout"];

#[derive(Clone)]
pub(crate) struct Settings {
    pub(super) endpoint: Endpoint,
    pub(super) tls: Option<Tls>,
    pub(super) timeout: Duration,
    pub(super) wait: u32,
    pub(super) manual_restart: bool,
    pub(super) declared_min_replicas: Option<u32>,
    pub(super) user: Option<String>,
    password: Option<String>,
    pub(super) database: u32,
}

impl Settings {
    pub(crate) fn new(mut url: Url, options: &ConnectOptions) -> Result<Self, Error> {
        if options.patroni.is_some() {
            return Err(Error::invalid("--patroni applies only to PostgreSQL"));
        }
        url.check_parameters(&[&PARAMETERS[..], &TLS_PARAMETERS].concat())?;
        let host = url.get("host").unwrap_or("127.0.0.1").to_owned();
        let tls = tls(&host, &mut url, options)?;
        let (endpoint, database) = match (url.scheme.ends_with("unix"), url.get("host"), url.get("dbname")) {
            (true, None, Some(path)) => (Endpoint::Unix(format!("/{path}").into()), url.get("db")),
            (true, ..) => {
                return Err(Error::invalid("give the socket's absolute path, as in redis+unix:///run/redis.sock"));
            }
            (false, _, path) => (Endpoint::Tcp(host, url.port(6379)?), url.get("db").or(path)),
        };
        let database = database.map_or(Ok(0), str::parse);

        let variable = options.variable("REDISCLI_AUTH").or(options.variable("VALKEYCLI_AUTH"));
        let (user, password) = match (url.get("user"), url.get("password").or(variable)) {
            // redis-cli reads `redis://secret@host` as a password.
            (secret, None) if !url.has_password_separator => (None, secret),
            (Some(user), None) => (Some(user), Some("")),
            (user, password) if user == password && !url.has_password_separator => (None, password),
            credentials => credentials,
        };
        Ok(Self {
            endpoint,
            tls,
            timeout: connect_timeout(&url)?,
            wait: options.wait.unwrap_or(0),
            manual_restart: options.manual_restart,
            declared_min_replicas: options.min_replicas,
            user: user.map(str::to_owned),
            password: password.map(str::to_owned),
            database: database.map_err(|_| Error::invalid("the database must be a number, as in redis://host/0"))?,
        })
    }

    pub(super) fn auth(&self) -> Option<Command<'_>> {
        Some(Command::Auth { user: self.user.as_deref(), password: self.password.as_deref()? })
    }

    pub(super) fn select(&self) -> Option<Command<'_>> {
        (self.database != 0).then_some(Command::Select(self.database))
    }
}

fn tls(host: &str, url: &mut Url, options: &ConnectOptions) -> Result<Option<Tls>, Error> {
    if !matches!(url.scheme.as_str(), "rediss" | "valkeys") {
        if TLS_PARAMETERS.iter().any(|name| url.get(name).is_some()) {
            return Err(Error::invalid("TLS options were given for an unencrypted connection; use a rediss:// URL"));
        }
        return Ok(None);
    }
    Tls::required(host, url, options).map(Some)
}
