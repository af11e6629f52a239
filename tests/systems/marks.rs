//! Which checks a mistake costs, and whether the hint leads to it. The nodes mostly wait, so a test grades them together.

use std::thread;

use labctl_test_support::lab::{Ended, Lab};
use labctl_test_support::require;

use crate::conformance::{CONFIG, ROOT, conformance, failed_checks, json, submit};

#[track_caller]
fn assert_result(lab: &Lab, ended: &Ended, failed: &str, expected: &str) {
    assert_eq!(failed_checks(&json(lab, "out")[0]), failed, "{ended:?}");
    let words: Vec<&str> = ended.stdout.split_whitespace().collect();
    assert!(words.join(" ").contains(expected), "{expected}: {ended:?}");
}

#[test]
#[ignore = "needs python"]
fn mistakes_that_need_the_labs_workload_or_the_first_follower_are_caught() {
    require::python();
    thread::scope(|scope| {
        for (cheat, only, failed, expected) in [
            ("shared-counter", "not-early", "not-early", "acknowledgement"),
            ("timestamps", "not-early", "not-early", "versions do not always increase"),
            ("first-follower", "no-quorum", "no-quorum", "after killing f1"),
            ("one-lock", "side-by-side", "", "1 advisory check failed"),
        ] {
            scope.spawn(move || {
                let (lab, cheats) = (Lab::new(""), format!("{ROOT}/examples/cheats"));
                let (config, folder) = (format!("{cheats}/experiments.toml"), format!("{cheats}/{cheat}"));
                let ended = lab.run(&[
                    "conformance",
                    "--config",
                    &config,
                    "--in",
                    &folder,
                    "--only",
                    only,
                    "--write",
                    "json=out",
                ]);
                assert_result(&lab, &ended, failed, expected);
            });
        }
    });
}

#[test]
#[ignore = "needs python"]
fn a_leader_that_outwaits_labctl_fails_not_early_only_if_it_counts_itself() {
    thread::scope(|scope| {
        for (mode, failed, expected) in [
            ("waits-for-all,counts-itself", "not-early, no-quorum", "after 5 s, although 0 of 1"),
            ("waits-for-all", "", "2 of 2 checks passed"),
        ] {
            scope.spawn(move || {
                // labctl gives up after 3 s, and the node after 5 s.
                let lab = Lab::new(&CONFIG.replace("followers = 3\nquorums = [1, 2, 3]", "followers = 1"));
                submit(&lab, "", mode);
                // The killed follower has a log, which says nothing about the fault.
                lab.edit("node.py", |code| format!("print('starting', flush=True)\n{code}"));
                let ended = conformance(&lab, "--only not-early,no-quorum --write json=out");
                assert_result(&lab, &ended, failed, expected);
                assert!(!ended.stdout.contains("its log"), "{ended:?}");
                assert_eq!(ended.stderr.contains("not-early: fails"), !failed.is_empty(), "{ended:?}");
                assert!(!ended.stderr.contains("passes") && !ended.stderr.contains("rule: "), "{ended:?}");
            });
        }
    });
}

#[test]
#[ignore = "needs python"]
fn the_traceback_of_a_running_follower_is_quoted_although_it_is_not_ready() {
    let lab = Lab::new(&CONFIG.replace("followers = 3\nquorums = [1, 2, 3]", "followers = 1"));
    submit(&lab, "", "reads-raise");
    let ended = conformance(&lab, "--only replication --write json=out");
    assert_result(&lab, &ended, "replication", "TypeError");
}

#[test]
#[ignore = "needs python"]
fn a_fault_is_charged_once_and_the_evidence_chooses_the_hint() {
    thread::scope(|scope| {
        for (mode, only, failed, expected) in [
            ("skips-last", "no-quorum,own-copies", "", "2 of 2 checks passed"),
            ("skips-last,counts-errors", "no-quorum", "no-quorum", "at W = 2, after killing f1, f2"),
            ("skips-last", "replication", "replication", "the same followers miss every write"),
            ("drops-followers", "spare-follower", "", "1 of 1 checks passed"),
            ("one-version", "replication", "replication", "one version for all keys"),
            ("fails-sometimes", "replication,not-late,spare-follower,not-early", "not-late", "4 of them failed"),
            ("blocking-sleep", "side-by-side", "", "has a blocking sleep"),
        ] {
            scope.spawn(move || {
                // With the default delays, writes overlap even on a busy machine.
                let lab = Lab::new(&CONFIG.replace("network =", "# network ="));
                submit(&lab, "", mode);
                let ended = conformance(&lab, &format!("--only {only} --write json=out"));
                assert_result(&lab, &ended, failed, expected);
            });
        }
    });
}

#[test]
#[ignore = "needs python"]
fn progress_names_a_delay_only_if_labctl_sets_it() {
    let fixed = "delays = 'own'\nwrite = { request = 'PUT /kv/{key}', json = { value = '{value}' } }\n\
                 read = { request = 'GET /kv/{key}', value = '.value' }\n\
                 environment = { ROLE = '{role}', FOLLOWERS = '{followers}', WRITE_QUORUM = '{quorum}' }";
    for (mapping, line) in [("preset = 'lab'", "checking W = 1, delay 0 to 200 ms\n"), (fixed, "checking W = 1\n")] {
        let lab = Lab::new(&CONFIG.replace("preset = \"lab\"", mapping));
        submit(&lab, "", "sound");
        let ended = conformance(&lab, "--only unknown-key");
        assert!(ended.stderr.contains(line), "{ended:?}");
    }
}
