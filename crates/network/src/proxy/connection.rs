//! Forwards one connection between the dialer, which opened it, and the target node.

use std::future::{Future, poll_fn};
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::sync::watch;
use tokio::time::timeout;
use tracing::debug;

use super::flow::{Flow, Forwarded, ReadEvent};
use super::link::{LinkState, ProxyConfig, WriteSource};
use crate::clock::Clock;
use crate::limits;

/// The timeout for connecting to the target.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);

/// One end of a connection.
pub(super) trait Socket: AsyncRead + AsyncWrite + Send + Unpin {
    /// Closes the socket so that the peer sees a reset.
    fn reset(self);
}

impl Socket for TcpStream {
    fn reset(self) {
        // This fails only on a broken socket, which needs no reset.
        let _ = self.set_zero_linger();
    }
}

/// The settings and state shared by all connections on a link.
#[derive(Clone)]
pub(super) struct Link {
    pub(super) config: Arc<ProxyConfig>,
    pub(super) seed: u64,
    pub(super) clock: Clock,
    pub(super) state: watch::Receiver<LinkState>,
}

impl Link {
    /// Creates an open link, and the sender through which commands change its state.
    pub(super) fn open(config: ProxyConfig) -> (watch::Sender<LinkState>, Self) {
        let seed = config.seed.unwrap_or_else(rand::random);
        let (sender, state) = watch::channel(LinkState::default());
        (sender, Self { config: Arc::new(config), seed, clock: Clock::monotonic(), state })
    }

    /// Connects to the node behind the proxy, and forwards the dialer's connection to it.
    pub(super) fn serve(self, dialer: TcpStream) -> impl Future<Output = ()> {
        forward(dialer, connect(self.config.to.clone(), self.state.clone()), self)
    }
}

/// How a connection has ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum End {
    Closed,
    Reset,
}

type Connecting<S> = Pin<Box<dyn Future<Output = io::Result<S>> + Send>>;

/// The connection to the node behind the proxy.
enum Target<S> {
    Connecting(Connecting<S>),
    Connected(S),
}

struct Connection<S> {
    writes_from: WriteSource,
    dialer: S,
    target: Target<S>,
    /// The dialer-to-target flow, followed by the reverse flow.
    flows: [Flow; 2],
}

/// Forwards a connection until both sides close it, either side resets it or a `drop` command arrives.
///
/// If the dialer is the side that sends writes, closing the connection cancels those writes, and queued data is
/// discarded.
pub(super) async fn forward<S: Socket>(
    dialer: S,
    connect: impl Future<Output = io::Result<S>> + Send + 'static,
    link: Link,
) {
    let Link { config, seed, clock, mut state } = link;
    let writes_from = config.writes_from;
    let [write, ack] = config.directions(seed);
    let flows = match writes_from {
        WriteSource::Dialer => [Flow::new(write, true, clock), Flow::new(ack, false, clock)],
        WriteSource::Target => [Flow::new(ack, false, clock), Flow::new(write, true, clock)],
    };
    let drops = state.borrow().drops;
    let target = Target::Connecting(Box::pin(connect));
    let mut connection = Connection { writes_from, dialer, target, flows };
    let end = loop {
        let current = *state.borrow_and_update();
        if current.drops != drops {
            break End::Reset;
        }
        tokio::select! {
            biased;
            // Check for state changes first, so that no data is forwarded after a command blocks it.
            changed = state.changed() => if changed.is_err() { break End::Closed },
            end = poll_fn(|cx| connection.poll(cx, &current)) => break end,
        }
    };
    if end == End::Reset {
        connection.dialer.reset();
        if let Target::Connected(target) = connection.target {
            target.reset();
        }
    }
}

impl<S: Socket> Connection<S> {
    /// Makes as much progress as possible. Returns `Ready` when the connection has ended.
    fn poll(&mut self, cx: &mut Context<'_>, state: &LinkState) -> Poll<End> {
        let [upstream, downstream] = &mut self.flows;
        loop {
            let mut idle = true;
            // Read before forwarding, because the dialer may have cancelled the queued data by closing.
            if let Poll::Ready(event) = upstream.poll_receive(cx, &mut self.dialer, state) {
                idle = false;
                log_reset(&event);
                match (self.writes_from, event) {
                    (WriteSource::Dialer, ReadEvent::End) => return Poll::Ready(End::Closed),
                    (WriteSource::Dialer, ReadEvent::Reset(_)) => return Poll::Ready(End::Reset),
                    _ => {}
                }
            }
            if let Target::Connecting(connecting) = &mut self.target {
                match connecting.as_mut().poll(cx) {
                    Poll::Ready(Ok(target)) => self.target = Target::Connected(target),
                    Poll::Ready(Err(error)) => {
                        log_failure("connecting to a node", &error);
                        return Poll::Ready(End::Reset);
                    }
                    Poll::Pending => {}
                }
            }
            if let Target::Connected(target) = &mut self.target {
                if let Poll::Ready(event) = downstream.poll_receive(cx, target, state) {
                    idle = false;
                    log_reset(&event);
                }
                let dialer = &mut self.dialer;
                for forwarded in [
                    forward_next(upstream, target, downstream, cx, state),
                    forward_next(downstream, dialer, upstream, cx, state),
                ] {
                    match forwarded {
                        Poll::Pending => {}
                        Poll::Ready(Forwarded::Reset) => return Poll::Ready(End::Reset),
                        Poll::Ready(Forwarded::Message) => idle = false,
                    }
                }
            }
            if upstream.is_finished() && downstream.is_finished() {
                return Poll::Ready(End::Closed);
            }
            if idle {
                return Poll::Pending;
            }
        }
    }
}

/// Forwards the next due message of `flow`. If the write fails, the `opposite` flow ends with a reset.
fn forward_next<S: Socket>(
    flow: &mut Flow,
    to: &mut S,
    opposite: &mut Flow,
    cx: &mut Context<'_>,
    state: &LinkState,
) -> Poll<Forwarded> {
    flow.poll_forward(cx, to, state).map(|forwarded| {
        forwarded.unwrap_or_else(|error| {
            log_failure("forwarding data", &error);
            flow.abandon();
            opposite.end_with_reset(state);
            Forwarded::Message
        })
    })
}

/// Connects to the node behind a proxy once the link is open.
async fn connect(to: String, mut state: watch::Receiver<LinkState>) -> io::Result<TcpStream> {
    state.wait_for(LinkState::is_open).await.map_err(io::Error::other)?;
    let node = timeout(CONNECT_TIMEOUT, TcpStream::connect(&to)).await??;
    node.set_nodelay(true)?;
    Ok(node)
}

fn log_reset(event: &ReadEvent) {
    if let ReadEvent::Reset(error) = event {
        log_failure("reading from a connection", error);
    }
}

fn log_failure(operation: &str, error: &io::Error) {
    limits::note(operation, error);
    debug!("{operation}: {error}");
}
