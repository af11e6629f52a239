//! Tests of the client against servers that treat their connections differently.

use std::io::{BufRead as _, BufReader, Write as _};
use std::net::{TcpListener, TcpStream};
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::Duration;

use super::{Exchange, HttpClient, Limits, RequestValues, SMALL};
use crate::Clock;
use labctl_core::model::{Endpoints, NodeId};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Server {
    KeepsConnections,
    /// Closes each connection shortly after its first response, without notice.
    ClosesLate,
    ClosesAfterWrites,
    OneConnectionAtATime,
}

/// The client's port for each write that the server has processed.
type Ports = Arc<Mutex<Vec<u16>>>;

fn serve(server: Server, stream: &TcpStream, ports: &Ports) {
    let mut is_write = false;
    for line in BufReader::new(stream).lines().map_while(Result::ok) {
        is_write |= line.starts_with("PUT");
        if !line.is_empty() {
            continue;
        }
        if is_write {
            ports.lock().unwrap().push(stream.peer_addr().unwrap().port());
        }
        let _ = { stream }.write_all(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n");
        if server == Server::ClosesLate || server == Server::ClosesAfterWrites && is_write {
            return thread::sleep(Duration::from_millis(50));
        }
        is_write = false;
    }
}

/// Returns the server's address.
fn start(server: Server, ports: &Ports) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap().to_string();
    let shared = ports.clone();
    thread::spawn(move || {
        for stream in listener.incoming().flatten() {
            let ports = shared.clone();
            let connection = thread::spawn(move || serve(server, &stream, &ports));
            if server == Server::OneConnectionAtATime {
                connection.join().unwrap();
            }
        }
    });
    address
}

/// Sends ten writes in sequence. Returns the numbers of acknowledged writes, processed writes and their connections.
async fn write_to(server: Server) -> (usize, usize, usize) {
    let ports = Ports::default();
    let endpoints = Endpoints { leader: start(server, &ports), followers: Vec::new() };
    let client = HttpClient::new(&endpoints, Clock::monotonic()).unwrap();
    let [ready, write] = ["GET /", "PUT /"].map(|line| Exchange::constant(line, None).fill(&RequestValues::default()));
    let time = if server == Server::OneConnectionAtATime { Duration::from_millis(200) } else { SMALL.time };
    client.keep_connections(NodeId::Leader, 1, &ready, Limits { time, ..SMALL }).await;
    let mut acknowledged = 0;
    for _ in 0..10 {
        acknowledged += usize::from(client.send(NodeId::Leader, &write, SMALL).await.response.is_ok());
    }
    let mut ports = ports.lock().unwrap().clone();
    let processed = ports.len();
    ports.dedup();
    (acknowledged, processed, ports.len())
}

#[tokio::test]
async fn connections_are_reused_only_if_the_server_keeps_them() {
    let (acknowledged, processed, connections) = write_to(Server::KeepsConnections).await;
    assert!((acknowledged, processed) == (10, 10) && connections < 10, "{acknowledged} {processed} {connections}");
    assert_eq!(write_to(Server::ClosesLate).await, (10, 10, 10));
    assert_eq!(write_to(Server::OneConnectionAtATime).await, (10, 10, 10));
}

#[tokio::test]
async fn a_write_on_a_closed_connection_is_not_repeated_and_ends_the_reuse() {
    let (acknowledged, processed, _) = write_to(Server::ClosesAfterWrites).await;
    assert!(acknowledged >= 9 && processed == acknowledged, "{acknowledged} {processed}");
}

#[tokio::test]
async fn no_connection_is_kept_to_a_follower_that_serves_one_at_a_time() {
    let [leader, follower] =
        [Server::KeepsConnections, Server::OneConnectionAtATime].map(|server| start(server, &Ports::default()));
    let endpoints = Endpoints { leader, followers: vec![follower] };
    let [client, other] = [(); 2].map(|()| HttpClient::new(&endpoints, Clock::monotonic()).unwrap());
    let read = Exchange::constant("GET /", None).fill(&RequestValues::default());
    let (follower, short) = (NodeId::Follower(0), Limits { time: Duration::from_millis(200), ..SMALL });
    client.keep_connections(follower, 2, &read, short).await;
    client.keep_connections(NodeId::Leader, 2, &read, SMALL).await;
    // The reads would keep a pooled connection open for as long as the other client waits.
    let poll = async {
        loop {
            client.send(follower, &read, SMALL).await.response.unwrap();
        }
    };
    tokio::select! {
        biased;
        () = poll => {}
        sent = other.send(follower, &read, SMALL) => assert!(sent.response.is_ok()),
    }
}

#[tokio::test]
async fn a_write_without_a_body_has_a_length_and_a_byte_order_mark_is_skipped() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let endpoints = Endpoints { leader: listener.local_addr().unwrap().to_string(), followers: Vec::new() };
    thread::spawn(move || {
        for mut stream in listener.incoming().flatten() {
            let head = BufReader::new(&stream).lines().map_while(Result::ok).take_while(|line| !line.is_empty());
            let lengths = head.filter(|line| line == "Content-Length: 0").count();
            write!(stream, "HTTP/1.0 200 OK\r\n\r\n\u{feff}{lengths}").unwrap();
        }
    });
    let client = HttpClient::new(&endpoints, Clock::monotonic()).unwrap();
    for (line, lengths) in [("POST /", 1), ("PUT /", 1), ("PATCH /", 1), ("GET /", 0)] {
        let request = Exchange::constant(line, None).fill(&RequestValues::default());
        assert_eq!(client.send(NodeId::Leader, &request, SMALL).await.response.unwrap().parsed(), lengths, "{line}");
    }
}

#[tokio::test]
async fn a_header_may_contain_any_character_except_a_control_character() {
    let endpoints = Endpoints { leader: start(Server::KeepsConnections, &Ports::default()), followers: Vec::new() };
    let client = HttpClient::new(&endpoints, Clock::monotonic()).unwrap();
    for (value, is_sent) in [("Bearer pâté日", true), ("one\r\nx-other: two", false)] {
        let mut request = Exchange::constant("GET /", None).fill(&RequestValues::default());
        request.headers.push(("authorization".to_owned(), value.to_owned()));
        assert_eq!(client.send(NodeId::Leader, &request, SMALL).await.response.is_ok(), is_sent, "{value:?}");
    }
}
