//! The proxy's control protocol. A client sends a one-line command, and the proxy echoes it once it has taken effect.
//!
//! Commands use a separate port, so forwarded traffic cannot change the link. A client that waits for each echo knows
//! that its commands were applied in order.

use std::fmt;
use std::io::{self, BufRead, Read, Write};
use std::str::FromStr;
use std::time::Duration;

use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{mpsc, oneshot};
use tracing::{info, warn};

use crate::clock::MAX_DURATION;
use crate::limits;

/// A proxy command. `Pass`, `Slow`, `Cut` and `Mute` are modes, and each replaces the previous mode.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Order {
    /// Forward all traffic with the link's configured delays.
    #[default]
    Pass,
    /// Add a fixed delay to subsequent writes.
    Slow {
        /// Milliseconds to add, at most an hour.
        added_ms: u32,
    },
    /// Block both directions. Held data is delivered when the link reopens, which models TCP retransmission.
    Cut,
    /// Forward writes, but hold traffic in the opposite direction until the link reopens.
    Mute,
    /// Restart the link's sequence of delays, so that its first time slot begins now.
    Epoch,
    /// Discard all queued data and reset all connections. This models the loss of a killed process's in-flight data.
    Drop,
}

const EXPECTED: &str = "expected pass, slow MILLISECONDS, cut, mute, epoch or drop";

impl fmt::Display for Order {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Pass => f.write_str("pass"),
            Self::Slow { added_ms } => write!(f, "slow {added_ms}"),
            Self::Cut => f.write_str("cut"),
            Self::Mute => f.write_str("mute"),
            Self::Epoch => f.write_str("epoch"),
            Self::Drop => f.write_str("drop"),
        }
    }
}

impl FromStr for Order {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let slow = || {
            let added_ms = text.strip_prefix("slow ")?.parse().ok()?;
            (u128::from(added_ms) <= MAX_DURATION.as_millis()).then_some(Self::Slow { added_ms })
        };
        let without_arguments = [Self::Pass, Self::Cut, Self::Mute, Self::Epoch, Self::Drop];
        let found = without_arguments.into_iter().find(|command| command.to_string() == text).or_else(slow);
        found.ok_or_else(|| format!("{text:?} is not a command: {EXPECTED}"))
    }
}

impl Order {
    /// Sends this command to a proxy's control port and waits until it has taken effect.
    ///
    /// # Errors
    /// Fails if the connection breaks or the proxy does not echo the command.
    pub fn send(self, connection: impl Read + Write) -> io::Result<()> {
        send_line(&self.to_string(), connection)
    }
}

/// Sends one line to a control port and waits for the proxy to echo it.
pub(super) fn send_line(line: &str, mut connection: impl Read + Write) -> io::Result<()> {
    connection.write_all(format!("{line}\n").as_bytes())?;
    let mut response = String::new();
    io::BufReader::new(connection).read_line(&mut response)?;
    match response.trim_end() {
        response if response == line => Ok(()),
        "" => Err(io::Error::other("the proxy closed the connection without responding")),
        response => Err(io::Error::other(format!("unexpected response from the proxy: {response:?}"))),
    }
}

/// The back-off after a failed `accept`.
const ACCEPT_PAUSE: Duration = Duration::from_millis(50);

/// The maximum length of a command.
const MAX_LINE_BYTES: u64 = 64;

/// A command and the channel that confirms it has taken effect.
pub(super) type Request<O> = (O, oneshot::Sender<()>);

/// Accepts commands from any client, without authentication. Never returns.
pub(super) async fn serve<O>(listener: TcpListener, commands: mpsc::Sender<Request<O>>)
where
    O: FromStr<Err = String> + fmt::Display + Copy + Send + Sync + 'static,
{
    loop {
        let (client, commands) = (accept(&listener).await, commands.clone());
        tokio::spawn(async move {
            if let Err(error) = handle_command(client, &commands).await {
                warn!("cannot respond to a control command: {error}");
            }
        });
    }
}

/// Accepts the next connection, retrying after a pause on errors.
pub(super) async fn accept(listener: &TcpListener) -> TcpStream {
    loop {
        match listener.accept().await {
            Ok((client, _)) => return client,
            Err(error) => {
                limits::note("accepting a connection", &error);
                warn!("cannot accept a connection: {error}");
                tokio::time::sleep(ACCEPT_PAUSE).await;
            }
        }
    }
}

/// Reads one command, waits until it has been applied and echoes it.
async fn handle_command<O>(client: TcpStream, commands: &mpsc::Sender<Request<O>>) -> io::Result<()>
where
    O: FromStr<Err = String> + fmt::Display + Copy + Send + Sync + 'static,
{
    let (reader, mut writer) = client.into_split();
    let mut line = String::new();
    BufReader::new(reader.take(MAX_LINE_BYTES)).read_line(&mut line).await?;
    let response = match line.trim_end().parse::<O>() {
        Ok(command) => {
            let (confirm, confirmed) = oneshot::channel();
            commands.send((command, confirm)).await.map_err(io::Error::other)?;
            confirmed.await.map_err(io::Error::other)?;
            info!("{command}");
            command.to_string()
        }
        Err(reason) => reason,
    };
    writer.write_all(format!("{response}\n").as_bytes()).await
}
