//! The flags of `labctl run` that replace settings of the experiment.

use labctl_run::catalog::LAB;
use serde_json::{Value, json};

use crate::lab::Lab;

fn simulate(flags: &str) -> Vec<&str> {
    "run all --backend sim --no-report".split(' ').chain(flags.split_whitespace()).collect()
}

fn manifest(lab: &Lab, run: &str) -> Value {
    serde_json::from_str(&lab.read(&format!("data/{run}/manifest.json"))).unwrap()
}

#[test]
fn flags_give_the_same_run_as_editing_the_file() {
    let flagged = Lab::new(LAB);
    flagged.ok(&simulate(
        "--followers 3 --writes 12 --concurrency 2 --keys 4 --min-delay-ms 0.1 --max-delay-ms 0.05s --order version \
         --link ordered --replication-timeout-s 2.3 --request-timeout-s 4100ms",
    ));
    let edited = Lab::new(
        "default = 'quorum'
         [experiment.quorum]
         followers = 3
         workload = { writes = 12, concurrency = 2, keys = 4 }
         [experiment.quorum.network]
         min_delay_ms = 0.1
         max_delay_ms = 50
         order = 'version'
         link = 'ordered'
         replication_timeout_s = 2.3
         global_request_timeout_s = 4.1",
    );
    edited.ok(&simulate(""));
    assert_eq!(manifest(&flagged, "W3")["config"]["quorums"], json!([1, 2, 3]));
    assert_eq!(manifest(&flagged, "W3")["config_sha256"], manifest(&edited, "W3")["config_sha256"]);
    assert_eq!(flagged.read("data/W3/writes.csv"), edited.read("data/W3/writes.csv"));
    assert!(!flagged.path("data/W4").exists() && !flagged.path("report").exists());
    flagged.ok(&["check-consistency"]);
}

#[test]
fn the_quorums_follow_the_follower_count() {
    let lab = Lab::new(LAB);
    for (name, followers, expected) in
        [("quorum", "7", "1234567"), ("redis", "2", "12"), ("redis-failover", "3", "013"), ("etcd", "4", "2")]
    {
        let plan = lab.ok(&["run", "all", "--dry-run", "-e", name, "--followers", followers]);
        let quorums: String = plan.lines().filter_map(|line| line.strip_prefix("  W=")?.chars().next()).collect();
        assert_eq!(quorums, expected, "{plan}");
    }
}

#[test]
fn expectations_follow_the_follower_count() {
    let lab = Lab::new(LAB);
    lab.ok(&simulate("-e barrier,versioned --followers 2 --writes 10"));
    assert_eq!(manifest(&lab, "barrier/W2")["config"]["expect"]["consistent_at"], json!([2]));
    assert_eq!(manifest(&lab, "versioned/W2")["config"]["expect"]["consistent_at"], json!([1, 2]));
}

#[test]
fn a_conflicting_flag_is_rejected_before_anything_is_written() {
    let lab = Lab::new(&format!(
        "{LAB}
         [experiment.zoned]
         followers = 1
         network.zones = {{ east = ['leader'], west = ['f1'] }}
         [experiment.strict]
         quorums = [2, 5]
         expect.survive = 3
         workload.value_bytes = 60000"
    ));
    for (flags, message) in [
        ("-e follower-crash --followers 3", "--followers 3 removes f5, which the fault `kill f5 at write 30"),
        ("-e quorum,partition --writes 70", "--writes must be greater than 70 for the fault `partition f2"),
        ("--min-delay-ms 2000", "--min-delay-ms (2000) must not exceed --max-delay-ms (1000)"),
        ("--max-delay-ms 4000000", "3600000"),
        ("--followers 0", "from 1 to 99"),
        ("-e lab-ordered --max-delay-ms 5", "have no effect"),
        ("-e lab-ordered --followers 6", "defines delays for only 5 followers"),
        ("-e redis --link independent", "network.link"),
        ("-e zoned --followers 3", "conflicts with network.zones"),
        ("-e strict --followers 1", "less than every value in `quorums`"),
        ("-e strict --followers 2", "expect.survive must be at most 2"),
        ("-e strict --writes 20000", "1 GiB"),
    ] {
        let ended = lab.run(&simulate(flags));
        assert!(ended.code == Some(2) && ended.stderr.contains(message), "{flags}: {ended:?}");
        assert!(!lab.path("data").exists(), "{flags}");
    }
}

#[test]
fn a_delay_above_the_timeout_causes_a_warning() {
    let ended = Lab::new(LAB).run(&simulate("--dry-run --min-delay-ms 3000 --max-delay-ms 4000"));
    assert!(ended.stderr.contains("warning: experiment quorum: every message to f1 times out"), "{ended:?}");
}

#[test]
fn delays_that_sometimes_exceed_a_timeout_cause_a_warning() {
    let lab = Lab::new(LAB);
    for (flags, expected) in [
        ("--max-delay-ms 3000", Some("about 33% of the delays exceed replication_timeout_s (2 s)")),
        ("--request-timeout-s 0.5", Some("about 50% of the delays exceed global_request_timeout_s (0.5 s)")),
        ("--max-delay-ms 3000 --replication-timeout-s 4", None),
        ("--max-delay-ms 3000 -e redis-jitter", None),
    ] {
        let ended = lab.run(&["run", "--dry-run"].into_iter().chain(flags.split(' ')).collect::<Vec<_>>());
        assert!(ended.code == Some(0) && ended.stderr.contains("warning") == expected.is_some(), "{flags}: {ended:?}");
        assert!(ended.stderr.contains(expected.unwrap_or_default()), "{flags}: {ended:?}");
    }
    let heavy_tail =
        Lab::new("default = 'a'\n[experiment.a.network]\ndelay = { kind = 'pareto', min_ms = 1000, shape = 2 }");
    let ended = heavy_tail.run(&["validate"]);
    assert!(ended.stderr.contains("about 25% of the delays exceed replication_timeout_s"), "{ended:?}");
}

#[test]
fn a_random_seed_is_recorded_and_reproduces_the_run() {
    let lab = Lab::new(LAB);
    let mut seeds = Vec::new();
    for _ in 0..2 {
        lab.ok(&simulate("--followers 1 --writes 5 --seed random"));
        seeds.push(manifest(&lab, "W1")["seed"].to_string());
    }
    assert_ne!(seeds[0], seeds[1]);
    lab.ok(&simulate(&format!("--followers 1 --writes 5 --seed {} --data again", seeds[1])));
    assert_eq!(lab.read("again/W1/writes.csv"), lab.read("data/W1/writes.csv"));
}

#[test]
fn results_with_other_settings_are_archived() {
    let lab = Lab::new(LAB);
    lab.ok(&simulate("--writes 10"));
    let earlier = lab.read("data/W5/writes.csv");
    lab.ok(&simulate("--writes 10 --followers 3"));
    assert_eq!(lab.read("data/aside.1/W5/writes.csv"), earlier);
}

#[test]
fn the_command_suggested_for_missing_quorums_completes_the_data() {
    let lab = Lab::new(LAB);
    lab.ok(&[
        "run",
        "1",
        "--backend=sim",
        "--no-report",
        "--followers=2",
        "--writes=10",
        "--max-delay-ms=50",
        "--data=try",
    ]);
    let error = lab.run(&["check-consistency", "--data=try"]).stderr;
    let suggested = error.split('`').nth(1).unwrap().split(' ').skip(1);
    lab.ok(&suggested.chain(["--no-report"]).collect::<Vec<_>>());
    lab.ok(&["check-consistency", "--data=try"]);
    assert!(!lab.path("try/aside.1").exists(), "{error}");
}
