//! The limits of a search.

use std::time::{Duration, Instant};

use serde::Serialize;

/// The reason that a search ended without a verdict.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Limit {
    Time,
    Memory,
    /// More than 1,024 successful operations on the key were in flight at once.
    Concurrency,
}

impl Limit {
    /// The name used in sentences, as in "the search reached its time limit".
    pub const fn noun(self) -> &'static str {
        match self {
            Self::Time => "time limit",
            Self::Memory => "memory limit",
            Self::Concurrency => "limit of 1,024 concurrent operations",
        }
    }
}

/// Reads the clock only after enough work, because most steps are cheaper than that.
#[derive(Debug)]
pub(super) struct Deadline {
    started: Instant,
    limit: Duration,
    work: usize,
}

impl Deadline {
    const WORK_PER_READING: usize = 100_000;

    pub(super) fn after(limit: Duration) -> Self {
        Self { started: Instant::now(), limit, work: 0 }
    }

    /// Records about `work` comparisons of states.
    pub(super) fn spend(&mut self, work: usize) -> Result<(), Limit> {
        self.work += work;
        if self.work < Self::WORK_PER_READING {
            return Ok(());
        }
        self.work = 0;
        if self.started.elapsed() < self.limit { Ok(()) } else { Err(Limit::Time) }
    }
}
