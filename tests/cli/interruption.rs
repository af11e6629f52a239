//! Signals to labctl and its nodes, and concurrent use of one directory.

use std::fs;
use std::io::{BufRead as _, BufReader};
use std::process::{Child, Command, Stdio};
use std::thread;
use std::time::Duration;

use labctl_test_support::results::column;
use labctl_test_support::wait::wait_until;
use rustix::process::{Pid, Resource, Rlimit, Signal, getrlimit, kill_process, prlimit};

use crate::lab::{Ended, Lab, SMALL, files};
use crate::processes::{find_node, nodes_started_by, wait_for_cpu_time, wait_for_exit, wait_for_replication};
use crate::program;

/// A run that takes long enough to be interrupted.
fn slow() -> Lab {
    let slow = SMALL.replacen("max_delay_ms = 20", "max_delay_ms = 2000", 1);
    let lab = Lab::new(&slow.replacen("writes = 20", "writes = 2000", 1));
    lab.ok(&["run", "1", "-e", "versioned", "--seed", "3", "--no-report"]);
    lab
}

/// Starts a run at W=3 and returns the labctl process and its nodes.
fn started(lab: &Lab) -> (Child, Vec<Pid>) {
    started_with(lab, &["run", "3"], 4)
}

/// Starts labctl and waits until `count` nodes are running.
fn started_with(lab: &Lab, args: &[&str], count: usize) -> (Child, Vec<Pid>) {
    let mut command = lab.command(args);
    let child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let mut nodes = Vec::new();
    wait_until("the nodes to start", || {
        nodes = nodes_started_by(&child);
        nodes.len() >= count
    });
    (child, nodes)
}

#[test]
fn interrupt_exits_with_130_and_keeps_earlier_data() {
    let lab = slow();
    let before = lab.read("data/versioned/W1/writes.csv");
    let (child, nodes) = started(&lab);
    kill_process(Pid::from_child(&child), Signal::INT).unwrap();
    kill_process(Pid::from_child(&child), Signal::INT).unwrap();
    let ended: Ended = child.wait_with_output().unwrap().into();
    assert_eq!(ended.code, Some(130), "{}", ended.stderr);
    assert!(ended.stderr.contains("interrupted; stopping the nodes"), "{}", ended.stderr);
    assert!(ended.stderr.ends_with("to complete the report, run `labctl run all`\n"), "{}", ended.stderr);
    wait_for_exit(&nodes);
    assert_eq!(lab.read("data/versioned/W1/writes.csv"), before);
    let left: Vec<_> = fs::read_dir(lab.path("data")).unwrap().map(|entry| entry.unwrap().file_name()).collect();
    assert!(!left.iter().any(|name| name.to_string_lossy().contains("W3")), "{left:?}");
}

#[test]
fn a_run_under_nohup_survives_a_hangup() {
    let lab = Lab::new(&SMALL.replacen("max_delay_ms = 20", "min_delay_ms = 300\nmax_delay_ms = 300", 1));
    let mut command = Command::new("nohup");
    command.args([program::labctl(), "run", "3", "--no-report"]).current_dir(lab.path("."));
    let mut child = command.stdout(Stdio::null()).stderr(Stdio::piped()).spawn().unwrap();
    // labctl installs its handlers before it names the backend.
    let mut lines = BufReader::new(child.stderr.take().unwrap()).lines();
    assert!(lines.any(|line| line.unwrap().contains("backend process")));
    kill_process(Pid::from_child(&child), Signal::HUP).unwrap();
    assert_eq!(child.wait().unwrap().code(), Some(0));
    assert!(lab.path("data/W3").exists());
}

#[test]
#[ignore = "slow: runs in real time"]
fn a_log_without_a_terminal_is_not_silent_during_a_long_run() {
    let lab = Lab::new(&SMALL.replacen("max_delay_ms = 20", "min_delay_ms = 25000\nmax_delay_ms = 25000", 1));
    let (mut child, nodes) = started(&lab);
    let mut lines = BufReader::new(child.stderr.take().unwrap()).lines();
    let line =
        lines.find_map(|line| line.ok().filter(|line| line.starts_with("labctl: still working after "))).unwrap();
    assert!(line.contains(" s; W = "), "{line}");
    kill_process(Pid::from_child(&child), Signal::INT).unwrap();
    assert_eq!(child.wait().unwrap().code(), Some(130));
    wait_for_exit(&nodes);
}

#[test]
fn interrupt_stops_the_nodes_of_all_parallel_runs() {
    let lab = slow();
    let (child, nodes) = started_with(&lab, &["run", "all", "--jobs", "2", "--no-report"], 8);
    kill_process(Pid::from_child(&child), Signal::INT).unwrap();
    let ended: Ended = child.wait_with_output().unwrap().into();
    assert_eq!(ended.code, Some(130), "{}", ended.stderr);
    assert!(
        ended.stderr.contains("stopping the nodes\nlabctl: experiment small: W = 1: interrupted\nlabctl: data lacks"),
        "{}",
        ended.stderr
    );
    wait_for_exit(&nodes);
    assert!(!lab.path("data/W1").exists() && !lab.path("data/W3").exists());
}

#[test]
#[ignore = "slow: runs in real time"]
fn interrupt_during_the_report_finishes_it() {
    let lab = Lab::new(&SMALL.replace("writes = 20", "writes = 20000"));
    let mut command = lab.command(&["run", "1", "--backend", "sim"]);
    let mut child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    // The line of the last quorum is printed once its run is saved.
    let mut line = String::new();
    BufReader::new(child.stdout.as_mut().unwrap()).read_line(&mut line).unwrap();
    assert!(line.starts_with("W=1"), "{line}");
    // From then on, labctl spends CPU time only on the report.
    wait_for_cpu_time(&child, 3);
    kill_process(Pid::from_child(&child), Signal::INT).unwrap();
    // Signals that are pending together count as one, so wait for the reaction to the first.
    let mut reaction = String::new();
    let mut stderr = BufReader::new(child.stderr.as_mut().unwrap());
    while !reaction.contains("interrupted") && stderr.read_line(&mut reaction).unwrap() > 0 {}
    kill_process(Pid::from_child(&child), Signal::INT).unwrap();
    let mut ended: Ended = child.wait_with_output().unwrap().into();
    ended.stderr.insert_str(0, &reaction);
    assert_eq!(ended.code, Some(130), "{}", ended.stderr);
    assert!(ended.stderr.contains("interrupted; finishing the report"), "{}", ended.stderr);
    assert!(ended.stderr.contains("still finishing the report"), "{}", ended.stderr);
    assert!(!ended.stderr.contains("nodes"), "{}", ended.stderr);
    let interrupted = files(&lab.path("report"));
    // The exit code reports that W=3 is missing.
    assert_eq!(lab.run(&["report"]).code, Some(4));
    assert_eq!(files(&lab.path("report")), interrupted, "the report is whole");
}

#[test]
fn nodes_exit_when_labctl_is_killed() {
    let lab = slow();
    let (mut child, nodes) = started(&lab);
    // A stopped node cannot notice that labctl exited. The kernel terminates it if its process group is orphaned;
    // otherwise the next labctl does.
    kill_process(nodes[0], Signal::STOP).unwrap();
    child.kill().unwrap();
    child.wait().unwrap();
    wait_for_exit(&nodes[1..]);
    lab.ok(&["run", "1", "-e", "versioned", "--no-report"]);
    wait_for_exit(&nodes);
}

#[test]
fn a_suspended_run_is_named_and_left_alone() {
    let lab = slow();
    let (mut child, nodes) = started(&lab);
    let labctl = Pid::from_child(&child);
    kill_process(labctl, Signal::STOP).unwrap();
    let second = lab.run(&["run", "1", "--no-report"]);
    let down = down_without_docker(&lab);
    kill_process(labctl, Signal::CONT).unwrap();
    let has_survived = child.try_wait().unwrap().is_none() && nodes_started_by(&child).len() == nodes.len();
    kill_process(labctl, Signal::INT).unwrap();
    assert_eq!(child.wait().unwrap().code(), Some(130));
    wait_for_exit(&nodes);

    assert!(has_survived);
    assert!(second.code == Some(2) && second.stderr.contains("resume it with `fg`"), "{second:?}");
    let expected = format!("a run is in progress as process {}, and `labctl down` leaves it alone", child.id());
    assert!(down.code == Some(0) && down.stdout.contains(&expected), "{down:?}");
    assert!(!down.stdout.contains("no cluster is running"), "{down:?}");
    assert!(!down_without_docker(&lab).stdout.contains("in progress"));
}

/// Runs `labctl down` where it cannot find the leftovers of other tests.
fn down_without_docker(lab: &Lab) -> Ended {
    lab.command(&["down"]).env("PATH", "").env("TMPDIR", lab.temp_dir()).output().unwrap().into()
}

#[test]
fn data_lock_names_its_holder() {
    let lab = slow();
    let (child, nodes) = started(&lab);
    let second = lab.run(&["run", "1", "--no-report"]);
    assert_eq!(second.code, Some(2), "{}", second.stderr);
    assert!(second.stderr.contains(&format!("process {}", child.id())), "{}", second.stderr);
    kill_process(Pid::from_child(&child), Signal::TERM).unwrap();
    assert_eq!(child.wait_with_output().unwrap().status.code(), Some(130));
    wait_for_exit(&nodes);
}

#[test]
#[ignore = "slow: runs in real time"]
fn descriptor_exhaustion_is_not_recorded_as_message_loss() {
    // The limit must be lowered before the leader connects to its followers, which it does when the first delay ends.
    // With one write per client, the delay can be long enough for a busy machine.
    let network = "min_delay_ms = 10000\nmax_delay_ms = 10000";
    let lab = Lab::new(&SMALL.replace("max_delay_ms = 20", network).replace("writes = 20", "writes = 5"));
    let (child, nodes) = started(&lab);
    let leader = find_node(&nodes, "leader");
    // All five clients are connected once each has a write in flight to three followers.
    wait_for_replication(&nodes, 5 * 3);
    prlimit(Some(leader), Resource::Nofile, Rlimit { current: Some(3), ..getrlimit(Resource::Nofile) }).unwrap();
    let ended: Ended = child.wait_with_output().unwrap().into();
    assert_eq!(ended.code, Some(5), "{}", ended.stderr);
    let error = ended.stderr.lines().last().unwrap();
    assert!(
        error.contains("leader: ") && error.contains("this process has no file descriptor left (EMFILE)"),
        "{error}"
    );
    assert!(!lab.path("data/W3").exists());
}

#[test]
#[ignore = "slow: runs in real time"]
fn stall_of_labctl_is_detected_and_reported() {
    // The workload takes about six seconds, so that the stall falls within it on a busy machine too.
    let lab =
        Lab::new(&SMALL.replace("max_delay_ms = 20", "max_delay_ms = 400").replace("writes = 20", "writes = 100"));
    let (child, nodes) = started(&lab);
    wait_for_replication(&nodes, 1);
    let labctl = Pid::from_child(&child);
    kill_process(labctl, Signal::STOP).unwrap();
    thread::sleep(Duration::from_millis(900));
    kill_process(labctl, Signal::CONT).unwrap();
    let ended: Ended = child.wait_with_output().unwrap().into();
    assert_eq!(ended.code, Some(0), "{}", ended.stderr);
    assert!(ended.stdout.contains("At W = 3, labctl stalled "), "{}", ended.stdout);
    let manifest: serde_json::Value = serde_json::from_str(&lab.read("data/W3/manifest.json")).unwrap();
    let gaps = manifest["gaps"].as_array().unwrap();
    assert!(gaps.iter().any(|gap| gap["length_us"].as_u64().unwrap() >= 800_000), "{gaps:?}");
    assert!(lab.read("report/report.md").contains("At W = 3, the machine was busy or stalled"));
    let summary = lab.read("report/summary.csv");
    assert!(column(&summary, "writes_in_gaps")[0].parse::<u64>().unwrap() >= 1, "{summary}");
}

#[test]
#[ignore = "slow: runs in real time"]
fn node_crash_is_reported_with_its_log() {
    for name in ["f2", "leader"] {
        let lab = slow();
        let (child, nodes) = started(&lab);
        wait_for_replication(&nodes, 1);
        kill_process(find_node(&nodes, name), Signal::KILL).unwrap();
        let ended: Ended = child.wait_with_output().unwrap().into();
        assert_eq!(ended.code, Some(3), "{}", ended.stderr);
        assert!(ended.stderr.contains(&format!("{name}: the process exited (killed by signal 9)")), "{}", ended.stderr);
        assert!(ended.stderr.contains("listens on 127.0.0.1"), "{}", ended.stderr);
        assert!(!lab.path("data/W3").exists());
    }
}

/// labctl must notice the crash without first waiting for a million writes to fail.
#[test]
#[ignore = "slow: runs in real time"]
fn node_crash_aborts_a_long_workload() {
    let lab = Lab::new(&SMALL.replace("writes = 20", "writes = 1000000"));
    let (child, nodes) = started(&lab);
    wait_for_replication(&nodes, 1);
    kill_process(find_node(&nodes, "f2"), Signal::KILL).unwrap();
    let ended: Ended = child.wait_with_output().unwrap().into();
    assert_eq!(ended.code, Some(3), "{}", ended.stderr);
    assert!(ended.stderr.contains("f2: the process exited (killed by signal 9)"), "{}", ended.stderr);
}
