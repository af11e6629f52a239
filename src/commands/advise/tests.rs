//! Holds advice against virtual time, over random networks.
#![expect(clippy::unwrap_used, reason = "a test may panic")]

use std::collections::BTreeMap;
use std::thread::{self, available_parallelism};

use rand::RngExt as _;
use rand::rngs::ChaCha8Rng;
use serde_json::json;
use tokio_util::sync::CancellationToken;

use crate::config::{AfterLeaderDeath, Expect, Experiment, ExperimentName, FollowerNetwork, Survive};
use crate::metrics::{AskedNetwork, FailoverFigures, Latency, QuorumChoice};
use crate::model::{LinkOrder, NodeId, Quorum, Zones, named_stream};
use crate::sim::simulate;

/// Runs without a fault for each piece of advice. It is refuted if the 99th percentile of each is a tenth above the limit.
const ROUNDS: u64 = 4;

/// Networks that were tried.
#[derive(Debug, Default)]
struct Tried {
    advised: u32,
    without_advice: u32,
    refuted: Vec<String>,
}

/// A random network with random limits, and how many nodes may die: the leader and those nearest to it, in half of the networks as
/// one zone.
fn network(rng: &mut ChaCha8Rng, most_followers: u32) -> (Experiment, u32) {
    let followers: u32 = rng.random_range(1..=most_followers);
    let dead = rng.random_range(1..=followers.div_ceil(2));
    let mut experiment = Experiment { followers: i64::from(followers).try_into().unwrap(), ..Experiment::default() };
    experiment.workload.writes = 300.try_into().unwrap();
    experiment.network.link = Some(LinkOrder::Ordered);
    for index in 0..followers {
        let (median, sigma): (f64, f64) = (rng.random_range(1.0..100.0), rng.random_range(0.01..0.4));
        let delay = Some(format!("lognormal({median:.2},{sigma:.2})").parse().unwrap());
        experiment
            .network
            .follower
            .insert(NodeId::Follower(index), FollowerNetwork { delay, ..FollowerNetwork::default() });
    }
    let survive = if rng.random_bool(0.5) {
        let beside = nearest(&experiment).into_iter().take(dead as usize - 1);
        let east: Vec<NodeId> = std::iter::once(NodeId::Leader).chain(beside).collect();
        let west = NodeId::all(experiment.followers).filter(|node| !east.contains(node)).collect();
        let zones = BTreeMap::from([("east".to_owned(), east), ("west".to_owned(), west)]);
        experiment.network.zones = Zones::new(zones, experiment.followers).unwrap();
        Survive::Zone
    } else {
        Survive::Nodes(dead)
    };
    let limit_ms: f64 = rng.random_range(5.0..200.0);
    experiment.expect = Expect {
        p99_ms: Some(limit_ms.try_into().unwrap()),
        survive: Some(survive),
        writes_may_pause: rng.random_bool(0.5),
        ..Expect::default()
    };
    (experiment, dead)
}

/// The followers by how soon a write reaches them: those that die first are the worst for what was acknowledged.
fn nearest(experiment: &Experiment) -> Vec<NodeId> {
    let links = experiment.network.links(experiment.followers.get());
    let mut nodes: Vec<(f64, NodeId)> = links
        .iter()
        .zip(NodeId::followers(experiment.followers))
        .map(|(link, node)| (link.write.quantile_ms(0.5), node))
        .collect();
    nodes.sort_by(|a, b| a.0.total_cmp(&b.0));
    nodes.into_iter().map(|(_, node)| node).collect()
}

fn try_networks(seeds: impl Iterator<Item = u64>, most_followers: u32) -> Tried {
    let (name, cancel): (ExperimentName, _) = ("trial".parse().unwrap(), CancellationToken::new());
    let mut tried = Tried::default();
    for seed in seeds {
        let mut rng: ChaCha8Rng = named_stream(seed, "test: advice");
        let (experiment, dead) = network(&mut rng, most_followers);
        let quorums: Vec<u32> = (1..=experiment.followers.get()).collect();
        let asked = AskedNetwork {
            experiment: experiment.clone(),
            no_median: None,
            no_p99: None,
            longest_ms: f64::INFINITY,
            waits_for_all: false,
            keeps_order: true,
        };
        let Some(QuorumChoice::Passing { least, .. }) = asked.advise(&quorums).1.choice() else {
            tried.without_advice += 1;
            continue;
        };
        tried.advised += 1;
        let quorum = Quorum::try_from(i64::from(least)).unwrap();
        let limit_ms = experiment.expect.p99_ms.unwrap().get();
        let is_above = |round: u64| {
            let run = simulate(&name, &Experiment { seed: round, ..experiment.clone() }, quorum, &cancel).unwrap();
            Latency::of(&run).p99.unwrap().value_ms > 1.1 * limit_ms
        };
        if (0..ROUNDS).all(is_above) {
            tried.refuted.push(format!("network {seed}: W = {least} takes longer than {limit_ms:.1} ms"));
        }
        let fault = |node: NodeId| serde_json::from_value(json!({ "at": 150, "node": node, "kind": "kill" })).unwrap();
        let killed = std::iter::once(NodeId::Leader).chain(nearest(&experiment).into_iter().take(dead as usize - 1));
        let after_leader_death = AfterLeaderDeath::Promote;
        let broken = Experiment { faults: killed.map(fault).collect(), after_leader_death, ..experiment };
        let run = simulate(&name, &broken, quorum, &cancel).unwrap();
        let lost = FailoverFigures::of(&run).and_then(|figures| figures.lost).map(|lost| lost.upper);
        if lost != Some(0) {
            tried.refuted.push(format!("network {seed}: W = {least} lost {lost:?} with {dead} nodes"));
        }
    }
    tried
}

#[test]
fn advice_holds_in_virtual_time() {
    let tried = try_networks(0..8, 3);
    assert!(tried.advised > 1 && tried.refuted.is_empty(), "{tried:?}");
}

#[test]
#[ignore = "takes minutes: scripts/acceptance/advise runs it"]
fn advice_holds_over_a_thousand_networks() {
    let threads = available_parallelism().unwrap().get();
    let (mut advised, mut without, mut refuted) = (0, 0, Vec::new());
    for hundred in (0..1_000).step_by(100) {
        let tried: Vec<Tried> = thread::scope(|scope| {
            let seeds = |first: usize| (hundred + first as u64..hundred + 100).step_by(threads);
            let parts: Vec<_> = (0..threads).map(|first| scope.spawn(move || try_networks(seeds(first), 7))).collect();
            parts.into_iter().map(|part| part.join().unwrap()).collect()
        });
        for part in tried {
            advised += part.advised;
            without += part.without_advice;
            refuted.extend(part.refuted);
        }
        println!("{advised} networks with advice, {without} without, {} refuted", refuted.len());
    }
    assert!(refuted.is_empty(), "{refuted:#?}");
}
