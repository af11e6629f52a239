//! Read levels that must hide a slow follower's lag. `scripts/acceptance/read-levels` covers every level.

use labctl_test_support::lab::Lab;
use labctl_test_support::require;
use labctl_test_support::results::column;

/// Runs a built-in experiment at W=1 and checks that its history provides `guarantees`.
fn assert_provides(experiment: &str, guarantees: &str) {
    let lab = Lab::new(labctl::catalog::LAB);
    lab.ok(&["run", "1", "-e", experiment, "--writes", "20", "--backend", "process", "--no-report"]);
    let history = format!("data/{experiment}/W1/history.csv");
    let outcomes = column(&lab.read(&history), "outcome");
    assert!(outcomes.len() > 20 && outcomes.iter().all(|outcome| outcome == "ok"), "{outcomes:?}");
    lab.ok(&["check-history", &history, "--require", guarantees]);
}

#[test]
#[ignore = "needs etcd"]
fn etcd_followers_serve_linearizable_reads() {
    require::etcd();
    assert_provides("etcd-linearizable-reads", "linearizable");
}

#[test]
#[ignore = "needs mongodb"]
fn mongodb_causal_sessions_read_their_own_writes() {
    require::command("mongod", "--version");
    assert_provides("mongodb-causal-reads", "read-your-writes,monotonic-reads");
}
