//! Closing the terminal while progress bars are drawn on it.

use labctl_test_support::docker::{assert_nothing_left, folder_label};
use labctl_test_support::lab::{Lab, SMALL, files, leftovers};
use labctl_test_support::require;
use labctl_test_support::servers::{Redis, Site};

use crate::terminal::{SILENT_NODE, Terminal};

/// The bar shows this text from the first acknowledged write until the last.
const WRITING: &str = "writes, median";

fn lab_with_writes(writes: u32) -> Lab {
    let config = SMALL.replacen("max_delay_ms = 20", "min_delay_ms = 300\nmax_delay_ms = 300", 1);
    Lab::new(&config.replacen("writes = 20", &format!("writes = {writes}"), 1))
}

#[track_caller]
fn assert_stops_in_order(lab: &Lab, arguments: &str, progress: &str, code: i32) {
    let status = Terminal::window(lab, &format!(r#"exec "$0" {arguments}"#)).close_after(progress);
    assert_eq!(status.code(), Some(code), "{status}");
    assert_eq!(leftovers(&lab.temp_dir()), [""; 0]);
    assert!(!lab.path("data/.lock").exists());
}

#[test]
#[ignore = "needs setsid"]
fn a_run_and_a_probe_stop_their_processes() {
    assert_stops_in_order(&lab_with_writes(5_000), "run all", WRITING, 130);
    let silent = Lab::new(&SILENT_NODE.replace("start_limit_s = 4", "start_limit_s = 50"));
    assert_stops_in_order(&silent, "probe --backend process", "still working", 130);
}

#[test]
#[ignore = "needs docker and setsid"]
fn a_run_on_compose_removes_its_containers() {
    require::docker();
    let lab = lab_with_writes(5_000);
    assert_stops_in_order(&lab, "run 1 --backend compose", WRITING, 130);
    assert_nothing_left(&folder_label(&lab.path("")));
}

#[test]
#[ignore = "needs setsid"]
fn a_run_that_ignores_the_hangup_saves_its_data() {
    let lab = lab_with_writes(60);
    let status = Terminal::window(&lab, r#"trap '' HUP; exec "$0" run 1,3 --no-report"#).close_after("backend process");
    // The results could not be printed.
    assert_eq!(status.code(), Some(5), "{status}");
    for run in ["W1", "W3"] {
        assert_eq!(lab.read(&format!("data/{run}/writes.csv")).lines().count(), 61);
    }
}

#[test]
#[ignore = "needs redis and setsid"]
fn measure_saves_its_samples() {
    let (lab, site) = (Lab::new(""), Site::default());
    let primary = Redis::start(&site, "");
    let _replica = primary.add_replica(0);
    // The verdict could not be printed.
    assert_stops_in_order(&lab, &format!("measure {} --duration 10m", primary.url()), "writes: ", 5);
    assert!(!files(&lab.path("data/measure")).is_empty() && !files(&lab.path("report/measure")).is_empty());
}
