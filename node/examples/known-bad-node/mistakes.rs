//! Faulty leaders. Each has a mistake that occurs in published solutions, or that a naive test would miss.

use std::mem::replace;
use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt;
use labctl_network::clock::Clock;
use labnode::config::NodeConfig;
use labnode::program::AlterLeader;
use labnode::transport::{Transport, TransportError};
use labnode::wire::Replicated;
use tokio::sync::Notify;

use crate::parts::{Delays, Interceptor, PerKey, Request, constant, delayed, in_turns};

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
        alter: |config, clock, http| in_turns(config, clock, http, 1, Request::version),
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
            Delays::take(config);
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
    Mistake { name: "shares-acknowledgements", alter: shares_acknowledgements },
    Mistake { name: "versions-in-seconds", alter: versions_in_seconds },
    Mistake {
        name: "one-version-for-all-keys",
        alter: |_, _, http| discarding(http, |request| (None, request.version())),
    },
    Mistake {
        name: "counts-failures-of-f1",
        alter: |_, _, http| {
            Interceptor::wrap(http, |request| match request.follower {
                0 => count_errors(request).boxed(),
                _ => async move { request.send().await }.boxed(),
            })
        },
    },
    Mistake {
        name: "one-delay-a-write",
        alter: |config, clock, http| delayed(config, clock, http, |delays, request| delays.draw(request.version(), 0)),
    },
    Mistake {
        name: "ignores-the-minimum",
        alter: |config, clock, http| delayed(config, clock, http, Delays::up_to_maximum),
    },
    Mistake {
        name: "min-plus-random-max",
        alter: |config, clock, http| {
            delayed(config, clock, http, |delays, request| delays.quantile(0.0) + delays.up_to_maximum(request))
        },
    },
    Mistake {
        name: "one-worker-a-follower",
        alter: |config, clock, http| in_turns(config, clock, http, 1, |request| request.follower),
    },
    Mistake { name: "six-workers", alter: |config, clock, http| in_turns(config, clock, http, 6, |_| ()) },
    Mistake {
        name: "fails-every-fifth-write",
        alter: |_, _, http| {
            Interceptor::wrap(http, |request| match request.version() % 5 {
                1 => misread_response(request).boxed(),
                _ => async move { request.send().await }.boxed(),
            })
        },
    },
];

/// Counts a follower's acknowledgement for every write that is waiting for that follower.
fn shares_acknowledgements(config: &mut NodeConfig, clock: Clock, http: Arc<dyn Transport>) -> Arc<dyn Transport> {
    let (delays, signals) = (Delays::take(config), PerKey::<usize, Arc<Notify>>::default());
    Interceptor::wrap(http, move |request| {
        let signal = signals.with(request.follower, |signal| Arc::clone(signal));
        let (delay, acknowledgement) = (delays.of(&request), request.acknowledgement());
        let acknowledged = Arc::clone(&signal).notified_owned();
        tokio::spawn(async move { request.send_after(clock, delay).await.map(|_| signal.notify_waiters()) });
        acknowledged.map(move |()| Ok(acknowledgement)).boxed()
    })
}

fn versions_in_seconds(_: &mut NodeConfig, clock: Clock, http: Arc<dyn Transport>) -> Arc<dyn Transport> {
    discarding(http, move |request| (Some(Arc::clone(&request.key)), 1 + clock.now_us() / 1_000_000))
}

/// Each follower acknowledges every write, but stores it only if its version is the highest so far in its scope.
fn discarding(
    http: Arc<dyn Transport>,
    scope_and_version: impl Fn(&Request) -> (Option<Arc<str>>, u64) + Send + Sync + 'static,
) -> Arc<dyn Transport> {
    let highest = PerKey::<(usize, Option<Arc<str>>), u64>::default();
    Interceptor::wrap(http, move |request| {
        let (scope, version) = scope_and_version(&request);
        let previous = highest.with((request.follower, scope), |highest| replace(highest, version.max(*highest)));
        async move { if version > previous { request.send().await } else { Ok(request.acknowledgement()) } }.boxed()
    })
}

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
    let delays = Delays::take(config);
    Interceptor::wrap(http, move |request| {
        let (writes, version, delay) = (writes.clone(), request.version(), delays.of(&request));
        let response = async move {
            let _in_flight = writes.with(version, |(_, token)| Arc::clone(token));
            let is_pending =
                |earlier| writes.with(earlier, |(acks, token)| *acks < quorum && Arc::strong_count(token) > 1);
            while (0..version).any(is_pending) {
                clock.sleep(Duration::from_millis(5)).await;
            }
            request.send_after(clock, delay).await.inspect(|_| writes.with(version, |(acks, _)| *acks += 1))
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
