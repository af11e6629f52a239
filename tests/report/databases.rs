//! Statements that must also hold for a database, whose followers labctl can only poll.

use labctl_core::data::{RunData, without_trace};

use crate::assumptions::{pages, simulated_lab};
use crate::causes::assert_states;
use crate::edge;
use crate::golden::{saved_report, saved_runs};

/// A run whose writes to one key follow each other faster than the polls.
fn polled_run() -> RunData {
    let settings = ["network = { link = 'ordered', max_delay_ms = 4 }", "workload.keys = 1", "reads.probe = 'on'"];
    without_trace(simulated_lab(&[1], &settings).remove(0))
}

#[test]
fn a_stale_local_state_does_not_imply_stale_reads() {
    let text = saved_report("etcd").markdown;
    assert_states(&text, &["Until then, a follower's local state can be stale."], &["eventual consistency"]);

    let estimates = ["often a read of a random follower's local state", "reads of a follower's local state at"];
    assert_states(
        &pages(&[1], &[]),
        &estimates,
        &["miss its own write", "A read from a random follower", "a read from one", "Reads from R"],
    );
}

#[test]
fn a_rollback_is_neither_a_catch_up_nor_a_connection_error() {
    let text = edge::markdown(&saved_report("mongodb-rollback"));
    let absent = ["caught up on", "connection errors", "received no response", "| no response |"];
    assert_states(&text, &["errors with an unknown outcome (", "| 1 | 79 | 20 | 1 | 0 |"], &absent);
}

#[test]
fn polls_show_when_a_write_became_readable() {
    for acks_unseen in [false, true] {
        let mut run = polled_run();
        run.manifest.system.as_mut().unwrap().capabilities.acks_unseen = acks_unseen;
        let text = edge::render(&[run]).details_markdown;
        assert_states(&text, &["Each write became readable between"], &["write arrived between", "has not arrived"]);
        assert_eq!(text.contains("at least one of them has received the write"), !acks_unseen, "{text}");
    }
}

#[test]
fn a_write_that_the_polls_missed_may_have_been_received() {
    let rendered = edge::render(&[polled_run()]);
    let json: serde_json::Value = serde_json::from_str(&rendered.json).unwrap();
    let never = &json["runs"][0]["lag"]["never_everywhere"];
    assert!(never["lower"] == 0 && never["upper"] != 0, "{never}");
    assert_states(&rendered.details_markdown, &[], &["never received:", "No acknowledged write is known to have"]);

    let partition = "fault = [{ node = 'f2', kind = 'partition', from = 'leader', at = 30 }]";
    assert_states(&pages(&[1], &[partition]), &["at least one follower never received: "], &[]);
}

#[test]
fn predictions_are_described_only_where_they_appear() {
    let (heading, note) = ("| random, predicted |", "worst instant of the workload. The range beside a prediction");
    assert_states(&edge::render(&[polled_run()]).details_markdown, &["mean over the workload"], &[heading, note]);
    assert_states(&pages(&[1], &[]), &[heading, note], &[]);
}

#[test]
fn overhead_on_another_network_is_not_called_comparable() {
    let others = [("etcd".parse().unwrap(), saved_runs("etcd"))];
    let text = crate::altered::render(&saved_runs("redis"), &others).unwrap().details_markdown;
    assert_states(&text, &["The network differs", "a write can need more"], &["Overhead is comparable"]);
}

#[test]
fn experiments_are_compared_at_a_quorum_that_has_counts() {
    let ordered = "network.link = 'ordered'\nworkload.writes = 10";
    let crash = simulated_lab(&[0], &[ordered, "fault = [{ node = 'leader', kind = 'kill', at = 5 }]"]);
    let others: Vec<_> = (0..7).map(|number| (format!("crash{number}").parse().unwrap(), crash.clone())).collect();
    let text = crate::altered::render(&simulated_lab(&[1], &[ordered]), &others).unwrap().details_markdown;
    assert_states(&text, &["at W = 1: 0 of 50", "The plot omits 1 experiment with"], &[]);
}
