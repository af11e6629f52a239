//! Tests the proxy over real sockets.

use std::io::ErrorKind;
use std::net::SocketAddr;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::Instant;

use super::*;

mod commands;
mod ends;
mod passing;

/// The timeout for expected events, long enough for a slow machine.
const TIMEOUT: Duration = Duration::from_secs(60);

/// How long a test waits before concluding that no data was forwarded.
const QUIET_PERIOD: Duration = Duration::from_millis(50);

/// Sends a command, with `limit` as the timeout of each step.
fn send(control: SocketAddr, command: Order, limit: Duration) -> std::io::Result<()> {
    let stream = std::net::TcpStream::connect_timeout(&control, limit)?;
    stream.set_read_timeout(Some(limit))?;
    stream.set_write_timeout(Some(limit))?;
    command.send(stream)
}

/// A proxy in front of a listener.
struct TestProxy {
    address: SocketAddr,
    node: TcpListener,
    control: SocketAddr,
}

impl TestProxy {
    async fn open(variables: &[(&str, &str)]) -> Self {
        let node = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let commands = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let control = commands.local_addr().unwrap();
        let to = node.local_addr().unwrap().to_string();
        let variables: Vec<(&str, &str)> = [("PROXY_TO", to.as_str())].iter().chain(variables).copied().collect();
        tokio::spawn(run(listener, commands, config(&variables).unwrap(), std::future::pending()));
        Self { address, node, control }
    }

    async fn command(&self, command: Order) {
        let control = self.control;
        tokio::task::spawn_blocking(move || send(control, command, TIMEOUT)).await.unwrap().unwrap();
    }

    /// Connects through the proxy and returns the client and node sockets.
    async fn connect(&self) -> (TcpStream, TcpStream) {
        let client = TcpStream::connect(self.address).await.unwrap();
        (client, self.node.accept().await.unwrap().0)
    }
}

/// A delay that outlasts every test.
const SLOW_FOR_LONG: Order = Order::Slow { added_ms: 600_000 };

/// In this mode, closing a connection does not discard queued data.
const FROM_TARGET: (&str, &str) = ("WRITES_FROM", "target");

async fn write_text(stream: &mut TcpStream, text: &str) {
    stream.write_all(text.as_bytes()).await.unwrap();
}

/// Reads exactly `bytes` bytes.
async fn read_text(stream: &mut TcpStream, bytes: usize) -> String {
    let mut buffer = vec![0; bytes];
    tokio::time::timeout(TIMEOUT, stream.read_exact(&mut buffer)).await.unwrap().unwrap();
    String::from_utf8(buffer).unwrap()
}

/// Reads until the connection ends. Returns the data and whether the connection was reset.
async fn read_remaining(stream: &mut TcpStream) -> (Vec<u8>, bool) {
    let mut bytes = Vec::new();
    let ended = tokio::time::timeout(TIMEOUT, stream.read_to_end(&mut bytes)).await.unwrap();
    (bytes, ended.is_err_and(|error| error.kind() == ErrorKind::ConnectionReset))
}

async fn assert_silent(stream: &mut TcpStream) {
    let received = tokio::time::timeout(QUIET_PERIOD, stream.read_u8()).await;
    assert!(received.is_err(), "{received:?}");
}
