//! Correct leaders that work differently from labnode.

use std::sync::Arc;
use std::time::Duration;

use labctl_network::clock::Clock;
use labnode::config::NodeConfig;
use labnode::program::AlterLeader;
use labnode::transport::Transport;

use crate::parts::{PerKey, delayed, in_turns};

pub(crate) const DESIGNS: [(&str, AlterLeader); 4] = [
    ("batches", batches),
    ("ordered queues", ordered_queues),
    ("a lock per key", |config, clock, http| {
        in_turns(config, clock, http, 1, |request| (Arc::clone(&request.key), request.follower))
    }),
    ("slow processing", |config, clock, http| {
        delayed(config, clock, http, |delays, request| delays.of(request) + Duration::from_millis(250))
    }),
];

/// Each follower has one batch in flight. The writes that arrive meanwhile form the next batch.
fn batches(config: &mut NodeConfig, clock: Clock, http: Arc<dyn Transport>) -> Arc<dyn Transport> {
    let latest = PerKey::<usize, (Duration, Duration)>::default();
    delayed(config, clock, http, move |delays, request| {
        let now = Duration::from_micros(clock.now_us());
        latest.with(request.follower, |(start, end)| {
            if now >= *start {
                *start = now.max(*end);
                *end = *start + delays.of(request);
            }
            *end - now
        })
    })
}

/// A request waits for its own delay and for the previous request to the same follower.
fn ordered_queues(config: &mut NodeConfig, clock: Clock, http: Arc<dyn Transport>) -> Arc<dyn Transport> {
    let departures = PerKey::<usize, Duration>::default();
    delayed(config, clock, http, move |delays, request| {
        let now = Duration::from_micros(clock.now_us());
        departures.with(request.follower, |departure| {
            *departure = (now + delays.of(request)).max(*departure);
            *departure - now
        })
    })
}
