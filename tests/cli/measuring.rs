//! `labctl measure`. The tests of `labctl-measure` cover connections, discovery and sampling.

use std::process::{Command, Stdio};

use labctl_measure::{Cluster, Measurement, Round, Standby};
use labctl_test_support::lab::{Ended, Lab, files};
use labctl_test_support::servers::{PASSWORD, Redis, Site, free_port};
use labctl_test_support::wait::wait_until;
use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;

/// Runs `labctl measure`, checks the exit code and that the password is not printed, and returns the output.
#[track_caller]
fn measure(lab: &Lab, arguments: &str, code: i32) -> Ended {
    let ended = lab.run(&["measure"].into_iter().chain(arguments.split(' ')).collect::<Vec<_>>());
    assert_eq!(ended.code, Some(code), "{arguments}: {ended:?}");
    assert!(!format!("{ended:?}").contains(PASSWORD), "{ended:?}");
    ended
}

#[test]
fn errors_and_dry_runs_do_not_print_the_password() {
    let (lab, url) = (Lab::new(""), format!("redis://probe:{PASSWORD}@127.0.0.1:{}", free_port()));
    for (arguments, code, expected) in [
        ("URL --dry-run", 0, "AUTH ***"),
        ("URL --dry-run --median 9ms", 0, "10 per second for 60 s"),
        ("URL --dry-run --p99 9ms", 0, "10 per second for 120 s"),
        ("URL", 3, "cannot connect"),
        ("URL --rate 101", 2, "from 1 to 100"),
        ("URL --duration 2h", 2, "at most 3600s"),
        ("URL --check", 2, "--survive"),
        ("URL --patroni URL", 2, "only to PostgreSQL"),
        ("URL URL", 2, "unexpected argument"),
        ("--survive URL", 2, "invalid value"),
    ] {
        let ended = measure(&lab, &arguments.replace("URL", &url), code);
        assert!(format!("{ended:?}").contains(expected), "{ended:?}");
    }
    assert!(!lab.path("data").exists());
}

#[test]
fn advise_passes_no_measurement_without_a_working_replica() {
    let lab = Lab::new("");
    let standbys = ["a", "b"].map(|name| Standby { id: name.into(), label: name.into(), name: None });
    let cluster = Cluster { store: "redis".to_owned(), standbys: standbys.into(), ..Cluster::default() };
    for (down, limit, code) in
        [(&["a", "b"][..], "--median=50ms", 3), (&["a", "b"], "--survive=1", 1), (&["a"], "--median=50ms", 0)]
    {
        let measurement = Measurement {
            started: "2026-01-02T03:04:05Z".to_owned(),
            cluster: cluster.clone(),
            afterwards: Some(cluster.clone()),
            rounds: vec![Round { local_ms: 1.0, acknowledged_ms: vec![None, Some(2.0)], resolution_ms: 0.5 }; 20],
            down: down.iter().map(ToString::to_string).collect(),
            ..Measurement::default()
        };
        let directory = measurement.save(&lab.path("data")).unwrap();
        let ended = lab.run(&["advise", directory.to_str().unwrap(), limit]);
        assert_eq!(ended.code, Some(code), "{ended:?}");
        assert_eq!(ended.stdout.is_empty(), code == 3, "{ended:?}");
        let json = lab.run(&["advise", directory.to_str().unwrap(), "--median=50ms", "--survive=1", "--format=json"]);
        assert_eq!(json.stdout.contains("\"passes\""), code == 0, "{json:?}");
    }
}

#[test]
#[ignore = "needs redis"]
fn check_decides_the_exit_code_and_an_interrupted_run_is_kept() {
    let (lab, site) = (Lab::new(""), Site::default());
    let primary = Redis::start(&site, "");
    let url = primary.tls_url();
    measure(&lab, &format!("{url} --no-save --survive 1"), 3);
    let blocked = measure(&lab, &format!("{url} --no-save --survive 1 --check --wait 1 --format json"), 1);
    let blocked: Value = serde_json::from_str(&blocked.stdout).unwrap();
    assert_eq!((&blocked["current"]["blocked"], &blocked["steps"]), (&true.into(), &Value::Null));

    let _replicas = [primary.add_replica(0), primary.add_replica(5)];
    for (arguments, code) in [
        ("--survive 1", 0),
        ("--survive 2", 1),
        ("--survive 1 --check", 1),
        ("--survive 1 --check --wait 1", 4),
        ("--survive 1 --check --wait 1 --manual-restart", 0),
        ("--p99 9s --check", 4),
        ("--survive zone", 2),
        ("--exclude db2", 2),
    ] {
        measure(&lab, &format!("{url} --duration 0.1s --no-save {arguments}"), code);
    }
    assert!(!lab.path("data").exists());

    let summary =
        measure(&lab, &format!("{url} --duration 0.1s --survive 1 --successor any --writes-may-pause"), 0).stdout;
    let details = lab.shell(summary.split_once("other limits: ").unwrap().1).stdout;
    let advice = summary.lines().find(|line| line.starts_with("Recommended: ")).unwrap();
    assert!(advice.contains("W=2") && details.contains(advice), "{summary}{details}");

    primary.cli("CONFIG RESETSTAT");
    let mut command = lab.command(&["measure", &url, "--survive=1", "--format=json"]);
    let child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    wait_until("ten writes", || {
        let statistics = primary.cli("INFO commandstats");
        statistics.split_once("cmdstat_set:calls=").is_some_and(|(_, calls)| calls.find(',') > Some(1))
    });
    let listed = Command::new("ps").args(["-ww", "-o", "args=", "-p", &child.id().to_string()]).output().unwrap();
    let listed = String::from_utf8_lossy(&listed.stdout);
    assert!(url.contains(PASSWORD) && listed.contains("measure") && !listed.contains(PASSWORD), "{listed}");
    kill_process(Pid::from_child(&child), Signal::INT).unwrap();
    let ended = Ended::from(child.wait_with_output().unwrap());
    assert_eq!(ended.code, Some(130), "{ended:?}");

    let measured: Value = serde_json::from_str(&ended.stdout).unwrap();
    let advised = lab.run(&["advise", measured["data"].as_str().unwrap(), "--survive=1", "--format=json"]);
    assert_eq!(advised.code, Some(4), "{advised:?}");
    assert!(Measurement::load(&lab.path(measured["data"].as_str().unwrap())).unwrap().seed.is_some());
    let advised: Value = serde_json::from_str(&advised.stdout).unwrap();
    assert_eq!((&advised["quorums"], &advised["setting"]), (&measured["quorums"], &measured["setting"]));
    let other = lab.run(&["advise", measured["data"].as_str().unwrap(), "--survive=1", "--store=valkey"]);
    assert!(other.code == Some(4) && !other.stdout.contains("passes"), "{other:?}");
    let page = lab.read(measured["report"].as_str().unwrap());
    assert!(page.contains("stopped early: interrupted"));
    assert!(files(&lab.path("")).iter().all(|(_, content)| !String::from_utf8_lossy(content).contains(PASSWORD)));
}
