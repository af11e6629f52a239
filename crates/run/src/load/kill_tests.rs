//! The writes that start while a slow injector kills the leader.

use std::time::Duration;

use async_trait::async_trait;

use super::record::tests::OneStore;
use super::{Injector, RecordError, RunRecord, Unwatched, record, record_across_machines};
use labctl_clusters::ClusterError;
use labctl_core::config::{Experiment, FaultAction, parse};
use labctl_core::data::WriteRow;
use labctl_core::model::Micros;
use labctl_systems::{Clock, KINDS};

const KILL: &str = "fault = [{ node = 'leader', kind = 'kill', at = 299 }]";
const OPEN: &str = "workload = { writes = 900, pacing = 'open', arrivals = 'constant', rate_per_s = 500 }";
const WINDOW: &str = "workload.writes = 900";
const WORKLOADS: [&str; 6] = [
    OPEN,
    WINDOW,
    "workload = { writes = 900, concurrency = 300 }",
    "workload = { writes = 900, pacing = 'batch' }",
    "workload.writes = 900\nclients.read_back = true",
    "workload = { writes = 900, concurrency = 20 }\nclients.read_share = 0.5",
];

/// Takes half a second for each action.
struct SlowInjector {
    fails: bool,
}

#[async_trait]
impl Injector for SlowInjector {
    async fn inject(&self, _: &FaultAction) -> Result<(), ClusterError> {
        tokio::time::sleep(Duration::from_millis(500)).await;
        if self.fails { Err(ClusterError::Setup("the kill failed".to_owned())) } else { Ok(()) }
    }
}

fn experiment(system: &str, workload: &str, fault: &str) -> Experiment {
    let text = format!("default = 'e'\n[experiment.e]\nsystem = '{system}'\nreads.probe = 'off'\n{workload}\n{fault}");
    parse(&text, &|_| Ok(Vec::new()), &KINDS).unwrap().experiments.into_values().next().unwrap()
}

fn store() -> OneStore {
    OneStore { write_time: Duration::from_millis(10), ..OneStore::default() }
}

async fn run(experiment: &Experiment, fails: bool) -> Result<RunRecord, RecordError> {
    record(&store(), experiment, &SlowInjector { fails }, &Clock::at_zero(), &Unwatched).await
}

fn sent_us(row: &WriteRow) -> Micros {
    row.start_us + row.late_by()
}

/// The number of writes that were sent before the fault had taken effect.
fn sent_before_fault(recorded: &RunRecord) -> usize {
    recorded.writes.iter().filter(|row| sent_us(row) < recorded.faults[0].ended_us).count()
}

#[tokio::test(start_paused = true)]
async fn no_write_starts_while_the_leader_is_killed_behind_proxies() {
    for workload in WORKLOADS {
        let recorded = run(&experiment("redis", workload, KILL), false).await.unwrap();
        let until_kill = recorded.writes.iter().filter(|row| sent_us(row) <= recorded.faults[0].begun_us).count();
        assert_eq!((sent_before_fault(&recorded), recorded.writes.len()), (until_kill, 900), "{workload}");
        assert!(recorded.writes.is_sorted_by_key(sent_us), "{workload}");
    }
}

#[tokio::test(start_paused = true)]
async fn writes_are_also_held_on_a_swarm() {
    let (experiment, injector) = (experiment("redis", WINDOW, KILL), SlowInjector { fails: false });
    let recorded = record_across_machines(&store(), &experiment, &injector, &Clock::at_zero(), &Unwatched).await;
    assert_eq!(sent_before_fault(&recorded.unwrap()), 300);
}

#[tokio::test(start_paused = true)]
async fn a_held_write_of_an_open_loop_keeps_its_scheduled_start() {
    let recorded = run(&experiment("redis", OPEN, KILL), false).await.unwrap();
    for (number, row) in (0..).zip(&recorded.writes) {
        assert_eq!(row.start_us, Micros::new(number * 2_000));
    }
    assert_eq!(sent_before_fault(&recorded), 300);
    assert_eq!(recorded.writes[300].sent_us, Some(recorded.faults[0].ended_us));
}

#[tokio::test(start_paused = true)]
async fn writes_continue_during_every_other_injection() {
    let cases = [("labnode", KILL), ("redis", &KILL.replace("leader", "f1")), ("redis", &KILL.replace("kill", "stop"))];
    for (system, fault) in cases {
        let recorded = run(&experiment(system, OPEN, fault), false).await.unwrap();
        assert_eq!(sent_before_fault(&recorded), 549, "{system}: {fault}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_failed_kill_ends_the_run() {
    for workload in WORKLOADS {
        let error = run(&experiment("redis", workload, KILL), true).await.unwrap_err();
        assert_eq!(error.to_string(), "the kill failed");
    }
}
