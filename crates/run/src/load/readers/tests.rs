use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicUsize, Ordering};

use async_trait::async_trait;
use tokio::join;

use super::*;
use crate::load::Unwatched;
use labctl_core::config::Workload;
use labctl_core::model::{Endpoints, Role, StoreDump};
use labctl_systems::{PendingCopies, PlannedWrite, SettleLimits, Trace, WriteAnswer};

/// Followers with fixed replication delays and a fixed response time.
struct Followers {
    clock: Clock,
    /// The replication delay per follower. `None` makes the follower's reads fail.
    delays_ms: Vec<Option<u64>>,
    answer_ms: u64,
    /// Whether one request may read several keys.
    reads_many: bool,
    /// Each key's written values and send times.
    sent: Mutex<BTreeMap<String, Vec<(String, u64)>>>,
    requests: AtomicUsize,
    in_flight: AtomicUsize,
    peak_in_flight: AtomicUsize,
}

impl Followers {
    fn new(clock: Clock, delays_ms: &[Option<u64>], answer_ms: u64) -> Self {
        let (sent, requests, in_flight, peak_in_flight) = Default::default();
        let (delays_ms, reads_many) = (delays_ms.to_vec(), false);
        Self { clock, delays_ms, answer_ms, reads_many, sent, requests, in_flight, peak_in_flight }
    }

    fn send(&self, write: &PlannedWrite) {
        let mut sent = self.sent.lock().unwrap();
        sent.entry(write.key.to_string()).or_default().push((write.value.clone(), self.clock.now_us()));
    }

    fn visible_value(&self, node: NodeId, key: &str) -> Option<Option<String>> {
        let delay_ms = self.delays_ms[node.follower_index().unwrap()]?;
        let sent = self.sent.lock().unwrap();
        Some(self.arrived(sent.get(key), delay_ms).last().map(|(value, _)| value.clone()))
    }

    /// Filters `sent` to the writes that have arrived.
    fn arrived<'a>(
        &self,
        sent: Option<&'a Vec<(String, u64)>>,
        delay_ms: u64,
    ) -> impl Iterator<Item = &'a (String, u64)> + use<'a> {
        let now_us = self.clock.now_us();
        sent.into_iter().flatten().filter(move |(_, at_us)| at_us + delay_ms * 1_000 <= now_us)
    }

    /// Counts a request and delays its response.
    async fn request<T>(&self, answer: impl FnOnce() -> T) -> T {
        self.requests.fetch_add(1, Ordering::Relaxed);
        let now = self.in_flight.fetch_add(1, Ordering::Relaxed) + 1;
        self.peak_in_flight.fetch_max(now, Ordering::Relaxed);
        self.clock.sleep(Duration::from_millis(self.answer_ms)).await;
        self.in_flight.fetch_sub(1, Ordering::Relaxed);
        answer()
    }

    fn found(&self, node: NodeId, key: &str) -> Result<Option<Found>, SessionError> {
        let refusal = || SessionError::new(node, format!("GET {key}"), "refused");
        Ok(self.visible_value(node, key).ok_or_else(refusal)?.map(|value| Found { value, version: None }))
    }
}

#[async_trait]
impl Session for Followers {
    async fn write(&self, _: &PlannedWrite) -> WriteAnswer {
        panic!("readers only read")
    }

    async fn read(&self, node: NodeId, key: &str) -> Result<Option<Found>, SessionError> {
        self.request(move || self.found(node, key)).await
    }

    fn reads_many(&self) -> bool {
        self.reads_many
    }

    async fn read_many(&self, node: NodeId, keys: &[&str]) -> Result<Vec<Option<Found>>, SessionError> {
        self.request(move || keys.iter().map(|key| self.found(node, key)).collect()).await
    }

    /// Returns the follower's values as a log, in arrival order.
    async fn dump(&self, node: NodeId) -> Result<StoreDump, SessionError> {
        let list = move || {
            let delay_ms = self.delays_ms[node.follower_index().unwrap()]
                .ok_or_else(|| SessionError::new(node, "GET /", "refused"))?;
            let sent = self.sent.lock().unwrap();
            let mut arrived: Vec<_> = sent.values().flat_map(|writes| self.arrived(Some(writes), delay_ms)).collect();
            arrived.sort_by_key(|(_, at_us)| *at_us);
            let store =
                (1..).zip(arrived).map(|(place, (value, _))| (format!("#{place:04}").into(), value.into())).collect();
            Ok(StoreDump { node: node.to_string(), role: Role::Follower, store, versions: BTreeMap::new() })
        };
        self.request(list).await
    }

    async fn ready(&self, _: NodeId) -> Result<(), SessionError> {
        panic!("readers only read")
    }

    async fn in_flight(&self) -> Result<PendingCopies, SessionError> {
        panic!("readers only read")
    }

    fn settle_limits(&self) -> SettleLimits {
        panic!("readers only read")
    }

    async fn trace(&self, _: NodeId, _: Micros) -> Result<Option<Trace>, SessionError> {
        panic!("readers only read")
    }

    fn redirect(&self, _: &Endpoints) {}
}

/// Polls while writes are sent `every_ms` apart, and for another `then_ms` afterwards.
async fn probe(followers: &Followers, workload: Workload, every_ms: u64, then_ms: u64) -> Vec<ReadRow> {
    probe_state(followers, workload, every_ms, then_ms, false, &Unwatched).await
}

/// Like [`probe`], optionally treating the followers as logs, or the CPUs as busy.
async fn probe_state(
    followers: &Followers,
    workload: Workload,
    every_ms: u64,
    then_ms: u64,
    is_log: bool,
    progress: &dyn Progress,
) -> Vec<ReadRow> {
    let followers_count = i64::try_from(followers.delays_ms.len()).unwrap();
    let mut experiment =
        Experiment { workload, followers: followers_count.try_into().unwrap(), ..Experiment::default() };
    experiment.reads.probe_ms = Some(10.0.try_into().unwrap());
    let (plan, sent, clock) = (Plan::new(&workload, 42, None), SentWrites::default(), followers.clock);
    let leftovers = Leftovers::find(followers, &plan, experiment.followers, is_log).await;
    let readers = Readers {
        session: followers,
        plan: &plan,
        experiment: &experiment,
        clock: &clock,
        start_us: Micros::from(clock.now_us()),
        sent: &sent,
        is_log,
        leftovers: &leftovers,
        progress,
    };
    let (over, is_over) = watch::channel(false);
    let load = async {
        for write in &plan.writes {
            followers.send(write);
            sent.push(write.id);
            clock.sleep(Duration::from_millis(every_ms)).await;
        }
        clock.sleep(Duration::from_millis(then_ms)).await;
        over.send_replace(true);
    };
    join!(readers.run(is_over), load).0.0
}

fn workload(writes: i64, keys: i64) -> Workload {
    Workload { writes: writes.try_into().unwrap(), keys: keys.try_into().unwrap(), ..Workload::default() }
}

#[tokio::test(start_paused = true)]
async fn polls_bracket_each_arrival() {
    let followers = Followers::new(Clock::at_zero(), &[Some(35), Some(200)], 0);
    let rows = probe(&followers, workload(5, 5), 30, 400).await;
    for write in 0..5_u64 {
        for (index, delay_ms) in [(0, 35), (1, 200)] {
            let arrived = Micros::from((write * 30 + delay_ms) * 1_000);
            let polls =
                || rows.iter().filter(|row| row.node == NodeId::Follower(index) && *row.key == format!("k{write}"));
            let with = polls().find(|row| row.write == Some(WriteId::new(write))).unwrap();
            let without = polls().rfind(|row| row.outcome == ReadOutcome::Absent).unwrap();
            assert!(without.start_us <= arrived && arrived <= with.end(), "{without:?} {with:?}");
            assert!(with.end() - without.start_us <= Micros::new(22_000), "{without:?} {with:?}");
            let after = polls().filter(|row| row.start_us > with.start_us).count();
            assert_eq!(after, 0, "polling stops once the write is seen");
        }
    }
    let numbers: BTreeSet<u64> = rows.iter().map(|row| row.read).collect();
    assert_eq!((numbers.len(), numbers.last()), (rows.len(), Some(&(rows.len() as u64 - 1))));
}

#[tokio::test(start_paused = true)]
async fn failing_follower_is_throttled_and_does_not_delay_others() {
    let followers = Followers::new(Clock::at_zero(), &[None, Some(15)], 0);
    let rows = probe(&followers, workload(20, 20), 0, 200).await;
    let (failed, others): (Vec<_>, Vec<_>) = rows.iter().partition(|row| row.node == NodeId::Follower(0));
    assert!(failed.iter().all(|row| row.outcome == ReadOutcome::Failed && row.write.is_none()));
    assert_eq!(failed[0].error.as_deref(), Some("f1: GET k0: refused"));
    assert!(failed.len() <= 22 * MAX_CONCURRENT, "{}", failed.len());
    let failed = probe(&Followers::new(Clock::at_zero(), &[None], 0), workload(1, 1), 0, 60_000).await;
    assert_eq!(failed.len(), MAX_INITIAL_FAILURES + 1, "only the final round follows the initial failures");
    let seen: BTreeSet<_> = others.iter().filter_map(|row| row.write).collect();
    assert_eq!(seen.len(), 20);
}

#[tokio::test(start_paused = true)]
async fn polling_rate_and_concurrency_are_bounded() {
    let followers = Followers::new(Clock::at_zero(), &[Some(100_000); 5], 0);
    let rows = probe(&followers, workload(1_000, 1_000), 0, 2_000).await;
    let last_round = 5 * 1_000;
    assert!(rows.len() <= 2 * MAX_REQUESTS_PER_S as usize + 2 * last_round, "{}", rows.len());
    assert!(rows.len() >= MAX_REQUESTS_PER_S as usize, "{}", rows.len());
    assert!(followers.peak_in_flight.load(Ordering::Relaxed) <= 5 * MAX_CONCURRENT);
}

#[tokio::test(start_paused = true)]
async fn multi_key_reads_maintain_the_interval() {
    let followers = Followers { reads_many: true, ..Followers::new(Clock::at_zero(), &[Some(300); 5], 1) };
    let rows = probe(&followers, workload(1_000, 1_000), 0, 600).await;
    // There are at most 61 rounds plus the final round, each with two requests of 500 keys.
    let requests = followers.requests.load(Ordering::Relaxed);
    assert!(requests <= 5 * 2 * 62, "{requests}");
    for follower in 0..5 {
        let polls = || rows.iter().filter(|row| row.node == NodeId::Follower(follower) && row.key == "k777");
        let with = polls().find(|row| row.write.is_some()).unwrap();
        let without = polls().rfind(|row| row.outcome == ReadOutcome::Absent).unwrap();
        assert!(without.start_us <= Micros::new(300_000) && with.end() >= Micros::new(300_000));
        assert!(with.end() - without.start_us <= Micros::new(14_000), "{without:?} {with:?}");
    }
    let refused = Followers { reads_many: true, ..Followers::new(Clock::at_zero(), &[None], 0) };
    let rows = probe(&refused, workload(20, 20), 0, 100).await;
    let requests = refused.requests.load(Ordering::Relaxed);
    assert_eq!(rows.len(), requests, "one row per failed request");
    assert!(rows.iter().all(|row| row.outcome == ReadOutcome::Failed && row.key == "k0"));
}

#[tokio::test(start_paused = true)]
async fn log_messages_are_recorded_once_in_order() {
    let followers = Followers::new(Clock::at_zero(), &[Some(35)], 1);
    // Three messages for one key arrive between two polls.
    let rows = probe_state(&followers, workload(6, 2), 1, 200, true, &Unwatched).await;
    let shown: Vec<u64> =
        rows.iter().filter(|row| row.key == "k0").filter_map(|row| row.write).map(WriteId::get).collect();
    assert_eq!(shown, [0, 2, 4], "each message is recorded once");
    let starts: BTreeSet<Micros> = rows.iter().filter(|row| row.write.is_some()).map(|row| row.start_us).collect();
    assert_eq!(starts.len(), 1, "{rows:?}");
    let absent = rows.iter().rfind(|row| row.outcome == ReadOutcome::Absent).unwrap();
    assert!(absent.end() < *starts.first().unwrap());
}

#[tokio::test(start_paused = true)]
async fn polling_times_out_and_ends_with_a_final_round() {
    let followers = Followers::new(Clock::at_zero(), &[Some(3_600_000)], 0);
    let rows = probe(&followers, workload(1, 1), 0, 60_000).await;
    let timeout = Experiment::default().network.replication_timeout_s.duration()
        + Experiment::default().network.global_request_timeout_s.duration();
    let rounds = usize::try_from(timeout.as_millis() / 10).unwrap();
    assert!(rows.len() <= rounds + 3, "{} of {rounds}", rows.len());
    assert_eq!(rows.last().unwrap().start_us, Micros::new(60_000_000));
}

#[tokio::test(start_paused = true)]
async fn backoff_keeps_arrival_error_within_two_percent() {
    let followers = Followers::new(Clock::at_zero(), &[Some(900), Some(5_000)], 0);
    let rows = probe(&followers, workload(1, 1), 0, 6_000).await;
    for (index, delay_ms, width_ms) in [(0, 900, 20), (1, 5_000, 100)] {
        let polls = || rows.iter().filter(|row| row.node == NodeId::Follower(index));
        let with = polls().find(|row| row.write.is_some()).unwrap();
        let without = polls().rfind(|row| row.outcome == ReadOutcome::Absent).unwrap();
        let arrived = Micros::new(delay_ms * 1_000);
        assert!(without.start_us <= arrived && arrived <= with.end(), "{without:?} {with:?}");
        assert!(with.end() - without.start_us <= Micros::new(width_ms * 1_000), "{without:?} {with:?}");
    }
    // Expect 100 polls in the first second and 100 ln 5 in the next four, compared with 500 without backoff.
    let asked = rows.iter().filter(|row| row.node == NodeId::Follower(1)).count();
    assert!((200..=270).contains(&asked), "{asked}");
}

#[tokio::test(start_paused = true)]
async fn costly_reads_are_throttled() {
    let followers = Followers::new(Clock::at_zero(), &[Some(100_000); 5], 4);
    let rows = probe(&followers, workload(20, 20), 0, 10_000).await;
    let last_round = 5 * 20;
    // Polling may use 20% of the 10 s: 500 requests of 4 ms.
    assert!((450..=505 + last_round).contains(&rows.len()), "{}", rows.len());
    let late = rows.iter().filter(|row| (1_000_000..9_900_000).contains(&row.start_us.get())).collect::<Vec<_>>();
    for follower in 0..5 {
        let polls: Vec<_> = late.iter().filter(|row| row.node == NodeId::Follower(follower)).collect();
        assert!(polls.windows(2).all(|pair| pair[0].end() + TimeSpan::new(90_000) <= pair[1].start_us));
        let keys: BTreeSet<&str> = polls.iter().map(|row| row.key.as_str()).collect();
        assert_eq!(keys.len(), 20, "every key is polled");
    }
}

/// CPUs that have no idle time for the first three seconds.
struct BusyAtFirst(Clock);

impl Progress for BusyAtFirst {
    fn write_done(&self, _: &labctl_core::data::WriteRow) {}
    fn settling(&self, _: u64) {}
    fn lacks_cpu(&self) -> bool {
        self.0.now_us() < 3_000_000
    }
}

#[tokio::test(start_paused = true)]
async fn polling_yields_only_while_the_cpus_are_busy() {
    let followers = Followers::new(Clock::at_zero(), &[Some(100_000)], 0);
    let rows = probe_state(&followers, workload(1, 1), 0, 4_000, false, &BusyAtFirst(followers.clock)).await;
    let while_busy = rows.iter().filter(|row| row.start_us < Micros::new(3_000_000)).count();
    assert!((2..=3).contains(&while_busy), "{while_busy}");
    assert!(rows.len() - while_busy >= 20, "{}", rows.len());
}

#[test]
fn the_timeout_follows_the_unseen_write_that_was_noticed_last() {
    let mut unseen = Unseen::default();
    // Client sessions do not send their writes in the order of the IDs.
    for (write, noticed_us) in [(7, 100), (9, 200), (3, 300), (5, 400)] {
        unseen.insert(WriteId::new(write), Micros::new(noticed_us));
    }
    let timeout = TimeSpan::new(1_000);
    for (seen, expiry_us) in [(3, 1_400), (5, 1_200), (5, 1_200), (9, 1_100)] {
        unseen.remove(WriteId::new(seen));
        let is_due = [expiry_us - 1, expiry_us].map(|now_us| unseen.is_due(Micros::new(now_us), timeout));
        assert_eq!(is_due, [true, false], "after write {seen}");
    }
}
