//! The processes that descend from one, however they were started.
//!
//! A process whose parent has ended is inherited by its nearest ancestor that asked for that, so
//! that neither a session of its own nor a double fork takes a process out of the family.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::thread;
use std::time::{Duration, Instant};

use labctl_core::platform::{ADOPTS_ORPHANS, ProcessEntry, ProcessState, process_table};
use rustix::process::{Pid, Signal, getpid, kill_process, kill_process_group};

/// How long it may take until all stand still.
const FREEZE_LIMIT: Duration = Duration::from_secs(5);
/// The pause between two looks at the family.
const PAUSE: Duration = Duration::from_millis(1);

/// Sends SIGKILL to every process of the family; `child` is the one that this process started. Those
/// that are started meanwhile are missed: to be called again until none is left.
pub(super) fn kill(child: Pid) {
    for member in members(child) {
        // It may have ended since.
        let _ = kill_process(member.pid, Signal::KILL);
    }
    if !ADOPTS_ORPHANS {
        // Most of the family is in the child's group.
        let _ = kill_process_group(child, Signal::KILL);
    }
}

/// Freezes every process of the family.
pub(super) fn freeze(child: Pid) -> io::Result<()> {
    let deadline = Instant::now() + FREEZE_LIMIT;
    let mut still_in_a_row = 0;
    // A process that was started during one look, by one that was frozen after it, is seen by the next.
    while still_in_a_row < 2 {
        let moving: Vec<Pid> =
            members(child).iter().filter(|one| one.state == ProcessState::Running).map(|one| one.pid).collect();
        still_in_a_row = if moving.is_empty() { still_in_a_row + 1 } else { 0 };
        if Instant::now() > deadline {
            return Err(io::Error::other(format!("these processes do not stand still: {}", listed(&moving))));
        }
        for pid in &moving {
            let _ = kill_process(*pid, Signal::STOP);
        }
        if !moving.is_empty() {
            thread::sleep(PAUSE);
        }
    }
    Ok(())
}

/// Thaws every process of the family.
pub(super) fn thaw(child: Pid) -> io::Result<()> {
    let deadline = Instant::now() + FREEZE_LIMIT;
    loop {
        let stopped: Vec<Pid> =
            members(child).iter().filter(|one| one.state == ProcessState::Stopped).map(|one| one.pid).collect();
        if stopped.is_empty() {
            return Ok(());
        }
        if Instant::now() > deadline {
            return Err(io::Error::other(format!("these processes stay frozen: {}", listed(&stopped))));
        }
        for pid in &stopped {
            let _ = kill_process(*pid, Signal::CONT);
        }
        thread::sleep(PAUSE);
    }
}

/// The ids of those that have not ended.
pub(super) fn left(child: Pid) -> String {
    let running: Vec<Pid> =
        members(child).iter().filter(|one| one.state != ProcessState::Zombie).map(|one| one.pid).collect();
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
    below(getpid(), table.into_iter())
}

pub(super) fn descendants(root: Pid) -> Vec<Pid> {
    below(root, process_table().into_iter()).iter().map(|member| member.pid).collect()
}

/// Selects the descendants of `root`.
fn below(root: Pid, processes: impl Iterator<Item = ProcessEntry>) -> Vec<ProcessEntry> {
    let mut children: BTreeMap<i32, Vec<ProcessEntry>> = BTreeMap::new();
    for member in processes {
        children.entry(member.parent.as_raw_nonzero().get()).or_default().push(member);
    }
    let (mut found, mut open, mut seen) = (Vec::new(), vec![root], BTreeSet::new());
    while let Some(parent) = open.pop() {
        // Ids may be given out anew while they are read.
        if seen.insert(parent.as_raw_nonzero()) {
            let members = children.remove(&parent.as_raw_nonzero().get()).unwrap_or_default();
            open.extend(members.iter().map(|member| member.pid));
            found.extend(members);
        }
    }
    found
}

#[cfg(test)]
#[expect(clippy::unwrap_used, reason = "a test may panic")]
mod tests {
    use super::*;

    fn pid(raw: i32) -> Pid {
        Pid::from_raw(raw).unwrap()
    }

    #[test]
    fn the_family_is_every_descendant_and_nobody_else() {
        let process = |own, parent| ProcessEntry { pid: pid(own), state: ProcessState::Running, parent: pid(parent) };
        let all = [process(2, 1), process(3, 2), process(4, 3), process(9, 8), process(8, 9), process(5, 2)];
        let mut found: Vec<i32> =
            below(pid(2), all.into_iter()).iter().map(|member| member.pid.as_raw_nonzero().get()).collect();
        found.sort_unstable();
        assert_eq!(found, [3, 4, 5]);
    }
}
