use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use proptest::prelude::*;

use self::network::{LossyNetwork, Reached};
use super::catch_up::{MAX_ATTEMPTS, POLL_INTERVAL};
use super::{Leader, Write};
use crate::config::NodeConfig;
use crate::store::Entry;
use crate::transport::Transport;
use crate::wire::Outcome;
use labctl_network::clock::Clock;

mod network;

const FOLLOWERS: usize = 3;
const TIMEOUT_MS: u64 = 100;

fn config(role: &str, link: &str, order: &str, catch_up: &str) -> NodeConfig {
    NodeConfig::from_vars(|name| {
        let value = match name {
            "ROLE" => role,
            "REPLICATION_LINK" => link,
            "REPLICATION_ORDER" => order,
            "REPLICATION_CATCH_UP" => catch_up,
            "FOLLOWERS" => "http://f1,http://f2,http://f3",
            "WRITE_QUORUM" => "0",
            "MAX_DELAY_MS" => "20",
            "DELAY_SEED" => "1",
            "REPLICATION_TIMEOUT_S" => "0.1",
            _ => return None,
        };
        Some(value.to_owned())
    })
    .unwrap()
}

struct Cluster {
    network: Arc<LossyNetwork>,
    leader: Arc<Leader>,
}

impl Cluster {
    fn new(order: &str, catch_up: &str, seed: u64) -> Self {
        Self::with_link("independent", order, catch_up, seed)
    }

    fn with_link(link: &str, order: &str, catch_up: &str, seed: u64) -> Self {
        let clock = Clock::at_zero();
        let network = LossyNetwork::new(order, clock, seed);
        let transport: Arc<dyn Transport> = Arc::clone(&network) as Arc<dyn Transport>;
        let leader = Arc::new(Leader::new(config("leader", link, order, catch_up), clock, transport));
        Self { network, leader }
    }

    async fn write(&self, key: u8) {
        let write = Write { key: format!("k{key}"), value: format!("at {}", self.leader.clock.now_us()), id: None };
        self.leader.put(write, self.leader.clock.now_us()).await.unwrap();
    }

    async fn sleep_ms(&self, ms: u64) {
        self.leader.clock.sleep(Duration::from_millis(ms)).await;
    }

    /// Waits until nothing is in flight and returns the elapsed milliseconds.
    async fn settle(&self) -> u64 {
        let start_us = self.leader.clock.now_us();
        while self.leader.in_flight() > 0 {
            self.sleep_ms(1).await;
        }
        (self.leader.clock.now_us() - start_us) / 1_000
    }

    /// Returns the keys on which a follower differs from the leader, with the follower's version of each.
    fn divergent_keys(&self, follower: usize) -> BTreeMap<Arc<str>, Option<u64>> {
        let follower = self.network.alive(follower).unwrap();
        let stored = |key: &str| follower.store.get(key);
        let all = self.leader.store.snapshot().into_iter();
        let differing = all.filter(|entry| stored(&entry.key).as_ref() != Some(entry));
        differing.map(|entry| (Arc::clone(&entry.key), stored(&entry.key).map(|stored| stored.version))).collect()
    }
}

/// An upper bound on the time for replication to drain when followers fail permanently.
const BOUND_MS: u64 = (1 + MAX_ATTEMPTS as u64) * TIMEOUT_MS + MAX_ATTEMPTS as u64 * 220;

#[tokio::test(start_paused = true)]
async fn a_restarted_follower_recovers_only_with_catch_up_enabled() {
    for (catch_up, expected) in [("snapshot", 0), ("off", 2)] {
        let cluster = Cluster::new("version", catch_up, 1);
        for key in [0, 1, 2] {
            cluster.write(key).await;
        }
        cluster.settle().await;
        cluster.network.kill(1);
        cluster.write(0).await;
        cluster.settle().await;
        cluster.network.restart(1);
        cluster.write(1).await;
        cluster.settle().await;
        assert_eq!(cluster.divergent_keys(1).len(), expected, "{catch_up}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_restart_is_detected_without_further_writes() {
    let cluster = Cluster::new("arrival", "snapshot", 2);
    cluster.write(0).await;
    cluster.settle().await;
    cluster.network.restart(0);
    assert_eq!(cluster.divergent_keys(0).len(), 1);
    cluster.sleep_ms(2 * u64::try_from(POLL_INTERVAL.as_millis()).unwrap()).await;
    cluster.settle().await;
    assert!(cluster.divergent_keys(0).is_empty());
}

#[tokio::test(start_paused = true)]
async fn the_wait_for_a_dead_follower_is_bounded() {
    let cluster = Cluster::new("arrival", "snapshot", 3);
    cluster.network.kill(2);
    cluster.write(0).await;
    let elapsed_ms = cluster.settle().await;
    assert!((1..=BOUND_MS).contains(&elapsed_ms), "{elapsed_ms}");
    // The bound also applies to a follower that hangs, and further lost writes do not restart the wait.
    cluster.network.set_loss(1.0);
    cluster.write(1).await;
    assert!(cluster.settle().await <= BOUND_MS);
    cluster.write(1).await;
    assert!(cluster.settle().await <= TIMEOUT_MS + 1);
    cluster.network.set_loss(0.0);
    cluster.network.restart(2);
    cluster.sleep_ms(2_000).await;
    assert_eq!(cluster.leader.in_flight(), 0);
    assert!((0..FOLLOWERS).all(|follower| cluster.divergent_keys(follower).is_empty()));
}

#[tokio::test(start_paused = true)]
async fn a_lagging_follower_is_always_unreachable_or_in_flight() {
    let cluster = Cluster::new("version", "snapshot", 6);
    cluster.network.kill(2);
    for key in 0..5 {
        cluster.write(key).await;
    }
    cluster.settle().await;
    assert_eq!(cluster.leader.unreachable(), ["http://f3"]);
    cluster.network.restart(2);
    let mut max_in_flight = 0;
    for _ in 0..2_000 {
        let (in_flight, unreachable) = (cluster.leader.in_flight(), cluster.leader.unreachable());
        assert!(in_flight > 0 || !unreachable.is_empty() || cluster.divergent_keys(2).is_empty());
        max_in_flight = max_in_flight.max(in_flight);
        cluster.sleep_ms(1).await;
    }
    // The follower counts as reachable only after the first of the five entries arrives.
    assert_eq!((max_in_flight, cluster.leader.in_flight()), (4, 0));
    assert!(cluster.leader.unreachable().is_empty() && cluster.divergent_keys(2).is_empty());
}

#[tokio::test(start_paused = true)]
async fn catch_up_sends_only_missed_writes_and_acknowledges_none() {
    let cluster = Cluster::new("arrival", "snapshot", 4);
    for key in 0..10 {
        cluster.write(key).await;
    }
    cluster.settle().await;
    cluster.network.set_loss(1.0);
    cluster.write(3).await;
    cluster.sleep_ms(TIMEOUT_MS + 1).await;
    cluster.network.set_loss(0.0);
    cluster.sleep_ms(2_000).await;
    assert!((0..FOLLOWERS).all(|follower| cluster.divergent_keys(follower).is_empty()));
    let (_, arrivals) = cluster.network.alive(0).unwrap().records(0, u64::MAX, 100);
    let caught_up: Vec<_> = arrivals.iter().filter(|arrival| arrival.catch_up).collect();
    assert_eq!(caught_up.iter().map(|arrival| (arrival.version, arrival.applied)).collect::<Vec<_>>(), [(11, true)]);
    let (_, records) = cluster.leader.records(30, u64::MAX, 100);
    assert!(records.iter().all(|record| record.outcome == Outcome::Timeout));
    assert_eq!(records.len(), FOLLOWERS);
}

#[tokio::test(start_paused = true)]
async fn the_tasks_end_with_their_leader() {
    for link in ["independent", "ordered"] {
        let Cluster { network, leader } = Cluster::with_link(link, "arrival", "snapshot", 5);
        let cluster = Cluster { network, leader };
        cluster.write(0).await;
        cluster.settle().await;
        let weak_leader = Arc::downgrade(&cluster.leader);
        let clock = cluster.leader.clock;
        drop(cluster.leader);
        clock.sleep(2 * POLL_INTERVAL).await;
        assert_eq!(weak_leader.strong_count(), 0);
        // The leader's tasks have released the network, so only the test's reference remains.
        assert_eq!(Arc::strong_count(&cluster.network), 1, "{link}");
    }
}

fn link(is_ordered: bool) -> &'static str {
    if is_ordered { "ordered" } else { "independent" }
}

#[derive(Debug, Clone)]
enum Event {
    Write(u8),
    Kill(usize),
    Restart(usize),
    Loss(f64),
}

fn history() -> impl Strategy<Value = Vec<(u64, Event)>> {
    let event = prop_oneof![
        8 => (0_u8..5).prop_map(Event::Write),
        1 => (0..FOLLOWERS).prop_map(Event::Kill),
        2 => (0..FOLLOWERS).prop_map(Event::Restart),
        1 => (0.0..0.6).prop_map(Event::Loss),
    ];
    prop::collection::vec((0_u64..60, event), 0..80)
}

impl Cluster {
    async fn play(&self, history: &[(u64, Event)]) {
        for (pause_ms, event) in history {
            self.sleep_ms(*pause_ms).await;
            match *event {
                Event::Write(key) => self.write(key).await,
                Event::Kill(follower) => self.network.kill(follower),
                Event::Restart(follower) => self.network.restart(follower),
                Event::Loss(probability) => self.network.set_loss(probability),
            }
        }
    }

    /// Returns the expected version and value of each key, given the follower's deliveries since its last restart.
    fn model(&self, follower: usize, in_version_order: bool) -> BTreeMap<String, (u64, String)> {
        let mut stored = BTreeMap::new();
        for reached in &self.network.reached.lock().unwrap()[follower] {
            match reached {
                Reached::Restart => stored.clear(),
                Reached::Write { key, value, version } => {
                    let keeps = stored.get(key).is_some_and(|(own, _)| in_version_order && own >= version);
                    if !keeps {
                        stored.insert(key.clone(), (*version, value.clone()));
                    }
                }
            }
        }
        stored
    }

    /// Whether the follower applied the key's latest version and then overwrote it with a delayed older write.
    fn was_reordered(&self, follower: usize, key: &str) -> bool {
        let newest = self.leader.store.get(key).unwrap().version;
        let (_, arrivals) = self.network.alive(follower).unwrap().records(0, u64::MAX, usize::MAX);
        let mut applied_writes = arrivals.iter().filter(|arrival| arrival.key == key && arrival.applied);
        let had_newest = applied_writes.any(|arrival| arrival.version == newest);
        had_newest && applied_writes.next().is_some_and(|late| !late.catch_up)
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(256))]

    /// After any sequence of writes and failures, every live follower converges once replication drains. The only
    /// exception is a value overwritten by a delayed older write in arrival order.
    #[test]
    fn live_followers_converge_after_any_history(
        history in history(), is_ordered: bool, in_version_order: bool, seed: u64, stays_down in 0..=FOLLOWERS,
    ) {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().start_paused(true).build().unwrap();
        runtime.block_on(async {
            let order = if in_version_order { "version" } else { "arrival" };
            let cluster = Cluster::with_link(link(is_ordered), order, "snapshot", seed);
            cluster.play(&history).await;
            cluster.network.set_loss(0.0);
            for follower in 0..FOLLOWERS {
                if follower == stays_down {
                    cluster.network.kill(follower);
                } else if cluster.network.alive(follower).is_none() {
                    cluster.network.restart(follower);
                }
            }
            // Allow time for the leader to detect which followers have recovered.
            cluster.sleep_ms(BOUND_MS + 1_000).await;
            assert_eq!(cluster.leader.in_flight(), 0);
            for follower in (0..FOLLOWERS).filter(|follower| *follower != stays_down) {
                for (key, stored) in cluster.divergent_keys(follower) {
                    assert!(!in_version_order && stored.is_some(), "f{} holds {stored:?} of {key}", follower + 1);
                    assert!(cluster.was_reordered(follower, &key), "f{} holds {stored:?} of {key}", follower + 1);
                }
            }
        });
    }
    /// Without catch-up, a follower stores the last write that it received for each key since it started, or the newest
    /// in version order. Every acknowledged write must have reached its follower.
    #[test]
    fn without_catch_up_a_follower_stores_only_delivered_writes(
        history in history(), is_ordered: bool, in_version_order: bool, seed: u64,
    ) {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().start_paused(true).build().unwrap();
        runtime.block_on(async {
            let order = if in_version_order { "version" } else { "arrival" };
            let cluster = Cluster::with_link(link(is_ordered), order, "off", seed);
            cluster.play(&history).await;
            cluster.settle().await;
            for follower in (0..FOLLOWERS).filter_map(|index| Some((index, cluster.network.alive(index)?))) {
                let (index, alive) = follower;
                let entry = |entry: Entry| (entry.key.to_string(), (entry.version, entry.value.to_string()));
                let stored: BTreeMap<_, _> = alive.store.snapshot().into_iter().map(entry).collect();
                assert_eq!(stored, cluster.model(index, in_version_order), "f{}", index + 1);
            }
            let (_, records) = cluster.leader.records(0, u64::MAX, usize::MAX);
            let reached = cluster.network.reached.lock().unwrap();
            for record in records.iter().filter(|record| record.outcome == Outcome::Acked) {
                let arrived = |reached: &Reached| matches!(reached, Reached::Write { version, .. } if *version == record.version);
                assert!(reached[record.follower as usize].iter().any(arrived), "{record:?}");
            }
        });
    }
}
