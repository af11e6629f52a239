//! Property test: under random fault schedules, the summary agrees with the raw files of the run.

use std::collections::BTreeMap;
use std::path::Path;
use std::{fs, io};

use labctl::report;
use labctl_core::config;
use labctl_core::data::RunData;
use labctl_metrics::QuorumChoice;
use labctl_report::Rendered;
use labctl_run::sim::simulate;
use proptest::prelude::{Strategy, any, prop};
use proptest::test_runner::{Config, RngAlgorithm, TestRng, TestRunner};
use serde_json::Value;
use tokio_util::sync::CancellationToken;

const WRITES: u32 = 24;

/// Three followers on ordered links. Each key is written once, so a write is lost exactly if its key is missing.
#[derive(Debug)]
struct Schedule {
    quorum: u32,
    delays_ms: [u32; 3],
    /// The kind of fault on f1 and f2, and the write at which it starts. f3 always survives.
    follower_faults: [Option<(&'static str, u32)>; 2],
    leader_killed_at: Option<u32>,
}

fn schedules() -> impl Strategy<Value = Schedule> {
    let kind = prop::sample::select(vec!["kill", "kill", "stop", "partition"]);
    let fault = || prop::option::weighted(0.7, (kind.clone(), 0..3_u32));
    (1..=3_u32, [5..40_u32, 5..200, 50..500], [fault(), fault()], 8..20_u32, any::<u8>()).prop_map(
        |(quorum, delays_ms, faults, at, choice)| Schedule {
            quorum,
            delays_ms,
            follower_faults: faults.map(|fault| fault.map(|(kind, earlier)| (kind, at - earlier))),
            leader_killed_at: (!choice.is_multiple_of(4)).then_some(at),
        },
    )
}

impl Schedule {
    fn toml(&self) -> String {
        let mut text = format!(
            "default = 'x'\n[experiment.x]\nquorums = [{}]\nfollowers = 3\nexpect.survive = 1\nnetwork.link = 'ordered'\n\
             workload = {{ writes = {WRITES}, keys = {WRITES}, concurrency = 3 }}\n",
            self.quorum
        );
        for (number, ms) in (1..).zip(self.delays_ms) {
            text += &format!("network.follower.f{number}.delay = {{ kind = 'constant', ms = {ms} }}\n");
        }
        text.extend(self.leader_killed_at.map(|_| "after_leader_death = 'promote'\n"));
        let faults = self.follower_faults.into_iter().chain([self.leader_killed_at.map(|at| ("kill", at))]);
        for (node, fault) in ["f1", "f2", "leader"].into_iter().zip(faults) {
            text.extend(
                fault
                    .map(|(kind, at)| format!("[[experiment.x.fault]]\nnode = '{node}'\nkind = '{kind}'\nat = {at}\n")),
            );
        }
        text
    }

    /// Simulates the schedule, saves the run in `dir`, and reports on the saved files.
    fn run(&self, dir: &Path) -> Rendered {
        let config =
            config::parse(&self.toml(), &|_| Err(io::ErrorKind::NotFound.into()), &labctl_run::systems::KINDS).unwrap();
        let experiment = &config.experiments[&config.default];
        simulate(&config.default, experiment, experiment.quorums[0], &CancellationToken::new())
            .unwrap()
            .save(dir)
            .unwrap();
        let runs = [RunData::load(dir).unwrap()];
        let analysis = labctl::analyze(&mut (&runs).into(), &mut [], Some(experiment)).unwrap();
        Rendered::new(analysis, &report::Presentation::default()).unwrap()
    }
}

type Record = BTreeMap<String, String>;

fn records(text: &str) -> Vec<Record> {
    csv::Reader::from_reader(text.as_bytes()).deserialize().map(Result::unwrap).collect()
}

fn number(record: &Record, column: &str) -> f64 {
    record[column].parse().unwrap()
}

fn json(path: &Path) -> Option<Value> {
    Some(serde_json::from_str(&fs::read_to_string(path).ok()?).unwrap())
}

/// Compares the summary with the raw files, and returns the number of lost writes.
fn check(schedule: &Schedule) -> usize {
    let root = tempfile::tempdir().unwrap();
    let dir = root.path().join(format!("W{}", schedule.quorum));
    let rendered = schedule.run(&dir);
    let summary_row = records(&rendered.answer.csv).remove(0);
    let mut acknowledged = records(&fs::read_to_string(dir.join("writes.csv")).unwrap());
    acknowledged.retain(|write| write["outcome"] == "ok");
    assert_eq!(summary_row["failed_writes"], (WRITES as usize - acknowledged.len()).to_string());
    assert!(rendered.terminal.lines().all(|line| line.len() <= 100), "{}", rendered.terminal);
    check_latency(&dir, &acknowledged, &summary_row);
    check_divergence(&dir, &summary_row);

    let Some(failover) = json(&dir.join("failover.json")) else {
        assert_ne!(summary_row["lost_source"], "measured");
        return 0;
    };
    let lost = acknowledged.iter().filter(|write| failover["held"]["store"][&write["key"]] != write["value"]).count();
    assert_eq!(
        (summary_row["lost_source"].as_str(), &summary_row["lost_if_leader_dies"]),
        ("measured", &lost.to_string())
    );
    assert!(rendered.answer.rows[0].contains(&format!("{lost}/{}", acknowledged.len())));
    let headline = &rendered.answer.sentence;
    let loss = format!("Acknowledged writes were lost when the leader failed: {lost} of {} ", acknowledged.len());
    assert_eq!(
        (headline.starts_with(&loss), headline.contains("acknowledged write was lost at")),
        (lost > 0, lost == 0),
        "{headline}"
    );
    assert!(lost == 0 || rendered.answer.choice == Some(QuorumChoice::AllFail));
    lost
}

fn check_latency(dir: &Path, acknowledged: &[Record], summary_row: &Record) {
    let cutoff = match summary_row["latency_before_fault"].as_str() {
        "true" => number(&records(&fs::read_to_string(dir.join("faults.csv")).unwrap())[0], "begun_us"),
        _ => f64::INFINITY,
    };
    let included =
        acknowledged.iter().filter(|write| number(write, "start_us") + number(write, "latency_us") <= cutoff);
    let latencies: Vec<f64> = included.map(|write| number(write, "latency_us") / 1000.0).collect();
    let mean = latencies.iter().sum::<f64>() / latencies.len() as f64;
    assert!((number(summary_row, "mean_ms") - mean).abs() < 1e-4, "{mean}: {summary_row:?}");
}

fn check_divergence(dir: &Path, summary_row: &Record) {
    let Some(leader) = json(&dir.join("leader.json")) else { return assert_eq!(summary_row["divergent_values"], "") };
    let followers: Vec<Value> = (1..=3).filter_map(|number| json(&dir.join(format!("f{number}.json")))).collect();
    let values = leader["store"].as_object().unwrap();
    let mismatches = |dump: &Value| values.iter().filter(|(key, value)| dump["store"][key] != **value).count();
    let divergent: usize = followers.iter().map(mismatches).sum();
    assert_eq!(summary_row["divergent_values"], divergent.to_string());
    assert_eq!(summary_row["compared_values"], (followers.len() * values.len()).to_string());
}

#[test]
fn a_loss_is_reported_when_the_only_acknowledging_follower_dies_with_the_leader() {
    let follower_faults = [Some(("kill", 18)), None];
    assert!(
        check(&Schedule { quorum: 1, delays_ms: [10, 400, 400], follower_faults, leader_killed_at: Some(18) }) > 10
    );
}

#[test]
fn the_summary_agrees_with_the_raw_files() {
    let config = Config { cases: 32, failure_persistence: None, max_shrink_iters: 16, ..Config::default() };
    let mut runner = TestRunner::new_with_rng(config, TestRng::from_seed(RngAlgorithm::ChaCha, &[42; 32]));
    let losses = std::cell::Cell::new(0);
    let property = |schedule| {
        losses.set(losses.get() + check(&schedule));
        Ok(())
    };
    runner.run(&schedules(), property).unwrap();
    assert!(losses.get() > 0, "no schedule lost a write");
}
