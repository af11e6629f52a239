//! How the leader reaches its followers in virtual time, through whatever is broken.

use std::sync::{Arc, Mutex, RwLock};

use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use labnode::clock::Clock;
use labnode::transport::{Answer, Closed, Connection, SerialConnection, Transport, TransportError};
use labnode::wire::{Replicate, Replicated};
use tokio::sync::oneshot;
use tokio_util::sync::CancellationToken;

use super::link_state::{NodeLink, Refused};
use labctl_core::model::ignore_poison;

/// What a leader sends, through whatever is broken.
#[derive(Clone)]
pub(super) struct BreakableTransport {
    /// How this leader is: one that was killed never sends again, though its tasks run on.
    pub(super) leader: NodeLink,
    /// How each follower is, and the link to it.
    pub(super) links: Vec<NodeLink>,
    /// Leads to the followers that there are now, whatever has become of them.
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

    /// Gets to a follower and back.
    async fn exchange<T: Send + 'static>(
        &self,
        follower: usize,
        exchange: impl FnOnce(Arc<dyn Transport>) -> BoxFuture<'static, Result<T, TransportError>> + Send + 'static,
    ) -> Result<T, TransportError> {
        self.leader.thawed().await?;
        let link = self.link(follower)?;
        // What is in flight is dropped with this future when the leader gives it up.
        link.pass(&self.clock).await?;
        // With the leader ends what it had under way, also what waits in a slow or cut link.
        if self.leader.state().down {
            return Err(Refused.into());
        }
        // What has got to the machine of a frozen node waits there, whatever the leader does.
        let (answer, answered) = oneshot::channel();
        let (link, followers) = (link.clone(), Arc::clone(&self.followers));
        tokio::spawn(async move {
            let exchanged = async {
                link.thawed().await?;
                let followers = Arc::clone(&*ignore_poison(followers.read()));
                let answer = exchange(followers).await;
                link.answers_pass().await?;
                answer
            };
            // Nobody may be waiting any more.
            let _ = answer.send(exchanged.await);
        });
        let answer = answered.await.map_err(|_| Refused)?;
        self.leader.thawed().await?;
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

/// Where a connection leads, and through what.
#[derive(Clone)]
struct Route {
    transport: Arc<BreakableTransport>,
    /// How the follower is, and the link to it.
    link: NodeLink,
    follower: usize,
}

/// A connection from the leader to one follower that keeps copies in order, whatever breaks.
struct OrderedConnection {
    route: Route,
    closed: CancellationToken,
    /// Ends when the copy that was sent last has arrived or is lost.
    last: Mutex<oneshot::Receiver<()>>,
}

impl OrderedConnection {
    fn open(transport: Arc<BreakableTransport>, link: NodeLink, follower: usize) -> Arc<dyn Connection> {
        // Nothing is ahead of the first copy.
        let (_, nothing) = oneshot::channel();
        let route = Route { transport, link, follower };
        Arc::new(Self { route, closed: CancellationToken::new(), last: Mutex::new(nothing) })
    }

    /// Lets a copy be the last in the queue; returns what ends the wait of the next one, and what
    /// this one waits for.
    fn queue(&self) -> (oneshot::Sender<()>, oneshot::Receiver<()>) {
        let (arrived, turn) = oneshot::channel();
        let mut last = ignore_poison(self.last.lock());
        (arrived, std::mem::replace(&mut last, turn))
    }
}

impl Connection for OrderedConnection {
    fn send<'a>(&'a self, key: &'a str, body: &'a Replicate) -> BoxFuture<'a, Result<Answer, Closed>> {
        async move {
            if let Err(refused) = self.route.transport.leader.thawed().await {
                return Ok(async move { Err(refused.into()) }.boxed());
            }
            if self.closed.is_cancelled() {
                return Err(Closed);
            }
            let (arrived, turn) = self.queue();
            let (answer, answered) = oneshot::channel();
            let (route, closed, key, body) =
                (self.route.clone(), self.closed.clone(), Arc::from(key), Arc::new(body.clone()));
            tokio::spawn(async move {
                let exchanged = carry(&route, &closed, turn, &key, &body).await;
                // The next copy goes on, if there is one.
                let _ = arrived.send(());
                let exchanged = answered_over(&route.link, &closed, exchanged).await;
                // The leader may have given this one up.
                let _ = answer.send(exchanged);
            });
            let leader = self.route.transport.leader.clone();
            let answer = async move {
                let answer = answered.await.unwrap_or_else(|_ended| Err(Closed.into()))?;
                leader.thawed().await?;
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

/// Gets an answer back to the leader, unless the leader closes the connection before.
async fn answered_over(
    link: &NodeLink,
    closed: &CancellationToken,
    exchanged: Result<Replicated, TransportError>,
) -> Result<Replicated, TransportError> {
    let answer = exchanged?;
    tokio::select! {
        biased;
        passed = link.answers_pass() => passed?,
        () = closed.cancelled() => return Err(Closed.into()),
    }
    Ok(answer)
}

/// Gets one copy to its follower, after those ahead of it.
async fn carry(
    route: &Route,
    closed: &CancellationToken,
    turn: oneshot::Receiver<()>,
    key: &Arc<str>,
    body: &Arc<Replicate>,
) -> Result<Replicated, TransportError> {
    let passed = async {
        route.link.pass(&route.transport.clock).await?;
        // Whether the one ahead arrived or is lost: it is no longer ahead.
        let _ = turn.await;
        Ok::<_, Refused>(())
    };
    tokio::select! {
        biased;
        () = closed.cancelled() => return Err(Closed.into()),
        passed = passed => passed?,
    }
    // With the leader ends what it had under way.
    if route.transport.leader.state().down {
        return Err(Refused.into());
    }
    // What has got to the machine of a frozen node waits there, whatever the leader does.
    route.link.thawed().await?;
    route.transport.followers().replicate(route.follower, key, body).await
}
