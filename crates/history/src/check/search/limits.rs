//! The limits of a search.

use std::time::Duration;

use rustix::time::{ClockId, clock_gettime};
use serde::Serialize;

/// The reason that a search ended without a verdict.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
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

/// The CPU time for the searches of one key.
#[derive(Debug)]
pub(crate) struct Budget<'k> {
    pub(super) limit: Duration,
    /// The first reading of the clock. It is read only after enough work, because most searches are cheaper than that.
    started: Option<Duration>,
    work: usize,
    key: &'k str,
    on_long_search: Option<fn(&str)>,
}

impl<'k> Budget<'k> {
    const WORK_PER_READING: usize = 100_000;
    const LONG_SEARCH: Duration = Duration::from_secs(1);

    pub(crate) fn new(limit: Duration, key: &'k str, on_long_search: fn(&str)) -> Self {
        Self { limit, started: None, work: 0, key, on_long_search: Some(on_long_search) }
    }

    /// Records about `work` comparisons of states.
    pub(super) fn spend(&mut self, work: usize) -> Result<(), Limit> {
        self.work += work;
        if self.work < Self::WORK_PER_READING { Ok(()) } else { self.read_clock() }
    }

    fn read_clock(&mut self) -> Result<(), Limit> {
        self.work = 0;
        let now = Duration::try_from(clock_gettime(ClockId::ThreadCPUTime)).unwrap_or_default();
        let used = now.saturating_sub(*self.started.get_or_insert(now));
        if let Some(announce) = self.on_long_search.take_if(|_| used >= Self::LONG_SEARCH) {
            announce(self.key);
        }
        if used < self.limit { Ok(()) } else { Err(Limit::Time) }
    }
}
