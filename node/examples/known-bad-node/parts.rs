//! The parts from which altered leaders are built.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

use std::collections::HashMap;
use std::hash::Hash;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use labctl_network::clock::Clock;
use labctl_network::delay::{LinkDelays, Uniform};
use labnode::config::NodeConfig;
use labnode::transport::{Transport, TransportError};
use labnode::wire::{Replicate, Replicated};
use tokio::sync::Semaphore;

/// The configured delays, for a leader that applies them in its own way.
pub(crate) struct Delays {
    links: Vec<LinkDelays>,
    seed: Option<u64>,
}

impl Delays {
    /// Removes the delays from the leader's configuration.
    pub(crate) fn take(config: &mut NodeConfig) -> Self {
        let undelayed = vec![constant(0); config.links.len()];
        Self { links: std::mem::replace(&mut config.links, undelayed), seed: config.delay_seed }
    }

    pub(crate) fn draw(&self, version: u64, follower: usize) -> Duration {
        Duration::from_micros(self.links[follower].draw(self.seed, version, follower as u16).write_us.into())
    }

    pub(crate) fn of(&self, request: &Request) -> Duration {
        self.draw(request.version(), request.follower)
    }

    pub(crate) fn quantile(&self, p: f64) -> Duration {
        Duration::from_secs_f64(self.links[0].write.quantile_ms(p) / 1_000.0)
    }

    /// A delay between 0 and the maximum.
    pub(crate) fn up_to_maximum(&self, request: &Request) -> Duration {
        let (min, max) = (self.quantile(0.0), self.quantile(1.0));
        max.mul_f64(self.of(request).saturating_sub(min).div_duration_f64(max - min))
    }
}

/// Replaces the delay of each request.
pub(crate) fn delayed(
    config: &mut NodeConfig,
    clock: Clock,
    http: Arc<dyn Transport>,
    delay: impl Fn(&Delays, &Request) -> Duration + Send + Sync + 'static,
) -> Arc<dyn Transport> {
    let delays = Delays::take(config);
    Interceptor::wrap(http, move |request| {
        let delay = delay(&delays, &request);
        request.send_after(clock, delay).boxed()
    })
}

/// The requests of one `group` share `workers` workers, each of which waits for a delay and then sends the request.
/// As with an HTTP client's timeout, the wait for a worker does not count towards the replication timeout.
pub(crate) fn in_turns<K: Eq + Hash + Send + 'static>(
    config: &mut NodeConfig,
    clock: Clock,
    http: Arc<dyn Transport>,
    workers: usize,
    group: fn(&Request) -> K,
) -> Arc<dyn Transport> {
    let (delays, pools) = (Delays::take(config), PerKey::<K, Option<Arc<Semaphore>>>::default());
    let timeout = std::mem::replace(&mut config.replication_timeout, Duration::from_mins(1));
    Interceptor::wrap(http, move |request| {
        let pool =
            pools.with(group(&request), |pool| Arc::clone(pool.get_or_insert(Arc::new(Semaphore::new(workers)))));
        let delay = delays.of(&request);
        let response = async move {
            let _worker = pool.acquire().await;
            let response = clock.timeout(timeout, request.send_after(clock, delay)).await;
            response.unwrap_or_else(|_| Err(TransportError::NoAnswer("timeout".to_owned())))
        };
        response.boxed()
    })
}

pub(crate) fn constant(delay_us: u32) -> LinkDelays {
    LinkDelays { write: Uniform::from_us(delay_us, delay_us).unwrap().into(), ack: None }
}

/// A replication request to one follower.
pub(crate) struct Request {
    http: Arc<dyn Transport>,
    pub(crate) follower: usize,
    pub(crate) key: Arc<str>,
    pub(crate) body: Arc<Replicate>,
}

impl Request {
    pub(crate) async fn send(&self) -> Result<Replicated, TransportError> {
        self.http.replicate(self.follower, &self.key, &self.body).await
    }

    pub(crate) async fn send_after(self, clock: Clock, delay: Duration) -> Result<Replicated, TransportError> {
        clock.sleep(delay).await;
        self.send().await
    }

    pub(crate) fn version(&self) -> u64 {
        self.body.version.unwrap_or_default()
    }

    /// The response that the follower would send after applying the write.
    pub(crate) fn acknowledgement(&self) -> Replicated {
        Replicated { applied: true, version: self.body.version.unwrap_or_default(), started_us: None }
    }
}

/// A transport that delegates each request to a function.
pub(crate) struct Interceptor<F> {
    http: Arc<dyn Transport>,
    intercept: F,
}

impl<F> Interceptor<F>
where
    F: Fn(Request) -> BoxFuture<'static, Result<Replicated, TransportError>> + Send + Sync + 'static,
{
    pub(crate) fn wrap(http: Arc<dyn Transport>, intercept: F) -> Arc<dyn Transport> {
        Arc::new(Self { http, intercept })
    }
}

impl<F> Transport for Interceptor<F>
where
    F: Fn(Request) -> BoxFuture<'static, Result<Replicated, TransportError>> + Send + Sync + 'static,
{
    fn replicate<'a>(
        &'a self,
        follower: usize,
        key: &'a Arc<str>,
        body: &'a Arc<Replicate>,
    ) -> BoxFuture<'a, Result<Replicated, TransportError>> {
        let (http, key, body) = (Arc::clone(&self.http), Arc::clone(key), Arc::clone(body));
        (self.intercept)(Request { http, follower, key, body })
    }

    fn started_us(&self, follower: usize) -> BoxFuture<'_, Result<Option<u64>, TransportError>> {
        self.http.started_us(follower)
    }
}

/// A shared map whose values are created on first use.
pub(crate) struct PerKey<K, V>(Arc<Mutex<HashMap<K, V>>>);

impl<K, V> Default for PerKey<K, V> {
    fn default() -> Self {
        Self(Arc::default())
    }
}

impl<K, V> Clone for PerKey<K, V> {
    fn clone(&self) -> Self {
        Self(Arc::clone(&self.0))
    }
}

impl<K: Eq + Hash, V: Default> PerKey<K, V> {
    pub(crate) fn with<T>(&self, key: K, access: impl FnOnce(&mut V) -> T) -> T {
        access(self.0.lock().unwrap_or_else(PoisonError::into_inner).entry(key).or_default())
    }
}
