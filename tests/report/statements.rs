//! Statements that depend on the system under test or on the kind of experiment.

use labctl_core::config::Experiment;
use labctl_core::data::WriteOutcome;
use labctl_core::model::{CatchUp, LinkOrder, ReplicationOrder, Version, uniform_ms};
use labctl_report::Rendered;

use crate::assumptions::simulated_lab;
use crate::causes::assert_states;
use crate::markdown::section;
use crate::networks::{rendered, simulated};
use crate::{edge, sample, verdicts};

#[test]
fn row_locks_are_named_if_postgres_writers_share_keys() {
    for (kind, keys, is_named) in [("postgres", 2, true), ("postgres", 100, false), ("redis", 2, false)] {
        let mut experiment = edge::with_quorums(&[1]);
        experiment.workload.keys = keys.try_into().unwrap();
        let mut run = sample::without_trace(sample::runs("store", &experiment).remove(0));
        run.manifest.config.system.kind = kind.to_owned().try_into().unwrap();
        let terminal = crate::altered::render(&[run], &[]).unwrap().terminal;
        assert_eq!(terminal.contains("PostgreSQL holds a row lock"), is_named, "{terminal}");
    }
}

#[test]
fn the_summary_of_a_read_experiment_starts_with_the_reads() {
    let Rendered { answer, terminal, markdown, .. } = rendered("sticky-reads");
    assert!(answer.sentence.starts_with("Some reads "), "{}", answer.sentence);
    assert_states(&answer.sentence, &["read-your-writes. No violation of monotonic reads was found."], &["version"]);
    assert!(terminal.find("Non-monotonic reads").unwrap() < terminal.find("Write latency").unwrap(), "{terminal}");
    assert!(markdown.find("| Non-monotonic reads |").unwrap() < markdown.find("| mean (ms) |").unwrap());
}

#[test]
fn the_summary_counts_the_reads_that_only_their_versions_show_to_be_behind() {
    for (order, behind) in [(ReplicationOrder::Arrival, 1), (ReplicationOrder::Version, 0)] {
        let runs = verdicts::runs(42, |config| {
            config.quorums = vec![5.try_into().unwrap()];
            config.clients.read_back = true;
            config.network.order = order;
        });
        let Rendered { answer, json, .. } = edge::render(&runs);
        let json: serde_json::Value = serde_json::from_str(&json).unwrap();
        assert_eq!(json["client_reads"][0]["behind_by_version"], behind);
        assert_states(&answer.sentence, &["was found"], &["No read"]);
        if behind > 0 {
            let sentence = "However, 1 read returned a lower version than an acknowledged write; the history alone";
            assert_states(&answer.sentence, &[sentence], &[]);
        } else {
            assert_states(&answer.sentence, &[], &["lower version"]);
        }
    }
}

#[test]
fn a_random_successor_refers_to_the_same_leader_failure() {
    let run = simulated("leader-crash").1.remove(0);
    let acknowledged: Vec<_> = run.writes.iter().filter(|write| write.outcome == WriteOutcome::Ok).collect();
    let mut missing = 0;
    for dump in run.settled.values() {
        let is_missing = |key: &str, version| dump.versions.get(key).copied() < version;
        missing +=
            acknowledged.iter().filter(|row| is_missing(row.key.as_str(), row.version.map(Version::get))).count();
    }
    let summary = crate::altered::render(&[run], &[]).unwrap().summary;
    let random = summary[0].lost_with_random_successor.measured().unwrap();
    assert_eq!(random.writes.exact(), Some(missing as f64 / 5.0));
}

#[test]
fn a_loss_at_w_n_is_explained() {
    let Rendered { terminal, markdown, summary, .. } = rendered("leader-crash");
    assert!(summary[4].lost_writes.measured().unwrap().writes.lower > 0.0);
    assert!(terminal.contains("At W = 5, every follower had received each lost write"), "{terminal}");
    assert!(markdown.contains("No follower was promoted"), "{markdown}");
}

#[test]
fn the_order_of_the_writes_does_not_affect_the_report() {
    let mut runs = sample::runs("quorum", &edge::with_quorums(&[1]));
    let before = edge::markdown(&crate::altered::render(&runs, &[]).unwrap());
    runs[0].writes.sort_by_key(|write| write.latency_us);
    assert_eq!(edge::markdown(&crate::altered::render(&runs, &[]).unwrap()), before);
}

fn compose_listing(change: impl FnOnce(&mut Experiment)) -> String {
    let mut run = sample::runs("quorum", &edge::with_quorums(&[1])).remove(0);
    "compose".clone_into(&mut run.manifest.backend.name);
    change(&mut run.manifest.config);
    let markdown = crate::altered::render(&[run], &[]).unwrap().markdown;
    let (_, listing) = markdown.split_once("http://f5:8000\n").unwrap();
    listing.split("\n```").next().unwrap().to_owned()
}

#[test]
fn the_compose_listing_has_each_changed_variable_on_the_service_that_reads_it() {
    let default = r#"      WRITE_QUORUM: "1"
      MIN_DELAY_MS: "0"
      MAX_DELAY_MS: "1000"
  f1: { command: [node], environment: { ROLE: follower } }"#;
    assert_eq!(compose_listing(|config| config.seed = 7), default);

    let listing = compose_listing(|config| {
        config.network.order = ReplicationOrder::Version;
        config.network.link = Some(LinkOrder::Ordered);
        config.network.catch_up = CatchUp::Snapshot;
        config.network.ack_delay = Some(uniform_ms(1, 2).unwrap());
        config.network.replication_timeout_s = 3.0.try_into().unwrap();
    });
    let changed = r#"      WRITE_QUORUM: "1"
      MIN_DELAY_MS: "0"
      MAX_DELAY_MS: "1000"
      ACK_DELAY: "uniform(1,2)"
      REPLICATION_CATCH_UP: "snapshot"
      REPLICATION_LINK: "ordered"
      REPLICATION_TIMEOUT_S: "3"
  f1: { command: [node], environment: { ROLE: follower, REPLICATION_ORDER: "version" } }"#;
    assert_eq!(listing, changed);
}

#[test]
fn the_main_plot_names_the_quorum_with_the_most_failed_writes() {
    const NOTE: &str = "Failed writes are omitted (worst: 99 of 100 at W = 5).";
    let rendered = edge::render(&simulated_lab(&[1, 4, 5], &["network.global_request_timeout_s = 0.5"]));
    assert_states(section(&rendered.markdown, "Summary"), &[NOTE], &[]);
    // The debug output includes the text of the PNG files.
    assert_states(
        &format!("{rendered:?}"),
        &[&format!("{NOTE} Solid: simulated."), &format!("{NOTE} A dashed line")],
        &[],
    );

    let rendered = edge::render(&simulated_lab(&[1, 4, 5], &[]));
    assert!(!format!("{rendered:?}").contains("Failed writes are omitted"));
}

#[test]
fn a_guaranteed_match_in_the_lab_is_called_eventual_consistency() {
    const TERM: &str = "eventual consistency: until";
    let run = simulated_lab(&[1], &["network.order = 'version'"]).remove(0);
    for (kind, is_named) in [("redis", false), ("adapter", false), ("labnode", true), ("http", true)] {
        let mut run = if kind == "labnode" { run.clone() } else { sample::without_trace(run.clone()) };
        run.manifest.config.system.kind = kind.to_owned().try_into().unwrap();
        let text = crate::altered::render(&[run], &[]).unwrap().markdown;
        assert_eq!(text.contains(TERM), is_named, "{text}");
    }
}
