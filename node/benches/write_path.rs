//! Benchmarks the write path without sockets: `cargo bench -p labnode`.
//!
//! The experiment `labnode-throughput` measures it over TCP.
#![expect(clippy::unwrap_used, reason = "a benchmark may panic")]

use std::sync::Arc;

use axum::Router;
use axum::body::Body;
use axum::http::{Request, StatusCode};
use divan::Bencher;
use labctl_network::clock::Clock;
use labnode::api;
use labnode::config::{BaseUrl, NodeConfig};
use labnode::follower::Follower;
use labnode::leader::{Leader, Write};
use labnode::node::Node;
use labnode::transport::DirectTransport;
use tokio::runtime::{Builder, Runtime};
use tower::ServiceExt;

fn main() {
    divan::main();
}

fn runtime() -> Runtime {
    Builder::new_current_thread().enable_all().build().unwrap()
}

fn config(role: &str, followers: usize) -> NodeConfig {
    let urls: Vec<String> = (1..=followers).map(|number| format!("http://f{number}:8000")).collect();
    NodeConfig::from_vars(|name| match name {
        "ROLE" => Some(role.to_owned()),
        "FOLLOWERS" => Some(urls.join(",")),
        "WRITE_QUORUM" => Some(followers.to_string()),
        "MIN_DELAY_MS" | "MAX_DELAY_MS" => Some("0".to_owned()),
        _ => None,
    })
    .unwrap()
}

fn follower() -> Arc<Follower> {
    Arc::new(Follower::new(config("follower", 0), Clock::monotonic()))
}

/// Creates a leader that calls its followers directly.
fn leader(followers: usize) -> Arc<Leader> {
    let nodes = (0..followers).map(|_| follower()).collect();
    let config = config("leader", followers);
    assert_eq!(config.followers.first().map(BaseUrl::host), Some("f1:8000"));
    Arc::new(Leader::new(config, Clock::monotonic(), Arc::new(DirectTransport::new(nodes))))
}

/// Measures one write, from version assignment to the last acknowledgement, by follower count.
#[divan::bench(args = [1, 5, 20])]
fn put(bencher: Bencher<'_, '_>, followers: usize) {
    let (runtime, leader) = (runtime(), leader(followers));
    bencher.bench_local(|| {
        let write = Write { key: "k1".to_owned(), value: "value".to_owned(), id: None };
        runtime.block_on(leader.put(write, leader.clock.now_us())).unwrap()
    });
}

/// Like `put` with five followers, by value size.
#[divan::bench(args = [16, 1_024, 65_536])]
fn put_bytes(bencher: Bencher<'_, '_>, bytes: usize) {
    let (runtime, leader, value) = (runtime(), leader(5), "v".repeat(bytes));
    bencher.bench_local(|| {
        let write = Write { key: "k1".to_owned(), value: value.clone(), id: None };
        runtime.block_on(leader.put(write, leader.clock.now_us())).unwrap()
    });
}

/// Measures `PUT /kv/k1` through the router.
#[divan::bench]
fn put_request(bencher: Bencher<'_, '_>) {
    let (runtime, router) = (runtime(), api::router(Arc::new(Node::Leader(leader(5)))));
    let request = || Request::put("/kv/k1").body(Body::from(r#"{"value":"value"}"#)).unwrap();
    bencher.with_inputs(request).bench_local_values(|request| send(&runtime, &router, request));
}

/// Measures `POST /replicate` by batch size.
#[divan::bench(args = [2, 16, 256])]
fn replicate_request(bencher: Bencher<'_, '_>, copies: usize) {
    let (runtime, router) = (runtime(), api::router(Arc::new(Node::Follower(follower()))));
    let copies: Vec<String> =
        (0..copies).map(|copy| format!(r#"{{"key":"k{}","value":"value","version":{copy}}}"#, copy % 10)).collect();
    let body = format!(r#"{{"copies":[{}]}}"#, copies.join(","));
    let request = || Request::post("/replicate").body(Body::from(body.clone())).unwrap();
    bencher.with_inputs(request).bench_local_values(|request| send(&runtime, &router, request));
}

fn send(runtime: &Runtime, router: &Router, request: Request<Body>) {
    let response = runtime.block_on(router.clone().oneshot(request)).unwrap();
    assert_eq!(response.status(), StatusCode::OK);
}
