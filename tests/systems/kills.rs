//! Cleanup after labctl is killed during a Redis run.

use std::fs;
use std::path::Path;
use std::process::Stdio;
use std::thread;
use std::time::Duration;

use labctl_test_support::lab::{Lab, leftovers};
use labctl_test_support::require;

use crate::redis::CONFIG;

#[test]
#[ignore = "needs redis"]
fn down_cleans_up_after_a_killed_run() {
    require::redis();
    let lab = Lab::new(CONFIG);
    let temporary = lab.path("tmp");
    fs::create_dir(&temporary).unwrap();
    assert_nothing_left(&lab, &temporary, &[3, 60, 250, 800, 1_700]);
}

/// Kills labctl after each of these delays, and asserts that `labctl down` removes its processes and temporary files.
pub(crate) fn assert_nothing_left(lab: &Lab, temporary: &Path, moments_ms: &[u64]) {
    for moment_ms in moments_ms {
        let mut command = lab.command(&["run", "all"]);
        command.env("TMPDIR", temporary).stdout(Stdio::null()).stderr(Stdio::null());
        let mut labctl = command.spawn().unwrap();
        thread::sleep(Duration::from_millis(*moment_ms));
        labctl.kill().unwrap();
        labctl.wait().unwrap();
        let next = lab.command(&["down"]).env("TMPDIR", temporary).output().unwrap();
        assert!(next.status.success(), "{}", String::from_utf8_lossy(&next.stderr));
        assert_eq!(leftovers(temporary), Vec::<String>::new(), "after {moment_ms} ms");
    }
}
