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

/// Sends ten writes in sequence. Returns the numbers of acknowledged writes, processed writes and their connections.
async fn write_to(server: Server) -> (usize, usize, usize) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let endpoints = Endpoints { leader: listener.local_addr().unwrap().to_string(), followers: Vec::new() };
    let ports = Ports::default();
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
    let client = HttpClient::new(&endpoints, Clock::monotonic()).unwrap();
    let [ready, write] = ["GET /", "PUT /"].map(|line| Exchange::constant(line, None).fill(&RequestValues::default()));
    let time = if server == Server::OneConnectionAtATime { Duration::from_millis(200) } else { SMALL.time };
    client.keep_connections([NodeId::Leader].into_iter(), 1, &ready, Limits { time, ..SMALL }).await;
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
