//! Messages that are still queued in a proxy when a node fails.

use std::io::{ErrorKind, Read, Write};
use std::net::TcpStream;
use std::path::Path;
use std::thread;
use std::time::{Duration, Instant};

use labctl_clusters::{Cluster, ClusterSpec, ProcessCluster};
use labctl_core::config::{Experiment, Network};
use labctl_core::model::{Dialer, NodeAction, NodeId};
use labctl_run::systems::System as _;
use labctl_run::systems::labnode::LabNode;
use labctl_test_support::wait::wait_until;
use tokio_util::sync::CancellationToken;

use crate::program;

/// This timeout is longer than any test step and much shorter than the link delay.
const TIMEOUT: Duration = Duration::from_secs(60);

/// A cluster whose followers dial the leader. Data from the leader is delayed by an hour.
fn cluster() -> ProcessCluster {
    let network = Network { delay: "constant(3600000)".parse().unwrap(), ..Network::default() };
    let experiment = Experiment { network, followers: 2.try_into().unwrap(), ..Experiment::default() };
    let quorum = 1.try_into().unwrap();
    let nodes = LabNode.nodes(&experiment, quorum);
    let spec = ClusterSpec::new(&"proxies".parse().unwrap(), &experiment, quorum, nodes, Dialer::Follower, false);
    let mut cluster = ProcessCluster::new(spec, Path::new(program::labctl()), None);
    cluster.up(&CancellationToken::new()).unwrap();
    cluster
}

fn log(cluster: &mut ProcessCluster, name: &str) -> String {
    String::from_utf8(cluster.logs().remove(name).unwrap()).unwrap()
}

/// Polls the proxy's log for its address, which is logged shortly after the proxy is ready.
fn address(cluster: &mut ProcessCluster, link: &str) -> String {
    let deadline = Instant::now() + TIMEOUT;
    loop {
        let log = log(cluster, link);
        match log.split("listens on ").nth(1).and_then(|rest| rest.split_once(' ')) {
            Some((address, _)) => return address.to_owned(),
            None => assert!(Instant::now() < deadline, "{log}"),
        }
        thread::sleep(Duration::from_millis(10));
    }
}

/// Connects to the leader through `link` and sends a request.
fn send_request(cluster: &mut ProcessCluster, link: &str) -> TcpStream {
    let address = address(cluster, link);
    let mut stream = TcpStream::connect(address).unwrap();
    stream.write_all(b"GET /health HTTP/1.1\r\nHost: x\r\n\r\n").unwrap();
    stream
}

fn read_response(mut stream: TcpStream, timeout: Duration) -> std::io::Result<usize> {
    stream.set_read_timeout(Some(timeout)).unwrap();
    stream.read(&mut [0; 64])
}

#[test]
fn kill_or_stop_discards_queued_messages() {
    for act in [NodeAction::Kill, NodeAction::Stop] {
        for node in [NodeId::Leader, NodeId::Follower(0)] {
            let mut cluster = cluster();
            let (f1, f2) = (send_request(&mut cluster, "link-f1"), send_request(&mut cluster, "link-f2"));
            cluster.inject(node, &[act], &CancellationToken::new()).unwrap();
            assert_eq!(read_response(f1, TIMEOUT).unwrap_err().kind(), ErrorKind::ConnectionReset, "{act:?} {node}");
            let f2 = read_response(f2, if node.is_leader() { TIMEOUT } else { Duration::from_millis(50) });
            let expected = if node.is_leader() { ErrorKind::ConnectionReset } else { ErrorKind::WouldBlock };
            assert_eq!(f2.unwrap_err().kind(), expected, "{act:?} {node}");
            cluster.down().unwrap();
        }
    }
}

#[test]
fn every_proxy_is_notified_of_the_workload_start() {
    let mut cluster = cluster();
    cluster.start_epoch().unwrap();
    for link in ["link-f1", "link-f2"] {
        wait_until("the proxy to log the command", || log(&mut cluster, link).contains("epoch"));
        let log = log(&mut cluster, link);
        assert_eq!(log.matches("epoch").count(), 1, "{log}");
    }
    cluster.down().unwrap();
}
