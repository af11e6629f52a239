//! Statements that depend on the system under test or on the kind of experiment.

use labctl::data::{OneKey, RunData, WriteOutcome};
use labctl::model::{ReplicationOrder, Version};
use labctl::report::{self, Extras, Rendered, ReportedRuns};

use crate::networks::{rendered, simulated};
use crate::{edge, sample};

/// Runs of a student's node that injects delays, has no trace, and applies writes in the given order.
fn own_node(order: ReplicationOrder) -> Vec<RunData> {
    let mut experiment = edge::with_quorums(&[1, 5]);
    experiment.network.order = order;
    let mut runs: Vec<RunData> = sample::runs("mine", &experiment).into_iter().map(sample::without_trace).collect();
    for manifest in runs.iter_mut().map(|run| &mut run.manifest) {
        manifest.system.as_mut().unwrap().capabilities.own_delays = true;
        manifest.config.network.order = ReplicationOrder::Arrival;
    }
    runs
}

#[test]
fn the_order_and_the_simulations_of_labnode_are_not_attributed_to_another_node() {
    for order in ReplicationOrder::ALL {
        let text = edge::markdown(&edge::render(&own_node(order)));
        for assumption in ["simulated run", "arrival order", "by chance", "seem to", "arrived out of order"] {
            assert!(!text.contains(assumption), "`{assumption}` in {text}");
        }
        let doubts = ["the recorded data do not show the cause", "nothing in these runs shows that they had to"];
        assert!(text.contains(doubts[usize::from(order == ReplicationOrder::Version)]), "{text}");
    }
}

#[test]
fn the_one_key_test_names_the_cause_for_an_untraced_node() {
    for (order, result, expected) in [
        (ReplicationOrder::Arrival, OneKey::Diverged, "Followers probably diverged because writes to a key"),
        (ReplicationOrder::Version, OneKey::Diverged, "matched by chance: the `one-key` test shows"),
        (ReplicationOrder::Arrival, OneKey::Converged, "so out-of-order arrival is unlikely"),
        (ReplicationOrder::Arrival, OneKey::Inconclusive, "by cause: unknown ("),
        (ReplicationOrder::Version, OneKey::Converged, "probably because they keep the newest write"),
    ] {
        let mut all = ReportedRuns::new(&own_node(order), &[]);
        all.runs[0].set_one_key(Some(result));
        let text = report::render_analysed(all, Extras::default()).unwrap().markdown;
        assert!(text.contains(expected) && !text.contains("simulated"), "{text}");
    }
}

#[test]
fn row_locks_are_named_if_postgres_writers_share_keys() {
    for (kind, keys, is_named) in [("postgres", 2, true), ("postgres", 100, false), ("redis", 2, false)] {
        let mut experiment = edge::with_quorums(&[1]);
        experiment.workload.keys = keys.try_into().unwrap();
        let mut run = sample::without_trace(sample::runs("store", &experiment).remove(0));
        run.manifest.config.system.kind = kind.to_owned().try_into().unwrap();
        let terminal = report::render(&[run], &[]).unwrap().terminal;
        assert_eq!(terminal.contains("PostgreSQL holds a row lock"), is_named, "{terminal}");
    }
}

#[test]
fn the_summary_of_a_read_experiment_starts_with_the_reads() {
    let Rendered { answer, terminal, markdown, .. } = rendered("sticky-reads");
    assert!(answer.sentence.starts_with("Some reads "), "{}", answer.sentence);
    assert!(answer.sentence.contains("read-your-writes. No read violated monotonic reads."), "{}", answer.sentence);
    assert!(terminal.find("Non-monotonic reads").unwrap() < terminal.find("Write latency").unwrap(), "{terminal}");
    assert!(markdown.find("| Non-monotonic reads |").unwrap() < markdown.find("| mean (ms) |").unwrap());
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
    let summary = report::render(&[run], &[]).unwrap().summary;
    let random = summary[0].lost_with_random_successor.measured().unwrap();
    assert_eq!(random.writes.exact(), Some(missing as f64 / 5.0));
}

#[test]
fn the_order_of_the_writes_does_not_affect_the_report() {
    let mut runs = sample::runs("quorum", &edge::with_quorums(&[1]));
    let before = edge::markdown(&report::render(&runs, &[]).unwrap());
    runs[0].writes.sort_by_key(|write| write.latency_us);
    assert_eq!(edge::markdown(&report::render(&runs, &[]).unwrap()), before);
}
