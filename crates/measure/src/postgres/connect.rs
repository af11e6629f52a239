//! Negotiates TLS and logs in.
//!
//! tokio-postgres knows only three of the six `sslmode` values, so this module negotiates TLS and hands over the stream.

use std::error::Error as _;
use std::future::{Ready, ready};

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio_postgres::Client;
use tokio_postgres::config::{self, SslNegotiation};
use tokio_postgres::error::SqlState;
use tokio_postgres::tls::{ChannelBinding, TlsConnect, TlsStream};

use super::settings::Settings;
use crate::error::Error;
use crate::tls::SslMode;
use crate::transport::Stream;

/// The `SSLRequest` message: its length, 8, and the code 80877103.
const SSL_REQUEST: [u8; 8] = [0, 0, 0, 8, 0x04, 0xd2, 0x16, 0x2f];

pub(super) async fn log_in(settings: &Settings) -> Result<Client, Error> {
    let tls_first = settings.mode != SslMode::Allow;
    let mut result = authenticate(settings, open(settings, tls_first).await?).await;
    // `allow` and `prefer` try the other transport if pg_hba.conf rejects the first. Unlike libpq, labctl does not fall
    // back to plaintext after a failed handshake or a wrong password.
    let is_rejected =
        |error: &tokio_postgres::Error| error.code() == Some(&SqlState::INVALID_AUTHORIZATION_SPECIFICATION);
    if settings.tls.is_some() && settings.mode < SslMode::Require && result.as_ref().is_err_and(is_rejected) {
        let retry = authenticate(settings, open(settings, !tls_first).await?).await;
        if !retry.as_ref().is_err_and(is_rejected) {
            result = retry;
        }
    }
    result.map_err(|error| explain(settings, &error))
}

/// Returns a stream that is ready for the startup message, whether encrypted or not.
async fn open(settings: &Settings, wants_tls: bool) -> Result<Stream, Error> {
    let mut stream = settings.endpoint.connect().await?;
    let Some(tls) = settings.tls.as_ref().filter(|_| wants_tls) else { return Ok(stream) };
    stream.write_all(&SSL_REQUEST).await.map_err(Error::disconnected)?;
    match stream.read_u8().await {
        Ok(b'S') => tls.handshake(stream).await,
        Ok(b'N') if settings.mode < SslMode::Require => Ok(stream),
        Ok(b'N') => Err(Error::invalid(
            "sslmode requires TLS, but the server does not offer it; set ssl = on in postgresql.conf",
        )),
        _ => Err(Error::Unavailable("the server did not respond like PostgreSQL; check the port".to_owned())),
    }
}

async fn authenticate(settings: &Settings, stream: Stream) -> Result<Client, tokio_postgres::Error> {
    let mut login = settings.login.clone();
    // With these values, tokio-postgres calls the connector without negotiating anything itself.
    login.ssl_mode(config::SslMode::Require).ssl_negotiation(SslNegotiation::Direct);
    let (client, connection) = login.connect_raw(stream, PassThrough).await?;
    tokio::spawn(connection);
    Ok(client)
}

/// The most specific message in an error.
pub(super) fn describe(error: &tokio_postgres::Error) -> String {
    match (error.as_db_error(), error.source()) {
        (Some(error), _) => error.message().to_owned(),
        (None, Some(cause)) => cause.to_string(),
        (None, None) => error.to_string(),
    }
}

fn explain(settings: &Settings, error: &tokio_postgres::Error) -> Error {
    let message = describe(error);
    let next_step = match error.code() {
        Some(&(SqlState::CANNOT_CONNECT_NOW | SqlState::TOO_MANY_CONNECTIONS)) => {
            return Error::Unavailable(format!(
                "cannot log in: {message}; check that this is the primary, and try again"
            ));
        }
        Some(&SqlState::INVALID_PASSWORD) => "check the password in the URL, PGPASSWORD or ~/.pgpass",
        Some(&SqlState::INVALID_CATALOG_NAME) => "name an existing database in the URL",
        None if error.is_closed() => return Error::disconnected(message),
        None if message.contains("password missing") => {
            settings.passfile_problem.as_deref().unwrap_or("set PGPASSWORD, or add a line to ~/.pgpass")
        }
        _ => "check the user, password, database and sslmode, and the server's pg_hba.conf",
    };
    Error::Invalid(format!("cannot log in: {message}; {next_step}"))
}

struct PassThrough;

impl TlsConnect<Stream> for PassThrough {
    type Stream = Stream;
    type Error = !;
    type Future = Ready<Result<Stream, !>>;

    fn connect(self, stream: Stream) -> Self::Future {
        ready(Ok(stream))
    }
}

impl TlsStream for Stream {
    fn channel_binding(&self) -> ChannelBinding {
        self.certificate_hash().map_or_else(ChannelBinding::none, ChannelBinding::tls_server_end_point)
    }
}
