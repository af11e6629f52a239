//! Runs several tasks at a time, and notes which of them overlapped. A task is a submission of a class, or a cluster of one
//! submission.
//!
//! Load can cause a timeout, but it cannot make a correct node break a rule in any other way. The callers therefore accept
//! a failure that depends on timing only after they have repeated the check alone.
//!
//! A task that is only waiting to confirm a loss neither causes load nor suffers from it, so it overlaps nothing.

mod room;

use std::collections::{BTreeMap, VecDeque};
use std::future::{Ready, ready};
use std::num::NonZeroU32;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Instant;

use futures_util::StreamExt as _;
use futures_util::future::{Join, join};
use futures_util::stream::FuturesUnordered;
use tokio::time::timeout;

pub(crate) use self::room::Demand;
use self::room::{RoomMeter, TICK};

/// Whether another task has been busy at the same time as this one.
#[derive(Debug, Clone, Default)]
pub(crate) struct Overlap {
    has_occurred: Arc<AtomicBool>,
    is_waiting: Arc<AtomicBool>,
    has_waited: Arc<AtomicBool>,
}

impl Overlap {
    pub(crate) fn has_occurred(&self) -> bool {
        self.has_occurred.load(Ordering::Relaxed)
    }

    pub(crate) fn set_waiting(&self, is_waiting: bool) {
        self.is_waiting.store(is_waiting, Ordering::Relaxed);
        self.has_waited.fetch_or(is_waiting, Ordering::Relaxed);
    }

    pub(crate) fn has_waited(&self) -> bool {
        self.has_waited.load(Ordering::Relaxed)
    }
}

pub(crate) struct Scheduler<Task, Running: Future> {
    waiting: VecDeque<Task>,
    /// Each running task, with its position in the list of tasks.
    running: FuturesUnordered<Join<Running, Ready<usize>>>,
    overlaps: BTreeMap<usize, Overlap>,
    started: usize,
    /// The number of leading tasks that must not be busy beside any other.
    alone: usize,
    /// The number of tasks at a time. `None` means as many as the machine has room for.
    jobs: Option<NonZeroU32>,
    room: RoomMeter,
    demand: Demand,
    window_start: Instant,
}

impl<Task, Running: Future> Scheduler<Task, Running> {
    pub(crate) fn new(tasks: Vec<Task>, jobs: Option<NonZeroU32>, demand: Demand) -> Self {
        Self {
            waiting: tasks.into(),
            running: FuturesUnordered::new(),
            overlaps: BTreeMap::new(),
            started: 0,
            alone: 0,
            jobs,
            room: RoomMeter::new(),
            demand,
            window_start: Instant::now(),
        }
    }

    /// No task starts while one of the first `count` is busy.
    pub(crate) fn with_leading_tasks_alone(self, count: usize) -> Self {
        Self { alone: count, ..self }
    }

    /// Starts the waiting tasks in order, as long as there is room.
    pub(crate) fn start_due(&mut self, mut start: impl FnMut(Task, Overlap) -> Running) {
        while self.fits_another()
            && let Some(task) = self.waiting.pop_front()
        {
            let overlap = Overlap::default();
            self.room = RoomMeter::new();
            self.window_start = Instant::now();
            self.overlaps.insert(self.started, overlap.clone());
            self.running.push(join(start(task, overlap), ready(self.started)));
            self.started += 1;
        }
        if self.busy().count() > 1 {
            for (_, overlap) in self.busy() {
                overlap.has_occurred.store(true, Ordering::Relaxed);
            }
        }
    }

    fn busy(&self) -> impl Iterator<Item = (&usize, &Overlap)> {
        self.overlaps.iter().filter(|(_, overlap)| !overlap.is_waiting.load(Ordering::Relaxed))
    }

    fn fits_another(&mut self) -> bool {
        if self.busy().any(|(position, _)| *position < self.alone) {
            return false;
        }
        if let Some(jobs) = self.jobs {
            return self.running.len() < jobs.get() as usize;
        }
        let busy = self.busy().count();
        if busy == 0 || self.window_start.elapsed() < self.demand.window {
            return busy == 0;
        }
        self.window_start = Instant::now();
        self.room.fits_another(busy, self.demand)
    }

    pub(crate) fn is_idle(&self) -> bool {
        self.running.is_empty()
    }

    pub(crate) fn unfinished(&self) -> usize {
        self.waiting.len() + self.running.len()
    }

    /// The result of a task, or `None` if it is time to look for room again.
    pub(crate) async fn next(&mut self) -> Option<Running::Output> {
        let (output, position) = timeout(TICK, self.running.next()).await.ok().flatten()?;
        self.overlaps.remove(&position);
        Some(output)
    }

    /// Waits for the running tasks, and discards their results.
    pub(crate) async fn drain(self) {
        self.running.count().await;
    }
}

#[cfg(test)]
mod tests {
    use std::future::pending;

    use super::*;

    #[test]
    fn a_task_that_runs_alone_admits_others_only_while_it_waits() {
        let mut scheduler =
            Scheduler::new(vec![(); 4], NonZeroU32::new(4), Demand::CLUSTER).with_leading_tasks_alone(2);
        let mut started = Vec::new();
        let mut start_due = |started: &mut Vec<Overlap>| {
            scheduler.start_due(|(), overlap| {
                started.push(overlap);
                pending::<()>()
            });
            Vec::from_iter(started.iter().map(Overlap::has_occurred))
        };
        assert_eq!(start_due(&mut started), [false]);
        started[0].set_waiting(true);
        assert_eq!(start_due(&mut started), [false, false]);
        started[1].set_waiting(true);
        assert_eq!(start_due(&mut started), [false, false, true, true]);
        started[0].set_waiting(false);
        assert_eq!(start_due(&mut started), [true, false, true, true]);
    }
}
