//! The points of an exploration.

use labctl_core::config::{
    BackendChoice, Concurrency, Expect, Experiment, ExperimentName, KeyCount, Pacing, WriteCount,
};
use labctl_core::data::config_sha256;
use labctl_core::model::{Distribution, Followers, LinkOrder, Quorum, ReplicationOrder};

/// The values of each varied setting. The grid's points are their Cartesian product.
#[derive(Debug, Clone, PartialEq)]
pub struct Grid {
    /// The experiment that the points vary.
    pub name: ExperimentName,
    /// The configuration that supplies all other settings.
    pub base: Experiment,
    /// Write quorums. If empty, every quorum from 1 to the follower count is used.
    pub quorums: Vec<Quorum>,
    pub followers: Vec<Followers>,
    /// The injected delay of writes.
    pub delays: Vec<Distribution>,
    /// The injected delay of acknowledgements. `None` means no delay.
    pub ack_delays: Vec<Option<Distribution>>,
    pub concurrencies: Vec<Concurrency>,
    pub keys: Vec<KeyCount>,
    /// Writes per run.
    pub writes: Vec<WriteCount>,
    /// How followers handle writes that arrive out of order.
    pub orders: Vec<ReplicationOrder>,
    /// Whether links deliver messages in order.
    pub links: Vec<LinkOrder>,
    /// When the next write starts.
    pub pacings: Vec<Pacing>,
    /// Runs per point. They use consecutive seeds, starting with the experiment's seed.
    pub seeds: u64,
}

/// One combination of conditions.
#[derive(Debug, Clone, PartialEq)]
pub struct Point {
    /// The experiment that was varied.
    pub name: ExperimentName,
    /// The configuration, with the first seed.
    pub experiment: Experiment,
    pub quorum: Quorum,
    /// The number of runs.
    pub seeds: u64,
}

impl Grid {
    /// Every point, with the quorum varying fastest. Quorums above the follower count are skipped.
    pub fn points(&self) -> Vec<Point> {
        let mut conditions = vec![Experiment {
            backend: BackendChoice::Sim,
            quorums: Vec::new(),
            expect: Expect::default(),
            ..self.base.clone()
        }];
        vary(&mut conditions, &self.orders, |experiment, order| experiment.network.order = order);
        vary(&mut conditions, &self.links, set_link);
        vary(&mut conditions, &self.delays, |experiment, delay| experiment.network.delay = delay);
        vary(&mut conditions, &self.ack_delays, |experiment, delay| experiment.network.ack_delay = delay);
        vary(&mut conditions, &self.writes, |experiment, writes| experiment.workload.writes = writes);
        vary(&mut conditions, &self.keys, |experiment, keys| experiment.workload.keys = keys);
        vary(&mut conditions, &self.concurrencies, |experiment, count| experiment.workload.concurrency = count);
        vary(&mut conditions, &self.pacings, set_pacing);
        vary(&mut conditions, &self.followers, |experiment, followers| experiment.followers = followers);
        conditions.into_iter().flat_map(|experiment| self.at_quorums(experiment)).collect()
    }

    fn at_quorums(&self, experiment: Experiment) -> Vec<Point> {
        let followers = experiment.followers.get();
        let all = || (1..=i64::from(followers)).filter_map(|w| Quorum::try_from(w).ok()).collect();
        let quorums: Vec<Quorum> = if self.quorums.is_empty() { all() } else { self.quorums.clone() };
        let point = |quorum: Quorum| Point {
            name: self.name.clone(),
            experiment: Experiment { quorums: vec![quorum], ..experiment.clone() },
            quorum,
            seeds: self.seeds,
        };
        quorums.into_iter().filter(|quorum| quorum.get() <= followers).map(point).collect()
    }
}

/// Sets the link order. The default, `independent`, is left unset so that the configuration keeps its SHA-256.
fn set_link(experiment: &mut Experiment, link: LinkOrder) {
    let is_ordered = link == LinkOrder::Ordered;
    experiment.network.link = is_ordered.then_some(link);
    experiment.network.coherence_ms = experiment.network.coherence_ms.filter(|_| is_ordered);
}

/// Sets the pacing, and clears the open-loop settings for a closed loop.
fn set_pacing(experiment: &mut Experiment, pacing: Pacing) {
    let workload = &mut experiment.workload;
    workload.pacing = pacing;
    if pacing != Pacing::Open {
        (workload.rate_per_s, workload.arrivals) = (None, None);
    }
}

/// Replaces each condition with one variant per value.
fn vary<T: Clone>(conditions: &mut Vec<Experiment>, values: &[T], set: impl Fn(&mut Experiment, T)) {
    for condition in std::mem::take(conditions) {
        for value in values {
            let mut varied = condition.clone();
            set(&mut varied, value.clone());
            conditions.push(varied);
        }
    }
}

impl Point {
    /// The configuration of the run with this zero-based number.
    pub fn run(&self, number: u64) -> Experiment {
        Experiment { seed: self.experiment.seed.wrapping_add(number), ..self.experiment.clone() }
    }

    /// The SHA-256 of the configuration, which distinguishes points with equal numbers of runs.
    pub fn sha256(&self) -> serde_json::Result<String> {
        config_sha256(&self.experiment)
    }

    /// The number of replication messages in all runs, which is proportional to the simulation time.
    pub fn replications(&self) -> u64 {
        let workload = &self.experiment.workload;
        self.seeds * u64::from(workload.writes.get()) * u64::from(self.experiment.followers.get())
    }
}
