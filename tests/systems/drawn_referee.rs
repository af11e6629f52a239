//! Grades drawn Compose projects while plain `docker compose up`, the referee, runs the same project.

use std::path::PathBuf;
use std::process::Command;

use labctl_test_support::docker::{assert_nothing_left, folder_label};
use labctl_test_support::lab::{Ended, Lab, files};

use crate::drawn_project::{Cache, Health, Mishap, Project};
use crate::python_node::build_base_image;

/// Writes one key at W = N, and retries until the nodes have started.
pub(crate) const WRITE: &str = "
import time, urllib.request
for _ in range(600):
    try:
        urllib.request.urlopen('http://127.0.0.1:8000/kv/referee', b'{\"value\": \"1\"}', timeout=10)
        raise SystemExit
    except OSError:
        time.sleep(0.1)
raise SystemExit('the correct node does not work')";
const DUMP: &str = "
import os, urllib.request
for url in ['http://127.0.0.1:8000', *os.environ['FOLLOWERS'].split(',')]:
    print(urllib.request.urlopen(url + '/dump', timeout=60).read())";

/// The project as its author runs it. It is removed on drop.
struct Referee<'a> {
    project: &'a Project,
    folder: PathBuf,
}

impl Referee<'_> {
    fn command(&self, arguments: &[&str]) -> Command {
        let mut command = Command::new("docker");
        command.args(["compose", "-p", &self.project.name]).args(self.project.options()).args(arguments);
        command.current_dir(&self.folder);
        command
    }

    fn compose(&self, arguments: &[&str]) -> String {
        let ended = Ended::from(self.command(arguments).output().unwrap());
        assert_eq!(ended.code, Some(0), "{:?}: {arguments:?}: {}", self.project, ended.stderr);
        ended.stdout
    }

    fn start(&self) {
        self.compose(&["up", "--detach"]);
        self.compose(&["exec", "-T", "leader", "python3", "-c", WRITE]);
        if self.project.has_benchmark {
            docker(&["wait", self.compose(&["ps", "--all", "--quiet", "benchmark"]).trim()]);
        }
    }

    /// The containers with their start times, and the keys of every node.
    fn state(&self) -> String {
        let ids = self.compose(&["ps", "--all", "--quiet"]);
        let mut arguments = vec!["inspect", "--format", "{{.Id}} {{.State.Status}} {{.State.StartedAt}}"];
        arguments.extend(ids.lines());
        arguments[3..].sort_unstable();
        docker(&arguments) + &self.compose(&["exec", "-T", "leader", "python3", "-c", DUMP])
    }
}

impl Drop for Referee<'_> {
    fn drop(&mut self) {
        let _ = self.command(&["down", "--volumes", "--rmi", "local", "--timeout", "0"]).output();
    }
}

fn docker(arguments: &[&str]) -> String {
    let ended = Ended::from(Command::new("docker").args(arguments).output().unwrap());
    assert_eq!(ended.code, Some(0), "{arguments:?}: {}", ended.stderr);
    ended.stdout
}

/// A directory with a `docker` that spoils one start, and refuses to pause a container in which a probe may run.
fn unreliable_docker(project: &Project) -> Lab {
    let (number, edit) = match project.failed_start {
        None => (1, ""),
        Some((number, Mishap::NoPort)) => (number, "/^leader/s/[^|]*$//"),
        Some((number, Mishap::DeadPort)) => (number, "/^leader/s/:[0-9]*->/:1->/"),
    };
    let script = format!(
        r#"#!/bin/sh
here=$(dirname "$0") PATH=${{PATH#*:}}
case "$*" in
    "pause "*)
        shift
        checks=$(docker inspect --format '{{{{json .Config.Healthcheck}}}} {{{{json .State}}}}' "$@" | grep CMD)
        if echo "$checks" | grep '"Status":"starting"\|"Interval":[0-9]\{{1,13\}},' >>"$here/refused"; then exit 1; fi
        touch "$here/paused"
        exec docker pause "$@" ;;
    "ps --all --no-trunc "*)
        grep -sqx "$5" "$here/projects" || echo "$5" >>"$here/projects"
        if [ "$(sed -n {number}p "$here/projects")" = "$5" ]; then docker "$@" | sed '{edit}'; exit; fi ;;
esac
exec docker "$@"
"#
    );
    let tools = Lab::new("");
    std::fs::write(tools.path("script"), script).unwrap();
    tools.shell("install script docker; touch refused");
    tools
}

/// Checks one project, and returns whether it was graded. Every third project has the faulty node.
fn check(seed: u64) -> bool {
    let (project, is_faulty) = (Project::draw(seed), seed % 3 == 2);
    let lab = Lab::new("");
    std::fs::remove_file(lab.path("experiments.toml")).unwrap();
    let referee =
        Referee { project: &project, folder: lab.path(if project.in_subdirectory { "labs/lab4" } else { "" }) };
    project.write_sources(&referee.folder);
    project.write_compose_files(&referee.folder, is_faulty);
    referee.start();
    let containers = referee.state();
    let before = files(&lab.path(""));
    let tools = unreliable_docker(&project);
    let path = format!("{}:{}", tools.path("").display(), std::env::var("PATH").unwrap());
    // `slow-follower` pauses a node.
    let checks = if project.health == Health::None { "replication,one-leader" } else { "slow-follower,one-leader" };
    let mut command = lab.command(&["conformance", "--only", checks, "--seed", "1"]);
    let ended = Ended::from(command.env("PATH", path).output().unwrap());
    let shown = format!("seed {seed}, faulty: {is_faulty}, {project:?}\n{}{}", ended.stderr, ended.stdout);
    if project.cache == Cache::Hidden {
        assert!(matches!(ended.code, Some(2 | 4)) && shown.contains("ran without the service"), "{shown}");
    } else {
        assert_eq!(ended.code, Some(is_faulty.into()), "{shown}");
        let verdict = if is_faulty { "\nmine: fails, 1 of 2 checks" } else { "\nmine: passes, 2 of 2 checks" };
        assert!(ended.stdout.contains(verdict), "{shown}");
        assert_eq!(tools.path("paused").exists(), project.health != Health::None, "{shown}");
        assert!(project.failed_start.is_none() || ended.stderr.contains("starting them again"), "{shown}");
    }
    assert_eq!(tools.read("refused"), "", "{shown}");
    assert_eq!(ended.stderr.contains("no node depends on them: benchmark"), project.has_benchmark, "{shown}");
    assert!(files(&lab.path("")) == before, "the files have changed: {shown}");
    assert_eq!(referee.state(), containers, "seed {seed}, {project:?}");
    assert_nothing_left(&folder_label(&lab.path("")));
    println!("seed {seed}, exit {:?}: {project:?}", ended.code);
    project.cache != Cache::Hidden
}

#[test]
#[ignore = "needs docker and python"]
fn a_project_that_works_with_compose_gets_the_right_grade_and_stays_unchanged() {
    build_base_image();
    let range = std::env::var("LABCTL_COMPOSE_CASES").unwrap_or_else(|_| "0..3".to_owned());
    let (first, end) = range.split_once("..").unwrap();
    let seeds = first.parse::<u64>().unwrap()..end.parse().unwrap();
    let graded = seeds.clone().filter(|seed| check(*seed)).count();
    println!("{graded} of {} projects were graded", seeds.clone().count());
    assert!(graded * 10 >= seeds.count() * 9);
}
