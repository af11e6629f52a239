//! Nodes as child processes on loopback, and a client for them.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::path::Path;
use std::process::{Child, Command, ExitStatus, Stdio};
use std::time::{Duration, Instant};

use serde_json::Value;

/// The timeout for each test step, which is much longer than any step should take.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(20);

/// A labnode command whose environment contains only `vars`.
pub(crate) fn command(vars: &[(&str, &str)]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_labnode-under-test"));
    command.env_clear().envs(vars.iter().copied()).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    command
}

/// A running node; killed when dropped.
pub(crate) struct Node {
    pub(crate) child: Child,
    pub(crate) address: String,
}

impl Node {
    pub(crate) fn start(vars: &[(&str, &str)]) -> Self {
        Self::start_in(&std::env::temp_dir(), vars)
    }

    /// Starts a node with `folder` as its working directory.
    pub(crate) fn start_in(folder: &Path, vars: &[(&str, &str)]) -> Self {
        let mut command = command(&[("LISTEN_ADDR", "127.0.0.1:0")]);
        command.current_dir(folder);
        let mut child = command.envs(vars.iter().copied()).spawn().unwrap();
        let mut line = String::new();
        let stdout = child.stdout.take().unwrap();
        BufReader::new(stdout).read_line(&mut line).unwrap();
        let address = line.trim().strip_prefix("listening on ").unwrap().to_owned();
        Self { child, address }
    }

    pub(crate) fn follower() -> Self {
        Self::start(&[("ROLE", "follower")])
    }

    pub(crate) fn leader(followers: &[Self], vars: &[(&str, &str)]) -> Self {
        let urls: Vec<String> = followers.iter().map(|follower| format!("http://{}", follower.address)).collect();
        let urls = urls.join(",");
        let mut all = vec![("ROLE", "leader"), ("FOLLOWERS", urls.as_str()), ("MAX_DELAY_MS", "0")];
        all.extend_from_slice(vars);
        Self::start(&all)
    }

    pub(crate) fn connect(&self) -> TcpStream {
        let stream = TcpStream::connect(&self.address).unwrap();
        stream.set_read_timeout(Some(TIMEOUT)).unwrap();
        stream
    }

    /// Sends raw bytes and reads until the node closes the connection.
    pub(crate) fn raw(&self, bytes: &[u8]) -> String {
        let mut stream = self.connect();
        stream.write_all(bytes).unwrap();
        let mut response = Vec::new();
        // A node that rejects the rest of a request may reset the connection after its response.
        let _ = stream.read_to_end(&mut response);
        String::from_utf8_lossy_owned(response)
    }

    /// Sends one request on a new connection and returns the status and JSON body.
    pub(crate) fn request(&self, method: &str, path: &str, body: &str) -> (u16, Value) {
        let response = self.raw(
            format!(
                "{method} {path} HTTP/1.1\r\nHost: x\r\nConnection: close\r\nContent-Length: {}\r\n\r\n{body}",
                body.len()
            )
            .as_bytes(),
        );
        let (head, body) = response.split_once("\r\n\r\n").unwrap();
        let status = head.split(' ').nth(1).unwrap().parse().unwrap();
        (status, serde_json::from_str(&unchunked(head, body)).unwrap())
    }

    pub(crate) fn put(&self, path_key: &str, value: &str) -> (u16, Value) {
        let body = serde_json::json!({ "value": value }).to_string();
        self.request("PUT", &format!("/kv/{path_key}"), &body)
    }

    #[cfg(target_os = "linux")]
    pub(crate) fn resident_kb(&self) -> u64 {
        let status = std::fs::read_to_string(format!("/proc/{}/status", self.child.id())).unwrap();
        let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:")).unwrap();
        line.trim().trim_end_matches(" kB").parse().unwrap()
    }

    pub(crate) fn exit(&mut self) -> ExitStatus {
        wait(&mut self.child)
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

pub(crate) fn wait(child: &mut Child) -> ExitStatus {
    let start = Instant::now();
    loop {
        if let Some(status) = child.try_wait().unwrap() {
            return status;
        }
        assert!(start.elapsed() < TIMEOUT, "the node does not stop");
        std::thread::sleep(Duration::from_millis(2));
    }
}

fn unchunked(head: &str, body: &str) -> String {
    if !head.contains("transfer-encoding: chunked") {
        return body.to_owned();
    }
    let mut rest = body;
    let mut whole = String::new();
    while let Some((length, after)) = rest.split_once("\r\n") {
        let length = usize::from_str_radix(length, 16).unwrap();
        whole.push_str(&after[..length]);
        rest = after[length..].strip_prefix("\r\n").unwrap();
    }
    whole
}
