//! Observes labctl and its node processes through `/proc`, so that tests can wait for events.

use std::fs;
use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::path::PathBuf;
use std::process::Child;

use labctl_test_support::wait::wait_until;
use rustix::process::Pid;

fn proc_path(pid: Pid, name: &str) -> PathBuf {
    format!("/proc/{}/{name}", pid.as_raw_nonzero()).into()
}

/// The fields of proc_pid_stat(5), starting with the state. `None` if the process no longer exists.
fn stat(pid: Pid) -> Option<Vec<String>> {
    let line = fs::read_to_string(proc_path(pid, "stat")).ok()?;
    Some(line.rsplit_once(')')?.1.split_whitespace().map(str::to_owned).collect())
}

fn node_name(pid: Pid) -> Option<String> {
    let environment = fs::read_to_string(proc_path(pid, "environ")).ok()?;
    environment.split('\0').find_map(|variable| variable.strip_prefix("NODE_NAME=")).map(str::to_owned)
}

pub(crate) fn nodes_started_by(labctl: &Child) -> Vec<Pid> {
    let threads = fs::read_dir(proc_path(Pid::from_child(labctl), "task")).into_iter().flatten().flatten();
    let children: String =
        threads.filter_map(|thread| fs::read_to_string(thread.path().join("children")).ok()).collect();
    let pids = children.split_whitespace().filter_map(|pid| Pid::from_raw(pid.parse().ok()?));
    pids.filter(|pid| node_name(*pid).is_some()).collect()
}

pub(crate) fn find_node(nodes: &[Pid], name: &str) -> Pid {
    *nodes.iter().find(|pid| node_name(**pid).as_deref() == Some(name)).unwrap()
}

/// A zombie process counts as exited.
pub(crate) fn wait_for_exit(nodes: &[Pid]) {
    wait_until("the nodes to exit", || nodes.iter().all(|pid| stat(*pid).is_none_or(|fields| fields[0] == "Z")));
}

/// Waits until labctl has used `ticks` more clock ticks (10 ms each) of user CPU time. Unlike a sleep, this guarantees
/// progress on a busy machine.
pub(crate) fn wait_for_cpu_time(labctl: &Child, ticks: u64) {
    let user_time = || stat(Pid::from_child(labctl)).unwrap()[11].parse::<u64>().unwrap();
    let target = user_time() + ticks;
    wait_until("labctl to use CPU time", || user_time() >= target);
}

/// Waits until the leader has at least `messages` replication messages in flight, which shows that the workload runs.
pub(crate) fn wait_for_replication(nodes: &[Pid], messages: u64) {
    let leader = find_node(nodes, "leader");
    // The socket table lists every connection on the machine and can take long to read, so it is not polled for longer
    // than necessary.
    let mut port = None;
    wait_until("the workload to start", || {
        port = port.or_else(|| listening_port(leader));
        port.and_then(in_flight) >= Some(messages)
    });
}

fn listening_port(pid: Pid) -> Option<u16> {
    const LISTEN: &str = "0A";
    let descriptors = fs::read_dir(proc_path(pid, "fd")).ok()?.flatten();
    let open: Vec<PathBuf> = descriptors.filter_map(|descriptor| fs::read_link(descriptor.path()).ok()).collect();
    fs::read_to_string(proc_path(pid, "net/tcp")).ok()?.lines().find_map(|line| {
        let fields: Vec<&str> = line.split_whitespace().collect();
        let (address, state, inode) = (fields[1], fields[3], fields[9]);
        let port = u16::from_str_radix(address.split_once(':')?.1, 16).ok()?;
        (state == LISTEN && open.contains(&format!("socket:[{inode}]").into())).then_some(port)
    })
}

fn in_flight(port: u16) -> Option<u64> {
    let mut stream = TcpStream::connect(("127.0.0.1", port)).ok()?;
    stream.write_all(b"GET /health HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n").ok()?;
    let mut response = String::new();
    stream.read_to_string(&mut response).ok()?;
    serde_json::from_str::<serde_json::Value>(response.split_once("\r\n\r\n")?.1).ok()?["in_flight"].as_u64()
}
