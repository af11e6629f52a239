//! `labctl advise` and the limits of an experiment.

use std::path::PathBuf;
use std::process::Command;
use std::{env, fs};

use labctl_test_support::results::column;
use labctl_test_support::{program, require};
use serde_json::Value;

use crate::lab::{Lab, SMALL};

pub(super) fn write(lab: &Lab, name: &str, text: &str) {
    fs::write(lab.path(name), text).unwrap();
}

pub(super) fn words(command: &str) -> Vec<&str> {
    command.split(' ').collect()
}

pub(super) fn json(lab: &Lab, command: &str) -> Value {
    serde_json::from_str(&lab.run(&words(&format!("{command} --format json"))).stdout).unwrap()
}

/// Three followers at 5, 12 and 30 ms, 300 pings each.
fn pings() -> String {
    let line = |host: &str, ms: f64| {
        let times: Vec<String> = (0..300).map(|probe| format!("{:.2}", ms + f64::from(probe % 10) / 10.0)).collect();
        format!("{host} : {}\n", times.join(" "))
    };
    [("db2", 5.0), ("db3", 12.0), ("db4", 30.0)].map(|(host, ms)| line(host, ms)).concat()
}

#[test]
fn the_first_line_is_the_recommendation_and_the_second_the_setting() {
    let lab = Lab::new("");
    write(&lab, "pings.txt", &pings());
    let command = "advise --ping pings.txt --p99 20ms --survive 1 --store postgres";
    assert_eq!(json(&lab, command)["setting"], Value::Null);
    let output = lab.ok(&words(&format!("{command} --standby-name db2=a --standby-name db3=b --standby-name db4=c")));
    let lines: Vec<&str> = output.lines().collect();
    assert_eq!(
        lines[0],
        "Recommended: W=1. W=1 and W=2 meet your limits, for the recorded period only, not counting disk and processing time."
    );
    assert_eq!(lines[1], "PostgreSQL: synchronous_standby_names = 'ANY 1 (a, b, c)'");
    assert!(
        output.contains("p99_ms = 20 fails at W=3: the latency is 30.9 ms, at least 10.9 ms over the limit."),
        "{output}"
    );
    let json = lab.ok(&["advise", "--ping", "pings.txt", "--p99", "20ms", "--format", "json"]);
    let json: Value = serde_json::from_str(&json).unwrap();
    assert_eq!((&json["quorum"], &json["quorums"][2]["limits"][0]["verdict"]), (&1.into(), &"fails".into()));
}

/// Follows the printed steps on real servers, whose programs are on the `PATH` or in `directory`.
fn apply_advice(store: &str, directory: Option<PathBuf>) {
    let path = env::join_paths(directory.into_iter().chain(env::split_paths(&env::var_os("PATH").unwrap()))).unwrap();
    let mut script = Command::new(program::script("acceptance/advised-settings"));
    let output = script.args([program::labctl(), store]).env("PATH", path).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
}

#[test]
#[ignore = "needs postgres"]
fn the_printed_steps_work_on_postgres() {
    apply_advice("postgres", Some(require::postgres()));
}

#[test]
#[ignore = "needs redis"]
fn the_printed_steps_work_on_redis() {
    require::redis();
    apply_advice("redis", None);
}

#[test]
fn a_p99_limit_is_inconclusive_with_too_few_pings() {
    let lab = Lab::new("");
    write(&lab, "pings.txt", "db2 : 5.1 5.2 5.0 - 5.3\n");
    let result = lab.run(&["advise", "--ping", "pings.txt", "--p99", "20ms"]);
    assert_eq!(result.code, Some(4), "{result:?}");
    assert!(result.stdout.starts_with("No W is known to meet your limits.\n"), "{}", result.stdout);
    assert!(result.stdout.contains("db2 has too few samples (5)"), "{}", result.stdout);
}

#[test]
fn the_written_experiment_runs_and_its_measurements_replace_the_estimate() {
    let lab = Lab::new("");
    write(&lab, "pings.txt", &pings());
    let advise = "advise --ping pings.txt --exclude db4 --work 1ms --survive 1 --write-experiment mine.toml";
    let estimate = json(&lab, advise);
    assert_eq!(estimate["followers"][1]["samples"], 300);
    let command = estimate["command"].as_str().unwrap().strip_prefix("labctl ").unwrap();
    lab.ok(&words(&format!("{command} --backend sim --no-report")));

    let measured = json(&lab, "advise mine-data --config mine.toml");
    assert_eq!((&measured["latency_source"], &measured["quorum"]), (&"measured".into(), &1.into()));
    assert!((6.0..8.0).contains(&measured["quorums"][0]["median_ms"].as_f64().unwrap()), "{measured}");
    assert!(lab.run(&words("advise mine-data --work 1ms")).stderr.contains("--work cannot be used"));
    assert!(lab.run(&words(&format!("{advise} --p99 9ms"))).stderr.contains("already exists"));
}

#[test]
fn the_written_experiment_keeps_survive_only_if_it_can_check_it() {
    for (network, omission) in [
        ("constant(5)", None),
        ("exponential(100)", None),
        ("constant(5) --store etcd --successor any", Some("labnode does not follow the store's rules")),
        ("pareto(5,1.2)", Some("these delays can exceed labnode's longest replication timeout")),
    ] {
        let lab = Lab::new("");
        let output =
            lab.ok(&words(&format!("advise --delay {network} --followers 2 --survive 1 --write-experiment a.toml")));
        assert_eq!(lab.read("a.toml").contains("survive = 1"), omission.is_none(), "{network}");
        assert!(!output.contains("does not reproduce"), "{output}");
        if let Some(reason) = omission {
            assert!(output.contains(&format!("The experiment omits survive, because {reason}")), "{output}");
        } else {
            lab.ok(&words("run all --config a.toml --backend sim --no-report"));
            assert_eq!(json(&lab, "advise data --config a.toml")["quorum"], 1, "{network}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn an_experiment_is_written_for_every_store_on_a_slow_network() {
    for (network, is_slow) in [
        ("--ping pings.txt", false),
        ("--ping lost.txt", false),
        ("--ping stall.txt", true),
        ("--delay lognormal(50,1.2) --followers 2", true),
    ] {
        let lab = Lab::new("");
        write(&lab, "pings.txt", &pings());
        write(&lab, "lost.txt", &pings().replacen("30.10", "-", 2));
        write(&lab, "stall.txt", &pings().replacen("30.10", "1043.20", 1));
        for (stores, has_timeout) in [("postgres redis valkey mongodb", false), ("cassandra mysql kafka etcd", true)] {
            for store in words(stores) {
                lab.ok(&words(&format!(
                    "advise {network} --survive 1 --store {store} --write-experiment {store}.toml"
                )));
                let file = lab.read(&format!("{store}.toml"));
                assert_eq!(file.contains("replication_timeout_s"), is_slow && has_timeout, "{file}");
                assert_eq!(file.contains("global_request_timeout_s"), is_slow, "{file}");
            }
        }
    }
}

#[test]
fn the_command_for_probes_comes_with_the_limits_of_its_experiment() {
    let lab = Lab::new("");
    write(&lab, "pings.txt", &pings());
    let command = "advise --ping pings.txt --write-experiment a.toml";
    let caveat = "does not reproduce shared stalls or lost probes";
    assert!(lab.ok(&words(command)).rsplit("\n\n").next().unwrap().contains(caveat));
    assert!(json(&lab, command)["assumed"].to_string().contains(caveat));
}

#[test]
fn impossible_limits_and_inapplicable_options_are_refused() {
    let lab = Lab::new("");
    for (arguments, expected) in [
        (&["--delay", "constant(5)", "--followers", "3", "--survive", "2"][..], "at least 4 followers, not 3"),
        (&["--delay", "constant(5)", "--survive", "2"], "there is 1 follower"),
        (&["--delay", "constant(5)", "--survive", "zone"], "--zone leader=east"),
        (&["--delay", "constant(5)", "--delay", "constant(6)", "--followers", "5"], "does not match"),
        (&["--regions", "us-east-1", "--followers", "5"], "cannot be used with"),
        (&["--delay", "constant(5)", "--standby-name", "f1=a"], "requires --store postgres"),
        (&["postgres://me:secret@127.0.0.1/app"], "does not connect"),
        (&["--regions", "mars:2", "--survive", "1"], "not `mars`"),
        (&["--delay", "constant(5)", "--p99", "soon"], "such as 60ms"),
    ] {
        let result = lab.run(&[&["advise"], arguments].concat());
        assert_eq!(result.code, Some(2), "{arguments:?} {result:?}");
        assert!(result.stderr.contains(expected), "{}", result.stderr);
    }
}

#[test]
fn path_options_without_an_effect_are_reported() {
    let lab = Lab::new("");
    assert!(!lab.ok(&words("advise --delay constant(5)")).contains("has no effect"));
    let output = lab.ok(&words("advise --delay constant(5) --config mine.toml"));
    assert!(output.contains("--config has no effect on this advice."), "{output}");
}

#[test]
#[ignore = "slow"]
fn saved_runs_are_checked_against_the_current_limits() {
    let ordered = SMALL.replace("[experiment.small.network]\n", "[experiment.small.network]\nlink = \"ordered\"\n");
    let lab = Lab::new(&ordered);
    lab.ok(&["run", "all", "--backend", "sim", "--no-report"]);
    let sha256 = |lab: &Lab| {
        let manifest: Value = serde_json::from_str(&lab.read("data/W1/manifest.json")).unwrap();
        manifest["config_sha256"].clone()
    };
    let before = sha256(&lab);
    write(&lab, "experiments.toml", &format!("{ordered}[experiment.small.expect]\nsurvive = 1\n"));
    let output = lab.ok(&["report"]);
    assert!(output.contains("Recommended: W = 1."), "{output}");
    // Limits are not part of the configuration hash, so the saved runs remain valid.
    let resumed = lab.run(&["run", "all", "--backend", "sim", "--resume"]);
    assert_eq!((resumed.code, sha256(&lab)), (Some(0), before), "{resumed:?}");
    assert!(resumed.stdout.contains("(kept)"), "{}", resumed.stdout);
    write(&lab, "experiments.toml", &format!("{ordered}[experiment.small.expect]\nsurvive = 3\n"));
    let result = lab.run(&["report"]);
    assert_eq!(result.code, Some(1), "{result:?}");
    assert!(result.stdout.contains("No W meets your limits."), "{}", result.stdout);
    assert_eq!(column(&lab.read("report/answer.csv"), "limits")[0], "fails");
}

#[test]
fn the_experiment_can_be_named_with_the_usual_option() {
    let lab = Lab::new("default = \"quorum\"\n[experiment.quorum]\nfollowers = 2\n");
    let positional = lab.ok(&words("advise quorum --median 9s"));
    assert_eq!(lab.ok(&words("advise -e quorum --median 9s")), positional);
    assert_eq!(lab.run(&words("advise quorum -e quorum")).code, Some(2));
}

#[test]
fn an_output_never_replaces_the_round_trips() {
    let lab = Lab::new("");
    write(&lab, "pings.txt", &pings());
    assert_eq!(lab.run(&words("advise --ping pings.txt --figure pings.txt")).code, Some(2));
    assert_eq!(lab.read("pings.txt"), pings());
}

#[test]
fn advice_says_that_it_ignores_a_saved_quorum_of_zero() {
    let lab = Lab::new(SMALL);
    for (quorum, is_mentioned) in [("1", false), ("0", true)] {
        lab.ok(&["run", quorum, "--backend", "sim", "--no-report"]);
        let advice = lab.ok(&["advise", "data"]);
        assert_eq!(advice.contains("W=0, which this advice does not consider"), is_mentioned, "{advice}");
    }
}
