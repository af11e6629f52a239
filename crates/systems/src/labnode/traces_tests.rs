use std::fs;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use labnode::config::NodeConfig;
use labnode::follower::Follower;
use labnode::leader::Leader;
use labnode::node::Node;
use labnode::transport::DirectTransport;
use labnode::wire::{Outcome, Role};
use proptest::prelude::*;

use super::super::DirectClient;
use super::*;
use crate::PlannedWrite;
use labctl_core::model::TimeSpan;

fn timeline(clock: &Clock) -> Timeline<'_> {
    Timeline { clock, start_us: Micros::new(1_000), followers: Followers::constant(3) }
}

impl Timeline<'_> {
    fn copies(&self, dump: TraceDump<LeaderRecord>, offset_us: Micros) -> Result<Vec<ReplicationRow>, String> {
        let mut taken = TakenTrace::default();
        taken.add_copies(dump);
        Ok(self.convert(taken.trace, |at_us| at_us - offset_us)?.copies.iter().collect())
    }

    fn arrivals(&self, dump: TraceDump<FollowerRecord>, offset_us: Micros) -> Result<Vec<ArrivalRow>, String> {
        let mut taken = TakenTrace::default();
        taken.add_arrivals(NodeId::Follower(0), dump);
        Ok(self.convert(taken.trace, |at_us| at_us - offset_us)?.arrivals.iter().collect())
    }
}

fn dump<R>(records: Vec<R>) -> TraceDump<R> {
    TraceDump { node: "leader".to_owned(), role: Role::Leader, now_us: 0, dropped: 0, next: 0, records }
}

fn record(follower: u32, delay_us: u64, sent_us: Option<u64>, acked_us: Option<u64>) -> LeaderRecord {
    let key = "k0".to_owned();
    LeaderRecord {
        write: 0,
        version: 1,
        key,
        follower,
        delay_us,
        ack_delay_us: 3,
        sent_us,
        acked_us,
        outcome: Outcome::Acked,
    }
}

#[test]
fn timestamps_are_relative_to_the_run_start() {
    let clock = Clock::at_zero();
    let rows = timeline(&clock).copies(dump(vec![record(2, 7, Some(5_500), Some(6_000))]), Micros::new(500)).unwrap();
    assert_eq!(
        (rows[0].follower, rows[0].sent_us, rows[0].acked_us),
        (NodeId::Follower(2), Some(Micros::new(4_000)), Some(Micros::new(4_500)))
    );
    assert_eq!((rows[0].delay_us, rows[0].ack_delay_us), (TimeSpan::new(7), Some(TimeSpan::new(3))));
    // Warm-up writes have negative timestamps.
    let rows = timeline(&clock).copies(dump(vec![record(0, 7, Some(400), None)]), Micros::ZERO).unwrap();
    assert_eq!((rows[0].sent_us, rows[0].acked_us), (Some(Micros::new(-600)), None));
}

#[test]
fn catch_up_arrivals_are_marked() {
    let clock = Clock::at_zero();
    let arrival = |catch_up| FollowerRecord { version: 1, key: "k0".to_owned(), applied: true, catch_up, at_us: 2_000 };
    let rows = timeline(&clock).arrivals(dump(vec![arrival(false), arrival(true)]), Micros::ZERO).unwrap();
    assert_eq!(
        rows.iter().map(|row| (row.at_us.get(), row.catch_up)).collect::<Vec<_>>(),
        [(1_000, false), (1_000, true)]
    );
}

#[test]
fn invalid_records_are_rejected_with_a_reason() {
    let clock = Clock::at_zero();
    let refused = |record| timeline(&clock).copies(dump(vec![record]), Micros::ZERO).unwrap_err();
    assert_eq!(refused(record(3, 0, None, None)), "there is no follower with index 3");
    assert_eq!(refused(record(0, 1 << 63, None, None)), format!("a delay of {} us is over ten years", 1_u64 << 63));
    for at_us in [u64::MAX, 1 << 63, i64::MAX as u64, 2 * TIME_LIMIT.get()] {
        assert!(refused(record(0, 0, Some(at_us), None)).contains(&Micros::from(at_us).to_string()));
        let arrival = FollowerRecord { version: 1, key: "k0".to_owned(), applied: true, catch_up: false, at_us };
        assert!(timeline(&clock).arrivals(dump(vec![arrival]), Micros::ZERO).is_err());
    }
}

/// Parses and converts an untrusted trace. Returns whether it is accepted.
fn read(bytes: &[u8], offset_us: i64) -> bool {
    let clock = Clock::at_zero();
    let timeline = timeline(&clock);
    let leader = serde_json::from_slice::<TraceDump<LeaderRecord>>(bytes)
        .is_ok_and(|dump| timeline.copies(dump, Micros::new(offset_us)).is_ok());
    let follower = serde_json::from_slice::<TraceDump<FollowerRecord>>(bytes)
        .is_ok_and(|dump| timeline.arrivals(dump, Micros::new(offset_us)).is_ok());
    leader || follower
}

#[test]
fn only_the_good_corpus_files_are_accepted() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/corpus/traces");
    let mut checked = 0;
    for path in fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path()) {
        let name = path.file_name().unwrap().to_string_lossy().into_owned();
        assert_eq!(read(&fs::read(&path).unwrap(), 0), name.starts_with("good-"), "{name}");
        checked += 1;
    }
    assert!(checked > 5);
}

/// Configures a node of a cluster with two followers, no delays and a trace capacity of ten records.
fn config(role: &str) -> NodeConfig {
    NodeConfig::from_vars(|name| {
        let value = match name {
            "ROLE" => role,
            "FOLLOWERS" if role == "leader" => "http://f1:1,http://f2:1",
            "WRITE_QUORUM" => "2",
            "MIN_DELAY_MS" | "MAX_DELAY_MS" => "0",
            "TRACE_CAPACITY" => "10",
            _ => return None,
        };
        Some(value.to_owned())
    })
    .unwrap()
}

#[tokio::test(start_paused = true)]
async fn incremental_fetching_exceeds_the_trace_capacity() {
    let clock = Clock::at_zero();
    let followers = [0, 1].map(|_| Arc::new(Follower::new(config("follower"), clock)));
    let transport = Arc::new(DirectTransport::new(followers.to_vec()));
    let leader = Arc::new(Leader::new(config("leader"), clock, transport));
    let named =
        followers.into_iter().zip(0..).map(|(follower, index)| (NodeId::Follower(index), Node::Follower(follower)));
    let nodes = named.chain([(NodeId::Leader, Node::Leader(leader))]).collect();
    let client = DirectClient::new(nodes, clock, Duration::from_secs(5));
    let taken = TakenTraces::default();
    for number in 0..20 {
        let write = PlannedWrite { id: WriteId::new(number), key: "k".into(), value: "v".into() };
        assert_eq!(client.put(&write).await.acks, Some(2));
        if number < 15 && number % 5 == 4 {
            taken.take(&client, NodeId::Leader).await.unwrap();
        }
        if number == 8 {
            taken.take(&client, NodeId::Follower(0)).await.unwrap();
        }
    }
    let trace = taken.finish(&client, NodeId::Leader).await.unwrap();
    let versions: Vec<u64> = trace.copies.iter().map(|row| row.version.get()).collect();
    assert_eq!((trace.dropped, versions), (0, (1..=20).flat_map(|version| [version; 2]).collect()));
    // Nine records were fetched, and the node retains ten of the other eleven.
    let trace = taken.finish(&client, NodeId::Follower(0)).await.unwrap();
    assert_eq!((trace.dropped, trace.arrivals.len()), (1, 19));
    let trace = taken.finish(&client, NodeId::Follower(1)).await.unwrap();
    assert_eq!((trace.dropped, trace.arrivals.len()), (10, 10));
}

proptest! {
    #[test]
    fn no_record_makes_labctl_panic(
        follower: u32, delay_us: u64, sent_us: Option<u64>, acked_us: Option<u64>, offset_us: i64,
    ) {
        let clock = Clock::at_zero();
        let rows = timeline(&clock).copies(dump(vec![record(follower, delay_us, sent_us, acked_us)]), Micros::new(offset_us));
        let times = |row: &ReplicationRow| [row.sent_us, row.acked_us].into_iter().flatten().collect::<Vec<_>>();
        for row in rows.unwrap_or_default() {
            prop_assert!(times(&row).iter().all(|at_us| at_us.abs() <= TIME_LIMIT));
        }
    }

    #[test]
    fn no_bytes_make_labctl_panic(bytes in prop::collection::vec(any::<u8>(), 0..200), offset_us: i64) {
        read(&bytes, offset_us);
    }
}
