//! Pausing a node with all of its descendants.

use std::fs;

use labctl_clusters::Cluster;
use labctl_core::model::NodeAction;
use labctl_test_support::require;
use labctl_test_support::wait::wait_until;

use super::nodes::{LEADER, Scripts, cluster, state};
use super::{DESCENDANTS, inject, no_cancel, start_with_descendants};

#[test]
fn pause_reaches_all_descendants() {
    let scripts = Scripts::new();
    let mut cluster = start_with_descendants(&scripts);
    inject(&mut cluster, NodeAction::Freeze);
    let states: Vec<_> = scripts.marked().iter().map(|process| state(process)).collect();
    assert_eq!(states, [Some('T'); DESCENDANTS]);
    inject(&mut cluster, NodeAction::Thaw);
    assert!(scripts.marked().iter().all(|process| state(process) != Some('T')));
    // Shutdown also terminates a paused node.
    inject(&mut cluster, NodeAction::Freeze);
    cluster.down().unwrap();
    assert!(scripts.marked().is_empty());
}

/// The shell spends much of its time in `vfork`, so some of the pauses find it there.
#[test]
fn pause_reaches_a_shell_that_keeps_starting_commands() {
    let scripts = Scripts::new();
    let before = r#"sh -c 'while :; do sleep 0; done' "$MARKER" &"#;
    let mut cluster = cluster(vec![scripts.listening(LEADER, before)], true);
    cluster.up(&no_cancel()).unwrap();
    scripts.await_marked(1);
    for _ in 0..50 {
        inject(&mut cluster, NodeAction::Freeze);
        inject(&mut cluster, NodeAction::Thaw);
    }
}

/// The child opens a pipe without a writer before it calls `exec`, so its parent never leaves `vfork`.
#[test]
#[ignore = "needs python"]
fn parent_that_waits_for_its_stopped_child_counts_as_paused() {
    require::python();
    let scripts = Scripts::new();
    let before = r#"mkfifo "$MARKER"; python3 -c 'import os, sys
os.posix_spawn("/bin/true", ["true"], {}, file_actions=[(os.POSIX_SPAWN_OPEN, 0, sys.argv[1], os.O_RDONLY, 0)])' "$MARKER" &"#;
    let mut cluster = cluster(vec![scripts.listening(LEADER, before)], true);
    cluster.up(&no_cancel()).unwrap();
    wait_until("a parent in vfork", || scripts.marked().iter().any(|process| state(process) == Some('D')));
    inject(&mut cluster, NodeAction::Freeze);
    inject(&mut cluster, NodeAction::Thaw);
    fs::write(scripts.path("marker"), "").unwrap();
    scripts.await_marked(0);
}
