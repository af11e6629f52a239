use std::sync::Mutex;

use futures_util::future::join;

use super::*;
use labctl_core::config::{CutFrom, FaultKind};
use labctl_core::data::FaultEvent;
use labctl_core::model::NodeId;

/// A cluster that only records the actions applied to it.
struct Scripted {
    clock: Clock,
    action_time: Duration,
    done: Mutex<Vec<(u64, String)>>,
    fails_at: Option<&'static str>,
}

impl Scripted {
    fn new() -> Self {
        Self {
            clock: Clock::at_zero(),
            action_time: Duration::from_millis(200),
            done: Mutex::default(),
            fails_at: None,
        }
    }

    /// The start time in milliseconds and the description of each action.
    fn done(&self) -> Vec<(u64, String)> {
        self.done.lock().unwrap().clone()
    }
}

#[async_trait]
impl Injector for Scripted {
    async fn inject(&self, action: &FaultAction) -> Result<(), ClusterError> {
        let text = action.to_string();
        self.done.lock().unwrap().push((self.clock.now_us() / 1000, text.clone()));
        self.clock.sleep(self.action_time).await;
        match self.fails_at {
            Some(fails) if fails == text => Err(ClusterError::Setup("no".to_owned())),
            _ => Ok(()),
        }
    }
}

fn at(text: &str) -> Trigger {
    text.parse().map_or_else(|_| Trigger::After(text.parse().unwrap()), Trigger::Write)
}

fn fault(node: &str, kind: FaultKind, begin: &str, end: Option<&str>) -> Fault {
    Fault { at: at(begin), node: node.parse().unwrap(), kind, until: end.map(at) }
}

/// Starts `writes` writes at intervals of 100 ms, the first immediately.
async fn load(clock: &Clock, state: watch::Sender<LoadState>, writes: u64) {
    for write in 0..writes {
        state.send_modify(|state| state.started = write + 1);
        clock.sleep(Duration::from_millis(100)).await;
    }
    state.send_modify(|state| state.over = true);
}

/// Injects `faults` during a workload that starts at 1000 ms.
async fn run<'a>(faults: &[Fault], cluster: &'a Scripted, writes: u64) -> (FaultRun<'a>, Result<(), ClusterError>) {
    let clock = &cluster.clock;
    let mut run = FaultRun::new(faults, cluster, clock);
    run.before_load().await.unwrap();
    clock.sleep(Duration::from_micros(1_000_000 - clock.now_us())).await;
    let (sender, state) = watch::channel(LoadState::default());
    let gate = WriteGate::new(false);
    let (_, ended) = join(load(clock, sender, writes), run.run(Micros::new(1_000_000), state, &gate)).await;
    (run, ended)
}

fn texts(steps: &[(u64, &str)]) -> Vec<(u64, String)> {
    steps.iter().map(|(at, text)| (*at, (*text).to_owned())).collect()
}

#[tokio::test(start_paused = true)]
async fn steps_trigger_on_write_number_or_time() {
    let cluster = Scripted::new();
    let faults = [
        fault("f5", FaultKind::Kill, "3", Some("7")),
        fault("f1", FaultKind::Pause, "1.5s", Some("8")),
        fault("f2", FaultKind::Partition { from: CutFrom::Leader }, "0.95s", Some("1.75s")),
    ];
    let (run, ended) = run(&faults, &cluster, 30).await;
    ended.unwrap();
    let expected = [
        (1300, "kill f5"),
        (1700, "restart f5"),
        (1950, "partition f2"),
        (2500, "pause f1"),
        // Write 8 started long before, but the fault had not begun.
        (2700, "resume f1"),
        // This step became due while the previous one was in progress.
        (2900, "heal f2"),
    ];
    assert_eq!(cluster.done(), texts(&expected));
    let rows = run.rows(Micros::new(1_000_000));
    assert_eq!((rows[0].begun_us, rows[0].ended_us), (Micros::new(300_000), Micros::new(500_000)));
    assert_eq!(
        (rows[0].node, rows[0].kind, rows[0].detail.as_deref()),
        (NodeId::Follower(4), FaultEvent::Kill, Some("SIGKILL"))
    );
    assert_eq!(rows[2].detail.as_deref(), Some("from leader"));
    assert!(!run.is_unreachable(NodeId::Follower(3)));
}

#[tokio::test(start_paused = true)]
async fn simultaneous_steps_run_in_configuration_order() {
    let cluster = Scripted::new();
    let faults = ["f3", "f1", "f2"].map(|node| fault(node, FaultKind::Pause, "2", None));
    run(&faults, &cluster, 20).await.1.unwrap();
    assert_eq!(cluster.done(), texts(&[(1200, "pause f3"), (1400, "pause f1"), (1600, "pause f2")]));
}

#[tokio::test(start_paused = true)]
async fn initial_faults_precede_the_first_write() {
    let cluster = Scripted::new();
    let slow = fault("f3", FaultKind::Slow { delay_ms: 1500 }, "0", Some("4"));
    let paused = fault("f4", FaultKind::Pause, "0s", None);
    let (run, ended) = run(&[slow, paused], &cluster, 20).await;
    ended.unwrap();
    assert_eq!(cluster.done(), texts(&[(0, "slow f3"), (200, "pause f4"), (1400, "heal f3")]));
    let rows = run.rows(Micros::new(1_000_000));
    assert_eq!((rows[0].begun_us, rows[0].detail.as_deref()), (Micros::new(-1_000_000), Some("+1500 ms")));
    assert!(run.is_unreachable(NodeId::Follower(3)));
}

#[tokio::test(start_paused = true)]
async fn end_of_load_completes_the_current_step_and_skips_those_not_due() {
    let cluster = Scripted::new();
    let faults = [fault("f1", FaultKind::Kill, "4", Some("8")), fault("f2", FaultKind::Stop, "60s", None)];
    let (run, ended) = run(&faults, &cluster, 5).await;
    ended.unwrap();
    assert_eq!(cluster.clock.now_us(), 1_600_000);
    assert_eq!(cluster.done(), texts(&[(1400, "kill f1")]));
    assert_eq!(run.rows(Micros::new(1_000_000))[0].ended_us, Micros::new(600_000));
    assert!(run.is_unreachable(NodeId::Follower(0)) && !run.is_unreachable(NodeId::Follower(1)));
}

#[tokio::test(start_paused = true)]
async fn due_recovery_follows_an_injection_that_outlasts_the_load() {
    let cluster = Scripted { action_time: Duration::from_secs(1), ..Scripted::new() };
    let faults = [fault("f1", FaultKind::Kill, "1", Some("4")), fault("f2", FaultKind::Stop, "2", Some("3"))];
    let (run, ended) = run(&faults, &cluster, 5).await;
    ended.unwrap();
    assert_eq!(cluster.done(), texts(&[(1100, "kill f1"), (2100, "restart f1")]));
    assert!(!run.is_unreachable(NodeId::Follower(0)) && run.after_faults().broken.is_empty());
}

#[tokio::test(start_paused = true)]
async fn failed_injection_is_an_error() {
    let cluster = Scripted { fails_at: Some("restart f1"), ..Scripted::new() };
    let (run, ended) = run(&[fault("f1", FaultKind::Kill, "1", Some("5"))], &cluster, 20).await;
    assert_eq!(ended.unwrap_err().to_string(), "no");
    // The failed restart is not in the timeline, and the node remains unreachable.
    assert!(run.rows(Micros::ZERO).len() == 1 && run.is_unreachable(NodeId::Follower(0)));
}

#[tokio::test(start_paused = true)]
async fn returns_immediately_without_faults() {
    let clock = Clock::at_zero();
    let (_sender, state) = watch::channel(LoadState::default());
    let gate = WriteGate::new(false);
    FaultRun::new(&[], &NoFaults, &clock).run(Micros::ZERO, state, &gate).await.unwrap();
}
