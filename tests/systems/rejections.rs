//! The checks that expect writes to fail send several, unless the leader takes long to reject one.

use labctl_test_support::lab::Lab;

use crate::conformance::{CONFIG, IN_PLACE, conformance, failed_checks, json, submit};

fn submission(mode: &str) -> Lab {
    let lab = Lab::new(&CONFIG.replace("global_request_timeout_s = 1", "global_request_timeout_s = 30"));
    submit(&lab, "", mode);
    lab
}

#[test]
#[ignore = "needs python"]
fn a_leader_that_rejects_only_its_first_write_fails() {
    let lab = submission("rejects-once");
    let ended = conformance(&lab, "--only no-quorum,impossible-quorum --write json=out");
    assert_eq!(failed_checks(&json(&lab, "out")[0]), "no-quorum, impossible-quorum", "{ended:?}");
    assert!(lab.read("out").contains("as write 2 of a series, after killing f1"), "{ended:?}");

    // The verdict of `quick-refusal` depends on the machine's load, but it never rests on a series of writes.
    conformance(&lab, "--only quick-refusal --write json=quick");
    assert!(!lab.read("quick").contains("of a series"), "{}", lab.read("quick"));
}

#[test]
#[ignore = "needs python"]
fn a_leader_that_is_still_starting_or_exits_has_refused_nothing() {
    std::thread::scope(|scope| {
        for (mode, code) in [("slow-start", 0), ("slow-start,caps-w", 1), ("exits", 1)] {
            scope.spawn(move || {
                let ended = conformance(&submission(mode), "--only impossible-quorum");
                assert_eq!(ended.code, Some(code), "{mode}: {ended:?}");
            });
        }
    });
}

#[test]
#[ignore = "needs python"]
fn a_long_timeout_is_awaited_only_once() {
    let lab = submission("rejects-slowly");
    lab.edit("experiments.toml", |text| text + IN_PLACE);
    let ended = conformance(&lab, "--only impossible-quorum");
    assert_eq!((ended.code, lab.read("rejected").matches('4').count()), (Some(0), 1), "{ended:?}");
}
