use axum::routing::get;
use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream, duplex};
use tokio::time::{Instant, sleep};

use super::*;

/// Requests 64 KiB over a stream with a 1 KiB buffer. Returns the client end, the server end and the router.
async fn large_request() -> (DuplexStream, DuplexStream, Router) {
    let router = Router::new().route("/", get(|| async { "x".repeat(64 * 1_024) }));
    let (mut client, node) = duplex(1_024);
    client.write_all(b"GET / HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n").await.unwrap();
    (client, node, router)
}

#[tokio::test(start_paused = true)]
async fn a_client_that_never_reads_is_disconnected() {
    let (client, node, router) = large_request().await;
    let started = Instant::now();
    serve(node, router).await;
    assert!((WRITE_DEADLINE..2 * WRITE_DEADLINE).contains(&started.elapsed()), "{:?}", started.elapsed());
    drop(client);
}

#[tokio::test(start_paused = true)]
async fn a_slow_reader_receives_the_complete_response() {
    let (mut client, node, router) = large_request().await;
    let served = tokio::spawn(serve(node, router));
    let (mut response, mut chunk) = (Vec::new(), [0; 1_024]);
    loop {
        sleep(WRITE_DEADLINE / 2).await;
        match client.read(&mut chunk).await.unwrap() {
            0 => break,
            read => response.extend_from_slice(&chunk[..read]),
        }
    }
    served.await.unwrap();
    assert!(response.ends_with(&[b'x'; 64 * 1_024]), "{} bytes", response.len());
}

#[tokio::test(start_paused = true)]
async fn incomplete_headers_time_out() {
    let (mut client, node) = duplex(1_024);
    let served = tokio::spawn(serve(node, Router::new()));
    let started = Instant::now();
    // Send one byte every five seconds. The timeout covers all headers and is not reset by each byte.
    while client.write_all(b"G").await.is_ok() && started.elapsed() < 4 * HEADER_DEADLINE {
        sleep(HEADER_DEADLINE / 6).await;
    }
    served.await.unwrap();
    assert!(started.elapsed() < 2 * HEADER_DEADLINE, "{:?}", started.elapsed());
}
