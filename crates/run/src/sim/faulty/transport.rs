//! The simulated replication transport, subject to faults.

use std::sync::{Arc, Mutex, RwLock};

use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use labctl_network::clock::Clock;
use labnode::transport::{Answer, Closed, Connection, SerialConnection, Transport, TransportError};
use labnode::wire::{Replicate, Replicated};
use tokio::sync::oneshot;
use tokio_util::sync::CancellationToken;

use super::link_state::{NodeLink, Refused};
use labctl_core::model::ignore_poison;

/// Delivers the leader's messages according to the state of each node and link.
#[derive(Clone)]
pub(super) struct BreakableTransport {
    /// The state of this leader instance. After a kill, its tasks keep running but can no longer send.
    pub(super) leader: NodeLink,
    /// The state of each follower and its link.
    pub(super) links: Vec<NodeLink>,
    /// The fault-free transport to the current follower instances.
    pub(super) followers: Arc<RwLock<Arc<dyn Transport>>>,
    pub(super) clock: Clock,
}

impl BreakableTransport {
    fn link(&self, follower: usize) -> Result<&NodeLink, TransportError> {
        self.links.get(follower).ok_or(TransportError::UnknownFollower(follower))
    }

    fn followers(&self) -> Arc<dyn Transport> {
        Arc::clone(&*ignore_poison(self.followers.read()))
    }

    /// Performs one round trip to a follower.
    async fn exchange<T: Send + 'static>(
        &self,
        follower: usize,
        exchange: impl FnOnce(Arc<dyn Transport>) -> BoxFuture<'static, Result<T, TransportError>> + Send + 'static,
    ) -> Result<T, TransportError> {
        self.leader.until_resumed().await?;
        let link = self.link(follower)?;
        // If the leader times out, dropping this future also drops the message.
        link.pass(&self.clock).await?;
        // A leader failure discards its in-flight messages, including those held by a slow or partitioned link.
        if self.leader.state().down {
            return Err(Refused.into());
        }
        // A message that has reached a paused node stays in its socket buffer, even if the leader times out.
        let (answer, answered) = oneshot::channel();
        let (link, followers) = (link.clone(), Arc::clone(&self.followers));
        tokio::spawn(async move {
            let exchanged = async {
                link.until_resumed().await?;
                let followers = Arc::clone(&*ignore_poison(followers.read()));
                let answer = exchange(followers).await;
                link.until_responses_pass().await?;
                answer
            };
            // The leader may already have timed out.
            let _ = answer.send(exchanged.await);
        });
        let answer = answered.await.map_err(|_| Refused)?;
        self.leader.until_resumed().await?;
        answer
    }
}

impl From<Refused> for TransportError {
    fn from(refused: Refused) -> Self {
        Self::NoAnswer(refused.to_string())
    }
}

impl Transport for BreakableTransport {
    fn replicate<'a>(
        &'a self,
        follower: usize,
        key: &'a Arc<str>,
        body: &'a Arc<Replicate>,
    ) -> BoxFuture<'a, Result<Replicated, TransportError>> {
        let (key, body) = (Arc::clone(key), Arc::clone(body));
        let exchange = move |to: Arc<dyn Transport>| async move { to.replicate(follower, &key, &body).await }.boxed();
        self.exchange(follower, exchange).boxed()
    }

    fn started_us(&self, follower: usize) -> BoxFuture<'_, Result<Option<u64>, TransportError>> {
        let exchange = move |to: Arc<dyn Transport>| async move { to.started_us(follower).await }.boxed();
        self.exchange(follower, exchange).boxed()
    }

    fn connect(self: Arc<Self>, follower: usize) -> Arc<dyn Connection> {
        let Ok(link) = self.link(follower).cloned() else {
            return SerialConnection::open(self, follower);
        };
        OrderedConnection::open(self, link, follower)
    }
}

/// The destination and link of a connection.
#[derive(Clone)]
struct Route {
    transport: Arc<BreakableTransport>,
    link: NodeLink,
    follower: usize,
}

/// A connection from the leader to one follower that preserves message order under every fault.
struct OrderedConnection {
    route: Route,
    closed: CancellationToken,
    /// Completes when the most recent message has been delivered or lost.
    last: Mutex<oneshot::Receiver<()>>,
}

impl OrderedConnection {
    fn open(transport: Arc<BreakableTransport>, link: NodeLink, follower: usize) -> Arc<dyn Connection> {
        // The first message has no predecessor, so its channel starts closed.
        let (_, nothing) = oneshot::channel();
        let route = Route { transport, link, follower };
        Arc::new(Self { route, closed: CancellationToken::new(), last: Mutex::new(nothing) })
    }

    /// Appends a message to the queue. Returns a sender that lets the next message proceed, and a receiver that waits
    /// for the previous message.
    fn queue(&self) -> (oneshot::Sender<()>, oneshot::Receiver<()>) {
        let (arrived, predecessor) = oneshot::channel();
        let mut last = ignore_poison(self.last.lock());
        (arrived, std::mem::replace(&mut last, predecessor))
    }
}

impl Connection for OrderedConnection {
    fn send<'a>(&'a self, key: &'a str, body: &'a Replicate) -> BoxFuture<'a, Result<Answer, Closed>> {
        async move {
            if let Err(refused) = self.route.transport.leader.until_resumed().await {
                return Ok(async move { Err(refused.into()) }.boxed());
            }
            if self.closed.is_cancelled() {
                return Err(Closed);
            }
            let (arrived, predecessor) = self.queue();
            let (answer, answered) = oneshot::channel();
            let (route, closed, key, body) =
                (self.route.clone(), self.closed.clone(), Arc::from(key), Arc::new(body.clone()));
            tokio::spawn(async move {
                let exchanged = deliver(&route, &closed, predecessor, &key, &body).await;
                // Release the next message, if there is one.
                let _ = arrived.send(());
                let exchanged = deliver_response(&route.link, &closed, exchanged).await;
                // The leader may already have timed out.
                let _ = answer.send(exchanged);
            });
            let leader = self.route.transport.leader.clone();
            let answer = async move {
                let answer = answered.await.unwrap_or_else(|_ended| Err(Closed.into()))?;
                leader.until_resumed().await?;
                Ok(answer)
            };
            Ok(answer.boxed())
        }
        .boxed()
    }

    fn close(&self) {
        self.closed.cancel();
    }
}

impl Drop for OrderedConnection {
    fn drop(&mut self) {
        self.close();
    }
}

/// Delivers a response to the leader, unless the connection is closed first.
async fn deliver_response(
    link: &NodeLink,
    closed: &CancellationToken,
    exchanged: Result<Replicated, TransportError>,
) -> Result<Replicated, TransportError> {
    let answer = exchanged?;
    tokio::select! {
        biased;
        passed = link.until_responses_pass() => passed?,
        () = closed.cancelled() => return Err(Closed.into()),
    }
    Ok(answer)
}

/// Delivers one message to the follower, after all earlier messages.
async fn deliver(
    route: &Route,
    closed: &CancellationToken,
    predecessor: oneshot::Receiver<()>,
    key: &Arc<str>,
    body: &Arc<Replicate>,
) -> Result<Replicated, TransportError> {
    let passed = async {
        route.link.pass(&route.transport.clock).await?;
        // Continue whether the previous message was delivered or lost.
        let _ = predecessor.await;
        Ok::<_, Refused>(())
    };
    tokio::select! {
        biased;
        () = closed.cancelled() => return Err(Closed.into()),
        passed = passed => passed?,
    }
    // A leader failure discards its in-flight messages.
    if route.transport.leader.state().down {
        return Err(Refused.into());
    }
    // A message that has reached a paused node stays in its socket buffer, even if the leader times out.
    route.link.until_resumed().await?;
    route.transport.followers().replicate(route.follower, key, body).await
}
