//! Failures of the lab on Compose that must not move it to local processes.

use labctl_test_support::lab::{Ended, Lab, SMALL};
use labctl_test_support::results::json;

use crate::machine::{BLAME, run};

fn lab() -> Lab {
    Lab::new(&SMALL.replace("backend = \"process\"\n", ""))
}

/// A script for `docker` that fails every `compose up` of the projects that match `pattern`, if `condition` holds.
fn failing(pattern: &str, condition: &str) -> String {
    format!("case \"$*\" in *{pattern}*' up '*) if {condition}; then echo 'no network' >&2; exit 1; fi ;; esac\n")
}

#[track_caller]
fn assert_only_on_compose(lab: &Lab, ended: &Ended, saved: &str, missing: &str) {
    assert_eq!(ended.code, Some(3), "{ended:?}");
    assert_eq!(json(lab, &format!("data/{saved}/manifest.json"))["backend"]["name"], "compose");
    assert!(!lab.path("data").join(missing).exists() && !lab.path("data/aside.1").exists(), "{ended:?}");
}

#[test]
#[ignore = "needs docker"]
fn a_start_that_fails_once_is_repeated() {
    let lab = lab();
    let (ended, controls) = run(&lab, &failing("-w3-", "mkdir \"$here/failed\""), "run 1,3 --no-report");
    assert_eq!((ended.code, controls), (Some(0), 0), "{ended:?}");
    assert_eq!(json(&lab, "data/W3/manifest.json")["backend"]["name"], "compose");
}

#[test]
#[ignore = "needs docker"]
fn a_failed_run_neither_discards_the_others_nor_blames_a_working_engine() {
    let lab = lab();
    let (ended, controls) = run(&lab, &failing("-small-w1-", "true"), "run 1 --no-report");
    assert_eq!((ended.code, controls), (Some(3), 1), "{ended:?}");
    assert!(!ended.stderr.contains("did not work") && !lab.path("data/W1").exists(), "{ended:?}");

    // With these delays, both runs are measured together.
    let args = "run 1,3 --min-delay-ms 200 --max-delay-ms 200 --writes 5 --no-report";
    let (ended, _) = run(&lab, &failing("-small-w1-", "true"), args);
    assert_only_on_compose(&lab, &ended, "W3", "W1");
}

#[test]
#[ignore = "needs docker"]
fn the_first_saved_run_fixes_the_backend() {
    let lab = lab();
    let (ended, _) = run(&lab, &failing("", "! mkdir \"$here/started\" 2>/dev/null"), "run all --jobs 1 --no-report");
    assert_only_on_compose(&lab, &ended, "W1", "W3");
    assert!(ended.stderr.contains("W = 3: no network"), "{ended:?}");
    assert!(ended.stderr.ends_with("run `labctl run all --resume`\n"), "{ended:?}");
}

#[test]
#[ignore = "needs docker"]
fn a_later_round_does_not_move_to_processes() {
    let lab = lab();
    let stopped = "[ ! -d data/W1 ] || { echo 'Cannot connect to the Docker daemon' >&2; exit 1; }\n";
    let (ended, _) = run(&lab, stopped, "run 1 --rounds 2 --no-report");
    assert_only_on_compose(&lab, &ended, "W1", "rounds/2/W1");
    assert!(ended.stderr.ends_with("run `labctl run all --rounds 2 --resume`\n"), "{ended:?}");
}

#[test]
#[ignore = "needs docker"]
fn a_refused_connection_names_the_firewall_and_an_edited_labnode() {
    // The followers do not listen on this port, so connections fail at once, as with a firewall that rejects them.
    let refused = "[ \"$verb\" != up ] || sed -i -E 's|(http://f[0-9]+):[0-9]+|\\1:9|g' \"$file\"\n";
    let lab = lab();
    let (ended, _) = run(&lab, refused, "run 1 --followers 1 --backend compose --no-report");
    assert!(ended.code == Some(3) && !lab.path("data/W1").exists(), "{ended:?}");
    assert!(ended.stderr.contains(BLAME) && ended.stderr.contains("any edits to labnode"), "{ended:?}");
}
