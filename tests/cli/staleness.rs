//! `labctl staleness`.

use serde_json::Value;

use crate::lab::{Lab, SMALL};

#[test]
fn read_quorums_and_times_are_computed_from_saved_runs() {
    let lab = Lab::new(SMALL);
    lab.ok(&["run", "all", "--backend", "sim", "--no-report"]);
    let ended = lab.run(&["staleness", "--replicas", "3,4"]);
    assert_eq!((ended.code, ended.stdout.as_str()), (Some(2), ""));
    assert!(ended.stderr.contains("--replicas must be at most 3, the follower count of "), "{}", ended.stderr);
    let text = lab.ok(&["staleness", "--replicas", "1,3", "--at-ms", "5,20.5"]);
    assert!(text.contains("20.5 ms") && text.contains("66.7% (66.7%)"), "{text}");

    let json = lab.ok(&["staleness", "--replicas", "1,3", "--at-ms", "5,20.5", "--format", "json"]);
    let runs: Value = serde_json::from_str(&json).unwrap();
    let reads = runs[0]["reads"].as_array().unwrap();
    assert_eq!(reads.iter().map(|read| &read["replicas"]).collect::<Vec<_>>(), [1, 3]);
    // A read of all three followers includes the one that acknowledged the write.
    assert_eq!(reads[1]["from_trace"]["stale_at_ack"]["value"], 0.0);
    // After the maximum delay, every follower has the write.
    assert_eq!(reads[0]["at"][1]["from_trace"]["value"], 1.0);
    assert_eq!(reads[0]["at"][1]["predicted"]["value"], 1.0);
}

#[test]
fn invalid_arguments_are_rejected() {
    let lab = Lab::new(SMALL);
    for (args, expected) in [
        (["staleness", "--replicas", "0"], "a read quorum must be a whole number from 1 to 99, not 0"),
        (
            ["staleness", "--at-ms", "soon"],
            "'soon' for '--at-ms <MS[,MS...]>': must be a number of milliseconds from 0 to 3600000",
        ),
        (["staleness", "--at-ms", "-1"], "unexpected argument"),
    ] {
        let ended = lab.run(&args);
        assert_eq!(ended.code, Some(2), "{ended:?}");
        assert!(ended.stderr.contains(expected), "{}", ended.stderr);
    }
    assert_eq!(lab.run(&["staleness"]).code, Some(4));
}
