//! The labnode executable: environment, exit status, signals and standard streams.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::process::Stdio;

use crate::support::{Node, command, wait};
use rustix::process::{Pid, Signal, kill_process};

fn stderr_of(vars: &[(&str, &str)], args: &[&str]) -> (Option<i32>, String) {
    let output = command(vars).args(args).stdin(Stdio::null()).output().unwrap();
    (output.status.code(), String::from_utf8(output.stderr).unwrap())
}

#[test]
fn invalid_variable_exits_with_2() {
    let (code, stderr) = stderr_of(&[("ROLE", "leader"), ("WRITE_QUORUM", "many")], &[]);
    assert_eq!(code, Some(2));
    assert_eq!(stderr, "labnode: WRITE_QUORUM=\"many\" is not accepted: expected an integer from 0 to 4294967295\n");
    let (code, stderr) = stderr_of(&[("ROLE", "leader"), ("RUST_LOG", "a=b=c")], &[]);
    assert_eq!(code, Some(2));
    assert!(stderr.starts_with("labnode: RUST_LOG=\"a=b=c\" is not accepted"), "{stderr}");
    assert_eq!(stderr_of(&[("ROLE", "leader")], &["serve"]).0, Some(2));
}

#[test]
fn followers_that_compare_versions_apply_the_writes_of_a_restarted_leader() {
    let followers = [Node::start(&[("ROLE", "follower"), ("REPLICATION_ORDER", "version")])];
    for (value, link) in [("first", "independent"), ("second", "independent"), ("third", "ordered")] {
        let leader = Node::leader(&followers, &[("WRITE_QUORUM", "1"), ("REPLICATION_LINK", link)]);
        let (status, body) = leader.put("k", value);
        assert_eq!((status, body["version"].as_u64()), (200, Some(1)));
        assert_eq!(followers[0].request("GET", "/kv/k", "").1["value"], value);
    }
}

#[test]
fn an_address_in_use_is_named() {
    let node = Node::follower();
    let vars = [("ROLE", "follower"), ("LISTEN_ADDR", node.address.as_str())];
    let (code, stderr) = stderr_of(&vars, &[]);
    assert_eq!(code, Some(1));
    assert!(stderr.contains(&format!("cannot listen on {}", node.address)), "{stderr}");
}

#[test]
fn signals_stop_a_node_during_a_request() {
    for signal in [Signal::TERM, Signal::INT] {
        let nowhere = Node::follower();
        let vars = [
            ("MIN_DELAY_MS", "3000000"),
            ("MAX_DELAY_MS", "3000000"),
            ("REPLICATION_TIMEOUT_S", "3600"),
            ("GLOBAL_REQUEST_TIMEOUT_S", "3600"),
        ];
        let mut leader = Node::leader(&[nowhere], &vars);
        let _idle = leader.connect();
        let mut waiting = leader.connect();
        std::io::Write::write_all(
            &mut waiting,
            b"PUT /kv/k HTTP/1.1\r\nHost: x\r\nContent-Length: 13\r\n\r\n{\"value\":\"v\"}",
        )
        .unwrap();
        while leader.request("GET", "/health", "").1["in_flight"] != 1 {}
        let pid = Pid::from_child(&leader.child);
        kill_process(pid, signal).unwrap();
        assert!(leader.exit().success());
    }
}

#[test]
fn signals_stop_a_proxy_with_queued_messages() {
    for signal in [Signal::TERM, Signal::INT] {
        let node = Node::follower();
        let vars = [
            ("PROXY_TO", node.address.as_str()),
            ("LISTEN_ADDR", "127.0.0.1:0"),
            ("CONTROL_ADDR", "127.0.0.1:0"),
            ("DELAY", "constant(3600000)"),
        ];
        let mut proxy = command(&vars).arg("proxy").spawn().unwrap();
        let lines: Vec<String> =
            BufReader::new(proxy.stdout.take().unwrap()).lines().take(2).map(Result::unwrap).collect();
        assert!(lines[0].starts_with("control on 127.0.0.1:"), "{lines:?}");
        let address = lines[1].strip_prefix("listening on ").unwrap();
        let _idle = TcpStream::connect(address).unwrap();
        let mut waiting = TcpStream::connect(address).unwrap();
        waiting.write_all(b"GET /health HTTP/1.1\r\nHost: x\r\n\r\n").unwrap();
        kill_process(Pid::from_child(&proxy), signal).unwrap();
        assert!(wait(&mut proxy).success());
    }
}

#[test]
fn invalid_proxy_variable_exits_with_2() {
    let (code, stderr) = stderr_of(&[("PROXY_TO", "f1:8000"), ("WRITES_FROM", "leader")], &["proxy"]);
    assert_eq!(code, Some(2));
    assert_eq!(stderr, "labnode: WRITES_FROM=\"leader\" is not accepted: expected dialer or target\n");
}

#[test]
fn closed_stdin_stops_a_node_only_with_exit_with_parent() {
    let mut child = Node::start(&[("ROLE", "follower"), ("EXIT_WITH_PARENT", "1")]);
    let mut orphan = Node::follower();
    drop(orphan.child.stdin.take());
    drop(child.child.stdin.take());
    assert!(child.exit().success());
    assert_eq!(orphan.request("GET", "/health", "").0, 200);
}

#[test]
fn a_quorum_beyond_the_followers_warns_on_standard_error() {
    let mut leader = Node::leader(&[], &[("WRITE_QUORUM", "6")]);
    assert_eq!(leader.put("k", "v").0, 503);
    kill_process(Pid::from_child(&leader.child), Signal::TERM).unwrap();
    leader.exit();
    let mut log = String::new();
    leader.child.stderr.take().unwrap().read_to_string(&mut log).unwrap();
    assert!(log.contains("WRITE_QUORUM=6 exceeds the number of FOLLOWERS (0)"), "{log}");
}

#[test]
fn health_command_detects_a_stopped_node() {
    let node = Node::follower();
    let vars = [("LISTEN_ADDR", node.address.as_str())];
    assert_eq!(stderr_of(&vars, &["health"]), (Some(0), String::new()));
    let address = node.address.clone();
    drop(node);
    let (code, stderr) = stderr_of(&[("LISTEN_ADDR", address.as_str())], &["health"]);
    assert_eq!(code, Some(1));
    assert!(stderr.starts_with(&format!("labnode: no response from {address}: ")), "{stderr}");
}

/// Lowers a process's limit on open files, so that it can open only the given number of additional files.
#[cfg(target_os = "linux")]
fn leave_files(pid: Pid, more: usize) {
    use rustix::process::{Resource, Rlimit, getrlimit, prlimit};

    let open = std::fs::read_dir(format!("/proc/{}/fd", pid.as_raw_nonzero())).unwrap();
    let open: Vec<u64> = open.map(|entry| entry.unwrap().file_name().to_string_lossy().parse().unwrap()).collect();
    // The limit applies to descriptor numbers, and gaps are reused first.
    let limit = (0..).filter(|number| !open.contains(number)).nth(more).unwrap();
    prlimit(Some(pid), Resource::Nofile, Rlimit { current: Some(limit), ..getrlimit(Resource::Nofile) }).unwrap();
}

#[test]
#[cfg(target_os = "linux")]
fn descriptor_exhaustion_is_distinguished_from_a_dead_follower() {
    for is_exhausted in [true, false] {
        let dead = Node::follower();
        let leader = Node::leader(&[dead], &[("WRITE_QUORUM", "1"), ("DELAY_SEED", "1")]);
        let pid = Pid::from_child(&leader.child);
        let mut client = leader.connect();
        let mut request = |text: &str| {
            client.write_all(text.as_bytes()).unwrap();
            let mut response = [0; 4_096];
            let length = client.read(&mut response).unwrap();
            String::from_utf8_lossy(&response[..length]).into_owned()
        };
        assert!(request("GET /health HTTP/1.1\r\nHost: x\r\n\r\n").starts_with("HTTP/1.1 200 "));
        leave_files(pid, if is_exhausted { 0 } else { 100 });
        let put = "PUT /kv/k HTTP/1.1\r\nHost: x\r\nContent-Length: 13\r\n\r\n{\"value\":\"v\"}";
        assert!(request(put).starts_with("HTTP/1.1 503 "));
        leave_files(pid, 100);
        let exhausted = leader.request("GET", "/health", "").1["exhausted"].clone();
        let expected = "reaching a follower: this process has no file descriptor left (EMFILE)";
        assert_eq!(exhausted.as_str(), is_exhausted.then_some(expected));
    }
}

#[test]
fn help_and_version_go_to_standard_output() {
    for (argument, expected) in [("--help", "usage: labnode"), ("--version", "labnode 0.")] {
        let mut child = command(&[]).arg(argument).spawn().unwrap();
        assert!(wait(&mut child).success());
        let mut text = String::new();
        child.stdout.take().unwrap().read_to_string(&mut text).unwrap();
        assert!(text.starts_with(expected), "{text}");
    }
}

#[test]
fn rust_log_sets_the_log_level() {
    let log = |vars: &[(&str, &str)]| {
        let mut node = Node::start(&[&[("ROLE", "follower")], vars].concat());
        kill_process(Pid::from_child(&node.child), Signal::TERM).unwrap();
        node.exit();
        let mut log = String::new();
        node.child.stderr.take().unwrap().read_to_string(&mut log).unwrap();
        log
    };
    assert!(log(&[]).contains("follower listens on "));
    assert_eq!(log(&[("RUST_LOG", "warn")]), "");
}
