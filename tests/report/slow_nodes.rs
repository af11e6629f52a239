//! Explanations for a user's node that is slow, or whose quorum failed a check.

use labctl_core::data::IntegrationTest::{ImpossibleQuorum, NotLate};
use labctl_core::data::RunData;
use labctl_core::data::TestOutcome::{Failed, Passed};
use labctl_core::model::{ReplicationOrder, TimeSpan};

use crate::causes::{add_test, assert_states, leave_behind, own_node, render, slow_down};
use crate::golden::saved_runs;
use crate::markdown::section;
use crate::verdicts::{self, on_busy_machine};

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

const CONFIRMATIONS: [&str; 5] = [
    "Latency rose because",
    "The means agree",
    "explains the means",
    "happen to be slow together",
    "explain most of the tail",
];
const DOUBT: &str = "because a check of the quorum failed";

#[test]
fn a_quorum_that_failed_a_test_is_not_confirmed() {
    for test in [ImpossibleQuorum, NotLate] {
        let mut runs = own_node(ReplicationOrder::Arrival);
        add_test(&mut runs, test, Failed);
        let text = render(&runs, None);
        for title in ["Summary", "Write latency", "Conclusions"] {
            assert_states(section(&text, title), &[DOUBT], &CONFIRMATIONS);
        }
        assert_states(&text, &["removes the race"], &["work in batches"]);
        slow_down(&mut runs, |w| if w < 5 { 1_500 } else { 1_800 });
        let present = ["In theory, a write waits", "writes queued", "In theory, the mean is the larger", DOUBT];
        assert_states(&render(&runs, None), &present, &["explain the means"]);
    }
}

#[test]
fn a_quorum_with_a_diagnosed_defect_is_not_confirmed() {
    // The mean at W = 3 is low enough for a diagnosis, but within the tolerance of the fit.
    let mut runs = verdicts::runs(271_828, |_| {});
    for write in &mut runs[1].writes {
        write.latency_us = TimeSpan::new(write.latency_us.get() * 9 / 10);
    }
    let text = render(&runs, None);
    assert_states(&text, &["fewer than W acknowledgements", DOUBT], &CONFIRMATIONS);
}

#[test]
fn latency_supports_other_statements_only_if_the_quorum_passed_its_tests() {
    let mut runs = saved_runs("python-node");
    runs.iter_mut().for_each(|run| run.manifest.load_cost = None);
    for outcome in [Passed, Failed] {
        runs.iter_mut().for_each(|run| run.manifest.integration_tests = None);
        add_test(&mut runs, ImpossibleQuorum, outcome);
        let text = render(&runs, None);
        for agreement in ["does agree with a wait for W followers", "The measurements agree"] {
            assert_eq!(text.contains(agreement), outcome == Passed, "{agreement}: {text}");
        }
    }
}

#[test]
fn cancelled_replication_is_no_quorum_defect() {
    let mut runs = own_node(ReplicationOrder::Version);
    leave_behind(&mut runs, |quorum| quorum);
    let text = render(&runs, None);
    assert_states(&text, &["the leader cancels", "The latency shows"], &[DOUBT]);
    assert_states(&text, &CONFIRMATIONS, &[]);

    add_test(&mut runs, ImpossibleQuorum, Failed);
    assert_states(&render(&runs, None), &["the leader cancels", DOUBT], &["The latency shows"]);
}

#[test]
fn overhead_on_a_busy_machine_may_be_the_nodes_own_work() {
    let text = on_busy_machine(own_node(ReplicationOrder::Arrival), [200; 3]).markdown;
    assert_states(&text, &["overhead on the busy machine or the nodes' own work raised them"], &[]);
}

#[test]
fn a_larger_w_slows_the_client_only_if_latency_rose() {
    let explanation = ["a larger W slows the client", "a larger W slows it down", "With a longer gap"];
    assert_states(&render(&own_node(ReplicationOrder::Arrival), None), &explanation, &[]);
    let text = render(&with_means([500; 3]), None);
    assert_states(&text, &["Divergent values fell", "mean time between the last two writes"], &explanation);
    assert_states(&text, &[], &["more than a fifth", "did not prevent divergence"]);
}
