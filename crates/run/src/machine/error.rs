//! The resource limits that can prevent or invalidate a run.

/// A resource limit that a run would exceed or has hit.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum LimitError {
    #[error(
        "{who} may need {needed} open files, and the hard limit is {allowed}; raise the limit (`ulimit -Hn {needed}`, \
         as root) or lower the experiment's `concurrency` or `followers`"
    )]
    TooFew { who: &'static str, needed: u64, allowed: u64 },
    #[error(
        "{nodes} nodes need about {needed_mib} MiB of memory, but only {free_mib} MiB are free: close other programs, or lower the \
         experiment's `followers`"
    )]
    TooLittleMemory { nodes: usize, needed_mib: u64, free_mib: u64 },
    #[error(
        "{who}: {what}: the run is not saved, because reaching this resource limit invalidates the measurement; raise \
         the limit or reduce the workload"
    )]
    Met { who: String, what: String },
}

/// Work that is refused because it cannot fit in memory.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum MemoryError {
    #[error(
        "{writes} writes need about {needed_mib} MiB of memory, but only {free_mib} MiB are available; reduce `writes`, \
         `keys`, `value_bytes`, `read_share` or `followers`{parallelism}"
    )]
    TooManyWrites { writes: u32, needed_mib: u64, free_mib: u64, parallelism: &'static str },
    #[error(
        "this file needs about {needed_mib} MiB of memory, but only {free_mib} MiB are available; split it by key, or \
         use a larger machine"
    )]
    FileTooLarge { needed_mib: u64, free_mib: u64 },
}
