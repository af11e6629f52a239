//! Third-party nodes that run as services of the user's Compose file, or that are already running. labnode serves as
//! the black-box node.

use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::process::{Child, Command, Stdio};
use std::sync::OnceLock;
use std::thread;
use std::time::{Duration, Instant};

use labctl_test_support::docker::build_image;
use labctl_test_support::lab::{Ended, Lab};
use labctl_test_support::program;
use labctl_test_support::results::{column, final_values, json};

const IMAGE: &str = "labctl-test-start";

/// Two followers with a delay of 20 ms, injected by a proxy or by the node.
const CONFIG: &str = r#"
schema = 1
default = "mine"
[experiment.mine]
system = "mine"
quorums = [2]
followers = 2
[experiment.mine.network]
delay = { kind = "constant", ms = 20 }
[experiment.mine.workload]
writes = 10
concurrency = 2
[system.mine]
kind = "http"
preset = "lab"
settle_quiet_s = 0.2
"#;

/// Three nodes and an unrelated service. Their fixed names and ports would collide between clusters.
const COMPOSE: &str = r#"
services:
  main:
    image: labctl-test-start
    command: [labctl, node]
    container_name: labctl-test-start-main
    ports: ["8080:8000"]
    environment: {FOLLOWERS: "http://copy-1:8000,http://copy-2:8000"}
  copy-1: &copy
    image: labctl-test-start
    command: [labctl, node]
    restart: always
    ports: ["8081-8082:8000"]
  copy-2: *copy
  ui:
    image: labctl-test-start
    command: [labctl, node]
    environment: {ROLE: follower, LISTEN_ADDR: "0.0.0.0:80"}
    ports: ["8090:80"]
"#;

const SERVICES: &str =
    "compose = { file = \"lab.yml\", leader = \"main\", followers = \"copy-{index}\", port = 8000 }\n";

/// Builds [`IMAGE`] once per test binary.
fn build_base_image() {
    static BUILT: OnceLock<()> = OnceLock::new();
    BUILT.get_or_init(|| build_image("image-from-binary", &[IMAGE, program::labctl()]));
}

/// Puts the user's files in a subdirectory of labctl's working directory.
fn lab(system: &str, compose: &str) -> Lab {
    let lab = Lab::new("");
    fs::create_dir(lab.path("theirs")).unwrap();
    fs::write(lab.path("theirs/experiments.toml"), format!("{CONFIG}{system}")).unwrap();
    fs::write(lab.path("theirs/lab.yml"), compose).unwrap();
    lab
}

fn run(lab: &Lab, arguments: &[&str]) -> Ended {
    lab.run_cleanly(&[&["--config", "theirs/experiments.toml"], arguments].concat())
}

/// Asserts exit code 3 and returns the one-line error.
fn run_error(lab: &Lab, arguments: &[&str]) -> String {
    let ended = run(lab, arguments);
    assert_eq!(ended.code, Some(3), "{}", ended.stderr);
    // Ignore progress, the notice about the unrelated service, and networks that Docker 20.10 fails to remove.
    let is_progress = |line: &str| {
        line.contains(", backend ")
            || line.ends_with(" s so far)")
            || line.contains("add `isolate = true`")
            || line.ends_with("starting them again")
            || line.starts_with(" WARN an empty network ")
    };
    let relevant = ended.stderr.lines().filter(|line| !is_progress(line) && !line.starts_with("    "));
    let lines: Vec<&str> = relevant.collect();
    assert_eq!(lines.len(), 1, "{}", ended.stderr);
    lines[0].to_owned()
}

/// Asserts that all writes succeeded and returns their latencies.
fn latencies_ms(lab: &Lab) -> Vec<f64> {
    let writes = lab.read("data/W2/writes.csv");
    assert_eq!(column(&writes, "outcome"), vec!["ok"; 10]);
    column(&writes, "latency_us").iter().map(|us| us.parse::<f64>().unwrap() / 1_000.0).collect()
}

#[test]
#[ignore = "needs docker"]
fn compose_services_are_measured_through_proxies() {
    build_base_image();
    // Override the preset's variables so that the nodes add no delay themselves.
    let system = format!(
        "delays = \"proxies\"\n[system.mine.start]\n{SERVICES}[system.mine.environment]\nMIN_DELAY_MS = \"0\"\nMAX_DELAY_MS = \"0\"\n"
    );
    let lab = lab(&system, COMPOSE);
    let ended = run(&lab, &["run", "2", "--no-report"]);
    assert_eq!(ended.code, Some(0), "{}", ended.stderr);
    assert!(latencies_ms(&lab).iter().all(|ms| *ms >= 20.0));
    let manifest = json(&lab, "data/W2/manifest.json");
    assert_eq!(manifest["backend"]["name"], "compose");
    assert_eq!(manifest["backend"]["reason"], "the system is not configured to run as local processes");
    for log in ["leader", "f1", "f2", "link-f1", "link-f2"] {
        assert!(lab.path(&format!("data/W2/logs/{log}.log")).is_file(), "{log}");
    }
    let doctor = run(&lab, &["doctor"]);
    assert!(doctor.stdout.contains("ok       system    mine (http): by lab.yml"), "{}", doctor.stdout);
}

#[test]
#[ignore = "needs docker"]
fn restarted_service_is_found_on_its_new_port() {
    build_base_image();
    // Fault actions run one at a time in this order, so the leader holds the writes until f1 has restarted.
    let faults = r#"
[[experiment.mine.fault]]
kind = "kill"
node = "f1"
at = 0
until = 1
[[experiment.mine.fault]]
kind = "pause"
node = "leader"
at = 0
until = 1
"#;
    let lab = lab(&format!("[system.mine.start]\n{SERVICES}{faults}"), COMPOSE);
    lab.edit("theirs/experiments.toml", |text| text.replace("ms = 20 }", "ms = 20 }\nglobal_request_timeout_s = 120"));
    let ended = run(&lab, &["run", "2", "--no-report"]);
    assert_eq!(ended.code, Some(0), "{}", ended.stderr);
    assert_eq!(column(&lab.read("data/W2/faults.csv"), "kind"), ["kill", "pause", "restart", "resume"]);
    // The restarted container has a new published port. Every write needed it, and its dump contains them all.
    assert_eq!(column(&lab.read("data/W2/writes.csv"), "outcome"), vec!["ok"; 10]);
    let values = final_values(&lab, 2, "f1");
    assert_eq!((values.len(), &values), (10, &final_values(&lab, 2, "leader")));
}

#[test]
#[ignore = "needs docker"]
fn services_that_fail_to_start_give_a_one_line_error() {
    build_base_image();
    let start = format!("[system.mine.start]\nstart_limit_s = 120\n{SERVICES}");
    let names = run_error(&lab(&start.replace("main", "leader"), COMPOSE), &["run", "all"]);
    let expected =
        "has no service leader (set in [system.mine.start] compose); its services are copy-1, copy-2, main, ui";
    assert!(names.contains("theirs/lab.yml ") && names.ends_with(expected), "{names}");
    // The error must not wait for the startup timeout.
    let started = Instant::now();
    let ends =
        run_error(&lab(&start, &COMPOSE.replacen("labctl, node", "labctl, no-such-command", 1)), &["run", "all"]);
    assert!(ends.contains("leader: its container is not running (exited with status 2)"), "{ends}");
    assert!(started.elapsed() < Duration::from_secs(100), "{:?}", started.elapsed());
    let elsewhere = "[system.mine.environment]\nLISTEN_ADDR = \"0.0.0.0:7000\"\n";
    let elsewhere = lab(&format!("{}{elsewhere}", start.replace("120", "2")), COMPOSE);
    let silent = run_error(&elsewhere, &["run", "all"]);
    assert!(silent.contains("the nodes did not become ready") && silent.contains("leader: "), "{silent}");
    let command = validation_error(&lab(&start, COMPOSE), "backend = \"process\"");
    assert!(command.contains("add command = [...], which runs one node, to [system.mine.start]"), "{command}");
}

/// Adds `line` to the experiment and returns the error from `validate`.
fn validation_error(lab: &Lab, line: &str) -> String {
    lab.edit("theirs/experiments.toml", |text| text.replace("followers = 2\n", &format!("followers = 2\n{line}\n")));
    let ended = run(lab, &["validate"]);
    assert_eq!(ended.code, Some(2), "{}", ended.stderr);
    ended.stderr
}

/// A node that labctl did not start, and its address.
struct Running(Child, String);

impl Running {
    fn start(variables: &[(&str, &str)]) -> Self {
        let mut command = Command::new(program::labctl());
        command.arg("node").env("LISTEN_ADDR", "127.0.0.1:0").envs(variables.iter().copied());
        let mut child = command.stdout(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap();
        let lines = BufReader::new(child.stdout.take().unwrap()).lines();
        let address = lines.map_while(Result::ok).find_map(|line| Some(line.strip_prefix("listening on ")?.to_owned()));
        Self(child, address.unwrap())
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

#[test]
fn running_nodes_are_measured_and_left_running() {
    let mut followers = [0, 1].map(|_| Running::start(&[("ROLE", "follower")]));
    let list = format!("http://{},http://{}", followers[0].1, followers[1].1);
    let delay = [("MIN_DELAY_MS", "20"), ("MAX_DELAY_MS", "20")];
    let variables = [("ROLE", "leader"), ("FOLLOWERS", list.as_str()), ("WRITE_QUORUM", "2"), delay[0], delay[1]];
    let timeouts = [("REPLICATION_TIMEOUT_S", "30"), ("GLOBAL_REQUEST_TIMEOUT_S", "60")];
    let mut leader = Running::start(&[&variables[..], &timeouts].concat());
    let urls = format!(
        "[system.mine.start.urls]\nleader = \"http://{}/\"\nfollowers = [\"{}\", \"http://{}\"]\n",
        leader.1, followers[0].1, followers[1].1
    );
    let lab = lab(&urls, "");
    for run_again in [false, true] {
        let ended = run(&lab, &["run", "all", "--no-report"]);
        assert_eq!(ended.code, Some(0), "{run_again}: {}", ended.stderr);
        assert!(ended.stderr.contains("backend running: labctl starts no nodes"), "{}", ended.stderr);
        assert!(latencies_ms(&lab).iter().all(|ms| *ms >= 20.0));
        assert_eq!(json(&lab, "data/W2/manifest.json")["backend"]["name"], "running");
    }
    let probed = run(&lab, &["probe", "mine"]);
    assert_eq!(probed.code, Some(0), "{}{}", probed.stdout, probed.stderr);
    assert!(
        probed.stdout.ends_with("all responses match the system's configuration: labctl can measure this system\n")
    );
    let up = run(&lab, &["up", "2"]);
    assert!(up.stderr.contains("the nodes of mine are already running, so there is nothing to start"), "{}", up.stderr);
    let several = run(&lab, &["run", "1,2", "--no-report"]);
    assert_eq!(several.code, Some(2), "{}", several.stderr);
    assert!(several.stderr.contains("quorums must have one value, not 2"), "{}", several.stderr);
    let fault = validation_error(&lab, "[[experiment.mine.fault]]\nkind = \"kill\"\nnode = \"f1\"\nat = 3");
    assert!(fault.contains("labctl does not start the nodes of mine, so it cannot inject faults"), "{fault}");
    for node in followers.iter_mut().chain([&mut leader]) {
        assert!(node.0.try_wait().unwrap().is_none(), "it still runs");
    }
}

/// Starts a server that responds to reads and closes the connection of every write, and returns its URL.
fn server_that_drops_writes() -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    thread::spawn(move || {
        for mut stream in listener.incoming().flatten() {
            let lines = BufReader::new(&stream).lines().map_while(Result::ok);
            let head: Vec<String> = lines.take_while(|line| !line.is_empty()).collect();
            if head.first().is_some_and(|line| line.starts_with("GET ")) {
                let _ = write!(stream, "HTTP/1.1 200 OK\r\nconnection: close\r\n\r\n{{\"store\": {{}}}}");
            }
        }
    });
    url
}

/// labctl cannot see the process of an external node, which may have crashed behind a proxy.
#[test]
fn a_silent_external_leader_is_not_called_running() {
    let [leader, f1, f2] = [(); 3].map(|()| server_that_drops_writes());
    let lab = lab(&format!("[system.mine.start.urls]\nleader = \"{leader}\"\nfollowers = [\"{f1}\", \"{f2}\"]\n"), "");
    lab.edit("theirs/experiments.toml", |text| text.replace("writes = 10", "writes = 40"));
    let ended = run(&lab, &["run", "all", "--no-report"]);
    assert_eq!(ended.code, Some(3), "{}", ended.stderr);
    assert!(ended.stderr.contains("leader: none of the last 20 writes received a response"), "{}", ended.stderr);
}
