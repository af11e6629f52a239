//! PostgreSQL in containers, using an image built from the installed programs.

use std::process::Command;

use labctl_test_support::docker::build_image;
use labctl_test_support::lab::Lab;
use labctl_test_support::require;
use labctl_test_support::results::column;

use crate::faults::{fault_events, run_and_check};
use crate::postgres::{CONFIG, assert_nothing_lost, slow_with_fault};

/// An image that is removed on drop.
pub(crate) struct PostgresImage(String);

impl PostgresImage {
    pub(crate) fn build(name: &str) -> Self {
        require::postgres();
        let name = format!("labctl-test-postgres-{name}-{}", std::process::id());
        build_image("image-from-postgres", &[&name]);
        Self(name)
    }

    /// Switches the experiment to containers of this image.
    pub(crate) fn in_containers(&self, lab: Lab) -> Lab {
        let image = format!("[system.postgres]\nimage = \"{}\"\n", self.0);
        lab.edit("experiments.toml", |text| text.replace("\"process\"", "\"compose\"") + &image);
        lab
    }
}

impl Drop for PostgresImage {
    fn drop(&mut self) {
        // Removal fails harmlessly if the image is still in use.
        let _ = Command::new("docker").args(["image", "rm", &self.0]).output();
    }
}

/// The volumes whose name contains `part`.
fn volumes(part: &str) -> String {
    let listed = Command::new("docker").args(["volume", "ls", "--quiet", "--filter", &format!("name={part}")]).output();
    String::from_utf8(listed.unwrap().stdout).unwrap()
}

#[test]
#[ignore = "needs docker and postgres"]
fn containers_are_delayed_and_leave_no_volume() {
    let image = PostgresImage::build("delays");
    let lab = image.in_containers(Lab::new(&CONFIG.replace("experiment.postgres", "experiment.pg-volumes")));
    lab.edit("experiments.toml", |text| text.replace("default = \"postgres\"", "default = \"pg-volumes\""));
    lab.ok(&["run", "all", "--no-report"]);
    for (quorum, delay_ms) in [(1, 10), (3, 30)] {
        let writes = lab.read(&format!("data/W{quorum}/writes.csv"));
        assert_eq!(column(&writes, "outcome"), vec!["ok"; 23]);
        assert!(column(&writes, "latency_us").iter().all(|us| us.parse::<u64>().unwrap() >= delay_ms * 1_000));
    }
    assert!(lab.ok(&["check-consistency"]).contains("W=3  consistent: all 69 follower values match"));
    assert_eq!(volumes("pg-volumes"), "");
}

#[test]
#[ignore = "needs docker and postgres"]
fn nodes_converge_after_each_fault() {
    let image = PostgresImage::build("faults");
    for (node, kind, expected) in [
        ("f3", "kill", ["f3 kill SIGKILL", "f3 restart with its data"]),
        ("f3", "pause", ["f3 pause ", "f3 resume "]),
        ("leader", "kill", ["leader kill SIGKILL", "leader restart with its data"]),
        ("leader", "stop", ["leader stop SIGINT", "leader restart with its data"]),
    ] {
        let fault = format!("kind = \"{kind}\"\nnode = \"{node}\"\nat = 8\nuntil = 18");
        let lab = image.in_containers(slow_with_fault(&fault));
        let verdicts = run_and_check(&lab);
        assert_eq!(fault_events(&lab, 3), expected);
        assert_nothing_lost(&lab, &verdicts);
    }
}
