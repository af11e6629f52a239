use std::future::Future;

use tokio::net::TcpListener;

use super::*;
use crate::transport::MAX_WAITING;

/// The timeout for each test step, long enough for a slow machine.
const TIMEOUT: Duration = Duration::from_secs(20);

/// A connection and the follower's socket.
struct Pair {
    connection: PipelinedConnection,
    follower: TcpStream,
}

impl Pair {
    async fn open() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let base = BaseUrl::parse(&format!("http://{}", listener.local_addr().unwrap())).unwrap();
        let connection = PipelinedConnection::open(base);
        Self { connection, follower: with_timeout(listener.accept()).await.unwrap().0 }
    }

    async fn send(&self, key: &str) -> Answer {
        let body = Replicate { value: "v".to_owned(), version: Some(1), catch_up: false };
        with_timeout(self.connection.send(key, &body)).await.unwrap()
    }

    /// Waits for the given number of requests and returns their keys.
    async fn keys(&mut self, requests: usize) -> Vec<String> {
        let mut read = Vec::new();
        loop {
            let text = String::from_utf8_lossy(&read).into_owned();
            let keys: Vec<String> =
                text.split("POST /replicate/").skip(1).map(|rest| rest.split(' ').next().unwrap().to_owned()).collect();
            if keys.len() == requests && text.ends_with('}') {
                return keys;
            }
            assert!(with_timeout(self.follower.read_buf(&mut read)).await.unwrap() > 0, "{text}");
        }
    }

    async fn respond(&mut self, text: &str) {
        self.follower.write_all(text.as_bytes()).await.unwrap();
    }
}

async fn with_timeout<F: Future>(future: F) -> F::Output {
    tokio::time::timeout(TIMEOUT, future).await.unwrap()
}

fn ok(version: u64) -> String {
    let body = format!(r#"{{"applied":true,"version":{version}}}"#);
    format!("HTTP/1.1 200 OK\r\nContent-Type: application/json\r\ncontent-length: {}\r\n\r\n{body}", body.len())
}

async fn version(response: Answer) -> u64 {
    with_timeout(response).await.unwrap().version
}

async fn error(response: Answer) -> String {
    with_timeout(response).await.unwrap_err().to_string()
}

#[tokio::test]
async fn requests_are_pipelined_and_responses_are_matched_in_order() {
    let mut pair = Pair::open().await;
    let (a, b, c) = (pair.send("a").await, pair.send("b/c").await, pair.send("d").await);
    assert_eq!(pair.keys(3).await, ["a", "b%2Fc", "d"]);
    // Split the second response across two writes.
    let responses = [ok(1), "HTTP/1.1 403 Forbidden\r\ncontent-length: 2\r\n\r\nno".to_owned(), ok(3)].concat();
    let (first, rest) = responses.split_at(ok(1).len() + 20);
    pair.respond(first).await;
    assert_eq!(version(a).await, 1);
    pair.respond(rest).await;
    assert_eq!((error(b).await, version(c).await), ("responded with status 403: no".to_owned(), 3));
}

#[tokio::test]
async fn a_cancelled_request_does_not_shift_later_responses() {
    let mut pair = Pair::open().await;
    drop(pair.send("a").await);
    let b = pair.send("b").await;
    pair.keys(2).await;
    pair.respond(&[ok(1), ok(2)].concat()).await;
    assert_eq!(version(b).await, 2);
}

#[tokio::test]
async fn a_follower_disconnect_fails_outstanding_and_new_requests() {
    let mut pair = Pair::open().await;
    let (a, b) = (pair.send("a").await, pair.send("b").await);
    pair.keys(2).await;
    pair.respond(&ok(1)).await;
    assert_eq!(version(a).await, 1);
    let Pair { connection, follower } = pair;
    drop(follower);
    assert!(error(b).await.starts_with("no response: "));
    let body = Replicate { value: "v".to_owned(), version: Some(1), catch_up: false };
    assert!(with_timeout(connection.send("c", &body)).await.is_err());
}

#[tokio::test]
async fn a_connect_failure_is_reported_in_the_result() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let base = BaseUrl::parse(&format!("http://{}", listener.local_addr().unwrap())).unwrap();
    // An open connection keeps the kernel from assigning the port to another test.
    let _client = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
    let _server = listener.accept().await.unwrap();
    drop(listener);
    let connection = PipelinedConnection::open(base);
    let body = Replicate { value: "v".to_owned(), version: Some(1), catch_up: false };
    let response = with_timeout(connection.send("a", &body)).await.unwrap();
    assert!(error(response).await.starts_with("no response: cannot connect: "));
}

#[tokio::test]
async fn closing_fails_outstanding_and_new_requests() {
    let mut pair = Pair::open().await;
    let a = pair.send("a").await;
    pair.keys(1).await;
    pair.connection.close();
    assert_eq!(error(a).await, "no response: the connection is closed");
    let body = Replicate { value: "v".to_owned(), version: Some(1), catch_up: false };
    assert!(with_timeout(pair.connection.send("b", &body)).await.is_err());
    assert_eq!(with_timeout(pair.follower.read(&mut [0])).await.unwrap(), 0);
}

#[tokio::test]
async fn a_stalled_follower_causes_backpressure() {
    let pair = Pair::open().await;
    let body = Replicate { value: "v".repeat(1_000_000), version: Some(1), catch_up: false };
    let mut sent = 0;
    // The socket buffers absorb a few megabytes.
    while let Ok(response) = tokio::time::timeout(Duration::from_millis(500), pair.connection.send("a", &body)).await {
        drop(response.unwrap());
        sent += 1;
        assert!(sent < 500, "the sender saw no backpressure");
    }
    assert!(sent >= MAX_WAITING);
}

#[tokio::test]
async fn a_malformed_response_closes_the_connection() {
    for response in [
        "HELLO\r\n\r\n".to_owned(),
        "HTTP/1.1 200 OK\r\n\r\n".to_owned(),
        "HTTP/1.1 200 OK\r\ncontent-length: 99999999\r\n\r\n".to_owned(),
        "HTTP/1.1 200 OK\r\ncontent-length: -1\r\n\r\n".to_owned(),
        format!("HTTP/1.1 200 OK\r\nx: {}", "y".repeat(MAX_HEAD_BYTES)),
    ] {
        let mut pair = Pair::open().await;
        let a = pair.send("a").await;
        pair.keys(1).await;
        pair.respond(&response).await;
        let message = error(a).await;
        assert!(message.starts_with("no response: "), "{message}");
        assert_eq!(with_timeout(pair.follower.read(&mut [0])).await.unwrap_or(0), 0, "{response}");
    }
}

#[tokio::test]
async fn an_unsolicited_response_closes_the_connection() {
    let mut pair = Pair::open().await;
    pair.respond(&ok(1)).await;
    assert_eq!(with_timeout(pair.follower.read(&mut [0])).await.unwrap_or(0), 0);
}

#[tokio::test(start_paused = true)]
async fn an_idle_connection_is_closed() {
    let mut pair = Pair::open().await;
    let a = pair.send("a").await;
    pair.keys(1).await;
    pair.respond(&ok(1)).await;
    assert_eq!(version(a).await, 1);
    assert_eq!(pair.follower.read(&mut [0]).await.unwrap(), 0);
}
