//! Seeded sequences of edits and commands, on nodes that report their own version. No run may disappear, no lab may mix
//! versions, and an unchanged project is never stale.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;
use std::{env, fs, thread};

use labctl_test_support::lab::{Ended, Lab, files};
use labctl_test_support::require;
use rand::rngs::ChaCha8Rng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};

use crate::python_node::{BASE, build_base_image};

const STEPS: u32 = 5;
const COMMANDS: [&str; 6] = ["all", "all --grade", "1", "2 --rounds 2", "all --resume", "all --resume --grade"];
/// The parts of a version, in the order in which the node prints them.
const PARTS: [&str; 3] = ["node.py", "config.json", "image"];
const CONFIG: &str = "default = 'mine'
    [experiment.mine]
    system = 'mine'
    followers = 2
    quorums = [1, 2]
    network.max_delay_ms = 0
    workload = { writes = 4, keys = 2, concurrency = 1 }
    [system.mine]
    kind = 'http'
    preset = 'lab'
    settle_quiet_s = 0.1";

struct Project {
    lab: Lab,
    folder: String,
    /// The image of the nodes on Compose.
    image: Option<String>,
    /// The manifest of every run that was ever saved.
    manifests: BTreeSet<Vec<u8>>,
    history: String,
}

impl Project {
    fn new(image: Option<String>) -> Self {
        let start = match image {
            Some(_) => "compose = { file = 'compose.yml', leader = 'leader', followers = 'f{index}', port = 8000 }",
            None => "command = ['python3', 'node.py']\n[system.mine.environment]\nHOST = '{host}'\nPORT = '{port}'",
        };
        let lab = Lab::new(&format!("{CONFIG}\n[system.mine.start]\n{start}"));
        lab.shell("mkdir lab image && mv experiments.toml lab && echo 0 >lab/config.json");
        fs::write(lab.path("lab/node.py"), include_str!("versioned_node.py")).unwrap();
        if let Some(image) = &image {
            let node =
                format!("{{image: {image}, working_dir: /app, command: [python3, node.py], volumes: ['.:/app']}}");
            fs::write(lab.path("lab/compose.yml"), format!("services: {{leader: {node}, f1: {node}, f2: {node}}}"))
                .unwrap();
            fs::write(lab.path("image/Dockerfile"), format!("FROM {BASE}\nCOPY image /\n")).unwrap();
        }
        let project = Self { lab, folder: "lab".to_owned(), image, manifests: BTreeSet::new(), history: String::new() };
        project.edit(2, 0);
        project
    }

    fn shell(&self, script: &str) -> Ended {
        self.lab.shell(&format!("cd {} && {script}", self.folder))
    }

    /// Replaces a file in one step, as editors do.
    fn edit(&self, part: usize, number: u32) {
        let script = match (part, &self.image) {
            (0, _) => format!("sed 's/^SOURCE = .*/SOURCE = \"{number}\"/' node.py >../new && mv ../new node.py"),
            (1, _) => format!("echo {number} >../new && mv ../new config.json"),
            // The label keeps the images of simultaneous sequences apart.
            (_, Some(image)) => {
                format!("printf {number} >../image/image && docker build -t {image} --label {image} ../image")
            }
            (_, None) => return,
        };
        assert_eq!(self.shell(&script).code, Some(0), "{script}");
    }

    /// Runs the command, with an edit of a part after some time, and checks the data.
    fn run(&mut self, command: &str, edit: Option<(usize, u32, Duration)>) -> Ended {
        let ended = thread::scope(|scope| {
            let running = scope.spawn(|| self.shell(&format!("labctl run {command}")));
            if let Some((part, number, delay)) = edit {
                thread::sleep(delay);
                self.edit(part, number);
            }
            running.join().unwrap()
        });
        self.history += &format!("\n$ labctl run {command}, with the edit {edit:?}\n{}", ended.stderr);
        let is_stopped = ended.stderr.contains("changed while labctl was running");
        assert!(!is_stopped || edit.is_some() && ended.code == Some(2), "{}", self.history);
        assert!(ended.code != Some(2) || is_stopped || command.contains("--resume"), "{}", self.history);
        assert!(ended.code != Some(3), "{}", self.history);
        self.check();
        ended
    }

    fn check(&mut self) {
        let folder = self.lab.path(&self.folder);
        let data = if folder.join("data").exists() { files(&folder.join("data")) } else { Vec::new() };
        let manifests = data.iter().filter(|(name, _)| name.ends_with("manifest.json"));
        let manifests: BTreeSet<Vec<u8>> = manifests.map(|(_, content)| content.clone()).collect();
        assert!(manifests.is_superset(&self.manifests), "a run has disappeared:{}", self.history);
        self.manifests = manifests;

        let is_present = |name: &Path| !name.to_string_lossy().contains("aside.");
        let mut versions = BTreeSet::new();
        for (_, content) in data.iter().filter(|(name, _)| is_present(name)) {
            versions.extend(versions_in(&String::from_utf8_lossy(content)));
        }
        versions.extend(versions_in(&fs::read_to_string(folder.join("report/report.md")).unwrap_or_default()));
        assert!(versions.len() <= 1, "the runs, tests, grade and report mix {versions:?}:{}", self.history);
    }
}

/// The versions that the nodes have reported.
fn versions_in(text: &str) -> Vec<Vec<u32>> {
    let mut versions = Vec::new();
    for rest in text.split("version-").skip(1) {
        let numbers = rest.split(|c: char| !c.is_ascii_digit()).take(PARTS.len()).flat_map(str::parse);
        let version: Vec<u32> = numbers.collect();
        if version.len() == PARTS.len() {
            versions.push(version);
        }
    }
    versions
}

impl Drop for Project {
    fn drop(&mut self) {
        if let Some(image) = &self.image {
            self.shell(&format!("docker image rm -f $(docker image ls -q --filter label={image})"));
        }
    }
}

fn follow_sequences(is_compose: bool) {
    let cases = env::var("LABCTL_VERSION_CASES").unwrap_or_else(|_| "0..1".to_owned());
    let (first, end) = cases.split_once("..").unwrap();
    for seed in first.parse::<u64>().unwrap()..end.parse().unwrap() {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        let mut project = Project::new(is_compose.then(|| format!("labctl-test-version-{}", std::process::id())));
        project.history = format!("\nseed {seed}");
        project.run("all --grade", None);
        assert!(project.lab.read("lab/data/grade.json").contains("version-0-0-0"), "{}", project.history);
        let parts = if is_compose { 3 } else { 2 };
        for step in 1..=STEPS {
            let action = rng.random_range(0..8);
            project.history += &format!("\naction {action}");
            match action {
                0..=2 => project.edit(action % parts, step),
                3 => drop(project.shell("rm -rf .labctl")),
                4 => {
                    project.shell(&format!("mv \"$PWD\" ../lab{step}"));
                    project.folder = format!("lab{step}");
                }
                _ => {}
            }
            let delay = Duration::from_millis(rng.random_range(0..if is_compose { 10_000 } else { 3_000 }));
            let edit = if action >= 6 { Some((rng.random_range(0..parts), step, delay)) } else { None };
            project.run(COMMANDS.choose(&mut rng).unwrap(), edit);
        }

        // The nodes' own files never reach the project, so neither it nor a clone is stale.
        project.run("1,2", None);
        let unchanged = project.shell(
            "labctl run 1,2 --resume --no-report && cp -R . ../clone && cd ../clone && test ! -e generated.py && \
             rm -rf .labctl && labctl check-consistency",
        );
        assert!(unchanged.code == Some(0) && !unchanged.stderr.contains("changed"), "{unchanged:?}{}", project.history);
        println!("{}", project.history);
    }
}

#[test]
#[ignore = "needs python"]
fn no_sequence_loses_a_run_or_mixes_versions_on_processes() {
    require::python();
    follow_sequences(false);
}

#[test]
#[ignore = "needs docker and python"]
fn no_sequence_loses_a_run_or_mixes_versions_on_compose() {
    build_base_image();
    follow_sequences(true);
}
