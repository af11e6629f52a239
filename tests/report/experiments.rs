//! The report of a built-in experiment answers that experiment's question.

use labctl_core::config::Experiment;
use labctl_report::Rendered;
use labctl_run::sim::simulate;
use tokio_util::sync::CancellationToken;

use crate::golden::saved_report;
use crate::markdown::section;

pub(crate) fn simulated(name: &str, change: impl FnOnce(&mut Experiment)) -> Rendered {
    let name = name.parse().unwrap();
    let mut experiment = labctl_run::catalog::config().unwrap().experiments.remove(&name).unwrap();
    change(&mut experiment);
    let quorums = experiment.quorums.iter();
    let runs: Vec<_> = quorums.map(|w| simulate(&name, &experiment, *w, &CancellationToken::new()).unwrap()).collect();
    crate::altered::render(&runs, &[]).unwrap()
}

#[track_caller]
fn assert_summary(rendered: &Rendered, findings: &[&str]) {
    let summary = section(&rendered.markdown, "Summary");
    for finding in findings {
        assert!(summary.contains(finding), "`{finding}` is not in {summary}");
    }
}

fn value_tables(rendered: &Rendered) -> Vec<&str> {
    rendered.markdown.lines().filter_map(|line| line.strip_prefix("W = ")?.split_once(": ")).map(|(w, _)| w).collect()
}

#[test]
#[ignore = "slow"]
fn summaries_of_simulations_state_the_findings_of_the_tutorial() {
    assert_summary(
        &simulated("constant-rate", |_| {}),
        &["16 of 50 at every W", "At a constant write rate, a larger W did not prevent divergence"],
    );
    let everywhere = "every follower matched the leader at W = 1, 2, 3, 4 and 5";
    assert_summary(&simulated("versioned", |_| {}), &["With version checks", everywhere]);
    assert_summary(&simulated("ordered", |_| {}), &["With ordered replication", everywhere]);
    let failover = simulated("lab-ordered-failover", |_| {});
    assert_summary(&failover, &["One acknowledgement was enough: no acknowledged write was lost at W = 1, 3 and 5"]);
    assert_eq!(value_tables(&failover), ["0", "5"]);
}

#[test]
fn redis_waits_for_the_nearest_replicas_and_needs_one_table() {
    let rendered = saved_report("redis");
    assert_summary(&rendered, &["waits for the W-th fastest follower", "20.0 ms at W = 1 and 100 ms at W = 5"]);
    assert_eq!(value_tables(&rendered), ["5"]);
}

#[test]
fn mongodb_rolls_back_writes_below_a_majority() {
    let rendered = saved_report("mongodb-rollback");
    assert_summary(
        &rendered,
        &["lost: 37 of 99 at W = 0 and 36 of 79 at W = 1", "so they were rolled back", "was lost at W = 2 and 3"],
    );
    for wrong in ["not rolled back", "no key was written twice", "**Warning:**", "Why W = N"] {
        assert!(!rendered.markdown.contains(wrong), "{wrong}");
    }
    assert_eq!(value_tables(&rendered), ["0", "1", "3"]);
}

#[test]
fn the_labs_general_statements_are_not_made_about_etcd() {
    let rendered = saved_report("etcd");
    assert_summary(&rendered, &["every follower matched the leader"]);
    assert!(!rendered.markdown.contains("W = N"), "{}", rendered.markdown);
}

#[test]
fn cassandra_converges_because_the_newest_write_wins() {
    let rendered = saved_report("cassandra");
    assert_summary(&rendered, &["matched because they ignore a write that is older than the stored one"]);
    // Hinted handoff can deliver a missed write.
    for untrue in ["The configuration declares", "would have diverged", "Version checks do not help"] {
        assert!(!rendered.markdown.contains(untrue), "{}", rendered.markdown);
    }
}

#[test]
fn each_quorum_is_named_once_in_the_terms_of_the_database() {
    for (experiment, terms) in [
        ("cassandra", "W = 1 is `TWO`."),
        ("cassandra-failover", "W = 2 is `QUORUM` and W = 3 is `ALL`."),
        ("mongodb-rollback", "W = 2 is `w: 3`"),
        ("redis", "W = 5 is `WAIT 5`"),
        ("etcd", "W = 2 is a majority of 5 members"),
    ] {
        let markdown = saved_report(experiment).markdown;
        assert_eq!(markdown.matches(terms).count(), 1, "{markdown}");
    }
}

#[test]
fn cassandra_cannot_write_to_all_replicas_after_its_coordinator_fails() {
    assert_summary(
        &saved_report("cassandra-failover"),
        &[
            "Another node accepted a write 297 ms after the failure",
            "At W = 3, the node that took over could not complete a write",
            "too few available followers (46 writes) and an unavailable leader (8 writes)",
        ],
    );
}

#[test]
fn a_follower_catches_up_only_if_writes_are_sent_again() {
    let resent = simulated("catch-up", |experiment| experiment.quorums.truncate(1));
    assert!(resent.markdown.contains("The recovered followers caught up"), "{}", resent.markdown);
    let overwritten = simulated("partition", |experiment| experiment.quorums = vec![5.try_into().unwrap()]);
    assert!(!overwritten.markdown.contains("caught up"), "{}", overwritten.markdown);
    assert_summary(&overwritten, &["The leader did not resend", "lost messages; later writes to the same keys"]);
}

#[test]
fn faults_that_exclude_a_quorum_from_the_comparison_are_named() {
    let rendered = simulated("leader-crash", |experiment| experiment.quorums.truncate(2));
    let conclusions = section(&rendered.markdown, "Conclusions");
    assert!(conclusions.contains("A fault interrupted writes at W = 1 and 2, so latency there is not compared"));
    assert!(!conclusions.contains("Too few"), "{conclusions}");
}
