//! Dumps that span several pages. MongoDB and Cassandra are covered in their own modules.

use labctl_test_support::lab::Lab;
use labctl_test_support::require;
use labctl_test_support::results::final_values;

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
