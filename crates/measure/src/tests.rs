#![expect(clippy::unwrap_used, reason = "a test may panic")]

use std::fs;
use std::net::TcpListener;
use std::time::Duration;

use labctl_advice::sources::{ProbeFile, from_probe_files};
use labctl_core::config::{Expect, Successor, Survive};
use labctl_metrics::LimitVerdict;
use tokio_util::sync::CancellationToken;

use super::*;

fn options(variables: &[(&str, &str)]) -> ConnectOptions {
    let environment = variables.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
    ConnectOptions { environment, ..ConnectOptions::default() }
}

/// Replicas a, b and c acknowledge after 2, 10 and 30 ms. Each letter of `candidates` names one of them.
fn measurement(quorum: u32, candidates: &str, by_priority: bool) -> Measurement {
    let standby = |name: &str| Standby { id: name.to_owned(), label: name.to_owned(), name: Some(name.to_owned()) };
    let candidates = candidates.chars().map(String::from).collect();
    let cluster = Cluster {
        store: "postgres".to_owned(),
        standbys: ["a", "b", "c"].map(standby).into(),
        policy: Policy { quorum, candidates, by_priority, ..Policy::default() },
        ..Cluster::default()
    };
    let round = Round { local_ms: 1.0, acknowledged_ms: vec![Some(2.0), Some(10.0), Some(30.0)], resolution_ms: 0.5 };
    Measurement {
        started: "2026-01-02T03:04:05Z".to_owned(),
        cluster,
        rounds: vec![round; 300],
        ..Measurement::default()
    }
}

fn assess(measurement: &Measurement) -> Assessment<'_> {
    let limits = Expect { survive: Some(Survive::Nodes(1)), p99_ms: 20.0.try_into().ok(), ..Expect::default() };
    Assessment::new(measurement, &limits, &[]).unwrap()
}

#[test]
fn the_url_takes_precedence_over_the_environment() {
    let options = options(&[("PGHOST", "db9"), ("PGPORT", "6432"), ("PGUSER", "ann")]);
    for (url, address) in [
        ("postgres://", "db9:6432"),
        ("postgresql://ann:p@ss@db1:5/app", "db1:5"),
        ("postgres://[::1]", "[::1]:6432"),
        ("postgres://ann@/app?host=/run/pg", "/run/pg/.s.PGSQL.6432"),
        ("postgres://%2Frun%2Fpg:7", "/run/pg/.s.PGSQL.7"),
        ("postgres://db1?hostaddr=192.0.2.1", "192.0.2.1:6432"),
        ("valkey://cache1/2", "cache1:6379"),
        ("redis+unix:///run/r.sock?db=1", "/run/r.sock"),
    ] {
        assert_eq!(database(url, &options).unwrap().address(), address);
    }
}

#[test]
fn settings_that_cannot_be_honored_are_refused() {
    for (url, cause) in [
        ("mysql://db1", "expected the primary's URL"),
        ("postgres://db1,db2", "only the primary"),
        ("postgres://db1:5432,db2:5432", "only the primary"),
        ("postgres://db1:0", "port"),
        ("redis://secret%40cache1", "malformed"),
        ("redis://ann:secret:6379", "malformed"),
        ("postgres://db1?sslrootcert=ca.pem?password=secret", "malformed"),
        ("postgres://db1?ssl_mode=require", "unsupported parameter"),
        ("postgres://db1?sslmode=verify", "sslmode must be"),
        ("postgres://db1?sslmode=verify-ca", "needs a CA file"),
        ("postgres://db1?sslmode=require&sslrootcert=/missing", "cannot read /missing"),
        ("postgres://db1?sslmode=require&sslrootcert=/dev/null", "expected PEM"),
        ("postgres://db1?sslmode=require&sslrootcert=system", "verify-full"),
        ("postgres://db1?sslcrl=revoked.pem", "does not support sslcrl"),
        ("postgres://db1?gssencmode=require", "GSSAPI"),
        ("redis://cache1?sslmode=require", "rediss://"),
        ("rediss://cache1?sslmode=prefer", "must be require"),
    ] {
        let message = database(url, &options(&[])).err().unwrap().to_string();
        assert!(message.contains(cause), "{url}: {message}");
    }
}

#[test]
fn no_unescaped_character_exposes_part_of_a_password() {
    let schedule = Schedule::new(Duration::from_secs(1), 1).unwrap();
    let punctuation = || "@/?&=:#%[], ".chars();
    for template in
        ["postgres://ann:PW@db1/app", "postgres://db1?password=PW", "redis://PW@db1", "redis://:PW@db1", "PW"]
    {
        for (first, second) in punctuation().flat_map(|first| punctuation().map(move |second| (first, second))) {
            let url = template.replace("PW", &format!("4711{first}4711{second}4711"));
            let output = database(&url, &options(&[])).map(|database| schedule.describe(&*database));
            let output = output.unwrap_or_else(|error| error.to_string());
            let mut words = output.split(' ').filter(|word| !word.starts_with("labctl:measure:"));
            assert!(words.all(|word| !word.contains("4711")), "{url}: {output}");
        }
    }
}

#[test]
fn a_server_that_never_responds_times_out() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    for scheme in ["postgres", "redis"] {
        let url = format!("{scheme}://ann:x@{}?connect_timeout=1", listener.local_addr().unwrap());
        let error = Sampler::connect(&*database(&url, &options(&[])).unwrap(), CancellationToken::new()).err().unwrap();
        assert!(error.to_string().contains("did not respond within 1 s; check the server, the firewall"), "{error}");
    }
}

#[test]
fn the_current_setting_is_timed_by_the_replicas_that_it_awaits() {
    for (quorum, candidates, by_priority, median, nearest_down, passes) in [
        (0, "", false, Some(1.0), Some(1.0), false),
        (1, "cba", false, Some(2.0), Some(10.0), true),
        (1, "cba", true, Some(30.0), Some(10.0), false),
        (2, "bac", true, Some(10.0), Some(30.0), true),
        (1, "a", true, Some(2.0), None, false),
        (2, "a", false, None, None, false),
        (1, "", true, None, None, false),
    ] {
        let measurement = measurement(quorum, candidates, by_priority);
        let current = assess(&measurement).current;
        let actual = (
            current.row.latency.median.finite_ms(),
            current.row.nearest_down.as_ref().and_then(|latency| latency.median.ms),
            current.verdict() == Some(LimitVerdict::Passes),
        );
        assert_eq!(actual, (median, nearest_down, passes), "{:?}", measurement.cluster.policy);
        assert_eq!(current.is_blocked, median.is_none());
    }
}

#[test]
fn a_stalled_replica_provides_no_fault_tolerance() {
    for by_priority in [false, true] {
        let measurement = Measurement { down: vec!["a".to_owned()], ..measurement(1, "ab", by_priority) };
        let Assessment { current, advice, .. } = assess(&measurement);
        assert!(matches!(current.verdict(), Some(LimitVerdict::Fails(_))));
        assert_eq!(current.is_blocked, by_priority);
        assert_eq!(advice.setting(), Some("synchronous_standby_names = 'ANY 1 (b, c)'"));
    }
}

#[test]
fn an_unmeasured_wait_cannot_pass_a_latency_limit() {
    let mut measurement = measurement(1, "abc", false);
    measurement.cluster.policy.unmeasured = Some("replay".to_owned());
    assert_eq!(assess(&measurement).current.verdict(), Some(LimitVerdict::NotJudged("replay".to_owned())));
}

#[test]
fn a_standby_in_the_primarys_zone_does_not_protect_against_its_loss() {
    let zones = ["leader=east", "a=east", "b=west", "c=north"].map(String::from);
    let limits = Expect { survive: Some(Survive::Zone), ..Expect::default() };
    for (quorum, candidates, verdict) in [(0, "", "fails"), (1, "abc", "fails"), (1, "bc", "passes")] {
        let measurement = measurement(quorum, candidates, false);
        let json = Assessment::new(&measurement, &limits, &zones).unwrap().to_json();
        assert_eq!(json["current"]["verdict"], verdict);
        assert_eq!(json["setting"], "synchronous_standby_names = 'ANY 1 (b, c)'");
        assert!(Assessment::check_arguments(&measurement, &limits, &zones[1..]).is_err());
    }
}

#[test]
fn both_saved_files_give_the_same_advice_and_are_never_overwritten() {
    let (parent, mut measurement) = (tempfile::tempdir().unwrap(), measurement(1, "abc", false));
    measurement.rounds[7].acknowledged_ms[1] = None;
    let directory = measurement.save(parent.path()).unwrap();
    let later = measurement.save(parent.path()).unwrap();
    assert_ne!(later, directory);
    assert_eq!(Measurement::find(parent.path()), Some(later));
    assert_eq!(Measurement::load(&directory).unwrap(), measurement);

    let from_csv = from_probe_files(&[ProbeFile::read(&directory.join("samples.csv")).unwrap()], &[], None).unwrap();
    let rows = |question| labctl_advice::advise(&question).unwrap().rows;
    assert_eq!(rows(from_csv), rows(measurement.question()));

    let file = directory.join(MEASUREMENT_FILE);
    fs::write(&file, fs::read_to_string(&file).unwrap().replacen("10.0,", "", 1)).unwrap();
    assert!(Measurement::load(&directory).unwrap_err().to_string().contains("per replica"));
}

#[test]
fn no_quorum_is_safe_if_failover_may_promote_a_stalled_replica() {
    let measurement = Measurement { down: vec!["a".to_owned()], ..measurement(2, "abc", false) };
    let limits = Expect {
        survive: Some(Survive::Nodes(1)),
        writes_may_pause: true,
        successor: Successor::Any,
        ..Expect::default()
    };
    let Assessment { current, advice, .. } = Assessment::new(&measurement, &limits, &[]).unwrap();
    assert!(matches!(current.verdict(), Some(LimitVerdict::Fails(_))));
    assert_eq!(advice.quorum, None);
}

#[test]
fn advice_that_weakens_a_passing_setting_says_so() {
    for (quorum, warns) in [(1, false), (2, true)] {
        let text = assess(&measurement(quorum, "abc", false)).advice.recommendation();
        assert_eq!(text.contains("No change is needed"), warns, "{text}");
    }
}

#[test]
fn findings_fit_a_setting_that_waits_for_one_replica() {
    for (candidates, expected) in [("ca", "With c down: median 2.00 ms"), ("", "so that it does not wait for them")] {
        let findings = assess(&measurement(1, candidates, true)).findings().join("\n");
        assert!(findings.contains(expected), "{findings}");
    }
}

#[test]
fn the_report_states_the_limits_and_the_durability_of_each_quorum() {
    let directory = tempfile::tempdir().unwrap();
    assess(&measurement(1, "abc", false)).write_report(directory.path()).unwrap();
    let report = fs::read_to_string(directory.path().join("report.md")).unwrap();
    for expected in ["Your limits: p99_ms = 20 and survive = 1.", "Node failures without loss", "| 2 | 1 | passes |"] {
        assert!(report.contains(expected), "{report}");
    }
}
