//! Runs the commands that `labctl up` prints, with each system's own command-line client. MongoDB is not covered,
//! because its server package does not include `mongosh`.

use std::io::{BufRead as _, BufReader};
use std::process::{Child, Command, Stdio};

use labctl_test_support::lab::Lab;
use labctl_test_support::ports::ConsecutivePorts;
use labctl_test_support::require;
use labctl_test_support::wait::wait_until;
use rustix::process::{Pid, Signal, kill_process};

/// A running `labctl up`, stopped on drop.
struct Up(Child);

impl Drop for Up {
    fn drop(&mut self) {
        let _ = kill_process(Pid::from_child(&self.0), Signal::TERM);
        let _ = self.0.wait();
    }
}

/// Runs the printed write, then the printed read until its output contains `expected`.
fn assert_examples_work(system: &str, expected: &str) {
    let followers = if system == "etcd" { 2 } else { 1 };
    let lab = Lab::new(&format!(
        "default = 'up'\n[experiment.up]\nsystem = '{system}'\nfollowers = {followers}\nquorums = [1]\nnetwork.max_delay_ms = 0\n"
    ));
    let ports = ConsecutivePorts::reserve();
    let mut command = lab.command(&["up", "1", "--backend", "process"]);
    let mut up = Up(command.env("LABCTL_UP_PORT", ports.first.to_string()).stdout(Stdio::piped()).spawn().unwrap());
    let lines = BufReader::new(up.0.stdout.as_mut().unwrap()).lines().map(Result::unwrap);
    let examples = lines.skip_while(|line| !line.starts_with("try")).take_while(|line| !line.contains("labctl down"));
    let [write, read]: [String; 2] = examples.collect::<Vec<_>>().try_into().unwrap();

    // Clients keep their history and settings in the home directory.
    let run = |example: &str| {
        let mut shell = Command::new("sh");
        let output = shell.args(["-c", example.trim_start_matches("try")]).env("HOME", lab.path("")).output().unwrap();
        assert!(output.status.success(), "{example}: {output:?}");
        String::from_utf8(output.stdout).unwrap()
    };
    run(&write);
    wait_until("the follower to return the value", || run(&read).contains(expected));
}

#[test]
#[ignore = "needs curl"]
fn labnode_examples_work() {
    require::command("curl", "--version");
    assert_examples_work("labnode", r#""value":"1""#);
}

#[test]
#[ignore = "needs redis"]
fn redis_examples_work() {
    require::redis();
    assert_examples_work("redis", "hello");
}

#[test]
#[ignore = "needs postgres"]
fn postgres_examples_work() {
    require::postgres();
    assert_examples_work("postgres", "| b");
}

#[test]
#[ignore = "needs etcd and etcdctl"]
fn etcd_examples_work() {
    require::etcd();
    require::command("etcdctl", "version");
    assert_examples_work("etcd", "hello");
}

#[test]
#[ignore = "needs cassandra and cqlsh"]
fn cassandra_examples_work() {
    require::cassandra();
    require::command("cqlsh", "--version");
    assert_examples_work("cassandra", "(1 rows)");
}
