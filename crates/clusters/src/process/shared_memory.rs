//! Removes the System V shared memory of killed nodes. Databases remove their segments only on a clean shutdown.

use std::process::{Command, Stdio};

use rustix::process::Pid;

use labctl_core::platform;

/// Removes the segments that these processes created and that no process has attached.
pub(super) fn remove_unused(creators: &[Pid]) {
    let creators: Vec<i64> = creators.iter().map(|pid| pid.as_raw_nonzero().get().into()).collect();
    for id in unused(&platform::shared_memory_table().unwrap_or_default(), &creators) {
        // Calling `shmctl` would require `unsafe`. A failure leaks the segment until the next reboot.
        let mut command = Command::new("ipcrm");
        command.args(["-m", &id.to_string()]).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
        let _ = command.status();
    }
}

/// The IDs of the unattached segments of `creators`. The table's header identifies the columns, whose order differs
/// between Linux and macOS.
fn unused(table: &str, creators: &[i64]) -> Vec<i64> {
    let table = table.to_lowercase();
    let mut rows = table.lines().map(|line| line.split_whitespace().collect::<Vec<_>>());
    let Some(header) = rows.find(|row| row.contains(&"cpid")) else { return Vec::new() };
    let mut ids = Vec::new();
    for row in rows {
        let is_theirs = number(&header, &row, &["cpid"]).is_some_and(|pid| creators.contains(&pid));
        if is_theirs && number(&header, &row, &["nattch"]) == Some(0) {
            ids.extend(number(&header, &row, &["shmid", "id"]));
        }
    }
    ids
}

/// The number in the column that has one of these names.
fn number(header: &[&str], row: &[&str], names: &[&str]) -> Option<i64> {
    row.get(header.iter().position(|column| names.contains(column))?)?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    const LINUX: &str = "       key      shmid perms       size  cpid  lpid nattch   uid
   2359 32768   600   56  4321  4399      0   101
   2360 32769   600   56  4321  4399      1   101
   2361 32770   600   56   432  4321      0   101
";

    const MACOS: &str = "IPC status from <running system> as of Sat Mar  7 10:00:00 CET 2026
T     ID     KEY        MODE       OWNER    GROUP NATTCH  CPID  LPID
Shared Memory:
m  32768 0x00000937 --rw-------    user    staff      0   4321   4399
m  32769 0x00000938 --rw-------    user    staff      1   4321   4399
m  32770 0x00000939 --rw-------    user    staff      0    432   4321
";

    #[test]
    fn only_unattached_segments_of_the_node_are_selected() {
        for table in [LINUX, MACOS] {
            assert_eq!(unused(table, &[1, 4321]), [32_768]);
            assert_eq!(unused(table, &[43]), [0; 0]);
        }
        assert_eq!(unused("", &[4321]), [0; 0]);
    }
}
