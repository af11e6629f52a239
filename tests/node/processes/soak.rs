//! Sustained load without injected delay. To run it for half an hour:
//!
//! ```text
//! LABNODE_SOAK_S=1800 cargo test --release -p labnode-tests --test node -- --ignored --nocapture soak
//! ```

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use axum::http::{Request, StatusCode};
use bytes::Bytes;
use http_body_util::{BodyExt, Full};
use hyper_util::client::legacy::Client;
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::rt::TokioExecutor;

use crate::support::Node;

/// The number of concurrent writes.
const WRITERS: usize = 64;
const KEYS: u64 = 1_000;
/// The number of memory samples.
const SAMPLES: u32 = 60;
/// The growth allowed between the two halves of the test, for allocator noise. A leak of one byte per write would reach
/// 13 MB in half an hour.
const SLACK_KB: u64 = 2_048;

#[test]
#[ignore = "slow: runs for LABNODE_SOAK_S seconds (default 10)"]
fn soak_loses_no_write_and_leaks_no_memory() {
    let seconds: u64 = std::env::var("LABNODE_SOAK_S").map_or(10, |text| text.parse().unwrap());
    // The trace must be full, and stop growing, well before the middle of the test.
    let trace_capacity = (100 * seconds).min(100_000);
    let capacity = trace_capacity.to_string();
    let vars = [
        ("REPLICATION_ORDER", "version"),
        ("TRACE_CAPACITY", capacity.as_str()),
        // A busy machine must not cause timeouts that look like lost writes.
        ("REPLICATION_TIMEOUT_S", "120"),
        ("GLOBAL_REQUEST_TIMEOUT_S", "240"),
        ("RUST_LOG", "warn"),
    ];
    let follower = || Node::start(&[&[("ROLE", "follower")], vars.as_slice()].concat());
    let followers: Vec<Node> = (0..5).map(|_| follower()).collect();
    // With a lower quorum, a follower that is short of CPU time would fall behind, and its queue would look like a leak
    // in the leader.
    let leader = Node::leader(&followers, &[&[("WRITE_QUORUM", "5")], vars.as_slice()].concat());

    let nodes: Vec<&Node> = std::iter::once(&leader).chain(&followers).collect();
    let writes = Arc::new(AtomicU64::new(0));
    let end = Instant::now() + Duration::from_secs(seconds);
    let load = {
        let (address, writes) = (leader.address.clone(), Arc::clone(&writes));
        std::thread::spawn(move || load(&address, &writes, end))
    };
    let mut memory_kb = Vec::new();
    for _ in 0..SAMPLES {
        std::thread::sleep(Duration::from_secs(seconds) / SAMPLES);
        let sample: Vec<u64> = nodes.iter().map(|node| node.resident_kb()).collect();
        println!("{:>10} writes, resident kB: {sample:?}", writes.load(Ordering::Relaxed));
        memory_kb.push(sample);
    }
    load.join().unwrap();

    let writes = writes.load(Ordering::Relaxed);
    while leader.request("GET", "/health", "").1["in_flight"] != 0 {}
    let versions = leader.request("GET", "/debug/store", "").1["versions"].clone();
    assert_eq!(versions.as_object().unwrap().values().map(|version| version.as_u64().unwrap()).max(), Some(writes));
    for follower in &followers {
        assert_eq!(follower.request("GET", "/debug/store", "").1["versions"], versions);
        let trace = follower.request("GET", "/debug/trace", "").1;
        assert_eq!(trace["dropped"], writes.saturating_sub(trace_capacity));
        assert_eq!(trace["records"].as_array().unwrap().len() as u64, writes.min(trace_capacity));
    }
    let (earlier, later) = memory_kb.split_at(memory_kb.len() / 2);
    for (index, node) in nodes.iter().enumerate() {
        let peak = |samples: &[Vec<u64>]| samples.iter().map(|sample| sample[index]).max().unwrap();
        let (before, after) = (peak(earlier), peak(later));
        assert!(after <= before + SLACK_KB, "node {index} at {} grew from {before} to {after} kB", node.address);
    }
    println!("{writes} writes in {seconds} s: none lost");
}

/// Sends writes from [`WRITERS`] clients until `end`, counts them, and asserts that every write succeeds.
fn load(leader: &str, writes: &Arc<AtomicU64>, end: Instant) {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    runtime.block_on(async {
        let client = Client::builder(TokioExecutor::new()).build_http();
        let writer = |_| tokio::spawn(write(client.clone(), leader.to_owned(), Arc::clone(writes), end));
        for writer in (0..WRITERS).map(writer).collect::<Vec<_>>() {
            writer.await.unwrap();
        }
    });
}

async fn write(client: Client<HttpConnector, Full<Bytes>>, leader: String, writes: Arc<AtomicU64>, end: Instant) {
    while Instant::now() < end {
        let number = writes.fetch_add(1, Ordering::Relaxed);
        let body = Full::from(format!("{{\"value\":\"v{number}\"}}"));
        let request = Request::put(format!("http://{leader}/kv/k{}", number % KEYS)).body(body).unwrap();
        let response = client.request(request).await.unwrap();
        assert_eq!(response.status(), StatusCode::OK, "write {number}");
        response.into_body().collect().await.unwrap();
    }
}
