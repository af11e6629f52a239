//! etcd as local processes and in containers.

use labctl_test_support::lab::Lab;
use labctl_test_support::require;
use labctl_test_support::results::{column, final_values, json, render_report};

use crate::compose::Image;
use crate::faults::{fault_events, run_and_check};
use crate::refusals::{error_and_log, lab_with_script, run_with_script};

/// Clusters of two and four followers with a delay of 30 ms.
const CONFIG: &str = r#"
schema = 1
default = "etcd"
[experiment.etcd]
system = "etcd"
quorums = [1, 2]
backend = "process"
[experiment.etcd.network]
delay = { kind = "constant", ms = 30 }
global_request_timeout_s = 30
[experiment.etcd.workload]
writes = 20
concurrency = 5
keys = 4
"#;

/// Three members with enough delay for the workload to outlast the fault. Each key is written once.
fn with_fault(fault_keys: &str) -> Lab {
    let lab = Lab::new(&format!("{CONFIG}[[experiment.etcd.fault]]\n{fault_keys}\n"));
    lab.edit("experiments.toml", |text| {
        text.replace("[1, 2]", "[1]").replace("ms = 30 ", "ms = 200 ").replace("keys = 4", "keys = 20")
    });
    lab
}

/// Checks the latency, final values and report of a run of [`CONFIG`].
fn assert_delayed(lab: &Lab) {
    for (quorum, followers) in [(1, vec!["f1", "f2"]), (2, vec!["f1", "f2", "f3", "f4"])] {
        let writes = lab.read(&format!("data/W{quorum}/writes.csv"));
        assert_eq!(column(&writes, "outcome"), vec!["ok"; 20]);
        for latency_us in column(&writes, "latency_us") {
            assert!(latency_us.parse::<u64>().unwrap() >= 30_000, "W = {quorum}: {latency_us}");
        }
        let manifest = json(lab, &format!("data/W{quorum}/manifest.json"));
        assert_eq!(manifest["config"]["followers"], 2 * quorum);
        assert!(manifest["system"]["version"].as_str().unwrap().starts_with("etcd 3."), "{manifest}");
        assert_eq!((&manifest["settled"], &manifest["leader_changes"]), (&true.into(), &serde_json::Value::Null));
        let leader = final_values(lab, quorum, "leader");
        assert_eq!(leader.len(), 4);
        for follower in followers {
            assert_eq!(final_values(lab, quorum, follower), leader, "W = {quorum}, {follower}");
        }
        // The highest revision in the dump is the highest acknowledged revision.
        let versions = json(lab, &format!("data/W{quorum}/f1.json"))["versions"].clone();
        let last = versions.as_object().unwrap().values().filter_map(serde_json::Value::as_u64).max();
        let acknowledged = column(&writes, "version").iter().map(|version| version.parse::<u64>().unwrap()).max();
        assert_eq!(last, acknowledged);
    }
    assert!(lab.ok(&["check-consistency"]).contains("W=2  consistent: all 16 follower values match"));
    let report = lab.both_pages();
    assert!(report.contains("one leader, 2 to 4 followers (twice W)"), "{report}");
    assert!(report.contains("a follower of `etcd` acknowledges a write before making it visible"), "{report}");
    assert!(!report.contains("stored on fewer than W"), "{report}");
}

#[test]
#[ignore = "needs etcd"]
fn writes_wait_for_a_majority() {
    require::etcd();
    let lab = Lab::new(CONFIG);
    lab.ok(&["run", "all"]);
    assert_delayed(&lab);
    let members = lab.read("data/W2/logs/members.log");
    assert_eq!(members.lines().count(), 5, "{members}");
}

#[test]
#[ignore = "needs docker and etcd"]
fn containers_are_delayed_and_keep_their_data() {
    require::etcd();
    let image = Image::build("etcd");
    let in_containers = |lab: &Lab| {
        let table = format!("[system.etcd]\nimage = \"{}\"\n", image.0);
        lab.edit("experiments.toml", |text| text.replace("\"process\"", "\"compose\"") + &table);
    };
    let lab = Lab::new(CONFIG);
    in_containers(&lab);
    lab.ok(&["run", "all"]);
    assert_delayed(&lab);
    let lab = with_fault("kind = \"kill\"\nnode = \"f2\"\nat = 4\nuntil = 10");
    in_containers(&lab);
    let verdicts = run_and_check(&lab);
    assert_eq!(fault_events(&lab, 1), ["f2 kill SIGKILL", "f2 restart with its data"]);
    assert!(verdicts.contains("W=1  consistent: all 40 follower values match"), "{verdicts}");
}

#[test]
#[ignore = "needs etcd"]
fn follower_catches_up_after_each_fault() {
    require::etcd();
    for (kind, expected) in [
        ("kill", ["f2 kill SIGKILL", "f2 restart with its data"]),
        ("stop", ["f2 stop SIGTERM", "f2 restart with its data"]),
        ("pause", ["f2 pause ", "f2 resume "]),
    ] {
        let lab = with_fault(&format!("kind = \"{kind}\"\nnode = \"f2\"\nat = 4\nuntil = 10"));
        let verdicts = run_and_check(&lab);
        assert_eq!(fault_events(&lab, 1), expected);
        assert_eq!(column(&lab.read("data/W1/writes.csv"), "outcome"), vec!["ok"; 20], "a majority is left");
        assert_eq!(json(&lab, "data/W1/manifest.json")["settled"], true);
        assert!(verdicts.contains("W=1  consistent: all 40 follower values match"), "{verdicts}");
    }
}

#[test]
#[ignore = "needs etcd"]
fn election_after_a_leader_crash_is_reported() {
    require::etcd();
    let lab = with_fault("kind = \"kill\"\nnode = \"leader\"\nat = 5\nuntil = 15");
    let verdicts = run_and_check(&lab);
    assert_eq!(fault_events(&lab, 1), ["leader kill SIGKILL", "leader restart with its data"]);
    let manifest = json(&lab, "data/W1/manifest.json");
    let elected = manifest["leader_changes"][0]["leader"].as_str().unwrap();
    assert!(elected == "f1" || elected == "f2", "{manifest}");
    // Writes in flight get no response. Later writes go to the new leader.
    let outcomes = column(&lab.read("data/W1/writes.csv"), "outcome");
    assert!(outcomes.iter().all(|outcome| outcome == "ok" || outcome == "unknown"), "{outcomes:?}");
    assert!(outcomes.iter().skip(10).all(|outcome| outcome == "ok"), "{outcomes:?}");
    // A write with an unknown outcome may not exist, so the number of values varies.
    assert!(verdicts.contains("W=1  consistent: all "), "{verdicts}");
    let report = render_report(&lab);
    assert!(report.contains("At W = 1, the nodes elected a new leader. No delay"), "{report}");
    assert!(!report.contains("**Warning:** At W = 1, the nodes elected"), "{report}");
}

#[test]
fn unsupported_settings_are_rejected_with_their_location() {
    let problems = |change: &dyn Fn(&str) -> String| {
        let lab = Lab::new(&change(CONFIG));
        let ended = lab.run(&["validate"]);
        assert_eq!(ended.code, Some(2), "{}", ended.stdout);
        ended.stderr
    };
    let three = problems(&|text| text.replace("[1, 2]\n", "[1, 2]\nfollowers = 3\n"));
    assert!(
        three.contains("7:13: experiment.etcd.followers: 4 members tolerate no more failures than 3 members"),
        "{three}"
    );
    let four = problems(&|text| text.replace("[1, 2]\n", "[1, 2]\nfollowers = 4\n"));
    assert!(four.contains("6:12: experiment.etcd.quorums: etcd waits for a majority"), "{four}");
    let none = problems(&|text| text.replace("[1, 2]", "[0]"));
    assert!(none.contains("each value must be from 1 to 49, not 0"), "{none}");
    let jitter =
        problems(&|text| text.replace("kind = \"constant\", ms = 30", "kind = \"uniform\", min_ms = 0, max_ms = 9"));
    assert!(jitter.contains("all links must have the same constant delay"), "{jitter}");
    let far = problems(&|text| text.replace("ms = 30", "ms = 2001"));
    assert!(far.contains("the delay must be at most 2000 ms, not 2001"), "{far}");
    let fault = |node: &str, kind: &str| {
        let fault = format!("[[experiment.etcd.fault]]\nat = 1\nnode = \"{node}\"\nkind = \"{kind}\"\n");
        problems(&|text| format!("{text}{fault}"))
    };
    assert!(fault("f1", "mute").contains("kind must be kill, stop or pause"));
    let absent = fault("f3", "kill");
    assert!(
        absent.contains("the smallest cluster of the experiment has 2 followers, so f3 does not exist"),
        "{absent}"
    );
    let tmpfs = problems(&|text| text.replace("\"process\"", "\"compose\"") + "[system.etcd]\nstorage = \"tmpfs\"\n");
    assert!(tmpfs.contains("system.etcd.storage: a container loses its in-memory files"), "{tmpfs}");
}

#[test]
fn missing_or_wrong_program_is_reported_before_startup() {
    for (program, expected) in
        [("no-such-etcd", "no-such-etcd cannot be started"), ("true", "true is not etcd: --version printed")]
    {
        let lab = Lab::new(&format!("{CONFIG}[system.etcd]\nprogram = \"{program}\"\n"));
        let ended = lab.run(&["run", "1"]);
        assert_eq!(ended.code, Some(3), "{}", ended.stderr);
        assert!(ended.stderr.contains(expected) && ended.stderr.contains("install etcd-server"), "{}", ended.stderr);
    }
}

#[test]
#[ignore = "needs etcd"]
fn old_version_and_startup_failure_are_reported() {
    require::etcd();
    let (line, log) = error_and_log(&run_with_script(CONFIG, "etcd", "echo 'etcd Version: 3.3.27'"));
    assert!(line.contains(" is version 3.3.27, but labctl requires 3.4 or later: install etcd-server"), "{line}");
    assert_eq!(log, "");
    let refuses = "case \"$*\" in --version) exec etcd --version;; esac\necho no room\nexit 4";
    let (line, log) = error_and_log(&run_with_script(CONFIG, "etcd", refuses));
    assert!(line.ends_with("W = 1: leader: the process exited before listening (exit status 4)"), "{line}");
    assert_eq!(log, "    no room");
}

#[test]
fn members_inherit_etcd_unsupported_arch() {
    let script = "case \"$*\" in --version) echo 'etcd Version: 3.4.23'; exit;; esac\necho \"on $ETCD_UNSUPPORTED_ARCH\"\nexit 4";
    let lab = lab_with_script(CONFIG, "etcd", script);
    let ended = lab.command(&["run", "1"]).env("ETCD_UNSUPPORTED_ARCH", "arm64").output().unwrap().into();
    assert_eq!(error_and_log(&ended).1, "    on arm64");
}
