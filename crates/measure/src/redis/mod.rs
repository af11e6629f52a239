//! Redis and Valkey: sets one expiring key, and then polls each replica's acknowledged offset.

mod advice;
mod commands;
pub(crate) mod description;
mod info;
mod settings;
mod shard;
#[cfg(test)]
mod tests;

use std::time::{Duration, Instant};

use labctl_text::count;
use redis::aio::MultiplexedConnection;
use redis::{AsyncConnectionConfig, RedisConnectionInfo, RedisError, RedisResult, Value};
use tokio::io::AsyncReadExt as _;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use self::commands::{Command, Key};
use self::description::Description;
use self::info::Info;
use self::shard::Shard;
use crate::client::{Client, Database, Positions, Write};
use crate::error::Error;
use crate::measurement::Cluster;
use crate::probe_user;
use crate::tls::CLIENT_CERTIFICATE_ADVICE;
use crate::transport::{Driver, Stream};

pub(crate) use self::settings::Settings;

/// The time for a new connection and the message with which a full server closes it.
const GREETING_WAIT: Duration = Duration::from_millis(500);

impl Database for Settings {
    fn address(&self) -> String {
        self.endpoint.to_string()
    }

    fn statements(&self) -> [Vec<String>; 3] {
        let start = [
            self.auth(),
            Some(Command::ServerInfo),
            self.select(),
            Some(Command::ReplicationInfo),
            Some(Command::PersistenceInfo),
            Some(Command::MinReplicas),
            Some(Command::ClusterNodes),
        ];
        let key = Key::unique();
        [start.into_iter().flatten().collect(), key.write().concat(), vec![Command::ReplicationInfo]]
            .map(|phase| phase.into_iter().map(Command::display).collect())
    }

    fn connect(&self, cancel: CancellationToken) -> Result<(Box<dyn Client>, Cluster), Error> {
        let driver = Driver::new(cancel)?;
        let (connection, server) = driver.log_in(self.timeout, connect(self))??;
        server.refuse_sentinel()?;
        let mut session = Session { connection, driver, key: Key::unique(), settings: self.clone(), server };
        if let Some(select) = self.select() {
            session.request(&[select])?;
        }
        let cluster = session.read_cluster()?;
        if let Some(shard) = session.shard()? {
            let key = session.key.within(&shard);
            session.key =
                key.ok_or_else(|| Error::invalid("this node owns no slots; give the URL of another primary"))?;
        }
        Ok((Box::new(session), cluster))
    }
}

/// Returns the connection and the output of `INFO server`.
async fn connect(settings: &Settings) -> Result<(MultiplexedConnection, Info), Error> {
    let session = log_in(settings, settings.endpoint.connect().await?).await;
    if session.is_err()
        && let Ok(Some(advice)) = timeout(GREETING_WAIT, limit_of_clients(settings)).await
    {
        return Err(Error::Unavailable(advice.to_owned()));
    }
    session
}

/// A full server closes a new connection at once, after an error message unless it uses TLS. A client that is already
/// sending sees that as an unrelated failure, so this connection only listens.
async fn limit_of_clients(settings: &Settings) -> Option<&'static str> {
    const REFUSAL: &[u8] = b"-ERR max number of clients";
    let stream = settings.endpoint.connect().await.ok()?;
    let mut greeting = Vec::new();
    stream.take(REFUSAL.len() as u64).read_to_end(&mut greeting).await.ok()?;
    if greeting == REFUSAL {
        Some("the server has reached its limit of clients; close a connection, or raise `maxclients`")
    } else if greeting.is_empty() && settings.tls.is_some() {
        Some(
            "the server closes each connection before the TLS handshake; check the port, and the server's `maxclients`",
        )
    } else {
        None
    }
}

async fn log_in(settings: &Settings, mut stream: Stream) -> Result<(MultiplexedConnection, Info), Error> {
    if let Some(tls) = &settings.tls {
        stream = tls.handshake(stream).await?;
    }
    // With these settings, the `redis` crate sends no commands of its own and applies no response timeout.
    // `transport::Driver` enforces the timeouts instead.
    let info = RedisConnectionInfo::default().set_skip_set_lib_name();
    let config = AsyncConnectionConfig::new().set_response_timeout(None);
    let (connection, task) =
        MultiplexedConnection::new_with_config(&info, stream, config).await.map_err(Error::disconnected)?;
    tokio::spawn(task);

    // A server can repeat the arguments of AUTH in its response, so no part of that response is shown.
    let no_reply = || {
        let next_step = match settings.tls {
            Some(_) => CLIENT_CERTIFICATE_ADVICE,
            None => "check the port, and use rediss:// if the server requires TLS",
        };
        Error::Unavailable(format!("the server sent no Redis response; {next_step}"))
    };
    let is_rejected = match settings.auth() {
        Some(auth) => match send(&connection, &[auth]).await {
            Err(error) if error.code().is_none() => return Err(no_reply()),
            response => response.is_err(),
        },
        None => false,
    };
    let rejected = || Error::invalid("authentication failed; check the user and password in the URL or REDISCLI_AUTH");
    // A server that has no password, as is common for a Sentinel, rejects AUTH too. Like redis-cli, labctl then continues
    // as the default user, but not in place of a user that the URL names.
    match send(&connection, &[Command::ServerInfo]).await {
        Ok(server) if is_rejected && settings.user.is_some() => server.refuse_sentinel().and(Err(rejected())),
        Ok(server) => Ok((connection, server)),
        Err(_) if is_rejected => Err(rejected()),
        Err(error) if error.code().is_some() => Err(explain(&error, settings)),
        Err(_) => Err(no_reply()),
    }
}

/// Sends the commands in one round trip. Returns the last response, or the first error.
async fn send(connection: &MultiplexedConnection, commands: &[Command<'_>]) -> RedisResult<Info> {
    let mut pipeline = redis::pipe();
    for command in commands {
        pipeline.add_command(redis::Cmd::new()).arg(command.words());
    }
    let mut text = String::new();
    for response in connection.clone().send_packed_commands(&pipeline, 0, commands.len()).await? {
        // CONFIG GET returns a name and a value.
        let value = match response.extract_error()? {
            Value::Array(mut items) => items.pop(),
            value => Some(value),
        };
        if let Some(Value::BulkString(bytes)) = value {
            text = String::from_utf8_lossy_owned(bytes);
        }
    }
    Ok(Info(text))
}

/// The command that creates a user for measurements. Without `reset`, it would add to the rights of a user of that name.
fn grant(settings: &Settings) -> String {
    let select = if settings.database == 0 { "" } else { " +select" };
    let user = probe_user::name(settings.user.as_deref().unwrap_or_default());
    format!("ACL SETUSER {user} reset on >... ~labctl:* +info +set +wait +cluster|nodes{select}")
}

fn explain(error: &RedisError, settings: &Settings) -> Error {
    let detail = error.detail().unwrap_or_default().trim_end_matches('.');
    match error.code() {
        Some("NOAUTH") => Error::invalid("the server requires a password; set REDISCLI_AUTH"),
        Some("NOPERM") => Error::Invalid(format!("{detail}; {}", probe_user::redis_advice(&grant(settings)))),
        Some("ERR") => Error::Invalid(format!("{detail}; --dry-run lists the commands that the server must accept")),
        Some("READONLY" | "UNBLOCKED") => {
            Error::Unavailable("the primary has become a replica; measure the new primary".to_owned())
        }
        Some(code) => {
            Error::Unavailable(format!("the server responded with {code} {detail}; resolve this and try again"))
        }
        None => Error::disconnected(error),
    }
}

struct Session {
    connection: MultiplexedConnection,
    driver: Driver,
    key: Key,
    settings: Settings,
    /// The output of `INFO server`.
    server: Info,
}

impl Session {
    fn shard(&self) -> Result<Option<Shard>, Error> {
        if !self.server.is_cluster() {
            return Ok(None);
        }
        Ok(Some(Shard::parse(&self.request(&[Command::ClusterNodes])?.0)))
    }

    fn explain_refusal(&self) -> Result<Error, Error> {
        let good = self.request(&[Command::ReplicationInfo])?.good_replicas().unwrap_or_default();
        Ok(Error::Unavailable(format!(
            "the primary refuses every write, because fewer than min-replicas-to-write replicas are in sync; restore \
             them, or run CONFIG SET min-replicas-to-write {good}, after which a write may reach only {}",
            if good == 0 { "the primary".to_owned() } else { count(good.into(), "replica") }
        )))
    }

    /// `None` if the user may not run `CONFIG GET`, or the server has disabled it.
    fn min_replicas(&self) -> Result<Option<u32>, Error> {
        match self.driver.run(send(&self.connection, &[Command::MinReplicas]))? {
            Ok(Info(value)) => Ok(value.parse().ok()),
            Err(error) if error.code().is_some() => Ok(None),
            Err(error) => Err(Error::disconnected(error)),
        }
    }

    fn request(&self, commands: &[Command<'_>]) -> Result<Info, Error> {
        self.driver.run(send(&self.connection, commands))?.map_err(|error| explain(&error, &self.settings))
    }
}

impl Client for Session {
    fn write(&mut self) -> Result<Write, Error> {
        let [set, wait] = self.key.write();
        // The SET and WAIT pipelines are sent together. The response to the SET pipeline arrives while WAIT blocks.
        let local = async { Ok((send(&self.connection, &set).await?, Instant::now())) };
        let responses = self.driver.run(async { tokio::try_join!(biased; local, send(&self.connection, &wait)) })?;
        let ((written, committed_at), polled) = match responses {
            Err(error) if error.code() == Some("NOREPLICAS") => return Err(self.explain_refusal()?),
            responses => responses.map_err(|error| explain(&error, &self.settings))?,
        };
        Ok(Write { position: written.offset()?, committed_at, acknowledged: polled.positions() })
    }

    fn poll(&mut self) -> Result<Positions, Error> {
        Ok(self.request(&[Command::ReplicationInfo])?.positions())
    }

    fn read_cluster(&self) -> Result<Cluster, Error> {
        let replication = self.request(&[Command::ReplicationInfo])?;
        let min_replicas = match replication.good_replicas() {
            Some(_) => self.min_replicas()?.or(self.settings.declared_min_replicas),
            None => Some(0),
        };
        let shard = self.shard()?;
        let description = Description {
            wait: self.settings.wait,
            min_replicas,
            append_only: Some(self.request(&[Command::PersistenceInfo])?.is_append_only()),
            manual_restart: self.settings.manual_restart,
            shards: shard.as_ref().map(|shard| shard.primaries),
            unpromotable: shard.map(|shard| shard.unpromotable),
            acknowledging_clients: replication.acknowledging_clients(),
        };
        info::cluster(self.settings.address(), &self.server, &replication, description)
    }
}
