//! Supervision of third-party nodes as local processes: descendants, logs, ports and cleanup.

mod copies;
mod nodes;
mod pause;

use std::assert_matches;
use std::ffi::OsString;
use std::net::TcpListener;
use std::process::{Command, Stdio};
use std::time::Duration;
use std::{fs, thread};

use labctl_clusters::{Cluster, ClusterError, ProcessCluster};
use labctl_core::model::{NodeAction, NodeProgram, NodeSpec, Place, Text};
use labctl_test_support::program;
use labctl_test_support::wait::wait_until;
use rustix::process::{Pid, Signal, kill_process};
use tokio_util::sync::CancellationToken;

use self::nodes::{F1, LEADER, LONG, SPAWN_DESCENDANTS, Scripts, cluster, state};

/// The number of processes that [`SPAWN_DESCENDANTS`] starts.
const DESCENDANTS: usize = 3;

fn no_cancel() -> CancellationToken {
    CancellationToken::new()
}

fn start_with_descendants(scripts: &Scripts) -> ProcessCluster {
    let mut cluster = cluster(vec![scripts.listening(LEADER, SPAWN_DESCENDANTS), scripts.listening(F1, "")], true);
    cluster.up(&no_cancel()).unwrap();
    scripts.await_marked(DESCENDANTS);
    cluster
}

fn inject(cluster: &mut ProcessCluster, act: NodeAction) {
    cluster.inject(LEADER, &[act], &no_cancel()).unwrap();
}

fn read_log(cluster: &mut ProcessCluster, node: &str) -> String {
    String::from_utf8_lossy(&cluster.logs()[node]).into_owned()
}

/// Waits until the node's log contains `expected`, and returns the log.
fn wait_for_log(cluster: &mut ProcessCluster, node: &str, expected: &str) -> String {
    let mut text = String::new();
    wait_until(expected, || {
        text = read_log(cluster, node);
        text.contains(expected)
    });
    text
}

fn startup_error(nodes: Vec<NodeSpec>) -> String {
    let mut cluster = cluster(nodes, true);
    let error = cluster.up(&no_cancel()).unwrap_err().to_string();
    cluster.down().unwrap();
    error
}

#[test]
fn nothing_is_left_after_down_or_drop() {
    let scripts = Scripts::new();
    let mut downed = start_with_descendants(&scripts);
    downed.down().unwrap();
    assert!(scripts.marked().is_empty());
    drop(start_with_descendants(&scripts));
    assert!(scripts.marked().is_empty());
}

#[test]
fn kill_reaches_all_descendants_and_restart_keeps_the_address() {
    let scripts = Scripts::new();
    let mut cluster = start_with_descendants(&scripts);
    let before = wait_for_log(&mut cluster, "leader", "listens on ");
    for process in ["child", "session", "daemon"] {
        wait_for_log(&mut cluster, "leader", &format!("{process} lives\n"));
    }
    inject(&mut cluster, NodeAction::Kill);
    assert!(scripts.marked().is_empty());
    cluster.check(&no_cancel()).unwrap();
    inject(&mut cluster, NodeAction::Start);
    scripts.await_marked(DESCENDANTS);
    let mut after = String::new();
    wait_until("both lives in the log", || {
        after = read_log(&mut cluster, "leader");
        after.matches("listens on ").count() == 2
    });
    let address =
        |log: &str| log.lines().filter_map(|line| Some(line.split_once("listens on ")?.1.to_owned())).next_back();
    assert!(address(&before).is_some() && address(&before) == address(&after), "{before}\n{after}");
}

#[test]
fn stop_signals_the_node_and_kills_its_descendants() {
    let scripts = Scripts::new();
    // Reset the trap so that the node, unlike its descendants, handles SIGTERM.
    let mut cluster = cluster(vec![scripts.listening(LEADER, &format!("{SPAWN_DESCENDANTS}\ntrap - TERM"))], true);
    cluster.up(&no_cancel()).unwrap();
    scripts.await_marked(DESCENDANTS);
    inject(&mut cluster, NodeAction::Stop);
    assert!(scripts.marked().is_empty());
    wait_for_log(&mut cluster, "leader", "is stopping: SIGTERM");
}

#[test]
fn exited_node_is_reported_with_its_log() {
    let scripts = Scripts::new();
    let wait = r#"(while [ ! -e "$MARKER" ]; do sleep 0.01; done; kill -9 $$) & "#;
    let mut cluster =
        cluster(vec![scripts.listening(LEADER, &format!("{SPAWN_DESCENDANTS}\necho says so\n{wait}"))], true);
    cluster.up(&no_cancel()).unwrap();
    scripts.await_marked(DESCENDANTS);
    fs::write(scripts.path("marker"), "").unwrap();
    let mut seen = String::new();
    wait_until("the end of the leader", || {
        seen = cluster.check(&no_cancel()).err().map(|error| error.to_string()).unwrap_or_default();
        !seen.is_empty()
    });
    assert!(seen.starts_with("leader: the process exited (killed by signal 9)\n"), "{seen}");
    assert!(seen.contains("\n    says so\n"), "{seen}");
    scripts.await_marked(0);
}

#[test]
fn killed_supervisor_leaves_no_node() {
    let scripts = Scripts::new();
    let mut cluster = start_with_descendants(&scripts);
    let child = scripts
        .marked()
        .into_iter()
        .find(|process| fs::read_to_string(process.join("cmdline")).unwrap().contains("child"));
    let parent = |process: &std::path::Path| -> i32 {
        let stat = fs::read_to_string(process.join("stat")).unwrap();
        stat.rsplit_once(')').unwrap().1.split_whitespace().nth(1).unwrap().parse().unwrap()
    };
    let node = parent(&child.unwrap());
    let supervisor = parent(format!("/proc/{node}").as_ref());
    kill_process(Pid::from_raw(supervisor).unwrap(), Signal::KILL).unwrap();
    let mut seen = String::new();
    wait_until("the end of the supervisor", || {
        seen = cluster.check(&no_cancel()).err().map(|error| error.to_string()).unwrap_or_default();
        !seen.is_empty()
    });
    assert!(seen.contains("its supervisor exited: killed by signal 9"), "{seen}");
    scripts.await_marked(0);
}

#[test]
fn supervisor_stops_its_node_on_a_signal_or_closed_stdin() {
    for trigger in ["gone", "SIGTERM", "SIGINT", "SIGHUP", "paused"] {
        let scripts = Scripts::new();
        let script = scripts.script("node", &format!("{SPAWN_DESCENDANTS}\nsleep 1000"));
        let mut supervisor = Command::new(program::labctl())
            .args(["supervise", "--", "sh"])
            .arg(script)
            .env("MARKER", scripts.path("marker"))
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(tempfile::tempfile().unwrap())
            .spawn()
            .unwrap();
        scripts.await_marked(DESCENDANTS);
        let signal = |signal| kill_process(Pid::from_child(&supervisor), signal).unwrap();
        match trigger {
            "SIGTERM" => signal(Signal::TERM),
            "SIGINT" => signal(Signal::INT),
            "SIGHUP" => signal(Signal::HUP),
            "paused" => {
                use std::io::Write as _;
                writeln!(supervisor.stdin.as_mut().unwrap(), r#""Pause""#).unwrap();
                wait_until("the pause", || scripts.marked().iter().all(|process| state(process) == Some('T')));
                drop(supervisor.stdin.take());
            }
            _ => drop(supervisor.stdin.take()),
        }
        assert!(supervisor.wait().unwrap().success(), "{trigger}");
        assert!(scripts.marked().is_empty(), "{trigger}");
    }
}

#[test]
fn large_output_is_truncated_without_blocking() {
    let scripts = Scripts::new();
    let floods = "echo first; yes 'a line of output' | head -n 2000000; echo last";
    let mut cluster = cluster(vec![scripts.listening(LEADER, floods)], true);
    cluster.up(&no_cancel()).unwrap();
    let log = wait_for_log(&mut cluster, "leader", "listens on ");
    assert!(log.len() < 3 * 1024 * 1024, "{}", log.len());
    assert!(log.starts_with("first\n") && log.contains("\nlast\n"));
    assert!(log.contains("bytes of this log were discarded]"));
}

#[test]
fn node_files_are_removed_with_the_cluster() {
    let scripts = Scripts::new();
    let shows = r#"pwd >"$MARKER"; cat conf; echo "$FOLDER""#;
    let mut spec = scripts.listening(LEADER, shows);
    spec.files.insert("conf".to_owned(), Text::from("port=").place(Place::Port).text(" f1=").address_of(F1));
    spec.environment.insert("FOLDER".to_owned(), Text::new().place(Place::Folder));
    let mut cluster = cluster(vec![spec, scripts.listening(F1, "")], true);
    let endpoints = cluster.up(&no_cancel()).unwrap();
    let folder = fs::read_to_string(scripts.path("marker")).unwrap().trim().to_owned();
    let port = endpoints.leader.rsplit_once(':').unwrap().1;
    let log = wait_for_log(&mut cluster, "leader", "listens on ");
    assert!(log.starts_with(&format!("port={port} f1={}{folder}\n", endpoints.followers[0])), "{log}");
    assert!(fs::metadata(&folder).unwrap().is_dir());
    cluster.down().unwrap();
    assert!(fs::metadata(&folder).is_err());
}

#[test]
fn follower_dials_the_leader_through_its_proxy() {
    let scripts = Scripts::new();
    let mut follower = scripts.listening(F1, r#"echo "leader at $LEADER""#);
    follower.environment.insert("LEADER".to_owned(), Text::new().address_of(LEADER));
    let mut cluster = cluster(vec![scripts.listening(LEADER, ""), follower], false);
    let endpoints = cluster.up(&no_cancel()).unwrap();
    let log = wait_for_log(&mut cluster, "f1", "listens on ");
    let reached = log.lines().next().unwrap().strip_prefix("leader at ").unwrap().to_owned();
    assert_ne!(reached, endpoints.leader);
    let proxy = wait_for_log(&mut cluster, "link-f1", &endpoints.leader);
    assert!(proxy.contains(&format!("link-f1 listens on {reached} and forwards to {}", endpoints.leader)), "{proxy}");
}

#[test]
fn node_may_announce_its_address() {
    let scripts = Scripts::new();
    let mut spec = scripts.listening(LEADER, "echo not yet");
    spec.readiness = labctl_core::model::Readiness::Announces("listening on ".to_owned());
    let endpoints = cluster(vec![spec], true).up(&no_cancel()).unwrap();
    assert!(!endpoints.leader.ends_with(":0") && endpoints.leader.starts_with("127.0.0.1:"), "{}", endpoints.leader);
}

#[test]
fn startup_failures_are_explained() {
    let scripts = Scripts::new();
    let program = |program: &str| {
        let program = NodeProgram::Executable(program.into());
        vec![NodeSpec { program, ..scripts.node(LEADER, "") }]
    };
    assert_eq!(
        startup_error(program("no-such-server")),
        "cannot find the program `no-such-server` in PATH; install it or set its path in experiments.toml"
    );
    let plain = scripts.path("plain");
    fs::write(&plain, "no program").unwrap();
    assert!(startup_error(program(plain.to_str().unwrap())).contains("is not executable; run `chmod +x "));
    // Written by another process: see `Scripts::node`.
    let interpreter = scripts.path("interpreter");
    let write = r#"echo '#!/no/such/interpreter' >"$1" && chmod +x "$1""#;
    assert!(Command::new("sh").args(["-c", write, "sh"]).arg(&interpreter).status().unwrap().success());
    let error = startup_error(program(interpreter.to_str().unwrap()));
    assert!(error.starts_with("cannot run `") && error.contains("No such file or directory"), "{error}");
    let dies = startup_error(vec![scripts.node(LEADER, "echo bad option; exit 3")]);
    assert_eq!(dies, "leader: the process exited before listening (exit status 3)\n    bad option");
    let silent =
        NodeSpec { start_limit: Duration::from_millis(2_000), ..scripts.node(LEADER, "echo works; sleep 1000") };
    let silent = startup_error(vec![silent]);
    assert!(silent.starts_with("leader: the process did not listen on 127.0.0.1:"), "{silent}");
    assert!(silent.ends_with(" within 2 s\n    works"), "{silent}");
}

#[test]
fn fixed_port_in_use_is_reported() {
    let scripts = Scripts::new();
    let taken = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = taken.local_addr().unwrap().port();
    let mut cluster = cluster(vec![scripts.listening(LEADER, "")], true).on_ports(port);
    let error = cluster.up(&no_cancel()).unwrap_err();
    let expected = format!("leader: another program listens on its port, 127.0.0.1:{port}");
    assert!(error.to_string().starts_with(&expected), "{error}");
}

#[test]
fn lost_race_for_a_port_is_retried() {
    let scripts = Scripts::new();
    // On the first attempt another program takes the port, and the node exits with an error.
    let loses = r#"
        if [ ! -e "$MARKER" ]; then
            echo "$1" >"$MARKER.new"
            mv "$MARKER.new" "$MARKER"
            until [ -e "$MARKER.taken" ]; do sleep 0.01; done
            echo address already in use
            exit 1
        fi"#;
    let marker = scripts.path("marker");
    let thief = thread::spawn(move || {
        wait_until("the first address", || marker.exists());
        let listener = TcpListener::bind(fs::read_to_string(&marker).unwrap().trim()).unwrap();
        fs::write(marker.with_extension("taken"), "").unwrap();
        listener
    });
    let mut cluster = cluster(vec![scripts.listening(LEADER, loses)], true);
    let endpoints = cluster.up(&no_cancel()).unwrap();
    let taken = thief.join().unwrap().local_addr().unwrap().to_string();
    assert_ne!(endpoints.leader, taken);
    assert!(wait_for_log(&mut cluster, "leader", "listens on ").contains(&endpoints.leader));
}

#[test]
fn other_listener_is_not_mistaken_for_the_node() {
    let scripts = Scripts::new();
    // This node keeps running although another program has its port.
    let waits = scripts.node(LEADER, r#"echo "$1" >"$MARKER.new"; mv "$MARKER.new" "$MARKER"; sleep 1000"#);
    let marker = scripts.path("marker");
    let thief = thread::spawn(move || {
        let mut taken = Vec::new();
        for _ in 0..5 {
            wait_until("an address", || marker.exists());
            taken.push(TcpListener::bind(fs::read_to_string(&marker).unwrap().trim()).unwrap());
            fs::remove_file(&marker).unwrap();
        }
        taken
    });
    let error = cluster(vec![waits], true).up(&no_cancel()).unwrap_err();
    assert_matches!(&error, ClusterError::PortTaken { node, .. } if node == "leader");
    thief.join().unwrap();
}

/// Runs in a child process of the next test, which kills it.
fn own_a_cluster_until_killed(folder: OsString) {
    let scripts = Scripts::at(folder.into());
    let mut cluster =
        cluster(vec![scripts.listening(LEADER, SPAWN_DESCENDANTS), scripts.listening(F1, SPAWN_DESCENDANTS)], false);
    cluster.up(&no_cancel()).unwrap();
    inject(&mut cluster, NodeAction::Freeze);
    thread::sleep(LONG);
}

#[test]
#[ignore = "slow: starts and kills 21 clusters"]
fn down_cleans_up_after_a_kill_at_any_moment() {
    if let Some(folder) = std::env::var_os("LABCTL_TEST_SCRIPTS") {
        return own_a_cluster_until_killed(folder);
    }
    // A private `TMPDIR` keeps other tests' directories out of the result.
    let temporary = tempfile::tempdir().unwrap();
    let moments = (0..400).step_by(20).map(|ms| Some(Duration::from_millis(ms)));
    // The last case waits until the cluster is running and its leader is paused.
    for moment in moments.chain([None]) {
        let scripts = Scripts::new();
        let mut owner = Command::new(std::env::current_exe().unwrap())
            .args(["--exact", "--include-ignored", "process::down_cleans_up_after_a_kill_at_any_moment"])
            .env("LABCTL_TEST_SCRIPTS", scripts.folder())
            .env("TMPDIR", temporary.path())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()
            .unwrap();
        match moment {
            Some(moment) => thread::sleep(moment),
            None => wait_until("a frozen leader", || {
                let processes = scripts.marked();
                let frozen = processes.iter().filter(|process| state(process) == Some('T')).count();
                (processes.len(), frozen) == (2 * DESCENDANTS, DESCENDANTS)
            }),
        }
        owner.kill().unwrap();
        owner.wait().unwrap();
        let down = Command::new(program::labctl())
            .arg("down")
            .current_dir(scripts.folder())
            .env("TMPDIR", temporary.path())
            .env("DOCKER_HOST", "tcp://127.0.0.1:1")
            .output()
            .unwrap();
        assert!(down.status.success(), "{}", String::from_utf8_lossy(&down.stderr));
        assert!(scripts.marked().is_empty(), "killed after {moment:?}");
        let left: Vec<_> = fs::read_dir(temporary.path()).unwrap().flatten().map(|entry| entry.path()).collect();
        assert!(left.is_empty(), "killed after {moment:?}: {left:?}");
    }
}
