//! Checks advice for random networks against simulated runs.

use std::collections::BTreeMap;
use std::thread::{self, available_parallelism};

use labctl_advice::advise;
use labctl_advice::sources::from_experiment;
use labctl_core::config::{AfterLeaderDeath, Expect, Experiment, ExperimentName, FollowerNetwork, Survive};
use labctl_core::model::{LinkOrder, NodeId, Quorum, Zones, named_stream};
use labctl_metrics::{FailoverFigures, Latency};
use labctl_run::sim::simulate;
use rand::RngExt as _;
use rand::rngs::ChaCha8Rng;
use serde_json::json;
use tokio_util::sync::CancellationToken;

/// Fault-free runs per network. The advice is refuted if the p99 of every run exceeds the limit by 10%.
const ROUNDS: u64 = 4;

#[derive(Debug, Default)]
struct Tally {
    advised: u32,
    refuted: Vec<String>,
}

/// Returns a random network with random limits, and the number of nodes that fail. These are the leader and its nearest
/// followers, which form one zone in half of the networks.
fn network(rng: &mut ChaCha8Rng, max_followers: u32) -> (Experiment, u32) {
    let followers: u32 = rng.random_range(1..=max_followers);
    let failures = rng.random_range(1..=followers.div_ceil(2));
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
        let beside = nearest(&experiment).into_iter().take(failures as usize - 1);
        let east: Vec<NodeId> = std::iter::once(NodeId::Leader).chain(beside).collect();
        let west = NodeId::all(experiment.followers).filter(|node| !east.contains(node)).collect();
        let zones = BTreeMap::from([("east".to_owned(), east), ("west".to_owned(), west)]);
        experiment.network.zones = Zones::new(zones, experiment.followers).unwrap();
        Survive::Zone
    } else {
        Survive::Nodes(failures)
    };
    let limit_ms: f64 = rng.random_range(5.0..200.0);
    experiment.expect = Expect {
        p99_ms: Some(limit_ms.try_into().unwrap()),
        survive: Some(survive),
        writes_may_pause: rng.random_bool(0.5),
        ..Expect::default()
    };
    (experiment, failures)
}

/// The followers, nearest first. Losing the nearest is the worst case, because they supply most acknowledgements.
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

fn try_networks(seeds: impl Iterator<Item = u64>, max_followers: u32) -> Tally {
    let (name, cancel): (ExperimentName, _) = ("trial".parse().unwrap(), CancellationToken::new());
    let mut tally = Tally::default();
    for seed in seeds {
        let mut rng: ChaCha8Rng = named_stream(seed, "test: advice");
        let (experiment, failures) = network(&mut rng, max_followers);
        let Some(recommended) = advise(&from_experiment(&experiment)).unwrap().quorum else {
            continue;
        };
        tally.advised += 1;
        let quorum = Quorum::try_from(i64::from(recommended)).unwrap();
        let limit_ms = experiment.expect.p99_ms.unwrap().get();
        let is_above = |round: u64| {
            let run = simulate(&name, &Experiment { seed: round, ..experiment.clone() }, quorum, &cancel).unwrap();
            Latency::of(&run).p99.unwrap().value_ms > 1.1 * limit_ms
        };
        if (0..ROUNDS).all(is_above) {
            tally.refuted.push(format!("network {seed}: W = {recommended} takes longer than {limit_ms:.1} ms"));
        }
        let fault = |node: NodeId| serde_json::from_value(json!({ "at": 150, "node": node, "kind": "kill" })).unwrap();
        let killed =
            std::iter::once(NodeId::Leader).chain(nearest(&experiment).into_iter().take(failures as usize - 1));
        let after_leader_death = AfterLeaderDeath::Promote;
        let broken = Experiment { faults: killed.map(fault).collect(), after_leader_death, ..experiment };
        let run = simulate(&name, &broken, quorum, &cancel).unwrap();
        let lost = FailoverFigures::of(&run).and_then(|figures| figures.lost).map(|lost| lost.upper);
        if lost != Some(0) {
            tally.refuted.push(format!("network {seed}: W = {recommended} lost {lost:?} with {failures} nodes"));
        }
    }
    tally
}

/// Set `ADVISE_NETWORKS` to try more and larger networks.
#[test]
fn advice_holds_in_virtual_time() {
    let (networks, max_followers) =
        std::env::var("ADVISE_NETWORKS").map_or((8, 3), |count| (count.parse().unwrap(), 7));
    let threads = available_parallelism().unwrap().get();
    let tallies: Vec<Tally> = thread::scope(|scope| {
        let spawn = |first| scope.spawn(move || try_networks((first..networks).step_by(threads), max_followers));
        let workers: Vec<_> = (0..threads as u64).map(spawn).collect();
        workers.into_iter().map(|worker| worker.join().unwrap()).collect()
    });
    let advised: u32 = tallies.iter().map(|tally| tally.advised).sum();
    let refuted: Vec<_> = tallies.into_iter().flat_map(|tally| tally.refuted).collect();
    println!("{advised} of {networks} networks have a recommendation; {} were refuted", refuted.len());
    assert!(advised > 1 && refuted.is_empty(), "{refuted:#?}");
}
