//! Verdicts and advice for described clusters. `tests/servers` checks the descriptions of real ones.

use std::assert_matches;
use std::fs;

use labctl_advice::sources::{ProbeFile, from_probe_files};
use labctl_core::config::{Expect, Successor, Survive};
use labctl_core::model::store::Step;
use labctl_metrics::LimitVerdict;

use super::description::{Description, Override, Sender, ServerSettings, Setting, Source};
use super::manager::Manager;
use super::policy::policy;
use crate::configuration::Configuration;
use crate::saved::MEASUREMENT_FILE;
use crate::{Assessment, Cluster, Measurement, Round, Standby};

/// Standbys a, b and c acknowledge after 2, 10 and 30 ms, and `barman` is an archiver.
pub(super) fn measurement(names: &str, change: impl FnOnce(&mut ServerSettings)) -> Measurement {
    let source = if names.is_empty() { Source::Default } else { Source::UnknownFile };
    let mut settings = ServerSettings {
        standby_names: Setting { value: names.to_owned(), source },
        commit: Setting { value: "on".to_owned(), source: Source::Default },
        overrides: Vec::new(),
        login: "probe".to_owned(),
        manager: None,
        patroni: None,
        allows_alter_system: true,
        sender_timeout_ms: 60_000,
    };
    change(&mut settings);
    let senders = ["a", "b", "c", "barman"].map(|name| {
        let [id, label, name] = [name; 3].map(str::to_owned);
        Sender { is_standby: name != "barman", id, label, name, can_confirm: true, is_potential: false }
    });
    let standbys = ["a", "b", "c"].map(|name| Standby { id: name.into(), label: name.into(), name: Some(name.into()) });
    let description = Description {
        settings,
        senders: senders.into(),
        logical_slots: Vec::new(),
        unlogged: Vec::new(),
        patroni_problem: None,
    };
    let cluster = Cluster {
        store: "postgres".to_owned(),
        standbys: standbys.into(),
        policy: policy(&description),
        configuration: Some(Configuration::Postgres(Box::new(description))),
        ..Cluster::default()
    };
    let round = Round { local_ms: 1.0, acknowledged_ms: vec![Some(2.0), Some(10.0), Some(30.0)], resolution_ms: 0.5 };
    Measurement {
        started: "2026-01-02T03:04:05Z".to_owned(),
        afterwards: Some(cluster.clone()),
        cluster,
        rounds: vec![round; 300],
        ..Measurement::default()
    }
}

fn named(names: &str) -> Measurement {
    measurement(names, |_| {})
}

pub(super) fn survive_one() -> Expect {
    Expect { survive: Some(Survive::Nodes(1)), ..Expect::default() }
}

pub(super) fn p99(ms: f64) -> Expect {
    Expect { p99_ms: ms.try_into().ok(), ..survive_one() }
}

pub(super) fn assess<'a>(measurement: &'a Measurement, limits: &Expect) -> Assessment<'a> {
    Assessment::new(measurement, limits, &[], &[]).unwrap()
}

/// The verdict, and the recommended setting without its name.
pub(super) fn outcome(assessment: &Assessment<'_>) -> String {
    let json = assessment.to_json();
    let setting = json["setting"].as_str().unwrap_or("none").trim_start_matches("synchronous_standby_names = ");
    format!("{}: {setting}", json["current"]["verdict"].as_str().unwrap())
}

/// The commands of Apply and of Undo, without the reloads.
pub(super) fn commands(assessment: &Assessment<'_>) -> [String; 2] {
    let steps = assessment.advice.instructions.clone().unwrap_or_default();
    [steps.apply, steps.undo].map(|steps: Vec<Step>| {
        let commands = steps.into_iter().flat_map(|step| step.commands);
        commands.filter(|command| !command.contains("reload")).collect::<Vec<_>>().join(" ")
    })
}

fn weak(role: &str) -> Override {
    Override { role: Some(role.to_owned()), database: None, level: "OFF".to_owned() }
}

#[test]
fn the_current_setting_is_timed_by_the_replicas_that_it_awaits() {
    for (names, quorum, median, nearest_down) in [
        ("", 0, Some(1.0), Some(1.0)),
        ("ANY 1 (c, b, a)", 1, Some(2.0), Some(10.0)),
        ("c, b, a", 1, Some(30.0), Some(10.0)),
        ("2 (b, a, c)", 2, Some(10.0), Some(30.0)),
        ("FIRST 1 (a, b, barman)", 1, Some(2.0), Some(10.0)),
        ("FIRST 1 (barman, a, b)", 0, Some(1.0), Some(1.0)),
        ("a", 1, Some(2.0), None),
        ("*", 1, Some(30.0), Some(10.0)),
        ("ANY 2 (a)", 2, None, None),
        ("gone", 1, None, None),
    ] {
        let current = assess(&named(names), &survive_one()).current;
        let degraded = current.row.nearest_down.and_then(|latency| latency.median.ms);
        assert_eq!(
            (current.row.quorum, current.row.latency.median.finite_ms(), degraded),
            (quorum, median, nearest_down),
            "{names}"
        );
        assert_eq!(current.is_blocked, median.is_none());
    }
}

#[test]
fn advice_is_the_smallest_change() {
    for (names, expected) in [
        ("ANY 1 (a, b)", "passes: 'ANY 1 (a, b)'"),
        ("ANY 2 (a, b, c)", "passes: 'ANY 2 (a, b, c)'"),
        ("", "fails: 'ANY 1 (a, b, c)'"),
        ("FIRST 1 (B, a)", "fails: 'ANY 1 (\"B\", a)'"),
        ("ANY 2 (a, b)", "fails: 'ANY 1 (a, b)'"),
        ("ANY 1 (a, gone)", "fails: 'ANY 1 (a, gone, b, c)'"),
        ("FIRST 2 (barman, a, b)", "fails: 'ANY 2 (barman, a, b)'"),
        ("ANY 1 (*)", "fails: 'ANY 1 (a, b, c)'"),
    ] {
        let measurement = named(names);
        let assessment = assess(&measurement, &survive_one());
        assert_eq!(outcome(&assessment), expected, "{names}");
        let text = assessment.to_text();
        let passes = expected.starts_with("passes");
        assert_eq!(
            (text.lines().next().unwrap().ends_with("Keep it."), text.contains("Apply")),
            (passes, !passes),
            "{text}"
        );
    }
    let may_pause = Expect { writes_may_pause: true, ..survive_one() };
    assert_eq!(outcome(&assess(&named("FIRST 2 (barman, a, b)"), &may_pause)), "passes: 'FIRST 2 (barman, a, b)'");
}

#[test]
fn undo_restores_the_value_at_its_level() {
    for (source, undo) in [
        (Source::File, "ALTER SYSTEM RESET synchronous_standby_names;"),
        (Source::AlterSystem, "ALTER SYSTEM SET synchronous_standby_names = 'a,\"it''s\"';"),
        (Source::UnknownFile, "ALTER SYSTEM SET synchronous_standby_names = 'a,\"it''s\"';"),
        (Source::CommandLine, ""),
    ] {
        let measurement = measurement("a,\"it's\"", |settings| settings.standby_names.source = source);
        let assessment = assess(&measurement, &survive_one());
        assert_eq!(commands(&assessment)[1], undo);
        assert_eq!(assessment.summary().contains("CREATE ROLE labctl_probe "), source == Source::UnknownFile);
    }
}

#[test]
fn an_override_fails_until_it_is_removed_or_excluded() {
    let measurement = measurement("ANY 1 (a, b)", |settings| settings.overrides.push(weak("\"App\"")));
    let assessment = assess(&measurement, &survive_one());
    let [apply, undo] = commands(&assessment);
    assert!(apply.starts_with("ALTER ROLE \"App\" RESET synchronous_commit; SELECT pg_terminate_backend"), "{apply}");
    assert!(apply.ends_with("AND (usename = 'App');"), "{apply}");
    assert_eq!(undo, "ALTER ROLE \"App\" SET synchronous_commit = 'OFF';");
    assert!(assessment.summary().contains("--exclude 'role=\"App\"' instead"));
    assert!(!assessment.to_text().contains("survives the loss"));
    let excluding = Assessment::new(&measurement, &survive_one(), &[], &["role=App".to_owned()]).unwrap();
    assert!(excluding.current.passes());
}

#[test]
fn an_override_of_the_probe_says_nothing_about_the_server() {
    let measurement = measurement("ANY 1 (a, b)", |settings| {
        settings.overrides.push(weak("probe"));
        settings.commit = Setting { value: "off".to_owned(), source: Source::Role };
    });
    let assessment = assess(&measurement, &survive_one());
    assert_eq!((assessment.current.row.quorum, outcome(&assessment).as_str()), (1, "not judged: none"));
}

#[test]
fn delayed_excluded_and_stalled_standbys_are_added_only_if_needed_and_able_to_confirm() {
    let delayed = |names, level: &str| Measurement {
        lagging: vec!["c".to_owned()],
        ..measurement(names, |settings| settings.commit.value = level.to_owned())
    };
    for (measurement, expected) in [
        (delayed("", "on"), "fails: 'ANY 1 (a, b)'"),
        (Measurement { down: vec!["b".to_owned()], ..delayed("", "on") }, "fails: 'ANY 1 (a, c)'"),
        (delayed("ANY 1 (a, c)", "on"), "passes: 'ANY 1 (a, c)'"),
        (delayed("ANY 1 (a, c)", "remote_apply"), "fails: 'ANY 1 (a, c, b)'"),
        (Measurement { down: vec!["a".to_owned()], ..named("") }, "fails: 'ANY 1 (b, c)'"),
        (Measurement { down: vec!["a".to_owned()], ..named("ANY 1 (a, b)") }, "fails: 'ANY 1 (a, b, c)'"),
        (
            Measurement { lagging: vec!["barman".to_owned()], ..named("ANY 2 (barman, a, b)") },
            "fails: 'ANY 2 (barman, a, b, c)'",
        ),
    ] {
        assert_eq!(outcome(&assess(&measurement, &survive_one())), expected);
    }
    assert!(assess(&delayed("c, a", "remote_apply"), &survive_one()).current.is_blocked);

    let (measurement, excluded) = (named("ANY 1 (a, b, c, gone)"), ["c", "gone"].map(String::from));
    let assessment = Assessment::new(&measurement, &survive_one(), &[], &excluded).unwrap();
    assert_eq!(outcome(&assessment), "fails: 'ANY 1 (a, b)'");
    assert!(assessment.to_text().contains("Removes c and gone."));
}

#[test]
fn another_manager_gets_the_value_and_no_commands() {
    let managed = measurement("", |settings| settings.manager = Manager::detect(&["stolon_1f"]));
    for measurement in [managed, measurement("", |settings| settings.allows_alter_system = false)] {
        let assessment = assess(&measurement, &survive_one());
        assert_eq!(outcome(&assessment), "fails: 'ANY 1 (a, b, c)'");
        assert_eq!(commands(&assessment), ["", ""]);
    }
}

#[test]
fn only_known_facts_about_a_manager_decide() {
    for (sign, names, role, expected) in [
        ("pgautofailover_standby_2", "a", None, "not judged: none"),
        ("pgautofailover_standby_2", "ANY 1 (a, b)", None, "passes: 'ANY 1 (a, b)'"),
        ("rdsadmin", "ANY 1 (a, b)", Some("rdsadmin"), "passes: 'ANY 1 (a, b)'"),
        ("rdsadmin", "ANY 1 (a, b)", Some("app"), "fails: 'ANY 1 (a, b)'"),
        ("stolon_1f", "ANY 1 (a, b)", Some("rdsadmin"), "fails: 'ANY 1 (a, b)'"),
        ("rdsadmin", "", Some("rdsadmin"), "not judged: none"),
        ("cloudsqladmin", "", None, "not judged: none"),
        ("cloudsqladmin", "", Some("app"), "fails: none"),
    ] {
        let measurement = measurement(names, |settings| {
            settings.manager = Manager::detect(&[sign]);
            settings.overrides.extend(role.map(weak));
        });
        let assessment = assess(&measurement, &survive_one());
        assert_eq!(outcome(&assessment), expected, "{sign} {names}");
        assert_eq!(assessment.summary().contains("console"), names.is_empty());
        assert!(!assessment.rules_out_every_quorum() && !assessment.findings().concat().contains("rites stop"));
    }
}

#[test]
fn blocked_writes_get_no_steps_because_a_missing_standby_may_be_the_new_primary() {
    for (names, down) in [("ANY 3 (a, b, c)", "c"), ("ANY 3 (a, b, c)", "abc"), ("ANY 2 (a, gone)", ""), ("gone", "")] {
        let measurement = Measurement { down: down.chars().map(String::from).collect(), ..named(names) };
        for limits in [Expect::default(), survive_one(), p99(50.0)] {
            let assessment = assess(&measurement, &limits);
            let text = assessment.to_text();
            assert_eq!(outcome(&assessment), "fails: none");
            assert!(text.contains("blocks writes") && text.contains("promoted") && !text.contains("ALTER"), "{text}");
        }
    }
}

#[test]
fn an_answer_without_a_plan_has_the_best_latency_and_the_reason_for_each_quorum() {
    let measurement = named("c");
    for (nodes, best) in [(1, "W=1: median 2.00 ms"), (2, "W=2: median 10.0 ms")] {
        let limits = Expect { survive: Some(Survive::Nodes(nodes)), writes_may_pause: true, ..p99(1.0) };
        let assessment = assess(&measurement, &limits);
        let summary = assessment.summary();
        for expected in ["No W meets", best, &assessment.advice.quorum_table(), "p99_ms = 1 fails at W=3"] {
            assert!(summary.contains(expected), "{summary}");
        }
    }
}

#[test]
fn a_finding_is_neither_repeated_nor_a_false_alarm() {
    let replaying = measurement("ANY 1 (a, b)", |settings| settings.commit.value = "remote_apply".to_owned());
    for limits in [p99(20.0), survive_one()] {
        assert_eq!(assess(&replaying, &limits).findings().concat().matches("WAL replay").count(), 1);
    }
    for (sign, names, warnings) in [("cnpg", "app1", 0), ("cnpg", "app1, app4", 2), ("stolon_1f", "app1", 1)] {
        let managed = measurement(&format!("ANY 1 (a, b, {names})"), |all| all.manager = Manager::detect(&[sign]));
        assert_eq!(assess(&managed, &survive_one()).summary().matches("The setting names").count(), warnings);
    }
}

/// The command adds two lines on standard error and two at the end, to make 12 and 30.
#[test]
fn a_summary_is_short() {
    let absent = named("ANY 1 (a, b, d, e, f, g, h, i)");
    let broken = measurement("FIRST 1 (a, gone)", |settings| {
        settings.commit.value = "off".to_owned();
        settings.overrides.push(weak("app"));
    });
    let overridden = measurement("ANY 1 (a, b)", |settings| {
        settings.overrides.extend(["app", "audit", "billing", "jobs", "reports", "search"].map(weak));
    });
    for (measurement, lines) in [(absent, 8), (named(""), 26), (broken, 26), (overridden, 26)] {
        let summary = assess(&measurement, &p99(20.0)).summary();
        assert!(summary.lines().count() <= lines, "{summary}");
        assert_eq!(summary.contains("\nUndo. "), lines == 26, "{summary}");
    }
}

#[test]
fn advice_that_does_not_fit_refers_to_the_details() {
    for (overrides, absent) in [(2, 1), (40, 0), (1, 30), (40, 30)] {
        let names: String = (0..absent).map(|number| format!(", gone{number}")).collect();
        let measurement = measurement(&format!("FIRST 1 (a{names})"), |settings| {
            settings.commit.value = "off".to_owned();
            settings.overrides.extend((0..overrides).map(|number| weak(&format!("app{number}"))));
        });
        let assessment = assess(&measurement, &p99(20.0));
        let summary = assessment.summary();
        assert!(summary.lines().count() <= 26, "{summary}");
        assert!(summary.contains("'ANY 1 (a, ") && !summary.contains("\nApply. "), "{summary}");
        assert!(summary.ends_with("do not fit here; see the details."), "{summary}");
        assert!(assessment.to_text().contains(&assessment.advice.steps()));
    }
}

#[test]
fn a_pass_needs_evidence() {
    let sound = named("ANY 1 (a, b)");
    let mut undescribed = sound.clone();
    undescribed.cluster.configuration = None;
    let changed = Measurement { afterwards: named("").afterwards, ..sound.clone() };
    for (measurement, expected) in [
        (changed, "changed to synchronous_standby_names = ''"),
        (Measurement { afterwards: None, ..sound.clone() }, "not read again"),
        (undescribed, "does not record"),
        (measurement("ANY 1 (a, b)", |settings| settings.commit.value = "remote_apply".to_owned()), "WAL replay"),
    ] {
        let assessment = assess(&measurement, &p99(20.0));
        let verdict = assessment.current.verdict().unwrap();
        assert_matches!(&verdict, LimitVerdict::NotJudged(reason) if reason.contains(expected));
        assert_eq!(commands(&assessment), ["", ""]);
    }
}

#[test]
fn a_limit_within_the_polling_error_is_inconclusive() {
    let earliest_ms = vec![vec![Some(1.0), Some(5.0), Some(29.0)]; 300];
    let measurement = Measurement { earliest_ms, ..named("ANY 2 (a, b, c)") };
    let verdicts = [4.0, 7.0, 10.0].map(|ms| assess(&measurement, &p99(ms)).to_json()["current"]["verdict"].clone());
    assert_eq!(verdicts, ["fails", "not judged", "passes"]);
}

#[test]
fn a_setting_that_passes_names_the_zone_whose_loss_stops_writes() {
    let limits = Expect { survive: Some(Survive::Zone), ..Expect::default() };
    let measurement = named("ANY 1 (b, c)");
    for (last, stops) in [("c=west", true), ("c=north", false)] {
        let zones = ["leader=east", "a=east", "b=west", last].map(String::from);
        let summary = Assessment::new(&measurement, &limits, &zones, &[]).unwrap().summary();
        assert!(summary.contains("Keep it"), "{summary}");
        assert_eq!(summary.contains("Writes stop while zone west is down."), stops, "{summary}");
    }
}

#[test]
fn a_standby_in_the_primarys_zone_does_not_protect_against_its_loss() {
    let zones = ["leader=east", "a=east", "b=west", "c=north"].map(String::from);
    let limits = Expect { survive: Some(Survive::Zone), ..Expect::default() };
    for (names, verdict) in [("", "fails"), ("ANY 1 (a, b, c)", "fails"), ("ANY 1 (b, c)", "passes")] {
        let measurement = named(names);
        assert_eq!(
            outcome(&Assessment::new(&measurement, &limits, &zones, &[]).unwrap()),
            format!("{verdict}: 'ANY 1 (b, c)'")
        );
        assert!(Assessment::check_arguments(&measurement, &limits, &zones[1..], &[]).is_err());
    }
}

#[test]
fn no_quorum_is_safe_if_failover_may_promote_a_stalled_replica() {
    let measurement = Measurement { down: vec!["a".to_owned()], ..named("ANY 2 (a, b, c)") };
    let limits = Expect { writes_may_pause: true, successor: Successor::Any, ..survive_one() };
    assert_eq!(outcome(&assess(&measurement, &limits)), "fails: none");
}

#[test]
fn both_saved_files_give_the_same_estimates_and_are_never_overwritten() {
    let (parent, mut measurement) = (tempfile::tempdir().unwrap(), named("ANY 1 (a, b, c)"));
    measurement.rounds[7].acknowledged_ms[1] = None;
    let directory = measurement.save(parent.path()).unwrap();
    let later = measurement.save(parent.path()).unwrap();
    assert_ne!(later, directory);
    assert_eq!(Measurement::find(parent.path()), Some(later));
    assert_eq!(Measurement::load(&directory).unwrap(), measurement);

    let from_csv = from_probe_files(&[ProbeFile::read(&directory.join("samples.csv")).unwrap()], &[], None).unwrap();
    // The remedies differ, because the table does not show that labctl measured it.
    let rows = |question| labctl_advice::advise(&question).unwrap().to_json()["quorums"].take();
    assert_eq!(rows(from_csv), rows(measurement.question()));

    let file = directory.join(MEASUREMENT_FILE);
    fs::write(&file, fs::read_to_string(&file).unwrap().replacen("10.0,", "", 1)).unwrap();
    assert!(Measurement::load(&directory).unwrap_err().to_string().contains("per replica"));
}

#[test]
fn the_report_states_the_limits_the_evidence_and_each_quorum() {
    let directory = tempfile::tempdir().unwrap();
    assess(&named("ANY 1 (a, b, c)"), &p99(20.0)).write_report(directory.path()).unwrap();
    let report = fs::read_to_string(directory.path().join("report.md")).unwrap();
    for expected in ["Your limits: p99_ms = 20 and survive = 1.", "Not visible to labctl", "| 2 | 1 | passes |"] {
        assert!(report.contains(expected), "{report}");
    }
}
