//! How the CLI reports Docker problems, tested with a scripted `docker`.

use std::path::Path;
use std::process::Command;

use labctl_clusters::Owner;
use labctl_core::data::Lock;

use crate::fake_docker::Fake;
use crate::lab::{Ended, Lab, SMALL};

/// Responds to version queries and simulates a successful build.
pub(crate) const ENGINE: &str = r#"
case "$*" in
    "version "*) echo 20.10.24; exit ;;
    "compose version "*) echo 2.26.1; exit ;;
    "build "*) echo sha256:abc >"$iidfile" ;;
esac
"#;

/// `labctl` with the scripted Docker.
pub(crate) fn command(lab: &Lab, fake: &Fake, args: &[&str]) -> Command {
    let mut command = lab.command(args);
    let path = format!("{}:/usr/bin:/bin", fake.path("").display());
    // `down` would otherwise remove and report the directories that other tests leave behind on purpose.
    command.env("PATH", path).env("TMPDIR", lab.temp_dir());
    command
}

fn run(responses: &[&str], args: &[&str]) -> Ended {
    let (lab, fake) = (Lab::new(SMALL), Fake::new(responses));
    let ended: Ended = command(&lab, &fake, args).output().unwrap().into();
    assert!(!lab.path("data/W1").exists());
    ended
}

#[test]
fn unavailable_docker_gives_advice() {
    let no_compose = r#"
        case "$program $*" in
            "docker version "*) echo 20.10.24 ;;
            *) echo "docker: 'compose' is not a docker command." >&2; exit 1 ;;
        esac"#;
    let podman = r#"
        case "$*" in
            "version --format "*) echo 5.8.0 ;;
            *--short) echo 1.6.0 ;;
            *) echo 'podman-compose version 1.6.0' ;;
        esac"#;
    let cases = [
        (
            "echo 'permission denied while trying to connect to the Docker daemon socket' >&2; exit 1",
            "this user cannot access the Docker engine: permission denied",
            "sudo usermod -aG docker",
        ),
        (
            "echo 'Cannot connect to the Docker daemon at unix:///var/run/docker.sock.' >&2; exit 1",
            "cannot reach a Docker engine: Cannot connect",
            "sudo systemctl start docker",
        ),
        (
            "echo; echo \"The command 'docker' could not be found in this WSL 2 distro.\"; echo 'Activate it.'; exit 1",
            "could not be found in this WSL 2 distro. Activate it; ",
            "start Docker Desktop",
        ),
        (podman, "podman-compose is not supported", "install the Compose plug-in"),
        (no_compose, "no Docker Compose: docker: 'compose' is not a docker command;", "install the Compose plug-in"),
    ];
    for (responses, problem, advice) in cases {
        let ended = run(&[responses], &["run", "all", "--backend", "compose"]);
        assert_eq!((ended.code, ended.stdout.as_str()), (Some(3), ""), "{}", ended.stderr);
        for part in [problem, advice, "or use the `process` backend"] {
            assert!(ended.stderr.contains(part), "{part}: {}", ended.stderr);
        }
    }
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "auto prefers processes on macOS")]
fn docker_that_cannot_read_tmp_causes_a_fallback_or_names_the_remedy() {
    let snap = r#"
        case "$*" in "build "*)
            echo 'unable to prepare context: lstat /tmp/Dockerfile: no such file or directory' >&2; exit 1 ;;
        esac"#;
    let (lab, fake) = (Lab::new(SMALL), Fake::new(&[snap, ENGINE]));
    let args = ["run", "1", "--backend", "auto", "--no-report"];
    let ended: Ended = command(&lab, &fake, &args).output().unwrap().into();
    assert_eq!(ended.code, Some(0), "{}", ended.stderr);
    assert!(ended.stderr.contains("cannot build the nodes' image: unable to prepare context"), "{}", ended.stderr);
    assert!(ended.stderr.contains("export TMPDIR=~/tmp"), "{}", ended.stderr);

    let ended = run(&[snap, ENGINE], &["run", "1", "--backend", "compose"]);
    assert_eq!(ended.code, Some(3), "{}", ended.stderr);
    assert!(ended.stderr.contains("export TMPDIR=~/tmp"), "{}", ended.stderr);
}

#[test]
#[ignore = "slow: waits for a timeout"]
fn hung_engine_times_out() {
    let ended = run(&["sleep 600"], &["run", "all", "--backend", "compose"]);
    assert_eq!(ended.code, Some(3), "{}", ended.stderr);
    assert!(ended.stderr.contains("no response within 30 s; start the Docker engine"), "{}", ended.stderr);
}

#[test]
#[ignore = "slow: waits for an engine"]
fn a_waking_engine_is_awaited() {
    let wakes = r#"case "$*" in "version "*) sleep 6 ;; esac"#;
    let (lab, fake) = (Lab::new(SMALL), Fake::new(&[wakes, ENGINE]));
    let output = command(&lab, &fake, &["down"]).output().unwrap();
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(0), "{stderr}");
    assert!(stderr.contains("waiting up to 30 s for the Docker engine"), "{stderr}");
}

#[test]
fn failed_build_shows_the_engine_error() {
    let fails = r#"case "$*" in "build "*) echo 'write /labctl: no space left on device' >&2; exit 1 ;; esac"#;
    let ended = run(&[ENGINE, fails], &["run", "all", "--backend", "compose"]);
    assert_eq!(ended.code, Some(3), "{}", ended.stderr);
    assert!(ended.stderr.contains("`docker build --tag "), "{}", ended.stderr);
    assert!(ended.stderr.contains("no space left on device\n    `"), "{}", ended.stderr);
}

#[test]
fn startup_crash_shows_the_log_and_cleans_up() {
    let dies = r#"
        case "$*" in
            "ps --all --no-trunc "*)
                echo 'leader|c0|running|127.0.0.1:1->8000/tcp'
                echo 'f1|c1|exited|'
                echo 'f2|c2|running|127.0.0.1:1->8000/tcp'
                echo 'f3|c3|running|127.0.0.1:1->8000/tcp' ;;
            "logs c1") echo 'labnode: cannot listen on 0.0.0.0:8000: Address in use' >&2 ;;
        esac"#;
    let (lab, fake) = (Lab::new(SMALL), Fake::new(&[ENGINE, dies]));
    let ended: Ended = command(&lab, &fake, &["run", "1", "--backend", "compose"]).output().unwrap().into();
    assert_eq!(ended.code, Some(3), "{}", ended.stderr);
    assert!(ended.stderr.contains("f1: its container is not running (exited)"), "{}", ended.stderr);
    assert!(ended.stderr.contains("cannot listen on 0.0.0.0:8000"), "{}", ended.stderr);
    assert!(fake.calls("?").iter().any(|call| call.contains(" down ")), "{:?}", fake.calls("?"));
}

#[test]
fn down_removes_only_orphaned_projects() {
    let this = Owner::this().to_string();
    let (_, place) = this.split_once('/').unwrap();
    let left = format!(
        r#"
        case "$*" in
            "ps --all --filter label=labctl.owner "*)
                echo 'labctl-dead-w1-00|4194304@5/{place}|/x'; echo 'labctl-live-w1-00|{this}|/y'
                echo 'labctl-else-w1-00|4194304@5/4026532999/elsewhere/other|/z'; echo 'labctl-old-w1-00|4194304@5|/z' ;;
            "ps --all --quiet "*=labctl-dead-w1-00) [ -e "$here/gone" ] || echo c7 ;;
            "ps --all --quiet "*) echo c8 ;;
            "rm --force --volumes c7") touch "$here/gone" ;;
        esac"#
    );
    let (lab, fake) = (Lab::new(SMALL), Fake::new(&[ENGINE, &left]));
    let ended: Ended = command(&lab, &fake, &["down"]).output().unwrap().into();
    assert_eq!((ended.code, ended.stdout.as_str()), (Some(0), "removed labctl-dead-w1-00\n"), "{}", ended.stderr);
    for name in ["labctl-else-w1-00", "labctl-old-w1-00"] {
        assert!(ended.stderr.contains(&format!("did not remove {name}: it was started in /z")), "{}", ended.stderr);
    }
    let calls = fake.calls("?");
    let removed: Vec<_> = calls.iter().filter(|call| call.starts_with("docker rm ")).collect();
    assert_eq!(removed, ["docker rm --force --volumes c7"], "{calls:?}");
}

#[test]
fn a_leftover_that_cannot_be_removed_stops_down_but_not_a_run() {
    let this = Owner::this().to_string();
    let (_, place) = this.split_once('/').unwrap();
    let stuck = format!(
        r#"
        case "$*" in
            "ps --all --filter label=labctl.owner "*) echo 'labctl-dead-w1-00|4194304@5/{place}|/x' ;;
            "ps --all --quiet "*=labctl-dead-w1-00) echo c7 ;;
            "rm "*) echo 'Error response from daemon: cannot kill c7' >&2; exit 1 ;;
            *" up "*) echo 'the run has started' >&2; exit 1 ;;
        esac"#
    );
    let ended = run(&[ENGINE, &stuck], &["run", "1", "--backend", "compose"]);
    for expected in ["did not remove labctl-dead-w1-00 (", "): cannot kill c7\n", "W = 1: the run has started"] {
        assert!(ended.stderr.contains(expected), "{}", ended.stderr);
    }
    let down = run(&[ENGINE, &stuck], &["down"]);
    assert!(down.code == Some(3) && down.stderr.contains("labctl: cannot kill c7"), "{down:?}");
}

/// Docker 20.10 sometimes counts a stale endpoint on a network until the daemon restarts.
#[test]
fn stuck_network_is_reported_only_by_down() {
    let this = Owner::this().to_string();
    let (_, place) = this.split_once('/').unwrap();
    let keeps = format!(
        r#"
        case "$*" in
            "network ls --filter label=labctl.owner "*) echo 'labctl-dead-w1-00|4194304@5/{place}|/x' ;;
            "network ls --quiet "*=labctl-dead-w1-00) echo n1 ;;
            "network rm n1") echo 'network n1 has active endpoints' >&2; exit 1 ;;
            *" up "*) echo 'up ends here' >&2; exit 1 ;;
        esac"#
    );
    let (lab, fake) = (Lab::new(SMALL), Fake::new(&[ENGINE, &keeps]));
    let down: Ended = command(&lab, &fake, &["down"]).output().unwrap().into();
    assert_eq!((down.code, down.stdout.as_str()), (Some(0), ""), "{}", down.stderr);
    assert!(
        down.stderr.contains("did not remove labctl-dead-w1-00: the project's network could not be removed"),
        "{}",
        down.stderr
    );
    let run: Ended = command(&lab, &fake, &["run", "1", "--backend", "compose"]).output().unwrap().into();
    assert!(run.stderr.contains("up ends here") && !run.stderr.contains("labctl-dead"), "{}", run.stderr);
    assert!(fake.calls("?").iter().filter(|call| *call == "docker network rm n1").count() > 1);
}

/// Simulates a running `labctl up` cluster that this process started in `folder`.
fn running_cluster(folder: &Path) -> Fake {
    let responses = r#"
        case "$*" in
            "ps --all --filter label=labctl.owner "*) [ -e "$here/gone" ] || cat "$here/cluster" ;;
            "ps --all --quiet "*) [ -e "$here/gone" ] || echo c7 ;;
            "rm --force --volumes c7") touch "$here/gone" ;;
            *" up "*) echo 'up ends here' >&2; exit 1 ;;
        esac"#;
    let fake = Fake::new(&[ENGINE, responses]);
    std::fs::write(fake.path("cluster"), format!("labctl-play|{}|{}\n", Owner::this(), folder.display())).unwrap();
    fake
}

#[test]
fn up_replaces_only_its_own_cluster_and_only_on_request() {
    let lab = Lab::new(SMALL);
    let ours = lab.path("").canonicalize().unwrap();
    let up = |folder: &Path, args: &[&str]| {
        let fake = running_cluster(folder);
        let ended: Ended = command(&lab, &fake, args).output().unwrap().into();
        assert_eq!(ended.code, Some(3), "{}", ended.stderr);
        let calls = fake.calls("?");
        let called = |verb: &str| calls.iter().position(|call| call.contains(verb));
        (ended.stderr, called("docker rm "), called(" up "))
    };
    let (stderr, removed, started) = up(&ours, &["up", "1", "--backend", "compose"]);
    assert!(stderr.contains("`labctl up --replace` to replace the cluster"), "{stderr}");
    assert_eq!((removed, started), (None, None));

    let (stderr, removed, started) = up(&ours, &["up", "1", "--backend", "compose", "--replace"]);
    assert!(stderr.contains("removed labctl-play") && stderr.contains("up ends here"), "{stderr}");
    assert!(removed.is_some() && removed < started, "{removed:?} {started:?}");

    let other = tempfile::tempdir().unwrap();
    let (stderr, removed, started) = up(other.path(), &["up", "1", "--backend", "compose", "--replace"]);
    assert!(stderr.contains(&format!("it was started in {}", other.path().display())), "{stderr}");
    assert_eq!((removed, started), (None, None));
}

#[test]
fn up_over_local_processes_needs_replace_too() {
    // Hold the lock of `labctl up` without starting its nodes.
    let lab = Lab::new(SMALL);
    let held = Lock::take(&lab.path("data"), ".up").unwrap();
    let ended = lab.run(&["up", "1", "--backend", "process"]);
    assert_eq!(ended.code, Some(3), "{}", ended.stderr);
    let holder = format!("`labctl up` is already running here as process {}", std::process::id());
    assert!(ended.stderr.contains(&holder) && ended.stderr.contains("--replace"), "{}", ended.stderr);
    drop(held);
}

#[test]
fn down_leaves_the_cluster_of_another_folder() {
    let (lab, other) = (Lab::new(SMALL), tempfile::tempdir().unwrap());
    let fake = running_cluster(other.path());
    let ended: Ended = command(&lab, &fake, &["down"]).output().unwrap().into();
    assert_eq!((ended.code, ended.stdout.as_str()), (Some(0), ""), "{}", ended.stderr);
    assert!(ended.stderr.contains("to remove it, run `labctl down` in that folder"), "{}", ended.stderr);
    assert!(!fake.path("gone").exists());
}

#[test]
fn missing_temp_directory_is_not_blamed_on_docker() {
    let (lab, fake) = (Lab::new(SMALL), Fake::new(&[ENGINE]));
    for args in [&["down"][..], &["doctor"], &["run", "1", "--backend", "compose"], &["run", "1"]] {
        let ended: Ended = command(&lab, &fake, args).env("TMPDIR", "/nonexistent").output().unwrap().into();
        assert_eq!(ended.code, Some(5), "{args:?}: {}", ended.stderr);
        assert!(
            ended.stderr.contains("cannot create a temporary file in /nonexistent: No such file"),
            "{}",
            ended.stderr
        );
        assert!(
            !ended.stdout.contains("no cluster is running") && !ended.stdout.contains("there is no"),
            "{}",
            ended.stdout
        );
    }
}

#[test]
#[ignore = "slow: waits for a timeout"]
fn down_reports_an_unreachable_engine() {
    let cases = [
        ("sleep 600", Some(3), "no response within 30 s"),
        ("echo 'permission denied while trying to connect' >&2; exit 1", Some(3), "this user cannot access"),
        ("echo 'Cannot connect to the Docker daemon.' >&2; exit 1", Some(0), "skipped the container cleanup"),
    ];
    for (responses, code, expected) in cases {
        let (lab, fake) = (Lab::new(SMALL), Fake::new(&[responses]));
        let ended: Ended = command(&lab, &fake, &["down"]).output().unwrap().into();
        assert_eq!((ended.code, ended.stdout.as_str()), (code, ""), "{}", ended.stderr);
        assert!(ended.stderr.contains(expected), "{}", ended.stderr);
    }
}

#[test]
fn used_and_ignored_variables_are_listed() {
    let (lab, fake) = (Lab::new(SMALL), Fake::new(&["echo 'Cannot connect' >&2; exit 1"]));
    let mut command = command(&lab, &fake, &["run", "1", "--backend", "compose"]);
    command.env("DOCKER_HOST", "tcp://127.0.0.1:1").env("WRITE_QUORUM", "3").env("DELAY_SEED", "4").env("ROLE", " ");
    let ended: Ended = command.output().unwrap().into();
    assert!(ended.stderr.contains("using DOCKER_HOST=tcp://127.0.0.1:1\n"), "{}", ended.stderr);
    assert!(ended.stderr.contains("configures the nodes: DELAY_SEED, WRITE_QUORUM\n"), "{}", ended.stderr);
}

#[test]
fn port_in_use_gives_advice() {
    let (ended, port) = Lab::new(SMALL).up_on_taken_port();
    assert_eq!(ended.code, Some(3), "{}", ended.stderr);
    assert!(ended.stderr.contains(&format!("cannot listen on 127.0.0.1:{port}")), "{}", ended.stderr);
    assert!(ended.stderr.contains("stop an earlier cluster with `labctl down`"), "{}", ended.stderr);

    let taken = r#"case "$*" in *" up "*) echo 'Bind for 127.0.0.1:8080 failed: port is already allocated' >&2; exit 1 ;; esac"#;
    let ended = run(&[ENGINE, taken], &["up", "1", "--backend", "compose"]);
    assert_eq!(ended.code, Some(3), "{}", ended.stderr);
    assert!(ended.stderr.contains("port is already allocated"), "{}", ended.stderr);
    assert!(ended.stderr.contains("stop an earlier cluster with `labctl down`"), "{}", ended.stderr);
}
