//! The move from an unusable Docker engine to local processes, tested with a scripted `docker`.

use labctl_test_support::results::json;

use crate::docker::{ENGINE, command};
use crate::fake_docker::Fake;
use crate::lab::{Ended, Lab, SMALL, files};

const VPN: &str = r#"case "$*" in *" up "*) echo 'no non-overlapping IPv4 address pool' >&2; exit 1 ;; esac"#;
const STOPPED: &str = "echo 'Cannot connect to the Docker daemon' >&2; exit 1";

fn lab() -> Lab {
    Lab::new(&SMALL.replace("backend = \"process\"\n", ""))
}

/// Runs `labctl run` with these arguments, and returns the number of starts on Compose too.
fn run(lab: &Lab, responses: &[&str], args: &str) -> (Ended, usize) {
    let fake = Fake::new(responses);
    let args: Vec<&str> = ["run", "--no-report"].into_iter().chain(args.split(' ')).collect();
    let ended = command(lab, &fake, &args).output().unwrap().into();
    let calls = if fake.path("calls").exists() { fake.calls("?") } else { Vec::new() };
    (ended, calls.iter().filter(|call| call.contains(" up ")).count())
}

#[test]
fn every_round_and_every_later_addition_stays_on_processes() {
    let lab = lab();
    // The run and the control have two attempts each.
    for (args, expected_starts, fallbacks) in [("1 --rounds 2", 4, 1), ("3", 0, 0), ("1,3 --resume", 0, 0)] {
        let (ended, starts) = run(&lab, &[ENGINE, VPN], args);
        assert_eq!((ended.code, starts), (Some(0), expected_starts), "{args}: {}", ended.stderr);
        assert_eq!(ended.stderr.matches("on local processes instead").count(), fallbacks, "{}", ended.stderr);
    }
    for run in ["W1", "W3", "rounds/2/W1"] {
        let backend = json(&lab, &format!("data/{run}/manifest.json"))["backend"].take();
        assert_eq!(backend["name"], "process");
        assert!(backend["reason"].as_str().unwrap().contains("disconnect any VPN"), "{backend}");
    }
    assert!(!lab.path("data/aside.1").exists());
    lab.run(&["report"]);
    let page = lab.read("report/report.md");
    assert!(
        page.contains("on one machine. Containers were not used") && page.contains("IPv4 address pool.\n"),
        "{page}"
    );
}

#[test]
fn additions_stay_on_processes_that_the_user_chose() {
    let lab = lab();
    lab.ok(&["run", "all", "--backend", "process", "--no-report"]);
    for args in ["all --resume", "3", "1,3"] {
        let (ended, starts) = run(&lab, &[ENGINE, VPN], args);
        assert_eq!((ended.code, starts), (Some(0), 0), "{args}: {}", ended.stderr);
        assert!(!lab.path("data/aside.1").exists(), "{args}");
    }
    let (ended, _) = run(&lab, &[], "1 --seed 8 --backend sim");
    assert!(ended.stderr.contains("were archived") && !ended.stderr.contains("was edited"), "{}", ended.stderr);
}

#[test]
fn an_engine_that_cannot_list_its_containers_fails_the_control_too() {
    let broken = r#"case "$*" in "ps "* | *" up "*) echo 'the engine is paused' >&2; exit 1 ;; esac"#;
    let (ended, starts) = run(&lab(), &[ENGINE, broken], "1");
    assert_eq!((ended.code, starts), (Some(0), 2), "{}", ended.stderr);
    assert!(ended.stderr.contains("labnode did not work on Compose: the engine is paused"), "{}", ended.stderr);
}

#[test]
fn a_temporary_directory_that_cannot_hold_the_image_is_named() {
    let (lab, fake) = (lab(), Fake::new(&[ENGINE]));
    let temporary = lab.temp_dir();
    let limit = r#"export PATH="$1:$PATH" TMPDIR="$2"; trap '' XFSZ; ulimit -f 2000"#;
    let expected = format!("file in {}: ", temporary.display());
    for (backend, code) in [("compose", 5), ("auto", 0)] {
        let script = format!("{limit}; labctl run 1 --no-report --backend {backend}");
        let ended = lab.shell_with_paths(&script, &[&fake.path(""), &temporary]);
        assert!(ended.code == Some(code) && ended.stderr.contains(&expected), "{ended:?}");
    }
}

#[test]
fn runs_made_on_compose_are_replaced_only_by_a_whole_experiment() {
    let lab = lab();
    lab.ok(&["run", "1", "--backend", "process", "--no-report"]);
    lab.forge("data/W1/manifest.json", |text| text.replace("\"name\": \"process\"", "\"name\": \"compose\""));
    // The run stands for one that `auto` made on Compose, so it has no flag to pass on.
    lab.edit("data/.flags", |_| String::new());
    let saved = files(&lab.path("data"));
    for (responses, args) in [(VPN, "3"), (VPN, "all --backend compose"), (STOPPED, "3"), (STOPPED, "all --resume")] {
        let engine = if responses == VPN { ENGINE } else { "" };
        let (ended, _) = run(&lab, &[engine, responses], args);
        assert_eq!(ended.code, Some(3), "{args}: {}", ended.stderr);
        assert!(ended.stderr.contains("`--backend process`"), "{args}: {}", ended.stderr);
        assert_eq!(files(&lab.path("data")), saved, "{args}");
    }
    let (ended, _) = run(&lab, &[ENGINE, VPN], "1,3");
    assert!(ended.code == Some(0) && lab.path("data/aside.1/W1").exists(), "{}", ended.stderr);
}
