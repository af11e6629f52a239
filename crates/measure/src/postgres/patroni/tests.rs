//! Verdicts and advice for given responses. `tests/servers/patroni.rs` compares verdicts with real failures.

use labctl_core::config::{Expect, Survive};
use serde_json::{Value, json};

use super::api::{Api, Identity, Responses};
use crate::postgres::description::Source;
use crate::postgres::manager::Manager;
use crate::postgres::tests::{assess, commands, measurement, outcome, p99, survive_one};
use crate::url::ConnectOptions;
use crate::{Assessment, Measurement};

const IDENTITY: Identity = Identity { system: 7, positions: 100..=200 };

/// The members are a, b and c. `synchronous` has the names of the synchronous ones, and `tags` the tags by name.
fn responses(config: Value, synchronous: &str, tags: &Value) -> Responses {
    let mut members = vec![json!({ "name": "leader", "role": "leader" })];
    for name in ["a", "b", "c"] {
        let role = if synchronous.contains(name) { "sync_standby" } else { "replica" };
        members.push(json!({ "name": name, "role": role, "tags": tags[name] }));
    }
    let status = json!({
        "database_system_identifier": "7",
        "xlog": { "location": 150 },
        "patroni": { "version": "4.1.5", "scope": "lab" },
    });
    Responses { status, cluster: json!({ "members": members }), config }
}

fn managed(names: &str, source: Source, responses: &Responses) -> Measurement {
    measurement(names, |settings| {
        settings.manager = Some(Manager::Patroni);
        settings.patroni = responses.interpret(&IDENTITY).ok();
        settings.standby_names.source = source;
    })
}

fn advice(mode: &str, count: u32) -> String {
    format!("fails: synchronous_mode: {mode}, synchronous_node_count: {count}")
}

#[test]
fn a_response_about_another_cluster_decides_nothing() {
    for (pointer, value) in [
        ("/database_system_identifier", json!("8")),
        ("/xlog/location", json!(201)),
        ("/members/0/role", json!("standby_leader")),
    ] {
        let mut responses = responses(json!({ "synchronous_mode": true }), "a", &json!({}));
        *responses.status.pointer_mut(pointer).or(responses.cluster.pointer_mut(pointer)).unwrap() = value;
        for (names, expected) in [("a", "not judged: none"), ("ANY 1 (a,b)", "not judged: none"), ("", "fails: none")] {
            let measurement = managed(names, Source::File, &responses);
            let assessment = assess(&measurement, &survive_one());
            assert_eq!(outcome(&assessment), expected, "{pointer}");
            assert!(assessment.summary().contains("--patroni") && !assessment.rules_out_every_quorum());
        }
    }
}

#[test]
fn the_mode_and_the_tags_decide() {
    let on = json!({ "synchronous_mode": "on" });
    let strict = json!({ "synchronous_mode": true, "synchronous_mode_strict": true });
    let mut rewinding = strict.clone();
    rewinding["postgresql"] = json!({ "use_pg_rewind": true });
    let all = json!({ "synchronous_mode": "quorum", "synchronous_node_count": "3" });
    let remote = json!({ "nosync": true, "nofailover": true });
    for (config, names, synchronous, tags, expected) in [
        (&on, "a", "a", json!({}), "passes: 'a'".to_owned()),
        (&strict, "a", "a", json!({}), "not judged: none".to_owned()),
        (&rewinding, "a", "a", json!({}), "passes: 'a'".to_owned()),
        (&rewinding, "a", "a", json!({ "b": remote }), "passes: 'a'".to_owned()),
        (&rewinding, "a", "a", json!({ "b": remote, "c": remote }), "fails: none".to_owned()),
        (
            &json!({ "synchronous_mode": true, "synchronous_node_count": 0 }),
            "a",
            "a",
            json!({}),
            "passes: 'a'".to_owned(),
        ),
        (
            &json!({ "synchronous_mode": true, "maximum_lag_on_failover": 0 }),
            "a",
            "a",
            json!({}),
            "not judged: none".to_owned(),
        ),
        (&on, "a", "", json!({}), "not judged: none".to_owned()),
        (&all, "ANY 3 (a,b,c)", "abc", json!({}), "passes: 'ANY 3 (a,b,c)'".to_owned()),
        (&json!({}), "", "", json!({}), advice("true", 1)),
        (&json!({}), "a", "", json!({}), advice("true", 1)),
        (&json!({}), "ANY 1 (a, b)", "", json!({}), "passes: 'ANY 1 (a, b)'".to_owned()),
        (&json!({}), "ANY 1 (a, b)", "", json!({ "b": { "failover_priority": 0 } }), advice("true", 1)),
        (&strict, "*", "", json!({ "a": remote, "b": remote, "c": remote }), "fails: none".to_owned()),
        (&json!({ "synchronous_mode": true, "pause": true }), "a", "a", json!({}), advice("true", 1)),
    ] {
        let measurement = managed(names, Source::File, &responses(config.clone(), synchronous, &tags));
        assert_eq!(outcome(&assess(&measurement, &survive_one())), expected, "{config} {names} {tags}");
    }
}

/// A cluster in synchronous mode whose commits wait for a, the nearest standby.
fn synchronous(version: &str, tags: &Value) -> Measurement {
    let mut responses = responses(json!({ "synchronous_mode": true }), "a", tags);
    responses.status["patroni"]["version"] = version.into();
    managed("a", Source::File, &responses)
}

#[test]
fn latency_is_that_of_the_slowest_standby_that_patroni_would_keep() {
    for (version, tags, median_ms, slowest) in [
        ("4.1.5", json!({}), 30.0, Some("c")),
        ("4.1.5", json!({ "c": { "nosync": true } }), 10.0, Some("b")),
        ("4.1.5", json!({ "c": { "nofailover": true } }), 10.0, Some("b")),
        ("4.1.5", json!({ "a": { "sync_priority": 2 } }), 2.0, None),
        ("4.0.7", json!({ "a": { "sync_priority": 2 }, "c": { "sync_priority": 0 } }), 30.0, Some("c")),
    ] {
        let measurement = synchronous(version, &tags);
        let assessment = assess(&measurement, &p99(20.0));
        let summary = assessment.summary();
        assert_eq!(assessment.current.row.latency.median.ms, Some(median_ms), "{summary}");
        assert_eq!(assessment.to_json()["current"]["longest_wait_ms"], median_ms);
        assert_eq!(assessment.current.passes(), median_ms < 20.0, "{summary}");
        assert_eq!(summary.split_once("Latency is estimated for ").map(|(_, rest)| &rest[..1]), slowest, "{summary}");
    }
}

#[test]
fn a_standby_with_a_long_tail_decides_a_p99_limit() {
    let mut measurement = synchronous("4.1.5", &json!({}));
    for round in &mut measurement.rounds[..30] {
        round.acknowledged_ms[1] = Some(90.0);
    }
    let assessment = assess(&measurement, &p99(50.0));
    assert!(
        !assessment.current.passes() && assessment.summary().contains("estimated for b,"),
        "{}",
        assessment.summary()
    );
}

#[test]
fn an_answer_without_a_plan_names_the_slow_standby_and_the_flag_leads_to_its_tag() {
    let mut asynchronous = responses(json!({}), "", &json!({}));
    asynchronous.status["patroni"]["version"] = "3.0.2".into();
    for measurement in [managed("", Source::File, &asynchronous), synchronous("3.0.2", &json!({}))] {
        let assessment = assess(&measurement, &p99(20.0));
        let summary = assessment.summary();
        assert_eq!(outcome(&assessment), "fails: none");
        for expected in ["pass --exclude c.", "at W=1: median 2.00 ms", &assessment.advice.quorum_table()] {
            assert!(summary.contains(expected), "{summary}");
        }
        for limits in [p99(20.0), survive_one()] {
            let excluding = Assessment::new(&measurement, &limits, &[], &["c".to_owned()]).unwrap();
            assert_eq!(outcome(&excluding), advice("true", 1));
            assert!(excluding.summary().contains("nosync: true to the Patroni configuration of c,"));
        }
    }
}

#[test]
fn a_standby_that_patroni_may_choose_in_the_primarys_zone_is_named() {
    let zones = ["leader=east", "a=west", "b=east", "c=north"].map(String::from);
    let limits = Expect { survive: Some(Survive::Zone), ..Expect::default() };
    for (tags, passes) in [(json!({}), false), (json!({ "b": { "nosync": true } }), true)] {
        let measurement = synchronous("4.1.5", &tags);
        let assessment = Assessment::new(&measurement, &limits, &zones, &[]).unwrap();
        assert_eq!(assessment.current.passes(), passes);
        assert_eq!(assessment.summary().contains("primary's zone, by b."), !passes, "{}", assessment.summary());
    }
}

#[test]
fn blocked_writes_get_no_step_whatever_patroni_reports() {
    let on = json!({ "synchronous_mode": true });
    let strict = json!({ "synchronous_mode": true, "synchronous_mode_strict": true });
    let spares = json!({ "b": { "nosync": true }, "c": { "nosync": true } });
    let mut unreadable = responses(on.clone(), "a", &json!({}));
    unreadable.status = json!({});
    for responses in [responses(strict, "", &spares), responses(on, "a", &json!({})), unreadable] {
        let measurement = Measurement { down: vec!["a".to_owned()], ..managed("a", Source::File, &responses) };
        let assessment = assess(&measurement, &survive_one());
        assert!(!assessment.summary().contains("Latency is estimated"));
        assert!(assessment.current.is_blocked && assessment.advice.instructions.is_none(), "{}", assessment.summary());
    }
}

#[test]
fn names_that_may_be_overridden_never_pass_on_trust() {
    let may_pause = Expect { writes_may_pause: true, ..survive_one() };
    for (names, synchronous, source, limits, expected) in [
        ("a", "a", Source::AlterSystem, survive_one(), advice("true", 1)),
        ("a", "a", Source::UnknownFile, survive_one(), "not judged: none".to_owned()),
        ("a", "a", Source::UnknownFile, may_pause.clone(), "passes: 'a'".to_owned()),
        ("*", "", Source::AlterSystem, may_pause.clone(), advice("true", 1)),
        ("*", "", Source::UnknownFile, may_pause, "fails: none".to_owned()),
    ] {
        let measurement =
            managed(names, source, &responses(json!({ "synchronous_mode": true }), synchronous, &json!({})));
        let assessment = assess(&measurement, &limits);
        assert_eq!(outcome(&assessment), expected, "{names} {source:?}");
        assert_eq!(assessment.summary().contains("IN ROLE pg_monitor"), expected.ends_with("none"));
        assert_eq!(commands(&assessment)[0].contains("RESET"), source == Source::AlterSystem);
    }
}

#[test]
fn undo_restores_each_key_as_it_was_written() {
    let measurement = managed("c", Source::File, &responses(json!({ "synchronous_mode": "on" }), "c", &json!({})));
    let edit = "patronictl edit-config lab --force --set";
    let expected = [format!("{edit} synchronous_mode=quorum"), format!("{edit} 'synchronous_mode=\"on\"'")];
    assert_eq!(commands(&assess(&measurement, &p99(20.0))), expected);
}

#[test]
fn the_api_and_the_database_can_have_different_cas() {
    let options = ConnectOptions { ca_file: Some("missing-database.pem".to_owned()), ..ConnectOptions::default() };
    for (address, file) in
        [("https://db1?sslrootcert=missing-api.pem", "missing-api.pem"), ("https://db1", "missing-database.pem")]
    {
        let error = Api::parse(address, &options).err().unwrap().to_string();
        assert!(error.contains(file), "{error}");
    }
}
