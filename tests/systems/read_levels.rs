//! Reads that must hide a slow or failed follower.

use labctl_test_support::lab::Lab;
use labctl_test_support::require;
use labctl_test_support::results::column;

/// Runs a built-in experiment at W=1 and checks that its history provides `guarantees`.
fn assert_provides(experiment: &str, guarantees: &str) {
    let lab = Lab::new(labctl_run::catalog::LAB);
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

#[test]
#[ignore = "needs docker"]
fn read_repair_on_compose_is_linearizable_after_a_follower_is_killed() {
    require::docker();
    let lab = Lab::new(
        "default = 'e'\n[experiment.e]\nfollowers = 3\nquorums = [2]\nworkload.keys = 1\n\
        network = { order = 'version', max_delay_ms = 60 }\nfault = [{ kind = 'kill', node = 'f2', at = 0 }]\n\
        clients = { read_back = true, read_again = true, read_quorums = [2], read_repair = true }",
    );
    lab.ok(&["run", "all", "--backend", "compose", "--no-report"]);
    let history = lab.read("data/W2/history.csv");
    assert_eq!(column(&history, "outcome"), vec!["ok"; 300]);
    assert!(!history.contains("f2"), "{history}");
    lab.ok(&["check-history", "data/W2/history.csv"]);
}
