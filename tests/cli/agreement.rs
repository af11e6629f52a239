//! The report, `advise` and `compare` give the same verdicts and losses for the same runs.

use std::assert_matches;
use std::collections::BTreeSet;

use labctl_core::model::named_stream;
use labctl_test_support::results::{column, json};
use rand::RngExt as _;
use rand::rngs::ChaCha8Rng;
use serde_json::Value;

use crate::lab::Lab;

const KILL_LEADER: &str = "{ at = 30, node = 'leader', kind = 'kill' }";
const RESTART_FOLLOWER: &str = "{ at = 5, until = 15, node = 'f1', kind = 'kill' }";
const LONG_TAIL: &str = "network = { link = 'ordered', delay = { kind = 'lognormal', median_ms = 5, sigma = 0.8 } }";

fn experiment(settings: &str) -> Lab {
    Lab::new(&format!("default = 'e'\n[experiment.e]\nbackend = 'sim'\n{settings}\n"))
}

fn printed_json(lab: &Lab, args: &[&str]) -> Value {
    let ended = lab.run(&[args, &["--format", "json"]].concat());
    assert!(!ended.stdout.is_empty(), "{ended:?}");
    serde_json::from_str(&ended.stdout).unwrap()
}

/// Runs an experiment that has one limit, and returns the rows of `advise` after comparing their verdicts with the report's.
fn agreed_rows(lab: &Lab, rounds: u32) -> Vec<Value> {
    let run = lab.run(&["run", "all", "--rounds", &rounds.to_string()]);
    assert_matches!(run.code, Some(0 | 1 | 4), "{run:?}");
    let rows = printed_json(lab, &["advise", "data"])["quorums"].as_array().unwrap().clone();
    let verdicts: Vec<&str> = rows.iter().map(verdict).collect();
    assert_eq!(column(&lab.read("report/answer.csv"), "limits"), verdicts, "{}", lab.read("experiments.toml"));
    rows
}

fn verdict(row: &Value) -> &str {
    row["limits"][0]["verdict"].as_str().unwrap()
}

/// The acknowledged writes that the follower with the newest write lacks. Each write must have its own key.
fn raw_loss(lab: &Lab, round: u32, quorum: &Value) -> u64 {
    let run = if round == 1 { format!("data/W{quorum}") } else { format!("data/rounds/{round}/W{quorum}") };
    // The last maximum wins, and a tie must go to the lowest-numbered follower.
    let dumps = [3, 2, 1].map(|follower| json(lab, &format!("{run}/f{follower}.json")));
    let successor =
        dumps.iter().max_by_key(|dump| dump["versions"].as_object().unwrap().values().filter_map(Value::as_u64).max());
    let writes = lab.read(&format!("{run}/writes.csv"));
    let rows = column(&writes, "key").into_iter().zip(column(&writes, "outcome"));
    rows.filter(|(key, outcome)| outcome == "ok" && successor.unwrap()["store"][key].is_null()).count() as u64
}

fn random_settings(rng: &mut ChaCha8Rng) -> String {
    let faults: Vec<&str> = [RESTART_FOLLOWER, KILL_LEADER].into_iter().filter(|_| rng.random_bool(0.5)).collect();
    format!(
        "seed = {}\nfollowers = 3\nquorums = [1, 2]\nworkload = {{ writes = 40, keys = 40 }}\nfault = [{}]\n\
         network = {{ link = '{}', replication_timeout_s = {} }}\nexpect.{}",
        rng.random::<u16>(),
        faults.join(", "),
        if rng.random_bool(0.75) { "ordered" } else { "independent" },
        if rng.random_bool(0.6) { 2.0 } else { 0.9 },
        if rng.random_bool(0.75) { "survive = 1" } else { "median_ms = 700" },
    )
}

#[test]
#[ignore = "slow"]
fn random_simulations_get_the_same_verdicts_and_the_losses_of_their_files() {
    let mut verdicts = BTreeSet::new();
    let mut losses = BTreeSet::new();
    for case in 0..10 {
        let mut rng: ChaCha8Rng = named_stream(case, "test: agreement");
        let settings = random_settings(&mut rng);
        let rounds = rng.random_range(1..=3);
        let lab = experiment(&settings);
        for (index, row) in agreed_rows(&lab, rounds).iter().enumerate() {
            verdicts.insert(verdict(row).to_owned());
            let mut lost = 0;
            if settings.contains(KILL_LEADER) {
                lost = (1..=rounds).map(|round| raw_loss(&lab, round, &row["quorum"])).sum();
                let reported = &column(&lab.read("report/answer.csv"), "lost_if_leader_dies")[index];
                assert_eq!(reported.parse::<f64>().unwrap(), lost as f64, "{settings}");
                losses.insert(lost);
            }
            assert_eq!(row["lost_writes"], lost, "{settings}");
            assert!(!row["limits"].to_string().contains("not measured"), "{row}");
        }
    }
    assert!(verdicts.contains("passes") && verdicts.contains("fails"), "{verdicts:?}");
    assert!(losses.contains(&0) && losses.len() > 1, "{losses:?}");
}

#[test]
#[ignore = "slow"]
fn each_round_is_judged_by_the_faults_that_happened_in_it() {
    let skipped = "quorums = [5]\nworkload.writes = 200\nexpect.p99_ms = 950\n\
                   fault = [{ at = 0, until = 80, node = 'f5', kind = 'kill' }, { at = '60s', node = 'leader', kind = 'kill' }]";
    let only_in_round_two = "quorums = [1]\nworkload = { pacing = 'open', rate_per_s = 30, writes = 400 }\n\
                             expect.p99_ms = 950\nfault = [{ at = '13.5s', node = 'leader', kind = 'kill' }]";
    let interrupts_round_two = "quorums = [1]\nworkload = { pacing = 'open', rate_per_s = 30, writes = 200 }\n\
                                expect.median_ms = 500\nfault = [{ at = '5s', node = 'leader', kind = 'kill' }]";
    for (settings, rounds, expected) in
        [(skipped, 3, "fails"), (only_in_round_two, 4, "passes"), (interrupts_round_two, 2, "not judged")]
    {
        let lab = experiment(&format!("network.max_delay_ms = 100\n{settings}"));
        assert_eq!(verdict(&agreed_rows(&lab, rounds)[0]), expected, "{settings}");
    }
}

#[test]
fn a_timeout_does_not_help_to_pass_a_limit() {
    // The true median is 500 ms. Of the writes that take less than the timeout, most take less than 350 ms.
    let settings = "followers = 1\nquorums = [1]\nworkload.writes = 200\nnetwork.replication_timeout_s = 0.6";
    let lab = experiment(&format!("{settings}\nexpect.median_ms = 350"));
    assert_eq!(verdict(&agreed_rows(&lab, 1)[0]), "fails");
    let output = lab.ok(&["advise", "data", "--median", "590ms"]);
    assert!(output.contains("The table omits the writes that failed: "), "{output}");
}

#[test]
fn a_configuration_passes_survive_only_with_a_guarantee() {
    for (settings, expected) in [
        (String::new(), "passes"),
        (format!("fault = [{KILL_LEADER}]"), "passes"),
        (format!("fault = [{RESTART_FOLLOWER}]"), "not judged"),
        ("network.replication_timeout_s = 0.005".to_owned(), "not judged"),
        (
            "network.order = 'version'\nclients = { read_share = 0.5, read_quorums = [2], read_repair = true }"
                .to_owned(),
            "not judged",
        ),
        ("system = 'postgres'".to_owned(), "passes"),
        ("system = 'postgres'\n[system.postgres]\nsynchronous_commit = 'local'".to_owned(), "not judged"),
    ] {
        let network = "network.link = 'ordered'\nnetwork.delay = { kind = 'constant', ms = 10 }";
        let lab = Lab::new(&format!("default = 'e'\n[experiment.e]\nfollowers = 2\n{network}\n{settings}\n"));
        let advice = printed_json(&lab, &["advise", "-e", "e", "--survive", "1"]);
        assert_eq!(verdict(&advice["quorums"][0]), expected, "{settings}");
    }
}

#[test]
fn a_certain_failure_of_survive_needs_no_guarantee() {
    let lab = experiment(&format!("followers = 2\nquorums = [1, 2]\nexpect.survive = 1\n{LONG_TAIL}"));
    assert_eq!(Vec::from_iter(agreed_rows(&lab, 1).iter().map(verdict)), ["not judged", "fails"]);
    for (args, expected) in [
        (&["advise", "-e", "e"][..], ["not judged", "fails"]),
        (&["advise", "-e", "e", "--survive", "2", "--writes-may-pause"], ["fails", "not judged"]),
        (&["advise", "data", "--store", "postgres"], ["not judged", "fails"]),
    ] {
        let rows = &printed_json(&lab, args)["quorums"];
        assert_eq!([verdict(&rows[0]), verdict(&rows[1])], expected, "{args:?}");
    }
}

#[test]
fn another_store_is_not_judged_by_the_rules_of_labnode() {
    let ordered = "network = { link = 'ordered', delay = { kind = 'constant', ms = 10 }, order = 'version' }";
    let asynchronous = "system = 'postgres'\n[system.postgres]\nsynchronous_commit = 'local'";
    for (settings, reason) in [
        (LONG_TAIL.to_owned(), None),
        (format!("{ordered}\nclients = {{ read_share = 0.5, read_quorums = [2], read_repair = true }}"), None),
        (format!("{ordered}\nfault = [{{ at = 5, until = 15, node = 'f1', kind = 'partition' }}]"), None),
        (format!("{LONG_TAIL}\nfault = [{RESTART_FOLLOWER}]"), Some("faults can leave followers without")),
        ("network.link = 'independent'".to_owned(), Some("Writes can reach a follower out of order")),
        (asynchronous.to_owned(), Some("for this system with these settings")),
    ] {
        let lab = Lab::new(&format!("default = 'e'\n[experiment.e]\nfollowers = 2\n{settings}\n"));
        let ended = lab.run(&["advise", "-e", "e", "--survive", "1", "--store", "postgres"]);
        assert_eq!(ended.code, Some(if reason.is_some() { 4 } else { 0 }), "{settings}: {ended:?}");
        assert!(ended.stdout.contains(reason.unwrap_or("Recommended: W=1.")), "{ended:?}");
        assert!(!ended.stdout.contains("replication_timeout_s"), "{ended:?}");
    }
}

#[test]
fn a_run_whose_leader_died_shows_its_own_loss() {
    let lab = experiment("");
    lab.ok(&["run", "1", "-e", "e,leader-crash,failover", "--backend", "sim", "--no-report"]);
    for (data, source, lost) in [("data/leader-crash", "leader-crash", 12), ("data", "failover", 15)] {
        let compared = printed_json(&lab, &["compare", data, "data/failover", "--side-by-side"]);
        let loss = &compared["systems"][0]["runs"][0]["lost_with_leader"];
        assert_eq!((&loss["experiment"], &loss["lost"]["lower"]), (&source.into(), &lost.into()), "{compared}");
    }
    let advice = printed_json(&lab, &["advise", "data/leader-crash"]);
    assert_eq!(advice["quorums"][0]["lost_writes"], 12);
    assert!(advice["assumed"].to_string().contains("including the time of faults"), "{advice}");
}
