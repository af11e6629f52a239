use std::cell::{Cell, RefCell};

use super::*;
use labctl_core::config::Config;
use labctl_core::model::Quorum;
use labctl_systems::KINDS;

const NEVER: u64 = u64::MAX;

/// A leader that replicates at once to the followers that it knows.
struct Nodes {
    start: Instant,
    quorum: usize,
    /// The second from which the leader knows each follower.
    known_from_s: [u64; 5],
    is_readable: bool,
    state: NodeStates,
    stored: RefCell<BTreeSet<NodeId>>,
    writes: Cell<u32>,
}

impl Nodes {
    fn new(quorum: usize, known_from_s: [u64; 5]) -> Self {
        let (stored, writes) = Default::default();
        Self {
            start: Instant::now(),
            quorum,
            known_from_s,
            is_readable: true,
            state: NodeStates::Running,
            stored,
            writes,
        }
    }

    /// The whole seconds for which `formation` waits.
    async fn wait_s(&self, formation: &Formation) -> u64 {
        let quorums = vec![Quorum::try_from(self.quorum as i64).unwrap()];
        formation.wait(self, &Experiment { quorums, ..Experiment::default() }, async || self.state).await;
        self.start.elapsed().as_secs()
    }
}

impl TestClient for Nodes {
    async fn send(&self, _: &PlannedWrite, _: ClusterState) -> Reply {
        self.writes.set(self.writes.get() + 1);
        let known = (0..5).filter(|index| self.start.elapsed().as_secs() >= self.known_from_s[*index as usize]);
        let mut stored = self.stored.borrow_mut();
        stored.extend(known.map(NodeId::Follower).chain([NodeId::Leader]));
        Reply { is_success: stored.len() > self.quorum, ..Reply::default() }
    }

    async fn shows(&self, node: NodeId, _: Sought<'_>) -> Shown {
        if self.is_readable { self.stored.borrow().contains(&node).into() } else { Shown::NoRequest }
    }
}

#[tokio::test(start_paused = true)]
async fn a_formed_cluster_gets_one_write() {
    let nodes = Nodes::new(3, [0; 5]);
    assert_eq!((nodes.wait_s(&Formation::default()).await, nodes.writes.get()), (0, 1));
}

#[tokio::test(start_paused = true)]
async fn the_warm_up_lasts_until_the_first_successful_write() {
    for (known_from_s, expected_s) in [([0, 0, 0, 5, 14], 0), ([8; 5], 12), ([NEVER; 5], 0)] {
        let formation = Formation::default();
        Nodes::new(1, known_from_s).wait_s(&formation).await;
        assert_eq!(formation.warm_up().as_secs(), expected_s, "{known_from_s:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_late_follower_is_awaited_at_every_start_although_writes_succeed() {
    let formation = Formation::default();
    for _ in 0..4 {
        let nodes = Nodes::new(1, [0, 0, 0, 5, 14]);
        assert_eq!((nodes.wait_s(&formation).await, nodes.stored.borrow().len()), (14, 6));
    }
}

#[tokio::test(start_paused = true)]
async fn unreadable_followers_need_only_a_success() {
    let nodes = Nodes { is_readable: false, ..Nodes::new(1, [4, 9, 9, 9, 9]) };
    assert_eq!(nodes.wait_s(&Formation::default()).await, 4);
}

#[tokio::test(start_paused = true)]
async fn a_crash_ends_the_wait() {
    let nodes = Nodes { state: NodeStates::Crashed, ..Nodes::new(1, [NEVER; 5]) };
    assert_eq!(nodes.wait_s(&Formation::default()).await, 0);
}

#[tokio::test(start_paused = true)]
async fn a_node_that_never_replicates_costs_two_waits() {
    for known_from_s in [[0, 0, 0, 0, NEVER], [NEVER; 5]] {
        let (formation, mut total_s) = (Formation::default(), 0);
        for quorum in [1, 1, 3, 5].repeat(5) {
            total_s += Nodes::new(quorum, known_from_s).wait_s(&formation).await;
        }
        assert_eq!((total_s, formation.has_replicated()), (30, known_from_s[0] == 0));
    }
}

#[tokio::test(start_paused = true)]
async fn giving_up_on_one_follower_does_not_affect_the_others() {
    let formation = Formation::default();
    for expected_s in [15, 15, 7] {
        assert_eq!(Nodes::new(1, [0, 0, 0, 7, NEVER]).wait_s(&formation).await, expected_s);
    }
}

#[tokio::test(start_paused = true)]
async fn an_impossible_quorum_awaits_one_success_and_no_follower() {
    let experiment = Experiment { quorums: vec![Quorum::constant(6)], ..Experiment::default() };
    for (first_known_s, expected_s) in [(0, 0), (4, 4), (NEVER, 15)] {
        let nodes = Nodes::new(1, [first_known_s, NEVER, NEVER, NEVER, NEVER]);
        Formation::default().wait(&nodes, &experiment, async || nodes.state).await;
        assert_eq!(nodes.start.elapsed().as_secs(), expected_s);
    }
}

/// A leader that reports success from the start, but whose nodes store nothing before this time.
struct ReadOnlyUntil(Instant);

impl TestClient for ReadOnlyUntil {
    async fn send(&self, _: &PlannedWrite, _: ClusterState) -> Reply {
        Reply { is_success: true, ..Reply::default() }
    }

    async fn shows(&self, _: NodeId, _: Sought<'_>) -> Shown {
        (Instant::now() >= self.0).into()
    }
}

#[tokio::test(start_paused = true)]
async fn a_log_is_awaited_although_its_leader_acknowledges_writes_that_it_drops() {
    let text = r#"
        default = "log"
        experiment.log.system = "log"
        [system.log]
        kind = "http"
        state = "log"
        quorum = "per_write"
        delays = "own"
        start.command = ["node"]
        write = { request = "POST /", json = { message = "{value}", w = "{quorum_number}" } }
        dump = { request = "GET /", entries = ".[]" }"#;
    let config = Config::from_bytes(text.into(), "experiments.toml".as_ref(), &KINDS).unwrap();
    let log = config.experiments.values().next().unwrap();
    for (experiment, is_awaited) in [(log, true), (&Experiment::default(), false)] {
        let start = Instant::now();
        let nodes = ReadOnlyUntil(start + Duration::from_secs(5));
        Formation::default().wait(&nodes, experiment, async || NodeStates::Running).await;
        assert_eq!(start.elapsed().as_secs() >= 5, is_awaited);
    }
}

/// A leader whose write number `n` reaches follower `index` after `lag(n, index)`, or never.
struct Lagging {
    lag: fn(usize, u32) -> Option<Duration>,
    sent: RefCell<Vec<(String, Instant)>>,
}

impl TestClient for Lagging {
    async fn send(&self, write: &PlannedWrite, _: ClusterState) -> Reply {
        self.sent.borrow_mut().push((write.value.clone(), Instant::now()));
        Reply { is_success: true, ..Reply::default() }
    }

    async fn shows(&self, node: NodeId, sought: Sought<'_>) -> Shown {
        let NodeId::Follower(index) = node else { return Shown::Yes };
        let sent = self.sent.borrow();
        let mut matching = sent.iter().enumerate().filter(|(_, (value, _))| value.contains(sought.text()));
        matching.any(|(number, (_, at))| (self.lag)(number, index).is_some_and(|lag| at.elapsed() >= lag)).into()
    }
}

#[tokio::test(start_paused = true)]
async fn writes_follow_each_other_at_once_only_if_the_leader_skips_followers() {
    let skips: fn(usize, u32) -> _ = |number, index| (number == 2 * index as usize).then_some(Duration::ZERO);
    let sleeps: fn(usize, u32) -> _ = |_, index| Some(Duration::from_millis(1_400) * index);
    for (lag, expected) in [(skips, (9, 2)), (sleeps, (4, 5))] {
        let (nodes, start) = (Lagging { lag, sent: RefCell::default() }, Instant::now());
        let experiment = Experiment { quorums: vec![Quorum::constant(1)], ..Experiment::default() };
        Formation::default().wait(&nodes, &experiment, async || NodeStates::Running).await;
        assert_eq!((nodes.sent.borrow().len(), start.elapsed().as_secs()), expected);
    }
}
