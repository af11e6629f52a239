//! Random experiments, and their simulation.

use std::io;
use std::path::{Path, PathBuf};

use labctl_core::config;
use labctl_core::data::{LoadCost, OneKey, RunData, without_trace};
use labctl_core::model::{ReplicationOrder, TimeSpan};
use labctl_metrics::{AnalyzedRuns, ExperimentAnalysis, RunAnalysis};
use labctl_run::sim::simulate;
use rand::rngs::ChaCha8Rng;
use rand::{RngExt as _, SeedableRng as _};
use tokio_util::sync::CancellationToken;

const UNIFORM: &str = "{ kind = 'uniform', min_ms = 0, max_ms = 1000 }";
const DELAYS: [&str; 9] = [
    UNIFORM,
    UNIFORM,
    "{ kind = 'uniform', min_ms = 0, max_ms = 3000 }",
    "{ kind = 'uniform', min_ms = 100, max_ms = 120 }",
    "{ kind = 'uniform', min_ms = 0.1, max_ms = 1 }",
    "{ kind = 'constant', ms = 200 }",
    "{ kind = 'constant', ms = 0 }",
    "{ kind = 'pareto', min_ms = 10, shape = 1.2 }",
    "{ kind = 'lognormal', median_ms = 100, sigma = 1.5 }",
];

#[derive(Debug, Clone)]
pub(super) struct Case {
    pub(super) seed: u64,
    pub(super) followers: u32,
    pub(super) quorums: Vec<u32>,
    pub(super) rounds: u32,
    pub(super) writes: u32,
    pub(super) keys: u32,
    pub(super) concurrency: u32,
    pub(super) pacing: &'static str,
    pub(super) delay: &'static str,
    /// Replaces `delay` with a constant 20 ms for f1, 40 ms for f2, and so on.
    pub(super) has_graded_delays: bool,
    pub(super) timeout_s: f64,
    pub(super) request_timeout_s: f64,
    /// Whether the runs record a saturated machine, which a simulation cannot produce by itself.
    pub(super) is_machine_busy: bool,
    /// The time added to the latency of every simulated write.
    pub(super) overhead_ms: u32,
    pub(super) order: &'static str,
    pub(super) link: &'static str,
    pub(super) fault: Option<Fault>,
    /// Whether the report gets only what a user's node provides. The referee still reads the traces.
    pub(super) is_users_node: bool,
    pub(super) one_key: Option<OneKey>,
    /// Whether the settings are written into the shipped `experiments.toml`.
    pub(super) is_shipped: bool,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Fault {
    pub(super) node: &'static str,
    kind: &'static str,
    at: u32,
    until: Option<u32>,
    is_promoted: bool,
}

fn pick<T: Copy>(rng: &mut ChaCha8Rng, choices: &[T]) -> T {
    choices[rng.random_range(0..choices.len())]
}

impl Fault {
    fn draw(rng: &mut ChaCha8Rng, writes: u32) -> Self {
        let at = rng.random_range(writes / 4..=writes / 2);
        if rng.random_bool(0.4) {
            return Self { node: "leader", kind: "kill", at, until: None, is_promoted: rng.random_bool(0.5) };
        }
        let until = rng.random_bool(0.6).then_some(at + 1 + writes / 4).filter(|until| *until < writes);
        Self { node: "f1", kind: pick(rng, &["kill", "pause", "partition", "slow"]), at, until, is_promoted: false }
    }

    fn toml(self) -> String {
        let Self { node, kind, at, .. } = self;
        let mut text = String::from(if self.is_promoted { "after_leader_death = 'promote'\n" } else { "" });
        text += &format!("[[experiment.x.fault]]\nnode = '{node}'\nkind = '{kind}'\nat = {at}\n");
        text.extend(self.until.map(|until| format!("until = {until}\n")));
        text + if kind == "slow" { "delay_ms = 300\n" } else { "" }
    }
}

impl Case {
    pub(super) fn small_lab() -> Self {
        Self {
            seed: 42,
            followers: 3,
            quorums: vec![1, 2, 3],
            rounds: 1,
            writes: 40,
            keys: 4,
            concurrency: 8,
            pacing: "window",
            delay: UNIFORM,
            has_graded_delays: false,
            timeout_s: 2.0,
            request_timeout_s: 5.0,
            is_machine_busy: false,
            overhead_ms: 0,
            order: "arrival",
            link: "independent",
            fault: None,
            is_users_node: false,
            one_key: None,
            is_shipped: false,
        }
    }

    pub(super) fn draw(number: u64) -> Self {
        let rng = &mut ChaCha8Rng::seed_from_u64(number);
        let followers = pick(rng, &[1, 2, 3, 3, 5]);
        let mut quorums: Vec<u32> = (0..=followers).collect();
        let kept = pick(rng, &[1, 2, 2, 3, 3, 3]);
        while quorums.len() > kept {
            quorums.remove(rng.random_range(0..quorums.len()));
        }
        let writes = pick(rng, &[1, 8, 20, 20, 20, 30, 30, 80]);
        let mut case = Self {
            seed: number,
            followers,
            quorums,
            rounds: pick(rng, &[1, 1, 1, 2, 3]),
            writes,
            keys: pick(rng, &[1, 4, 4, 10, writes]),
            concurrency: pick(rng, &[1, 4, 4, 10]),
            pacing: pick(rng, &["window", "window", "batch"]),
            delay: pick(rng, &DELAYS),
            has_graded_delays: rng.random_bool(0.1),
            timeout_s: pick(rng, &[2.0, 2.0, 2.0, 0.5]),
            order: pick(rng, &["arrival", "arrival", "version"]),
            link: pick(rng, &["independent", "independent", "independent", "ordered"]),
            fault: (writes > 1 && rng.random_bool(0.3)).then(|| Fault::draw(rng, writes)),
            ..Self::small_lab()
        };
        // Any eight consecutive cases contain each of these conditions alone, and one mixture of them.
        let mut has = |residue| number % 8 == residue || (number % 8 == 4 && rng.random_bool(0.5));
        if has(1) {
            case.pacing = "open";
        }
        if has(5) {
            case.fault = Some(Fault { node: "f1", kind: "kill", at: 0, until: None, is_promoted: false });
        }
        case.is_machine_busy = has(6);
        if has(7) {
            case.request_timeout_s = 0.3;
        }
        case
    }

    /// A student's edits of the shipped `experiments.toml`. Every third case runs on a user's node.
    pub(super) fn edit_shipped_settings(number: u64) -> Self {
        const SHORT: &str = "{ kind = 'uniform', min_ms = 0, max_ms = 10 }";
        let rng = &mut ChaCha8Rng::seed_from_u64(number);
        let followers = pick(rng, &[2, 3, 5, 5, 5, 7]);
        let case = Self {
            seed: rng.random_range(0..1_000_000),
            followers,
            quorums: (pick(rng, &[0, 1, 1, 1])..=followers.min(5)).collect(),
            writes: pick(rng, &[50, 100, 100]),
            keys: pick(rng, &[1, 5, 10, 10, 10, 40, 100]),
            concurrency: pick(rng, &[1, 5, 10, 10, 10, 20]),
            pacing: pick(rng, &["window", "window", "batch"]),
            delay: pick(rng, &[UNIFORM, UNIFORM, UNIFORM, SHORT, DELAYS[2], DELAYS[3], DELAYS[4], DELAYS[5]]),
            timeout_s: pick(rng, &[2.0, 2.0, 2.0, 0.8]),
            order: pick(rng, &["arrival", "arrival", "arrival", "version"]),
            is_shipped: true,
            ..Self::small_lab()
        };
        if number % 3 == 2 { case.on_users_node() } else { case }
    }

    /// The shortest and the longest delay, if all followers have the same uniform or constant delay.
    pub(super) fn delay_range_ms(&self) -> Option<(f64, f64)> {
        let bounds: Vec<f64> = self.delay.split([' ', ',']).filter_map(|word| word.parse().ok()).collect();
        let is_bounded = self.delay.contains("uniform") || self.delay.contains("constant");
        if is_bounded && !self.has_graded_delays { Some((bounds[0], bounds[bounds.len() - 1])) } else { None }
    }

    pub(super) fn has_constant_delays(&self) -> bool {
        self.delay.contains("constant") || self.has_graded_delays
    }

    fn shipped_toml(&self) -> String {
        let (min_ms, max_ms) = self.delay_range_ms().unwrap();
        let mut lines: Vec<String> = labctl_run::catalog::LAB.lines().map(str::to_owned).collect();
        for setting in [
            format!("followers = {}", self.followers),
            format!("quorums = {:?}", self.quorums),
            format!("seed = {}", self.seed),
            format!("min_delay_ms = {min_ms}"),
            format!("max_delay_ms = {max_ms}"),
            format!("replication_timeout_s = {:?}", self.timeout_s),
            format!("global_request_timeout_s = {:?}", self.request_timeout_s),
            format!("order = '{}'", self.order),
            format!("writes = {}", self.writes),
            format!("concurrency = {}", self.concurrency),
            format!("keys = {}", self.keys),
            format!("pacing = '{}'", self.pacing),
        ] {
            let key = setting.split_inclusive('=').next().unwrap();
            let line = lines.iter_mut().find(|line| line.trim_start_matches("# ").starts_with(key)).expect(key);
            *line = setting;
        }
        lines.join("\n")
    }

    /// The same workload on a user's node, which has uniform delays, no faults and no timeouts. Some cases lack the `one-key` test.
    pub(super) fn on_users_node(self) -> Self {
        let can_race = self.order == "arrival";
        let result = if can_race { OneKey::Diverged } else { OneKey::Converged };
        Self {
            is_users_node: true,
            one_key: if self.seed.is_multiple_of(3) { None } else { Some(result) },
            delay: if self.delay.contains("uniform") { self.delay } else { UNIFORM },
            has_graded_delays: false,
            fault: None,
            link: "independent",
            timeout_s: 3000.0,
            request_timeout_s: 3000.0,
            ..self
        }
    }

    pub(super) fn toml(&self) -> String {
        if self.is_shipped {
            return self.shipped_toml();
        }
        let Self { seed, followers, quorums, writes, keys, concurrency, pacing, delay, timeout_s, order, link, .. } =
            self;
        let rate = if *pacing == "open" { ", rate_per_s = 20" } else { "" };
        let mut text = format!(
            "default = 'x'\n[experiment.x]\nseed = {seed}\nfollowers = {followers}\nquorums = {quorums:?}\n\
             workload = {{ writes = {writes}, keys = {keys}, concurrency = {concurrency}, pacing = '{pacing}'{rate} }}\n\
             network.delay = {delay}\nnetwork.replication_timeout_s = {timeout_s:?}\n\
             network.order = '{order}'\nnetwork.link = '{link}'\n"
        );
        text += &format!("network.global_request_timeout_s = {:?}\n", self.request_timeout_s);
        for number in (1..=*followers).filter(|_| self.has_graded_delays) {
            text += &format!("network.follower.f{number}.delay = {{ kind = 'constant', ms = {} }}\n", 20 * number);
        }
        text + &self.fault.map(Fault::toml).unwrap_or_default()
    }

    pub(super) fn run_dir(root: &Path, round: u32, quorum: u32) -> PathBuf {
        root.join(format!("{round}/W{quorum}"))
    }

    /// Simulates every run, saves it below `root`, and returns the analysis of the saved files.
    pub(super) fn analyze(&self, root: &Path) -> ExperimentAnalysis {
        let config =
            config::parse(&self.toml(), &|_| Err(io::ErrorKind::NotFound.into()), &labctl_run::systems::KINDS).unwrap();
        let mut experiment = config.experiments[&config.default].clone();
        let mut runs = Vec::new();
        for round in 1..=self.rounds {
            for quorum in &experiment.quorums {
                let dir = Self::run_dir(root, round, quorum.get());
                let mut data = simulate(&config.default, &experiment, *quorum, &CancellationToken::new()).unwrap();
                if self.is_machine_busy {
                    let machine_busy = Some(0.9 + f64::from(quorum.get()) / 100.0);
                    data.manifest.load_cost = Some(LoadCost { cpu_us: TimeSpan::ZERO, machine_busy });
                }
                for write in &mut data.writes {
                    write.latency_us += TimeSpan::new(1_000 * u64::from(self.overhead_ms));
                }
                data.save(&dir).unwrap();
                let mut data = RunData { round, ..RunData::load(&dir).unwrap() };
                if self.is_users_node {
                    data = as_users_node(data);
                }
                runs.push(RunAnalysis::for_report(&data));
            }
            experiment.seed += 1;
        }
        ExperimentAnalysis::new(AnalyzedRuns { runs, one_key: self.one_key, ..AnalyzedRuns::default() }).unwrap()
    }
}

/// Keeps only the client's measurements and the dumps. A user's node does not declare how it orders writes.
fn as_users_node(run: RunData) -> RunData {
    let mut run = without_trace(run);
    run.manifest.config.network.order = ReplicationOrder::Arrival;
    run.manifest.config.system.kind = "http".to_owned().try_into().unwrap();
    run.manifest.system.as_mut().unwrap().capabilities.own_delays = true;
    run
}
