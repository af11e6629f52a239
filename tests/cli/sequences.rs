//! Seeded sequences of commands, edits and deletions. After each step, the advice must lead to a complete lab.

use std::assert_matches;
use std::{env, fs};

use labctl_core::data::{DataFolder, RunData};
use rand::rngs::ChaCha8Rng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};

use crate::lab::{Ended, Lab};

const STEPS: usize = 8;
const FLAGS: [&str; 13] = [
    "--backend sim",
    "--seed 8",
    "--seed random",
    "--followers 2",
    "--writes 6",
    "--keys 3",
    "--max-delay-ms 70.5",
    "--min-delay-ms 3",
    "--order version",
    "--link ordered",
    "--replication-timeout-s 3.3",
    "--rounds 2",
    "--rounds 3",
];
const DELETIONS: [&str; 9] = [
    "data",
    "data/W1",
    "data/W2",
    "data/W2/f1.json",
    "data/integration-tests.json",
    "data/rounds",
    "data/rounds/2/W2",
    "data/rounds/3/W1",
    "report",
];

/// The settings that a sequence edits. Only the backend, the seed and the writes have a flag.
struct Settings {
    backend: &'static str,
    seed: u64,
    writes: u32,
    pacing: &'static str,
    quorums: &'static str,
    consistent_at: &'static str,
}

impl Settings {
    fn text(&self) -> String {
        let Self { backend, seed, writes, pacing, quorums, consistent_at } = self;
        format!(
            "default = 'lab'\n[experiment.lab]\nbackend = '{backend}'\nfollowers = 3\nseed = {seed}\n\
             quorums = {quorums}\nnetwork.max_delay_ms = 5\n\
             workload = {{ writes = {writes}, keys = 2, pacing = '{pacing}' }}\nexpect.consistent_at = {consistent_at}\n"
        )
    }

    fn edit(&mut self, random: &mut ChaCha8Rng) {
        match random.random_range(0..7) {
            0 => self.seed = random.random_range(7..10),
            1 => self.writes = random.random_range(5..8),
            2 => self.pacing = ["window", "batch"].choose(random).unwrap(),
            3 => self.backend = if self.backend == "sim" { "process" } else { "sim" },
            4 | 5 => self.quorums = ["[1, 2, 3]", "[1, 2]", "[2, 3]", "[0, 2]"].choose(random).unwrap(),
            _ => self.consistent_at = ["[]", "[2]"].choose(random).unwrap(),
        }
    }
}

/// Changes the lab, or not, and returns the next command.
fn next_step(lab: &Lab, settings: &mut Settings, random: &mut ChaCha8Rng) -> String {
    let mut script = String::new();
    match random.random_range(0..5) {
        0 | 1 => {
            settings.edit(random);
            fs::write(lab.path("experiments.toml"), settings.text()).unwrap();
        }
        2 => script = format!("rm -rf {}; ", DELETIONS.choose(random).unwrap()),
        _ => {}
    }
    // Rendering is slow, so `report` is rare and `run` omits it.
    match random.random_range(0..20) {
        0 => script + "labctl report",
        1..6 => script + "labctl check-consistency",
        _ => {
            let quorums = ["all", "all --resume", "2", "1,2", "2 --resume", "0"].choose(random).unwrap();
            let count = random.random_range(0..3);
            let mut flags: Vec<&str> = FLAGS.sample(random, count).copied().collect();
            flags.sort_unstable();
            flags.dedup_by_key(|flag| flag.split(' ').next());
            format!("{script}labctl run {quorums} --no-report {}", flags.join(" "))
        }
    }
}

/// The only `labctl run` command of the output, which must be in the last line.
fn advice(ended: &Ended) -> Option<String> {
    let count = format!("{}{}", ended.stdout, ended.stderr).matches("labctl run").count();
    let last = ended.stderr.lines().last().unwrap_or_default();
    let command = last.split('`').find(|part| part.starts_with("labctl run"));
    assert_eq!(count, usize::from(command.is_some()), "{ended:?}");
    command.map(str::to_owned)
}

/// Checks the files without labctl's own comparison. If the lab `follows_file`, it must have the file's settings.
fn assert_complete(lab: &Lab, settings: &Settings, follows_file: bool, history: &str) {
    let data = DataFolder::at(lab.path("data"));
    let runs: Vec<_> = data.runs().unwrap().iter().map(|(_, path)| RunData::load(path).unwrap().manifest).collect();
    let config = &runs.first().ok_or(history).unwrap().config;
    let mut wanted: Vec<u32> = serde_json::from_str(settings.quorums).unwrap();
    wanted.retain(|quorum| *quorum <= config.followers.get());
    let has_run = |round: &DataFolder, quorum: &u32| round.path().join(format!("W{quorum}")).exists();
    let last_round = data.rounds().unwrap().into_iter().rfind(|round| !round.runs().unwrap().is_empty());
    let last_round = last_round.filter(|round| wanted.iter().any(|quorum| has_run(round, quorum)));
    for &quorum in &wanted {
        assert!(runs.iter().any(|run| run.quorum.get() == quorum), "no W = {quorum} after:{history}");
        assert!(last_round.iter().all(|round| has_run(round, &quorum)), "a round lacks W = {quorum} after:{history}");
    }
    assert!(runs.iter().all(|run| run.seed == config.seed && run.config.workload == config.workload), "{history}");
    let is_tested = runs.iter().any(|run| run.integration_tests.is_some());
    assert!(is_tested || lab.path("data/integration-tests.json").exists(), "{history}");
    if follows_file {
        let saved = (config.seed, config.workload.writes.get(), config.followers.get(), config.workload.keys.get());
        assert_eq!(saved, (settings.seed, settings.writes, 3, 2), "{history}");
        assert_eq!(config.workload.pacing.to_string(), settings.pacing, "{history}");
        for run in &runs {
            assert_eq!(run.backend.name, settings.backend, "{history}");
            assert!(wanted.contains(&run.quorum.get()) || !run.config.quorums.contains(&run.quorum), "{history}");
        }
    }
}

/// The commands that read the data advise the same as the `step` that has just `ended`. Only `run` restores a lab that it
/// replaced, completes its own trial, or explains why it cannot resume.
fn assert_same_advice(lab: &Lab, step: &str, ended: &Ended, history: &str) {
    let [checked, reported] = ["check-consistency", "report"].map(|command| lab.run(&[command]));
    let history =
        format!("{history}$ labctl check-consistency\n{}$ labctl report\n{}", checked.stderr, reported.stderr);
    assert_eq!(advice(&checked), advice(&reported), "{history}");
    let differs = checked.stderr.contains("differs from experiments.toml");
    if differs {
        assert_eq!(advice(&checked).as_deref(), Some("labctl run all"), "{history}");
    }
    let is_refused = ended.code == Some(2);
    let knows_more = differs || is_refused || ended.stderr.contains("replaced a complete lab");
    if !step.contains("labctl run") || !knows_more {
        assert_eq!(advice(ended), advice(&checked), "{history}");
    }
}

fn run_sequence(seed: u64) {
    let mut random = ChaCha8Rng::seed_from_u64(seed);
    let mut settings =
        Settings { backend: "sim", seed: 7, writes: 5, pacing: "window", quorums: "[1, 2, 3]", consistent_at: "[]" };
    let lab = Lab::new(&settings.text());
    let mut history = format!("\nsequence {seed}");
    for _ in 0..STEPS {
        let step = next_step(&lab, &mut settings, &mut random);
        let mut ended = lab.shell(&step);
        history += &format!("\n{}$ {step}\n{}", settings.text(), ended.stderr);
        assert_same_advice(&lab, &step, &ended, &history);
        if let Some(command) = advice(&ended) {
            ended = lab.shell(&format!("{command} --no-report"));
            history += &format!("$ {command}\n{}", ended.stderr);
            let has_flags = command.replace("--resume", "").contains("--");
            let is_note_on_flags = has_flags && ended.stderr.contains("data differs from experiments.toml");
            assert!(advice(&ended).is_none() || is_note_on_flags, "{history}");
        }
        assert_matches!(ended.code, Some(0 | 1), "{history}");
        assert_complete(&lab, &settings, advice(&ended).is_none(), &history);
        assert_eq!(advice(&lab.run(&["check-consistency"])), advice(&ended), "{history}");
    }
}

#[test]
fn the_advice_always_leads_to_a_complete_lab() {
    let cases = env::var("LABCTL_SEQUENCE_CASES").unwrap_or_else(|_| "0..4".to_owned());
    let (first, end) = cases.split_once("..").unwrap();
    (first.parse().unwrap()..end.parse().unwrap()).for_each(run_sequence);
}
