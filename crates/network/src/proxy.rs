//! A TCP proxy that emulates a network link, which can be slowed or cut at run time.
//!
//! The proxy forwards connections to one node. labctl places it between a leader and a follower, or between clients and
//! a leader, when a link needs faults or delays that the system cannot inject itself. Commands ([`Order`]) use a
//! separate control port, so forwarded traffic cannot change the link.
//!
//! Each direction is delayed according to an [`OrderedDirection`](crate::delay::OrderedDirection). All connections
//! share the link's time slots and sampled delays. As in TCP, order is preserved within a connection, and connections
//! do not block each other. Data read as one chunk is forwarded as one chunk. A close or reset is delayed like data and
//! follows the data sent before it. Connection setup is not delayed.

mod connection;
mod control;
mod flow;
mod handshake;
mod link;
pub mod mesh;
#[cfg(test)]
mod tests;

use std::future::Future;

use connection::{Link, Socket};
pub use control::Order;
use futures_util::FutureExt;
use link::LinkState;
pub use link::{ProxyConfig, WriteSource};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{mpsc, watch};
use tracing::warn;

const MAX_QUEUED_COMMANDS: usize = 16;

/// Forwards connections and accepts commands on `control`. Returns as soon as `shutdown` completes.
pub async fn run(listener: TcpListener, control: TcpListener, config: ProxyConfig, shutdown: impl Future<Output = ()>) {
    let (commands, received) = mpsc::channel(MAX_QUEUED_COMMANDS);
    tokio::select! {
        biased;
        () = shutdown => {}
        () = Proxy::new(listener, config).serve(received) => {}
        () = control::serve(control, commands) => {}
    }
}

struct Proxy {
    listener: TcpListener,
    link: Link,
    state: watch::Sender<LinkState>,
    /// Each connection holds a clone of the sender, so the channel can be used to wait until all connections have
    /// ended.
    open: (mpsc::Sender<!>, mpsc::Receiver<!>),
}

impl Proxy {
    fn new(listener: TcpListener, config: ProxyConfig) -> Self {
        let (state, link) = Link::open(config);
        Self { listener, link, state, open: mpsc::channel(1) }
    }

    /// Forwards connections and applies commands. Never returns.
    async fn serve(mut self, mut commands: mpsc::Receiver<control::Request<Order>>) {
        loop {
            tokio::select! {
                biased;
                Some((command, confirm)) = commands.recv() => {
                    self.apply(command).await;
                    // The control client may have disconnected.
                    let _ = confirm.send(());
                }
                dialer = control::accept(&self.listener) => self.spawn_connection(dialer),
            }
        }
    }

    fn spawn_connection(&self, dialer: TcpStream) {
        if let Err(error) = dialer.set_nodelay(true) {
            warn!("cannot set TCP_NODELAY, which may add latency: {error}");
        }
        let (link, open) = (self.link.clone(), self.open.0.clone());
        tokio::spawn(async move {
            link.serve(dialer).await;
            drop(open);
        });
    }

    /// Applies a command and returns once it has taken effect.
    async fn apply(&mut self, command: Order) {
        let now_us = self.link.clock.now_us();
        // Every connection checks the state before it forwards data.
        self.state.send_modify(|state| state.apply(command, now_us));
        if command == Order::Drop {
            // Also reset the connections that are still in the listen backlog.
            while let Some(Ok((dialer, _))) = self.listener.accept().now_or_never() {
                dialer.reset();
            }
            let (sender, mut closed) = std::mem::replace(&mut self.open, mpsc::channel(1));
            drop(sender);
            // Nothing is sent on this channel. `recv` returns when the last sender is dropped.
            let _ = closed.recv().await;
        }
    }
}
