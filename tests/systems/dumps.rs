//! Dumps that are empty or span several pages. MongoDB and Cassandra are covered in their own modules.

use labctl_test_support::lab::Lab;
use labctl_test_support::require;
use labctl_test_support::results::final_values;

use crate::conformance::submit;
use crate::leader_data::{CONFIG, DUMP, READ};

#[test]
#[ignore = "needs redis and postgres"]
fn a_dump_contains_every_page() {
    require::redis();
    require::postgres();
    for system in ["redis", "postgres"] {
        let lab = Lab::new(&format!(
            r#"default = "pages"
system.postgres.fsync = false
[experiment.pages]
system = "{system}"
followers = 1
quorums = [0]
network.max_delay_ms = 0
reads.probe = "off"
workload = {{ writes = 2100, keys = 2100 }}
"#
        ));
        lab.ok(&["run", "all", "--backend", "process", "--no-report"]);
        assert_eq!(["leader", "f1"].map(|node| final_values(&lab, 0, node).len()), [2100; 2], "{system}");
    }
}

#[test]
#[ignore = "needs python"]
fn empty_dumps_stop_the_run_only_if_the_leaders_read_contradicts_them() {
    let leader_fault = "fault = [{ at = '0ms', until = '200ms', node = 'leader', kind = 'pause' }]";
    for (mode, setting, leader_keys) in [
        ("empty-dumps", "", None),
        ("empty-dumps", "reads.probe = 'off'", None),
        ("empty-dumps", leader_fault, Some(0)),
        ("dumps,empty-follower-dumps", "", Some(2)),
        ("dumps,loses-workload", "reads.probe = 'off'", Some(0)),
    ] {
        let config = CONFIG.replace("[system.kv]", &format!("{setting}\n[system.kv]\nsettle_quiet_s = 0.2"));
        let lab = Lab::new(&format!("{config}{READ}{DUMP}"));
        submit(&lab, "", mode);
        let ended = lab.run_cleanly(&["run", "1", "--no-report"]);
        if let Some(keys) = leader_keys {
            assert_eq!(ended.code, Some(0), "{mode}: {ended:?}");
            assert_eq!(["leader", "f1"].map(|node| final_values(&lab, 1, node).len()), [keys, 0], "{mode}");
        } else {
            let is_quoted = ended.stderr.contains("leader: GET /all: ") && ended.stderr.contains("the response was: {");
            assert!(ended.code == Some(3) && is_quoted && !lab.path("data/W1").exists(), "{ended:?}");
        }
    }
}
