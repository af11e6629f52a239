use std::assert_matches;
use std::future::Future;
use std::time::Duration;

use axum::Router;
use axum::body::Bytes as BodyBytes;
use axum::extract::Path;
use axum::response::{IntoResponse, Response};
use axum::routing::post;
use tokio::io::AsyncReadExt;
use tokio::net::TcpListener;
use tokio::sync::mpsc;

use super::*;
use crate::wire::{BatchReplicated, CopyAnswer, ReplicateBatch};

/// The timeout for each test step, long enough for a slow machine.
const TIMEOUT: Duration = Duration::from_secs(20);

type Seen = mpsc::UnboundedReceiver<Vec<String>>;

/// Starts a follower that reports the keys in each request.
async fn follower(supports_batches: bool) -> (Arc<Outbox>, Seen) {
    let (sender, seen) = mpsc::unbounded_channel();
    let observer = sender.clone();
    let single = move |Path(key): Path<String>| async move {
        observer.send(vec![key]).unwrap();
        axum::Json(Replicated { applied: true, version: 1, started_us: Some(7) })
    };
    let batch = move |body: BodyBytes| async move { respond(&body, &sender) };
    let mut router = Router::new().route("/replicate/{key}", post(single));
    if supports_batches {
        router = router.route("/replicate", post(batch));
    }
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let outbox = outbox(&listener);
    tokio::spawn(crate::server::run(listener, router, std::future::pending()));
    (outbox, seen)
}

/// Responds to a batch, using each message's index as its version.
fn respond(body: &[u8], observer: &mpsc::UnboundedSender<Vec<String>>) -> Response {
    let ReplicateBatch { copies } = serde_json::from_slice(body).unwrap();
    observer.send(copies.iter().map(|copy| copy.key.to_string()).collect()).unwrap();
    let respond = |(version, copy): (u64, &crate::wire::ReplicateCopy<'_>)| match &*copy.key {
        "bad" => CopyAnswer { error: Some("bad_key".to_owned()), ..CopyAnswer::default() },
        _ => CopyAnswer { applied: Some(true), version: Some(version), ..CopyAnswer::default() },
    };
    let answers = (0..).zip(&copies).map(respond).collect();
    axum::Json(BatchReplicated { answers, started_us: Some(7) }).into_response()
}

fn outbox(listener: &TcpListener) -> Arc<Outbox> {
    let base = BaseUrl::parse(&format!("http://{}", listener.local_addr().unwrap())).unwrap();
    Arc::new(Outbox::new(base))
}

type ReplyReceiver = oneshot::Receiver<Result<Replicated, TransportError>>;

fn send(outbox: &Arc<Outbox>, key: &str, value: &str) -> ReplyReceiver {
    let (sender, reply) = oneshot::channel();
    let body = Replicate { value: value.to_owned(), version: Some(1), catch_up: false };
    outbox.send(OutgoingMessage { key: Arc::from(key), body: Arc::new(body), reply: sender });
    reply
}

async fn with_timeout<F: Future>(future: F) -> F::Output {
    tokio::time::timeout(TIMEOUT, future).await.unwrap()
}

#[tokio::test]
async fn simultaneous_messages_are_batched_and_get_separate_results() {
    let (outbox, mut seen) = follower(true).await;
    let copies: Vec<_> = ["c", "bad", "a"].into_iter().map(|key| send(&outbox, key, "v")).collect();
    let mut answers = Vec::new();
    for copy in copies {
        answers.push(with_timeout(copy).await.unwrap().map_err(|error| error.to_string()));
    }
    let done = |version| Ok(Replicated { applied: true, version, started_us: Some(7) });
    assert_eq!(answers, [done(0), Err("responded with status 400: bad_key: ".to_owned()), done(2)]);
    assert_eq!(seen.recv().await.unwrap(), ["c", "bad", "a"]);
    assert!(seen.try_recv().is_err());
}

#[tokio::test]
async fn single_and_large_messages_are_not_batched() {
    let (outbox, mut seen) = follower(true).await;
    with_timeout(send(&outbox, "a/b", "v")).await.unwrap().unwrap();
    assert_eq!(seen.recv().await.unwrap(), ["a/b"]);
    let large = "v".repeat(MAX_BATCH_BYTES);
    let copies =
        [("a", "v"), ("b", "v"), ("c", large.as_str()), ("d", "v")].map(|(key, value)| send(&outbox, key, value));
    for copy in copies {
        with_timeout(copy).await.unwrap().unwrap();
    }
    assert_eq!(with_timeout(seen.recv()).await.unwrap(), ["a", "b"]);
    assert_eq!(with_timeout(seen.recv()).await.unwrap(), ["c"]);
    assert_eq!(with_timeout(seen.recv()).await.unwrap(), ["d"]);
}

#[tokio::test]
async fn batching_falls_back_to_single_requests() {
    let (outbox, mut seen) = follower(false).await;
    for _ in 0..2 {
        let copies = ["a", "b", "c"].map(|key| send(&outbox, key, "v"));
        let mut keys = Vec::new();
        for copy in copies {
            with_timeout(copy).await.unwrap().unwrap();
            keys.extend(with_timeout(seen.recv()).await.unwrap());
        }
        keys.sort_unstable();
        assert_eq!(keys, ["a", "b", "c"]);
    }
}

#[tokio::test]
async fn a_cancelled_message_is_not_sent() {
    let (outbox, mut seen) = follower(true).await;
    let a = send(&outbox, "a", "v");
    drop(send(&outbox, "b", "v"));
    let c = send(&outbox, "c", "v");
    with_timeout(a).await.unwrap().unwrap();
    with_timeout(c).await.unwrap().unwrap();
    assert_eq!(seen.recv().await.unwrap(), ["a", "c"]);
}

#[tokio::test]
async fn a_request_is_aborted_when_all_its_messages_are_cancelled() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let outbox = outbox(&listener);
    let (a, b) = (send(&outbox, "a", "v"), send(&outbox, "b", "v"));
    let (mut connection, _) = with_timeout(listener.accept()).await.unwrap();
    let mut request = Vec::new();
    while !request.ends_with(b"]}") {
        assert!(with_timeout(connection.read_buf(&mut request)).await.unwrap() > 0);
    }
    drop(a);
    let early = tokio::time::timeout(Duration::from_millis(50), connection.read_buf(&mut request)).await;
    assert!(early.is_err(), "the connection closed while a message was still pending");
    drop(b);
    assert_eq!(with_timeout(connection.read_buf(&mut request)).await.unwrap_or(0), 0);
}

#[tokio::test]
async fn a_broken_connection_fails_its_batch_and_is_replaced() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let outbox = outbox(&listener);
    let (a, b) = (send(&outbox, "a", "v"), send(&outbox, "b", "v"));
    drop(with_timeout(listener.accept()).await.unwrap());
    for copy in [a, b] {
        assert_matches!(with_timeout(copy).await.unwrap(), Err(TransportError::NoAnswer(_)));
    }
    let c = send(&outbox, "c", "v");
    let _connection = with_timeout(listener.accept()).await.unwrap();
    drop(c);
}
