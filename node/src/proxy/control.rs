//! What a proxy can be told to do with its link, and how it is told: one line in, the same line back once it is in force.
//!
//! Connections to pass on come to the proxy's first port and orders to its second, so nothing that a client sends can
//! change the link. The answer comes after the change: a sender that waits for it knows that the change is in force,
//! and that its orders took effect in the order in which it sent them.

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

/// An order to a proxy. Of `Pass`, `Slow`, `Cut` and `Mute` the last one holds.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Order {
    /// Pass everything on after the delays of the link.
    #[default]
    Pass,
    /// Add to the delay of each write from now on.
    Slow {
        /// Milliseconds to add, at most an hour.
        added_ms: u32,
    },
    /// Pass nothing on in either direction. Once the link is open again everything is passed on, as TCP resends what
    /// a network drops.
    Cut,
    /// Pass writes on, and nothing in the other direction until the link is open again.
    Mute,
    /// Count the slots of the link's delays from now on.
    Epoch,
    /// Drop what is queued in both directions and reset all connections: what a process that was killed had sent.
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
        let of_one_word = [Self::Pass, Self::Cut, Self::Mute, Self::Epoch, Self::Drop];
        let found = of_one_word.into_iter().find(|order| order.to_string() == text).or_else(slow);
        found.ok_or_else(|| format!("{text:?} is not an order: {EXPECTED}"))
    }
}

impl Order {
    /// Sends this order over a connection to a proxy's port for orders, and waits until it is in force.
    ///
    /// # Errors
    /// When the connection fails, or the proxy answers something else.
    pub fn send(self, connection: impl Read + Write) -> io::Result<()> {
        send_line(&self.to_string(), connection)
    }
}

/// Sends one line to a control port and waits for the proxy to echo it.
pub(super) fn send_line(line: &str, mut connection: impl Read + Write) -> io::Result<()> {
    connection.write_all(format!("{line}\n").as_bytes())?;
    let mut answer = String::new();
    io::BufReader::new(connection).read_line(&mut answer)?;
    match answer.trim_end() {
        answer if answer == line => Ok(()),
        "" => Err(io::Error::other("the proxy closed the connection without an answer")),
        answer => Err(io::Error::other(format!("the proxy answered {answer:?}"))),
    }
}

/// The pause after a connection could not be accepted.
const ACCEPT_PAUSE: Duration = Duration::from_millis(50);

/// The longest line that is read.
const MAX_LINE_BYTES: u64 = 64;

/// An order, and whom to tell once it is in force.
pub(super) type Request<O> = (O, oneshot::Sender<()>);

/// Takes orders from anyone who connects, for ever.
pub(super) async fn serve<O>(listener: TcpListener, orders: mpsc::Sender<Request<O>>)
where
    O: FromStr<Err = String> + fmt::Display + Copy + Send + Sync + 'static,
{
    loop {
        let (party, orders) = (accept(&listener).await, orders.clone());
        tokio::spawn(async move {
            if let Err(error) = obey(party, &orders).await {
                warn!("an order could not be answered: {error}");
            }
        });
    }
}

/// The next connection to a listener. Where one cannot be accepted, the next is tried after a pause.
pub(super) async fn accept(listener: &TcpListener) -> TcpStream {
    loop {
        match listener.accept().await {
            Ok((party, _)) => return party,
            Err(error) => {
                limits::note("accepting a connection", &error);
                warn!("cannot accept a connection: {error}");
                tokio::time::sleep(ACCEPT_PAUSE).await;
            }
        }
    }
}

/// Reads one order, has it put into force and says so.
async fn obey<O>(party: TcpStream, orders: &mpsc::Sender<Request<O>>) -> io::Result<()>
where
    O: FromStr<Err = String> + fmt::Display + Copy + Send + Sync + 'static,
{
    let (from, mut to) = party.into_split();
    let mut line = String::new();
    BufReader::new(from.take(MAX_LINE_BYTES)).read_line(&mut line).await?;
    let answer = match line.trim_end().parse::<O>() {
        Ok(order) => {
            let (in_force, told) = oneshot::channel();
            orders.send((order, in_force)).await.map_err(io::Error::other)?;
            told.await.map_err(io::Error::other)?;
            info!("{order}");
            order.to_string()
        }
        Err(reason) => reason,
    };
    to.write_all(format!("{answer}\n").as_bytes()).await
}
