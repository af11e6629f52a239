//! The process table, read from `/proc` or, where that is missing, from `ps`.

use std::process::{Command, Stdio};
use std::{fs, io};

use rustix::process::Pid;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ProcessEntry {
    pub pid: Pid,
    pub state: ProcessState,
    pub parent: Pid,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ProcessState {
    /// Running or sleeping.
    Running,
    /// Stopped by a signal or a debugger, or blocked in `vfork` by a child that is stopped.
    Stopped,
    /// Exited, but not yet reaped by its parent.
    Zombie,
}

/// Lists every process that has a parent. The list is empty if the table cannot be read.
pub fn process_table() -> Vec<ProcessEntry> {
    resolve_waits(&from_proc().or_else(|_| from_ps()).unwrap_or_default())
}

#[derive(Debug, PartialEq)]
struct Row {
    entry: ProcessEntry,
    is_uninterruptible: bool,
}

/// A process in `vfork` sleeps uninterruptibly until its child calls `exec`. If that child is stopped, the parent can
/// neither run nor handle a SIGSTOP of its own.
fn resolve_waits(rows: &[Row]) -> Vec<ProcessEntry> {
    let mut table = Vec::new();
    for row in rows {
        let mut entry = row.entry;
        let mut children = rows.iter().filter(|other| other.entry.parent == row.entry.pid);
        if row.is_uninterruptible && children.any(|child| child.entry.state == ProcessState::Stopped) {
            entry.state = ProcessState::Stopped;
        }
        table.push(entry);
    }
    table
}

fn from_proc() -> io::Result<Vec<Row>> {
    let entries = fs::read_dir("/proc")?.flatten().filter_map(|directory| {
        directory.file_name().to_str()?.parse::<i32>().ok()?;
        parse_stat(&fs::read_to_string(directory.path().join("stat")).ok()?)
    });
    Ok(entries.collect())
}

fn from_ps() -> io::Result<Vec<Row>> {
    let columns = ["-A", "-o", "pid=", "-o", "state=", "-o", "ppid="];
    let mut ps = Command::new("/bin/ps").args(columns).stdin(Stdio::null()).stdout(Stdio::piped()).spawn()?;
    let table = ps.stdout.take().map(io::read_to_string).transpose();
    // A supervisor reaps all of its children on another thread, so this wait may fail.
    let _ = ps.wait();
    let table = table?.unwrap_or_default();
    let entries = table.lines().filter_map(|line| parse_fields(line.split_whitespace()));
    // Otherwise `ps` itself would appear as a running child of this process.
    Ok(entries.filter(|row| row.entry.pid != Pid::from_child(&ps)).collect())
}

/// Parses `PID (NAME) STATE PARENT ...` (proc_pid_stat(5)). The name may contain spaces and parentheses.
fn parse_stat(stat: &str) -> Option<Row> {
    let (before, after) = stat.rsplit_once(')')?;
    parse_fields(before.split(' ').take(1).chain(after.split_whitespace()))
}

fn parse_fields<'a>(mut fields: impl Iterator<Item = &'a str>) -> Option<Row> {
    let pid = Pid::from_raw(fields.next()?.parse().ok()?)?;
    let letter = fields.next()?.chars().next()?;
    let state = match letter {
        'T' | 't' => ProcessState::Stopped,
        'Z' | 'X' | 'x' => ProcessState::Zombie,
        _ => ProcessState::Running,
    };
    let parent = Pid::from_raw(fields.next()?.parse().ok()?)?;
    Some(Row { entry: ProcessEntry { pid, state, parent }, is_uninterruptible: letter == 'D' })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entry(state: ProcessState) -> Option<Row> {
        let entry = ProcessEntry { pid: Pid::from_raw(12)?, state, parent: Pid::from_raw(7)? };
        Some(Row { entry, is_uninterruptible: false })
    }

    #[test]
    fn only_an_uninterruptible_wait_for_a_stopped_child_counts_as_stopped() {
        for (stats, expected) in [
            (["2 (sh) D 1", "3 (sh) T 2"], ProcessState::Stopped),
            (["2 (sh) D 1", "3 (sh) R 2"], ProcessState::Running),
            (["2 (sh) D 1", "3 (sh) T 1"], ProcessState::Running),
            (["2 (sh) S 1", "3 (sh) T 2"], ProcessState::Running),
        ] {
            let rows = stats.map(|stat| parse_stat(stat).unwrap());
            assert_eq!(resolve_waits(&rows)[0].state, expected, "{stats:?}");
        }
    }

    #[test]
    fn parses_stat_files_with_any_process_name() {
        assert_eq!(parse_stat("12 (a b) c) S 7 12 12 0"), entry(ProcessState::Running));
        assert_eq!(parse_stat("12 (x) T 7 12"), entry(ProcessState::Stopped));
        assert_eq!(parse_stat("12 (x) Z 7 12"), entry(ProcessState::Zombie));
        assert_eq!(parse_stat("1 (init) S 0 1"), None);
        assert_eq!(parse_stat(""), None);
    }

    #[test]
    fn ignores_the_state_modifiers_of_bsd_ps() {
        assert_eq!(parse_fields("  12 Ts+    7".split_whitespace()), entry(ProcessState::Stopped));
    }

    #[test]
    #[cfg_attr(target_os = "linux", ignore = "needs ps")]
    fn ps_lists_a_child_with_its_parent() {
        let mut child = Command::new("cat").stdin(Stdio::piped()).spawn().unwrap();
        let (pid, table) = (Pid::from_child(&child), from_ps());
        child.wait().unwrap();
        let expected = ProcessEntry { pid, state: ProcessState::Running, parent: rustix::process::getpid() };
        assert!(resolve_waits(&table.unwrap()).contains(&expected));
    }
}
