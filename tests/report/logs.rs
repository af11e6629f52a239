//! The report of a log uses no result that assumes keys.

use labctl_core::data::{OneKey, RunData, without_trace};
use labctl_core::model::NodeId;
use labctl_report::Rendered;

use crate::assumptions::simulated_lab;
use crate::causes::assert_states;
use crate::edge;

const ABOUT_KEYS: [&str; 23] = [
    " to 10 keys",
    "in rotation",
    "from reordering",
    "arrival predicts",
    "`one-key`",
    "batches (",
    "together with batches",
    "written twice",
    "only once",
    "to a key",
    "to its key",
    "to one key",
    "to each key",
    "older one",
    "older than",
    "are older",
    "| older |",
    "newest one",
    "keeps the newest write",
    "follower receives it.",
    "prediction is exact",
    "determined by W",
    "stale, R=1",
];

/// Polled runs of a user's node at W = 1 and 5.
fn key_value_runs(setting: &str) -> Vec<RunData> {
    let mut runs: Vec<RunData> =
        simulated_lab(&[1, 5], &["reads.probe = 'on'", setting]).into_iter().map(without_trace).collect();
    for run in &mut runs {
        run.manifest.system.as_mut().unwrap().capabilities.own_delays = true;
    }
    runs
}

/// The same runs as a log. Each follower's list is the leader's, rotated by `shift` positions.
fn log_runs(setting: &str, shift: usize) -> Vec<RunData> {
    let mut runs = key_value_runs(setting);
    for run in &mut runs {
        run.manifest.system.as_mut().unwrap().capabilities.append_log = true;
        for (node, dump) in run.settled.iter_mut().chain(&mut run.at_last_ack) {
            let mut messages: Vec<String> = run.writes.iter().map(|write| write.value.clone()).collect();
            messages.rotate_left(if *node == NodeId::Leader { 0 } else { shift });
            dump.store = (1..)
                .map(|position| format!("#{position:04}").into())
                .zip(messages.into_iter().map(Into::into))
                .collect();
        }
    }
    runs
}

/// Renders runs that have a saved result of `one-key`.
fn render(runs: &[RunData]) -> Rendered {
    crate::altered::with_one_key(runs, Some(OneKey::Converged))
}

#[test]
fn the_workload_and_versions_do_not_explain_the_match_of_a_log() {
    for setting in ["", "workload.keys = 100", "workload.pacing = 'batch'", "network.order = 'version'"] {
        let text = edge::markdown(&render(&log_runs(setting, 0)));
        assert_states(&text, &["nothing in these runs shows that they had to", "appends one message"], &ABOUT_KEYS);
    }
}

#[test]
fn the_report_of_a_log_mentions_keys_only_as_a_setting_and_a_column_of_the_data() {
    for shift in [0, 1] {
        let text = edge::markdown(&render(&log_runs("", shift)));
        let mut lines = Vec::from_iter(text.lines().filter(|line| line.to_lowercase().contains("key")));
        lines.retain(|line| !line.starts_with("key") && !line.starts_with("| `writes.csv`"));
        assert_eq!(lines, [""; 0]);
    }
}

#[test]
fn a_single_writer_explains_the_match_of_a_log() {
    let text = edge::markdown(&render(&log_runs("workload = { concurrency = 1, keys = 100 }", 0)));
    assert_states(&text, &["this sequential workload, in which each write starts only after"], &ABOUT_KEYS);
}

#[test]
fn the_divergence_of_a_log_has_no_prediction() {
    let rendered = render(&log_runs("", 1));
    assert_states(&edge::markdown(&rendered), &["| different |", "With one writer at W = N"], &ABOUT_KEYS);
    assert_states(&rendered.details_html, &["</span> different</li>"], &["</span> older</li>"]);
}

#[test]
fn a_lost_message_adds_no_key_to_the_final_values() {
    let mut runs = log_runs("", 0);
    runs[0].settled.values_mut().for_each(|dump| drop(dump.store.remove("#0100")));
    assert_states(&render(&runs).markdown, &["1 of 100 at W = 1"], &["| k9 |", "The keys of lost writes"]);
}

#[test]
fn a_key_value_store_keeps_the_results_that_assume_keys() {
    let text = edge::markdown(&render(&key_value_runs("")));
    let present = ["Predicted from reordering", "in batches (", "| older |", " to 10 keys", "stale, R=1"];
    assert_states(&text, &present, &["appends one message"]);
}
