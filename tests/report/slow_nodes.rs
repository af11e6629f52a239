//! Explanations for a user's node that is slow, or whose quorum failed a check.

use labctl::data::IntegrationTest::{ImpossibleQuorum, NotLate};
use labctl::data::RunData;
use labctl::data::TestOutcome::{Failed, Passed};
use labctl::model::{ReplicationOrder, TimeSpan};

use crate::causes::{add_test, assert_states, own_node, render};
use crate::referee::text::section;

/// Runs at W = 1, 3 and 5 whose latencies are spread evenly around these means.
fn with_means(means_ms: [u64; 3]) -> Vec<RunData> {
    let mut runs = own_node(ReplicationOrder::Arrival);
    for (run, mean_ms) in runs.iter_mut().zip(means_ms) {
        for (index, write) in (0..).zip(&mut run.writes) {
            write.latency_us = TimeSpan::new(1_000 * (mean_ms - 200 + 4 * (37 * index % 100)));
        }
    }
    runs
}

#[test]
fn a_limit_is_asserted_only_without_a_competing_design() {
    let cases = [
        ([790; 3], Passed, Passed, "consistent with writes that wait for other writes or one delay for all followers."),
        ([1_000; 3], Failed, Passed, "consistent with writes that wait for other writes or a fixed W."),
        ([730, 850, 990], Passed, Failed, "consistent with waiting for particular followers."),
        ([1_000; 3], Passed, Passed, "writes queued"),
        ([1_500; 3], Failed, Passed, "writes queued"),
    ];
    for (means_ms, impossible_quorum, paused_follower, expected) in cases {
        let mut runs = with_means(means_ms);
        add_test(&mut runs, ImpossibleQuorum, impossible_quorum);
        add_test(&mut runs, NotLate, paused_follower);
        let text = render(&runs, None);
        assert_states(section(&text, "Summary"), &[expected], &[]);
        assert_eq!(text.contains("limit on throughput"), expected == "writes queued", "{text}");
    }
}
