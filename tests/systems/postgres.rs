//! PostgreSQL as local processes.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::PathBuf;

use labctl_test_support::lab::Lab;
use labctl_test_support::require;
use labctl_test_support::results::{column, final_values, json};

use crate::faults::{fault_events, run_and_check};
use crate::kills::assert_nothing_left;
use crate::redis::assert_all_delayed;
use crate::refusals::error_and_log;

/// Three standbys with delays of 10, 20 and 30 ms. A fault at write 8 affects at most writes 4 to 22. However long the
/// recovery takes, fewer writes are affected than the 20 unanswered writes that abort a run.
pub(crate) const CONFIG: &str = r#"
schema = 1
default = "postgres"
[experiment.postgres]
system = "postgres"
quorums = [1, 3]
followers = 3
backend = "process"
[experiment.postgres.network]
global_request_timeout_s = 2
[experiment.postgres.network.follower]
f1 = { delay = { kind = "constant", ms = 10 } }
f2 = { delay = { kind = "constant", ms = 20 } }
f3 = { delay = { kind = "constant", ms = 30 } }
[experiment.postgres.workload]
writes = 23
concurrency = 5
keys = 23
"#;

pub(crate) fn slow_with_fault(fault_keys: &str) -> Lab {
    let lab = Lab::new(&format!("{CONFIG}[[experiment.postgres.fault]]\n{fault_keys}\n"));
    // Use W=3 and enough delay for the fault to take effect during the workload. On a busy machine, injecting it can take
    // half a second.
    lab.edit("experiments.toml", |text| text.replace("[1, 3]", "[3]").replace("ms = 30", "ms = 600"));
    lab
}

fn outcomes(lab: &Lab, quorum: u32) -> Vec<String> {
    column(&lab.read(&format!("data/W{quorum}/writes.csv")), "outcome")
}

/// Asserts that all nodes converged and have every acknowledged write.
pub(crate) fn assert_nothing_lost(lab: &Lab, verdicts: &str) {
    assert_eq!(json(lab, "data/W3/manifest.json")["settled"], true);
    let leader = final_values(lab, 3, "leader");
    for follower in ["f1", "f2", "f3"] {
        assert_eq!(final_values(lab, 3, follower), leader, "{follower}");
    }
    // Writes sent while the leader was down do not exist, so the number of keys varies.
    let consistent = format!("W=3  consistent: all {} follower values match the leader", 3 * leader.len());
    assert!(verdicts.contains(&consistent), "{verdicts}");
    let writes = lab.read("data/W3/writes.csv");
    let [keys, values] = ["key", "value"].map(|name| column(&writes, name));
    for ((key, value), outcome) in keys.iter().zip(&values).zip(outcomes(lab, 3)) {
        assert!(outcome != "ok" || leader.get(key) == Some(value), "{key}: {value} is lost");
    }
}

#[test]
#[ignore = "needs postgres"]
fn latency_is_at_least_the_delay_of_the_awaited_standby() {
    require::postgres();
    let lab = Lab::new(CONFIG);
    let run = lab.run_cleanly(&["run", "all"]);
    assert_eq!(run.code, Some(0), "{}", run.stderr);
    for (quorum, delay_ms) in [(1, 10), (3, 30)] {
        let manifest = assert_all_delayed(&lab, quorum, delay_ms, 23, 23);
        let version = manifest["system"]["version"].as_str().unwrap();
        assert!(version.starts_with("PostgreSQL "), "{version}");
        let info = lab.read(&format!("data/W{quorum}/logs/leader-info.log"));
        assert!(info.contains(&format!("ANY {quorum} (f1, f2, f3)")), "{info}");
        assert!(info.contains("application_name=f2 state=streaming sync_state=quorum"), "{info}");
    }
    assert!(lab.ok(&["check-consistency"]).contains("W=3  consistent: all 69 follower values match"));
    let report = lab.both_pages();
    assert!(report.contains("With `synchronous_commit = on` a follower acknowledges a write once"), "{report}");
}

#[test]
#[ignore = "needs postgres"]
fn asynchronous_commit_is_reported() {
    require::postgres();
    let lab = Lab::new(&format!("{CONFIG}[system.postgres]\nsynchronous_commit = \"off\"\nstorage = \"tmpfs\"\n"));
    // A write that takes less than this delay cannot have waited for a standby.
    lab.edit("experiments.toml", |text| text.replace("[1, 3]", "[3]").replace("= 10 }", "= 1500 }"));
    lab.edit("experiments.toml", |text| text.replace("ms = 20", "ms = 1500").replace("ms = 30", "ms = 1500"));
    let run = lab.run_cleanly(&["run", "all"]);
    assert_eq!(run.code, Some(0), "{}", run.stderr);
    let latencies = column(&lab.read("data/W3/writes.csv"), "latency_us");
    assert!(latencies.iter().all(|us| us.parse::<u64>().unwrap() < 1_500_000), "{latencies:?}");
    assert_nothing_lost(&lab, &lab.ok(&["check-consistency"]));
    let report = lab.both_pages();
    assert!(report.contains("W has no effect") && report.contains("Data files are stored in memory"), "{report}");
}

#[test]
#[ignore = "needs postgres"]
fn standby_catches_up_after_each_fault() {
    require::postgres();
    for (fault, expected) in [
        ("kind = \"kill\"", ["f3 kill SIGKILL", "f3 restart with its data"]),
        ("kind = \"stop\"", ["f3 stop SIGINT", "f3 restart with its data"]),
        ("kind = \"pause\"", ["f3 pause ", "f3 resume "]),
        ("kind = \"partition\"\nfrom = \"leader\"", ["f3 partition from leader", "f3 heal from leader"]),
    ] {
        let lab = slow_with_fault(&format!("{fault}\nnode = \"f3\"\nat = 8\nuntil = 18"));
        let verdicts = run_and_check(&lab);
        assert_eq!(fault_events(&lab, 3), expected);
        let writes = lab.read("data/W3/writes.csv");
        let errors: Vec<String> = column(&writes, "error").into_iter().filter(|error| !error.is_empty()).collect();
        // A commit that cannot reach its quorum gets no response.
        assert!(!errors.is_empty(), "{fault}: {}", lab.read("data/W3/faults.csv"));
        assert!(errors.iter().all(|error| error == "no response within 2 s"), "{fault}: {errors:?}");
        assert!(outcomes(&lab, 3).iter().all(|outcome| outcome == "ok" || outcome == "unknown"));
        assert_nothing_lost(&lab, &verdicts);
    }
}

#[test]
#[ignore = "needs postgres"]
fn restarted_leader_keeps_acknowledged_writes() {
    require::postgres();
    for (kind, signal) in [("kill", "SIGKILL"), ("stop", "SIGINT")] {
        let lab = slow_with_fault(&format!("kind = \"{kind}\"\nnode = \"leader\"\nat = 12\nuntil = 20"));
        let verdicts = run_and_check(&lab);
        assert_eq!(
            fault_events(&lab, 3),
            [format!("leader {kind} {signal}"), "leader restart with its data".to_owned()]
        );
        let outcomes = outcomes(&lab, 3);
        assert!(outcomes.iter().any(|outcome| outcome == "ok"), "{outcomes:?}");
        assert!(outcomes.iter().all(|outcome| outcome == "ok" || outcome == "unknown"), "{outcomes:?}");
        assert_nothing_lost(&lab, &verdicts);
    }
}

#[test]
#[ignore = "needs postgres"]
fn standbys_keep_acknowledged_writes_after_a_leader_failure() {
    require::postgres();
    let lab = slow_with_fault("kind = \"kill\"\nnode = \"leader\"\nat = 12");
    let verdicts = run_and_check(&lab);
    assert_eq!(json(&lab, "data/W3/manifest.json")["absent_nodes"][0], "leader");
    assert!(verdicts.contains("W=3  unknown"), "{verdicts}");
    let outcomes = outcomes(&lab, 3);
    assert!(["ok", "unknown"].iter().all(|kind| outcomes.iter().any(|outcome| outcome == kind)), "{outcomes:?}");
    let writes = lab.read("data/W3/writes.csv");
    let [keys, values] = ["key", "value"].map(|name| column(&writes, name));
    for follower in ["f1", "f2", "f3"] {
        let stored = final_values(&lab, 3, follower);
        for ((key, value), outcome) in keys.iter().zip(&values).zip(&outcomes) {
            assert!(outcome != "ok" || stored.get(key) == Some(value), "{follower} lacks {key}");
        }
    }
}

#[test]
#[ignore = "needs postgres"]
fn run_settles_without_a_permanently_partitioned_standby() {
    require::postgres();
    let lab = slow_with_fault("kind = \"partition\"\nfrom = \"leader\"\nnode = \"f3\"\nat = 15");
    let verdicts = run_and_check(&lab);
    assert_eq!(json(&lab, "data/W3/manifest.json")["settled"], true);
    assert_ne!(final_values(&lab, 3, "f3"), final_values(&lab, 3, "f1"));
    assert!(verdicts.contains("W=3  divergent"), "{verdicts}");
}

#[test]
#[ignore = "needs postgres"]
fn down_cleans_up_after_a_killed_run() {
    require::postgres();
    let lab = Lab::new(CONFIG);
    let temporary = lab.temp_dir();
    assert_nothing_left(&lab, &temporary, &[300, 1_200, 2_500, 4_000]);
}

/// Creates a directory of PostgreSQL programs in which `scripts` replace some of the real ones.
fn replace_programs(lab: &Lab, scripts: &[(&str, &str)]) -> PathBuf {
    let folder = lab.path("programs");
    fs::create_dir_all(&folder).unwrap();
    let real = require::postgres();
    for program in ["postgres", "initdb", "pg_basebackup", "pg_isready"] {
        let path = folder.join(program);
        match scripts.iter().find(|(name, _)| *name == program) {
            Some((_, script)) => {
                std::os::unix::fs::symlink(real.join(program), path.with_extension("real")).unwrap();
                let script = script.replace("REAL", r#""$0.real""#);
                fs::write(&path, format!("#!/bin/sh\n{script}\n")).unwrap();
                fs::set_permissions(&path, fs::Permissions::from_mode(0o755)).unwrap();
            }
            None => std::os::unix::fs::symlink(real.join(program), path).unwrap(),
        }
    }
    folder
}

/// Runs with replaced programs, and returns the error line and the log that follows it.
fn startup_error(scripts: &[(&str, &str)]) -> (String, String) {
    let lab = Lab::new(CONFIG);
    let folder = replace_programs(&lab, scripts);
    lab.edit("experiments.toml", |text| format!("{text}[system.postgres]\nprograms = {folder:?}\n"));
    error_and_log(&lab.run_cleanly(&["run", "1"]))
}

#[test]
#[ignore = "needs postgres"]
fn missing_or_old_programs_are_reported_before_startup() {
    let advice = "to the directory that contains postgres, initdb, pg_basebackup and pg_isready";
    let lab = Lab::new(&format!("{CONFIG}[system.postgres]\nprograms = \"/no/such\"\n"));
    let (line, log) = error_and_log(&lab.run_cleanly(&["run", "1"]));
    assert!(line.contains("there is no /no/such/postgres: install PostgreSQL") && line.ends_with(advice), "{line}");
    assert_eq!(log, "");
    require::postgres();
    let (line, _) = startup_error(&[("postgres", "echo 'postgres (PostgreSQL) 12.22'")]);
    assert!(line.contains("postgres is PostgreSQL 12.22, but labctl requires 13 or later: install"), "{line}");
    let (line, _) = startup_error(&[("postgres", "echo hello")]);
    assert!(line.contains("postgres is not a PostgreSQL server: --version printed \"hello\": install"), "{line}");
}

#[test]
#[ignore = "needs postgres"]
fn startup_failure_shows_the_log() {
    require::postgres();
    let refuses = "case \"$1\" in --single|--version) exec REAL \"$@\";; esac\nexec REAL \"$@\" -c no_such_setting=1";
    let (line, log) = startup_error(&[("postgres", refuses)]);
    assert!(line.ends_with("W = 1: leader: the process exited before listening (exit status 1)"), "{line}");
    assert!(log.contains("unrecognized configuration parameter \"no_such_setting\""), "{log}");
    let (line, log) = startup_error(&[("initdb", "echo no room >&2; exit 1")]);
    assert!(line.ends_with("W = 1: leader: the process exited before listening (exit status 1)"), "{line}");
    assert_eq!(log, "    no room");
}

#[test]
#[ignore = "needs postgres"]
fn password_requirement_is_reported() {
    require::postgres();
    let requires_password = "case \"$1\" in --single|--version) exec REAL \"$@\";; esac\n\
        echo 'host all all all password' >hba\necho 'host replication all all password' >>hba\n\
        exec REAL \"$@\" -c hba_file=\"$PWD/hba\"";
    let (line, log) = startup_error(&[("postgres", requires_password)]);
    assert!(line.ends_with("W = 1: f1: the process exited before listening (exit status 1)"), "{line}");
    assert!(log.contains("no password supplied"), "{log}");
}

#[test]
#[ignore = "needs postgres"]
fn unknown_run_as_user_is_reported() {
    require::postgres();
    let lab = Lab::new(&format!("{CONFIG}[system.postgres]\nrun_as = \"no-such-user\"\n"));
    let (line, log) = error_and_log(&lab.run_cleanly(&["run", "1"]));
    assert!(line.contains("the nodes cannot run as root, and /etc/passwd lists no user no-such-user"), "{line}");
    assert_eq!(log, "");
}
