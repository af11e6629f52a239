//! Faulty leaders. Each has a mistake that occurs in published solutions, or that a naive test would miss.

#![expect(clippy::unwrap_used, reason = "a test may panic")]

use std::collections::HashMap;
use std::hash::Hash;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use labctl_network::clock::Clock;
use labctl_network::delay::{LinkDelays, Uniform};
use labnode::config::NodeConfig;
use labnode::program::AlterLeader;
use labnode::transport::{Transport, TransportError};
use labnode::wire::{Replicate, Replicated};

/// A modification of the leader. The environment variable `MISTAKE` selects it by name.
pub(crate) struct Mistake {
    pub(crate) name: &'static str,
    pub(crate) alter: AlterLeader,
}

pub(crate) const MISTAKES: &[Mistake] = &[
    Mistake { name: "waits-for-all", alter: |config, _, http| waiting(config, http, u32::max) },
    Mistake { name: "waits-for-none", alter: |config, _, http| waiting(config, http, |_, _| 0) },
    Mistake { name: "counts-itself", alter: |config, _, http| waiting(config, http, |quorum, _| quorum - 1) },
    Mistake { name: "counts-twice", alter: |config, _, http| waiting(config, http, |quorum, _| quorum.div_ceil(2)) },
    Mistake { name: "caps-w", alter: |config, _, http| waiting(config, http, u32::min) },
    Mistake {
        name: "counts-failures",
        alter: |_, _, http| Interceptor::wrap(http, |request| count_errors(request).boxed()),
    },
    Mistake {
        name: "loses-answers",
        alter: |_, _, http| Interceptor::wrap(http, |request| misread_response(request).boxed()),
    },
    Mistake { name: "forgets-f2", alter: |_, _, http| Interceptor::wrap(http, |request| skip_f2(request).boxed()) },
    Mistake { name: "cancels-at-quorum", alter: |config, _, http| cancelling(config, http) },
    Mistake {
        name: "one-after-the-other",
        alter: |config, clock, http| {
            let (links, seed) = (take_delays(config), config.delay_seed);
            let turns = PerKey::<Option<u64>, Arc<tokio::sync::Mutex<()>>>::default();
            Interceptor::wrap(http, move |request| {
                let delays = links[request.follower].draw(
                    seed,
                    request.body.version.unwrap_or_default(),
                    request.follower as u16,
                );
                let turn = turns.with(request.body.version, |turn| Arc::clone(turn));
                let response = async move {
                    let _guard = turn.lock().await;
                    clock.sleep(Duration::from_micros(delays.write_us.into())).await;
                    request.send().await
                };
                response.boxed()
            })
        },
    },
    Mistake { name: "one-write-at-a-time", alter: one_write_at_a_time },
    Mistake {
        name: "one-delay-a-follower",
        alter: |config, _, http| {
            for (index, link) in (1..).zip(&mut config.links) {
                *link = constant(if index == 2 { 20_000 } else { 150_000 });
            }
            http
        },
    },
    Mistake {
        name: "no-delay",
        alter: |config, _, http| {
            take_delays(config);
            http
        },
    },
    Mistake {
        name: "cancels-and-counts-itself",
        alter: |config, _, http| {
            let http = waiting(config, http, |quorum, _| quorum - 1);
            cancelling(config, http)
        },
    },
    Mistake { name: "one-or-all", alter: |config, _, http| waiting(config, http, |w, n| if w < n { 1 } else { w }) },
    Mistake { name: "one-too-few-at-w1", alter: off_by::<-1, 1> },
    Mistake { name: "one-too-few-at-w2", alter: off_by::<-1, 2> },
    Mistake { name: "one-too-few-at-w3", alter: off_by::<-1, 3> },
    Mistake { name: "one-too-few-at-w4", alter: off_by::<-1, 4> },
    Mistake { name: "one-too-few-at-w5", alter: off_by::<-1, 5> },
    Mistake { name: "one-too-many-at-w1", alter: off_by::<1, 1> },
    Mistake { name: "one-too-many-at-w2", alter: off_by::<1, 2> },
    Mistake { name: "one-too-many-at-w3", alter: off_by::<1, 3> },
    Mistake { name: "one-too-many-at-w4", alter: off_by::<1, 4> },
    Mistake { name: "one-too-many-at-w5", alter: off_by::<1, 5> },
];

/// Miscounts the quorum by `ERROR` at one value of W, and is correct at all others.
fn off_by<const ERROR: i32, const W: u32>(
    config: &mut NodeConfig,
    _: Clock,
    http: Arc<dyn Transport>,
) -> Arc<dyn Transport> {
    waiting(config, http, |quorum, _| if quorum == W { W.saturating_add_signed(ERROR) } else { quorum })
}

/// Replicates a write only after all earlier writes have reached their quorum or ended, like a leader with a global lock.
fn one_write_at_a_time(config: &mut NodeConfig, clock: Clock, http: Arc<dyn Transport>) -> Arc<dyn Transport> {
    // Per write: the acknowledgements so far, and a token that each request in flight holds.
    let (quorum, writes) = (config.write_quorum, PerKey::<u64, (u32, Arc<()>)>::default());
    Interceptor::wrap(http, move |request| {
        let (writes, version) = (writes.clone(), request.body.version.unwrap_or_default());
        let response = async move {
            let _in_flight = writes.with(version, |(_, token)| Arc::clone(token));
            let is_pending =
                |earlier| writes.with(earlier, |(acks, token)| *acks < quorum && Arc::strong_count(token) > 1);
            while (0..version).any(is_pending) {
                clock.sleep(Duration::from_millis(5)).await;
            }
            request.send().await.inspect(|_| writes.with(version, |(acks, _)| *acks += 1))
        };
        response.boxed()
    })
}

/// Waits for the number of followers that `needed` returns for W and N.
fn waiting(config: &mut NodeConfig, http: Arc<dyn Transport>, needed: fn(u32, u32) -> u32) -> Arc<dyn Transport> {
    config.write_quorum = needed(config.write_quorum, config.followers.len() as u32);
    http
}

/// Stops replicating a write once W followers have acknowledged it.
fn cancelling(config: &NodeConfig, http: Arc<dyn Transport>) -> Arc<dyn Transport> {
    let (quorum, acks) = (config.write_quorum, PerKey::<Option<u64>, u32>::default());
    Interceptor::wrap(http, move |request| {
        let acks = acks.clone();
        let response = async move {
            if acks.with(request.body.version, |acks| *acks >= quorum) {
                return Err(TransportError::NoAnswer("cancelled".to_owned()));
            }
            let response = request.send().await?;
            acks.with(request.body.version, |acks| *acks += 1);
            Ok(response)
        };
        response.boxed()
    })
}

/// Counts errors as acknowledgements.
async fn count_errors(request: Request) -> Result<Replicated, TransportError> {
    Ok(request.send().await.unwrap_or_else(|_| request.acknowledgement()))
}

/// Treats every response as an error, although the follower has applied the write.
async fn misread_response(request: Request) -> Result<Replicated, TransportError> {
    request.send().await?;
    Err(TransportError::BadAnswer("no JSON".to_owned()))
}

/// Sends nothing to the second follower, and counts it as if it had acknowledged.
async fn skip_f2(request: Request) -> Result<Replicated, TransportError> {
    if request.follower == 1 { Ok(request.acknowledgement()) } else { request.send().await }
}

fn constant(delay_us: u32) -> LinkDelays {
    LinkDelays { write: Uniform::from_us(delay_us, delay_us).unwrap().into(), ack: None }
}

/// Removes the leader's delays, and returns them.
fn take_delays(config: &mut NodeConfig) -> Vec<LinkDelays> {
    let undelayed = vec![constant(0); config.links.len()];
    std::mem::replace(&mut config.links, undelayed)
}

/// A replication request to one follower.
struct Request {
    http: Arc<dyn Transport>,
    follower: usize,
    key: Arc<str>,
    body: Arc<Replicate>,
}

impl Request {
    async fn send(&self) -> Result<Replicated, TransportError> {
        self.http.replicate(self.follower, &self.key, &self.body).await
    }

    /// The response that the follower would send after applying the write.
    fn acknowledgement(&self) -> Replicated {
        Replicated { applied: true, version: self.body.version.unwrap_or_default(), started_us: None }
    }
}

/// A transport that delegates each request to a function.
struct Interceptor<F> {
    http: Arc<dyn Transport>,
    intercept: F,
}

impl<F> Interceptor<F>
where
    F: Fn(Request) -> BoxFuture<'static, Result<Replicated, TransportError>> + Send + Sync + 'static,
{
    fn wrap(http: Arc<dyn Transport>, intercept: F) -> Arc<dyn Transport> {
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
struct PerKey<K, V>(Arc<Mutex<HashMap<K, V>>>);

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
    fn with<T>(&self, key: K, access: impl FnOnce(&mut V) -> T) -> T {
        access(self.0.lock().unwrap_or_else(PoisonError::into_inner).entry(key).or_default())
    }
}
