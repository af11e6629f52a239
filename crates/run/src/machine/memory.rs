//! Measures the available memory, and rejects work that would exceed it.

use std::fs;

use labctl_core::config::Experiment;
use labctl_core::input::MIB;
use labctl_core::model::NodeSpec;
use labctl_core::platform;
use rustix::process::{Resource, getrlimit};

use super::error::{LimitError, MemoryError};
use super::footprint::{PROGRAM_BYTES, Task};

/// The address space that new threads reserve for their stacks and heaps without filling it. It counts against `ulimit -v`.
const RESERVED_ADDRESS_MIB: u64 = 320;

/// The memory that new programs can use without swapping, if the system reports it.
pub fn available_memory_mib() -> Option<u64> {
    memory_mib("MemAvailable:")
}

/// A field of `/proc/meminfo` in MiB, if available.
pub(super) fn memory_mib(name: &str) -> Option<u64> {
    proc_mib("meminfo", name)
}

fn proc_mib(file: &str, name: &str) -> Option<u64> {
    let text = platform::read_proc(file).ok()?;
    let line = text.lines().find_map(|line| line.strip_prefix(name))?;
    line.trim().strip_suffix("kB")?.trim().parse::<u64>().ok().map(|kib| kib / 1024)
}

/// Rejects nodes that need more memory than is available.
pub fn check_memory(nodes: &[NodeSpec]) -> Result<(), LimitError> {
    let needed_mib: u64 = nodes.iter().map(|node| node.lifecycle.memory_mib).sum();
    match available_memory_mib() {
        Some(free_mib) if needed_mib > free_mib => {
            Err(LimitError::TooLittleMemory { nodes: nodes.len(), needed_mib, free_mib })
        }
        _ => Ok(()),
    }
}

/// Rejects a workload that cannot fit in memory.
pub fn check_workload(experiment: &Experiment, task: Task<'_>) -> Result<(), MemoryError> {
    let Some(mut usable_mib) = usable_memory_mib() else { return Ok(()) };
    if let Some(limit) = getrlimit(Resource::As).current {
        let address_mib = remaining_mib(limit, "VmSize:");
        usable_mib = usable_mib.min(address_mib - RESERVED_ADDRESS_MIB.min(address_mib / 2));
    }
    // The estimate includes the program, most of which is already loaded.
    let free_mib = usable_mib + proc_mib("self/status", "VmRSS:").unwrap_or(0).min(PROGRAM_BYTES / MIB);
    let needed_mib = task.peak_bytes(experiment).div_ceil(MIB);
    if needed_mib <= free_mib {
        return Ok(());
    }
    let parallelism = match task {
        Task::Run { jobs: 2.., has_report: true, .. } => ", or `--jobs`, or pass `--no-report`",
        Task::Run { has_report: true, .. } => ", or pass `--no-report`",
        Task::Run { jobs: 2.., .. } => ", or `--jobs`",
        Task::Run { .. } => "",
        Task::Explore { .. } => ", or `--seeds` or `--threads`",
    };
    Err(MemoryError::TooManyWrites { writes: experiment.workload.writes.get(), needed_mib, free_mib, parallelism })
}

/// Rejects a file whose contents would need more than the available memory.
pub fn check_file_memory(needed_bytes: u64) -> Result<(), MemoryError> {
    let needed_mib = needed_bytes / MIB;
    match usable_memory_mib() {
        Some(free_mib) if needed_mib > free_mib => Err(MemoryError::FileTooLarge { needed_mib, free_mib }),
        _ => Ok(()),
    }
}

/// The memory that this process can still take: the least that the machine, its own limits and its container leave.
pub fn usable_memory_mib() -> Option<u64> {
    let container = fs::read_to_string("/sys/fs/cgroup/memory.max").ok().and_then(|limit| limit.trim().parse().ok());
    let limits = [
        (getrlimit(Resource::As).current, "VmSize:"),
        (getrlimit(Resource::Data).current, "VmData:"),
        (container, "VmRSS:"),
    ];
    let mut remaining = Vec::from_iter(available_memory_mib());
    for (limit, usage) in limits {
        if let Some(bytes) = limit {
            remaining.push(remaining_mib(bytes, usage));
        }
    }
    remaining.into_iter().min()
}

/// The part of a limit that a field of `/proc/self/status` does not use yet.
fn remaining_mib(limit_bytes: u64, usage: &str) -> u64 {
    (limit_bytes / MIB).saturating_sub(proc_mib("self/status", usage).unwrap_or(0))
}

#[cfg(test)]
mod tests {
    use super::*;
    use labctl_systems::system_of;

    #[test]
    fn insufficient_memory_is_reported_with_the_total() {
        let experiment = Experiment::default();
        let mut nodes = system_of(&experiment).unwrap().nodes(&experiment, 1.try_into().unwrap());
        assert_eq!(check_memory(&nodes), Ok(()));
        nodes[0].lifecycle.memory_mib = 1 << 40;
        if memory_mib("MemAvailable:").is_some() {
            let refusal = check_memory(&nodes).unwrap_err().to_string();
            assert!(refusal.starts_with("6 nodes need about 1099511627776 MiB of memory, but "), "{refusal}");
        }
    }
}
