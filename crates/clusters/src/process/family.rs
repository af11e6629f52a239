//! Signals all descendants of the supervisor.
//!
//! On Linux the supervisor is a subreaper, so neither `setsid` nor a double fork removes a process from its tree.

use std::collections::BTreeMap;
use std::io;
use std::thread;
use std::time::{Duration, Instant};

use labctl_core::platform::{ADOPTS_ORPHANS, ProcessEntry, ProcessState, process_table};
use rustix::process::{Pid, Signal, getpid, kill_process, kill_process_group};

const FREEZE_LIMIT: Duration = Duration::from_secs(5);
/// How long [`freeze`] lets a process run because its parent has not stopped yet.
const PARENT_LIMIT: Duration = Duration::from_secs(1);
/// The interval between scans of the process table.
const PAUSE: Duration = Duration::from_millis(1);

/// Sends SIGKILL to all descendants; `child` is the direct child. Processes forked during the scan are missed, so the
/// caller must repeat this until none remain.
pub(super) fn kill(child: Pid) {
    for member in members(child) {
        // The process may have exited since the scan.
        let _ = kill_process(member.pid, Signal::KILL);
    }
    if !ADOPTS_ORPHANS {
        // Without a subreaper, the process group is the best way to reach orphaned descendants.
        let _ = kill_process_group(child, Signal::KILL);
    }
}

/// Stops all descendants with SIGSTOP.
///
/// Parents stop first. A parent in `vfork` handles the signal only after its child has called `exec`, and its other
/// threads run until then.
pub(super) fn freeze(child: Pid) -> io::Result<()> {
    let start = Instant::now();
    let mut quiet_scans = 0;
    // A process can fork during a scan, so two consecutive scans must find nothing running.
    while quiet_scans < 2 {
        let mut running = members(child);
        running.retain(|entry| entry.state == ProcessState::Running);
        if running.is_empty() {
            quiet_scans += 1;
            continue;
        }
        quiet_scans = 0;
        let pids: Vec<Pid> = running.iter().map(|entry| entry.pid).collect();
        if start.elapsed() > FREEZE_LIMIT {
            return Err(io::Error::other(format!("cannot pause these processes: {}", listed(&pids))));
        }
        for entry in &running {
            if !pids.contains(&entry.parent) || start.elapsed() > PARENT_LIMIT {
                let _ = kill_process(entry.pid, Signal::STOP);
            }
        }
        thread::sleep(PAUSE);
    }
    Ok(())
}

/// Resumes all descendants with SIGCONT.
pub(super) fn thaw(child: Pid) -> io::Result<()> {
    let deadline = Instant::now() + FREEZE_LIMIT;
    loop {
        let stopped: Vec<Pid> =
            members(child).iter().filter(|entry| entry.state == ProcessState::Stopped).map(|entry| entry.pid).collect();
        if stopped.is_empty() {
            return Ok(());
        }
        if Instant::now() > deadline {
            return Err(io::Error::other(format!("cannot resume these processes: {}", listed(&stopped))));
        }
        for pid in &stopped {
            let _ = kill_process(*pid, Signal::CONT);
        }
        thread::sleep(PAUSE);
    }
}

/// The PIDs of the surviving descendants.
pub(super) fn left(child: Pid) -> String {
    let running: Vec<Pid> =
        members(child).iter().filter(|entry| entry.state != ProcessState::Zombie).map(|entry| entry.pid).collect();
    listed(&running)
}

fn listed(pids: &[Pid]) -> String {
    pids.iter().map(|pid| pid.as_raw_nonzero().to_string()).collect::<Vec<_>>().join(" ")
}

/// Every descendant of this process, or only the child if the process table cannot be read.
fn members(child: Pid) -> Vec<ProcessEntry> {
    let table = process_table();
    if table.is_empty() {
        return vec![ProcessEntry { pid: child, state: ProcessState::Running, parent: getpid() }];
    }
    subtree(getpid(), table.into_iter())
}

pub(super) fn descendants(root: Pid) -> Vec<Pid> {
    subtree(root, process_table().into_iter()).iter().map(|member| member.pid).collect()
}

/// Selects the descendants of `root`.
fn subtree(root: Pid, processes: impl Iterator<Item = ProcessEntry>) -> Vec<ProcessEntry> {
    let mut children: BTreeMap<i32, Vec<ProcessEntry>> = BTreeMap::new();
    for member in processes {
        children.entry(member.parent.as_raw_nonzero().get()).or_default().push(member);
    }
    let mut found = Vec::new();
    let mut open = vec![root];
    while let Some(parent) = open.pop() {
        // PID reuse during the scan could create a cycle, so the children of each process are taken only once.
        let members = children.remove(&parent.as_raw_nonzero().get()).unwrap_or_default();
        open.extend(members.iter().map(|member| member.pid));
        found.extend(members);
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pid(raw: i32) -> Pid {
        Pid::from_raw(raw).unwrap()
    }

    #[test]
    fn a_subtree_contains_exactly_the_descendants() {
        let process = |own, parent| ProcessEntry { pid: pid(own), state: ProcessState::Running, parent: pid(parent) };
        let all = [process(2, 1), process(3, 2), process(4, 3), process(9, 8), process(8, 9), process(5, 2)];
        let mut found: Vec<i32> =
            subtree(pid(2), all.into_iter()).iter().map(|member| member.pid.as_raw_nonzero().get()).collect();
        found.sort_unstable();
        assert_eq!(found, [3, 4, 5]);
    }
}
